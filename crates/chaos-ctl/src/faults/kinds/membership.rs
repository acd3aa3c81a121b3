//! Replaces a member, or grows or shrinks the cluster.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use raft_sdk::{ChangeError, Client, Member, MemberRole, Refused};
use tokio::time::{Instant, sleep};

use crate::NodeId;
use crate::events::micros;
use crate::exit::{Failure, ProgramExit};
use crate::faults::cluster::Cluster;
use crate::faults::cluster_request::{ClusterRequest, client, sends_request};
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Progress, Request};
use crate::plan::{Fault, MembershipChange};
use crate::record::{Evidence, FaultRecord, names};

/// How long a membership change may take, allowing for node kills.
const CHANGE_TIMEOUT: Duration = Duration::from_mins(1);
/// The retry delay after the leader temporarily rejects a change.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// A membership change in flight.
#[derive(Debug)]
struct Change {
    request: ClusterRequest,
    /// The members after the change.
    members: BTreeSet<NodeId>,
}

/// Starts a membership change. `Replace` replaces the first target.
pub(super) async fn inject(
    change: MembershipChange,
    request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Injected {
    let record = request.record;
    let before: BTreeSet<NodeId> = cluster.nodes().members().into_iter().collect();
    let mut members = before.clone();
    record.title = match change {
        MembershipChange::Grow => {
            let new = [cluster.add_node().await?, cluster.add_node().await?];
            members.extend(new);
            format!("grow to {}: add {} {}", members.len(), new[0], new[1])
        }
        MembershipChange::Shrink => {
            let removed: BTreeSet<NodeId> = before.iter().copied().take(2).collect();
            members.retain(|id| !removed.contains(id));
            format!("shrink to {}: remove {}", members.len(), names(&removed))
        }
        MembershipChange::Replace => {
            let new = cluster.add_node().await?;
            let old = record.nodes.first().filter(|id| before.contains(id));
            let Some(&old) = old.or_else(|| before.first()) else {
                return Err(Failure::new(ProgramExit::Internal, "the cluster has no members"));
            };
            members.remove(&old);
            members.insert(new);
            format!("replace {old} with {new}")
        }
    };
    cluster.announce(record);
    let mut target = Vec::new();
    for id in &members {
        let node = cluster.node_config(*id)?;
        target.push(Member::new(id.0, MemberRole::Voter, node.peer, node.client, node.http));
    }
    let client = client(cluster)?;
    let request = async move { change_members(&client, &target).await };
    Ok(Some(Box::new(Change { request: ClusterRequest::spawn(CHANGE_TIMEOUT, request), members })))
}

#[async_trait(?Send)]
impl InjectedFault for Change {
    async fn poll(
        &mut self,
        _cluster: &mut Cluster<'_>,
        _progress: &mut Progress,
        _now: Instant,
    ) -> Result<bool, Failure> {
        Ok(self.request.is_done())
    }

    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        let took = self.request.outcome().map_err(|reason| {
            Failure::new(ProgramExit::NotRecovered, format!("{}: {reason}", record.title))
        })?;
        cluster.set_members(&self.members, took);
        record.took_us = Some(micros(took));
        record.count(Evidence::Observed("members changed"), 1);
        Ok(Vec::new())
    }

    fn time_limit(&self) -> Option<Duration> {
        Some(CHANGE_TIMEOUT)
    }

    fn excludes(&self, _record: &FaultRecord, other: &Fault, _overlaps: bool) -> bool {
        sends_request(other)
    }
}

/// Changes the membership. Retries while the new members are not ready, for example because a fault
/// has taken them down.
async fn change_members(client: &Client, target: &[Member]) -> Result<(), String> {
    loop {
        let current = client.settled_configuration(CHANGE_TIMEOUT).await;
        let current = current.map_err(|error| error.to_string())?;
        let change = raft_sdk::MembershipChange::new(current, target.to_vec())
            .map_err(|error| error.to_string())?;
        match client.change_membership(&change, CHANGE_TIMEOUT).await {
            Err(ChangeError::Refused { why: Refused::Behind | Refused::Unreachable, .. }) => {
                sleep(RETRY_DELAY).await;
            }
            changed => return changed.map(drop).map_err(|error| error.to_string()),
        }
    }
}
