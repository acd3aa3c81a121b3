//! Opens this node's sessions on demand, for writes whose client has none.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared, WeakShared};
use raft_sdk::internal::Ticket;
use tokio::time::{Instant, sleep};

use super::{BACKOFF_MAX, ForwardError, Forwarder};
use crate::service::owners::INTERNAL_OWNER;

/// An effectively infinite timeout for opening a session. That future is dropped once no request is
/// waiting for it.
const UNLIMITED: Duration = Duration::from_hours(24);

/// Resolves once a session has a free sequence number.
pub(super) type OpenSessionFuture = BoxFuture<'static, Result<(), ForwardError>>;

impl Forwarder {
    /// Waits for a sequence number from one of this node's sessions, for a write of this size.
    pub(super) async fn ticket(
        self: &Arc<Self>,
        bytes: usize,
        deadline: Instant,
    ) -> Result<Ticket, ForwardError> {
        loop {
            if let Some(ticket) = self.sessions.ticket(bytes) {
                return Ok(ticket);
            }
            tokio::select! {
                biased;
                () = self.expired(deadline) => return Err(self.not_sent_error()),
                opened = self.pending_session() => opened?,
            }
        }
    }

    /// Joins or starts the shared wait for a session with a free sequence number.
    fn pending_session(self: &Arc<Self>) -> Shared<OpenSessionFuture> {
        let mut current = self.pending_session.lock();
        if let Some(running) = current.as_ref().and_then(WeakShared::upgrade)
            && running.peek().is_none()
        {
            return running;
        }
        let pending_session = Arc::clone(self).ensure_session().boxed().shared();
        *current = pending_session.downgrade();
        pending_session
    }

    /// Opens a session or, at the session limit, waits for the oldest writes to complete.
    async fn ensure_session(self: Arc<Self>) -> Result<(), ForwardError> {
        while self.sessions.ticket(0).is_none() {
            if self.sessions.has_capacity() {
                let (_index, session) =
                    self.open_session(INTERNAL_OWNER, Instant::now() + UNLIMITED).await?;
                self.sessions.add(session);
            } else {
                sleep(BACKOFF_MAX).await;
            }
        }
        Ok(())
    }
}
