//! Adds latency to every fsync.

use crate::control::DiskEffect;
use crate::faults::cluster::Cluster;
use crate::faults::disk_fault::{DiskFault, describe};
use crate::faults::lifecycle::{Injected, Request};
use crate::plan::spec;

pub(super) fn inject(
    slow: &spec::SlowDisk,
    mut request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Injected {
    let effect = DiskEffect::SlowFsync(slow.sync);
    request.announce(cluster, describe(&effect, &request.targets()));
    Ok(Some(Box::new(DiskFault::start(cluster, &request.record.nodes, effect)?)))
}
