//! The `Maintenance.Snapshot` RPC.
//!
//! A thread writes the file, and a task streams its chunks to the client. The thread's
//! copy-on-write clone of the store keeps overwritten values in memory. A node therefore sends one
//! snapshot at a time, and aborts the transfer if the client is slow.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use raft_api::etcd::SnapshotResponse;
use raft_kv::Store;
use raft_kv::auth::Rights;
use raft_rpc::Pace;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};
use tonic::Status;

use super::export::Export;
use crate::admin::MINOR_VERSION;
use crate::errors::status_of;
use crate::responses::{PinningSender, Responses};
use crate::{Backend, Freshness, NodeError, check_admin};

/// The time allowed per chunk, which requires the client to read 1 MiB/s.
const TIME_PER_CHUNK: Duration = Duration::from_millis(250);

/// How far a client may fall behind the minimum rate before the transfer is aborted.
const DELAY_MAX: Duration = Duration::from_mins(1);

const NO_MEMORY: &str = "the member must reclaim the memory that this snapshot holds for old values: read faster, try \
     again under a lighter write load, or use `raft-client backup`";

/// The error for a node whose state may be empty or from an old snapshot.
const STATE_UNKNOWN: &str = "this member has no leader and does not know which of its entries are committed: start a \
     quorum of the members, or create a new cluster from its data with `raft-server recover`";

/// The response stream.
pub(crate) type SnapshotChunks = Responses<SnapshotResponse>;

/// Sends the snapshots of a node.
#[derive(Debug)]
pub(crate) struct SnapshotSender {
    running: Arc<Semaphore>,
    pub(super) delay_max: Duration,
}

impl SnapshotSender {
    pub(crate) fn new() -> Self {
        Self { running: Arc::new(Semaphore::new(1)), delay_max: DELAY_MAX }
    }

    /// Waits for any earlier snapshot to finish, then starts the next.
    pub(crate) async fn send<T: Sync>(
        &self,
        backend: &Backend,
        request: &tonic::Request<T>,
    ) -> Result<SnapshotChunks, Status> {
        let caller = backend.admit(request).await?;
        let permit = Arc::clone(&self.running).acquire_owned().await;
        let permit = permit.expect("the semaphore is never closed");
        let store = Self::clone_store(backend, caller.deadline).await?;
        check_admin(&store, &caller.client.identity).map_err(status_of)?;
        let shared = backend.clone();
        let delay_max = self.delay_max;
        let is_allowed = |permissions: &Rights| permissions.check_all().is_ok();
        Responses::spawn(backend, &caller, is_allowed, 1, |responses| async move {
            let (chunks, receiver) = mpsc::channel(1);
            let pace = Arc::clone(&shared.settings().pace);
            // If the task has exited, the thread exits at its next chunk.
            let writing = spawn_blocking(move || {
                let result = write(store, &chunks, &pace);
                drop(permit);
                result
            });
            forward(receiver, PinningSender::new(&shared, responses), delay_max).await?;
            writing.await.ok().and_then(Result::ok).ok_or(NodeError::Stopped)?;
            shared.node().report_backup();
            Ok(())
        })
    }

    /// Clones the state to snapshot. As in etcd, a member that cannot serve a linearizable read
    /// still serves its data, but only if it has learnt the commit index from a leader since
    /// startup.
    async fn clone_store(backend: &Backend, deadline: Instant) -> Result<Store, Status> {
        if backend.require_leader(deadline).await.is_ok() {
            let now = Instant::now();
            let deadline = now + deadline.saturating_duration_since(now) / 2;
            match backend.inspect(Freshness::Linearizable, deadline, Store::clone).await {
                Err(error) if error.is_temporary() && backend.node().has_caught_up() => (),
                result => return Ok(result?),
            }
        }
        let has_caught_up = backend.node().has_caught_up();
        let store = backend.peek(Store::clone).await?;
        if !has_caught_up || store.check_upgraded().is_err() {
            // Not `Unavailable`, because clients would retry.
            return Err(Status::failed_precondition(STATE_UNKNOWN));
        }
        tracing::warn!(
            "sending a snapshot without a quorum's confirmation: it may be missing acknowledged writes"
        );
        Ok(store)
    }
}

fn write(mut store: Store, chunks: &mpsc::Sender<SnapshotResponse>, pace: &Pace) -> io::Result<()> {
    store.drop_older_history();
    let export = Export::new(&store);
    let layout = export.layout();
    let send = |blob, remaining_bytes| {
        let version = MINOR_VERSION.to_owned();
        let chunk = SnapshotResponse { header: None, remaining_bytes, blob, version };
        chunks.blocking_send(chunk).or(Err(io::ErrorKind::BrokenPipe.into()))
    };
    let mut remaining = layout.bytes();
    let mut out = pace.writer(|chunk| {
        remaining -= chunk.len() as u64;
        send(chunk, remaining)
    });
    send(export.write(layout, &mut out)?, 0)
}

async fn forward(
    mut chunks: mpsc::Receiver<SnapshotResponse>,
    mut responses: PinningSender<SnapshotResponse>,
    delay_max: Duration,
) -> Result<(), Status> {
    let mut delay_budget = delay_max;
    while let Some(chunk) = chunks.recv().await {
        let started_at = Instant::now();
        let too_slow =
            |_elapsed| Status::deadline_exceeded("the client is reading the snapshot too slowly");
        let sent = timeout(delay_budget, responses.send(chunk)).await.map_err(too_slow)?;
        sent.map_err(|_evicted| Status::resource_exhausted(NO_MEMORY))?;
        delay_budget =
            (delay_budget.saturating_sub(started_at.elapsed()) + TIME_PER_CHUNK).min(delay_max);
    }
    Ok(())
}
