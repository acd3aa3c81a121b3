//! The dashboard's workload: a `raft-client bench` that exits with the supervisor.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};

use super::feed::Feed;
use crate::exit::Failure;
use crate::process::bench::{Bench, Load};
use crate::process::spawner::Spawner;
use crate::supervisor::cluster::find_binary;

/// The number of concurrent clients.
const CLIENTS: usize = 10;
/// How long the workload runs.
const DURATION: Duration = Duration::from_mins(1);
/// How long a stop request waits for the workload to exit.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);
/// The stem of the workload's files in the run directory.
const FILE_STEM: &str = "page-load";

/// The workload that the dashboard starts and stops.
#[derive(Clone, Debug)]
pub(super) struct DashboardLoad {
    feed: Feed,
    running: Arc<Mutex<Option<RunningLoad>>>,
}

/// A running workload. The kernel kills the benchmark when its spawner is dropped.
#[derive(Debug)]
struct RunningLoad {
    bench: Bench,
    _spawner: Spawner,
}

impl DashboardLoad {
    pub(super) fn new(feed: Feed) -> Self {
        Self { feed, running: Arc::default() }
    }

    /// Starts a workload, unless one is already running.
    pub(super) async fn start(&self) -> Result<String, Failure> {
        let mut running = self.running.lock().await;
        if running.is_some() {
            return Err(Failure::usage("a workload is already running"));
        }
        let run = self.feed.attached().await;
        let load = Load {
            client: find_binary(Path::new("raft-client"), &run.config)?,
            config: run.config.path.clone(),
            has_script: false,
            warmup: Duration::ZERO,
            concurrency: CLIENTS,
            value_bytes: None,
            gap_threshold: None,
            extra_args: vec!["--no-files".into()],
        };
        let spawner = Spawner::start(Handle::current()).map_err(anyhow::Error::from)?;
        let bench =
            load.start(&spawner, Some(DURATION), &run.run_dir.dir().join(FILE_STEM)).await?;
        *running = Some(RunningLoad { bench, _spawner: spawner });
        self.feed.set_own_load(true);
        Ok(format!("{CLIENTS} clients are writing for {} s", DURATION.as_secs()))
    }

    /// Stops the workload, giving it time to complete its in-flight writes and delete its keys.
    pub(super) async fn stop(&self) -> Result<String, Failure> {
        let mut running = self.running.lock().await;
        let Some(RunningLoad { bench, .. }) = &mut *running else {
            return Err(Failure::usage("the dashboard is not running a workload"));
        };
        bench.finish();
        if timeout(STOP_TIMEOUT, bench.wait()).await.is_err() {
            // Killing the benchmark would leave its keys behind. Its own timeouts end it.
            return Ok("the workload is stopping, and waits for the cluster".to_owned());
        }
        *running = None;
        self.feed.set_own_load(false);
        Ok("the workload has stopped".to_owned())
    }

    /// Detects when the workload exits on its own. Runs until dropped.
    pub(super) async fn watch(self) {
        loop {
            sleep(Duration::from_millis(200)).await;
            let mut running = self.running.lock().await;
            if running.as_mut().is_some_and(|load| load.bench.has_exited()) {
                *running = None;
                self.feed.set_own_load(false);
            }
        }
    }
}
