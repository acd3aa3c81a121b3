//! Drives a joint consensus membership change to completion, even across leader changes.
//!
//! A change specifies the full target configuration and the one it is based on. The leader reaches
//! the target in several steps, and a new leader may find the change half done. The client
//! therefore rereads the configuration before each request, and retries as long as it finds the
//! base, the target or an expected intermediate step. Otherwise it gives up, because another client
//! has changed the membership.

use std::collections::BTreeSet;
use std::time::Duration;

use raft_api::pb;
use raft_api::pb::Refusal;
use tokio::time::Instant;

use super::plan::{self, PlanError};
use super::{Configuration, Difference, Member, MemberRole, differences, member_to_wire};
use crate::attempt::LeaderRequest;
use crate::link::Link;
use crate::retry::RetryState;
use crate::{Client, ClientError, FailedKind, Fault, Reasons};

/// Time reserved after the last attempt to read the resulting configuration. That takes a leader
/// search and a read, so several round trips.
const FINAL_READ_TIMEOUT: Duration = Duration::from_secs(1);

/// A change from a previously read configuration to a target configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MembershipChange {
    base: Configuration,
    target: Vec<Member>,
    safeguards: Safeguards,
    future_voters: Vec<u64>,
}

/// The leader's safety checks before new voters count towards the quorum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Safeguards {
    /// New voters must have caught up, and a majority of the new voters must be alive.
    #[default]
    Kept,
    /// The leader skips the checks. The cluster may be unable to commit anything afterwards.
    Waived,
}

/// A completed change.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Changed {
    /// The committed configuration, as the leader reported it afterwards.
    pub configuration: Configuration,
    /// How long the change took.
    pub took: Duration,
    /// How many requests the client sent to leaders.
    pub attempts: u32,
}

/// Why the leader rejected a membership change.
///
/// This is the client-side subset of the wire error codes in `Refusal`: the membership errors
/// that the client does not retry. It is unrelated to the `Reason` subcode, which refines other
/// error codes and is exposed as [`FaultCause`](crate::FaultCause).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Refused {
    /// The target is not a valid configuration.
    Senseless,
    /// The target exceeds the maximum cluster size.
    TooMany,
    /// A quorum of the new voters cannot be reached.
    Unreachable,
    /// A new voter does not respond or is too slow. It stays a learner.
    Behind,
    /// A new voter's disk is too small for the data. It stays a learner.
    DiskTooSmall,
}

/// A change that was not made or not completed.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ChangeError {
    /// The leader rejected the change.
    #[error("{message}")]
    Refused {
        /// The reason.
        why: Refused,
        /// The leader's message.
        message: String,
    },
    /// Another client changed the membership: the configuration is neither the base, the target nor
    /// a step between them.
    #[error("another client changed the membership concurrently")]
    Interfered {
        /// The configuration that was found.
        found: Box<Configuration>,
    },
    /// The call timed out. A change in progress may still complete without the client.
    #[error("the change did not finish within {:.1}s{obstacles}", after.as_secs_f64())]
    Unfinished {
        /// How long the client tried.
        after: Duration,
        /// The last configuration that the client read.
        found: Box<Configuration>,
        /// The last response or error from each node.
        obstacles: Reasons,
    },
    /// No leader was found, or the client may not change the membership.
    #[error(transparent)]
    Client(#[from] ClientError),
}

/// How a configuration relates to the change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ChangeProgress {
    /// The members are still those before the change, perhaps with the new members as learners. The
    /// client can request the target.
    Pending,
    /// The leader is completing the change. The client can only wait.
    Joint,
    /// The members and their roles are those of the target.
    Reached,
    /// The configuration is not a step of this change.
    Diverged,
}

impl MembershipChange {
    /// A change to these members with these roles. A member keeps its address if the new address is
    /// empty.
    pub fn new(base: Configuration, target: Vec<Member>) -> Result<Self, PlanError> {
        plan::check(&target)?;
        if base.is_joint {
            return Err(PlanError::UnderWay);
        }
        Ok(Self { base, target, safeguards: Safeguards::Kept, future_voters: Vec::new() })
    }

    /// Sets whether the leader checks the new voters first.
    #[must_use]
    pub fn with_safeguards(self, safeguards: Safeguards) -> Self {
        Self { safeguards, ..self }
    }

    /// Records in the membership that these new learners are to be promoted.
    #[doc(hidden)]
    #[must_use]
    pub fn with_future_voters(self, future_voters: Vec<u64>) -> Self {
        Self { future_voters, ..self }
    }

    /// The effect of the change on each member.
    #[doc(hidden)]
    pub fn differences(&self) -> Vec<Difference> {
        differences(&self.base.members, &self.target)
    }

    /// Whether the change is a no-op.
    pub fn is_nothing(&self) -> bool {
        !self.differences().iter().any(Difference::is_change)
    }

    fn progress(&self, found: &Configuration) -> ChangeProgress {
        let base = Roles::from_members(&self.base.members);
        let target = Roles::from_members(&self.target);
        let current = Roles::from_members(&found.members);
        if found.is_joint {
            // A joint configuration shows a leaving voter as outgoing, even if it becomes a
            // learner.
            let joint = Roles {
                outgoing: base.voters.difference(&target.voters).copied().collect(),
                learners: target.learners.difference(&base.voters).copied().collect(),
                voters: target.voters,
            };
            return if current == joint { ChangeProgress::Joint } else { ChangeProgress::Diverged };
        }
        let new_members = target.all_members().difference(&base.all_members()).copied().collect();
        let staged = Roles { learners: &base.learners | &new_members, ..base.clone() };
        if current == target {
            ChangeProgress::Reached
        } else if current == base || current == staged {
            ChangeProgress::Pending
        } else {
            ChangeProgress::Diverged
        }
    }

    /// The request for the target. The leader rejects it if `found` is no longer its configuration.
    fn request(&self, found: &Configuration) -> pb::SetConfigurationRequest {
        let member = |member: &Member| {
            let before = self.base.member(member.id);
            let has_new_address = before
                .is_none_or(|old| member.with_defaults_from(old).addresses() != old.addresses());
            let mut wire = member_to_wire(member);
            if !has_new_address {
                // Omit unchanged addresses. The leader may have read them from its cluster file,
                // and the log may not contain them.
                wire.peer_addr.clear();
                wire.client_addr.clear();
                wire.http_addr.clear();
            }
            wire
        };
        pb::SetConfigurationRequest {
            members: self.target.iter().map(member).collect(),
            expected: found.members.iter().map(member_to_wire).collect(),
            force: self.safeguards == Safeguards::Waived,
            future_voters: self.future_voters.clone(),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Roles {
    voters: BTreeSet<u64>,
    learners: BTreeSet<u64>,
    outgoing: BTreeSet<u64>,
}

impl Roles {
    fn from_members(members: &[Member]) -> Self {
        let ids_with = |role| {
            members.iter().filter(|member| member.role == role).map(|member| member.id).collect()
        };
        Self {
            voters: ids_with(MemberRole::Voter),
            learners: ids_with(MemberRole::Learner),
            outgoing: ids_with(MemberRole::Outgoing),
        }
    }

    fn all_members(&self) -> BTreeSet<u64> {
        &(&self.voters | &self.learners) | &self.outgoing
    }
}

impl Client {
    /// Changes the membership, and returns once the new configuration is committed. The call is
    /// idempotent: it succeeds if the change has already been made.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future does not roll the change back. It may still complete, or stop with the
    /// new members as learners. To finish it, call this again with the same change.
    pub async fn change_membership(
        &self,
        change: &MembershipChange,
        timeout: Duration,
    ) -> Result<Changed, ChangeError> {
        let retry = RetryState::new(self.options(), timeout);
        let last_attempt_deadline = retry.deadline - FINAL_READ_TIMEOUT.min(timeout / 4);
        let found = change.base.clone();
        let term = found.term;
        let running = RunningChange {
            client: self,
            change,
            retry,
            last_attempt_deadline,
            found,
            term,
            attempts: 0,
        };
        Box::pin(running.run()).await
    }
}

/// A change in progress.
struct RunningChange<'a> {
    client: &'a Client,
    change: &'a MembershipChange,
    retry: RetryState,
    last_attempt_deadline: Instant,
    /// The last configuration that the client read.
    found: Configuration,
    /// The highest term seen. Responses from earlier leaders are stale.
    term: u64,
    attempts: u32,
}

impl RunningChange<'_> {
    async fn run(mut self) -> Result<Changed, ChangeError> {
        loop {
            self.refresh().await?;
            match self.change.progress(&self.found) {
                ChangeProgress::Diverged => return Err(self.interfered()),
                ChangeProgress::Joint => self.back_off().await?,
                // Only the leader's response shows that the target is committed.
                ChangeProgress::Pending | ChangeProgress::Reached => {
                    if self.request_change().await? {
                        break;
                    }
                }
            }
        }
        self.refresh().await?;
        while self.found.is_joint {
            self.back_off().await?;
            self.refresh().await?;
        }
        if self.change.progress(&self.found) != ChangeProgress::Reached {
            return Err(self.interfered());
        }
        let took = self.retry.started_at.elapsed();
        Ok(Changed { configuration: self.found, took, attempts: self.attempts })
    }

    fn interfered(&self) -> ChangeError {
        ChangeError::Interfered { found: Box::new(self.found.clone()) }
    }

    /// Reads the configuration again.
    async fn refresh(&mut self) -> Result<(), ChangeError> {
        loop {
            let read = self.client.read_configuration(&mut self.retry).await;
            let found = read.map_err(|error| self.convert_error(error))?;
            if self.term <= found.term {
                self.term = found.term;
                self.found = found;
                return Ok(());
            }
            self.back_off().await?; // This leader does not know that it was deposed.
        }
    }

    /// Requests the target. Returns whether the cluster has reached it.
    async fn request_change(&mut self) -> Result<bool, ChangeError> {
        let leader = self.client.leader(&mut self.retry).await;
        let leader = leader.map_err(|error| self.convert_error(error))?;
        if self.last_attempt_deadline <= Instant::now() {
            return Err(self.unfinished());
        }
        self.attempts += 1;
        let request = self.change.request(&self.found);
        let leader_request = LeaderRequest::SetConfiguration(&request);
        let attempt = self.client.attempt(
            leader_request,
            &leader,
            Instant::now(),
            self.last_attempt_deadline,
        );
        let error = match attempt.await {
            Ok(reply) => {
                self.term = self.term.max(reply.receipt.term);
                return Ok(true);
            }
            Err(error) => error,
        };
        self.record_fault(&leader.link, &error.fault);
        let rejected = |why| {
            let message = error.fault.detail.clone();
            Err(ChangeError::Refused { why, message })
        };
        match error.refusal {
            Refusal::MembershipSenseless => return rejected(Refused::Senseless),
            Refusal::MembershipTooMany => return rejected(Refused::TooMany),
            Refusal::MembershipUnreachable => return rejected(Refused::Unreachable),
            Refusal::MembershipBehind => return rejected(Refused::Behind),
            Refusal::MembershipDiskTooSmall => return rejected(Refused::DiskTooSmall),
            Refusal::MembershipTooEarly
            | Refusal::MembershipInProgress
            | Refusal::MembershipChanged => self.back_off().await?,
            _ => {
                if let Some(error) = self.retry.final_error(error.fault.kind) {
                    return Err(error.into());
                }
                if self.client.on_leader_error(&leader, error, &mut self.retry) {
                    self.back_off().await?;
                }
            }
        }
        Ok(false)
    }

    fn record_fault(&mut self, link: &Link, fault: &Fault) {
        self.client.tally().fault(fault.kind);
        self.retry.reasons.add(link.addr(), fault.clone());
    }

    async fn back_off(&mut self) -> Result<(), ChangeError> {
        let result = self.retry.back_off(FailedKind::Unserved).await;
        result.map_err(|error| self.convert_error(error))
    }

    /// Converts the retry loop's final error. Once a request has been sent, the change may still
    /// complete, so a timeout is reported as unfinished rather than failed.
    fn convert_error(&mut self, error: ClientError) -> ChangeError {
        match error {
            ClientError::Failed(failed) if self.attempts > 0 && !failed.kind.is_refusal() => {
                self.retry.reasons = failed.reasons;
                self.unfinished()
            }
            error => ChangeError::Client(error),
        }
    }

    fn unfinished(&mut self) -> ChangeError {
        ChangeError::Unfinished {
            after: self.retry.started_at.elapsed(),
            found: Box::new(self.found.clone()),
            obstacles: std::mem::take(&mut self.retry.reasons),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::samples::{configuration, member, members};
    use super::*;

    /// From voters 1, 2, 3 and the learner 4 to voters 1, 4, 5, learners 3, 6.
    fn change() -> MembershipChange {
        let base = configuration(members(&[1, 2, 3], &[4], &[]), false);
        MembershipChange::new(base, members(&[1, 4, 5], &[3, 6], &[])).unwrap()
    }

    #[test]
    fn change_progress_of_each_configuration() {
        let table = [
            (members(&[1, 2, 3], &[4], &[]), false, ChangeProgress::Pending),
            (members(&[1, 2, 3], &[4, 5, 6], &[]), false, ChangeProgress::Pending),
            (members(&[1, 4, 5], &[6], &[2, 3]), true, ChangeProgress::Joint),
            (members(&[1, 4, 5], &[3, 6], &[]), false, ChangeProgress::Reached),
            // Changes by another client: different learners, voters or outgoing voters.
            (members(&[1, 2, 3], &[4, 5], &[]), false, ChangeProgress::Diverged),
            (members(&[1, 2, 3], &[4, 5, 6, 7], &[]), false, ChangeProgress::Diverged),
            (members(&[1, 2, 3, 4], &[], &[]), false, ChangeProgress::Diverged),
            (members(&[1, 4, 5], &[6], &[2]), true, ChangeProgress::Diverged),
            (members(&[1, 4, 5], &[3, 6], &[]), true, ChangeProgress::Diverged),
            (members(&[1, 2, 3], &[4], &[]), true, ChangeProgress::Diverged),
        ];
        for (members, is_joint, expected) in table {
            let found = configuration(members, is_joint);
            assert_eq!(change().progress(&found), expected, "{found:?}");
        }
    }

    /// If a change only adds voters, no member of the joint configuration is outgoing.
    #[test]
    fn a_growing_cluster_knows_its_joint_configuration() {
        let base = configuration(members(&[1], &[], &[]), false);
        let change = MembershipChange::new(base, members(&[1, 2, 3], &[], &[])).unwrap();
        let joint = configuration(members(&[1, 2, 3], &[], &[]), true);
        assert_eq!(change.progress(&joint), ChangeProgress::Joint);
    }

    /// The request lists all members, expects the observed configuration, and omits unchanged
    /// addresses.
    #[test]
    fn change_request_names_the_new_members() {
        let mut change = change();
        change.target[2].http = "127.0.0.1:9000".to_owned();
        change.target[0].peer.clear();
        let found = configuration(members(&[1, 2, 3], &[4, 5, 6], &[]), false);
        let request = change.request(&found);
        let ids = |members: &[pb::Member]| members.iter().map(|m| m.id).collect::<Vec<_>>();
        assert_eq!(ids(&request.members), [1, 3, 4, 5, 6]);
        assert_eq!(ids(&request.expected), [1, 2, 3, 4, 5, 6]);
        let reported = request.members.iter().filter(|member| !member.peer_addr.is_empty());
        assert_eq!(reported.map(|member| member.id).collect::<Vec<_>>(), [4, 5, 6]);
        assert_eq!(request.members[2].http_addr, "127.0.0.1:9000");
        assert!(!request.force);
        let forced = change.with_safeguards(Safeguards::Waived);
        assert!(forced.request(&found).force);
    }

    #[test]
    fn change_begins_and_ends_with_a_settled_configuration() {
        let target = || members(&[1, 2], &[], &[]);
        let joint = configuration(members(&[1, 2], &[], &[3]), true);
        assert_eq!(MembershipChange::new(joint, target()), Err(PlanError::UnderWay));
        let base = configuration(target(), false);
        let outgoing = vec![member(1, MemberRole::Voter), member(2, MemberRole::Outgoing)];
        assert_eq!(MembershipChange::new(base.clone(), outgoing), Err(PlanError::UnderWay));
        assert!(MembershipChange::new(base, target()).unwrap().is_nothing());
    }
}
