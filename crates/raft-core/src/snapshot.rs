//! Log compaction, and InstallSnapshot for peers that need compacted entries (§7).

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::chunk_flow::{ChunkFlow, Departure};
use crate::effects::{Apply, Compact, DropReason, Event, SnapshotCommand};
use crate::membership::Membership;
use crate::membership_history::MembershipHistory;
use crate::message::{Body, SnapshotChunk, SnapshotReply};
use crate::node::Node;
use crate::progress::Progress;
use crate::role::{Incoming, Role};
use crate::types::{Index, LogId, NodeId, SnapshotMeta};

/// The highest index accepted in a snapshot. A real log never grows this long.
const INDEX_MAX: Index = Index(1 << 62);

/// The maximum size of the entries pinned for a peer during and after a snapshot transfer, as a
/// multiple of the snapshot size.
const PINNED_SNAPSHOTS: u64 = 4;

/// Compaction, and the sending side.
impl Node {
    /// Handles a new durable local snapshot. Compacts the log, but retains some trailing entries
    /// for slightly lagging peers, and the entries that peers will need after their in-flight
    /// snapshots. A snapshot at the same index as the newest replaces it.
    pub(crate) fn on_snapshot_built(&mut self, meta: SnapshotMeta) {
        if !self.is_usable(&meta) {
            return;
        }
        let trailing = self.log.first_retained_index(meta.last.index, &self.config);
        // These entries are retained unconditionally, so they may use only half of the budget.
        let trailing = self.log.first_within(trailing, meta.last.index, self.kept_bytes_max / 2);
        let first_kept = trailing.min(self.first_pinned(&meta));
        let first_kept = first_kept.max(self.log.base().index.next());
        self.members.compact(meta.last.index);
        self.prune_removed_members();
        self.log.compact(first_kept);
        self.drop_stale_transfers();
        self.snapshot = Some(meta.clone());
        self.next_persist().compact = Some(Compact { snapshot: meta, first_kept });
    }

    /// Starts sending a snapshot that is still being written to the peers that wait for it. The log
    /// is compacted only once the snapshot is durable.
    pub(crate) fn on_snapshot_planned(&mut self, meta: &SnapshotMeta) {
        let Role::Leader(leader) = &self.role else { return };
        let evicted = self.log.evicted();
        if !self.is_usable(meta) || meta.last.index < evicted {
            return;
        }
        let waiting = leader.peers.iter().filter(|(_, peer)| peer.next() <= evicted);
        let waiting =
            waiting.filter(|(_, peer)| !matches!(peer.progress, Progress::Snapshot { .. }));
        for to in waiting.map(|(id, _)| id).collect::<Vec<_>>() {
            self.start_snapshot(to, meta.clone());
        }
    }

    /// Whether a local snapshot can become the newest.
    fn is_usable(&self, meta: &SnapshotMeta) -> bool {
        let newest = self.snapshot.as_ref().map_or(Index(0), |snapshot| snapshot.last.index);
        newest <= meta.last.index
            && meta.last.index <= self.applied
            && meta.last.index <= self.disk.durable()
            && self.log.contains(meta.last)
            // A new member may not have received a configuration entry yet.
            && !meta.membership.voters.is_empty()
    }

    /// The last entry of each snapshot being sent, once per peer. These snapshot files must be
    /// kept.
    pub fn snapshots_being_sent(&self) -> impl Iterator<Item = LogId> {
        self.transfers().map(|(_, meta, _)| meta.last)
    }

    /// The snapshots that live peers are receiving, and how many bytes each peer has.
    pub fn live_transfers(&self) -> impl Iterator<Item = (&SnapshotMeta, u64)> {
        let live = self.transfers().filter(|(id, ..)| self.is_alive(*id));
        live.map(|(_, meta, offset)| (meta, offset))
    }

    /// The peers that are receiving a snapshot, their snapshots, and how many bytes they have.
    fn transfers(&self) -> impl Iterator<Item = (NodeId, &SnapshotMeta, u64)> {
        let leader = match &self.role {
            Role::Leader(leader) => Some(leader),
            Role::Follower(_) | Role::PreCandidate(_) | Role::Candidate(..) => None,
        };
        let peers = leader.into_iter().flat_map(|leader| leader.peers.iter());
        peers.filter_map(|(id, peer)| match &peer.progress {
            Progress::Snapshot { meta, flow } => Some((id, meta, flow.confirmed())),
            Progress::Probe { .. } | Progress::Replicate { .. } => None,
        })
    }

    /// Whether a peer has responded to this leader within an election timeout.
    pub fn is_alive(&self, id: NodeId) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        let timeout = self.config.election_timeout;
        leader.peers.get(id).is_some_and(|peer| self.now < peer.heard.after(timeout))
    }

    /// The first entry that must stay in the log although the snapshot `newest` covers it.
    /// `Index(u64::MAX)` if there is none.
    ///
    /// A live peer needs such entries if it is receiving an older snapshot, or the entries after
    /// that snapshot. Without them, the peer would need the newer snapshot, and would be behind
    /// again afterwards. Two limits bound the memory, however slow the peer is:
    ///
    /// * The entries may take up [`PINNED_SNAPSHOTS`] times the snapshot size, or
    ///   `trailing_bytes_max` if that is more.
    /// * If a peer needs more than `kept_bytes_max`, nothing is retained for it, because a partial
    ///   range would not help.
    fn first_pinned(&self, newest: &SnapshotMeta) -> Index {
        let Role::Leader(leader) = &self.role else { return Index(u64::MAX) };
        let alive = leader.peers.iter().filter(|(id, _)| self.is_alive(*id));
        let needed = alive.filter_map(|(_, peer)| match &peer.progress {
            Progress::Snapshot { meta, .. } => Some(meta.last.index.next()),
            Progress::Probe { .. } | Progress::Replicate { .. } => {
                peer.catches_up.then(|| peer.matched.next())
            }
        });
        let pinned_bytes_max =
            newest.size.saturating_mul(PINNED_SNAPSHOTS).max(self.config.trailing_bytes_max);
        let upto = newest.last.index;
        let needed = needed.filter(|first| {
            let is_in_log = self.log.base().index < *first;
            let bytes =
                if is_in_log { self.log.bytes_between(first.prev(), upto) } else { u64::MAX };
            bytes <= self.kept_bytes_max
        });
        let Some(first) = needed.min() else { return Index(u64::MAX) };
        self.log.first_within(first, upto, pinned_bytes_max)
    }

    /// Whether this node is sending a snapshot to a live peer.
    pub fn sends_snapshot(&self) -> bool {
        self.live_transfers().next().is_some()
    }

    /// Aborts transfers of stale snapshots to unresponsive peers. A returning peer usually resumes
    /// its transfer. But if the log has been compacted past the snapshot, the peer would need a
    /// newer one right afterwards, so it is sent that one instead.
    fn drop_stale_transfers(&mut self) {
        let base = self.log.base().index;
        let superseded = self.transfers().filter(|(_, meta, _)| meta.last.index < base);
        let stale: Vec<NodeId> =
            superseded.map(|(id, ..)| id).filter(|id| !self.is_alive(*id)).collect();
        let Role::Leader(leader) = &mut self.role else { return };
        for (id, peer) in leader.peers.iter_mut() {
            if stale.contains(&id) {
                peer.probe(peer.matched.next());
            }
        }
    }

    /// Starts sending a snapshot to a peer that needs compacted entries. The peer may already have
    /// a prefix from before either node restarted, so the leader first probes for the resume
    /// offset.
    pub(crate) fn start_snapshot(&mut self, to: NodeId, meta: SnapshotMeta) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(peer) = leader.peers.get_mut(to) else { return };
        let last = meta.last;
        peer.progress = Progress::Snapshot { meta, flow: ChunkFlow::default() };
        self.effects.events.push(Event::SnapshotStarted { to, last });
        self.request_snapshot_offset(to);
    }

    /// Sends an empty chunk as a probe. The recipient responds with the number of bytes that it
    /// has.
    fn request_snapshot_offset(&mut self, to: NodeId) {
        let Role::Leader(leader) = &mut self.role else { return };
        let departure = Departure { at: self.now, round: leader.round };
        if let Some(peer) = leader.peers.get_mut(to)
            && let Progress::Snapshot { meta, flow } = &mut peer.progress
        {
            flow.on_probe(departure);
            let meta = meta.clone();
            let offset = flow.confirmed();
            let met = self.known_incarnations();
            let empty_chunk = SnapshotChunk { meta, offset, data: Bytes::new(), checksum: 0, met };
            self.send(to, Body::SnapshotChunk(Box::new(empty_chunk)));
        }
    }

    /// Reads the next chunk for a peer, if the window allows it.
    fn read_chunk(&mut self, to: NodeId) {
        let Role::Leader(leader) = &mut self.role else { return };
        if let Some(peer) = leader.peers.get_mut(to)
            && let Progress::Snapshot { meta, flow } = &mut peer.progress
            && let Some(offset) = flow.start_read(meta.size, &self.config)
        {
            let meta = meta.clone();
            let len = self.config.snapshot_chunk_bytes;
            self.effects.snapshots.push(SnapshotCommand::Read { to, meta, offset, len });
        }
    }

    /// Sends a chunk that was read from the snapshot file.
    pub(crate) fn on_snapshot_read(&mut self, to: NodeId, chunk: SnapshotChunk) {
        let Role::Leader(leader) = &mut self.role else { return };
        let departure = Departure { at: self.now, round: leader.round };
        let end = chunk.offset.saturating_add(u64::try_from(chunk.data.len()).unwrap_or(u64::MAX));
        if let Some(peer) = leader.peers.get_mut(to)
            && let Progress::Snapshot { meta, flow } = &mut peer.progress
            && *meta == chunk.meta
            && flow.on_read(chunk.offset, end, departure)
        {
            self.send(to, Body::SnapshotChunk(Box::new(chunk)));
        }
        self.read_chunk(to);
    }

    pub(crate) fn on_snapshot_reply(&mut self, from: NodeId, reply: &SnapshotReply) {
        if !self.record_contact(from) {
            return;
        }
        if reply.installed {
            if self.log.last().index < reply.last.index {
                self.drop_message(from, DropReason::Malformed);
                return;
            }
            self.finish_snapshot(from, reply.last);
        } else {
            self.on_snapshot_progress(from, reply.last, reply.next_offset);
        }
    }

    /// Handles a response that acknowledges a prefix of the snapshot.
    fn on_snapshot_progress(&mut self, from: NodeId, last: LogId, next_offset: u64) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(peer) = leader.peers.get_mut(from) else { return };
        let Progress::Snapshot { meta, flow } = &mut peer.progress else { return };
        if meta.last != last || meta.size < next_offset {
            return;
        }
        flow.on_response(next_offset, self.now, &self.config);
        self.read_chunk(from);
    }

    fn finish_snapshot(&mut self, from: NodeId, last: LogId) {
        let Role::Leader(leader) = &mut self.role else { return };
        if let Some(peer) = leader.peers.get_mut(from)
            && let Progress::Snapshot { meta, .. } = &peer.progress
            && meta.last.index <= last.index
        {
            peer.matched = peer.matched.max(last.index);
            peer.catches_up = true;
            peer.probe(last.index.next());
            self.advance_commit();
        }
    }

    /// Probes the peer if it has acknowledged heartbeat `round`, but a snapshot response is
    /// overdue. Probes are cheap.
    pub(crate) fn check_lost_chunk(&mut self, to: NodeId, round: u64) {
        let Role::Leader(leader) = &self.role else { return };
        if let Some(peer) = leader.peers.get(to)
            && let Progress::Snapshot { flow, .. } = &peer.progress
            && flow.is_overdue(round, self.now, &self.config)
        {
            self.request_snapshot_offset(to);
        }
    }

    /// Restarts with the newest snapshot, because this snapshot's file is missing or unusable.
    pub(crate) fn on_snapshot_failed(&mut self, last: LogId) {
        self.staging.clear();
        match &mut self.role {
            Role::Leader(leader) => {
                for (_, peer) in leader.peers.iter_mut() {
                    if let Progress::Snapshot { meta, .. } = &peer.progress
                        && meta.last == last
                    {
                        // The next append needs compacted entries, which triggers a snapshot.
                        peer.probe(peer.matched.next());
                    }
                }
            }
            Role::Follower(follower) => follower.incoming = None,
            Role::PreCandidate(_) | Role::Candidate(..) => (),
        }
    }
}

/// The receiving side.
impl Node {
    pub(crate) fn on_snapshot_chunk(&mut self, from: NodeId, chunk: SnapshotChunk) {
        if !self.check_incarnations(from, &chunk.met) || !self.accept_leader(from) {
            return;
        }
        if self.is_replacement(&chunk.met) {
            self.drop_message(from, DropReason::Forgotten);
            return;
        }
        let SnapshotChunk { meta, offset, data, checksum, met } = chunk;
        let end = u64::try_from(data.len()).ok().and_then(|len| offset.checked_add(len));
        let fits = end.is_some_and(|end| end <= meta.size);
        // No log grows this long. Such a snapshot could exhaust the index space.
        let is_index_too_high = meta.last.index > INDEX_MAX;
        let has_future_term = self.hard_state.term < meta.last.term;
        if !fits || is_index_too_high || has_future_term || meta.membership.voters.is_empty() {
            self.drop_message(from, DropReason::Malformed);
            return;
        }
        if meta.last.index <= self.commit {
            self.confirm_installed(from, meta.last);
            return;
        }
        if let Role::Follower(follower) = &mut self.role {
            // Data of an older snapshot was reordered, and must not replace the newer staging file.
            // But a leader that could not write the newer one starts again, with a probe.
            let newer = |incoming: &Incoming| meta.last.index < incoming.meta.last.index;
            if !data.is_empty() && follower.incoming.as_ref().is_some_and(newer) {
                return;
            }
            follower.incoming = Some(Incoming { meta: meta.clone(), met });
        }
        if self.may_stage(&data) {
            self.staging.push_back(data.len());
            self.effects.snapshots.push(SnapshotCommand::Stage { meta, offset, data, checksum });
        }
    }

    /// Whether a chunk may be queued for the disk. The receive window equals the send window, so
    /// that no sender can flood the queue. Probes (empty chunks) are dropped while other chunks are
    /// queued, because their responses report the offset too.
    fn may_stage(&self, data: &Bytes) -> bool {
        let has_capacity = self.staging.len() < self.config.inflight_messages_max
            && self.staging.iter().sum::<usize>() < self.config.inflight_bytes_max;
        let may_queue = has_capacity && !data.is_empty();
        self.staging.is_empty() || may_queue
    }

    /// Handles a staged chunk. After the last chunk, the snapshot is installed.
    pub(crate) fn on_snapshot_staged(
        &mut self,
        meta: &SnapshotMeta,
        next_offset: u64,
        complete: bool,
    ) {
        self.staging.pop_front();
        let Role::Follower(follower) = &mut self.role else { return };
        let Some(leader) = follower.leader else { return };
        if follower.incoming.as_ref().is_none_or(|incoming| incoming.meta != *meta) {
            return; // The transfer was aborted in the meantime.
        }
        if complete {
            let met = follower.incoming.take().map_or_default(|incoming| incoming.met);
            if self.commit < meta.last.index {
                // The leader has already confirmed that the logs match at this index, so its
                // snapshot cannot contradict the log.
                if meta.last.index <= follower.received && !self.log.contains(meta.last) {
                    self.drop_message(leader, DropReason::Contradiction);
                    return;
                }
                self.install(meta);
                self.merge_incarnations(&met);
            }
            self.confirm_installed(leader, meta.last);
        } else {
            let reply = SnapshotReply { last: meta.last, next_offset, installed: false };
            self.send(leader, Body::SnapshotReply(reply));
        }
    }

    /// Replaces this node's state with a snapshot. The commit index does not decrease, because the
    /// caller has checked that the snapshot ends after it.
    fn install(&mut self, meta: &SnapshotMeta) {
        // Entries that the snapshot covers no longer need to be written.
        for batch in &mut self.entries_to_persist {
            *batch = batch.after(meta.last.index);
        }
        let persist = self.next_persist();
        persist.truncate_from = persist.truncate_from.filter(|&from| meta.last.index < from);
        persist.install = Some(meta.clone());
        // The entries up to the old commit index match the snapshot. Later entries may conflict
        // with it.
        if self.log.contains(meta.last) {
            // The snapshot is a prefix of the log, so the entries after it are retained (§7).
            self.log.compact(meta.last.index.next());
            self.members.compact(meta.last.index);
        } else {
            self.disk.clamp(self.commit);
            self.log.reset(meta.last);
            let membership = Membership::clone(&meta.membership);
            self.members = MembershipHistory::new(meta.last, membership.clone());
            self.verified_senders = self.compute_verified_senders();
            self.effects.events.push(Event::MembershipChanged { membership });
            self.entries_to_persist.clear();
            self.next_persist().truncate_from = None;
        }
        self.snapshot = Some(meta.clone());
        self.commit = meta.last.index;
        self.applying = meta.last.index;
        self.record_received(meta.last.index);
        self.effects.apply.push(Apply::Install(meta.clone()));
        self.effects.events.push(Event::SnapshotInstalled { last: meta.last });
    }

    /// Tells the leader that this node has everything up to `last`.
    fn confirm_installed(&mut self, to: NodeId, last: LogId) {
        self.record_received(last.index);
        let reply = SnapshotReply { last, next_offset: 0, installed: true };
        self.send_after_persist(to, Body::SnapshotReply(reply));
    }
}
