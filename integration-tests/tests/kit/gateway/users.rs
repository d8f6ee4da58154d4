//! An access file with two listed clients and an application, and the headers of its callers.

use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::{JSON, write_access};

const SECRET: &str = "a made-up secret of enough characters";

/// `blue` and `green` may do all, `reader` writes only `own/*`, and `app` signs its users' tokens.
pub(crate) fn write_users(dir: &Path) {
    let all = "read = ['stream:*']\nappend = ['stream:*']\ntrim = ['stream:*']";
    let own = "read = ['stream:*']\nappend = ['stream:own/*']\ntrim = ['stream:own/*']";
    let sections = [("blue", all), ("green", all), ("reader", own)].map(|(name, lists)| {
        let digest = Sha256::digest(format!("token-of-{name}"));
        let hex: Vec<_> = digest.iter().map(|byte| format!("{byte:02x}")).collect();
        format!("[{name}]\n{lists}\ntoken = 'sha256:{}'\n", hex.concat())
    });
    write_access(dir, &format!("{}[app]\n{all}\njwt_secret = '{SECRET}'\n", sections.concat()));
}

pub(crate) fn listed(name: &str) -> String {
    format!("{JSON}authorization: Bearer token-of-{name}\r\n")
}

/// For a user of `app`, with a token in HS256.
pub(crate) fn signed(sub: impl Into<Value>) -> String {
    let exp = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() + 3600;
    let all = ["stream:*"];
    let mut claims = json!({ "iss": "app", "exp": exp, "read": all, "append": all });
    if let sub @ (Value::String(_) | Value::Number(_)) = sub.into() {
        claims["sub"] = sub;
    }
    let text = [json!({ "alg": "HS256" }), claims].map(|it| base64(it.to_string().as_bytes()));
    let (text, mut key) = (text.join("."), [0; 64]);
    key[..SECRET.len()].copy_from_slice(SECRET.as_bytes());
    let hash = |pad: u8, data: &[u8]| Sha256::digest([&key.map(|it| it ^ pad)[..], data].concat());
    let signature = base64(&hash(0x5c, &hash(0x36, text.as_bytes())));
    format!("{JSON}authorization: Bearer {text}.{signature}\r\n")
}

fn base64(bytes: &[u8]) -> String {
    const DIGITS: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let bit = |at: usize| bytes.get(at / 8).map_or(0, |it| usize::from(it >> (7 - at % 8) & 1));
    let digit = |at: usize| char::from(DIGITS[(at..at + 6).fold(0, |sum, at| 2 * sum + bit(at))]);
    (0..8 * bytes.len()).step_by(6).map(digit).collect()
}

/// The headers of `caller` as the producer `p`.
pub(crate) fn producing(caller: &str, epoch: u64, sequence: u64) -> String {
    format!("{caller}producer-id: p\r\nproducer-epoch: {epoch}\r\nproducer-seq: {sequence}\r\n")
}
