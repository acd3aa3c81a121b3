//! Traffic shaping on some links, and its evidence. Every network fault is built on it.

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use chaos_net::{Counters, Link, Shape};

use super::cluster::Cluster;
use super::lifecycle::{InjectedFault, Lines};
use super::network::{LinkFaultId, LinkFaults, reverse};
use crate::NodeId;
use crate::exit::Failure;
use crate::plan::Fault;
use crate::record::{Evidence, FaultRecord};

/// Link faults that are injected and healed together.
#[derive(Debug)]
pub(super) struct Shaping {
    id: LinkFaultId,
    /// The links whose counters are evidence.
    links: BTreeSet<Link>,
    /// Their counters before the fault.
    before: BTreeMap<(usize, Link), Counters>,
}

impl Shaping {
    pub(super) async fn start(
        cluster: &mut Cluster<'_>,
        faults: LinkFaults,
    ) -> Result<Self, Failure> {
        let mut links: BTreeSet<Link> = faults.shapes.keys().copied().collect();
        if cluster.capabilities().is_intercepted {
            links.extend(faults.shapes.keys().copied().map(reverse));
        }
        let before = cluster.link_counters(&links);
        let id = cluster.change_network(|network| network.add(faults)).await?;
        Ok(Self { id, links, before })
    }

    /// Changes the shapes of some of the links.
    pub(super) async fn reshape(
        &self,
        cluster: &mut Cluster<'_>,
        shapes: Vec<(Link, Shape)>,
    ) -> Result<(), Failure> {
        cluster.change_network(|network| network.reshape(self.id, shapes)).await
    }

    /// Counts the evidence, and restores the links.
    pub(super) async fn stop(self, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        self.measure(cluster, record);
        cluster.change_network(|network| network.remove(self.id)).await?;
        Ok(Vec::new())
    }
}

#[async_trait(?Send)]
impl InjectedFault for Shaping {
    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        self.stop(cluster, record).await
    }

    fn measure(&self, cluster: &Cluster<'_>, record: &mut FaultRecord) {
        for (key, now) in cluster.link_counters(&self.links) {
            let Some(before) = self.before.get(&key) else { continue };
            for ((counter, then), (_, now)) in before.rows().iter().zip(now.rows()) {
                if let Some(name) = evidence(counter) {
                    record.count(Evidence::Observed(name), now.saturating_sub(*then));
                }
            }
        }
    }

    fn singles_out(&self, node: NodeId) -> bool {
        let ends = || self.links.iter().flat_map(|link| [link.from, link.to]);
        let link_count = |id: u64| ends().filter(|end| *end == id).count();
        ends().map(link_count).max() == Some(link_count(node.0))
    }

    /// Faults on the same link add up.
    fn excludes(&self, _record: &FaultRecord, _other: &Fault, _overlaps: bool) -> bool {
        false
    }
}

/// The evidence name for a link counter. `None` if the counter is not evidence of a fault.
fn evidence(counter: &str) -> Option<&'static str> {
    Some(match counter {
        "bytes_held_total" => "bytes held back",
        "bytes_discarded" => "bytes lost",
        "connections_hung" => "connections not answered",
        "refusals_seen" => "connections refused",
        "resets_by_cut" | "resets_by_chance" | "resets_by_loss" => "connections reset",
        "chunks_delayed" => "chunks delayed",
        "chunks_lost" => "chunks lost and sent again",
        "chunks_limited" => "chunks that waited for the rate",
        "chunks_stalled" => "chunks that waited for a stall",
        _ => return None,
    })
}
