//! Forwards calls to tonic services, and rejects non-gRPC requests.

use std::future::{pending, poll_fn};
use std::time::Instant;

use bytes::Bytes;
use h2::server::SendResponse;
use h2::{Reason, RecvStream};
use http::header::{ALLOW, CONTENT_TYPE, HeaderValue};
use http::request::Parts;
use http::{Method, Request, Response, StatusCode};
use tonic::Status;
use tonic::body::Body;
use tonic::metadata::MetadataValue;
use tonic::service::Routes;
use tower::Service as _;

use super::encoding::Encoding;
use crate::Permit;
use crate::body::pump;
use crate::response_budget::{Reservation, ResponseBudget};

/// Returns the rejection that the gRPC protocol specifies for a non-gRPC request. Without this
/// check, a web page could write to the store (CSRF).
pub(super) fn rejection_if_not_grpc(request: &Request<RecvStream>) -> Option<Response<()>> {
    let mut response = Response::new(());
    if request.method() != Method::POST {
        *response.status_mut() = StatusCode::METHOD_NOT_ALLOWED;
        response.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
        return Some(response);
    }
    let content_type = crate::header(request.headers(), CONTENT_TYPE.as_str())
        .map_or(&b""[..], HeaderValue::as_bytes);
    let rest = content_type.strip_prefix(b"application/grpc");
    if rest.is_some_and(|rest| matches!(rest.first(), None | Some(b'+' | b';'))) {
        return None;
    }
    *response.status_mut() = StatusCode::UNSUPPORTED_MEDIA_TYPE;
    Some(response)
}

/// Passes a call to tonic's services, until the caller's deadline. The permit is dropped once the
/// service has responded.
pub(super) async fn serve(
    mut routes: Routes,
    mut head: Parts,
    body: Body,
    permit: Permit,
    mut respond: SendResponse<Bytes>,
    response_budget: ResponseBudget,
    deadline: Option<Instant>,
) {
    if Encoding::from_headers(&head.headers) == Encoding::Identity {
        // Only compress the response if the request was compressed. Most clients advertise
        // compression without needing it, and those that want it also compress their requests.
        head.headers.remove("grpc-accept-encoding");
    }
    head.extensions.insert(response_budget.clone());
    let call = routes.call(Request::from_parts(head, body));
    let response = tokio::select! {
        biased;
        // As in `pump`, a reset drops the call before it can fail to read its request.
        _reset = poll_fn(|context| respond.poll_reset(context)) => return,
        Ok(response) = call => response,
        () = expired(deadline) => {
            reject(respond, deadline_exceeded());
            return;
        }
    };
    drop(permit);
    let (mut head, body) = response.into_parts();
    // If the service reserved memory for the response, it stays reserved until the response is
    // sent.
    let reservation = head.extensions.remove::<Reservation>();
    let is_finished = http_body::Body::is_end_stream(&body);
    let stream = respond.send_response(Response::from_parts(head, ()), is_finished);
    // If this fails, the client has cancelled the call.
    let Ok(mut stream) = stream else { return };
    if !is_finished {
        tokio::select! {
            biased;
            () = pump(body, &mut stream, reservation.is_none().then_some(&response_budget)) => (),
            () = expired(deadline) => stream.send_reset(Reason::CANCEL),
        }
    }
    drop(reservation);
}

/// Sends a trailers-only error response.
pub(super) fn reject(mut respond: SendResponse<Bytes>, status: Status) {
    drop(respond.send_response(status.into_http(), true));
}

/// The error that the gRPC protocol specifies for unsupported compression.
pub(super) fn unknown_encoding() -> Status {
    let mut status = Status::unimplemented("the only supported compression is gzip");
    let accepted = MetadataValue::from_static("gzip,identity");
    status.metadata_mut().insert("grpc-accept-encoding", accepted);
    status
}

pub(super) fn deadline_exceeded() -> Status {
    Status::deadline_exceeded("the call's deadline has passed")
}

/// Ready when the caller's deadline has passed.
pub(super) async fn expired(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline.into()).await,
        None => pending().await,
    }
}
