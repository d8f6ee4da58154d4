//! Looks up names, each on a thread of its own, since the system's look-up cannot be cancelled.
//! There is at most one look-up for each name, and its last result is remembered.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::process;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::watch;

/// Names to remember: more than a cluster has.
const NAMES_MAX: usize = 256;
/// Look-ups at a time. Each needs a thread, and other machines may choose the names.
const LOOK_UPS_MAX: usize = 64;

static NAMES: Mutex<BTreeMap<String, Name>> = Mutex::new(BTreeMap::new());

/// A `host:port`.
#[derive(Default)]
struct Name {
    /// Its addresses at the last look-up.
    known: Vec<SocketAddr>,
    /// The address that is tried first.
    preferred: Option<SocketAddr>,
    looking: Option<watch::Receiver<Option<Found>>>,
}

/// An [`io::Error`] cannot be cloned.
type Found = Result<Vec<SocketAddr>, (io::ErrorKind, String)>;

fn names() -> MutexGuard<'static, BTreeMap<String, Name>> {
    static PROCESS: AtomicU32 = AtomicU32::new(0);
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    // After a fork the parent's look-ups would never end.
    if PROCESS.swap(process::id(), Ordering::Relaxed) != process::id() {
        names.values_mut().for_each(|name| name.looking = None);
    }
    names
}

/// The last known addresses of `address`. The preferred one comes first.
pub(crate) fn known(address: &str) -> Vec<SocketAddr> {
    names().get(address).map_or_else(Vec::new, |name| name.in_order(name.known.clone()))
}

/// Whether `address` is a name that had several addresses at its last look-up.
#[must_use]
pub fn has_several(address: &str) -> bool {
    names().get(address).is_some_and(|name| name.known.len() > 1)
}

#[cfg(test)]
pub(crate) fn remember(address: &str, known: Vec<SocketAddr>) {
    names().insert(address.to_owned(), Name { known, ..Name::default() });
}

/// The next connection to `address` tries `peer` first.
pub(crate) fn prefer(address: &str, peer: SocketAddr) {
    if let Some(name) = names().get_mut(address) {
        name.preferred = Some(peer);
    }
}

/// The node that answered last at `address` is not the one that is wanted. If the name has several
/// addresses, each is tried first in its turn.
pub fn pass_over(address: &str) {
    if let Some(name) = names().get_mut(address)
        && let Some(preferred) = name.preferred
    {
        let later = name.known.iter().filter(|it| **it > preferred).min();
        name.preferred = later.or_else(|| name.known.iter().min()).copied();
    }
}

/// Looks up `address`, unless that has begun already. The look-up continues if nobody waits for it.
///
/// # Errors
/// If this is not `host:port`, or if there are too many look-ups or threads.
pub(crate) fn look_up(
    address: &str,
) -> io::Result<impl Future<Output = io::Result<Vec<SocketAddr>>> + use<>> {
    let (host, port) = split(address)?;
    let mut names = names();
    let running = names.values().filter(|name| name.looking.is_some()).count();
    if !names.contains_key(address) && names.len() >= NAMES_MAX {
        names.retain(|_, name| name.looking.is_some());
    }
    let name = names.entry(address.to_owned()).or_default();
    let mut looking = match &name.looking {
        Some(looking) => looking.clone(),
        None if running >= LOOK_UPS_MAX => {
            return Err(io::Error::other(format!(
                "{running} names are being looked up: try again"
            )));
        }
        None => {
            let (found, looking) = watch::channel(None);
            let address = address.to_owned();
            let work = move || {
                let answer =
                    (host.as_str(), port).to_socket_addrs().map(Iterator::collect::<Vec<_>>);
                let _ = found.send(Some(take(&address, answer)));
            };
            std::thread::Builder::new().name("look-up".to_owned()).spawn(work)?;
            name.looking.insert(looking).clone()
        }
    };
    Ok(async move {
        let found = looking.wait_for(Option::is_some).await.map(|found| found.clone());
        match found {
            Ok(Some(Ok(addresses))) => Ok(addresses),
            Ok(Some(Err((kind, message)))) => Err(io::Error::new(kind, message)),
            _ => Err(io::Error::other("the look-up ended without an answer")),
        }
    })
}

/// Remembers the result of a look-up. Returns the addresses in the order in which to try them.
fn take(address: &str, answer: io::Result<Vec<SocketAddr>>) -> Found {
    let mut names = names();
    let name = names.entry(address.to_owned()).or_default();
    name.looking = None;
    match answer {
        Ok(found) => {
            let found = name.in_order(alternate(found));
            name.known.clone_from(&found);
            Ok(found)
        }
        Err(error) => Err((error.kind(), error.to_string())),
    }
}

impl Name {
    /// The preferred one, and then the others in a circle: if each is another node, and
    /// the next one is dead, the one behind it must have its turn, too.
    fn in_order(&self, mut addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
        if let Some(preferred) = self.preferred.filter(|preferred| addresses.contains(preferred)) {
            addresses.sort_by_key(|address| (*address < preferred, *address));
        }
        addresses
    }
}

/// Alternates between IPv4 and IPv6, so that a network without one of them causes little delay (RFC
/// 8305, section 4).
fn alternate(addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
    let Some(first) = addresses.first().copied() else { return addresses };
    let (one, other): (Vec<_>, Vec<_>) =
        addresses.into_iter().partition(|address| address.is_ipv6() == first.is_ipv6());
    let (mut one, mut other) = (one.into_iter(), other.into_iter());
    let mut all = Vec::new();
    loop {
        let before = all.len();
        all.extend(one.next().into_iter().chain(other.next()));
        if all.len() == before {
            return all;
        }
    }
}

/// Host and port. The system handles an IPv6 address with a zone, such as `[fe80::1%eth0]:1`.
fn split(address: &str) -> io::Result<(String, u16)> {
    let parts = address.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (host, port) = parts.ok_or_else(|| {
        io::Error::new(io::ErrorKind::InvalidInput, format!("'{address}' is no host:port"))
    })?;
    let bare = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    Ok((bare.to_owned(), port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn families_take_turns() {
        let parse = |all: &[&str]| -> Vec<SocketAddr> {
            all.iter().map(|it| it.parse().unwrap()).collect()
        };
        let found = parse(&["[::1]:1", "[::2]:1", "[::3]:1", "1.1.1.1:1"]);
        assert_eq!(alternate(found), parse(&["[::1]:1", "1.1.1.1:1", "[::2]:1", "[::3]:1"]));
        assert_eq!(alternate(Vec::new()), []);
    }

    /// Regression: a program that knew its cluster by one name with the addresses of all nodes
    /// always connected to the same node, also after that had lost the lead.
    #[test]
    fn each_address_of_a_name_has_its_turn() {
        let name = "several.invalid:1";
        let all: Vec<SocketAddr> =
            ["1.1.1.3:1", "1.1.1.1:1", "1.1.1.2:1"].map(|it| it.parse().unwrap()).into();
        remember(name, all.clone());
        assert_eq!(super::known(name), all, "as the system gives them");
        for dead in [None, Some(all[2])] {
            prefer(name, all[1]);
            let mut reached = Vec::new();
            for _ in 0..3 {
                pass_over(name);
                let next = super::known(name).into_iter().find(|it| Some(*it) != dead).unwrap();
                prefer(name, next);
                reached.push(next);
            }
            assert!(reached.contains(&all[0]), "{reached:?}");
        }
    }

    #[test]
    fn hosts_stand_in_brackets_or_not() {
        assert_eq!(split("a:1").unwrap(), ("a".to_owned(), 1));
        assert_eq!(split("[fe80::1%eth0]:19194").unwrap(), ("fe80::1%eth0".to_owned(), 19194));
        assert!(split("a").is_err() && split("a:b").is_err());
    }
}
