//! Summarises a fault in one line: `n2 killed; writes stopped for 48 ms; n1 leads`.

use std::time::Duration;

use chaos_files::fault::{FaultKind, FaultOutcome, FaultResult};
use chaos_files::outage::WriteEffect;

use crate::events::{HumanMicros, id_list};
use crate::output::TextWidth;

/// The line printed for a fault while the run is in progress.
pub(crate) fn line(fault: &FaultResult, start_us: u64, width: TextWidth) -> String {
    width.fold(&format!("{}  {}", number_and_time(fault, start_us), sentence(fault)), 16)
}

/// The one-based fault number, and its time since the workload started.
pub(super) fn number_and_time(fault: &FaultResult, start_us: u64) -> String {
    let at = Duration::from_micros(fault.at_mono_us.saturating_sub(start_us));
    format!("{:>4} {:>7.2} s", fault.number + 1, at.as_secs_f64())
}

/// The fault, the outage and the subsequent leader, where known.
pub(super) fn sentence(fault: &FaultResult) -> String {
    let happened = match fault.outcome {
        FaultOutcome::Installed => action(fault),
        FaultOutcome::Skipped => {
            return format!("{} skipped: {}", fault.kind.title(), fault.reason);
        }
        _ if fault.has_evidence() => format!("{}, but {}", action(fault), fault.reason),
        _ if fault.reason.is_empty() => format!("{}, without evidence of an effect", action(fault)),
        _ => {
            format!("{}, without evidence of an effect ({})", action(fault), fault.reason)
        }
    };
    let outage = match fault.same_outage_as {
        Some(other) => Some(format!("same outage as #{}", other + 1)),
        None => fault.pause_us.map(|_| outage_text(fault)),
    };
    let later =
        fault.later_gap_us.map(|us| format!("after the fault, {}", WriteEffect::Stopped(us)));
    let leader = fault.leader_after.map(|leader| format!("n{leader} leads"));
    let parts = [Some(happened), outage, later, leader];
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

/// Describes the outage that started with the fault. If a longer one followed during the fault,
/// also reports when that one started.
fn outage_text(fault: &FaultResult) -> String {
    let effect = |outage_us| WriteEffect::of(outage_us, fault.workload_stalled);
    let late = match fault.outage {
        Some(outage) if fault.gap_us != fault.first_gap_us => outage,
        _ => return effect(fault.gap_us).to_string(),
    };
    let after = HumanMicros(late.from_us.saturating_sub(fault.at_mono_us));
    match fault.first_gap_us {
        None => {
            format!("{} starting {after} into the fault", effect(fault.gap_us))
        }
        Some(_) => format!(
            "{}, then for {}{} starting {after} into the fault",
            effect(fault.first_gap_us),
            HumanMicros(late.length_us()),
            fault.lower_bound_suffix()
        ),
    }
}

/// What was done to the nodes.
pub(super) fn action(fault: &FaultResult) -> String {
    let nodes = id_list(&fault.nodes);
    match fault.kind {
        FaultKind::Kill => format!("{nodes} killed"),
        FaultKind::PowerLoss => format!("{nodes} lost power"),
        FaultKind::Restart => format!("{nodes} restarted"),
        FaultKind::Pause => format!("{nodes} paused"),
        _ => fault.what.clone(),
    }
}
