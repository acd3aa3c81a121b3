//! A node's address and connection pool.
//!
//! A broken connection is discarded, and the next attempt reconnects immediately. Only the retry
//! loop backs off: a delay here would lengthen every failover. Each new connection starts with an
//! identity request.

mod current;
mod dialer;
mod watches;

use std::panic::resume_unwind;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use raft_api::pb;
use raft_rpc::CallStream;
use raft_rpc::client::Channel;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use tonic::Status;
use tonic::codegen::http::uri::PathAndQuery;

use self::current::CurrentConnection;
use self::dialer::Dialer;
pub(crate) use self::watches::Sharing;
use crate::choice::{ConnectionPicker, SMALL_REQUESTS_SLOT};
use crate::connect::{Api, MESSAGE_BYTES_MAX};
use crate::identity::{ClusterBinding, NodeIdentity};
use crate::late::RecurringRequest;
use crate::login::Authenticator;
use crate::trace::Span;
use crate::{Fault, FaultCause, FaultKind, Options};

/// The round trips of a new connection: TCP, TLS, and the node's identity.
const CONNECT_STEPS: usize = 3;

/// How long an unresponsive node is deprioritized.
const AVOID_DURATION: Duration = Duration::from_secs(2);

/// Requests up to this size share a stream. A node may delay larger writes, which would cause
/// head-of-line blocking.
const SHARED_BYTES_MAX: usize = 4 << 10;

const PROPOSE_STREAM: PathAndQuery =
    PathAndQuery::from_static("/raft.v1.ManagementRpc/ProposeStream");

const QUERY_STREAM: PathAndQuery = PathAndQuery::from_static(pb::QUERY_STREAM);

/// The streams shared by a connection's small requests. Each is opened lazily.
#[derive(Debug)]
pub(crate) struct Streams {
    pub(crate) writes: CallStream<pb::ProposeRequest>,
    pub(crate) reads: CallStream<pb::QueryRequest>,
}

/// A node's address and connection pool.
#[derive(Debug)]
pub(crate) struct Link {
    addr: Arc<str>,
    dialer: Arc<Dialer>,
    /// The cluster that the client is bound to.
    binding: Arc<ClusterBinding>,
    /// Whether large writes share a stream, too.
    pipelined: bool,
    /// Set when the node fails to respond. Until this time, requests that any member can serve try
    /// other nodes first.
    avoided_until: Mutex<Option<Instant>>,
    /// The last term in which a leader has responded at this address, or 0.
    leader_term: AtomicU64,
    /// Whether a balancer at this address sends the calls of one connection to different nodes.
    pub(crate) routes_each_call: AtomicBool,
    slots: Vec<Slot>,
    /// The connections that watches share. Each watch holds a strong reference.
    watch_links: Mutex<Vec<Weak<Self>>>,
    pub(crate) picker: ConnectionPicker,
    pub(crate) leader_query: RecurringRequest<(pb::GetLeaderResponse, Arc<NodeIdentity>)>,
}

#[derive(Debug, Default)]
struct Slot {
    current: Mutex<CurrentConnection>,
    /// Held while waiting for a new connection.
    connecting: tokio::sync::Mutex<Connecting>,
}

#[derive(Debug, Default)]
struct Connecting {
    /// The last error and its time. Tasks that waited for the same connection return this error
    /// too.
    failure: Option<(Instant, Fault)>,
    /// The connect task. It keeps running if its caller stops waiting, and the next caller takes
    /// the result.
    task: JoinSet<ConnectOutcome>,
}

/// The completion time and result of a connection attempt.
type ConnectOutcome = (Instant, Result<(Channel, NodeIdentity), Fault>);

/// A handle to a pooled connection, which may have broken since it was last used.
#[derive(Clone, Debug)]
pub(crate) struct Connection {
    /// Shared, because cloning the channel itself takes a lock that every request needs.
    pub(crate) channel: Arc<Channel>,
    pub(crate) streams: Arc<Streams>,
    /// The identity of the node.
    pub(crate) identity: Arc<NodeIdentity>,
    /// The client's cluster ID at the time this node was verified to belong to the cluster. `None`
    /// before the first check.
    trusted_for: Option<u64>,
    slot: usize,
    generation: u64,
}

impl Connection {
    /// The generated client of the management service.
    pub(crate) fn api(&self) -> Api {
        api(&self.channel)
    }
}

fn new_streams(channel: &Channel) -> Arc<Streams> {
    Arc::new(Streams {
        writes: CallStream::new(channel.clone(), PROPOSE_STREAM, MESSAGE_BYTES_MAX),
        reads: CallStream::new(channel.clone(), QUERY_STREAM, MESSAGE_BYTES_MAX),
    })
}

fn api(channel: &Channel) -> Api {
    Api::new(channel.clone())
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
}

impl Link {
    pub(crate) fn new(addr: &str, options: &Options, binding: &Arc<ClusterBinding>) -> Self {
        Self {
            addr: addr.into(),
            dialer: Arc::new(Dialer::new(addr, options, binding)),
            binding: Arc::clone(binding),
            pipelined: options.pipelined,
            avoided_until: Mutex::default(),
            leader_term: AtomicU64::default(),
            routes_each_call: AtomicBool::new(false),
            slots: (0..options.connections.max(1)).map(|_| Slot::default()).collect(),
            watch_links: Mutex::default(),
            picker: ConnectionPicker::default(),
            leader_query: RecurringRequest::new(),
        }
    }

    /// A link to the same node with a dedicated connection.
    fn with_dedicated_connection(&self) -> Self {
        let connect_timeout = self.dialer.connect_timeout;
        let tracer = self.dialer.tracer.clone();
        let options = Options { connect_timeout, tracer, ..Options::new([&*self.addr]) };
        Self::new(&self.addr, &options, &self.binding)
    }

    pub(crate) fn addr(&self) -> &Arc<str> {
        &self.addr
    }

    /// Temporarily deprioritizes the node after it failed to respond.
    pub(crate) fn avoid(&self) {
        let until = Instant::now() + AVOID_DURATION;
        *self.avoided_until.lock().unwrap_or_else(PoisonError::into_inner) = Some(until);
    }

    /// Whether the node recently failed to respond.
    pub(crate) fn is_avoided(&self) -> bool {
        let until = *self.avoided_until.lock().unwrap_or_else(PoisonError::into_inner);
        until.is_some_and(|until| Instant::now() < until)
    }

    /// Remembers that the leader of this term has responded at this address.
    pub(crate) fn record_leader(&self, term: u64) {
        // This runs for every request, and unconditional stores would contend for the cache line.
        if !self.has_led_in(term) {
            self.leader_term.store(term, Ordering::Relaxed);
        }
    }

    /// Whether the leader of this term has responded at this address.
    pub(crate) fn has_led_in(&self, term: u64) -> bool {
        self.leader_term.load(Ordering::Relaxed) == term
    }

    /// Whether a node has ever responded at this address.
    fn was_reached(&self) -> bool {
        (0..self.slots.len()).any(|slot| self.lock(slot).was_ever_open())
    }

    /// Whether a request to this address has failed, and no node has ever responded there.
    pub(crate) fn is_unreachable(&self) -> bool {
        let until = *self.avoided_until.lock().unwrap_or_else(PoisonError::into_inner);
        let has_ever_failed = until.is_some();
        has_ever_failed && !self.was_reached()
    }

    /// The advertised address of the last node that responded here, if it differs from this one.
    pub(crate) fn proxy_target(&self) -> Option<String> {
        self.lock(SMALL_REQUESTS_SLOT)
            .identity()
            .advertised_addr()
            .filter(|advertised| *advertised != &*self.addr)
            .map(str::to_owned)
    }

    /// Discards proxied connections of at least this age, because a load balancer picks a node per
    /// connection. In-flight requests continue.
    pub(crate) fn redial(&self, age: Duration) {
        for slot in 0..self.slots.len() {
            self.lock(slot).discard_if_indirect(&self.addr, age);
        }
    }

    /// Starts a trace span. The caller ends it with the node's response.
    pub(crate) fn span(&self, name: &'static str) -> Span<'_> {
        Span::start(self.dialer.tracer.as_ref(), &self.addr, name)
    }

    /// Converts a gRPC status from this node. If the service does not speak HTTP/2, the fault
    /// reports that rather than the broken connection. Also discards the closed connections, so
    /// that a retry reconnects.
    pub(crate) fn fault(&self, status: &Status) -> Fault {
        for slot in 0..self.slots.len() {
            self.lock(slot).discard_if_closed();
        }
        self.dialer.fault(status)
    }

    /// Whether the client rejected the certificate of the last peer at this address.
    pub(crate) fn is_untrusted(&self) -> bool {
        self.dialer.is_untrusted.load(Ordering::Relaxed)
    }

    /// A connection to a node of the client's cluster, for a request of this size. Opens a
    /// connection if there is none.
    pub(crate) async fn connection(&self, bytes: usize) -> Result<Connection, Fault> {
        let slot = self.picker.choose(bytes, self.slots.len());
        let mut connection = self.connection_at(slot).await?;
        if connection.trusted_for != Some(self.binding.chosen.cluster_id()) {
            connection = Box::pin(self.check_cluster(connection)).await?;
        }
        self.binding.store.check(&connection.identity)?;
        if let Some(authenticator) =
            self.binding.authenticator.get().filter(|auth| auth.logins() == 0)
        {
            Box::pin(self.log_in(authenticator, &connection, 0)).await?;
        }
        Ok(connection)
    }

    /// The number of the client's logins so far.
    pub(crate) fn logins(&self) -> u64 {
        self.binding.authenticator.get().map_or(0, Authenticator::logins)
    }

    /// Logs in again if the node rejected a request's token. `logins_seen` is the login count
    /// before that request. Returns whether the caller should retry.
    pub(crate) async fn renew_token(&self, fault: &Fault, logins_seen: u64) -> Result<bool, Fault> {
        let Some(authenticator) = self.binding.authenticator.get() else { return Ok(false) };
        if fault.cause != Some(FaultCause::Credentials) {
            return Ok(false);
        }
        self.log_in(authenticator, &self.connection(0).await?, logins_seen).await?;
        Ok(true)
    }

    async fn log_in(
        &self,
        authenticator: &Authenticator,
        connection: &Connection,
        logins_seen: u64,
    ) -> Result<(), Fault> {
        let span = self.span("login");
        let result = authenticator.log_in(&connection.channel, logins_seen).await;
        span.end(result.as_ref(), |()| "accepted".to_owned());
        result.inspect_err(|fault| {
            if !fault.kind.is_answer() {
                self.discard(connection);
            }
        })
    }

    /// Returns or opens a connection to this address, regardless of the node's cluster.
    pub(crate) async fn any_connection(&self) -> Result<Connection, Fault> {
        self.connection_at(self.picker.choose(0, self.slots.len())).await
    }

    /// Opens all missing connections.
    pub(crate) async fn connect_all(&self) -> Result<(), Fault> {
        for slot in 0..self.slots.len() {
            self.connection_at(slot).await?;
        }
        Ok(())
    }

    async fn connection_at(&self, slot: usize) -> Result<Connection, Fault> {
        if let Some(connection) = self.current(slot) {
            return Ok(connection);
        }
        let since = Instant::now();
        let mut connecting = self.slots[slot].connecting.lock().await;
        loop {
            if let Some(connection) = self.current(slot) {
                return Ok(connection);
            }
            if let Some((_, fault)) = connecting.failure.as_ref().filter(|(at, _)| since <= *at) {
                return Err(fault.clone());
            }
            if connecting.task.is_empty() {
                self.spawn_connect(&mut connecting.task);
            }
            match connecting.task.join_next().await {
                Some(Ok((at, Ok((channel, identity))))) => {
                    return Ok(self.store(slot, channel, identity, at));
                }
                Some(Ok((at, Err(fault)))) => connecting.failure = Some((at, fault)),
                Some(Err(error)) if error.is_panic() => resume_unwind(error.into_panic()),
                // An earlier caller's runtime has shut down.
                Some(Err(_)) | None => (),
            }
        }
    }

    fn spawn_connect(&self, task: &mut JoinSet<ConnectOutcome>) {
        let dialer = Arc::clone(&self.dialer);
        task.spawn(async move {
            let result = dialer.connect().await;
            (Instant::now(), result)
        });
    }

    fn store(
        &self,
        slot: usize,
        channel: Channel,
        identity: NodeIdentity,
        at: Instant,
    ) -> Connection {
        let streams = new_streams(&channel);
        let channel = Arc::new(channel);
        let identity = Arc::new(identity);
        let generation = self.lock(slot).replace(&channel, &streams, &identity, at);
        Connection { channel, streams, identity, trusted_for: None, slot, generation }
    }

    /// Awaits a request with an inactivity timeout of `limit`. Each round trip during connection
    /// setup resets it, so the first request to a cross-region node does not need a longer timeout.
    pub(crate) fn with_idle_timeout<T>(
        &self,
        limit: Duration,
        request: impl Future<Output = Result<T, Fault>>,
    ) -> impl Future<Output = Result<T, Fault>> {
        // An `async fn` would keep two copies of the request in the future of every caller.
        let mut request = Box::pin(request);
        async move {
            let mut since = Instant::now();
            for _ in 0..=CONNECT_STEPS {
                let remaining = limit.saturating_sub(since.elapsed());
                if let Ok(response) = timeout(remaining, &mut request).await {
                    return response;
                }
                let step = self.dialer.last_step().filter(|&step| since < step);
                let Some(step) = step else { break };
                since = step;
            }
            Err(Fault::new(FaultKind::TimedOut, ""))
        }
    }

    /// The node's identity, fetched again if it is older than `since`.
    pub(crate) async fn identity_since(
        &self,
        since: Instant,
        connection: &Connection,
    ) -> Result<Arc<NodeIdentity>, Fault> {
        let identified_at = self.lock(connection.slot).identified_at();
        if identified_at.is_some_and(|at| since <= at) {
            return Ok(Arc::clone(&connection.identity));
        }
        self.identify_again(connection).await
    }

    async fn identify_again(&self, connection: &Connection) -> Result<Arc<NodeIdentity>, Fault> {
        let identity = Arc::new(self.dialer.identify(&connection.channel).await?);
        self.lock(connection.slot).set_identity(connection.generation, &identity);
        Ok(identity)
    }

    /// Returns the connection if the node belongs to the client's cluster. If the node had no
    /// cluster ID, its identity is fetched again, because it may have one by now.
    async fn check_cluster(&self, connection: Connection) -> Result<Connection, Fault> {
        let cluster_id = self.binding.chosen.cluster_id();
        let mut identity = Arc::clone(&connection.identity);
        if !identity.has_cluster_id() && self.binding.check(&identity).is_err() {
            identity = self.identify_again(&connection).await?;
        }
        self.binding.check(&identity)?;
        // Send the token only to nodes of the client's cluster.
        if let Some(authenticator) = self.binding.authenticator.get() {
            connection.channel.use_token(&authenticator.token);
        }
        self.lock(connection.slot).trust(connection.generation, cluster_id);
        Ok(Connection { identity, trusted_for: Some(cluster_id), ..connection })
    }

    /// Discards a connection, unless another task has already replaced it.
    pub(crate) fn discard(&self, connection: &Connection) {
        self.lock(connection.slot).discard(connection.generation);
    }

    /// Replaces the streams after a write sent at `started_at` has timed out. A stream responds in
    /// order, so later writes would be blocked behind it. Writes on the old stream continue.
    pub(crate) fn replace_streams(&self, started_at: Instant) {
        for slot in 0..self.slots.len() {
            self.lock(slot).replace_streams(started_at);
        }
    }

    /// Whether a write of this size uses the stream of its connection.
    pub(crate) fn shares_stream(&self, bytes: usize) -> bool {
        self.pipelined || bytes <= SHARED_BYTES_MAX
    }

    /// Whether every call on this connection reaches `node`.
    pub(crate) fn leads_to(&self, connection: &Connection, node: u64) -> bool {
        connection.identity.node == node && !self.routes_each_call.load(Ordering::Relaxed)
    }

    /// The connection for the fast path, if it is open, is trusted, and leads to `node` itself. The
    /// fast path takes only small requests, and reports nothing to a tracer.
    pub(crate) fn fast_path_connection(&self, bytes: usize, node: u64) -> Option<Connection> {
        if bytes > SHARED_BYTES_MAX || self.dialer.tracer.is_some() {
            return None;
        }
        let connection = self.current(SMALL_REQUESTS_SLOT)?;
        let is_ready = connection.trusted_for == Some(self.binding.chosen.cluster_id())
            && self.leads_to(&connection, node)
            && self.binding.store.check(&connection.identity).is_ok();
        is_ready.then_some(connection)
    }

    fn current(&self, slot: usize) -> Option<Connection> {
        self.lock(slot).get(slot)
    }

    fn lock(&self, slot: usize) -> std::sync::MutexGuard<'_, CurrentConnection> {
        self.slots[slot].current.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
