//! Receives manual commands, and sends their responses.

use crate::control::{CommandSocket, ControlCommand, ControlResponse, PendingCommand};
use crate::events::{Event, Journal};
use crate::supervisor::Supervisor;

/// The control socket. By default, no commands are accepted.
#[derive(Debug, Default)]
pub(super) struct CommandServer {
    socket: Option<CommandSocket>,
}

impl CommandServer {
    /// Starts accepting commands. On failure, the supervisor reports the error and continues
    /// without them.
    pub(super) fn listen(&mut self, supervisor: &mut Supervisor) {
        match CommandSocket::listen(supervisor.cluster().run_dir()) {
            Ok(socket) => self.socket = Some(socket),
            Err(error) => {
                let text = format!("cannot accept commands from other terminals: {error}");
                supervisor.journal().record(&Event::note(text));
            }
        }
    }

    /// Waits for the next command; forever, if no commands are accepted.
    pub(super) async fn next_command(&mut self) -> PendingCommand {
        match &mut self.socket {
            Some(socket) => socket.next().await,
            None => std::future::pending().await,
        }
    }

    /// Logs a command, and returns it with the means to respond. An invalid command is rejected. A
    /// cancelled one is skipped, because the client has already reported it as failed.
    pub(super) async fn admit(
        &self,
        journal: &mut Journal,
        pending: PendingCommand,
    ) -> Option<(ControlCommand, PendingCommand)> {
        match pending.command.clone() {
            Ok(command) if pending.is_cancelled() => {
                let why = "the client closed the connection".to_owned();
                journal.record(&Event::Refused { what: command.to_string(), why });
                None
            }
            Ok(command) => {
                journal.record(&Event::Order { what: command.to_string() });
                Some((command, pending))
            }
            Err(why) => {
                self.respond(journal, pending, ControlResponse::Refused { why, hint: None }).await;
                None
            }
        }
    }

    pub(super) async fn respond(
        &self,
        journal: &mut Journal,
        pending: PendingCommand,
        response: ControlResponse,
    ) {
        if let Ok(command) = &pending.command
            && let ControlResponse::Refused { why, .. } = &response
        {
            journal.record(&Event::Refused { what: command.to_string(), why: why.clone() });
        }
        if let Some(socket) = &self.socket {
            socket.respond(pending, &response).await;
        }
    }
}
