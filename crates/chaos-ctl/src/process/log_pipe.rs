//! A pipe between a node and its log file. The supervisor can stop draining it to simulate a
//! stalled log collector.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::io::AsyncReadExt as _;
use tokio::net::unix::pipe;
use tokio::sync::watch;
use tokio::task::JoinSet;

/// The pipe of one process. It lives as long as the process.
#[derive(Debug)]
pub(crate) struct BlockablePipe {
    blocked: watch::Sender<bool>,
    /// Bytes that were in the pipe when reading resumed.
    stuck: AtomicU64,
    /// The read end, used to count the bytes left in the pipe.
    unread: OwnedFd,
    tasks: JoinSet<()>,
}

/// The smallest pipe capacity that the kernel allows, so that backpressure reaches the node
/// quickly.
const CAPACITY: usize = 4096;

impl BlockablePipe {
    /// Creates a pipe that drains into a file. Returns the write end for the process.
    pub(crate) fn into_file(mut file: File) -> io::Result<(Self, OwnedFd)> {
        let (sender, mut receiver) = pipe::pipe()?;
        rustix::pipe::fcntl_setpipe_size(&receiver, CAPACITY)?;
        let (blocked, mut gate) = watch::channel(false);
        let unread = receiver.as_fd().try_clone_to_owned()?;
        let mut tasks = JoinSet::new();
        tasks.spawn(async move {
            let mut buffer = vec![0; CAPACITY];
            while let Some(count) = next(&mut gate, &mut receiver, &mut buffer).await {
                if let Err(error) = file.write_all(&buffer[..count]) {
                    tracing::warn!(%error, "could not write a node's log");
                }
            }
        });
        Ok((Self { blocked, stuck: AtomicU64::new(0), unread, tasks }, sender.into_blocking_fd()?))
    }

    /// Blocks or unblocks the pipe.
    pub(crate) fn set_blocked(&self, blocked: bool) {
        if !blocked && *self.blocked.borrow() {
            let bytes = rustix::io::ioctl_fionread(&self.unread).unwrap_or(0);
            self.stuck.fetch_add(bytes, Ordering::Relaxed);
        }
        self.blocked.send_replace(blocked);
    }

    /// The number of bytes that were stuck in the pipe while it was blocked.
    pub(crate) fn stuck(&self) -> u64 {
        self.stuck.load(Ordering::Relaxed)
    }

    /// Waits until all output has reached the file. The process must have exited.
    pub(crate) async fn drained(mut self) {
        self.set_blocked(false);
        while self.tasks.join_next().await.is_some() {}
    }
}

/// Reads the next bytes once the pipe is unblocked. Returns `None` at EOF.
async fn next(
    gate: &mut watch::Receiver<bool>,
    receiver: &mut pipe::Receiver,
    buffer: &mut [u8],
) -> Option<usize> {
    loop {
        if *gate.borrow_and_update() {
            // `drained` sets this to false before it drops the sender.
            gate.wait_for(|blocked| !*blocked).await.ok()?;
        }
        tokio::select! { biased;
            Ok(()) = gate.changed() => (),
            read = receiver.read(buffer) => return read.ok().filter(|count| *count > 0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn blocked_pipe_keeps_its_output() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log");
        let (log, end) = BlockablePipe::into_file(File::create(&path).unwrap()).unwrap();
        let mut end = File::from(end);
        end.write_all(b"one\n").unwrap();
        while std::fs::read(&path).unwrap().is_empty() {
            tokio::task::yield_now().await;
        }
        log.set_blocked(true);
        tokio::task::yield_now().await;
        end.write_all(b"two\n").unwrap();
        assert_eq!(log.stuck(), 0);
        log.set_blocked(false);
        drop(end);
        assert_eq!(log.stuck(), 4, "the bytes are counted before any task runs");
        log.drained().await;
        assert_eq!(std::fs::read(&path).unwrap(), b"one\ntwo\n");
    }
}
