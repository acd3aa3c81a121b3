//! One slot of a node's connection pool. A generation counter guards against stale updates.

use std::sync::Arc;
use std::time::Duration;

use raft_rpc::client::Channel;
use tokio::time::Instant;

use super::{Connection, Streams, new_streams};
use crate::identity::NodeIdentity;

/// The latest connection of a slot, and what the client knows about its node.
///
/// Invariant: all fields describe the connection with this `generation`, so a request that still
/// uses an older [`Connection`] changes nothing here. `channel` and `streams` are both set or both
/// unset.
#[derive(Debug, Default)]
pub(super) struct CurrentConnection {
    /// Number of connections made in this slot so far.
    generation: u64,
    channel: Option<Arc<Channel>>,
    /// The identity of the node, and when the client learnt it.
    identity: Arc<NodeIdentity>,
    identified_at: Option<Instant>,
    /// See [`Connection::trusted_for`].
    trusted_for: Option<u64>,
    streams: Option<Arc<Streams>>,
    /// When the client last replaced the streams of this connection.
    stream_replaced_at: Option<Instant>,
}

impl CurrentConnection {
    /// The connection, unless it is discarded or lingering. `slot` is the position of this slot.
    pub(super) fn get(&self, slot: usize) -> Option<Connection> {
        Some(Connection {
            channel: self.channel.clone().filter(|channel| !channel.is_lingering())?,
            streams: self.streams.clone()?,
            identity: Arc::clone(&self.identity),
            trusted_for: self.trusted_for,
            slot,
            generation: self.generation,
        })
    }

    pub(super) fn was_ever_open(&self) -> bool {
        self.generation > 0
    }

    /// The last node's identity, which outlives the connection.
    pub(super) fn identity(&self) -> &NodeIdentity {
        &self.identity
    }

    pub(super) fn identified_at(&self) -> Option<Instant> {
        self.identified_at
    }

    /// Stores a new connection, whose node's cluster has not been checked yet. Returns its
    /// generation.
    pub(super) fn replace(
        &mut self,
        channel: &Arc<Channel>,
        streams: &Arc<Streams>,
        identity: &Arc<NodeIdentity>,
        identified_at: Instant,
    ) -> u64 {
        *self = Self {
            generation: self.generation + 1,
            channel: Some(Arc::clone(channel)),
            identity: Arc::clone(identity),
            identified_at: Some(identified_at),
            trusted_for: None,
            streams: Some(Arc::clone(streams)),
            stream_replaced_at: None,
        };
        self.generation
    }

    pub(super) fn set_identity(&mut self, generation: u64, identity: &Arc<NodeIdentity>) {
        if self.generation == generation {
            self.identity = Arc::clone(identity);
            self.identified_at = Some(Instant::now());
        }
    }

    pub(super) fn trust(&mut self, generation: u64, cluster_id: u64) {
        if self.generation == generation {
            self.trusted_for = Some(cluster_id);
        }
    }

    pub(super) fn discard(&mut self, generation: u64) {
        if self.generation == generation {
            self.channel = None;
            self.streams = None;
        }
    }

    pub(super) fn discard_if_closed(&mut self) {
        if self.channel.as_ref().is_some_and(|channel| channel.is_closed()) {
            self.discard(self.generation);
        }
    }

    /// Discards a connection of at least this age, unless `addr` is its node's advertised address.
    pub(super) fn discard_if_indirect(&mut self, addr: &str, age: Duration) {
        let is_old = self.identified_at.is_some_and(|at| age <= at.elapsed());
        if is_old && self.identity.advertised_addr() != Some(addr) {
            self.discard(self.generation);
        }
    }

    /// Replaces the streams, unless another task has replaced them after `started_at`.
    pub(super) fn replace_streams(&mut self, started_at: Instant) {
        if self.stream_replaced_at.is_none_or(|at| at <= started_at) {
            self.streams = self.channel.as_deref().map(new_streams);
            self.stream_replaced_at = Some(Instant::now());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn older_connection_changes_neither_identity_nor_trust() {
        let mut current = CurrentConnection { generation: 2, ..CurrentConnection::default() };
        let identity = Arc::new(NodeIdentity { node: 3, ..NodeIdentity::default() });
        current.set_identity(1, &identity);
        current.trust(1, 7);
        assert_eq!(current.identity().node, 0);
        assert_eq!(current.trusted_for, None);

        current.set_identity(2, &identity);
        current.trust(2, 7);
        assert_eq!(current.identity().node, 3);
        assert_eq!(current.trusted_for, Some(7));
    }
}
