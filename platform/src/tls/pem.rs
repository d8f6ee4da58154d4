//! Reads PEM files as tools and editors leave them, and says how to convert other formats.
//!
//! No error quotes a file, which may be secret.

use std::path::Path;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer};

use crate::text::read_bytes;
use crate::watched::{FileError, quoted};

/// Limits a file with certificates or a key. All public authorities together take 250 KiB.
const BYTES_MAX: usize = 4 << 20;
/// Limits a file with revocation lists, which then have about 300,000 entries.
const LISTS_BYTES_MAX: usize = 16 << 20;

/// What a file should hold.
#[derive(Clone, Copy)]
enum Content {
    Certificates,
    Key,
    Lists,
}

/// The certificates of a file, in their order: at least one.
///
/// # Errors
/// What is wrong with the file, and how to mend it.
pub fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, FileError> {
    read(path, Content::Certificates)
}

/// The first private key of a file.
///
/// # Errors
/// What is wrong with the file, and how to mend it.
pub fn key(path: &Path) -> Result<PrivateKeyDer<'static>, FileError> {
    read(path, Content::Key).map(|mut keys| keys.swap_remove(0))
}

pub(super) fn lists(path: &Path) -> Result<Vec<CertificateRevocationListDer<'static>>, FileError> {
    read(path, Content::Lists)
}

/// The text of a file with certificates, in the form that every reader of PEM takes.
///
/// # Errors
/// The file cannot be read, or is too large.
pub fn text(path: &Path) -> Result<String, FileError> {
    let bytes = read_bytes(path, BYTES_MAX).map_err(|error| FileError::unread(path, &error))?;
    Ok(clean(&bytes))
}

/// Returns at least one item.
fn read<T: PemObject>(path: &Path, content: Content) -> Result<Vec<T>, FileError> {
    let bytes_max = if matches!(content, Content::Lists) { LISTS_BYTES_MAX } else { BYTES_MAX };
    let bytes = read_bytes(path, bytes_max).map_err(|error| FileError::unread(path, &error))?;
    let text = clean(&bytes);
    let count_max = if matches!(content, Content::Key) { 1 } else { usize::MAX };
    match T::pem_slice_iter(text.as_bytes()).take(count_max).collect::<Result<Vec<_>, _>>() {
        Ok(found) if !found.is_empty() => Ok(found),
        read => Err(FileError::new(path, diagnose(path, content, &bytes, &text, read.is_err()))),
    }
}

/// The parser silently skips a section whose first line has anything before its dashes, as a file
/// that was joined from others may have. Its parts may even differ in their encoding. PEM itself is
/// ASCII, so dropping all other bytes removes byte order marks and decodes UTF-16.
fn clean(bytes: &[u8]) -> String {
    let ascii: String =
        bytes.iter().filter(|byte| matches!(byte, 1..=0x7f)).map(|it| char::from(*it)).collect();
    let mut text = String::with_capacity(ascii.len());
    for line in ascii.split(['\r', '\n']).map(str::trim).filter(|line| !line.is_empty()) {
        // The file before had no line end.
        match line.split_once("-----BEGIN ").filter(|_| line.starts_with("-----END ")) {
            Some((end, label)) => text.extend([end.trim_end(), "\n-----BEGIN ", label, "\n"]),
            None => text.extend([line, "\n"]),
        }
    }
    text
}

/// Why a file does not have its content.
fn diagnose(path: &Path, content: Content, bytes: &[u8], text: &str, is_broken: bool) -> String {
    let (file, new) = (quoted(path), quoted(&path.with_extension("new")));
    let convert = |cause: &str, command: &str| {
        format!("{cause}: run `openssl {command} -in {file} -out {new} && mv {new} {file}`")
    };
    let has = |label: &str| text.contains(&format!("-----BEGIN {label}-----"));
    let (what, tool, from_pkcs12) = match content {
        Content::Certificates => ("certificate", "x509", "pkcs12 -nokeys"),
        Content::Key => ("private key", "pkey", "pkcs12 -nocerts -nodes"),
        Content::Lists => ("revocation list", "crl", ""),
    };
    match (content, bytes) {
        (Content::Key, _) if has("ENCRYPTED PRIVATE KEY") || text.contains("4,ENCRYPTED") => {
            convert("the key is encrypted with a passphrase", "pkey")
        }
        _ if is_broken => format!("the {what} in it is cut off or damaged: copy the file again"),
        (Content::Certificates, _) if has("PKCS7") => {
            convert("it is in PKCS #7", "pkcs7 -print_certs")
        }
        (Content::Certificates, _) if has("TRUSTED CERTIFICATE") => {
            convert("it is in OpenSSL's own form for trusted certificates", "x509")
        }
        (Content::Certificates, _) if text.contains("CERTIFICATE REQUEST-----") => {
            "it is a certificate request: use the certificate that was issued for it".to_owned()
        }
        // A sequence that begins with the version 3 (RFC 7292, section 4).
        (
            Content::Certificates | Content::Key,
            [0x30, 0x82, _, _, 2, 1, 3, ..] | [0x30, 0x80, 2, 1, 3, ..],
        ) => convert("it is in PKCS #12, not in PEM", from_pkcs12),
        // A sequence, or the digit 0 at the start of a text.
        (_, [0x30, ..]) if bytes.iter().any(|byte| *byte < b'\t') => {
            convert("it is in DER, not in PEM", &format!("{tool} -inform DER"))
        }
        _ if text.is_empty() => format!("it is empty, and should have a {what} in PEM"),
        _ => format!("there is no {what} in PEM in it"),
    }
}

/// Why a well-formed key cannot sign.
pub(super) fn why_unsupported(key: &PrivateKeyDer<'_>) -> String {
    /// Object identifiers in DER, or their beginning.
    const KINDS: [(&[u8], &str); 5] = [
        (b"\x06\x05\x2b\x81\x04\x00\x23", "a P-521 key"),
        (b"\x06\x05\x2b\x81\x04\x00\x0a", "a secp256k1 key"),
        (b"\x06\x03\x2b\x65\x71", "an Ed448 key"),
        (b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x0a", "an RSA-PSS key"),
        (b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01", RSA),
    ];
    const RSA: &str = "an RSA key of this size";
    let has = |oid: &[u8]| key.secret_der().windows(oid.len()).any(|it| it == oid);
    let other = if matches!(key, PrivateKeyDer::Pkcs1(_)) { RSA } else { "this kind of key" };
    let kind = KINDS.iter().find(|(oid, _)| has(oid)).map_or(other, |(_, kind)| kind);
    format!(
        "{kind} is not supported, only P-256, P-384, Ed25519, and RSA with 2048, 3072 or 4096 \
         bits: get a certificate for a new key, as from `openssl genpkey -algorithm EC -pkeyopt \
         ec_paramgen_curve:P-256`"
    )
}
