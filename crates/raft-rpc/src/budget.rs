//! Admission control: one memory budget for all requests.
//!
//! A request holds a [`Permit`]. The permit grows as the message arrives, and is dropped when the
//! call responds, reaches its deadline or is cancelled. If it cannot grow, the call is rejected.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tonic::Status;

use crate::Limit;

/// The memory of a call without its message: its stream, headers and futures. Internal.
pub const CALL_BYTES: usize = 4 << 10;

/// A call whose message has at most this size may use the reserve.
pub(crate) const SMALL_MESSAGE_BYTES_MAX: usize = 4 << 10;

/// The memory budget for the requests of all connections. Cheap to clone. Internal.
#[derive(Clone, Debug)]
pub struct RequestBudget(Arc<Account>);

/// One connection's part of the budget.
#[derive(Debug)]
struct Account {
    pool: Arc<Pool>,
    held: AtomicUsize,
}

#[derive(Debug)]
struct Pool {
    held: AtomicUsize,
    max: Limit,
    /// Additional memory for small, complete requests. `None` if only partial messages count.
    reserve: Option<Limit>,
}

/// One request's share of a [`RequestBudget`]. The default permit has no limit. Internal.
#[derive(Debug, Default)]
pub struct Permit {
    budget: Option<RequestBudget>,
    bytes: usize,
    may_use_reserve: bool,
}

/// The budget has no capacity for a request. Internal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Overloaded;

impl RequestBudget {
    /// Creates a budget of `max` bytes. Small requests may exceed it by `reserve`, so that large or
    /// stalled ones cannot starve them.
    pub fn new(max: Limit, reserve: Limit) -> Self {
        Self::account(Arc::new(Pool { held: AtomicUsize::new(0), max, reserve: Some(reserve) }))
    }

    /// Creates a budget that charges a message only until it is complete.
    pub(crate) fn for_partial_messages(max: Limit) -> Self {
        Self::account(Arc::new(Pool { held: AtomicUsize::new(0), max, reserve: None }))
    }

    fn account(pool: Arc<Pool>) -> Self {
        Self(Arc::new(Account { pool, held: AtomicUsize::new(0) }))
    }

    /// Returns the handle for another connection.
    pub(crate) fn connection(&self) -> Self {
        Self::account(Arc::clone(&self.0.pool))
    }

    /// The limit, without the reserve.
    pub fn max(&self) -> &Limit {
        &self.0.pool.max
    }

    /// The memory that all permits hold.
    pub fn held(&self) -> usize {
        self.0.pool.held.load(Ordering::Relaxed)
    }

    /// Whether this connection holds memory while at least half of the budget is in use.
    pub(crate) fn may_starve_others(&self) -> bool {
        self.0.held.load(Ordering::Relaxed) > 0 && self.held() >= self.max().get() / 2
    }

    /// Returns an empty permit.
    pub(crate) fn permit(&self) -> Permit {
        Permit { budget: Some(self.clone()), bytes: 0, may_use_reserve: false }
    }

    /// Returns the permit for a call whose message is complete.
    pub fn admit(&self, message_bytes: usize) -> Result<Permit, Overloaded> {
        let mut permit = self.permit();
        permit.admit(message_bytes).map(|()| permit)
    }

    /// Returns a permit for complete requests that need `bytes` in total.
    pub fn acquire(&self, bytes: usize, are_small: bool) -> Result<Permit, Overloaded> {
        let mut permit = self.permit();
        permit.may_use_reserve = are_small;
        permit.resize(bytes).map(|()| permit)
    }

    /// Whether [`RequestBudget::acquire`] would succeed now.
    pub fn has_capacity(&self, bytes: usize, are_small: bool) -> bool {
        self.0.pool.allows(self.held().saturating_add(bytes), are_small)
    }
}

impl Pool {
    fn allows(&self, total: usize, may_use_reserve: bool) -> bool {
        let reserve = || self.reserve.as_ref().filter(|_| may_use_reserve).map_or(0, Limit::get);
        total.checked_sub(self.max.get()).is_none_or(|excess| excess <= reserve())
    }
}

impl Permit {
    /// Resizes the permit to the received part of a message.
    pub(crate) fn hold(&mut self, bytes: usize) -> Result<(), Status> {
        self.resize(bytes)
            .map_err(|Overloaded| Status::resource_exhausted("too many large messages at a time"))
    }

    /// Resizes the permit for a call whose message is complete.
    pub fn admit(&mut self, message_bytes: usize) -> Result<(), Overloaded> {
        if self.budget.as_ref().is_none_or(|budget| budget.0.pool.reserve.is_none()) {
            return self.resize(0);
        }
        self.may_use_reserve = message_bytes <= SMALL_MESSAGE_BYTES_MAX;
        self.resize(CALL_BYTES + message_bytes)
    }

    /// Like [`Permit::admit`], for an [exempt](crate::server::UnaryRoute::is_exempt) call.
    pub fn admit_exempt(&mut self, message_bytes: usize) -> Result<(), Overloaded> {
        if message_bytes <= SMALL_MESSAGE_BYTES_MAX {
            self.resize(0)
        } else {
            self.admit(message_bytes)
        }
    }

    /// Adds memory that the request turns out to need.
    pub fn grow(&mut self, bytes: usize) -> Result<(), Overloaded> {
        self.resize(self.bytes.saturating_add(bytes))
    }

    /// Releases the memory beyond `bytes`.
    pub(crate) fn shrink_to(&mut self, bytes: usize) {
        if bytes < self.bytes
            && let Some(RequestBudget(account)) = &self.budget
        {
            account.held.fetch_sub(self.bytes - bytes, Ordering::Relaxed);
            account.pool.held.fetch_sub(self.bytes - bytes, Ordering::Relaxed);
            self.bytes = bytes;
        }
    }

    fn resize(&mut self, bytes: usize) -> Result<(), Overloaded> {
        self.shrink_to(bytes);
        if self.bytes < bytes
            && let Some(RequestBudget(account)) = &self.budget
        {
            let added = bytes - self.bytes;
            let Account { pool, held } = &**account;
            let add = |total: usize| {
                total.checked_add(added).filter(|&total| pool.allows(total, self.may_use_reserve))
            };
            pool.held
                .fetch_update(Ordering::Relaxed, Ordering::Relaxed, add)
                .or(Err(Overloaded))?;
            held.fetch_add(added, Ordering::Relaxed);
            self.bytes = bytes;
        }
        Ok(())
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.shrink_to(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Memory released by dropping or shrinking a permit is available to other messages.
    #[test]
    fn freed_memory_serves_other_messages() {
        let budget = RequestBudget::for_partial_messages(100.into());
        let mut one = budget.permit();
        let mut other = budget.permit();
        one.hold(60).unwrap();
        other.hold(40).unwrap();
        assert_eq!(other.hold(41).unwrap_err().code(), tonic::Code::ResourceExhausted);
        one.hold(59).unwrap();
        other.hold(41).unwrap();
        drop(one);
        other.hold(100).unwrap();
        other.admit(100).unwrap();
        assert_eq!(budget.held(), 0);
        Permit::default().hold(usize::MAX).unwrap();
    }

    #[test]
    fn only_small_and_complete_requests_use_the_reserve() {
        let small_call = CALL_BYTES + SMALL_MESSAGE_BYTES_MAX;
        let budget = RequestBudget::new((1 << 20).into(), (2 * small_call).into());
        let mut stalled = budget.permit();
        stalled.hold(1 << 20).unwrap();
        budget.permit().hold(1).unwrap_err();
        budget.admit(SMALL_MESSAGE_BYTES_MAX + 1).unwrap_err();

        let small = [(); 2].map(|()| budget.admit(SMALL_MESSAGE_BYTES_MAX).unwrap());
        assert!(budget.admit(0).is_err() && !budget.has_capacity(1, true));
        budget.permit().admit_exempt(SMALL_MESSAGE_BYTES_MAX).unwrap();
        drop(small);
        assert!(budget.has_capacity(2 * small_call, true) && !budget.has_capacity(1, false));
    }
}
