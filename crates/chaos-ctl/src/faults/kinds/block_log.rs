//! Stops reading the nodes' log output, so that their pipes fill up.

use async_trait::async_trait;

use crate::faults::cluster::Cluster;
use crate::faults::lifecycle::{InjectedFault, Lines, Request};
use crate::record::{Evidence, FaultRecord};

#[derive(Debug)]
struct BlockedLogs;

pub(super) fn inject(
    mut request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Box<dyn InjectedFault> {
    request.announce(cluster, format!("the log output of {} is blocked", request.targets()));
    for &id in &request.record.nodes {
        cluster.process(id).block_log(true);
    }
    Box::new(BlockedLogs)
}

#[async_trait(?Send)]
impl InjectedFault for BlockedLogs {
    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        for id in record.nodes.clone() {
            let process = cluster.process(id);
            let before = process.block_log(true).unwrap_or(0);
            let after = process.block_log(false).unwrap_or(0);
            record
                .count(Evidence::Observed("bytes stuck in the pipe"), after.saturating_sub(before));
        }
        Ok(Vec::new())
    }
}
