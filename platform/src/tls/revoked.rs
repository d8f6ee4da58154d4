//! Chooses the revocation lists that count, and checks them before any connection depends on them.

use std::collections::HashSet;
use std::path::Path;

use rustls::CertRevocationListError;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer};
use rustls::server::VerifierBuilderError;
use x509_parser::oid_registry::OID_X509_EXT_ISSUER_DISTRIBUTION_POINT;
use x509_parser::prelude::{CertificateRevocationList, FromDer as _, X509Certificate};

use super::certificate::{Serial, short_name};
use super::pem;
use crate::watched::FileError;

/// The newest list of each authority in the file. rustls would use the first.
///
/// A list is checked against its signer, if that is among the `authorities` or the `issuers`.
pub(super) fn read(
    path: &Path,
    authorities: &[CertificateDer<'_>],
    issuers: &[CertificateDer<'_>],
    provider: &CryptoProvider,
) -> Result<Vec<CertificateRevocationListDer<'static>>, FileError> {
    let all = pem::lists(path)?;
    let parse = |der| CertificateRevocationList::from_der(der).map(|(_, list)| list).ok();
    let lists: Option<Vec<_>> = all.iter().map(|der| parse(der.as_ref())).collect();
    let lists =
        lists.ok_or_else(|| FileError::new(path, "a list in it is damaged: make it again"))?;
    let (authorities, issuers) = (parse_all(authorities), parse_all(issuers));
    let mut newest: Vec<usize> = Vec::new();
    for (at, list) in lists.iter().enumerate() {
        match newest.iter_mut().find(|other| scope(&lists[**other]) == scope(list)) {
            Some(other) if is_older(list, &lists[*other]) => {}
            Some(other) => *other = at,
            None => newest.push(at),
        }
    }
    let checked = newest.into_iter().map(|at| {
        check(&lists[at], &authorities, &issuers, provider).map(|()| all[at].clone()).map_err(
            |why| {
                FileError::new(
                    path,
                    format!("the list of '{}' {why}", short_name(lists[at].issuer())),
                )
            },
        )
    });
    checked.collect()
}

/// The certificates that these lists revoke.
pub(super) fn serials(lists: &[CertificateRevocationListDer<'_>]) -> HashSet<Serial> {
    let mut serials = HashSet::new();
    for (_, list) in lists.iter().flat_map(|der| CertificateRevocationList::from_der(der)) {
        let revoked = list.iter_revoked_certificates();
        serials.extend(revoked.map(|it| Serial::new(list.issuer(), it.raw_serial())));
    }
    serials
}

fn parse_all<'a>(all: &'a [CertificateDer<'_>]) -> Vec<X509Certificate<'a>> {
    all.iter().filter_map(|der| Some(X509Certificate::from_der(der).ok()?.1)).collect()
}

/// Which certificates a list is about: an authority may divide them among several lists.
fn scope<'a>(list: &'a CertificateRevocationList<'_>) -> (&'a [u8], Option<&'a [u8]>) {
    let part = list.tbs_cert_list.find_extension(&OID_X509_EXT_ISSUER_DISTRIBUTION_POINT);
    (list.issuer().as_raw(), part.map(|it| it.value))
}

/// Numbers decide (RFC 5280, section 5.2.3), since two lists may be made within one second.
fn is_older(list: &CertificateRevocationList<'_>, other: &CertificateRevocationList<'_>) -> bool {
    match (list.crl_number(), other.crl_number()) {
        (Some(number), Some(others)) if number != others => number < others,
        _ => list.last_update() < other.last_update(),
    }
}

/// Finds what would make rustls refuse every certificate of the list's authority.
fn check<'a>(
    list: &CertificateRevocationList<'_>,
    authorities: &[X509Certificate<'a>],
    issuers: &[X509Certificate<'a>],
    provider: &CryptoProvider,
) -> Result<(), &'static str> {
    if list.extensions().is_empty() {
        return Err("has no number, as lists of version 1: run `echo 01 >crlnumber`, add \
                    `crlnumber = crlnumber` to the authority's section in openssl's \
                    configuration, and run `openssl ca -gencrl` again");
    }
    let has_signed = |authority: &&X509Certificate<'_>| {
        let key = &authority.public_key().subject_public_key.data;
        let (signed, signature) = (list.tbs_cert_list.as_ref(), &list.signature_value.data);
        let mut algorithms = provider.signature_verification_algorithms.all.iter();
        algorithms.any(|it| it.verify_signature(key, signed, signature).is_ok())
    };
    let is_named = |it: &&X509Certificate<'_>| it.subject().as_raw() == list.issuer().as_raw();
    let mut named = authorities.iter().chain(issuers).filter(is_named).peekable();
    if named.peek().is_none() {
        return Ok(());
    }
    let signer = named.find(has_signed).ok_or(
        "is not signed by the key of that authority, or not with SHA-256 or better: make it again",
    )?;
    // rustls does not look at the key usage of the authorities that it is given.
    let is_given = authorities.iter().any(|it| it.public_key() == signer.public_key());
    match signer.key_usage() {
        Ok(Some(usage)) if !usage.value.crl_sign() && !is_given => {
            Err("cannot count, since its signer lacks the key usage cRLSign: issue that again")
        }
        _ => Ok(()),
    }
}

/// Why rustls does not take the lists.
pub(super) fn explain(error: &VerifierBuilderError) -> String {
    let what = match error {
        VerifierBuilderError::InvalidCrl(CertRevocationListError::UnsupportedDeltaCrl) => {
            "is a delta list".to_owned()
        }
        VerifierBuilderError::InvalidCrl(error) => format!("cannot be used ({error:?})"),
        error => format!("cannot be used ({error})"),
    };
    format!("a list in it {what}: use a complete list of version 2 that its authority has signed")
}
