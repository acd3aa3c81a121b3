//! Reads the configuration, and waits for members to catch up.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use raft_api::pb;
use tokio::time::Instant;

use super::{Configuration, Member};
use crate::attempt::ask_node;
use crate::connect::Api;
use crate::retry::RetryState;
use crate::{Client, ClientError, Failed, FailedKind, Fault, FaultKind, Reasons, Unknown};

/// Members that have not applied all entries in time.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("not all members have applied the log up to index {goal}{reasons}")]
pub struct Lagging {
    /// The target index. 0 if no leader reported its commit index.
    pub goal: u64,
    /// The last response or error from each such member, by its client address.
    pub reasons: Reasons,
}

impl Client {
    /// Reads the configuration from the leader.
    pub async fn configuration(&self) -> Result<Configuration, ClientError> {
        let mut tries = RetryState::new(self.options(), self.options().operation_timeout);
        self.read_configuration(&mut tries).await
    }

    /// Reads the configuration from the leader, waiting for any membership change to complete.
    pub async fn settled_configuration(
        &self,
        within: Duration,
    ) -> Result<Configuration, ClientError> {
        let mut tries = RetryState::new(self.options(), within);
        loop {
            let found = self.read_configuration(&mut tries).await?;
            if !found.is_joint {
                return Ok(found);
            }
            let in_progress =
                Fault::new(FaultKind::Reconfiguration, "a membership change is in progress");
            let leader = format!("n{}", found.leader);
            tries.reasons.add(&leader.as_str().into(), in_progress);
            tries.pause(FailedKind::Unserved).await?;
        }
    }

    pub(crate) async fn read_configuration(
        &self,
        tries: &mut RetryState,
    ) -> Result<Configuration, ClientError> {
        let directory = self.directory();
        loop {
            let leader = self.leader(tries).await?;
            let within = tries.attempt_deadline().saturating_duration_since(Instant::now());
            let fault = match directory.members_from(&leader, within).await {
                Ok(response) if response.leader_id == response.node_id => {
                    return Ok(response.into());
                }
                Ok(_) => Fault::new(FaultKind::NotLeader, "").into(),
                Err(fault) => fault,
            };
            let kind = fault.kind;
            tries.timeouts += u32::from(kind == FaultKind::TimedOut);
            tries.note_reason(leader.link.addr(), fault);
            if let Some(error) = tries.final_error(kind) {
                return Err(error);
            }
            directory.suspect(&leader);
            tries.pause_after(leader.link.addr()).await?;
        }
    }

    /// Waits until all these members have applied the entries that are committed now. Returns the
    /// last index.
    pub async fn wait_until_applied(
        &self,
        members: &[Member],
        within: Duration,
    ) -> Result<u64, Lagging> {
        let mut tries = RetryState::new(self.options(), within);
        let goal = self.commit_index(&mut tries).await.map_err(|error| {
            let (ClientError::Failed(Failed { reasons, .. })
            | ClientError::Unknown(Unknown { reasons, .. })) = error;
            Lagging { goal: 0, reasons }
        })?;
        let mut left: BTreeMap<u64, &Member> =
            members.iter().map(|member| (member.id, member)).collect();
        loop {
            let queries = left.values().map(|member| self.lag(member, goal, tries.left()));
            let lags = join_all(queries).await;
            let mut reasons = Reasons::default();
            for (member, lag) in left.clone().into_values().zip(lags) {
                match lag {
                    None => drop(left.remove(&member.id)),
                    Some(fault) if member.client.is_empty() => {
                        reasons.add(&format!("n{}", member.id).into(), fault);
                    }
                    Some(fault) => reasons.add(&member.client.as_str().into(), fault),
                }
            }
            if left.is_empty() {
                return Ok(goal);
            }
            if tries.pause(FailedKind::Unserved).await.is_err() {
                return Err(Lagging { goal, reasons });
            }
        }
    }

    /// The leader's commit index.
    async fn commit_index(&self, tries: &mut RetryState) -> Result<u64, ClientError> {
        loop {
            let leader = self.leader(tries).await?;
            let within = tries.attempt_deadline().saturating_duration_since(Instant::now());
            let call = async |mut api: Api| api.status(pb::StatusRequest::default()).await;
            let fault = match ask_node(&leader.link, within, call).await {
                Ok(status) if status.role() == pb::Role::Leader => return Ok(status.commit_index),
                Ok(_) => Fault::new(FaultKind::NotLeader, "").into(),
                Err(fault) => fault,
            };
            tries.note_reason(leader.link.addr(), fault);
            self.directory().suspect(&leader);
            tries.pause_after(leader.link.addr()).await?;
        }
    }

    /// Asks a member for its progress. Returns a fault if it has not applied the entries up to
    /// `goal`.
    async fn lag(&self, member: &Member, goal: u64, left: Duration) -> Option<Fault> {
        if member.client.is_empty() {
            return Some(Fault::new(FaultKind::Unreachable, "its address is unknown"));
        }
        let asked = tokio::time::timeout(left, self.status(&member.client)).await;
        match asked.map(|node| node.status) {
            Ok(Ok(status)) if status.node_id != member.id => {
                let who = format!("n{} responds there, not n{}", status.node_id, member.id);
                Some(Fault::new(FaultKind::Behind, who))
            }
            Ok(Ok(status)) if goal <= status.applied_index => None,
            Ok(Ok(status)) => {
                let at = format!("at index {} of {goal}", status.applied_index);
                Some(Fault::new(FaultKind::Behind, at))
            }
            Ok(Err(fault)) => Some(fault),
            Err(_elapsed) => Some(Fault::new(FaultKind::TimedOut, "")),
        }
    }
}
