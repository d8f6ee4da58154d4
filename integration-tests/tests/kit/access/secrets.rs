//! What the tests in `access::secrets` share.

use loglog_client::Client;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject as _;

use crate::kit::access::{Certs, text};

/// The tokens, and the keys of these folders: as PEM, as bytes, and as `Debug` prints bytes.
pub(crate) fn secrets(certs: &Certs, folders: &[&str]) -> Vec<Vec<u8>> {
    let token = |name| text(&certs.path(name)).rsplit('_').next().unwrap().into();
    let mut all: Vec<Vec<u8>> = vec![token("reports.token"), token("monitor.token")];
    for file in folders.iter().map(|folder| certs.path(folder).join("tls.key")) {
        let key = PrivateKeyDer::from_pem_file(&file).unwrap();
        // Within the secret number of a P-256 key in PKCS #8.
        let bytes = &key.secret_der()[40..64];
        all.push(text(&file).lines().nth(2).unwrap().into());
        all.push(bytes.to_vec());
        all.push(format!("{bytes:?}").trim_matches(['[', ']']).into());
    }
    all
}

pub(crate) fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window[0] == part[0] && window == part)
}

pub(crate) async fn by_token(endpoints: &str, certs: &Certs) -> Client {
    let builder = Client::builder().endpoints(endpoints).tls(certs.path("nobody")).unwrap();
    builder.token_file(certs.path("reports.token")).unwrap().connect().await.unwrap()
}
