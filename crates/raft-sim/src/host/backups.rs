//! Backups of a machine's disk, and restarts from them.

use std::collections::BTreeSet;

use raft_core::{Index, LogId, Membership, NodeId};

use super::{End, Host};
use crate::agenda::Env;
use crate::disk::SimDisk;
use crate::invariants::DiskModel;
use crate::sometimes::Mark;

/// How a backup replaces a node's files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Revert {
    /// The files are copied back. The server detects this at startup.
    Copy,
    /// The machine returns to a VM snapshot. The files look untouched.
    InPlace,
}

/// An earlier state of a disk.
pub(crate) struct Backup {
    disk: SimDisk,
    pub(crate) model: DiskModel,
    is_wal_settled: bool,
    /// The node's commit index and active membership at the time.
    pub(crate) commit: Index,
    pub(crate) membership: Membership,
}

impl Host {
    /// Backs up the disk, if the node is running and has data.
    pub(crate) fn back_up(&mut self, env: &mut Env) {
        let Some(replica) = self.replica() else { return };
        let model = env.witness.ledger.disk(self.id).clone();
        if model.last() == LogId::ZERO || self.disk.was_corrupted() {
            return;
        }
        env.witness.trace.note(env.now_us, format_args!("{} backs up {}", self.id, model.last()));
        self.backups.push(Backup {
            disk: self.disk.copy(),
            model,
            is_wal_settled: self.is_wal_settled,
            commit: replica.node().commit_index(),
            membership: replica.node().membership().clone(),
        });
    }

    pub(crate) fn backups(&self) -> &[Backup] {
        &self.backups
    }

    pub(crate) fn last_backup(&self) -> Option<&Backup> {
        self.backups.last()
    }

    /// Stops the process, and replaces the disk with its last backup.
    pub(crate) fn revert(&mut self, env: &mut Env, kind: Revert) {
        let last = self.backups.len().checked_sub(1).expect("the caller made a backup");
        self.revert_to(env, last, kind);
    }

    /// Stops the process, and replaces the disk with the backup at this position.
    pub(crate) fn revert_to(&mut self, env: &mut Env, position: usize, kind: Revert) {
        if self.process.is_some() {
            self.end(env, End::Power);
        }
        let Backup { disk, model, is_wal_settled, .. } = &self.backups[position];
        let last = model.last();
        env.witness.trace.note(env.now_us, format_args!("{} reverts to {last}: {kind:?}", self.id));
        env.witness.sometimes.hit(match kind {
            Revert::Copy => Mark::RevertedToCopy,
            Revert::InPlace => Mark::RevertedInPlace,
        });
        env.witness.on_revert(self.id, model.clone());
        self.disk = disk.copy();
        self.is_wal_settled = *is_wal_settled;
        self.is_copy = kind == Revert::Copy;
        self.has_bad_disk = true;
        self.refuses_to_start = false;
    }

    /// Gives the node a cluster file with these nodes, or with `None` an up-to-date one.
    pub(crate) fn set_listed_nodes(&mut self, nodes: Option<BTreeSet<NodeId>>) {
        self.listed_nodes = nodes;
    }

    /// Makes the next start detect that the directory is a copy.
    pub(crate) fn mark_as_copy(&mut self) {
        self.is_copy = true;
    }

    /// Whether the node is in doubt, or will be once it starts on its copied directory.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.is_copy || self.replica().is_some_and(|replica| replica.node().is_in_doubt())
    }
}
