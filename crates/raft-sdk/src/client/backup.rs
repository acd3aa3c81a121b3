//! Streams backups from a node.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_api::pb::{self, Reason};
use tokio::time::{Instant, timeout, timeout_at};
use tonic::Streaming;

use super::{Client, ReadFrom};
use crate::attempt::{AttemptError, parse_header};
use crate::connect::MESSAGE_BYTES_MAX;
use crate::link::Link;
use crate::retry::{RequestError, RetryState};
use crate::{ClientError, FailedKind, Fault, FaultKind};

/// The timeout for each chunk. While a node is preparing its snapshot, it sends an empty chunk
/// every second.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(20);

/// An incoming backup. [`BackupStream::next`] returns the file in chunks.
#[derive(Debug)]
pub struct BackupStream {
    chunks: Streaming<pb::BackupResponse>,
    link: Arc<Link>,
    cluster: String,
    cluster_id: u64,
    node: u64,
    index: u64,
    bytes: u64,
    received: u64,
    checksum: u32,
    is_complete: bool,
    /// The deadline of the awaited chunk. It survives cancellation, so that a stalled stream also
    /// times out in a `select!` loop.
    chunk_deadline: Option<Instant>,
}

impl Client {
    /// Requests a full backup, which contains every write acknowledged before this call.
    /// `raft-server restore` creates a new cluster from it.
    ///
    /// A follower is preferred, to keep load off the leader. `timeout` only bounds the search for a
    /// node that can send the file. The node may take longer to write its snapshot.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. A node may still finish the snapshot that it has started.
    pub async fn backup(&self, timeout: Duration) -> Result<BackupStream, ClientError> {
        let mut retry = RetryState::new(&self.shared.options, timeout);
        match self.start_backup(&mut retry).await {
            Ok(stream) => Ok(stream),
            Err(RequestError::Final(error)) => Err(error),
            Err(RequestError::SessionExpired) => Err(retry.fail(FailedKind::Rejected)),
        }
    }

    /// Requests a backup that needs no quorum, from the node with the most recent state. It may
    /// lack acknowledged writes. Returns `None` if no node has caught up since it started.
    /// `timeout` bounds the wait for a node that is sending another backup.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe.
    pub async fn stale_backup(&self, timeout: Duration) -> Option<BackupStream> {
        let mut retry = RetryState::new(&self.shared.options, timeout);
        let request = pb::BackupRequest { allow_stale: true };
        loop {
            let links = self.readers(ReadFrom::Any);
            let results = join_all(links.iter().map(|link| request_backup(link, request))).await;
            let mut errors = results.iter().filter_map(|result| result.as_ref().err());
            let is_busy = errors.any(|error| error.fault.kind == FaultKind::Overloaded);
            let newest = results.into_iter().flatten().max_by_key(BackupStream::index);
            if newest.is_some() || !is_busy {
                return newest;
            }
            retry.back_off(FailedKind::Unserved).await.ok()?;
        }
    }

    async fn start_backup(&self, retry: &mut RetryState) -> Result<BackupStream, RequestError> {
        // Wait for a leader, because without one no node knows which writes were acknowledged.
        self.route(retry).await.map_err(RequestError::Final)?;
        loop {
            let mut links = self.readers(ReadFrom::Followers);
            let leader = self.shared.directory.leader().map(|leader| leader.link);
            links.extend(
                leader.filter(|leader| links.iter().all(|link| link.addr() != leader.addr())),
            );
            for link in links {
                retry.attempts += 1;
                match request_backup(&link, pb::BackupRequest::default()).await {
                    Ok(stream) => return Ok(stream),
                    Err(error) => self.on_member_error(&link, error, retry)?,
                }
            }
            if retry.reasons.are_final() {
                return Err(RequestError::Final(retry.fail(FailedKind::Rejected)));
            }
            self.shared.directory.redial_proxies(retry.started_at);
            retry.back_off(FailedKind::Unserved).await.map_err(RequestError::Final)?;
        }
    }
}

/// Requests a backup from a node, and waits for the transfer to start.
async fn request_backup(
    link: &Arc<Link>,
    request: pb::BackupRequest,
) -> Result<BackupStream, AttemptError> {
    let span = link.span("backup");
    let logins = link.logins();
    let mut response = open_stream(link, request).await;
    if let Err(error) = &response
        && link.renew_token(&error.fault, logins).await?
    {
        response = open_stream(link, request).await;
    }
    let fault = response.as_ref().map_err(|error| &error.fault);
    span.end(fault, |stream| format!("n{} at index {}", stream.node, stream.index));
    response
}

async fn open_stream(
    link: &Arc<Link>,
    request: pb::BackupRequest,
) -> Result<BackupStream, AttemptError> {
    let connection = link.connection(MESSAGE_BYTES_MAX).await?;
    let mut api = ClusterRpcClient::new((*connection.channel).clone())
        .max_decoding_message_size(MESSAGE_BYTES_MAX);
    let timed_out = |_elapsed| Fault::new(FaultKind::TimedOut, "");
    let response = timeout(CHUNK_TIMEOUT, api.backup(request)).await.map_err(timed_out)?;
    let chunks = response.map_err(|status| link.fault(&status))?.into_inner();
    let cluster = connection.identity.cluster.clone();
    let cluster_id = connection.identity.cluster_id;
    let mut stream = BackupStream {
        chunks,
        link: Arc::clone(link),
        cluster,
        cluster_id,
        node: 0,
        index: 0,
        bytes: 0,
        received: 0,
        checksum: 0,
        is_complete: false,
        chunk_deadline: None,
    };
    loop {
        let chunk = stream.chunk().await?;
        if let Some(header) = chunk.header {
            let receipt = parse_header(header, Reason::Other)?;
            stream.node = receipt.node;
            stream.index = receipt.index;
            stream.bytes = chunk.size;
            return Ok(stream);
        }
    }
}

impl BackupStream {
    /// The name of the cluster.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// The random ID of the cluster, which distinguishes clusters of the same name. 0 if it has
    /// none.
    pub fn cluster_id(&self) -> u64 {
        self.cluster_id
    }

    /// The node sending the backup.
    pub fn node(&self) -> u64 {
        self.node
    }

    /// The last log index included in the backup.
    pub fn index(&self) -> u64 {
        self.index
    }

    /// The length of the whole file.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Waits for the next chunk. Returns `None` once all chunks have arrived and the checksum
    /// matches. After an error, the file must be discarded.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: no data is lost, and the timeout for the chunk keeps running.
    pub async fn next(&mut self) -> Result<Option<Bytes>, Fault> {
        if self.is_complete {
            return Ok(None);
        }
        let pb::BackupResponse { data, checksum, .. } = self.chunk().await?;
        self.received += data.len() as u64;
        self.checksum = crc32c::crc32c_append(self.checksum, &data);
        let Some(checksum) = checksum else { return Ok(Some(data)) };
        if (self.received, self.checksum) != (self.bytes, checksum) {
            let detail = format!(
                "it sent a corrupt backup: {} of {} bytes, checksum {:08x} instead of {checksum:08x}",
                self.received, self.bytes, self.checksum
            );
            return Err(Fault::new(FaultKind::ConnectionLost, detail));
        }
        self.is_complete = true;
        Ok(None)
    }

    async fn chunk(&mut self) -> Result<pb::BackupResponse, Fault> {
        let deadline = *self.chunk_deadline.get_or_insert_with(|| Instant::now() + CHUNK_TIMEOUT);
        let received = timeout_at(deadline, self.chunks.message()).await;
        self.chunk_deadline = None;
        match received {
            Ok(Ok(Some(chunk))) => Ok(chunk),
            Ok(Ok(None)) => Err(Fault::new(FaultKind::ConnectionLost, "the backup is incomplete")),
            Ok(Err(status)) => Err(self.link.fault(&status)),
            Err(_elapsed) => Err(Fault::new(FaultKind::TimedOut, "")),
        }
    }
}
