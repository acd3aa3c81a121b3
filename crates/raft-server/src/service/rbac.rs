//! Applies the key-value store's RBAC to `raft.v1` requests. Other state machines have no users,
//! and receive commands and queries unchanged.

use bytes::Bytes;
use raft_api::reason::Reason;
use raft_api::status_warnings::DENIED;
use raft_etcd::{Client, count_denial};
use raft_kv::auth::Identity;
use raft_kv::request::StoreError;
use raft_replica::{Consistency, Outcome};
use tonic::Status;

use super::{ServiceContext, Services};
use crate::handle::{OperationKind, RequestError, RequestResult, SharedInspection};

/// An RBAC check failed: permission denied, or invalid credentials. The request had no effect.
#[derive(Clone, Copy, Debug)]
pub(super) struct RbacError(pub(super) StoreError);

/// The caller's identity for a call served by tonic. An unknown client has no permissions.
pub(super) fn identity_of<T>(request: &tonic::Request<T>) -> Identity {
    request.extensions().get().map_or(Identity::Invalid, |client: &Client| client.identity.clone())
}

impl ServiceContext {
    fn has_users(&self) -> bool {
        self.node.services == Services::WithKv
    }

    /// The command to append to the log on behalf of this client.
    pub(super) fn command_for(
        &self,
        identity: &Identity,
        command: Bytes,
    ) -> Result<Bytes, RbacError> {
        if !self.has_users() {
            return Ok(command);
        }
        self.handle.signals().auth.borrow().command_for(identity, command).map_err(RbacError)
    }

    /// The query to run on behalf of this client.
    pub(super) fn query_for(&self, identity: &Identity, query: Bytes) -> Result<Bytes, RbacError> {
        if self.has_users() { identity.query(query).map_err(RbacError) } else { Ok(query) }
    }

    /// Fails if the store denied the request, so that the client does not mistake the result for a
    /// success.
    pub(super) fn check_result(&self, result: &[u8]) -> Result<(), RbacError> {
        match StoreError::denial_in(result) {
            Some(error) if self.has_users() => Err(RbacError(error)),
            _ => Ok(()),
        }
    }

    /// Like [`ServiceContext::check_result`], but for a [`RequestResult`].
    pub(super) fn rbac_error(&self, result: &RequestResult) -> Option<RbacError> {
        let Ok(Outcome::Applied { result, .. } | Outcome::Read { result, .. }) = result else {
            return None;
        };
        self.check_result(result).err()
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
                (Reason::Denied, format!("{DENIED}: insufficient permissions"))
            }
            error => (Reason::Credentials, format!("{DENIED}: {error}")),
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
        match error.report() {
            (Reason::Denied, message) => Reason::Denied.attach(Self::permission_denied(message)),
            (reason, message) => reason.attach(Self::unauthenticated(message)),
        }
    }
}
