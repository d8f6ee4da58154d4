//! How settings are written in a configuration. Each error says what to write.

use std::fmt::Display;
use std::marker::PhantomData;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use loglog_proto::{ClusterId, Length};
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize as _, Deserializer, Serialize, Serializer};

use super::units::{DAY, format_bytes, format_duration, parse_age, parse_bytes, parse_duration};

/// How values of one kind are written, for `#[serde(with)]`.
pub trait Written {
    type Value;
    /// What stands in the file.
    type Form: Serialize + DeserializeOwned;

    fn form(value: &Self::Value) -> Self::Form;

    /// # Errors
    /// Says what is expected.
    fn read(form: Self::Form) -> Result<Self::Value, String>;

    /// # Errors
    /// Those of the serializer.
    fn serialize<S: Serializer>(value: &Self::Value, to: S) -> Result<S::Ok, S::Error> {
        Self::form(value).serialize(to)
    }

    /// # Errors
    /// Those of [`Written::read`].
    fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Self::Value, D::Error> {
        Self::read(Self::Form::deserialize(from)?).map_err(D::Error::custom)
    }
}

/// A value whose own text and errors do.
pub struct AsText<T>(PhantomData<T>);

impl<T: Display + FromStr<Err: Display>> Written for AsText<T> {
    type Value = T;
    type Form = String;

    fn form(value: &T) -> String {
        value.to_string()
    }

    fn read(text: String) -> Result<T, String> {
        text.parse().map_err(|error: T::Err| error.to_string())
    }
}

/// A whole number from `MIN` to `MAX`.
pub struct Whole<const MIN: u32, const MAX: u32>;

impl<const MIN: u32, const MAX: u32> Written for Whole<MIN, MAX> {
    type Value = u32;
    type Form = i64;

    fn form(value: &u32) -> i64 {
        (*value).into()
    }

    fn read(number: i64) -> Result<u32, String> {
        let number = u32::try_from(number).ok().filter(|number| (MIN..=MAX).contains(number));
        number.ok_or_else(|| format!("expected a whole number from {MIN} to {MAX}"))
    }
}

/// A size from `MIN` to `MAX` bytes, with its unit.
pub struct Size<const MIN: u64, const MAX: u64>;

impl<const MIN: u64, const MAX: u64> Written for Size<MIN, MAX> {
    type Value = Length;
    type Form = String;

    fn form(value: &Length) -> String {
        format_bytes(value.get())
    }

    fn read(text: String) -> Result<Length, String> {
        let expected = || format!("expected from {} to {}", format_bytes(MIN), format_bytes(MAX));
        if text.parse().is_ok_and(|bytes| !(MIN..=MAX).contains(&bytes)) {
            return Err(format!("a unit is missing: {}", expected()));
        }
        let bytes = parse_bytes(&text)?;
        (MIN..=MAX).contains(&bytes).then_some(Length::new(bytes)).ok_or_else(expected)
    }
}

/// A duration from `MIN` to `MAX` microseconds, with its unit.
pub struct Span<const MIN: u64, const MAX: u64>;

impl<const MIN: u64, const MAX: u64> Written for Span<MIN, MAX> {
    type Value = Duration;
    type Form = String;

    fn form(value: &Duration) -> String {
        format_duration(*value)
    }

    fn read(text: String) -> Result<Duration, String> {
        let range = Duration::from_micros(MIN)..=Duration::from_micros(MAX);
        let (min, max) = (format_duration(*range.start()), format_duration(*range.end()));
        if text.parse::<u64>().is_ok() {
            // The longest that is allowed, since a limit that is too short removes entries.
            let mut units = ["d", "s", "ms", "us"].iter().map(|unit| format!("{text} {unit}"));
            let fits = |it: &String| parse_duration(it).is_ok_and(|span| range.contains(&span));
            return Err(match units.find(fits) {
                Some(example) => format!("a unit is missing, as in \"{example}\""),
                None => format!("a unit is missing: expected from {min} to {max}"),
            });
        }
        // Only the ages of entries can be that long.
        let span = if MAX > DAY { parse_age(&text) } else { parse_duration(&text) }?;
        range.contains(&span).then_some(span).ok_or(format!("expected from {min} to {max}"))
    }
}

/// A limit, or nothing for none.
pub struct Maybe<T>(PhantomData<T>);

impl<T: Written<Form = String>> Written for Maybe<T> {
    type Value = Option<T::Value>;
    type Form = String;

    fn form(value: &Self::Value) -> String {
        value.as_ref().map(T::form).unwrap_or_default()
    }

    fn read(text: String) -> Result<Self::Value, String> {
        if text.starts_with('0') && !text.contains(|c| ('1'..='9').contains(&c)) {
            return Err("0 would keep nothing: write \"\" for no limit".to_owned());
        }
        let limit = (!text.is_empty()).then(|| T::read(text)).transpose();
        limit.map_err(|expected| format!("{expected}, or \"\" for no limit"))
    }
}

/// Declares how values are written as text.
macro_rules! texts {
    ($(
        $(#[$about:meta])*
        $name:ident: $value:ty, $form:expr, $read:expr;
    )*) => {$(
        $(#[$about])*
        pub struct $name;

        impl Written for $name {
            type Value = $value;
            type Form = String;

            fn form(value: &$value) -> String {
                let form: fn(&$value) -> String = $form;
                form(value)
            }

            fn read(text: String) -> Result<$value, String> {
                let read: fn(&str) -> Result<$value, String> = $read;
                read(&text)
            }
        }
    )*};
}

texts! {
    /// The path of a directory, which may be relative.
    Directory: PathBuf, |path| path.to_string_lossy().into_owned(), |text| match text {
        "" => Err("expected the path of a directory".to_owned()),
        _ => Ok(text.into()),
    };
    /// A path, or nothing.
    MaybePath: Option<PathBuf>,
        |path| path.as_ref().map(Directory::form).unwrap_or_default(),
        |text| Ok((!text.is_empty()).then(|| text.into()));
    /// A cluster's id, or nothing for any.
    MaybeCluster: Option<ClusterId>, maybe, |text| match text.trim() {
        "" => Ok(None),
        id => id.strip_prefix("0x").unwrap_or(id).parse().map(Some)
            .map_err(|_| "expected 1 to 16 hex digits, or \"\" for any".to_owned()),
    };
    /// Where to listen, or nothing for nowhere.
    MaybeListen: Option<SocketAddr>, maybe, |text| match text {
        "" => Ok(None),
        _ => text.parse().map(Some).map_err(|_| {
            "expected an IP address and a port, such as 127.0.0.1:19194, or 0.0.0.0:19194 for \
             every interface; or \"\" for nowhere".to_owned()
        }),
    };
    /// Where others reach a node.
    Address: String, String::clone, |text| {
        let port = text.rsplit_once(':').filter(|(host, _)| !host.is_empty());
        match port.map(|(_, port)| port.parse()) {
            Some(Ok(1_u16..)) => Ok(text.to_owned()),
            _ => Err(format!("{text:?} is not an address: write host:port")),
        }
    };
    /// Where a node says that others reach it, or nothing for where it listens.
    MaybeAddress: Option<String>, maybe, |text| match text.parse() {
        _ if text.is_empty() => Ok(None),
        Ok(SocketAddr::V4(at)) if at.ip().is_unspecified() => Err(unreachable_at(&at.ip())),
        Ok(SocketAddr::V6(at)) if at.ip().is_unspecified() => Err(unreachable_at(&at.ip())),
        _ => Address::read(text.to_owned()).map(Some),
    };
    /// Permissions in octal digits.
    Permissions: u32, |mode| format!("{mode:o}"), |text| {
        match u32::from_str_radix(text.strip_prefix("0o").unwrap_or(text), 8) {
            Ok(mode @ ..=0o777) => Ok(mode),
            _ => Err("expected permissions as octal digits, such as \"660\"".to_owned()),
        }
    };
}

fn maybe<T: Display>(value: &Option<T>) -> String {
    value.as_ref().map(T::to_string).unwrap_or_default()
}

fn unreachable_at(address: &dyn Display) -> String {
    format!("nobody can connect to {address}: name an address of this machine")
}
