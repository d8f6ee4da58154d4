//! Clients that others wrote: TypeScript, Python and curl.

use std::io;
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use crate::kit::gateway::others::javascript;
use crate::kit::gateway::{Gateway, JSON, Process, node, run};

#[test]
fn typescript_writes_what_python_and_curl_follow() {
    const FOLLOWER: &str = "import sys, durable_streams
with durable_streams.stream(sys.argv[1], offset='-1', live='long-poll') as response:
    for message in response.iter_json():
        print(message['n'], flush=True)
        if message['n'] == 3: break";
    let Some(mut writer) = javascript() else { return };
    let import = Command::new("python3").args(["-c", "import durable_streams"]).output();
    if !import.is_ok_and(|it| it.status.success()) {
        return println!("skipped: needs `pip install durable-streams`");
    }
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    assert_eq!(gateway.ask("PUT", "chat", JSON, r#"{"n":0}"#).status, 201);
    let url = format!("{}/v1/stream/chat", gateway.url);
    let events = format!("{url}?offset=-1&live=sse");
    let followers =
        [&["python3", "-c", FOLLOWER, &url][..], &["curl", "-sN", &events]].map(|words| {
            let mut process = Process(
                Command::new("timeout")
                    .arg("90")
                    .args(words)
                    .stdout(Stdio::piped())
                    .spawn()
                    .unwrap(),
            );
            let mut output = BufReader::new(process.0.stdout.take().unwrap());
            // It follows before the rest is written.
            output.fill_buf().unwrap();
            (process, output)
        });
    run(writer.args(["write.js", &url]));
    let [python, curl] = followers.map(|(_process, output)| io::read_to_string(output).unwrap());
    assert_eq!(python, "0\n1\n2\n3\n");
    let numbers: String = curl.split(r#"{"n":"#).skip(1).map(|rest| &rest[..1]).collect();
    assert!(numbers == "0123" && curl.contains(r#""streamClosed":true"#), "{curl}");
}
