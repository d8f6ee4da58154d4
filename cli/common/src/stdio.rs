//! Standard input and output that another program may have made non-blocking, as ssh and Node.js
//! do: reads and writes wait all the same.

use std::io::{self, Read, Write};
use std::os::fd::{AsFd, BorrowedFd};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::{Errno, read, write};

/// Writes a line to standard error, if it can: the work matters more than its messages.
pub fn write_stderr(line: std::fmt::Arguments<'_>) {
    let _ = BlockingIo(io::stderr()).write_all(format!("{line}\n").as_bytes());
}

pub struct BlockingIo<T>(pub T);

impl<T: AsFd> BlockingIo<T> {
    fn until_done(
        &self,
        ready: PollFlags,
        mut call: impl FnMut(BorrowedFd<'_>) -> rustix::io::Result<usize>,
    ) -> io::Result<usize> {
        loop {
            match call(self.0.as_fd()) {
                Err(Errno::INTR) => {}
                Err(Errno::AGAIN) => match poll(&mut [PollFd::new(&self.0, ready)], None) {
                    Ok(_) | Err(Errno::INTR) => {}
                    Err(error) => return Err(error.into()),
                },
                result => return Ok(result?),
            }
        }
    }
}

impl<T: AsFd> Read for BlockingIo<T> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        self.until_done(PollFlags::IN, |file| read(file, &mut *to))
    }
}

impl<T: AsFd> Write for BlockingIo<T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.until_done(PollFlags::OUT, |file| write(file, bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use rustix::pipe::{PipeFlags, pipe_with};

    use super::*;

    #[test]
    fn a_non_blocking_pipe_takes_and_gives_everything() {
        let (from, to) = pipe_with(PipeFlags::NONBLOCK).unwrap();
        let bytes: Vec<u8> = (0..1 << 20).map(|at: u32| at.to_le_bytes()[1]).collect();
        let sent = bytes.clone();
        let writer = std::thread::spawn(move || BlockingIo(to).write_all(&sent));
        let mut received = Vec::new();
        BlockingIo(from).read_to_end(&mut received).unwrap();
        writer.join().unwrap().unwrap();
        assert!(received == bytes);
    }
}
