//! Reads the configuration and waits for members to catch up.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use raft_api::pb;
use tokio::time::Instant;

use super::{Configuration, Member, configuration_of};
use crate::attempt::query_node;
use crate::connect::Api;
use crate::internal::health::exclusion;
use crate::retry::RetryState;
use crate::{Client, ClientError, FailedKind, Fault, FaultKind, Reasons};

/// Members that have not applied all entries in time.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("not all members have applied the log up to index {goal}{reasons}")]
#[non_exhaustive]
pub struct Lagging {
    /// The target index. 0 if no leader reported its commit index.
    pub goal: u64,
    /// The last response or error from each such member, by its client address.
    pub reasons: Reasons,
}

impl Client {
    /// Reads the configuration from the leader.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn configuration(&self) -> Result<Configuration, ClientError> {
        let mut retry = RetryState::new(self.options(), self.options().operation_timeout);
        self.read_configuration(&mut retry).await
    }

    /// Reads the configuration from the leader, waiting for any membership change to complete.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn settled_configuration(
        &self,
        timeout: Duration,
    ) -> Result<Configuration, ClientError> {
        let mut retry = RetryState::new(self.options(), timeout);
        loop {
            let found = self.read_configuration(&mut retry).await?;
            if !found.is_joint {
                return Ok(found);
            }
            let in_progress =
                Fault::new(FaultKind::Reconfiguration, "a membership change is in progress");
            let leader = format!("n{}", found.leader);
            retry.reasons.add(&leader.as_str().into(), in_progress);
            retry.back_off(FailedKind::Unserved).await?;
        }
    }

    pub(crate) async fn read_configuration(
        &self,
        retry: &mut RetryState,
    ) -> Result<Configuration, ClientError> {
        let directory = self.directory();
        loop {
            let leader = self.leader(retry).await?;
            let timeout = retry.attempt_deadline().saturating_duration_since(Instant::now());
            let fault = match directory.fetch_members(&leader, timeout).await {
                Ok(response) if response.leader_id == response.node_id => {
                    return Ok(configuration_of(response));
                }
                Ok(_) => Fault::new(FaultKind::NotLeader, ""),
                Err(fault) => fault,
            };
            let kind = fault.kind;
            retry.timeouts += u32::from(kind == FaultKind::TimedOut);
            retry.record_reason(leader.link.addr(), fault);
            if let Some(error) = retry.final_error(kind) {
                return Err(error);
            }
            directory.suspect(&leader);
            retry.back_off_after(leader.link.addr()).await?;
        }
    }

    /// Waits until all these members have applied the entries that are committed now, and none
    /// of them is in doubt or in dispute. Returns the last index.
    ///
    /// # Cancel safety
    ///
    /// This method changes nothing in the cluster, so it is safe to drop. A new call waits for the
    /// commit index at that time, which may be higher.
    pub async fn wait_until_applied(
        &self,
        members: &[Member],
        timeout: Duration,
    ) -> Result<u64, Lagging> {
        let mut retry = RetryState::new(self.options(), timeout);
        let goal = self.commit_index(&mut retry).await;
        let goal = goal.map_err(|error| Lagging { goal: 0, reasons: error.reasons().clone() })?;
        let mut pending: BTreeMap<u64, &Member> =
            members.iter().map(|member| (member.id, member)).collect();
        loop {
            let queries = pending.values().map(|member| self.lag(member, goal, retry.remaining()));
            let lags = join_all(queries).await;
            let mut reasons = Reasons::default();
            for (member, lag) in pending.clone().into_values().zip(lags) {
                match lag {
                    None => drop(pending.remove(&member.id)),
                    Some(fault) if member.client.is_empty() => {
                        reasons.add(&format!("n{}", member.id).into(), fault);
                    }
                    Some(fault) => reasons.add(&member.client.as_str().into(), fault),
                }
            }
            if pending.is_empty() {
                return Ok(goal);
            }
            if retry.back_off(FailedKind::Unserved).await.is_err() {
                return Err(Lagging { goal, reasons });
            }
        }
    }

    /// The leader's commit index.
    async fn commit_index(&self, retry: &mut RetryState) -> Result<u64, ClientError> {
        loop {
            let leader = self.leader(retry).await?;
            let timeout = retry.attempt_deadline().saturating_duration_since(Instant::now());
            let call = async |mut api: Api| api.status(pb::StatusRequest::default()).await;
            let fault = match query_node(&leader.link, timeout, call).await {
                Ok(status) if status.role() == pb::Role::Leader => return Ok(status.commit_index),
                Ok(_) => Fault::new(FaultKind::NotLeader, ""),
                Err(fault) => fault,
            };
            retry.record_reason(leader.link.addr(), fault);
            self.directory().suspect(&leader);
            retry.back_off_after(leader.link.addr()).await?;
        }
    }

    /// Asks a member for its progress. Returns a fault if it has not applied the entries up to
    /// `goal`, or does not count towards a quorum.
    async fn lag(&self, member: &Member, goal: u64, timeout: Duration) -> Option<Fault> {
        if member.client.is_empty() {
            return Some(Fault::new(FaultKind::Unreachable, "its address is unknown"));
        }
        let response = tokio::time::timeout(timeout, self.status(&member.client)).await;
        match response.map(|node| node.status) {
            Ok(Ok(status)) if status.node_id != member.id => {
                let detail = format!("n{} responds there, not n{}", status.node_id, member.id);
                Some(Fault::new(FaultKind::Behind, detail))
            }
            Ok(Ok(status)) if goal <= status.applied_index => {
                exclusion(&status).map(|problem| Fault::new(FaultKind::Behind, problem.to_string()))
            }
            Ok(Ok(status)) => {
                let detail = format!("at index {} of {goal}", status.applied_index);
                Some(Fault::new(FaultKind::Behind, detail))
            }
            Ok(Err(fault)) => Some(fault),
            Err(_elapsed) => Some(Fault::new(FaultKind::TimedOut, "")),
        }
    }
}
