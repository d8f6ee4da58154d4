//! A prefix in S3, GCS or Azure.

use std::error::Error;
use std::path::Path as FilePath;
use std::sync::{Arc, Mutex, PoisonError};

use loglog_platform::text;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{Certificate, ObjectStore, RetryConfig};

use crate::environment::{CA_BUNDLE, Environment};
use crate::notice::notice;
use crate::transport::{Connector, SILENCE_MAX};

/// Far more than the bundle of all public authorities has.
const CA_BUNDLE_BYTES_MAX: usize = 4 << 20;

/// Servers that speak S3 differ in the requests that they know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// Uploads carry a checksum, which a bucket with Object Lock needs. Each object is deleted with
    /// a plain `DELETE`.
    Usual,
    WithoutChecksums,
    /// Deletes with `DeleteObjects`, for a proxy that lets no `DELETE` pass.
    DeletesByPost,
}

pub(crate) struct Bucket {
    pub(crate) objects: Arc<dyn ObjectStore>,
    pages: Box<dyn PaginatedListStore>,
    /// Empty, or with a slash at its end.
    prefix: String,
    /// S3 Express and Azure's emulator can only list a whole prefix.
    can_seek: bool,
}

impl Bucket {
    /// Credentials and endpoints come from the environment.
    pub(crate) fn open(url: &str, dialect: Dialect) -> Result<Self, Box<dyn Error>> {
        choose_cryptography();
        let (scheme, rest) = url.split_once("://").unwrap_or_default();
        let prefix = Path::parse(rest.split_once('/').unwrap_or_default().1)?;
        let environment = Environment::of_process();
        let mut connector = Connector { silence_max: SILENCE_MAX, authorities: Vec::new() };
        // `Retries` does that.
        let retry = RetryConfig { max_retries: 0, ..RetryConfig::default() };
        let is_off = |value: Option<String>| value.is_none_or(|value| value == "false");
        macro_rules! open {
            ($builder:expr, $can_seek:expr) => {{
                environment.warning(scheme).into_iter().for_each(warn_once);
                let builder = $builder.with_url(url).with_retry(retry);
                Ok(Self::new(builder.with_http_connector(connector).build()?, prefix, $can_seek))
            }};
        }
        match scheme {
            "s3" => {
                let mut s3 = AmazonS3Builder::from_env()
                    .with_disable_bulk_delete(dialect != Dialect::DeletesByPost);
                let sends_checksums = dialect != Dialect::WithoutChecksums;
                if sends_checksums && s3.get_config_value(&AmazonS3ConfigKey::Checksum).is_none() {
                    s3 = s3.with_checksum_algorithm(Checksum::SHA256);
                }
                connector.authorities.extend(environment.get(CA_BUNDLE).into_iter().flat_map(read));
                let can_seek = is_off(s3.get_config_value(&AmazonS3ConfigKey::S3Express));
                open!(s3, can_seek)
            }
            "gs" => {
                open!(GoogleCloudStorageBuilder::from_env().with_disable_bulk_delete(true), true)
            }
            "az" => {
                let azure = environment.complete(MicrosoftAzureBuilder::from_env());
                let can_seek = is_off(azure.get_config_value(&AzureConfigKey::UseEmulator));
                open!(azure, can_seek)
            }
            _ => Err("write a folder's path, or s3://, gs:// or az:// and BUCKET/PREFIX".into()),
        }
    }

    fn new(
        store: impl ObjectStore + PaginatedListStore + Clone,
        path: Path,
        can_seek: bool,
    ) -> Self {
        let prefix = if path.as_ref().is_empty() { String::new() } else { format!("{path}/") };
        let objects = Arc::new(PrefixStore::new(store.clone(), path));
        Self { objects, pages: Box::new(store), prefix, can_seek }
    }

    /// One page of names and sizes, and the token for the next page. Where the store can, it leaves
    /// out the names without this `prefix`, and those up to `after`.
    pub(crate) async fn list(
        &self,
        prefix: &str,
        after: &str,
        page_token: Option<String>,
    ) -> object_store::Result<(Vec<(String, u64)>, Option<String>)> {
        let prefix = format!("{}{}", self.prefix, if self.can_seek { prefix } else { "" });
        let offset = self.can_seek.then(|| format!("{}{after}", self.prefix));
        let delimiter = Some("/".into());
        let options = PaginatedListOptions { offset, delimiter, page_token, ..Default::default() };
        let page = self.pages.list_paginated(Some(&prefix), options).await?;
        let ours = page.result.objects.iter().filter_map(|found| {
            Some((found.location.as_ref().strip_prefix(&self.prefix)?.to_owned(), found.size))
        });
        // Azure ends with an empty token.
        Ok((ours.collect(), page.page_token.filter(|token| !token.is_empty())))
    }
}

impl std::fmt::Debug for Bucket {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(to, "{}", self.objects)
    }
}

pub(crate) fn choose_cryptography() {
    // This fails if the program has chosen its cryptography already.
    #[expect(deprecated, reason = "docs/internals/decisions.md says why it is ring")]
    let _ = rustls::crypto::ring::default_provider().install_default();
}

/// The authorities in `AWS_CA_BUNDLE`. Without them, those of the system may still do.
fn read(file: &str) -> Vec<Certificate> {
    let read = || -> Result<Vec<Certificate>, Box<dyn Error>> {
        let pem = text::read(FilePath::new(file), CA_BUNDLE_BYTES_MAX)?;
        let found = Certificate::from_pem_bundle(pem.as_bytes())?;
        if found.is_empty() { Err("it has no certificate in PEM".into()) } else { Ok(found) }
    };
    let warn = |error: &_| warn_once(format!("{CA_BUNDLE} is ignored: {file}: {error}"));
    read().inspect_err(warn).unwrap_or_default()
}

/// A command may open a store again and again.
fn warn_once(warning: String) {
    static TOLD: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let mut told = TOLD.lock().unwrap_or_else(PoisonError::into_inner);
    if !told.contains(&warning) {
        notice(&warning);
        told.push(warning);
    }
}
