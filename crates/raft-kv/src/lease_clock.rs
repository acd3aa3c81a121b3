//! Lease expiry. Time is passed in, so that the simulator can run this code.
//!
//! Each grant or renewal gives the lease a new *serial number*. Every node has its own
//! [`LeaseClock`], which starts a timer when it sees a new serial number. The client sent its
//! request before that, so no timer fires early. The leader proposes revoking an overdue lease, on
//! condition that its serial number is unchanged. This makes an expiry harmless even if it is late,
//! duplicated, or proposed by a node that has not applied all entries.
//!
//! A client cannot renew its lease while there is no leader, so a node extends its timers when it
//! sees a new leader. Each timer is extended only once, or frequent elections could keep a lease
//! alive forever. An extended timer runs only while there is a leader, so a second outage does not
//! use up the extension. A pause of the node itself is an outage too, even if it causes no
//! election.

use std::time::Duration;

use crate::request::Revoke;
use crate::tree::Tree;
use crate::{Lease, Store};

/// The interval between calls to [`LeaseClock::tick`].
pub const TICK: Duration = Duration::from_millis(100);

/// The leader retries an expiry after this delay if the lease still exists.
pub const RETRY: Duration = Duration::from_secs(1);

/// The grace period for renewing a lease after an election, unless its TTL is shorter.
pub const GRACE_MAX: Duration = Duration::from_secs(10);

/// A longer interval between two ticks means that the process was paused.
const TICK_GAP_MAX: Duration = Duration::from_millis(500);

/// A tick returns at most this many expiries.
pub const EXPIRIES_MAX: usize = 1000;

/// A tick starts at most this many timers.
const STARTS_MAX: usize = 1000;

/// A tick checks at most this many timers for revoked leases. It checks more timers than it starts,
/// so the timers of revoked leases cannot pile up.
const SWEEPS_MAX: usize = 2 * STARTS_MAX;

/// A node's lease timers.
///
/// A restarted node needs a new clock, which gives each lease its full TTL. The clock remains valid
/// after installing a snapshot, because serial numbers are the same on all nodes.
#[derive(Clone, Debug, Default)]
pub struct LeaseClock {
    timers: Tree<i64, Timer>,
    /// The IDs of all timers, ordered by [`Timer::due`].
    queue: Tree<(Nanos, i64), ()>,
    /// The highest serial number for which a timer was started.
    serial: u64,
    /// The ID at which the sweep for revoked leases resumes.
    sweep_from: i64,
    /// The latest leader's term, and when this node learned of it or resumed from a pause.
    election: Option<(u64, Duration)>,
    /// The time of the last tick.
    last_tick: Nanos,
    /// The total time that this node has spent paused or without a known leader.
    leaderless_time: Nanos,
    is_behind: bool,
}

#[derive(Clone, Copy, Debug)]
struct Timer {
    serial: u64,
    deadline: Nanos,
    /// When the timer is next checked: at the deadline, and periodically after that.
    due: Nanos,
    /// [`LeaseClock::leaderless_time`] when the deadline was last extended, or [`NOT_EXTENDED`].
    leaderless_time: Nanos,
}

/// Sentinel for a timer that has not been extended. An `Option` would make each timer larger.
const NOT_EXTENDED: Nanos = Nanos::MAX;

/// A timestamp half the size of a `Duration`. The longest TTL uses half of its range.
type Nanos = u64;

fn nanos(time: Duration) -> Nanos {
    time.as_nanos().try_into().unwrap_or(Nanos::MAX)
}

impl LeaseClock {
    /// Syncs the timers with the store and returns the expiries to propose. The caller can ignore
    /// their outcome.
    ///
    /// `now` is monotonic, and must be read after the last change to the store. `leader_term` is
    /// the current term if a leader is known. `capacity` is the number of expiries that the node
    /// can propose: 0 unless it is the leader.
    pub fn tick(
        &mut self,
        now: Duration,
        store: &Store,
        leader_term: Option<u64>,
        capacity: usize,
    ) -> Vec<Revoke> {
        if let Some(term) = leader_term
            && self.election.is_none_or(|(last_term, _)| last_term < term)
        {
            self.election = Some((term, now));
        }
        let previous_tick = std::mem::replace(&mut self.last_tick, nanos(now));
        if leader_term.is_none() {
            self.leaderless_time += self.last_tick.saturating_sub(previous_tick);
        }
        self.start_timers(now, store);
        self.sweep(store);
        self.expire(nanos(now), store, capacity)
    }

    /// Treats the time since the last tick as an outage if the process was paused. Must be called
    /// before each tick.
    pub fn check_for_pause(&mut self, now: Duration) {
        let gap = nanos(now).saturating_sub(self.last_tick);
        if nanos(TICK_GAP_MAX) < gap
            && let Some((_, available_since)) = &mut self.election
        {
            *available_since = now;
            self.leaderless_time += gap - nanos(TICK);
            self.last_tick = nanos(now);
        }
    }

    /// Whether some grants or renewals still have no timer, so that the next tick should run
    /// immediately.
    pub fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// Whether the clock has no timers.
    pub fn is_empty(&self) -> bool {
        self.timers.len() == 0
    }

    /// A lease's remaining TTL on this node.
    pub fn remaining(&self, now: Duration, lease: Lease) -> Duration {
        match self.timers.get(&lease.id).filter(|(_, timer)| timer.serial == lease.serial) {
            Some((_, timer)) => {
                Duration::from_nanos(self.extended_deadline(timer, lease)).saturating_sub(now)
            }
            None => ttl(lease),
        }
    }

    fn start_timers(&mut self, now: Duration, store: &Store) {
        let mut leases = store.leases_after(self.serial);
        for lease in leases.by_ref().take(STARTS_MAX) {
            let serial = lease.serial;
            let deadline = nanos(now + ttl(lease));
            self.set(
                lease.id,
                Timer { serial, deadline, due: deadline, leaderless_time: NOT_EXTENDED },
            );
            self.serial = serial;
        }
        self.is_behind = leases.next().is_some();
    }

    /// Removes timers of revoked leases, whose deadlines may be years away.
    fn sweep(&mut self, store: &Store) {
        for _ in 0..SWEEPS_MAX.min(self.timers.len()) {
            // Unless the clock is behind, each lease has a timer.
            if !self.is_behind && self.timers.len() == store.lease_count() {
                return;
            }
            let next = self.timers.iter_from(&self.sweep_from).next();
            let Some(&(id, _)) = next.or_else(|| self.timers.iter().next()) else { return };
            self.sweep_from = id.wrapping_add(1);
            if store.lease(id).is_none() {
                self.remove(id);
            }
        }
    }

    fn expire(&mut self, now: Nanos, store: &Store, capacity: usize) -> Vec<Revoke> {
        let mut expiries = Vec::new();
        for _ in 0..EXPIRIES_MAX {
            let Some(&((due, id), ())) = self.queue.iter().next() else { break };
            if now < due {
                break;
            }
            let (_, mut timer) = *self.timers.get(&id).expect("every queue entry has a timer");
            // If the lease has a newer serial number, `start_timers` has yet to reach it.
            let Some(lease) = store.lease(id).filter(|lease| lease.serial == timer.serial) else {
                self.remove(id);
                continue;
            };
            let deadline = self.extended_deadline(&timer, lease);
            if now < deadline {
                timer = Timer {
                    deadline,
                    due: deadline,
                    leaderless_time: self.leaderless_time,
                    ..timer
                };
            } else if capacity == 0 {
                // Check again at the next tick, when this node may have become leader.
                timer.due = now + 1;
            } else if expiries.len() < capacity {
                expiries.push(Revoke::expiry(id, timer.serial));
                timer.due = now + nanos(RETRY);
            } else {
                break;
            }
            self.set(id, timer);
        }
        expiries
    }

    /// A timer's deadline, including the election grace period. It is computed lazily, because an
    /// election would otherwise have to update every timer, and there may be millions.
    fn extended_deadline(&self, timer: &Timer, lease: Lease) -> Nanos {
        if timer.leaderless_time != NOT_EXTENDED {
            return timer.deadline.saturating_add(self.leaderless_time - timer.leaderless_time);
        }
        match self.election {
            Some((_, elected_at)) => {
                timer.deadline.max(nanos(elected_at + ttl(lease).min(GRACE_MAX)))
            }
            None => timer.deadline,
        }
    }

    fn set(&mut self, id: i64, timer: Timer) {
        if let Some(old) = self.timers.insert(id, timer) {
            self.queue.remove(&(old.due, id));
        }
        self.queue.insert((timer.due, id), ());
    }

    fn remove(&mut self, id: i64) {
        if let Some((_, old)) = self.timers.remove(&id) {
            self.queue.remove(&(old.due, id));
        }
    }
}

fn ttl(lease: Lease) -> Duration {
    Duration::from_secs(lease.ttl.try_into().unwrap_or(0))
}

#[cfg(test)]
mod tests;
