//! When a leader seals a segment that is not full.

use loglog_proto::manage::NameChange;

use super::*;
use crate::log::control::Control;

/// A leader that seals after 100 s.
fn shell(level: u32) -> Shell {
    let mut meta = meta();
    meta.membership.level = level;
    let mut shell = Shell::recover(meta, LogStart::GENESIS.mark(), Vec::new());
    shell.consensus.local.settings.seal_interval = Some(Duration::from_secs(100));
    shell.settle();
    shell
}

/// A letter for each batch that is written in a turn so many seconds later.
fn after(shell: &mut Shell, seconds: u64) -> String {
    let before = shell.written.len();
    shell.now.steady_ms += seconds * 1000;
    shell.now.unix_ms += seconds * 1000;
    shell.settle();
    let letter = |batch: &NewBatch| match &batch.entries[0] {
        entry if entry.kind == Kind::Data => 'd',
        entry => match Control::decode(&entry.payload).unwrap() {
            Control::Seal => '|',
            Control::LateSeal(_) => '/',
            Control::Time(_) => 't',
            Control::Reading(_) => 'r',
            Control::UsersEnd(_) => 'u',
            Control::Names(_) => 'n',
            Control::Members { .. } => 'm',
            Control::Trim(_) => 'x',
        },
    };
    shell.written[before..].iter().map(letter).collect()
}

fn append(shell: &mut Shell, seconds: u64) -> String {
    shell.append(0, shell.written.len() as u64, None, 1);
    after(shell, seconds)
}

fn request(shell: &mut Shell, request: AdminRequest) -> String {
    shell.consensus.manage(0, request, false);
    after(shell, 0)
}

fn save() -> AdminRequest {
    AdminRequest::Name(NameChange::Cursor { name: "reader".to_owned(), offset: Offset::ZERO })
}

#[test]
fn s43_the_oldest_entry_decides_and_an_idle_log_is_sealed_once() {
    let shell = &mut shell(3);
    assert_eq!(after(shell, 1000), "");
    assert_eq!([append(shell, 0), append(shell, 99)], ["td", "td"]);
    assert_eq!([after(shell, 1), after(shell, 100_000)], ["|t", ""]);
    assert_eq!([request(shell, save()), after(shell, 100_000)], ["tn", ""]);
}

#[test]
fn nothing_is_sealed_before_the_upgrade() {
    let shell = &mut shell(2);
    assert_eq!([append(shell, 0), request(shell, save())], ["d", "n"]);
    assert_eq!([append(shell, 0), after(shell, 1000)], ["d", ""]);
    shell.consensus.manage(0, AdminRequest::Upgrade(3), true);
    assert_eq!(after(shell, 0), "", "a dry run");
    assert_eq!(request(shell, AdminRequest::Upgrade(3)), "|tm");
}

#[test]
fn s37_a_seal_waits_for_space() {
    let shell = &mut shell(3);
    append(shell, 0);
    shell.consensus.set_available(0);
    assert_eq!(after(shell, 1000), "");
    shell.consensus.set_available(1 << 40);
    assert_eq!(after(shell, 0), "|t");
}

#[test]
fn s36_the_mark_of_a_refused_append_follows_a_seal() {
    let shell = &mut shell(3);
    append(shell, 0);
    shell.append_expecting(1, 99, None, 1, Some(0));
    assert_eq!(after(shell, 70), "|t");
}

#[test]
fn s36_a_trim_always_follows_a_seal_and_a_cursor_at_a_limited_rate() {
    let shell = &mut shell(3);
    for _ in 0..32 {
        assert_eq!([append(shell, 0), request(shell, save())], ["d", "|tn"]);
    }
    assert_eq!([append(shell, 19), request(shell, save())], ["d", "n"]);
    assert_eq!([append(shell, 1), request(shell, save())], ["d", "|tn"]);
    append(shell, 0);
    let NewBatch { log_id, offset, .. } = shell.written[2];
    let to = LogStart { offset, index: log_id.index, previous_term: log_id.term };
    assert_eq!(
        request(shell, AdminRequest::Trim { asked: offset, to, passed: to.offset..to.offset }),
        "|tnx"
    );
}

#[test]
fn s43_from_level_4_on_a_late_seal_follows_a_cursor_that_got_no_seal() {
    let shell = &mut shell(3);
    for _ in 0..32 {
        assert_eq!([append(shell, 0), request(shell, save())][1], "|tn");
    }
    assert_eq!([append(shell, 0), request(shell, save())], ["d", "n"]);
    let clients_end = shell.written.last().unwrap().offset;
    assert_eq!(after(shell, 1000), "");
    assert_eq!(request(shell, AdminRequest::Upgrade(4)), "m/t");
    let seal = &shell.written[shell.written.len() - 2].entries[0];
    assert_eq!(Control::decode(&seal.payload), Ok(Control::LateSeal(clients_end)));
    assert_eq!([request(shell, save()), after(shell, 100_000)], ["n", ""]);
}

#[test]
fn clock_readings_follow_a_mark_that_is_ahead_from_level_6_on() {
    for (level, expected) in [(5, ["d", "d", "d", "|t"]), (6, ["rd", "d", "rd", "|tr"])] {
        let shell = &mut shell(level);
        shell.consensus.local.settings.seal_interval = None;
        shell.now.unix_ms = 1_800_009_000_000;
        assert_eq!(append(shell, 0), "td");
        shell.now.unix_ms -= 9_000_000;
        let [first, second, third] = [0, 59, 1].map(|seconds| append(shell, seconds));
        shell.consensus.local.settings.seal_interval = Some(Duration::from_secs(100));
        assert_eq!([first, second, third, after(shell, 100)], expected);
    }
}

#[test]
fn a_clock_that_was_reset_to_1970_gets_no_reading() {
    let shell = &mut shell(6);
    shell.consensus.local.settings.seal_interval = None;
    shell.now.unix_ms = 1_800_000_000_000;
    assert_eq!(append(shell, 0), "td");
    shell.now.unix_ms = 5000;
    assert_eq!([0, 120].map(|seconds| append(shell, seconds)), ["d", "d"]);
}
