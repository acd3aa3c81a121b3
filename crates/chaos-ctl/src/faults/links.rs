//! Network faults: partitions, and slow, lossy, throttled or cut links.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::num::NonZeroU64;
use std::time::Duration;

use chaos_net::partition::{self, Place};
use chaos_net::{Counters, Cut, Hold, Link, Shape, Side, Stall};
use raft_console::units::DurationRange;
use tokio::time::Instant;

use super::FaultInjector;
use super::active::Undo;
use super::processes::with_roles;
use super::proxies::LinkState;
use crate::NodeId;
use crate::events::id_list;
use crate::exit::Failure;
use crate::observe::View;
use crate::plan::{self, Links, LinksOf, Mode, Partition, down_max};
use crate::record::{Evidence, FaultRecord};

/// Link faults that are injected and healed together.
#[derive(Debug, Default)]
pub(super) struct LinkFaults {
    /// The current fault of each link.
    shapes: BTreeMap<Link, Shape>,
    /// Scheduled changes, in chronological order.
    steps: VecDeque<(Instant, Link, Shape)>,
    /// The links that hold back individual connections.
    holds: BTreeMap<Link, Hold>,
    /// The links on which one node at a time lags.
    lags: BTreeMap<Link, Hold>,
    /// The proxy counters before the fault, keyed by the index of the proxy set and by link.
    before: BTreeMap<(usize, Link), Counters>,
}

impl FaultInjector {
    pub(super) fn member_numbers(&self) -> BTreeSet<u64> {
        self.supervisor.members().into_iter().map(|id| id.0).collect()
    }

    /// Injects a partition from the fault schedule.
    pub(super) async fn inject_partition(
        &mut self,
        record: &mut FaultRecord,
        partition: &Partition,
        random_bits: u64,
    ) -> Result<Undo, Failure> {
        let nodes = self.member_numbers();
        let victim = record.nodes.first().map_or(0, |id| id.0);
        let shape = partition.shape.first().copied().unwrap_or(plan::Shape::Isolate);
        let (links, description) = links_cut_by(shape, &nodes, victim, random_bits);
        let (cut, suffix) = match partition.mode {
            Mode::Hang => (Shape::hang(), ""),
            Mode::Refuse => (Shape::refuse(), ", connections refused"),
        };
        record.title = format!("{description}{suffix}");
        record.set_length(partition.duration.max());
        self.announce(record);
        self.shape_links(links.into_iter().map(|link| (link, cut)).collect()).await
    }

    /// Injects a `link` fault from the fault schedule.
    pub(super) async fn inject_link_fault(
        &mut self,
        record: &mut FaultRecord,
        links: &Links,
        random_bits: u64,
        view: &View,
    ) -> Result<Undo, Failure> {
        let nodes = self.member_numbers();
        let shape = shape_of(links);
        let chosen = chosen_links(links, &nodes, &record.nodes, random_bits);
        let subject = match links.links {
            LinksOf::All => "all links".to_owned(),
            LinksOf::Target => format!("links of {}", with_roles(&record.nodes, view)),
            LinksOf::Pair => chosen.first().map_or_else(String::new, |link| {
                format!("links between n{} and n{}", link.from, link.to)
            }),
        };
        let shapes = chosen.iter().map(|link| (*link, shape)).collect();
        let on_each_link = |range: DurationRange| {
            let hold = Hold { min: range.min(), max: range.max() };
            chosen.iter().map(|link| (*link, hold)).collect()
        };
        let holds = links.hold.map_or_default(on_each_link);
        let lags = links.lag.map_or_default(on_each_link);
        let faults = LinkFaults { shapes, holds, lags, ..LinkFaults::default() };
        record.title = format!("{subject} {}", describe_links(links));
        record.set_length(links.duration.max());
        self.announce(record);
        self.activate_link_faults(faults).await
    }

    /// Starts a swizzle: cuts a node's links one by one, and then heals them in a different order.
    pub(super) async fn inject_swizzle(
        &mut self,
        record: &mut FaultRecord,
        time: Duration,
        random_bits: u64,
    ) -> Result<Undo, Failure> {
        let victim = record.nodes.first().map_or(0, |id| id.0);
        let steps = swizzle(&self.member_numbers(), victim, random_bits, time);
        record.title = format!("links of n{victim} cut and healed one by one");
        record.set_length(time);
        self.announce(record);
        self.activate_link_faults(LinkFaults { steps, ..LinkFaults::default() }).await
    }

    /// Applies traffic shaping to links.
    pub(super) async fn shape_links(
        &mut self,
        shapes: BTreeMap<Link, Shape>,
    ) -> Result<Undo, Failure> {
        self.activate_link_faults(LinkFaults { shapes, ..LinkFaults::default() }).await
    }

    async fn activate_link_faults(&mut self, mut faults: LinkFaults) -> Result<Undo, Failure> {
        let touched = faults.shapes.keys().chain(faults.steps.iter().map(|(_, link, _)| link));
        let mut touched: BTreeSet<Link> = touched.copied().collect();
        if self.capabilities.is_intercepted {
            touched.extend(touched.clone().into_iter().map(reverse));
        }
        for (index, net) in self.capabilities.nets.iter().enumerate() {
            faults.before.extend(
                touched.iter().filter_map(|link| Some(((index, *link), net.counters(*link)?))),
            );
        }
        self.apply_links(Some(&faults)).await?;
        Ok(Undo::Links(faults))
    }

    /// Members that cannot be part of a quorum during a partition.
    pub(super) fn cut_off(
        &self,
        partition: &Partition,
        victims: &BTreeSet<NodeId>,
        random_bits: u64,
    ) -> BTreeSet<NodeId> {
        match partition.shape.first() {
            Some(plan::Shape::Halves) => {
                let [minority, _] =
                    partition::halves(&self.member_numbers(), Place::Anywhere, random_bits);
                minority.into_iter().map(NodeId).collect()
            }
            // The exact set is unknown, so assume that the largest tolerable minority is cut off.
            Some(plan::Shape::Ring | plan::Shape::Bridge) => {
                let members = self.supervisor.members();
                let count = down_max(members.len());
                members.into_iter().take(count).collect()
            }
            _ => victims.clone(),
        }
    }

    /// Adds a permanent base delay to all links. It is not recorded as a fault.
    pub(crate) async fn delay_links(&mut self, delay: Duration) -> Result<(), Failure> {
        self.capabilities.delay = delay;
        self.apply_links(None).await
    }

    /// Reshapes every link by merging all active faults with `new`.
    async fn apply_links(&mut self, new: Option<&LinkFaults>) -> Result<(), Failure> {
        let active = self.list.active().iter().filter_map(|active| match &active.undo {
            Undo::Links(links) => Some(links),
            _ => None,
        });
        let faults: Vec<&LinkFaults> = active.chain(new).collect();
        let mut shapes: BTreeMap<Link, Shape> = BTreeMap::new();
        for (link, shape) in faults.iter().flat_map(|links| &links.shapes) {
            let merged = shapes.entry(*link).or_default();
            *merged = merge(*merged, *shape);
        }
        let delayed =
            |shape: Shape| Shape { delay: shape.delay + self.capabilities.delay, ..shape };
        let desired = |link| delayed(shapes.get(&link).copied().unwrap_or_default());
        self.supervisor.record_cuts(|from, to| desired(Link::new(from, to)).cut != Cut::None);

        // A node that is configured to use the proxies sends only over connections that it has
        // dialled. Under a launcher, a connection may carry messages in both directions.
        let is_one_way = !self.capabilities.is_intercepted;
        let shape = |link| {
            if is_one_way { desired(link) } else { two_way(desired(link), desired(reverse(link))) }
        };
        let state_of = |link| LinkState {
            shape: shape(link),
            hold: faults.iter().find_map(|fault| fault.holds.get(&link)).copied(),
            lag: faults.iter().find_map(|fault| fault.lags.get(&link)).copied(),
        };
        for net in &self.capabilities.nets {
            net.apply(&state_of).await.map_err(anyhow::Error::from)?;
        }
        Ok(())
    }

    /// Applies the link changes that are due, such as the next cut of a swizzle.
    pub(super) async fn apply_due_link_steps(&mut self, now: Instant) -> Result<(), Failure> {
        let mut changed = false;
        for active in self.list.active_mut() {
            let Undo::Links(links) = &mut active.undo else { continue };
            while let Some((_, link, shape)) = links.steps.pop_front_if(|(due, ..)| *due <= now) {
                links.shapes.insert(link, shape);
                changed = true;
            }
        }
        if changed { self.apply_links(None).await } else { Ok(()) }
    }

    /// Counts the evidence that link faults took effect.
    pub(super) fn measure_links(&self, record: &mut FaultRecord, links: &LinkFaults) {
        for ((index, link), before) in &links.before {
            let Some(now) = self.capabilities.nets[*index].counters(*link) else { continue };
            for ((counter, then), (_, now)) in before.rows().iter().zip(now.rows()) {
                if let Some(description) = evidence(counter) {
                    record.count(Evidence::Observed(description), now.saturating_sub(*then));
                }
            }
        }
    }

    /// Heals link faults, which must already have been removed from the active list.
    pub(super) async fn heal_links(
        &mut self,
        record: &mut FaultRecord,
        links: &LinkFaults,
    ) -> Result<(), Failure> {
        self.measure_links(record, links);
        self.apply_links(None).await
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

/// The links that a partition cuts, and a description. `victim` applies to shapes that single out
/// one node.
pub(super) fn links_cut_by(
    shape: plan::Shape,
    nodes: &BTreeSet<u64>,
    victim: u64,
    random_bits: u64,
) -> (BTreeSet<Link>, String) {
    match shape {
        plan::Shape::Isolate => {
            (partition::isolate(nodes, victim), format!("n{victim} cut off from all others"))
        }
        plan::Shape::OneWayIn => {
            (partition::deaf(nodes, victim), format!("n{victim} cannot receive"))
        }
        plan::Shape::OneWayOut => {
            (partition::mute(nodes, victim), format!("n{victim} cannot send"))
        }
        plan::Shape::Halves => {
            between(nodes, &partition::halves(nodes, Place::Anywhere, random_bits))
        }
        plan::Shape::Ring => (
            partition::ring(nodes, random_bits),
            "every node reaches a different majority".to_owned(),
        ),
        plan::Shape::Bridge => (
            partition::bridge(nodes, victim, random_bits),
            format!("two halves, connected only by n{victim}"),
        ),
    }
}

/// The links between groups of nodes, and a description: `network split: n1 | n2 n3`.
pub(super) fn between(nodes: &BTreeSet<u64>, groups: &[BTreeSet<u64>]) -> (BTreeSet<Link>, String) {
    let description = groups.iter().map(id_list).collect::<Vec<_>>().join(" | ");
    (partition::between(nodes, groups), format!("network split: {description}"))
}

fn reverse(link: Link) -> Link {
    Link::new(link.to, link.from)
}

/// The shape of a link with bidirectional connections. `towards` applies to messages from the
/// dialling node, and `back` to messages to it.
fn two_way(towards: Shape, back: Shape) -> Shape {
    match (towards.cut, back.cut) {
        (Cut::Hang, Cut::None) => towards.only(Side::Towards),
        (Cut::None, Cut::Hang) => back.only(Side::Back),
        _ if towards == Shape::clear() && back != towards => back.only(Side::Back),
        _ if back == Shape::clear() && back != towards => towards.only(Side::Towards),
        (Cut::None | Cut::Hang, Cut::Refuse) => back,
        _ => towards,
    }
}

/// Combines the faults of two shapes.
fn merge(one: Shape, other: Shape) -> Shape {
    let cut = match (one.cut, other.cut) {
        (Cut::Refuse, _) | (_, Cut::Refuse) => Cut::Refuse,
        (Cut::Hang, _) | (_, Cut::Hang) => Cut::Hang,
        (Cut::None, Cut::None) => Cut::None,
    };
    Shape {
        cut,
        side: Side::Both,
        delay: one.delay + other.delay,
        jitter: one.jitter + other.jitter,
        loss: one.loss.max(other.loss),
        rate: match (one.rate, other.rate) {
            (Some(one), Some(other)) => Some(one.min(other)),
            (one, other) => one.or(other),
        },
        resets_per_second: one.resets_per_second + other.resets_per_second,
        stall: one.stall.or(other.stall),
    }
}

pub(super) fn shape_of(links: &Links) -> Shape {
    let delay = links.delay.unwrap_or_default();
    Shape {
        delay: delay.min(),
        jitter: delay.width(),
        loss: links.loss.map_or(0.0, |loss| loss.0 / 100.0),
        rate: links.rate.and_then(|rate| NonZeroU64::new(rate.0)),
        resets_per_second: links.reset.map_or(0.0, |reset| reset.0 / 100.0),
        stall: links.stall.map(|stall| Stall { length: stall.max(), per_second: 2.0 }),
        ..Shape::default()
    }
}

pub(super) fn describe_links(links: &Links) -> String {
    let parts = [
        links.delay.map(|delay| format!("delayed by {delay}")),
        links.loss.map(|loss| format!("losing {loss}")),
        links.rate.map(|rate| format!("limited to {rate}/s")),
        links.reset.map(|reset| format!("reset with a probability of {reset} per second")),
        links.stall.map(|stall| format!("stalled intermittently for {stall}")),
        links.hold.map(|hold| format!("holding back individual connections for {hold}")),
        links.lag.map(|lag| format!("making one node at a time lag for {lag}")),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn chosen_links(
    links: &Links,
    nodes: &BTreeSet<u64>,
    victims: &BTreeSet<NodeId>,
    random_bits: u64,
) -> BTreeSet<Link> {
    let touches_victim =
        |link: &Link| victims.iter().any(|id| id.0 == link.from || id.0 == link.to);
    let all = partition::all(nodes);
    match links.links {
        LinksOf::All => all,
        LinksOf::Target => all.into_iter().filter(touches_victim).collect(),
        LinksOf::Pair => {
            let candidates: Vec<Link> = all.into_iter().filter(touches_victim).collect();
            let count = u64::try_from(candidates.len()).unwrap_or(1).max(1);
            let index = usize::try_from(random_bits % count).unwrap_or_default();
            let pair = candidates.get(index).map(|link| [*link, Link::new(link.to, link.from)]);
            pair.into_iter().flatten().collect()
        }
    }
}

/// Cuts a node's links one by one during the first half of `time`, and heals them in a different
/// order during the second.
fn swizzle(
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_way_cut_holds_the_same_direction_on_the_connections_of_both_nodes() {
        let hang = Shape::hang();
        let clear = Shape::clear();
        assert_eq!(two_way(hang, clear), hang.only(Side::Towards));
        assert_eq!(two_way(clear, hang), hang.only(Side::Back));
        assert_eq!([two_way(hang, hang), two_way(clear, clear)], [hang, clear]);
        assert_eq!(two_way(clear, Shape::refuse()).cut, Cut::Refuse);
    }
}
