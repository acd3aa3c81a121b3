//! Asks the leader to transfer its leadership to the target.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use crate::exit::{Failure, ProgramExit};
use crate::faults::cluster::Cluster;
use crate::faults::cluster_request::{ClusterRequest, client, sends_request};
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Progress, Request};
use crate::plan::Fault;
use crate::record::{Evidence, FaultRecord};

/// How long a leadership transfer may take.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug)]
struct Transfer(ClusterRequest);

pub(super) fn inject(request: Request<'_>, cluster: &mut Cluster<'_>) -> Injected {
    let Request { record, view, .. } = request;
    let no_leader =
        || Failure::new(ProgramExit::Internal, "cannot transfer leadership without a leader");
    let to = *record.nodes.first().ok_or_else(no_leader)?;
    let (leader, _) = view.leader().ok_or_else(no_leader)?;
    record.title = format!("{leader} transfers leadership to {to}");
    cluster.announce(record);
    let client = client(cluster)?;
    let request = async move {
        let transferred = client.transfer_leadership(Some(to.0), TRANSFER_TIMEOUT).await;
        transferred.map(drop).map_err(|error| error.to_string())
    };
    Ok(Some(Box::new(Transfer(ClusterRequest::spawn(TRANSFER_TIMEOUT, request)))))
}

#[async_trait(?Send)]
impl InjectedFault for Transfer {
    async fn poll(
        &mut self,
        _cluster: &mut Cluster<'_>,
        progress: &mut Progress,
        now: Instant,
    ) -> Result<bool, Failure> {
        Ok(self.0.is_done() || progress.is_due(now))
    }

    async fn heal(self: Box<Self>, _cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        match self.0.outcome() {
            Ok(_took) => record.count(Evidence::Observed("hand-overs confirmed"), 1),
            Err(reason) => record.reason = reason,
        }
        Ok(Vec::new())
    }

    fn time_limit(&self) -> Option<Duration> {
        Some(TRANSFER_TIMEOUT)
    }

    fn excludes(&self, _record: &FaultRecord, other: &Fault, _overlaps: bool) -> bool {
        sends_request(other)
    }
}
