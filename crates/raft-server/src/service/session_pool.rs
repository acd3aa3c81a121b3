//! The node's session pool, used for writes from clients without a session.

use std::sync::Arc;

use parking_lot::Mutex;
use raft_sdk::internal::{Session, Ticket};

use crate::handle::SMALL_REQUEST_BYTES_MAX;

/// The maximum number of open sessions per node.
pub(super) const SESSIONS_MAX: usize = 8;

/// The maximum distance between a session's next sequence number and its oldest in-flight write.
/// The cluster caches all results in this sliding window.
const WINDOW: usize = 1024;

/// The sessions of this node.
#[derive(Debug, Default)]
pub(super) struct SessionPool {
    open: Mutex<Vec<Arc<Session>>>,
}

impl SessionPool {
    /// Returns a sequence number for a write of this size, or `None` if another session must be
    /// opened first.
    ///
    /// Large writes prefer the newest session and small writes the oldest, because a delayed large
    /// write stalls its session's window.
    pub(super) fn ticket(&self, bytes: usize) -> Option<Ticket> {
        let open = self.open.lock();
        if bytes <= SMALL_REQUEST_BYTES_MAX {
            open.iter().find_map(Session::try_ticket)
        } else {
            open.iter().rev().find_map(Session::try_ticket)
        }
    }

    /// Whether the node may open another session.
    pub(super) fn has_capacity(&self) -> bool {
        self.open.lock().len() < SESSIONS_MAX
    }

    /// Adds a session that the cluster has opened for this node.
    pub(super) fn add(&self, id: u64) {
        self.open.lock().push(Session::new(id, WINDOW));
    }

    /// Removes a session that has expired or was evicted.
    pub(super) fn remove(&self, id: u64) {
        self.open.lock().retain(|session| session.state().id != id);
    }
}

#[cfg(test)]
mod tests {
    use raft_api::pb;

    use super::*;

    fn numbers(ticket: &Ticket) -> (u64, u64, u64) {
        let pb::Session { id, sequence, first_outstanding } = ticket.header();
        (id, sequence, first_outstanding)
    }

    /// The cluster keeps the result of a write as long as this or an older write is in flight.
    #[test]
    fn oldest_write_in_flight_keeps_the_results() {
        let sessions = SessionPool::default();
        assert!(sessions.ticket(1).is_none(), "no session is open");
        sessions.add(7);
        let [first, second, third] = [(); 3].map(|()| sessions.ticket(1).unwrap());
        assert_eq!(numbers(&third), (7, 3, 1));
        drop(second);
        assert_eq!(numbers(&third), (7, 3, 1));
        drop(first);
        assert_eq!(numbers(&third), (7, 3, 3));
        drop(third);
        assert_eq!(numbers(&sessions.ticket(1).unwrap()), (7, 4, 4));
    }

    /// A slow write does not make the cluster cache an unbounded number of results.
    #[test]
    fn sessions_and_their_windows_are_bounded() {
        let sessions = SessionPool::default();
        let mut tickets = Vec::new();
        for id in 1..=SESSIONS_MAX as u64 {
            assert!(sessions.has_capacity());
            sessions.add(id);
            while let Some(ticket) = sessions.ticket(1) {
                assert_eq!(ticket.header().id, id);
                // Only the first write of each session stays in flight.
                if ticket.header().sequence == 1 {
                    tickets.push(ticket);
                } else {
                    assert!(ticket.header().sequence <= WINDOW as u64);
                }
            }
        }
        assert!(!sessions.has_capacity());
        tickets.remove(0);
        assert_eq!(sessions.ticket(1).unwrap().header().id, 1);
    }

    /// Many small writes overtake each large write.
    #[test]
    fn delayed_large_writes_do_not_use_up_the_sessions() {
        let sessions = SessionPool::default();
        sessions.add(1);
        sessions.add(2);
        let mut delayed = Vec::new();
        for _ in 0..SESSIONS_MAX {
            delayed.push(sessions.ticket(SMALL_REQUEST_BYTES_MAX + 1).unwrap());
            assert!((0..2 * WINDOW).all(|_| sessions.ticket(1).is_some()));
        }
    }

    #[test]
    fn an_expired_session_is_not_used_again() {
        let sessions = SessionPool::default();
        sessions.add(7);
        let ticket = sessions.ticket(1).unwrap();
        sessions.remove(7);
        assert!(sessions.ticket(1).is_none());
        drop(ticket);
        assert!(sessions.ticket(1).is_none());
    }
}
