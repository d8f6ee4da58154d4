//! As much of S3 as an archive uses, on a simulated machine.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::http::request::Parts;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use loglog_platform::Listener;
use loglog_sim::{Machine, World};
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::task::spawn_local;
use tokio::time::sleep;

pub(crate) const URL: &str = "s3://bucket/log";
pub(crate) const RESTORED_URL: &str = "s3://bucket/restored";
const ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 9);
/// The environment of the daemons.
pub(crate) const VARIABLES: [(&str, &str); 5] = [
    ("AWS_ENDPOINT", "http://127.0.0.9:9000"),
    ("AWS_ALLOW_HTTP", "true"),
    ("AWS_REGION", "us-east-1"),
    ("AWS_ACCESS_KEY_ID", "simulated"),
    ("AWS_SECRET_ACCESS_KEY", "simulated"),
];
/// Real pages have 1,000 keys, which no run reaches.
const PAGE_KEYS: usize = 200;

type Answer = Response<Full<Bytes>>;
type Objects = BTreeMap<String, Bytes>;

/// Its objects outlive its server.
#[derive(Clone)]
pub(crate) struct Bucket {
    pub(crate) machine: Machine,
    pub(crate) objects: Rc<RefCell<Objects>>,
    pub(crate) mood: Rc<Cell<Mood>>,
    pub(crate) faults: Rc<RefCell<Faults>>,
    /// How many it has received.
    pub(crate) requests: Rc<Cell<u64>>,
    chance: Rc<RefCell<StdRng>>,
}

/// How it treats one request in four.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Mood {
    #[default]
    Well,
    /// It carries them out late, also if their sender has gone by then, or it answers late.
    Slow,
    /// It carries them out, and closes the connection.
    Mute,
}

/// What is wrong with its answers.
#[derive(Debug, Default)]
pub(crate) struct Faults {
    /// It strikes the keys with this prefix.
    pub(crate) outage: Option<(String, Outage)>,
    /// By key. The sound object stays behind its harm, which ends if the object is replaced.
    pub(crate) harms: BTreeMap<String, Harm>,
    /// The next upload to one of these keys is acknowledged, and stored with a wrong byte.
    pub(crate) spoils: Option<Range<String>>,
    /// What was uploaded to the bare mount point. Each such outage shows it again.
    misplaced: Objects,
}

#[derive(Debug)]
pub(crate) enum Outage {
    /// A proxy answers 404, without S3's code for a missing key.
    NotFound,
    Denied,
    /// [`Faults::misplaced`] stands in for the real objects, as on a bare mount point.
    Empty,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Harm {
    /// The byte at this position is wrong.
    Rotten(usize),
    /// It is listed, and cannot be read.
    Cold,
}

impl Faults {
    fn answer(&mut self, objects: &mut Objects, head: &Parts, mut body: Bytes) -> Answer {
        let key = key_of(head);
        let place = parameter(head, "prefix").unwrap_or_else(|| key.to_owned());
        match self.outage.as_ref().filter(|(prefix, _)| place.starts_with(prefix)) {
            Some((_, Outage::NotFound)) => return respond(404, "404 page not found"),
            Some((_, Outage::Denied)) => return refuse(403, "AccessDenied"),
            Some((_, Outage::Empty)) => return answer(&mut self.misplaced, head, body),
            None => {}
        }
        match (head.method.as_str(), self.harms.get(key), objects.get(key)) {
            ("GET", Some(Harm::Cold), Some(_)) => return refuse(403, "InvalidObjectState"),
            ("GET", Some(Harm::Rotten(at)), Some(sound)) => {
                return answer(
                    &mut [(key.to_owned(), with_wrong_byte(sound, *at))].into(),
                    head,
                    body,
                );
            }
            ("PUT", ..)
                if !body.is_empty() && self.spoils.take_if(|it| it.contains(&place)).is_some() =>
            {
                body = with_wrong_byte(&body, body.len() / 2);
            }
            _ => {}
        }
        let answer = answer(objects, head, body);
        if answer.status().is_success() && !head.method.is_safe() {
            self.harms.remove(key);
        }
        answer
    }
}

pub(crate) fn with_wrong_byte(sound: &[u8], at: usize) -> Bytes {
    let mut rotten = sound.to_vec();
    rotten[at] ^= 1;
    rotten.into()
}

impl Bucket {
    pub(crate) fn new(world: &World) -> Self {
        let (machine, chance) = (world.machine(ADDRESS.into()), world.chance("bucket"));
        Self {
            machine,
            objects: Rc::default(),
            mood: Rc::default(),
            faults: Rc::default(),
            requests: Rc::default(),
            chance: Rc::new(chance.into()),
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.objects.borrow().values().map(Bytes::len).sum()
    }

    pub(crate) fn start(&self) {
        let bucket = self.clone();
        drop(self.machine.run(async move {
            let listener = Listener::bind(SocketAddr::new(ADDRESS.into(), 9000), 128).unwrap();
            let acceptor = listener.accept().unwrap();
            while let Ok(socket) = acceptor.next().await {
                let bucket = bucket.clone();
                spawn_local(async move {
                    let service = service_fn(|request| bucket.serve(request));
                    http1::Builder::new().serve_connection(TokioIo::new(socket), service).await
                });
            }
        }));
    }

    async fn serve(&self, request: Request<Incoming>) -> io::Result<Answer> {
        self.requests.update(|it| it + 1);
        let (head, body) = request.into_parts();
        let body = body.collect().await.map_err(io::Error::other)?.to_bytes();
        let (objects, faults) = (Rc::clone(&self.objects), Rc::clone(&self.faults));
        let carry_out = move || faults.borrow_mut().answer(&mut objects.borrow_mut(), &head, body);
        let draw = |end: u64| self.chance.borrow_mut().random_range(0..end);
        match self.mood.get() {
            Mood::Slow if draw(4) == 0 => {
                let [before, after] = [draw(3000), draw(500)].map(Duration::from_millis);
                let answer = spawn_local(sleep(before).map(|()| carry_out())).await?;
                sleep(after).await;
                Ok(answer)
            }
            Mood::Mute if draw(4) == 0 => {
                carry_out();
                Err(io::ErrorKind::ConnectionReset.into())
            }
            _ => Ok(carry_out()),
        }
    }
}

fn key_of(head: &Parts) -> &str {
    head.uri.path().strip_prefix("/bucket/").unwrap_or_default()
}

fn parameter(head: &Parts, name: &str) -> Option<String> {
    let found =
        head.uri.query()?.split('&').find_map(|it| it.strip_prefix(name)?.strip_prefix('='));
    found.map(|it| it.replace("%2F", "/"))
}

fn answer(objects: &mut Objects, head: &Parts, body: Bytes) -> Answer {
    let key = key_of(head);
    let header = |name| head.headers.get(name).map(|it| it.to_str().unwrap());
    match (head.method.as_str(), objects.get(key)) {
        ("GET", _) if key.is_empty() => respond(200, list(objects, head)),
        ("PUT", Some(_)) if header("if-none-match").is_some() => refuse(412, "PreconditionFailed"),
        ("PUT", _) => {
            objects.insert(key.to_owned(), body);
            respond(200, "")
        }
        ("DELETE", _) => {
            objects.remove(key);
            respond(204, "")
        }
        ("POST", _) => {
            let asked = String::from_utf8_lossy(&body);
            let key = asked.split_once("<Key>").and_then(|it| it.1.split_once('<')).unwrap().0;
            objects.remove(key);
            respond(
                200,
                format!("<DeleteResult><Deleted><Key>{key}</Key></Deleted></DeleteResult>"),
            )
        }
        (_, None) => refuse(404, "NoSuchKey"),
        (_, Some(object)) => match header("range") {
            Some(range) => part(object, range),
            None => respond(200, object.clone()),
        },
    }
}

fn respond(status: u16, body: impl Into<Bytes>) -> Answer {
    let body = body.into();
    let head = Response::builder().status(status).header("etag", "\"0\"");
    head.header("content-length", body.len()).body(Full::new(body)).unwrap()
}

/// An error with S3's own `code`. As in S3, the answer to HEAD loses its body.
fn refuse(status: u16, code: &str) -> Answer {
    let declaration = r#"<?xml version="1.0" encoding="UTF-8"?>"#;
    respond(status, format!("{declaration}\n<Error><Code>{code}</Code></Error>"))
}

fn part(object: &Bytes, range: &str) -> Answer {
    let (first, last) = range.strip_prefix("bytes=").unwrap().split_once('-').unwrap();
    let (first, last): (usize, usize) = (first.parse().unwrap(), last.parse().unwrap());
    if first >= object.len() {
        return refuse(416, "InvalidRange");
    }
    let last = last.min(object.len() - 1);
    let mut answer = respond(206, object.slice(first..=last));
    let told = format!("bytes {first}-{last}/{}", object.len());
    answer.headers_mut().insert("content-range", told.parse().unwrap());
    answer
}

fn list(objects: &Objects, head: &Parts) -> String {
    let value = |name| parameter(head, name);
    let after = value("continuation-token").or_else(|| value("start-after")).unwrap_or_default();
    let prefix = value("prefix").unwrap_or_default();
    let keys = objects.iter().filter(|(key, _)| key.starts_with(&prefix) && **key > after);
    let mut page = "<ListBucketResult>".to_owned();
    for (count, (key, object)) in (1..=PAGE_KEYS).zip(keys) {
        let (size, time) = (object.len(), "<LastModified>2026-01-01T00:00:00Z</LastModified>");
        write!(page, "<Contents><Key>{key}</Key><Size>{size}</Size>{time}</Contents>").unwrap();
        if count == PAGE_KEYS {
            write!(page, "<NextContinuationToken>{key}</NextContinuationToken>").unwrap();
        }
    }
    page + "</ListBucketResult>"
}
