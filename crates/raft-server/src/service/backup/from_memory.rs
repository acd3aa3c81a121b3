//! Sends a backup from memory, if the node cannot write a snapshot or reach a quorum.
//!
//! The transfer keeps overwritten values in memory, so it is aborted under memory pressure. That is
//! why a healthy node uses a file.

use std::io::{self, Write as _};
use std::sync::Arc;

use raft_api::pb;
use raft_kv::auth::Identity;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tonic::Status;

use super::{Chunks, KEEPALIVE_INTERVAL, TransferError, check_admin, send};
use crate::service::ServiceContext;

const THREAD_SUCCEEDS: &str = "a panic aborts the process";

pub(super) async fn send_state(
    context: &ServiceContext,
    identity: &Identity,
    chunks: &Chunks,
) -> Result<(), TransferError> {
    let node = context.node.id;
    let failed =
        |reason: &str| TransferError::Failed(Status::unavailable(format!("{node} {reason}")));
    let unwritable = |error: io::Error| failed(&format!("cannot serialize its state: {error}"));
    let copy = context.handle.copy_state().await;
    let copy = copy.ok_or_else(|| failed("has not caught up, or does not trust its state"))?;
    check_admin(context, identity)?;
    let mut planning = spawn_blocking(|| copy.plan());
    let mut snapshot = loop {
        match timeout(KEEPALIVE_INTERVAL, &mut planning).await {
            Ok(planned) => break planned.expect(THREAD_SUCCEEDS).map_err(unwritable)?,
            Err(_elapsed) => send(chunks, pb::BackupResponse::default()).await?,
        }
    };
    if let Some(seconds) = super::recordable_time(context) {
        snapshot.set_time(seconds);
    }
    let header = Some(context.header(snapshot.last()));
    let first = pb::BackupResponse { header, size: snapshot.bytes(), ..Default::default() };
    send(chunks, first).await?;

    let (sender, mut received) = mpsc::channel(1);
    let pace = Arc::clone(&context.node.snapshot_worker.pace);
    // If this task has exited, the thread exits at its next chunk.
    let writing = spawn_blocking(move || {
        let mut out = pace
            .writer(|chunk| sender.blocking_send(chunk).or(Err(io::ErrorKind::BrokenPipe.into())));
        snapshot.write_to(&mut out).and_then(|()| out.flush())
    });
    let mut checksum = 0;
    while let Some(data) = received.recv().await {
        check_admin(context, identity)?;
        if context.node.budget.gauge.free() == 0 || context.node.budget.replaces_state() {
            return Err(failed("must reclaim the memory that this backup holds"));
        }
        checksum = crc32c::crc32c_append(checksum, &data);
        send(chunks, pb::BackupResponse { data, ..Default::default() }).await?;
    }
    writing.await.expect(THREAD_SUCCEEDS).map_err(unwritable)?;
    send(chunks, pb::BackupResponse { checksum: Some(checksum), ..Default::default() }).await
}
