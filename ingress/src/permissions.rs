//! A client's permissions for single streams, topics, groups and transactional ids.

use std::fmt::Display;
use std::sync::Arc;

use crate::rights::{Right, Rights};

/// What the gateways' clients know by a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Topic,
    Group,
    Transaction,
    /// Its name has no escapes.
    Stream,
}

/// A permission for one name, or for all that begin with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    pub right: Right,
    pub kind: Kind,
    pub name: String,
    pub is_prefix: bool,
}

#[derive(Clone, Debug)]
pub struct Permissions {
    /// For the log, and for everything in it. Only these count outside the gateways.
    pub rights: Rights,
    /// With such a list, even an empty one, the client sees only what it has a permission for.
    pub grants: Option<Arc<[Grant]>>,
}

impl Kind {
    const ALL: [Self; 4] = [Self::Topic, Self::Group, Self::Transaction, Self::Stream];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Topic => "topic",
            Self::Group => "group",
            Self::Transaction => "transaction",
            Self::Stream => "stream",
        }
    }
}

impl Grant {
    /// Reads an item of an access file or a token, such as `topic:orders-*`.
    ///
    /// # Errors
    /// What to write instead. It does not quote the item.
    pub fn parse(right: Right, text: &str) -> Result<Self, &'static str> {
        let form = "write \"stream:NAME\", \"topic:NAME\", \"group:NAME\" or \"transaction:NAME\", \
            one in each text";
        let (kind, pattern) = text.split_once(':').ok_or(form)?;
        let kind = Kind::ALL.into_iter().find(|it| it.name() == kind.trim()).ok_or(form)?;
        let pattern = Some(pattern.trim()).filter(|it| !it.is_empty()).ok_or(form)?;
        let name = pattern.strip_suffix('*').unwrap_or(pattern);
        let is_of_topic = |it: char| it.is_ascii_alphanumeric() || "._-".contains(it);
        match (right, kind) {
            _ if name.contains('*') => Err("a name may have one *, at its end"),
            (_, Kind::Topic) if !name.chars().all(is_of_topic) => {
                Err("a topic's name has only a-z A-Z 0-9 . _ -: write each in a text of its own")
            }
            (Right::Append | Right::Manage, Kind::Group) => {
                Err("a group needs read, also to commit offsets, and trim to be deleted")
            }
            (Right::Trim | Right::Manage, Kind::Transaction) => {
                Err("a transactional id needs append, or read to be described")
            }
            (Right::Manage, Kind::Stream) => Err("a stream needs read, append or trim"),
            (_, Kind::Stream) if name.starts_with("/v1/stream/") => {
                Err("write a stream's name without /v1/stream/")
            }
            _ => Ok(Self { right, kind, name: name.to_owned(), is_prefix: name != pattern }),
        }
    }

    pub fn covers(&self, kind: Kind, name: &str) -> bool {
        self.kind == kind
            && if self.is_prefix { name.starts_with(&self.name) } else { name == self.name }
    }

    /// Whether it allows all that `other` does.
    fn contains(&self, other: &Self) -> bool {
        self.right == other.right
            && (self.is_prefix || !other.is_prefix)
            && self.covers(other.kind, &other.name)
    }
}

impl From<Rights> for Permissions {
    fn from(rights: Rights) -> Self {
        Self { rights, grants: None }
    }
}

impl Permissions {
    pub fn grants(&self) -> &[Grant] {
        self.grants.as_deref().unwrap_or_default()
    }

    pub const fn is_limited(&self) -> bool {
        self.grants.is_some()
    }

    pub fn has(&self, right: Right, kind: Kind, name: &str) -> bool {
        self.rights.has(right)
            || self.grants().iter().any(|it| it.right == right && it.covers(kind, name))
    }

    /// Whether it has this permission for any name.
    pub fn has_some(&self, right: Right, kind: Kind) -> bool {
        self.rights.has(right)
            || self.grants().iter().any(|it| (it.right, it.kind) == (right, kind))
    }

    /// What both these permissions and `wanted` allow.
    #[must_use]
    pub fn narrowed_to(&self, wanted: &[Grant]) -> Self {
        let (own, mut both) = (self.grants(), Vec::new());
        let is_allowed =
            |it: &&Grant| self.rights.has(it.right) || own.iter().any(|own| own.contains(it));
        both.extend(wanted.iter().filter(is_allowed));
        both.extend(own.iter().filter(|own| wanted.iter().any(|it| it.contains(own))));
        Self { rights: Rights::NONE, grants: Some(both.into_iter().cloned().collect()) }
    }

    /// Whether it may know if there is such a topic or stream, with its settings.
    pub fn sees(&self, kind: Kind, name: &str) -> bool {
        !self.is_limited()
            || self.rights != Rights::NONE
            || self.grants().iter().any(|it| it.covers(kind, name))
    }

    pub fn sees_topic(&self, name: &str) -> bool {
        self.sees(Kind::Topic, name)
    }

    /// # Errors
    /// What the client `who` lacks. It is the same whether the name is in use or not.
    pub fn check(
        &self,
        who: &impl Display,
        right: Right,
        kind: Kind,
        name: &str,
    ) -> Result<(), String> {
        if self.has(right, kind, name) {
            return Ok(());
        }
        if !self.is_limited() {
            return self.rights.check_right(who, right).map_err(|it| it.message);
        }
        Err(format!(
            "'{who}' lacks the permission {} = [\"{}:{name:.100}\"] in the access file",
            right.name(),
            kind.name()
        ))
    }

    /// # Errors
    /// The client `who` does not [see](Self::sees_topic) the topic.
    pub fn check_sees_topic(&self, who: &impl Display, name: &str) -> Result<(), String> {
        let why =
            || format!("'{who}' has no permission for \"topic:{name:.100}\" in the access file");
        self.sees_topic(name).then_some(()).ok_or_else(why)
    }
}

#[cfg(test)]
mod tests {
    use super::Kind::{Group, Topic};
    use super::*;

    fn limited(rights: Rights, reads: &[&str]) -> Permissions {
        let grants = reads.iter().map(|it| Grant::parse(Right::Read, it).unwrap());
        Permissions { rights, grants: Some(grants.collect()) }
    }

    #[test]
    fn a_grant_covers_its_name_or_prefix_for_its_kind_and_right_alone() {
        let own = limited(Rights::NONE, &["topic:orders", "topic: eu.* ", "group:a:b*"]);
        for (kind, name, is_covered) in [
            (Topic, "orders", true),
            (Topic, "orders2", false),
            (Topic, "Orders", false),
            (Group, "orders", false),
            (Topic, "eu.", true),
            (Topic, "eu.bills", true),
            (Topic, "eu-bills", false),
            (Group, "a:bc", true),
            (Group, "", false),
        ] {
            assert_eq!(own.has(Right::Read, kind, name), is_covered, "{name}");
            assert!(!own.has(Right::Append, kind, name));
            assert!(kind != Topic || own.sees_topic(name) == is_covered);
        }
        assert!(limited(Rights::NONE, &["topic:*"]).has(Right::Read, Topic, "any"));
    }

    #[test]
    fn narrowed_permissions_allow_exactly_what_both_sides_do() {
        let patterns = ["stream:*", "stream:a", "stream:a*", "stream:ab", "stream:ab*", "topic:a*"];
        let all = patterns.map(|it| limited(Rights::NONE, &[it]));
        for own in all.iter().chain(&[Rights::ALL.into(), Rights::NONE.into()]) {
            for wanted in &all {
                let both = own.narrowed_to(wanted.grants());
                for name in ["", "a", "ab", "abc", "ac", "b"] {
                    let reads = |it: &Permissions| it.has(Right::Read, Kind::Stream, name);
                    assert_eq!(reads(&both), reads(own) && reads(wanted), "{own:?} {wanted:?}");
                    assert!(!both.has(Right::Append, Kind::Stream, name));
                }
            }
        }
    }

    #[test]
    fn only_a_list_hides_topics() {
        assert!(Permissions::from(Rights::NONE).sees_topic("any"));
        assert!(limited(Rights::ALL, &[]).sees_topic("any"));
        assert!(!limited(Rights::NONE, &[]).sees_topic("any"));
    }

    #[test]
    fn a_mistaken_grant_is_refused_with_its_cure() {
        for (right, text, cure) in [
            (Right::Read, "orders", "topic:NAME"),
            (Right::Read, "topics:orders", "topic:NAME"),
            (Right::Read, "topic:", "topic:NAME"),
            (Right::Read, "topic:*.eu", "at its end"),
            (Right::Read, "topic:a, topic:b", "a text of its own"),
            (Right::Append, "group:billing", "a group needs read"),
            (Right::Trim, "transaction:billing", "needs append"),
        ] {
            assert!(Grant::parse(right, text).unwrap_err().contains(cure), "{text}");
        }
    }
}
