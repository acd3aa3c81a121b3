//! The file's keys and value types. Only `nodes` is required. Any section except `tls` and `access`
//! may be present but empty.
//!
//! The doc comments become the descriptions in the published schema and the manual. A key's
//! `transform` appends the limits and default from [`super::settings`]. Only a non-constant default
//! is written at the end of the comment.

pub(super) mod security;

use std::collections::BTreeMap;

use serde::Deserialize;

use self::security::{Rights, Tls};
#[cfg(test)]
use crate::cluster::settings::{self, default_is};
use raft_console::units::{ByteSize, Count, DurationRange, HumanDuration};

/// A cluster: its nodes and their settings. Servers, clients and chaos-ctl read this file.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(title = "cluster.yaml"))]
#[serde(deny_unknown_fields, expecting = "a mapping with `nodes` and other sections")]
pub(super) struct File {
    /// The version of the file format. Default: `1`.
    #[cfg_attr(test, schemars(range(min = 1, max = 1)))]
    pub(super) version: Option<u64>,
    pub(super) cluster: Option<Cluster>,
    /// The 1 to 31 initial members. After bootstrap, the Raft log records the membership.
    #[cfg_attr(test, schemars(required))]
    pub(super) nodes: Option<Vec<Node>>,
    pub(super) raft: Option<Raft>,
    pub(super) storage: Option<Storage>,
    pub(super) etcd: Option<Etcd>,
    pub(super) auth: Option<Auth>,
    pub(super) runner: Option<Runner>,
    /// Whether nodes and clients use TLS. `off` confirms that plaintext is intended.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "Tls"))]
    pub(super) tls: Option<Tls>,
    /// Each client's permissions, by certificate name: `all`, or lists of prefixes. Without this
    /// section, every client with a certificate has full access.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "BTreeMap<String, Rights>"))]
    pub(super) access: Option<BTreeMap<String, Rights>>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: name, host, base_port, listen")]
pub(super) struct Cluster {
    /// 1 to 64 letters, digits, `_`, `.` or `-`, not starting with `.` or `-`. Nodes with different
    /// cluster names reject each other. The name cannot be changed later.
    #[cfg_attr(test, schemars(transform = default_is(settings::NAME)))]
    pub(super) name: Option<String>,
    /// The host for nodes without an explicit address: a name, an IPv4 address, or an IPv6 address
    /// in brackets.
    #[cfg_attr(test, schemars(transform = default_is(settings::HOST)))]
    pub(super) host: Option<String>,
    /// Without an explicit address, node n uses this port + n as its peer port.
    #[cfg_attr(test, schemars(transform = default_is(settings::BASE_PORT)))]
    #[cfg_attr(test, schemars(range(max = 65535)))]
    pub(super) base_port: Option<u64>,
    /// The host to listen on, if other machines reach the nodes through a different address, as in
    /// containers: `0.0.0.0` for all IPv4 addresses, or `"::"` for IPv6 too. Default: the node's
    /// address.
    pub(super) listen: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a node such as {id: 1, addr: 127.0.0.1:7001}")]
pub(super) struct Node {
    /// The node ID, starting at 1.
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub(super) id: u64,
    /// The peer address, as `host:port`. Default: `cluster.host`, with port `cluster.base_port` +
    /// ID.
    pub(super) addr: Option<String>,
    /// An alias for `addr`.
    pub(super) peer: Option<String>,
    /// The client address. `announced` means that only the node's own file contains it. Default:
    /// the port of `addr` + 100.
    pub(super) client: Option<String>,
    /// The address for health checks and metrics, or `off`. Default: the port of `addr` + 200.
    pub(super) http: Option<String>,
    /// The name in etcd's member list. It must be unique. Default: `n` followed by the ID.
    pub(super) name: Option<String>,
    pub(super) listen: Option<Listen>,
    /// Environment variables that chaos-ctl sets for the node.
    pub(super) env: Option<BTreeMap<String, String>>,
    /// Arguments that chaos-ctl adds to the node's command line.
    pub(super) args: Option<Vec<String>>,
}

/// The node's listen addresses, if they differ from the advertised ones. Each list overrides
/// `cluster.listen`.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: peer, client, http")]
pub(super) struct Listen {
    /// The peer addresses, each as `host:port`. Port 0 picks a free port.
    pub(super) peer: Option<Vec<String>>,
    /// The client addresses. `unix://PATH` is a Unix socket.
    pub(super) client: Option<Vec<String>>,
    /// The addresses for health checks and metrics.
    pub(super) http: Option<Vec<String>>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of protocol settings")]
pub(super) struct Raft {
    /// How long a follower waits without a leader before starting an election, as a range. The
    /// lower bound must be at least three heartbeats, and should be at least ten round trips: for a
    /// 200 ms round trip, use `2-4s` with a heartbeat of `200ms`.
    #[cfg_attr(test, schemars(transform = &settings::ELECTION_TIMEOUT_END))]
    #[cfg_attr(test, schemars(transform = default_is(settings::ELECTION_TIMEOUT)))]
    pub(super) election_timeout: Option<DurationRange>,
    /// The interval between the leader's heartbeats.
    #[cfg_attr(test, schemars(transform = &settings::HEARTBEAT))]
    pub(super) heartbeat: Option<HumanDuration>,
    /// Whether followers start an election immediately when the leader's process exits, and stagger
    /// their timeouts by ID within `election_timeout` when it goes silent. With `false`, they
    /// always wait a random time in that range.
    #[cfg_attr(test, schemars(transform = default_is(settings::FAST_FAILOVER)))]
    pub(super) fast_failover: Option<bool>,
    pub(super) snapshot: Option<Snapshot>,
    /// The maximum size of a write, counting the key, the value and, for `cas`, the expected value.
    #[cfg_attr(test, schemars(transform = &settings::COMMAND_MAX))]
    pub(super) command_max: Option<ByteSize>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: entries, bytes, trailing")]
pub(super) struct Snapshot {
    /// A node also takes a snapshot after this many entries, regardless of its state size. Default:
    /// no limit.
    pub(super) entries: Option<Count>,
    /// A node takes a snapshot once its new entries reach both this size and twice the size of its
    /// last snapshot. It does so earlier if a restart would take too long, or if memory is low.
    #[cfg_attr(test, schemars(transform = &settings::SNAPSHOT_BYTES))]
    pub(super) bytes: Option<ByteSize>,
    /// The number of entries that a node keeps after a snapshot for slow followers, up to 32 MiB.
    #[cfg_attr(test, schemars(transform = default_is(settings::SNAPSHOT_TRAILING)))]
    pub(super) trailing: Option<Count>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of storage settings")]
pub(super) struct Storage {
    /// The data directory of a node. It must contain `{id}` if nodes share a host.
    #[cfg_attr(test, schemars(transform = default_is(settings::DATA_DIR)))]
    pub(super) dir: Option<String>,
    /// The size of a WAL segment.
    #[cfg_attr(test, schemars(transform = &settings::SEGMENT))]
    pub(super) segment: Option<ByteSize>,
    /// The combined memory budget for the state, the history, the Raft log and a snapshot in
    /// progress. The process needs up to twice as much. Default: half of the memory available to
    /// the process.
    #[cfg_attr(test, schemars(transform = &settings::MEMORY))]
    pub(super) memory: Option<ByteSize>,
    /// The limit for all keys and values, including a per-key overhead. The leader rejects writes
    /// that would exceed it. The quota is capped at three quarters of `memory`. If `memory` is
    /// below its own default, that default is used here. Default: two thirds of `memory`.
    #[cfg_attr(test, schemars(transform = &settings::QUOTA))]
    pub(super) quota: Option<ByteSize>,
    /// The limit for the in-memory revision history. It is also capped at a quarter of the `memory`
    /// not used by keys and values.
    #[cfg_attr(test, schemars(transform = &settings::HISTORY))]
    pub(super) history: Option<ByteSize>,
    /// The limit for the history in snapshots and backups. It must not exceed `history`. A higher
    /// value lets more watchers survive a restart, but slows down writes.
    #[cfg_attr(test, schemars(transform = &settings::HISTORY_SAVED))]
    pub(super) history_saved: Option<ByteSize>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of settings for etcd's API")]
pub(super) struct Etcd {
    /// The maximum size of a write request, up to `raft.command_max`. Default: `raft.command_max`.
    pub(super) request_max: Option<ByteSize>,
    /// The maximum number of comparisons in a transaction, and of operations in each branch.
    #[cfg_attr(test, schemars(transform = &settings::OPERATIONS_MAX))]
    pub(super) operations_max: Option<Count>,
    /// The interval between progress notifications for idle watches that requested them.
    #[cfg_attr(test, schemars(transform = &settings::PROGRESS_INTERVAL))]
    pub(super) progress_interval: Option<HumanDuration>,
    /// Auto-compaction: the leader compacts revisions older than this. `storage.history` always
    /// applies.
    #[cfg_attr(test, schemars(transform = &settings::KEEP_AGE))]
    pub(super) keep_age: Option<HumanDuration>,
    /// Instead of `keep_age`: the leader compacts all but this many revisions.
    pub(super) keep_revisions: Option<Count>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of settings for passwords and tokens")]
pub(super) struct Auth {
    /// A file containing the root user's password. At startup and whenever the file changes, the
    /// node sets this password and enables authentication.
    pub(super) root_password_file: Option<String>,
    /// The bcrypt cost for new passwords. Each increment doubles the login time.
    #[cfg_attr(test, schemars(transform = &settings::BCRYPT_COST))]
    #[cfg_attr(test, schemars(range(min = settings::BCRYPT_COST.min.0, max = settings::BCRYPT_COST.max.0)))]
    pub(super) bcrypt_cost: Option<u64>,
    /// The idle time after which a token expires. With `jwt`, the time since login.
    #[cfg_attr(test, schemars(transform = &settings::TOKEN_TTL))]
    pub(super) token_ttl: Option<HumanDuration>,
    pub(super) jwt: Option<Jwt>,
    /// Whether a client without a token is authenticated as the user in its certificate.
    #[cfg_attr(test, schemars(transform = default_is(settings::AUTH_CERTIFICATES)))]
    pub(super) certificates: Option<bool>,
}

/// A token signing key shared by all nodes. Without it, each process generates its own.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: method, private_key, public_key")]
pub(super) struct Jwt {
    /// HS256, HS384, HS512, RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384 or `EdDSA`.
    pub(super) method: String,
    /// The file containing the PEM private key, or the secret for an HS method. Without it, users
    /// cannot log in on this node.
    pub(super) private_key: Option<String>,
    /// The file containing the public key or a certificate. Default: derived from the private key.
    pub(super) public_key: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: bin, ready_timeout, stop, logs")]
pub(super) struct Runner {
    /// The server binary that chaos-ctl starts: a path, or a name to look up next to chaos-ctl, in
    /// `target/` and in `PATH`. Default: `raft-server`.
    pub(super) bin: Option<String>,
    /// How long chaos-ctl waits for the nodes to become ready.
    #[cfg_attr(test, schemars(transform = &settings::READY_TIMEOUT))]
    pub(super) ready_timeout: Option<HumanDuration>,
    pub(super) stop: Option<Stop>,
    pub(super) logs: Option<Logs>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: grace")]
pub(super) struct Stop {
    /// How long chaos-ctl waits between SIGTERM and SIGKILL.
    #[cfg_attr(test, schemars(transform = &settings::STOP_GRACE))]
    pub(super) grace: Option<HumanDuration>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: dir")]
pub(super) struct Logs {
    /// The directory in which chaos-ctl stores node logs.
    #[cfg_attr(test, schemars(transform = default_is(settings::LOGS_DIR)))]
    pub(super) dir: Option<String>,
}

#[cfg(test)]
mod tests {
    use schemars::generate::Contract;

    #[test]
    fn the_published_schema_is_that_of_the_file() {
        raft_console::schema::assert_published::<super::File>(
            "cluster.schema.json",
            Contract::Deserialize,
        );
    }
}
