//! Every command, flag and configuration key of a release is still there, with its default.

use std::collections::BTreeMap;
use std::process::Command;

use super::facts::{Facts, assert_none_lost};
use super::{Release, check_each, program};
use crate::kit::gateway::run;

/// The items under a heading of a help, each on one line.
fn items(help: &str, heading: &str) -> Vec<String> {
    let mut items: Vec<String> = Vec::new();
    let lines = help.lines().skip_while(|line| *line != heading).skip(1);
    for line in lines.take_while(|line| line.is_empty() || line.starts_with(' ')) {
        // An item begins in column 2, or in column 6 if it is a flag without a short form.
        let is_new = line.starts_with("      --") || !line.starts_with("   ");
        match items.last_mut() {
            _ if line.trim().is_empty() => {}
            Some(item) if !is_new => *item += &format!(" {}", line.trim()),
            _ => items.push(format!("{}  ", line.trim())),
        }
    }
    items
}

/// What stands in `[label: …]`.
fn note(item: &str, label: &str) -> Option<String> {
    let item = item.split_whitespace().collect::<Vec<_>>().join(" ");
    let (_, rest) = item.rsplit_once(&format!("[{label}: "))?;
    Some(rest.split_once(']')?.0.to_owned())
}

fn add_notes(facts: &mut Facts, name: &str, item: &str) {
    for label in ["default", "env"] {
        if let Some(value) = note(item, label) {
            facts.add(format!("{label} of {name}"), value);
        }
    }
    for value in note(item, "possible values").iter().flat_map(|all| all.split(", ")) {
        facts.add(format!("value {value} of {name}"), "");
    }
}

fn facts_of(help: &str) -> Facts {
    let mut facts = Facts::default();
    for (position, item) in (1..).zip(items(help, "Arguments:")) {
        let name = format!("argument {position}");
        facts.add(&name, "");
        let form = item.split(' ').next().unwrap();
        for (is, what) in [(form.starts_with('['), "optional"), (form.ends_with("..."), "repeated")]
        {
            if is {
                facts.add(format!("{what} {name}"), "");
            }
        }
        add_notes(&mut facts, &name, &item);
    }
    for item in items(help, "Options:") {
        let form = item.split("  ").next().unwrap();
        let own = form.split([' ', ',']).filter(|word| word.starts_with('-'));
        let aliases: Vec<_> =
            ["alias", "aliases"].iter().filter_map(|it| note(&item, it)).collect();
        for flag in own.chain(aliases.iter().flat_map(|all| all.split(", "))) {
            facts.add(format!("flag {flag}"), if form.contains('<') { "with a value" } else { "" });
            add_notes(&mut facts, flag, &item);
        }
    }
    facts
}

#[test]
fn commands_keep_their_flags_values_defaults_and_variables() {
    check_each(&Release::all(), |release| {
        let mut lost = Vec::new();
        for section in format!("\n{}", release.text("help.txt")).split("\n$ ").skip(1) {
            let (line, help) = section.split_once('\n').unwrap();
            let words: Vec<_> = line.split(' ').collect();
            let today = program(words[0]).args(&words[1..]).output().unwrap();
            if !today.status.success() {
                lost.push(format!("{line}: {}", String::from_utf8_lossy(&today.stderr)));
            }
            let today = facts_of(str::from_utf8(&today.stdout).unwrap());
            lost.extend(facts_of(help).lost(&today, release, line));
        }
        assert_none_lost(&lost);
    });
}

/// The keys and values in what `--print-config` prints.
fn keys(printed: &str) -> BTreeMap<String, &str> {
    let (mut keys, mut section) = (BTreeMap::new(), "");
    for line in printed.lines().filter(|line| !line.starts_with('#')) {
        let line = line.split(" # ").next().unwrap();
        match line.split_once(" = ") {
            Some((key, value)) => drop(keys.insert(format!("{section}.{key}"), value.trim())),
            None if line.starts_with('[') => section = line.trim_matches(['[', ']']),
            None => {}
        }
    }
    keys
}

/// The values that `loglogd` would run with.
fn values(loglogd: &mut Command) -> Facts {
    let [printed, _] = run(loglogd.arg("--print-config"));
    let mut facts = Facts::default();
    keys(&printed).into_iter().for_each(|(key, value)| facts.add(key, value));
    facts
}

#[test]
fn keys_keep_their_defaults_and_are_taken_from_files_variables_and_flags() {
    check_each(&Release::all(), |release| {
        let printed = release.text("config.toml");
        let (mut then, mut file) = (Facts::default(), program("loglogd"));
        file.arg("--config").arg(release.folder.join("config.toml"));
        let (mut flags, mut variables) = (program("loglogd"), program("loglogd"));
        for (key, value) in keys(&printed) {
            let plain = value.trim_matches('"');
            flags.arg("--set").arg(format!("{key}={plain}"));
            variables.env(format!("LOGLOGD_{}", key.replace('.', "__").to_uppercase()), plain);
            then.add(key, value);
        }
        let mut lost = Vec::new();
        for (within, mut loglogd) in [
            ("defaults", program("loglogd")),
            ("file", file),
            ("flags", flags),
            ("variables", variables),
        ] {
            lost.extend(then.lost(&values(&mut loglogd), release, within));
        }
        assert_none_lost(&lost);
    });
}

#[test]
fn a_help_is_understood() {
    let help = [
        "Arguments:",
        "  [DIRS]...  Some",
        "",
        "Options:",
        "  -n, --number <N>  How many [default:",
        "                    10] [env: N=]",
        "      --json        As JSON [alias: --js]",
    ];
    let help = &help.join("\n");
    let release = &Release::all()[0];
    let lost = |from: &str, to: &str| {
        facts_of(help).lost(&facts_of(&help.replace(from, to)), release, "test").len()
    };
    assert_eq!(lost("How many", "Count"), 0);
    for (from, to) in [
        ("...", ""),
        ("[DIRS]", "<DIRS>"),
        ("-n, ", "    "),
        (" <N>", ""),
        ("10", "11"),
        ("N=", "M="),
        ("--json", "--yaml"),
        ("--js]", "--j]"),
    ] {
        assert!(lost(from, to) > 0, "{from} became {to}");
    }
}
