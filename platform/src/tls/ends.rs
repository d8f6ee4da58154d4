//! When the certificates of a folder end, and when that needs attention.

use std::time::{Duration, SystemTime};

use rustls::pki_types::CertificateDer;
use x509_parser::prelude::{FromDer as _, X509Certificate};

use super::certificate::{short_name, system_time};

const DAY_SECONDS: u64 = 86_400;
/// The warning begins at most so long before an end: longer than an operator's holiday.
const WARNING_MAX: Duration = Duration::from_secs(30 * DAY_SECONDS);
/// It takes at most one in so many parts of a lifetime. Automatic issuers renew when a third is
/// left.
const WARNING_SHARE: u32 = 4;
/// Certificates that one warning names. `ca.crt` may have hundreds.
const NAMED_MAX: usize = 3;

/// The ends of the own certificate, of its chain, and of the authorities.
#[derive(Debug)]
pub struct Ends(Vec<End>);

/// Certificates have ended, or will soon.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ending {
    /// Whether connections fail already.
    pub is_fatal: bool,
    /// Which ones, and what to do.
    pub why: String,
    /// The two halves of `why`.
    pub problem: String,
    pub cure: String,
}

#[derive(Debug)]
struct End {
    role: Role,
    name: String,
    at: SystemTime,
    warning: SystemTime,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Own,
    Intermediate,
    Authority,
}

impl Ends {
    /// `chain` begins with the own certificate.
    pub(super) fn of(chain: &[CertificateDer<'_>], authorities: &[CertificateDer<'_>]) -> Self {
        let (own, issuers) = chain.split_at(chain.len().min(1));
        let (own, mut issuers, authorities) = (parse(own), parse(issuers), parse(authorities));
        // Some issuers put their root into both files.
        issuers.retain(|it| it.subject() != it.issuer() || !authorities.contains(it));
        let own_lifetime = own.first().map_or(Duration::ZERO, lifetime);
        let mut ends = Vec::new();
        for (role, all) in
            [(Role::Own, &own), (Role::Intermediate, &issuers), (Role::Authority, &authorities)]
        {
            let needed = all.iter().filter(|old| !all.iter().any(|new| renews(new, old)));
            ends.extend(needed.map(|certificate| End::of(role, certificate, own_lifetime)));
        }
        // An authority that nobody uses any more must not hide the end of the own chain.
        ends.sort_by_key(|end| (end.role == Role::Authority, end.at));
        Self(ends)
    }

    /// When the first of them ends.
    #[must_use]
    pub fn earliest(&self) -> Option<SystemTime> {
        self.0.iter().map(|end| end.at).min()
    }

    /// From when on [`Ends::ending`] warns.
    #[must_use]
    pub fn warning_begins(&self) -> Option<SystemTime> {
        self.0.iter().map(|end| end.warning).min()
    }

    /// What needs attention at `now`. The `owner` is a word such as "node".
    #[must_use]
    pub fn ending(&self, owner: &str, now: SystemTime) -> Option<Ending> {
        let due: Vec<&End> = self.0.iter().filter(|end| end.warning <= now).collect();
        let first = due.first()?;
        let named: Vec<_> = due.iter().take(NAMED_MAX).map(|it| it.tell(owner, now)).collect();
        // rustls does not look at the dates of an authority.
        let is_fatal = first.at < now && first.role != Role::Authority;
        let whole: Vec<_> =
            named.iter().map(|(problem, cure)| format!("{problem}: {cure}")).collect();
        let (problems, mut cures): (Vec<_>, Vec<_>) = named.into_iter().unzip();
        cures.dedup();
        let (problem, cure) = (problems.join("; "), cures.join("; "));
        Some(Ending { is_fatal, why: whole.join("; "), problem, cure })
    }
}

impl End {
    /// A new chain comes with the next own certificate. So if that lasts longer than its issuer,
    /// nothing renews the issuer in time, however short its life is.
    fn of(role: Role, certificate: &X509Certificate<'_>, own_lifetime: Duration) -> Self {
        let at = system_time(certificate.validity().not_after);
        let warning = at - WARNING_MAX.min(lifetime(certificate).max(own_lifetime) / WARNING_SHARE);
        Self { role, name: short_name(certificate.subject()), at, warning }
    }

    /// The problem and its cure.
    fn tell(&self, owner: &str, now: SystemTime) -> (String, &'static str) {
        let name = &self.name;
        let (what, consequence, advice) = match self.role {
            Role::Own => (
                format!("the {owner}'s certificate"),
                "nobody can connect any more",
                "issue a new one (`loglog certs`)",
            ),
            Role::Intermediate => (
                format!("the intermediate certificate '{name}' in tls.crt"),
                "whoever needs it cannot connect any more",
                "get a certificate with a new chain from your issuer",
            ),
            Role::Authority => (
                format!("the authority '{name}' in ca.crt"),
                "browsers and curl refuse what it has signed",
                "move to a new authority, and then remove this one",
            ),
        };
        let when = match self.at.duration_since(now).map(|it| it.as_secs().div_ceil(DAY_SECONDS)) {
            Err(_) => format!("has ended, and {consequence}"),
            Ok(..=1) => "ends within a day".to_owned(),
            Ok(days) => format!("ends within {days} days"),
        };
        (format!("{what} {when}"), advice)
    }
}

fn lifetime(certificate: &X509Certificate<'_>) -> Duration {
    let validity = certificate.validity();
    let begins = system_time(validity.not_before);
    system_time(validity.not_after).duration_since(begins).unwrap_or_default()
}

fn parse<'a>(all: &'a [CertificateDer<'_>]) -> Vec<X509Certificate<'a>> {
    all.iter().filter_map(|der| Some(X509Certificate::from_der(der).ok()?.1)).collect()
}

/// Whether `new` vouches for all that `old` does, and for longer.
fn renews(new: &X509Certificate<'_>, old: &X509Certificate<'_>) -> bool {
    new.validity().not_after > old.validity().not_after
        && new.public_key().raw == old.public_key().raw
        && new.subject() == old.subject()
        && new.issuer() == old.issuer()
}
