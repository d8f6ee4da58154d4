//! Who may do what, and which web pages may ask.

use std::io::{Write as _, stderr};
use std::sync::Arc;
use std::time::SystemTime;

use hyper::{HeaderMap, StatusCode};
use loglog_ingress::rights::{AccessFile, Right, names_an_address};
use loglog_platform::tls::{Certificate, Credentials, CredentialsDir};
use loglog_platform::{FileError, LOOK_INTERVAL, Watched};
use loglog_proto::certificates::owner;
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::connections::Connection;
use crate::error::GatewayError;
use crate::headers;
use crate::options::Options;
use crate::reply::Failure;

pub(crate) struct Access {
    pub(crate) tls: Option<CredentialsDir>,
    rights: Option<Watched<AccessFile>>,
    origins: Vec<String>,
    is_open: bool,
    /// Why newer files are not used.
    file_error: Mutex<Option<FileError>>,
}

/// What a request needs, and what it has shown. A long request checks it again and again.
pub(crate) struct Permit {
    access: Arc<Access>,
    needs: Option<Right>,
    certificate: Option<Arc<Certificate>>,
    token: Option<String>,
    pub(crate) connection: Arc<Connection>,
}

impl Access {
    pub(crate) fn new(options: &Options) -> Result<Self, GatewayError> {
        if !options.listen.ip().is_loopback() && options.serve_tls.is_none() && !options.open {
            return Err(GatewayError::Unprotected { address: options.listen });
        }
        let access = Self {
            tls: options.serve_tls.as_deref().map(CredentialsDir::open_to_serve).transpose()?,
            rights: options
                .access
                .as_deref()
                .map(|file| Watched::open(file, &[], AccessFile::read))
                .transpose()?,
            origins: options.allow_origin.clone(),
            is_open: options.open,
            file_error: Mutex::default(),
        };
        if let Some((tls, dir)) = access.tls.as_ref().zip(options.serve_tls.as_ref()) {
            access.check(&tls.current()).map_err(|why| FileError::new(dir, why))?;
        }
        Ok(access)
    }

    /// Checks that callers have a way to say who they are.
    fn check(&self, credentials: &Credentials) -> Result<(), String> {
        if credentials.has_authorities() || self.rights.is_some() {
            return Ok(());
        }
        Err("without ca.crt, callers are known by tokens alone: name an access file with --access. \
             Do not copy a public issuer to ca.crt, which would let all its customers in"
            .to_owned())
    }

    /// Reads files that have changed, and tells each new trouble on standard error.
    pub(crate) async fn watch(self: Arc<Self>) {
        let mut told = None;
        loop {
            let trouble = self.trouble();
            if let Some(why) = trouble.as_ref().filter(|_| trouble != told) {
                let _ = writeln!(stderr(), "loglog-streams: {why}");
            }
            told = trouble;
            sleep(LOOK_INTERVAL).await;
            let tls = self.tls.as_ref().filter(|it| it.has_changed());
            let rights = self.rights.as_ref().filter(|it| it.has_changed());
            let tls = tls.and_then(|it| it.reload(|new| self.check(new)).err());
            let rights = rights.and_then(|it| it.reload(|_| Ok(())).err());
            *self.file_error.lock() = tls.or(rights);
        }
    }

    /// Why the files need attention, if they do.
    pub(crate) fn trouble(&self) -> Option<String> {
        if let Some(error) = &*self.file_error.lock() {
            return Some(format!("new files cannot be used, old ones stay: {error}"));
        }
        Some(self.tls.as_ref()?.current().ends().ending("gateway", SystemTime::now())?.why)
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

    /// Checks that the caller is known, and has the right that it `needs`.
    pub(crate) fn permit(
        self: &Arc<Self>,
        needs: Option<Right>,
        certificate: Option<Arc<Certificate>>,
        headers: &HeaderMap,
        connection: &Arc<Connection>,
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
        let (access, connection) = (Arc::clone(self), Arc::clone(connection));
        let permit = Permit { access, needs, certificate, token, connection };
        permit.check().map(|()| permit)
    }
}

impl Permit {
    pub(crate) fn check(&self) -> Result<(), Failure> {
        self.check_rights().inspect(|()| self.connection.note_use())
    }

    fn check_rights(&self) -> Result<(), Failure> {
        let unknown =
            || Failure::new(StatusCode::UNAUTHORIZED, "send a known token or certificate");
        let certificate = self.certificate.as_ref().filter(|it| SystemTime::now() < it.not_after);
        let Some(rights) = self.access.rights.as_ref().map(Watched::current) else {
            return (self.access.tls.is_none() || certificate.is_some())
                .then_some(())
                .ok_or_else(unknown);
        };
        let name = match &self.token {
            Some(token) => rights.holder_of(token),
            None => certificate.map(|certificate| owner(&certificate.names)),
        };
        let (name, words) =
            name.and_then(|name| Some((name, rights.of(name)?))).ok_or_else(unknown)?;
        let checked = self.needs.map_or(Ok(()), |word| words.check_right(&name, word));
        checked.map_err(|refusal| Failure::new(StatusCode::FORBIDDEN, refusal.message))
    }
}
