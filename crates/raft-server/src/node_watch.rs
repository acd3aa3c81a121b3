//! Notifies an embedding application of its node's leadership and progress.
//!
//! The notifications are relayed from the channels that the event loop already publishes to. The
//! application therefore cannot block the event loop, and a node without a watch does no extra
//! work.

#[cfg(test)]
mod tests;

use raft_core::NodeId;
use tokio::sync::watch;

use crate::handle::Handle;

/// Watches the leader and the applied index of an embedded node. Created by
/// [`ServerBuilder::watch`](crate::ServerBuilder::watch).
///
/// Like tokio's `watch` channel, it keeps only the latest state, so a slow reader skips states.
/// Each clone tracks what it has seen. All methods return `None` once the node has stopped or
/// failed to start, and [`ServerBuilder::run`](crate::ServerBuilder::run) returns the reason.
#[derive(Clone, Debug)]
pub struct NodeWatch(watch::Receiver<NodeState>);

/// The value of a [`NodeWatch`]. While the node is starting, it has no leader and its numbers
/// are 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeState {
    /// Whether this node considers itself the leader. This is not a lock: a partitioned or paused
    /// node may not know yet that it was replaced.
    pub is_leader: bool,
    /// The leader, if this node knows one.
    pub leader: Option<NodeId>,
    /// The current term. A node that loses and regains leadership has a higher term.
    pub term: u64,
    /// The index of the last entry that this node has applied. Internal entries also count.
    pub applied_index: u64,
}

impl NodeWatch {
    pub(crate) fn new(states: &watch::Sender<NodeState>) -> Self {
        Self(states.subscribe())
    }

    /// Returns the latest state, without marking it as seen.
    pub fn current(&self) -> Option<NodeState> {
        self.0.has_changed().is_ok().then(|| *self.0.borrow())
    }

    /// Waits for a state that this watch has not seen, and returns it.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. If it does not complete, no state is marked as seen.
    pub async fn changed(&mut self) -> Option<NodeState> {
        self.0.changed().await.ok()?;
        self.mark_seen()
    }

    /// Waits for a state that satisfies `condition`, and returns it. The current state counts, even
    /// if it was already seen.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. If it does not complete, it has only marked states as seen that
    /// do not satisfy `condition`.
    pub async fn wait_for(
        &mut self,
        mut condition: impl FnMut(NodeState) -> bool,
    ) -> Option<NodeState> {
        let mut state = self.mark_seen()?;
        while !condition(state) {
            state = self.changed().await?;
        }
        Some(state)
    }

    fn mark_seen(&mut self) -> Option<NodeState> {
        self.0.has_changed().is_ok().then(|| *self.0.borrow_and_update())
    }
}

/// Publishes the state of node `id` until its event loop exits or no watch is left.
pub(crate) async fn publish(id: NodeId, handle: Handle, states: &watch::Sender<NodeState>) {
    if states.is_closed() {
        return;
    }
    let mut views = handle.watch();
    // While a follower has a subscriber, its leader announces each commit immediately.
    let mut applied = handle.signals().applied.subscribe();
    loop {
        let applied_index = *applied.borrow_and_update();
        let view = *views.borrow_and_update();
        // A node without an event loop no longer leads, however long it takes to flush its WAL.
        let is_running = views.has_changed().is_ok();
        let leader = view.leader.filter(|_| is_running);
        let state =
            NodeState { is_leader: leader == Some(id), leader, term: view.term.0, applied_index };
        states.send_if_modified(|old| std::mem::replace(old, state) != state);
        if !is_running {
            return;
        }
        tokio::select! {
            _ = views.changed() => (),
            _ = applied.changed() => (),
            () = states.closed() => return,
        }
    }
}
