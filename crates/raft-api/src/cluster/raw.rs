//! The structure of the file: its keys and the types of their values. Only the nodes are required.
//! A section other than `tls` and `access` may also be present and empty. The comments of the keys are
//! their descriptions in the published schema.

pub(super) mod security;

use std::collections::BTreeMap;

use serde::Deserialize;

use self::security::{Rights, Tls};
use raft_console::units::{ByteSize, Count, DurationRange, HumanDuration};

/// A cluster: its nodes and their settings. Servers, clients and chaos-ctl read this file.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(title = "cluster.yaml"))]
#[serde(deny_unknown_fields, expecting = "a mapping with `nodes` and other sections")]
pub(super) struct File {
    /// The version of the format.
    #[cfg_attr(test, schemars(range(min = 1, max = 1)))]
    pub(super) version: Option<u64>,
    pub(super) cluster: Option<Cluster>,
    /// All nodes of a new cluster.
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
    /// The rights of each client, by the name in its certificate. Without this section, every client with a
    /// certificate has all rights.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "BTreeMap<String, Rights>"))]
    pub(super) access: Option<BTreeMap<String, Rights>>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: name, host, base_port, listen")]
pub(super) struct Cluster {
    /// 1 to 64 letters, digits, `_`, `.` or `-`. Nodes of clusters with different names refuse each
    /// other.
    pub(super) name: Option<String>,
    /// The host of the nodes that have no address of their own.
    pub(super) host: Option<String>,
    /// Node n uses this port + n for the other nodes, 100 above that for clients, and 200 above that
    /// for health checks.
    #[cfg_attr(test, schemars(range(max = 65535)))]
    pub(super) base_port: Option<u64>,
    /// Where the nodes listen, if this is not the host of their addresses: for example 0.0.0.0 for all
    /// IPv4 addresses of a machine, or `::` for IPv6 too.
    pub(super) listen: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a node such as {id: 1, addr: 127.0.0.1:7001}")]
pub(super) struct Node {
    /// The node's id, from 1 on.
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub(super) id: u64,
    /// A short form of `peer`: `host:port`. Clients use port + 100 then, and health checks port + 200.
    pub(super) addr: Option<String>,
    /// The address for the other nodes.
    pub(super) peer: Option<String>,
    /// The address for clients. `announced` means that only the node's own file contains it.
    pub(super) client: Option<String>,
    /// The address for health checks and monitoring: `/livez`, `/readyz`, `/metrics` and `/status`. `off` means
    /// that the node has none.
    pub(super) http: Option<String>,
    /// The name in etcd's list of members. By default, `n` and the id.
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
    /// For the other nodes, as `host:port`.
    pub(super) peer: Option<Vec<String>>,
    /// For clients.
    pub(super) client: Option<Vec<String>>,
    /// For health checks and monitoring.
    pub(super) http: Option<Vec<String>>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of protocol settings")]
pub(super) struct Raft {
    /// A follower draws its timeout from this range, again for each election. The range begins at
    /// three heartbeats or more.
    pub(super) election_timeout: Option<DurationRange>,
    /// The interval between the leader's heartbeats.
    pub(super) heartbeat: Option<HumanDuration>,
    /// Whether the other nodes replace a leader at once if they notice that its process is gone.
    pub(super) fast_failover: Option<bool>,
    pub(super) snapshot: Option<Snapshot>,
    /// The maximum size of a write. The server refuses larger writes.
    pub(super) command_max: Option<ByteSize>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: entries, bytes, trailing")]
pub(super) struct Snapshot {
    /// A node makes a snapshot after this number of log entries.
    pub(super) entries: Option<Count>,
    /// A node makes a snapshot after this size of log entries, too.
    pub(super) bytes: Option<ByteSize>,
    /// The number of entries that a node keeps after a snapshot, for followers that are slightly behind.
    pub(super) trailing: Option<Count>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of storage settings")]
pub(super) struct Storage {
    /// The directory for the data of a node, with `{name}` and `{id}`. A relative path begins at the
    /// directory of this file.
    pub(super) dir: Option<String>,
    /// The size of a file of the log.
    pub(super) segment: Option<ByteSize>,
    /// The memory that a node should not exceed for its state, its log and its snapshots. Near this limit, the leader
    /// delays writes. By default, half of the memory that the process may use.
    pub(super) memory: Option<ByteSize>,
    /// The maximum size of all keys and values, with 160 bytes for each key. The leader refuses writes that would exceed it, and accepts writes that
    /// free space. By default, two thirds of `memory`.
    pub(super) quota: Option<ByteSize>,
    /// The maximum size of the history of changes in memory, for watches and for reads at old revisions.
    pub(super) history: Option<ByteSize>,
    /// The maximum size of the history in snapshots and backups.
    pub(super) history_saved: Option<ByteSize>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping of settings for etcd's API")]
pub(super) struct Etcd {
    /// The maximum size of a request that writes. By default, `raft.command_max`.
    pub(super) request_max: Option<ByteSize>,
    /// The maximum number of comparisons of a transaction, and of operations in each branch.
    pub(super) operations_max: Option<Count>,
    /// The time without events after which a watch gets a progress notification, if it has asked for them.
    pub(super) progress_interval: Option<HumanDuration>,
    /// The leader compacts the revisions that are older than this.
    pub(super) keep_age: Option<HumanDuration>,
    /// The leader compacts all but this number of revisions.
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
    #[cfg_attr(test, schemars(range(min = 4, max = 31)))]
    pub(super) bcrypt_cost: Option<u64>,
    /// The time without use after which a token ends. With `jwt`, the time after the login.
    pub(super) token_ttl: Option<HumanDuration>,
    pub(super) jwt: Option<Jwt>,
    /// Whether a client without a token is the user that its certificate names.
    pub(super) certificates: Option<bool>,
}

/// A key for tokens that all nodes share. By default, each process draws a key of its own.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: method, private_key, public_key")]
pub(super) struct Jwt {
    /// HS256, HS384, HS512, RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384 or `EdDSA`.
    pub(super) method: String,
    /// The file with the private key in PEM format, or with the secret of an HS method. Without it, no user can
    /// log in at this node.
    pub(super) private_key: Option<String>,
    /// The file with the public key or a certificate. By default, the public half of the private key.
    pub(super) public_key: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: bin, ready_timeout, stop, logs")]
pub(super) struct Runner {
    /// The server program: a name or a path.
    pub(super) bin: Option<String>,
    /// How long chaos-ctl waits until the nodes are ready.
    pub(super) ready_timeout: Option<HumanDuration>,
    pub(super) stop: Option<Stop>,
    pub(super) logs: Option<Logs>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: grace")]
pub(super) struct Stop {
    /// How long chaos-ctl waits for a node that it has asked to stop. Then it kills the node.
    pub(super) grace: Option<HumanDuration>,
}

#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: dir")]
pub(super) struct Logs {
    /// The directory for the nodes' logs, with `{name}`.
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
