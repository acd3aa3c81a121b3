//! Kills nodes with SIGKILL. The supervisor restarts them after their downtime.

use async_trait::async_trait;
use tokio::time::Instant;

use crate::events::micros;
use crate::exit::Failure;
use crate::faults::cluster::Cluster;
use crate::faults::effect::Takeover;
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Progress, Request};
use crate::record::FaultRecord;

#[derive(Debug, Default)]
pub(super) struct Kill {
    /// Whether the restart has been postponed until the other nodes have taken over.
    is_extended: bool,
}

pub(super) async fn inject(request: Request<'_>, cluster: &mut Cluster<'_>) -> Injected {
    request.record.title = format!("SIGKILL {}", request.targets());
    let exited = cluster.kill(request.record, Some(request.duration), request.view).await?;
    request.record.took_us = exited.iter().map(|node| micros(node.took)).max();
    Ok(Some(Box::new(Kill::default())))
}

#[async_trait(?Send)]
impl InjectedFault for Kill {
    /// The fault lasts until the supervisor has restarted the nodes.
    async fn poll(
        &mut self,
        cluster: &mut Cluster<'_>,
        progress: &mut Progress,
        now: Instant,
    ) -> Result<bool, Failure> {
        let nodes = &progress.record.nodes;
        if std::mem::take(&mut self.is_extended) {
            cluster.end_downtime(nodes);
        }
        Ok(progress.is_due(now) && !nodes.iter().any(|id| cluster.nodes().will_restart(*id)))
    }

    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        cluster.end_downtime(&record.nodes);
        Ok(Vec::new())
    }

    fn takeover(&self) -> Option<Takeover> {
        Some(Takeover::Serves)
    }

    fn extend(&mut self, cluster: &mut Cluster<'_>, record: &FaultRecord) {
        self.is_extended = true;
        cluster.extend_downtime(&record.nodes, cluster.nodes().wait_limit());
    }

    fn stops_nodes(&self) -> bool {
        true
    }
}
