//! Logs and counts Raft events.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use raft_core::{
    DropReason, ElectionCause, Event, Incarnation, Index, LogId, NodeId, RoleName, Term,
};
use raft_replica::RepairEvent;
use raft_replica::driver::{DiskEvent, DiskKind, STALL_THRESHOLD, Space};

use crate::handle::NodeView;
use crate::logging::throttle::LogThrottle;
use crate::security::audit::FailedLogins;

/// Event counts since startup.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub(crate) campaigns_timeout: AtomicU64,
    pub(crate) campaigns_leader_lost: AtomicU64,
    pub(crate) campaigns_transfer: AtomicU64,
    pub(crate) messages_dropped: AtomicU64,
    pub(crate) snapshot_bytes_received: AtomicU64,
    pub(crate) leader_changes: AtomicU64,
    pub(crate) snapshots_built: AtomicU64,
    /// Snapshot transfers started by this leader.
    pub(crate) snapshots_sent: AtomicU64,
    pub(crate) snapshots_installed: AtomicU64,
    /// Corrupt files that this node has found and started to repair.
    pub(crate) storage_repairs: AtomicU64,
    /// Members with a replaced data directory that this node has readmitted as leader.
    pub(crate) readmissions: AtomicU64,
    pub(crate) failed_logins: FailedLogins,
}

/// Logs each change that matters to an operator, exactly once.
#[derive(Debug)]
pub(super) struct Reporter {
    me: NodeId,
    /// Peers already logged as expecting a different incarnation of this node.
    logged_wrong_incarnations: BTreeSet<(NodeId, Incarnation)>,
    counters: Arc<Counters>,
    /// The last known leader and its term.
    last_leader: Option<(NodeId, Term)>,
    /// The leader and term for which this node's lost entries were already logged.
    logged_lost_entries: Option<(NodeId, Term)>,
    /// The leader and term for which a dispute over a member's incarnation was already logged.
    logged_incarnation_conflict: Option<(NodeId, Term)>,
    /// Peers already logged as having a new incarnation.
    logged_replaced_peers: BTreeSet<NodeId>,
    /// Voters already logged as waiting to join.
    logged_joining_voters: BTreeSet<NodeId>,
    /// Whether the state was disputed after the last turn.
    is_disputed: bool,
    /// The unreachable voters last logged since the leader was lost.
    unreachable_voters: Vec<NodeId>,
    /// The same for a node in doubt. A redial can briefly switch between the two messages.
    awaited_nodes: Vec<NodeId>,
    /// Rate-limits election log lines. A partitioned node starts several elections a second.
    campaigns: LogThrottle<(Term, &'static str)>,
}

impl Counters {
    /// Counts snapshot bytes received from a leader.
    pub(crate) fn count_received(&self, bytes: usize) {
        let bytes = u64::try_from(bytes).unwrap_or(u64::MAX);
        self.snapshot_bytes_received.fetch_add(bytes, Ordering::Relaxed);
    }
}

impl Reporter {
    pub(super) fn new(me: NodeId, counters: Arc<Counters>) -> Self {
        Self {
            me,
            logged_wrong_incarnations: BTreeSet::new(),
            counters,
            last_leader: None,
            logged_lost_entries: None,
            logged_incarnation_conflict: None,
            logged_replaced_peers: BTreeSet::new(),
            logged_joining_voters: BTreeSet::new(),
            is_disputed: false,
            unreachable_voters: Vec::new(),
            awaited_nodes: Vec::new(),
            campaigns: LogThrottle::default(),
        }
    }

    /// Logs the events of a node whose log ends with `last` and returns the updated view.
    pub(super) fn report(
        &mut self,
        mut view: NodeView,
        events: Vec<Event>,
        last: LogId,
    ) -> NodeView {
        let before = view;
        for event in events {
            match event {
                // An empty log means that this node was never a member, so do not report it as
                // removed.
                Event::Removed { by, .. } if last == LogId::ZERO => tracing::warn!(
                    node = %self.me, %by,
                    "the cluster already exists, and this node is not a member: add it with `raft-client \
                     set-config --add {} --wait`",
                    self.me.0
                ),
                event => self.on_event(&mut view, event),
            }
        }
        self.log_view_change(before, view);
        view
    }

    /// Logs that this node, which is in doubt, cannot reach these nodes.
    pub(super) fn log_awaited_nodes(&mut self, unreachable: Vec<NodeId>, is_bootstrapping: bool) {
        if !unreachable.is_empty() && unreachable != self.awaited_nodes {
            let peers = unreachable.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
            let reason = if is_bootstrapping {
                "this node has no data, and a new cluster needs all its nodes. If the missing ones \
                 have no data either, `raft-client set-config --file FILE --bootstrap` starts \
                 without them"
            } else {
                "this node may have lost state, so an election needs all voters and all nodes in \
                 the cluster file, or a majority without this node"
            };
            tracing::info!(node = %self.me, "waiting for {peers}: {reason}");
        }
        self.awaited_nodes = unreachable;
    }

    /// Logs and counts a readmission, and logs the start and the end of a dispute.
    pub(super) fn log_recovery(&mut self, readmitted: Option<NodeId>, is_disputed: bool) {
        let node = self.me;
        if let Some(peer) = readmitted {
            self.counters.readmissions.fetch_add(1, Ordering::Relaxed);
            tracing::warn!(%node, %peer, "readmitted a member that has lost its data, as a learner");
        }
        match (std::mem::replace(&mut self.is_disputed, is_disputed), is_disputed) {
            (false, true) => tracing::warn!(
                %node,
                "another voter has a different state: not serving until a majority agrees with \
                 this node"
            ),
            (true, false) => tracing::info!(%node, "a majority has the same state as this node"),
            _ => (),
        }
    }

    /// Logs that this candidate cannot reach a quorum of the `voters`. `unreachable` lists the
    /// unreachable ones.
    pub(super) fn log_unreachable(&mut self, voters: usize, unreachable: Vec<NodeId>) {
        let reachable = voters - unreachable.len();
        let quorum = voters / 2 + 1;
        if reachable < quorum
            && unreachable != self.unreachable_voters
            && let Some(first) = unreachable.first()
        {
            let peers = unreachable.iter().map(NodeId::to_string).collect::<Vec<_>>().join(",");
            tracing::info!(
                node = %self.me, absent = %peers,
                "waiting for a quorum: {reachable} of {voters} nodes are reachable, including this \
                 one, and {quorum} are needed. Start the others, for example with `raft-server \
                 --id {}`, or check the network",
                first.0
            );
        }
        self.unreachable_voters = unreachable;
    }

    /// Logs that a disk has stalled or recovered.
    pub(super) fn log_disk_events(&self, events: &[DiskEvent]) {
        let node = self.me;
        for event in events {
            let (DiskEvent::Stalled(kind) | DiskEvent::Recovered(kind, _)) = event;
            let disk = match kind {
                DiskKind::Wal => "the disk",
                DiskKind::Snapshot => "the snapshot disk",
            };
            if let DiskEvent::Recovered(_, stall) = event {
                tracing::info!(%node, seconds = stall.as_secs(), "{disk} has recovered");
            } else {
                let seconds = STALL_THRESHOLD.as_secs();
                tracing::warn!(
                    %node,
                    "{disk} has not finished a write in {seconds} s: the node is not ready until \
                     it does"
                );
            }
        }
    }

    /// Logs and counts the repairs of corrupt files.
    pub(super) fn log_repairs(&self, events: &[RepairEvent]) {
        let node = self.me;
        for event in events {
            match event {
                RepairEvent::Started(error) => {
                    self.counters.storage_repairs.fetch_add(1, Ordering::Relaxed);
                    tracing::warn!(%node, %error, "disk fault: replacing a file with the data in memory");
                }
                RepairEvent::Completed => tracing::info!(%node, "repaired all corrupt files"),
            }
        }
    }

    /// Logs a change in free WAL space.
    pub(super) fn log_space(&self, space: Space) {
        if space == Space::Enough {
            tracing::info!(node = %self.me, "accepting writes again");
        } else {
            tracing::warn!(node = %self.me, "rejecting writes: the disk is full");
        }
    }

    /// Logs a role or leader change in a single line, even if several events caused it.
    fn log_view_change(&self, before: NodeView, view: NodeView) {
        let NodeView { role, term, leader, .. } = view;
        let is_leader = |view: NodeView| view.role == RoleName::Leader;
        let message = match (is_leader(before), is_leader(view)) {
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
        tracing::info!(node = %self.me, %term, role = %role_text(role), %leader, "{message}");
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
                    self.unreachable_voters.clear();
                    self.awaited_nodes.clear();
                }
            }
            Event::Campaigning { cause, term } => self.on_campaign(cause, term),
            Event::LeaderLost { leader, term } => {
                tracing::warn!(
                    %node, %leader, %term,
                    "the leader's process has exited: connection refused"
                );
            }
            Event::Transferring { to } => tracing::info!(%node, %to, "transferring leadership"),
            Event::TransferFailed { to, reason } => {
                tracing::warn!(%node, %to, ?reason, "leadership transfer failed");
            }
            Event::DiskStalled => {
                tracing::warn!(%node, "the disk has stalled: another node should become leader");
            }
            Event::Removed { by, as_of } => {
                tracing::warn!(
                    %node, %by, %as_of,
                    "this node was removed from the cluster: stop it"
                );
            }
            Event::QuorumLost => {
                tracing::warn!(%node, "stepping down: lost quorum");
            }
            Event::Truncated { from } => {
                tracing::info!(%node, %from, "truncated log entries that the leader does not have");
            }
            Event::MembershipChanged { membership } => {
                tracing::info!(%node, members = %membership, "membership changed");
            }
            Event::Dropped { from, reason } => self.on_dropped(from, view.term, reason),
            Event::PeerLostEntries { peer, acknowledged } => self.on_peer_loss(peer, acknowledged),
            Event::Stranger { by, known } => self.on_incarnation_mismatch(by, known),
            Event::VoterIsJoining { voter } => self.on_joining_voter(voter),
            Event::Cleared { by } => {
                tracing::info!(%node, leader = %by, "this node now counts towards a majority");
            }
            Event::SnapshotStarted { .. } | Event::SnapshotInstalled { .. } => {
                self.on_snapshot(&event);
            }
        }
    }

    /// Counts a leader change, once per leader and term.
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
                "ignoring a peer whose data directory has changed: it may have lost votes and log \
                 entries. If the new directory is empty, the leader readmits the node"
            );
        } else if reason == DropReason::Forgotten && self.logged_lost_entries != Some((from, term))
        {
            self.logged_lost_entries = Some((from, term));
            tracing::warn!(
                %node, leader = %from, %term,
                "this node has lost log entries that it had acknowledged: its disk lost writes, or \
                 its data directory is new or a stale copy. It does not count towards a majority \
                 until the leader has caught it up"
            );
        } else if let DropReason::OtherDisk { of } = reason
            && self.logged_incarnation_conflict != Some((from, term))
        {
            self.logged_incarnation_conflict = Some((from, term));
            tracing::warn!(
                %node, leader = %from, %term, %of,
                "ignoring this leader, because it expects a different data directory for {of} \
                 than this node does: {of} may have lost votes and log entries. Stop {of}, remove \
                 it (`raft-client set-config --remove {}`), and re-add it with an empty directory",
                of.0
            );
        } else {
            tracing::debug!(%node, %from, ?reason, "dropped a message");
        }
    }

    fn on_campaign(&mut self, cause: ElectionCause, term: Term) {
        let node = self.me;
        let counters = &self.counters;
        let (reason, counter) = match cause {
            ElectionCause::Timeout => ("no heartbeat from a leader", &counters.campaigns_timeout),
            ElectionCause::LeaderLost => {
                ("the leader's process has exited", &counters.campaigns_leader_lost)
            }
            ElectionCause::Transfer => ("leadership transfer", &counters.campaigns_transfer),
            ElectionCause::RemovalCheck => {
                tracing::debug!(%node, %term, "checking whether this node is still removed");
                return;
            }
        };
        counter.fetch_add(1, Ordering::Relaxed);
        if self.campaigns.allows((term, reason)) {
            tracing::info!(%node, %term, why = reason, "starting election");
        }
    }

    fn on_joining_voter(&mut self, voter: NodeId) {
        if self.logged_joining_voters.insert(voter) {
            tracing::warn!(
                node = %self.me,
                "{voter} is waiting to join a cluster, and does not vote for a new one. If there is \
                 no cluster yet, start {voter} without --join, and with a new data directory"
            );
        }
    }

    fn on_peer_loss(&self, peer: NodeId, acknowledged: Index) {
        tracing::warn!(
            node = %self.me, %peer, %acknowledged,
            "disk fault: a follower has lost log entries that it had acknowledged. Sending them \
             again. Unless it was restored from a copy, check that its disk honours fsync"
        );
    }

    fn on_incarnation_mismatch(&mut self, by: NodeId, known: Incarnation) {
        if self.logged_wrong_incarnations.insert((by, known)) {
            tracing::warn!(
                node = %self.me, %by, %known,
                "a peer expects a different data directory for this node (incarnation {known}). A \
                 leader readmits an empty directory as a new member. If this one has data, stop \
                 the node, move the directory elsewhere, and start the node without it. If the \
                 other nodes have no quorum, bring back the expected directory"
            );
        }
    }
}

/// Returns the role name used in logs.
fn role_text(role: RoleName) -> &'static str {
    match role {
        RoleName::Follower => "follower",
        RoleName::PreCandidate => "pre-candidate",
        RoleName::Candidate => "candidate",
        RoleName::Leader => "leader",
    }
}
