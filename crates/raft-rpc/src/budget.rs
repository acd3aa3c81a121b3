//! Admission control: a memory budget for partially received messages.
//!
//! The server buffers a whole message before processing it, and the sender may be slow. All
//! connections share the budget. If a chunk would exceed it, the server rejects the call.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tonic::Status;

use crate::Limit;

/// A connection's handle to the budget that all connections share.
#[derive(Clone, Debug)]
pub(crate) struct Budget(Arc<Pool>);

#[derive(Debug)]
struct Pool {
    /// The bytes reserved by all connections.
    reserved: Arc<AtomicUsize>,
    /// The bytes reserved by this connection.
    local: AtomicUsize,
    max: Limit,
}

/// One message's share of the budget.
#[derive(Debug, Default)]
pub struct Share {
    /// `None` means that there is no limit.
    pool: Option<Arc<Pool>>,
    reserved: usize,
}

impl Budget {
    pub(crate) fn new(max: Limit) -> Self {
        Self(Arc::new(Pool { reserved: Arc::default(), local: AtomicUsize::new(0), max }))
    }

    /// Returns the handle for another connection.
    pub(crate) fn connection(&self) -> Self {
        let reserved = Arc::clone(&self.0.reserved);
        Self(Arc::new(Pool { reserved, local: AtomicUsize::new(0), max: self.0.max.clone() }))
    }

    /// Whether this connection holds memory while at least half of the budget is in use.
    pub(crate) fn may_starve_others(&self) -> bool {
        let Pool { reserved, local, max } = &*self.0;
        local.load(Ordering::Relaxed) > 0 && reserved.load(Ordering::Relaxed) >= max.get() / 2
    }

    pub(crate) fn share(&self) -> Share {
        Share { pool: Some(Arc::clone(&self.0)), reserved: 0 }
    }
}

impl Share {
    /// Resizes this message's share to `bytes`.
    pub fn hold(&mut self, bytes: usize) -> Result<(), Status> {
        let Some(pool) = &self.pool else { return Ok(()) };
        if bytes == self.reserved {
            return Ok(());
        }
        let is_shrinking = bytes < self.reserved;
        let update = |total: usize| {
            let new_total = total.checked_sub(self.reserved)?.checked_add(bytes)?;
            (is_shrinking || new_total <= pool.max.get()).then_some(new_total)
        };
        pool.reserved
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, update)
            .map_err(|_full| Status::resource_exhausted("too many large messages at a time"))?;
        pool.local.fetch_add(bytes.wrapping_sub(self.reserved), Ordering::Relaxed);
        self.reserved = bytes;
        Ok(())
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        if self.reserved > 0
            && let Some(pool) = &self.pool
        {
            pool.local.fetch_sub(self.reserved, Ordering::Relaxed);
            pool.reserved.fetch_sub(self.reserved, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Memory released by dropping or shrinking a share is available to other messages.
    #[test]
    fn freed_memory_serves_other_messages() {
        let budget = Budget::new(100.into());
        let mut one = budget.share();
        let mut other = budget.share();
        one.hold(60).unwrap();
        other.hold(40).unwrap();
        assert_eq!(other.hold(41).unwrap_err().code(), tonic::Code::ResourceExhausted);
        one.hold(59).unwrap();
        other.hold(41).unwrap();
        drop(one);
        other.hold(100).unwrap();
        other.hold(0).unwrap();
        assert_eq!(budget.0.reserved.load(Ordering::Relaxed), 0);
        Share::default().hold(usize::MAX).unwrap();
    }
}
