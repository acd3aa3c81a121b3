//! The call `Maintenance.Snapshot`.
//!
//! A thread writes the file, and a task passes its parts to the client. Until the thread ends, it keeps
//! values that the store has replaced. So a node sends one snapshot at a time, and a slow client loses it.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use raft_api::etcd::SnapshotResponse;
use raft_kv::Store;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::Status;

use super::export::Export;
use crate::errors::status_of;
use crate::responses::{ResponseSender, Responses};
use crate::{Backend, Freshness, NodeError};

/// The size of a part of the file.
const PART_BYTES: usize = 256 << 10;

/// The pause after each part. It limits the transfer to 64 MiB/s, so that it does not delay the
/// writes that the same thread handles.
const PART_PAUSE: Duration = Duration::from_millis(4);

/// The time that a client gets for each part, which asks for 1 MiB/s.
const PART_TIME: Duration = Duration::from_millis(250);

/// How far a client may fall behind this rate.
const DELAY_MAX: Duration = Duration::from_mins(1);

/// The responses of the call.
pub(crate) type SnapshotParts = Responses<SnapshotResponse>;

/// Sends the snapshots of a node.
#[derive(Debug)]
pub(crate) struct SnapshotSender {
    running: Arc<Semaphore>,
    delay_max: Duration,
}

/// Cuts the file into parts.
struct PartWriter {
    parts: mpsc::Sender<SnapshotResponse>,
    part: Vec<u8>,
    /// The number of bytes of the database that are in no part yet.
    remaining: u64,
}

impl Default for SnapshotSender {
    fn default() -> Self {
        Self::with_delay_max(DELAY_MAX)
    }
}

impl SnapshotSender {
    pub(super) fn with_delay_max(delay_max: Duration) -> Self {
        Self { running: Arc::new(Semaphore::new(1)), delay_max }
    }

    /// Waits for the end of an earlier snapshot, and begins the next.
    pub(crate) async fn send<T: Sync>(
        &self,
        backend: &Backend,
        request: &tonic::Request<T>,
    ) -> Result<SnapshotParts, Status> {
        let caller = backend.admit(request).await?;
        caller.rights.check_all().map_err(status_of)?;
        let permit = timeout_at(caller.until, Arc::clone(&self.running).acquire_owned()).await;
        let permit = permit.or(Err(NodeError::Overloaded))?.expect("the semaphore is never closed");
        // As in etcd, the last member of a broken cluster still gives its data.
        let freshness = match backend.require_leader(caller.until).await {
            Ok(()) => Freshness::Linearizable,
            Err(_) => {
                tracing::warn!("without a leader, the snapshot can lack acknowledged writes");
                Freshness::Applied
            }
        };
        let until = Instant::now() + crate::caller::TIME_LIMIT;
        let store = backend.inspect(freshness, until, Store::clone).await?;
        let ((parts, received), delay_max) = (mpsc::channel(1), self.delay_max);
        // The thread ends at its next part if the task has ended.
        let writing = spawn_blocking(move || {
            let written = write(store, parts);
            drop(permit);
            written
        });
        Ok(Responses::spawn(backend.clone(), caller, 1, |responses| async move {
            forward(received, responses, delay_max).await?;
            writing.await.ok().and_then(Result::ok).ok_or_else(|| NodeError::Stopped.into())
        }))
    }
}

fn write(store: Store, parts: mpsc::Sender<SnapshotResponse>) -> io::Result<()> {
    let export = Export::of(&store);
    drop(store);
    let layout = export.layout();
    let mut out = PartWriter { parts, part: Vec::new(), remaining: layout.bytes() };
    let checksum = export.write(layout, &mut out)?;
    out.send(checksum)
}

async fn forward(
    mut parts: mpsc::Receiver<SnapshotResponse>,
    responses: ResponseSender<SnapshotResponse>,
    delay_max: Duration,
) -> Result<(), Status> {
    let mut spare = delay_max;
    while let Some(part) = parts.recv().await {
        let until = Instant::now() + spare;
        if !matches!(timeout_at(until, responses.send(Ok(part))).await, Ok(Ok(()))) {
            return Err(Status::deadline_exceeded("the client reads the snapshot too slowly"));
        }
        spare = (until.saturating_duration_since(Instant::now()) + PART_TIME).min(delay_max);
        sleep(PART_PAUSE).await;
    }
    Ok(())
}

impl PartWriter {
    fn send(&self, blob: bytes::Bytes) -> io::Result<()> {
        let part = SnapshotResponse { header: None, remaining_bytes: self.remaining, blob };
        self.parts.blocking_send(part).or(Err(io::ErrorKind::BrokenPipe.into()))
    }
}

impl Write for PartWriter {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        if self.part.len() == PART_BYTES {
            self.flush()?;
        }
        let count = data.len().min(PART_BYTES - self.part.len());
        self.part.extend_from_slice(&data[..count]);
        self.remaining -= count as u64;
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        let part = std::mem::replace(&mut self.part, Vec::with_capacity(PART_BYTES));
        self.send(part.into())
    }
}
