//! An etcd endpoint and its connection pool.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use prost::Message;
use raft_rpc::KeepAlive;
use raft_rpc::client::Channel;
use raft_sdk::internal::{Authenticator, Greeting, MESSAGE_BYTES_MAX, channel};
use raft_sdk::{ClientCertificate, Fault, FaultCause, FaultKind, Options};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::codegen::http::uri::PathAndQuery;

use super::errors::EtcdError;

/// Keepalive pings are disabled. etcd enforces gRPC's keepalive policy: it closes a connection
/// after a few pings that are less than five seconds apart, or that arrive while no request is in
/// flight. The client therefore detects a lost node only when it fails to respond to a request.
const NO_PINGS: KeepAlive = KeepAlive { interval: Duration::MAX, patience: Duration::MAX };

/// A TLS record with an empty `ClientHello`, and the first bytes of the alert that a TLS server
/// responds with.
const EMPTY_HELLO: [u8; 9] = [0x16, 3, 1, 0, 4, 1, 0, 0, 0];
const TLS_ALERT: [u8; 2] = [0x15, 3];

/// The credentials that all endpoints share.
#[derive(Debug)]
pub(super) struct Credentials {
    pub(super) certificate: Option<ClientCertificate>,
    pub(super) authenticator: Option<Authenticator>,
}

#[derive(Debug)]
pub(super) struct Endpoint {
    pub(super) addr: Arc<str>,
    credentials: Arc<Credentials>,
    connect_timeout: Duration,
    /// The protocol that the server at this address last responded with. Used to explain connection
    /// errors.
    greeting: Arc<Greeting>,
    slots: Vec<Slot>,
}

#[derive(Debug, Default)]
struct Slot {
    current: Mutex<Option<Connection>>,
    /// Held by the task that opens the connection.
    connecting: tokio::sync::Mutex<()>,
}

#[derive(Debug)]
struct Connection {
    channel: Channel,
    /// Time of the last response on this connection.
    last_response: Instant,
}

impl Endpoint {
    pub(super) fn new(addr: &str, options: &Options, credentials: Arc<Credentials>) -> Self {
        Self {
            addr: addr.into(),
            credentials,
            connect_timeout: options.connect_timeout,
            greeting: Arc::default(),
            slots: (0..options.connections.max(1)).map(|_| Slot::default()).collect(),
        }
    }

    /// Makes a call on this client's connection. Logs in before the first call, and again when etcd
    /// no longer accepts the token.
    pub(super) async fn call<A: Message + Default>(
        &self,
        client: usize,
        path: &PathAndQuery,
        request: &impl Message,
        deadline: Instant,
    ) -> Result<A, EtcdError> {
        let slot = &self.slots[client % self.slots.len()];
        let channel = &EtcdError::before_request(timeout_at(deadline, self.connect(client)).await)?;
        let Some(authenticator) = &self.credentials.authenticator else {
            return self.send(slot, channel, path, request, deadline).await;
        };
        if authenticator.logins() == 0 {
            slot.log_in(authenticator, channel, 0, deadline).await?;
        }
        let logins = authenticator.logins();
        match self.send(slot, channel, path, request, deadline).await {
            Err(error) if error.fault.cause == Some(FaultCause::Credentials) => {
                slot.log_in(authenticator, channel, logins, deadline).await?;
                self.send(slot, channel, path, request, deadline).await
            }
            response => response,
        }
    }

    async fn send<A: Message + Default>(
        &self,
        slot: &Slot,
        channel: &Channel,
        path: &PathAndQuery,
        request: &impl Message,
        deadline: Instant,
    ) -> Result<A, EtcdError> {
        let sent_at = Instant::now();
        let call = channel.unary(path.clone(), request, MESSAGE_BYTES_MAX);
        let Ok(response) = timeout_at(deadline, call).await else {
            slot.discard_if_silent(sent_at);
            return Err(EtcdError::timed_out());
        };
        match response.map_err(|status| EtcdError::from_status(&status)) {
            Err(error) if !error.fault.kind.is_answer() => {
                slot.discard();
                Err(EtcdError { fault: self.greeting.fault().unwrap_or(error.fault), ..error })
            }
            response => {
                slot.record_response();
                response
            }
        }
    }

    /// Returns this client's connection, opening it if necessary.
    pub(super) async fn connect(&self, client: usize) -> Result<Channel, Fault> {
        let slot = &self.slots[client % self.slots.len()];
        if let Some(channel) = slot.channel() {
            return Ok(channel);
        }
        let _guard = slot.connecting.lock().await;
        if let Some(channel) = slot.channel() {
            return Ok(channel);
        }
        let channel = self.open().await?;
        if let Some(authenticator) = &self.credentials.authenticator {
            channel.use_token(&authenticator.token);
        }
        *slot.current.lock() =
            Some(Connection { channel: channel.clone(), last_response: Instant::now() });
        Ok(channel)
    }

    fn open(&self) -> BoxFuture<'_, Result<Channel, Fault>> {
        let certificate = self.credentials.certificate.as_ref();
        Box::pin(channel(&self.addr, self.connect_timeout, &self.greeting, certificate, NO_PINGS))
    }

    /// Diagnoses a closed connection. If etcd expects TLS, it silently closes plaintext
    /// connections.
    pub(super) async fn explain(&self, fault: Fault) -> Fault {
        let is_closed =
            matches!(fault.kind, FaultKind::ConnectionClosed | FaultKind::ConnectionLost);
        if !is_closed || self.credentials.certificate.is_some() {
            return fault;
        }
        match timeout(self.connect_timeout * 2, self.probe_tls()).await {
            Ok(Ok(TLS_ALERT)) => Fault::new(FaultKind::Rejected, "it requires TLS")
                .with_cause(FaultCause::Certificate),
            _ => fault,
        }
    }

    async fn probe_tls(&self) -> std::io::Result<[u8; 2]> {
        let mut stream = TcpStream::connect(&*self.addr).await?;
        stream.write_all(&EMPTY_HELLO).await?;
        let mut response = [0; 2];
        stream.read_exact(&mut response).await?;
        Ok(response)
    }
}

impl Slot {
    fn channel(&self) -> Option<Channel> {
        self.current.lock().as_ref().map(|connection| connection.channel.clone())
    }

    /// Logs in, unless another task has done so in the meantime. `known_logins` is the number of
    /// logins that the caller knows of.
    async fn log_in(
        &self,
        authenticator: &Authenticator,
        channel: &Channel,
        known_logins: u64,
        deadline: Instant,
    ) -> Result<(), EtcdError> {
        let login =
            timeout_at(deadline, Box::pin(authenticator.log_in(channel, known_logins))).await;
        EtcdError::before_request(login).inspect_err(|error| {
            if !error.fault.kind.is_answer() {
                self.discard();
            }
        })
    }

    fn record_response(&self) {
        if let Some(connection) = &mut *self.current.lock() {
            connection.last_response = Instant::now();
        }
    }

    fn discard(&self) {
        *self.current.lock() = None;
    }

    /// Handles a timeout of a request sent at `sent_at`. If the connection has been silent since
    /// then, the node may be gone, so the next request reconnects. In-flight requests keep the old
    /// connection.
    fn discard_if_silent(&self, sent_at: Instant) {
        self.current.lock().take_if(|connection| connection.last_response <= sent_at);
    }
}
