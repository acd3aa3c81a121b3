//! Finds out whether two runs were offered the same load.

use std::path::Path;

use chaos_files::load_report::LoadReport;
use chaos_files::results::{OfferedLoad, Results};
use raft_console::numbers::{as_float, grouped, rounded};

/// Describes how the loads differ. `None` if they are the same, as far as the runs have recorded.
pub(super) fn differences(dirs: [&Path; 2], results: [&Results; 2]) -> Option<String> {
    let rates = [0, 1].map(|run| rate(dirs[run], results[run]));
    let property =
        |describe: fn(&OfferedLoad) -> String| results.map(|run| run.load.as_ref().map(describe));
    let properties = [
        ("requests per second", rates),
        ("clients", property(|load| load.concurrency.to_string())),
        ("bytes per value", property(|load| grouped(load.value_bytes))),
        ("as the mix", property(|load| load.mix.clone())),
        ("requests", property(|load| if load.portable { "portable" } else { "all" }.to_owned())),
    ];
    let differences = properties.into_iter().filter_map(|(unit, [first, second])| {
        let (first, second) = first.zip(second).filter(|(first, second)| first != second)?;
        Some(format!("{first} and {second} {unit}"))
    });
    let differences: Vec<String> = differences.collect();
    (!differences.is_empty()).then(|| differences.join("; "))
}

/// The offered rate. Up to version 0.1.5, only the workloads' own reports have it.
fn rate(dir: &Path, results: &Results) -> Option<String> {
    let rate = if let Some(load) = &results.load {
        load.rate_per_s
    } else {
        let text = std::fs::read_to_string(dir.join("load/lists.json")).ok()?;
        let workloads = as_float(results.clients().len() as u64);
        LoadReport::parse(&text).ok()?.load.rate_per_s.map(|each| rounded(each * workloads))
    };
    Some(rate.map_or("unlimited".to_owned(), grouped))
}
