//! Which request needs which right, and which client has it.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Display;
use std::path::Path;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use loglog_platform::{FileError, read_private};
use loglog_proto::archives::RECORD_PREFIX;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::holds::HoldRequest;
use loglog_proto::manage::{Change, Manage, NameChange};
use loglog_proto::parts::{PartKind, PartsRequest, service_of};
use loglog_proto::request::RequestBody;
use sha2::{Digest as _, Sha256};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::issuer::Issuer;
use crate::jwt_key::JwtKey;
use crate::permissions::{Grant, Kind, Permissions};
use crate::scram::{Mechanism, Verifier};

/// Limits an access file, which then has room for 100,000 clients with tokens.
const FILE_BYTES_MAX: usize = 16 << 20;

/// What a client may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Right {
    Read = 1,
    Append = 2,
    Trim = 4,
    Manage = 8,
    /// Seeing a gateway's offsets, groups and sizes. `Read` contains it.
    Describe = 16,
    /// Closing a stream. `Append` contains it, unless a section or a token has a list `close`.
    Close = 32,
}

/// The rights of a client, a bit for each [`Right`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rights(u8);

/// The content of an access file.
#[derive(Debug)]
pub struct AccessFile {
    clients: BTreeMap<String, Client>,
    /// The time of a search tells nothing: nobody can choose a hash byte by byte.
    holders: HashMap<TokenHash, String>,
    digest: u64,
    seemingly_limited: Option<String>,
    ignored_password: Option<usize>,
    malformed_key: Option<usize>,
}

#[derive(Debug)]
struct Client {
    may: Permissions,
    tokens: Vec<TokenHash>,
    /// Of its passwords for Kafka's clients. Those of one mechanism share their challenge.
    verifiers: Vec<Verifier>,
    /// The byte at which a verifier begins that does not, and so cannot be used.
    ignored_verifier_at: Option<usize>,
    /// The byte at which a set of keys begins that has a malformed one.
    malformed_key_at: Option<usize>,
    /// For the tokens that it signs for its own users.
    issuer: Option<Box<Issuer>>,
    /// Its writers and cursors, beside the one of its own name.
    names: Vec<String>,
}

/// SHA-256 of a token. A slow hash would add nothing to 256 random bits.
pub type TokenHash = [u8; 32];

pub fn hash(token: &str) -> TokenHash {
    Sha256::digest(token.as_bytes()).into()
}

/// The top 16 bits of the writer ids that belong to a client (S42). No client has 0.
pub fn writer_prefix(client: &str) -> u16 {
    let [high, low, ..] = hash(client);
    u16::from_be_bytes([high, low]).max(1)
}

impl Right {
    pub const ALL: [Self; 6] =
        [Self::Read, Self::Append, Self::Trim, Self::Manage, Self::Describe, Self::Close];
    /// Those that count at a node's port.
    const OF_THE_LOG: [Self; 4] = [Self::Read, Self::Append, Self::Trim, Self::Manage];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Append => "append",
            Self::Trim => "trim",
            Self::Manage => "manage",
            Self::Describe => "describe",
            Self::Close => "close",
        }
    }

    /// The rights whose grants give this one.
    pub(crate) fn given_by(self) -> impl Iterator<Item = Self> {
        [self].into_iter().chain((self == Self::Describe).then_some(Self::Read))
    }

    fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.name() == name)
    }

    const fn activity(self) -> &'static str {
        match self {
            Self::Read => "reading",
            Self::Append => "appending",
            Self::Trim => "trimming",
            Self::Manage => "managing",
            Self::Describe => "describing",
            Self::Close => "closing",
        }
    }
}

/// The right that a request needs. `None` means that every known client may send it. There is no
/// default, so that a new kind of request needs a decision.
fn needs(body: &RequestBody) -> Option<Right> {
    match body {
        RequestBody::Hello { .. } | RequestBody::End { .. } | RequestBody::Status => None,
        RequestBody::Read(_)
        | RequestBody::Gather(_)
        | RequestBody::Check { .. }
        | RequestBody::OpenCursor(_) => Some(Right::Read),
        RequestBody::Upload(_) | RequestBody::Append(_) => Some(Right::Append),
        RequestBody::Fault { .. } => Some(Right::Manage),
        RequestBody::Manage(manage) => needs_to_manage(manage),
        RequestBody::Holds(request) => match **request {
            HoldRequest::List => None,
            HoldRequest::Set(_) => Some(Right::Append),
            HoldRequest::Release(_) => Some(Right::Manage),
        },
        RequestBody::Parts(request) => match &**request {
            PartsRequest::List => None,
            // A report shows in health, so a reader's own name does not do.
            PartsRequest::Report(it) => Some(match PartKind::of(&it.cursor) {
                _ if it.order.is_some() => Right::Manage,
                // The leader keeps it only if somebody has set that hold.
                None if service_of(&it.cursor).is_some() => Right::Read,
                None => Right::Manage,
                Some(PartKind::Archive) => Right::Read,
                Some(_) => Right::Append,
            }),
        },
    }
}

/// In the name of an import's receipt, between its writer's name and its digest. An import replaces
/// its receipt again and again, so its owner may release one without `manage`.
pub const RECEIPT_INFIX: &str = "/imported/";

fn needs_to_manage(manage: &Manage) -> Option<Right> {
    match &manage.what {
        Change::List | Change::Names | Change::Since { .. } => None,
        Change::Trim(_) => Some(Right::Trim),
        // An archive's record is a writer that never appends.
        Change::Name(NameChange::Writer { name, .. }) if name.starts_with(RECORD_PREFIX) => {
            Some(Right::Read)
        }
        Change::Name(NameChange::Writer { .. }) => Some(Right::Append),
        Change::Name(NameChange::Release(name)) if name.contains(RECEIPT_INFIX) => {
            Some(Right::Append)
        }
        Change::Name(NameChange::Cursor { .. }) | Change::Segment(_) => Some(Right::Read),
        Change::Name(NameChange::Release(_))
        | Change::Add(_)
        | Change::Promote(_)
        | Change::Remove(_)
        | Change::Replace(_)
        | Change::Lead(_)
        | Change::Upgrade => Some(Right::Manage),
    }
}

impl Rights {
    pub const ALL: Self = Self(63);
    pub const NONE: Self = Self(0);

    pub const fn has(self, right: Right) -> bool {
        self.0 & right as u8 != 0
    }

    const fn with(self, right: Right) -> Self {
        Self(self.0 | right as u8)
    }

    /// Of those that count at a node's port.
    pub fn names(self) -> Vec<String> {
        let own = Right::OF_THE_LOG.into_iter().filter(|right| self.has(*right));
        own.map(|it| it.name().into()).collect()
    }

    /// Whether a client with these rights may ask for this.
    ///
    /// # Errors
    /// Which right is missing.
    pub fn check(self, who: &impl Display, body: &RequestBody) -> Result<(), Refusal> {
        needs(body).map_or(Ok(()), |right| self.check_right(who, right))
    }

    /// # Errors
    /// The right is missing.
    pub fn check_right(self, who: &impl Display, right: Right) -> Result<(), Refusal> {
        if self.has(right) { Ok(()) } else { Err(self.refusal(who, right)) }
    }

    #[cold]
    fn refusal(self, who: &impl Display, right: Right) -> Refusal {
        let all = match &self.names()[..] {
            [] if self.has(Right::Describe) => "only describe".to_owned(),
            [] => "do nothing".to_owned(),
            names => names.join(" and "),
        };
        let needed = if right == Right::Describe { "read or describe" } else { right.name() };
        let message =
            format!("'{who}' may {all}; {} needs the permission {needed}", right.activity());
        Refusal::new(Code::Forbidden, message)
    }
}

/// At which byte an access file is wrong, and why. It quotes nothing: the file may be a secret.
type Mistake = (usize, &'static str);

const EXPECTED: &str = "not as expected: [client], then may = [\"read\"] or lists such as read = \
    [\"stream:NAME\"], and perhaps token, scram, names, jwt_secret, jwt_public_key, jwt_audience \
    and jwt_lifetime_max";
const TWICE: &str = "this client or key is there twice: keep one, or write one list";
const NO_LIMIT: &str = "`names` is for writers and cursors, and limits no stream, topic or group: \
    replace `may` and `names` by lists such as read = [\"stream:PREFIX*\", \"topic:NAME\"]";

/// Whether an item of `names` is written like the name of a stream, a topic, a group or a
/// transactional id: as in a list of permissions, or as in a URL.
fn is_name_at_gateway(text: &str) -> bool {
    let text = text.trim().to_lowercase();
    let in_list = text.split_once(':').map(|(kind, _)| kind.trim_end().trim_end_matches('s'));
    let in_url =
        text.trim_start_matches('/').strip_prefix("v1/").and_then(|it| it.split('/').next());
    Kind::ALL.iter().any(|it| [in_list, in_url].contains(&Some(it.name())))
}

impl Client {
    /// Reads the keys of the table that begins at the byte `at`.
    fn parse(table: &DeTable<'_>, at: usize) -> Result<Self, Mistake> {
        let keys = || table.iter().filter(|(_, value)| !value.get_ref().is_table());
        let has = |name: &str| keys().any(|(key, _)| *key.get_ref() == name);
        let signs = has("jwt_secret") || has("jwt_public_key");
        let mut client = Self {
            may: Rights::NONE.into(),
            tokens: Vec::new(),
            verifiers: Vec::new(),
            ignored_verifier_at: None,
            malformed_key_at: None,
            issuer: signs.then(Box::default),
            names: Vec::new(),
        };
        let mut grants = None::<Vec<_>>;
        for (key, value) in keys() {
            let (name, at) = (&**key.get_ref(), key.span().start);
            match Right::named(name) {
                Some(right) => client.read_list(right, value, grants.get_or_insert_default())?,
                None => client.read_key((name, at), value)?,
            }
        }
        if !has("may") && grants.is_none() {
            let why =
                "this client has no permissions: add for example may = [\"read\"], or may = []";
            return Err((at, why));
        }
        if !has("close") {
            if client.may.rights.has(Right::Append) {
                client.may.rights = client.may.rights.with(Right::Close);
            }
            for list in grants.iter_mut().chain(client.issuer.as_mut().map(|it| &mut it.personal)) {
                list.extend(Grant::implied_closes(list));
            }
        }
        client.may.grants = grants.map(FromIterator::from_iter);
        Ok(client)
    }

    fn read_list(
        &mut self,
        right: Right,
        list: &Spanned<DeValue<'_>>,
        grants: &mut Vec<Grant>,
    ) -> Result<(), Mistake> {
        let why = "write a list such as [\"topic:NAME\"] or [\"stream:NAME\"]";
        for (at, text) in texts(list).map_err(|(at, _)| (at, why))? {
            if let Some(issuer) = &mut self.issuer
                && let Some(grant) = Issuer::parse_personal(right, text).map_err(|why| (at, why))?
            {
                issuer.personal.push(grant);
            } else {
                grants.push(Grant::parse(right, text).map_err(|why| (at, why))?);
            }
        }
        Ok(())
    }

    fn read_key(
        &mut self,
        (name, at): (&str, usize),
        value: &Spanned<DeValue<'_>>,
    ) -> Result<(), Mistake> {
        match (name, &mut self.issuer) {
            ("may", _) => {
                for (at, text) in texts(value)? {
                    let why = "no such permission; there are read, append, trim, manage, describe";
                    let rights = self.may.rights;
                    self.may.rights = match Right::named(text).ok_or((at, why))? {
                        Right::Close => return Err((at, "write close = [\"stream:NAME\"]")),
                        Right::Read => rights.with(Right::Read).with(Right::Describe),
                        right => rights.with(right),
                    };
                }
            }
            ("token", _) => {
                let why = "no token: `loglog certs token` prints the line";
                for (at, text) in one_or_more(value).map_err(|(at, _)| (at, why))? {
                    self.tokens.push(from_hex(text).ok_or((at, why))?);
                }
            }
            ("scram", _) => {
                let why = "no verifier of a password: `loglog certs scram` prints the lines";
                for (at, text) in texts(value).map_err(|(at, _)| (at, why))? {
                    let new = Verifier::parse(text).ok_or((at, why))?;
                    match self.verifiers.iter().find(|it| it.mechanism == new.mechanism) {
                        Some(first) if !first.shares_challenge(&new) => {
                            self.ignored_verifier_at.get_or_insert(at);
                        }
                        _ => self.verifiers.push(new),
                    }
                }
            }
            ("names", _) => {
                for (at, text) in texts(value)? {
                    if is_name_at_gateway(text) {
                        return Err((at, NO_LIMIT));
                    }
                    self.names.push(text.to_owned());
                }
            }
            ("jwt_secret", Some(issuer)) => {
                for (at, text) in one_or_more(value)? {
                    issuer.keys.push(JwtKey::secret(text).map_err(|why| (at, why))?);
                }
            }
            ("jwt_public_key", Some(issuer)) => {
                for (at, text) in one_or_more(value)? {
                    let set = JwtKey::public(text).map_err(|why| (at, why))?;
                    issuer.keys.extend(set.keys);
                    if set.has_malformed {
                        self.malformed_key_at.get_or_insert(at);
                    }
                }
            }
            ("jwt_audience", Some(issuer)) => {
                issuer.audiences.extend(one_or_more(value)?.into_iter().map(|it| it.1.to_owned()));
                if issuer.audiences.is_empty() || issuer.audiences.iter().any(String::is_empty) {
                    return Err((at, "write the `aud` of your tokens, or leave this key out"));
                }
            }
            ("jwt_lifetime_max", Some(issuer)) => {
                let text = value.get_ref().as_str();
                let time = text.and_then(|it| humantime::parse_duration(it).ok());
                let why = "write a time with its unit, such as \"1 h\"";
                issuer.lifetime_max = Some(time.filter(|it| it.as_secs() > 0).ok_or((at, why))?);
            }
            ("jwt_audience" | "jwt_lifetime_max", None) => {
                return Err((at, "this section has no key: add jwt_secret or jwt_public_key"));
            }
            _ => return Err((at, EXPECTED)),
        }
        Ok(())
    }

    /// All that it means, as facts in a fixed order.
    fn facts(&self) -> Vec<String> {
        let listed = |it: &Grant| {
            format!("{} {} {} {}", it.right.name(), it.kind.name(), it.is_prefix, it.name)
        };
        let mut facts = vec![format!("may {} {}", self.may.rights.0, self.may.is_limited())];
        facts.extend(self.may.grants().iter().map(listed));
        facts.extend(self.tokens.iter().map(|it| format!("token {}", BASE64_STANDARD.encode(it))));
        facts.extend(self.verifiers.iter().map(|it| format!("scram {it}")));
        facts.extend(self.names.iter().map(|it| format!("name {it}")));
        if let Some(issuer) = &self.issuer {
            let key = |it: &JwtKey| format!("key {it:?} {}", BASE64_STANDARD.encode(&it.bytes));
            facts.extend(issuer.keys.iter().map(key));
            facts.extend(issuer.audiences.iter().map(|it| format!("audience {it}")));
            facts.extend(issuer.lifetime_max.map(|it| format!("lifetime {}", it.as_secs())));
            facts.extend(issuer.personal.iter().map(|it| format!("personal {}", listed(it))));
        }
        facts.sort_unstable();
        facts.dedup();
        facts
    }

    /// Whether its `names` look like a limit on its streams or topics, and are none.
    fn seems_limited(&self) -> bool {
        self.may.rights != Rights::NONE && self.names.iter().any(|it| PartKind::of(it).is_none())
    }
}

fn digest_of(clients: &BTreeMap<String, Client>) -> u64 {
    let mut digest = Sha256::new();
    for (name, client) in clients {
        for fact in [format!("client {name}")].into_iter().chain(client.facts()) {
            digest.update((fact.len() as u64).to_be_bytes());
            digest.update(fact);
        }
    }
    digest.finalize()[..8].iter().fold(0, |all, byte| all << 8 | u64::from(*byte))
}

/// A text, or the [`texts`] of a list.
fn one_or_more<'a>(value: &'a Spanned<DeValue<'_>>) -> Result<Vec<(usize, &'a str)>, Mistake> {
    match value.get_ref().as_str() {
        Some(text) => Ok(vec![(value.span().start, text)]),
        None => texts(value).map_err(|(at, _)| (at, "write a text, or a list of texts")),
    }
}

/// The texts of a list, each with the byte at which it begins.
fn texts<'a>(list: &'a Spanned<DeValue<'_>>) -> Result<Vec<(usize, &'a str)>, Mistake> {
    let mistake = (list.span().start, "write a list of texts, such as [\"read\", \"append\"]");
    let items = list.get_ref().as_array().ok_or(mistake)?.iter();
    items.map(|it| Ok((it.span().start, it.get_ref().as_str().ok_or(mistake)?))).collect()
}

/// Why `text` is not TOML.
fn syntax_mistake(text: &str, error: &toml::de::Error) -> Mistake {
    let at = error.span().map_or(0, |span| span.start);
    let line = text.lines().nth(line_at(text, at) - 1).unwrap_or_default().trim_ascii();
    let why = if error.message().contains("duplicate") {
        TWICE
    } else if line.contains('\0') {
        "this part of the file is in UTF-16, as PowerShell's >> writes it: save it all in UTF-8"
    } else if line.contains(['“', '”', '„', '‘', '’']) {
        "it has typographic quotes: write straight ones (\")"
    } else if line.contains(|it: char| it.is_whitespace() && !it.is_ascii()) {
        "it has a no-break space, as text from a web page may: type its blanks again"
    } else if line.starts_with('[') && line.ends_with(']') && !line.contains(['"', '\'']) {
        "a name with other characters than letters, digits, - _ and . needs quotes: [\"uid:1001\"]"
    } else {
        EXPECTED
    };
    (at, why)
}

/// The number of the line that has the byte `at`.
fn line_at(text: &str, at: usize) -> usize {
    text.as_bytes()[..at.min(text.len())].split(|it| *it == b'\n').count()
}

/// Whether `name` fits a `pattern` in which `*` stands for any characters. A pattern that ends with
/// `/` stands for all names below it.
fn fits(pattern: &str, name: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(mut rest) = parts.next().and_then(|first| name.strip_prefix(first)) else {
        return false;
    };
    let is_open = pattern.ends_with('/');
    let last = if is_open { None } else { parts.next_back() };
    for part in parts {
        let Some((_, behind)) = rest.split_once(part) else { return false };
        rest = behind;
    }
    last.map_or(is_open || rest.is_empty(), |last| rest.ends_with(last))
}

impl AccessFile {
    /// # Errors
    /// The file and the line at fault, without quoting the file.
    pub fn read(path: &Path) -> Result<Self, FileError> {
        // A file that was joined from others has their byte order marks inside.
        let text = read_private(path, FILE_BYTES_MAX)?.replace('\u{feff}', "");
        let text = text.replace("\r\n", "\n").replace('\r', "\n");
        Self::parse(&text).map_err(|(at, why)| {
            FileError::new(path, format!("line {}: {why}", line_at(&text, at)))
        })
    }

    fn parse(text: &str) -> Result<Self, Mistake> {
        let file = DeTable::parse(text).map_err(|error| syntax_mistake(text, &error))?;
        let mut clients = BTreeMap::new();
        for (name, value) in file.get_ref() {
            let (at, table) = (name.span().start, value.get_ref().as_table());
            Self::add(&mut clients, name.get_ref(), table.ok_or((at, EXPECTED))?, at)?;
        }
        let each = || clients.iter();
        let holders = each().flat_map(|(name, it)| it.tokens.iter().map(|it| (*it, name.clone())));
        let ignored_at = each().filter_map(|(_, it)| it.ignored_verifier_at).min();
        let malformed_at = each().filter_map(|(_, it)| it.malformed_key_at).min();
        Ok(Self {
            holders: holders.collect(),
            digest: digest_of(&clients),
            seemingly_limited: each().find(|(_, it)| it.seems_limited()).map(|it| it.0.clone()),
            ignored_password: ignored_at.map(|at| line_at(text, at)),
            malformed_key: malformed_at.map(|at| line_at(text, at)),
            clients,
        })
    }

    /// Adds the client `name` and those in the tables below it: to TOML, `[app.example]` is a table
    /// inside the table `app`. Its parser limits the depth.
    fn add(
        clients: &mut BTreeMap<String, Client>,
        name: &str,
        table: &DeTable<'_>,
        at: usize,
    ) -> Result<(), Mistake> {
        let is_client = table.is_empty() || table.values().any(|it| !it.get_ref().is_table());
        if is_client && clients.insert(name.to_owned(), Client::parse(table, at)?).is_some() {
            return Err((at, TWICE));
        }
        for (key, value) in table {
            if let Some(inner) = value.get_ref().as_table() {
                Self::add(clients, &format!("{name}.{}", key.get_ref()), inner, key.span().start)?;
            }
        }
        Ok(())
    }

    /// It is equal for files with the same meaning, whatever their comments, order and line ends,
    /// and reveals no secret. Nodes of different releases compare it, so it must stay as it is.
    pub const fn digest(&self) -> u64 {
        self.digest
    }

    /// What a client may do. `None` if it is not known.
    pub fn of(&self, name: &str) -> Option<Rights> {
        self.permissions(name).map(|it| it.rights)
    }

    /// The same with what it may do to the gateways' names.
    pub fn permissions(&self, name: &str) -> Option<&Permissions> {
        self.clients.get(name).map(|client| &client.may)
    }

    pub fn clients(&self) -> impl Iterator<Item = (&str, &Permissions)> {
        self.clients.iter().map(|(name, client)| (name.as_str(), &client.may))
    }

    /// The client that has this token.
    pub fn holder_of(&self, token: &str) -> Option<&str> {
        self.holder(&hash(token))
    }

    /// The client whose token has this hash.
    pub fn holder(&self, hash: &TokenHash) -> Option<&str> {
        self.holders.get(hash).map(String::as_str)
    }

    /// Those of the client's passwords that can log in. They share their challenge.
    pub fn verifiers(&self, client: &str, mechanism: Mechanism) -> impl Iterator<Item = &Verifier> {
        let all = self.clients.get(client).map_or(&[][..], |it| &it.verifiers);
        all.iter().filter(move |it| it.mechanism == mechanism)
    }

    pub fn verifier(&self, client: &str, mechanism: Mechanism) -> Option<&Verifier> {
        self.clients.get(client)?.verifiers.iter().find(|it| it.mechanism == mechanism)
    }

    /// The line of a set of keys from which a malformed one is left out.
    pub const fn malformed_key(&self) -> Option<usize> {
        self.malformed_key
    }

    /// The line of a password that cannot log in, since its salt differs from an earlier one's.
    pub const fn ignored_password(&self) -> Option<usize> {
        self.ignored_password
    }

    /// `None` unless the client has a key with which it signs tokens.
    pub fn issuer(&self, client: &str) -> Option<&Issuer> {
        self.clients.get(client)?.issuer.as_deref()
    }

    /// A client whose `names` look like a limit on its streams or topics, and are none.
    pub fn seemingly_limited(&self) -> Option<&str> {
        self.seemingly_limited.as_deref()
    }

    /// Whether clients may come without a certificate.
    pub fn has_tokens(&self) -> bool {
        !self.holders.is_empty()
    }

    pub fn has_token(&self, client: &str, hash: &TokenHash) -> bool {
        self.clients.get(client).is_some_and(|client| client.tokens.contains(hash))
    }

    /// Whether the writer or cursor `name` belongs to `client`. A writer's receipts go with it.
    pub fn owns(&self, client: &str, name: &str) -> bool {
        let listed = self.clients.get(client).map_or(&[][..], |it| &it.names);
        let is_own = |name: &str| name == client || listed.iter().any(|own| fits(own, name));
        is_own(name) || name.rsplit_once(RECEIPT_INFIX).is_some_and(|(writer, _)| is_own(writer))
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

    fn token_text(token: &str) -> String {
        format!("'sha256:{}'", String::from_iter(hash(token).map(|byte| format!("{byte:02x}"))))
    }

    #[test]
    fn a_client_has_each_token_of_its_list() {
        let [old, new] = ["old", "new"].map(token_text);
        let file = AccessFile::parse(&format!("[a]\nmay = []\ntoken = [{old}, {new}]")).unwrap();
        assert_eq!(["old", "new", "a"].map(|it| file.holder_of(it)), [Some("a"), Some("a"), None]);
        assert!(file.has_token("a", &hash("new")) && !file.has_token("b", &hash("new")));
    }

    /// A look at every client for each token would take hours.
    #[test]
    fn each_of_30_000_tokens_is_found() {
        let names = Vec::from_iter((0..30_000).map(|number| format!("c{number}")));
        let section = |name: &String| format!("[{name}]\nmay = []\ntoken = {}\n", token_text(name));
        let file = AccessFile::parse(&String::from_iter(names.iter().map(section))).unwrap();
        assert!(names.iter().all(|name| file.holder_of(name) == Some(name.as_str())));
    }

    #[test]
    fn a_second_password_counts_if_it_shares_the_salt_and_is_reported_if_not() {
        let old = Verifier::new(Mechanism::Sha256, "old", b"salt");
        let other = Verifier::new(Mechanism::Sha256, "new", b"pepper");
        for (new, usable, line) in [(old.for_another("new"), 2, None), (other, 1, Some(4))] {
            let file = AccessFile::parse(&format!("[a]\nmay = []\nscram = ['{old}',\n'{new}']"));
            let file = file.unwrap();
            assert_eq!(file.verifiers("a", Mechanism::Sha256).count(), usable);
            assert_eq!(file.ignored_password(), line);
        }
    }

    #[test]
    fn append_allows_closing_unless_the_section_has_a_list_close() {
        for (section, closes) in [
            ("may = ['append']", [true, true]),
            ("may = ['append']\nclose = []", [false, false]),
            ("may = ['read']", [false, false]),
            ("append = ['stream:own']", [true, false]),
            ("append = ['stream:*']\nclose = ['stream:own']", [true, false]),
        ] {
            let file = AccessFile::parse(&format!("[a]\n{section}")).unwrap();
            let has = |name| file.permissions("a").unwrap().has(Right::Close, Kind::Stream, name);
            assert_eq!(["own", "chat"].map(has), closes, "{section}");
        }
    }

    #[test]
    fn the_digest_changes_with_the_meaning_and_with_nothing_else() {
        let digest = |text: &str| AccessFile::parse(text).unwrap().digest();
        let [one, other] = ["one", "other"].map(token_text);
        let secret = "jwt_secret = 'a made-up secret of enough characters'";
        let scram = Verifier::new(Mechanism::Sha256, "password", b"salt");
        let text = format!(
            "[a]\nmay = ['read', 'trim']\ntoken = [{one}, {other}]\nnames = ['x']\n\
             scram = ['{scram}']\n[b]\nread = ['topic:t', 'group:g', 'stream:{{sub}}']\n{secret}\n\
             jwt_audience = 'app'\njwt_lifetime_max = '1 h'"
        );
        let same = format!(
            "# Users\r\n['b']\r\njwt_lifetime_max = '60min'\njwt_audience = ['app']\n{secret}\n\
             read = ['stream:{{sub}}', 'group:g', 'topic:t', 'topic:t']\n\n[a] # Ours\n\
             scram = ['{scram}']\nnames = ['x']\ntoken = [{other}, {one}]\nmay = ['trim', 'read']"
        );
        assert_eq!(digest(&text), digest(&same));
        for (old, new) in [
            ("[b]", "[c]"),
            ("'trim'", "'manage'"),
            (&*one, &*other),
            ("'x'", "'y'"),
            ("$4096:", "$4097:"),
            ("topic:t", "topic:t*"),
            ("{sub}", "{sub}/*"),
            ("made-up", "changed"),
            ("'app'", "'other'"),
            ("1 h", "2 h"),
        ] {
            assert_ne!(digest(&text), digest(&text.replace(old, new)), "{old}");
        }
    }

    #[test]
    fn s42_a_client_owns_its_own_name_and_those_that_are_listed() {
        let rights =
            AccessFile::parse("[mailer]\nmay = []\nnames = [\"news\", \"jobs/\"]").unwrap();
        let names = ["mailer", "news", "jobs/1", "mailer/1", "newsletter", "jobs"];
        let owned = names.map(|name| rights.owns("mailer", name));
        assert_eq!(owned, [true, true, true, false, false, false]);
        let receipts = ["mailer/imported/1", "news/imported/1", "other/imported/1"];
        assert_eq!(receipts.map(|name| rights.owns("mailer", name)), [true, true, false]);
    }

    #[test]
    fn a_star_in_a_listed_name_stands_for_any_characters() {
        let names = ["jobs/1", "jobs/1/in", "jobs/1/in/2", "jobs", "old/jobs/1"];
        for (pattern, owned) in [
            ("jobs/*", [true, true, true, false, false]),
            ("jobs*", [true, true, true, true, false]),
            ("jobs/*/in", [false, true, false, false, false]),
            ("jobs/*/in/", [false, false, true, false, false]),
            ("jobs*jobs", [false; 5]),
            ("*", [true; 5]),
        ] {
            let rights =
                AccessFile::parse(&format!("[a]\nmay = []\nnames = ['{pattern}']")).unwrap();
            assert_eq!(names.map(|name| rights.owns("a", name)), owned, "{pattern}");
        }
    }

    #[test]
    fn a_name_with_dots_needs_no_quotes() {
        let text = "[app.example.org]\nmay = ['read']\n[app]\nmay = ['trim']\n['a.b']\nmay = []";
        let rights = AccessFile::parse(text).unwrap();
        assert_eq!(
            ["app.example.org", "app.example", "app", "a.b"].map(|name| rights.of(name)),
            [Some(Rights(17)), None, Some(Rights(4)), Some(Rights::NONE)]
        );
    }

    #[test]
    fn a_file_is_read_as_editors_save_it_and_up_to_its_limit() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "\u{feff}\r\n[a] \r\n\r\nmay = []\t\r\n\u{feff}[orders]\rmay = ['append']";
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.as_bytes(), &utf16] {
            fs::write(file.path(), bytes).unwrap();
            assert_eq!(AccessFile::read(file.path()).unwrap().of("orders"), Some(Rights(34)));
        }
        file.as_file().set_len(FILE_BYTES_MAX as u64 + 1).unwrap();
        let why = AccessFile::read(file.path()).unwrap_err().why;
        assert!(why.contains("more than 16777216 bytes"), "{why}");
    }

    #[test]
    fn a_file_with_a_mistake_is_refused_by_its_line() {
        let token = "ll_reports_secret";
        let hash: String =
            Sha256::digest(token.as_bytes()).iter().map(|byte| format!("{byte:02x}")).collect();
        let good = format!(
            "[orders]\nmay = [\"append\"]\n[reports]\nmay = [\"read\"]\ntoken = \"sha256:{hash}\"\n"
        );
        let rights = AccessFile::parse(&good).unwrap();
        assert_eq!((rights.of("orders"), rights.of("other")), (Some(Rights(34)), None));
        assert_eq!(
            (rights.holder(&super::hash(token)), rights.holder(&super::hash("other"))),
            (Some("reports"), None)
        );
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("access.toml");
        for (text, wanted) in [
            (
                "[orders]\nmay = [\"apend\"]",
                "line 2: no such permission; there are read, append, trim, manage",
            ),
            ("[a]\nmay = []\ntoken = \"hidden\"", "line 3: no token"),
            ("[a]\nmay = []\njwt_public_key = 'hidden'", "line 3: no public key"),
            ("[a]\nmay = []\njwt_audience = 'hidden'", "line 3: this section has no key"),
            ("[a]\nmay = []\njwt_secret = []\njwt_lifetime_max = 60", "line 4: write a time"),
            ("[a]\nmay = []\njwt_secret = []\njwt_audience = []", "line 4: write the `aud`"),
            ("[a]\njwt_secret = []\nread = ['stream:{sub}*']", "line 3: this prefix of user 17"),
            ("[a]\nmay = ['close']", "line 2: write close = ["),
            ("[a]\nmay = []\nhe = 1", "line 3: not as expected"),
            ("[a]\nmay = 'read'", "line 2: write a list"),
            ("[a]\nmay = []\n[b.c]", "line 3: this client has no permissions"),
            ("[a]\nmay = []\n[a]\nmay = []", "line 3: this client or key is there twice"),
            ("[a.b]\nmay = []\n['a.b']\nmay = []", "is there twice"),
            ("[uid:7]\nmay = []", "line 1: a name with other characters"),
            ("[a]\nmay = [“read”]", "line 2: it has typographic quotes"),
            ("[a]\nmay = []\n[\0b\0]\0", "line 3: this part of the file is in UTF-16"),
            ("[a]\nmay\u{a0}= []", "line 2: it has a no-break space"),
            ("root:x:0:0", "line 1: not as expected"),
        ] {
            fs::write(&path, text).unwrap();
            fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o600))
                .unwrap();
            let error = AccessFile::read(&path).unwrap_err().to_string();
            assert!(error.contains(wanted), "{error}");
            assert!(!["apend", "hidden", "root"].iter().any(|it| error.contains(it)), "{error}");
        }
    }
}
