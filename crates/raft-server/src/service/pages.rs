//! Serves non-gRPC requests on the client port: etcd's JSON gateway, and the health and monitoring
//! endpoints.

use bytes::Bytes;
use http_body_util::Full;
use hyper::{HeaderMap, Method, Response, Uri};
use raft_etcd::{Backend, json_error};
use raft_rpc::server::{Handler as _, HttpRequest};
use tokio::sync::{mpsc, oneshot};
use tonic::Status;
use tonic::body::Body;

use super::calls::Calls;
use super::route_table;

/// Any client that may call the gRPC health check may also read the HTTP health and monitoring
/// endpoints.
const HEALTH_CHECK: &str = "/grpc.health.v1.Health/Check";

/// A request to the thread that renders the pages.
#[derive(Debug)]
pub(crate) struct PageQuery {
    pub(crate) method: Method,
    pub(crate) uri: Uri,
    pub(crate) reply: oneshot::Sender<Response<String>>,
}

/// The queue to the thread that renders the pages.
pub(crate) type PageQueries = mpsc::Sender<PageQuery>;

/// Returns `None` for an application that the node turns away.
pub(super) async fn respond(calls: Calls, request: HttpRequest) -> Option<Response<Body>> {
    if !Backend::serves_json(&request.head) {
        return Some(page(&calls, request).await.unwrap_or_else(|status| json_error(&status)));
    }
    let connection = &calls.connection;
    if let Some(route) = Backend::json_method(&request.head).and_then(route_table::lookup) {
        connection.dismissal.admit(&connection.context, route).ok()?;
    }
    Some(connection.backend().serve_json(&calls, request).await)
}

async fn page(calls: &Calls, request: HttpRequest) -> Result<Response<Body>, Status> {
    let (_route, admission) = calls.admit(HEALTH_CHECK, &HeaderMap::new())?;
    admission.handler().await?;
    let HttpRequest { head, budget, .. } = request;
    let busy = || Status::resource_exhausted("too many concurrent monitoring requests");
    let (reply, page) = oneshot::channel();
    let query = PageQuery { method: head.method, uri: head.uri, reply };
    calls.connection.pages.try_send(query).map_err(|_full| busy())?;
    let page = page.await.map_err(|_closed| Status::unavailable("the node is shutting down"))?;
    let reservation = budget.try_take(page.body().len()).ok_or_else(busy)?;
    Ok(page.map(|text| Body::new(Full::new(reservation.hold(Bytes::from(text))))))
}
