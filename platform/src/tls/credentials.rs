//! Credentials: a folder with `ca.crt`, `tls.crt` and `tls.key`, as `loglog certs`, cert-manager
//! and Kubernetes' secrets make it. `ca.crl` may lie beside them.

use std::io;
use std::ops::Deref;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use rustls::client::WebPkiServerVerifier;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier as _;
use rustls::sign::CertifiedKey;
use rustls::{CipherSuite, ClientConfig, NamedGroup, RootCertStore, ServerConfig};

use super::certificate::Certificate;
use super::error::refused;
use super::verifier::{Verifier, ended};
use crate::watched::{FileError, Watched, check_private};

const AUTHORITIES: &str = "ca.crt";
const CERTIFICATE: &str = "tls.crt";
const KEY: &str = "tls.key";
const REVOKED: &str = "ca.crl";

/// Whether callers of a port must show a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientAuth {
    Required,
    /// They may say in another way who they are.
    Optional,
}

/// What lay in the folder when it was read.
#[derive(Debug)]
pub struct Credentials {
    roots: Arc<RootCertStore>,
    revoked: Vec<CertificateRevocationListDer<'static>>,
    own: Option<(Arc<CertifiedKey>, Certificate)>,
    /// What [`Credentials::server`] has made: thousands may knock in a second.
    servers: Mutex<Vec<(ClientAuth, Arc<ServerConfig>)>>,
}

/// A folder with credentials, which may change while they are used.
#[derive(Debug)]
pub struct CredentialsDir(Watched<Credentials>);

impl CredentialsDir {
    /// # Errors
    /// Which file is at fault, and why.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        Watched::open(path, &[AUTHORITIES, CERTIFICATE, KEY, REVOKED], Credentials::read).map(Self)
    }
}

impl Deref for CredentialsDir {
    type Target = Watched<Credentials>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl Credentials {
    pub(super) fn read(dir: &Path) -> Result<Self, FileError> {
        let (authorities, certificate) = (dir.join(AUTHORITIES), dir.join(CERTIFICATE));
        let (key, revoked) = (dir.join(KEY), dir.join(REVOKED));
        let mut roots = RootCertStore::empty();
        for root in certificates(&authorities)? {
            let no_authority =
                |error| FileError::new(&authorities, format!("no authority: {error}"));
            roots.add(root).map_err(no_authority)?;
        }
        let revoked = if revoked.exists() {
            let read = CertificateRevocationListDer::pem_file_iter(&revoked)
                .and_then(Iterator::collect::<Result<Vec<_>, _>>);
            let lists = read.map_err(|error| FileError::new(&revoked, describe(&error)))?;
            if lists.is_empty() {
                return Err(FileError::new(&revoked, "there is no revocation list in PEM in it"));
            }
            lists
        } else {
            Vec::new()
        };
        let own = match (certificate.exists(), key.exists()) {
            (false, false) => None,
            _ => Some(Self::read_own(&certificate, &key)?),
        };
        Ok(Self { roots: Arc::new(roots), revoked, own, servers: Mutex::default() })
    }

    fn read_own(
        certificate: &Path,
        key: &Path,
    ) -> Result<(Arc<CertifiedKey>, Certificate), FileError> {
        let chain = certificates(certificate)?;
        let first = chain.first().ok_or_else(|| FileError::new(certificate, "it is empty"))?;
        let says = Certificate::read(first).map_err(|why| FileError::new(certificate, why))?;
        if says.not_after < SystemTime::now() {
            let why = ended(&format!("'{}'", says.names[0]), says.not_after);
            return Err(FileError::new(certificate, why));
        }
        check_private(key)?;
        let read = PrivateKeyDer::from_pem_file(key)
            .map_err(|error| FileError::new(key, describe(&error)))?;
        let signer = provider().key_provider.load_private_key(read).map_err(|_| {
            FileError::new(key, "this kind of key is not supported: use P-256 or Ed25519")
        })?;
        let certified = CertifiedKey::new(chain, signer);
        if certified.keys_match().is_err() {
            return Err(FileError::new(key, "it is the key of another certificate than tls.crt"));
        }
        Ok((Arc::new(certified), says))
    }

    /// What the own certificate says, if there is one.
    #[must_use]
    pub fn certificate(&self) -> Option<&Certificate> {
        self.own.as_ref().map(|(_, says)| says)
    }

    /// Checks the own certificate as another side with the same `ca.crt` would.
    ///
    /// # Errors
    /// Why it would be refused.
    pub fn check_own(&self) -> io::Result<()> {
        let chain = self.own.as_ref().and_then(|(key, _)| key.cert.split_first());
        let (own, issuers) = chain.ok_or_else(no_certificate)?;
        let verifier = self.verifier(ClientAuth::Required)?;
        let verified = verifier.verify_client_cert(own, issuers, UnixTime::now());
        verified.map(drop).map_err(|error| refused(&error))
    }

    fn verifier(&self, callers: ClientAuth) -> io::Result<Verifier> {
        let mut verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&self.roots), provider())
                .with_crls(self.revoked.iter().cloned())
                .allow_unknown_revocation_status();
        if callers == ClientAuth::Optional {
            verifier = verifier.allow_unauthenticated();
        }
        verifier.build().map(Verifier).map_err(io::Error::other)
    }

    /// How connections are accepted that speak `protocol`.
    ///
    /// # Errors
    /// The folder has no certificate of its own, or a list that cannot be used.
    pub(super) fn server(
        &self,
        protocol: &[u8],
        callers: ClientAuth,
    ) -> io::Result<Arc<ServerConfig>> {
        let mut servers = self.servers.lock().unwrap_or_else(PoisonError::into_inner);
        let is_same = |(other, config): &&(ClientAuth, Arc<ServerConfig>)| {
            *other == callers && config.alpn_protocols[0] == protocol
        };
        if let Some((_, config)) = servers.iter().find(is_same) {
            return Ok(Arc::clone(config));
        }
        let (key, _) = self.own.as_ref().ok_or_else(no_certificate)?;
        let mut config = ServerConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(io::Error::other)?
            .with_client_cert_verifier(Arc::new(self.verifier(callers)?))
            .with_cert_resolver(Arc::new(rustls::sign::SingleCertAndKey::from(Arc::clone(key))));
        config.alpn_protocols = vec![protocol.to_vec()];
        // Without tickets each connection is judged by the files of its time.
        config.send_tls13_tickets = 0;
        let config = Arc::new(config);
        servers.push((callers, Arc::clone(&config)));
        Ok(config)
    }

    /// How connections are opened that speak `protocol`.
    ///
    /// # Errors
    /// A list of revoked certificates cannot be used.
    pub(super) fn client(&self, protocol: &[u8]) -> io::Result<ClientConfig> {
        let verifier =
            WebPkiServerVerifier::builder_with_provider(Arc::clone(&self.roots), provider())
                .with_crls(self.revoked.iter().cloned())
                .allow_unknown_revocation_status()
                .build()
                .map_err(io::Error::other)?;
        let config = ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(io::Error::other)?
            .with_webpki_verifier(verifier);
        let mut config = match &self.own {
            Some((key, _)) => config.with_client_cert_resolver(Arc::new(
                rustls::sign::SingleCertAndKey::from(Arc::clone(key)),
            )),
            None => config.with_no_client_auth(),
        };
        config.alpn_protocols = vec![protocol.to_vec()];
        config.resumption = rustls::client::Resumption::disabled();
        Ok(config)
    }
}

fn no_certificate() -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, "the folder has no tls.crt and tls.key")
}

/// `ring` rather than `aws-lc-rs`, which takes minutes to build (docs/decisions.md).
#[expect(deprecated, reason = "it has no post-quantum key exchange")]
fn provider() -> Arc<CryptoProvider> {
    let mut provider = rustls::crypto::ring::default_provider();
    // The fastest first: AES-128 is as strong as the keys of the certificates.
    provider.cipher_suites.sort_by_key(|it| it.suite() != CipherSuite::TLS13_AES_128_GCM_SHA256);
    // With P-384 a stranger could make each handshake ten times as costly.
    provider.kx_groups.retain(|group| group.name() != NamedGroup::secp384r1);
    Arc::new(provider)
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, FileError> {
    let read = CertificateDer::pem_file_iter(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    match read {
        Ok(found) if found.is_empty() => Err(FileError::new(path, "there is no certificate in it")),
        Ok(found) => Ok(found),
        Err(error) => Err(FileError::new(path, describe(&error))),
    }
}

/// What is wrong with a file, without a word of what is in it.
fn describe(error: &rustls::pki_types::pem::Error) -> String {
    use rustls::pki_types::pem::Error;
    match error {
        Error::Io(error) => error.to_string(),
        Error::NoItemsFound => "what should be in it is missing".to_owned(),
        _ => "it is no PEM file".to_owned(),
    }
}
