//! etcd as the system under test: member status, hashes, and the elections in the logs. The other
//! half of the client, which generates the workload, is in `raft-client bench`.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader};
use std::sync::Arc;
use std::time::Duration;

use chaos_files::states::Role;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use raft_api::etcd::maintenance_client::MaintenanceClient;
use raft_api::etcd::{HashKvRequest, StatusRequest};
use raft_config::ClusterSpec;
use tonic::transport::Channel;

use super::adapter::{Adapter, Hashes, Leaders, Observer, StoreGuarantees};
use super::status::NodeReport;
use super::{System, channel, log_paths};
use crate::NodeId;
use crate::exit::Failure;

pub(super) struct Etcd;

impl Adapter for Etcd {
    fn store(&self) -> Option<StoreGuarantees> {
        Some(StoreGuarantees::Documented)
    }

    fn observer(&self, system: &System, _: &ClusterSpec) -> Result<Arc<dyn Observer>, Failure> {
        let nodes = system.main_addresses().into_iter().map(|(id, address)| {
            let endpoint = channel::endpoint(&address.to_string());
            let endpoint = endpoint.expect("a socket address is a valid authority");
            let channel = endpoint.connect_timeout(Duration::from_millis(500)).connect_lazy();
            (NodeId(id), MaintenanceClient::new(channel))
        });
        Ok(Arc::new(EtcdObserver { nodes: nodes.collect(), members: Mutex::default() }))
    }

    /// Reads the leaders from etcd's logs. Its status is not enough: it has the term of the last
    /// applied entry, so a new leader may report its predecessor's term.
    fn logged_leaders(&self, config: &ClusterSpec) -> Option<Result<Leaders, String>> {
        Some(leaders(config))
    }
}

#[derive(Debug)]
struct EtcdObserver {
    nodes: BTreeMap<NodeId, MaintenanceClient<Channel>>,
    members: Mutex<Members>,
}

/// What the members have reported.
#[derive(Debug, Default)]
struct Members {
    /// Maps etcd member IDs to node IDs.
    nodes: BTreeMap<u64, u64>,
    version: String,
}

impl Observer for EtcdObserver {
    fn status(&self, id: NodeId) -> BoxFuture<'_, Result<NodeReport, tonic::Status>> {
        Box::pin(async move {
            let status = self.nodes[&id].clone().status(StatusRequest {}).await?.into_inner();
            let member = status.header.as_ref().map_or(0, |header| header.member_id);
            let mut members = self.members.lock();
            members.nodes.insert(member, id.0);
            members.version = status.version;
            let role = if member == status.leader { Role::Leader } else { Role::Follower };
            Ok(NodeReport {
                term: status.raft_term,
                leader_id: members.nodes.get(&status.leader).copied().unwrap_or(0),
                commit_index: status.raft_index,
                applied_index: status.raft_applied_index,
                last_index: status.raft_index,
                ..NodeReport::with_role(role)
            })
        })
    }

    fn hashes(&self) -> Hashes {
        Hashes::WhenIdle { unit: "revision", is_in_status: false }
    }

    fn position(&self, id: NodeId) -> BoxFuture<'_, Option<u64>> {
        Box::pin(async move {
            let status = self.nodes[&id].clone().status(StatusRequest {}).await.ok()?;
            status.into_inner().header?.revision.try_into().ok()
        })
    }

    fn hash(&self, id: NodeId, position: u64) -> BoxFuture<'_, Option<u64>> {
        Box::pin(async move {
            let request = HashKvRequest { revision: position.cast_signed() };
            let response = self.nodes[&id].clone().hash_kv(request).await.ok()?.into_inner();
            // etcd's hash does not cover compacted revisions. Mix in the compaction revision, so
            // that members that have compacted differently do not compare equal.
            let compacted = u64::try_from(response.compact_revision).unwrap_or(0);
            Some(u64::from(response.hash) | compacted << 32)
        })
    }

    fn version(&self) -> Option<String> {
        Some(self.members.lock().version.clone())
    }
}

/// The leaders of each term, from the nodes' logs.
fn leaders(config: &ClusterSpec) -> Result<Leaders, String> {
    let mut leaders = Leaders::new();
    for node in &config.nodes {
        let [renamed, log] = log_paths(config, node.id);
        let logs = if renamed.is_file() { vec![renamed, log] } else { vec![log] };
        for log in logs {
            let failed = |error: std::io::Error| format!("{}: {error}", log.display());
            let file = std::fs::File::open(&log).map_err(failed)?;
            for line in BufReader::new(file).split(b'\n') {
                if let Some(term) =
                    parse_election_term(&String::from_utf8_lossy(&line.map_err(failed)?))
                {
                    leaders.entry(term).or_default().insert(node.id.0);
                }
            }
        }
    }
    Ok(leaders)
}

/// The term of the election that a member won, if this line reports an election.
fn parse_election_term(line: &str) -> Option<u64> {
    let (_, rest) = line.split_once(" became leader at term ")?;
    let digits = rest.find(|symbol: char| !symbol.is_ascii_digit()).unwrap_or(rest.len());
    rest[..digits].parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_won_election_yields_a_term() {
        assert_eq!(
            parse_election_term(r#"{"msg":"8e9e05c52164694d became leader at term 12"}"#),
            Some(12)
        );
        assert_eq!(
            parse_election_term(r#"{"msg":"8e9e05c52164694d became candidate at term 12"}"#),
            None
        );
    }
}
