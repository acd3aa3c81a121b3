//! The command line of etcd members, and the addresses at which they reach each other.

pub(crate) mod leaders;
pub(crate) mod members;
pub(crate) mod status;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::sync::Arc;

use raft_api::cluster::{ClusterSpec, NodeConfig};

use self::members::Members;
use crate::NodeId;
use crate::process::procfs;

/// An etcd cluster. It uses the default timeouts of etcd, unless the environment sets others
/// (`ETCD_HEARTBEAT_INTERVAL`, `ETCD_ELECTION_TIMEOUT`).
#[derive(Clone, Debug)]
pub(crate) struct Etcd {
    /// The address at which the other members dial each member: its own address, or a proxy.
    peers: BTreeMap<NodeId, String>,
    members: Members,
}

/// The number of entries between two snapshots: the same as for our server in a run. etcd keeps
/// 5000 more entries behind each snapshot.
const SNAPSHOT_COUNT: &str = "10000";

/// The size of the database at which a member refuses writes. A long run would reach etcd's default
/// of 2 GiB.
const QUOTA_BYTES: &str = "8589934592";

impl Etcd {
    pub(crate) fn new(config: &ClusterSpec) -> Self {
        let peers = config.nodes.iter().map(|node| (node.id, node.peer.clone()));
        Self { peers: peers.collect(), members: Members::default() }
    }

    /// The known facts about the members.
    pub(crate) fn members(&self) -> &Members {
        &self.members
    }

    /// Sets the address at which the other members dial this member.
    pub(crate) fn advertise(&mut self, id: NodeId, address: SocketAddr) {
        self.peers.insert(id, address.to_string());
    }

    /// Identifies the member that opened a connection: it is the process that owns the other end.
    pub(crate) fn who(&self) -> chaos_net::Who {
        let members = self.members.clone();
        Arc::new(move |from| {
            let inode = procfs::inode_of(from)?;
            let pids = members.pids();
            let holder = pids.into_iter().find(|(_, pid)| procfs::holds_socket(*pid, &inode));
            holder.map(|(id, _)| id.0)
        })
    }

    /// The client addresses of the cluster, in the order of the nodes.
    pub(crate) fn endpoints(config: &ClusterSpec) -> String {
        let addresses: Vec<&str> = config.nodes.iter().map(|node| node.client.as_str()).collect();
        addresses.join(",")
    }

    /// The command line of a member.
    pub(crate) fn args(&self, config: &ClusterSpec, node: &NodeConfig) -> Vec<OsString> {
        let mut args: Vec<OsString> = Vec::new();
        let mut add = |option: &str, value: &str| {
            args.extend([OsString::from(option), OsString::from(value)]);
        };
        let all = self.peers.iter().map(|(id, address)| format!("{id}=http://{address}"));
        let peers = all.collect::<Vec<_>>().join(",");
        let client = format!("http://{}", node.client);
        let advertised = self.peers.get(&node.id).unwrap_or(&node.peer);
        add("--name", &node.id.to_string());
        add("--listen-peer-urls", &format!("http://{}", node.peer));
        add("--initial-advertise-peer-urls", &format!("http://{advertised}"));
        add("--listen-client-urls", &client);
        add("--advertise-client-urls", &client);
        add("--initial-cluster", &peers);
        add("--initial-cluster-token", &config.name);
        add("--initial-cluster-state", "new");
        add("--snapshot-count", SNAPSHOT_COUNT);
        add("--quota-backend-bytes", QUOTA_BYTES);
        add("--logger", "zap");
        add("--log-outputs", "stderr");
        args.extend(["--data-dir".into(), node.data_dir.clone().into_os_string()]);
        args
    }
}
