//! Checks that removed nodes do not become disruptive servers: they must learn of their removal,
//! and stop campaigning.

use std::time::Duration;

use raft_api::pb::{GetConfigurationRequest, StatusResponse};
use tokio::time::Instant;

use crate::NodeId;
use crate::events::{Event, micros};
use crate::exit::{Failure, ProgramExit};
use crate::supervisor::Supervisor;

/// The nodes that were removed from the cluster, but are still running.
#[derive(Debug, Default)]
pub(super) struct RemovedNodes(Vec<RemovedNode>);

/// A removed node that is still running.
#[derive(Clone, Debug)]
struct RemovedNode {
    node: NodeId,
    since: Instant,
    /// `None` until the node has learnt of its removal.
    quiet_period: Option<QuietPeriod>,
}

/// The period in which a node has been aware of its removal, and has not campaigned.
#[derive(Clone, Copy, Debug)]
struct QuietPeriod {
    since: Instant,
    /// The node's election count at the start of the period.
    elections: u64,
}

impl QuietPeriod {
    fn start(status: &StatusResponse) -> Self {
        Self { since: Instant::now(), elections: elections_started(status) }
    }

    /// Whether the node has to learn of its removal again. This is not a bug: it forgets the
    /// removal on restart, or when a delayed message from a leader treats it as a member. It then
    /// requests votes, and the members notify it again.
    fn is_refuted_by(self, status: &StatusResponse) -> bool {
        self.elections != elections_started(status)
    }
}

/// How long a removed node may take to learn of its removal, including restarts.
const REMOVAL_NOTICE_TIMEOUT: Duration = Duration::from_secs(15);
/// After this time, the configuration in the node's own log is checked, too.
const LOG_CHECK_DELAY: Duration = Duration::from_secs(3);
/// How long the node is watched after it has learnt of its removal: several election timeouts.
const QUIET_PERIOD: Duration = Duration::from_secs(2);

impl RemovedNodes {
    pub(super) fn watch(&mut self, nodes: &[NodeId]) {
        let since = Instant::now();
        let new = nodes.iter().map(|&node| RemovedNode { node, since, quiet_period: None });
        self.0.extend(new);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Checks the removed nodes. A node that has learnt of its removal and has not campaigned for a
    /// while is stopped permanently.
    pub(super) async fn check(&mut self, supervisor: &mut Supervisor) -> Result<(), Failure> {
        if self.0.is_empty() {
            return Ok(());
        }
        let view = supervisor.poll_removed_nodes().await;
        let mut index = 0;
        while index < self.0.len() {
            let removed = self.0[index].clone();
            let id = removed.node;
            if !supervisor.cluster().process(id).is_running() && !supervisor.will_restart(id) {
                // The node is permanently down, so it cannot learn of its removal.
                supervisor.retire(id).await?;
                self.0.remove(index);
                continue;
            }
            let status = view.status(removed.node).and_then(|status| status.details.as_ref());
            match (removed.quiet_period, status) {
                (None, Some(status)) if removed.is_aware(supervisor, status).await => {
                    let after_us = micros(removed.since.elapsed());
                    let node = removed.node.0;
                    supervisor.journal().record(&Event::Told { node, after_us });
                    self.0[index].quiet_period = Some(QuietPeriod::start(status));
                }
                (None, _) if removed.since.elapsed() > REMOVAL_NOTICE_TIMEOUT => {
                    let message = format!(
                        "{} did not learn of its removal within {REMOVAL_NOTICE_TIMEOUT:?}",
                        removed.node
                    );
                    return Err(Failure::new(ProgramExit::NotRecovered, message));
                }
                (Some(quiet_period), Some(status)) if quiet_period.is_refuted_by(status) => {
                    if removed.since.elapsed() > REMOVAL_NOTICE_TIMEOUT {
                        let message = format!(
                            "{id} is still starting elections {REMOVAL_NOTICE_TIMEOUT:?} after \
                             its removal"
                        );
                        return Err(Failure::new(ProgramExit::NotRecovered, message));
                    }
                    self.0[index].quiet_period = Some(QuietPeriod::start(status));
                }
                (Some(quiet_period), Some(_)) if quiet_period.since.elapsed() > QUIET_PERIOD => {
                    supervisor.retire(removed.node).await?;
                    self.0.remove(index);
                    continue;
                }
                (Some(quiet_period), None)
                    if quiet_period.since.elapsed() > REMOVAL_NOTICE_TIMEOUT =>
                {
                    let message = format!("{} stopped responding after its removal", removed.node);
                    return Err(Failure::new(ProgramExit::Inconclusive, message));
                }
                _ => (),
            }
            index += 1;
        }
        Ok(())
    }
}

impl RemovedNode {
    /// Whether the node is aware of its removal. If it was killed during the removal, its log
    /// may contain the new configuration. Such a node sends no messages, so no member ever notifies
    /// it. After a while, this falls back to the node's own configuration.
    async fn is_aware(&self, supervisor: &Supervisor, status: &StatusResponse) -> bool {
        if status.removed
            || !(LOG_CHECK_DELAY..REMOVAL_NOTICE_TIMEOUT).contains(&self.since.elapsed())
        {
            return status.removed;
        }
        let Ok(mut api) = supervisor.client_for(self.node) else { return false };
        let request = api.get_configuration(GetConfigurationRequest {});
        let Ok(Ok(response)) = tokio::time::timeout(Duration::from_secs(1), request).await else {
            return false;
        };
        let members = response.into_inner().members;
        !members.is_empty() && members.iter().all(|member| member.id != self.node.0)
    }
}

fn elections_started(status: &StatusResponse) -> u64 {
    status.campaigns_timeout + status.campaigns_leader_lost + status.campaigns_transfer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_election_or_a_restart_resets_the_quiet_period() {
        let status = |campaigns_timeout| StatusResponse { campaigns_timeout, ..Default::default() };
        let quiet_period = QuietPeriod::start(&status(3));
        assert_eq!(
            [3, 4, 0].map(|count| quiet_period.is_refuted_by(&status(count))),
            [false, true, true]
        );
    }
}
