//! Inputs from peers, and the redelivery of two kinds of message. Redelivery is always safe,
//! because the network can duplicate messages too.
//!
//! Heartbeats share an ordered stream with entries and snapshot chunks, and on a narrow link they
//! can queue behind those for many election timeouts. While the leader's bytes keep arriving, a
//! follower therefore redelivers the last heartbeat to itself. That resets its election timer, and
//! the response keeps the leader in office. The response repeats an old round, so it neither
//! confirms a later read nor reports the queued entries as lost.

use std::time::Duration;

use raft_core::{Body, Extension, ExtensionBody, Instant, Message, NodeId};

use super::Driver;
use super::disk_sizes::Report;
use crate::{DiskBudget, DiskShare, StateMachine};

/// How long a follower may reconsider a PreVote request. Followers detect the leader's exit within
/// this time of each other.
const PRE_VOTE_REPLAY_WINDOW: Duration = Duration::from_millis(50);

impl<S: StateMachine> Driver<S> {
    /// Handles a message from a peer.
    pub fn receive(&mut self, now: Instant, message: Message) {
        self.health.observe(&message);
        self.contradicted.remove(&message.from);
        if !self.wal_watchdog.admits(&message.body, self.limits) {
            return;
        }
        let may_be_stale = self.pauses.may_be_stale(now);
        let now = self.advance_clock(now);
        if self.is_leader() {
            self.readmission.observe(now, self.replica.node(), &message);
        }
        match &message.body {
            // The leader may have abandoned this transfer. If not, it repeats the message.
            Body::TimeoutNow if may_be_stale => (),
            Body::TimeoutNow if !self.replica.is_trusted() => (),
            Body::Append(append) if !append.entries.is_empty() => {
                self.repeat_heartbeat(now, message.from);
                self.on_entries(now, message);
            }
            Body::SnapshotChunk(_) => {
                self.repeat_heartbeat(now, message.from);
                self.replica.receive(now, message);
            }
            Body::Heartbeat(_) => {
                self.replica.receive(now, message.clone());
                let node = self.replica.node();
                if node.leader() == Some(message.from) && node.term() == message.term {
                    self.heartbeat = Some((now, message));
                }
            }
            Body::PreVote(_) => {
                self.pre_vote = Some((now, message.clone()));
                self.replica.receive(now, message);
            }
            _ => self.replica.receive(now, message),
        }
    }

    /// Handles an extension from a peer.
    pub fn receive_extension(&mut self, now: Instant, extension: Extension) {
        self.contradicted.remove(&extension.from);
        match extension.body {
            ExtensionBody::Contradicted => self.on_contradiction_notice(&extension),
            ExtensionBody::Subscribe => self.on_subscribe(now, &extension),
            ExtensionBody::DiskSpace { size, available, is_short } => {
                let disk = DiskShare::crowded(DiskBudget(size), DiskBudget(available));
                self.on_disk_space(&extension, Report { disk, is_short });
            }
            _ => self.replica.receive_extension(extension),
        }
    }

    /// Reports that more bytes of an incomplete message have arrived from a peer.
    pub fn receive_partial(&mut self, now: Instant, from: NodeId) {
        let now = self.advance_clock(now);
        self.repeat_heartbeat(now, from);
    }

    /// Redelivers the last heartbeat, if `from` sent it in this term and the next one is overdue.
    fn repeat_heartbeat(&mut self, now: Instant, from: NodeId) {
        let node = self.replica.node();
        if let Some((delivered_at, heartbeat)) = &mut self.heartbeat
            && heartbeat.from == from
            && heartbeat.term == node.term()
            && node.config().heartbeat * 3 / 2 <= now.since(*delivered_at)
        {
            *delivered_at = now;
            self.replica.receive(now, heartbeat.clone());
        }
    }

    /// Makes a new leader send a heartbeat ahead of any bulk data, so that each follower has one to
    /// redeliver.
    pub(super) fn send_first_heartbeat(&mut self, now: Instant) {
        if self.replica.is_leader() && !self.is_leader() {
            self.replica.start_heartbeat_round(now);
        }
    }

    /// Reports that a peer's process has exited. The peer's queued messages must be passed in
    /// first, or they would later be taken as a sign that it is alive.
    pub fn peer_exited(&mut self, now: Instant, peer: NodeId) {
        let now = self.advance_clock(now);
        let was_leader = self.replica.node().leader() == Some(peer);
        self.heartbeat.take_if(|(_, heartbeat)| heartbeat.from == peer);
        self.replica.peer_down(now, peer);
        // Another follower may have detected the exit slightly earlier, and had its PreVote
        // rejected by this node. It can now be granted.
        if was_leader
            && let Some((at, request)) = self.pre_vote.take()
            && now.since(at) < PRE_VOTE_REPLAY_WINDOW
        {
            self.replica.receive(now, request);
        }
    }
}
