//! Warns of flags that have no effect beside the rest of the command line. Scripts may pass them,
//! so they are not refused.

use clap::ArgMatches;
use clap::parser::ValueSource;

/// Flags that have no effect in a command. Arguments are named by their ids.
struct Rule {
    /// The first words of the commands that it applies to.
    commands: &'static [&'static str],
    flags: &'static [&'static str],
    when: When,
    why: &'static str,
}

enum When {
    Always,
    With(&'static str),
    Without(&'static str),
}

const CONNECTION: &[&str] = &["endpoints", "tls"];
const ASKS_NO_NODE: &str = "this command asks no node";
const OWN_NODES: &str = "this command starts its own nodes";

const fn rule(
    commands: &'static [&'static str],
    flags: &'static [&'static str],
    when: When,
    why: &'static str,
) -> Rule {
    Rule { commands, flags, when, why }
}

const RULES: &[Rule] = &[
    rule(&["inspect", "backup", "recover", "restore"], CONNECTION, When::Always, ASKS_NO_NODE),
    rule(&["certs", "completions", "manual"], CONNECTION, When::Always, ASKS_NO_NODE),
    rule(&["archive check"], CONNECTION, When::Always, ASKS_NO_NODE),
    rule(&["archive check"], &["every", "cursor"], When::Always, "it is for archiving"),
    rule(&["read"], CONNECTION, When::With("path"), "the files are read"),
    rule(&["verify"], CONNECTION, When::With("dirs"), "the directories are checked"),
    rule(&["copy"], &["endpoints"], When::Always, "FROM and TO name the logs"),
    rule(&["actors", "top"], &["endpoints"], When::With("admin"), "--admin names the nodes"),
    rule(&["dev", "bench recovery"], &["endpoints"], When::Always, OWN_NODES),
    rule(&["bench embedded"], CONNECTION, When::Always, OWN_NODES),
    rule(&["bench"], &["endpoints"], When::With("nodes"), OWN_NODES),
    rule(
        &["bench append", "bench read", "bench tail", "bench follow", "bench scale"],
        &["set"],
        When::Without("nodes"),
        "it is for the nodes of --nodes",
    ),
    rule(&["bench read"], &["payload"], When::Without("fill"), "it is for --fill"),
    rule(&["read"], &["time"], When::With("raw"), "--raw prints the log's bytes as they are"),
    rule(&["tail"], &["number"], When::With("last"), "-N says how many entries to print"),
    rule(&["tail"], &["last"], When::With("from"), "--from says where to begin"),
];

/// One sentence for each flag that was typed and has no effect. Variables are meant for all
/// commands, so they get none.
pub(crate) fn warnings(matches: &ArgMatches) -> Vec<String> {
    let (mut levels, mut words) = (vec![matches], Vec::new());
    while let Some((word, below)) = levels[levels.len() - 1].subcommand() {
        words.push(word);
        levels.push(below);
    }
    let is_typed = |id: &str| {
        levels.iter().any(|level| {
            level.ids().any(|it| it == id)
                && level.value_source(id) == Some(ValueSource::CommandLine)
        })
    };
    let applies = |rule: &&Rule| {
        let is_it = |command: &&str| words.starts_with(&command.split(' ').collect::<Vec<_>>());
        rule.commands.iter().any(is_it)
            && match rule.when {
                When::Always => true,
                When::With(id) => is_typed(id),
                When::Without(id) => !is_typed(id),
            }
    };
    let mut warnings = Vec::new();
    for rule in RULES.iter().filter(applies) {
        for id in rule.flags.iter().filter(|id| is_typed(id)) {
            let flag = if *id == "last" { "-N".to_owned() } else { format!("--{id}") };
            warnings.push(format!("{flag} has no effect: {}", rule.why));
        }
    }
    warnings
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    fn flags(line: &str) -> Vec<String> {
        let words = std::iter::once("loglog").chain(line.split(' '));
        let warnings = warnings(&crate::Cli::command().try_get_matches_from(words).unwrap());
        warnings.iter().map(|it| it.split(' ').next().unwrap().to_owned()).collect()
    }

    #[test]
    fn a_flag_without_effect_is_named() {
        for (line, flag) in [
            ("--endpoints a:1 backup data copy", "--endpoints"),
            ("certs list --tls certs", "--tls"),
            ("archive --every 5s check folder", "--every"),
            ("read data --endpoints a:1", "--endpoints"),
            ("verify data --endpoints a:1", "--endpoints"),
            ("copy a:1 b:1 --endpoints c:1", "--endpoints"),
            ("top --admin a:1 --endpoints b:1", "--endpoints"),
            ("bench append --nodes 1 --endpoints a:1", "--endpoints"),
            ("bench append --admin a:1 --set a=b", "--set"),
            ("bench read --payload 5", "--payload"),
            ("read --raw --time", "--time"),
            ("tail -n 3 -5", "--number"),
            ("tail -5 --from 0", "-N"),
        ] {
            assert_eq!(flags(line), [flag], "{line}");
        }
        for line in ["backup a b", "read --time --endpoints a:1", "bench read --fill 9 --payload 5"]
        {
            assert_eq!(flags(line), [""; 0], "{line}");
        }
    }
}
