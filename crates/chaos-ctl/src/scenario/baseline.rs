//! The baseline for `--against-calm`: the same workload on a second new cluster, without faults.
//!
//! It runs after the main run, whose duration is not known in advance because each fault waits for
//! the cluster. Its files are in a subdirectory of the main run.

use std::path::Path;
use std::time::Duration;

use chaos_files::results::Results;
use chaos_report::CALM_DIR;

use super::{EndedRun, MARK, Run};
use crate::events::{Event, Format, HumanMicros, micros};
use crate::exit::{Failure, ProgramExit};
use crate::process::run_dir::RunDir;
use crate::process::signals::Signals;
use crate::verdict::baseline::add_baseline;
use crate::verdict::results::write_results;

impl Run {
    /// Runs the baseline, and adds it to the main run's results.
    pub(super) async fn compare_with_baseline(&self, chaos: &mut EndedRun, mut signals: Signals) {
        let calm = match chaos.lasted {
            _ if signals.has_arrived() => {
                Err(Failure::new(ProgramExit::Interrupted, "interrupted before it started"))
            }
            None => {
                let what = "not started, because the run with faults ended early";
                Err(Failure::new(ProgramExit::Inconclusive, what))
            }
            Some(lasted) => self.run_baseline(chaos, lasted).await,
        };
        add_baseline(&mut chaos.results, calm);
    }

    async fn run_baseline(
        &self,
        chaos: &mut EndedRun,
        lasted: Duration,
    ) -> Result<Results, Failure> {
        // Save the findings first, in case this process is killed during the baseline. Their
        // verdict is at best inconclusive.
        let mut so_far = chaos.results.clone();
        add_baseline(
            &mut so_far,
            Err(Failure::new(ProgramExit::Inconclusive, "it has not finished")),
        );
        let not_written = |failure| Failure { code: ProgramExit::Internal, ..failure };
        write_results(&so_far, &chaos.dir).map_err(not_written)?;

        let duration = Duration::from_millis(micros(lasted).div_ceil(1000).max(1));
        let time = HumanMicros(micros(self.scenario.warmup.0 + duration)).rounded();
        let text = format!("baseline run: the same workload without faults, for about {time}");
        let journal = chaos.supervisor.journal();
        journal.say(&format!("\n{text}"));
        if self.feed.is_some() {
            // The dashboard shows only the main run, and waits for the verdict.
            journal.record(&Event::note("the verdict follows the baseline run"));
        }
        let calm = Self {
            scenario: self.scenario.calm(duration),
            dir: chaos.dir.join(CALM_DIR),
            output: Format::Silent,
            feed: None,
            ..self.clone()
        };
        let mut ended = Box::pin(calm.execute(&self.scenario)).await?;
        if let Err(failure) = write_results(&ended.results, &ended.dir) {
            ended.results.not_written(&failure.error);
        }
        Ok(ended.results)
    }
}

/// Removes any baseline that an earlier run left in this directory.
pub(super) fn remove_earlier(dir: &Path) -> Result<(), Failure> {
    let dir = dir.join(CALM_DIR);
    if !std::fs::read_to_string(dir.join("cluster.yaml")).is_ok_and(|text| text.starts_with(MARK)) {
        return Ok(());
    }
    let _lock = RunDir::at(&dir).lock()?;
    std::fs::remove_dir_all(&dir)
        .map_err(|error| Failure::usage(format!("could not remove {}: {error}", dir.display())))
}
