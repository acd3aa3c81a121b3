//! Makes one node at a time lag behind the cluster, without parsing any message.
//!
//! A stale reply only does harm if nothing has told its receiver that the cluster has moved on.
//! Independent delays rarely achieve that, because news arrives over another link. Nor does a
//! partition, because it stops the requests too. A *lag* therefore affects all links of a node, and
//! starts just as the node sends something:
//!
//! 1. For [`REQUEST_WINDOW`], the node's messages are delivered. The replies are held back.
//! 2. The node is then cut off. The replies trickle in, in order, while the others move on.
//! 3. When the lag ends, all other messages are delivered.
//!
//! Likewise, a stale request only does harm if no retry repairs its effect. If a leader uses
//! several connections to a peer, one of them may become a *straggler* before a lag. The others
//! overtake it, and its requests are the last ones to arrive before the leader is cut off.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::Instant;

use crate::hold::Hold;

/// How long a lagging node can still send. This covers a few heartbeats, or the fsync of a vote.
const REQUEST_WINDOW: Duration = Duration::from_millis(200);

/// A node that ends this much silence between two nodes is probably a candidate, because followers
/// do not talk to each other.
const SILENCE_MIN: Duration = Duration::from_millis(300);

/// How many messages a candidate may send to a peer before it lags. The lag then hits its PreVote,
/// its RequestVote or its first AppendEntries.
const MESSAGES_BEFORE_LAG: [u8; 5] = [0, 0, 1, 1, 2];

/// How often a candidate takes over the lag that has caused its election.
const TAKEOVER_PROBABILITY: f64 = 0.7;

/// How often a lag may have stragglers. The other lags start from an undisturbed cluster.
const STRAGGLER_PROBABILITY: f64 = 0.5;

/// The longest time between two lags, in which the cluster can recover.
const RECOVERY_MAX: Duration = Duration::from_secs(1);

/// The sender and the receiver of some bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Route {
    pub(crate) sender: u64,
    pub(crate) receiver: u64,
}

impl Route {
    pub(crate) fn reverse(self) -> Self {
        Self { sender: self.receiver, receiver: self.sender }
    }
}

/// Identifies one direction of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FlowId(u64);

impl FlowId {
    pub(crate) fn unique() -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Self(NEXT.fetch_add(1, Ordering::Relaxed))
    }
}

#[derive(Clone, Copy, Debug)]
struct Straggler {
    flow: FlowId,
    due_at: Instant,
}

#[derive(Clone, Copy, Debug)]
struct Lag {
    node: u64,
    starts_at: Instant,
    first_reply_at: Instant,
    ends_at: Instant,
}

/// Decides which node lags. All links of a network share it.
#[derive(Debug)]
pub(crate) struct LagScheduler {
    rng: ChaCha8Rng,
    last_sent: BTreeMap<Route, (FlowId, Instant)>,
    latest: Option<Lag>,
    /// When the leader lags next.
    next_at: Option<Instant>,
    /// Whether a candidate may end the latest lag early.
    allows_takeover: bool,
    /// The route of a candidate, and how many more messages it sends there before it lags.
    candidate: Option<(Route, u8)>,
    /// Whether the next lag may have stragglers.
    allows_stragglers: bool,
    stragglers: BTreeMap<Route, Straggler>,
}

impl LagScheduler {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            rng: ChaCha8Rng::seed_from_u64(seed),
            last_sent: BTreeMap::new(),
            latest: None,
            next_at: None,
            allows_takeover: false,
            candidate: None,
            allows_stragglers: false,
            stragglers: BTreeMap::new(),
        }
    }

    /// Records that bytes were sent, which may make their sender lag for a time in `range`.
    pub(crate) fn on_send(&mut self, route: Route, flow: FlowId, range: Hold, now: Instant) {
        let ends_silence = !self.is_busy(route, now) && !self.is_busy(route.reverse(), now);
        let has_traffic = self.last_sent.keys().any(|route| self.is_busy(*route, now));
        let previous = self.last_sent.insert(route, (flow, now));
        let has_other_flow = previous.is_some_and(|(other, _)| other != flow);
        self.stragglers.retain(|_, straggler| now < straggler.due_at);

        if let Some(lag) = self.latest.filter(|lag| now < lag.ends_at) {
            let is_unaffected = lag.node != route.sender && lag.node != route.receiver;
            if self.allows_takeover && is_unaffected && ends_silence {
                self.allows_takeover = false;
                let index = self.rng.random_range(0..MESSAGES_BEFORE_LAG.len());
                self.candidate = Some((route, MESSAGES_BEFORE_LAG[index]));
            }
        } else if !has_traffic {
            self.next_at = Some(now + SILENCE_MIN);
        } else if self.has_most_peers(route.sender, now) {
            if self.next_at <= Some(now) {
                self.start(route.sender, range, 0.0, now);
                self.allows_takeover = self.rng.random_bool(TAKEOVER_PROBABILITY);
            } else if self.allows_stragglers && has_other_flow {
                // This deadline only applies if no lag starts.
                let due_at = now + RECOVERY_MAX + SILENCE_MIN;
                self.stragglers.entry(route).or_insert(Straggler { flow, due_at });
            }
        }

        match &mut self.candidate {
            // A vote is a single reply, which is only stale if it arrives late in the lag.
            Some((watched, 0)) if *watched == route => self.start(route.sender, range, 0.4, now),
            Some((watched, remaining)) if *watched == route => *remaining -= 1,
            _ => (),
        }
    }

    /// The earliest delivery time of bytes that were sent at `sent_at`, if they are held back.
    /// The next lag can change it.
    pub(crate) fn due_at(&self, route: Route, flow: FlowId, sent_at: Instant) -> Option<Instant> {
        let straggler = self.stragglers.get(&route).filter(|straggler| straggler.flow == flow);
        self.route_due_at(route, sent_at).max(straggler.map(|straggler| straggler.due_at))
    }

    /// The delivery time that the latest lag imposes on all flows of a route.
    fn route_due_at(&self, route: Route, sent_at: Instant) -> Option<Instant> {
        let lag = self.latest?;
        let elapsed = sent_at.checked_duration_since(lag.starts_at)?;
        let position = elapsed.div_duration_f64(REQUEST_WINDOW).min(1.0);
        if lag.node == route.receiver {
            return Some(lag.first_reply_at + (lag.ends_at - lag.first_reply_at).mul_f64(position));
        }
        (lag.node == route.sender && REQUEST_WINDOW <= elapsed).then_some(lag.ends_at)
    }

    /// Starts a lag. No reply arrives during the first `silent_share` of its duration.
    fn start(&mut self, node: u64, range: Hold, silent_share: f64, now: Instant) {
        let duration = self.rng.random_range(range.min..=range.max);
        let first_reply_at = now + duration.mul_f64(silent_share + self.rng.random_range(0.0..0.5));
        let ends_at = now + duration;
        self.latest = Some(Lag { node, starts_at: now, first_reply_at, ends_at });
        self.next_at = Some(ends_at + self.rng.random_range(SILENCE_MIN..=RECOVERY_MAX));
        self.candidate = None;

        self.stragglers.retain(|route, _| route.sender == node);
        for straggler in self.stragglers.values_mut() {
            straggler.due_at = now + REQUEST_WINDOW;
        }
        self.allows_stragglers = self.rng.random_bool(STRAGGLER_PROBABILITY);
    }

    fn is_busy(&self, route: Route, now: Instant) -> bool {
        self.last_sent.get(&route).is_some_and(|(_, sent_at)| now - *sent_at < SILENCE_MIN)
    }

    /// Whether no other node is sending to more peers, as is true of a leader.
    fn has_most_peers(&self, node: u64, now: Instant) -> bool {
        let mut peers = BTreeMap::<u64, usize>::new();
        for route in self.last_sent.keys().filter(|route| self.is_busy(**route, now)) {
            *peers.entry(route.sender).or_default() += 1;
        }
        peers.values().max() == peers.get(&node)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const DURATION: Duration = Duration::from_secs(2);
    const RANGE: Hold = Hold { min: DURATION, max: DURATION };
    const FLOW: FlowId = FlowId(0);

    fn route(sender: u64, receiver: u64) -> Route {
        Route { sender, receiver }
    }

    /// Node 1 exchanges heartbeats with two followers until a lag starts. Returns its start time.
    fn lagging_leader(seed: u64) -> (LagScheduler, Instant) {
        let mut lags = LagScheduler::new(seed);
        let mut now = Instant::now();
        while lags.latest.is_none() {
            now += Duration::from_millis(50);
            for route in [route(2, 1), route(3, 1), route(1, 2), route(1, 3)] {
                lags.on_send(route, FLOW, RANGE, now);
            }
        }
        (lags, now)
    }

    #[test]
    fn replies_reach_a_leader_late_but_before_any_news() {
        let (lags, start) = lagging_leader(1);
        let due = |route, ms| lags.due_at(route, FLOW, start + Duration::from_millis(ms));
        let end = Some(start + DURATION);
        assert_eq!(due(route(1, 2), 100), None, "the first requests are delivered");
        assert!(due(route(2, 1), 1) < due(route(2, 1), 100));
        assert!((Some(start + DURATION / 2)..end).contains(&due(route(2, 1), 100)));
        assert_eq!([due(route(1, 2), 500), due(route(3, 1), 500)], [end; 2]);
        assert_eq!(due(route(2, 3), 500), None, "the others can make progress");
    }

    #[test]
    fn a_candidate_takes_over_in_any_round_of_its_election() {
        let round_of = |seed| {
            let (mut lags, start) = lagging_leader(seed);
            let now = start + Duration::from_millis(600);
            let round = (0..9).find(|_| {
                lags.on_send(route(2, 3), FLOW, RANGE, now);
                lags.on_send(route(3, 2), FLOW, RANGE, now);
                lags.due_at(route(3, 2), FLOW, now).is_some()
            });
            let is_leader_released = lags.due_at(route(3, 1), FLOW, now).is_none();
            assert_eq!(is_leader_released, round.is_some());
            round
        };
        let rounds: BTreeSet<_> = (0..50).map(round_of).collect();
        assert_eq!(rounds, [None, Some(0), Some(1), Some(2)].into());
    }

    /// Node 1 sends on these flows in turn until its second lag starts. Returns how long after that
    /// start the bytes of each flow are due.
    fn delays_at_second_lag(seed: u64, flows: &[FlowId]) -> Vec<Option<Duration>> {
        let (mut lags, first_start) = lagging_leader(seed);
        let mut now = first_start;
        for flow in flows.iter().cycle() {
            now += Duration::from_millis(50);
            lags.on_send(route(1, 2), *flow, RANGE, now);
            if lags.latest.unwrap().starts_at != first_start {
                break;
            }
        }
        flows.iter().map(|flow| Some(lags.due_at(route(1, 2), *flow, now)? - now)).collect()
    }

    #[test]
    fn one_of_several_connections_may_deliver_last() {
        let outcomes = |flows: &[FlowId]| -> BTreeSet<_> {
            (0..50).map(|seed| delays_at_second_lag(seed, flows)).collect()
        };
        assert_eq!(outcomes(&[FLOW]), [vec![None]].into(), "nothing could overtake it");
        let with_straggler = vec![None, Some(REQUEST_WINDOW)];
        assert_eq!(outcomes(&[FLOW, FlowId(1)]), [vec![None, None], with_straggler].into());
    }
}
