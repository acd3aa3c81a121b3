//! Serves non-gRPC requests under the same memory budgets as gRPC calls.

use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use h2::server::SendResponse;
use h2::{Reason, RecvStream, SendStream};
use http::request::Parts;
use http::{Method, Request, Response, Version};
use http_body::Body as _;
use tokio::time::{timeout, timeout_at};
use tonic::Status;
use tonic::body::Body;
use tonic::service::Routes;

use super::unary_handler::read_timeout;
use crate::ResponseBudget;
use crate::body::{Incoming, send};
use crate::budget::{Permit, RequestBudget};

/// Handles a connection's non-gRPC requests.
#[derive(Clone)]
pub struct HttpHandler {
    pub(super) version: Option<Version>,
    respond: Arc<dyn Fn(HttpRequest) -> PendingResponse + Send + Sync>,
}

type PendingResponse = BoxFuture<'static, Option<Response<Body>>>;

/// A request whose headers have arrived.
#[derive(Debug)]
pub struct HttpRequest {
    /// The method, the URI and the headers.
    pub head: Parts,
    /// The body, which may still be arriving.
    pub body: HttpBody,
    /// The services that tonic serves.
    pub routes: Routes,
    /// The connection's response budget.
    pub budget: ResponseBudget,
}

/// The body of an [`HttpRequest`].
#[derive(Debug)]
pub struct HttpBody {
    body: Body,
    permit: Permit,
}

/// State shared by a connection's requests.
#[derive(Clone, Debug)]
pub(super) struct HttpService {
    pub(super) handler: HttpHandler,
    pub(super) routes: Routes,
    pub(super) budget: RequestBudget,
    pub(super) response_budget: ResponseBudget,
}

impl HttpHandler {
    /// Creates a handler. `version` is the protocol negotiated by ALPN, if any. The future from
    /// `respond` is dropped if the client disconnects. Its response must reserve memory for its
    /// data. Without a response, the server closes an HTTP/1 connection, or refuses an HTTP/2
    /// stream.
    pub fn new<F>(
        version: Option<Version>,
        respond: impl Fn(HttpRequest) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Option<Response<Body>>> + Send + 'static,
    {
        Self { version, respond: Arc::new(move |request| respond(request).boxed()) }
    }
}

impl HttpBody {
    /// Returns the whole body and its permit, if it has at most `bytes_max` bytes and arrives
    /// before `deadline`. A rejected body is drained until then, because most clients do not read
    /// the response while they are sending.
    pub async fn read(
        self,
        bytes_max: usize,
        deadline: Instant,
    ) -> Result<(Bytes, Permit), Status> {
        let Self { mut body, permit } = self;
        let mut collected = Ok((Vec::new(), permit));
        let reading = async {
            while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await
            {
                let frame = frame.map_err(|_broken| {
                    Status::invalid_argument("the request body is malformed or incomplete")
                })?;
                if let Some(data) = frame.data_ref()
                    && let Ok((buffer, permit)) = &mut collected
                    && let Err(status) = append(buffer, data, bytes_max, permit)
                {
                    collected = Err(status);
                }
            }
            Ok(())
        };
        let timed_out = || Status::deadline_exceeded("timed out reading the request body");
        let outcome =
            timeout_at(deadline.into(), reading).await.unwrap_or_else(|_elapsed| Err(timed_out()));
        let (buffer, permit) = collected?;
        outcome.map(|()| (buffer.into(), permit))
    }
}

fn append(
    buffer: &mut Vec<u8>,
    data: &[u8],
    bytes_max: usize,
    permit: &mut Permit,
) -> Result<(), Status> {
    let length = buffer.len() + data.len();
    if length > bytes_max {
        let reason = format!("the request body exceeds {bytes_max} bytes");
        return Err(Status::resource_exhausted(reason));
    }
    permit.hold(length)?;
    buffer.extend_from_slice(data);
    Ok(())
}

impl HttpService {
    pub(super) fn respond(&self, request: Request<Body>) -> PendingResponse {
        let (head, body) = request.into_parts();
        let body = HttpBody { body, permit: self.budget.permit() };
        let routes = self.routes.clone();
        let budget = self.response_budget.clone();
        (self.handler.respond)(HttpRequest { head, body, routes, budget })
    }

    /// Serves a request on an HTTP/2 connection.
    pub(super) fn serve_stream(
        &self,
        request: Request<RecvStream>,
        mut respond: SendResponse<Bytes>,
    ) -> impl Future<Output = ()> + use<> {
        let is_head = request.method() == Method::HEAD;
        let response = self.respond(request.map(|body| Body::new(Incoming::new(body))));
        async move {
            let response = tokio::select! {
                biased;
                response = response => response,
                _reset = poll_fn(|context| respond.poll_reset(context)) => return,
            };
            let Some((head, body)) = response.map(Response::into_parts) else {
                return respond.send_reset(Reason::REFUSED_STREAM);
            };
            // If this fails, the client has cancelled the request.
            if let Ok(mut stream) = respond.send_response(Response::from_parts(head, ()), is_head)
                && !is_head
                && send_body(body, &mut stream).await.is_none()
            {
                stream.send_reset(Reason::CANCEL);
            }
        }
    }
}

/// Returns `None` if the client has disconnected or is reading too slowly.
async fn send_body(mut body: Body, stream: &mut SendStream<Bytes>) -> Option<()> {
    loop {
        let frame = tokio::select! {
            biased;
            frame = poll_fn(|context| Pin::new(&mut body).poll_frame(context)) => frame,
            _reset = poll_fn(|context| stream.poll_reset(context)) => return None,
        };
        let Some(frame) = frame else { return stream.send_data(Bytes::new(), true).ok() };
        let data = frame.ok()?.into_data().ok()?;
        timeout(read_timeout(data.len()), send(data, stream)).await.ok()?.ok()?;
    }
}

impl fmt::Debug for HttpHandler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("HttpHandler")
    }
}
