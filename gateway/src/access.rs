//! Who a caller is and what it may do, by the files of `--serve-tls` and `--access`.

use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use loglog_ingress::permissions::Permissions;
use loglog_ingress::rights::{AccessFile, Rights};
use loglog_ingress::scram::{Mechanism, Verifier};
use loglog_platform::tls::{Certificate, Credentials, CredentialsDir, Oldest};
use loglog_platform::{FileError, LOOK_INTERVAL, Watched};
use loglog_proto::certificates::owner;
use loglog_proto::health::Trouble;
use parking_lot::Mutex;
use tokio::time::sleep;

pub struct Gate {
    tls: Option<CredentialsDir>,
    rights: Option<Watched<AccessFile>>,
    /// Why newer files are not used.
    file_error: Mutex<Option<FileError>>,
}

/// What a caller has shown beside a certificate.
pub enum Secret {
    Token(String),
    /// It has proven that it knows the password of this verifier.
    Password {
        client: String,
        verifier: Verifier,
    },
}

/// The token in the value of HTTP's header `Authorization`.
pub fn bearer_token(header: &str) -> Option<Secret> {
    let (scheme, token) = header.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| Secret::Token(token.trim().to_owned()))
}

impl Gate {
    pub fn open(
        tls_dir: Option<&Path>,
        oldest: Oldest,
        access_file: Option<&Path>,
    ) -> Result<Self, FileError> {
        let gate = Self {
            tls: tls_dir.map(|it| CredentialsDir::open_to_serve(it, oldest)).transpose()?,
            rights: access_file.map(|it| Watched::open(it, &[], AccessFile::read)).transpose()?,
            file_error: Mutex::default(),
        };
        if let Some((tls, dir)) = gate.tls().zip(tls_dir) {
            gate.check(&tls).map_err(|why| FileError::new(dir, why))?;
        }
        Ok(gate)
    }

    pub fn tls(&self) -> Option<Arc<Credentials>> {
        self.tls.as_ref().map(|tls| tls.current())
    }

    pub fn access_file(&self) -> Option<Arc<AccessFile>> {
        self.rights.as_ref().map(Watched::current)
    }

    pub fn access_path(&self) -> Option<&Path> {
        self.rights.as_ref().map(Watched::path)
    }

    /// Whether callers need not say who they are.
    pub const fn admits_all(&self) -> bool {
        self.tls.is_none() && self.rights.is_none()
    }

    /// A caller's name and permissions, or `None` if it is not known. A secret counts before a
    /// certificate. The name is empty if the gate [admits all](Self::admits_all).
    pub fn identify(
        &self,
        certificate: Option<&Certificate>,
        secret: Option<&Secret>,
    ) -> Option<(String, Permissions)> {
        if self.admits_all() {
            return Some((String::new(), Rights::ALL.into()));
        }
        let certificate = certificate.filter(|it| SystemTime::now() < it.not_after);
        let certified = certificate.map(|certificate| owner(&certificate.names));
        let Some(rights) = self.access_file() else {
            return Some((certified?.to_owned(), Rights::ALL.into()));
        };
        let name = match secret {
            None => certified?,
            Some(Secret::Token(token)) => rights.holder_of(token)?,
            Some(Secret::Password { client, verifier }) => {
                // The client may have another password by now.
                (rights.verifier(client, verifier.mechanism)? == verifier).then_some(&**client)?
            }
        };
        Some((name.to_owned(), rights.permissions(name)?.clone()))
    }

    pub fn verifier(&self, client: &str, mechanism: Mechanism) -> Option<Verifier> {
        self.access_file()?.verifier(client, mechanism).cloned()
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

    fn warning_of_names(&self) -> Option<String> {
        Some(format!(
            "'{}' reaches all streams and topics, since `names` in the access file is only for \
             writers and cursors. If it was meant as such a limit, replace `may` by lists such as \
             read = [\"stream:PREFIX*\", \"topic:NAME\"]",
            self.access_file()?.seemingly_limited()?
        ))
    }

    /// Reads files that have changed, and tells each new trouble, for ever.
    pub async fn watch(self: Arc<Self>, tell: impl Fn(&str)) {
        let mut told = Vec::new();
        loop {
            let mut troubles: Vec<_> = self.troubles().iter().map(Trouble::to_string).collect();
            troubles.extend(self.warning_of_names());
            troubles.iter().filter(|it| !told.contains(*it)).for_each(|why| tell(why));
            told = troubles;
            sleep(LOOK_INTERVAL).await;
            let tls = self.tls.as_ref().filter(|it| it.has_changed());
            let rights = self.rights.as_ref().filter(|it| it.has_changed());
            let tls = tls.and_then(|it| it.reload(|new| self.check(new)).err());
            let rights = rights.and_then(|it| it.reload(|_| Ok(())).err());
            *self.file_error.lock() = tls.or(rights);
        }
    }

    /// Why the files need attention.
    pub fn troubles(&self) -> Vec<Trouble> {
        let unusable = self.file_error.lock().as_ref().map(|error| {
            let problem = format!("new files cannot be used, old ones stay: {error}");
            Trouble::warning("files_unusable", "gateway", problem, "mend or restore the file")
        });
        let ending = self.tls().and_then(|it| it.ends().ending("gateway", SystemTime::now()));
        let ending = ending.map(|it| match it.is_fatal {
            true => Trouble::error("certificate_ended", "gateway", it.problem, it.cure),
            false => Trouble::warning("certificate_ends", "gateway", it.problem, it.cure),
        });
        ending.into_iter().chain(unusable).collect()
    }
}
