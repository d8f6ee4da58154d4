//! The keys in an access file with which the HTTP gateway checks the tokens of an application.

use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD, Engine as _};
use serde_json::Value;
use x509_parser::oid_registry::{OID_EC_P256, OID_SIG_ED25519};
use x509_parser::prelude::{FromDer as _, SubjectPublicKeyInfo, X509Certificate};
use x509_parser::public_key::PublicKey;

/// As RFC 7518 demands: whoever has one token can try secrets at home.
const SECRET_BYTES_MIN: usize = 32;
/// What `ring` verifies.
const RSA_BITS: RangeInclusive<usize> = 2048..=8192;
/// The first byte of a curve's point with both coordinates.
const UNCOMPRESSED: u8 = 4;

const NO_KEY: &str = "no public key: put a key or a certificate in PEM, a JWK, or a set of JWKs \
    between '''";
const NO_JSON: &str = "the JSON of this key is malformed: put all of it between '''";
const PRIVATE: &str = "this is a private key: write only its public part, which `openssl pkey -in \
    KEY -pubout` prints";
const UNSUPPORTED: &str = "use a key for signatures: of P-256, Ed25519, or RSA with 2048 to 8192 \
    bits for RS256. A secret belongs in jwt_secret";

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

/// The usable keys in one text.
#[derive(Debug)]
pub(crate) struct KeySet {
    pub(crate) keys: Vec<JwtKey>,
    /// Whether a key is left out that is meant for signatures, and cannot be read.
    pub(crate) has_malformed: bool,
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

    /// The keys in a text: one in PEM, a certificate, a JWK, or the set of keys or certificates
    /// that a login service publishes. Of a certificate only the key counts.
    pub(crate) fn public(text: &str) -> Result<KeySet, &'static str> {
        let one = |key| KeySet { keys: vec![key], has_malformed: false };
        if !text.trim_start().starts_with('{') {
            return Self::of_pem(text).map(one);
        }
        let json: Value = serde_json::from_str(text).or(Err(NO_JSON))?;
        if json.get("kty").is_some() {
            return Self::of_jwk(&json).map(one);
        }
        let each: Vec<_> = match (json["keys"].as_array(), json.as_object()) {
            (Some(set), _) => set.iter().map(Self::of_jwk).collect(),
            (None, certificates) => {
                let texts = certificates.into_iter().flat_map(|it| it.values());
                texts.map(|it| Self::of_pem(it.as_str().ok_or(NO_KEY)?)).collect()
            }
        };
        if each.contains(&Err(PRIVATE)) {
            return Err(PRIVATE);
        }
        // By RFC 7517, section 5, no key spoils a set: neither one for encryption or for another
        // algorithm, nor a malformed one.
        let mistake = each.iter().filter_map(|it| it.clone().err()).find(|it| *it != UNSUPPORTED);
        let keys: Vec<_> = each.into_iter().flatten().collect();
        if keys.is_empty() {
            return Err(mistake.unwrap_or(UNSUPPORTED));
        }
        Ok(KeySet { keys, has_malformed: mistake.is_some() })
    }

    fn of_pem(pem: &str) -> Result<Self, &'static str> {
        if pem.contains("PRIVATE KEY") {
            return Err(PRIVATE);
        }
        if pem.matches("-----BEGIN").count() > 1 {
            return Err("write a list with one key or certificate in each text, and no issuers");
        }
        let der = |label: &str| {
            let body = pem.trim().strip_prefix(&format!("-----BEGIN {label}-----"))?;
            let body = body.strip_suffix(&format!("-----END {label}-----"))?;
            BASE64_STANDARD.decode(body.replace(char::is_whitespace, "")).ok()
        };
        if let Some(der) = der("CERTIFICATE") {
            return Self::of_info(X509Certificate::from_der(&der).or(Err(NO_KEY))?.1.public_key());
        }
        let der = der("PUBLIC KEY").ok_or(NO_KEY)?;
        Self::of_info(&SubjectPublicKeyInfo::from_der(&der).or(Err(NO_KEY))?.1)
    }

    fn of_info(info: &SubjectPublicKeyInfo<'_>) -> Result<Self, &'static str> {
        let curve = info.algorithm.parameters.as_ref().and_then(|it| it.as_oid().ok());
        let kind = match info.parsed() {
            Ok(PublicKey::RSA(key)) if RSA_BITS.contains(&key.key_size()) => KeyKind::Rsa,
            Ok(PublicKey::EC(_)) if curve == Some(OID_EC_P256) => KeyKind::P256,
            _ if info.algorithm.algorithm == OID_SIG_ED25519 => KeyKind::Ed25519,
            _ => return Err(UNSUPPORTED),
        };
        Ok(Self { kind, bytes: info.subject_public_key.data.as_ref().into() })
    }

    /// By RFC 7517, 7518 and 8037.
    fn of_jwk(jwk: &Value) -> Result<Self, &'static str> {
        if jwk.get("d").is_some() {
            return Err(PRIVATE);
        }
        let text = |name: &str| jwk[name].as_str();
        let bytes = |name: &str| {
            let digits = text(name).ok_or(NO_KEY)?.trim_end_matches('=');
            BASE64_URL_SAFE_NO_PAD.decode(digits).or(Err(NO_KEY))
        };
        let coordinate = |name| Some(bytes(name)?).filter(|it| it.len() == 32).ok_or(NO_KEY);
        let (kind, bytes) = match (text("kty"), text("crv"), text("alg")) {
            _ if text("use").is_some_and(|it| it != "sig") => return Err(UNSUPPORTED),
            (Some("RSA"), _, None | Some("RS256")) => {
                (KeyKind::Rsa, rsa_der(&bytes("n")?, &bytes("e")?)?)
            }
            (Some("EC"), Some("P-256"), None | Some("ES256")) => {
                (KeyKind::P256, [vec![UNCOMPRESSED], coordinate("x")?, coordinate("y")?].concat())
            }
            (Some("OKP"), Some("Ed25519"), _) => (KeyKind::Ed25519, coordinate("x")?),
            _ => return Err(UNSUPPORTED),
        };
        Ok(Self { kind, bytes: bytes.into() })
    }
}

/// The `RSAPublicKey` of RFC 8017, from two big-endian numbers.
fn rsa_der(modulus: &[u8], exponent: &[u8]) -> Result<Vec<u8>, &'static str> {
    const INTEGER: u8 = 0x02;
    const SEQUENCE: u8 = 0x30;

    let digits = |number: &[u8]| Vec::from_iter(number.iter().copied().skip_while(|it| *it == 0));
    let (modulus, exponent) = (digits(modulus), digits(exponent));
    if !RSA_BITS.contains(&(8 * modulus.len())) || !(1..=8).contains(&exponent.len()) {
        return Err(UNSUPPORTED);
    }
    let item = |tag: u8, content: &[u8]| {
        let head = match content.len().to_be_bytes() {
            [.., 0, low] if low < 0x80 => vec![tag, low],
            [.., 0, low] => vec![tag, 0x81, low],
            [.., high, low] => vec![tag, 0x82, high, low],
        };
        [&head, content].concat()
    };
    // A zero in front keeps a number positive.
    let integer = |it: &[u8]| item(INTEGER, &[&[0][..usize::from(it[0] >= 0x80)], it].concat());
    Ok(item(SEQUENCE, &[integer(&modulus), integer(&exponent)].concat()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn cure(text: &str) -> &'static str {
        JwtKey::public(text).unwrap_err()
    }

    #[test]
    fn the_numbers_of_a_jwk_become_the_der_of_an_rsa_key() {
        let modulus = [0xab; 256];
        let n = BASE64_URL_SAFE_NO_PAD.encode(modulus);
        let keys = JwtKey::public(&json!({ "kty": "RSA", "n": n, "e": "AQAB" }).to_string());
        let der = [&[0x30, 0x82, 1, 10, 2, 0x82, 1, 1, 0][..], &modulus, &[2, 3, 1, 0, 1]].concat();
        assert_eq!(*keys.unwrap().keys[0].bytes, *der);
    }

    #[test]
    fn a_set_gives_its_keys_for_signatures_and_skips_the_others() {
        let x = BASE64_URL_SAFE_NO_PAD.encode([7; 32]);
        let others = [
            json!({ "kty": "EC", "crv": "P-256", "x": x, "y": x, "use": "enc" }),
            json!({ "kty": "EC", "crv": "P-384" }),
        ];
        assert_eq!(cure(&json!({ "keys": others }).to_string()), UNSUPPORTED);
        let set = json!({ "keys": [others[0], { "kty": "OKP", "crv": "Ed25519", "x": x }] });
        let KeySet { keys, has_malformed } = JwtKey::public(&set.to_string()).unwrap();
        assert!(!has_malformed);
        assert_eq!(keys, [JwtKey { kind: KeyKind::Ed25519, bytes: [7; 32].into() }]);
    }

    #[test]
    fn a_text_that_is_no_public_key_is_refused_with_its_cure() {
        for (text, wanted) in [
            (r#"{"keys": [{"kty": "OKP", "d": "AA"}]}"#, PRIVATE),
            ("-----BEGIN EC PRIVATE KEY-----", PRIVATE),
            (r#"{"kty": "EC", "crv": "P-256", "x": "AA", "y": "AA"}"#, NO_KEY),
            (r#"{"kty": "RSA", "n": "AQAB", "e": ""}"#, UNSUPPORTED),
            (r#"{"kty": "oct", "k": "AA"}"#, UNSUPPORTED),
            (r#"{"kty": "#, NO_JSON),
            (r#"{"issuer": 1}"#, NO_KEY),
            ("https://login.example/jwks.json", NO_KEY),
        ] {
            assert_eq!(cure(text), wanted, "{text}");
        }
    }
}
