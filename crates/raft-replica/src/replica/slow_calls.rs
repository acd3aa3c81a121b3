//! The slow log: identifies the state machine call that delayed a turn. Timing never affects a
//! result, and is disabled unless the event loop provides a clock.

use std::fmt;
use std::time::Duration;

use raft_core::Index;

use super::Replica;
use crate::StateMachine;

/// A call may take 1/3 of the election timeout. The heartbeat interval is at most another third.
const BUDGET_DIVISOR: u32 = 3;

/// How much of a query is searched for its name.
const NAME_BYTES_MAX: usize = 48;

/// A state machine call that exceeded its time budget.
#[derive(Debug)]
pub struct SlowCall {
    call: String,
    elapsed: Duration,
    budget: Duration,
}

impl fmt::Display for SlowCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { call, elapsed, budget } = self;
        write!(f, "{call} took {} ms, but its budget is {budget:.0?}", elapsed.as_millis())
    }
}

#[derive(Clone, Copy)]
pub(super) enum Call<'a> {
    Apply(Index),
    Query(&'a [u8]),
}

impl fmt::Display for Call<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Apply(index) => write!(f, "`apply` (log entry {index})"),
            Self::Query(query) => {
                // The first word is usually the variant name. The arguments may be confidential.
                let prefix = &query[..query.len().min(NAME_BYTES_MAX)];
                let mut words = prefix.split(|byte| !byte.is_ascii_alphabetic() && *byte != b'_');
                match words.find(|word| !word.is_empty()) {
                    Some(name) => write!(f, "`query` ({})", name.escape_ascii()),
                    None => write!(f, "`query` ({} bytes)", query.len()),
                }
            }
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct CallTimer {
    clock: Option<fn() -> Duration>,
    budget: Duration,
    slowest: Option<SlowCall>,
}

impl CallTimer {
    /// The current time, if timing is enabled.
    #[inline]
    pub(super) fn now(&self) -> Option<Duration> {
        self.clock.map(|clock| clock())
    }

    /// Records a call that has just returned.
    #[inline]
    pub(super) fn record(&mut self, call: Call<'_>, started_at: Option<Duration>) {
        let Some((started_at, now)) = started_at.zip(self.now()) else { return };
        let elapsed = now.saturating_sub(started_at);
        if self.slowest.as_ref().map_or(self.budget, |slowest| slowest.elapsed) < elapsed {
            self.slowest = Some(SlowCall { call: call.to_string(), elapsed, budget: self.budget });
        }
    }
}

impl<S: StateMachine> Replica<S> {
    /// Times each `apply` and `query` call with this monotonic clock.
    pub fn time_calls(&mut self, clock: fn() -> Duration) {
        let budget = self.node.config().election_timeout / BUDGET_DIVISOR;
        self.call_timer = CallTimer { clock: Some(clock), budget, slowest: None };
    }

    /// Takes the slowest unreported call that exceeded its budget.
    pub fn take_slow_call(&mut self) -> Option<SlowCall> {
        self.call_timer.slowest.take()
    }
}
