//! Makes fsyncs fail. A node may exit, and is then restarted.
//!
//! Under a launcher, a power loss follows the failed fsync. Otherwise a node that ignores the error
//! would keep its data in the page cache, and a node that correctly rejects later writes would
//! never serve again.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use chaos_files::fault::FaultKind;
use tokio::time::Instant;

use super::power_loss::PowerLoss;
use crate::NodeId;
use crate::control::DiskEffect;
use crate::exit::Failure;
use crate::faults::cluster::Cluster;
use crate::faults::disk_fault::{DiskFault, describe};
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Progress, Request};
use crate::record::FaultRecord;
use crate::supervisor::Shutdown;

/// Long enough for a node to retry a failed fsync, and acknowledge its writes.
const SYNC_RETRY_WINDOW: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(in crate::faults) struct DiskError(pub(in crate::faults) DiskFault);

pub(super) fn inject(request: Request<'_>, cluster: &mut Cluster<'_>) -> Injected {
    let title = describe(&DiskEffect::IoError, &request.targets());
    let record = request.record;
    record.title = title;
    cluster.announce(record);
    Ok(Some(Box::new(DiskError::start(cluster, &record.nodes, request.duration)?)))
}

impl DiskError {
    /// A node that exits on a failed fsync is restarted after `downtime`.
    pub(in crate::faults) fn start(
        cluster: &mut Cluster<'_>,
        nodes: &BTreeSet<NodeId>,
        downtime: Duration,
    ) -> Result<Self, Failure> {
        for &id in nodes {
            let exit =
                cluster.disks().expected_exit(id, cluster.process(id).exit_report(), downtime);
            cluster.expected_exits(id).insert(FaultKind::DiskError, exit);
        }
        DiskFault::start(cluster, nodes, DiskEffect::IoError).map(Self)
    }

    /// Even-numbered faults cut the power immediately. The others first let the nodes retry the
    /// fsync.
    async fn end_with_power_loss(
        self,
        cluster: &mut Cluster<'_>,
        record: &mut FaultRecord,
    ) -> Result<(), Failure> {
        if record.number.unwrap_or(0).is_multiple_of(2) {
            cut_power_briefly(cluster, &record.nodes).await?;
            self.0.stop(cluster, record).await?;
        } else {
            self.0.stop(cluster, record).await?;
            let have_exited = |cluster: &Cluster<'_>| are_down(cluster, &record.nodes);
            cluster.wait_until(SYNC_RETRY_WINDOW, have_exited).await?;
            cut_power_briefly(cluster, &record.nodes).await?;
        }
        if record.evidence.is_empty() {
            record.mark_incomplete("no fsync failed");
        }
        record.title.push_str(", followed by a power loss");
        PowerLoss::now().drop_unsynced(cluster, record)
    }
}

#[async_trait(?Send)]
impl InjectedFault for DiskError {
    async fn poll(
        &mut self,
        cluster: &mut Cluster<'_>,
        progress: &mut Progress,
        now: Instant,
    ) -> Result<bool, Failure> {
        Ok(progress.is_due(now) || are_down(cluster, &progress.record.nodes))
    }

    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        if cluster.capabilities().is_intercepted {
            self.end_with_power_loss(cluster, record).await?;
        } else {
            self.0.stop(cluster, record).await?;
        }
        for &id in &record.nodes {
            cluster.expected_exits(id).end(FaultKind::DiskError, Instant::now());
        }
        Ok(Vec::new())
    }

    fn measure(&self, cluster: &Cluster<'_>, record: &mut FaultRecord) {
        self.0.measure(cluster, record);
    }
}

fn are_down(cluster: &Cluster<'_>, nodes: &BTreeSet<NodeId>) -> bool {
    !nodes.iter().any(|id| cluster.nodes().is_running(*id))
}

/// Kills nodes. They are restarted in the next iteration of the supervisor's event loop, so the
/// power loss has no silent period.
async fn cut_power_briefly(
    cluster: &mut Cluster<'_>,
    nodes: &BTreeSet<NodeId>,
) -> Result<(), Failure> {
    let view = cluster.observe().await;
    cluster.terminate(nodes, Shutdown::kill(Some(Duration::ZERO)), &view).await.map(drop)
}
