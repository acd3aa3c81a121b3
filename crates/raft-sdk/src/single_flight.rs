//! Single flight: a query to a custom state machine runs on at most one node at a time.
//!
//! A slow query blocks its node, which then looks like a failed one. Hedging it would block the
//! next node too, until the cluster has no quorum. Once such a query is sent, the client therefore
//! waits for that attempt. A deposed leader's response is still linearizable: a quorum confirmed
//! its read index before the query started.
//!
//! The key-value store bounds the cost of its reads, so they are hedged.

use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use crate::link::Connection;

/// Whether queries on this connection run application code.
pub(crate) fn is_required(connection: &Connection) -> bool {
    connection.identity.state_machine.as_deref().is_some_and(|name| name != "raft-kv")
}

/// The state shared by a query's attempts. One task polls them all, so the atomics only serve to
/// keep its future `Send`.
#[derive(Default)]
pub(crate) struct SingleFlight {
    ended_attempts: AtomicU32,
    /// The last attempt that sent the query, counting from 1.
    sent_by: AtomicU32,
}

/// One attempt's permission to send the query. It expires when the retry loop moves on.
pub(crate) struct Permit<'a> {
    flight: &'a SingleFlight,
    attempt: u32,
}

impl SingleFlight {
    pub(crate) fn permit(&self) -> Permit<'_> {
        Permit { flight: self, attempt: self.current_attempt() }
    }

    pub(crate) fn record_sent(&self) {
        self.sent_by.store(self.current_attempt(), Relaxed);
    }

    pub(crate) fn was_ever_sent(&self) -> bool {
        self.sent_by.load(Relaxed) != 0
    }

    /// Expires the current attempt's permit. Returns whether that attempt has sent the query, in
    /// which case it must complete before the next one starts.
    pub(crate) fn end_attempt(&self) -> bool {
        let attempt = self.current_attempt();
        self.ended_attempts.store(attempt, Relaxed);
        self.sent_by.load(Relaxed) == attempt
    }

    fn current_attempt(&self) -> u32 {
        self.ended_attempts.load(Relaxed) + 1
    }
}

impl Permit<'_> {
    /// Returns whether the attempt may send the query now.
    pub(crate) fn redeem(self) -> bool {
        let is_current = self.attempt == self.flight.current_attempt();
        if is_current {
            self.flight.record_sent();
        }
        is_current
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_attempt_that_connects_after_its_timeout_sends_nothing() {
        let flight = SingleFlight::default();
        let late = flight.permit();
        assert!(!flight.end_attempt());
        assert!(!late.redeem());
        assert!(flight.permit().redeem());
        assert!(flight.end_attempt());
        assert!(!flight.end_attempt());
    }
}
