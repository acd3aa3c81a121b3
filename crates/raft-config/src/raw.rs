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
use crate::NodeRole;
#[cfg(test)]
use crate::settings::{self, default_is};
use raft_console::units::{ByteSize, Count, DurationRange, HumanDuration};

/// Cluster configuration, shared by servers, clients and chaos-ctl.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(title = "cluster.yaml"))]
#[serde(deny_unknown_fields, expecting = "a mapping with `nodes` and other sections")]
pub(super) struct File {
    /// The file format version. Default: `1`.
    #[cfg_attr(test, schemars(range(min = 1, max = 1)))]
    pub(super) version: Option<u64>,
    pub(super) cluster: Option<Cluster>,
    /// The initial cluster members (1 to 31 nodes). After bootstrap, the membership is stored in
    /// the Raft log.
    #[cfg_attr(test, schemars(required))]
    pub(super) nodes: Option<Vec<Node>>,
    pub(super) raft: Option<Raft>,
    pub(super) storage: Option<Storage>,
    pub(super) etcd: Option<Etcd>,
    pub(super) auth: Option<Auth>,
    pub(super) runner: Option<Runner>,
    /// TLS settings for nodes and clients, or `off` for plaintext. Without this key, a node can
    /// listen only on loopback.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "Tls"))]
    pub(super) tls: Option<Tls>,
    /// Client permissions, keyed by the name in the client's certificate. Each value is either
    /// `all` or lists of key prefixes. Unlisted clients have no permissions, except as RBAC users.
    /// Default: `{admin: all}`.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "BTreeMap<String, Rights>"))]
    pub(super) access: Option<BTreeMap<String, Rights>>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: name, host, base_port, listen")]
pub(super) struct Cluster {
    /// The cluster name, which cannot be changed later. Nodes reject peers that have a different
    /// cluster name. Use 1 to 64 letters, digits, `_`, `.` or `-`, not starting with `.` or `-`.
    #[cfg_attr(test, schemars(transform = default_is(settings::NAME)))]
    pub(super) name: Option<String>,
    /// The default host for nodes that do not set `addr`: a host name, an IPv4 address, or an IPv6
    /// address in brackets.
    #[cfg_attr(test, schemars(transform = default_is(settings::HOST)))]
    pub(super) host: Option<String>,
    /// The base for default peer ports. A node that does not set `addr` uses this port plus its
    /// node ID.
    #[cfg_attr(test, schemars(transform = default_is(settings::BASE_PORT)))]
    #[cfg_attr(test, schemars(range(max = 65535)))]
    pub(super) base_port: Option<u64>,
    /// The host to bind to, if it differs from the advertised host (for example, in a container).
    /// Use `0.0.0.0` for all IPv4 interfaces, or `"::"` to include IPv6. Default: the node's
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
    /// The client address. Use `announced` if the address is only configured in that node's own
    /// file. Default: the peer port + 100.
    pub(super) client: Option<String>,
    /// The address for health checks and metrics, or `off` to disable this port. Default: the peer
    /// port + 200.
    pub(super) http: Option<String>,
    /// A unique name for the node, shown in etcd's member list. Default: `n` followed by the ID.
    pub(super) name: Option<String>,
    /// `voter`, or `learner` for a read replica. The role takes effect in a new cluster, and with
    /// `set-config --file` or `--add`. Default: the member's current role, or `voter` for a new
    /// node.
    pub(super) role: Option<NodeRole>,
    /// Leadership moves to the healthy voter with the highest priority. A node reads its own when
    /// it starts. Default: 0.
    pub(super) priority: Option<u32>,
    pub(super) listen: Option<Listen>,
    /// Environment variables that chaos-ctl sets for the node.
    pub(super) env: Option<BTreeMap<String, String>>,
    /// Extra command-line arguments that chaos-ctl passes to the node.
    pub(super) args: Option<Vec<String>>,
}

/// The node's listen addresses, if they differ from the advertised ones. Each list overrides
/// `cluster.listen`.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: peer, client, http")]
pub(super) struct Listen {
    /// The addresses to listen on for peer traffic, as `host:port`. Port 0 picks a free port.
    pub(super) peer: Option<Vec<String>>,
    /// The addresses to listen on for client traffic. Use `unix://PATH` for a Unix socket.
    pub(super) client: Option<Vec<String>>,
    /// The addresses to listen on for health checks and metrics.
    pub(super) http: Option<Vec<String>>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of protocol settings")]
pub(super) struct Raft {
    /// How long a follower waits to hear from the leader before starting an election, given as a
    /// range. The lower bound must be at least three heartbeat intervals, and should be at least
    /// ten times the round-trip time (RTT). For example, with a 200 ms RTT, use `2-4s` and a
    /// heartbeat of `200ms`.
    #[cfg_attr(test, schemars(transform = &settings::ELECTION_TIMEOUT_END))]
    #[cfg_attr(test, schemars(transform = default_is(settings::ELECTION_TIMEOUT)))]
    pub(super) election_timeout: Option<DurationRange>,
    /// How often the leader sends heartbeats.
    #[cfg_attr(test, schemars(transform = &settings::HEARTBEAT))]
    pub(super) heartbeat: Option<HumanDuration>,
    /// If true, followers start an election as soon as the leader's process exits. If the leader
    /// only stops responding, their timeouts are staggered by node ID within `election_timeout`. If
    /// false, followers always wait for a random timeout in that range.
    #[cfg_attr(test, schemars(transform = default_is(settings::FAST_FAILOVER)))]
    pub(super) fast_failover: Option<bool>,
    pub(super) snapshot: Option<Snapshot>,
    /// The maximum size of a single write, including the key, the value and, for `cas`, the
    /// expected value.
    #[cfg_attr(test, schemars(transform = &settings::COMMAND_MAX))]
    pub(super) command_max: Option<ByteSize>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: entries, bytes, trailing")]
pub(super) struct Snapshot {
    /// The number of new log entries that triggers a snapshot, regardless of the size of the state.
    /// Default: no limit.
    pub(super) entries: Option<Count>,
    /// How much the log must grow to trigger a snapshot. It must also have grown by twice the size
    /// of the previous snapshot. A node takes a snapshot sooner if memory is low or a restart would
    /// take too long.
    #[cfg_attr(test, schemars(transform = &settings::SNAPSHOT_BYTES))]
    pub(super) bytes: Option<ByteSize>,
    /// The number of log entries to retain after a snapshot so that slow followers can catch up. At
    /// most 32 MiB is retained.
    #[cfg_attr(test, schemars(transform = default_is(settings::SNAPSHOT_TRAILING)))]
    pub(super) trailing: Option<Count>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of storage settings")]
pub(super) struct Storage {
    /// The path to each node's data directory. It must contain `{id}` if several nodes run on the
    /// same host.
    #[cfg_attr(test, schemars(transform = default_is(settings::DATA_DIR)))]
    pub(super) dir: Option<String>,
    /// The size of a WAL segment. It is capped at a sixteenth of the disk.
    #[cfg_attr(test, schemars(transform = &settings::SEGMENT))]
    pub(super) segment: Option<ByteSize>,
    /// The pause between two scrubs. A scrub verifies the files that the node needs for its next
    /// start, and the node rewrites any corrupt file from memory.
    #[cfg_attr(test, schemars(transform = &settings::SCRUB_INTERVAL))]
    pub(super) scrub_interval: Option<HumanDuration>,
    /// The total memory budget for the state machine, the revision history, the Raft log and any
    /// snapshot in progress. The process may use up to twice this amount. Default: half of the
    /// memory available to the process.
    #[cfg_attr(test, schemars(transform = &settings::MEMORY))]
    pub(super) memory: Option<ByteSize>,
    /// The maximum total size of all keys and values, including per-key overhead. The leader
    /// rejects writes that would exceed it. The quota is capped at three quarters of `memory`. If
    /// `memory` is set below its default, the quota is calculated from that default instead. It is
    /// also capped at a sixth of the available disk space. Default: two thirds of `memory`.
    #[cfg_attr(test, schemars(transform = &settings::QUOTA))]
    pub(super) quota: Option<ByteSize>,
    /// The maximum size of the in-memory revision history. The history is also limited to a quarter
    /// of the `memory` left over after keys and values. Default: `64MiB`, or `1GiB` with
    /// `etcd.keep_age` or `etcd.keep_revisions`.
    #[cfg_attr(test, schemars(transform = &settings::HISTORY))]
    pub(super) history: Option<ByteSize>,
    /// The most revision history to include in snapshots and backups, and thus to survive a
    /// restart. It must not exceed `history`. Default: all that the node holds.
    #[cfg_attr(test, schemars(transform = &settings::HISTORY_SAVED))]
    pub(super) history_saved: Option<ByteSize>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of settings for etcd's API")]
pub(super) struct Etcd {
    /// The maximum size of a write request. It must not exceed `raft.command_max`. Default:
    /// `raft.command_max`.
    pub(super) request_max: Option<ByteSize>,
    /// The maximum number of operations in a transaction. The limit applies separately to the
    /// comparisons and to each branch.
    #[cfg_attr(test, schemars(transform = &settings::OPERATIONS_MAX))]
    pub(super) operations_max: Option<Count>,
    /// How often idle watches receive a progress notification, if they requested notifications.
    #[cfg_attr(test, schemars(transform = &settings::PROGRESS_INTERVAL))]
    pub(super) progress_interval: Option<HumanDuration>,
    /// How often a node sends a keepalive ping to each gRPC client.
    #[cfg_attr(test, schemars(transform = &settings::KEEPALIVE_INTERVAL))]
    pub(super) keepalive_interval: Option<HumanDuration>,
    /// How long a node waits for the response to a keepalive ping before it closes the connection.
    #[cfg_attr(test, schemars(transform = &settings::KEEPALIVE_TIMEOUT))]
    pub(super) keepalive_timeout: Option<HumanDuration>,
    /// A node logs the method, keys and client of a key-value request that takes this long.
    #[cfg_attr(test, schemars(transform = &settings::SLOW_REQUEST))]
    pub(super) slow_request: Option<HumanDuration>,
    /// Enables periodic auto-compaction: the leader compacts revisions older than this. The
    /// `storage.history` limit still applies.
    #[cfg_attr(test, schemars(transform = &settings::KEEP_AGE))]
    pub(super) keep_age: Option<HumanDuration>,
    /// Enables revision-based auto-compaction: the leader retains this many revisions. Cannot be
    /// combined with `keep_age`.
    pub(super) keep_revisions: Option<Count>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of settings for passwords and tokens")]
pub(super) struct Auth {
    /// The path to a file containing the root password. The node sets this password and enables
    /// authentication at startup and whenever the file changes.
    pub(super) root_password_file: Option<String>,
    /// The bcrypt cost for new passwords. Each increment doubles the login time.
    #[cfg_attr(test, schemars(transform = &settings::BCRYPT_COST))]
    #[cfg_attr(test, schemars(range(min = settings::BCRYPT_COST.min.0, max = settings::BCRYPT_COST.max.0)))]
    pub(super) bcrypt_cost: Option<u64>,
    /// How long a token can go unused before it expires. If `jwt` is set, tokens instead expire
    /// this long after login.
    #[cfg_attr(test, schemars(transform = &settings::TOKEN_TTL))]
    pub(super) token_ttl: Option<HumanDuration>,
    pub(super) jwt: Option<Jwt>,
    /// If true, a client that does not send a token is authenticated as the user named in its
    /// certificate.
    #[cfg_attr(test, schemars(transform = default_is(settings::AUTH_CERTIFICATES)))]
    pub(super) certificates: Option<bool>,
}

/// A JWT signing key shared by all nodes. If omitted, each node generates a key at startup.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: method, private_key, public_key")]
pub(super) struct Jwt {
    /// The signing algorithm: HS256, HS384, HS512, RS256, RS384, RS512, PS256, PS384, PS512, ES256,
    /// ES384 or `EdDSA`.
    pub(super) method: String,
    /// The path to the PEM private key, or to the shared secret for an HS algorithm. If omitted,
    /// users cannot log in through this node.
    pub(super) private_key: Option<String>,
    /// The path to the public key or a certificate. Default: derived from the private key.
    pub(super) public_key: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: bin, ready_timeout, stop, logs")]
pub(super) struct Runner {
    /// The server binary that chaos-ctl runs. A name without a directory is looked up next to
    /// chaos-ctl, in `target/` and in `PATH`. Default: `raft-server`.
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
    /// How long chaos-ctl waits after SIGTERM before sending SIGKILL.
    #[cfg_attr(test, schemars(transform = &settings::STOP_GRACE))]
    pub(super) grace: Option<HumanDuration>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: dir")]
pub(super) struct Logs {
    /// The directory where chaos-ctl writes node logs.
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
