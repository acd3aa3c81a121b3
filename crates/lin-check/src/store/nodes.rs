//! Checks monotonic reads: a node never serves older state than before, even after a restart.
//!
//! Linearizable calls are subject to a stricter check, so this one targets serializable reads and
//! new watches. Watch events are ignored, because a node may send an event just before the change
//! becomes visible to its reads.

use std::collections::BTreeMap;

use super::{Action, Checked, Notice, Record, Rule, StoreViolation};

/// A response that reports its node's revision.
#[derive(Clone, Copy)]
struct ServedRevision<'a> {
    call: &'a Record,
    at_ns: u64,
    revision: i64,
}

impl<'a> ServedRevision<'a> {
    fn from_record(call: &'a Record) -> Option<ServedRevision<'a>> {
        let (at_ns, revision) = match &call.action {
            Action::LocalRead { revision, .. } => (call.returned_ns, *revision),
            Action::Watch(watch) => match *watch.responses.first()? {
                (at_ns, Notice::Created(revision)) => (at_ns, revision),
                _ => return None,
            },
            _ => {
                let (_, result) = call.completed()?;
                (call.returned_ns, result.revision)
            }
        };
        Some(ServedRevision { call, at_ns, revision })
    }
}

pub(super) fn check(records: &[Record], checked: &mut Checked) -> Result<(), StoreViolation> {
    let mut responses: Vec<ServedRevision<'_>> =
        records.iter().filter_map(ServedRevision::from_record).collect();
    responses.sort_by_key(|served| served.at_ns);
    // For each node, the responses that raised its highest revision.
    let mut highest: BTreeMap<u64, Vec<ServedRevision<'_>>> = BTreeMap::new();
    for response in responses {
        let ServedRevision { call, revision, .. } = response;
        let watermarks = highest.entry(call.node).or_default();
        // `completed` finds only transactions, which are linearizable.
        let is_local = call.completed().is_none();
        if is_local {
            let earlier = watermarks.partition_point(|served| served.at_ns < call.called_ns);
            if let Some(before) =
                watermarks[..earlier].last().filter(|served| revision < served.revision)
            {
                let text = format!(
                    "node {} served revision {revision} after it had served revision {}",
                    call.node, before.revision
                );
                return Err(Rule::NodeWentBack.violated(text, [before.call, call]));
            }
            checked.local_answers += 1;
        }
        if watermarks.last().is_none_or(|served| served.revision < revision) {
            watermarks.push(response);
        }
    }
    Ok(())
}
