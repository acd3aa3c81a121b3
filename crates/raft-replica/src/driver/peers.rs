//! Inputs from peers.

use std::time::Duration;

use raft_core::{Body, Instant, Message, NodeId};

use super::Driver;
use crate::StateMachine;

/// How long a follower may reconsider a PreVote request. Followers detect the leader's exit within
/// this time of each other.
const PRE_VOTE_REPLAY_WINDOW: Duration = Duration::from_millis(50);

impl<S: StateMachine> Driver<S> {
    /// Handles a message from a peer.
    pub fn receive(&mut self, now: Instant, message: Message) {
        if !self.wal_watchdog.admits(&message.body, self.limits) {
            return;
        }
        let may_be_stale = self.pauses.may_be_stale(now);
        let now = self.advance_clock(now);
        match &message.body {
            // The leader may have abandoned this transfer. If not, it repeats the message.
            Body::TimeoutNow if may_be_stale => (),
            Body::Append(append) if !append.entries.is_empty() => self.on_entries(now, message),
            Body::PreVote(_) => {
                self.pre_vote = Some((now, message.clone()));
                self.replica.receive(now, message);
            }
            _ => self.replica.receive(now, message),
        }
    }

    /// Reports that a peer's process has exited. The peer's queued messages must be passed in
    /// first, or they would later be taken as a sign that it is alive.
    pub fn peer_exited(&mut self, now: Instant, peer: NodeId) {
        let now = self.advance_clock(now);
        let was_leader = self.replica.node().leader() == Some(peer);
        self.replica.peer_down(now, peer);
        // Another follower may have detected the exit slightly earlier, and had its PreVote
        // rejected by this node. It can now be granted. Redelivery is safe, because the network can
        // duplicate messages too.
        if was_leader
            && let Some((at, request)) = self.pre_vote.take()
            && now.since(at) < PRE_VOTE_REPLAY_WINDOW
        {
            self.replica.receive(now, request);
        }
    }
}
