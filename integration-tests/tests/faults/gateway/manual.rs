//! The examples of docs/streams.md print what the page shows: with curl, in Node and in a browser.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::process::Command;

use loglog_integration_tests::browser::Browser;
use loglog_integration_tests::until;

use crate::kit::gateway::others::javascript;
use crate::kit::gateway::{DEADLINE, Gateway, node};
use crate::kit::manual::{blocks, editions, is_shown, run_console};

#[test]
fn the_examples_of_the_streams_page_print_what_it_shows() {
    if Command::new("curl").arg("--version").output().is_err() {
        return println!("skipped: needs curl");
    }
    for page in editions("docs/streams.md") {
        run_examples(&page);
    }
}

fn run_examples(page: &str) {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "--allow-origin *").unwrap();
    let page = page.replace("127.0.0.1:4437", gateway.address());
    run_console(&page, dir.path(), node.address());

    let blocks = blocks(&page);
    assert!(["js", "html"].iter().all(|kind| blocks.iter().any(|block| block.0 == *kind)));
    for (at, &(language, code)) in blocks.iter().enumerate() {
        let shown = || match blocks.get(at + 1) {
            Some(&("text", shown)) => shown,
            _ => panic!("no output is shown for:\n{code}"),
        };
        match language {
            "js" => run_in_node(code, shown()),
            "html" => open_in_browser(code, shown()),
            _ => {}
        }
    }
}

fn run_in_node(code: &str, shown: &str) {
    let Some(mut node) = javascript() else { return };
    let deadline = format!("setTimeout(() => process.exit(1), {}).unref();", DEADLINE.as_millis());
    let output =
        node.args(["--input-type=module", "--eval"]).arg(deadline + code).output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && is_shown(shown, &printed), "{code}\n{output:?}");
}

fn open_in_browser(html: &str, shown: &str) {
    let browser = match Browser::start() {
        Ok(browser) => browser,
        Err(lack) => return println!("skipped: {lack}"),
    };
    browser.open(&serve(html));
    let mut last = serde_json::Value::Null;
    until("the browser shows what the manual does", DEADLINE, || {
        let text = browser.run("return document.body.innerText");
        if text != last {
            println!("the browser shows {text}, and reports {:?}", browser.complaints());
            last = text;
        }
        is_shown(shown, last.as_str().unwrap())
    });
}

/// Serves one page from another origin than the gateway's, and returns its URL.
pub(super) fn serve(html: &str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    let response = format!("HTTP/1.0 200 OK\r\ncontent-type: text/html\r\n\r\n{html}");
    std::thread::spawn(move || {
        for mut socket in listener.incoming().map_while(Result::ok) {
            let response = response.clone();
            // Browsers open spare connections, on which they send nothing.
            std::thread::spawn(move || {
                if BufReader::new(&socket).lines().map_while(Result::ok).any(|it| it.is_empty()) {
                    let _ = socket.write_all(response.as_bytes());
                }
            });
        }
    });
    url
}
