//! Serves `OpenSession` and `Propose` of `raft.v1.ManagementRpc` for a client that cannot reach the
//! leader, and asks this node to forward them.
//!
//! Such a call has the same path as any other, so the same check of the client's rights precedes it.
//! The node forwards it without the client's metadata, so no request is forwarded twice.

use std::sync::Arc;

use raft_api::pb;
use raft_api::reason::ProposeAnswer;
use raft_etcd::until_of;
use tonic::Request;

use super::forwarding::{Forwarder, ServedRequest};
use super::owners;
use super::rights::Denial;

/// Returns the forwarder if the client has asked for it.
pub(super) fn forwarder_of<T>(request: &Request<T>) -> Option<Arc<Forwarder>> {
    if !request.metadata().contains_key(pb::FORWARD) {
        return None;
    }
    request.extensions().get().cloned()
}

pub(super) async fn open_session(
    forwarder: &Forwarder,
    request: Request<pb::OpenSessionRequest>,
) -> pb::OpenSessionResponse {
    let client = owners::of_call(&request);
    let (header, session_id) = match forwarder.open_session(client, until_of(&request)).await {
        Ok((index, session)) => (forwarder.context.header(index), session),
        Err(failure) => {
            let (header, _reason) = failure.into_refusal();
            (header, 0)
        }
    };
    pb::OpenSessionResponse { header: Some(header), session_id }
}

pub(super) async fn propose(
    forwarder: &Arc<Forwarder>,
    request: Request<pb::ProposeRequest>,
) -> Result<ProposeAnswer, Denial> {
    let client = owners::of_call(&request);
    let deadline = until_of(&request);
    let pb::ProposeRequest { data, session } = request.into_inner();
    Ok(match forwarder.write(data, session, client, deadline).await {
        Ok(ServedRequest { index, result, duplicate, .. }) => {
            forwarder.context.check_result(&result)?;
            ProposeAnswer::done(forwarder.context.header(index), result, duplicate)
        }
        Err(failure) => {
            let (header, reason) = failure.into_refusal();
            ProposeAnswer::refused(header, reason)
        }
    })
}
