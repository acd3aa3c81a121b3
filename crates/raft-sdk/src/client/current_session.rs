//! The session used for new writes.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::session::{Session, SessionState, Ticket, WINDOW};

/// The session that all clones of a client share, if they have one.
///
/// Invariant: only one task at a time opens a session, and a write discards only its own ticket's
/// session. Concurrent writes that find their session expired therefore share one replacement.
#[derive(Debug, Default)]
pub(super) struct CurrentSession {
    session: Mutex<Option<Arc<Session>>>,
    /// Held while opening a session.
    opening: tokio::sync::Mutex<()>,
}

/// An exclusive permit to open a session.
pub(super) struct OpenPermit<'a> {
    current: &'a CurrentSession,
    _guard: tokio::sync::MutexGuard<'a, ()>,
}

impl CurrentSession {
    pub(super) fn get(&self) -> Option<Arc<Session>> {
        self.lock().clone()
    }

    /// Takes the next sequence number, if there is a session and its window is not full.
    pub(super) fn try_ticket(&self) -> Option<Ticket> {
        self.lock().as_ref().and_then(Session::try_ticket)
    }

    /// Waits until no other task is opening a session.
    pub(super) async fn permit_to_open(&self) -> OpenPermit<'_> {
        OpenPermit { current: self, _guard: self.opening.lock().await }
    }

    /// Resumes another process's session.
    pub(super) fn resume(&self, state: SessionState) {
        *self.lock() = Some(Session::resumed(state));
    }

    /// Discards this ticket's session, unless it has already been replaced.
    pub(super) fn discard(&self, ticket: &Ticket) {
        let mut current = self.lock();
        if current.as_ref().is_some_and(|session| ticket.belongs_to(session)) {
            *current = None;
        }
    }

    fn lock(&self) -> MutexGuard<'_, Option<Arc<Session>>> {
        self.session.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl OpenPermit<'_> {
    /// Stores the session that the leader has opened with this ID.
    pub(super) fn store(&self, id: u64) -> Arc<Session> {
        let session = Session::new(id, WINDOW);
        *self.current.lock() = Some(Arc::clone(&session));
        session
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn session_is_discarded_only_by_its_own_ticket() {
        let current = CurrentSession::default();
        current.permit_to_open().await.store(1);
        let old_ticket = current.try_ticket().unwrap();
        current.discard(&old_ticket);
        assert!(current.get().is_none());

        current.permit_to_open().await.store(2);
        current.discard(&old_ticket);
        assert_eq!(current.get().unwrap().state().id, 2);
    }

    #[tokio::test]
    async fn session_is_opened_by_one_task_at_a_time() {
        let current = CurrentSession::default();
        let permit = current.permit_to_open().await;
        assert!(current.permit_to_open().now_or_never().is_none());
        drop(permit);
        assert!(current.permit_to_open().now_or_never().is_some());
    }
}
