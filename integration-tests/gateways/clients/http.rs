//! HTTP requests, each on a connection of its own.

use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::time::timeout;

use crate::daemons::{self, KAFKA_PORT};
use crate::model::{Checked, Model, require};

const PATIENCE: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Default)]
pub(crate) struct Question {
    pub(crate) method: &'static str,
    pub(crate) path: String,
    pub(crate) headers: Vec<(&'static str, String)>,
    pub(crate) body: Bytes,
}

impl Question {
    pub(crate) fn new(method: &'static str, path: impl Into<String>) -> Self {
        Self { method, path: path.into(), ..Self::default() }
    }

    /// `None` if no answer comes.
    pub(crate) async fn ask(&self, id: u32, port: u16) -> Option<Response<Bytes>> {
        timeout(PATIENCE, self.exchange(daemons::address(id, port))).await.ok()?
    }

    async fn exchange(&self, address: String) -> Option<Response<Bytes>> {
        let socket = TokioIo::new(loglog_platform::connect(&address).await.ok()?);
        let (mut sender, connection) = hyper::client::conn::http1::handshake(socket).await.ok()?;
        let head = Request::builder().method(self.method).uri(&self.path).header("host", address);
        let head = self.headers.iter().fold(head, |head, (name, value)| head.header(*name, value));
        let request = head.body(Full::new(self.body.clone())).unwrap();
        let asking = async move {
            let (head, body) = sender.send_request(request).await.ok()?.into_parts();
            Some(Response::from_parts(head, body.collect().await.ok()?.to_bytes()))
        };
        tokio::join!(asking, connection).0
    }
}

pub(crate) fn text_of(answer: &Response<Bytes>) -> String {
    String::from_utf8_lossy(answer.body()).trim().to_owned()
}

/// What a gateway says of its health. It is "ready" if all is well.
pub(crate) async fn health(id: u32, port: u16) -> String {
    let answer = Question::new("GET", "/health/ready").ask(id, port).await;
    answer.map_or("no answer".to_owned(), |it| text_of(&it))
}

/// Asks all Kafka gateways for their state's checksum. Returns whether all have the same entry.
pub(crate) async fn compare_states(model: &Model) -> Checked<bool> {
    let question = Question::new("GET", "/state");
    let asking = (1..=daemons::COUNT).map(|id| question.ask(id, KAFKA_PORT));
    let mut offsets = Vec::new();
    for (id, answer) in (1..).zip(futures_util::future::join_all(asking).await) {
        let Some(answer) = answer.filter(|it| it.status() == 200) else { continue };
        let state: serde_json::Value = serde_json::from_slice(answer.body()).unwrap();
        let (offset, own) = (state["offset"].as_u64().unwrap(), state["digest"].to_string());
        if let Some((other, theirs)) = model.digests.borrow_mut().insert(offset, (id, own.clone()))
        {
            require!(own == theirs, "state: gateways {other} and {id} differ at offset {offset}");
            model.digests_compared.update(|it| it + 1);
        }
        offsets.push(offset);
    }
    Ok(offsets == [offsets.first().copied().unwrap_or(0); daemons::COUNT as usize])
}
