//! The simulated network. Each direction of a link has independent bandwidth, latency, loss and
//! randomness, and can be cut.

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{Body, Entry, Extension, Message, NodeId};

use crate::agenda::Sender;
use crate::rng::Rng;
use crate::scenario::{Fault, Scenario};
use crate::sometimes::{Mark, Sometimes};

/// A link from a sender to a recipient.
pub type Path = (NodeId, NodeId);

/// The maximum jitter on top of the latency set by [`Network::set_latency`].
pub(crate) const JITTER_MAX_US: u64 = 400;

/// Some messages take up to this multiple of the usual maximum delay.
const LATE_FACTOR: u64 = 4;

/// The approximate size of a message without entries and snapshot chunks.
const MESSAGE_OVERHEAD: usize = 64;

/// The interval at which a recipient notices the progress of an incomplete message.
const PROGRESS_INTERVAL_US: usize = 10_000;

/// All links.
pub struct Network {
    seed: u64,
    links: BTreeMap<Path, Link>,
    /// The number of overlapping cuts on each cut link.
    cut: BTreeMap<Path, u64>,
    /// For each clogged node, the time until which its traffic is held in both directions.
    clogged_until: BTreeMap<NodeId, u64>,
    delay_us: (u64, u64),
    /// The latency added to every message.
    latency_us: u64,
    /// The latency added to the messages from and to each distant node.
    distances_us: BTreeMap<NodeId, u64>,
    /// Bytes per second on each link, or 0 for no limit.
    bandwidth: u64,
    /// When parts of incomplete messages arrive, and on which links.
    partial: BTreeSet<(u64, Path)>,
    /// The extensions in flight, by arrival time and then in the order of sending.
    extensions: BTreeMap<u64, Vec<(Sender, Extension)>>,
    loss_permille: u64,
    reorders: bool,
}

struct Link {
    rng: Rng,
    /// The arrival time of the last message.
    last_us: u64,
    /// When the last queued byte leaves the sender.
    busy_until_us: u64,
}

impl Link {
    fn new(seed: u64, (from, to): Path) -> Self {
        Self { rng: Rng::stream(seed, &format!("link {from} {to}")), last_us: 0, busy_until_us: 0 }
    }
}

impl Network {
    /// A network with links between all nodes.
    pub fn new(scenario: &Scenario) -> Self {
        let ids = scenario.ids();
        Self {
            seed: scenario.seed,
            links: ids
                .iter()
                .flat_map(|&from| ids.iter().map(move |&to| (from, to)))
                .map(|path| (path, Link::new(scenario.seed, path)))
                .collect(),
            cut: BTreeMap::new(),
            clogged_until: BTreeMap::new(),
            delay_us: scenario.delay_us,
            latency_us: 0,
            distances_us: BTreeMap::new(),
            bandwidth: scenario.bandwidth,
            partial: BTreeSet::new(),
            extensions: BTreeMap::new(),
            loss_permille: if scenario.has(Fault::Loss) { scenario.loss_permille } else { 0 },
            reorders: scenario.has(Fault::Reorder),
        }
    }

    /// Queues a message behind those that the link is still transmitting. Returns when its last
    /// byte leaves the sender.
    pub(crate) fn transmit(&mut self, now_us: u64, path: Path, message: &Message) -> u64 {
        if self.bandwidth == 0 || self.cut.contains_key(&path) {
            return now_us;
        }
        let payload = match &message.body {
            Body::Append(append) => append.entries.iter().map(Entry::size).sum(),
            Body::SnapshotChunk(chunk) => chunk.data.len(),
            _ => 0,
        };
        let link = self.links.entry(path).or_insert_with(|| Link::new(self.seed, path));
        let start_us = now_us.max(link.busy_until_us);
        let duration_us = (MESSAGE_OVERHEAD + payload) as u64 * 1_000_000 / self.bandwidth;
        link.busy_until_us = start_us + duration_us;
        let parts = (start_us..link.busy_until_us).step_by(PROGRESS_INTERVAL_US).skip(1);
        self.partial.extend(parts.map(|sent_us| (sent_us + self.latency_us, path)));
        link.busy_until_us
    }

    /// When the next part of an incomplete message arrives.
    pub(crate) fn partial_due_us(&self) -> Option<u64> {
        self.partial.first().map(|(at_us, _)| *at_us)
    }

    /// Removes that part, and returns its link.
    pub(crate) fn pop_partial(&mut self) -> Option<Path> {
        self.partial.pop_first().map(|(_, path)| path)
    }

    /// Sends an extension. It bypasses all queued bulk data, whereas in a server it still waits for
    /// the bytes that are already in the socket.
    pub(crate) fn send_extension(
        &mut self,
        now_us: u64,
        by: Sender,
        extension: Extension,
        sometimes: &mut Sometimes,
    ) {
        for at_us in self.arrivals(now_us, (by.at, extension.to), sometimes) {
            self.extensions.entry(at_us).or_default().push((by, extension));
        }
    }

    /// When the next extension arrives.
    pub(crate) fn extension_due_us(&self) -> Option<u64> {
        self.extensions.keys().next().copied()
    }

    /// Removes the extensions that arrive next.
    pub(crate) fn pop_extensions(&mut self) -> Vec<(Sender, Extension)> {
        self.extensions.pop_first().map_or_default(|(_, extensions)| extensions)
    }

    /// The arrival times of a message sent now: none, one or two.
    pub fn arrivals(
        &mut self,
        now_us: u64,
        (from, to): Path,
        sometimes: &mut Sometimes,
    ) -> Vec<u64> {
        // Links to machines added later are created on first use.
        let new = || Link::new(self.seed, (from, to));
        let link = self.links.entry((from, to)).or_insert_with(new);
        let lost = link.rng.chance(self.loss_permille);
        if lost || self.cut.contains_key(&(from, to)) {
            sometimes.hit(Mark::MessageLost);
            return Vec::new();
        }
        let clogged = [from, to].iter().filter_map(|id| self.clogged_until.get(id)).max();
        let released_us = clogged.copied().unwrap_or_default();
        if now_us < released_us {
            sometimes.hit(Mark::MessageHeldUp);
        }
        let copies = if link.rng.chance(self.loss_permille) { 2 } else { 1 };
        if copies == 2 {
            sometimes.hit(Mark::MessageDuplicated);
        }
        let distance_us: u64 = [from, to].iter().filter_map(|id| self.distances_us.get(id)).sum();
        let latency_us = self.latency_us + distance_us;
        let mut arrivals = Vec::with_capacity(copies);
        for _ in 0..copies {
            let (low, high) = self.delay_us;
            // Most messages are fast, and some are very late.
            let high = if link.rng.chance(100) { high * LATE_FACTOR } else { high };
            let mut at = now_us.max(released_us) + latency_us + link.rng.between(low, high);
            if self.reorders {
                if at < link.last_us {
                    sometimes.hit(Mark::MessageReordered);
                }
            } else {
                at = at.max(link.last_us);
            }
            link.last_us = link.last_us.max(at);
            arrivals.push(at);
        }
        arrivals
    }

    /// Whether the link from one node to the other is cut.
    pub fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.cut.contains_key(&(from, to))
    }

    /// Cuts these links.
    pub fn cut(&mut self, links: &[Path]) {
        for &link in links {
            *self.cut.entry(link).or_default() += 1;
        }
    }

    /// Undoes one cut on each of these links. A link that was cut twice stays cut.
    pub fn mend(&mut self, links: &[Path]) {
        for link in links {
            if let Some(cuts) = self.cut.get_mut(link) {
                *cuts -= 1;
            }
        }
        self.cut.retain(|_, cuts| *cuts > 0);
    }

    /// All links between this side and the other nodes.
    pub fn crossing(&self, side: &BTreeSet<NodeId>) -> Vec<Path> {
        let crosses = |(from, to): &&Path| side.contains(from) != side.contains(to);
        self.links.keys().filter(crosses).copied().collect()
    }

    /// Delays all messages from and to a node until `until_us`.
    pub fn clog(&mut self, id: NodeId, until_us: u64) {
        let until = self.clogged_until.entry(id).or_default();
        *until = until_us.max(*until);
    }

    /// Sets the latency of every message, with up to [`JITTER_MAX_US`] of jitter.
    pub(crate) fn set_latency(&mut self, latency_us: u64) {
        self.latency_us = latency_us;
        self.delay_us = (1, JITTER_MAX_US / LATE_FACTOR);
    }

    /// Adds latency to the messages from and to one node.
    pub(crate) fn set_distance(&mut self, id: NodeId, latency_us: u64) {
        self.distances_us.insert(id, latency_us);
    }

    /// Limits each link to this many bytes per second.
    pub(crate) fn set_bandwidth(&mut self, bandwidth: u64) {
        self.bandwidth = bandwidth;
    }

    /// When the last queued message will have left its sender.
    pub(crate) fn idle_at_us(&self) -> u64 {
        self.links.values().map(|link| link.busy_until_us).max().unwrap_or_default()
    }

    /// Clears all faults: messages are no longer lost, delayed or reordered.
    pub fn heal(&mut self) {
        self.cut.clear();
        self.clogged_until.clear();
        self.bandwidth = 0;
        self.loss_permille = 0;
        self.reorders = false;
    }
}
