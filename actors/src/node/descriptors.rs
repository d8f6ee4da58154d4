//! File descriptors: how many connections a node may have, so that its own files and those of the
//! program around it find a descriptor.

use rustix::process::{Resource, getrlimit};

use super::NodeError;
use crate::connection::threads::own_threads;
use crate::settings::NodeSettings;

/// For segments, threads, peers and the admin endpoint.
const OWN: u64 = 80;
/// For the runtime of each thread that serves sockets, and then of the upload buffer's.
const PER_THREAD: u64 = 4;
/// What unidentified connections may hold at the peer port and the admin endpoint.
const UNIDENTIFIED: u64 = 128;
/// The handshakes of the three ports take less than one descriptor in so many.
const HANDSHAKES_SHARE: u64 = 6;

/// The most connections that a node takes through each of its sockets.
///
/// # Errors
/// [`NodeError::Descriptors`], if the process may open too few files for any.
pub(super) fn connections_max(settings: &NodeSettings) -> Result<u64, NodeError> {
    let listen = &settings.listen;
    let sockets = u64::from(listen.client.is_some()) + u64::from(listen.unix.is_some());
    let wanted = u64::from(settings.connection.max);
    if sockets == 0 {
        return Ok(wanted);
    }
    let threads = match own_threads(settings) as u64 {
        0 => 0,
        for_sockets => PER_THREAD * (for_sockets + 1),
    };
    match getrlimit(Resource::Nofile).current {
        None => Ok(wanted),
        Some(found) if found < OWN + threads + sockets => {
            Err(NodeError::Descriptors { found, least: OWN + threads + sockets })
        }
        Some(found) => Ok(wanted.min(share(found - threads, sockets))),
    }
}

/// How many connections each socket may have. It lets an idle one go for a new one only once it has
/// that many itself, so all of them together must find a descriptor.
fn share(descriptors: u64, sockets: u64) -> u64 {
    let left = descriptors - OWN;
    // A very low limit leaves clients a third all the same.
    let free = left.saturating_sub(UNIDENTIFIED + descriptors / HANDSHAKES_SHARE).max(left / 3);
    (free.min(descriptors / 4 * 3) / sockets).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_sockets_full_leave_the_node_its_own_files() {
        for sockets in [1, 2] {
            for descriptors in OWN + sockets..5000 {
                let connections = share(descriptors, sockets) * sockets;
                assert!(connections + OWN <= descriptors, "{descriptors} {sockets}");
                assert!(connections + sockets > (descriptors - OWN) / 3, "{descriptors} {sockets}");
                let others = OWN + UNIDENTIFIED + descriptors / HANDSHAKES_SHARE;
                assert!(descriptors < 402 || connections + others <= descriptors, "{descriptors}");
            }
        }
    }
}
