//! What an access file keeps of a password for SCRAM (RFC 5802), in the form of RFC 5803.

use std::fmt;
use std::num::NonZeroU32;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use ring::{digest, hmac, pbkdf2};

/// Kafka's default, and the least that its clients accept.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(4096).expect("it is not 0");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mechanism {
    Sha256,
    Sha512,
}

/// Checks a client's proof that it knows a password. It does not let anybody give that proof.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verifier {
    pub mechanism: Mechanism,
    pub iterations: NonZeroU32,
    pub salt: Vec<u8>,
    stored_key: Vec<u8>,
    server_key: Vec<u8>,
}

impl Mechanism {
    pub const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.name() == name)
    }

    const fn algorithms(self) -> (hmac::Algorithm, pbkdf2::Algorithm) {
        match self {
            Self::Sha256 => (hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256),
            Self::Sha512 => (hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512),
        }
    }

    fn key_bytes(self) -> usize {
        self.algorithms().0.digest_algorithm().output_len()
    }

    fn hash(self, bytes: &[u8]) -> Vec<u8> {
        digest::digest(self.algorithms().0.digest_algorithm(), bytes).as_ref().to_vec()
    }

    fn sign(self, key: &[u8], message: &[u8]) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(self.algorithms().0, key), message).as_ref().to_vec()
    }
}

impl Verifier {
    /// Like Kafka, it takes the password's bytes as they are, without SASLprep.
    pub fn new(mechanism: Mechanism, password: &str, salt: &[u8]) -> Self {
        Self::derive(mechanism, password, salt, ITERATIONS)
    }

    /// The verifier of another password that can log in [beside](Self::shares_challenge) this one.
    #[must_use]
    pub fn for_another(&self, password: &str) -> Self {
        Self::derive(self.mechanism, password, &self.salt, self.iterations)
    }

    /// The server names one salt before it learns which password the client has. So only verifiers
    /// with the same salt can both be in use.
    pub fn shares_challenge(&self, other: &Self) -> bool {
        (self.mechanism, self.iterations, &self.salt)
            == (other.mechanism, other.iterations, &other.salt)
    }

    fn derive(mechanism: Mechanism, password: &str, salt: &[u8], iterations: NonZeroU32) -> Self {
        let mut salted = vec![0; mechanism.key_bytes()];
        let algorithm = mechanism.algorithms().1;
        pbkdf2::derive(algorithm, iterations, salt, password.as_bytes(), &mut salted);
        Self {
            mechanism,
            iterations,
            salt: salt.to_vec(),
            stored_key: mechanism.hash(&mechanism.sign(&salted, b"Client Key")),
            server_key: mechanism.sign(&salted, b"Server Key"),
        }
    }

    /// Reads what `Display` writes.
    pub fn parse(text: &str) -> Option<Self> {
        let (name, rest) = text.split_once('$')?;
        let (info, keys) = rest.split_once('$')?;
        let ((iterations, salt), (stored, server)) = (info.split_once(':')?, keys.split_once(':')?);
        let mechanism = Mechanism::named(name)?;
        let key =
            |text| BASE64_STANDARD.decode(text).ok().filter(|it| it.len() == mechanism.key_bytes());
        Some(Self {
            mechanism,
            iterations: iterations.parse().ok().filter(|it| *it >= ITERATIONS)?,
            salt: BASE64_STANDARD.decode(salt).ok().filter(|it| !it.is_empty())?,
            stored_key: key(stored)?,
            server_key: key(server)?,
        })
    }

    /// The server's signature of the `exchange` so far, if the client's `proof` of it is right.
    pub fn verify(&self, exchange: &str, proof: &[u8]) -> Option<Vec<u8>> {
        let signature = self.mechanism.sign(&self.stored_key, exchange.as_bytes());
        let key: Vec<u8> = proof.iter().zip(&signature).map(|(one, other)| one ^ other).collect();
        // The time of the comparison tells nothing: nobody can choose a hash byte by byte.
        (proof.len() == signature.len() && self.mechanism.hash(&key) == self.stored_key)
            .then(|| self.mechanism.sign(&self.server_key, exchange.as_bytes()))
    }
}

impl fmt::Display for Verifier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [salt, stored, server] =
            [&self.salt, &self.stored_key, &self.server_key].map(|it| BASE64_STANDARD.encode(it));
        write!(f, "{}${}:{salt}${stored}:{server}", self.mechanism.name(), self.iterations)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_example_of_rfc_7677_passes_and_nothing_near_it() {
        let bytes = |text| BASE64_STANDARD.decode(text).unwrap();
        let (salt, nonce) =
            ("W22ZaJ0SNY7soEsUEjb6gQ==", "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0");
        let exchange =
            format!("n=user,r=rOprNGfwEbeRWgbNEkqO,r={nonce},s={salt},i=4096,c=biws,r={nonce}");
        let proof = bytes("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
        let of = |password| Verifier::new(Mechanism::Sha256, password, &bytes(salt));
        let signature = bytes("6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
        assert_eq!(of("pencil").verify(&exchange, &proof), Some(signature));
        assert_eq!(of("Pencil").verify(&exchange, &proof), None);
        assert_eq!(of("pencil").verify(&exchange[1..], &proof), None);
        for wrong in [&[][..], &proof[..31], &[&proof[..], &[0]].concat()] {
            assert_eq!(of("pencil").verify(&exchange, wrong), None);
        }
    }

    #[test]
    fn a_verifier_is_read_as_it_was_written_and_only_whole() {
        for mechanism in Mechanism::ALL {
            let verifier = Verifier::new(mechanism, "pässword", b"salt");
            let text = verifier.to_string();
            assert_eq!(Verifier::parse(&text), Some(verifier));
            assert!((0..text.len()).all(|end| Verifier::parse(&text[..end]).is_none()));
            assert_eq!(Verifier::parse(&text.replace("$4096:", "$4095:")), None);
        }
    }
}
