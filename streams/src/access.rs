//! Who may do what, and which web pages may ask.

use std::sync::Arc;

use hyper::{HeaderMap, StatusCode};
use loglog_gateway::{Gate, Secret, bearer_token};
use loglog_ingress::console::Caller;
use loglog_ingress::permissions::Permissions;
use loglog_ingress::rights::{Right, names_an_address};
use loglog_platform::tls::{Certificate, Oldest};

use crate::connections::Connection;
use crate::error::GatewayError;
use crate::headers;
use crate::options::Options;
use crate::reply::Failure;

pub(crate) struct Access {
    pub(crate) gate: Arc<Gate>,
    origins: Vec<String>,
    is_open: bool,
}

/// What a request needs, and what it has shown. A long request checks it again and again.
pub(crate) struct Permit {
    access: Arc<Access>,
    needs: Option<Right>,
    certificate: Option<Arc<Certificate>>,
    token: Option<Secret>,
    pub(crate) connection: Arc<Connection>,
}

impl Access {
    pub(crate) fn new(options: &Options) -> Result<Self, GatewayError> {
        if !options.listen.ip().is_loopback() && options.serve_tls.is_none() && !options.open {
            return Err(GatewayError::Unprotected { address: options.listen });
        }
        let gate =
            Gate::open(options.serve_tls.as_deref(), Oldest::Tls13, options.access.as_deref())?;
        Ok(Self {
            gate: Arc::new(gate),
            origins: options.allow_origin.clone(),
            is_open: options.open,
        })
    }

    pub(crate) fn scheme(&self) -> &'static str {
        if self.gate.tls().is_some() { "https" } else { "http" }
    }

    /// The origin of the page that asks, if it may. A browser sends some requests of any page
    /// without asking us first, so others are refused here.
    pub(crate) fn origin<'a>(&self, headers: &'a HeaderMap) -> Result<Option<&'a str>, Failure> {
        let forbidden = |message: String| Err(Failure::new(StatusCode::FORBIDDEN, message));
        let trusts_loopback = self.gate.admits_all() && !self.is_open;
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
        let header = headers::text(headers, "authorization").ok().flatten();
        let token = header.and_then(bearer_token);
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
        self.check_rights().map(|_| self.connection.note_use())
    }

    /// Who asks, by the files as they are now.
    pub(crate) fn caller(&self) -> Result<Caller, Failure> {
        let (name, permissions) = self.check_rights()?;
        Ok(Caller {
            name,
            permissions,
            owner: self.connection.owner(),
            from: self.connection.host(),
        })
    }

    fn check_rights(&self) -> Result<(String, Permissions), Failure> {
        let unknown =
            || Failure::new(StatusCode::UNAUTHORIZED, "send a known token or certificate");
        let caller = self.access.gate.identify(self.certificate.as_deref(), self.token.as_ref());
        let (name, permissions) = caller.ok_or_else(unknown)?;
        let checked =
            self.needs.map_or(Ok(()), |right| permissions.rights.check_right(&name, right));
        checked.map_err(|refusal| Failure::new(StatusCode::FORBIDDEN, refusal.message))?;
        Ok((name, permissions))
    }
}
