//! Checks the ordering, completeness and termination of each watch. The replay checks event
//! contents.
//!
//! A watch is resumable if it is complete from its start revision, so resumption does not need a
//! separate rule.

use std::collections::BTreeSet;

use super::ledger::Ledger;
use super::replay::Changes;
use super::{Action, Checked, Notice, Record, Reply, Rule, StoreViolation, Watch};

fn watches(records: &[Record]) -> impl Iterator<Item = (&Record, &Watch)> {
    records.iter().filter_map(|call| match &call.action {
        Action::Watch(watch) => Some((call, watch)),
        _ => None,
    })
}

/// Checks the rules that apply to each watch in isolation.
pub(super) fn check_order(records: &[Record], checked: &mut Checked) -> Result<(), StoreViolation> {
    let last =
        |watch: &Watch| watch.responses.iter().filter_map(|(_, notice)| notice.revision()).max();
    let ends: BTreeSet<_> =
        watches(records).filter_map(|(call, watch)| Some((call.client, last(watch)?))).collect();
    for (call, watch) in watches(records) {
        check_responses(watch, checked).map_err(|(rule, text)| rule.violated(text, [call]))?;
        let continues = ends.contains(&(call.client, watch.start_revision - 1));
        checked.resumed += u64::from(continues && last(watch) >= Some(watch.start_revision));
    }
    Ok(())
}

fn check_responses(watch: &Watch, checked: &mut Checked) -> Result<(), (Rule, String)> {
    let mut received = BTreeSet::new();
    let mut latest = 0;
    let mut progress = 0;
    for (_, notice) in &watch.responses {
        let finished = latest;
        for event in notice.events() {
            let key = &event.kv.key;
            let revision = event.kv.mod_revision;
            let (rule, reason) = if !watch.keys.contains(key) {
                (Rule::InventedEvent, "although it does not cover this key".to_owned())
            } else if revision < watch.start_revision {
                (Rule::RepeatedEvent, "which is before its start".to_owned())
            } else if !received.insert((revision, key)) {
                (Rule::RepeatedEvent, "twice".to_owned())
            } else if revision <= progress {
                (Rule::EarlyProgress, format!("after a progress notification for {progress}"))
            } else if revision < latest {
                (Rule::DisorderedEvent, format!("after an event of revision {latest}"))
            } else if revision == finished {
                (
                    Rule::SplitRevision,
                    "separately from the other events of this revision".to_owned(),
                )
            } else {
                latest = revision;
                continue;
            };
            return Err((rule, format!("a watch received {key} at revision {revision} {reason}")));
        }
        match *notice {
            Notice::Progress(revision) if revision < latest => {
                let text = format!("a watch received progress {revision} after revision {latest}");
                return Err((Rule::DisorderedEvent, text));
            }
            Notice::Progress(revision) => {
                progress = progress.max(revision);
                checked.progress += 1;
            }
            Notice::Compacted(_) => checked.compacted += 1,
            Notice::Created(_) | Notice::Events(_) | Notice::NoLeader => {}
        }
    }
    Ok(())
}

/// Checks that no node closed a watch that it had to keep.
///
/// A watch that is still reading old revisions may lose them to a compaction, and so may any watch
/// whose node skips revisions with a snapshot. A progress notification shows that a watch is up to
/// date.
pub(super) fn check_cancellations(
    records: &[Record],
    checked: &mut Checked,
) -> Result<(), StoreViolation> {
    let is_done =
        |record: &&Record| matches!(record.action, Action::Compact { reply: Reply::Done(()), .. });
    checked.compactions = records.iter().filter(is_done).count() as u64;
    let periods: Vec<&Record> =
        records.iter().filter(|record| record.action == Action::Continuous).collect();
    for (call, watch) in watches(records) {
        let Some(((ended_ns, last), earlier)) = watch.responses.split_last() else { continue };
        let node = call.node;
        if *last == Notice::NoLeader {
            let text = format!(
                "node {node} closed a watch with \"no leader\", although the client did not \
                 require a leader"
            );
            return Err(Rule::WatchNeededLeader.violated(text, [call]));
        }
        let covers = |period: &&&Record| {
            period.node == node
                && period.called_ns < call.called_ns
                && *ended_ns < period.returned_ns
        };
        if let Notice::Compacted(oldest) = last
            && earlier.iter().any(|(_, notice)| matches!(notice, Notice::Progress(_)))
            && let Some(period) = periods.iter().find(covers)
        {
            let text = format!(
                "node {node} cancelled a watch as compacted at revision {oldest}, although the watch \
                 was up to date and the node had received no snapshot"
            );
            return Err(Rule::CancelledWatch.violated(text, [call, period]));
        }
    }
    Ok(())
}

/// Checks that each watch received all changes of its keys, up to its last response.
pub(super) fn check_completeness(
    ledger: &Ledger<'_>,
    changes: &Changes<'_>,
    checked: &mut Checked,
) -> Result<(), StoreViolation> {
    for (call, watch) in watches(ledger.records) {
        let events = watch.events().map(|(_, event)| event);
        let received: BTreeSet<_> =
            events.map(|event| (event.kv.mod_revision, &event.kv.key)).collect();
        let mut next = watch.start_revision;
        for (_, notice) in &watch.responses {
            let Some(last) = notice.revision().filter(|&last| last >= next) else { continue };
            let due = changes.range(next..=last);
            for (revision, change) in
                due.flat_map(|(&at, all)| all.iter().map(move |change| (at, change)))
            {
                let key = &change.key;
                if !watch.keys.contains(key) || received.contains(&(revision, key)) {
                    continue;
                }
                if !change.is_certain {
                    checked.undecided += 1;
                    continue;
                }
                let (rule, kind) = match notice {
                    Notice::Progress(_) => (Rule::EarlyProgress, "progress"),
                    _ => (Rule::MissedEvent, "an event of revision"),
                };
                let text = format!(
                    "a watch received {kind} {last}, but not the change of {key} at revision \
                     {revision}"
                );
                return Err(rule.violated(text, [change.source, call]));
            }
            next = last.saturating_add(1);
        }
    }
    Ok(())
}
