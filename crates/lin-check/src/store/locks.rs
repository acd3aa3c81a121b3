//! Checks mutual exclusion, and that fencing tokens increase monotonically.
//!
//! A client holds a lock from the response until its key is deleted. The keys of all earlier
//! contenders must therefore be gone when the response arrives, and only a release or the end of
//! the lease may delete the holder's key.

use std::collections::BTreeMap;

use super::{Action, Checked, Keys, Record, Reply, Rule, Step, StoreViolation, leases, lock_key};

/// A call that acquired a lock.
struct Holder<'a> {
    call: &'a Record,
    lease: i64,
    token: i64,
}

pub(super) fn check(records: &[Record], checked: &mut Checked) -> Result<(), StoreViolation> {
    let mut locks: BTreeMap<&str, Vec<Holder<'_>>> = BTreeMap::new();
    for call in records {
        if let Action::Lock { ref name, lease, reply: Reply::Done(token @ 1..) } = call.action {
            locks.entry(name).or_default().push(Holder { call, lease, token });
        }
    }
    for (name, mut holders) in locks {
        holders.sort_by_key(|holder| holder.call.returned_ns);
        check_exclusion(records, name, &holders)?;
        check_tokens(name, &holders)?;
        checked.locks += holders.len() as u64;
    }
    check_holder_keys(records)
}

/// The keys that a call may have deleted, each with call time.
fn deletions(call: &Record) -> Vec<(&Keys, u64)> {
    let Action::Txn { txn, reply: Reply::Done(_) | Reply::Unknown } = &call.action else {
        return Vec::new();
    };
    let steps = txn.success.iter().chain(&txn.failure);
    steps
        .filter_map(
            |step| if let Step::Delete(keys) = step { Some((keys, call.called_ns)) } else { None },
        )
        .collect()
}

/// Checks that each read finds the key of a holder, unless a client may have released the lock or
/// the lease may have ended.
fn check_holder_keys(records: &[Record]) -> Result<(), StoreViolation> {
    let last_alive = leases::last_alive(records);
    let deletions: Vec<_> = records.iter().flat_map(deletions).collect();
    let mut reads: Vec<&Record> =
        records.iter().filter(|call| call.completed().is_some()).collect();
    reads.sort_by_key(|read| read.called_ns);
    for call in records {
        let Action::Lock { name, lease, reply: Reply::Done(_) } = &call.action else { continue };
        let key = lock_key(name, *lease);
        let alive = last_alive[lease];
        let is_key_missing = |read: &Record| {
            read.steps().any(|(step, found)| {
                matches!(step, Step::Range { keys, revision: 0 } if keys.contains(&key))
                    && found.iter().all(|kv| kv.key != key)
            })
        };
        let later = &reads[reads.partition_point(|read| read.called_ns <= call.returned_ns)..];
        let later = later.iter().take_while(|read| read.called_ns < alive.called_ns);
        let misses =
            later.filter(|read| read.returned_ns < alive.called_ns && is_key_missing(read));
        if let Some(read) = misses.min_by_key(|read| read.returned_ns)
            && !deletions
                .iter()
                .any(|(keys, at_ns)| *at_ns <= read.returned_ns && keys.contains(&key))
        {
            let text = format!(
                "the holder of the lock {name} lost its key {key}, although no client had released \
                 the lock and the lease was alive"
            );
            return Err(Rule::LostLock.violated(text, [call, read, alive]));
        }
    }
    Ok(())
}

fn check_exclusion(
    records: &[Record],
    name: &str,
    holders: &[Holder<'_>],
) -> Result<(), StoreViolation> {
    let prefix = format!("{name}/");
    // For each position, the highest token among the holders up to it.
    let mut highest: Vec<&Holder<'_>> = Vec::new();
    for holder in holders {
        match highest.last() {
            Some(&before) if before.token > holder.token => highest.push(before),
            _ => highest.push(holder),
        }
    }
    for call in records {
        let earlier = holders.partition_point(|holder| holder.call.returned_ns < call.called_ns);
        let Some(holder) = highest[..earlier].last() else { continue };
        let mut contenders = call.found_alive().filter(|kv| kv.key.starts_with(&prefix));
        if let Some(older) = contenders.find(|kv| kv.create_revision < holder.token) {
            let text = format!(
                "a client acquired the lock {name} with token {}, while the key {} with token {} \
                 still existed",
                holder.token, older.key, older.create_revision
            );
            let other = holders.iter().find(|other| other.token == older.create_revision);
            let calls = other.map(|other| other.call).into_iter().chain([holder.call, call]);
            return Err(Rule::TwoHolders.violated(text, calls));
        }
    }
    Ok(())
}

fn check_tokens(name: &str, holders: &[Holder<'_>]) -> Result<(), StoreViolation> {
    let mut by_call: Vec<&Holder<'_>> = holders.iter().collect();
    by_call.sort_by_key(|holder| holder.call.called_ns);
    let mut returned = holders.iter().peekable();
    let mut highest: Option<&Holder<'_>> = None;
    for holder in by_call {
        while let Some(earlier) =
            returned.next_if(|other| other.call.returned_ns < holder.call.called_ns)
        {
            if highest.is_none_or(|highest| highest.token <= earlier.token) {
                highest = Some(earlier);
            }
        }
        // A holder that locks again receives the same token.
        if let Some(earlier) = highest
            && holder.token <= earlier.token
            && (holder.lease, holder.token) != (earlier.lease, earlier.token)
        {
            let text =
                format!("the lock {name} had token {} after {}", holder.token, earlier.token);
            return Err(Rule::FallingToken.violated(text, [earlier.call, holder.call]));
        }
    }
    Ok(())
}
