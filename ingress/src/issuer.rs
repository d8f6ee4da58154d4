//! What a section of the access file says about the tokens that an application or a login service
//! signs for its users.

use std::time::Duration;

use crate::jwt_key::JwtKey;
use crate::permissions::{Grant, Grants, Kind, Permissions};
use crate::rights::{Right, Rights};

/// In a name of the section, this stands for the subject of a token.
const SUBJECT: &str = "{sub}";

#[derive(Debug, Default)]
pub struct Issuer {
    pub keys: Vec<JwtKey>,
    /// If there are any, a token must name one of them.
    pub audiences: Vec<String>,
    pub lifetime_max: Option<Duration>,
    /// The section's names that contain [`SUBJECT`].
    pub(crate) personal: Vec<Grant>,
}

impl Issuer {
    /// Reads an item of a list. `None` unless it is a stream or a topic with [`SUBJECT`].
    pub(crate) fn parse_personal(right: Right, text: &str) -> Result<Option<Grant>, &'static str> {
        let Some((_, pattern)) = text.split_once(':').filter(|it| it.1.contains(SUBJECT)) else {
            return Ok(None);
        };
        let grant = Grant::parse(right, &text.replace(SUBJECT, "sub"))?;
        if !matches!(grant.kind, Kind::Stream | Kind::Topic) {
            return Ok(None);
        }
        let name = pattern.trim().trim_end_matches('*').to_owned();
        if grant.is_prefix && !name.rsplit(SUBJECT).next().is_some_and(|it| it.contains('/')) {
            return Err("this prefix of user 17 would cover user 170, too: write {sub}/*");
        }
        Ok(Some(Grant { name, ..grant }))
    }

    /// Whether the section gives each subject streams or topics of its own. A token then needs no
    /// lists. A name in `close` only takes something away.
    pub fn has_personal_names(&self) -> bool {
        self.personal.iter().any(|it| matches!(it.right, Right::Read | Right::Append | Right::Trim))
    }

    /// The part of the `section` that tokens without lists share. Its `may`, and a prefix that
    /// covers the names of all subjects, are only for tokens that ask for them.
    pub fn shared(&self, section: &Permissions) -> Permissions {
        let covers_subjects = |wide: &Grant| {
            self.personal.iter().any(|it| it.right == wide.right && wide.covers(it.kind, &it.name))
        };
        let shared = section.grants().iter().filter(|it| !covers_subjects(it));
        Permissions { rights: Rights::NONE, grants: Some(shared.cloned().collect()) }
    }

    /// Whether `subject` can stand in a name. With a slash, it could lie inside another's prefix.
    pub fn fits_into_names(subject: &str) -> bool {
        !subject.is_empty() && !subject.contains('/')
    }

    /// What the `section` allows of the grants that the token of `subject` has `wanted`.
    pub fn grant(&self, section: &Permissions, subject: Option<&str>, wanted: &[Grant]) -> Grants {
        let personal = subject.filter(|it| Self::fits_into_names(it)).into_iter().flat_map(|own| {
            self.personal.iter().map(|it| Grant { name: it.name.replace(SUBJECT, own), ..*it })
        });
        let personal = Permissions { rights: Rights::NONE, grants: Some(personal.collect()) };
        section.narrowed_to(wanted).chain(personal.narrowed_to(wanted)).cloned().collect()
    }
}
