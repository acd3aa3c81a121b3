//! Returns the results of a stream's writes, which reach the driver in batches.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::task::Waker;

use parking_lot::Mutex;
use raft_replica::{Outcome, Refused};
use raft_rpc::{Reservation, ResponseBudget};

use super::{Rejection, ReplyMessage, RequestResult};

/// The stream's end. It takes the results in the order of the writes. When it is dropped, the driver
/// skips the writes that it has not begun.
#[derive(Debug)]
pub(crate) struct StreamResults(Arc<SharedSlots>);

/// The driver's end for one batch. If it is dropped, the outcomes of its unanswered writes are unknown.
#[derive(Debug)]
pub(crate) struct BatchReplies {
    shared: Arc<SharedSlots>,
    /// The positions of the writes in the stream.
    positions: Range<u64>,
    unanswered: usize,
}

#[derive(Debug)]
struct SharedSlots {
    slots: Mutex<Slots>,
    /// The memory for long results that the client has not read.
    budget: ResponseBudget,
}

#[derive(Debug, Default)]
struct Slots {
    /// The position of the first slot in the stream.
    first: u64,
    /// One slot for each write whose result the stream has not taken.
    results: VecDeque<Option<ReplyMessage>>,
    task: Option<Waker>,
    is_closed: bool,
}

const UNKNOWN: RequestResult = Err(Rejection::Replica(Refused::OutcomeUnknown));

impl StreamResults {
    pub(crate) fn new(budget: ResponseBudget) -> Self {
        Self(Arc::new(SharedSlots { slots: Mutex::default(), budget }))
    }

    /// Begins a batch with the next writes of the stream.
    pub(crate) fn batch(&self, writes: usize) -> BatchReplies {
        let mut slots = self.0.slots.lock();
        let start = slots.first + slots.results.len() as u64;
        slots.results.extend(std::iter::repeat_with(|| None).take(writes));
        let positions = start..start + writes as u64;
        BatchReplies { shared: Arc::clone(&self.0), positions, unanswered: writes }
    }

    /// Moves the results that are next in order to `into`. The next result wakes `task`.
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
    /// Sends the result of the write that has this many writes after it in the batch. If a long result
    /// finds no memory, the client does not learn it.
    pub(crate) fn send(&mut self, later_writes: u64, mut reply: ReplyMessage) {
        if let Ok(Outcome::Applied { result, .. }) = &mut reply.ended
            && Reservation::is_needed(result.len())
        {
            match self.shared.budget.try_take(result.len()) {
                Some(reservation) => *result = reservation.hold(std::mem::take(result)),
                None => reply.ended = UNKNOWN,
            }
        }
        self.unanswered -= 1;
        let position = self.positions.end - 1 - later_writes;
        let mut slots = self.shared.slots.lock();
        let is_first = self.positions.contains(&position) && slots.fill(position, || reply);
        assert!(is_first || slots.is_closed, "a write ends once");
    }

    /// Gives all unanswered writes this result.
    pub(super) fn send_rest(&mut self, ended: &RequestResult) {
        if std::mem::take(&mut self.unanswered) != 0 {
            let mut slots = self.shared.slots.lock();
            for position in self.positions.clone() {
                slots.fill(position, || ReplyMessage { ended: ended.clone(), applied: None });
            }
        }
    }

    /// The number of writes without a result.
    pub(crate) fn unanswered(&self) -> usize {
        self.unanswered
    }

    /// Whether the stream has ended.
    pub(super) fn is_closed(&self) -> bool {
        self.shared.slots.lock().is_closed
    }
}

impl Drop for BatchReplies {
    fn drop(&mut self) {
        self.send_rest(&UNKNOWN);
    }
}

impl Slots {
    /// Stores the result of a write, unless the write has had a result or the stream has ended. Returns
    /// whether it did.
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
