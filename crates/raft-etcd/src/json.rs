//! etcd's JSON gateway (gRPC transcoding). Each request becomes a gRPC call, which goes through the
//! same checks and services as a call from the network.

mod lines;
mod messages;
mod paths;
mod request;
mod response;
#[cfg(test)]
mod tests;

use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::stream::{self, Stream, StreamExt as _, TryStreamExt as _};
use http_body::Frame;
use http_body_util::{Full, StreamBody};
use raft_rpc::server::{Dispatch, Handler, HttpRequest, ResponseBody, Target, UnaryHandler};
use raft_rpc::{Overloaded, Permit, Received, ResponseBudget, timeout_of};
use serde_json::json;
use tokio::sync::Semaphore;
use tokio::time::timeout_at;
use tonic::body::Body;
use tonic::codegen::Service as _;
use tonic::codegen::http::header::{CONTENT_TYPE, HeaderValue, ORIGIN};
use tonic::codegen::http::request::Parts;
use tonic::codegen::http::{HeaderMap, Method, Request, Response, StatusCode, Uri};
use tonic::metadata::GRPC_CONTENT_TYPE;
use tonic::service::Routes;
use tonic::{Code, Status};

use self::lines::Lines;
use self::messages::{Messages, PREFIX_BYTES, message_len};
use self::response::JsonWriter;
use crate::admin::{MINOR_VERSION, VERSION};
use crate::caller::DEFAULT_TIMEOUT;
use crate::schema::{MessageType, MethodType, SCHEMA};
use crate::{Backend, NodeError};

/// Larger conversions are offloaded to another thread, because they would delay heartbeats.
const INLINE_BYTES_MAX: usize = 4 << 10;

/// The chunk size for converting large responses.
const CHUNK_BYTES: usize = 128 << 10;

/// The maximum body size for all requests of a stream combined.
const STREAM_BODY_MAX: usize = 256 << 10;

/// The maximum time to receive a request body, regardless of the request's timeout.
const BODY_READ_TIMEOUT: Duration = Duration::from_mins(1);

/// Limits long conversions to one at a time.
static CONVERSION_PERMITS: Semaphore = Semaphore::const_new(1);

/// An authorized call, without its message.
struct AdmittedCall {
    method: &'static MethodType,
    head: Parts,
    /// `None` if tonic serves the method.
    handler: Option<UnaryHandler>,
    /// See [`Dispatch::bytes_max`].
    bytes_max: Option<usize>,
    /// See [`Dispatch::is_exempt`].
    is_exempt: bool,
}

impl Backend {
    /// Whether [`Backend::serve_json`] handles this request. It rejects all requests from web
    /// pages, which could otherwise write to the store through the browser of anyone who can reach
    /// the port (CSRF).
    pub fn serves_json(head: &Parts) -> bool {
        head.headers.contains_key(ORIGIN)
            || head.uri.path() == "/version"
            || gateway_path(head).is_some()
    }

    /// The path of the gRPC method that a JSON request calls.
    pub fn json_method(head: &Parts) -> Option<&'static str> {
        gateway_path(head).and_then(paths::grpc_path)
    }

    /// Serves a JSON request. `handler` is the client's gRPC handler.
    pub async fn serve_json(
        &self,
        handler: &(impl Handler + Sync),
        request: HttpRequest,
    ) -> Response<Body> {
        let HttpRequest { head, body, routes, budget } = request;
        if head.uri.path() == "/version" && !head.headers.contains_key(ORIGIN) {
            let text = json!({
                "etcdserver": VERSION,
                "etcdcluster": MINOR_VERSION,
                "storage": MINOR_VERSION,
            });
            return respond(StatusCode::OK, full_body(text.to_string()));
        }

        let received_at = Instant::now();
        let timeout = timeout_of(&head.headers);
        let body_deadline = received_at + timeout.unwrap_or(DEFAULT_TIMEOUT).min(BODY_READ_TIMEOUT);
        let mut call = match admit(handler, &head).await {
            Ok(admitted) => admitted,
            Err(status) => {
                drop(body.read(0, body_deadline).await);
                return json_error(&status);
            }
        };
        let method = call.method;
        call.head.extensions.insert(Received(received_at));
        call.head.extensions.insert(budget.clone());

        let deadline = timeout.and_then(|timeout| received_at.checked_add(timeout));
        let serving = async {
            let message_max = self.message_bytes_max();
            // Allow twice the message size: Base64 adds a third, and the remainder covers JSON
            // field names.
            let body_max = if method.streams_requests { STREAM_BODY_MAX } else { 2 * message_max };
            let (json, mut permit) = body.read(body_max, body_deadline).await?;
            let admit = if call.is_exempt { Permit::admit_exempt } else { Permit::admit };
            admit(&mut permit, json.len()).map_err(|Overloaded| self.overloaded(&method.path))?;
            let body = convert(json.len(), move || request::to_grpc(method, &json)).await;
            let body = body.map_err(|status| redact_password(method, status))?;
            // The service limits each request of a stream.
            let bytes_max =
                call.bytes_max.filter(|_| !method.streams_requests).unwrap_or(message_max);
            if body.len() > PREFIX_BYTES + bytes_max {
                let reason = format!("the request exceeds {bytes_max} bytes");
                return Err(Status::resource_exhausted(reason));
            }
            self.call(call, body, permit, routes, budget, deadline).await
        };
        match with_deadline(deadline, Box::pin(serving)).await {
            Ok(body) => respond(StatusCode::OK, body),
            Err(status) if method.streams_responses => {
                respond(http_status(status.code()), full_body(error_line(&status)))
            }
            Err(status) => json_error(&status),
        }
    }

    /// Makes the gRPC call and returns the response body as soon as the first message arrives.
    async fn call(
        &self,
        AdmittedCall { method, head, handler, .. }: AdmittedCall,
        body: Bytes,
        permit: Permit,
        mut routes: Routes,
        budget: ResponseBudget,
        deadline: Option<Instant>,
    ) -> Result<Body, Status> {
        if let Some(handler) = handler {
            return match handler.call(body.slice(PREFIX_BYTES..), permit, budget).await? {
                ResponseBody::Message(message) => {
                    message_body(method.response, message.slice(PREFIX_BYTES..))
                }
                ResponseBody::Chunks(mut chunks) => {
                    let mut first = chunks.try_next().await?.ok_or(NodeError::Stopped)?;
                    let length = message_len(&first.split_to(PREFIX_BYTES));
                    let chunks = stream::iter([Ok(first)]).chain(chunks);
                    Ok(large_message_body(JsonWriter::new("", method.response, length), chunks))
                }
            };
        }
        let Ok(response) = routes.call(Request::from_parts(head, Full::new(body))).await;
        drop(permit);
        let messages = Messages::from_response(response, self.clone(), budget)?;
        if !method.streams_responses {
            return message_body(method.response, messages.into_single().await?);
        }
        let mut lines = Lines::new(method.response, messages);
        let first = lines.next_chunk().await?;
        let is_open = first.is_some();
        let rest = stream::unfold(is_open.then_some(lines), move |lines| async move {
            let mut lines = lines?;
            let is_mid_line = lines.is_mid_line();
            match with_deadline(deadline, lines.next_chunk()).await {
                Ok(chunk) => Some((Ok(chunk?), Some(lines))),
                // Abort the body, so that the client does not mistake a partial line for a complete
                // one.
                Err(status) if is_mid_line => Some((Err(status), None)),
                Err(status) => Some((Ok(error_line(&status).into()), None)),
            }
        });
        Ok(chunked_body(stream::iter(first).map(Ok).chain(rest)))
    }
}

fn gateway_path(head: &Parts) -> Option<&str> {
    ["/v3/", "/v3beta/"].iter().find_map(|prefix| head.uri.path().strip_prefix(prefix))
}

/// Authorizes the gRPC method through `handler`, which also populates the request extensions.
async fn admit(handler: &(impl Handler + Sync), head: &Parts) -> Result<AdmittedCall, Status> {
    if head.headers.contains_key(ORIGIN) {
        return Err(Status::permission_denied("requests with an Origin header are not allowed"));
    }
    let unknown = || Status::not_found("Not Found");
    let path = Backend::json_method(head).ok_or_else(unknown)?;
    if head.method != Method::POST {
        return Err(Status::unimplemented("Method Not Allowed"));
    }
    let (mut call, ()) = Request::new(()).into_parts();
    call.method = Method::POST;
    call.uri = Uri::from_static(path);
    call.headers = metadata(&head.headers);
    let (route, admission) = handler.admit(path, &call.headers)?;
    let call_handler = admission.handler().await?;
    let Dispatch { target, bytes_max, is_exempt, check } =
        call_handler.as_ref().unwrap_or(handler).dispatch(route, &mut call);
    // The services check key permissions themselves. Fail closed instead of silently skipping an
    // additional check.
    let handler = match (target, check) {
        (Target::Unary(handler), None) => Some(handler),
        (Target::Tonic | Target::TonicStream, None) => None,
        _ => {
            return Err(Status::permission_denied(
                "the client may only call this method over gRPC",
            ));
        }
    };
    let method = &SCHEMA.methods[SCHEMA.position(path).ok_or_else(unknown)?];
    Ok(AdmittedCall { method, head: call, handler, bytes_max, is_exempt })
}

/// Redacts the parse error for a request with a password, because the error can quote a value.
fn redact_password(method: &MethodType, status: Status) -> Status {
    if !method.request.fields().iter().any(|field| field.name == "password") {
        return status;
    }
    Status::new(status.code(), "invalid request: `name` and `password` must be strings")
}

/// The headers of the gRPC call.
fn metadata(headers: &HeaderMap) -> HeaderMap {
    let mut metadata = HeaderMap::new();
    metadata.insert(CONTENT_TYPE, GRPC_CONTENT_TYPE);
    for (from, to) in [
        ("grpc-timeout", "grpc-timeout"),
        ("grpc-metadata-hasleader", "hasleader"),
        ("grpc-metadata-token", "token"),
        ("authorization", "token"),
    ] {
        if let Some(value) = headers.get(from) {
            metadata.insert(to, value.clone());
        }
    }
    metadata
}

/// Runs `work` and fails if the caller's deadline passes first.
async fn with_deadline<T>(
    deadline: Option<Instant>,
    work: impl Future<Output = Result<T, Status>>,
) -> Result<T, Status> {
    let Some(deadline) = deadline else { return work.await };
    let timed_out = || Status::deadline_exceeded("context deadline exceeded");
    if deadline <= Instant::now() {
        return Err(timed_out());
    }
    timeout_at(deadline.into(), work).await.unwrap_or_else(|_elapsed| Err(timed_out()))
}

/// Runs a conversion, on another thread if `bytes` is large.
async fn convert<R: Send + 'static>(
    bytes: usize,
    work: impl FnOnce() -> Result<R, Status> + Send + 'static,
) -> Result<R, Status> {
    if bytes <= INLINE_BYTES_MAX {
        return work();
    }
    let permit = CONVERSION_PERMITS.acquire().await.expect("the semaphore is never closed");
    let converting = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        work()
    });
    converting.await.or(Err(NodeError::Stopped))?
}

/// The body for a single message.
fn message_body(kind: MessageType, message: Bytes) -> Result<Body, Status> {
    let mut writer = JsonWriter::new("", kind, message.len());
    if message.len() <= INLINE_BYTES_MAX {
        return Ok(full_body(with_reservation(writer.convert(message.clone())?, message)));
    }
    Ok(large_message_body(writer, stream::iter([Ok(message)])))
}

/// The body for a message that arrives in chunks. It is converted only as fast as the client reads.
fn large_message_body(
    writer: JsonWriter,
    chunks: impl Stream<Item = Result<Bytes, Status>> + Send + Unpin + 'static,
) -> Body {
    let split = |mut rest: Bytes| {
        let count = rest.len().div_ceil(CHUNK_BYTES);
        stream::repeat_with(move || Ok::<_, Status>(rest.split_to(rest.len().min(CHUNK_BYTES))))
            .take(count)
    };
    let chunks = chunks.map_ok(split).try_flatten();
    chunked_body(stream::try_unfold((writer, chunks), async |(mut writer, mut chunks)| {
        let Some(chunk) = chunks.try_next().await? else { return Ok(None) };
        let (text, writer) = convert(chunk.len(), move || {
            Ok((with_reservation(writer.convert(chunk.clone())?, chunk), writer))
        })
        .await?;
        Ok(Some((text, (writer, chunks))))
    }))
}

/// Ties `message` to its JSON text, so that the message's memory stays reserved until the text is
/// sent.
fn with_reservation(text: String, message: Bytes) -> Bytes {
    struct ReservedText {
        text: String,
        _message: Bytes,
    }
    impl AsRef<[u8]> for ReservedText {
        fn as_ref(&self) -> &[u8] {
            self.text.as_bytes()
        }
    }
    Bytes::from_owner(ReservedText { text, _message: message })
}

fn full_body(text: impl Into<Bytes>) -> Body {
    Body::new(Full::new(text.into()))
}

fn chunked_body(chunks: impl Stream<Item = Result<Bytes, Status>> + Send + 'static) -> Body {
    Body::new(StreamBody::new(chunks.map_ok(Frame::data)))
}

fn respond(status: StatusCode, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// The response for a failed call. Depending on the version, etcd puts the text in `error` or only
/// in `message`.
pub fn json_error(status: &Status) -> Response<Body> {
    let code = status.code();
    let text = status.message();
    let error = json!({ "error": text, "code": i32::from(code), "message": text });
    respond(http_status(code), full_body(error.to_string()))
}

/// The last line of a failed stream.
fn error_line(status: &Status) -> String {
    let code = i32::from(status.code());
    let http = http_status(status.code());
    let error = json!({ "error": {
        "code": code,
        "grpc_code": code,
        "http_code": http.as_u16(),
        "message": status.message(),
        "http_status": http.canonical_reason(),
    }});
    format!("{error}\n")
}

fn http_status(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => {
            StatusCode::BAD_REQUEST
        }
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::Cancelled => StatusCode::REQUEST_TIMEOUT,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
    }
}
