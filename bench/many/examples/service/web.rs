//! The least of HTTP/1.1 for the example `database`: a PUT, on one connection for each caller.

use std::sync::{Arc, Mutex};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::Failure;

#[derive(Clone)]
pub(crate) struct Web {
    address: Arc<str>,
    idle: Arc<Mutex<Vec<TcpStream>>>,
}

impl Web {
    pub(crate) fn new(address: &str) -> Self {
        Self { address: address.into(), idle: Arc::default() }
    }

    pub(crate) async fn put(&self, key: &str, value: &str) -> Result<(), Failure> {
        let idle = self.idle.lock().expect("nobody panics").pop();
        let mut socket = match idle {
            Some(socket) => socket,
            None => TcpStream::connect(&*self.address).await?,
        };
        let length = value.len();
        let head = format!("PUT /{key} HTTP/1.1\r\nhost: a\r\ncontent-length: {length}\r\n\r\n");
        socket.write_all((head + value).as_bytes()).await?;
        let mut answer = [0; 512];
        let length = socket.read(&mut answer).await?;
        let answer = String::from_utf8_lossy(&answer[..length]);
        if !answer.starts_with("HTTP/1.1 204") || !answer.ends_with("\r\n\r\n") {
            return Err(format!("the example answers {answer:?}").into());
        }
        self.idle.lock().expect("nobody panics").push(socket);
        Ok(())
    }
}
