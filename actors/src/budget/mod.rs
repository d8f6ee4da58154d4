//! Budget: what clients may hold of a node's memory.
//!
//! Each connection has [`OWN_BYTES`] of its own for whatever it does, which nobody can take from
//! it. What it needs beyond comes from budgets that all connections share, and is taken before the
//! memory is. So a client that holds all that there is to share slows down only those that need as
//! much as it does. One name gets about half of a budget.
//!
//! The table for users: docs/protocol.md, "What a client may hold".

pub mod buffers;
pub mod credits;
mod growth;
pub(crate) mod kernel;
pub(crate) mod owners;
mod queue;
mod room;
pub mod share;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, PoisonError};

use self::buffers::Buffers;
pub use self::credits::OWN_BYTES;
use self::credits::{Credits, NodeCredits, SLOW_REQUEST_COST};
use self::kernel::KernelBudget;
use self::share::Pool;

/// Reads that may wait for the log to grow, of all connections together, beyond their own:
/// some 10 MB.
const WAITING_READS_MAX: usize = 1 << 16;

/// Open orders of all connections, beyond one for each. Appends wait behind them in the mailbox of
/// consensus.
const ORDERS_MAX: usize = 512;
/// Those of one connection, so that it leaves most of them to others.
const CONNECTION_ORDERS_MAX: usize = 128;

/// A node's budgets.
#[derive(Debug)]
pub struct Budgets {
    /// For requests until they are answered.
    credits: NodeCredits,
    /// For orders until they are answered.
    pub orders: NodeCredits,
    /// For requests that are being received.
    pub buffers: Buffers,
    /// For the buffers of sockets.
    pub kernel: Arc<KernelBudget>,
    /// Bytes of answers that clients have not taken.
    pub answers: Pool,
    /// Reads that wait.
    pub waiting_reads: Pool,
    /// The size of `credits`, and of `answers`.
    shared_bytes: usize,
    /// Only the operator makes names, so they are kept. Appends may outlive their connections.
    names: Mutex<BTreeMap<String, Arc<NameBudgets>>>,
}

/// What all connections of one name may hold of the node's budgets.
#[derive(Debug)]
pub struct NameBudgets {
    /// Tells this name from others.
    pub number: usize,
    pub answers: Pool,
    pub waiting_reads: Pool,
}

impl Budgets {
    /// Budgets of a node whose `connections` may have `bytes` of payload on their way, each
    /// `connection_bytes` of them.
    #[must_use]
    pub fn new(bytes: usize, connection_bytes: u32, connections: usize) -> Self {
        let shared_bytes = bytes / 2;
        let of_connection =
            u32::try_from(CONNECTION_ORDERS_MAX * SLOW_REQUEST_COST).expect("it is small");
        Self {
            credits: NodeCredits::new(shared_bytes, connection_bytes, connections),
            orders: NodeCredits::new(ORDERS_MAX * SLOW_REQUEST_COST, of_connection, connections),
            buffers: Buffers::new(bytes),
            kernel: Arc::default(),
            answers: Pool::new(shared_bytes),
            waiting_reads: Pool::new(WAITING_READS_MAX),
            shared_bytes,
            names: Mutex::default(),
        }
    }

    /// What the requests of a new connection are paid from.
    #[must_use]
    pub fn connection(&self, owner: &Arc<AtomicU64>) -> Credits {
        self.credits.connection(owner)
    }

    /// The budgets of `name`.
    pub fn join(&self, name: &str) -> Arc<NameBudgets> {
        let mut names = self.names.lock().unwrap_or_else(PoisonError::into_inner);
        let number = names.len();
        let budgets = names.entry(name.to_owned()).or_insert_with(|| {
            Arc::new(NameBudgets {
                number,
                answers: Pool::new(self.shared_bytes / 2),
                waiting_reads: Pool::new(WAITING_READS_MAX / 2),
            })
        });
        Arc::clone(budgets)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::credits::Lane;
    use super::*;

    #[tokio::test]
    async fn all_connections_of_one_name_leave_half_to_other_names() {
        const MIB: usize = 1 << 20;
        let budgets = Budgets::new(16 * MIB, 1 << 20, 100);
        let mut held = Vec::new();
        let mut take = |name| {
            let of_name = budgets.join(name);
            let credits = budgets.connection(&Arc::new((of_name.number as u64).into()));
            let mut answers = budgets.answers.share(0);
            answers.limit_by(&of_name.answers);
            let credit =
                credits.try_take(MIB).or_else(|| credits.take(MIB, Lane::BySize).now_or_never());
            let is_taken = answers.resize(MIB);
            assert_eq!(credit.is_some(), is_taken);
            held.push((credit, answers));
            is_taken
        };
        assert_eq!((0..100).filter(|_| take("greedy")).count(), 4);
        assert!(take("modest"));
    }
}
