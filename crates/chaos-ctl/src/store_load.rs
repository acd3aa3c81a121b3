//! A light load of transactions, watches, compactions, leases and locks, through etcd's API at all members.
//!
//! It runs beside the two bench processes, on its own keys, and writes `store.jsonl`. Its last record
//! is a stable period in which all leases ended. A history without this record is unfinished. If the
//! scenario expects an answer to every request, the [`DeadlineClients`] run on the same thread.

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
use raft_api::cluster::ClusterSpec;
use raft_console::exit::{Failure, ProgramExit};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use self::calls::{Caller, LoadPhase, LoadState};
use self::deadline_clients::{DeadlineClients, RequestLog};

/// The name of the history in the directory of a run.
pub(crate) const FILE_NAME: &str = "store.jsonl";

/// All processes share one monotonic clock, which faults do not change. A new leader may extend a
/// lease by ten seconds.
pub(crate) const TOLERANCE: Tolerance = Tolerance { drift_percent: 1, expiry_delay_ms: 15_000 };

/// With fewer checked transactions or events than this, their check cannot pass.
pub(crate) const OPERATIONS_MIN: u64 = 20;

/// How long the load may take to finish. It needs more than a few seconds only if a lease does not
/// end, or the cluster does not answer.
const ENDING_MAX: Duration = Duration::from_mins(1);
/// The interval of the last reads and writes.
const POLL: Duration = Duration::from_millis(100);
/// In etcd's API, the lease of a key that has none.
const NO_LEASE: i64 = 0;
/// In etcd's API, the revision with which a request asks for the current state.
const CURRENT_REVISION: i64 = 0;

/// What became of the history of a run.
#[derive(Clone, Debug, Default)]
pub(crate) enum StoreHistory {
    /// The cluster lacks etcd's API.
    #[default]
    NotOffered,
    /// The directory of the run has the history.
    Saved,
    /// The history could not be written, for this reason.
    Lost(String),
}

/// The running load.
#[derive(Debug)]
pub(crate) struct StoreLoad {
    state: Arc<LoadState>,
    deadline_clients: Option<Arc<DeadlineClients>>,
    /// At most one task. It returns whether the cluster offers the API.
    task: JoinSet<bool>,
    is_offered: bool,
    path: PathBuf,
}

impl StoreLoad {
    /// Starts the load, which waits for [`StoreLoad::begin`]. `dir` is the directory of the run.
    /// With `answers_within`, the load includes the [`DeadlineClients`].
    pub(crate) fn start(
        promises: crate::system::adapter::StorePromises,
        config: &ClusterSpec,
        members: &[NodeId],
        seed: u64,
        dir: &Path,
        answers_within: Option<Duration>,
    ) -> Result<Self, Failure> {
        let state = Arc::new(LoadState::new(promises, config, seed)?);
        state.set_members(members);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| {
            let what = format!("could not start the load for etcd's API: {error}");
            Failure::new(ProgramExit::Internal, what)
        })?;
        let deadline_clients =
            answers_within.map(|deadline| Arc::new(DeadlineClients::new(deadline)));
        let shared_state = Arc::clone(&state);
        let shared_deadline_clients = deadline_clients.clone();
        let mut task = JoinSet::new();
        // On its own thread, the load does not delay the faults and the proxies.
        task.spawn_blocking(move || {
            runtime.block_on(run_until_aborted(&shared_state, shared_deadline_clients.as_deref()))
        });
        Ok(Self { state, deadline_clients, task, is_offered: true, path: dir.join(FILE_NAME) })
    }

    /// Directs later calls to these nodes.
    pub(crate) fn set_members(&self, members: &[NodeId]) {
        self.state.set_members(members);
    }

    /// Lets the clients begin their calls. Their times count from `zero_us` on the monotonic clock.
    pub(crate) fn begin(&self, zero_us: u64) {
        self.state.zero_ns.get_or_init(|| zero_us * 1000);
        self.state.enter(LoadPhase::Running);
    }

    /// Asks the load to finish. All faults must be over.
    pub(crate) fn finish(&self) {
        self.state.enter(LoadPhase::Finishing);
    }

    /// Ends the load at once. Its calls in flight keep an unknown outcome.
    pub(crate) fn abort(&self) {
        self.state.enter(LoadPhase::Aborted);
    }

    /// Waits until the load has ended.
    pub(crate) async fn ended(&mut self) {
        match self.task.join_next().await {
            Some(Ok(is_offered)) => self.is_offered = is_offered,
            Some(Err(error)) => std::panic::resume_unwind(error.into_panic()),
            None => (),
        }
    }

    /// The requests of the [`DeadlineClients`]. `None` without them, or if the cluster lacks the API.
    pub(crate) fn requests(&self) -> Option<RequestLog> {
        if !self.is_offered {
            return None;
        }
        self.deadline_clients.as_ref().map(|clients| clients.log())
    }

    /// Writes the history. The load must have ended.
    pub(crate) fn save(&self) -> StoreHistory {
        if !self.is_offered {
            return StoreHistory::NotOffered;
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

/// Returns whether the cluster may offer the API.
async fn run_until_aborted(state: &LoadState, deadline_clients: Option<&DeadlineClients>) -> bool {
    let all_clients =
        join(run(state), OptionFuture::from(deadline_clients.map(|it| it.run(state))));
    let time_is_over = async {
        state.reached(LoadPhase::Finishing).await;
        sleep(ENDING_MAX).await;
    };
    tokio::select! {
        (is_offered, _) = Box::pin(all_clients) => is_offered,
        () = state.reached(LoadPhase::Aborted) => true,
        () = time_is_over => true,
    }
}

/// Runs all clients. Returns false at once if the cluster does not offer the API.
async fn run(state: &LoadState) -> bool {
    state.reached(LoadPhase::Running).await;
    let mut main = Caller::new(state, 0);
    let Some((revision, has_progress)) = main.probe().await else { return false };
    let caller = |number| Caller::new(state, number);
    let watched = [(1, "", true), (2, "data/", false)].map(|(number, prefix, prev_kv)| {
        let keys = Keys::Prefix(state.key(prefix));
        clients::watch(caller(number), keys, revision + 1, prev_kv, has_progress)
    });
    // Each member gets a reader and a watcher, with the client numbers from 10 on.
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
        _ = &mut watching => unreachable!("the watchers end after the writers"),
    };
    drop(writing);
    // A watcher shows that it has missed nothing by receiving a later write.
    loop {
        let put = main.put(state.key("data/last"), NO_LEASE);
        if let Some(result) = main.txn(Txn::of(vec![put])).await {
            state.end_watches_after(result.revision);
        }
        if timeout(POLL, &mut watching).await.is_ok() {
            break;
        }
    }
    state.note(from_ns, to_ns, Action::Stable);
    true
}

/// Reads all keys until none has a lease, or a lease is overdue. Returns the period at the end in
/// which all reads succeeded in one term.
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
        sleep(POLL).await;
    }
}
