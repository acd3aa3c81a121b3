//! Starts the manual faults that have a number: those on links and disks.

use std::collections::BTreeSet;
use std::time::Duration;

use chaos_files::fault::FaultKind;

use super::context::{Context, describe_duration};
use crate::NodeId;
use crate::events::{HumanMicros, monotonic_us};
use crate::faults::active::ActiveFault;
use crate::faults::lifecycle::{InjectedFault, Lines};
use crate::record::FaultRecord;

/// How long to collect evidence of a new fault before responding.
pub(super) const EVIDENCE_WINDOW: Duration = Duration::from_millis(300);

/// Creates the record for a manual fault.
pub(super) fn create_record(
    context: &mut Context<'_>,
    kind: FaultKind,
    nodes: BTreeSet<NodeId>,
    description: &str,
    duration: Option<Duration>,
) -> FaultRecord {
    let number = context.state.numbers.take_next();
    let mut record = FaultRecord::new(Some(number), kind, nodes);
    description.clone_into(&mut record.title);
    record.length = describe_duration(duration, "heal");
    context.cluster.announce(&record);
    record
}

/// Marks a manual fault as active. The response contains the evidence collected so far.
pub(super) async fn activate(
    context: &mut Context<'_>,
    record: FaultRecord,
    fault: Box<dyn InjectedFault>,
    duration: Option<Duration>,
    extent: String,
) -> Lines {
    let mut interim = record.clone();
    context.list.add_active(ActiveFault::manual(record, duration, fault));
    context.cluster.wait(EVIDENCE_WINDOW.min(duration.unwrap_or(EVIDENCE_WINDOW))).await?;
    if let Some(active) = context.list.active().last() {
        active.fault.measure(&context.cluster, &mut interim);
    }
    interim.conclude("no evidence of an effect");
    let after = HumanMicros(monotonic_us().saturating_sub(interim.at_us));
    Ok(vec![
        format!("{}: {}", interim.name(), interim.description()),
        extent,
        format!("measured in the first {after}: {}", interim.evidence_text()),
    ])
}
