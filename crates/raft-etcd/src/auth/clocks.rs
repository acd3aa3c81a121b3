//! The clocks by which tokens expire.
//!
//! A token's expiry is a time on its issuer's clock, so another member must compare it with that
//! clock. Members exchange their clocks when they connect. Each is the wall clock at startup plus
//! monotonic time, so that a later step of a wall clock changes nothing.

use std::collections::BTreeMap;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;

/// This node's clock, and those of the members that it has connected to.
#[derive(Debug)]
pub struct MemberClocks {
    own: Reading,
    peers: Mutex<BTreeMap<u64, Reading>>,
}

/// A time since the Unix epoch, and when a clock showed it.
#[derive(Clone, Copy, Debug)]
struct Reading {
    time: Duration,
    at: Instant,
}

impl Default for MemberClocks {
    fn default() -> Self {
        Self { own: Reading { time: unix_time(), at: Instant::now() }, peers: Mutex::default() }
    }
}

impl MemberClocks {
    /// The time on this node's clock.
    pub fn own_time(&self) -> Duration {
        self.own.now()
    }

    /// Records the time that a member has just sent.
    pub fn record(&self, member: u64, time: Duration) {
        self.peers.lock().insert(member, Reading { time, at: Instant::now() });
    }

    /// The time on a member's clock, or on this node's if that is unknown.
    pub(super) fn time_of(&self, member: u64) -> Duration {
        self.peers.lock().get(&member).unwrap_or(&self.own).now()
    }
}

impl Reading {
    fn now(self) -> Duration {
        self.time.saturating_add(self.at.elapsed())
    }
}

/// The wall clock.
pub(super) fn unix_time() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}
