//! The call `Maintenance.Snapshot`.
//!
//! A thread writes the file, and a task passes its parts to the client. The thread's clone of the
//! store keeps replaced values in memory. So a node sends one snapshot at a time, and aborts the
//! transfer to a slow client.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use raft_api::etcd::SnapshotResponse;
use raft_kv::Store;
use raft_kv::auth::Rights;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

use super::export::Export;
use crate::errors::status_of;
use crate::responses::{ResponseSender, Responses};
use crate::{Backend, Freshness, Node, NodeError, check_admin};

/// The size of a part of the file.
const PART_BYTES: usize = 256 << 10;

/// The pause after each part. It limits the transfer to 64 MiB/s, so that it does not delay the
/// writes that the same thread handles.
const PART_PAUSE: Duration = Duration::from_millis(4);

/// The time that a client gets for each part, so the client must read 1 MiB/s.
const PART_TIME: Duration = Duration::from_millis(250);

/// How far a client may fall behind this rate.
const DELAY_MAX: Duration = Duration::from_mins(1);

/// A client counts as slow when the node has waited this long for it in total. The node then aborts
/// the transfer if memory is short.
const SLOW_AFTER: Duration = Duration::from_millis(250);

/// The time between two checks of the free memory, while the node waits for the client.
const MEMORY_CHECK_INTERVAL: Duration = Duration::from_millis(10);

const NO_MEMORY: &str = "the member needs the memory of the old values in this snapshot: read faster, try \
    again under fewer writes, or use `raft-client backup`";

/// The error of a node whose state may be that of an old snapshot, or empty.
const STATE_UNKNOWN: &str = "this member has no leader, and does not know which of its entries are \
    committed: start a majority of the members, or make a new cluster from its data with `raft-server recover`";

/// The responses of the call.
pub(crate) type SnapshotParts = Responses<SnapshotResponse>;

/// Sends the snapshots of a node.
#[derive(Debug)]
pub(crate) struct SnapshotSender {
    running: Arc<Semaphore>,
    pub(super) delay_max: Duration,
}

/// Cuts the file into parts.
struct PartWriter {
    parts: mpsc::Sender<SnapshotResponse>,
    part: Vec<u8>,
    /// The number of bytes of the database that have yet to be written.
    remaining: u64,
}

impl SnapshotSender {
    pub(crate) fn new() -> Self {
        Self { running: Arc::new(Semaphore::new(1)), delay_max: DELAY_MAX }
    }

    /// Waits for the end of an earlier snapshot, and begins the next.
    pub(crate) async fn send<T: Sync>(
        &self,
        backend: &Backend,
        request: &tonic::Request<T>,
    ) -> Result<SnapshotParts, Status> {
        let caller = backend.admit(request).await?;
        let permit = Arc::clone(&self.running).acquire_owned().await;
        let permit = permit.expect("the semaphore is never closed");
        let store = Self::state(backend, caller.deadline).await?;
        check_admin(&store, &caller.client.identity).map_err(status_of)?;
        let shared = backend.clone();
        let delay_max = self.delay_max;
        let suffice = |rights: &Rights| rights.check_all().is_ok();
        Responses::spawn(backend, &caller, suffice, 1, |responses| async move {
            let (parts, received) = mpsc::channel(1);
            // The thread ends at its next part if the task has ended.
            let writing = spawn_blocking(move || {
                let written = write(store, parts);
                drop(permit);
                written
            });
            forward(shared.node(), received, responses, delay_max).await?;
            writing.await.ok().and_then(Result::ok).ok_or_else(|| NodeError::Stopped.into())
        })
    }

    /// The state for a snapshot. As in etcd, the last member of a broken cluster still gives its data, but
    /// only if a leader has told it since its start which entries are committed.
    async fn state(backend: &Backend, deadline: Instant) -> Result<Store, Status> {
        if backend.require_leader(deadline).await.is_ok() {
            let deadline = deadline.max(Instant::now() + crate::caller::TIME_LIMIT);
            return Ok(backend.inspect(Freshness::Linearizable, deadline, Store::clone).await?);
        }
        let has_caught_up = backend.node().has_caught_up();
        let store = backend.peek(Store::clone).await?;
        if !has_caught_up || store.check_upgraded().is_err() {
            // Not `Unavailable`, because clients would repeat the call.
            return Err(Status::failed_precondition(STATE_UNKNOWN));
        }
        tracing::warn!("sending a snapshot without a leader: it can lack acknowledged writes");
        Ok(store)
    }
}

fn write(mut store: Store, parts: mpsc::Sender<SnapshotResponse>) -> io::Result<()> {
    store.drop_older_history();
    let export = Export::of(&store);
    let layout = export.layout();
    let mut out = PartWriter { parts, part: Vec::new(), remaining: layout.bytes() };
    let checksum = export.write(layout, &mut out)?;
    out.send(checksum)
}

async fn forward(
    node: &dyn Node,
    mut parts: mpsc::Receiver<SnapshotResponse>,
    responses: ResponseSender<SnapshotResponse>,
    delay_max: Duration,
) -> Result<(), Status> {
    let mut delay_left = delay_max;
    let mut waited = Duration::ZERO;
    while let Some(part) = parts.recv().await {
        let began = Instant::now();
        let slot = loop {
            let is_slow = SLOW_AFTER <= waited + began.elapsed();
            if node.replaces_store() || (is_slow && node.free_memory() == 0) {
                return Err(Status::resource_exhausted(NO_MEMORY));
            }
            match timeout(MEMORY_CHECK_INTERVAL, responses.reserve()).await {
                Ok(Ok(slot)) => break slot,
                Err(_elapsed) if began.elapsed() < delay_left => (),
                _ => {
                    return Err(Status::deadline_exceeded(
                        "the client reads the snapshot too slowly",
                    ));
                }
            }
        };
        slot.send(Ok(part));
        waited += began.elapsed();
        delay_left = (delay_left.saturating_sub(began.elapsed()) + PART_TIME).min(delay_max);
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
