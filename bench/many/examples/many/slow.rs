//! Makes the syncs of a server slow, without root and without a special device.
//!
//! A seccomp filter holds each `fsync`, `fdatasync` and `pwritev2` with a sync flag, and tells us.
//! We let the call go on after a delay. Other system calls never leave the kernel. See
//! `seccomp_unotify(2)`.

#![expect(unsafe_code, reason = "rustix does not wrap seccomp")]

use std::collections::VecDeque;
use std::mem::offset_of;
use std::os::fd::{AsRawFd as _, FromRawFd as _, OwnedFd};
use std::time::{Duration, Instant};
use std::{io, ptr, thread};

use libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_JSET, BPF_LD, BPF_RET, BPF_W, seccomp_data};

use crate::Result;

/// Runs `start`. Each sync of the processes that it starts takes `delay` longer.
pub(crate) fn with_slow_syncs<T: Send>(
    delay: Duration,
    start: impl FnOnce() -> T + Send,
) -> Result<T> {
    let (to, listeners) = std::sync::mpsc::channel();
    thread::spawn(move || listeners.recv().map(|listener| delay_calls(&listener, delay)));
    // A thread keeps its filter for good, and its children inherit it.
    let filtered = move || {
        let failed = |error| format!("slow syncs need seccomp and Linux 5.8 or newer: {error}");
        to.send(install_filter().map_err(failed)?)?;
        Ok(start())
    };
    thread::scope(|scope| scope.spawn(filtered).join()).expect("the start does not panic")
}

#[expect(clippy::cast_possible_truncation, reason = "opcodes, offsets and descriptors are small")]
fn install_filter() -> io::Result<OwnedFd> {
    // A jump skips `jt` steps if its condition holds, and `jf` steps if not.
    let step = |code: u32, k, jt, jf| libc::sock_filter { code: code as u16, jt, jf, k };
    let load = |offset: usize| step(BPF_LD | BPF_W | BPF_ABS, offset as u32, 0, 0);
    let low_half = if cfg!(target_endian = "big") { 4 } else { 0 };
    let mut steps = [
        load(offset_of!(seccomp_data, nr)),
        step(BPF_JMP | BPF_JEQ, libc::SYS_fsync as u32, 4, 0),
        step(BPF_JMP | BPF_JEQ, libc::SYS_fdatasync as u32, 3, 0),
        step(BPF_JMP | BPF_JEQ, libc::SYS_pwritev2 as u32, 0, 3),
        load(offset_of!(seccomp_data, args) + 5 * 8 + low_half),
        step(BPF_JMP | BPF_JSET, (libc::RWF_DSYNC | libc::RWF_SYNC) as u32, 0, 1),
        step(BPF_RET, libc::SECCOMP_RET_USER_NOTIF, 0, 0),
        step(BPF_RET, libc::SECCOMP_RET_ALLOW, 0, 0),
    ];
    let program = libc::sock_fprog { len: steps.len() as u16, filter: steps.as_mut_ptr() };
    let (mode, flags) = (libc::SECCOMP_SET_MODE_FILTER, libc::SECCOMP_FILTER_FLAG_NEW_LISTENER);
    // SAFETY: the kernel copies the program during the call, and returns a new descriptor.
    unsafe {
        libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1_usize, 0_usize, 0_usize, 0_usize);
        match libc::syscall(libc::SYS_seccomp, mode, flags, &raw const program) {
            -1 => Err(io::Error::last_os_error()),
            listener => Ok(OwnedFd::from_raw_fd(listener as i32)),
        }
    }
}

/// Returns when nobody has the filter any more. Calls of several threads wait side by side.
#[expect(clippy::cast_possible_truncation, reason = "the flag is 1")]
fn delay_calls(listener: &OwnedFd, delay: Duration) {
    let fd = listener.as_raw_fd();
    let mut held: VecDeque<(Instant, u64)> = VecDeque::new();
    loop {
        let wait = held.front().map_or(Duration::from_secs(1), |(due, _)| *due - Instant::now());
        let wait =
            libc::timespec { tv_sec: wait.as_secs() as _, tv_nsec: wait.subsec_nanos().into() };
        let mut ready = libc::pollfd { fd, events: libc::POLLIN, revents: 0 };
        // SAFETY: both pointers are to locals of the expected types.
        unsafe { libc::ppoll(&raw mut ready, 1, &raw const wait, ptr::null()) };
        if ready.revents & libc::POLLHUP != 0 {
            return;
        }
        // Both ioctls fail if a signal has interrupted the call, which then needs no answer.
        if ready.revents & libc::POLLIN != 0 {
            // SAFETY: the struct has only integers, and is the one that this request fills.
            unsafe {
                let mut call: libc::seccomp_notif = std::mem::zeroed();
                if libc::ioctl(fd, libc::SECCOMP_IOCTL_NOTIF_RECV, &raw mut call) == 0 {
                    held.push_back((Instant::now() + delay, call.id));
                }
            }
        }
        while let Some((_, id)) = held.pop_front_if(|(due, _)| *due <= Instant::now()) {
            let flags = libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32;
            let mut answer = libc::seccomp_notif_resp { id, val: 0, error: 0, flags };
            // SAFETY: the struct is the one that this request reads.
            unsafe { libc::ioctl(fd, libc::SECCOMP_IOCTL_NOTIF_SEND, &raw mut answer) };
        }
    }
}

#[cfg(test)]
mod tests {
    use rustix::io::{ReadWriteFlags, pwritev2};

    use super::*;

    #[test]
    fn every_kind_of_sync_is_delayed() {
        let (file, delay) = (tempfile::tempfile().unwrap(), Duration::from_millis(100));
        let took = with_slow_syncs(delay, || {
            let began = Instant::now();
            file.sync_all().unwrap();
            file.sync_data().unwrap();
            assert_eq!(pwritev2(&file, &[io::IoSlice::new(b"x")], 0, ReadWriteFlags::DSYNC), Ok(1));
            began.elapsed()
        });
        assert!(took.unwrap() >= 3 * delay);
    }
}
