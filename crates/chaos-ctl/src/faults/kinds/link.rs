//! Makes links slow, lossy, throttled or broken.

use std::collections::BTreeSet;
use std::num::NonZeroU64;

use chaos_net::{Hold, Link, Shape, Stall, partition};
use raft_console::units::DurationRange;

use crate::NodeId;
use crate::faults::cluster::Cluster;
use crate::faults::lifecycle::{Injected, Request};
use crate::faults::network::LinkFaults;
use crate::faults::shaping::Shaping;
use crate::plan::{Links, LinksOf};

pub(super) async fn inject(
    links: &Links,
    mut request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Injected {
    let nodes = cluster.member_numbers();
    let chosen = chosen_links(links, &nodes, &request.record.nodes, request.random_bits);
    let subject = match links.links {
        LinksOf::All => "all links".to_owned(),
        LinksOf::Target => format!("links of {}", request.targets()),
        LinksOf::Pair => chosen.first().map_or_else(String::new, |link| {
            format!("links between n{} and n{}", link.from, link.to)
        }),
    };
    let on_each_link = |range: DurationRange| {
        let hold = Hold { min: range.min(), max: range.max() };
        chosen.iter().map(|link| (*link, hold)).collect()
    };
    let holds = links.hold.map_or_default(on_each_link);
    let lags = links.lag.map_or_default(on_each_link);
    let faults = LinkFaults { holds, lags, ..LinkFaults::uniform(chosen, shape_of(links)) };
    request.announce(cluster, format!("{subject} {}", describe_links(links)));
    Ok(Some(Box::new(Shaping::start(cluster, faults).await?)))
}

pub(in crate::faults) fn shape_of(links: &Links) -> Shape {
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

pub(in crate::faults) fn describe_links(links: &Links) -> String {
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
