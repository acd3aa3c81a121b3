//! Archives the directory of a failed run, so that the next run of the same scenario does not
//! overwrite it.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use chaos_files::results::{Results, VerdictWord};

use crate::exit::Failure;
use crate::process::run_dir::RunDir;

/// Renames this directory if it belongs to a failed run, and returns the new path.
pub(super) fn archive(dir: &Path) -> Result<Option<PathBuf>, Failure> {
    let Some(previous) = Results::of_run(dir) else { return Ok(None) };
    // A directory that another process is using stays in place. The new run is then rejected.
    let Ok(lock) = RunDir::at(dir).lock() else { return Ok(None) };
    if ![VerdictWord::Unsafe, VerdictWord::Fail, VerdictWord::TooSlow].contains(&previous.verdict) {
        return Ok(None);
    }
    let timestamp: String = previous.ended.chars().filter(char::is_ascii_digit).collect();
    let name = dir.file_name().unwrap_or_default().to_string_lossy();
    let free = |archived: &PathBuf| !archived.exists();
    let numbered = (2..).map(|number| format!("{name}-failed-{timestamp}-{number}"));
    let mut names = std::iter::once(format!("{name}-failed-{timestamp}")).chain(numbered);
    let archived = names.find_map(|name| Some(dir.with_file_name(name)).filter(free));
    let archived = archived.expect("the range is unbounded");
    fs::rename(dir, &archived).with_context(|| {
        format!("could not move the failed run {} to {}", dir.display(), archived.display())
    })?;
    if let Err(error) = update_command(dir, &archived) {
        tracing::warn!(%error, "could not update the command that repeats the failed run");
    }
    drop(lock);
    Ok(Some(archived))
}

/// The command that repeats a search's run names the scenario file in the run's own directory.
fn update_command(old_dir: &Path, new_dir: &Path) -> anyhow::Result<()> {
    let [old, new] = [old_dir, new_dir].map(|dir| dir.join("scenario.yaml").display().to_string());
    let results = new_dir.join(chaos_files::results::FILE_NAME);
    let text = fs::read_to_string(&results)?;
    if text.contains(&old) {
        raft_console::files::write_whole(&results, text.replace(&old, &new).as_bytes())?;
        chaos_report::write(new_dir)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_of_an_archived_run_names_its_own_scenario_file() {
        let parent = tempfile::tempdir().unwrap();
        let dir = parent.path().join("run-x");
        let command = |dir: &Path| format!("chaos-ctl run {}/scenario.yaml", dir.display());
        let results = serde_json::json!({"verdict": "FAIL", "command": command(&dir)});
        drop(RunDir::at(&dir).lock().unwrap());
        fs::write(dir.join("results.json"), results.to_string()).unwrap();

        let archived = archive(&dir).unwrap().unwrap();
        assert_eq!(Results::of_run(&archived).unwrap().command, command(&archived));
    }

    #[test]
    fn only_a_failed_run_is_archived() {
        let above = tempfile::tempdir().unwrap();
        let dir = above.path().join("run-x");
        assert_eq!(archive(&dir).unwrap(), None);
        let wrote = |verdict: &str| {
            drop(RunDir::at(&dir).lock().unwrap());
            let text = format!("{{\"verdict\":\"{verdict}\",\"ended\":\"2026-11-23T15:47:04Z\"}}");
            fs::write(dir.join("results.json"), text).unwrap();
        };
        for verdict in ["PASS", "INCONCLUSIVE"] {
            wrote(verdict);
            assert_eq!(archive(&dir).unwrap(), None, "{verdict}");
        }
        wrote("FAIL");
        let first = above.path().join("run-x-failed-20261123154704");
        assert_eq!(archive(&dir).unwrap(), Some(first.clone()));
        assert!(first.join("results.json").is_file() && !dir.exists());
        wrote("FAIL");
        let second = above.path().join("run-x-failed-20261123154704-2");
        assert_eq!(archive(&dir).unwrap(), Some(second));
        wrote("FAIL");
        let held = RunDir::at(&dir).lock().unwrap();
        assert_eq!(archive(&dir).unwrap(), None, "the directory is in use");
        drop(held);
    }
}
