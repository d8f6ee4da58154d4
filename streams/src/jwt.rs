//! Tokens that an application signs for its users. `jsonwebtoken` checks them, with `ring`.

use std::sync::Once;

use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::{Error, ErrorKind};
use jsonwebtoken::{Algorithm, DecodingKey, Validation, dangerous, signature};
use loglog_ingress::jwt_key::{JwtKey, KeyKind};
use loglog_ingress::permissions::{Grant, Permissions};
use loglog_ingress::rights::{AccessFile, Right};
use ring::hmac;
use ring::signature::{
    ECDSA_P256_SHA256_FIXED, ED25519, RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey,
};
use serde::Deserialize;
use serde_json::Value;

/// A token with an `aud` must name this.
const AUDIENCE: &str = "loglog";
/// It does not tell a stranger which issuers there are.
const UNKNOWN: &str = "the token is not signed with a key of the access file's section that its \
    `iss` names. HS256, HS384, HS512, RS256, ES256 and EdDSA are accepted";

/// The library's own providers would add a second library of cryptography to the build.
static RING: CryptoProvider = CryptoProvider {
    signer_factory: |_, _| Err(ErrorKind::InvalidAlgorithm.into()),
    verifier_factory: |algorithm, key| {
        Ok(Box::new(Verifier(*algorithm, key.try_get_as_bytes()?.to_vec())))
    },
    key_utils: KeyUtils::new_unimplemented(),
};

struct Verifier(Algorithm, Vec<u8>);

impl JwtVerifier for Verifier {
    fn algorithm(&self) -> Algorithm {
        self.0
    }
}

impl signature::Verifier<Vec<u8>> for Verifier {
    fn verify(&self, message: &[u8], signed: &Vec<u8>) -> signature::Result<()> {
        let by_secret = |hash| hmac::verify(&hmac::Key::new(hash, &self.1), message, signed);
        let by_key = |scheme| UnparsedPublicKey::new(scheme, &self.1).verify(message, signed);
        let verdict = match self.0 {
            Algorithm::HS256 => by_secret(hmac::HMAC_SHA256),
            Algorithm::HS384 => by_secret(hmac::HMAC_SHA384),
            Algorithm::HS512 => by_secret(hmac::HMAC_SHA512),
            Algorithm::RS256 => by_key(&RSA_PKCS1_2048_8192_SHA256),
            Algorithm::ES256 => by_key(&ECDSA_P256_SHA256_FIXED),
            Algorithm::EdDSA => by_key(&ED25519),
            _ => Err(ring::error::Unspecified),
        };
        verdict.map_err(|_| signature::Error::new())
    }
}

#[derive(Deserialize)]
struct Issued {
    iss: String,
}

/// A token with a right signature. It may have expired.
pub(crate) struct Jwt {
    issuer: String,
    /// With its subject, for messages and audit records.
    name: String,
    key: JwtKey,
    grants: Vec<Grant>,
    expires_ms: u64,
}

/// The key decides the algorithms, or a public key could be used as a secret.
fn decode(token: &str, JwtKey { kind, bytes }: &JwtKey) -> Result<Value, Error> {
    use Algorithm::{ES256, EdDSA, HS256, HS384, HS512, RS256};

    static INSTALL: Once = Once::new();
    INSTALL.call_once(|| RING.install_default().expect("nothing else uses the library"));
    let (key, algorithms) = match kind {
        KeyKind::Secret => (DecodingKey::from_secret(bytes)?, vec![HS256, HS384, HS512]),
        KeyKind::Rsa => (DecodingKey::from_rsa_der(bytes), vec![RS256]),
        KeyKind::P256 => (DecodingKey::from_ec_der(bytes), vec![ES256]),
        KeyKind::Ed25519 => (DecodingKey::from_ed_der(bytes), vec![EdDSA]),
    };
    let mut rules =
        Validation { algorithms, validate_exp: false, validate_nbf: true, ..Validation::default() };
    rules.set_audience(&[AUDIENCE]);
    Ok(jsonwebtoken::decode(token, &key, &rules)?.claims)
}

/// What is wrong with a token whose signature is right.
fn explain(error: &Error) -> Option<String> {
    Some(match error.kind() {
        ErrorKind::MissingRequiredClaim(_) => "the token needs `exp`, in seconds since 1970".into(),
        ErrorKind::InvalidClaimFormat(claim) => format!("the token's `{claim}` is malformed"),
        ErrorKind::ImmatureSignature => "the token's `nbf` is in the future".into(),
        ErrorKind::InvalidAudience => format!("the token's `aud` must be absent or {AUDIENCE:?}"),
        _ => return None,
    })
}

fn grants(claims: &Value, right: Right) -> Result<Vec<Grant>, &'static str> {
    let texts = Option::<Vec<&str>>::deserialize(&claims[right.name()]);
    let parse = |text: &str| {
        // A file's items are trimmed. Here that would give one user the name of another.
        let is_exact = text.split_once(':').is_none_or(|(_, name)| name == name.trim());
        if is_exact { Grant::parse(right, text) } else { Err("a name has blanks around it") }
    };
    texts
        .or(Err("write a list such as [\"stream:NAME\"]"))?
        .into_iter()
        .flatten()
        .map(parse)
        .collect()
}

impl Jwt {
    /// Our own tokens begin with `ll_`, and this is how a JSON object begins in base64.
    pub(crate) fn seems_one(token: &str) -> bool {
        token.starts_with('e') && token.split('.').count() == 3
    }

    pub(crate) fn verify(token: &str, file: &AccessFile) -> Result<Self, String> {
        let Issued { iss: issuer } = dangerous::insecure_decode_claims(token).or(Err(UNKNOWN))?;
        let signed = file.jwt_keys(&issuer).iter().find_map(|key| match decode(token, key) {
            Ok(claims) => Some(Ok((key.clone(), claims))),
            Err(error) => explain(&error).map(Err),
        });
        let (key, claims) = signed.ok_or(UNKNOWN)??;
        let mut all = Vec::new();
        for right in [Right::Read, Right::Append, Right::Trim] {
            let wrong = |why| format!("the token's `{}` is wrong: {why}", right.name());
            all.extend(grants(&claims, right).map_err(wrong)?);
        }
        let name = match &claims["sub"] {
            Value::Null => issuer.clone(),
            subject => format!("{issuer} for {:.200}", subject.to_string()),
        };
        #[expect(clippy::cast_possible_truncation, reason = "the cast saturates")]
        let expires_ms = (claims["exp"].as_f64().unwrap_or_default() * 1000.0) as u64;
        Ok(Self { issuer, name, key, grants: all, expires_ms })
    }

    pub(crate) const fn expires_ms(&self) -> u64 {
        self.expires_ms
    }

    /// Its holder's name and permissions by the present `file`.
    pub(crate) fn holder(
        &self,
        file: &AccessFile,
        now_ms: u64,
    ) -> Result<(String, Permissions), &'static str> {
        if now_ms >= self.expires_ms {
            return Err("the token has expired: get a new one");
        }
        let has_key = file.jwt_keys(&self.issuer).contains(&self.key);
        let most = file.permissions(&self.issuer).filter(|_| has_key).ok_or(UNKNOWN)?;
        Ok((self.name.clone(), most.narrowed_to(&self.grants)))
    }
}
