//! The interface between the services and their host node.

use std::fmt::Debug;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raft_api::etcd::Member;
use raft_api::pb::{ChangedMembers, LeaderAnswer, LeaderQuery, MemberChange, MemberError};
use raft_config::Retention;
use raft_kv::Store;
use raft_kv::auth::Auth;
use raft_rpc::{Limit, Pace};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::{MemberClocks, SigningKey, SlowRequest, WriteDeadline};

/// A node of the cluster, with the key-value store as its state machine.
#[tonic::async_trait]
pub trait Node: Debug + Send + Sync + 'static {
    /// Appends a command to the leader's log, and returns its result. The node retries until
    /// `deadline`, and the cluster applies the command at most once.
    async fn commit(&self, command: Bytes, deadline: WriteDeadline) -> Result<Bytes, NodeError>;

    /// Like [`Node::commit`], but also waits until this node has applied the command.
    async fn write(&self, command: Bytes, deadline: WriteDeadline) -> Result<Bytes, NodeError>;

    /// Appends a command once, if this node is the leader, and waits until it is applied or
    /// rejected. Used for the leader's own decisions. It does not need a session, so it works even
    /// if client writes occupy all sessions.
    async fn propose(&self, command: Bytes) -> Result<(), NodeError>;

    /// Runs a function on the local store. `Ok` means that the function has started.
    async fn inspect(
        &self,
        freshness: Freshness,
        deadline: Instant,
        inspection: Inspection,
    ) -> Result<(), NodeError>;

    /// Waits for a leader, and forwards a query to its [`crate::Backend::answer_as_leader`]. `None`
    /// if this node must serve the query itself, because it is the leader.
    async fn ask_other_leader(
        &self,
        query: LeaderQuery,
        deadline: Instant,
    ) -> Result<Option<LeaderAnswer>, NodeError>;

    /// Whether the store has all writes that were committed before the node started.
    fn has_caught_up(&self) -> bool;

    /// Whether the auth state loaded at startup includes every change that the node applied before
    /// it restarted. If not, the node must catch up before checking any client against that state.
    fn has_current_auth(&self) -> bool;

    /// Retains the history from this revision onwards, memory permitting. A call from an inspection
    /// takes effect before the node applies the next entry.
    fn keep_history_from(&self, revision: i64);

    /// Subscribes to the applied index. Each update costs slightly more while a receiver exists.
    fn applied(&self) -> watch::Receiver<u64>;

    /// Measures the memory headroom for reads and streams, in bytes. 0 under memory pressure.
    fn free_memory(&self) -> u64;

    /// Returns freed memory to the system, while the node continues to serve requests.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. The work continues in the background.
    async fn return_freed_memory(&self);

    /// Whether the node is replacing its store, in which case all clones of the old store must be
    /// dropped.
    fn replaces_store(&self) -> bool;

    /// This node's quota usage.
    fn quota(&self) -> QuotaUse;

    /// This node's view of the leader and term.
    fn view(&self) -> &watch::Receiver<View>;

    /// The users and roles of the store. The node publishes a change here before any read can see a
    /// later state of the store.
    fn auth(&self) -> &watch::Receiver<Arc<Auth>>;

    /// Counts and logs a failed login. `user` is `None` for an unknown name, which may be a
    /// password.
    fn report_failed_login(&self, user: Option<&str>, from: Option<SocketAddr>);

    /// Records that a client has received a whole snapshot.
    fn report_backup(&self);

    /// Logs that a read failed for lack of memory.
    fn report_failed_read(&self, reason: &str);

    /// Logs a slow request.
    fn report_slow_request(&self, request: &SlowRequest);

    /// Whether `id` is a member, in this node's view.
    fn is_member(&self, id: u64) -> bool;

    /// The random cluster ID, or 0 if it is not known yet.
    fn cluster_id(&self) -> u64;

    /// Whether the cluster is bootstrapping: its first leader has yet to set the state machine
    /// version.
    fn is_bootstrapping(&self) -> bool;

    /// The node's log indices and the membership.
    async fn status(&self) -> Result<NodeStatus, NodeError>;

    /// Submits a membership change to the leader, and waits until it is committed.
    async fn change_members(
        &self,
        change: MemberChange,
        deadline: WriteDeadline,
    ) -> Result<ChangedMembers, MemberError>;

    /// Transfers leadership to another voter, waiting until `deadline` for it to be ready. The
    /// error is human-readable.
    async fn transfer_leadership(&self, to: u64, deadline: Instant) -> Result<(), String>;
}

/// A function that reads the store. It runs on the thread that sends heartbeats, so it must return
/// within a millisecond.
pub type Inspection = Box<dyn FnOnce(&Store) + Send>;

/// The consistency level of a read: which writes it must see.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// Any state that this node has applied. After a restart, this may be an old snapshot.
    Applied,
    /// Like `Serializable` while the node has a leader, and otherwise like `Applied`.
    Stale,
    /// Everything that clients have read from this node, and all writes that it has acknowledged,
    /// even before a restart. A node with an older store waits for a leader.
    Serializable,
    /// All writes acknowledged by any node.
    Linearizable,
}

/// A node's view of the leader and term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct View {
    /// The leader's ID.
    pub leader: Option<u64>,
    /// The current term.
    pub term: u64,
    /// Whether the node has had no leader for longer than a short election, or is far behind it.
    /// Calls with etcd's `hasleader` (require-leader) metadata then fail.
    pub is_behind: bool,
}

/// A node's quota usage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QuotaUse {
    /// The bytes counted against the quota.
    pub bytes: u64,
    /// The effective quota.
    pub bytes_max: u64,
    /// Whether the node, as leader, would reject writes for exceeding its quota.
    pub is_full: bool,
}

/// A node's log indices and the membership.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeStatus {
    /// The index of the last committed entry.
    pub committed: u64,
    /// The index of the last applied entry.
    pub applied: u64,
    /// The members, sorted by ID.
    pub members: Vec<Member>,
    /// Why the node cannot keep up with the log.
    pub trouble: Option<String>,
}

/// Why a node did not serve a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeError {
    /// The request timed out. A write may still take effect.
    TimedOut,
    /// No leader has received the request.
    NoLeader,
    /// Too many requests are in flight.
    Overloaded,
    /// There is currently not enough memory for a large read.
    ShortOfMemory,
    /// A read needs more memory than [`Settings::response_bytes_max`].
    ReadTooLarge,
    /// A response does not fit in a gRPC message.
    MessageTooLarge,
    /// The node aborted a partially sent response to free its memory.
    Evicted,
    /// The quota or the disk is full.
    NoSpace,
    /// The command exceeds the size limit.
    TooLarge,
    /// The leader is at state machine version 1, which does not support the etcd API.
    NotUpgraded,
    /// The node is shutting down, or is no longer a member.
    Stopped,
    /// The client has lost permissions since its stream opened.
    RightsLost,
}

impl NodeError {
    /// Whether a read may succeed after an election or under lighter load.
    pub(crate) fn is_temporary(self) -> bool {
        matches!(self, Self::TimedOut | Self::NoLeader | Self::Overloaded | Self::ShortOfMemory)
    }
}

/// The service configuration.
#[derive(Clone, Debug)]
pub struct Settings {
    /// This node's ID.
    pub member_id: u64,
    /// The maximum size of a write or a watch fragment.
    pub request_bytes_max: usize,
    /// The maximum number of comparisons in a transaction, and of operations in each branch.
    pub operations_max: usize,
    /// The notification interval for an idle watcher with `progress_notify`.
    pub progress_interval: Duration,
    /// The duration from which a `KV` call is reported as slow.
    pub slow_request: Duration,
    /// The minimum election timeout.
    pub election_timeout: Duration,
    /// The auto-compaction retention, if enabled.
    pub auto_compaction: Option<Retention>,
    /// The share of the request budget for calls that wait for bcrypt.
    pub login_bytes_max: Limit,
    /// The memory budget for the watchers and unsent responses of all streams.
    pub stream_bytes_max: Limit,
    /// The memory limit for one read, and for all unsent large responses combined.
    pub response_bytes_max: Limit,
    /// The pace of `Maintenance.Snapshot`.
    pub pace: Arc<Pace>,
    /// The bcrypt cost for new passwords.
    pub bcrypt_cost: u32,
    /// The key that signs tokens.
    pub token_key: Arc<SigningKey>,
    /// The clocks by which the members set the expiry of their tokens.
    pub clocks: Arc<MemberClocks>,
    /// The token lifetime.
    pub token_ttl: Duration,
    /// The root password file to poll, if any.
    pub root_password_file: Option<PathBuf>,
}
