//! Logs the events of a node.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use raft_core::{DropReason, ElectionCause, Event, Incarnation, LogId, NodeId, RoleName, Term};

use crate::handle::NodeView;
use crate::logging::throttle::LogThrottle;
use crate::security::audit::FailedLogins;

/// Counts events since the start of the process.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub(crate) campaigns_timeout: AtomicU64,
    pub(crate) campaigns_leader_lost: AtomicU64,
    pub(crate) campaigns_transfer: AtomicU64,
    pub(crate) messages_dropped: AtomicU64,
    pub(crate) snapshot_bytes_received: AtomicU64,
    pub(crate) leader_changes: AtomicU64,
    pub(crate) snapshots_built: AtomicU64,
    /// Transfers to followers that this leader has begun.
    pub(crate) snapshots_sent: AtomicU64,
    pub(crate) snapshots_installed: AtomicU64,
    pub(crate) failed_logins: FailedLogins,
}

/// Writes the log of a node. Each change that matters to an operator gets a line, and none is
/// logged twice.
#[derive(Debug)]
pub(super) struct Reporter {
    me: NodeId,
    /// The peers that expect another data directory of this node, if that was logged.
    logged_wrong_incarnations: BTreeSet<(NodeId, Incarnation)>,
    counters: Arc<Counters>,
    /// The last leader that this node knew, and its term.
    last_leader: Option<(NodeId, Term)>,
    /// The leader that expects entries which this node lacks, and its term, if that was logged.
    logged_lost_entries: Option<(NodeId, Term)>,
    /// The leader that knows a member with another data directory than this node does, and its
    /// term, if that was logged.
    logged_disk_dispute: Option<(NodeId, Term)>,
    /// The peers that have another data directory than before, if that was logged.
    logged_replaced_peers: BTreeSet<NodeId>,
    /// Whether it was logged that the first election waits for other initial members.
    is_waiting_logged: bool,
    /// The voters without a connection that were last logged, since the node has no leader.
    absent_voters: Vec<NodeId>,
    /// Limits the log lines about elections. A node without a connection to the others starts an
    /// election several times a second.
    campaigns: LogThrottle<(Term, &'static str)>,
    /// The commands with which this node can become a member again if its data directory is lost.
    rejoin_commands: String,
}

impl Counters {
    /// Counts the bytes of a snapshot from a leader.
    pub(crate) fn count_received(&self, bytes: usize) {
        let bytes = u64::try_from(bytes).unwrap_or(u64::MAX);
        self.snapshot_bytes_received.fetch_add(bytes, Ordering::Relaxed);
    }
}

impl Reporter {
    pub(super) fn new(me: NodeId, counters: Arc<Counters>, rejoin_commands: String) -> Self {
        Self {
            me,
            logged_wrong_incarnations: BTreeSet::new(),
            counters,
            last_leader: None,
            logged_lost_entries: None,
            logged_disk_dispute: None,
            logged_replaced_peers: BTreeSet::new(),
            is_waiting_logged: false,
            absent_voters: Vec::new(),
            campaigns: LogThrottle::default(),
            rejoin_commands,
        }
    }

    /// Logs the events of a node whose log ends with `last`, and returns the updated view.
    pub(super) fn report(
        &mut self,
        mut view: NodeView,
        events: Vec<Event>,
        last: LogId,
    ) -> NodeView {
        let before = view;
        for event in events {
            match event {
                // The node has never taken part, so no operator has removed this data directory.
                Event::Removed { by, .. } if last == LogId::ZERO => tracing::warn!(
                    node = %self.me, %by,
                    "the cluster exists already, and this node is not a member: add it with `raft-client \
                     set-config --add {} --wait`",
                    self.me.0
                ),
                event => self.on_event(&mut view, event),
            }
        }
        self.report_view(before, view);
        view
    }

    /// Logs once for which initial members the first election waits.
    pub(super) fn report_awaited(&mut self, awaited: &[NodeId], role: RoleName) {
        if role == RoleName::PreCandidate && !awaited.is_empty() && !self.is_waiting_logged {
            self.is_waiting_logged = true;
            let peers = awaited.iter().map(NodeId::to_string).collect::<Vec<_>>().join(",");
            tracing::info!(
                node = %self.me, %peers,
                "not forming a new cluster before these peers confirm that they have no data, or are \
                 unreachable for 5 s"
            );
        }
    }

    /// Logs that this candidate reaches too few of the `voters`. `absent` are the voters without a
    /// connection.
    pub(super) fn report_absent(&mut self, voters: usize, absent: Vec<NodeId>) {
        let present = voters - absent.len();
        let needed = voters / 2 + 1;
        if present < needed
            && absent != self.absent_voters
            && let Some(first) = absent.first()
        {
            let peers = absent.iter().map(NodeId::to_string).collect::<Vec<_>>().join(",");
            tracing::info!(
                node = %self.me, absent = %peers,
                "waiting for a majority: this node reaches {present} of {voters} nodes, itself included, and a leader \
                 needs {needed}. Start the others, such as `raft-server --id {}`, or check the network",
                first.0
            );
        }
        self.absent_voters = absent;
    }

    /// Logs a change of the role or the leader in a single line, even if several events caused it.
    fn report_view(&self, before: NodeView, view: NodeView) {
        let NodeView { role, term, leader, .. } = view;
        let leads = |view: NodeView| view.role == RoleName::Leader;
        let what = match (leads(before), leads(view)) {
            (false, true) => "became the leader",
            (true, false) => "stepped down",
            (true, true) | (false, false) if before.leader == leader => {
                tracing::debug!(node = %self.me, %term, role = %role_text(role), "new role or term");
                return;
            }
            (true, true) | (false, false) if leader.is_none() => "no leader",
            (true, true) | (false, false) => "following leader",
        };
        let leader = leader.map_or_else(|| "none".to_owned(), |leader| leader.to_string());
        tracing::info!(node = %self.me, %term, role = %role_text(role), %leader, "{what}");
    }

    fn on_event(&mut self, view: &mut NodeView, event: Event) {
        let node = self.me;
        match event {
            // A separate event reports the new leader, if the node knows it.
            Event::Became { role, term } => *view = NodeView { role, term, leader: None, ..*view },
            Event::LeaderChanged { leader, term } => {
                view.leader = leader;
                view.term = term;
                self.count_leader(leader, term);
                if leader.is_some() {
                    self.absent_voters.clear();
                }
            }
            Event::Campaigning { cause, term } => {
                let counters = &self.counters;
                let (why, counter) = match cause {
                    ElectionCause::Timeout => {
                        ("no heartbeat from a leader", &counters.campaigns_timeout)
                    }
                    ElectionCause::LeaderLost => {
                        ("the leader's process has exited", &counters.campaigns_leader_lost)
                    }
                    ElectionCause::Transfer => {
                        ("leadership transfer", &counters.campaigns_transfer)
                    }
                    ElectionCause::Doubt => {
                        tracing::debug!(%node, %term, "asking whether this node is still removed");
                        return;
                    }
                };
                counter.fetch_add(1, Ordering::Relaxed);
                if self.campaigns.allows((term, why)) {
                    tracing::info!(%node, %term, why, "starting election");
                }
            }
            Event::LeaderLost { leader, term } => {
                tracing::warn!(
                    %node, %leader, %term,
                    "the leader's process has exited: its port refuses connections"
                );
            }
            Event::Transferring { to } => tracing::info!(%node, %to, "transferring leadership"),
            Event::TransferFailed { to, reason } => {
                tracing::warn!(%node, %to, ?reason, "leadership transfer failed");
            }
            Event::DiskStalled => {
                tracing::warn!(%node, "the disk stalls: another node should become leader");
            }
            Event::Removed { by, as_of } => {
                tracing::warn!(
                    %node, %by, %as_of,
                    "this node was removed from the cluster: stop it"
                );
            }
            Event::QuorumLost => {
                tracing::warn!(%node, "stepping down: lost contact with a majority");
            }
            Event::Truncated { from } => {
                tracing::info!(%node, %from, "truncated log entries that the leader does not have");
            }
            Event::MembershipChanged { membership } => {
                tracing::info!(%node, members = %membership, "membership changed");
            }
            Event::Dropped { from, reason } => self.on_dropped(from, view.term, reason),
            Event::Stranger { by, known } => self.on_stranger(by, known),
            Event::SnapshotStarted { .. } | Event::SnapshotInstalled { .. } => {
                self.on_snapshot(&event);
            }
            // Other events are logged with their own description.
            event => tracing::info!(%node, "{event}"),
        }
    }

    /// Counts a leader that this node did not know in this term.
    fn count_leader(&mut self, leader: Option<NodeId>, term: Term) {
        let known = leader.map(|leader| (leader, term));
        if known.is_some() && self.last_leader != known {
            self.last_leader = known;
            self.counters.leader_changes.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn on_snapshot(&self, event: &Event) {
        let node = self.me;
        if let Event::SnapshotStarted { to, last } = event {
            self.counters.snapshots_sent.fetch_add(1, Ordering::Relaxed);
            tracing::info!(%node, %to, %last, "sending snapshot");
        } else if let Event::SnapshotInstalled { last } = event {
            self.counters.snapshots_installed.fetch_add(1, Ordering::Relaxed);
            tracing::info!(%node, %last, "installed snapshot");
        }
    }

    fn on_dropped(&mut self, from: NodeId, term: Term, reason: DropReason) {
        let node = self.me;
        self.counters.messages_dropped.fetch_add(1, Ordering::Relaxed);
        if reason == DropReason::WrongIncarnation && self.logged_replaced_peers.insert(from) {
            tracing::warn!(
                %node, %from,
                "ignoring a peer with another data directory than before: it may have lost votes and log \
                 entries. Restore its old directory. If that is lost, start the node with an empty directory and \
                 --join, and run `raft-client set-config --file FILE --reconcile`"
            );
        } else if reason == DropReason::Forgotten && self.logged_lost_entries != Some((from, term))
        {
            self.logged_lost_entries = Some((from, term));
            tracing::warn!(
                %node, leader = %from, %term,
                "this node has lost log entries that it had acknowledged: its data directory is an old copy \
                 or a new one, or the end of its log was damaged. The node ignores this leader and does not \
                 count for majorities. Stop it, and restore its last data directory. If that is lost, add the \
                 node again as a new member: {}",
                self.rejoin_commands
            );
        } else if let DropReason::OtherDisk { of } = reason
            && self.logged_disk_dispute != Some((from, term))
        {
            self.logged_disk_dispute = Some((from, term));
            tracing::warn!(
                %node, leader = %from, %term, %of,
                "ignoring this leader, because it knows another data directory of {of} than this node does: {of} \
                 may have lost votes and log entries. Stop {of}, remove it (`raft-client set-config \
                 --remove {}`), and add it again with an empty directory and --join",
                of.0
            );
        } else {
            tracing::debug!(%node, %from, ?reason, "dropped a message");
        }
    }

    fn on_stranger(&mut self, by: NodeId, known: Incarnation) {
        if self.logged_wrong_incarnations.insert((by, known)) {
            tracing::error!(
                node = %self.me, %by, %known,
                "a peer knows another data directory of this node (incarnation {known}), and ignores this one, \
                 because it may lack votes and log entries. Restore the old directory. If it is lost, add the \
                 node again as a new member: {}",
                self.rejoin_commands
            );
        }
    }
}

/// Returns the name of a role for the log.
fn role_text(role: RoleName) -> &'static str {
    match role {
        RoleName::Follower => "follower",
        RoleName::PreCandidate => "pre-candidate",
        RoleName::Candidate => "candidate",
        RoleName::Leader => "leader",
    }
}
