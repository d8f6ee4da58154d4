//! What the tests in `archives::s3` share.

use std::process::Command;
use std::time::{Duration, Instant};

use loglog::{Offset, block_on};
use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::loop_fs::has;
use loglog_integration_tests::until;

use crate::kit::archives::{
    Background, DEADLINE, Scratch, append, cluster, command, ends_with, entries, raw, run, start,
};

/// SeaweedFS, with the bucket `logs`. It checks signatures.
pub(crate) struct Server {
    pub(crate) endpoint: String,
    _process: Background,
}

const KEYS: [(&str, &str); 2] =
    [("AWS_ACCESS_KEY_ID", "tester"), ("AWS_SECRET_ACCESS_KEY", "secret")];

impl Server {
    pub(crate) fn start(dir: &Scratch) -> Option<Self> {
        if !has("weed") || !has("curl") {
            println!("skipped: needs `curl` and SeaweedFS's `weed`");
            return None;
        }
        let port = reserve_port();
        let mut weed = Command::new("weed");
        weed.current_dir(dir.0.path()).envs(KEYS).args(["-logtostderr", "server", "-dir=."]);
        weed.args(["-ip=127.0.0.1", "-s3", "-s3.port.iceberg=0", "-master.raftHashicorp"]);
        weed.args(["-master.volumeSizeLimitMB=256", "-volume.max=50", "-volume.minFreeSpace=0"]);
        for part in ["master", "volume", "filer", "s3"] {
            let own = if part == "s3" { port } else { reserve_port() };
            weed.arg(format!("-{part}.port={own}"))
                .arg(format!("-{part}.port.grpc={}", reserve_port()));
        }
        let endpoint = format!("http://127.0.0.1:{port}");
        let server = Self { endpoint, _process: Background::start(&mut weed) };
        until("the server takes objects", DEADLINE, || {
            server.curl("", &["-X", "PUT"]);
            server
                .curl("/first", &["-X", "PUT", "-H", "content-type: text/plain", "-d", "x"])
                .is_some()
        });
        Some(server)
    }

    fn curl(&self, path: &str, arguments: &[&str]) -> Option<Vec<u8>> {
        let mut curl = Command::new("curl");
        curl.args(["-sf", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", "tester:secret"]);
        curl.args(["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]).args(arguments);
        let output = curl.arg(format!("{}/logs{path}", self.endpoint)).output().unwrap();
        output.status.success().then_some(output.stdout)
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = command(line);
        command.envs(KEYS).env("AWS_ENDPOINT", &self.endpoint).env("AWS_ALLOW_HTTP", "true");
        command
    }
}

/// Returns the age, at the loss, of the oldest acknowledged entry that the archive lacks.
/// `None` if there is no S3 server.
pub(crate) fn lose_all_nodes_and_restore() -> Option<Duration> {
    let dir = Scratch::new();
    let s3 = Server::start(&dir)?;
    let (mut cluster, log) = cluster("4 MiB");
    let archive = format!("archive s3://logs/orders --endpoints {}", cluster.clients().join(","));
    ends_with(5, s3.command(&archive).env("AWS_SECRET_ACCESS_KEY", "wrong"));
    ends_with(0, &mut s3.command(&archive));
    let archiver = || Background::start(&mut s3.command(&format!("{archive} --every 5s")));
    let mut archivers = [archiver(), archiver()];
    let (mut acknowledged, mut bytes) = (Vec::new(), Vec::new());
    let (began, mut kills) = (Instant::now(), 0);
    // In the last seconds the archivers live, and go by their own rhythm.
    while began.elapsed() < Duration::from_secs(22) || acknowledged.len() < 50 || start(&log) == 0 {
        assert!(began.elapsed() < DEADLINE, "no leader was killed, or nothing was trimmed");
        let end = append(&log, 0..100);
        acknowledged.push((Instant::now(), end));
        bytes.extend(raw(&log, Offset::new(bytes.len() as u64)..end));
        if began.elapsed() < Duration::from_secs(14) && rand::random_ratio(1, 5) {
            archivers[rand::random_range(0..2)] = archiver();
            kills += 1;
        }
        if acknowledged.len() == 50 {
            let leader = cluster.leader().0;
            cluster.kill(leader);
            cluster.restart(leader);
        }
        // The pace of the load.
        std::thread::sleep(Duration::from_millis(30));
    }
    let lost_at = Instant::now();
    drop((archivers, cluster));

    ends_with(0, &mut s3.command("archive check s3://logs/orders"));
    // After an early election this segment has only its noop.
    let first = "/orders/0000000000000000.seg";
    let length = s3.curl(first, &[]).expect("the first segment is archived as a whole").len();
    let range = s3.curl(first, &["-r", &format!("74-{}", length - 1)]).unwrap();
    assert!(range == bytes[10..length - 64], "a byte's position is its offset, after the header");
    println!("the first segment has {length} bytes");
    ends_with(0, &mut s3.command(&format!("restore s3://logs/orders {}", dir.path("restored"))));
    run!(0, "verify {}", dir.path("restored"));
    let (_node, restored) = dir.node("restored", &[]);
    let end = entries(&restored).pop().unwrap().end;
    assert!(raw(&restored, Offset::ZERO..end) == bytes[..end.get() as usize]);
    let first_lost = acknowledged.iter().find(|(_, acknowledged)| *acknowledged > end);
    let lost = first_lost.map(|(at, _)| lost_at - *at).unwrap_or_default();
    println!("{end} bytes restored, {kills} archivers killed, the last {lost:?} lost");
    block_on(restored.append("it goes on")).unwrap();
    Some(lost)
}
