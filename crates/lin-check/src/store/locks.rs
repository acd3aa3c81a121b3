//! Checks that a lock has one holder, and that its fencing tokens rise.
//!
//! A client holds a lock from its answer until its key is deleted. So the keys of all earlier
//! contenders must be gone when the answer arrives.

use std::collections::BTreeMap;

use super::{Action, Breach, Checked, Record, Reply, Rule};

/// A call that got a lock.
struct Holder<'a> {
    call: &'a Record,
    lease: i64,
    token: i64,
}

pub(super) fn check(records: &[Record], checked: &mut Checked) -> Result<(), Breach> {
    let mut locks: BTreeMap<&str, Vec<Holder<'_>>> = BTreeMap::new();
    for call in records {
        if let Action::Lock { ref name, lease, reply: Reply::Done(token) } = call.action {
            locks.entry(name).or_default().push(Holder { call, lease, token });
        }
    }
    for (name, mut holders) in locks {
        holders.sort_by_key(|holder| holder.call.returned_ns);
        check_exclusion(records, name, &holders)?;
        check_tokens(name, &holders)?;
        checked.locks += holders.len() as u64;
    }
    Ok(())
}

fn check_exclusion(records: &[Record], name: &str, holders: &[Holder<'_>]) -> Result<(), Breach> {
    let prefix = format!("{name}/");
    // For each position, the highest token among the holders up to it.
    let mut highest: Vec<&Holder<'_>> = Vec::new();
    for holder in holders {
        highest
            .push(highest.last().copied().filter(|it| it.token > holder.token).unwrap_or(holder));
    }
    for call in records {
        let earlier = holders.partition_point(|it| it.call.returned_ns < call.called_ns);
        let Some(holder) = highest[..earlier].last() else { continue };
        let mut contenders = call.found_alive().filter(|kv| kv.key.starts_with(&prefix));
        if let Some(older) = contenders.find(|kv| kv.create_revision < holder.token) {
            let text = format!(
                "a client got the lock {name} with token {}, while the key {} with token {} still \
                 existed",
                holder.token, older.key, older.create_revision
            );
            let other = holders.iter().find(|it| it.token == older.create_revision);
            let calls = other.map(|it| it.call).into_iter().chain([holder.call, call]);
            return Err(Rule::TwoHolders.broken(text, calls));
        }
    }
    Ok(())
}

fn check_tokens(name: &str, holders: &[Holder<'_>]) -> Result<(), Breach> {
    let mut by_call: Vec<&Holder<'_>> = holders.iter().collect();
    by_call.sort_by_key(|holder| holder.call.called_ns);
    let mut returned = holders.iter().peekable();
    let mut highest: Option<&Holder<'_>> = None;
    for holder in by_call {
        while let Some(earlier) = returned.next_if(|it| it.call.returned_ns < holder.call.called_ns)
        {
            highest = highest.filter(|it| it.token > earlier.token).or(Some(earlier));
        }
        // A holder that asks again gets the same token.
        if let Some(earlier) = highest
            && holder.token <= earlier.token
            && (holder.lease, holder.token) != (earlier.lease, earlier.token)
        {
            let text =
                format!("the lock {name} had token {} after {}", holder.token, earlier.token);
            return Err(Rule::FallingToken.broken(text, [earlier.call, holder.call]));
        }
    }
    Ok(())
}
