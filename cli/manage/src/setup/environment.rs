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
            let cure = "write NAME=value, with no ' inside the value";
            Stop::new(Exit::Usage, format!("{}, line {line}: {cure}", file.display()))
        })
    }

    /// The error is the number of a line.
    fn parse(text: &str) -> Result<Self, usize> {
        let lines = (1..).zip(text.lines().map(str::trim));
        let lines = lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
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
    let (name, value) = line.strip_prefix("export ").unwrap_or(line).split_once('=')?;
    let (name, value) = (name.trim(), value.trim());
    let inside = |quote| value.strip_prefix(quote)?.strip_suffix(quote);
    let value = inside('"').or_else(|| inside('\'')).unwrap_or(value);
    let is_name = name.starts_with(|it: char| !it.is_ascii_digit())
        && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    (is_name && !value.contains(['\'', '\0'])).then(|| (name.to_owned(), value.to_owned()))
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
    fn a_line_that_sets_nothing_is_named() {
        for line in ["[default]", "=1", "1A=1", "A B=1", "A=it's"] {
            assert_eq!(Environment::parse(&format!("A=1\n\n{line}")).err(), Some(3), "{line}");
        }
    }
}
