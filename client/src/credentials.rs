//! How a client and a node make sure of each other.

use std::io;
use std::path::Path;
use std::sync::Arc;

use loglog_platform::tls::CredentialsDir;
use loglog_platform::{FileError, Socket, Watched};
use loglog_proto::certificates::{CLIENT_PROTOCOL, NODE_NAME, Token};

use crate::endpoints::Endpoint;
use crate::error::Error;

#[derive(Clone, Debug, Default)]
pub(crate) struct Credentials {
    /// `None`: connections are not encrypted.
    tls: Option<Arc<CredentialsDir>>,
    token: Option<Arc<Watched<Token>>>,
}

impl Credentials {
    pub(crate) const fn has_tls(&self) -> bool {
        self.tls.is_some()
    }

    /// Takes those of a folder with `ca.crt`, `tls.crt` and `tls.key`.
    pub(crate) fn set_tls(&mut self, dir: &Path) -> Result<(), FileError> {
        self.tls = Some(Arc::new(CredentialsDir::open(dir)?));
        Ok(())
    }

    pub(crate) fn set_token(&mut self, file: &Path) -> Result<(), FileError> {
        self.token = Some(Arc::new(Watched::open(file, &[], read_token)?));
        Ok(())
    }

    /// The token for the hello at `endpoint`.
    ///
    /// # Errors
    /// Others could read it: the endpoint is on another machine, and there is no TLS.
    pub(crate) fn token_for(&self, endpoint: &Endpoint) -> Result<Option<Token>, Error> {
        let Some(token) = &self.token else { return Ok(None) };
        if self.tls.is_none() && !endpoint.means_own_machine() {
            let message = format!(
                "a token is sent to {endpoint} only if the connection is encrypted: give the \
                 client the cluster's ca.crt, too (--tls)"
            );
            return Err(Error::Credentials(message));
        }
        Ok(Some(Token::clone(&token.renewed())))
    }

    /// Encrypts a connection to a node, if there are credentials.
    ///
    /// # Errors
    /// Why one of the two refuses the other, or that the connection is lost.
    pub(crate) async fn protect(&self, socket: Socket) -> io::Result<Socket> {
        let Some(dir) = &self.tls else { return Ok(socket) };
        dir.renewed().connect(socket, CLIENT_PROTOCOL, NODE_NAME).await
    }
}

fn read_token(file: &Path) -> Result<Token, FileError> {
    Ok(Token::new(&loglog_platform::read_token(file)?))
}
