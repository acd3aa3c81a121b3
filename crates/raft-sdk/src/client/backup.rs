//! Receives backups.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raft_api::pb;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_api::reason::Reason;
use tokio::time::timeout;
use tonic::Streaming;

use super::{Client, ReadFrom};
use crate::attempt::{AttemptError, receipt_of};
use crate::cause::NodeFault;
use crate::connect::MESSAGE_BYTES_MAX;
use crate::link::Link;
use crate::retry::{RequestError, RetryState};
use crate::{ClientError, FailedKind, Fault, FaultKind};

/// How long the client waits for the next part. While a node prepares its snapshot, it sends an
/// empty part every second.
const PART_TIMEOUT: Duration = Duration::from_secs(20);

/// A backup that is arriving. [`BackupStream::next`] returns the parts of the file.
#[derive(Debug)]
pub struct BackupStream {
    parts: Streaming<pb::BackupResponse>,
    link: Arc<Link>,
    cluster: String,
    cluster_id: u64,
    node: u64,
    index: u64,
    bytes: u64,
    received: u64,
    checksum: u32,
    is_complete: bool,
}

impl Client {
    /// Asks for a file with all data of the cluster. It contains every write that was acknowledged
    /// before this call. `raft-server restore` makes a new cluster from it.
    ///
    /// A follower sends the file if possible, so that the leader has no additional work. The client
    /// tries to find a node that can send the file for the time `within`. The node can take longer
    /// to write its snapshot.
    pub async fn backup(&self, within: Duration) -> Result<BackupStream, ClientError> {
        let mut tries = RetryState::new(&self.shared.options, within);
        match self.begin_backup(&mut tries).await {
            Ok(stream) => Ok(stream),
            Err(RequestError::Final(error)) => Err(error),
            Err(RequestError::SessionGone) => Err(tries.end(FailedKind::Rejected)),
        }
    }

    async fn begin_backup(&self, tries: &mut RetryState) -> Result<BackupStream, RequestError> {
        // Wait for a leader, because without one no node knows which writes were acknowledged.
        self.route(tries).await.map_err(RequestError::Final)?;
        loop {
            let mut links = self.readers(ReadFrom::Followers);
            let leader = self.shared.directory.leader().map(|leader| leader.link);
            links.extend(leader.filter(|leader| links.iter().all(|it| it.addr() != leader.addr())));
            for link in links {
                tries.attempts += 1;
                match begin(&link).await {
                    Ok(stream) => return Ok(stream),
                    Err(error) => self.on_member_error(&link, error, tries)?,
                }
            }
            if tries.reasons.are_final() {
                return Err(RequestError::Final(tries.end(FailedKind::Rejected)));
            }
            self.shared.directory.redial_stand_ins(tries.started);
            tries.pause(FailedKind::Unserved).await.map_err(RequestError::Final)?;
        }
    }
}

/// Asks a node for a backup, and waits until it sends the file.
async fn begin(link: &Arc<Link>) -> Result<BackupStream, AttemptError> {
    let span = link.span("backup");
    let logins = link.logins();
    let mut answer = begin_at(link).await;
    if let Err(error) = &answer
        && link.renew_token(&error.fault, logins).await?
    {
        answer = begin_at(link).await;
    }
    let fault = answer.as_ref().map_err(|error| &error.fault);
    span.end(fault, |stream| format!("n{} at index {}", stream.node, stream.index));
    answer
}

async fn begin_at(link: &Arc<Link>) -> Result<BackupStream, AttemptError> {
    let connection = link.connection(MESSAGE_BYTES_MAX).await?;
    let mut api = ClusterRpcClient::new((*connection.channel).clone())
        .max_decoding_message_size(MESSAGE_BYTES_MAX);
    let silent = |_elapsed| Fault::new(FaultKind::TimedOut, "");
    let asked = timeout(PART_TIMEOUT, api.backup(pb::BackupRequest {})).await.map_err(silent)?;
    let parts = asked.map_err(|status| link.fault(&status))?.into_inner();
    let cluster = connection.identity.cluster.clone();
    let cluster_id = connection.identity.cluster_id;
    let mut stream = BackupStream {
        parts,
        link: Arc::clone(link),
        cluster,
        cluster_id,
        node: 0,
        index: 0,
        bytes: 0,
        received: 0,
        checksum: 0,
        is_complete: false,
    };
    loop {
        let part = stream.part().await?;
        if let Some(header) = part.header {
            let receipt = receipt_of(header, Reason::Other)?;
            stream.node = receipt.node;
            stream.index = receipt.index;
            stream.bytes = part.size;
            return Ok(stream);
        }
    }
}

impl BackupStream {
    /// The name of the cluster.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// The random id of the cluster, which distinguishes clusters of the same name. 0 if it has none.
    pub fn cluster_id(&self) -> u64 {
        self.cluster_id
    }

    /// The node that sends the backup.
    pub fn node(&self) -> u64 {
        self.node
    }

    /// The last log index whose effect the backup contains.
    pub fn index(&self) -> u64 {
        self.index
    }

    /// The length of the whole file.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Waits for the next part of the file. Returns `None` after the last part, if all parts have
    /// arrived and their checksum is correct. After an error, the file must not be used.
    pub async fn next(&mut self) -> Result<Option<Bytes>, Fault> {
        if self.is_complete {
            return Ok(None);
        }
        let pb::BackupResponse { data, checksum, .. } = self.part().await?;
        self.received += data.len() as u64;
        self.checksum = crc32c::crc32c_append(self.checksum, &data);
        let Some(checksum) = checksum else { return Ok(Some(data)) };
        if (self.received, self.checksum) != (self.bytes, checksum) {
            let why = format!(
                "it sent a damaged backup: {} of {} bytes, checksum {:08x} instead of {checksum:08x}",
                self.received, self.bytes, self.checksum
            );
            return Err(Fault::new(FaultKind::ConnectionLost, why));
        }
        self.is_complete = true;
        Ok(None)
    }

    async fn part(&mut self) -> Result<pb::BackupResponse, NodeFault> {
        match timeout(PART_TIMEOUT, self.parts.message()).await {
            Ok(Ok(Some(part))) => Ok(part),
            Ok(Ok(None)) => {
                Err(Fault::new(FaultKind::ConnectionLost, "the backup is incomplete").into())
            }
            Ok(Err(status)) => Err(self.link.fault(&status)),
            Err(_elapsed) => Err(Fault::new(FaultKind::TimedOut, "").into()),
        }
    }
}
