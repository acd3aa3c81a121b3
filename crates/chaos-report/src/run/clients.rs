//! Names a run's client groups. A run of our server has read-write clients and append clients. A
//! run of a third-party system has either read-write clients and write-once clients, which write
//! each key once, or only append clients.

use chaos_files::load_report::{LoadReport, Verification};
use chaos_files::results::Results;

use crate::text;

/// The clients that run the same workload.
pub(crate) struct ClientGroup<'a> {
    pub(crate) name: &'static str,
    pub(crate) report: Option<&'a LoadReport>,
}

fn only_appends(results: &Results) -> bool {
    results.is_foreign() && results.registers.is_none()
}

/// The clients whose operations are in `history.jsonl`.
pub(crate) fn recorded(results: &Results) -> ClientGroup<'_> {
    if only_appends(results) {
        writers(results)
    } else {
        ClientGroup { name: "read-write", report: results.registers.as_ref() }
    }
}

/// The clients that measure the outages and the lost writes.
pub(crate) fn writers(results: &Results) -> ClientGroup<'_> {
    let name = match &results.load {
        Some(load) if load.mix == "put" => "write",
        _ if results.has_session_lists() || only_appends(results) => "append",
        _ => "write-once",
    };
    ClientGroup { name, report: results.lists.as_ref() }
}

/// The name of each client group, with its report if there is one.
pub fn client_groups(results: &Results) -> Vec<(&'static str, Option<&LoadReport>)> {
    if only_appends(results) && results.lists.is_none() {
        // Without any report, the groups are unknown.
        return Vec::new();
    }
    let groups = if only_appends(results) {
        vec![writers(results)]
    } else {
        vec![recorded(results), writers(results)]
    };
    groups.into_iter().map(|group| (group.name, group.report)).collect()
}

/// The first errors that the clients found when reading their writes back.
pub fn client_findings(results: &Results) -> Vec<&str> {
    if only_appends(results) && results.judgement.is_some() {
        // The history checks report the same values.
        return Vec::new();
    }
    let findings = results.clients().into_iter().filter_map(|clients| match &clients.verify {
        Some(Verification::Done(verified)) => Some(verified.findings.iter().take(20)),
        _ => None,
    });
    findings.flatten().map(String::as_str).collect()
}

/// A third-party system's clients start some time after the run does. The page mentions the delay
/// if it is at least this long.
const START_DELAY_US_MIN: u64 = 100_000;

/// A note if the timestamps in the clients' findings are relative to client startup, unlike those
/// of the faults. This applies to runs of earlier versions.
pub(crate) fn clock_note(results: &Results) -> Option<String> {
    let delay_us = recorded(results).report?.started_mono_us.saturating_sub(results.begun_mono_us);
    let is_shifted =
        results.judgement.as_ref().is_some_and(|judgement| judgement.offset_us.is_some());
    (results.is_foreign() && !is_shifted && delay_us >= START_DELAY_US_MIN).then(|| {
        format!(
            "These timestamps are relative to client startup, {} into the run.",
            text::timestamp(delay_us)
        )
    })
}

/// When the lost writes were acknowledged, on the monotonic clock and in ascending order. If many
/// writes were lost, the clients report only a sample.
pub(crate) fn lost_mono_us(results: &Results) -> Vec<u64> {
    let Some(LoadReport { started_mono_us, lost_at_us, .. }) = &results.lists else {
        return Vec::new();
    };
    let mut lost: Vec<u64> =
        lost_at_us.iter().map(|us| started_mono_us.saturating_add(*us)).collect();
    lost.sort_unstable();
    lost
}
