//! The commands and configurations that a release's manual shows are still taken.
//!
//! Its programs and shell sessions run beside today's, through `kit::manual::editions`.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::{Release, check_each, list, program};
use crate::kit::gateway::run;
use crate::kit::manual::blocks;

const PROGRAMS: [&str; 4] = ["loglog", "loglogd", "loglog-kafka", "loglog-streams"];

fn releases() -> Vec<Release> {
    Release::with("manual")
}

fn pages(folder: &Path) -> Vec<PathBuf> {
    let all =
        list(folder).into_iter().flat_map(|it| if it.is_dir() { pages(&it) } else { vec![it] });
    all.filter(|it| it.extension().is_some_and(|it| it == "md")).collect()
}

/// The code blocks of this language, on all pages.
fn examples(release: &Release, language: &str) -> Vec<String> {
    let mut found = Vec::new();
    for page in pages(&release.folder.join("manual")) {
        let page = fs::read_to_string(page).unwrap();
        found.extend(blocks(&page).iter().filter(|it| it.0 == language).map(|it| it.1.to_owned()));
    }
    found
}

/// Each call of one of our programs in a script: the program, and its arguments as shell words.
fn calls(script: &str) -> Vec<(String, String)> {
    let joined = script.replace("\\\n", " ");
    let lines = joined.lines().map(|line| line.split(" #").next().unwrap());
    let commands = lines.flat_map(|line| line.split(['|', '&', ';']));
    let without_redirections = commands.map(|it| it.split(['<', '>']).next().unwrap().trim());
    let calls = without_redirections.filter_map(|it| it.split_once(' '));
    calls.filter(|it| PROGRAMS.contains(&it.0)).map(|it| (it.0.into(), it.1.into())).collect()
}

/// These commands need hosts, buckets or data that a test lacks. So each is only parsed: `--help`
/// and `--print-config` end a program after it has checked the arguments before them.
#[test]
fn every_command_of_a_script_is_understood() {
    check_each(&releases(), |release| {
        let calls = calls(&examples(release, "sh").join("\n"));
        assert!(calls.len() > 50, "only {} commands were found", calls.len());
        let dir = tempfile::tempdir().unwrap();
        for (name, arguments) in calls {
            let ending = if name == "loglogd" { "--print-config" } else { "--help" };
            let mut shell = Command::new("bash");
            shell.args(["-c", &format!("\"$0\" {arguments} {ending}")]).env_clear();
            run(shell.arg(program(&name).get_program()).current_dir(dir.path()));
        }
    });
}

#[test]
fn every_command_of_the_reference_has_its_flags() {
    check_each(&releases(), |release| {
        for line in release.text("manual/flags.txt").lines() {
            let (flags, words): (Vec<_>, Vec<_>) =
                line.split(' ').partition(|it| it.starts_with('-'));
            let [help, _] = run(program(words[0]).args(&words[1..]).arg("--help"));
            let shown: Vec<_> = help.split([' ', ',', '\n']).collect();
            // A flag that only names the default may be hidden from the help.
            for flag in flags.into_iter().filter(|it| !shown.contains(it)) {
                run(program(words[0]).args(&words[1..]).args([flag, "--help"]));
            }
        }
    });
}

#[test]
fn every_key_has_its_default() {
    check_each(&releases(), |release| {
        let print = |file: &Path| -> Vec<String> {
            let [printed, _] =
                run(program("loglogd").arg("--print-config").arg("--config").arg(file));
            // A comment says where each value has come from.
            printed.lines().map(|it| it.split('#').next().unwrap().trim().to_owned()).collect()
        };
        let empty = tempfile::NamedTempFile::with_suffix(".toml").unwrap();
        assert_eq!(print(&release.folder.join("manual/defaults.toml")), print(empty.path()));
    });
}

#[test]
fn every_configuration_and_access_file_is_taken() {
    check_each(&releases(), |release| {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("example.toml");
        let mut examples = examples(release, "toml");
        examples.retain(|it| !it.contains("git = "));
        assert!(examples.len() > 10, "only {} files were found", examples.len());
        for example in examples {
            // The page abbreviates this key.
            let filled = example.replace("\"…\"", &format!("\"{}\"", "A".repeat(43)));
            fs::write(&file, filled.replace("SECRET", &"made-up ".repeat(4))).unwrap();
            fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
            if ["may = ", "read = "].iter().any(|it| example.contains(it)) {
                let taken = loglog_ingress::rights::AccessFile::read(&file);
                assert!(taken.is_ok(), "{example}: {:?}", taken.err());
            } else {
                // An example shows only the keys of its topic, and leaves out the node's own.
                let own = ["--set=access.open=true", "--set=advertise.client=127.0.0.1:19194"];
                run(program("loglogd").args(own).args(["--print-config", "--config"]).arg(&file));
            }
        }
    });
}
