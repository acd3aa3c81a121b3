//! Client sessions, which give retried writes exactly-once semantics.
//!
//! Each write takes the next sequence number and keeps it across retries. The cluster caches
//! responses from the first outstanding number onwards. A sliding window bounds that cache: a write
//! starts only if it is less than the window size ahead of the oldest in-flight write.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::Notify;

/// How far a client's newest write may be ahead of its oldest in-flight write.
pub(crate) const WINDOW: usize = 4096;

/// The state that another process needs to resume a session.
///
/// Save this state before a write. If a process resumes the session and retries the write, it
/// reuses the sequence number, so the cluster can deduplicate it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SessionState {
    /// The session's ID.
    pub id: u64,
    /// The sequence number of the next write.
    pub next: u64,
}

impl SessionState {
    /// Rebuilds a state from its saved fields.
    pub fn new(id: u64, next: u64) -> Self {
        Self { id, next }
    }
}

/// The sequence numbers of a session. Nodes use it too, for the writes that they forward.
#[derive(Debug)]
pub struct Session {
    id: u64,
    /// The first sequence number after the session was resumed. The previous process may have used
    /// it. 0 if the session was not resumed.
    resumed_at: u64,
    window: Mutex<Window>,
    /// Notified when a full window advances.
    window_advanced: Notify,
}

/// The sliding window of sequence numbers, starting at the oldest in-flight write.
#[derive(Debug)]
struct Window {
    size: usize,
    /// The lowest in-flight number, or the next number if nothing is in flight.
    first: u64,
    /// Whether writes `first`, `first + 1`, … have completed. The first element is always `false`.
    done: VecDeque<bool>,
}

/// A permit to send a write with this sequence number. Dropping it means that the client is no
/// longer waiting for the response.
#[derive(Debug)]
pub struct Ticket {
    session: Arc<Session>,
    sequence: u64,
}

impl Session {
    /// A new session with a window of this size.
    pub fn new(id: u64, size: usize) -> Arc<Self> {
        Self::from_state(SessionState { id, next: 1 }, 0, size)
    }

    pub(crate) fn resumed(state: SessionState) -> Arc<Self> {
        Self::from_state(state, state.next, WINDOW)
    }

    fn from_state(state: SessionState, resumed_at: u64, size: usize) -> Arc<Self> {
        let SessionState { id, next } = state;
        let window = Mutex::new(Window { size, first: next.max(1), done: VecDeque::new() });
        Arc::new(Self { id, resumed_at, window, window_advanced: Notify::new() })
    }

    /// The ID and the next sequence number.
    pub fn state(&self) -> SessionState {
        let window = self.window();
        SessionState { id: self.id, next: window.first + window.done.len() as u64 }
    }

    /// Takes the next sequence number, waiting while the window is full. The caller enforces the
    /// timeout.
    pub(crate) async fn ticket(self: &Arc<Self>) -> Ticket {
        loop {
            let window_advanced = self.window_advanced.notified(); // Register first to avoid a lost wakeup.
            if let Some(ticket) = self.try_ticket() {
                return ticket;
            }
            window_advanced.await;
        }
    }

    /// Takes the next sequence number, unless the window is full.
    pub fn try_ticket(self: &Arc<Self>) -> Option<Ticket> {
        let sequence = self.window().allocate()?;
        Some(Ticket { session: Arc::clone(self), sequence })
    }

    fn window(&self) -> std::sync::MutexGuard<'_, Window> {
        self.window.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Ticket {
    /// The session header for the next attempt of this write.
    pub fn header(&self) -> raft_api::pb::Session {
        raft_api::pb::Session {
            id: self.session.id,
            sequence: self.sequence,
            first_outstanding: self.session.window().first,
        }
    }

    /// Whether a previous process may have made this write.
    pub(crate) fn may_be_retry(&self) -> bool {
        self.sequence == self.session.resumed_at
    }

    /// Whether the ticket belongs to this session.
    pub(crate) fn belongs_to(&self, session: &Arc<Session>) -> bool {
        Arc::ptr_eq(&self.session, session)
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        if self.session.window().finish(self.sequence) {
            self.session.window_advanced.notify_waiters();
        }
    }
}

impl Window {
    fn allocate(&mut self) -> Option<u64> {
        if self.done.len() == self.size {
            return None;
        }
        self.done.push_back(false);
        Some(self.first + self.done.len() as u64 - 1)
    }

    /// Marks a number as completed. Returns whether a full window advanced.
    fn finish(&mut self, sequence: u64) -> bool {
        let was_full = self.done.len() == self.size;
        let position = usize::try_from(sequence - self.first).expect("it is within the window");
        self.done[position] = true;
        while self.done.front() == Some(&true) {
            self.done.pop_front();
            self.first += 1;
        }
        was_full && self.done.len() < self.size
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn session_first_outstanding_is_the_oldest_write() {
        let mut window = Window { size: WINDOW, first: 1, done: VecDeque::new() };
        assert_eq!(
            [window.allocate(), window.allocate(), window.allocate()],
            [Some(1), Some(2), Some(3)]
        );
        window.finish(2);
        assert_eq!(window.first, 1, "1 is still in flight");
        window.finish(1);
        assert_eq!(window.first, 3);
        window.finish(3);
        assert_eq!((window.first, window.allocate()), (4, Some(4)));
    }

    #[test]
    fn no_write_runs_ahead_of_the_oldest_by_more_than_the_window() {
        let mut window = Window { size: WINDOW, first: 1, done: VecDeque::new() };
        let size = u64::try_from(WINDOW).unwrap();
        assert_eq!((1..=size).filter_map(|_| window.allocate()).count(), WINDOW);
        assert_eq!(window.allocate(), None);
        assert!(!window.finish(2), "the oldest holds the window");
        assert_eq!(window.allocate(), None);
        assert!(window.finish(1));
        assert_eq!(window.allocate(), Some(size + 1));
    }
}
