//! Limits the number of connections, so that a node always has enough file descriptors for its own
//! files.

use nix::sys::resource::{Resource, getrlimit, setrlimit};

use crate::error::ServerError;

/// The connection and connection thread limits that the available descriptors allow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    pub clients: usize,
    pub peers: usize,
    pub threads: usize,
}

/// Descriptors reserved for the WAL, snapshots and peers.
const RESERVE: usize = 256;

/// With fewer descriptors, the reserve would not suffice for the node's own files.
const DESCRIPTORS_MIN: usize = 64;

/// Descriptors used by each connection thread's runtime.
const DESCRIPTORS_PER_THREAD: usize = 4;

/// Connection threads may use at most 1/16 of the file descriptors.
const THREADS_DIVISOR: usize = 16;

impl Limits {
    /// Raises the file descriptor limit to the hard limit, and divides it between clients and
    /// peers. Client connections use up to `threads` threads.
    pub fn raise(threads: usize) -> Result<Self, ServerError> {
        let limit = getrlimit(Resource::RLIMIT_NOFILE).map(|(soft, hard)| {
            match setrlimit(Resource::RLIMIT_NOFILE, hard, hard) {
                Ok(()) => hard,
                Err(_) => soft,
            }
        });
        // If the limit cannot be read, assume the usual Linux soft limit.
        let limit = limit.map_or(1024, |limit| usize::try_from(limit).unwrap_or(usize::MAX));
        if limit < DESCRIPTORS_MIN {
            return Err(ServerError::Settings {
                reason: format!(
                    "the open file limit is {limit}, but must be at least {DESCRIPTORS_MIN}"
                ),
                hint: "raise the limit with `ulimit -n`, or with systemd's LimitNOFILE".to_owned(),
            });
        }
        Ok(Self::from_descriptors(limit, threads))
    }

    fn from_descriptors(descriptors: usize, threads: usize) -> Self {
        let threads = threads.min(descriptors / THREADS_DIVISOR / DESCRIPTORS_PER_THREAD);
        let reserve = RESERVE.min(descriptors / 2);
        let clients = (descriptors - reserve).saturating_sub(DESCRIPTORS_PER_THREAD * threads);
        Self { clients: clients.max(1), peers: (reserve / 2).max(1), threads }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_limits_leave_descriptors_for_files() {
        let from_descriptors = |descriptors, threads| {
            let Limits { clients, peers, threads } = Limits::from_descriptors(descriptors, threads);
            [clients, peers, threads]
        };
        assert_eq!(from_descriptors(128, 0), [64, 32, 0]);
        assert_eq!(from_descriptors(128, 64), [56, 32, 2]);
        assert_eq!(from_descriptors(1024, 0), [768, 128, 0]);
        assert_eq!(from_descriptors(1 << 20, 64), [(1 << 20) - 512, 128, 64]);
        assert_eq!(from_descriptors(usize::MAX, 0), [usize::MAX - 256, 128, 0]);
    }
}
