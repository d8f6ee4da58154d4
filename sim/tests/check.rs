//! What docs/simulation.md promises beside the mistakes that are found.

use std::collections::BTreeSet;
use std::error::Error;
use std::io::{self, Read, Write};
use std::time::{Duration, SystemTime};

use loglog_client::{ApplyError, Entry, Replica, ReplicaOptions, StateMachine};
use loglog_sim::{Check, Host, check};
use tokio::task::JoinSet;

type Failure = Box<dyn Error>;

/// All entries that there ever were.
#[derive(Debug, Default, PartialEq)]
struct Words(BTreeSet<String>);

impl StateMachine for Words {
    fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
        let word = String::from_utf8(entry.payload.to_vec())?;
        if word.starts_with("nonsense") {
            return Err("it makes no sense".into());
        }
        self.0.insert(word);
        Ok(())
    }

    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        self.0.iter().try_for_each(|word| writeln!(to, "{word}"))
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.0 = io::read_to_string(from)?.lines().map(str::to_owned).collect();
        Ok(())
    }
}

fn words() -> Check<Words> {
    check(Words::default)
}

fn assert_fails(check: Check<Words>, words: &str) {
    let report = check.try_run(0..1).expect_err("the seed fails");
    assert!(report.contains(words), "{report}");
}

/// Whatever a program draws or reads from its clock comes from the seed, and its tasks run where it
/// does.
#[test]
fn a_seed_gives_the_same_report_again() {
    async fn draw(host: Host) -> Result<(), Failure> {
        let mut tasks = JoinSet::new();
        for number in 0..3 {
            let (log, word) = (host.log.clone(), format!("{number} {}", rand::random::<u64>()));
            tasks.spawn(async move { log.append(word).await });
        }
        while let Some(sent) = tasks.join_next().await {
            sent??;
        }
        host.log.append(format!("{:?}", SystemTime::now())).await?;
        Ok(())
    }
    words().program(draw).run([7]);
    let [one, other] = [(), ()].map(|()| {
        let check = words().program(draw).invariant("few words", |words| words.0.len() < 100);
        check.try_run([7]).expect_err("there are more")
    });
    assert_eq!(one, other);
}

/// The first program keeps the only replica of its own, so it may trim what its snapshot has.
#[test]
fn a_program_may_keep_snapshots_and_trim_the_log() {
    async fn write(host: Host) -> Result<(), Failure> {
        let word = format!("{} {}", host.number, "long ".repeat(500));
        let end = host.log.append(word.clone()).await?.end;
        if host.number == 1 {
            let options = ReplicaOptions::default().snapshot(host.dir.join("words.snapshot"));
            let mut replica = Replica::open(host.log, Words::default(), options).await?;
            replica.catch_up_to(end).await?;
            assert!(replica.state().0.contains(&word));
            let at = replica.snapshot()?;
            replica.log().trim(at).await?;
        }
        Ok(())
    }
    words().program(write).run(0..20);
}

#[test]
fn what_a_program_may_not_do_is_reported() {
    async fn panic(host: Host) -> Result<(), Failure> {
        assert_eq!(host.log.end().await?.get(), 1, "the end is wrong");
        Ok(())
    }
    async fn wait(_: Host) -> Result<(), Failure> {
        tokio::time::sleep(Duration::from_secs(10_000)).await;
        Ok(())
    }
    async fn fail(_: Host) -> Result<(), Failure> {
        Err("no reason".into())
    }
    async fn talk_nonsense(host: Host) -> Result<(), Failure> {
        host.log.append("nonsense").await?;
        Ok(())
    }
    assert_fails(words().program(panic), "the end is wrong");
    assert_fails(words().program(wait), "program 3 runs without end");
    assert_fails(words().program(fail), "program 3 fails: no reason");
    assert_fails(words().program(talk_nonsense), "it makes no sense");
    assert_fails(words(), "appended no entry");
}
