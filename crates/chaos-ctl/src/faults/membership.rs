//! Membership changes and leadership transfers, through the client library.

use std::collections::BTreeSet;
use std::future::Future;
use std::time::Duration;

use raft_sdk::{ChangeError, Client, Member, MemberRole, Options, Refused};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::FaultInjector;
use super::active::Undo;
use crate::NodeId;
use crate::events::micros;
use crate::exit::{Failure, ProgramExit};
use crate::observe::View;
use crate::plan::MembershipChange;
use crate::record::{Evidence, FaultRecord, names};
use crate::system::{channel, node_config};

/// How long a membership change may take, allowing for node kills.
const CHANGE_TIMEOUT: Duration = Duration::from_mins(1);
/// How long a leadership transfer may take.
pub(super) const TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);
/// The retry delay after the leader temporarily rejects a change.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// An in-flight request to the cluster.
#[derive(Debug)]
pub(super) struct ClusterRequest {
    started: Instant,
    task: JoinSet<Result<(), String>>,
    /// How long the request took to succeed, or why it failed.
    outcome: Option<Result<Duration, String>>,
}

impl ClusterRequest {
    fn spawn(
        duration: Duration,
        request: impl Future<Output = Result<(), String>> + Send + 'static,
    ) -> Self {
        let mut task = JoinSet::new();
        task.spawn(async move {
            let done = timeout(duration, request).await;
            done.unwrap_or_else(|_elapsed| Err(format!("timed out after {duration:?}")))
        });
        Self { started: Instant::now(), task, outcome: None }
    }

    /// Whether the request has succeeded or failed.
    pub(super) fn is_done(&mut self) -> bool {
        if self.outcome.is_none()
            && let Some(result) = self.task.try_join_next()
        {
            let outcome = result.unwrap_or_else(|error| Err(error.to_string()));
            self.outcome = Some(outcome.map(|()| self.started.elapsed()));
        }
        self.outcome.is_some()
    }

    fn outcome(self) -> Result<Duration, String> {
        self.outcome.unwrap_or_else(|| Err("it did not complete".to_owned()))
    }
}

impl FaultInjector {
    /// Starts a membership change. `Replace` replaces the first node in the record.
    pub(super) async fn start_change(
        &mut self,
        record: &mut FaultRecord,
        change: MembershipChange,
    ) -> Result<Undo, Failure> {
        let before: BTreeSet<NodeId> = self.supervisor.members().into_iter().collect();
        let mut members = before.clone();
        record.title = match change {
            MembershipChange::Grow => {
                let new = [self.add_node().await?, self.add_node().await?];
                members.extend(new);
                format!("grow to {}: add {} {}", members.len(), new[0], new[1])
            }
            MembershipChange::Shrink => {
                let removed: BTreeSet<NodeId> = before.iter().copied().take(2).collect();
                members.retain(|id| !removed.contains(id));
                format!("shrink to {}: remove {}", members.len(), names(&removed))
            }
            MembershipChange::Replace => {
                let new = self.add_node().await?;
                let old = record.nodes.first().filter(|id| before.contains(id));
                let Some(&old) = old.or_else(|| before.first()) else {
                    return Err(Failure::new(ProgramExit::Internal, "the cluster has no members"));
                };
                members.remove(&old);
                members.insert(new);
                format!("replace {old} with {new}")
            }
        };
        self.announce(record);
        let mut target = Vec::new();
        for id in &members {
            let node = node_config(self.supervisor.cluster().config(), *id)?;
            target.push(Member::new(id.0, MemberRole::Voter, node.peer, node.client, node.http));
        }
        let client = self.client()?;
        let request = async move { change_members(&client, &target).await };
        Ok(Undo::Membership(ClusterRequest::spawn(CHANGE_TIMEOUT, request), members))
    }

    /// Requests a leadership transfer to the node in the record.
    pub(super) fn start_transfer(
        &mut self,
        record: &mut FaultRecord,
        view: &View,
    ) -> Result<Undo, Failure> {
        let no_leader =
            || Failure::new(ProgramExit::Internal, "cannot transfer leadership without a leader");
        let to = *record.nodes.first().ok_or_else(no_leader)?;
        let (leader, _) = view.leader().ok_or_else(no_leader)?;
        record.title = format!("{leader} transfers leadership to {to}");
        self.announce(record);
        let client = self.client()?;
        let request = async move {
            let transferred = client.transfer_leadership(Some(to.0), TRANSFER_TIMEOUT).await;
            transferred.map(drop).map_err(|error| error.to_string())
        };
        Ok(Undo::Transfer(ClusterRequest::spawn(TRANSFER_TIMEOUT, request)))
    }

    /// A client with the endpoints of all members.
    fn client(&self) -> Result<Client, Failure> {
        let config = self.supervisor.cluster().config();
        let members = self.supervisor.members().into_iter();
        let addresses: Result<Vec<String>, _> =
            members.map(|id| node_config(config, id).map(|node| node.client)).collect();
        let certificate = channel::certificate(config)?;
        Ok(Client::with_certificate(Options::new(addresses?), certificate))
    }

    /// Starts a new node, which waits to be added to the cluster.
    async fn add_node(&mut self) -> Result<NodeId, Failure> {
        let id = NodeId(self.next_id);
        self.next_id += 1;
        self.supervisor.join(id).await?;
        Ok(id)
    }

    pub(super) fn finish_transfer(record: &mut FaultRecord, transfer: ClusterRequest) {
        match transfer.outcome() {
            Ok(_took) => record.count(Evidence::Observed("hand-overs confirmed"), 1),
            Err(reason) => record.reason = reason,
        }
    }

    pub(super) fn finish_change(
        &mut self,
        record: &mut FaultRecord,
        change: ClusterRequest,
        members: &BTreeSet<NodeId>,
    ) -> Result<(), Failure> {
        let took = change.outcome().map_err(|reason| {
            Failure::new(ProgramExit::NotRecovered, format!("{}: {reason}", record.title))
        })?;
        let mut removed = self.supervisor.members();
        removed.retain(|id| !members.contains(id));
        self.supervisor.set_members(members, took);
        self.watch_removed(&removed);
        record.took_us = Some(micros(took));
        record.count(Evidence::Observed("members changed"), 1);
        Ok(())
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
