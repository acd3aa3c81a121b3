//! Streams snapshots to clients as backups.
//!
//! A separate task reads the file, and times out if the client stalls. The snapshot is only
//! retained while that task is running, so a client cannot tie up disk space forever.

mod from_memory;

use std::sync::Arc;
use std::time::Duration;

use futures_util::stream;
use raft_api::pb;
use raft_kv::auth::Identity;
use raft_replica::{Backup, BackupFile, Refused, StorageError};
use raft_rpc::{CHUNK_BYTES, Pace};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::codegen::BoxStream;

use super::{ServiceContext, Services};
use crate::handle::RequestError;
use crate::process::clock::wall_ms;

/// The first version of the key-value store whose binaries all read the time of a backup.
const VERSION_WITH_TIME: u32 = 5;

/// The maximum number of buffered chunks.
const CHUNKS_MAX: usize = 2;

/// The interval between empty responses while the snapshot is being prepared.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(1);

/// The timeout for applying the writes acknowledged before the request. The client then tries
/// another node.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// How long the snapshot may take. Even a slow disk writes hundreds of gigabytes in this time.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_hours(6);

/// How long the client may leave a chunk unread.
const SEND_TIMEOUT: Duration = Duration::from_mins(1);

/// Sends one backup at a time, because each may need disk space for an extra snapshot.
#[derive(Debug)]
pub(crate) struct BackupSender {
    slot: Arc<Semaphore>,
    /// Cancels the transfer on shutdown.
    stop: CancellationToken,
}

type Chunks = mpsc::Sender<Result<pb::BackupResponse, Status>>;

/// Why the transfer ended early.
enum TransferError {
    Rejected(pb::Header),
    Failed(Status),
    /// The client has disconnected or stopped reading.
    ClientStalled,
}

impl BackupSender {
    pub(crate) fn new(stop: CancellationToken) -> Self {
        Self { slot: Arc::new(Semaphore::new(1)), stop }
    }

    /// Starts a backup and returns the responses for the client.
    pub(super) fn send(
        &self,
        context: ServiceContext,
        identity: Identity,
        request: pb::BackupRequest,
    ) -> BoxStream<pb::BackupResponse> {
        let (chunks, mut received) = mpsc::channel(CHUNKS_MAX);
        let slot = Arc::clone(&self.slot).try_acquire_owned();
        let stop = self.stop.clone();
        let mut task = JoinSet::new();
        task.spawn(async move {
            let sending = async {
                let Ok(_permit) = slot else { return Err(TransferError::Rejected(busy_header(&context))) };
                send_backup(&context, &identity, request, &chunks).await
            };
            let result = tokio::select! {
                biased;
                () = stop.cancelled() => Err(TransferError::Rejected(context.error_header(RequestError::Stopping))),
                result = sending => result,
            };
            let last = match result {
                Ok(()) | Err(TransferError::ClientStalled) => return,
                Err(TransferError::Rejected(header)) => {
                    Ok(pb::BackupResponse { header: Some(header), ..Default::default() })
                }
                Err(TransferError::Failed(status)) => Err(status),
            };
            // If the client does not read this last response, the stream ends without a checksum.
            drop(chunks.send_timeout(last, KEEPALIVE_INTERVAL).await);
        });
        // The stream owns the task, so dropping the stream aborts the task.
        Box::pin(stream::poll_fn(move |context| {
            let _task = &task;
            received.poll_recv(context)
        }))
    }
}

/// The error header for when another backup is in progress.
fn busy_header(context: &ServiceContext) -> pb::Header {
    let header = context.error_header(RequestError::Replica(Refused::Overloaded));
    pb::Header { message: format!("{} is sending another backup", context.node.id), ..header }
}

async fn send_backup(
    context: &ServiceContext,
    identity: &Identity,
    request: pb::BackupRequest,
    chunks: &Chunks,
) -> Result<(), TransferError> {
    let file = if request.allow_stale { None } else { prepare(context, chunks).await? };
    match file {
        Some(file) => send_file(context, identity, file, chunks).await,
        None => from_memory::send_state(context, identity, chunks).await,
    }
}

/// A transfer checks this once the node has caught up, and again for every chunk, so that all auth
/// changes take effect.
fn check_admin(context: &ServiceContext, identity: &Identity) -> Result<(), TransferError> {
    context.check_admin(identity).map_err(|error| TransferError::Failed(error.into()))
}

/// The current time, unless a binary that cannot read it may have to restore the backup.
fn recordable_time(context: &ServiceContext) -> Option<u64> {
    let version = context.node.identity.active_versions().machine_version;
    let is_readable = context.node.services == Services::WithKv && VERSION_WITH_TIME <= version;
    is_readable.then(|| wall_ms() / 1000)
}

async fn send_file(
    context: &ServiceContext,
    identity: &Identity,
    mut file: BackupFile,
    chunks: &Chunks,
) -> Result<(), TransferError> {
    check_admin(context, identity)?;
    if let Some(seconds) = recordable_time(context) {
        file.set_time(seconds);
    }
    let header = Some(context.header(file.last()));
    let first = pb::BackupResponse { header, size: file.bytes(), ..Default::default() };
    send(chunks, first).await?;
    loop {
        let (read, returned) = read(file, Arc::clone(&context.node.snapshot_worker.pace)).await;
        file = returned;
        check_admin(context, identity)?;
        let data = read.map_err(|error| read_error(context, &error))?;
        if data.is_empty() {
            let checksum = Some(file.checksum());
            return send(chunks, pb::BackupResponse { checksum, ..Default::default() }).await;
        }
        send(chunks, pb::BackupResponse { data, ..Default::default() }).await?;
    }
}

/// Waits until the snapshot is readable. Returns `None` if the state is up to date, but the disk is
/// full or has stalled.
async fn prepare(
    context: &ServiceContext,
    chunks: &Chunks,
) -> Result<Option<BackupFile>, TransferError> {
    let backup = Backup::default();
    let started_at = Instant::now();
    let rejected = |error| TransferError::Rejected(context.error_header(error));
    let mut pending = context.handle.back_up(backup.clone()).map_err(rejected)?;
    let result = loop {
        if let Ok(result) = timeout(KEEPALIVE_INTERVAL, &mut pending).await {
            break result;
        }
        if backup.is_up_to_date() && context.handle.view().serving.has_disk_trouble {
            return Ok(None);
        }
        let max = if backup.is_up_to_date() { SNAPSHOT_TIMEOUT } else { CATCH_UP_TIMEOUT };
        if max <= started_at.elapsed() {
            let message = format!("{} did not catch up in time", context.node.id);
            return Err(TransferError::Failed(Status::unavailable(message)));
        }
        send(chunks, pb::BackupResponse::default()).await?;
    };
    if result == Err(RequestError::Replica(Refused::DiskFull)) {
        return Ok(None);
    }
    result.map_err(rejected)?;
    let file = backup.into_file().expect("the request has completed");
    file.map(Some).map_err(|error| read_error(context, &error))
}

fn read_error(context: &ServiceContext, error: &StorageError) -> TransferError {
    let node = context.node.id;
    tracing::error!(%node, %error, "could not read a snapshot for a backup");
    TransferError::Failed(Status::data_loss(format!("{node} cannot read its snapshot: {error}")))
}

/// Reads the next chunk on a blocking thread, because the disk can be slow.
async fn read(
    mut file: BackupFile,
    pace: Arc<Pace>,
) -> (Result<bytes::Bytes, StorageError>, BackupFile) {
    let reading = spawn_blocking(move || {
        file.wait_for(CHUNK_BYTES);
        let started_at = std::time::Instant::now();
        let read = file.read(CHUNK_BYTES);
        pace.end_step(started_at, CHUNK_BYTES);
        (read, file)
    });
    reading.await.expect("a panic aborts the process")
}

async fn send(chunks: &Chunks, chunk: pb::BackupResponse) -> Result<(), TransferError> {
    chunks
        .send_timeout(Ok(chunk), SEND_TIMEOUT)
        .await
        .map_err(|_unread| TransferError::ClientStalled)
}
