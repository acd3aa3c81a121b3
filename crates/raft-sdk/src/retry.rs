//! Retry state: an operation's attempts, deadlines and final error.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use crate::backoff::Backoff;
use crate::counters::Tally;
use crate::link::Link;
use crate::options::capped;
use crate::trace::{Step, Tracer};
use crate::{ClientError, Failed, FailedKind, Fault, FaultKind, Options, Reasons, Unknown};

/// The timeout for an attempt doubles at most this many times.
const TIMEOUT_EXPONENT_MAX: u32 = 8;

/// The state of an operation across its attempts.
pub(crate) struct RetryState {
    pub(crate) started_at: Instant,
    pub(crate) deadline: Instant,
    /// The base attempt timeout, doubled for each attempt that timed out.
    pub(crate) attempt_timeout: Duration,
    pub(crate) attempts: u32,
    /// How many attempts timed out.
    pub(crate) timeouts: u32,
    /// Whether the client followed the leader hint in the last rejection.
    pub(crate) has_followed_hint: bool,
    /// How many attempts at a write may have taken effect.
    pub(crate) unresolved_attempts: usize,
    pub(crate) is_write_in_flight: bool,
    pub(crate) reasons: Reasons,
    pub(crate) backoff: Backoff,
    tracer: Option<Tracer>,
}

/// Why the retry loop gave up.
pub(crate) enum RequestError {
    /// The operation fails with this error.
    Final(ClientError),
    /// The leader no longer knows the session, and no attempt in this session can have taken
    /// effect.
    SessionExpired,
}

impl RetryState {
    pub(crate) fn new(options: &Options, timeout: Duration) -> Self {
        let started_at = Instant::now();
        Self {
            started_at,
            deadline: started_at + capped(timeout),
            attempt_timeout: options.attempt_timeout,
            attempts: 0,
            timeouts: 0,
            has_followed_hint: false,
            unresolved_attempts: 0,
            is_write_in_flight: false,
            reasons: Reasons::default(),
            backoff: Backoff::new(options),
            tracer: options.tracer.clone(),
        }
    }

    pub(crate) fn maybe_applied(&self) -> bool {
        self.unresolved_attempts > 0
    }

    pub(crate) fn remaining(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// The time spent, capped at the deadline so that scheduling delays do not count.
    fn elapsed(&self) -> Duration {
        Instant::now().min(self.deadline).saturating_duration_since(self.started_at)
    }

    /// The deadline of an attempt that starts now.
    pub(crate) fn attempt_deadline(&self) -> Instant {
        self.attempt_deadline_from(Instant::now())
    }

    /// The deadline of an attempt that began at this time.
    pub(crate) fn attempt_deadline_from(&self, started_at: Instant) -> Instant {
        let factor = 2_u32.saturating_pow(self.timeouts.min(TIMEOUT_EXPONENT_MAX));
        self.deadline.min(started_at + self.attempt_timeout.saturating_mul(factor))
    }

    /// Backs off before the next attempt. Fails if the deadline passes first.
    pub(crate) async fn back_off(&mut self, kind: FailedKind) -> Result<(), ClientError> {
        let delay = self.backoff.next_delay();
        self.notify(&Step::Pause(delay));
        let wake_at = Instant::now() + delay;
        sleep_until(wake_at.min(self.deadline)).await;
        if wake_at < self.deadline { Ok(()) } else { Err(self.fail(kind)) }
    }

    /// Like [`Self::back_off`], after an attempt on the presumed leader. If that node was
    /// unreachable or not the leader, fails with `NoLeader`, as leader discovery would.
    pub(crate) async fn back_off_after(&mut self, addr: &str) -> Result<(), ClientError> {
        let kind = match self.reasons.by_addr.get(addr).map(|fault| fault.kind) {
            Some(
                FaultKind::NotLeader
                | FaultKind::ConnectRefused
                | FaultKind::Unreachable
                | FaultKind::ConnectionClosed,
            ) => FailedKind::NoLeader,
            _ => FailedKind::Unserved,
        };
        self.back_off(kind).await
    }

    /// Reports a step to the tracer, if the application has set one.
    pub(crate) fn notify(&self, step: &Step<'_>) {
        if let Some(tracer) = &self.tracer {
            tracer.notify(step);
        }
    }

    /// The operation's error, if this kind of fault is not retryable.
    pub(crate) fn final_error(&mut self, kind: FaultKind) -> Option<ClientError> {
        (!kind.is_retryable()).then(|| self.fail_with_rejection(kind))
    }

    /// Gives up on the operation after a fault that is not retryable.
    pub(crate) fn fail_with_rejection(&mut self, kind: FaultKind) -> ClientError {
        match kind {
            FaultKind::TooLarge => self.fail(FailedKind::TooLarge),
            FaultKind::Invalid => self.fail(FailedKind::Invalid),
            // An earlier attempt may have been applied, and the session that would show it is gone.
            FaultKind::SessionUnknown => {
                let reasons = std::mem::take(&mut self.reasons);
                let after = self.elapsed();
                ClientError::Unknown(Unknown { after, session_lost: true, reasons })
            }
            _ => self.fail(FailedKind::Rejected),
        }
    }

    /// Gives up on the operation. The outcome is unknown if an attempt may have taken effect, and
    /// failed otherwise.
    pub(crate) fn fail(&mut self, kind: FailedKind) -> ClientError {
        let reasons = std::mem::take(&mut self.reasons);
        let after = self.elapsed();
        if self.maybe_applied() {
            return ClientError::Unknown(Unknown { after, session_lost: false, reasons });
        }

        let mut faults = reasons.by_addr.values().map(|fault| fault.kind);
        let is_unavailable = matches!(kind, FailedKind::NoLeader | FailedKind::Unserved);
        let no_node_responded = !reasons.by_addr.is_empty() && !faults.any(FaultKind::is_answer);
        let kind = if is_unavailable && no_node_responded {
            // A timed-out request to a leader shows that the cluster exists.
            let had_leader = self.timeouts > 0 && reasons.contains_kind(FaultKind::TimedOut);
            if had_leader { FailedKind::Unserved } else { FailedKind::NoCluster }
        } else {
            kind
        };
        ClientError::Failed(Failed { kind, after, reasons })
    }

    /// Ends the operation early, because the caller gave up.
    pub(crate) fn abandon(&mut self) -> ClientError {
        self.unresolved_attempts += usize::from(self.is_write_in_flight);
        self.fail(FailedKind::Unserved)
    }

    /// Records a node's fault for the error message. If the operation's deadline cut the attempt
    /// short, an earlier, more informative fault is kept. Do not call this after an attempt that
    /// may have taken effect: that fault must always be recorded.
    pub(crate) fn record_reason(&mut self, addr: &Arc<str>, fault: Fault) {
        let deadline_exceeded = fault.kind == FaultKind::TimedOut && self.remaining().is_zero();
        if !deadline_exceeded || !self.reasons.contains_addr(addr) {
            self.reasons.add(addr, fault);
        }
    }

    /// Counts and records a node's fault. Returns an error if it is not retryable.
    pub(crate) fn record_fault(
        &mut self,
        tally: &Tally,
        link: &Link,
        fault: Fault,
    ) -> Result<(), RequestError> {
        let kind = fault.kind;
        tally.fault(kind);
        self.record_reason(link.addr(), fault);
        match self.final_error(kind) {
            Some(error) => Err(RequestError::Final(error)),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeout_at_the_deadline_keeps_the_earlier_reason() {
        let message = |retry: &mut RetryState| retry.fail(FailedKind::Unserved).to_string();
        let known: Arc<str> = "n1:7101".into();
        let unknown: Arc<str> = "n2:7102".into();
        let mut retry = RetryState::new(&Options::new(["n1:7101"]), Duration::from_mins(1));
        retry.record_reason(&known, Fault::new(FaultKind::Unreachable, "no route to host"));
        retry.record_reason(&known, Fault::new(FaultKind::TimedOut, ""));
        retry.record_reason(&unknown, Fault::new(FaultKind::ConnectRefused, ""));
        retry.deadline = Instant::now();
        retry.record_reason(&unknown, Fault::new(FaultKind::TimedOut, ""));
        let end = message(&mut retry);
        let one = "(n1:7101: timed out";
        let other = "; n2:7102: connection refused)";
        assert!(end.contains(one), "had its full timeout: {end}");
        assert!(end.contains(other), "had no time left: {end}");
        retry.record_reason(&known, Fault::new(FaultKind::TimedOut, ""));
        let end = message(&mut retry);
        assert!(end.contains(&format!("{one})")), "nothing else is known: {end}");
    }

    #[test]
    fn a_late_wakeup_does_not_count_as_time_spent() {
        let timeout = Duration::from_nanos(1);
        let mut retry = RetryState::new(&Options::new(["n1:7101"]), timeout);
        let ClientError::Failed(failed) = retry.fail(FailedKind::NoLeader) else { panic!() };
        assert!(failed.after <= timeout, "{failed}");
    }

    /// On full disks, a leader responds, but cannot commit anything.
    #[test]
    fn a_leader_that_takes_a_request_is_not_unreachable() {
        let end = |timeouts| {
            let mut retry = RetryState::new(&Options::new(["n1:7101"]), Duration::from_mins(1));
            retry.timeouts = timeouts;
            retry.record_reason(&"n1:7101".into(), Fault::new(FaultKind::TimedOut, ""));
            retry.fail(FailedKind::Unserved).to_string()
        };
        assert!(end(1).starts_with("the leader did not serve the request within "), "{}", end(1));
        assert!(end(0).starts_with("no node responded in "), "{}", end(0));
    }
}
