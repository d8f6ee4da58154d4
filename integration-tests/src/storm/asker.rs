//! Sends one request to one simulated node, without the client library.

use std::io;
use std::time::Duration;

use futures_util::{SinkExt as _, StreamExt as _};
use loglog_proto::RequestId;
use loglog_proto::codec::Codec;
use loglog_proto::limits::FRAME_BYTES_MAX;
use loglog_proto::request::{Request, RequestBody};
use loglog_proto::response::{Response, ResponseBody};
use loglog_sim::cluster::endpoints;
use tokio::time::timeout;
use tokio_util::codec::Framed;

/// Limits one exchange. A healthy simulated node answers within milliseconds.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// Sends `question` to node `id` over a new connection, and returns the answer.
///
/// # Errors
/// The connection fails, or the node does not answer within a second, or it breaks the protocol.
pub async fn ask(id: u32, question: RequestBody) -> io::Result<ResponseBody> {
    timeout(ANSWER_TIMEOUT, exchange(id, question)).await?
}

async fn exchange(id: u32, question: RequestBody) -> io::Result<ResponseBody> {
    let socket = loglog_platform::connect(&endpoints([id])).await?;
    let mut socket = Framed::new(socket, Codec::<Response>::new(FRAME_BYTES_MAX));
    let hello = RequestBody::hello(None);
    socket.feed(&Request { id: RequestId::new(1), body: hello }).await?;
    socket.send(&Request { id: RequestId::new(2), body: question }).await?;
    while let Some(response) = socket.next().await {
        let response = response?;
        if response.id == RequestId::new(2) {
            return Ok(response.body);
        }
    }
    Err(io::ErrorKind::UnexpectedEof.into())
}
