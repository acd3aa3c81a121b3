//! The built-in client for etcd: the status and the hashes of the members, and the elections in
//! their logs. `raft-client bench` has the other half of this client, which sends the load.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use raft_api::etcd::maintenance_client::MaintenanceClient;
use raft_api::etcd::{HashKvRequest, StatusRequest};
use raft_api::pb;
use tonic::transport::Channel;

use crate::system::Builtin;

/// A built-in client of a system that lacks this project's management service. Clones share their
/// connections and their knowledge.
#[derive(Clone, Debug)]
pub(crate) struct EtcdClient {
    nodes: Arc<BTreeMap<u64, (SocketAddr, MaintenanceClient<Channel>)>>,
    members: Arc<Mutex<Members>>,
}

/// What the members have reported.
#[derive(Debug, Default)]
struct Members {
    /// The node of each member id.
    nodes: BTreeMap<u64, u64>,
    version: String,
}

impl EtcdClient {
    /// The unit of [`EtcdClient::position`].
    pub(crate) const POSITION: &str = "revision";

    /// The client for the nodes at these addresses. It connects when it is needed. `None` for this
    /// project's server.
    pub(crate) fn new(builtin: Builtin, addresses: &BTreeMap<u64, SocketAddr>) -> Option<Self> {
        if builtin != Builtin::Etcd {
            return None;
        }
        let nodes = addresses.iter().map(|(&id, &address)| {
            let endpoint = crate::system::channel::endpoint(&address.to_string());
            let endpoint = endpoint.expect("a socket address is a valid authority");
            let channel = endpoint.connect_timeout(Duration::from_millis(500)).connect_lazy();
            (id, (address, MaintenanceClient::new(channel)))
        });
        Some(Self { nodes: Arc::new(nodes.collect()), members: Arc::default() })
    }

    fn client(&self, id: u64) -> MaintenanceClient<Channel> {
        self.nodes[&id].1.clone()
    }

    /// The arguments with which `raft-client bench` reaches the nodes.
    pub(crate) fn bench_args(&self) -> Vec<String> {
        let addresses: Vec<String> = self.nodes.values().map(|it| it.0.to_string()).collect();
        ["--target", "etcd", "--endpoints", &addresses.join(",")].map(str::to_owned).into()
    }

    /// The status of a node, without state hash, pid and first index of the log.
    pub(crate) async fn status(&self, id: u64) -> Result<pb::StatusResponse, tonic::Status> {
        let status = self.client(id).status(StatusRequest {}).await?.into_inner();
        let member = status.header.as_ref().map_or(0, |header| header.member_id);
        let mut members = self.members.lock();
        members.nodes.insert(member, id);
        members.version = status.version;
        let role = if member == status.leader { pb::Role::Leader } else { pb::Role::Follower };
        Ok(pb::StatusResponse {
            node_id: id,
            role: role.into(),
            term: status.raft_term,
            leader_id: members.nodes.get(&status.leader).copied().unwrap_or(0),
            commit_index: status.raft_index,
            applied_index: status.raft_applied_index,
            last_index: status.raft_index,
            ..pb::StatusResponse::default()
        })
    }

    /// The number of changes that a node has applied.
    pub(crate) async fn position(&self, id: u64) -> Result<u64, tonic::Status> {
        let status = self.client(id).status(StatusRequest {}).await?.into_inner();
        Ok(status.header.and_then(|header| header.revision.try_into().ok()).unwrap_or(0))
    }

    /// The hash of all keys and values of a node up to a position.
    pub(crate) async fn hash(&self, id: u64, position: u64) -> Result<u64, tonic::Status> {
        let request = HashKvRequest { revision: position.cast_signed() };
        let answer = self.client(id).hash_kv(request).await?.into_inner();
        // The hash does not cover compacted revisions. If members have compacted differently, the
        // result must differ.
        let compacted = u64::try_from(answer.compact_revision).unwrap_or(0);
        Ok(u64::from(answer.hash) | compacted << 32)
    }

    /// The version of the nodes. Empty if no node has answered yet.
    pub(crate) fn version(&self) -> String {
        self.members.lock().version.clone()
    }

    /// The leaders of each term, from the log files of the nodes. The status is not enough: it has
    /// the term of the last applied entry, so a new leader may report the term of its predecessor.
    pub(crate) fn leaders(logs: &[(u64, PathBuf)]) -> Result<BTreeMap<u64, BTreeSet<u64>>, String> {
        let mut leaders: BTreeMap<u64, BTreeSet<u64>> = BTreeMap::new();
        for (id, log) in logs {
            let failed = |error: std::io::Error| format!("{}: {error}", log.display());
            let file = std::fs::File::open(log).map_err(failed)?;
            for line in BufReader::new(file).split(b'\n') {
                if let Some(term) = won(&String::from_utf8_lossy(&line.map_err(failed)?)) {
                    leaders.entry(term).or_default().insert(*id);
                }
            }
        }
        Ok(leaders)
    }
}

/// The term of the election that a member won, if this line reports an election.
fn won(line: &str) -> Option<u64> {
    let (_, rest) = line.split_once(" became leader at term ")?;
    let digits = rest.find(|symbol: char| !symbol.is_ascii_digit()).unwrap_or(rest.len());
    rest[..digits].parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_won_election_names_a_term() {
        assert_eq!(won(r#"{"msg":"8e9e05c52164694d became leader at term 12"}"#), Some(12));
        assert_eq!(won(r#"{"msg":"8e9e05c52164694d became candidate at term 12"}"#), None);
    }
}
