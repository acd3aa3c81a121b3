//! Pauses nodes with SIGSTOP, and resumes them with SIGCONT.

use async_trait::async_trait;

use crate::faults::cluster::Cluster;
use crate::faults::effect::Takeover;
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Request};
use crate::record::{Evidence, FaultRecord};

#[derive(Debug)]
pub(in crate::faults) struct Pause;

pub(super) async fn inject(request: Request<'_>, cluster: &mut Cluster<'_>) -> Injected {
    request.record.title = format!("SIGSTOP {}", request.targets());
    let Request { record, view, duration, .. } = request;
    record.set_length(duration);
    cluster.pause(&record.nodes, view).await?;
    let seen = record.nodes.iter().filter(|id| cluster.nodes().is_pause_confirmed(**id)).count();
    record.count(Evidence::Observed("nodes seen stopped"), seen as u64);
    Ok(Some(Box::new(Pause)))
}

#[async_trait(?Send)]
impl InjectedFault for Pause {
    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        Ok(cluster.resume(&record.nodes))
    }

    fn takeover(&self) -> Option<Takeover> {
        Some(Takeover::Serves)
    }

    fn stops_nodes(&self) -> bool {
        true
    }
}
