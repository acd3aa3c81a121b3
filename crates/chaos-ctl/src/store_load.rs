//! A light workload of transactions, watches, compactions, leases and locks, sent to all members
//! through the etcd API.
//!
//! It runs alongside the two benchmark processes, on separate keys, and writes `store.jsonl`. The
//! last record is a stable period in which all leases ended; a history without it is incomplete. If
//! the scenario expects a response to every request, the [`DeadlineClients`] run on the same
//! thread.

mod calls;
mod clients;
pub(crate) mod deadline_clients;
mod wire;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{OptionFuture, join, join_all};
use lin_check::store::{Action, Keys, Step, Tolerance, Txn};
use raft_api::NodeId;
use raft_config::ClusterSpec;
use raft_console::exit::{Failure, ProgramExit};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use self::calls::{Caller, LoadPhase, LoadState};
use self::deadline_clients::{DeadlineClients, RequestLog};

/// The name of the history file in the run directory.
pub(crate) const FILE_NAME: &str = "store.jsonl";

/// All processes share one monotonic clock, which faults do not change. A new leader may extend a
/// lease by ten seconds.
pub(crate) const TOLERANCE: Tolerance = Tolerance { drift_percent: 1, expiry_delay_ms: 15_000 };

/// The minimum number of transactions or events for their check to pass.
pub(crate) const OPERATIONS_MIN: u64 = 20;

/// How long the workload may take to finish. It needs more than a few seconds only if a lease fails
/// to expire, or the cluster is unresponsive.
const FINISH_TIMEOUT: Duration = Duration::from_mins(1);
/// The interval between the final reads and writes.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The lease ID that means "no lease" in the etcd API.
const NO_LEASE: i64 = 0;
/// The revision that requests the current state in the etcd API.
const CURRENT_REVISION: i64 = 0;

/// Whether a run's history was saved.
#[derive(Clone, Debug, Default)]
pub(crate) enum StoreHistory {
    /// The cluster does not serve the etcd API.
    #[default]
    Unsupported,
    /// The history is in the run directory.
    Saved,
    /// The history could not be written, for this reason.
    Lost(String),
}

/// The running workload.
#[derive(Debug)]
pub(crate) struct StoreLoad {
    state: Arc<LoadState>,
    deadline_clients: Option<Arc<DeadlineClients>>,
    /// At most one task. It returns whether the cluster serves the API.
    task: JoinSet<bool>,
    is_supported: bool,
    path: PathBuf,
}

impl StoreLoad {
    /// Spawns the workload, which waits for [`StoreLoad::begin`]. `dir` is the run directory. With
    /// `answers_within`, the workload includes the [`DeadlineClients`].
    pub(crate) fn start(
        guarantees: crate::system::adapter::StoreGuarantees,
        config: &ClusterSpec,
        members: &[NodeId],
        seed: u64,
        dir: &Path,
        answers_within: Option<Duration>,
    ) -> Result<Self, Failure> {
        let state = Arc::new(LoadState::new(guarantees, config, seed)?);
        state.set_members(members);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| {
            let message = format!("could not start the etcd API workload: {error}");
            Failure::new(ProgramExit::Internal, message)
        })?;
        let deadline_clients =
            answers_within.map(|deadline| Arc::new(DeadlineClients::new(deadline)));
        let shared_state = Arc::clone(&state);
        let shared_deadline_clients = deadline_clients.clone();
        let mut task = JoinSet::new();
        // A dedicated thread keeps the workload from delaying the faults and the proxies.
        task.spawn_blocking(move || {
            runtime.block_on(run_until_aborted(&shared_state, shared_deadline_clients.as_deref()))
        });
        Ok(Self { state, deadline_clients, task, is_supported: true, path: dir.join(FILE_NAME) })
    }

    /// Directs later calls to these nodes.
    pub(crate) fn set_members(&self, members: &[NodeId]) {
        self.state.set_members(members);
    }

    /// Releases the clients. Their timestamps are relative to `epoch_us` on the monotonic clock.
    pub(crate) fn begin(&self, epoch_us: u64) {
        self.state.epoch_ns.get_or_init(|| epoch_us * 1000);
        self.state.enter(LoadPhase::Running);
    }

    /// Stops the workload gracefully. All faults must have been healed.
    pub(crate) fn finish(&self) {
        self.state.enter(LoadPhase::Finishing);
    }

    /// Stops the workload immediately. The outcome of in-flight calls remains unknown.
    pub(crate) fn abort(&self) {
        self.state.enter(LoadPhase::Aborted);
    }

    /// Waits until the workload has stopped.
    pub(crate) async fn wait(&mut self) {
        match self.task.join_next().await {
            Some(Ok(is_supported)) => self.is_supported = is_supported,
            Some(Err(error)) => std::panic::resume_unwind(error.into_panic()),
            None => (),
        }
    }

    /// The request log of the [`DeadlineClients`]. `None` without them, or if the cluster does not
    /// serve the API.
    pub(crate) fn requests(&self) -> Option<RequestLog> {
        if !self.is_supported {
            return None;
        }
        self.deadline_clients.as_ref().map(|clients| clients.log())
    }

    /// Writes the history. The workload must have stopped.
    pub(crate) fn save(&self) -> StoreHistory {
        if !self.is_supported {
            return StoreHistory::Unsupported;
        }
        match raft_console::files::write_whole(&self.path, &self.state.lines()) {
            Ok(()) => StoreHistory::Saved,
            Err(error) => StoreHistory::Lost(format!("{}: {error}", self.path.display())),
        }
    }
}

impl Drop for StoreLoad {
    fn drop(&mut self) {
        self.abort();
    }
}

/// Returns false only if the cluster is known not to serve the API.
async fn run_until_aborted(state: &LoadState, deadline_clients: Option<&DeadlineClients>) -> bool {
    let all_clients =
        join(run(state), OptionFuture::from(deadline_clients.map(|clients| clients.run(state))));
    let timed_out = async {
        state.reached(LoadPhase::Finishing).await;
        sleep(FINISH_TIMEOUT).await;
    };
    tokio::select! {
        (is_supported, _) = Box::pin(all_clients) => is_supported,
        () = state.reached(LoadPhase::Aborted) => true,
        () = timed_out => true,
    }
}

/// Runs all clients. Returns false immediately if the cluster does not serve the API.
async fn run(state: &LoadState) -> bool {
    state.reached(LoadPhase::Running).await;
    let mut main = Caller::new(state, 0);
    let Some((revision, has_progress)) = main.probe().await else { return false };
    let caller = |number| Caller::new(state, number);
    let watched = [(1, "", true), (2, "data/", false)].map(|(number, prefix, prev_kv)| {
        let keys = Keys::Prefix(state.key(prefix));
        clients::watch(caller(number), keys, revision + 1, prev_kv, has_progress)
    });
    // One reader and one watcher per member, with client numbers starting at 10.
    let members = || (0..state.member_count()).zip((10..).step_by(2));
    let writing = async {
        tokio::join!(
            join_all([3, 4].map(|number| clients::transact(caller(number), revision))),
            join_all([5, 6].map(|number| clients::hold_leases(caller(number)))),
            join_all([7, 8].map(|number| clients::contend(caller(number)))),
            clients::compact(caller(9)),
            join_all(members().map(|(at, number)| clients::read_at(caller(number), at))),
            join_all(members().map(|(at, number)| clients::watch_at(
                caller(number + 1),
                at,
                has_progress
            ))),
        );
        await_expiries(&mut main).await
    };
    let mut watching = Box::pin(join_all(watched));
    let mut writing = Box::pin(writing);
    let (from_ns, to_ns) = tokio::select! {
        stable = &mut writing => stable,
        _ = &mut watching => unreachable!("the watchers outlive the writers"),
    };
    drop(writing);
    // Send a final write as a sentinel: a watcher that receives it should have received all earlier
    // events.
    loop {
        let put = main.put(state.key("data/last"), NO_LEASE);
        if let Some(result) = main.txn(Txn::of(vec![put])).await {
            state.end_watches_after(result.revision);
        }
        if timeout(POLL_INTERVAL, &mut watching).await.is_ok() {
            break;
        }
    }
    state.record(from_ns, to_ns, Action::Stable);
    true
}

/// Reads all keys until none has a lease, or a lease is overdue. Returns the final period in which
/// all reads succeeded in one term.
async fn await_expiries(main: &mut Caller<'_>) -> (u64, u64) {
    let all = Txn::of(vec![Step::Range {
        keys: Keys::Prefix(main.state.key("")),
        revision: CURRENT_REVISION,
    }]);
    // The term, and since when all reads have succeeded in it.
    let mut stable = None;
    loop {
        let called_ns = main.state.now_ns();
        let result = main.txn(all.clone()).await;
        let now_ns = main.state.now_ns();
        stable = stable.filter(|(term, _)| *term == main.term && result.is_some());
        if let Some(result) = result {
            let (_, since_ns) = *stable.get_or_insert((main.term, now_ns));
            let overdue_ms = 2 * main.state.longest_ttl_ms() + TOLERANCE.expiry_delay_ms;
            let is_overdue = called_ns.saturating_sub(since_ns) / 1_000_000 > overdue_ms;
            if is_overdue || result.found.iter().flatten().all(|kv| kv.lease == NO_LEASE) {
                return (since_ns, now_ns);
            }
        }
        sleep(POLL_INTERVAL).await;
    }
}
