//! What one connection has paid for its two buffers.

use std::io;
use std::sync::Mutex;

use loglog_platform::{ReceiveHalf, SendHalf};

use super::ledger::Account;

/// The payments of a connection. Both its halves hold them, since either keeps the socket open.
#[derive(Debug)]
pub struct KernelBuffers {
    pub(super) receive: Mutex<ReceiveBuffer>,
    pub(super) send: Mutex<SendBuffer>,
}

#[derive(Debug)]
pub(super) struct ReceiveBuffer {
    initial: Account,
    growth: Account,
    is_fixed: bool,
}

#[derive(Debug)]
pub(super) struct SendBuffer {
    free: usize,
    growth: Account,
    /// The bytes of all writes so far. The kernel cannot hold more, however large its buffer is.
    offered: usize,
    is_fixed: bool,
}

impl ReceiveBuffer {
    /// If the kernel's size cannot be paid for, the buffer is fixed at the `free` one.
    pub(super) fn new(
        half: &ReceiveHalf,
        free: usize,
        mut initial: Account,
        growth: Account,
    ) -> io::Result<Self> {
        let is_fixed = half.unread_max()?.is_none_or(|bytes| !initial.resize(bytes));
        if is_fixed {
            half.limit_unread(free)?;
        }
        Ok(Self { initial, growth, is_fixed })
    }

    /// To be called after each read, since that is when the kernel grows the buffer.
    pub(super) fn pay(&mut self, half: &ReceiveHalf) -> io::Result<()> {
        let initial = self.initial.bytes();
        let growth = || half.unread_max().map(|bytes| bytes.unwrap_or(0).saturating_sub(initial));
        if !self.is_fixed && !self.growth.resize(growth()?) {
            self.is_fixed = true;
            half.limit_unread(initial + self.growth.bytes())?;
            // The system may allow less than it had given by itself.
            self.growth.resize(growth()?);
        }
        Ok(())
    }
}

impl SendBuffer {
    pub(super) const fn new(free: usize, growth: Account) -> Self {
        Self { free, growth, offered: 0, is_fixed: false }
    }

    /// To be called before each write of so many `bytes`, since only writes fill the buffer.
    pub(super) fn pay(&mut self, half: &SendHalf, bytes: usize) -> io::Result<()> {
        self.offered = self.offered.saturating_add(bytes);
        if self.is_fixed || self.offered <= self.free {
            return Ok(());
        }
        let size = half.unacknowledged_max()?.unwrap_or(0).min(self.offered);
        if !self.growth.resize(size.saturating_sub(self.free)) {
            self.is_fixed = true;
            half.limit_unacknowledged(self.free + self.growth.bytes())?;
        }
        Ok(())
    }
}
