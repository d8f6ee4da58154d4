//! The state machine with which docs/replicas.md begins, and which its readers will copy.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use loglog::{ApplyError, Entry, StateMachine};

// As in the manual:
#[derive(Debug, Default, PartialEq)]
struct Votes(BTreeMap<String, u64>);

impl StateMachine for Votes {
    fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
        // Skip entries that are not votes. An error would stop every replica at this entry.
        let text = std::str::from_utf8(&entry.payload).unwrap_or_default();
        if let Some(name) = text.strip_prefix("vote ") {
            *self.0.entry(name.to_owned()).or_default() += 1;
        }
        Ok(())
    }

    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        // A name may contain any character, so the format must escape it. JSON does.
        Ok(serde_json::to_writer(to, &self.0)?)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.0 = serde_json::from_reader(from)?;
        Ok(())
    }
}

#[test]
fn it_is_the_manuals() {
    let own = include_str!("votes.rs").split_once("manual:\n").unwrap().1;
    let own = own.split_once("\n#[test]").unwrap().0;
    let page = std::fs::read_to_string(crate::kit::root().join("docs/replicas.md")).unwrap();
    assert!(own.contains("fn restore") && page.contains(own));
}

#[test]
fn its_snapshots_hold_any_name() {
    async fn odd_names(host: loglog_sim::Host) -> Result<(), Box<dyn std::error::Error>> {
        for name in [&b"a\n7 b"[..], b"c\r", b"\n", b"", b"\"\\\0", b"\xff"] {
            host.log.append([&b"vote "[..], name].concat()).await?;
        }
        Ok(())
    }
    loglog_sim::check(Votes::default).program(odd_names).run(0..1);
}
