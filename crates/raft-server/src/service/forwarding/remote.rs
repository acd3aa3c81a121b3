//! Sends one attempt of a write to a leader on another node.

use std::error::Error as _;
use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use raft_api::pb::{self, Reason};
use raft_core::{Index, NodeId, Term};
use raft_replica::{Outcome, Owner, SessionHeader};
use raft_rpc::Loss;
use raft_rpc::client::Broken;
use tonic::Status;
use tonic::codegen::http::uri::PathAndQuery;

use super::{Attempt, ForwardError, Forwarder, ServedRequest, Task};
use crate::service::leader_channel::LeaderConnection;
use crate::service::owners::{self, INTERNAL_OWNER};
use crate::service::peer;

const PROPOSE: PathAndQuery = PathAndQuery::from_static(peer::PROPOSE);
const OPEN_SESSION: PathAndQuery = PathAndQuery::from_static(peer::OPEN_SESSION);

impl Forwarder {
    /// Sends a write to the leader, and returns its response, or this node's own result if that
    /// comes first. If the leader changes in the meantime, the write must be resent to the new one.
    pub(super) async fn forward(
        &self,
        leader: NodeId,
        task: &Task,
        client: &Owner,
        attempt: &Attempt,
    ) -> Result<ServedRequest, ForwardError> {
        let mut view = self.context.handle.watch();
        // An error means that this node is exiting. The leader can still respond.
        let mut leader_changed = pin!(
            async {
                view.wait_for(|view| view.leader.is_some_and(|current| current != leader))
                    .await
                    .is_ok()
            }
            .fuse()
        );
        let leader_change_error = |refusal| {
            self.failure(refusal, format!("{leader} lost leadership before it responded"))
        };

        let connection = tokio::select! {
            biased;
            connection = self.leader.get(&self.context, leader, self.message_bytes_max) => connection,
            true = &mut leader_changed => return Err(leader_change_error(pb::Refusal::NotLeader)),
        };
        let connection =
            connection.map_err(|message| self.failure(pb::Refusal::NotLeader, message))?;

        let delay_max = attempt.start_sending().ok_or_else(|| self.not_sent_error())?;
        let applied_here = self.await_local_result(task);
        let response = tokio::select! {
            biased;
            Some(served) = applied_here => return Ok(served),
            response = self.send_to_leader(&connection, task, client, delay_max) => response,
            true = leader_changed => return Err(leader_change_error(pb::Refusal::OutcomeUnknown)),
        };

        match response {
            Ok((header, _, served)) if header.success => Ok(served),
            Ok((header, reason, _)) => {
                let maybe_applied = header.refusal() == pb::Refusal::OutcomeUnknown;
                Err(ForwardError { header, reason, maybe_applied })
            }
            Err(status) => {
                let transport_error =
                    status.source().and_then(|source| source.downcast_ref::<Broken>());
                if transport_error.is_some() && self.leader.discard(&connection) {
                    self.context.node.forwarding.record_break(status.message());
                }
                let refusal = match transport_error {
                    Some(Broken::NotSent(_)) => pb::Refusal::NotLeader,
                    Some(_) | None => pb::Refusal::OutcomeUnknown,
                };
                Err(self.failure(refusal, format!("{leader}: {}", status.message())))
            }
        }
    }

    /// Resolves when this node has applied the write. Returns `None` if only the leader's response
    /// can tell the result, or if the event loop is overloaded or stopping.
    async fn await_local_result(&self, task: &Task) -> Option<ServedRequest> {
        let handle = &self.context.handle;
        let Task::Write { session, client, .. } = task else { return None };
        if !handle.view().may_commit {
            return None;
        }
        let pb::Session { id, sequence, first_outstanding } = *session;
        let session = SessionHeader { id, sequence, first_outstanding };
        let applied = handle.await_write(session, client.clone());
        if *client == INTERNAL_OWNER {
            return self.convert_result(Ok(applied.await.ok()?)).ok();
        }
        // A client with its own session is told whether its write was a duplicate. This node may
        // only now apply an earlier attempt that has already been acknowledged.
        let (applied, earlier) = tokio::join!(applied, handle.catch_up());
        let served = self.convert_result(Ok(applied.ok()?)).ok()?;
        let is_new = matches!(earlier, Ok(Outcome::Read { applied, .. }) if applied < served.index);
        (is_new || served.duplicate).then_some(served)
    }

    /// Sends a write to the leader.
    async fn send_to_leader(
        &self,
        connection: &LeaderConnection,
        task: &Task,
        client: &Owner,
        delay_max: Duration,
    ) -> Result<(pb::Header, Reason, ServedRequest), Status> {
        let max = self.message_bytes_max;
        let Task::Write { command, session, .. } = task else {
            let request = owners::forwarded(client, Bytes::new(), None, delay_max);
            let opened: pb::OpenSessionResponse =
                connection.channel.unary(OPEN_SESSION, &request, max).await?;
            let header = opened.header.unwrap_or_default();
            let index = Index(header.index);
            let served =
                ServedRequest { index, session: opened.session_id, ..ServedRequest::default() };
            return Ok((header, Reason::Other, served));
        };

        let request = owners::forwarded(client, command.clone(), Some(*session), delay_max);
        let response = match connection.stream_for(command.len()) {
            Some(writes) => match writes.call(request).await {
                Ok(response) => prost::Message::decode(response)
                    .map_err(|error: prost::DecodeError| Status::internal(error.to_string()))?,
                Err(Loss::Broken(status)) => return Err(status),
                Err(Loss::NotSent) => {
                    let message = "the leader closed the write stream".to_owned();
                    let rejection = self.failure(pb::Refusal::NotLeader, message);
                    pb::ProposeResponse::refused(rejection.header, rejection.reason)
                }
            },
            None => Box::pin(connection.channel.unary(PROPOSE, &request, max)).await?,
        };
        let reason = response.reason();
        let duplicate = response.duplicate;
        let (header, result) = response.into_header_and_result();
        let leader_term = Some(Term(header.term));
        let served = ServedRequest {
            index: Index(header.index),
            leader_term,
            result,
            duplicate,
            session: 0,
        };
        Ok((header, reason, served))
    }
}
