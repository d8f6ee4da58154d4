//! Rights: which requests need which word, and which client has it.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::Path;

use loglog_platform::{FileError, read_private};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::manage::{Change, Manage, NameChange};
use loglog_proto::request::RequestBody;
use serde::Deserialize;
use sha2::{Digest as _, Sha256};
use toml::Spanned;

/// What a client may do. No word contains another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Word {
    Read = 1,
    Append = 2,
    Trim = 4,
    Manage = 8,
}

/// The rights of a client, a bit for each [`Word`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Words(u8);

/// The content of an access file.
#[derive(Debug)]
pub struct Rights(BTreeMap<String, Client>);

#[derive(Debug)]
struct Client {
    may: Words,
    token: Option<TokenHash>,
    /// Its writers and cursors, beside the one of its own name.
    names: Vec<String>,
}

/// SHA-256 of a token. A slow hash would add nothing to 256 random bits.
pub(super) type TokenHash = [u8; 32];

pub(super) fn hash(token: &str) -> TokenHash {
    Sha256::digest(token.as_bytes()).into()
}

/// The top 16 bits of the writer ids that belong to a client (S42). No client has 0.
pub(crate) fn writer_prefix(client: &str) -> u16 {
    let [high, low, ..] = hash(client);
    u16::from_be_bytes([high, low]).max(1)
}

impl Word {
    const ALL: [Self; 4] = [Self::Read, Self::Append, Self::Trim, Self::Manage];

    const fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Append => "append",
            Self::Trim => "trim",
            Self::Manage => "manage",
        }
    }

    const fn activity(self) -> &'static str {
        match self {
            Self::Read => "reading",
            Self::Append => "appending",
            Self::Trim => "trimming",
            Self::Manage => "managing",
        }
    }
}

/// The word that a request needs. `None` means that every known client may send it. There is no
/// default, so that a new kind of request needs a decision.
fn needs(body: &RequestBody) -> Option<Word> {
    match body {
        RequestBody::Hello { .. } | RequestBody::End { .. } | RequestBody::Status => None,
        RequestBody::Read(_) | RequestBody::Check { .. } => Some(Word::Read),
        RequestBody::Upload(_) | RequestBody::Append(_) => Some(Word::Append),
        RequestBody::Fault { .. } => Some(Word::Manage),
        RequestBody::Manage(manage) => needs_to_manage(manage),
    }
}

fn needs_to_manage(manage: &Manage) -> Option<Word> {
    match &manage.what {
        Change::List | Change::Names | Change::Since { .. } => None,
        Change::Trim(_) => Some(Word::Trim),
        Change::Name(NameChange::Writer { .. }) => Some(Word::Append),
        Change::Name(NameChange::Cursor { .. }) | Change::Segment(_) => Some(Word::Read),
        Change::Name(NameChange::Release(_))
        | Change::Add(_)
        | Change::Promote(_)
        | Change::Remove(_)
        | Change::Replace(_)
        | Change::Lead(_)
        | Change::Upgrade => Some(Word::Manage),
    }
}

impl Words {
    pub(crate) const ALL: Self = Self(15);
    pub(crate) const NONE: Self = Self(0);

    pub(crate) const fn has(self, word: Word) -> bool {
        self.0 & word as u8 != 0
    }

    pub(crate) fn names(self) -> Vec<String> {
        Word::ALL.into_iter().filter(|word| self.has(*word)).map(|it| it.name().into()).collect()
    }

    /// Whether a client with these words may ask for this.
    ///
    /// # Errors
    /// Which word is missing.
    pub(crate) fn check(self, who: &impl Display, body: &RequestBody) -> Result<(), Refusal> {
        needs(body).map_or(Ok(()), |word| self.check_word(who, word))
    }

    /// # Errors
    /// The word is missing.
    pub fn check_word(self, who: &impl Display, word: Word) -> Result<(), Refusal> {
        if self.has(word) { Ok(()) } else { Err(self.refusal(who, word)) }
    }

    #[cold]
    fn refusal(self, who: &impl Display, word: Word) -> Refusal {
        let all = if self == Self::NONE { "do nothing".into() } else { self.names().join(" and ") };
        let message =
            format!("'{who}' may {all}; {} takes the word {}", word.activity(), word.name());
        Refusal::new(Code::Forbidden, message)
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    may: Vec<Spanned<String>>,
    token: Option<Spanned<String>>,
    #[serde(default)]
    names: Vec<String>,
}

impl Rights {
    /// # Errors
    /// The file and the line at fault, without quoting the file.
    pub fn read(path: &Path) -> Result<Self, FileError> {
        let text = read_private(path)?;
        Self::parse(&text).map_err(|(at, why)| {
            let line = text.as_bytes()[..at.min(text.len())].split(|it| *it == b'\n').count();
            FileError::new(path, format!("line {line}: {why}"))
        })
    }

    /// Errors say at which byte.
    fn parse(text: &str) -> Result<Self, (usize, &'static str)> {
        let entries: BTreeMap<String, Entry> = toml::from_str(text).map_err(|error| {
            let at = error.span().map_or(0, |span| span.start);
            (at, "not as expected: [client], then may = [\"read\"], and perhaps token and names")
        })?;
        let client = |entry: Entry| {
            let mut may = Words::NONE;
            for word in entry.may {
                let found = Word::ALL.into_iter().find(|it| it.name() == word.as_ref());
                let why = "no such word; there are read, append, trim, manage";
                may.0 |= found.ok_or((word.span().start, why))? as u8;
            }
            let token = entry.token.map(|token| {
                let why = "no token: `loglog certs token` prints the line";
                from_hex(token.as_ref()).ok_or((token.span().start, why))
            });
            Ok(Client { may, token: token.transpose()?, names: entry.names })
        };
        let clients = entries.into_iter().map(|(name, entry)| Ok((name, client(entry)?)));
        clients.collect::<Result<_, _>>().map(Self)
    }

    /// What a client may do. `None` if it is not known.
    pub fn of(&self, name: &str) -> Option<Words> {
        self.0.get(name).map(|client| client.may)
    }

    /// The client that has this token.
    pub fn holder_of(&self, token: &str) -> Option<&str> {
        self.holder(&hash(token))
    }

    /// The client whose token has this hash.
    pub(super) fn holder(&self, hash: &TokenHash) -> Option<&str> {
        // All are compared, and each whole, so that the time tells nothing. What is compared is a
        // hash, which nobody can choose byte by byte.
        let mut holder = None;
        for (name, client) in &self.0 {
            let known = client.token.unwrap_or_default();
            let difference =
                known.iter().zip(hash).fold(0, |all, (one, other)| all | (one ^ other));
            if client.token.is_some() & (difference == 0) {
                holder = Some(name.as_str());
            }
        }
        holder
    }

    /// Whether clients may come without a certificate.
    pub(super) fn has_tokens(&self) -> bool {
        self.0.values().any(|client| client.token.is_some())
    }

    pub(super) fn has_token(&self, client: &str, hash: &TokenHash) -> bool {
        self.0.get(client).is_some_and(|client| client.token == Some(*hash))
    }

    /// Whether the writer or cursor `name` belongs to `client`. A listed name that ends with `/`
    /// stands for all names below it.
    pub(super) fn owns(&self, client: &str, name: &str) -> bool {
        let covers = |own: &String| own == name || (own.ends_with('/') && name.starts_with(own));
        name == client || self.0.get(client).is_some_and(|it| it.names.iter().any(covers))
    }
}

fn from_hex(text: &str) -> Option<TokenHash> {
    let digits = text.strip_prefix("sha256:")?;
    if digits.len() != 64 || !digits.is_ascii() {
        return None;
    }
    let mut bytes = [0; 32];
    for (at, byte) in bytes.iter_mut().enumerate() {
        *byte = u8::from_str_radix(&digits[2 * at..2 * at + 2], 16).ok()?;
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn s42_a_client_owns_its_own_name_and_those_that_are_listed() {
        let rights = Rights::parse("[mailer]\nmay = []\nnames = [\"news\", \"jobs/\"]").unwrap();
        let names = ["mailer", "news", "jobs/1", "mailer/1", "newsletter", "jobs"];
        let owned = names.map(|name| rights.owns("mailer", name));
        assert_eq!(owned, [true, true, true, false, false, false]);
    }

    #[test]
    fn a_file_with_a_mistake_is_refused_by_its_line() {
        let token = "ll_reports_secret";
        let hash: String =
            Sha256::digest(token.as_bytes()).iter().map(|byte| format!("{byte:02x}")).collect();
        let good = format!(
            "[orders]\nmay = [\"append\"]\n[reports]\nmay = [\"read\"]\ntoken = \"sha256:{hash}\"\n"
        );
        let rights = Rights::parse(&good).unwrap();
        assert_eq!((rights.of("orders"), rights.of("other")), (Some(Words(2)), None));
        assert_eq!(
            (rights.holder(&super::hash(token)), rights.holder(&super::hash("other"))),
            (Some("reports"), None)
        );
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("access.toml");
        for (text, wanted) in [
            (
                "[orders]\nmay = [\"apend\"]",
                "line 2: no such word; there are read, append, trim, manage",
            ),
            ("[a]\nmay = []\ntoken = \"secret\"", "line 3: no token"),
            ("[a]\nmay = []\nhe = 1", "line 3: not as expected"),
            ("root:x:0:0", "line 1: not as expected"),
        ] {
            fs::write(&path, text).unwrap();
            fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o600))
                .unwrap();
            let error = Rights::read(&path).unwrap_err().to_string();
            assert!(error.contains(wanted), "{error}");
            assert!(!["apend", "secret", "root"].iter().any(|it| error.contains(it)), "{error}");
        }
    }
}
