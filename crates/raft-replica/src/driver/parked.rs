//! The queue of requests that are waiting for a leader.

use std::collections::VecDeque;
use std::time::Duration;

use raft_core::{Instant, Token};

use super::ClientRequest;

/// How long a request waits for a leader. This is shorter than the timeout of raft-sdk's first
/// attempt, so the client sees the rejection and tries other nodes. The client and the services
/// retry until the request's deadline.
pub const PARK_TIMEOUT: Duration = Duration::from_millis(500);

/// Parked requests with their deadlines, in arrival order and thus in deadline order.
#[derive(Debug)]
pub(super) struct ParkedRequests {
    queue: VecDeque<(Instant, ClientRequest)>,
    /// The memory that is left for more requests.
    free_bytes: usize,
}

impl ParkedRequests {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { queue: VecDeque::new(), free_bytes: bytes_max }
    }

    /// Parks a request, or returns its token if the queue is full.
    pub(super) fn push(&mut self, now: Instant, request: ClientRequest) -> Result<(), Token> {
        let bytes = request.operation.memory();
        self.free_bytes = self.free_bytes.checked_sub(bytes).ok_or(request.token)?;
        self.queue.push_back((now.after(PARK_TIMEOUT), request));
        Ok(())
    }

    /// Removes and returns the oldest request.
    pub(super) fn pop(&mut self) -> Option<ClientRequest> {
        let (_deadline, request) = self.queue.pop_front()?;
        self.free_bytes += request.operation.memory();
        Some(request)
    }

    /// Removes and returns the oldest request, if it has timed out.
    pub(super) fn pop_expired(&mut self, now: Instant) -> Option<ClientRequest> {
        if self.next_deadline()? <= now { self.pop() } else { None }
    }

    /// When the oldest request times out.
    pub(super) fn next_deadline(&self) -> Option<Instant> {
        self.queue.front().map(|(deadline, _)| *deadline)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::Limits;

    /// A parked request expires at its deadline, and no earlier.
    #[test]
    fn parked_requests_expire() {
        let mut parked = ParkedRequests::new(usize::MAX);
        parked.push(Instant(0), ClientRequest::write(1, 0)).unwrap();
        let deadline = parked.next_deadline().unwrap();
        assert!(parked.pop_expired(Instant(deadline.0 - 1)).is_none());
        assert_eq!(parked.pop_expired(deadline).unwrap().token, Token(1));
        assert_eq!(parked.next_deadline(), None);
    }

    /// Parked requests are bounded by memory only.
    #[test]
    fn parking_is_bounded() {
        let bytes_max = Limits::default().parked_bytes;
        let mut parked = ParkedRequests::new(bytes_max);
        let mut is_parked = |len| parked.push(Instant(0), ClientRequest::write(1, len)).is_ok();
        assert!((0..5000).all(|_| is_parked(0)));
        assert!(is_parked(bytes_max / 2));
        assert!(!is_parked(bytes_max / 2));
    }
}
