//! The two steps of a comparison of systems: a benchmark without faults, and then the scenario.
//!
//! The benchmark has its own cluster, because the proxies and the fsync interception that faults
//! need would slow down only third-party systems.

use std::time::Duration;

use anyhow::Context as _;
use chaos_files::load_report::LoadReport;
use chaos_files::results::Results;
use raft_console::units::Count;

use super::Run;
use super::start::StartedRun;
use crate::events::Format;
use crate::exit::{Failure, ProgramExit};
use crate::plan::NO_SNAPSHOTS;
use crate::process::bench::Load;
use crate::supervisor::EndReason;

/// Long enough for a JIT compiler to start its work.
const WARMUP: Duration = Duration::from_secs(2);
const DURATION: Duration = Duration::from_secs(5);

impl Run {
    /// Benchmarks writes on a cluster without faults: in a closed loop, and at the scenario's rate.
    pub(crate) async fn measure_speed(&self) -> Result<[LoadReport; 2], Failure> {
        self.system.check_custom_faults(&self.scenario)?;
        self.check_faults_are_possible()?;
        let mut calm =
            Self { scenario: self.scenario.calm(DURATION), output: Format::Silent, ..self.clone() };
        calm.scenario.snapshot = Count(NO_SNAPSHOTS);
        let mut started = Box::pin(calm.start(&calm.scenario)).await?;
        let reports = async {
            let saturated = calm.benchmark(&mut started, None).await?;
            Ok([saturated, calm.benchmark(&mut started, self.scenario.load.rate).await?])
        };
        let reports = Box::pin(reports).await;
        started.faults.supervisor.stop("the benchmark has finished").await?;
        reports
    }

    async fn benchmark(
        &self,
        started: &mut StartedRun,
        rate: Option<Count>,
    ) -> Result<LoadReport, Failure> {
        let StartedRun { faults, dir, bench, .. } = started;
        let setup = self.client_setup(bench.clone(), &faults.supervisor, dir);
        std::fs::create_dir_all(&setup.dir)
            .with_context(|| format!("could not create {}", setup.dir.display()))?;
        let mut args = vec!["--no-files".into()];
        args.extend(rate.into_iter().flat_map(|rate| ["--rate".into(), rate.0.to_string().into()]));
        let load = setup.load(&faults.supervisor, self.scenario.load.concurrency.into(), args);
        let load = Load { warmup: WARMUP, gap_threshold: None, ..load };
        let files = setup.dir.join(if rate.is_some() { "latency" } else { "throughput" });
        let mut bench =
            load.start(faults.supervisor.cluster().spawner(), Some(DURATION), &files).await?;
        let end_reason = faults.drive(bench.wait()).await;
        bench.kill().await;
        if let EndReason::Stopped(_) = end_reason? {
            return Err(faults.supervisor.early_stop_error("interrupted"));
        }
        if faults.supervisor.journal().summary().crashes > 0 {
            let logs = faults.supervisor.cluster().config().runner.logs_dir.display();
            let message = format!("a node of {} exited without any fault", self.system.name);
            return Err(
                Failure::new(ProgramExit::Crashed, message).hint(format!("the logs are in {logs}"))
            );
        }
        bench.result(&files)
    }

    /// Like [`Self::run`], but returns the results instead of printing them.
    pub(crate) async fn results(&self) -> Result<Results, Failure> {
        let mut finished = Box::pin(self.execute(&self.scenario)).await?;
        finished.save();
        Ok(finished.results)
    }
}
