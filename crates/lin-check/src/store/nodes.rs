//! Checks that a node never shows an older state than it has shown before, also after a restart.
//!
//! Linearizable calls have a stricter rule, so this one is for serializable reads and new watches.
//! Events do not count as shown: a node may send an event just before its reads see the change.

use std::collections::BTreeMap;

use super::{Action, Checked, Notice, Record, Rule, StoreViolation};

/// An answer that names the revision of its node.
#[derive(Clone, Copy)]
struct ShownRevision<'a> {
    call: &'a Record,
    at_ns: u64,
    revision: i64,
}

impl<'a> ShownRevision<'a> {
    fn of(call: &'a Record) -> Option<ShownRevision<'a>> {
        let (at_ns, revision) = match &call.action {
            Action::LocalRead { revision, .. } => (call.returned_ns, *revision),
            Action::Watch(watch) => match *watch.responses.first()? {
                (at_ns, Notice::Created(revision)) => (at_ns, revision),
                _ => return None,
            },
            _ => {
                let (_, result) = call.answered()?;
                (call.returned_ns, result.revision)
            }
        };
        Some(ShownRevision { call, at_ns, revision })
    }
}

pub(super) fn check(records: &[Record], checked: &mut Checked) -> Result<(), StoreViolation> {
    let mut answers: Vec<ShownRevision<'_>> =
        records.iter().filter_map(ShownRevision::of).collect();
    answers.sort_by_key(|it| it.at_ns);
    // For each node, the answers that showed a higher revision than all before.
    let mut highest: BTreeMap<u64, Vec<ShownRevision<'_>>> = BTreeMap::new();
    for answer in answers {
        let ShownRevision { call, revision, .. } = answer;
        let rising = highest.entry(call.node).or_default();
        // `answered` finds only transactions, which are linearizable.
        let is_local = call.answered().is_none();
        if is_local {
            let earlier = rising.partition_point(|it| it.at_ns < call.called_ns);
            if let Some(before) = rising[..earlier].last().filter(|it| revision < it.revision) {
                let text = format!(
                    "node {} showed revision {revision} after it had shown revision {}",
                    call.node, before.revision
                );
                return Err(Rule::NodeWentBack.broken(text, [before.call, call]));
            }
            checked.local_answers += 1;
        }
        if rising.last().is_none_or(|it| it.revision < revision) {
            rising.push(answer);
        }
    }
    Ok(())
}
