//! Error codes: what a node answers to a request that it refuses. A number is never used again for
//! another meaning. Source: docs/reference/protocol.md#errors.

use std::fmt;

use crate::ids::Sequence;
use crate::position::Offset;

macro_rules! codes {
    ($($(#[$doc:meta])* $name:ident = $number:literal,)*) => {
        /// Why a request was refused.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        pub enum Code { $($(#[$doc])* $name,)* }

        impl Code {
            pub const ALL: &[Self] = &[$(Self::$name),*];

            /// The number on the wire.
            #[must_use]
            pub const fn number(self) -> u16 {
                match self { $(Self::$name => $number,)* }
            }

            /// `None` for a number of a later version.
            #[must_use]
            pub const fn from_number(number: u16) -> Option<Self> {
                match number { $($number => Some(Self::$name),)* _ => None }
            }

            /// The name in documents and messages.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$name => stringify!($name),)* }
            }
        }
    };
}

codes! {
    /// The request is not as the protocol describes it.
    BadRequest = 1,
    /// The node does not speak this protocol version.
    Version = 2,
    /// The request names another cluster than the node's.
    WrongCluster = 3,
    /// The frame or the payload exceeds its limit.
    TooLarge = 4,
    /// The payload does not match its CRC, and no node has bytes that do.
    Damaged = 5,
    /// The offset lies beyond the committed end, which is the detail.
    BeyondEnd = 6,
    /// The offset lies before the log's start, which is the detail.
    Trimmed = 7,
    /// Another node leads. The detail is its client address, if known.
    NotLeader = 8,
    /// The log does not end at the expected offset. The detail is the end.
    Conflict = 9,
    /// The append does not follow this writer's last sequence in the log. The detail is that
    /// sequence, if the log has one.
    OutOfOrder = 10,
    /// The node cannot tell if this writer's append is in the log.
    UnknownWriter = 11,
    /// The disk is nearly full. Appends are refused, and reads continue.
    DiskFull = 12,
    /// The node cannot serve the request now. Nothing was done.
    Unavailable = 13,
    /// The node stopped or restarted before it could answer. The request may have taken effect.
    Interrupted = 14,
    /// The append has no payload, and none was uploaded for it.
    NotUploaded = 15,
    /// The client lacks a permission, or the cluster's configuration or state does not allow the
    /// request.
    Forbidden = 16,
    /// The node failed; its log says more.
    Internal = 17,
    /// The deadline passed before the outcome was known.
    TimedOut = 18,
    /// Too many requests are waiting: try again later.
    Busy = 19,
    /// A message between nodes is for another node, or for an earlier incarnation of this one.
    WrongNode = 20,
    /// The other node is not a member, or its data directory is not the one that the cluster knows.
    NotMember = 21,
    /// Another client has used this writer id: the log has another payload under this sequence, or
    /// under the one before.
    SequenceTaken = 22,
    /// The client is not authenticated: its certificate or token is missing or unknown.
    Unknown = 23,
}

impl Code {
    /// Whether the same request may succeed later.
    #[must_use]
    pub const fn is_retryable(self) -> bool {
        matches!(
            self,
            Self::NotLeader
                | Self::DiskFull
                | Self::Unavailable
                | Self::Interrupted
                | Self::NotUploaded
                | Self::TimedOut
                | Self::Busy
        )
    }

    /// Whether an append with this answer may be in the log all the same.
    #[must_use]
    pub const fn may_have_happened(self) -> bool {
        matches!(self, Self::UnknownWriter | Self::Interrupted | Self::Internal | Self::TimedOut)
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The fact that goes with a code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Detail {
    Nil,
    /// An offset or a sequence.
    Number(u64),
    /// The leader's address for clients, `host:port`.
    Text(String),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Refusal {
    pub code: Code,
    /// A sentence for people: what was wrong, and what to do.
    pub message: String,
    pub detail: Detail,
}

impl Refusal {
    #[must_use]
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), detail: Detail::Nil }
    }

    #[must_use]
    pub fn beyond_end(offset: Offset, end: Offset) -> Self {
        let message = format!("offset {offset} lies beyond the end {end}");
        Self { code: Code::BeyondEnd, message, detail: Detail::Number(end.get()) }
    }

    #[must_use]
    pub fn trimmed(offset: Offset, start: Offset) -> Self {
        let message = format!("offset {offset} was trimmed: the log starts at {start}");
        Self { code: Code::Trimmed, message, detail: Detail::Number(start.get()) }
    }

    #[must_use]
    pub fn conflict(expected: Offset, end: Offset) -> Self {
        let message = format!("the log ends at {end}, not at the expected {expected}");
        Self { code: Code::Conflict, message, detail: Detail::Number(end.get()) }
    }

    #[must_use]
    pub fn out_of_order(last: Option<Sequence>) -> Self {
        match last {
            Some(last) => Self {
                code: Code::OutOfOrder,
                message: format!(
                    "the writer's last sequence in the log is {last}: append what follows it"
                ),
                detail: Detail::Number(last.get()),
            },
            None => Self::new(
                Code::OutOfOrder,
                "the log has, or remembers, nothing of this writer: its first append must name no \
                 previous one",
            ),
        }
    }

    #[must_use]
    pub fn sequence_taken(sequence: Sequence) -> Self {
        let message = format!(
            "another client sent other bytes under this writer's sequence {sequence}: continue \
             under a new writer id"
        );
        Self::new(Code::SequenceTaken, message)
    }

    #[must_use]
    pub fn not_leader(leader: Option<String>) -> Self {
        match leader {
            Some(address) => Self {
                code: Code::NotLeader,
                message: format!("the leader is at {address}"),
                detail: Detail::Text(address),
            },
            None => {
                Self::new(Code::NotLeader, "no leader is known now: try again, or ask another node")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_stable_and_lead_back() {
        let listed: Vec<u16> = Code::ALL.iter().map(|code| code.number()).collect();
        assert_eq!(listed, (1..=23).collect::<Vec<u16>>());
        for code in Code::ALL {
            assert_eq!(Code::from_number(code.number()), Some(*code));
        }
        assert_eq!(Code::from_number(0), None);
    }
}
