//! The variables for the daemons, from a file as people write it for a shell, Docker or systemd.

use std::collections::BTreeMap;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_platform::text;

const BYTES_MAX: usize = 64 << 10;

pub(super) struct Environment(BTreeMap<String, String>);

impl Environment {
    pub(super) fn read(file: &Path) -> Outcome<Self> {
        let text = text::read(file, BYTES_MAX).map_err(|it| super::failed(file, &it))?;
        Self::parse(&text).map_err(|line| {
            // The line may hold a secret.
            let cure = "write NAME=value or NAME='value' with straight quotes, the value itself \
                and no ${…}, and no ' inside it";
            Stop::new(Exit::Usage, format!("{}, line {line}: {cure}", file.display()))
        })
    }

    /// The error is the number of a line.
    fn parse(text: &str) -> Result<Self, usize> {
        // A file that was joined from others has their byte order marks inside.
        let text = text.replace('\u{feff}', "").replace("\r\n", "\n");
        let lines = (1..).zip(text.split(['\n', '\r']).map(str::trim));
        let lines = lines.filter(|(_, line)| !line.is_empty() && !line.starts_with(['#', ';']));
        lines.map(|(number, line)| variable(line).ok_or(number)).collect::<Result<_, _>>().map(Self)
    }

    /// A file that systemd and a shell read alike.
    pub(super) fn text(&self) -> String {
        let is_plain = |it: char| it.is_ascii_alphanumeric() || "/._-:+=@,".contains(it);
        let line = |(name, value): (&String, &String)| {
            let quote = if value.chars().all(is_plain) { "" } else { "'" };
            format!("{name}={quote}{value}{quote}\n")
        };
        self.0.iter().map(line).collect()
    }

    /// Starts this command again with these variables, unless it has them. The library for object
    /// stores takes them from the process, which cannot safely change its own.
    pub(super) fn enter(&self) -> Outcome {
        if self.0.iter().all(|(name, value)| std::env::var(name).is_ok_and(|it| it == *value)) {
            return Ok(());
        }
        let again = |own| Command::new(own).args(std::env::args_os().skip(1)).envs(&self.0).exec();
        let error = std::env::current_exe().map_or_else(|error| error, again);
        Err(Stop::failed(format!("export the variables of --environment yourself: {error}")))
    }
}

fn variable(line: &str) -> Option<(String, String)> {
    let exported = line.strip_prefix("export").filter(|it| it.starts_with(char::is_whitespace));
    let (name, rest) = exported.unwrap_or(line).split_once('=')?;
    let (name, value) = (name.trim(), value(rest)?);
    let is_name = name.starts_with(|it: char| !it.is_ascii_digit())
        && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    (is_name && !value.contains(['\'', '\0'])).then(|| (name.to_owned(), value))
}

/// The value in what follows the `=`. `None` if it needs a shell, or its quotes are wrong.
fn value(written: &str) -> Option<String> {
    let needs_shell = |text: &str| text.contains("${") || text.contains("$(");
    let trimmed = written.trim_start();
    let (value, rest) = if let Some(inside) = trimmed.strip_prefix('\'') {
        inside.split_once('\'').map(|(value, rest)| (value.to_owned(), rest))?
    } else if let Some(inside) = trimmed.strip_prefix('"') {
        double_quoted(inside).filter(|(value, _)| !needs_shell(value))?
    } else {
        // As in a shell, a comment begins only after a blank.
        let mut marks = written.match_indices('#').map(|(at, _)| &written[..at]);
        let value = marks.find(|it| it.ends_with(char::is_whitespace)).unwrap_or(written).trim();
        let is_plain = !needs_shell(value) && !value.starts_with(['“', '„', '‘', '”']);
        return is_plain.then(|| value.to_owned());
    };
    let rest = rest.trim_start();
    (rest.is_empty() || rest.starts_with('#')).then_some(value)
}

/// The text up to the closing quote, with the escapes of a shell and systemd, and what follows.
fn double_quoted(text: &str) -> Option<(String, &str)> {
    let (mut value, mut chars) = (String::new(), text.chars());
    loop {
        match chars.next()? {
            '"' => return Some((value, chars.as_str())),
            '\\' if chars.as_str().starts_with(['"', '\\', '$', '`']) => value.extend(chars.next()),
            other => value.push(other),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_for_a_shell_becomes_one_for_systemd_too() {
        let text = "# keys\r\nexport A=\"x y\"\r\n\r\nB = sv=1&sig=$z \r\nC='k/+='\r\nD=";
        let written = Environment::parse(text).unwrap().text();
        assert_eq!(written, "A='x y'\nB='sv=1&sig=$z'\nC=k/+=\nD=\n");
        assert_eq!(Environment::parse(&written).unwrap().text(), written);
    }

    #[test]
    fn a_value_has_neither_its_comment_nor_its_quotes() {
        for (line, value) in [
            ("A=secret  # of the backups", "secret"),
            ("A=secret\t# it's \"new\"", "secret"),
            ("export\tA=\"se # cret\" # new\r", "se # cret"),
            ("\u{feff}A='secret' # new", "secret"),
            ("; systemd's comment\rA=se#cret\r", "se#cret"),
            ("A=#secret", "#secret"),
            ("A= # none", ""),
            (r#"A="{\"key\": \"a\nb\\\"}""#, r#"{"key": "a\nb\"}"#),
        ] {
            let written = Environment::parse(line).unwrap().text();
            assert_eq!(Environment::parse(&written).unwrap().0["A"], value, "{line}");
        }
    }

    #[test]
    fn a_line_that_sets_nothing_is_named() {
        for line in [
            "[default]",
            "=1",
            "1A=1",
            "A B=1",
            "A=it's",
            "A=\"open",
            "A='a' b",
            "A=“a”",
            "A=${B}",
            "A=\"$(cat b)\"",
        ] {
            assert_eq!(Environment::parse(&format!("A=1\n\n{line}")).err(), Some(3), "{line}");
        }
    }
}
