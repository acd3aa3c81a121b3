//! Cuts a node's links one by one, and then heals them in a different order.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use async_trait::async_trait;
use chaos_net::{Link, Shape, partition};
use tokio::time::Instant;

use crate::exit::Failure;
use crate::faults::cluster::Cluster;
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Progress, Request};
use crate::faults::network::LinkFaults;
use crate::faults::shaping::Shaping;
use crate::faults::uncut::UncutWatch;
use crate::plan::Fault;
use crate::record::FaultRecord;

#[derive(Debug)]
struct Swizzle {
    shaping: Shaping,
    watch: UncutWatch,
    /// The remaining changes, in chronological order.
    steps: VecDeque<(Instant, Link, Shape)>,
}

pub(super) async fn inject(mut request: Request<'_>, cluster: &mut Cluster<'_>) -> Injected {
    let victim = request.record.nodes.first().map_or(0, |id| id.0);
    let steps = schedule(&cluster.member_numbers(), victim, request.random_bits, request.duration);
    request.announce(cluster, format!("links of n{victim} cut and healed one by one"));
    let links = steps.iter().map(|(_, link, _)| *link);
    let watch = UncutWatch::start(cluster, links.clone().collect());
    let shaping = Shaping::start(cluster, LinkFaults::uniform(links, Shape::clear())).await?;
    Ok(Some(Box::new(Swizzle { shaping, watch, steps })))
}

#[async_trait(?Send)]
impl InjectedFault for Swizzle {
    async fn poll(
        &mut self,
        cluster: &mut Cluster<'_>,
        progress: &mut Progress,
        now: Instant,
    ) -> Result<bool, Failure> {
        let mut changes = Vec::new();
        while let Some((_, link, shape)) = self.steps.pop_front_if(|(due, ..)| *due <= now) {
            changes.push((link, shape));
        }
        if !changes.is_empty() {
            self.shaping.reshape(cluster, changes).await?;
        }
        Ok(progress.is_due(now))
    }

    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        self.watch.finish(cluster, record);
        self.shaping.stop(cluster, record).await
    }

    fn excludes(&self, _record: &FaultRecord, other: &Fault, _overlaps: bool) -> bool {
        matches!(other, Fault::Partition(_) | Fault::Swizzle(_))
    }
}

/// Cuts a node's links one by one during the first half of `time`, and heals them in a different
/// order during the second.
fn schedule(
    nodes: &BTreeSet<u64>,
    victim: u64,
    random_bits: u64,
    time: Duration,
) -> VecDeque<(Instant, Link, Shape)> {
    let order = partition::swizzle(&partition::isolate(nodes, victim), random_bits);
    let started = Instant::now();
    let half = time / 2;
    let spread = |links: Vec<Link>, from: Duration, shape: Shape| {
        let count = u32::try_from(links.len()).unwrap_or(1).max(1);
        let step = half / count;
        links
            .into_iter()
            .zip(0_u32..)
            .map(move |(link, nth)| (started + from + step * nth, link, shape))
    };
    let cuts = spread(order.cut, Duration::ZERO, Shape::hang());
    cuts.chain(spread(order.heal, half, Shape::clear())).collect()
}
