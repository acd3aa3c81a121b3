//! The session that lets the client repeat writes safely.
//!
//! Each write takes the next sequence number and keeps it for all its attempts. The cluster keeps
//! the answers from the first outstanding number on. To limit their number, a write starts only if
//! its number is less than the size of the window above the oldest write that is still under way.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::Notify;

/// How far the newest write of a client may be ahead of its oldest write under way.
pub(crate) const WINDOW: usize = 4096;

/// The state of a session, with which another process can resume it.
///
/// Save this state before a write. If a process resumes the session and makes the same write again,
/// the write gets the same sequence number. The cluster recognises it if it was done before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionState {
    /// The session's id.
    pub id: u64,
    /// The sequence number of the next write.
    pub next: u64,
}

/// The sequence numbers of a session. Nodes use it too, for the writes that they forward. Internal.
#[derive(Debug)]
pub struct Session {
    id: u64,
    /// The first sequence number after the session was resumed. The previous process may have used
    /// it. 0 if the session was not resumed.
    resumed_at: u64,
    window: Mutex<Window>,
    /// Notified when a full window has room again.
    moved: Notify,
}

/// The sequence numbers from the oldest write under way on.
#[derive(Debug)]
struct Window {
    size: usize,
    /// The smallest number under way. If no write is under way, the next number.
    first: u64,
    /// Whether the writes with the numbers `first`, `first + 1`, … have ended. The first element is
    /// always `false`.
    done: VecDeque<bool>,
}

/// The right to send a write with this sequence number. Dropping the ticket means that the client
/// no longer waits for the answer.
#[derive(Debug)]
pub struct Ticket {
    session: Arc<Session>,
    sequence: u64,
}

impl Session {
    /// A new session with a window of this size.
    pub fn new(id: u64, size: usize) -> Arc<Self> {
        Self::starting(SessionState { id, next: 1 }, 0, size)
    }

    pub(crate) fn resumed(state: SessionState) -> Arc<Self> {
        Self::starting(state, state.next, WINDOW)
    }

    fn starting(state: SessionState, resumed_at: u64, size: usize) -> Arc<Self> {
        let SessionState { id, next } = state;
        let window = Mutex::new(Window { size, first: next.max(1), done: VecDeque::new() });
        Arc::new(Self { id, resumed_at, window, moved: Notify::new() })
    }

    /// The id and the next sequence number.
    pub fn state(&self) -> SessionState {
        let window = self.window();
        SessionState { id: self.id, next: window.first + window.done.len() as u64 }
    }

    /// Takes the next sequence number. Waits while the window is full. The caller limits the wait.
    pub(crate) async fn ticket(self: &Arc<Self>) -> Ticket {
        loop {
            let moved = self.moved.notified(); // Register first, to miss no notification.
            if let Some(ticket) = self.try_ticket() {
                return ticket;
            }
            moved.await;
        }
    }

    /// Takes the next sequence number, unless the window is full.
    pub fn try_ticket(self: &Arc<Self>) -> Option<Ticket> {
        let sequence = self.window().begin()?;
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
    pub(crate) fn may_be_a_repeat(&self) -> bool {
        self.sequence == self.session.resumed_at
    }

    /// Whether the ticket belongs to this session.
    pub(crate) fn is_of(&self, session: &Arc<Session>) -> bool {
        Arc::ptr_eq(&self.session, session)
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        if self.session.window().finish(self.sequence) {
            self.session.moved.notify_waiters();
        }
    }
}

impl Window {
    fn begin(&mut self) -> Option<u64> {
        if self.done.len() == self.size {
            return None;
        }
        self.done.push_back(false);
        Some(self.first + self.done.len() as u64 - 1)
    }

    /// Marks a number as ended. Returns whether a full window has room again.
    fn finish(&mut self, sequence: u64) -> bool {
        let was_full = self.done.len() == self.size;
        let place = usize::try_from(sequence - self.first).expect("lies within the window");
        self.done[place] = true;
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
        assert_eq!([window.begin(), window.begin(), window.begin()], [Some(1), Some(2), Some(3)]);
        window.finish(2);
        assert_eq!(window.first, 1, "1 is still under way");
        window.finish(1);
        assert_eq!(window.first, 3);
        window.finish(3);
        assert_eq!((window.first, window.begin()), (4, Some(4)));
    }

    #[test]
    fn no_write_runs_ahead_of_the_oldest_by_more_than_the_window() {
        let mut window = Window { size: WINDOW, first: 1, done: VecDeque::new() };
        let size = u64::try_from(WINDOW).unwrap();
        assert_eq!((1..=size).filter_map(|_| window.begin()).count(), WINDOW);
        assert_eq!(window.begin(), None);
        assert!(!window.finish(2), "the oldest holds the window");
        assert_eq!(window.begin(), None);
        assert!(window.finish(1));
        assert_eq!(window.begin(), Some(size + 1));
    }
}
