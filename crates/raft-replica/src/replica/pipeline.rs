//! Decides when the steps of a transfer overlap: building and sending a snapshot, and receiving and
//! loading it.

use raft_core::{Index, Input, Instant, SnapshotCommand, SnapshotMeta};

use super::Replica;
use crate::jobs::{Job, SnapshotJob};
use crate::state_machine::StateMachine;

/// The steps that have started early.
#[derive(Debug, Default)]
pub(super) struct Pipeline {
    /// The snapshot that is being written, if it can already be read.
    pub(super) planned: Option<SnapshotMeta>,
    /// Whether a [`Job::Preload`] may hold a state.
    is_preloading: bool,
}

impl<S: StateMachine> Replica<S> {
    /// Whether the snapshot at `last` should be readable while it is being written. After a
    /// failure, readers wait for the outcome instead, so that they can turn to another node.
    pub(super) fn should_plan_snapshot(&self, last: Index) -> bool {
        // An application's state machine need not report its size.
        let (newest, newest_size) = self.newest_snapshot();
        self.is_snapshot_requested()
            && newest < last
            && self.has_several_chunks(self.state_bytes().max(newest_size))
            && !self.failed_snapshots.any()
    }

    pub(super) fn on_snapshot_planned(&mut self, now: Instant, meta: SnapshotMeta) {
        self.pipeline.planned = Some(meta.clone());
        self.node.step(now, Input::SnapshotPlanned(meta));
    }

    /// Restarts the transfers of the planned snapshot, unless it has been built.
    pub(super) fn end_plan(&mut self, now: Instant, built: Option<&SnapshotMeta>) {
        if let Some(planned) = self.pipeline.planned.take()
            && built != Some(&planned)
        {
            self.restart_transfers(now, &planned);
        }
    }

    /// Queues the core's commands. A node without a state loads a snapshot from its first chunk on.
    /// Any other node would need the memory for two states.
    pub(super) fn queue_commands(&mut self, commands: Vec<SnapshotCommand>) {
        for command in commands {
            let preloaded = match &command {
                SnapshotCommand::Stage { meta, offset: 0, data, .. }
                    if !data.is_empty()
                        && self.has_several_chunks(meta.size)
                        && self.may_preload() =>
                {
                    Some(meta.clone())
                }
                SnapshotCommand::Stage { .. } | SnapshotCommand::Read { .. } => None,
            };
            self.turn.snapshots.push(SnapshotJob(Job::Core(command)));
            if let Some(meta) = preloaded {
                self.turn.snapshots.push(SnapshotJob(Job::Preload(meta, self.loading_limits())));
                self.pipeline.is_preloading = true;
            }
        }
        if self.pipeline.is_preloading && !self.may_preload() {
            self.turn.snapshots.push(SnapshotJob(Job::CancelPreload));
            self.pipeline.is_preloading = false;
        }
    }

    fn may_preload(&self) -> bool {
        self.state.applied.index == Index(0) && !self.is_loading() && !self.is_under_pressure()
    }

    fn has_several_chunks(&self, bytes: u64) -> bool {
        (self.node.config().snapshot_chunk_bytes as u64) < bytes
    }
}
