//! A reorder buffer for the results of streamed requests, which reach the event loop in batches.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::task::Waker;

use parking_lot::Mutex;
use raft_replica::{Outcome, Refused};
use raft_rpc::{Reservation, ResponseBudget};

use super::{ReplyMessage, RequestError, RequestResult};

/// The receiving half, owned by the stream. It yields results in request order. Once it is dropped,
/// the event loop skips any requests that it has not started.
#[derive(Debug)]
pub(crate) struct StreamResults(Arc<SharedSlots>);

/// The event loop's sending half for one batch. Dropping it marks all pending results as lost.
#[derive(Debug)]
pub(crate) struct BatchReplies {
    shared: Arc<SharedSlots>,
    /// The positions of the requests in the stream.
    positions: Range<u64>,
    pending_count: usize,
}

#[derive(Debug)]
struct SharedSlots {
    slots: Mutex<Slots>,
    /// The memory budget for large results that the client has yet to read.
    budget: ResponseBudget,
    /// The error returned in place of a result that is lost or exceeds the budget.
    lost: Refused,
}

#[derive(Debug, Default)]
struct Slots {
    /// The position of the first slot in the stream.
    first: u64,
    /// One slot for each request whose result the stream has not taken.
    results: VecDeque<Option<ReplyMessage>>,
    waker: Option<Waker>,
    is_closed: bool,
}

impl SharedSlots {
    fn lost(&self) -> RequestResult {
        Err(RequestError::Replica(self.lost.clone()))
    }
}

impl StreamResults {
    pub(crate) fn new(budget: ResponseBudget, lost: Refused) -> Self {
        Self(Arc::new(SharedSlots { slots: Mutex::default(), budget, lost }))
    }

    /// Starts a batch for the stream's next requests.
    pub(crate) fn batch(&self, requests: usize) -> BatchReplies {
        let mut slots = self.0.slots.lock();
        let start = slots.first + slots.results.len() as u64;
        slots.results.extend(std::iter::repeat_with(|| None).take(requests));
        let positions = start..start + requests as u64;
        BatchReplies { shared: Arc::clone(&self.0), positions, pending_count: requests }
    }

    /// Moves the completed prefix of results to `out`. The next result wakes `waker`.
    pub(crate) fn take(&self, waker: &Waker, out: &mut VecDeque<ReplyMessage>) {
        let mut slots = self.0.slots.lock();
        while let Some(Some(result)) = slots.results.pop_front_if(|slot| slot.is_some()) {
            slots.first += 1;
            out.push_back(result);
        }
        slots.waker = Some(waker.clone());
    }
}

impl Drop for StreamResults {
    fn drop(&mut self) {
        *self.0.slots.lock() = Slots { is_closed: true, ..Slots::default() };
    }
}

impl BatchReplies {
    /// Sends the result of one request. `later_requests` is the number of requests after it in the
    /// batch. A large result that exceeds the budget is reported as lost.
    pub(crate) fn send(&mut self, later_requests: u64, mut reply: ReplyMessage) {
        if let Ok(Outcome::Applied { result, .. } | Outcome::Read { result, .. }) =
            &mut reply.result
            && Reservation::is_needed(result.len())
        {
            match self.shared.budget.try_take(result.len()) {
                Some(reservation) => *result = reservation.hold(std::mem::take(result)),
                None => reply.result = self.shared.lost(),
            }
        }
        self.pending_count -= 1;
        let position = self.positions.end - 1 - later_requests;
        let mut slots = self.shared.slots.lock();
        let is_first = self.positions.contains(&position) && slots.fill(position, || reply);
        assert!(is_first || slots.is_closed, "a request completes only once");
    }

    /// Completes all pending requests with this result.
    pub(super) fn complete_remaining(&mut self, result: &RequestResult) {
        if std::mem::take(&mut self.pending_count) != 0 {
            let mut slots = self.shared.slots.lock();
            for position in self.positions.clone() {
                slots.fill(position, || ReplyMessage { result: result.clone(), applied: None });
            }
        }
    }

    /// The number of pending requests.
    pub(crate) fn pending_count(&self) -> usize {
        self.pending_count
    }

    /// Whether the stream is closed.
    pub(super) fn is_closed(&self) -> bool {
        self.shared.slots.lock().is_closed
    }
}

impl Drop for BatchReplies {
    fn drop(&mut self) {
        self.complete_remaining(&self.shared.lost());
    }
}

impl Slots {
    /// Stores a result. Returns false if the request has already completed or the stream is closed.
    fn fill(&mut self, position: u64, reply: impl FnOnce() -> ReplyMessage) -> bool {
        let offset =
            position.checked_sub(self.first).and_then(|offset| usize::try_from(offset).ok());
        let Some(slot @ None) = offset.and_then(|offset| self.results.get_mut(offset)) else {
            return false;
        };
        *slot = Some(reply());
        if let Some(waker) = self.waker.take() {
            waker.wake();
        }
        true
    }
}
