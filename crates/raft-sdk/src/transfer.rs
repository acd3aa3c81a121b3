//! Leadership transfer (dissertation §3.10).

use std::time::Duration;

use raft_api::pb::{MemberRole, Refusal};
use tokio::time::{Instant, sleep};

use crate::attempt::LeaderRequest;
use crate::discover::Leader;
use crate::retry::RetryState;
use crate::trace::Step;
use crate::{Client, ClientError, FailedKind, FaultKind, LeaderInfo};

/// The maximum number of transfers to request if the cluster keeps electing a different node.
const ROUNDS_MAX: u32 = 3;

/// A rejected transfer is not retried this close to the deadline, because a timeout would replace
/// the leader's reason with an unknown outcome.
const DEADLINE_MARGIN: Duration = Duration::from_millis(250);

/// The result of a request to transfer leadership.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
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
#[non_exhaustive]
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
    ///
    /// While the target is lagging, unresponsive or slow, or another transfer is in progress, the
    /// call retries until shortly before the timeout, and then returns the leader's last reason. It
    /// fails immediately if the target is not a voter, or if there is no other voter.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the transfer may still complete. With a target, it is safe to call
    /// this again. Without one, a new call may transfer leadership a second time.
    pub async fn transfer_leadership(
        &self,
        to: Option<u64>,
        timeout: Duration,
    ) -> Result<Transferred, TransferError> {
        let running = RunningTransfer {
            client: self,
            to,
            retry: RetryState::new(self.options(), timeout),
            from: None,
            is_requested: false,
            rounds: 0,
        };
        Box::pin(running.run()).await
    }
}

/// A transfer in progress.
struct RunningTransfer<'a> {
    client: &'a Client,
    to: Option<u64>,
    retry: RetryState,
    /// The first leader that the client found.
    from: Option<LeaderInfo>,
    /// Whether a leader has received a request, or may have.
    is_requested: bool,
    /// Transfers that elected a different node.
    rounds: u32,
}

impl RunningTransfer<'_> {
    async fn run(mut self) -> Result<Transferred, TransferError> {
        loop {
            let leader = self.client.leader(&mut self.retry).await?;
            let current = leader.info();
            let from = self.from.get_or_insert_with(|| current.clone()).clone();
            if self.is_complete(&current, &from) {
                if !self.confirm_leader(&leader).await? {
                    continue;
                }
                let to = if current.node == from.node { from.clone() } else { current };
                return Ok(self.outcome(from, to));
            }
            if !self.request_transfer(&leader).await? {
                continue;
            }
            let successor = self.successor(&leader).await?;
            let has_succeeded = match self.to {
                Some(to) => to == successor.node,
                None => successor.node != current.node,
            };
            if has_succeeded {
                return Ok(self.outcome(from, successor));
            }
            self.rounds += 1;
            if self.rounds == ROUNDS_MAX {
                return Err(TransferError::Elsewhere { leader: successor });
            }
        }
    }

    /// Whether the goal is reached: the target is the leader or, without a target, the leader
    /// changed after an unanswered or rejected request.
    fn is_complete(&self, current: &LeaderInfo, from: &LeaderInfo) -> bool {
        match self.to {
            Some(to) => to == current.node,
            None => self.is_requested && current.node != from.node,
        }
    }

    fn outcome(&self, from: LeaderInfo, to: LeaderInfo) -> Transferred {
        Transferred { from, to, took: self.retry.started_at.elapsed() }
    }

    /// Asks this leader for the transfer. Returns whether the leader has transferred leadership.
    async fn request_transfer(&mut self, leader: &Leader) -> Result<bool, TransferError> {
        self.retry.attempts += 1;
        let request = LeaderRequest::TransferLeadership(self.to.unwrap_or(0));
        let sent_at = Instant::now();
        // The attempt may use all the remaining time. A transfer takes several fsyncs, during which
        // the leader would reject a second request.
        let attempt = self.client.attempt(request, leader, sent_at, self.retry.deadline);
        let Err(error) = attempt.await else {
            return Ok(true);
        };
        let kind = error.fault.kind;
        self.client.tally().fault(kind);
        self.retry.timeouts += u32::from(kind == FaultKind::TimedOut);
        self.retry.reasons.add(leader.link.addr(), error.fault.clone());
        self.is_requested |= kind.may_have_happened();
        if error.refusal == Refusal::Transfer {
            self.is_requested = true;
            if self.wait_to_retry(leader, sent_at.elapsed()).await {
                return Ok(false);
            }
            let message = error.fault.detail.clone();
            return Err(TransferError::Refused { by: leader.info(), message });
        }
        if let Some(error) = self.retry.final_error(kind) {
            return Err(error.into());
        }
        if self.client.on_leader_error(leader, error, &mut self.retry) {
            self.retry.back_off_after(leader.link.addr()).await?;
        }
        Ok(false)
    }

    /// Backs off after a rejected attempt. Returns `false` if the rejection is final.
    async fn wait_to_retry(&mut self, leader: &Leader, attempt_time: Duration) -> bool {
        if self.is_impossible(leader).await {
            return false;
        }
        // A transfer blocks writes until it is aborted, so give them as much time in between.
        let blocked_time = attempt_time.min(self.retry.attempt_timeout);
        let delay = self.retry.backoff.next_delay().max(blocked_time);
        if self.retry.remaining() < delay + blocked_time + DEADLINE_MARGIN {
            return false;
        }
        self.retry.notify(&Step::Pause(delay));
        sleep(delay).await;
        true
    }

    /// Whether the membership is known to rule out the transfer. The leader uses the same code for
    /// permanent and transient rejections.
    async fn is_impossible(&self, leader: &Leader) -> bool {
        let timeout = self.retry.attempt_deadline().saturating_duration_since(Instant::now());
        let Ok(response) = self.client.directory().fetch_members(leader, timeout).await else {
            return false;
        };
        let mut voters =
            response.members.iter().filter(|member| member.role() == MemberRole::Voter);
        match self.to {
            Some(to) => voters.all(|voter| voter.id != to),
            None => voters.all(|voter| voter.id == response.node_id),
        }
    }

    /// Confirms that the node is the leader, and forgets it otherwise.
    async fn confirm_leader(&mut self, leader: &Leader) -> Result<bool, ClientError> {
        let timeout = self.retry.attempt_deadline().saturating_duration_since(Instant::now());
        match self.client.directory().fetch_members(leader, timeout).await {
            Ok(response) if response.leader_id == response.node_id => return Ok(true),
            Ok(_) => (),
            Err(fault) => self.retry.record_reason(leader.link.addr(), fault),
        }
        self.client.directory().suspect(leader);
        self.retry.back_off_after(leader.link.addr()).await?;
        Ok(false)
    }

    /// Waits for a leader with a higher term after `old_leader` has transferred leadership.
    async fn successor(&mut self, old_leader: &Leader) -> Result<LeaderInfo, ClientError> {
        loop {
            self.client.directory().suspect(old_leader);
            let leader = self.client.leader(&mut self.retry).await?;
            if old_leader.term < leader.term && self.confirm_leader(&leader).await? {
                return Ok(leader.info());
            }
            if leader.term <= old_leader.term {
                self.client.directory().suspect(&leader);
                self.retry.back_off(FailedKind::NoLeader).await?;
            }
        }
    }
}
