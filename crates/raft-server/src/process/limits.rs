//! Limits the number of connections, so that a node always has enough file descriptors for its own
//! files.

use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// The maximum number of simultaneous connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Limits {
    pub(crate) clients: usize,
    pub(crate) peers: usize,
}

/// Descriptors that are reserved for the log, snapshots and peers.
const RESERVE: usize = 256;

/// The descriptors of the runtime of a thread for connections.
const OF_THREAD: usize = 4;

/// Upper limit for client connections, because each of them also needs memory.
const CLIENTS_MAX: usize = 8192;

/// The memory that a connection needs besides its messages.
const CONNECTION_BYTES: usize = 32 << 10;

impl Limits {
    /// Raises the process's limit of file descriptors as far as the system allows, and divides the
    /// descriptors between clients and peers. The connections of clients may need `memory` bytes, and
    /// have this number of threads.
    pub(crate) fn raise(memory: usize, threads: usize) -> Self {
        let limit = getrlimit(Resource::RLIMIT_NOFILE).map(|(soft, hard)| {
            match setrlimit(Resource::RLIMIT_NOFILE, hard, hard) {
                Ok(()) => hard,
                Err(_) => soft,
            }
        });
        // If the limit cannot be read, 1024 is assumed, the usual soft limit of Linux.
        let limit = limit.map_or(1024, |limit| usize::try_from(limit).unwrap_or(usize::MAX));
        let of_threads = OF_THREAD * threads;
        Self::within(limit.min(RESERVE + of_threads + memory / CONNECTION_BYTES), of_threads)
    }

    fn within(descriptors: usize, of_threads: usize) -> Self {
        let reserve = RESERVE.min(descriptors / 2);
        Self {
            clients: (descriptors - reserve).saturating_sub(of_threads).clamp(1, CLIENTS_MAX),
            peers: (reserve / 2).max(1),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_limits_leave_descriptors_for_files() {
        assert_eq!(Limits::within(128, 0), Limits { clients: 64, peers: 32 });
        assert_eq!(Limits::within(128, 8), Limits { clients: 56, peers: 32 });
        assert_eq!(Limits::within(1024, 0), Limits { clients: 768, peers: 128 });
        assert_eq!(Limits::within(1 << 20, 0), Limits { clients: 8192, peers: 128 });
        assert_eq!(Limits::within(usize::MAX, 0), Limits { clients: 8192, peers: 128 });
    }
}
