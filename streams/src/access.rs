//! Who may do what, and which web pages may ask.

use std::sync::Arc;
use std::time::SystemTime;

use hyper::{HeaderMap, StatusCode};
use loglog_actors::{Rights, Word, names_an_address};
use loglog_platform::Watched;
use loglog_platform::tls::{Certificate, CredentialsDir};

use crate::connections::Place;
use crate::error::GatewayError;
use crate::headers;
use crate::options::Options;
use crate::reply::Failure;

pub(crate) struct Access {
    pub(crate) tls: Option<CredentialsDir>,
    rights: Option<Watched<Rights>>,
    origins: Vec<String>,
    is_open: bool,
}

/// What a request needs, and what it has shown. A long request checks it again and again.
pub(crate) struct Permit {
    access: Arc<Access>,
    needs: Option<Word>,
    certificate: Option<Arc<Certificate>>,
    token: Option<String>,
    pub(crate) place: Arc<Place>,
}

impl Access {
    pub(crate) fn new(options: &Options) -> Result<Self, GatewayError> {
        if !options.listen.ip().is_loopback() && options.serve_tls.is_none() && !options.open {
            return Err(GatewayError::Unprotected { address: options.listen });
        }
        Ok(Self {
            tls: options.serve_tls.as_deref().map(CredentialsDir::open).transpose()?,
            rights: options
                .access
                .as_deref()
                .map(|file| Watched::open(file, &[], Rights::read))
                .transpose()?,
            origins: options.allow_origin.clone(),
            is_open: options.open,
        })
    }

    pub(crate) const fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "https" } else { "http" }
    }

    /// The origin of the page that asks, if it may. A browser sends some requests of any page
    /// without asking us first, so others are refused here.
    pub(crate) fn origin<'a>(&self, headers: &'a HeaderMap) -> Result<Option<&'a str>, Failure> {
        let forbidden = |message: String| Err(Failure::new(StatusCode::FORBIDDEN, message));
        let trusts_loopback = self.tls.is_none() && self.rights.is_none() && !self.is_open;
        // A page whose name is made to point at this machine would count as our own.
        if trusts_loopback && !names_an_address(headers.get("host")) {
            return forbidden("use an IP address or localhost, or start with --open".to_owned());
        }
        let Some(origin) = headers::text(headers, "origin")? else { return Ok(None) };
        let host = origin.split_once("://").map_or(origin, |(_, host)| host);
        if Some(host) == headers::text(headers, "host")?
            || self.origins.iter().any(|it| it == "*" || it == origin)
        {
            return Ok(Some(origin));
        }
        forbidden(format!("this origin is not allowed: start with --allow-origin {origin}"))
    }

    /// Checks that the caller is known, and has the word that it `needs`.
    pub(crate) fn permit(
        self: &Arc<Self>,
        needs: Option<Word>,
        certificate: Option<Arc<Certificate>>,
        headers: &HeaderMap,
        place: &Arc<Place>,
    ) -> Result<Permit, Failure> {
        let header = headers::text(headers, "authorization")
            .ok()
            .flatten()
            .and_then(|it| it.split_once(' '));
        let token = header.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
        let token = token.map(|(_, token)| token.trim().to_owned());
        // A browser shows its certificate for any page, so '*' must not let all pages use it.
        let is_any_page = headers.contains_key("origin") && self.origins.iter().any(|it| it == "*");
        let certificate = certificate.filter(|_| !is_any_page);
        let (access, place) = (Arc::clone(self), Arc::clone(place));
        let permit = Permit { access, needs, certificate, token, place };
        permit.check().map(|()| permit)
    }
}

impl Permit {
    pub(crate) fn check(&self) -> Result<(), Failure> {
        self.check_rights().inspect(|()| self.place.note_use())
    }

    fn check_rights(&self) -> Result<(), Failure> {
        let unknown =
            || Failure::new(StatusCode::UNAUTHORIZED, "send a known token or certificate");
        let certificate = self.certificate.as_ref().filter(|it| SystemTime::now() < it.not_after);
        let Some(rights) = self.access.rights.as_ref().map(Watched::renewed) else {
            return (self.access.tls.is_none() || certificate.is_some())
                .then_some(())
                .ok_or_else(unknown);
        };
        let name = match &self.token {
            Some(token) => rights.holder_of(token),
            None => certificate.map(|certificate| &*certificate.names[0]),
        };
        let (name, words) =
            name.and_then(|name| Some((name, rights.of(name)?))).ok_or_else(unknown)?;
        let checked = self.needs.map_or(Ok(()), |word| words.check_word(&name, word));
        checked.map_err(|refusal| Failure::new(StatusCode::FORBIDDEN, refusal.message))
    }
}
