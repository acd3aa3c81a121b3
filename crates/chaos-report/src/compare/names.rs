//! Names two runs after the first property in which they differ.

use chaos_files::results::Results;

use super::{CALM_NAMES, RunSummary};

/// The maximum length of a name in characters, so that a table with both names fits 80 columns.
const LENGTH_MAX: usize = 12;

pub(super) fn choose(runs: &[RunSummary; 2], results: [&Results; 2]) -> [String; 2] {
    let [baseline, chaos] = CALM_NAMES;
    let dir = |run: &RunSummary| run.dir.file_name().unwrap_or_default().display().to_string();
    let properties = [
        runs.each_ref().map(|run| run.system.clone()),
        differing_setting(results),
        results.map(|run| if run.faults.is_empty() { baseline } else { chaos }.to_owned()),
        runs.each_ref().map(|run| run.scenario.clone()),
        runs.each_ref().map(dir),
    ];
    let mut names = properties.into_iter().map(|pair| pair.map(truncate));
    let names = names.find(|[one, other]| one != other && !one.is_empty() && !other.is_empty());
    names.unwrap_or_else(|| ["first", "second"].map(str::to_owned))
}

/// The first setting in which the runs differ, or only its values if it is long. Empty if there is
/// none.
fn differing_setting(results: [&Results; 2]) -> [String; 2] {
    let values =
        |name: &String| results.map(|run| run.settings.get(name).cloned().unwrap_or_default());
    let mut settings = results[0].settings.keys().map(|name| (name, values(name)));
    let Some((name, values)) = settings.find(|(_, [one, other])| one != other) else {
        return Default::default();
    };
    let labels = values.each_ref().map(|value| format!("{name}={value}"));
    if labels.iter().all(|label| label.chars().count() <= LENGTH_MAX) { labels } else { values }
}

fn truncate(name: String) -> String {
    if name.chars().count() <= LENGTH_MAX {
        return name;
    }
    name.chars().take(LENGTH_MAX - 1).chain(['…']).collect()
}
