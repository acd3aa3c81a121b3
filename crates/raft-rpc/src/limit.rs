//! Dynamic limits, which track the memory available to the process.

use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::Semaphore;

/// A limit that can change at run time. Cheap to clone.
#[derive(Clone)]
pub struct Limit(Arc<dyn Fn() -> usize + Send + Sync>);

/// A semaphore sized by a [`Limit`]. If the limit drops, holders keep their permits, and no new
/// ones are issued until enough are released.
#[derive(Debug)]
pub struct LimitedSemaphore {
    limit: Limit,
    semaphore: Arc<Semaphore>,
    /// The number of permits that exist, whether free or held.
    size: AtomicUsize,
    resizing: Mutex<()>,
}

impl Limit {
    /// Creates a limit computed by this function, which must be cheap.
    pub fn new(current: impl Fn() -> usize + Send + Sync + 'static) -> Self {
        Self(Arc::new(current))
    }

    /// The current value.
    pub fn get(&self) -> usize {
        (self.0)()
    }

    /// Returns a limit derived from this one.
    #[must_use]
    pub fn map(&self, derive: impl Fn(usize) -> usize + Send + Sync + 'static) -> Self {
        let source = self.clone();
        Self::new(move || derive(source.get()))
    }
}

impl From<usize> for Limit {
    fn from(fixed: usize) -> Self {
        Self::new(move || fixed)
    }
}

impl fmt::Debug for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Limit").field(&self.get()).finish()
    }
}

impl LimitedSemaphore {
    /// Creates a semaphore whose permits are all free.
    pub fn new(limit: Limit) -> Self {
        let semaphore = Arc::new(Semaphore::new(0));
        Self { limit, semaphore, size: AtomicUsize::new(0), resizing: Mutex::default() }
    }

    /// Resizes the semaphore to the current limit, and returns it. Call this for every use.
    pub fn current(&self) -> &Arc<Semaphore> {
        if self.size.load(Ordering::Acquire) != self.max() {
            self.resize();
        }
        &self.semaphore
    }

    /// The current limit.
    pub fn max(&self) -> usize {
        self.limit.get().min(Semaphore::MAX_PERMITS)
    }

    /// The number of permits held. It may exceed a limit that was lowered.
    pub fn held(&self) -> usize {
        self.size.load(Ordering::Acquire).saturating_sub(self.semaphore.available_permits())
    }

    fn resize(&self) {
        let _resizing = self.resizing.lock().unwrap_or_else(PoisonError::into_inner);
        let size = self.size.load(Ordering::Acquire);
        let max = self.max();
        let new_size = if size < max {
            self.semaphore.add_permits(max - size);
            max
        } else {
            size - self.semaphore.forget_permits(size - max)
        };
        self.size.store(new_size, Ordering::Release);
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Returns a limit, and the function that changes it.
    pub(crate) fn adjustable_limit(first: usize) -> (Limit, impl Fn(usize)) {
        let written = Arc::new(AtomicUsize::new(first));
        let read = Arc::clone(&written);
        let limit = Limit::new(move || read.load(Ordering::Relaxed));
        (limit, move |max| written.store(max, Ordering::Relaxed))
    }

    #[test]
    fn semaphore_follows_its_limit_while_permits_are_held() {
        let (limit, set) = adjustable_limit(10);
        let permits = LimitedSemaphore::new(limit);
        let take = |count| permits.current().try_acquire_many(count).ok();
        let five = take(5).unwrap();
        let three = take(3).unwrap();
        set(4);
        assert!(take(1).is_none());
        assert_eq!((permits.held(), permits.max()), (8, 4));
        drop(three);
        assert!(take(1).is_none(), "five are still held");
        drop(five);
        assert!(take(5).is_none());
        let _four = take(4).unwrap();
        set(20);
        assert!(take(17).is_none() && take(16).is_some());
        assert_eq!(permits.held(), 4);
    }
}
