//! Replays all of a test's commands on a new version of the state machine.
//!
//! A restarted test node replays only the few commands since its last snapshot. A production node
//! takes far fewer snapshots, so it may replay any of them.

use std::collections::BTreeMap;
use std::ops::RangeBounds;
use std::panic::{AssertUnwindSafe, catch_unwind};

use parking_lot::Mutex;
use raft_core::Index;
use raft_replica::{AppliedCommand, CommandSink, StateMachine};

use super::state::{difference, excerpt};
use crate::start::panic_message;

/// Every command that any node has applied, with its first result.
#[derive(Debug, Default)]
pub(super) struct CommandHistory(Mutex<BTreeMap<Index, AppliedCommand>>);

impl CommandSink for CommandHistory {
    fn record(&self, index: Index, applied: AppliedCommand) {
        self.0.lock().entry(index).or_insert(applied);
    }
}

impl CommandHistory {
    /// Applies the commands in these entries to an empty state. Fails at the first panic or changed
    /// reply.
    pub(super) fn replay<New: StateMachine + Default>(
        &self,
        entries: impl RangeBounds<Index>,
    ) -> Result<New, String> {
        // Holding the lock would block the running nodes.
        let commands = self.0.lock().clone();
        let mut machine = New::default();
        machine.use_version(1);
        for (index, applied) in commands.range(entries) {
            replay_command(&mut machine, applied).map_err(|reason| {
                format!("at entry {index} (`{}`), {reason}", excerpt(&applied.command))
            })?;
        }
        Ok(machine)
    }
}

fn replay_command(machine: &mut impl StateMachine, old: &AppliedCommand) -> Result<(), String> {
    let apply = AssertUnwindSafe(|| {
        machine.use_version(old.version);
        machine.apply_at_version(&old.command, old.version, old.time_ms)
    });
    let result =
        catch_unwind(apply).map_err(|panic| format!("it panicked: {}", panic_message(&*panic)))?;
    match difference("old version", &old.result, "new version", &result) {
        Some(lines) => Err(format!("the versions gave different replies:{lines}")),
        None => Ok(()),
    }
}
