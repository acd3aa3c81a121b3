//! Disk cloning and disaster recovery: running a second process on a copy of a node's disk, and
//! bootstrapping a new cluster from the disk.

use std::path::Path;
use std::sync::Arc;

use raft_core::{ClusterId, Entry, Incarnation, Membership, NodeId};
use raft_replica::{
    Disk, ForceNewClusterError, LogInspection, NewCluster, RevisionBump, StorageError,
    force_new_cluster, inspect,
};

use super::{End, Host, ROOT};
use crate::agenda::{Env, Party};
use crate::contact;
use crate::disk::SimDisk;
use crate::invariants::{DiskModel, Ledger, RecoveredState, Violation};
use crate::machine::SimStore;
use crate::rng::Rng;
use crate::scenario::Scenario;

impl Host {
    /// Creates a machine at another address with a copy of this disk. Its process is not started.
    #[must_use]
    pub fn copy(&self, scenario: &Scenario, at: NodeId) -> Self {
        let mut copy = Self::new(scenario, self.id);
        copy.rng = Rng::stream(scenario.seed, &format!("host {at}"));
        copy.latency_rng = Rng::stream(scenario.seed, &format!("timing {at}"));
        copy.disk = self.disk.copy();
        copy.bootstrap.clone_from(&self.bootstrap);
        copy.at = at;
        copy.party = Party::Copies;
        copy.cluster = self.cluster;
        copy.is_on = true;
        copy
    }

    /// Marks this node as a remnant of a cluster that has lost its quorum.
    pub fn is_left_behind(&mut self) {
        self.party = Party::Former;
    }

    /// Bootstraps a cluster from the disk, as `raft-server recover` does, and leaves the process
    /// stopped. Returns the new membership and the inherited data, or `None` if the disk is empty.
    pub fn found_anew(
        &mut self,
        env: &mut Env,
        (cluster, incarnation): (ClusterId, Incarnation),
    ) -> Result<Option<(Membership, RecoveredState)>, Violation> {
        if self.process.is_some() {
            self.end(env, End::Kill);
        }
        self.heal();
        self.disk.restore();
        let recovery_error = |error: &dyn std::fmt::Display| {
            let description = format!("{} cannot be recovered: {error}", self.id);
            Violation::named("a survivor's disk can start a new cluster")(description)
        };
        let dir = Path::new(ROOT).join(format!("{}", self.id));
        let dir = dir.as_path();
        let old: Arc<dyn Disk> = Arc::new(self.disk.clone());
        if old.list(dir).is_err() {
            return Ok(None); // The node's process never created its directory.
        }

        let new_disk = SimDisk::new(Path::new(ROOT));
        let new: Arc<dyn Disk> = Arc::new(new_disk.clone());
        let settings = NewCluster {
            cluster,
            name: "founded anew".to_owned(),
            contact: contact::of(self.id),
            incarnation,
            segment_bytes: env.scenario.options(self.id, 0).segment_bytes,
            memory_budget: u64::MAX,
            revision_bump: RevisionBump::By(1_000_000_000),
        };
        let empty = SimStore::empty(env.scenario.workload);
        let bootstrapped = match force_new_cluster((&old, dir), (&new, dir), settings, empty) {
            Ok(bootstrapped) => bootstrapped,
            Err(ForceNewClusterError::Nothing { .. }) => return Ok(None),
            Err(error) => return Err(recovery_error(&error)),
        };

        let read = |disk| inspect(disk, dir).map_err(|error: StorageError| recovery_error(&error));
        let before = read(&old)?;
        let after = read(&new)?;
        let entries = whole_log(&env.witness.ledger, &before.log);
        let last = entries.last().map(|entry| entry.id);
        if last != Some(bootstrapped.last) {
            return Err(recovery_error(&format!(
                "the new cluster starts at {:?}, not {last:?}",
                bootstrapped.last
            )));
        }

        let disk = DiskModel {
            term: after.log.hard_state.term,
            vote: after.log.hard_state.vote,
            peers: after.log.hard_state.peers,
            snapshot: after.log.snapshot.map(|meta| meta.last),
            ..DiskModel::default()
        };
        self.disk = new_disk;
        self.cluster = cluster;
        self.party = Party::Cluster;
        self.is_copy = false;
        self.backups.clear();
        self.bootstrap = Membership::default();
        Ok(Some((bootstrapped.membership, RecoveredState { node: self.id, entries, disk })))
    }
}

/// The complete log of a disk. The ledger supplies the entries that the disk no longer holds: a
/// snapshot covers them, so they are committed.
fn whole_log(ledger: &Ledger, log: &LogInspection) -> Vec<Entry> {
    let covered = usize::try_from(log.base.index.0).unwrap_or(usize::MAX);
    let committed = ledger.all_committed().iter().take(covered);
    committed.map(|known| known.entry.clone()).chain(log.entries.iter().cloned()).collect()
}
