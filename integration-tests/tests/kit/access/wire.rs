//! What the tests in `access::wire` share.

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::BytesMut;
use loglog_platform::tls::{ClientAuth, CredentialsDir};
use loglog_proto::RequestId;
use loglog_proto::response::{Response, ResponseBody};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::runtime::{Builder, Runtime};

/// A TLS server with any certificate, which answers each hello with the same bytes.
pub(crate) struct Impostor {
    pub(crate) address: String,
    pub(crate) heard: Arc<Mutex<Heard>>,
    pub(crate) _runtime: Runtime,
}

#[derive(Default)]
pub(crate) struct Heard {
    /// Handshakes that have ended, well or not.
    pub(crate) handshakes: usize,
    /// Decrypted bytes.
    pub(crate) bytes: usize,
}

impl Impostor {
    pub(crate) fn start(dir: &Path, protocol: &'static [u8], answer: Option<ResponseBody>) -> Self {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let credentials = CredentialsDir::open(dir).unwrap().current();
        let mut bytes = BytesMut::new();
        if let Some(body) = answer {
            Response { id: RequestId::new(1), body }.encode(&mut bytes);
        }
        let heard: Arc<Mutex<Heard>> = Arc::default();
        let shared = Arc::clone(&heard);
        let serve = async move |tcp: tokio::net::TcpStream| -> std::io::Result<()> {
            let socket = credentials.accept(tcp.into(), protocol, ClientAuth::Optional).await;
            shared.lock().unwrap().handshakes += 1;
            let mut socket = socket?;
            socket.write_all(&bytes).await?;
            while let count @ 1.. = socket.read(&mut [0; 4096]).await? {
                shared.lock().unwrap().bytes += count;
            }
            Ok(())
        };
        runtime.spawn(async move {
            while let Ok((tcp, _)) = listener.accept().await {
                let serve = serve.clone();
                tokio::spawn(async move { serve(tcp).await });
            }
        });
        Self { address, heard, _runtime: runtime }
    }

    pub(crate) fn heard(&self) -> MutexGuard<'_, Heard> {
        self.heard.lock().unwrap()
    }
}
