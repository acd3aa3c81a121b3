//! Applies the key-value store's RBAC to `raft.v1` requests. Other state machines have no users,
//! and receive commands and queries unchanged.
//!
//! Every transport passes its requests through [`ServiceContext::attach_identity`], and their
//! results through [`ServiceContext::check_denial`]. [`ServiceContext::run_as`] does both.

use bytes::Bytes;
use raft_api::pb::Reason;
use raft_etcd::{Client, ConnectionInfo, count_denial};
use raft_kv::auth::Identity;
use raft_kv::request::{StoreError, attribute};
use raft_replica::{Consistency, Outcome};
use raft_rpc::Reservation;
use tonic::Status;

use super::forwarding::ServedRequest;
use super::{ServiceContext, Services};
use crate::handle::{OperationKind, RequestError, SharedInspection};

/// An RBAC check failed: permission denied, or invalid credentials. The request had no effect.
#[derive(Clone, Copy, Debug)]
pub(super) struct RbacError(pub(super) StoreError);

/// The client that has sent a request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sender<'a> {
    pub(super) identity: &'a Identity,
    pub(super) connection: &'a ConnectionInfo,
}

/// An encoded request for the state machine.
pub(super) enum Payload {
    Command(Bytes),
    Query(Bytes),
}

/// The outcome of a request that reached the state machine.
pub(super) trait Executed {
    /// The state machine's encoded result.
    fn result(&self) -> &[u8];
}

impl Executed for Outcome {
    fn result(&self) -> &[u8] {
        match self {
            Self::Applied { result, .. } | Self::Read { result, .. } => result,
            _ => &[],
        }
    }
}

impl Executed for ServedRequest {
    fn result(&self) -> &[u8] {
        &self.result
    }
}

impl Executed for (ServedRequest, Option<Reservation>) {
    fn result(&self) -> &[u8] {
        &self.0.result
    }
}

/// The caller's identity for a call served by tonic. An unknown client has no permissions.
pub(super) fn identity_of<T>(request: &tonic::Request<T>) -> Identity {
    request.extensions().get().map_or(Identity::Invalid, |client: &Client| client.identity.clone())
}

impl ServiceContext {
    fn has_users(&self) -> bool {
        self.node.services == Services::WithKv
    }

    /// Adds the client's identity to a request, so that the store can authorize it. A command from
    /// the peer port has no `sender`, because the forwarding node has already added it.
    pub(super) fn attach_identity(
        &self,
        sender: Option<Sender<'_>>,
        payload: Payload,
    ) -> Result<Bytes, RbacError> {
        let identified = match (payload, sender) {
            (Payload::Command(data) | Payload::Query(data), _) if !self.has_users() => Ok(data),
            (Payload::Command(command), None) => Ok(command),
            (Payload::Command(command), Some(Sender { identity, connection })) => {
                let command = attribute(command, || connection.author(identity));
                self.handle.signals().auth.borrow().command_for(identity, command)
            }
            (Payload::Query(query), _) => {
                sender.map_or(&Identity::Anonymous, |sender| sender.identity).query(query)
            }
        };
        identified.map_err(RbacError)
    }

    /// Fails if the store denied the request, so that the client does not mistake the result for a
    /// success.
    pub(super) fn check_denial<E>(
        &self,
        outcome: &Result<impl Executed, E>,
    ) -> Result<(), RbacError> {
        let Ok(executed) = outcome else { return Ok(()) };
        match StoreError::denial_in(executed.result()) {
            Some(error) if self.has_users() => Err(RbacError(error)),
            _ => Ok(()),
        }
    }

    /// Runs a request on behalf of a client. The inner error is that of `run`.
    pub(super) async fn run_as<T: Executed, E, F: Future<Output = Result<T, E>>>(
        &self,
        client: &Client,
        payload: Payload,
        run: impl FnOnce(Bytes) -> F,
    ) -> Result<Result<T, E>, RbacError> {
        let sender = Sender { identity: &client.identity, connection: &client.connection };
        let data = self.attach_identity(Some(sender), payload)?;
        let outcome = run(data).await;
        self.check_denial(&outcome)?;
        Ok(outcome)
    }

    /// Fails unless the client has full access according to this node's applied state.
    pub(super) fn check_admin(&self, identity: &Identity) -> Result<(), RbacError> {
        let rights = self.handle.signals().auth.borrow().rights(identity);
        rights.and_then(|rights| rights.check_all()).map_err(RbacError)
    }

    /// Like [`ServiceContext::check_admin`], but first catches up with all acknowledged changes.
    /// The inner error says why the node could not catch up.
    pub(super) async fn confirm_admin(
        &self,
        identity: Identity,
    ) -> Result<Result<(), RequestError>, RbacError> {
        if self.has_users() && identity != Identity::Node {
            let noop = SharedInspection::new(Box::new(|_store| ()));
            let read =
                self.handle.inspect(noop, Consistency::Linearizable, OperationKind::Internal);
            if let Err(error) = read.await {
                return Ok(Err(error));
            }
        }
        self.check_admin(&identity).map(Ok)
    }
}

impl RbacError {
    /// Counts the denial, and returns its reason and its message.
    fn report(self) -> (Reason, String) {
        count_denial();
        match self.0 {
            StoreError::PermissionDenied => {
                (Reason::Denied, "access denied: insufficient permissions".to_owned())
            }
            error => (Reason::Credentials, format!("access denied: {error}")),
        }
    }
}

impl From<RbacError> for RequestError {
    fn from(error: RbacError) -> Self {
        let (reason, message) = error.report();
        Self::Denied(reason, message)
    }
}

impl From<RbacError> for Status {
    fn from(error: RbacError) -> Self {
        let (reason, message) = error.report();
        denial_status(reason, message)
    }
}

/// The status of a unary call that failed with [`RequestError::Denied`].
pub(super) fn denial_status(reason: Reason, message: String) -> Status {
    reason.attach(match reason {
        Reason::Denied => Status::permission_denied(message),
        _ => Status::unauthenticated(message),
    })
}
