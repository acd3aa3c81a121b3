//! Client observations of an MVCC store, with one record per call.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::history::Seconds;

/// One call of one client. All times are on one clock. Equal times count as concurrent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Record {
    /// The client. Informational only.
    pub client: u64,
    /// The node that received the request. A node that has lost its data needs a new number.
    pub node: u64,
    /// Time before the client sent the first byte.
    pub called_ns: u64,
    /// Time after the client received the response or gave up.
    pub returned_ns: u64,
    /// The request and its response.
    pub action: Action,
}

/// A request and its response. A history never reuses a lease ID for another grant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Action {
    /// A transaction. A single put, deletion or read is a transaction with one step.
    Txn { txn: Txn, reply: Reply<TxnResult> },
    /// A completed serializable read, which shows the state of its node at `revision`.
    LocalRead { keys: Keys, revision: i64, found: Vec<KeyValue> },
    /// A compaction. Afterwards, events up to this revision may be missing their previous version.
    Compact { revision: i64, reply: Reply<()> },
    /// A watch, from its creation to its end. A client that resumes creates another watch.
    Watch(Watch),
    /// A lease grant. The response is the TTL in milliseconds.
    Grant { lease: i64, reply: Reply<u64> },
    /// A renewal. The response is the TTL in milliseconds, or `None` if the lease does not exist.
    Renew { lease: i64, reply: Reply<Option<u64>> },
    /// A query for a lease's remaining TTL. The response is in milliseconds, or `None` if the lease
    /// does not exist. `term` is the term in the response, or 0.
    TimeToLive { lease: i64, term: u64, reply: Reply<Option<u64>> },
    /// A revocation. The response says whether the lease existed.
    Revoke { lease: i64, reply: Reply<bool> },
    /// A call that waits for the lock or the election `name`. It writes the key [`lock_key`] with
    /// an empty value, and may delete it unless a call with this lease succeeds. The response is
    /// the fencing token: the create revision of this key, or 0 if the client has not learned it. A
    /// transaction that deletes the key releases the lock.
    Lock { name: String, lease: i64, reply: Reply<i64> },
    /// Not a call: from `called_ns` to `returned_ns`, the cluster had one leader and no fault. Only
    /// during such a period must it expire an abandoned lease.
    Stable,
    /// Not a call: from `called_ns` to `returned_ns`, the node applied every change itself, and did
    /// not install a snapshot. Only during such a period must it keep a synced watch.
    Continuous,
}

/// The outcome of a call, as far as its client knows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply<T> {
    /// The call took effect, with this response.
    Done(T),
    /// The call never took effect and never will.
    Failed,
    /// The call may have taken effect, or may do so later.
    Unknown,
}

/// The key by which `lease` waits for the lock `name` and holds it.
pub fn lock_key(name: &str, lease: i64) -> String {
    format!("{name}/{lease:x}")
}

/// One key, or all keys with a prefix.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Keys {
    /// This key.
    One(String),
    /// All keys with this prefix.
    Prefix(String),
}

impl Keys {
    /// Whether `key` is one of these keys.
    pub fn contains(&self, key: &str) -> bool {
        match self {
            Keys::One(one) => key == one,
            Keys::Prefix(prefix) => key.starts_with(prefix),
        }
    }

    /// The key or the prefix.
    pub fn first(&self) -> &str {
        let (Keys::One(first) | Keys::Prefix(first)) = self;
        first
    }
}

/// A version of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyValue {
    /// The key.
    pub key: String,
    /// The value.
    pub value: String,
    /// The revision that created the key.
    pub create_revision: i64,
    /// The revision that wrote this version.
    pub mod_revision: i64,
    /// The number of puts since the creation, from 1.
    pub version: i64,
    /// The lease of the key, or 0.
    pub lease: i64,
}

impl KeyValue {
    pub(super) fn has_lease(&self) -> bool {
        self.lease != 0
    }
}

/// A linearizable transaction. It modifies each key at most once.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Txn {
    /// Each of these keys must have this mod revision. A missing key has 0.
    pub compare: Vec<(String, i64)>,
    /// The steps if all comparisons are true.
    pub success: Vec<Step>,
    /// The steps otherwise.
    pub failure: Vec<Step>,
}

impl Txn {
    /// A transaction without comparisons.
    pub fn of(success: Vec<Step>) -> Txn {
        Txn { success, ..Txn::default() }
    }

    /// The steps that run if the comparisons have this result.
    pub fn branch(&self, succeeded: bool) -> &[Step] {
        if succeeded { &self.success } else { &self.failure }
    }
}

/// A step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Step {
    /// Writes a value that no other step of the history writes to this key. `lease` is 0 for none.
    Put { key: String, value: String, lease: i64 },
    /// Deletes keys.
    Delete(Keys),
    /// Reads keys at `revision`. 0 reads the current state, including earlier steps.
    Range { keys: Keys, revision: i64 },
}

impl Step {
    /// Whether the step puts or deletes `key`.
    pub(super) fn writes(&self, key: &str) -> bool {
        match self {
            Step::Put { key: own, .. } => own == key,
            Step::Delete(keys) => keys.contains(key),
            Step::Range { .. } => false,
        }
    }
}

/// The response to a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TxnResult {
    /// The revision of the store after the transaction.
    pub revision: i64,
    /// Whether all comparisons were true.
    pub succeeded: bool,
    /// For each step, all the keys that it read, replaced or deleted, in key order. Puts and
    /// deletions must therefore request `prev_kv`.
    pub found: Vec<Vec<KeyValue>>,
}

/// A watch without filters. Its client reads immediately, and does not require a leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Watch {
    /// The watched keys.
    pub keys: Keys,
    /// The first revision whose events are due. If the request specifies none, this is the revision
    /// after the one in the `created` response, or 0 for a watch that ends before any event or
    /// progress.
    pub start_revision: i64,
    /// Whether the events must contain the previous version.
    pub prev_kv: bool,
    /// The responses in order, each with its arrival time.
    pub responses: Vec<(u64, Notice)>,
}

/// A watch response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Notice {
    /// The node has created the watch, and was at this revision.
    Created(i64),
    /// The events in one response. A fragmented response is recorded as a single response.
    Events(Vec<Event>),
    /// The watch has received all events up to this revision.
    Progress(i64),
    /// The node has cancelled the watch, because its history starts at this revision.
    Compacted(i64),
    /// The node closed the stream with the error "no leader", after which etcd's clients give up.
    NoLeader,
}

/// A change to a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Event {
    /// Whether the key was deleted.
    pub deleted: bool,
    /// The new version. For a deletion, only `key` and `mod_revision` are meaningful.
    pub kv: KeyValue,
    /// The version before the change.
    pub prev_kv: Option<KeyValue>,
}

impl fmt::Display for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Keys::One(key) => f.write_str(key),
            Keys::Prefix(prefix) => write!(f, "{prefix}*"),
        }
    }
}

impl fmt::Display for KeyValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let KeyValue { key, value, create_revision, mod_revision, version, lease } = self;
        write!(f, "{key}={value} (revision {mod_revision}, version {version}")?;
        if self.has_lease() {
            write!(f, ", lease {lease:x}")?;
        }
        write!(f, ", created at {create_revision})")
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Put { key, value, lease: 0 } => write!(f, "put {key}={value}"),
            Step::Put { key, value, lease } => write!(f, "put {key}={value} with lease {lease:x}"),
            Step::Delete(keys) => write!(f, "delete {keys}"),
            Step::Range { keys, revision: 0 } => write!(f, "get {keys}"),
            Step::Range { keys, revision } => write!(f, "get {keys} at revision {revision}"),
        }
    }
}

impl fmt::Display for Txn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list =
            |steps: &[Step]| steps.iter().map(Step::to_string).collect::<Vec<_>>().join(", ");
        for (position, (key, revision)) in self.compare.iter().enumerate() {
            let word = if position == 0 { "if" } else { "and" };
            write!(f, "{word} {key} has revision {revision} ")?;
        }
        write!(f, "[{}]", list(&self.success))?;
        if self.failure.is_empty() { Ok(()) } else { write!(f, " else [{}]", list(&self.failure)) }
    }
}

impl fmt::Display for Watch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.start_revision {
            0 => write!(f, "watch {} from now on", self.keys),
            start => write!(f, "watch {} from revision {start}", self.keys),
        }
    }
}

impl<T> Reply<T> {
    fn describe(&self, done: impl FnOnce(&T) -> String) -> String {
        match self {
            Reply::Done(response) => done(response),
            Reply::Failed => "failed".to_owned(),
            Reply::Unknown => "unknown".to_owned(),
        }
    }
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ttl = |ttl_ms: &u64| format!("TTL {ttl_ms} ms");
        let missing = || "no such lease".to_owned();
        let (request, response) = match &self.action {
            Action::Txn { txn, reply } => (
                txn.to_string(),
                reply.describe(|result| {
                    let branch = if result.succeeded { "" } else { ", comparison false" };
                    format!("revision {}{branch}", result.revision)
                }),
            ),
            Action::LocalRead { keys, revision, .. } => {
                (format!("serializable get {keys}"), format!("revision {revision}"))
            }
            Action::Compact { revision, reply } => {
                (format!("compact at revision {revision}"), reply.describe(|()| "done".to_owned()))
            }
            Action::Watch(watch) => {
                (watch.to_string(), format!("responses: {}", watch.responses.len()))
            }
            Action::Grant { lease, reply } => {
                (format!("grant lease {lease:x}"), reply.describe(ttl))
            }
            Action::Renew { lease, reply } => (
                format!("renew lease {lease:x}"),
                reply.describe(|response| response.as_ref().map_or_else(missing, ttl)),
            ),
            Action::TimeToLive { lease, reply, .. } => (
                format!("TTL of lease {lease:x}"),
                reply.describe(|response| response.as_ref().map_or_else(missing, ttl)),
            ),
            Action::Revoke { lease, reply } => (
                format!("revoke lease {lease:x}"),
                reply.describe(|&existed| if existed { "done".to_owned() } else { missing() }),
            ),
            Action::Lock { name, lease, reply } => (
                format!("lock {name} with lease {lease:x}"),
                reply.describe(|&token| {
                    if token == 0 { "held".to_owned() } else { format!("token {token}") }
                }),
            ),
            Action::Stable => ("stable cluster".to_owned(), "one leader".to_owned()),
            Action::Continuous => ("status".to_owned(), "no snapshot received".to_owned()),
        };
        let called = Seconds(self.called_ns);
        let returned = Seconds(self.returned_ns);
        let Record { client, node, .. } = self;
        write!(
            f,
            "client {client} at node {node}: {request} -> {response}, from {called} to {returned}"
        )
    }
}
