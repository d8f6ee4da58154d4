//! Credentials: a folder with `ca.crt`, `tls.crt` and `tls.key`, as `loglog certs`, cert-manager
//! and Kubernetes' secrets make it. `ca.crl` may lie beside them.
//!
//! Nodes, gateways and clients all read their folder here. What is taken can be used for
//! connections, so that bad files never replace good ones.

use std::collections::HashSet;
use std::io;
use std::ops::Deref;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use rustls::client::WebPkiServerVerifier;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, UnixTime};
use rustls::server::danger::ClientCertVerifier as _;
use rustls::server::{NoServerSessionStorage, VerifierBuilderError, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use rustls::version::{TLS12, TLS13};
use rustls::{CipherSuite, ClientConfig, NamedGroup, RootCertStore, ServerConfig};
use x509_parser::prelude::{FromDer as _, X509Certificate};

use super::certificate::{Certificate, Serial, short_name, system_time};
use super::ends::Ends;
use super::error::refused;
use super::verifier::{Verifier, ended};
use super::{pem, revoked};
use crate::watched::{FileError, Watched, check_private};

const AUTHORITIES: &str = "ca.crt";
const CERTIFICATE: &str = "tls.crt";
const KEY: &str = "tls.key";
const REVOKED: &str = "ca.crl";
const FILES: &[&str] = &[AUTHORITIES, CERTIFICATE, KEY, REVOKED];

/// Whether callers of a port must show a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientAuth {
    Required,
    /// They may say in another way who they are.
    Optional,
}

/// The oldest version of TLS that a port speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Oldest {
    Tls12,
    Tls13,
}

/// What lay in the folder when it was read.
#[derive(Debug)]
pub struct Credentials {
    /// Empty only for a web server whose callers show no certificates.
    roots: Arc<RootCertStore>,
    revoked: Vec<CertificateRevocationListDer<'static>>,
    revoked_serials: HashSet<Serial>,
    own: Option<Arc<CertifiedKey>>,
    says: Option<Certificate>,
    ends: Ends,
    oldest: Oldest,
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
        Watched::open(path, FILES, Credentials::read).map(Self)
    }

    /// Opens the folder of a web server. It needs a certificate of its own, which may be for IP
    /// addresses alone. Without authorities in `ca.crt` it asks no caller for a certificate.
    ///
    /// # Errors
    /// Which file is at fault, and why.
    pub fn open_to_serve(path: &Path, oldest: Oldest) -> Result<Self, FileError> {
        let read: fn(&Path) -> _ = match oldest {
            Oldest::Tls12 => |dir| Credentials::read_to_serve(dir, Oldest::Tls12),
            Oldest::Tls13 => |dir| Credentials::read_to_serve(dir, Oldest::Tls13),
        };
        Watched::open(path, FILES, read).map(Self)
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
        let authorities = pem::certificates(&dir.join(AUTHORITIES))?;
        if !dir.join(CERTIFICATE).exists() && !dir.join(KEY).exists() {
            return Self::assemble(dir, &authorities, None);
        }
        let own = read_own(dir)?;
        let says = Certificate::read(&own.cert[0])
            .map_err(|why| FileError::new(&dir.join(CERTIFICATE), why))?;
        Ok(Self { says: Some(says), ..Self::assemble(dir, &authorities, Some(own))? })
    }

    fn read_to_serve(dir: &Path, oldest: Oldest) -> Result<Self, FileError> {
        let file = dir.join(AUTHORITIES);
        // For a public issuer, cert-manager may write an empty file.
        let has_authorities = file.exists() && !pem::text(&file)?.is_empty();
        let authorities = if has_authorities { pem::certificates(&file)? } else { Vec::new() };
        Ok(Self { oldest, ..Self::assemble(dir, &authorities, Some(read_own(dir)?))? })
    }

    fn assemble(
        dir: &Path,
        authorities: &[CertificateDer<'static>],
        own: Option<CertifiedKey>,
    ) -> Result<Self, FileError> {
        let mut roots = RootCertStore::empty();
        for authority in authorities {
            roots.add(authority.clone()).map_err(|error| {
                FileError::new(&dir.join(AUTHORITIES), format!("no authority: {error}"))
            })?;
        }
        let chain = own.as_ref().map_or(&[][..], |own| &own.cert);
        let lists = dir.join(REVOKED);
        let revoked = if lists.exists() {
            revoked::read(&lists, authorities, chain.get(1..).unwrap_or_default(), &provider())?
        } else {
            Vec::new()
        };
        let credentials = Self {
            roots: Arc::new(roots),
            revoked_serials: revoked::serials(&revoked),
            revoked,
            ends: Ends::of(chain, authorities),
            own: own.map(Arc::new),
            says: None,
            oldest: Oldest::Tls13,
            servers: Mutex::default(),
        };
        match credentials.verifier(ClientAuth::Optional) {
            Ok(_) => Ok(credentials),
            Err(error) => Err(FileError::new(&lists, revoked::explain(&error))),
        }
    }

    /// What the own certificate says of its owner. `None` if there is none, or it is a web
    /// server's.
    #[must_use]
    pub fn certificate(&self) -> Option<&Certificate> {
        self.says.as_ref()
    }

    /// When the certificates in the folder end.
    #[must_use]
    pub const fn ends(&self) -> &Ends {
        &self.ends
    }

    /// Whether the other side can be known by its certificate.
    #[must_use]
    pub fn has_authorities(&self) -> bool {
        !self.roots.is_empty()
    }

    /// Whether `ca.crl` names a certificate. A handshake checks that itself, so this is for
    /// connections that are older than the list.
    #[must_use]
    pub fn revokes(&self, serial: &Serial) -> bool {
        self.revoked_serials.contains(serial)
    }

    /// Checks the own certificate as another side with the same `ca.crt` would.
    ///
    /// # Errors
    /// Why it would be refused.
    pub fn check_own(&self) -> io::Result<()> {
        let chain = self.own.as_ref().and_then(|key| key.cert.split_first());
        let (own, issuers) = chain.ok_or_else(no_certificate)?;
        let verifier = self.verifier(ClientAuth::Required).map_err(io::Error::other)?;
        let verified = verifier.verify_client_cert(own, issuers, UnixTime::now());
        verified.map(drop).map_err(|error| refused(&error))
    }

    fn verifier(&self, callers: ClientAuth) -> Result<Verifier, VerifierBuilderError> {
        if callers == ClientAuth::Optional && !self.has_authorities() {
            return Ok(Verifier(WebPkiClientVerifier::no_client_auth()));
        }
        let mut verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&self.roots), provider())
                .with_crls(self.revoked.iter().cloned())
                .allow_unknown_revocation_status();
        if callers == ClientAuth::Optional {
            verifier = verifier.allow_unauthenticated();
        }
        verifier.build().map(Verifier)
    }

    /// How connections are accepted that speak `protocol`.
    ///
    /// # Errors
    /// The folder has no certificate of its own.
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
        let key = self.own.as_ref().ok_or_else(no_certificate)?;
        let versions: &[_] = match self.oldest {
            Oldest::Tls12 => &[&TLS13, &TLS12],
            Oldest::Tls13 => &[&TLS13],
        };
        let mut config = ServerConfig::builder_with_provider(provider())
            .with_protocol_versions(versions)
            .map_err(io::Error::other)?
            .with_client_cert_verifier(Arc::new(self.verifier(callers).map_err(io::Error::other)?))
            .with_cert_resolver(Arc::new(rustls::sign::SingleCertAndKey::from(Arc::clone(key))));
        config.alpn_protocols = vec![protocol.to_vec()];
        config.alpn_protocols.extend((protocol == super::HTTP_2).then(|| super::HTTP.to_vec()));
        // Without resumption each connection is judged by the files of its time.
        config.send_tls13_tickets = 0;
        config.session_storage = Arc::new(NoServerSessionStorage {});
        let config = Arc::new(config);
        servers.push((callers, Arc::clone(&config)));
        Ok(config)
    }

    /// How connections are opened that speak `protocol`.
    ///
    /// # Errors
    /// The folder has no authorities.
    pub(super) fn client(&self, protocol: &[u8]) -> io::Result<ClientConfig> {
        let verifier =
            WebPkiServerVerifier::builder_with_provider(Arc::clone(&self.roots), provider())
                .with_crls(self.revoked.iter().cloned())
                .allow_unknown_revocation_status()
                .build()
                .map_err(io::Error::other)?;
        let config = ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&TLS13])
            .map_err(io::Error::other)?
            .with_webpki_verifier(verifier);
        let mut config = match &self.own {
            Some(key) => config.with_client_cert_resolver(Arc::new(
                rustls::sign::SingleCertAndKey::from(Arc::clone(key)),
            )),
            None => config.with_no_client_auth(),
        };
        config.alpn_protocols = vec![protocol.to_vec()];
        config.resumption = rustls::client::Resumption::disabled();
        Ok(config)
    }
}

/// The key, with a chain that begins with its certificate.
fn read_own(dir: &Path) -> Result<CertifiedKey, FileError> {
    let (chain_file, key_file) = (dir.join(CERTIFICATE), dir.join(KEY));
    let mut chain = pem::certificates(&chain_file)?;
    check_private(&key_file)?;
    let key = pem::key(&key_file)?;
    let signer = provider().key_provider.load_private_key(key.clone_key());
    let signer = signer.map_err(|_| FileError::new(&key_file, pem::why_unsupported(&key)))?;
    let matches = |der: &CertificateDer<'static>| {
        CertifiedKey::new(vec![der.clone()], Arc::clone(&signer)).keys_match()
    };
    let Some(at) = chain.iter().position(|der| matches(der).is_ok()) else {
        return Err(match matches(&chain[0]) {
            Err(rustls::Error::InconsistentKeys(_)) => {
                FileError::new(&key_file, "it is the key of another certificate than tls.crt")
            }
            _ => FileError::new(
                &chain_file,
                "the certificate is damaged, has an unknown critical extension, or is of version \
                 1 and so has no DNS name: issue one with a subjectAltName",
            ),
        });
    };
    // Some tools write the issuers first.
    chain[..=at].rotate_right(1);
    if let Ok((_, own)) = X509Certificate::from_der(&chain[0]) {
        let not_after = system_time(own.validity().not_after);
        if not_after < SystemTime::now() {
            let name = Certificate::read(&chain[0])
                .map_or_else(|_| short_name(own.subject()), |mut it| it.names.swap_remove(0));
            return Err(FileError::new(&chain_file, ended(&format!("'{name}'"), not_after)));
        }
    }
    Ok(CertifiedKey::new(chain, signer))
}

fn no_certificate() -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, "the folder has no tls.crt and tls.key")
}

/// `ring` rather than `aws-lc-rs`, which takes minutes to build (docs/internals/decisions.md).
#[expect(deprecated, reason = "it has no post-quantum key exchange")]
fn provider() -> Arc<CryptoProvider> {
    let mut provider = rustls::crypto::ring::default_provider();
    // The fastest first: AES-128 is as strong as the keys of the certificates.
    provider.cipher_suites.sort_by_key(|it| it.suite() != CipherSuite::TLS13_AES_128_GCM_SHA256);
    // With P-384 a stranger could make each handshake ten times as costly.
    provider.kx_groups.retain(|group| group.name() != NamedGroup::secp384r1);
    Arc::new(provider)
}
