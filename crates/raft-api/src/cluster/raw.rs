//! The structure of the file: its keys and the types of their values. Only the nodes are required.
//! A section other than `tls` and `access` may also be present and empty. The comments of the keys are
//! their descriptions in the published schema, and so in the manual. A key's `transform` adds the
//! limits and the default from [`super::settings`]. Only a default that is no constant ends the comment.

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
    /// The version of the format. Default: `1`.
    #[cfg_attr(test, schemars(range(min = 1, max = 1)))]
    pub(super) version: Option<u64>,
    pub(super) cluster: Option<Cluster>,
    /// The members of a new cluster, 1 to 31. Once the cluster exists, its log records the members.
    #[cfg_attr(test, schemars(required))]
    pub(super) nodes: Option<Vec<Node>>,
    pub(super) raft: Option<Raft>,
    pub(super) storage: Option<Storage>,
    pub(super) etcd: Option<Etcd>,
    pub(super) auth: Option<Auth>,
    pub(super) runner: Option<Runner>,
    /// Whether nodes and clients use TLS. `off` confirms that a cluster is meant to do without it.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "Tls"))]
    pub(super) tls: Option<Tls>,
    /// The rights of each client, by the name in its certificate: `all`, or lists of prefixes. Without this section, every
    /// client with a certificate has all rights.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "BTreeMap<String, Rights>"))]
    pub(super) access: Option<BTreeMap<String, Rights>>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: name, host, base_port, listen")]
pub(super) struct Cluster {
    /// 1 to 64 letters, digits, `_`, `.` or `-`, beginning with neither `.` nor `-`. Nodes of
    /// clusters with different names refuse each other. The name cannot change later.
    #[cfg_attr(test, schemars(transform = default_is(settings::NAME)))]
    pub(super) name: Option<String>,
    /// The host of the nodes that have no address of their own: a name, an IPv4 address, or an IPv6
    /// address in brackets.
    #[cfg_attr(test, schemars(transform = default_is(settings::HOST)))]
    pub(super) host: Option<String>,
    /// Node n without an address of its own uses this port + n for the other nodes.
    #[cfg_attr(test, schemars(transform = default_is(settings::BASE_PORT)))]
    #[cfg_attr(test, schemars(range(max = 65535)))]
    pub(super) base_port: Option<u64>,
    /// Where the nodes listen, if other machines reach them through another address, as in containers: `0.0.0.0` for all
    /// IPv4 addresses, or `"::"` for IPv6 too. Default: the address of the node.
    pub(super) listen: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a node such as {id: 1, addr: 127.0.0.1:7001}")]
pub(super) struct Node {
    /// The node's id, from 1 on.
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub(super) id: u64,
    /// The address for the other nodes, as `host:port`. Default: `cluster.host`, with the port `cluster.base_port` + id.
    pub(super) addr: Option<String>,
    /// Another name for `addr`.
    pub(super) peer: Option<String>,
    /// The address for clients. `announced` means that only the node's own file contains it. Default: the port of `addr` +
    /// 100.
    pub(super) client: Option<String>,
    /// The address for health checks and metrics, or `off`. Default: the port of `addr` + 200.
    pub(super) http: Option<String>,
    /// The name in etcd's list of members. It must be unique. Default: `n` and the id.
    pub(super) name: Option<String>,
    pub(super) listen: Option<Listen>,
    /// Environment variables that chaos-ctl sets for the node.
    pub(super) env: Option<BTreeMap<String, String>>,
    /// Arguments that chaos-ctl adds to the node's command line.
    pub(super) args: Option<Vec<String>>,
}

/// Where this node listens, if not at its addresses. Each list replaces `cluster.listen`.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: peer, client, http")]
pub(super) struct Listen {
    /// The addresses for the other nodes, each as `host:port`. The port 0 means a free port.
    pub(super) peer: Option<Vec<String>>,
    /// The addresses for clients. `unix://PATH` is a Unix socket.
    pub(super) client: Option<Vec<String>>,
    /// The addresses for health checks and metrics.
    pub(super) http: Option<Vec<String>>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of protocol settings")]
pub(super) struct Raft {
    /// A follower starts an election after a time from this range without a leader. The range must
    /// begin at three heartbeats or more. It should begin at ten round trips or more: for a round
    /// trip of 200 ms, use `2-4s` with a heartbeat of `200ms`.
    #[cfg_attr(test, schemars(transform = &settings::ELECTION_TIMEOUT_END))]
    #[cfg_attr(test, schemars(transform = default_is(settings::ELECTION_TIMEOUT)))]
    pub(super) election_timeout: Option<DurationRange>,
    /// The interval between the leader's heartbeats.
    #[cfg_attr(test, schemars(transform = &settings::HEARTBEAT))]
    pub(super) heartbeat: Option<HumanDuration>,
    /// Whether the followers start an election at once if the leader's process has exited, and take
    /// turns by their ids within `election_timeout` if the leader is silent. With `false`, they
    /// always wait a random time from that range.
    #[cfg_attr(test, schemars(transform = default_is(settings::FAST_FAILOVER)))]
    pub(super) fast_failover: Option<bool>,
    pub(super) snapshot: Option<Snapshot>,
    /// The largest write. It counts the key, the value, and for `cas` the expected value.
    #[cfg_attr(test, schemars(transform = &settings::COMMAND_MAX))]
    pub(super) command_max: Option<ByteSize>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: entries, bytes, trailing")]
pub(super) struct Snapshot {
    /// A node also writes a snapshot after this number of entries, however large its state is. Default: no limit.
    pub(super) entries: Option<Count>,
    /// A node writes a snapshot when its new entries reach this size, and twice the size of its
    /// last snapshot. It writes the snapshot earlier if a restart would take too long, or if memory
    /// is short.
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
    /// The size of a file of the log.
    #[cfg_attr(test, schemars(transform = &settings::SEGMENT))]
    pub(super) segment: Option<ByteSize>,
    /// The limit for the state, the history, the log and a running snapshot together. The process
    /// needs up to twice as much. Default: half of the memory that the process may use.
    #[cfg_attr(test, schemars(transform = &settings::MEMORY))]
    pub(super) memory: Option<ByteSize>,
    /// The limit for all keys and values, with an overhead for each key. The leader refuses writes
    /// that would exceed it. A node uses at most three quarters of `memory` as its quota. If
    /// `memory` is below its own default, that default counts here. Default: two thirds of
    /// `memory`.
    #[cfg_attr(test, schemars(transform = &settings::QUOTA))]
    pub(super) quota: Option<ByteSize>,
    /// The limit for the history of changes in memory. The history also gets at most a quarter of
    /// the `memory` that the keys and values leave.
    #[cfg_attr(test, schemars(transform = &settings::HISTORY))]
    pub(super) history: Option<ByteSize>,
    /// The limit for the history in snapshots and backups. It must not exceed `history`. With more,
    /// watchers survive a restart more often, but writes are slower.
    #[cfg_attr(test, schemars(transform = &settings::HISTORY_SAVED))]
    pub(super) history_saved: Option<ByteSize>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of settings for etcd's API")]
pub(super) struct Etcd {
    /// The largest request that writes, up to `raft.command_max`. Default: `raft.command_max`.
    pub(super) request_max: Option<ByteSize>,
    /// The maximum number of comparisons of a transaction, and of operations in each branch.
    #[cfg_attr(test, schemars(transform = &settings::OPERATIONS_MAX))]
    pub(super) operations_max: Option<Count>,
    /// The time without events after which a watch gets a progress notification, if it has asked
    /// for them.
    #[cfg_attr(test, schemars(transform = &settings::PROGRESS_INTERVAL))]
    pub(super) progress_interval: Option<HumanDuration>,
    /// The leader compacts the revisions that are older than this. `storage.history` always
    /// applies.
    #[cfg_attr(test, schemars(transform = &settings::KEEP_AGE))]
    pub(super) keep_age: Option<HumanDuration>,
    /// Instead of `keep_age`: the leader compacts all but this number of revisions.
    pub(super) keep_revisions: Option<Count>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of settings for passwords and tokens")]
pub(super) struct Auth {
    /// A file with the password of the user root. The node gives root this password, and enables authentication:
    /// at its start, and when the file changes.
    pub(super) root_password_file: Option<String>,
    /// The cost of the hashes of new passwords. Each step doubles the time of a login.
    #[cfg_attr(test, schemars(transform = &settings::BCRYPT_COST))]
    #[cfg_attr(test, schemars(range(min = settings::BCRYPT_COST.min.0, max = settings::BCRYPT_COST.max.0)))]
    pub(super) bcrypt_cost: Option<u64>,
    /// The time without use after which a token ends. With `jwt`, the time after the login.
    #[cfg_attr(test, schemars(transform = &settings::TOKEN_TTL))]
    pub(super) token_ttl: Option<HumanDuration>,
    pub(super) jwt: Option<Jwt>,
    /// Whether a client without a token is the user that its certificate names.
    #[cfg_attr(test, schemars(transform = default_is(settings::AUTH_CERTIFICATES)))]
    pub(super) certificates: Option<bool>,
}

/// A key for tokens that all nodes share. Without it, each process generates a key of its own.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: method, private_key, public_key")]
pub(super) struct Jwt {
    /// HS256, HS384, HS512, RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384 or `EdDSA`.
    pub(super) method: String,
    /// The file with the private key in PEM format, or with the secret of an HS method. Without it, no user can
    /// log in at this node.
    pub(super) private_key: Option<String>,
    /// The file with the public key or a certificate. Default: the public half of the private key.
    pub(super) public_key: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: bin, ready_timeout, stop, logs")]
pub(super) struct Runner {
    /// The server program that chaos-ctl starts: a path, or a name to look for beside chaos-ctl, in `target/` and in
    /// `PATH`. Default: `raft-server`.
    pub(super) bin: Option<String>,
    /// How long chaos-ctl waits until the nodes are ready.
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
    /// The directory in which chaos-ctl keeps the logs of the nodes.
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
