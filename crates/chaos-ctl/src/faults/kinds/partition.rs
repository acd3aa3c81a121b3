//! Partitions the network between the nodes.

use std::collections::BTreeSet;

use async_trait::async_trait;
use chaos_net::partition::{self, Place};
use chaos_net::{Link, Shape};

use crate::NodeId;
use crate::events::id_list;
use crate::faults::cluster::Cluster;
use crate::faults::effect::Takeover;
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Request};
use crate::faults::network::LinkFaults;
use crate::faults::shaping::Shaping;
use crate::faults::uncut::UncutWatch;
use crate::plan::{Fault, down_max, spec};
use crate::record::FaultRecord;

#[derive(Debug)]
struct Partition {
    shaping: Shaping,
    watch: UncutWatch,
    takeover: Takeover,
    cut_off: BTreeSet<NodeId>,
}

pub(super) async fn inject(
    partition: &spec::Partition,
    mut request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Injected {
    let nodes = cluster.member_numbers();
    let victim = request.record.nodes.first().map_or(0, |id| id.0);
    let shape = partition.shape.first().copied().unwrap_or(spec::Shape::Isolate);
    let (links, description) = links_cut_by(shape, &nodes, victim, request.random_bits);
    let (cut, suffix) = cut_for(partition.mode);
    request.announce(cluster, format!("{description}{suffix}"));
    let shaping = Shaping::start(cluster, LinkFaults::uniform(links.clone(), cut)).await?;
    let watch = UncutWatch::start(cluster, links);
    let takeover = match shape {
        spec::Shape::Isolate | spec::Shape::Halves => Takeover::Serves,
        _ => Takeover::IsNotBlocked,
    };
    let cut_off = cut_off(shape, &nodes, &request);
    Ok(Some(Box::new(Partition { shaping, watch, takeover, cut_off })))
}

#[async_trait(?Send)]
impl InjectedFault for Partition {
    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        self.watch.finish(cluster, record);
        self.shaping.stop(cluster, record).await
    }

    fn takeover(&self) -> Option<Takeover> {
        Some(self.takeover)
    }

    fn cut_off(&self) -> Option<&BTreeSet<NodeId>> {
        Some(&self.cut_off)
    }

    fn singles_out(&self, node: NodeId) -> bool {
        self.shaping.singles_out(node)
    }

    /// Several nodes may be isolated concurrently. The guards limit their number.
    fn excludes(&self, _record: &FaultRecord, other: &Fault, _overlaps: bool) -> bool {
        match other {
            Fault::Partition(partition) => partition.shape != [spec::Shape::Isolate],
            _ => matches!(other, Fault::Swizzle(_)),
        }
    }
}

/// The shape of a cut link, and the suffix for the partition's description.
pub(in crate::faults) fn cut_for(mode: spec::Mode) -> (Shape, &'static str) {
    match mode {
        spec::Mode::Hang => (Shape::hang(), ""),
        spec::Mode::Refuse => (Shape::refuse(), ", connections refused"),
    }
}

/// Members that cannot be part of a quorum during a partition.
fn cut_off(shape: spec::Shape, nodes: &BTreeSet<u64>, request: &Request<'_>) -> BTreeSet<NodeId> {
    match shape {
        spec::Shape::Halves => {
            let [minority, _] = partition::halves(nodes, Place::Anywhere, request.random_bits);
            minority.into_iter().map(NodeId).collect()
        }
        // The exact set is unknown, so assume that the largest tolerable minority is cut off.
        spec::Shape::Ring | spec::Shape::Bridge => {
            nodes.iter().copied().take(down_max(nodes.len())).map(NodeId).collect()
        }
        _ => request.record.nodes.clone(),
    }
}

/// The links that a partition cuts, and a description. `victim` applies to shapes that single out
/// one node.
pub(in crate::faults) fn links_cut_by(
    shape: spec::Shape,
    nodes: &BTreeSet<u64>,
    victim: u64,
    random_bits: u64,
) -> (BTreeSet<Link>, String) {
    match shape {
        spec::Shape::Isolate => {
            (partition::isolate(nodes, victim), format!("n{victim} cut off from all others"))
        }
        spec::Shape::OneWayIn => {
            (partition::deaf(nodes, victim), format!("n{victim} cannot receive"))
        }
        spec::Shape::OneWayOut => {
            (partition::mute(nodes, victim), format!("n{victim} cannot send"))
        }
        spec::Shape::Halves => {
            between(nodes, &partition::halves(nodes, Place::Anywhere, random_bits))
        }
        spec::Shape::Ring => (
            partition::ring(nodes, random_bits),
            "every node reaches a different majority".to_owned(),
        ),
        spec::Shape::Bridge => (
            partition::bridge(nodes, victim, random_bits),
            format!("two halves, connected only by n{victim}"),
        ),
    }
}

/// The links between groups of nodes, and a description: `network split: n1 | n2 n3`.
pub(in crate::faults) fn between(
    nodes: &BTreeSet<u64>,
    groups: &[BTreeSet<u64>],
) -> (BTreeSet<Link>, String) {
    let description = groups.iter().map(id_list).collect::<Vec<_>>().join(" | ");
    (partition::between(nodes, groups), format!("network split: {description}"))
}
