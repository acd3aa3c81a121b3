//! Serves `/livez` and `/readyz` for process managers, container platforms and load balancers, and
//! `/metrics` and `/status` for monitoring. `/health` has the same checks in etcd's format.
//!
//! They run on a dedicated thread, so they respond even while the node is reading a long WAL or its
//! disk is hung, and never delay writes. The thread has a separate queue to the event loop, and
//! does not log requests. Responses never reveal keys or values.

mod named_checks;
mod status_page;

use std::cell::Cell;
use std::io;
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

use futures_util::stream::{self, StreamExt as _};
use hyper::header::{self, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Response, StatusCode, Uri};
use hyper_util::rt::{TokioIo, TokioTimer};
use raft_core::NodeId;
use raft_replica::driver::ServingState;
use serde_json::json;
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::{CancellationToken, DropGuard};

use self::status_page::status_page;
use super::metrics::{HostStats, Instruments};
use crate::event_loop::{HealthQuery, NodeHealth};
use crate::handle::NodeView;
use crate::service::management::Management;
use crate::service::pages::{PageQueries, PageQuery};
use crate::transport::connection_limit::{ConnectionLimit, ConnectionSlot};
use crate::transport::ports::OpenPort;

/// The maximum number of open connections. Additional connections wait for a slot.
const CONNECTIONS_MAX: usize = 32;

/// How long a connection has to send its request while the port is full. Real requests arrive
/// immediately, and a probe behind a thousand idle connections waits less than a second.
const REQUEST_GRACE: Duration = Duration::from_millis(20);

/// The maximum connection lifetime, excluding the wait for a read.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(5);

/// The maximum size of a request's headers.
const REQUEST_BYTES_MAX: usize = 8 << 10;

/// How often to ping the event loop. Pings are needed because an idle event loop does not run.
const PING_INTERVAL: Duration = Duration::from_secs(10);

/// After this many missed pings, the event loop is considered stuck. A count is safer than a
/// timeout, because a suspended process misses at most one ping.
const MISSED_PINGS_MAX: u32 = 3;

/// How long a health check waits for the event loop. Common tools wait a second by default.
const QUERY_TIMEOUT: Duration = Duration::from_millis(800);

/// The number of election timeouts that a health check waits for a read, on top of
/// [`QUERY_TIMEOUT`]. A follower's read takes up to five round trips, and an election timeout
/// covers at least three.
const READ_TIMEOUTS: u32 = 2;

/// How long a request for the metrics or the status waits for the event loop and the disk.
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);

/// The delay after a failure to accept a connection.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);

/// The bind retry interval, and how long to wait before logging a failure. The previous process may
/// still be exiting.
const BIND_RETRY_INTERVAL: Duration = Duration::from_millis(500);
const BIND_WARNING_DELAY: Duration = Duration::from_secs(2);

/// Both ends of the queue for health queries to the event loop.
pub(crate) struct HealthQueue {
    pub(crate) sender: mpsc::Sender<HealthQuery>,
    pub(crate) receiver: mpsc::Receiver<HealthQuery>,
}

/// The channel to the event loop, and its liveness state.
struct HealthService {
    event_loop: mpsc::Sender<HealthQuery>,
    /// Whether the event loop has ever responded. Until then, the node is starting.
    started: Cell<bool>,
    /// The number of consecutive missed pings.
    missed_pings: Cell<u32>,
    /// The parts of the node that monitoring reads. Set when the node has started.
    instruments: Arc<OnceLock<Instruments>>,
    host: HostStats,
    /// How long a health check waits for a read.
    read_timeout: Duration,
}

const STARTING: &str = "the node is starting";
const NO_LEADER: &str = "no leader is known";
const STOPPING: &str = "the node is shutting down";

/// A response's status code, content type and body.
type HttpResponse = (StatusCode, &'static str, String);

const PLAIN: &str = "text/plain; charset=utf-8";
const JSON: &str = "application/json";
const METRICS: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Starts the HTTP thread, which runs until the guard is dropped. Its queries reach the event loop
/// through the returned queue, and the client port serves the same pages through the returned
/// sender. If the port is in use, the node starts anyway, because it can work without health checks
/// and monitoring.
pub(crate) fn start(
    node: NodeId,
    addresses: Vec<String>,
    election_timeout: Duration,
    instruments: Arc<OnceLock<Instruments>>,
) -> io::Result<(DropGuard, HealthQueue, PageQueries)> {
    let (pages, page_queries) = mpsc::channel(CONNECTIONS_MAX);
    let (event_loop, receiver) = mpsc::channel(CONNECTIONS_MAX + 1);
    let health_queries = HealthQueue { sender: event_loop.clone(), receiver };
    let stop = CancellationToken::new();
    let guard = stop.clone().drop_guard();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    thread::Builder::new().name("http".to_owned()).spawn(move || {
        let service = HealthService {
            event_loop,
            started: Cell::new(false),
            missed_pings: Cell::new(0),
            instruments,
            host: HostStats::new(),
            read_timeout: QUERY_TIMEOUT + election_timeout * READ_TIMEOUTS,
        };
        runtime.block_on(stop.run_until_cancelled(async {
            let pages = serve_queries(page_queries, &service);
            tokio::join!(serve(node, &addresses, &service), pages, service.ping_event_loop());
        }));
    })?;
    Ok((guard, health_queries, pages))
}

/// Serves the requests forwarded from the client port.
async fn serve_queries(queries: mpsc::Receiver<PageQuery>, service: &HealthService) {
    let serve_query = async |PageQuery { method, uri, reply }| {
        // An error only means that the client has disconnected.
        drop(reply.send(service.respond(&method, &uri).await));
    };
    ReceiverStream::new(queries).for_each_concurrent(CONNECTIONS_MAX, serve_query).await;
}

async fn serve(node: NodeId, addresses: &[String], service: &HealthService) {
    if addresses.is_empty() {
        return;
    }
    let listener = listen(node, addresses).await;
    let limit = ConnectionLimit::with_grace(CONNECTIONS_MAX, REQUEST_GRACE);
    let accepted = stream::repeat(()).then(|()| accept(&listener, &limit));
    let connections = accepted.for_each_concurrent(None, async |(stream, slot)| {
        tokio::select! {
            biased;
            () = serve_connection_once(stream, &slot, service) => (),
            () = slot.evicted() => (),
            () = sleep(CONNECTION_TIMEOUT + service.read_timeout) => (),
        }
    });
    connections.await;
}

/// Returns the next connection as soon as it has a slot.
async fn accept(listener: &OpenPort, limit: &Arc<ConnectionLimit>) -> (TcpStream, ConnectionSlot) {
    let stream = loop {
        match listener.accept().await {
            Ok((stream, _)) => break stream,
            // There are no free file descriptors, or the client has already disconnected.
            Err(_) => sleep(ACCEPT_RETRY_DELAY).await,
        }
    };
    loop {
        match limit.take().await {
            Some(slot) => return (stream, slot),
            None => sleep(REQUEST_GRACE).await,
        }
    }
}

/// Binds the port, retrying until it succeeds.
async fn listen(node: NodeId, addresses: &[String]) -> OpenPort {
    let address = addresses.join(", ");
    let started_at = Instant::now();
    let mut has_warned = false;
    loop {
        match OpenPort::bind(addresses).await {
            Ok(listener) => {
                if has_warned {
                    tracing::info!(%node, address, "serving health checks and metrics");
                }
                return listener;
            }
            Err(error) if !has_warned && started_at.elapsed() >= BIND_WARNING_DELAY => {
                has_warned = true;
                tracing::warn!(
                    %node, address, %error,
                    "could not open the HTTP port: continuing without health checks and metrics"
                );
            }
            Err(_) => (),
        }
        sleep(BIND_RETRY_INTERVAL).await;
    }
}

/// Serves a connection with a single request.
async fn serve_connection_once(stream: TcpStream, slot: &ConnectionSlot, service: &HealthService) {
    let service = service_fn(async |request: hyper::Request<hyper::body::Incoming>| {
        slot.mark_active();
        Ok::<_, !>(service.respond(request.method(), request.uri()).await)
    });
    let mut server = http1::Builder::new();
    server.timer(TokioTimer::new()).header_read_timeout(CONNECTION_TIMEOUT);
    server.keep_alive(false).half_close(true).max_buf_size(REQUEST_BYTES_MAX);
    // An error is ignored, because the client notices it too.
    drop(server.serve_connection(TokioIo::new(stream), service).await);
}

impl HealthService {
    async fn respond(&self, method: &Method, uri: &Uri) -> Response<String> {
        let path = match uri.path() {
            // This is HAProxy's default health check.
            "/" if method == Method::OPTIONS => "/readyz",
            path => path,
        };
        let checks = named_checks::for_path(path);
        let (status, kind, text) = match path {
            // Some load balancers and monitors use HEAD, and HAProxy uses OPTIONS.
            "/livez" | "/readyz" | "/health" | "/metrics" | "/status"
                if ![Method::GET, Method::HEAD, Method::OPTIONS].contains(method) =>
            {
                let text = "only GET, HEAD and OPTIONS are allowed\n".to_owned();
                (StatusCode::METHOD_NOT_ALLOWED, PLAIN, text)
            }
            _ if !checks.is_empty() => {
                self.run_checks(checks, uri.query().unwrap_or_default()).await
            }
            "/health" => self.health(uri.query().unwrap_or_default()).await,
            "/metrics" => self.metrics().await.unwrap_or_else(unavailable),
            "/status" => self.status().await.unwrap_or_else(unavailable),
            path if path.starts_with("/v2/") => (
                StatusCode::NOT_FOUND,
                PLAIN,
                "this server supports only etcd's v3 API\n".to_owned(),
            ),
            _ => {
                let text =
                    "not found: try /livez, /readyz, /health, /metrics or /status\n".to_owned();
                (StatusCode::NOT_FOUND, PLAIN, text)
            }
        };
        let mut response = Response::new(text);
        *response.status_mut() = status;
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(kind));
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        if status == StatusCode::METHOD_NOT_ALLOWED {
            headers.insert(header::ALLOW, HeaderValue::from_static("GET, HEAD, OPTIONS"));
        }
        response
    }

    /// Checks that the node is alive. Only a stuck event loop fails this check, because a restart
    /// could help then. A node that is starting, stopping, without a leader or with a stalled disk
    /// is alive.
    fn check_live(&self) -> Result<(), String> {
        if self.missed_pings.get() < MISSED_PINGS_MAX {
            return Ok(());
        }
        let seconds = PING_INTERVAL.as_secs() * u64::from(self.missed_pings.get());
        Err(format!("the node's main thread has not responded for {seconds} s"))
    }

    /// Checks that the node can serve clients as well as the other nodes can.
    async fn check_ready(&self) -> Result<(), String> {
        let context = &self.instruments.get().ok_or(STARTING)?.context;
        if let Some(tls) = context.node.security.tls() {
            tls.check_valid()?;
        }
        // A starting node may be about to catch up, and the read waits for that.
        let view = context.handle.view();
        if view.serving.state != ServingState::Starting {
            check_state(view)?;
        }
        let read = self.check_read().await;
        check_state(context.handle.view())?;
        read?;
        if context.node.forwarding.error().is_some() {
            return Err("the node cannot forward writes to the leader".to_owned());
        }
        Ok(())
    }

    /// Checks that a linearizable read succeeds. The serving state takes seconds to show that
    /// the leader has lost its quorum, or is not receiving this node's messages.
    async fn check_read(&self) -> Result<(), String> {
        let read = timeout(self.read_timeout, self.query_event_loop(HealthQuery::Read)).await;
        match read.map(|reply| reply.map(|reply| reply.result)) {
            Ok(Some(Ok(_))) => Ok(()),
            Ok(Some(Err(_))) => Err(NO_LEADER.to_owned()),
            Ok(None) => Err(STOPPING.to_owned()),
            Err(_) => Err(format!("a read timed out after {} ms", self.read_timeout.as_millis())),
        }
    }

    /// With `serializable=true`, etcd does not require a leader, so this is commonly used as a
    /// liveness probe.
    async fn health(&self, query: &str) -> HttpResponse {
        let is_local = query.split('&').any(|pair| pair == "serializable=true");
        let result = if is_local { self.check_live() } else { self.check_ready().await };
        let is_healthy = result.is_ok();
        let status = if is_healthy { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        let reason = result.err().unwrap_or_default();
        (status, JSON, json!({ "health": is_healthy.to_string(), "reason": reason }).to_string())
    }

    async fn metrics(&self) -> Result<HttpResponse, String> {
        let deadline = Instant::now() + REPORT_TIMEOUT;
        let (instruments, health) = self.report(deadline).await?;
        let disk = &self.host.disk;
        let disks = disk.sizes(&instruments.context.node.data_dir, deadline);
        let management = Management { context: instruments.context.clone() };
        let (disks, diagnostics) = tokio::join!(disks, management.diagnostics(&health));
        let text = instruments.metrics(&health, &diagnostics, &self.host, &disks);
        Ok((StatusCode::OK, METRICS, text))
    }

    async fn status(&self) -> Result<HttpResponse, String> {
        let (instruments, health) = self.report(Instant::now() + REPORT_TIMEOUT).await?;
        let text = format!("{}\n", status_page(instruments, &health).await);
        Ok((StatusCode::OK, JSON, text))
    }

    /// Returns what monitoring reads, if the node has started.
    async fn report(&self, deadline: Instant) -> Result<(&Instruments, NodeHealth), String> {
        let health = self.query_until(deadline).await?;
        let instruments = self.instruments.get().ok_or_else(|| STARTING.to_owned())?;
        Ok((instruments, health))
    }

    /// Queries the event loop. Fails with a reason if it does not respond by `deadline`.
    async fn query_until(&self, deadline: Instant) -> Result<NodeHealth, String> {
        if !self.started.get() {
            return Err(STARTING.to_owned());
        }
        let query =
            tokio::time::timeout_at(deadline, self.query_event_loop(HealthQuery::State)).await;
        match query {
            Ok(health) => health.ok_or_else(|| STOPPING.to_owned()),
            Err(_) => Err("the node's main thread is busy".to_owned()),
        }
    }

    /// Queries the event loop. Returns `None` if it has exited.
    async fn query_event_loop<T>(&self, query: fn(oneshot::Sender<T>) -> HealthQuery) -> Option<T> {
        let (sender, response) = oneshot::channel();
        self.event_loop.send(query(sender)).await.ok()?;
        response.await.ok()
    }

    /// Pings the event loop periodically until it exits.
    async fn ping_event_loop(&self) {
        loop {
            let mut query = std::pin::pin!(self.query_event_loop(HealthQuery::State));
            let response = loop {
                match timeout(PING_INTERVAL, &mut query).await {
                    Ok(response) => break response,
                    // Before its first response, the node may be reading the WAL, which can take
                    // arbitrarily long.
                    Err(_) if !self.started.get() => (),
                    Err(_) => self.missed_pings.set(self.missed_pings.get().saturating_add(1)),
                }
            };
            self.started.set(true);
            self.missed_pings.set(0);
            if response.is_none() {
                return;
            }
            sleep(PING_INTERVAL).await;
        }
    }
}

fn check_state(view: NodeView) -> Result<(), String> {
    match view.serving.state {
        _ if view.serving.is_ready() => Ok(()),
        ServingState::Starting if view.leader.is_none() => Err(NO_LEADER.to_owned()),
        _ => Err(view.serving.reason().to_owned()),
    }
}

fn unavailable(reason: String) -> HttpResponse {
    (StatusCode::SERVICE_UNAVAILABLE, PLAIN, reason + "\n")
}
