//! Transcript: what happened, in order. Equal runs have equal transcripts.

use std::fmt::{self, Debug, Formatter};
use std::hash::{DefaultHasher, Hasher};
use std::net::SocketAddr;
// Not `parking_lot`: slog needs drains that are unwind safe, which takes poisoning.
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::os;

/// How much of a transcript is kept as text. All of it counts towards the hash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Detail {
    #[default]
    Hash,
    /// What machines and the story say.
    Events,
    /// Also what is sent.
    Traffic,
}

/// The transcript of a simulation. Clones share it.
#[derive(Clone)]
pub struct Transcript(Arc<Mutex<State>>);

struct State {
    hash: DefaultHasher,
    detail: Detail,
    lines: Vec<String>,
}

impl Transcript {
    pub(crate) fn new(detail: Detail) -> Self {
        let state = State { hash: DefaultHasher::new(), detail, lines: Vec::new() };
        Self(Arc::new(Mutex::new(state)))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a line.
    pub fn add(&self, line: &str) {
        let mut state = self.lock();
        state.hash.write_u128(os::elapsed().as_nanos());
        state.hash.write(line.as_bytes());
        state.keep(Detail::Events, || line.to_owned());
    }

    pub(crate) fn add_traffic(&self, from: SocketAddr, to: SocketAddr, bytes: &[u8]) {
        let mut state = self.lock();
        state.hash.write_u128(os::elapsed().as_nanos());
        state.hash.write_u16(from.port());
        state.hash.write_u16(to.port());
        state.hash.write(bytes);
        let hash = state.hash.clone();
        state.keep(Detail::Traffic, || {
            format!("{from} > {to}: {} bytes {:016x}", bytes.len(), hash.finish())
        });
    }

    /// Of everything so far.
    #[must_use]
    pub fn hash(&self) -> u64 {
        self.lock().hash.finish()
    }

    /// Takes the lines kept so far.
    #[must_use]
    pub fn take_lines(&self) -> Vec<String> {
        std::mem::take(&mut self.lock().lines)
    }
}

impl State {
    fn keep(&mut self, detail: Detail, line: impl FnOnce() -> String) {
        if detail <= self.detail {
            self.lines.push(format!("{:>12.3} {}", os::elapsed().as_secs_f64(), line()));
        }
    }
}

impl Debug for Transcript {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Transcript").field(&self.hash()).finish()
    }
}
