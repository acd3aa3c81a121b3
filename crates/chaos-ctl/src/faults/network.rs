//! The faults on the links between the nodes. Faults on the same link add up.

use std::collections::BTreeMap;
use std::time::Duration;

use chaos_net::{Cut, Hold, Link, Shape, Side};

use super::proxies::LinkState;

/// What one fault does to the links.
#[derive(Debug, Default)]
pub(super) struct LinkFaults {
    pub(super) shapes: BTreeMap<Link, Shape>,
    /// The links that hold back individual connections.
    pub(super) holds: BTreeMap<Link, Hold>,
    /// The links on which one node at a time lags.
    pub(super) lags: BTreeMap<Link, Hold>,
}

impl LinkFaults {
    /// The same shape on each of these links.
    pub(super) fn uniform(links: impl IntoIterator<Item = Link>, shape: Shape) -> Self {
        Self { shapes: links.into_iter().map(|link| (link, shape)).collect(), ..Self::default() }
    }
}

/// Identifies a fault in a [`Network`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LinkFaultId(u64);

/// The intended state of all links.
#[derive(Debug, Default)]
pub(super) struct Network {
    /// The delay on every link, even without a fault.
    pub(super) base_delay: Duration,
    faults: BTreeMap<LinkFaultId, LinkFaults>,
    latest: LinkFaultId,
}

impl Network {
    pub(super) fn add(&mut self, faults: LinkFaults) -> LinkFaultId {
        self.latest.0 += 1;
        self.faults.insert(self.latest, faults);
        self.latest
    }

    /// Changes what a fault does to some links.
    pub(super) fn reshape(&mut self, id: LinkFaultId, shapes: Vec<(Link, Shape)>) {
        self.faults.entry(id).or_default().shapes.extend(shapes);
    }

    pub(super) fn remove(&mut self, id: LinkFaultId) {
        self.faults.remove(&id);
    }

    /// What happens to the messages from one node to another.
    pub(super) fn shape(&self, link: Link) -> Shape {
        let shapes = self.faults.values().filter_map(|faults| faults.shapes.get(&link));
        let merged = shapes.copied().fold(Shape::default(), merge);
        Shape { delay: merged.delay + self.base_delay, ..merged }
    }

    /// The state of a link's proxy. A node that is configured to use the proxies sends only over
    /// connections that it has dialled. Under a launcher, a connection may carry messages in both
    /// directions.
    pub(super) fn state(&self, link: Link, is_intercepted: bool) -> LinkState {
        let mut shape = self.shape(link);
        if is_intercepted {
            shape = two_way(shape, self.shape(reverse(link)));
        }
        LinkState {
            shape,
            hold: self.faults.values().find_map(|faults| faults.holds.get(&link)).copied(),
            lag: self.faults.values().find_map(|faults| faults.lags.get(&link)).copied(),
        }
    }
}

pub(super) fn reverse(link: Link) -> Link {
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
