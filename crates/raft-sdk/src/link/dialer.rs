//! Opens a connection and fetches the node's identity.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use raft_api::pb;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_api::status_warnings::{DETOURS, EXPIRING_FILE, STATE_MACHINE};
use raft_rpc::client::Channel;
use tokio::time::Instant;
use tonic::{Response, Status};

use crate::connect::{Greeting, KEEPALIVE, MESSAGE_BYTES_MAX, channel_in_steps};
use crate::identity::{ClusterBinding, NodeIdentity};
use crate::status::fault_of;
use crate::trace::{Span, Tracer};
use crate::{Fault, FaultCause, FaultKind, Options};

/// The state needed to open connections, shared between a link and its background connect tasks.
#[derive(Debug)]
pub(super) struct Dialer {
    addr: Arc<str>,
    pub(super) connect_timeout: Duration,
    binding: Arc<ClusterBinding>,
    pub(super) tracer: Option<Tracer>,
    /// The protocol of the last peer at this address.
    greeting: Arc<Greeting>,
    /// Whether the client rejected the certificate of the last peer at this address.
    pub(super) is_untrusted: AtomicBool,
    /// When a new connection last completed a round trip.
    last_step: Mutex<Option<Instant>>,
}

/// Estimates how many milliseconds a node's clock is ahead of the local one. The node read its
/// clock between `sent_at` and now.
fn clock_ahead(clock_ms: u64, sent_at: SystemTime) -> Option<i64> {
    let half_round_trip = sent_at.elapsed().unwrap_or_default() / 2;
    let local_ms = (sent_at + half_round_trip).duration_since(UNIX_EPOCH).ok()?.as_millis();
    let remote_ms = i64::try_from(clock_ms).ok().filter(|clock_ms| *clock_ms != 0)?;
    remote_ms.checked_sub(i64::try_from(local_ms).ok()?)
}

impl Dialer {
    pub(super) fn new(addr: &str, options: &Options, binding: &Arc<ClusterBinding>) -> Self {
        Self {
            addr: addr.into(),
            connect_timeout: options.connect_timeout,
            binding: Arc::clone(binding),
            tracer: options.tracer.clone(),
            greeting: Arc::default(),
            is_untrusted: AtomicBool::default(),
            last_step: Mutex::default(),
        }
    }

    /// Connects and asks for the node's identity.
    pub(super) async fn connect(&self) -> Result<(Channel, NodeIdentity), Fault> {
        let mut result = self.channel(&self.addr).await;
        if result.as_ref().is_err_and(|fault| fault.kind == FaultKind::Unreachable)
            && let Some(detour) = self.binding.detour(&self.addr)
        {
            result = self.channel(&detour).await;
        }
        let cause = result.as_ref().err().and_then(|fault| fault.cause);
        self.is_untrusted.store(cause == Some(FaultCause::UntrustedNode), Ordering::Relaxed);
        let channel = result?;
        let identity = self.identify(&channel).await?;
        self.record_step();
        Ok((channel, identity))
    }

    async fn channel(&self, addr: &str) -> Result<Channel, Fault> {
        let certificate = self.binding.certificate();
        let on_step = || self.record_step();
        channel_in_steps(
            addr,
            self.connect_timeout,
            &self.greeting,
            certificate,
            KEEPALIVE,
            &on_step,
        )
        .await
    }

    fn record_step(&self) {
        *self.last_step.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }

    pub(super) fn last_step(&self) -> Option<Instant> {
        *self.last_step.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// See [`Link::fault`](super::Link::fault).
    pub(super) fn fault(&self, status: &Status) -> Fault {
        let fault = fault_of(status);
        if fault.kind.is_answer() { fault } else { self.greeting.fault().unwrap_or(fault) }
    }

    /// Fetches the node's identity. Another gRPC service fails with [`FaultKind::OtherService`].
    pub(super) async fn identify(&self, channel: &Channel) -> Result<NodeIdentity, Fault> {
        let span = Span::start(self.tracer.as_ref(), &self.addr, "identity");
        let mut cluster =
            ClusterRpcClient::new(channel.clone()).max_decoding_message_size(MESSAGE_BYTES_MAX);
        let sent_at = SystemTime::now();
        let response = match cluster.get_identity(pb::GetIdentityRequest {}).await {
            Ok(response) => Ok(self.parse_identity(response, sent_at)),
            Err(status) => Err(self.fault(&status)),
        };
        span.end(response.as_ref(), NodeIdentity::summary);
        response
    }

    /// Reads the identity from a response and its metadata, and records any fallback addresses
    /// ("detours") for the members.
    fn parse_identity(
        &self,
        response: Response<pb::GetIdentityResponse>,
        sent_at: SystemTime,
    ) -> NodeIdentity {
        let metadata = response.metadata();
        let file = metadata.get(EXPIRING_FILE);
        let expiring_file = file.and_then(|file| file.to_str().ok()).map(str::to_owned);
        let name = metadata.get_bin(STATE_MACHINE);
        let state_machine =
            name.and_then(|name| String::from_utf8(name.to_bytes().ok()?.into()).ok());
        let detours = metadata.get_all(DETOURS).iter();
        self.binding
            .record_detours(detours.filter_map(|value| value.to_str().ok()?.split_once('=')));

        let response = response.into_inner();
        let clock_ahead_ms = clock_ahead(response.clock_ms, sent_at);
        let identity = NodeIdentity::from(response);
        let own = identity.advertised_addr().map(|own| (own, &*self.addr));
        self.binding.record_detours(own.into_iter());
        NodeIdentity { clock_ahead_ms, expiring_file, state_machine, ..identity }
    }
}
