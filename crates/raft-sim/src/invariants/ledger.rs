//! The ground truth about all nodes: every entry ever committed, and each disk's expected contents.

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{
    Entry, Incarnation, Index, LogId, MemberId, Membership, NodeId, Payload, Persist, Term,
};

use super::View;
use crate::rng::{FNV_START, fnv};

/// An entry that some node knew to be committed.
#[derive(Clone, Debug)]
pub struct Committed {
    /// The entry.
    pub entry: Entry,
    /// A checksum of the entry's payload.
    pub check: u64,
    /// The term of the first node that knew the entry to be committed. This is the term of the
    /// leader that committed it.
    pub in_term: Term,
}

/// The ground truth about all nodes.
#[derive(Clone, Debug)]
pub struct Ledger {
    /// All entries that were ever committed. Entry `i` is at position `i - 1`.
    committed: Vec<Committed>,
    /// The last index inherited from a former cluster, whose disks no longer count.
    inherited: Index,
    /// The committed memberships in log order, starting with the initial one.
    memberships: Vec<(LogId, Membership)>,
    /// Memberships that a node has appended and that may still be committed.
    appended: BTreeMap<LogId, Membership>,
    /// Each disk's expected contents.
    pub disks: BTreeMap<NodeId, DiskModel>,
    /// The voters without which the first election may proceed.
    pub excused: BTreeSet<NodeId>,
    /// The members whose disks were replaced. The cluster must never rely on them again.
    lost: BTreeSet<MemberId>,
    /// What members' disks held before they were replaced or reverted.
    former_disks: Vec<(MemberId, DiskModel)>,
    /// For each reverted disk, the last entry that was committed at the time.
    reverted_at: BTreeMap<NodeId, LogId>,
    /// The nodes whose disk was replaced since they were last members.
    with_new_disk: BTreeSet<NodeId>,
    /// The nodes whose disk was ever replaced or reverted.
    with_lost_state: BTreeSet<NodeId>,
}

/// The data that a new cluster's first node inherited from the old cluster.
#[derive(Clone, Debug)]
pub struct RecoveredState {
    /// The node.
    pub node: NodeId,
    /// The node's complete log in the old cluster, from the first entry. The new cluster treats all
    /// of it as committed.
    pub entries: Vec<Entry>,
    /// The contents of the node's new disk.
    pub disk: DiskModel,
}

/// A disk's expected contents, according to the WAL writer's jobs and completions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskModel {
    /// The term.
    pub term: Term,
    /// The vote in this term.
    pub vote: Option<NodeId>,
    /// Whether the node has recorded that it may have lost state.
    pub in_doubt: bool,
    /// The known members and their incarnations.
    pub peers: BTreeMap<MemberId, Incarnation>,
    /// The latest snapshot referenced by the WAL.
    pub snapshot: Option<LogId>,
    /// The term and the checksum of each entry.
    pub entries: BTreeMap<Index, (Term, u64)>,
    /// The disk contents if an interrupted write succeeded after all.
    pub perhaps: Option<Box<DiskModel>>,
}

impl Ledger {
    /// Creates an empty ledger.
    pub fn new(ids: &[NodeId], bootstrap: &Membership) -> Self {
        Self {
            committed: Vec::new(),
            inherited: Index(0),
            memberships: vec![(LogId::ZERO, bootstrap.clone())],
            appended: BTreeMap::new(),
            disks: ids.iter().map(|&id| (id, DiskModel::default())).collect(),
            excused: BTreeSet::new(),
            lost: BTreeSet::new(),
            former_disks: Vec::new(),
            reverted_at: BTreeMap::new(),
            with_new_disk: BTreeSet::new(),
            with_lost_state: BTreeSet::new(),
        }
    }

    /// Initialises the ledger with a former cluster's data and these members.
    pub(super) fn inherit(&mut self, members: &Membership, recovered_state: RecoveredState) {
        let RecoveredState { node, entries, disk } = recovered_state;
        let last = entries.last().map_or_default(|entry| entry.id);
        let known =
            |entry: Entry| Committed { check: checksum(&entry.payload), in_term: last.term, entry };
        self.committed = entries.into_iter().map(known).collect();
        self.inherited = last.index;
        self.memberships = vec![(last, members.clone())];
        self.disks.insert(node, disk);
    }

    /// The committed memberships in log order, starting with the initial one.
    pub fn memberships(&self) -> &[(LogId, Membership)] {
        &self.memberships
    }

    /// The last committed membership.
    pub fn membership(&self) -> &Membership {
        let (_, membership) = self.memberships.last().expect("the initial membership exists");
        membership
    }

    /// All memberships that may form a quorum from now on: the last committed one, and its possible
    /// successors.
    pub fn possible(&self) -> impl Iterator<Item = &Membership> {
        std::iter::once(self.membership()).chain(self.appended.values())
    }

    /// The committed memberships from the one that was active at `index`.
    pub fn memberships_since(&self, index: Index) -> impl Iterator<Item = &Membership> {
        let active = self.memberships.iter().rposition(|(id, _)| id.index <= index);
        self.memberships[active.unwrap_or(0)..].iter().map(|(_, membership)| membership)
    }

    /// Whether this member's disk is gone.
    pub fn is_lost(&self, membership: &Membership, id: NodeId) -> bool {
        membership.member_id(id).is_some_and(|member| self.lost.contains(&member))
    }

    /// Whether a node's disk was reverted, and still lacks entries that were committed by then.
    pub fn lacks_reverted_entries(&self, id: NodeId) -> bool {
        self.reverted_at.get(&id).is_some_and(|&entry| !self.disks[&id].holds(entry))
    }

    /// Whether a node may find a doubt on its disk when it starts.
    pub fn is_in_doubt(&self, id: NodeId) -> bool {
        self.disks.get(&id).is_some_and(|disk| {
            disk.in_doubt || disk.perhaps.as_ref().is_some_and(|after| after.in_doubt)
        })
    }

    /// Whether this member's disk holds an entry, or held it before it was replaced or reverted.
    pub(super) fn has_persisted(&self, membership: &Membership, id: NodeId, entry: LogId) -> bool {
        let held = |(member, disk): &(MemberId, DiskModel)| {
            membership.member_id(id) == Some(*member) && disk.holds(entry)
        };
        let holds = self.disks.get(&id).is_some_and(|disk| disk.holds(entry));
        (holds && !self.is_lost(membership, id)) || self.former_disks.iter().any(held)
    }

    /// Whether the node's disk was replaced since the node was last a member.
    pub(super) fn has_new_disk(&self, id: NodeId) -> bool {
        self.with_new_disk.contains(&id)
    }

    /// Whether a node's disk was ever replaced or reverted.
    pub fn has_lost_state(&self, id: NodeId) -> bool {
        self.with_lost_state.contains(&id)
    }

    /// Records that the disk of a current or former member was wiped.
    pub fn wipe(&mut self, id: NodeId) {
        let members = self.replace_disk(id, DiskModel::default());
        self.lost.extend(members);
        self.with_new_disk.insert(id);
        self.reverted_at.remove(&id);
    }

    /// Records that a node's disk was reverted to these contents.
    pub fn revert(&mut self, id: NodeId, disk: DiskModel) {
        self.replace_disk(id, disk);
        if let Some(last) = self.committed.last() {
            self.reverted_at.insert(id, last.entry.id);
        }
    }

    /// Replaces a disk's contents, and returns the members that it has served as. A leader already
    /// counts the acknowledgements of a member whose addition is uncommitted.
    fn replace_disk(&mut self, id: NodeId, disk: DiskModel) -> BTreeSet<MemberId> {
        let former = std::mem::replace(self.disk(id), disk);
        let members = self.possible().filter_map(|membership| membership.member_id(id));
        let members: BTreeSet<_> = members.filter(|member| !self.lost.contains(member)).collect();
        self.former_disks.extend(members.iter().map(|&member| (member, former.clone())));
        self.with_lost_state.insert(id);
        members
    }

    /// Records that a node has appended this membership.
    pub(super) fn on_membership(&mut self, id: LogId, membership: &Membership) {
        if self.commit() < id.index {
            self.appended.insert(id, membership.clone());
        }
    }

    /// The committed entry at `index`.
    pub fn committed(&self, index: Index) -> Option<&Committed> {
        let position = index.0.checked_sub(1).and_then(|position| usize::try_from(position).ok());
        position.and_then(|position| self.committed.get(position))
    }

    /// Whether a different entry is committed at the index of this entry.
    pub fn contradicts(&self, id: LogId) -> bool {
        self.committed(id.index).is_some_and(|committed| committed.entry.id != id)
    }

    /// All committed entries.
    pub fn all_committed(&self) -> &[Committed] {
        &self.committed
    }

    /// The last index inherited from a former cluster.
    pub(super) fn inherited(&self) -> Index {
        self.inherited
    }

    /// The last index known to be committed.
    pub fn commit(&self) -> Index {
        Index(self.committed.len() as u64)
    }

    /// The disk of a node.
    pub fn disk(&mut self, id: NodeId) -> &mut DiskModel {
        self.disks.entry(id).or_default()
    }

    /// Adds the entries that this node is the first to commit.
    pub(super) fn on_turn(&mut self, view: &View<'_>) -> Result<(), String> {
        let node = view.node();
        while self.commit() < node.commit_index() {
            let index = self.commit().next();
            let Some(entry) = node.entry(index) else {
                return Err(format!(
                    "{} has {index} in a snapshot, but no node committed it",
                    view.id
                ));
            };
            if let Payload::Config(membership) = &entry.payload {
                self.on_committed(entry.id, membership);
            }
            let check = checksum(&entry.payload);
            self.committed.push(Committed { entry: entry.clone(), check, in_term: node.term() });
        }
        let commit = self.commit();
        self.appended.retain(|id, _| commit < id.index);
        Ok(())
    }

    fn on_committed(&mut self, id: LogId, membership: &Membership) {
        for removed in self.membership().members().difference(&membership.members()) {
            if !self.is_lost(self.membership(), *removed) {
                self.with_new_disk.remove(removed);
            }
        }
        self.memberships.push((id, membership.clone()));
    }
}

/// Whether `holds` is true for a majority of the voters, and in a joint configuration for a
/// majority of each half.
pub fn has_quorum(membership: &Membership, holds: impl Fn(NodeId) -> bool) -> bool {
    let count = |half: &BTreeSet<NodeId>| half.iter().filter(|&&id| holds(id)).count();
    let has_majority = |half: &BTreeSet<NodeId>| half.len() < 2 * count(half);
    has_majority(&membership.voters)
        && (membership.outgoing.is_empty() || has_majority(&membership.outgoing))
}

impl DiskModel {
    /// Records that these writes have started.
    pub fn begin(&mut self, persists: &[Persist]) {
        let mut after = Self { perhaps: None, ..self.clone() };
        for persist in persists {
            after.apply(persist);
        }
        self.perhaps = Some(Box::new(after));
    }

    /// Records that the writes are durable.
    pub fn finish(&mut self) {
        if let Some(after) = self.perhaps.take() {
            *self = *after;
        }
    }

    /// The last entry in the log or the snapshot.
    pub fn last(&self) -> LogId {
        let last =
            self.entries.last_key_value().map(|(&index, &(term, _))| LogId::new(term, index));
        last.max(self.snapshot).unwrap_or_default()
    }

    /// Whether the disk has this entry, or a snapshot covers it.
    pub fn holds(&self, id: LogId) -> bool {
        self.snapshot.is_some_and(|last| id.index <= last.index)
            || self.entries.get(&id.index).is_some_and(|&(term, _)| term == id.term)
    }

    /// Applies a write in the order that raft-core documents.
    fn apply(&mut self, persist: &Persist) {
        if let Some(meta) = &persist.install {
            let continues =
                self.entries.get(&meta.last.index).is_some_and(|&(term, _)| term == meta.last.term);
            let kept = self.entries.split_off(&meta.last.index.next());
            self.entries = if continues { kept } else { BTreeMap::new() };
            self.snapshot = Some(meta.last);
        }
        if let Some(compact) = &persist.compact {
            self.entries = self.entries.split_off(&compact.first_kept);
            // Compaction does not replace a newer snapshot installed by the same write.
            self.snapshot = self.snapshot.max(Some(compact.snapshot.last));
        }
        if let Some(from) = persist.truncate_from {
            drop(self.entries.split_off(&from));
        }
        if let Some(hard_state) = &persist.hard_state {
            self.term = hard_state.term;
            self.vote = hard_state.vote;
            self.in_doubt = hard_state.in_doubt;
            self.peers.clone_from(&hard_state.peers);
        }
        for entry in &persist.entries {
            self.entries.insert(entry.id.index, (entry.id.term, checksum(&entry.payload)));
        }
    }
}

/// A checksum of an entry's payload.
pub(crate) fn checksum(payload: &Payload) -> u64 {
    match payload {
        Payload::Noop => 1,
        Payload::Data(data) => fnv(FNV_START, data),
        Payload::Config(membership) => fnv(FNV_START, format!("{membership:?}").as_bytes()),
    }
}
