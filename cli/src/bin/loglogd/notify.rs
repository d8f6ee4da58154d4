//! Tells the service manager how the node is, as systemd's `Type=notify` expects: `sd_notify(3)`.

use std::convert::Infallible;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;
use std::{env, io, mem};

use loglog_actors::Health;
use tokio::sync::watch;

pub(crate) const STOPPING: &str = "STOPPING=1";

/// Tells each change of the node's health, and twice in each period of the manager's watchdog.
/// The node counts as started once it is ready.
pub(crate) async fn tell(mut health: watch::Receiver<Health>) -> Infallible {
    let period = env::var("WATCHDOG_USEC").ok().and_then(|text| text.parse().ok());
    let mut is_started = false;
    loop {
        let Health { ready, why, .. } = health.borrow_and_update().clone();
        let mut message = format!("STATUS={}", why.as_deref().unwrap_or("all is well"));
        if ready && !mem::replace(&mut is_started, true) {
            message += "\nREADY=1";
        }
        if period.is_some() {
            message += "\nWATCHDOG=1";
        }
        send(&message);
        let wait = period.map_or(Duration::MAX, |period| Duration::from_micros(period) / 2);
        let _ = tokio::time::timeout(wait, health.changed()).await;
    }
}

/// Does nothing without a service manager. If it does not read, the node goes on all the same.
pub(crate) fn send(message: &str) {
    let Some(name) = env::var_os("NOTIFY_SOCKET") else { return };
    let sent = || -> io::Result<usize> {
        let address = match name.as_bytes() {
            [b'@', name @ ..] => SocketAddr::from_abstract_name(name)?,
            _ => SocketAddr::from_pathname(&name)?,
        };
        let socket = UnixDatagram::unbound()?;
        socket.set_nonblocking(true)?;
        socket.send_to_addr(message.as_bytes(), &address)
    };
    let _ = sent();
}
