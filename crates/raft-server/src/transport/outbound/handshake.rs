//! Connects to a peer and verifies its identity.

use std::error::Error;
use std::time::Duration;

use raft_api::pb;
use raft_core::{NodeId, Place};
use raft_rpc::BidiStream;
use raft_rpc::dial::{self, DialError};
use raft_rpc::tls::TlsError;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::{Dialer, StreamEnd, describe_status, root_cause};
use crate::transport::Reachability;
use crate::transport::fence::FencedStream;
use crate::transport::greeting::{PeerProcess, next_notice, open};

impl Dialer {
    /// Opens a TCP connection, and records what a failure shows about the peer.
    async fn connect(&self, address: &str) -> Result<TcpStream, DialError> {
        let connected = match self.resolver.resolve(address).await {
            Ok(addresses) => dial::connect(&addresses, self.me.connect_timeout).await,
            Err(error) => Err(error),
        };
        let is_refused = connected.as_ref().is_err_and(|error| self.is_not_listening(error));
        let reachability = if is_refused { Reachability::Refused } else { Reachability::Unknown };
        self.outbox.set_reachability(reachability);
        connected
    }

    /// Opens a stream to this address, and verifies the peer's identity.
    pub(super) async fn handshake(
        &mut self,
        address: &str,
    ) -> Result<(BidiStream, pb::PeerNotice), StreamEnd> {
        let unreachable = |error: &dyn Error| StreamEnd::Unreachable(error.to_string());
        let stream = self.connect(address).await.map_err(|error| unreachable(&error))?;
        let remote = stream.peer_addr().map_err(|error| unreachable(&error))?;
        self.remote = Some(remote);

        let reading = self.read_greeting(stream, address);
        let handshake_result = timeout(self.response_timeout(), reading).await;
        let failed =
            |reason: &str| StreamEnd::Unreachable(format!("handshake with {remote}: {reason}"));
        let (mut stream, greeting) = match handshake_result {
            Ok(Err(StreamEnd::Unreachable(reason))) => return Err(failed(&reason)),
            Ok(result) => result?,
            Err(_elapsed) => return Err(failed("the peer did not identify itself in time")),
        };
        let Err(reason) = self.check_greeting(&greeting) else {
            if greeting.token_clock_ms != 0 {
                let time = Duration::from_millis(greeting.token_clock_ms);
                self.me.identity.clocks.record(self.peer.0, time);
            }
            return Ok((stream, greeting));
        };

        let identity_mismatch = greeting.node_id != self.peer.0
            || self.me.identity.is_other_cluster(greeting.cluster_id);
        if identity_mismatch && greeting.cluster == self.me.cluster.0 {
            // The peer may have restarted with an empty data directory, so send a frame to let it
            // know that this cluster exists. A running node rejects the frame, but a process that
            // has yet to bootstrap does not.
            stream.put(&self.first_frame());
            let response = async {
                stream.flush().await.ok()?;
                next_notice(&mut stream).await?.ok()
            };
            if let Ok(None) = timeout(self.response_timeout(), response).await {
                return Err(StreamEnd::Unreachable(reason));
            }
        }
        Err(StreamEnd::Rejected(reason))
    }

    /// How long to wait for the peer's hello message, including the TLS and HTTP/2 handshakes. Also
    /// how long to wait for the peer to reject a stream.
    pub(super) fn response_timeout(&self) -> Duration {
        2 * self.me.connect_timeout
    }

    /// Opens a stream on a new connection and waits for the peer's hello message.
    async fn read_greeting(
        &self,
        stream: TcpStream,
        address: &str,
    ) -> Result<(BidiStream, pb::PeerNotice), StreamEnd> {
        let broken = |error: &(dyn Error + 'static)| match TlsError::find(error) {
            Some(refused) => StreamEnd::Rejected(refused.to_string()),
            None => StreamEnd::Unreachable(root_cause(error)),
        };
        let tls_verify_address = self.address_book.borrow().tls_verify_address(self.peer, address);
        let socket =
            self.me.security.secure(stream, address, Some((self.peer, &tls_verify_address))).await;
        let socket = socket.map_err(|error| broken(&error))?.counted(&self.outbox.traffic);
        let opened = open(socket, address, self.frame_bytes_max).await;
        let mut stream = opened.map_err(|error| broken(&*error))?;
        let reason = match next_notice(&mut stream).await {
            Some(Ok(greeting)) => return Ok((stream, greeting)),
            Some(Err(status)) => describe_status(&status),
            None => "the peer closed the connection before it identified itself".to_owned(),
        };
        Err(StreamEnd::Unreachable(reason))
    }

    /// Falls back to the IP address that the peer last connected from, when it is unreachable by
    /// host name.
    ///
    /// Only the configured host name is authoritative for a member. The process at the fallback
    /// address therefore never supersedes another, and is rejected if it may be using a cloned data
    /// directory.
    pub(super) async fn try_fallback_address(
        &mut self,
    ) -> Option<(BidiStream, PeerProcess, FencedStream)> {
        let (address, incarnation) =
            self.address_book.borrow().fallback_address(self.peer, &self.address)?;
        let (stream, greeting) = self.handshake(&address.to_string()).await.ok()?;
        let process = PeerProcess::from(&greeting);
        if process.speaker.incarnation != incarnation {
            return None;
        }
        let may_be_copy = !greeting.in_use_at.is_empty();
        if may_be_copy {
            let reason = "the process there may be running on a copy";
            let address = address.to_string();
            if self.logged_errors.insert(address.clone(), reason.to_owned()).is_none() {
                tracing::warn!(node = %self.me.id, peer = %self.peer, address, why = reason, "connection rejected");
            }
            return None;
        }
        let fence_guard = self.fence.begin(process.speaker, Place::Expected)?;
        let name = std::mem::replace(&mut self.address, address.to_string());
        if !self.was_rejected {
            tracing::info!(node = %self.me.id, peer = %self.peer, name, %address, "the peer is unreachable by name: using the address that it connected from");
        }
        Some((stream, process, fence_guard))
    }

    /// Whether an error proves that the peer is not listening. A peer with several addresses may be
    /// listening on another one.
    fn is_not_listening(&self, error: &DialError) -> bool {
        let book = self.address_book.borrow();
        error.is_refused()
            && book.peer_addresses(self.peer).len() == 1
            && book.fallback_address(self.peer, &self.address).is_none()
    }

    /// Returns a stream's first frame, which announces this node. It is sent immediately, because
    /// there may be no messages for a long time.
    pub(super) fn first_frame(&self) -> pb::PeerFrame {
        let contact = Some(self.contact.clone().into());
        pb::PeerFrame { contact, ..self.me.announcement(self.peer) }
    }

    /// Checks that the remote process is the dialled peer.
    fn check_greeting(&self, greeting: &pb::PeerNotice) -> Result<(), String> {
        if !greeting.refusal.is_empty() {
            return Err(greeting.refusal.clone());
        }
        if greeting.cluster != self.me.cluster.0 {
            return Err("the address belongs to a node of another cluster".to_owned());
        }
        if greeting.node_id != self.peer.0 {
            return Err(format!("the address belongs to {}", NodeId(greeting.node_id)));
        }
        self.me.check_state_machine(self.peer, &greeting.machine)?;
        self.me.check_dialled_peer(self.peer, &greeting.into())
    }
}
