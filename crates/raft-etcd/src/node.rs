//! What the services need from the node that runs them.

use std::fmt::Debug;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raft_api::cluster::Retention;
use raft_api::etcd::Member;
use raft_kv::Store;
use raft_kv::auth::Auth;
use raft_rpc::Limit;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::{ChangedMembers, LeaderAnswer, LeaderQuery, MemberChange, MemberError, SigningKey};

/// A node of the cluster, with the key-value store as its state machine.
#[tonic::async_trait]
pub trait Node: Debug + Send + Sync + 'static {
    /// Appends a command to the log at the leader, and returns its result. The node repeats the command
    /// until `deadline`, and the cluster applies it at most once.
    async fn write(&self, command: Bytes, deadline: Instant) -> Result<Bytes, NodeError>;

    /// Appends a command once, if this node leads, and waits until it is applied or refused. This
    /// is for the leader's own decisions. It needs no session, so it works even if the writes of
    /// clients occupy all sessions.
    async fn propose(&self, command: Bytes) -> Result<(), NodeError>;

    /// Runs a function on the store of this node. If the result is `Ok`, the function has begun.
    async fn inspect(
        &self,
        freshness: Freshness,
        deadline: Instant,
        inspection: Inspection,
    ) -> Result<(), NodeError>;

    /// Waits for a leader, and passes a question to its [`crate::Backend::answer_as_leader`]. `None` if this
    /// node must answer, because it leads, or because the leader runs an older program.
    async fn ask_other_leader(
        &self,
        query: LeaderQuery,
        deadline: Instant,
    ) -> Result<Option<LeaderAnswer>, NodeError>;

    /// Whether the store has all writes that were committed at the node's start.
    fn has_caught_up(&self) -> bool;

    /// Whether the node started with the newest users that it had ever applied. If not, the node
    /// must catch up before it checks any client against its users.
    fn has_kept_users(&self) -> bool;

    /// Keeps the history from this revision on, as far as the memory allows. A call from an
    /// inspection takes effect before the node applies the next entry.
    fn keep_history_from(&self, revision: i64);

    /// The index of the last applied entry. A receiver costs the node a little time for each change.
    fn applied(&self) -> watch::Receiver<u64>;

    /// Measures by how many bytes reads and streams may enlarge the process. 0 if it is short of memory.
    fn free_memory(&self) -> u64;

    /// Whether the node is replacing its store, so that all clones of the store must be dropped.
    fn replaces_store(&self) -> bool;

    /// The use of this node's quota.
    fn quota(&self) -> QuotaUse;

    /// The leader and the term, as far as this node knows.
    fn view(&self) -> &watch::Receiver<View>;

    /// The users and roles of the store. The node publishes a change here before any read can see a
    /// later state of the store.
    fn auth(&self) -> &watch::Receiver<Arc<Auth>>;

    /// Counts and logs a failed login. `user` is `None` for an unknown name, which may be a password.
    fn report_failed_login(&self, user: Option<&str>, from: Option<SocketAddr>);

    /// Whether the node with this id is a member, as far as this node knows.
    fn is_member(&self, id: u64) -> bool;

    /// Returns the members that lack the section `access`, if this node has it. A member that does not answer counts
    /// only if it was in the `earlier` result.
    async fn members_without_access(&self, earlier: &[u64]) -> Vec<u64>;

    /// The cluster's random id, or 0 if the node does not know it yet.
    fn cluster_id(&self) -> u64;

    /// Whether the cluster is so new that its first leader has yet to set the version of the rules.
    fn is_founding(&self) -> bool;

    /// The node's log and the members.
    async fn status(&self) -> Result<NodeStatus, NodeError>;

    /// Changes the members at the leader, and waits until the change is committed.
    async fn change_members(
        &self,
        change: MemberChange,
        deadline: Instant,
    ) -> Result<ChangedMembers, MemberError>;

    /// Makes another voter the leader. The error is a text for people.
    async fn transfer_leadership(&self, to: u64) -> Result<(), String>;
}

/// A function that reads the store. It runs on the thread that also sends heartbeats, so it must end
/// within a millisecond.
pub type Inspection = Box<dyn FnOnce(&Store) + Send>;

/// Which writes a read must see.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// Any state that this node has applied. After a start, it may be that of an old snapshot.
    Applied,
    /// Like `Serializable` while the node has a leader, and otherwise like `Applied`.
    Stale,
    /// All that clients have read from this node, and all writes that it has answered, even before
    /// a restart. A node whose store is older waits for a leader.
    Serializable,
    /// All writes that any node has answered.
    Linearizable,
}

/// The leader and the term, as far as a node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct View {
    /// The id of the leader, or since when the node knows none.
    pub leader: Result<u64, Instant>,
    /// The current term.
    pub term: u64,
}

/// The use of a node's quota.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QuotaUse {
    /// The bytes that the quota counts.
    pub bytes: u64,
    /// Whether the node refuses writes for its quota if it leads.
    pub is_full: bool,
}

/// A node's log and the members.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeStatus {
    /// The index of the last committed entry.
    pub committed: u64,
    /// The index of the last applied entry.
    pub applied: u64,
    /// The members, in the order of their ids.
    pub members: Vec<Member>,
}

/// Why a node did not serve a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeError {
    /// The time is over. A write may still take effect.
    TimedOut,
    /// No leader has received the request.
    NoLeader,
    /// Too many requests are in progress.
    Overloaded,
    /// The node has no memory for a large read now.
    ShortOfMemory,
    /// The quota or the disk is full.
    NoSpace,
    /// The command is larger than the limit.
    TooLarge,
    /// The leader follows version 1 of the rules.
    NotUpgraded,
    /// The node stops, or is no longer a member.
    Stopped,
    /// The client has lost rights since its stream began.
    RightsLost,
}

impl NodeError {
    /// Whether a read can succeed after an election, or under a lower load.
    pub(crate) fn is_temporary(self) -> bool {
        matches!(self, Self::TimedOut | Self::NoLeader | Self::Overloaded | Self::ShortOfMemory)
    }
}

/// The settings of the services.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The id of this node.
    pub member_id: u64,
    /// The maximum size of a write, and of a fragment of a watch.
    pub request_bytes_max: usize,
    /// The maximum length of each list in a transaction.
    pub operations_max: usize,
    /// How long a watcher with `progress_notify` stays without a response.
    pub progress_interval: Duration,
    /// The shortest election timeout.
    pub election_timeout: Duration,
    /// The history that the leader's own compactions leave, if it makes any.
    pub auto_compaction: Option<Retention>,
    /// The memory for the calls of `KV` that are in progress.
    pub call_bytes_max: Limit,
    /// The memory for the watchers and the unsent responses of all streams.
    pub stream_bytes_max: Limit,
    /// The maximum size of the response to a read, and of all large responses that are not sent yet.
    pub response_bytes_max: Limit,
    /// The cost of the hashes of new passwords.
    pub bcrypt_cost: u32,
    /// The key that signs tokens.
    pub token_key: Arc<SigningKey>,
    /// How long a token lasts.
    pub token_ttl: Duration,
    /// The file with the password of root, if the node follows one.
    pub root_password_file: Option<PathBuf>,
}
