//! `health --can-stop`: waits until a node can stop without losing quorum, for rolling restarts.
//!
//! The command polls until the other voters form a healthy quorum. It may be running for several
//! nodes concurrently, so each invocation sets a *stop notice* on its node: an expiring flag that
//! announces the stop. Other invocations treat a voter with this flag as already stopped.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use futures_util::future::join_all;
use raft_console::exit::ProgramExit;
use raft_sdk::internal::health::names;
use raft_sdk::{Client, Fault, FaultKind, Member};
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use super::super::cluster_view::{ClusterView, POLL_TIMEOUT, WaitReporter};
use super::super::format::{Format, line};
use super::super::target::ClusterTarget;
use super::super::{CommandOutput, Failure, print_message};

/// Default for `--timeout`.
const DEFAULT_TIMEOUT: Duration = Duration::from_mins(1);

/// The longest that an election or a transient network failure should take.
const LEADERLESS_TIMEOUT: Duration = Duration::from_secs(5);

/// How long the whole cluster must appear to be shutting down ([`StopAdvice::Shutdown`]) before
/// `--allow-shutdown` lets the node stop. This exceeds the common DNS cache TTL of 30 s.
const SHUTDOWN_DELAY: Duration = Duration::from_secs(40);

/// The [`SHUTDOWN_DELAY`] timer is reset if no poll has indicated a shutdown for this long. Shorter
/// gaps are tolerated, because a voter on a busy machine can miss a poll.
const SHUTDOWN_GAP_TIMEOUT: Duration = Duration::from_secs(15);

/// The poll interval, with jitter so that two commands do not keep colliding.
const POLL_INTERVAL_MS: Range<u64> = 100..400;

/// Whether a node can stop, with the reason.
#[derive(Debug, PartialEq, Eq)]
enum StopAdvice {
    /// The node can stop immediately, because waiting would not help the cluster.
    Now(String),
    /// No member has this ID, so the user may have mistyped it.
    NoMember,
    /// The other voters form a healthy quorum.
    Safe,
    /// The node responds, but no node reports a leader. An election may be in progress.
    NoLeader,
    /// The cluster needs the node, but no other voter will keep running: each is down, or has
    /// announced its stop.
    Shutdown(&'static str),
    Wait(String),
}

/// The node to stop.
pub(crate) struct StopRequest {
    pub(super) id: u64,
    /// Whether the ID comes from the node's environment.
    pub(super) is_local: bool,
    pub(crate) allows_shutdown: bool,
}

impl StopRequest {
    /// `connect` reads the cluster file and the certificate, and is retried on error.
    pub(crate) async fn run(
        self,
        format: Format,
        limit: Option<Duration>,
        connect: impl Fn() -> Result<ClusterTarget, Failure>,
    ) -> Result<CommandOutput, Failure> {
        let id = self.id;
        let mut wait_reason = "the nodes did not respond in time".to_owned();
        let waiting = Box::pin(self.wait(format, connect, &mut wait_reason));
        let Ok(reason) = timeout(limit.unwrap_or(DEFAULT_TIMEOUT), waiting).await else {
            let message = format!("n{id} cannot stop safely: {wait_reason}");
            return Err(Failure::new(
                ProgramExit::TimedOut,
                message,
                Some("`raft-client status` shows the nodes"),
            ));
        };
        let reason = reason?;
        Ok(CommandOutput::from_data(match format {
            Format::Json => {
                line(&json!({ "schema": "raft-can-stop/1", "node": id, "reason": reason }))
            }
            Format::Text | Format::Table | Format::Raw => {
                format!("n{id} can stop: {reason}\n").into_bytes()
            }
        }))
    }

    /// Returns why the node can stop. Until then, `wait_reason` holds the reason why it cannot.
    async fn wait(
        &self,
        format: Format,
        connect: impl Fn() -> Result<ClusterTarget, Failure>,
        wait_reason: &mut String,
    ) -> Result<String, Failure> {
        let mut reporter = WaitReporter::default();
        let mut target = connect();
        // From the first to the latest poll that showed signs of a shutdown.
        let mut shutdown: Option<Range<Instant>> = None;
        loop {
            let advice = match &target {
                Ok(target) => self.poll(format, target).await,
                Err(failure) => StopAdvice::Wait(failure.base.error.clone()),
            };
            let now = Instant::now();
            let is_leaderless = advice == StopAdvice::NoLeader;
            shutdown.take_if(|seen| SHUTDOWN_GAP_TIMEOUT < now - seen.end);
            let reason = match advice {
                StopAdvice::Now(reason) => return Ok(reason),
                StopAdvice::NoMember => return self.on_non_member(&target?),
                StopAdvice::Safe => {
                    return Ok("the other voters form a healthy quorum".to_owned());
                }
                StopAdvice::NoLeader => "no node reports a leader".to_owned(),
                StopAdvice::Shutdown(reason) => {
                    let seen = shutdown.get_or_insert(now..now);
                    seen.end = now;
                    let reason = reason.to_owned();
                    if self.allows_shutdown && SHUTDOWN_DELAY <= now - seen.start {
                        return Ok(reason);
                    }
                    reason
                }
                StopAdvice::Wait(reason) => reason,
            };

            let elapsed = reporter.report(format, &reason);
            if is_leaderless && LEADERLESS_TIMEOUT <= elapsed {
                return Ok(reason);
            }
            *wait_reason = reason;
            sleep(Duration::from_millis(rand::random_range(POLL_INTERVAL_MS))).await;
            match &mut target {
                Ok(target) => target.reload_spec(),
                Err(_) => target = connect(),
            }
        }
    }

    /// Handles an ID that is not a member. It must come from `RAFT_ID` or appear in the cluster
    /// file. Otherwise it may be a typo, and success would lead the caller to stop a voter.
    fn on_non_member(&self, target: &ClusterTarget) -> Result<String, Failure> {
        let mut listed = target.spec.iter().flat_map(|spec| &spec.nodes);
        if self.is_local || listed.any(|node| node.id.0 == self.id) {
            return Ok("it is not a member".to_owned());
        }
        let message = format!("n{} is neither a member nor in the cluster file", self.id);
        Err(Failure::usage(message, Some("`raft-client status` shows the IDs")))
    }

    /// If the node can stop safely, sets its stop notice, and then checks for other voters'
    /// notices. If two commands race, at least one sees the other.
    async fn poll(&self, format: Format, target: &ClusterTarget) -> StopAdvice {
        // A new client resolves host names again.
        let mut client = target.client(POLL_TIMEOUT);
        let listed = target.spec.as_ref().map_or(0, |spec| spec.voters().len());
        let id = self.id;
        let mut view = ClusterView::fetch(&client).await;
        let direct_advice = advice(&view, id, listed, &BTreeSet::new());
        let is_safe = match direct_advice {
            StopAdvice::Safe => true,
            // Leave a notice anyway, so that commands for other nodes can detect a shutdown.
            StopAdvice::Wait(_) if self.allows_shutdown => false,
            advice => return advice,
        };

        let mut faults = view.nodes.values().filter_map(|response| response.as_ref().err());
        // When a whole installation is deleted, the host names stop resolving before the nodes
        // stop.
        if !is_safe && faults.any(|fault| fault.kind == FaultKind::Unreachable) {
            client = target.client(POLL_TIMEOUT);
            client.use_detours();
            view = ClusterView::fetch(&client).await;
        }

        let voters = view.leader.iter().flat_map(|leader| leader.voters());
        let (this_node, mut others): (Vec<&Member>, Vec<&Member>) =
            voters.partition(|voter| voter.id == id);
        others.retain(|voter| view.is_healthy(voter));
        let this_node = this_node.first().filter(|this_node| view.response_from(this_node).is_ok());
        if let Some(this_node) = this_node
            && is_safe
            && let Some(reason) = restart_blocker(&client, this_node).await
        {
            return StopAdvice::Wait(reason);
        }
        if let Some(this_node) = this_node
            && let Err(fault) = client.set_stop_notice(&this_node.client, true).await
            && is_safe
        {
            if fault.kind != FaultKind::Rejected {
                return StopAdvice::Wait(format!("n{id} is not responding ({fault})"));
            }
            let warning =
                format!("warning: other commands cannot see that n{id} will stop: {fault}");
            print_message(format, "warning", &warning);
        }

        let notices =
            join_all(others.iter().map(|other| client.has_stop_notice(&other.client))).await;
        let is_stopping = |notice: Result<bool, Fault>| {
            notice.unwrap_or_else(|fault| fault.kind != FaultKind::Rejected)
        };
        let stopping = others
            .iter()
            .zip(notices)
            .filter_map(|(voter, notice)| is_stopping(notice).then_some(voter.id));
        let advice = advice(&view, id, listed, &stopping.collect());
        if let Some(this_node) = this_node
            && is_safe
            && advice != StopAdvice::Safe
        {
            // If this fails, the notice eventually expires.
            drop(client.set_stop_notice(&this_node.client, false).await);
        }
        // Clients connect by host name, so a quorum that is only reachable at the fallback IP
        // addresses (`use_detours`) does not make the stop safe.
        if advice == StopAdvice::Safe { direct_advice } else { advice }
    }
}

/// Why a responding node may be unable to start again.
async fn restart_blocker(client: &Client, node: &Member) -> Option<String> {
    let id = node.id;
    match client.diagnostics(&node.client).await {
        Ok(report) => report.is_repairing.then(|| format!("n{id} is replacing a corrupt file")),
        Err(fault) => Some(format!("n{id} is not responding ({fault})")),
    }
}

/// `listed` is the number of voters in the cluster file, and `stopping` holds the other voters that
/// are about to stop.
fn advice(view: &ClusterView, id: u64, listed: usize, stopping: &BTreeSet<u64>) -> StopAdvice {
    let rejection = view.nodes.iter().find_map(|(addr, response)| {
        let fault = response.as_ref().err()?;
        matches!(fault.kind, FaultKind::Rejected | FaultKind::OtherService)
            .then(|| StopAdvice::Wait(format!("{addr} does not serve this client ({fault})")))
    });
    let Some(leader) = &view.leader else {
        return rejection.unwrap_or(if view.has_followers() {
            StopAdvice::Wait("the leader is not responding".to_owned())
        } else if view.responses().any(|node| node.status.node_id == id) {
            StopAdvice::NoLeader
        } else {
            // The node may form a quorum with nodes that this command cannot reach.
            StopAdvice::Wait(format!("neither n{id} nor a leader is responding"))
        });
    };

    let voters = leader.voters();
    if leader.configuration.is_joint {
        return StopAdvice::Wait("a membership change is in progress".to_owned());
    }
    if leader.configuration.member(id).is_none() {
        return StopAdvice::NoMember;
    }
    if voters.iter().all(|voter| voter.id != id) {
        return StopAdvice::Now("it is not a voter".to_owned());
    }

    let others = voters.iter().filter(|voter| voter.id != id);
    let (remaining, missing): (Vec<&Member>, Vec<&Member>) =
        others.partition(|voter| view.is_healthy(voter) && !stopping.contains(&voter.id));
    let missing: Vec<u64> = missing.iter().map(|voter| voter.id).collect();
    let missing_after_stop = missing.len() + 1;
    if 2 * missing_after_stop < voters.len() {
        let can_lead = |voter: &&Member| {
            let connected = remaining.iter().filter(|other| view.are_connected(voter, other));
            voters.len() < 2 * connected.count()
        };
        if remaining.iter().any(can_lead) {
            return StopAdvice::Safe;
        }
        return StopAdvice::Wait("the other voters cannot connect to each other".to_owned());
    }
    // Without a file, any learner may be about to vote.
    let expected = if listed == 0 { leader.configuration.members.len() } else { listed };
    if expected.max(voters.len() + leader.response.status.future_voters.len()) <= 2 {
        return StopAdvice::Now(
            "a cluster of one or two voters always loses quorum when one stops".to_owned(),
        );
    }
    if !stopping.is_empty() && missing_after_stop == voters.len() {
        return StopAdvice::Shutdown("all other voters are down or about to stop");
    }
    // After disaster recovery, the other nodes in the file may never have started.
    if voters.len() == 1 && view.responses().all(|node| node.status.node_id == id) {
        return StopAdvice::Shutdown("it is the only voter, and no other member is responding");
    }
    rejection.unwrap_or_else(|| {
        StopAdvice::Wait(if missing.is_empty() {
            "the cluster does not have three voters yet".to_owned()
        } else {
            format!("these voters are down, behind or about to stop: {}", names(missing))
        })
    })
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use raft_api::pb::{LinkError, LinkState, StatusResponse};

    use super::super::super::cluster_view::samples::view;
    use super::*;

    #[test]
    fn node_can_stop_unless_waiting_would_keep_quorum() {
        for (nodes, id, listed, stopping, expected) in [
            ("HHH", 1, 3, None, "Safe"),
            ("HHD", 3, 3, None, "Safe"),
            ("HHHHD", 2, 5, None, "Safe"),
            ("HHD", 2, 3, None, "Wait"),
            ("HHB", 2, 3, None, "Wait"),
            ("HHE", 1, 3, None, "Wait"),
            ("HHH", 1, 3, Some(3), "Wait"),
            ("HHHHD", 2, 5, Some(3), "Wait"),
            ("HHHD", 2, 4, None, "Wait"),
            ("HHL", 2, 0, None, "Wait"),
            ("HHL", 2, 2, None, "Now"),
            ("HHe", 2, 3, None, "Wait"),
            ("HHDL", 4, 4, None, "Now"),
            ("Hrr", 2, 3, None, "NoMember"),
            ("H", 1, 1, None, "Now"),
            ("HH", 2, 2, None, "Now"),
            ("HHD", 1, 3, Some(2), "Shutdown"),
            ("Hdd", 1, 3, None, "Shutdown"),
            ("Hee", 1, 3, None, "Wait"),
            ("HLd", 1, 3, None, "Wait"),
            ("HHHDD", 1, 5, Some(2), "Wait"),
            ("DDH", 3, 3, None, "NoLeader"),
            ("DDH", 2, 3, None, "Wait"),
            ("HDD", 1, 3, None, "Wait"),
            ("ddd", 1, 3, None, "Wait"),
        ] {
            let found = advice(&view(nodes), id, listed, &stopping.into_iter().collect());
            assert!(format!("{found:?}").starts_with(expected), "{nodes}, n{id}: {found:?}");
        }
    }

    #[test]
    fn voter_in_doubt_or_in_dispute_does_not_count() {
        fn third(view: &mut ClusterView) -> &mut StatusResponse {
            &mut view.nodes.values_mut().flatten().last().unwrap().status
        }
        let exclusions: [fn(&mut ClusterView); 3] = [
            |view| third(view).is_in_doubt = true,
            |view| third(view).is_disputed = true,
            |view| view.leader.as_mut().unwrap().response.status.peers[2].is_in_doubt = true,
        ];
        for exclude in exclusions {
            let mut view = view("HHH");
            exclude(&mut view);
            assert_matches!(advice(&view, 2, 3, &BTreeSet::new()), StopAdvice::Wait(_));
            assert_eq!(advice(&view, 3, 3, &BTreeSet::new()), StopAdvice::Safe);
        }
    }

    #[test]
    fn remaining_voters_must_be_connected() {
        for (nodes, id, is_safe) in [("HHH", 1, false), ("HHH", 3, true), ("HHHHH", 1, true)] {
            let mut view = view(nodes);
            let second = view.nodes.values_mut().flatten().find(|node| node.status.node_id == 2);
            second.unwrap().broken_links.push(LinkError::new(3, LinkState::Down, "", ""));
            let found = advice(&view, id, nodes.len(), &BTreeSet::new());
            assert_eq!(found == StopAdvice::Safe, is_safe, "{nodes}, n{id}: {found:?}");
        }
    }

    #[test]
    fn rejected_certificate_is_not_quorum_loss() {
        let mut view = view("ddd");
        view.nodes
            .values_mut()
            .for_each(|response| *response = Err(Fault::new(FaultKind::Rejected, "")));
        assert_matches!(advice(&view, 1, 3, &BTreeSet::new()), StopAdvice::Wait(_));
    }
}
