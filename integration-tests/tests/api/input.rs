//! Command lines as people type them: each is understood, or the message names the cause.

use std::io::Write as _;
use std::process::{Command, Stdio};

use loglog::{Client, Compression, PackBuilder, PackOptions, block_on};
use loglog_integration_tests::{Daemon, until};

use crate::kit::archives::{DEADLINE, Scratch, append, files, start};
use crate::kit::{LOGLOG, LOGLOGD};

/// A node, and a user whose home is its scratch folder.
struct Shell {
    node: Daemon,
    log: Client,
    home: Scratch,
}

impl Shell {
    fn new() -> Self {
        let home = Scratch::new();
        let (node, log) = home.node("data", &[]);
        std::fs::create_dir(home.path("work")).unwrap();
        Self { node, log, home }
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(self.home.path("work")).env("HOME", self.home.path(""));
        command.env("LOGLOG_ENDPOINTS", self.node.address());
        command
    }

    /// Standard output and standard error of `loglog`, which must end with `code`.
    #[track_caller]
    fn run(&self, code: i32, arguments: &[&str]) -> [String; 2] {
        ends_with(code, self.command(LOGLOG).args(arguments), b"")
    }

    /// Standard output of a command that succeeds without a message.
    #[track_caller]
    fn prints(&self, arguments: &[&str]) -> String {
        let [printed, said] = self.run(0, arguments);
        assert_eq!(said, "", "{arguments:?}");
        printed
    }

    fn append(&self, payload: &str) -> u64 {
        block_on(self.log.append(payload.to_owned())).unwrap().offset.get()
    }

    /// Fills some segments, and trims all that can go.
    fn trim(&self) {
        block_on(self.log.trim(append(&self.log, 0..200))).unwrap();
        until("it is trimmed", DEADLINE, || start(&self.log) > 0);
    }
}

#[track_caller]
fn ends_with(code: i32, command: &mut Command, input: &[u8]) -> [String; 2] {
    let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = piped.spawn().unwrap();
    child.stdin.take().unwrap().write_all(input).unwrap();
    let output = child.wait_with_output().unwrap();
    let texts = [output.stdout, output.stderr].map(|it| String::from_utf8_lossy(&it).into_owned());
    assert_eq!(output.status.code(), Some(code), "{command:?}: {}", texts[1]);
    texts
}

#[test]
fn each_runs_its_command_without_a_cursor() {
    let shell = Shell::new();
    shell.append("a");
    shell.append("b");
    assert_eq!(shell.prints(&["tail", "-n", "1", "--each", "tr b B"]), "B");
    assert_eq!(shell.prints(&["tail", "--from", "0", "--each", "tr ab AB"]), "AB");
    shell.run(8, &["tail", "-1", "--each", "false"]);
    for empty in ["", " \n"] {
        shell.run(2, &["tail", "--cursor", "jobs", "--each", empty]);
    }
    assert_eq!(shell.prints(&["tail", "--cursor", "jobs", "--each", "cat"]), "ab");
    let [_, said] = shell.run(0, &["read", "--raw", "--time"]);
    assert!(said.contains("--time has no effect"), "{said}");
}

#[test]
fn reading_that_begins_later_than_wanted_says_so() {
    let shell = Shell::new();
    append(&shell.log, 0..300);
    shell.prints(&["read", "--since", "1 week ago"]);
    shell.prints(&["tail", "-n", "1000"]);
    let archive = shell.home.path("archive");
    shell.run(0, &["archive", &archive, "--cursor", "archiver"]);
    std::fs::remove_file(&files(&archive, ".seg")[1]).unwrap();
    let [printed, said] = shell.run(0, &["tail", "-n", "300", "--endpoints", &archive]);
    let count = printed.lines().count();
    assert!(said.contains(&format!("only {count} of 300 entries follow: the log has a hole")));
    shell.prints(&["tail", "-n", &count.to_string(), "--endpoints", &archive]);

    shell.prints(&["names", "release", "archiver"]);
    shell.trim();
    let [_, said] = shell.run(0, &["read", "--since", "1 week ago"]);
    assert!(said.contains("may be missing") && said.contains("was trimmed"), "{said}");
}

#[test]
fn reading_ends_at_a_time() {
    let shell = Shell::new();
    // A new leader may not know the time yet.
    until("entries have times", DEADLINE, || {
        shell.append("a");
        shell.prints(&["tail", "-1", "--json", "--time"]).contains("\"time\"")
    });
    let last = shell.append("last").to_string();
    for source in [&["read", "--from", &last][..], &["read", "--from", &last, "~/data"]] {
        let until = |time| shell.run(0, &[source, &["--until", time]].concat());
        assert_eq!(until("2 hours ago"), ["", ""]);
        let warning =
            "loglog: '2999-12-01Z' is 2999-12-01 00:00:00 UTC, which lies in the future\n";
        assert_eq!(until("2999-12-01Z"), ["last\n", warning]);
    }
}

#[test]
fn a_time_outside_the_log_is_named() {
    let shell = Shell::new();
    until("entries have times", DEADLINE, || {
        shell.append("a");
        shell.prints(&["tail", "-1", "--json", "--time"]).contains("\"time\"")
    });
    shell.prints(&["names", "set", "reader", "now"]);
    for time in ["@1798701428500", "@1798701428500000000"] {
        let [_, said] = shell.run(0, &["names", "set", "reader", time]);
        assert_eq!(said.matches("future: @ takes seconds, not milliseconds").count(), 1, "{said}");
    }
    shell.run(0, &["archive", "~/archive"]);
    let [_, said] = shell.run(6, &["restore", "~/archive", "~/new", "--until", "2020-01-01Z"]);
    assert!(said.contains("older than 2020-01-01 00:00:00 UTC"), "{said}");
    let [_, said] = shell.run(0, &["restore", "~/archive", "~/new", "--until", "2999-01-01"]);
    assert!(said.contains("--until leaves nothing out"), "{said}");
}

#[test]
fn a_time_in_an_unknown_zone_gets_one_warning() {
    let shell = Shell::new();
    for (zone, time, warnings) in [
        ("CEST", "2020-01-01", 1),
        ("Europe/Berln", "yesterday", 1),
        ("CEST", "2020-01-01Z", 0),
        ("CEST", "1 hour ago", 0),
        ("CET-1CEST,M3.5.0,M10.5.0/3", "2020-01-01", 0),
        ("UTC", "2020-01-01", 0),
    ] {
        let read = ["read", "--since", time, "--until", time];
        let [_, said] = ends_with(0, shell.command(LOGLOG).env("TZ", zone).args(read), b"");
        assert_eq!(said.matches("knows no time zone").count(), warnings, "{zone} {time}: {said}");
    }
}

#[test]
fn paths_begin_at_home_and_lose_their_blanks() {
    let shell = Shell::new();
    shell.append("a");
    shell.run(0, &["backup", " ~/data", "~/copy\r"]);
    shell.run(0, &["archive", "~/archive"]);
    for archive in ["~/archive", &shell.home.path("archive")] {
        assert_eq!(shell.prints(&["read", "--endpoints", archive]), "a\n");
    }
    assert_eq!(shell.prints(&["read", &shell.home.path("copy")]), "a\n");
    assert!(files(shell.home.path("work"), "").is_empty());

    std::fs::write(shell.home.path("node.toml"), "data.dir = \"~/log\"").unwrap();
    let configured = || {
        let arguments = ["--config=~/node.toml", "--print-config"];
        ends_with(0, shell.command(LOGLOGD).args(arguments), b"")
    };
    assert!(configured()[0].contains(&format!("dir = \"{}\"", shell.home.path("log"))));
    shell.run(0, &["backup", "~/data", "./~/log"]);
    let [printed, said] = configured();
    assert!(printed.contains("dir = \"~/log\"") && said.contains("is taken literally"), "{said}");
    std::fs::write(shell.home.path("node.toml"), "listen.unix = \"~/log/socket\"").unwrap();
    assert!(configured()[0].contains("unix = \"~/log/socket\""));
}

#[test]
fn endpoints_and_variables_are_taken_as_env_files_have_them() {
    let shell = Shell::new();
    shell.append("a");
    let at = shell.node.address();
    for endpoints in [format!("{at} {at}"), format!("{at};{at}\r"), format!("{at}/")] {
        let mut command = shell.command(LOGLOG);
        command.env("LOGLOG_ENDPOINTS", endpoints).env("LOGLOG_TLS", "");
        let [printed, _] = ends_with(0, command.env("LOGLOG_TOKEN_FILE", "\r").arg("read"), b"");
        assert_eq!(printed, "a\n");
    }
}

#[test]
fn fields_that_are_not_appended_get_one_warning() {
    let shell = Shell::new();
    let append = |lines: &str| {
        let mut command = shell.command(LOGLOG);
        let [_, said] = ends_with(0, command.args(["append", "--json"]), lines.as_bytes());
        said
    };
    let said = append(&"{\"id\":7,\"payload\":\"a\"}\r\n\r\n".repeat(2));
    assert!(said.contains("[\"id\"] in line 1") && said.lines().count() == 1, "{said}");
    assert_eq!(append(&shell.prints(&["read", "--json", "--time"])), "");
    assert_eq!(shell.prints(&["read"]), "a\n".repeat(4));
}

#[test]
fn a_cursor_is_set_where_an_entry_begins() {
    let shell = Shell::new();
    let first = shell.append("a");
    let last = shell.append("b");
    let next = |name| shell.prints(&["tail", "--cursor", name]);
    for inside in [first + 1, last + 1, last + 32] {
        let [_, said] = shell.run(6, &["names", "set", "mailer", &inside.to_string()]);
        assert!(said.contains("it lies inside the one at"), "{said}");
    }
    let [_, said] = shell.run(0, &["names", "release", "mailer"]);
    assert!(said.contains("there is no name \"mailer\""), "{said}");
    let last = last.to_string();
    for (to, entries) in [("end", ""), ("start", "a\nb\n"), ("yesterday", "a\nb\n"), (&last, "b\n")]
    {
        shell.prints(&["names", "set", "mailer", to]);
        assert_eq!(next("mailer"), entries, "{to}");
    }
    shell.prints(&["names", "set", "mailer", shell.prints(&["end"]).trim()]);
    shell.prints(&["names", "release", "mailer"]);

    let from_end = ["tail", "--cursor", "new", "--from", "end"];
    assert_eq!(shell.prints(&from_end), "");
    shell.append("c");
    assert_eq!(shell.prints(&from_end), "c\n");
}

#[test]
fn the_advice_for_a_trimmed_cursor_works() {
    let shell = Shell::new();
    shell.trim();
    shell.run(0, &["names", "set", "mailer", "0"]);
    let mut advice = String::new();
    for how in [&[][..], &["-f"], &["--each", "true"]] {
        let [_, said] = shell.run(6, &[&["tail", "--cursor", "mailer"], how].concat());
        advice = said.split_once("without them: loglog ").expect(&said).1.replace('\'', "");
    }
    shell.prints(&advice.split_whitespace().collect::<Vec<_>>());
    assert_eq!(shell.prints(&["tail", "--cursor", "mailer"]), shell.prints(&["read"]));
}

#[test]
fn the_events_of_packs_are_printed() {
    let shell = Shell::new();
    let options = PackOptions::default().compression(Compression::Lz4).checksums();
    let mut pack = PackBuilder::with(options);
    pack.push(b"a").unwrap();
    pack.push(b"b").unwrap();
    let pack = pack.finish();
    block_on(shell.log.append(pack.clone())).unwrap();
    shell.append("plain");
    for command in [&["read"][..], &["read", "~/data"], &["tail"]] {
        assert_eq!(shell.prints(&[command, &["--events"]].concat()), "a\nb\nplain\n");
    }
    let json = shell.prints(&["read", "--events", "--json"]);
    assert!(json.contains(r#""event":1,"payload":"b"}"#), "{json}");
    block_on(shell.log.append(pack[..pack.len() - 1].to_vec())).unwrap();
    let [printed, said] = shell.run(7, &["read", "--events"]);
    assert!(printed == "a\nb\nplain\n" && said.contains("cannot be unpacked"), "{said}");
}
