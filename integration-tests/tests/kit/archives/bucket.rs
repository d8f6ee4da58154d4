//! A small S3 on loopback, with the bucket `b`, that refuses what a test tells it to.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Read, Write};
use std::net::TcpListener;
use std::process::Command;
use std::sync::{Arc, Mutex, MutexGuard};

use rustls::{ServerConfig, ServerConnection, StreamOwned};

use crate::kit::archives::command;

/// Keys in one answer to a listing.
const PAGE: usize = 3;

#[derive(Clone, Debug)]
pub(crate) struct Request {
    /// That of HTTP, or `LIST`.
    pub(crate) method: String,
    pub(crate) key: String,
    /// The first line and the headers, in lower case.
    pub(crate) head: String,
}

/// The status and the code with which to refuse a request. Without a code, a proxy answers.
type Rule = Box<dyn FnMut(&Request) -> Option<(u16, &'static str)> + Send>;

#[derive(Default)]
pub(crate) struct State {
    pub(crate) objects: BTreeMap<String, Vec<u8>>,
    /// Keys in cold storage. An object that is written again is not.
    pub(crate) cold: Vec<String>,
    pub(crate) requests: Vec<Request>,
    /// All keys that listings have named.
    pub(crate) listed: Vec<String>,
    rule: Option<Rule>,
}

pub(crate) struct Bucket {
    pub(crate) endpoint: String,
    state: Arc<Mutex<State>>,
}

impl Bucket {
    pub(crate) fn start() -> Self {
        Self::with_tls(None)
    }

    pub(crate) fn with_tls(tls: Option<Arc<ServerConfig>>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let scheme = if tls.is_some() { "https" } else { "http" };
        let endpoint = format!("{scheme}://{}", listener.local_addr().unwrap());
        let state = Arc::<Mutex<State>>::default();
        let shared = Arc::clone(&state);
        std::thread::spawn(move || {
            for socket in listener.incoming().flatten() {
                let (state, tls) = (Arc::clone(&shared), tls.clone());
                std::thread::spawn(move || {
                    match tls.map(|it| ServerConnection::new(it).unwrap()) {
                        Some(tls) => serve(StreamOwned::new(tls, socket), &state),
                        None => serve(socket, &state),
                    }
                });
            }
        });
        Self { endpoint, state }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub(crate) fn refuse(
        &self,
        rule: impl FnMut(&Request) -> Option<(u16, &'static str)> + Send + 'static,
    ) {
        self.state().rule = Some(Box::new(rule));
    }

    pub(crate) fn keys(&self, ending: &str) -> Vec<String> {
        self.state().objects.keys().filter(|key| key.ends_with(ending)).cloned().collect()
    }

    /// `loglog` with made-up credentials. Without any it would ask a cloud's metadata address.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = command(line);
        command.env_clear().envs(self.variables());
        command
    }

    /// The environment of a program that uses this bucket.
    pub(crate) fn variables(&self) -> [(&'static str, String); 4] {
        [
            ("AWS_ENDPOINT", self.endpoint.clone()),
            ("AWS_ALLOW_HTTP", "true".to_owned()),
            ("AWS_ACCESS_KEY_ID", "tester".to_owned()),
            ("AWS_SECRET_ACCESS_KEY", "secret".to_owned()),
        ]
    }
}

fn serve(socket: impl Read + Write, state: &Mutex<State>) -> io::Result<()> {
    let mut socket = BufReader::new(socket);
    loop {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if socket.read_line(&mut head)? == 0 {
                return Ok(());
            }
        }
        let method = head.split(' ').next().unwrap().to_owned();
        let head = head.to_lowercase().replace("%2f", "/");
        let length = between(&head, "\ncontent-length: ", "\r").map_or(0, |it| it.parse().unwrap());
        let mut body = vec![0; length];
        socket.read_exact(&mut body)?;
        let key = between(&head, " /b/", " ?").unwrap_or_default().to_owned();
        let method = if head.contains("list-type=2") { "LIST".to_owned() } else { method };
        let request = Request { method, key, head };
        let (status, headers, body) = state.lock().unwrap().answer(&request, body);
        let head = format!(
            "HTTP/1.1 {status} Status\r\n{headers}etag: \"e\"\r\ncontent-length: {}\r\n\r\n",
            body.len()
        );
        let body = if request.method == "HEAD" { &[][..] } else { &body };
        socket.get_mut().write_all(&[head.as_bytes(), body].concat())?;
    }
}

/// The text after `start`, up to one of the characters in `ends`.
fn between<'a>(text: &'a str, start: &str, ends: &str) -> Option<&'a str> {
    text.split_once(start)?.1.split(|it| ends.contains(it)).next()
}

impl State {
    fn answer(&mut self, request: &Request, body: Vec<u8>) -> (u16, String, Vec<u8>) {
        self.requests.push(request.clone());
        let Request { method, key, head } = request;
        let plain = |status, text: String| (status, String::new(), text.into_bytes());
        let refusal = |(status, code)| match code {
            "" => plain(status, "page not found\n".to_owned()),
            _ => plain(status, format!("<Error><Code>{code}</Code></Error>")),
        };
        if let Some(refused) = self.rule.as_mut().and_then(|rule| rule(request)) {
            return refusal(refused);
        }
        match (&**method, self.objects.get(key)) {
            ("LIST", _) => plain(200, self.list(head)),
            ("DELETE", _) => {
                self.objects.remove(key);
                plain(204, String::new())
            }
            ("POST", _) => {
                let key = between(str::from_utf8(&body).unwrap(), "<Key>", "<").unwrap();
                self.objects.remove(key);
                let deleted = format!("<Deleted><Key>{key}</Key></Deleted>");
                plain(200, format!("<DeleteResult>{deleted}</DeleteResult>"))
            }
            ("PUT", Some(_)) if head.contains("\nif-none-match:") => refusal((412, "Exists")),
            ("PUT", _) => {
                self.cold.retain(|cold| cold != key);
                self.objects.insert(key.clone(), body);
                plain(200, String::new())
            }
            (_, None) => refusal((404, "NoSuchKey")),
            ("GET", _) if self.cold.contains(key) => refusal((403, "InvalidObjectState")),
            (_, Some(bytes)) => match between(head, "\nrange: bytes=", "\r") {
                None => (200, String::new(), bytes.clone()),
                Some(range) => {
                    let (first, last) = range.split_once('-').unwrap();
                    let [first, last] = [first, last].map(|it| it.parse::<usize>().unwrap());
                    let header = format!("content-range: bytes {first}-{last}/{}\r\n", bytes.len());
                    (206, header, bytes[first..=last].to_vec())
                }
            },
        }
    }

    fn list(&mut self, head: &str) -> String {
        let parameter = |name| between(head, name, "& ");
        let prefix = parameter("prefix=").unwrap_or_default();
        let after = parameter("continuation-token=").or(parameter("start-after="));
        let is_wanted = |key: &str| key.starts_with(prefix) && Some(key) > after;
        let page: Vec<_> = self.objects.iter().filter(|it| is_wanted(it.0)).take(PAGE).collect();
        let mut rows = String::new();
        for (key, bytes) in &page {
            self.listed.push((*key).clone());
            rows += &format!(
                "<Contents><Key>{key}</Key><Size>{}</Size>\
                 <LastModified>2024-01-01T00:00:00Z</LastModified></Contents>",
                bytes.len()
            );
        }
        if let Some((last, _)) = page.get(PAGE - 1) {
            rows += &format!("<NextContinuationToken>{last}</NextContinuationToken>");
        }
        format!("<ListBucketResult>{rows}</ListBucketResult>")
    }
}
