//! The client of the example `database`: a PUT in HTTP/2, on one connection as with etcd.

use bytes::Bytes;
use h2::client::SendRequest;
use tokio::net::TcpStream;

use crate::Failure;

pub(crate) async fn connect(address: &str) -> Result<SendRequest<Bytes>, Failure> {
    let socket = TcpStream::connect(address).await?;
    socket.set_nodelay(true)?;
    let mut builder = h2::client::Builder::new();
    let (requests, connection) =
        builder.initial_connection_window_size(16 << 20).handshake(socket).await?;
    tokio::spawn(connection);
    Ok(requests)
}

#[derive(Clone)]
pub(crate) struct Web(SendRequest<Bytes>);

impl Web {
    pub(crate) async fn connect(address: &str) -> Result<Self, Failure> {
        connect(address).await.map(Self)
    }

    pub(crate) async fn put(&self, key: &str, value: String) -> Result<(), Failure> {
        let request = http::Request::put(format!("http://database/{key}")).body(())?;
        let (response, mut body) = self.0.clone().ready().await?.send_request(request, false)?;
        body.send_data(value.into(), true)?;
        match response.await?.status() {
            http::StatusCode::NO_CONTENT => Ok(()),
            status => Err(format!("the example answers {status}").into()),
        }
    }
}
