//! Serves one browser connection. Events are streamed as server-sent events.

use std::hint::black_box;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use axum::body::{Body, to_bytes};
use axum::response::{Html, IntoResponse as _, Response};
use futures_util::stream::{self, StreamExt as _};
use hyper::body::Incoming;
use hyper::header::{self, HeaderMap, HeaderName, HeaderValue};
use hyper::http::uri::Authority;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::feed::{Feed, FeedLine};
use super::lesson::Lesson;
use super::own_load::DashboardLoad;
use super::request::FaultRequest;
use super::single_write::PageWrites;
use super::slow_motion::NEEDS_SLOW_MOTION;
use crate::events::monotonic_us;
use crate::exit::Failure;

/// How long a browser may take to send a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// A client that stops reading for this long is disconnected.
const STALL_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout for every request except the event stream. Commands may take minutes.
const RESPONSE_TIMEOUT: Duration = Duration::from_mins(6);
/// An idle event stream has a heartbeat, so that the page can detect a supervisor that hangs.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
/// The maximum size of a command body.
const COMMAND_BYTES_MAX: usize = 1024;
/// The buffer limit per connection.
const BUFFER_BYTES_MAX: usize = 64 << 10;

/// Authenticates and handles requests.
#[derive(Debug)]
pub(super) struct DashboardService {
    pub(super) token: String,
    pub(super) feed: Feed,
    /// The dashboard's workload. `None` if the run provides its own.
    pub(super) load: Option<DashboardLoad>,
    pub(super) writes: PageWrites,
    /// The running lesson, if any.
    pub(super) lesson: Mutex<JoinSet<()>>,
    pub(super) subscribers: Arc<Semaphore>,
}

/// Detects a client that has stopped reading.
#[derive(Debug, Default)]
struct StallTimeout {
    reads_events: AtomicBool,
    /// When the stream last yielded data. 0 if it has been polled for more since then.
    yielded_us: AtomicU64,
}

impl StallTimeout {
    /// Completes once the client has stalled for too long.
    async fn expired(&self) {
        let started_at = Instant::now();
        loop {
            sleep(STALL_TIMEOUT / 5).await;
            let yielded_us = self.yielded_us.load(Ordering::Relaxed);
            let since = Duration::from_micros(monotonic_us().saturating_sub(yielded_us));
            let is_stalled = yielded_us != 0 && since > STALL_TIMEOUT;
            let is_overdue = !self.reads_events.load(Ordering::Relaxed)
                && started_at.elapsed() > RESPONSE_TIMEOUT;
            if is_stalled || is_overdue {
                return;
            }
        }
    }
}

/// Serves one connection. It carries a single request.
pub(super) async fn serve(stream: TcpStream, page: Arc<DashboardService>) {
    let stall = Arc::new(StallTimeout::default());
    let service = service_fn(|request| {
        let page = Arc::clone(&page);
        let stall = Arc::clone(&stall);
        async move { Ok::<_, !>(page.respond(request, stall).await) }
    });
    let mut server = http1::Builder::new();
    server.timer(TokioTimer::new()).header_read_timeout(REQUEST_TIMEOUT);
    server.keep_alive(false).max_buf_size(BUFFER_BYTES_MAX);
    tokio::select! {
        result = server.serve_connection(TokioIo::new(stream), service) => {
            if let Err(error) = result {
                tracing::debug!(%error, "a dashboard client disconnected");
            }
        }
        () = stall.expired() => tracing::debug!("dropped a stalled dashboard client"),
    }
}

type HttpError = (StatusCode, String);

impl DashboardService {
    async fn respond(&self, request: Request<Incoming>, stall: Arc<StallTimeout>) -> Response {
        let result = match self.authorise(request.headers(), request.uri().query()) {
            Ok(()) => self.serve(request, stall).await,
            Err(reason) => Err((StatusCode::FORBIDDEN, reason.to_owned())),
        };
        let mut response = result.into_response();
        let security_headers: [(HeaderName, &str); 5] = [
            (header::CONTENT_SECURITY_POLICY, "frame-ancestors 'none'"),
            (header::X_FRAME_OPTIONS, "DENY"),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (header::REFERRER_POLICY, "no-referrer"),
            (header::CACHE_CONTROL, "no-store"),
        ];
        for (name, value) in security_headers {
            response.headers_mut().insert(name, HeaderValue::from_static(value));
        }
        response
    }

    /// Requires the secret token that was printed at startup, and rejects cross-origin requests.
    fn authorise(&self, headers: &HeaderMap, query: Option<&str>) -> Result<(), &'static str> {
        let mut hosts = headers.get_all(header::HOST).iter();
        let host = match (hosts.next().map(HeaderValue::to_str), hosts.next()) {
            (Some(Ok(host)), None) if is_local_or_address(host) => host,
            _ => {
                return Err(
                    "invalid host name: open the dashboard by its IP address and port, or as \
                     localhost",
                );
            }
        };
        let expected_origin = format!("http://{host}");
        if headers.get_all(header::ORIGIN).iter().any(|origin| *origin != *expected_origin) {
            return Err("cross-origin requests are not allowed");
        }
        let mut tokens = query.unwrap_or_default().split('&');
        let token = tokens.find_map(|pair| pair.strip_prefix("token=")).unwrap_or_default();
        if !is_same_token(token.as_bytes(), self.token.as_bytes()) {
            return Err("missing or invalid token: use the URL that chaos-ctl printed");
        }
        Ok(())
    }

    async fn serve(
        &self,
        request: Request<Incoming>,
        stall: Arc<StallTimeout>,
    ) -> Result<Response, HttpError> {
        match (request.method(), request.uri().path()) {
            (&Method::GET, "/") => {
                Ok(Html(chaos_report::dashboard_page(&self.token)).into_response())
            }
            (&Method::GET, "/events") => self.events(request.headers(), stall),
            (&Method::POST, "/do") => self.execute(request).await,
            (&Method::POST, path @ ("/load/start" | "/load/stop")) => {
                let starts = path == "/load/start";
                require_json(request.headers())?;
                self.toggle_load(starts).await
            }
            (&Method::POST, "/write") => {
                require_json(request.headers())?;
                let started = self.writes.start(&self.feed).await;
                respond(started.map(|(node, number)| format!("sending x={number} to {node}")))
            }
            (&Method::POST, path @ ("/lesson/leader" | "/lesson/vote")) => {
                require_json(request.headers())?;
                let lesson =
                    if path == "/lesson/vote" { Lesson::RefusedVote } else { Lesson::CutOffLeader };
                respond(self.start_lesson(lesson))
            }
            (
                _,
                "/" | "/events" | "/do" | "/write" | "/load/start" | "/load/stop"
                | "/lesson/leader" | "/lesson/vote",
            ) => Err((StatusCode::METHOD_NOT_ALLOWED, "method not allowed".to_owned())),
            _ => Err((StatusCode::NOT_FOUND, "page not found".to_owned())),
        }
    }

    fn events(&self, headers: &HeaderMap, stall: Arc<StallTimeout>) -> Result<Response, HttpError> {
        let too_many = |_none| {
            let reason = "too many dashboards are open; close one, and reload this page";
            (StatusCode::SERVICE_UNAVAILABLE, reason.to_owned())
        };
        let permit = Arc::clone(&self.subscribers).try_acquire_owned().map_err(too_many)?;
        let after = headers.get("last-event-id").and_then(|id| id.to_str().ok()?.parse().ok());
        let (missed, reader) = self.feed.read(after.unwrap_or(0));
        let live = stream::unfold(reader, |reader| async {
            let mut reader = reader?;
            // A lagging client misses lines, and its stream ends here. It then reconnects and
            // receives the latest events.
            let event = match timeout(HEARTBEAT_INTERVAL, reader.recv()).await {
                Ok(line) => server_sent_event(&line.ok()?),
                Err(_elapsed) => "data: {}\n\n".to_owned(),
            };
            Some((event, Some(reader)))
        });
        let recorded = stream::iter(missed).map(|line| server_sent_event(&line));
        let present = format!("data: {{\"mono_us\":{},\"is_present\":true}}\n\n", monotonic_us());
        let mut lines = recorded.chain(stream::iter([present])).chain(live).boxed();
        stall.reads_events.store(true, Ordering::Relaxed);
        let body = stream::poll_fn(move |context| {
            let _held_by_the_stream = &permit;
            let next = lines.poll_next_unpin(context);
            let yielded_us = if next.is_pending() { 0 } else { monotonic_us() };
            stall.yielded_us.store(yielded_us, Ordering::Relaxed);
            next
        });
        let body = Body::from_stream(body.map(Ok::<_, !>));
        Ok(([(header::CONTENT_TYPE, "text/event-stream")], body).into_response())
    }

    async fn execute(&self, request: Request<Incoming>) -> Result<Response, HttpError> {
        let bad_request = |reason: String| (StatusCode::BAD_REQUEST, reason);
        require_json(request.headers())?;
        let body =
            timeout(REQUEST_TIMEOUT, to_bytes(Body::new(request.into_body()), COMMAND_BYTES_MAX))
                .await;
        let body = body
            .ok()
            .and_then(Result::ok)
            .ok_or_else(|| bad_request("the request is too long".to_owned()))?;
        let request: FaultRequest =
            serde_json::from_slice(&body).map_err(|error| bad_request(error.to_string()))?;
        let command = request.command(&self.feed.nodes()).map_err(bad_request)?;
        // A user command aborts the running lesson.
        self.lesson.lock().abort_all();
        respond(self.feed.send_command(&command).await.map(|lines| lines.join("\n")))
    }

    fn start_lesson(&self, lesson: Lesson) -> Result<String, Failure> {
        let mut playing = self.lesson.lock();
        while playing.try_join_next().is_some() {}
        match self.feed.with_slow_motion(|slow| slow.allows_lesson()) {
            None => Err(Failure::usage(NEEDS_SLOW_MOTION)),
            Some(true) if playing.is_empty() => {
                playing.spawn(lesson.play(self.feed.clone(), self.writes.clone()));
                Ok("the lesson has started".to_owned())
            }
            Some(_) => {
                Err(Failure::usage("a lesson needs a leader, three nodes, and no other fault"))
            }
        }
    }

    async fn toggle_load(&self, starts: bool) -> Result<Response, HttpError> {
        let none = || (StatusCode::CONFLICT, "this dashboard cannot start a workload".to_owned());
        let load = self.load.as_ref().ok_or_else(none)?;
        respond(if starts { load.start().await } else { load.stop().await })
    }
}

fn server_sent_event(line: &FeedLine) -> String {
    format!("id: {}\ndata: {}\n\n", line.number, line.text)
}

/// Whether the `Host` header is `localhost` or an IP address. A tunnel or a container may change
/// the port. Any other name could be a DNS rebinding attack.
fn is_local_or_address(host: &str) -> bool {
    let Ok(authority) = host.parse::<Authority>() else { return false };
    let name = authority.host();
    name == "localhost" || name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
}

/// Requires a JSON content type. Another origin cannot send it without a CORS preflight request,
/// which this server rejects.
fn require_json(headers: &HeaderMap) -> Result<(), HttpError> {
    let json = |kind: &HeaderValue| kind.as_bytes().starts_with(b"application/json");
    if headers.get(header::CONTENT_TYPE).is_some_and(json) {
        Ok(())
    } else {
        Err((
            StatusCode::UNSUPPORTED_MEDIA_TYPE,
            "the content type must be application/json".to_owned(),
        ))
    }
}

/// The response to a command.
fn respond(outcome: Result<String, Failure>) -> Result<Response, HttpError> {
    outcome.map(String::into_response).map_err(|failure| {
        let hint = failure.hint.map_or_default(|hint| format!(" ({hint})"));
        (StatusCode::CONFLICT, format!("{}{hint}", failure.error))
    })
}

/// Compares two secrets in constant time.
fn is_same_token(one: &[u8], other: &[u8]) -> bool {
    let differ = one.iter().zip(other).fold(0, |differ, (a, b)| black_box(differ | (a ^ b)));
    one.len() == other.len() && differ == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_host_name_but_localhost_is_accepted() {
        for host in ["localhost:8080", "localhost", "127.0.0.1:1", "172.17.0.2:8080", "[::1]:80"] {
            assert!(is_local_or_address(host), "{host}");
        }
        for host in ["evil.example:80", "localhost.evil.example", "127.0.0.1.evil.example", ""] {
            assert!(!is_local_or_address(host), "{host}");
        }
    }

    #[test]
    fn token_comparison_sees_every_difference() {
        assert!(is_same_token(b"abc", b"abc"));
        for other in [&b"abd"[..], b"ab", b"abcd", b""] {
            assert!(!is_same_token(b"abc", other));
        }
    }
}
