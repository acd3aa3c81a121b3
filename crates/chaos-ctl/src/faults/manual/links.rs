//! The commands `partition` and `link`.

use std::collections::BTreeSet;
use std::time::Duration;

use chaos_files::fault::FaultKind;
use chaos_net::{Cut, Link, Shape, partition};
use raft_console::units::DurationRange;

use super::context::Context;
use super::numbered::{activate, create_record};
use crate::NodeId;
use crate::control::{Direction, LinkEffect};
use crate::events::counted;
use crate::exit::Failure;
use crate::faults::kinds::link::{describe_links, shape_of};
use crate::faults::kinds::partition::{between, cut_for, links_cut_by};
use crate::faults::lifecycle::Lines;
use crate::faults::network::LinkFaults;
use crate::faults::shaping::Shaping;
use crate::plan::{self, Links, LinksOf, Mode, Target};
use crate::supervisor::Supervisor;

pub(super) async fn partition(
    context: &mut Context<'_>,
    cut: &str,
    one_way: Option<Direction>,
    refuse: bool,
    duration: Option<Duration>,
) -> Lines {
    let nodes = context.cluster.member_numbers();
    let named_shape = match cut {
        "halves" => Some(("halves", plan::Shape::Halves)),
        "ring" => Some(("a ring", plan::Shape::Ring)),
        _ => None,
    };
    let has_groups = cut.contains('/');
    if one_way.is_some() && (has_groups || named_shape.is_some()) {
        let message = named_shape.map_or("groups", |(message, _)| message);
        return Err(Failure::usage(format!("--one-way requires a single node, not {message}")));
    }
    let (links, description) = if has_groups {
        let groups = partition::groups(&cut.replace('n', ""), &nodes)
            .map_err(|error| Failure::usage(format!("`{cut}`: {error}")))?;
        between(&nodes, &groups)
    } else if let Some((_, shape)) = named_shape {
        links_cut_by(shape, &nodes, 0, rand::random())
    } else {
        let usage = "use groups such as 1,2/3,4,5, or leader, follower, n1, ring or halves";
        let target: Target = cut.parse().map_err(|_other: String| {
            Failure::usage(format!("`{cut}` is not a partition: {usage}"))
        })?;
        let (_, chosen) = context.select(&target, Supervisor::is_running).await?;
        let id = match chosen.first() {
            Some(id) if chosen.len() == 1 => id,
            _ => {
                return Err(Failure::usage(format!("`{cut}` is not a single node: {usage}")));
            }
        };
        let shape = match one_way {
            None => plan::Shape::Isolate,
            Some(Direction::In) => plan::Shape::OneWayIn,
            Some(Direction::Out) => plan::Shape::OneWayOut,
        };
        links_cut_by(shape, &nodes, id.0, 0)
    };
    if links.is_empty() {
        let count = nodes.len();
        return Err(Failure::usage(format!(
            "`{cut}` does not cut any link between the {count} nodes"
        )));
    }
    let (shape, suffix) = cut_for(if refuse { Mode::Refuse } else { Mode::Hang });
    inject(context, FaultKind::Partition, format!("{description}{suffix}"), links, shape, duration)
        .await
}

pub(super) async fn link(
    context: &mut Context<'_>,
    links: &str,
    effect: &LinkEffect,
    duration: Option<Duration>,
) -> Lines {
    let (shape, description) = shape_and_description(effect)?;
    let nodes = context.cluster.member_numbers();
    let links = match links {
        "leader" | "follower" | "any" => {
            let target = links.parse().map_err(Failure::usage)?;
            let (_, chosen) = context.select(&target, Supervisor::is_running).await?;
            chosen.iter().flat_map(|id| partition::isolate(&nodes, id.0)).collect()
        }
        named => parse_links(named, &nodes).map_err(Failure::usage)?,
    };
    let names: Vec<String> =
        links.iter().map(|link| format!("{}>{}", link.from, link.to)).collect();
    let message = format!("links {} {description}", names.join(" "));
    inject(context, FaultKind::Link, message, links, shape, duration).await
}

async fn inject(
    context: &mut Context<'_>,
    kind: FaultKind,
    description: String,
    links: BTreeSet<Link>,
    shape: Shape,
    duration: Option<Duration>,
) -> Lines {
    let count = links.len();
    let affected = links.iter().flat_map(|link| [link.from, link.to]).map(NodeId).collect();
    let record = create_record(context, kind, affected, &description, duration);
    let shaping = Shaping::start(&mut context.cluster, LinkFaults::uniform(links, shape)).await?;
    let extent =
        format!("this affects {}, counting each direction separately", counted(count, "link"));
    activate(context, record, Box::new(shaping), duration, extent).await
}

/// The link shape for `effect`, and its description.
fn shape_and_description(effect: &LinkEffect) -> Result<(Shape, String), Failure> {
    let LinkEffect { delay, jitter, loss, rate, hang, reset } = effect.clone();
    if effect == &LinkEffect::default() {
        return Err(Failure::usage("choose a fault: --delay, --loss, --rate, --hang or --reset"));
    }
    if jitter.is_some() && delay.is_none() {
        return Err(Failure::usage("--jitter requires --delay"));
    }
    if rate.is_some_and(|rate| rate.0 < 1024) {
        let description = "a rate below 1KiB lets nothing through; --hang cuts the link";
        return Err(Failure::usage(description));
    }
    let delay = delay.and_then(|delay| {
        DurationRange::new(delay.0, delay.0 + jitter.map_or(Duration::ZERO, |jitter| jitter.0))
    });
    let links = Links {
        links: LinksOf::All,
        target: Target::All.into(),
        delay,
        loss,
        rate,
        reset,
        stall: None,
        hold: None,
        lag: None,
        duration: DurationRange::default(),
    };
    let cut = if hang { Cut::Hang } else { Cut::None };
    let parts = [if hang { "cut".to_owned() } else { String::new() }, describe_links(&links)];
    let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    Ok((Shape { cut, ..shape_of(&links) }, parts.join(", ")))
}

/// Parses links: `1>2` or `1:2` for one direction, `1-2` for both directions, `all` for all links.
fn parse_links(text: &str, nodes: &BTreeSet<u64>) -> Result<BTreeSet<Link>, String> {
    if text == "all" {
        return Ok(partition::all(nodes));
    }
    let invalid = || {
        format!(
            "`{text}` is not a link: use '1>2' (in quotes, because of the shell), 1:2, 1-2 for \
             both directions, leader or all"
        )
    };
    let node = |name: &str| {
        let digits = name.trim();
        let digits = digits.strip_prefix('n').unwrap_or(digits);
        digits.parse::<u64>().map_err(|_no_number| invalid())
    };
    let (from, to) = text.split_once(['>', ':', '-']).ok_or_else(invalid)?;
    let from = node(from)?;
    let to = node(to)?;
    if let Some(unknown) = [from, to].into_iter().find(|id| !nodes.contains(id)) {
        return Err(format!("there is no node n{unknown}"));
    }
    if from == to {
        return Err(format!("n{from} has no link to itself"));
    }
    let both = text.contains('-').then(|| Link::new(to, from));
    Ok([Link::new(from, to)].into_iter().chain(both).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_names_valid_and_invalid() {
        let nodes: BTreeSet<u64> = (1..=3).collect();
        let link = |from, to| Link::new(from, to);
        assert_eq!(parse_links("1>2", &nodes), Ok([link(1, 2)].into()));
        assert_eq!(parse_links("n1:n2", &nodes), Ok([link(1, 2)].into()));
        assert_eq!(parse_links("2-3", &nodes), Ok([link(2, 3), link(3, 2)].into()));
        assert_eq!(parse_links("all", &nodes).unwrap().len(), 6);
        // The shell turns an unquoted 1>2 into this.
        let lost = parse_links("1", &nodes).unwrap_err();
        assert!(lost.contains("in quotes"), "{lost}");
        assert_eq!(parse_links("1>4", &nodes).unwrap_err(), "there is no node n4");
        assert_eq!(parse_links("1>1", &nodes).unwrap_err(), "n1 has no link to itself");
        assert!(parse_links("one>two", &nodes).is_err());
    }

    #[test]
    fn link_effect_options_are_checked() {
        let effect = LinkEffect { jitter: Some("3ms".parse().unwrap()), ..LinkEffect::default() };
        assert!(
            shape_and_description(&LinkEffect::default()).unwrap_err().error.contains("--delay")
        );
        assert!(shape_and_description(&effect).unwrap_err().error.contains("requires --delay"));
        let narrow = LinkEffect { rate: Some("100B".parse().unwrap()), ..LinkEffect::default() };
        assert!(shape_and_description(&narrow).unwrap_err().error.contains("below 1KiB"));
    }
}
