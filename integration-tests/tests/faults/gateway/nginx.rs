//! A gateway behind a real nginx.

use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::{fs, io};

use loglog_integration_tests::daemon::signal;
use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::until;

use crate::kit::gateway::{DEADLINE, Gateway, Http, Process, TEXT, node, secured};

const READERS: usize = 60;
/// What the `http` block of Debian's nginx.conf sets for a proxy's responses.
const DEBIAN: &str = "sendfile on; tcp_nopush on; gzip on;";

/// One process with these directives in its server, and its address. `None` if there is no nginx.
fn nginx(dir: &Path, directives: &str) -> Option<(Process, String)> {
    let address = format!("127.0.0.1:{}", reserve_port());
    let folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
    let folders = folders.map(|name| format!("{name}_temp_path {name};")).concat();
    let config = format!(
        "daemon off; master_process off; pid nginx.pid; events {{ worker_connections 768; }}
        http {{ {DEBIAN} access_log off; {folders} server {{ listen {address}; {directives} }} }}"
    );
    fs::write(dir.join("nginx.conf"), config).unwrap();
    let mut nginx = Command::new("nginx");
    match nginx.args(["-e", "nginx.log", "-c", "nginx.conf", "-p"]).arg(dir).spawn() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            println!("skipped: needs nginx");
            None
        }
        started => {
            let process = Process(started.unwrap());
            until("nginx listens", DEADLINE, || TcpStream::connect(&address).is_ok());
            Some((process, address))
        }
    }
}

/// Lets all readers catch up, and calls `disturb` when half of them have begun. Each must get all
/// of `text`, or an error. Returns how many have all.
fn catch_up(dir: &Path, proxy: &str, text: &str, disturb: impl FnOnce()) -> usize {
    let folder = tempfile::tempdir_in(dir).unwrap();
    let mut curl = Command::new("curl");
    curl.current_dir(folder.path()).args(["--noproxy", "*", "--fail", "--silent", "-m", "300"]);
    curl.args([
        "--parallel",
        "--parallel-immediate",
        "--parallel-max",
        "100",
        "--no-progress-meter",
    ]);
    curl.args(["-o", "#1", "-w", "%{exitcode} %{http_code} %{filename_effective}\n"]);
    curl.arg(format!("http://{proxy}/v1/stream/text?offset=-1&reader=[1-{READERS}]"));
    let mut curl = Process(curl.stdout(Stdio::piped()).spawn().unwrap());
    until("the readers have begun", DEADLINE, || {
        fs::read_dir(folder.path()).unwrap().count() >= READERS / 2
    });
    disturb();
    let report = io::read_to_string(curl.0.stdout.take().unwrap()).unwrap();
    assert_eq!(report.lines().count(), READERS, "{report}");
    let whole: Vec<_> = report.lines().filter_map(|line| line.strip_prefix("0 200 ")).collect();
    for file in &whole {
        let read = fs::read(folder.path().join(file)).unwrap();
        assert!(read == text.as_bytes(), "{} of {} bytes, and no error", read.len(), text.len());
    }
    assert_eq!(report.lines().filter(|line| line.starts_with("0 ")).count(), whole.len());
    println!("{} readers have all, {} an error", whole.len(), READERS - whole.len());
    whole.len()
}

#[test]
fn behind_a_default_nginx_each_reader_has_all_bytes_or_an_error() {
    let dir = tempfile::tempdir().unwrap();
    let (dir, address) = (dir.path(), format!("127.0.0.1:{}", reserve_port()));
    let directives = format!("location / {{ proxy_pass http://{address}; }}");
    let Some((_nginx, proxy)) = nginx(dir, &directives) else { return };
    let node = node(dir);
    let start = || Gateway::start(dir, node.address(), &format!("--listen {address}")).unwrap();
    let text: String = (0..40_000).map(|line| format!("{line:099}\n")).collect();
    let mut gateway = start();
    assert_eq!(gateway.ask("PUT", "text", TEXT, &text).status, 201);
    for name in ["TERM", "KILL"] {
        catch_up(dir, &proxy, &text, || {
            signal(gateway.process.0.id(), name);
            gateway.process.0.wait().unwrap();
            gateway = start();
        });
    }
    assert_eq!(catch_up(dir, &proxy, &text, || {}), READERS);
    catch_up(dir, &proxy, &text, || assert_eq!(gateway.ask("DELETE", "text", "", "").status, 204));
}

#[test]
fn the_manuals_nginx_passes_pages_long_bodies_and_events() {
    for manual in crate::kit::manual::editions("docs/operations/gateways.md") {
        pass_pages_long_bodies_and_events(&manual);
    }
}

fn pass_pages_long_bodies_and_events(manual: &str) {
    let dir = tempfile::tempdir().unwrap();
    let (dir, node) = (dir.path(), node(dir.path()));
    let gateway = Gateway::start(dir, node.address(), "--open").unwrap();
    let (directives, _) = manual.split_once("```nginx").unwrap().1.split_once("```").unwrap();
    let directives = directives.replace("127.0.0.1:4437", gateway.address());
    let Some((_nginx, proxy)) = nginx(dir, &directives) else { return };
    let connect = || Http::connect(&proxy).unwrap();

    let (page, long) = (format!("{TEXT}origin: https://localhost\r\n"), "x".repeat(2 << 20));
    let made = connect().ask("PUT", "a%2Fb", &page, &long).unwrap();
    assert_eq!((made.status, made.header("location")), (201, Some("./a%2Fb")));
    assert!(connect().ask("GET", "a/b", "", "").unwrap().body == long);
    let mut events = connect();
    events.send(&Http::request("GET", "a/b?offset=now&live=sse", "", "")).unwrap();
    assert_eq!(events.head().unwrap().status, 200);
    assert_eq!(connect().ask("POST", "a/b", &page, "news").unwrap().status, 204);
    until("the event arrives", DEADLINE, || events.line().unwrap() == "data:news\n");
}

#[test]
fn an_nginx_that_offers_only_tls_1_2_reaches_a_gateway_with_tls() {
    let dir = tempfile::tempdir().unwrap();
    let (dir, node) = (dir.path(), node(dir.path()));
    let gateway = secured(dir, &node, "");
    // That is the default before nginx 1.23.4.
    let directives =
        format!("location / {{ proxy_pass {}; proxy_ssl_protocols TLSv1.2; }}", gateway.url);
    let Some((_nginx, proxy)) = nginx(dir, &directives) else { return };
    let status = |path| Http::connect(&proxy).unwrap().get(path, "").unwrap().status;
    assert_eq!(["/health/live", "/streams"].map(status), [200, 401]);
}
