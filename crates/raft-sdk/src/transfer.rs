//! Leadership transfer (dissertation §3.10).

use std::time::Duration;

use raft_api::pb::Refusal;
use tokio::time::Instant;

use crate::attempt::LeaderRequest;
use crate::discover::Leader;
use crate::retry::RetryState;
use crate::{Client, ClientError, FailedKind, FaultKind, LeaderInfo};

/// The maximum number of transfers to request if the cluster keeps electing a different node.
const ROUNDS_MAX: u32 = 3;

/// After this time, a transfer that a leader began has either succeeded or failed.
const TRANSFER_TIME_MAX: Duration = Duration::from_secs(2);

/// The result of a request to transfer leadership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transferred {
    /// The leader at the time of the request.
    pub from: LeaderInfo,
    /// The current leader. Equals `from` if the target was already the leader.
    pub to: LeaderInfo,
    /// The time until the client learned of the new leader.
    pub took: Duration,
}

impl Transferred {
    /// Whether the target was already the leader.
    pub fn led_already(&self) -> bool {
        self.from == self.to
    }
}

/// Why leadership was not transferred.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
pub enum TransferError {
    /// The leader rejected the request and remains leader.
    #[error("{message}")]
    Refused {
        /// The leader.
        by: LeaderInfo,
        /// The leader's message.
        message: String,
    },
    /// The leader transferred leadership, but then the cluster elected a different node.
    #[error("n{} is the leader instead", leader.node)]
    Elsewhere {
        /// The current leader.
        leader: LeaderInfo,
    },
    /// No leader was found, or the outcome was still unknown at the deadline.
    #[error(transparent)]
    Client(#[from] ClientError),
}

impl Client {
    /// Transfers leadership to this node, or to a node that the leader selects. Returns when the
    /// client knows the new leader.
    pub async fn transfer_leadership(
        &self,
        to: Option<u64>,
        within: Duration,
    ) -> Result<Transferred, TransferError> {
        let running = RunningTransfer {
            client: self,
            to,
            tries: RetryState::new(self.options(), within),
            from: None,
            in_doubt_since: None,
            rounds: 0,
        };
        Box::pin(running.run()).await
    }
}

/// A transfer in progress.
struct RunningTransfer<'a> {
    client: &'a Client,
    to: Option<u64>,
    tries: RetryState,
    /// The first leader that the client found.
    from: Option<LeaderInfo>,
    /// When the client last sent a request that may have started a transfer, although no response
    /// arrived.
    in_doubt_since: Option<Instant>,
    /// Transfers that elected a different node.
    rounds: u32,
}

impl RunningTransfer<'_> {
    async fn run(mut self) -> Result<Transferred, TransferError> {
        loop {
            let leader = self.client.leader(&mut self.tries).await?;
            let current = leader.info();
            let from = self.from.get_or_insert_with(|| current.clone()).clone();
            if self.is_wanted(&current, &from) {
                if !self.leads(&leader).await? {
                    continue;
                }
                let to = if current.node == from.node { from.clone() } else { current };
                return Ok(self.done(from, to));
            }
            if !self.ask(&leader).await? {
                continue;
            }
            let successor = self.successor(&leader).await?;
            let has_succeeded = match self.to {
                Some(to) => to == successor.node,
                None => successor.node != current.node,
            };
            if has_succeeded {
                return Ok(self.done(from, successor));
            }
            self.rounds += 1;
            if self.rounds == ROUNDS_MAX {
                return Err(TransferError::Elsewhere { leader: successor });
            }
        }
    }

    /// Whether the goal is reached: the target is the leader or, without a target, the leader
    /// changed after an unanswered request.
    fn is_wanted(&self, current: &LeaderInfo, from: &LeaderInfo) -> bool {
        match self.to {
            Some(to) => to == current.node,
            None => self.in_doubt_since.is_some() && current.node != from.node,
        }
    }

    fn done(&self, from: LeaderInfo, to: LeaderInfo) -> Transferred {
        Transferred { from, to, took: self.tries.started.elapsed() }
    }

    /// Asks this leader for the transfer. Returns whether the leader has transferred leadership.
    async fn ask(&mut self, leader: &Leader) -> Result<bool, TransferError> {
        self.tries.attempts += 1;
        let ask = LeaderRequest::TransferLeadership(self.to.unwrap_or(0));
        // The attempt may use all the remaining time. A transfer takes several fsyncs, during which
        // the leader would reject a second request.
        let attempt = self.client.attempt(ask, leader, Instant::now(), self.tries.deadline);
        let Err(error) = attempt.await else {
            return Ok(true);
        };
        let kind = error.fault.kind;
        self.client.tally().fault(kind);
        self.tries.timeouts += u32::from(kind == FaultKind::TimedOut);
        self.tries.reasons.add(leader.link.addr(), error.fault.clone());
        if kind.may_have_happened() {
            self.in_doubt_since = Some(Instant::now());
        }
        if error.refusal == Refusal::Transfer {
            // The transfer in progress may stem from this client's earlier request.
            if self.in_doubt_since.is_none_or(|since| since.elapsed() > TRANSFER_TIME_MAX) {
                let message = error.fault.detail.clone();
                return Err(TransferError::Refused { by: leader.info(), message });
            }
            self.tries.pause(FailedKind::Unserved).await?;
            return Ok(false);
        }
        if let Some(error) = self.tries.final_error(kind) {
            return Err(error.into());
        }
        if self.client.on_leader_error(leader, error, &mut self.tries) {
            self.tries.pause_after(leader.link.addr()).await?;
        }
        Ok(false)
    }

    /// Confirms that the node is the leader, and forgets it otherwise.
    async fn leads(&mut self, leader: &Leader) -> Result<bool, ClientError> {
        let within = self.tries.attempt_deadline().saturating_duration_since(Instant::now());
        match self.client.directory().members_from(leader, within).await {
            Ok(response) if response.leader_id == response.node_id => return Ok(true),
            Ok(_) => (),
            Err(fault) => self.tries.note_reason(leader.link.addr(), fault),
        }
        self.client.directory().suspect(leader);
        self.tries.pause_after(leader.link.addr()).await?;
        Ok(false)
    }

    /// Waits for the leader that follows `before`, which has transferred leadership.
    async fn successor(&mut self, before: &Leader) -> Result<LeaderInfo, ClientError> {
        loop {
            self.client.directory().suspect(before);
            let leader = self.client.leader(&mut self.tries).await?;
            if before.term < leader.term && self.leads(&leader).await? {
                return Ok(leader.info());
            }
            if leader.term <= before.term {
                self.client.directory().suspect(&leader);
                self.tries.pause(FailedKind::NoLeader).await?;
            }
        }
    }
}
