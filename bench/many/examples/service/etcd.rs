//! The least of etcd's gRPC API: a put and a linearizable read of one key, on one connection.

use bytes::{BufMut as _, Bytes};
use h2::client::SendRequest;

use crate::{Failure, web};

#[derive(Clone)]
pub(crate) struct Etcd(SendRequest<Bytes>);

impl Etcd {
    pub(crate) async fn connect(address: &str) -> Result<Self, Failure> {
        web::connect(address).await.map(Self)
    }

    pub(crate) async fn put(&self, key: &str, value: &str) -> Result<(), Failure> {
        self.call("Put", &[key, value]).await.map(drop)
    }

    /// The whole answer, which has the value if the key exists.
    pub(crate) async fn get(&self, key: &str) -> Result<Vec<u8>, Failure> {
        self.call("Range", &[key]).await
    }

    /// Sends a message whose fields from 1 on are these texts, each below 128 bytes.
    async fn call(&self, method: &str, fields: &[&str]) -> Result<Vec<u8>, Failure> {
        let mut message = vec![0];
        message.put_u32(u32::try_from(fields.iter().map(|it| 2 + it.len()).sum::<usize>())?);
        for (number, text) in (1..).zip(fields) {
            message.extend([number << 3 | 2, i8::try_from(text.len())?.cast_unsigned()]);
            message.extend(text.bytes());
        }
        let request = http::Request::post(format!("http://etcd/etcdserverpb.KV/{method}"));
        let request = request.header("content-type", "application/grpc").header("te", "trailers");
        let (response, mut body) =
            self.0.clone().ready().await?.send_request(request.body(())?, false)?;
        body.send_data(message.into(), true)?;
        let ((head, mut body), mut answer) = (response.await?.into_parts(), Vec::new());
        while let Some(data) = body.data().await.transpose()? {
            body.flow_control().release_capacity(data.len())?;
            answer.extend(data);
        }
        let trailers = body.trailers().await?.unwrap_or(head.headers);
        let is_ok = trailers.get("grpc-status").is_some_and(|status| status == "0");
        is_ok.then_some(answer).ok_or_else(|| format!("etcd answers {trailers:?}").into())
    }
}
