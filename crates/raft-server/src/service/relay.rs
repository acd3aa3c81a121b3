//! Proxies the `OpenSession` and `Propose` methods of `raft.v1.ManagementRpc` at the request of a
//! client that cannot reach the leader.
//!
//! These calls use the regular paths, so the usual permission checks apply. The client's metadata
//! is stripped, so a request is never forwarded twice.

use std::sync::Arc;

use raft_api::pb;
use raft_etcd::{WriteDeadline, until_of};
use tonic::Request;

use super::forwarding::{Forwarder, ServedRequest};
use super::owners;
use super::rbac::{Payload, RbacError};

/// Returns the forwarder if the client requested forwarding.
pub(super) fn requested_forwarder<T>(request: &Request<T>) -> Option<Arc<Forwarder>> {
    if !request.metadata().contains_key(pb::FORWARD) {
        return None;
    }
    request.extensions().get().cloned()
}

pub(super) async fn open_session(
    forwarder: &Forwarder,
    request: Request<pb::OpenSessionRequest>,
) -> pb::OpenSessionResponse {
    let client = owners::from_call(&request);
    let (header, session_id) = match forwarder.open_session(client, until_of(&request)).await {
        Ok((index, session)) => (forwarder.context.header(index), session),
        Err(failure) => {
            let (header, _reason) = failure.into_header();
            (header, 0)
        }
    };
    pb::OpenSessionResponse { header: Some(header), session_id }
}

pub(super) async fn propose(
    forwarder: &Arc<Forwarder>,
    request: Request<pb::ProposeRequest>,
) -> Result<pb::ProposeResponse, RbacError> {
    let caller = raft_etcd::Client::of(&request);
    let client = owners::from_call(&request);
    let deadline = WriteDeadline::from_request(&request, forwarder.context.election_timeout());
    let pb::ProposeRequest { data, session } = request.into_inner();
    let write = |command| forwarder.write(command, session, client, deadline);
    Ok(match forwarder.context.run_as(&caller, Payload::Command(data), write).await? {
        Ok(ServedRequest { index, result, duplicate, .. }) => {
            pb::ProposeResponse::done(forwarder.context.header(index), result, duplicate)
        }
        Err(failure) => {
            let (header, reason) = failure.into_header();
            pb::ProposeResponse::refused(header, reason)
        }
    })
}
