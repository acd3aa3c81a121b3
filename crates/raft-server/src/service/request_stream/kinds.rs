//! The differences between write streams and read streams.

use bytes::Bytes;
use prost::Message;
use raft_api::pb::{self, ForwardedRequest};
use raft_replica::{Consistency, Owner, Refused};
use smallvec::SmallVec;

use crate::handle::{Operation, OperationKind, RequestError, Write};
use crate::service::owners;
use crate::service::rbac::{Payload, Sender};
use crate::service::{ServiceContext, command};

/// A request in a stream. Unary calls on the fast path share its conversion.
pub(in crate::service) trait StreamedRequest: Send + Sized + 'static {
    type Message: Message + Default;
    const KIND: OperationKind;
    /// The error returned if the result is lost or exceeds the response budget.
    const LOST: Refused;

    /// Converts a message from `sender`. A node has no `identity`, because its messages carry those
    /// of its clients.
    fn from_message(
        message: Self::Message,
        context: &ServiceContext,
        sender: &Owner,
        identity: Option<Sender<'_>>,
    ) -> Result<Self, RequestError>;

    fn bytes(&self) -> usize;

    fn operation(batch: SmallVec<Self, 1>) -> Operation;
}

impl StreamedRequest for Write {
    type Message = ForwardedRequest;
    const KIND: OperationKind = OperationKind::Write;
    const LOST: Refused = Refused::OutcomeUnknown;

    fn from_message(
        message: ForwardedRequest,
        context: &ServiceContext,
        sender: &Owner,
        identity: Option<Sender<'_>>,
    ) -> Result<Self, RequestError> {
        let client = owners::from_request(&message, sender);
        let delay_max = owners::delay_max(&message);
        let data = context.attach_identity(identity, Payload::Command(message.data))?;
        Ok(Self { client, kind: command(data, message.session)?, delay_max })
    }

    fn bytes(&self) -> usize {
        Self::bytes(self)
    }

    fn operation(batch: SmallVec<Self, 1>) -> Operation {
        Operation::Propose(batch)
    }
}

/// A query for the state machine. In a stream, every read is linearizable.
pub(in crate::service) struct Read(pub(in crate::service) Bytes);

impl StreamedRequest for Read {
    type Message = pb::QueryRequest;
    const KIND: OperationKind = OperationKind::Read;
    const LOST: Refused = Refused::Overloaded;

    fn from_message(
        message: pb::QueryRequest,
        context: &ServiceContext,
        _sender: &Owner,
        identity: Option<Sender<'_>>,
    ) -> Result<Self, RequestError> {
        Ok(Self(context.attach_identity(identity, Payload::Query(message.data))?))
    }

    fn bytes(&self) -> usize {
        self.0.len()
    }

    fn operation(batch: SmallVec<Self, 1>) -> Operation {
        let queries = batch.into_iter().map(|read| read.0).collect();
        Operation::Query { queries, consistency: Consistency::Linearizable }
    }
}
