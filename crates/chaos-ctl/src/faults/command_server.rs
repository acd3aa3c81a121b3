//! Receives manual commands, and sends their responses.

use crate::control::{
    CommandSocket, ControlCommand, ControlResponse, NodeView, PendingCommand, SupervisorView,
};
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

/// Polls the nodes for `chaos-ctl status`, which cannot query a third-party system itself.
pub(super) async fn view(supervisor: &mut Supervisor) -> SupervisorView {
    let view = supervisor.observe().await;
    let observer = supervisor.poller().observer;
    let nodes = view.responses().map(|(id, status)| NodeView {
        id: id.0,
        role: status.role,
        term: observer.has_terms().then_some(status.term),
        commit: Some(status.commit_index).filter(|index| *index > 0),
        applied: observer.has_applied().then_some(status.applied_index),
    });
    let running = supervisor.members().into_iter().filter(|id| supervisor.is_running(*id));
    SupervisorView {
        leader: view.leader().map(|(id, _)| id.0),
        is_healthy: supervisor.is_healthy(),
        nodes: nodes.collect(),
        problems: observer.client_problems(&running.collect::<Vec<_>>()),
    }
}
