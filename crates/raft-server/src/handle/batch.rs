//! A reorder buffer for the results of streamed requests, which reach the driver in batches.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::task::Waker;

use parking_lot::Mutex;
use raft_replica::{Outcome, Refused};
use raft_rpc::{Reservation, ResponseBudget};

use super::{ReplyMessage, RequestError, RequestResult};

/// The receiving half, owned by the stream. It yields results in request order. Once it is dropped,
/// the driver skips any requests that it has not started.
#[derive(Debug)]
pub(crate) struct StreamResults(Arc<SharedSlots>);

/// The driver's sending half for one batch. Dropping it marks all pending results as lost.
#[derive(Debug)]
pub(crate) struct BatchReplies {
    shared: Arc<SharedSlots>,
    /// The positions of the requests in the stream.
    positions: Range<u64>,
    unanswered: usize,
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
    task: Option<Waker>,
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
        BatchReplies { shared: Arc::clone(&self.0), positions, unanswered: requests }
    }

    /// Moves the completed prefix of results to `into`. The next result wakes `task`.
    pub(crate) fn take(&self, task: &Waker, into: &mut VecDeque<ReplyMessage>) {
        let mut slots = self.0.slots.lock();
        while let Some(Some(result)) = slots.results.pop_front_if(|slot| slot.is_some()) {
            slots.first += 1;
            into.push_back(result);
        }
        slots.task = Some(task.clone());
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
        self.unanswered -= 1;
        let position = self.positions.end - 1 - later_requests;
        let mut slots = self.shared.slots.lock();
        let is_first = self.positions.contains(&position) && slots.fill(position, || reply);
        assert!(is_first || slots.is_closed, "a request completes only once");
    }

    /// Completes all pending requests with this result.
    pub(super) fn send_rest(&mut self, result: &RequestResult) {
        if std::mem::take(&mut self.unanswered) != 0 {
            let mut slots = self.shared.slots.lock();
            for position in self.positions.clone() {
                slots.fill(position, || ReplyMessage { result: result.clone(), applied: None });
            }
        }
    }

    /// The number of pending requests.
    pub(crate) fn unanswered(&self) -> usize {
        self.unanswered
    }

    /// Whether the stream is closed.
    pub(super) fn is_closed(&self) -> bool {
        self.shared.slots.lock().is_closed
    }
}

impl Drop for BatchReplies {
    fn drop(&mut self) {
        self.send_rest(&self.shared.lost());
    }
}

impl Slots {
    /// Stores a result. Returns false if the request has already completed or the stream is closed.
    fn fill(&mut self, position: u64, reply: impl FnOnce() -> ReplyMessage) -> bool {
        let at = position.checked_sub(self.first).and_then(|at| usize::try_from(at).ok());
        let Some(slot @ None) = at.and_then(|at| self.results.get_mut(at)) else { return false };
        *slot = Some(reply());
        if let Some(task) = self.task.take() {
            task.wake();
        }
        true
    }
}
