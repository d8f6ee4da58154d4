//! Which request needs which right, which client has it, and the check of a browser's `Host`.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::net::IpAddr;
use std::path::Path;

use loglog_platform::{FileError, read_private};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::holds::HoldRequest;
use loglog_proto::manage::{Change, Manage, NameChange};
use loglog_proto::parts::{PartKind, PartsRequest};
use loglog_proto::request::RequestBody;
use sha2::{Digest as _, Sha256};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::jwt_key::JwtKey;
use crate::permissions::{Grant, Permissions};
use crate::scram::{Mechanism, Verifier};

/// Limits an access file, which then has room for 100,000 clients with tokens.
const FILE_BYTES_MAX: usize = 16 << 20;

/// What a client may do. No right contains another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Right {
    Read = 1,
    Append = 2,
    Trim = 4,
    Manage = 8,
}

/// The rights of a client, a bit for each [`Right`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rights(u8);

/// The content of an access file.
#[derive(Debug)]
pub struct AccessFile(BTreeMap<String, Client>);

#[derive(Debug)]
struct Client {
    may: Permissions,
    token: Option<TokenHash>,
    /// Of its password for Kafka's clients.
    verifiers: Vec<Verifier>,
    /// Of the tokens that it signs for its own users.
    jwt_keys: Vec<JwtKey>,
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
    pub const ALL: [Self; 4] = [Self::Read, Self::Append, Self::Trim, Self::Manage];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Append => "append",
            Self::Trim => "trim",
            Self::Manage => "manage",
        }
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
        }
    }
}

/// The right that a request needs. `None` means that every known client may send it. There is no
/// default, so that a new kind of request needs a decision.
fn needs(body: &RequestBody) -> Option<Right> {
    match body {
        RequestBody::Hello { .. } | RequestBody::End { .. } | RequestBody::Status => None,
        RequestBody::Read(_) | RequestBody::Check { .. } | RequestBody::OpenCursor(_) => {
            Some(Right::Read)
        }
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
    pub const ALL: Self = Self(15);
    pub const NONE: Self = Self(0);

    pub const fn has(self, right: Right) -> bool {
        self.0 & right as u8 != 0
    }

    pub fn names(self) -> Vec<String> {
        Right::ALL.into_iter().filter(|right| self.has(*right)).map(|it| it.name().into()).collect()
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
        let all = if self == Self::NONE { "do nothing".into() } else { self.names().join(" and ") };
        let message = format!(
            "'{who}' may {all}; {} needs the permission {}",
            right.activity(),
            right.name()
        );
        Refusal::new(Code::Forbidden, message)
    }
}

/// At which byte an access file is wrong, and why. It quotes nothing: the file may be a secret.
type Mistake = (usize, &'static str);

const EXPECTED: &str = "not as expected: [client], then may = [\"read\"] or lists such as read = \
    [\"stream:NAME\"], and perhaps token, scram, jwt_secret, jwt_public_key and names";
const TWICE: &str = "this client or key is there twice: keep one";

impl Client {
    /// Reads the keys of the table that begins at the byte `at`.
    fn parse(table: &DeTable<'_>, at: usize) -> Result<Self, Mistake> {
        let (mut may, mut token, mut names, mut verifiers) = (None, None, Vec::new(), Vec::new());
        let (mut grants, mut jwt_keys) = (None::<Vec<_>>, Vec::new());
        for (key, value) in table.iter().filter(|(_, value)| !value.get_ref().is_table()) {
            match &**key.get_ref() {
                "may" => {
                    let rights = may.insert(Rights::NONE);
                    for (at, right) in texts(value)? {
                        let why = "no such permission; there are read, append, trim, manage";
                        rights.0 |= Right::named(right).ok_or((at, why))? as u8;
                    }
                }
                "token" => {
                    let why = "no token: `loglog certs token` prints the line";
                    let hash = value.get_ref().as_str().and_then(from_hex);
                    token = Some(hash.ok_or((value.span().start, why))?);
                }
                "scram" => {
                    let why = "no verifier of a password: `loglog certs scram` prints the lines";
                    for (at, text) in texts(value).map_err(|(at, _)| (at, why))? {
                        verifiers.push(Verifier::parse(text).ok_or((at, why))?);
                    }
                }
                name @ ("jwt_secret" | "jwt_public_key") => {
                    let parse = if name == "jwt_secret" { JwtKey::secret } else { JwtKey::public };
                    let one = value.get_ref().as_str().map(|it| vec![(value.span().start, it)]);
                    let why = "write a text, or a list of texts";
                    for (at, text) in
                        one.map_or_else(|| texts(value), Ok).map_err(|it| (it.0, why))?
                    {
                        jwt_keys.push(parse(text).map_err(|why| (at, why))?);
                    }
                }
                "names" => names.extend(texts(value)?.into_iter().map(|(_, it)| it.to_owned())),
                other => {
                    let right = Right::named(other).ok_or((key.span().start, EXPECTED))?;
                    let (grants, why) = (grants.get_or_insert_default(), "write [\"topic:NAME\"]");
                    for (at, text) in texts(value).map_err(|(at, _)| (at, why))? {
                        grants.push(Grant::parse(right, text).map_err(|why| (at, why))?);
                    }
                }
            }
        }
        let why = "this client has no permissions: add for example may = [\"read\"], or may = []";
        let rights = may.or(grants.as_ref().map(|_| Rights::NONE)).ok_or((at, why))?;
        Ok(Self {
            may: Permissions { rights, grants: grants.map(Into::into) },
            token,
            verifiers,
            jwt_keys,
            names,
        })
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
        let mut rights = Self(BTreeMap::new());
        for (name, value) in file.get_ref() {
            let at = name.span().start;
            rights.add(name.get_ref(), value.get_ref().as_table().ok_or((at, EXPECTED))?, at)?;
        }
        Ok(rights)
    }

    /// Adds the client `name` and those in the tables below it: to TOML, `[app.example]` is a table
    /// inside the table `app`. Its parser limits the depth.
    fn add(&mut self, name: &str, table: &DeTable<'_>, at: usize) -> Result<(), Mistake> {
        let is_client = table.is_empty() || table.values().any(|it| !it.get_ref().is_table());
        if is_client && self.0.insert(name.to_owned(), Client::parse(table, at)?).is_some() {
            return Err((at, TWICE));
        }
        for (key, value) in table {
            if let Some(inner) = value.get_ref().as_table() {
                self.add(&format!("{name}.{}", key.get_ref()), inner, key.span().start)?;
            }
        }
        Ok(())
    }

    /// What a client may do. `None` if it is not known.
    pub fn of(&self, name: &str) -> Option<Rights> {
        self.permissions(name).map(|it| it.rights)
    }

    /// The same with what it may do to the gateways' names.
    pub fn permissions(&self, name: &str) -> Option<&Permissions> {
        self.0.get(name).map(|client| &client.may)
    }

    pub fn clients(&self) -> impl Iterator<Item = (&str, &Permissions)> {
        self.0.iter().map(|(name, client)| (name.as_str(), &client.may))
    }

    /// The client that has this token.
    pub fn holder_of(&self, token: &str) -> Option<&str> {
        self.holder(&hash(token))
    }

    /// The client whose token has this hash.
    pub fn holder(&self, hash: &TokenHash) -> Option<&str> {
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

    pub fn verifier(&self, client: &str, mechanism: Mechanism) -> Option<&Verifier> {
        self.0.get(client)?.verifiers.iter().find(|it| it.mechanism == mechanism)
    }

    pub fn jwt_keys(&self, client: &str) -> &[JwtKey] {
        self.0.get(client).map_or(&[], |it| &it.jwt_keys)
    }

    /// A client whose `names` look like a limit on its streams or topics, and are none.
    pub fn seemingly_limited(&self) -> Option<&str> {
        let seems_so = |client: &Client| {
            client.may.rights != Rights::NONE
                && client.names.iter().any(|it| PartKind::of(it).is_none())
        };
        self.0.iter().find(|(_, it)| seems_so(it)).map(|(name, _)| name.as_str())
    }

    /// Whether clients may come without a certificate.
    pub fn has_tokens(&self) -> bool {
        self.0.values().any(|client| client.token.is_some())
    }

    pub fn has_token(&self, client: &str, hash: &TokenHash) -> bool {
        self.0.get(client).is_some_and(|client| client.token == Some(*hash))
    }

    /// Whether the writer or cursor `name` belongs to `client`.
    pub fn owns(&self, client: &str, name: &str) -> bool {
        let covers = |own: &String| fits(own, name);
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

/// Whether `Host` is a literal address, or `localhost`, with or without a port. (Where we listen is
/// a literal address, too.)
pub fn names_an_address(host: Option<impl AsRef<[u8]>>) -> bool {
    let Some(host) = host.as_ref().and_then(|it| str::from_utf8(it.as_ref()).ok()) else {
        return false;
    };
    let is_port = |port: &str| port.parse::<u16>().is_ok();
    let name = match host.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((name, "")) => name,
        Some((name, port)) if port.strip_prefix(':').is_some_and(is_port) => name,
        Some(_) => return false,
        None => match host.split_once(':') {
            Some((name, port)) if is_port(port) => name,
            Some(_) => return false,
            None => host,
        },
    };
    name.eq_ignore_ascii_case("localhost") || name.parse::<IpAddr>().is_ok()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn s42_a_client_owns_its_own_name_and_those_that_are_listed() {
        let rights =
            AccessFile::parse("[mailer]\nmay = []\nnames = [\"news\", \"jobs/\"]").unwrap();
        let names = ["mailer", "news", "jobs/1", "mailer/1", "newsletter", "jobs"];
        let owned = names.map(|name| rights.owns("mailer", name));
        assert_eq!(owned, [true, true, true, false, false, false]);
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
            [Some(Rights(1)), None, Some(Rights(4)), Some(Rights::NONE)]
        );
    }

    #[test]
    fn a_file_is_read_as_editors_save_it_and_up_to_its_limit() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "\u{feff}\r\n[a] \r\n\r\nmay = []\t\r\n\u{feff}[orders]\rmay = ['append']";
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.as_bytes(), &utf16] {
            fs::write(file.path(), bytes).unwrap();
            assert_eq!(AccessFile::read(file.path()).unwrap().of("orders"), Some(Rights(2)));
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
        assert_eq!((rights.of("orders"), rights.of("other")), (Some(Rights(2)), None));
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
