//! An in-memory node for testing the services.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use raft_api::etcd::{Member, PutRequest};
use raft_api::pb::{ChangedMembers, LeaderAnswer, LeaderQuery, MemberChange, MemberError};
use raft_kv::auth::{Auth, Identity, Rights};
use raft_kv::request::{Request, Response, StoreError};
use raft_kv::{MACHINE_VERSION_MAX, Store};
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;

use crate::{
    Backend, Client, Freshness, Inspection, Node, NodeError, NodeStatus, QuotaUse, Settings,
    SigningKey, View, WriteDeadline, add_services,
};

/// The member and cluster IDs.
pub(crate) const MEMBER_ID: u64 = 1;
pub(crate) const CLUSTER_ID: u64 = 77;

/// How long a node has no leader before it is behind: three election timeouts.
const CUT_OFF_DELAY: Duration = Duration::from_secs(3);

/// A node that applies each write immediately, as long as it has a leader.
#[derive(Debug)]
pub(crate) struct MemoryNode {
    store: Mutex<Store>,
    applied: watch::Sender<u64>,
    view_sender: watch::Sender<View>,
    view: watch::Receiver<View>,
    auth_sender: watch::Sender<Arc<Auth>>,
    auth: watch::Receiver<Arc<Auth>>,
    has_caught_up: AtomicBool,
    timers: Mutex<JoinSet<()>>,
    pub(crate) free_memory: AtomicU64,
    pub(crate) replaces_store: AtomicBool,
    /// The reasons that were logged.
    pub(crate) failed_reads: Mutex<Vec<String>>,
    pub(crate) unread_from: AtomicI64,
    /// Whether a read completes without yielding, as it can if the store is on another thread.
    pub(crate) responds_immediately: AtomicBool,
    /// Errors to inject into the next writes, which then have no effect.
    pub(crate) write_errors: Mutex<VecDeque<NodeError>>,
    /// The writes blocked by a disk stall.
    stalled: Mutex<Option<Vec<StalledWrite>>>,
    /// Errors to inject into the next client reads.
    pub(crate) read_errors: Mutex<VecDeque<NodeError>>,
    /// Hooks that simulate another thread, before the next client read and the next response
    /// header.
    pub(crate) before_read: Interleaving,
    pub(crate) before_header: Interleaving,
}

#[derive(Debug)]
struct StalledWrite {
    command: Bytes,
    deadline: Instant,
    result: oneshot::Sender<Bytes>,
}

/// A function that runs once, in the middle of a task's work.
#[derive(Default)]
pub(crate) struct Interleaving(Mutex<Option<Box<dyn FnOnce() + Send>>>);

impl Interleaving {
    pub(crate) fn set(&self, function: impl FnOnce() + Send + 'static) {
        *self.0.lock() = Some(Box::new(function));
    }

    fn run(&self) {
        let function = self.0.lock().take();
        if let Some(function) = function {
            function();
        }
    }
}

impl std::fmt::Debug for Interleaving {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Interleaving")
    }
}

/// The services on a [`MemoryNode`]. A generated client works directly on `routes`.
pub(crate) struct Fixture {
    pub(crate) node: Arc<MemoryNode>,
    pub(crate) backend: Backend,
    pub(crate) routes: Routes,
    /// The [`Client::stop`] of all requests.
    pub(crate) stop: CancellationToken,
    _tasks: JoinSet<()>,
}

impl MemoryNode {
    /// Changes the store, as an applied entry or a snapshot does.
    pub(crate) fn change<R>(&self, change: impl FnOnce(&mut Store) -> R) -> R {
        let result = change(&mut self.store.lock());
        self.auth_sender.send_replace(Arc::clone(self.store.lock().auth()));
        self.applied.send_modify(|index| *index += 1);
        result
    }

    pub(crate) fn apply(&self, request: &Request) -> Result<Response, StoreError> {
        Response::decode(&self.change(|store| store.apply_bytes(&request.encode()))).unwrap()
    }

    /// Sets a key and returns the new revision.
    pub(crate) fn put(&self, key: &str, value: &str) -> i64 {
        let key = key.to_owned().into();
        let value = value.to_owned().into();
        self.apply(&Request::Put(PutRequest { key, value, ..PutRequest::default() })).unwrap();
        self.store().revision()
    }

    /// A clone of the store.
    pub(crate) fn store(&self) -> Store {
        self.store.lock().clone()
    }

    /// Forgets the leader, and which entries are committed.
    pub(crate) fn restart(&self) {
        self.has_caught_up.store(false, Ordering::Relaxed);
        self.set_leader(None);
    }

    /// Starts a new term, with or without a leader.
    pub(crate) fn set_leader(&self, leader: Option<u64>) {
        self.has_caught_up.fetch_or(leader.is_some(), Ordering::Relaxed);
        self.view_sender.send_modify(|view| {
            *view = View { leader, term: view.term + 1, is_behind: false };
        });
        if leader.is_none() {
            let term = self.view.borrow().term;
            let view = self.view_sender.clone();
            self.timers.lock().spawn(async move {
                sleep(CUT_OFF_DELAY).await;
                view.send_modify(|view| view.is_behind |= view.term == term);
            });
        }
    }

    /// From now on, each write waits for [`MemoryNode::finish_write`].
    pub(crate) fn stall(&self) {
        *self.stalled.lock() = Some(Vec::new());
    }

    pub(crate) fn stalled_writes(&self) -> usize {
        self.stalled.lock().as_ref().map_or(0, Vec::len)
    }

    /// Applies a stalled write as if `delay` had elapsed. A caller with an earlier deadline
    /// receives no result.
    pub(crate) fn finish_write(&self, position: usize, delay: Duration) {
        let write = self.stalled.lock().as_mut().unwrap().remove(position);
        let result = self.change(|store| store.apply_bytes(&write.command));
        if Instant::now() + delay < write.deadline {
            drop(write.result.send(result));
        }
    }

    /// Completes the stalled writes in order and clears the stall.
    pub(crate) fn resume_after(&self, delay: Duration) {
        while self.stalled_writes() > 0 {
            self.finish_write(0, delay);
        }
        *self.stalled.lock() = None;
    }

    async fn leader(&self, deadline: Instant) -> Result<(), NodeError> {
        let mut view = self.view.clone();
        let elected = timeout_at(deadline, view.wait_for(|view| view.leader.is_some())).await;
        elected.map(drop).or(Err(NodeError::NoLeader))
    }
}

#[tonic::async_trait]
impl Node for MemoryNode {
    async fn commit(&self, command: Bytes, deadline: WriteDeadline) -> Result<Bytes, NodeError> {
        self.write(command, deadline).await
    }

    async fn write(&self, command: Bytes, deadline: WriteDeadline) -> Result<Bytes, NodeError> {
        self.leader(deadline.send).await?;
        if let Some(rejection) = self.write_errors.lock().pop_front() {
            return Err(rejection);
        }
        let (result, finished) = oneshot::channel();
        if let Some(stalled) = &mut *self.stalled.lock() {
            stalled.push(StalledWrite { command, deadline: deadline.response, result });
        } else {
            return Ok(self.change(|store| store.apply_bytes(&command)));
        }
        finished.await.or(Err(NodeError::TimedOut))
    }

    async fn propose(&self, command: Bytes) -> Result<(), NodeError> {
        self.write(command, Instant::now().into()).await.map(drop)
    }

    async fn inspect(
        &self,
        freshness: Freshness,
        deadline: Instant,
        inspection: Inspection,
    ) -> Result<(), NodeError> {
        if freshness != Freshness::Applied {
            self.before_read.run();
            if let Some(error) = self.read_errors.lock().pop_front() {
                return Err(error);
            }
        }
        let is_behind = freshness == Freshness::Serializable && !self.has_caught_up();
        if freshness == Freshness::Linearizable || is_behind {
            self.leader(deadline).await?;
        }
        if freshness == Freshness::Applied || !self.responds_immediately.load(Ordering::Relaxed) {
            tokio::task::yield_now().await;
        }
        inspection(&self.store.lock());
        Ok(())
    }

    async fn ask_other_leader(
        &self,
        _query: LeaderQuery,
        deadline: Instant,
    ) -> Result<Option<LeaderAnswer>, NodeError> {
        self.leader(deadline).await.map(|()| None)
    }

    fn has_caught_up(&self) -> bool {
        self.has_caught_up.load(Ordering::Relaxed)
    }

    fn has_current_auth(&self) -> bool {
        true
    }

    fn keep_history_from(&self, revision: i64) {
        self.unread_from.store(revision, Ordering::Release);
    }

    fn applied(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    fn free_memory(&self) -> u64 {
        self.free_memory.load(Ordering::Relaxed)
    }

    async fn return_freed_memory(&self) {}

    fn replaces_store(&self) -> bool {
        self.replaces_store.load(Ordering::Relaxed)
    }

    fn quota(&self) -> QuotaUse {
        QuotaUse::default()
    }

    fn view(&self) -> &watch::Receiver<View> {
        &self.view
    }

    fn auth(&self) -> &watch::Receiver<Arc<Auth>> {
        &self.auth
    }

    fn report_failed_login(&self, _user: Option<&str>, _from: Option<SocketAddr>) {}

    fn report_slow_request(&self, _request: &crate::SlowRequest) {}

    fn report_backup(&self) {}

    fn report_failed_read(&self, reason: &str) {
        self.failed_reads.lock().push(reason.to_owned());
    }

    fn is_member(&self, id: u64) -> bool {
        id == MEMBER_ID
    }

    fn cluster_id(&self) -> u64 {
        self.before_header.run();
        CLUSTER_ID
    }

    fn is_bootstrapping(&self) -> bool {
        *self.applied.borrow() == 0
    }

    async fn status(&self) -> Result<NodeStatus, NodeError> {
        let applied = *self.applied.borrow();
        let members = vec![Member { id: MEMBER_ID, name: "n1".to_owned(), ..Member::default() }];
        Ok(NodeStatus { committed: applied, applied, members, trouble: None })
    }

    async fn change_members(
        &self,
        _change: MemberChange,
        _deadline: WriteDeadline,
    ) -> Result<ChangedMembers, MemberError> {
        Err(MemberError::NotFound)
    }

    async fn transfer_leadership(&self, _to: u64, _deadline: Instant) -> Result<(), String> {
        Err("the cluster has only one member".to_owned())
    }
}

/// Yields until all tasks on the test's thread are blocked on a write, a timer or another thread.
pub(crate) async fn settle() {
    for _ in 0..50 {
        tokio::task::yield_now().await;
    }
}

impl Fixture {
    /// Starts the services on a leader with an empty store.
    pub(crate) fn start() -> Self {
        Self::with(|_| ())
    }

    /// Like [`Fixture::start`], with custom settings.
    pub(crate) fn with(change: impl FnOnce(&mut Settings)) -> Self {
        let fixture = Self::bootstrapping(change);
        fixture.node.change(|store| store.use_version(MACHINE_VERSION_MAX));
        fixture
    }

    /// Starts the services on a node that has applied no entries and is at state machine version 1.
    pub(crate) fn bootstrapping(change: impl FnOnce(&mut Settings)) -> Self {
        let mut settings = Settings {
            member_id: MEMBER_ID,
            clocks: Arc::default(),
            request_bytes_max: 3 << 19,
            operations_max: 128,
            progress_interval: Duration::from_secs(5),
            election_timeout: Duration::from_secs(1),
            auto_compaction: None,
            slow_request: Duration::MAX,
            login_bytes_max: (32 << 20).into(),
            stream_bytes_max: (64 << 20).into(),
            response_bytes_max: (64 << 20).into(),
            pace: Arc::default(),
            bcrypt_cost: 4,
            token_key: SigningKey::new(None).unwrap().into(),
            token_ttl: Duration::from_mins(5),
            root_password_file: None,
        };
        change(&mut settings);

        let (view_sender, view) =
            watch::channel(View { leader: Some(MEMBER_ID), term: 1, is_behind: false });
        let (auth_sender, auth) = watch::channel(Arc::default());
        let node = Arc::new(MemoryNode {
            store: Mutex::default(),
            applied: watch::Sender::new(0),
            view_sender,
            view,
            auth_sender,
            auth,
            has_caught_up: AtomicBool::new(true),
            timers: Mutex::default(),
            free_memory: AtomicU64::new(u64::MAX),
            replaces_store: AtomicBool::new(false),
            failed_reads: Mutex::default(),
            unread_from: AtomicI64::new(i64::MAX),
            responds_immediately: AtomicBool::new(false),
            write_errors: Mutex::default(),
            stalled: Mutex::default(),
            read_errors: Mutex::default(),
            before_read: Interleaving::default(),
            before_header: Interleaving::default(),
        });

        let backend = Backend::start(Arc::<MemoryNode>::clone(&node), settings).unwrap();
        let mut routes = Routes::builder();
        let mut tasks = JoinSet::new();
        add_services(&backend, &mut routes, &mut tasks);
        crate::add_admin_services(&backend, &mut routes);
        Self {
            node,
            backend,
            routes: routes.routes(),
            stop: CancellationToken::new(),
            _tasks: tasks,
        }
    }

    /// A request from a client with full permissions.
    pub(crate) fn request<T>(&self, message: T) -> tonic::Request<T> {
        self.request_of(Identity::Node, message)
    }

    pub(crate) fn request_as<T>(&self, permissions: Rights, message: T) -> tonic::Request<T> {
        self.request_of(Identity::Listed(permissions), message)
    }

    pub(crate) fn request_of<T>(&self, identity: Identity, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        request.extensions_mut().insert(Client::new(identity, self.stop.clone()));
        request
    }
}
