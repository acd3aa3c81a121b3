//! Reports each applied command, so that a test can replay commands that the log has compacted.

use std::fmt::Debug;
use std::sync::Arc;

use bytes::Bytes;
use raft_core::Index;

use super::Replica;
use crate::envelope::{Content, Envelope};
use crate::request::Outcome;
use crate::state_machine::StateMachine;

/// The arguments and the result of one call to the state machine.
#[derive(Clone, Debug)]
pub struct AppliedCommand {
    /// The encoded command.
    pub command: Bytes,
    /// The state machine version.
    pub version: u32,
    /// The log time.
    pub time_ms: u64,
    /// The encoded reply.
    pub result: Bytes,
}

/// Receives the commands that a replica applies, without deduplicated retries.
pub trait CommandSink: Debug + Send + Sync {
    /// Called before the client receives the result, and again on replay after a restart.
    fn record(&self, index: Index, applied: AppliedCommand);
}

impl<S: StateMachine> Replica<S> {
    /// Reports all subsequent commands to `sink`.
    pub fn set_command_sink(&mut self, sink: Arc<dyn CommandSink>) {
        self.command_sink = Some(sink);
    }

    pub(super) fn report_command(&self, envelope: Option<&Envelope>, outcome: &Outcome) {
        if let Some(sink) = &self.command_sink
            && let Some(Envelope { content: Content::Command { command, .. }, .. }) = envelope
            && let Outcome::Applied { id, result, duplicate: false } = outcome
        {
            let applied = AppliedCommand {
                // A clone would keep the command's whole buffer alive.
                command: Bytes::copy_from_slice(command),
                version: self.state.machine_version,
                time_ms: self.state.sessions.clock_ms(),
                result: result.clone(),
            };
            sink.record(id.index, applied);
        }
    }
}
