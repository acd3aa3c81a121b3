//! The shared state and operations that all services build on.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bytes::Bytes;
use raft_kv::auth::{Identity, Rights};
use raft_kv::messages::ResponseHeader;
use raft_kv::request::{Request, Response, StoreError};
use raft_kv::{ReadBudget, Store};
use raft_rpc::{LimitedSemaphore, ResponseBudget};
use tokio::sync::{Mutex, OwnedSemaphorePermit, oneshot, watch};
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tonic::Status;
use tonic::codegen::http::HeaderMap;

use crate::auth::root::RootState;
use crate::auth::{KeyPublication, Passwords, StreamPermissions, Tokens};
use crate::caller::{Caller, DEFAULT_TIMEOUT, requires_leader};
use crate::errors::{CallError, stream_memory_error};
use crate::lease::expiry::SharedClock;
use crate::metrics::CallCounters;
use crate::services::MESSAGE_SLACK;
use crate::snapshot::SnapshotSender;
use crate::worker::Worker;
use crate::{Freshness, Node, NodeError, Settings, View, WriteDeadline};
use raft_api::pb;
use raft_kv::PrefixUsage;
use raft_kv::request::{Author, attribute};

/// The most prefixes in a usage report.
const USAGE_PREFIXES_MAX: u32 = 1000;

/// The budget for a medium read, the second of the three tiers in [`Backend::read`]. It takes a few
/// milliseconds at most. Medium reads have their own threads, so they never wait behind a more
/// expensive read.
const MEDIUM_READ_BUDGET: ReadBudget = ReadBudget::new(10_000, 4 << 20);

/// The step budget for a long read, the last tier in [`Backend::read`]. Only memory
/// limits such a read.
pub(crate) const LONG_READ_STEPS: u64 = u64::MAX;

/// Medium reads use one thread per two cores, up to this limit.
const MEDIUM_THREADS_MAX: usize = 4;

/// A node and the state shared by its services. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Backend(Arc<BackendState>);

#[derive(Debug)]
struct BackendState {
    node: Arc<dyn Node>,
    settings: Settings,
    medium_reads: Worker,
    /// Single-threaded, because one response may need much of the free memory.
    long_reads: Worker,
    passwords: Passwords,
    tokens: Tokens,
    key_publication: KeyPublication,
    root_state: watch::Sender<RootState>,
    snapshots: SnapshotSender,
    lease_clock: SharedClock,
    /// Cancels pending lock calls.
    locks_shutdown: CancellationToken,
    /// Tracks the tasks of pending lock calls.
    lock_waiters: TaskTracker,
    /// The memory budget for streams served by tonic.
    streams: LimitedSemaphore,
    large_responses: ResponseBudget,
    /// Held by the one blocked response that polls the free memory.
    memory_monitor: Mutex<()>,
    /// Whether the store is known to have reached state machine version 2, which the etcd API
    /// requires.
    is_upgraded: AtomicBool,
    watchers: AtomicU64,
    counters: CallCounters,
}

impl Backend {
    /// Creates the backend and starts its threads.
    pub fn start(node: Arc<dyn Node>, settings: Settings) -> std::io::Result<Self> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let threads = (cores / 2).clamp(1, MEDIUM_THREADS_MAX);
        let medium_reads = Worker::start("reads", threads)?;
        let long_reads = Worker::start("long-reads", 1)?;
        let passwords = Passwords::start(settings.bcrypt_cost, &settings.login_bytes_max)?;
        let tokens = Tokens::start(&settings)?;
        let root_state = watch::Sender::new(match settings.root_password_file {
            Some(_) => RootState::Awaited,
            None => RootState::Settled,
        });

        let message_max = settings.request_bytes_max + MESSAGE_SLACK;
        let streams = LimitedSemaphore::new(
            settings.stream_bytes_max.map(move |bytes| 2 * (bytes + message_max)),
        );
        let large_responses = ResponseBudget::shared(settings.response_bytes_max.clone());

        let shared = BackendState {
            node,
            settings,
            medium_reads,
            long_reads,
            passwords,
            tokens,
            key_publication: KeyPublication::default(),
            root_state,
            snapshots: SnapshotSender::new(),
            lease_clock: SharedClock::new(),
            locks_shutdown: CancellationToken::new(),
            lock_waiters: TaskTracker::new(),
            streams,
            large_responses,
            memory_monitor: Mutex::default(),
            is_upgraded: AtomicBool::new(false),
            watchers: AtomicU64::new(0),
            counters: CallCounters::new(),
        };
        Ok(Self(Arc::new(shared)))
    }

    /// Counters for the calls completed on this node.
    pub fn counters(&self) -> &CallCounters {
        &self.0.counters
    }

    /// The number of watchers on this node.
    pub fn watchers(&self) -> &AtomicU64 {
        &self.0.watchers
    }

    /// Runs a short function on the current store, at any state machine version. Intended for the
    /// node's internal tasks. It only waits while the node is loading a snapshot.
    pub async fn peek<R: Send + 'static>(
        &self,
        function: impl FnOnce(&Store) -> R + Send + 'static,
    ) -> Result<R, NodeError> {
        self.run(Freshness::Applied, Instant::now() + DEFAULT_TIMEOUT, function).await
    }

    /// Cancels all pending lock calls and waits until their keys are deleted. A node calls this
    /// during graceful shutdown, while it can still write.
    pub async fn withdraw_from_locks(&self) {
        self.0.locks_shutdown.cancel();
        self.0.lock_waiters.close();
        self.0.lock_waiters.wait().await;
    }

    pub(crate) fn locks_shutdown(&self) -> &CancellationToken {
        &self.0.locks_shutdown
    }

    pub(crate) fn lock_waiters(&self) -> &TaskTracker {
        &self.0.lock_waiters
    }

    pub(crate) fn passwords(&self) -> &Passwords {
        &self.0.passwords
    }

    pub(crate) fn root_state(&self) -> &watch::Sender<RootState> {
        &self.0.root_state
    }

    /// This node's token issuer and verifier.
    pub fn tokens(&self) -> &Tokens {
        &self.0.tokens
    }

    pub(crate) fn key_publication(&self) -> &KeyPublication {
        &self.0.key_publication
    }

    pub(crate) fn node(&self) -> &dyn Node {
        &*self.0.node
    }

    pub(crate) fn snapshots(&self) -> &SnapshotSender {
        &self.0.snapshots
    }

    pub(crate) fn lease_clock(&self) -> &SharedClock {
        &self.0.lease_clock
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.0.settings
    }

    pub(crate) fn view(&self) -> View {
        *self.node().view().borrow()
    }

    /// Tries to reserve memory for a stream served by tonic.
    pub(crate) fn try_reserve_stream_memory(
        &self,
        bytes: usize,
    ) -> Result<OwnedSemaphorePermit, Status> {
        let bytes = u32::try_from(bytes).map_err(|_too_large| stream_memory_error())?;
        if self.node().free_memory() == 0 {
            return Err(stream_memory_error());
        }
        let memory = Arc::clone(self.0.streams.current());
        memory.try_acquire_many_owned(bytes).map_err(|_full| stream_memory_error())
    }

    /// The memory budget for responses that exceed the per-connection limit.
    pub(crate) fn large_responses(&self) -> &ResponseBudget {
        &self.0.large_responses
    }

    pub(crate) fn medium_reads(&self) -> &Worker {
        &self.0.medium_reads
    }

    pub(crate) fn memory_monitor(&self) -> &Mutex<()> {
        &self.0.memory_monitor
    }

    /// Builds a complete response header. Clients treat an ID or term of 0 as unset.
    pub(crate) fn header(&self, revision: i64) -> ResponseHeader {
        ResponseHeader {
            cluster_id: self.node().cluster_id().max(1),
            member_id: self.settings().member_id,
            revision,
            raft_term: self.view().term.max(1),
        }
    }

    /// Fills in a header returned by the store, keeping its revision.
    pub(crate) fn fill_header(&self, header: &mut Option<ResponseHeader>) {
        *header = Some(self.header(header.as_ref().map_or(0, |header| header.revision)));
    }

    /// Admits a call served by tonic. A call with `hasleader` waits out a short election.
    pub(crate) fn admit<T>(
        &self,
        request: &tonic::Request<T>,
    ) -> impl Future<Output = Result<Caller, NodeError>> + Send + use<'_, T> {
        let caller = Caller::from_request(request, self.settings().election_timeout);
        async move {
            if caller.requires_leader {
                self.require_leader(caller.deadline).await?;
            }
            Ok(caller)
        }
    }

    /// Resolves when a call with these headers must fail because it has `hasleader` and the node
    /// has no leader.
    pub fn lacks_leader(&self, headers: &HeaderMap) -> impl Future<Output = NodeError> + use<> {
        let backend = self.clone();
        let is_required = requires_leader(headers);
        async move { if is_required { backend.leader_lost().await } else { pending().await } }
    }

    /// Fails if the node is behind, or has no leader and none is elected soon.
    pub(crate) async fn require_leader(&self, deadline: Instant) -> Result<(), NodeError> {
        let mut view = self.node().view().clone();
        let decided = view.wait_for(|view| view.leader.is_some() || view.is_behind);
        match timeout_at(deadline, decided).await {
            Ok(Ok(view)) if !view.is_behind => Ok(()),
            Ok(Err(_closed)) => Err(NodeError::Stopped),
            Ok(Ok(_)) | Err(_) => Err(NodeError::NoLeader),
        }
    }

    /// Waits until this caller's stream or blocking call must be aborted, and returns the error.
    /// `is_allowed` tests whether the permissions cover everything the call uses.
    pub(crate) fn interrupted<F: Fn(&Rights) -> bool>(
        &self,
        caller: &Caller,
        is_allowed: F,
    ) -> impl Future<Output = NodeError> + use<F> {
        self.interrupted_with(caller, StreamPermissions::new(self, &caller.client), is_allowed)
    }

    /// Like [`Backend::interrupted`], for a stream that also checks its requests against these
    /// permissions.
    pub(crate) fn interrupted_with<F: Fn(&Rights) -> bool>(
        &self,
        caller: &Caller,
        permissions: StreamPermissions,
        is_allowed: F,
    ) -> impl Future<Output = NodeError> + use<F> {
        let backend = self.clone();
        let stop = caller.client.stop.clone();
        let requires_leader = caller.requires_leader;
        async move {
            tokio::select! {
                biased;
                () = stop.cancelled() => NodeError::Stopped,
                () = permissions.revoked(is_allowed) => NodeError::RightsLost,
                error = backend.leader_lost(), if requires_leader => error,
            }
        }
    }

    /// Validates a request and appends it to the log. The store checks permissions. The response
    /// header contains only the revision of this write.
    pub(crate) async fn write(
        &self,
        identity: &Identity,
        request: &Request,
        deadline: WriteDeadline,
    ) -> Result<Response, CallError> {
        decode_result(&self.write_encoded(identity, Author::default, request, deadline).await?)
    }

    /// Like [`Backend::write`], but names the author of a large deletion, and does not decode the
    /// result.
    pub(crate) async fn write_encoded(
        &self,
        identity: &Identity,
        author: impl FnOnce() -> Author,
        request: &Request,
        deadline: WriteDeadline,
    ) -> Result<Bytes, CallError> {
        request.check(self.settings().operations_max)?;
        if let Identity::Listed(permissions) = identity
            && !(permissions.allows_some_write() && permissions.allows_request(request))
        {
            return Err(StoreError::PermissionDenied.into());
        }
        let command = request.encode();
        // The first byte of the command is its tag, which is not part of the client's message.
        if command.len() - 1 > self.settings().request_bytes_max {
            return Err(NodeError::TooLarge.into());
        }
        self.require_upgrade(deadline.send).await?;
        let command = self.auth().command_for(identity, attribute(command, author))?;
        let result = match request {
            // A renewal changes nothing that a local read can see, and the lease could expire
            // before a lagging follower applies it.
            Request::Renew(_) => self.node().commit(command, deadline).await,
            _ => self.node().write(command, deadline).await,
        };
        Ok(result.inspect_err(|_| self.counters().count_failed_write())?)
    }

    /// Runs a short function on the store on behalf of a client. Fails at state machine version 1,
    /// which does not support the etcd API.
    pub(crate) async fn inspect<R: Send + 'static>(
        &self,
        freshness: Freshness,
        deadline: Instant,
        function: impl FnOnce(&Store) -> R + Send + 'static,
    ) -> Result<R, NodeError> {
        self.require_upgrade(deadline).await?;
        self.run(freshness, deadline, function).await
    }

    /// Runs a read of any size in up to three attempts, escalating on [`StoreError::ReadsTooMuch`]:
    ///
    /// 1. a *short* read, with a small budget, directly on the node's live store;
    /// 2. a *medium* read, with a larger budget, on a clone of the store in a thread pool;
    /// 3. a *long* read, limited only by memory, on a clone in one dedicated thread.
    pub(crate) async fn read<R: Send + 'static>(
        &self,
        freshness: Freshness,
        deadline: Instant,
        read: impl Fn(&Store, ReadBudget) -> Result<R, StoreError> + Send + 'static,
    ) -> Result<R, CallError> {
        let short = move |store: &Store| match read(store, ReadBudget::SHORT) {
            Err(StoreError::ReadsTooMuch) => Err(read),
            result => Ok(result),
        };
        match self.inspect(freshness, deadline, short).await? {
            Ok(result) => Ok(result?),
            // Boxing the rare path keeps the future small.
            Err(read) => Box::pin(self.read_in_background(deadline, read)).await,
        }
    }

    /// The usage of the keys that the client may read, in this node's state.
    pub async fn key_usage(
        &self,
        identity: Identity,
        request: pb::GetKeyUsageRequest,
        deadline: Instant,
    ) -> Result<pb::GetKeyUsageResponse, Status> {
        let separator = match *request.separator {
            [] => b'/',
            [byte] => byte,
            _ => return Err(Status::invalid_argument("the separator must be a single byte")),
        };
        let read = move |store: &Store, _budget| {
            let limit = request.limit.min(USAGE_PREFIXES_MAX) as usize;
            let usage = store.usage(&request.prefix, separator, limit, &store.rights(&identity)?);
            let encode = |PrefixUsage { bytes, keys, prefix }| pb::PrefixUsage {
                prefix: Bytes::copy_from_slice(prefix),
                keys,
                bytes,
            };
            Ok(pb::GetKeyUsageResponse {
                revision: store.revision(),
                total: Some(encode(usage.total)),
                largest: usage.largest.into_iter().map(encode).collect(),
                prefixes: usage.prefixes,
            })
        };
        self.run(Freshness::Stale, deadline, |_store| ()).await?;
        let budget = |_free| ReadBudget::SHORT;
        let (.., usage) = self.read_on(&self.0.long_reads, deadline, read, budget).await?;
        usage.map_err(crate::status_of)
    }

    /// Makes the second and third attempts of [`Backend::read`].
    async fn read_in_background<R: Send + 'static>(
        &self,
        deadline: Instant,
        read: impl Fn(&Store, ReadBudget) -> Result<R, StoreError> + Send + 'static,
    ) -> Result<R, CallError> {
        // A medium read leaves most of the free memory for responses on other threads.
        let max = self.settings().response_bytes_max.get() as u64;
        let bytes_max = MEDIUM_READ_BUDGET.bytes.min(max);
        let medium =
            |free: u64| ReadBudget::new(MEDIUM_READ_BUDGET.steps, bytes_max.min(free / 16));
        let (read, _, result) = self.read_on(&self.0.medium_reads, deadline, read, medium).await?;
        if !matches!(result, Err(StoreError::ReadsTooMuch)) {
            return Ok(result?);
        }

        let long = |free: u64| {
            ReadBudget::new(LONG_READ_STEPS, max.min(free.max(ReadBudget::SHORT.bytes)))
        };
        let (_, ReadBudget { bytes, .. }, result) =
            self.read_on(&self.0.long_reads, deadline, read, long).await?;
        match result {
            Err(StoreError::ReadsTooMuch) if bytes < max => {
                Err(self.fail_read(NodeError::ShortOfMemory).into())
            }
            Err(StoreError::ReadsTooMuch) => Err(self.fail_read(NodeError::ReadTooLarge).into()),
            result => Ok(result?),
        }
    }

    /// Logs and returns the error of a read that lacks memory.
    pub(crate) fn fail_read(&self, error: NodeError) -> NodeError {
        self.node().report_failed_read(Status::from(error).message());
        error
    }

    /// Runs a read on a clone of the store. `budget` receives the largest response size that fits
    /// in free memory. Returns `read` for the next attempt, the budget, and the result.
    async fn read_on<R: Send + 'static, F>(
        &self,
        worker: &Worker,
        deadline: Instant,
        read: F,
        budget: impl FnOnce(u64) -> ReadBudget,
    ) -> Result<(F, ReadBudget, Result<R, StoreError>), NodeError>
    where
        F: Fn(&Store, ReadBudget) -> Result<R, StoreError> + Send + 'static,
    {
        let permit = worker.permit(deadline).await?;
        // `Applied` is sufficient: the first attempt already waited for the requested consistency
        // level, and this state is at least as recent.
        let store = self.run(Freshness::Applied, deadline, Store::clone).await?;
        // A response takes twice its size while it is being encoded.
        let budget = budget(self.node().free_memory() / 2);
        let job = move || {
            let result = read(&store, budget);
            (read, budget, result)
        };
        worker.run(permit, job).await
    }

    /// Like [`Backend::inspect`], at any state machine version.
    pub(crate) fn run<R: Send + 'static>(
        &self,
        freshness: Freshness,
        deadline: Instant,
        function: impl FnOnce(&Store) -> R + Send + 'static,
    ) -> impl Future<Output = Result<R, NodeError>> {
        let (sender, result) = oneshot::channel();
        let inspection = Box::new(move |store: &Store| drop(sender.send(function(store))));
        let inspected = self.node().inspect(freshness, deadline, inspection);
        async move {
            inspected.await?;
            result.await.or(Err(NodeError::Stopped))
        }
    }

    /// Waits for the random cluster ID, which a new cluster sets together with its state machine
    /// version.
    pub(crate) async fn await_cluster_id(&self, deadline: Instant) -> Result<(), NodeError> {
        let is_known = self.node().cluster_id() != 0;
        if is_known { Ok(()) } else { self.require_upgrade(deadline).await }
    }

    /// Waits until the store has reached state machine version 2.
    pub(crate) async fn require_upgrade(&self, deadline: Instant) -> Result<(), NodeError> {
        if !self.0.is_upgraded.load(Ordering::Relaxed) {
            // Box this rarely taken path, so that it does not enlarge every call's future.
            Box::pin(self.await_upgrade(deadline)).await?;
            self.0.is_upgraded.store(true, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Waits for a new cluster's first leader to set the state machine version. Fails on an older
    /// cluster at version 1, which does not upgrade automatically.
    async fn await_upgrade(&self, deadline: Instant) -> Result<(), NodeError> {
        let is_upgraded = |store: &Store| store.check_upgraded().is_ok();
        if self.run(Freshness::Applied, deadline, is_upgraded).await? {
            return Ok(());
        }
        let mut applied = self.node().applied();
        loop {
            if self.run(Freshness::Linearizable, deadline, is_upgraded).await? {
                return Ok(());
            }
            if !self.node().is_bootstrapping() {
                // The node may have just applied the upgrade.
                let is_upgraded = self.run(Freshness::Applied, deadline, is_upgraded).await?;
                return if is_upgraded { Ok(()) } else { Err(NodeError::NotUpgraded) };
            }
            let changed = timeout_at(deadline, applied.changed()).await;
            changed.or(Err(NodeError::TimedOut))?.or(Err(NodeError::Stopped))?;
        }
    }

    /// Waits until the node is [behind](View::is_behind).
    pub(crate) async fn leader_lost(&self) -> NodeError {
        let mut view = self.node().view().clone();
        let behind = view.wait_for(|view| view.is_behind).await;
        if behind.is_ok() { NodeError::NoLeader } else { NodeError::Stopped }
    }
}

/// Decodes the result of [`Backend::write_encoded`].
pub(crate) fn decode_result(result: &Bytes) -> Result<Response, CallError> {
    Ok(Response::decode(result).ok_or(NodeError::TimedOut)??)
}
