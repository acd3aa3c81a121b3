//! Admission control: one memory budget for all requests.
//!
//! A request holds a [`Permit`]. The permit grows as the message arrives, and is dropped when the
//! call responds, reaches its deadline or is cancelled. If it cannot grow, the call is rejected.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tonic::Status;

use crate::Limit;

/// The memory of a call without its message: its stream, headers and futures.
pub const CALL_BYTES: usize = 4 << 10;

/// A call whose message has at most this size may use the reserve.
pub(crate) const SMALL_MESSAGE_BYTES_MAX: usize = 4 << 10;

/// The memory budget for the requests of all connections. Cheap to clone.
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
    /// Additional memory for small requests.
    reserve: Limit,
}

/// One request's share of a [`RequestBudget`]. The default permit has no limit.
#[derive(Debug, Default)]
pub struct Permit {
    budget: Option<RequestBudget>,
    bytes: usize,
    class: Class,
}

/// How far a request may fill the budget. Each class leaves memory for the later ones, so stalled
/// uploads cannot block complete requests, nor large requests small ones.
#[derive(Clone, Copy, Debug, Default)]
enum Class {
    /// Two thirds of the limit.
    #[default]
    LargeUpload,
    /// The limit.
    Large,
    /// The limit and half of the reserve.
    SmallUpload,
    /// The limit and the reserve.
    Small,
}

/// The budget has no capacity for a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Overloaded;

impl RequestBudget {
    /// Creates a budget of `max` bytes. Small requests may exceed it by `reserve`.
    pub fn new(max: Limit, reserve: Limit) -> Self {
        Self::account(Arc::new(Pool { held: AtomicUsize::new(0), max, reserve }))
    }

    /// Creates a budget without a reserve, in which large incomplete messages may hold `bytes`.
    pub fn for_uploads(bytes: usize) -> Self {
        Self::new((bytes + bytes / 2).into(), 0.into())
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
        Permit { budget: Some(self.clone()), bytes: 0, class: Class::default() }
    }

    /// Returns the permit for a call whose message is complete.
    pub fn admit(&self, message_bytes: usize) -> Result<Permit, Overloaded> {
        let mut permit = self.permit();
        permit.admit(message_bytes).map(|()| permit)
    }

    /// Returns a permit for complete requests that need `bytes` in total.
    pub fn acquire(&self, bytes: usize, are_small: bool) -> Result<Permit, Overloaded> {
        let mut permit = self.permit();
        permit.class = Class::complete(are_small);
        permit.resize(bytes).map(|()| permit)
    }

    /// Whether [`RequestBudget::acquire`] would succeed now.
    pub fn has_capacity(&self, bytes: usize, are_small: bool) -> bool {
        self.0.pool.allows(self.held().saturating_add(bytes), Class::complete(are_small))
    }
}

impl Class {
    fn complete(is_small: bool) -> Self {
        if is_small { Self::Small } else { Self::Large }
    }
}

impl Pool {
    fn allows(&self, total: usize, class: Class) -> bool {
        let max = self.max.get();
        match class {
            Class::LargeUpload => total <= max - max / 3,
            _ if total <= max => true,
            Class::Large => false,
            Class::SmallUpload => total - max <= self.reserve.get() / 2,
            Class::Small => total - max <= self.reserve.get(),
        }
    }
}

impl From<Overloaded> for Status {
    fn from(Overloaded: Overloaded) -> Self {
        Self::resource_exhausted("too many large messages at a time")
    }
}

impl Permit {
    /// Resizes the permit to the received part of a message.
    pub(crate) fn hold(&mut self, bytes: usize) -> Result<(), Overloaded> {
        let is_small = bytes <= SMALL_MESSAGE_BYTES_MAX;
        self.class = if is_small { Class::SmallUpload } else { Class::LargeUpload };
        self.resize(bytes)
    }

    /// Like [`Permit::hold`], and charges the call itself.
    pub(crate) fn hold_call(&mut self, bytes: usize) -> Result<(), Overloaded> {
        self.hold(bytes)?;
        self.grow(CALL_BYTES)
    }

    /// Resizes the permit for a call whose message is complete.
    pub fn admit(&mut self, message_bytes: usize) -> Result<(), Overloaded> {
        self.class = Class::complete(message_bytes <= SMALL_MESSAGE_BYTES_MAX);
        self.resize(CALL_BYTES + message_bytes)
    }

    /// Like [`Permit::admit`], for an [exempt](crate::server::Dispatch::is_exempt) call.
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
                total.checked_add(added).filter(|&total| pool.allows(total, self.class))
            };
            pool.held.try_update(Ordering::Relaxed, Ordering::Relaxed, add).or(Err(Overloaded))?;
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
        let budget = RequestBudget::for_uploads(100_000);
        let mut one = budget.permit();
        let mut other = budget.permit();
        one.hold(60_000).unwrap();
        other.hold(40_000).unwrap();
        assert_eq!(other.hold(40_001), Err(Overloaded));
        one.hold(59_999).unwrap();
        other.hold(40_001).unwrap();
        drop(one);
        other.hold(100_000).unwrap();
        other.admit(100_000).unwrap();
        drop(other);
        assert_eq!(budget.held(), 0);
        Permit::default().hold(usize::MAX).unwrap();
    }

    #[test]
    fn each_class_leaves_memory_for_the_later_ones() {
        const KIB: usize = 1 << 10;
        let budget = RequestBudget::new((300 * KIB).into(), (16 * KIB).into());
        let upload = |bytes| {
            let mut permit = budget.permit();
            permit.hold_call(bytes).map(|()| permit)
        };
        let _stalled = upload(196 * KIB).unwrap();
        upload(5 * KIB).unwrap_err();
        let _large = budget.admit(96 * KIB).unwrap();
        budget.admit(5 * KIB).unwrap_err();
        let _small_upload = upload(4 * KIB).unwrap();
        upload(0).unwrap_err();
        let small = budget.admit(4 * KIB).unwrap();
        assert!(budget.admit(0).is_err() && !budget.has_capacity(1, true));
        budget.permit().admit_exempt(4 * KIB).unwrap();
        drop(small);
        assert!(budget.has_capacity(8 * KIB, true) && !budget.has_capacity(1, false));
    }
}
