//! The row of key metrics at the top of the overview.

use chaos_files::check::CheckResult;
use chaos_files::load_report::LoadReport;
use chaos_files::results::Results;
use raft_console::numbers::rounded;

use super::compare::trend_class;
use crate::compare::{compare_to_baseline, writes_checked};
use crate::costs::{fault_name, longest_outage_label};
use crate::run::{Run, clients, throughput};
use crate::text::{Escaped, count, counted, micros, put};

/// Writes one tile per measured metric.
pub(super) fn write(out: &mut String, run: &Run) {
    out.push_str("<ul class=\"tiles\">\n");
    failed_checks(out, &run.results);
    performance(out, &run.results);
    faults(out, run);
    outcomes(out, &run.results);
    out.push_str("</ul>\n");
}

/// All arguments are raw HTML.
fn tile(out: &mut String, value: &str, name: &str, detail: &str) {
    put!(out, "<li><b>{value}</b><span>{name}</span><small>{detail}</small></li>\n");
}

/// A violation may leave all other metrics clean.
fn failed_checks(out: &mut String, results: &Results) {
    let failed = results.checks.iter().filter(|check| check.verdict == CheckResult::Fail);
    let titles: Vec<String> = failed.map(|check| Escaped(check.id.title()).to_string()).collect();
    if !titles.is_empty() {
        let value =
            format!("<em class=\"worse\">{} of {}</em>", titles.len(), results.checks.len());
        tile(out, &value, "checks failed", &titles.join(", "));
    }
}

/// Throughput and latency, each compared with the baseline if there is one.
fn performance(out: &mut String, results: &Results) {
    let metrics = compare_to_baseline(results);
    let comparison = |name: &str| {
        let metric = metrics.iter().find(|metric| metric.name == name)?;
        let [baseline, _] = metric.values();
        let class = trend_class(metric.verdict);
        Some(format!("{baseline} without faults<em class=\"{class}\">{}</em>", metric.difference()))
    };
    if !results.clients().is_empty() {
        let average = count(rounded(throughput::average(results)));
        let detail = comparison("operations_per_s").unwrap_or_else(|| "all clients".to_owned());
        tile(out, &average, "requests per second", &detail);
    }
    let recorded = clients::recorded(results);
    let Some(LoadReport { latency_us, corrected_us, .. }) = recorded.report else { return };
    let tiles = match corrected_us {
        Some(corrected) => [
            (corrected.mean, "corrected average latency", "corrected_mean_us"),
            (corrected.p99, "corrected p99 latency", "corrected_p99_us"),
        ],
        None => [
            (latency_us.mean, "average latency", "latency_mean_us"),
            (latency_us.p99, "p99 latency", "latency_p99_us"),
        ],
    };
    for (us, title, name) in tiles {
        if us > 0 {
            let detail = comparison(name).unwrap_or_else(|| format!("{} clients", recorded.name));
            tile(out, &micros(us), title, &detail);
        }
    }
}

fn faults(out: &mut String, run: &Run) {
    let total = run.results.faults.len();
    let confirmed = run.results.faults.iter().filter(|fault| fault.took_effect()).count();
    let value =
        if confirmed == total { total.to_string() } else { format!("{confirmed} of {total}") };
    let changes =
        run.states_with_leaders().map(|states| counted(states.leader_changes(), "leader change"));
    tile(out, &value, "faults confirmed", &changes.unwrap_or_default());

    let results = &run.results;
    let with_outage = results.faults.iter().filter(|fault| fault.outage_us().is_some());
    if let Some(longest) = with_outage.max_by_key(|fault| fault.outage_us()) {
        let value = Escaped(longest_outage_label(longest.cost())).to_string();
        let detail = results.outages_caveat().unwrap_or_else(|| fault_name(results, longest));
        tile(out, &value, "longest write outage", &Escaped(detail).to_string());
    }
}

fn outcomes(out: &mut String, results: &Results) {
    let clients = results.clients();
    let sum = |field: fn(&LoadReport) -> u64| {
        count(clients.iter().copied().map(field).fold(0, u64::saturating_add))
    };
    if !clients.is_empty() {
        let errors = format!("{} / {}", sum(|report| report.failed), sum(|report| report.unknown));
        tile(out, &errors, "failed / unknown", &format!("{} succeeded", sum(|report| report.ok)));
    }
    if let Some(lost) = results.writes_lost {
        let value = match lost {
            0 => count(lost),
            _ => format!("<em class=\"worse\">{}</em>", count(lost)),
        };
        let checked = match writes_checked(results) {
            0 => String::new(),
            checked => format!("of {} checked", count(checked)),
        };
        tile(out, &value, "writes lost", &checked);
    }
}
