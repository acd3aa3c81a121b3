//! The baseline for `--baseline`: the same workload on a second new cluster, without faults.
//!
//! It runs after the main run, whose duration is not known in advance because each fault waits for
//! the cluster. Its files are in a subdirectory of the main run.

use std::path::Path;
use std::time::Duration;

use chaos_files::results::Results;
use chaos_report::CALM_DIR;

use super::{FinishedRun, Run};
use crate::events::{Event, Format, HumanMicros, micros};
use crate::exit::{Failure, ProgramExit};
use crate::process::ownership::{OwnedFiles, is_claimed};
use crate::process::signals::Signals;
use crate::verdict::baseline::add_baseline;
use crate::verdict::results::write_results;

impl Run {
    /// Runs the baseline and adds it to the main run's results.
    pub(super) async fn compare_with_baseline(
        &self,
        chaos: &mut FinishedRun,
        mut signals: Signals,
    ) {
        let baseline = match chaos.elapsed {
            _ if signals.has_arrived() => {
                Err(Failure::new(ProgramExit::Interrupted, "interrupted before it started"))
            }
            None => {
                let message = "not started, because the run with faults ended early";
                Err(Failure::new(ProgramExit::Inconclusive, message))
            }
            Some(elapsed) => self.run_baseline(chaos, elapsed).await,
        };
        add_baseline(&mut chaos.results, baseline);
    }

    async fn run_baseline(
        &self,
        chaos: &mut FinishedRun,
        elapsed: Duration,
    ) -> Result<Results, Failure> {
        // Save the findings first, in case this process is killed during the baseline. Their
        // verdict is at best inconclusive.
        let mut interim = chaos.results.clone();
        add_baseline(
            &mut interim,
            Err(Failure::new(ProgramExit::Inconclusive, "it has not finished")),
        );
        let not_written = |failure| Failure { code: ProgramExit::Internal, ..failure };
        write_results(&interim, &chaos.dir).map_err(not_written)?;

        let duration = Duration::from_millis(micros(elapsed).div_ceil(1000).max(1));
        let time = HumanMicros(micros(self.scenario.warmup.0 + duration)).rounded();
        let text = format!("baseline run: the same workload without faults, for about {time}");
        let journal = chaos.supervisor.journal();
        journal.print_text(&format!("\n{text}"));
        if self.feed.is_some() {
            // The dashboard shows only the main run, and waits for the verdict.
            journal.record(&Event::note("the verdict follows the baseline run"));
        }
        let baseline = Self {
            scenario: self.scenario.calm(duration),
            dir: chaos.dir.join(CALM_DIR),
            output: Format::Silent,
            feed: None,
            ..self.clone()
        };
        let mut finished = Box::pin(baseline.execute(&self.scenario)).await?;
        if let Err(failure) = write_results(&finished.results, &finished.dir) {
            finished.results.not_written(&failure.error);
        }
        Ok(finished.results)
    }
}

/// Removes any baseline that an earlier run left in this directory.
pub(super) fn remove_earlier(dir: &Path) -> Result<(), Failure> {
    let dir = dir.join(CALM_DIR);
    if !is_claimed(&dir) {
        return Ok(());
    }
    OwnedFiles::in_dir(&dir, "")?.with_dir(&dir).remove()
}
