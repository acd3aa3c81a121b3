//! Makes writes fail because the disk is full.
//!
//! A node first uses its preallocated WAL space, so a briefly full disk may have no effect. The
//! duration therefore counts from the first rejected write.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use crate::control::DiskEffect;
use crate::exit::Failure;
use crate::faults::cluster::Cluster;
use crate::faults::disk_fault::{DiskFault, describe};
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Progress, Request};
use crate::record::FaultRecord;

/// How long the fault waits for a node to need space.
const DISK_FULL_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug)]
struct DiskFull {
    disks: DiskFault,
    /// How long the disk stays full after the first rejected write.
    duration: Duration,
    has_rejected: bool,
}

pub(super) fn inject(request: Request<'_>, cluster: &mut Cluster<'_>) -> Injected {
    request.record.title = describe(&DiskEffect::Full, &request.targets());
    let Request { record, duration, .. } = request;
    record.set_length(duration);
    record.length.push_str(" from the first rejected write");
    cluster.announce(record);
    let disks = DiskFault::start(cluster, &record.nodes, DiskEffect::Full)?;
    Ok(Some(Box::new(DiskFull { disks, duration, has_rejected: false })))
}

#[async_trait(?Send)]
impl InjectedFault for DiskFull {
    async fn poll(
        &mut self,
        cluster: &mut Cluster<'_>,
        progress: &mut Progress,
        now: Instant,
    ) -> Result<bool, Failure> {
        if !self.has_rejected && self.disks.update(&cluster.ledgers(&progress.record.nodes)) > 0 {
            self.has_rejected = true;
            progress.ends_at = Some(Instant::now() + self.duration);
        }
        Ok(progress.is_due(now))
    }

    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        self.disks.stop(cluster, record).await
    }

    fn time_limit(&self) -> Option<Duration> {
        Some(DISK_FULL_TIMEOUT.max(self.duration))
    }
}
