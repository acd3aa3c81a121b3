//! Checks lease expiry and revocation.
//!
//! A client observes only bounds. If a call found a lease alive, it existed after the call started.
//! If a call found it gone, it had ended before the response arrived.

use std::collections::BTreeMap;

use super::{Action, Checked, Record, Reply, Rule, Step, StoreViolation, Tolerance};

const NANOS_PER_MILLI: u64 = 1_000_000;

/// Evidence that a lease had ended by a time.
#[derive(Clone, Copy)]
pub(super) struct LeaseEnd<'a> {
    pub(super) lease: i64,
    pub(super) at_ns: u64,
    pub(super) witness: &'a Record,
}

/// Everything that clients observed about one lease.
#[derive(Default)]
struct Lifecycle<'a> {
    /// The confirmed grant and the confirmed renewals, each with its TTL in milliseconds.
    confirmed: Vec<(&'a Record, u64)>,
    /// The calls that returned the remaining TTL, each with that TTL in milliseconds.
    reported: Vec<(&'a Record, u64)>,
    /// The last time at which a grant or renewal was still in flight.
    last_renewal_ns: u64,
    /// The revocations that may have ended the lease.
    revocations: Vec<&'a Record>,
    /// The calls that found the lease or one of its keys.
    alive: Vec<&'a Record>,
    /// The calls that returned "lease not found".
    missing: Vec<&'a Record>,
    /// Times by which the lease had ended, each with the call that shows it.
    ends: Vec<(u64, &'a Record)>,
}

/// Checks all leases. `ends` are the lease terminations that the replay inferred from deleted keys.
pub(super) fn check<'a>(
    records: &'a [Record],
    ends: &[LeaseEnd<'a>],
    tolerance: Tolerance,
    checked: &mut Checked,
) -> Result<(), StoreViolation> {
    let mut lifecycles = lifecycles(records);
    for end in ends {
        lifecycles.entry(end.lease).or_default().ends.push((end.at_ns, end.witness));
    }
    let stable: Vec<&Record> =
        records.iter().filter(|record| record.action == Action::Stable).collect();
    let terms = terms(records);
    for (lease, mut lifecycle) in lifecycles {
        // "Lease not found" does not prove that the lease has ended if it may not have been granted
        // yet.
        let granted_ns = lifecycle.confirmed.iter().map(|(call, _)| call.returned_ns).min();
        let missing = lifecycle
            .missing
            .iter()
            .filter(|call| granted_ns.is_some_and(|at| at < call.called_ns));
        lifecycle.ends.extend(missing.map(|&call| (call.returned_ns, call)));
        checked.expiries += u64::from(lifecycle.check_end(lease, &terms, tolerance)?);
        stable.iter().try_for_each(|period| lifecycle.check_expiry(lease, period, tolerance))?;
        let is_renewal = |(call, _): &&(&Record, u64)| matches!(call.action, Action::Renew { .. });
        checked.renewals += lifecycle.confirmed.iter().filter(is_renewal).count() as u64;
        checked.lease_times += lifecycle.reported.len() as u64;
    }
    Ok(())
}

/// For each lease, the last call that found it alive.
pub(super) fn last_alive(records: &[Record]) -> BTreeMap<i64, &Record> {
    let lifecycles = lifecycles(records).into_iter();
    lifecycles
        .filter_map(|(lease, lifecycle)| {
            Some((lease, lifecycle.alive.into_iter().max_by_key(|call| call.called_ns)?))
        })
        .collect()
}

/// For each term, the latest time at which it is known to have been current: the start of the last
/// TTL query served in that term.
fn terms(records: &[Record]) -> BTreeMap<u64, u64> {
    let mut terms = BTreeMap::new();
    for call in records {
        if let Action::TimeToLive { term, reply: Reply::Done(_), .. } = call.action {
            let last_ns = terms.entry(term).or_default();
            *last_ns = call.called_ns.max(*last_ns);
        }
    }
    terms
}

fn lifecycles(records: &[Record]) -> BTreeMap<i64, Lifecycle<'_>> {
    let mut lifecycles: BTreeMap<i64, Lifecycle<'_>> = BTreeMap::new();
    for call in records {
        let attached = call.steps().filter_map(|(step, _)| match step {
            Step::Put { lease, .. } => Some(*lease),
            Step::Delete(_) | Step::Range { .. } => None,
        });
        for lease in
            call.found_alive().map(|kv| kv.lease).chain(attached).filter(|&lease| lease != 0)
        {
            lifecycles.entry(lease).or_default().alive.push(call);
        }
        let (Action::Grant { lease, .. }
        | Action::Renew { lease, .. }
        | Action::TimeToLive { lease, .. }
        | Action::Revoke { lease, .. }
        | Action::Lock { lease, .. }) = call.action
        else {
            continue;
        };
        let lifecycle = lifecycles.entry(lease).or_default();
        if matches!(call.action, Action::Grant { .. } | Action::Renew { .. }) {
            lifecycle.last_renewal_ns = lifecycle.last_renewal_ns.max(call.returned_ns);
        }
        match call.action {
            Action::Grant { reply: Reply::Done(ttl_ms), .. }
            | Action::Renew { reply: Reply::Done(Some(ttl_ms)), .. } => {
                lifecycle.confirmed.push((call, ttl_ms));
                lifecycle.alive.push(call);
            }
            Action::TimeToLive { reply: Reply::Done(Some(remaining_ms)), .. } => {
                lifecycle.reported.push((call, remaining_ms));
            }
            Action::Renew { reply: Reply::Done(None), .. }
            | Action::TimeToLive { reply: Reply::Done(None), .. }
            | Action::Revoke { reply: Reply::Done(false), .. } => lifecycle.missing.push(call),
            Action::Revoke { reply: Reply::Done(true), .. } => {
                lifecycle.revocations.push(call);
                lifecycle.alive.push(call);
                lifecycle.ends.push((call.returned_ns, call));
            }
            Action::Revoke { reply: Reply::Unknown, .. } => lifecycle.revocations.push(call),
            Action::Lock { reply: Reply::Done(_), .. } => lifecycle.alive.push(call),
            _ => {}
        }
    }
    lifecycles
}

impl Lifecycle<'_> {
    /// Checks that the lease neither expired early nor reappeared. Returns whether it expired.
    fn check_end(
        &self,
        lease: i64,
        terms: &BTreeMap<u64, u64>,
        tolerance: Tolerance,
    ) -> Result<bool, StoreViolation> {
        let Some(&(ended_ns, witness)) = self.ends.iter().min_by_key(|(at_ns, _)| at_ns) else {
            return Ok(false);
        };
        let is_revoked = self.revocations.iter().any(|call| call.called_ns <= ended_ns);
        if !is_revoked {
            self.check_not_early(LeaseEnd { lease, at_ns: ended_ns, witness }, terms, tolerance)?;
        }
        if let Some(later) = self.alive.iter().find(|call| call.called_ns > ended_ns) {
            let text = format!("lease {lease:x} or one of its keys existed after the lease ended");
            return Err(Rule::OutlivedLease.violated(text, [witness, later]));
        }
        Ok(!is_revoked && !self.confirmed.is_empty())
    }

    /// Checks that an expired lease lasted as long as the nodes had confirmed or reported.
    fn check_not_early(
        &self,
        end: LeaseEnd<'_>,
        terms: &BTreeMap<u64, u64>,
        tolerance: Tolerance,
    ) -> Result<(), StoreViolation> {
        let LeaseEnd { lease, at_ns: ended_ns, witness } = end;
        for &(call, ttl_ms) in self.confirmed.iter().chain(&self.reported) {
            let ttl_ns = ttl_ms.saturating_mul(NANOS_PER_MILLI);
            let shortest_ns = ttl_ns / (100 + tolerance.drift_percent) * 100;
            if let Some(elapsed_ns) = ended_ns.checked_sub(call.called_ns)
                && elapsed_ns < shortest_ns
            {
                let (rule, promise) = match call.action {
                    // A later leader has its own timer, which may fire sooner.
                    Action::TimeToLive { term, .. } if terms[&term] < ended_ns => continue,
                    Action::TimeToLive { .. } => {
                        (Rule::OverstatedTime, "reported a remaining TTL of")
                    }
                    _ => (Rule::EarlyExpiry, "confirmed it for"),
                };
                let text = format!(
                    "lease {lease:x} expired within {} ms after a client sent a request that {promise} \
                     {ttl_ms} ms",
                    elapsed_ns.div_ceil(NANOS_PER_MILLI)
                );
                return Err(rule.violated(text, [call, witness]));
            }
        }
        Ok(())
    }

    /// Checks that the lease expired on time: while the cluster was stable, no call may find it
    /// alive past its TTL plus the tolerance.
    fn check_expiry(
        &self,
        lease: i64,
        period: &Record,
        tolerance: Tolerance,
    ) -> Result<(), StoreViolation> {
        let last = self.confirmed.iter().max_by_key(|&&(call, ttl_ms)| (ttl_ms, call.called_ns));
        let Some(&(confirmed, ttl_ms)) = last else { return Ok(()) };
        let longest_ms = (ttl_ms.saturating_mul(100 + tolerance.drift_percent) / 100)
            .saturating_add(tolerance.expiry_delay_ms);
        let since_ns = self.last_renewal_ns.max(period.called_ns);
        let due_ns = since_ns.saturating_add(longest_ms.saturating_mul(NANOS_PER_MILLI));
        let is_late =
            |call: &&&Record| due_ns < call.called_ns && call.called_ns <= period.returned_ns;
        let Some(late) = self.alive.iter().find(is_late) else { return Ok(()) };
        let text = format!(
            "lease {lease:x} with a TTL of {ttl_ms} ms still existed after {} ms without a renewal \
             in a stable cluster",
            (late.called_ns - since_ns) / NANOS_PER_MILLI
        );
        Err(Rule::MissedExpiry.violated(text, [confirmed, period, late]))
    }
}
