//! The keys in an access file with which the HTTP gateway checks the tokens of an application.

use std::fmt;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use x509_parser::oid_registry::{OID_EC_P256, OID_SIG_ED25519};
use x509_parser::prelude::{FromDer as _, SubjectPublicKeyInfo};
use x509_parser::public_key::PublicKey;

/// As RFC 7518 demands: whoever has one token can try secrets at home.
const SECRET_BYTES_MIN: usize = 32;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyKind {
    Secret,
    Rsa,
    P256,
    Ed25519,
}

#[derive(Clone, PartialEq, Eq)]
pub struct JwtKey {
    pub kind: KeyKind,
    /// As `ring` takes them.
    pub bytes: Arc<[u8]>,
}

impl fmt::Debug for JwtKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.kind.fmt(f)
    }
}

impl JwtKey {
    pub(crate) fn secret(text: &str) -> Result<Self, &'static str> {
        if text.contains("-----BEGIN") {
            return Err("this is no secret, but a key in PEM: write jwt_public_key");
        }
        if text.len() < SECRET_BYTES_MIN {
            return Err("a secret needs at least 32 characters: `openssl rand -hex 32` makes one");
        }
        Ok(Self { kind: KeyKind::Secret, bytes: text.as_bytes().into() })
    }

    pub(crate) fn public(pem: &str) -> Result<Self, &'static str> {
        let form = "no public key: put what `openssl pkey -in KEY -pubout` prints between \"\"\"";
        let body = pem.trim().strip_prefix("-----BEGIN PUBLIC KEY-----");
        let body = body.and_then(|it| it.strip_suffix("-----END PUBLIC KEY-----")).ok_or(form)?;
        let der = BASE64_STANDARD.decode(body.replace(char::is_whitespace, "")).or(Err(form))?;
        let (_, info) = SubjectPublicKeyInfo::from_der(&der).or(Err(form))?;
        let curve = info.algorithm.parameters.as_ref().and_then(|it| it.as_oid().ok());
        let kind = match info.parsed() {
            Ok(PublicKey::RSA(key)) if (2048..=8192).contains(&key.key_size()) => KeyKind::Rsa,
            Ok(PublicKey::EC(_)) if curve == Some(OID_EC_P256) => KeyKind::P256,
            _ if info.algorithm.algorithm == OID_SIG_ED25519 => KeyKind::Ed25519,
            _ => return Err("use a key of P-256, Ed25519, or RSA with 2048 to 8192 bits"),
        };
        Ok(Self { kind, bytes: info.subject_public_key.data.as_ref().into() })
    }
}
