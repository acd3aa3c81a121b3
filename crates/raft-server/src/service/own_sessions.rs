//! Sessions that a node uses for writes of clients without a session.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raft_api::pb;

/// The maximum number of open sessions of a node.
pub(super) const SESSIONS_MAX: usize = 8;

/// The maximum distance between a session's next sequence number and its oldest write in flight.
/// The cluster keeps the results of all writes in this range.
const WINDOW: u64 = 1024;

/// The sessions of this node.
#[derive(Debug, Default)]
pub(super) struct OwnSessions {
    open: Mutex<Vec<Arc<OwnSession>>>,
}

#[derive(Debug)]
struct OwnSession {
    id: u64,
    numbers: Mutex<Numbers>,
}

#[derive(Debug)]
struct Numbers {
    next: u64,
    /// The sequence numbers of the writes in flight.
    outstanding: BTreeSet<u64>,
}

/// The sequence number of one write. The write counts as outstanding until this value is dropped.
#[derive(Debug)]
pub(super) struct Ticket {
    session: Arc<OwnSession>,
    sequence: u64,
}

impl OwnSessions {
    /// Returns a sequence number for a new write, or `None` if another session must be opened
    /// first.
    pub(super) fn ticket(&self) -> Option<Ticket> {
        lock(&self.open).iter().find_map(OwnSession::ticket)
    }

    /// Whether the node may open another session.
    pub(super) fn has_room(&self) -> bool {
        lock(&self.open).len() < SESSIONS_MAX
    }

    /// Adds a session that the cluster has opened for this node.
    pub(super) fn add(&self, id: u64) {
        let numbers = Mutex::new(Numbers { next: 1, outstanding: BTreeSet::new() });
        lock(&self.open).push(Arc::new(OwnSession { id, numbers }));
    }

    /// Removes a session that the cluster no longer knows.
    pub(super) fn remove(&self, id: u64) {
        lock(&self.open).retain(|session| session.id != id);
    }
}

impl OwnSession {
    fn ticket(self: &Arc<Self>) -> Option<Ticket> {
        let mut numbers = lock(&self.numbers);
        let sequence = numbers.next;
        if numbers.outstanding.first().is_some_and(|oldest| oldest + WINDOW <= sequence) {
            return None;
        }
        numbers.next += 1;
        numbers.outstanding.insert(sequence);
        Some(Ticket { session: Arc::clone(self), sequence })
    }
}

impl Ticket {
    /// Returns the session fields of the write. Call this each time the write is sent, because the
    /// oldest outstanding write changes.
    pub(super) fn session(&self) -> pb::Session {
        let numbers = lock(&self.session.numbers);
        let oldest = numbers.outstanding.first().copied();
        pb::Session {
            id: self.session.id,
            sequence: self.sequence,
            first_outstanding: oldest.unwrap_or(self.sequence),
        }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        lock(&self.session.numbers).outstanding.remove(&self.sequence);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(ticket: &Ticket) -> (u64, u64, u64) {
        let pb::Session { id, sequence, first_outstanding } = ticket.session();
        (id, sequence, first_outstanding)
    }

    /// The cluster keeps the result of a write as long as this or an older write is in flight.
    #[test]
    fn oldest_write_in_flight_keeps_the_results() {
        let sessions = OwnSessions::default();
        assert!(sessions.ticket().is_none(), "no session is open");
        sessions.add(7);
        let [first, second, third] = [(); 3].map(|()| sessions.ticket().unwrap());
        assert_eq!(numbers(&third), (7, 3, 1));
        drop(second);
        assert_eq!(numbers(&third), (7, 3, 1));
        drop(first);
        assert_eq!(numbers(&third), (7, 3, 3));
        drop(third);
        assert_eq!(numbers(&sessions.ticket().unwrap()), (7, 4, 4));
    }

    /// A write that takes long does not make the cluster keep an unlimited number of results.
    #[test]
    fn sessions_and_their_windows_are_bounded() {
        let sessions = OwnSessions::default();
        let mut tickets = Vec::new();
        for id in 1..=SESSIONS_MAX as u64 {
            assert!(sessions.has_room());
            sessions.add(id);
            while let Some(ticket) = sessions.ticket() {
                assert_eq!(ticket.session().id, id);
                // Only the first write of each session stays in flight.
                if ticket.sequence == 1 {
                    tickets.push(ticket);
                } else {
                    assert!(ticket.sequence <= WINDOW);
                }
            }
        }
        assert!(!sessions.has_room());
        tickets.remove(0);
        assert_eq!(sessions.ticket().unwrap().session().id, 1);
    }

    #[test]
    fn an_expired_session_is_not_used_again() {
        let sessions = OwnSessions::default();
        sessions.add(7);
        let ticket = sessions.ticket().unwrap();
        sessions.remove(7);
        assert!(sessions.ticket().is_none());
        drop(ticket);
        assert!(sessions.ticket().is_none());
    }
}
