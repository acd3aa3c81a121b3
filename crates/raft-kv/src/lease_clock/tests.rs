//! No lease expires early, every abandoned lease expires, and the clock's work and memory are
//! bounded.

use bytes::Bytes;

use std::collections::BTreeMap;

use super::*;
use crate::messages::{LeaseGrantRequest, LeaseKeepAliveRequest};
use crate::request::{Request, Response};

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn new_store() -> Store {
    let mut store = Store::new();
    store.use_version(2);
    store
}

fn grant(id: i64, ttl: i64) -> Request {
    Request::Grant(LeaseGrantRequest { ttl, id })
}

fn renew(id: i64) -> Request {
    Request::Renew(LeaseKeepAliveRequest { id })
}

/// Returns whether the request succeeded.
fn apply(store: &mut Store, request: &Request) -> bool {
    Response::decode(&store.apply_bytes(&request.encode())).unwrap().is_ok()
}

/// A store with lease 1, and a clock that has seen it at time 0 in term 1.
fn one_lease(ttl: i64) -> (Store, LeaseClock) {
    let mut store = new_store();
    let mut clock = LeaseClock::default();
    apply(&mut store, &grant(1, ttl));
    assert_eq!(clock.tick(ms(0), &store, Some(1), 1), []);
    (store, clock)
}

#[test]
fn expiry_fires_at_the_deadline_and_is_retried() {
    let (store, mut clock) = one_lease(5);
    assert_eq!(clock.remaining(ms(1500), store.lease(1).unwrap()), ms(3500));
    for (now, count) in [(4999, 0), (5000, 1), (5999, 0), (6000, 1)] {
        assert_eq!(clock.tick(ms(now), &store, Some(1), 9), vec![Revoke::expiry(1, 1); count]);
    }
}

#[test]
fn late_expiry_spares_a_renewed_or_regranted_lease() {
    for later in [vec![renew(1)], vec![Request::Revoke(Revoke::new(1)), grant(1, 5)]] {
        let (mut store, mut clock) = one_lease(5);
        let expiry = clock.tick(ms(5000), &store, Some(1), 1).remove(0);
        assert!(later.iter().all(|request| apply(&mut store, request)));
        assert!(!apply(&mut store, &Request::Revoke(expiry)));
        assert_eq!(clock.remaining(ms(5000), store.lease(1).unwrap()), ms(5000));
        assert_eq!(clock.tick(ms(6000), &store, Some(1), 1), []);
        assert_eq!(clock.tick(ms(10_999), &store, Some(1), 1), []);
        assert_eq!(clock.tick(ms(11_000), &store, Some(1), 1), [Revoke::expiry(1, 2)]);
    }
}

#[test]
fn new_leader_after_an_outage_leaves_time_for_a_renewal() {
    for (ttl, grace) in [(3, 3000), (60, 10_000)] {
        let (store, mut clock) = one_lease(ttl);
        assert_eq!(clock.tick(ms(90_000), &store, None, 0), []);
        assert_eq!(clock.tick(ms(100_000), &store, Some(2), 1), []);
        assert_eq!(clock.remaining(ms(100_000), store.lease(1).unwrap()), ms(grace));
        assert_eq!(clock.tick(ms(99_999 + grace), &store, Some(2), 1), []);
        assert_eq!(clock.tick(ms(100_000 + grace), &store, Some(2), 1).len(), 1);
    }
}

/// The first leader's disk stalls before a renewal reaches it, and the next election waits for the
/// disks.
#[test]
fn second_outage_does_not_use_up_the_time_for_a_renewal() {
    let (store, mut clock) = one_lease(5);
    for (now, term) in [(4000, None), (20_000, Some(2)), (21_000, Some(2)), (40_000, None)] {
        assert_eq!(clock.tick(ms(now), &store, term, 0), []);
    }
    assert_eq!(clock.tick(ms(40_000), &store, Some(3), 1), []);
    assert_eq!(clock.tick(ms(43_999), &store, Some(3), 1), []);
    assert_eq!(clock.tick(ms(44_000), &store, Some(3), 1).len(), 1);
}

#[test]
fn pauses_leave_time_for_a_renewal() {
    let (store, mut clock) = one_lease(5);
    let mut ticks = (200..210).chain(400..1000);
    let end = ticks.find(|&at| {
        clock.check_for_pause(ms(at * 100));
        !clock.tick(ms(at * 100), &store, Some(1), 1).is_empty()
    });
    assert_eq!(end, Some(440), "the lease gets 1 s between the pauses, and 4 s after them");
}

#[test]
fn endless_elections_extend_a_lease_only_once() {
    let (store, mut clock) = one_lease(5);
    let mut ticks = 1..1000;
    let end = ticks.find(|&at| !clock.tick(ms(at * 100), &store, Some(1 + at), 1).is_empty());
    assert_eq!(end, Some(100));
}

#[test]
fn flood_of_leases_expires_in_limited_steps() {
    let mut store = new_store();
    let mut clock = LeaseClock::default();
    assert!((1..=2500).all(|id| apply(&mut store, &grant(id, 1))));
    for timers in [1000, 2000, 2500] {
        clock.tick(ms(0), &store, Some(1), 0);
        assert_eq!((clock.timers.len(), clock.is_behind()), (timers, timers < 2500));
    }
    for (capacity, count) in [(7, 7), (9999, 1000), (0, 0), (9999, 1000), (9999, 493), (9999, 0)] {
        let now = ms(if store.lease_count() < 1500 && capacity > 0 { 1100 } else { 1000 });
        let expiries = clock.tick(now, &store, Some(1), capacity);
        assert_eq!(expiries.len(), count);
        assert!(expiries.into_iter().all(|expiry| apply(&mut store, &Request::Revoke(expiry))));
    }
    assert!(clock.is_empty() && store.lease_count() == 0);
}

#[test]
fn revoked_leases_keep_no_memory() {
    let mut store = new_store();
    let mut clock = LeaseClock::default();
    let ids = || (1..=900).chain([i64::MIN, -1, i64::MAX]);
    assert!(ids().all(|id| apply(&mut store, &grant(id, crate::request::TTL_MAX))));
    clock.tick(ms(0), &store, Some(1), 0);
    assert!(ids().skip(1).all(|id| apply(&mut store, &Request::Revoke(Revoke::new(id)))));
    clock.tick(ms(100), &store, Some(1), 0);
    assert_eq!((clock.timers.len(), clock.queue.len()), (1, 1));
}

struct Node {
    store: Store,
    /// The number of applied entries.
    applied: usize,
    clock: LeaseClock,
}

impl Node {
    fn new() -> Self {
        Self { store: new_store(), applied: 0, clock: LeaseClock::default() }
    }
}

/// Three nodes that apply the same log with delays, and the guarantees given to clients.
struct Cluster {
    random: u64,
    now: Duration,
    log: Vec<Bytes>,
    committed: Store,
    nodes: [Node; 3],
    term: u64,
    /// Expiry proposals in flight.
    proposed: Vec<Revoke>,
    /// The time until which each lease must last.
    promised: BTreeMap<i64, Duration>,
}

impl Cluster {
    fn draw(&mut self, bound: u8) -> u8 {
        self.random = self.random.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1);
        u8::try_from((self.random >> 33) % u64::from(bound)).unwrap()
    }

    fn commit(&mut self, request: &Request) -> bool {
        self.log.push(request.encode());
        apply(&mut self.committed, request)
    }

    fn send_request(&mut self) {
        let id = i64::from(1 + self.draw(8));
        let seconds = i64::from(1 + self.draw(3));
        let request = if self.draw(2) == 0 { grant(id, seconds) } else { renew(id) };
        if self.commit(&request) {
            self.promised.insert(id, self.now + ttl(self.committed.lease(id).unwrap()));
        }
    }

    fn commit_expiry(&mut self, expiry: Revoke, seed: u64) {
        let id = expiry.id;
        if self.commit(&Request::Revoke(expiry)) {
            assert!(self.promised.remove(&id).unwrap() <= self.now, "seed {seed}: lease {id}");
        }
    }

    fn catch_up(&mut self, node: usize) {
        let Node { store, applied, .. } = &mut self.nodes[node];
        self.log[*applied..].iter().for_each(|command| drop(store.apply_bytes(command)));
        *applied = self.log.len();
    }

    /// Each node's clock has a different offset.
    fn tick(&mut self, node: u8, leads: bool) {
        let Node { store, clock, .. } = &mut self.nodes[usize::from(node)];
        let now = self.now + ms(77_777) * node.into();
        self.proposed.extend(clock.tick(now, store, Some(self.term), usize::from(leads) * 8));
    }

    /// Any node may believe that it is the leader. Expiries are dropped, delayed and duplicated.
    fn step_with_faults(&mut self, seed: u64) {
        let node = self.draw(3);
        let delay = self.draw(60);
        self.now += ms(delay.into());
        match self.draw(100) {
            0 => self.nodes[usize::from(node)] = Node::new(),
            1 => self.term += 1,
            2..5 => {
                let Node { store, applied, .. } = &mut self.nodes[usize::from(node)];
                *store = self.committed.clone();
                *applied = self.log.len();
            }
            5..20 => self.send_request(),
            20..40 => self.catch_up(node.into()),
            40..60 if !self.proposed.is_empty() => {
                let at = usize::from(self.draw(255)) % self.proposed.len();
                self.commit_expiry(self.proposed[at].clone(), seed);
            }
            60..70 => drop(self.proposed.pop()),
            _ => self.tick(node, true),
        }
    }
}

#[test]
fn leases_expire_eventually_but_never_early_under_random_faults() {
    let mut expired_under_faults = 0;
    for seed in 0..60 {
        let mut cluster = Cluster {
            random: seed,
            now: Duration::ZERO,
            log: Vec::new(),
            committed: new_store(),
            nodes: std::array::from_fn(|_| Node::new()),
            term: 1,
            proposed: Vec::new(),
            promised: BTreeMap::new(),
        };
        for _ in 0..1000 {
            let before = cluster.committed.lease_count();
            cluster.step_with_faults(seed);
            expired_under_faults += before.saturating_sub(cluster.committed.lease_count());
        }
        // The clients are gone, and the leader changes on every tick. The longest TTL is 3 s.
        let end = cluster.now + ms(6000) + 3 * TICK;
        while cluster.now < end {
            let leader = cluster.draw(3);
            cluster.now += TICK;
            cluster.term += 1;
            for node in 0..3 {
                cluster.catch_up(node.into());
                cluster.tick(node, node == leader);
            }
            for expiry in std::mem::take(&mut cluster.proposed) {
                cluster.commit_expiry(expiry, seed);
            }
        }
        assert_eq!(cluster.committed.lease_count(), 0, "seed {seed}");
        assert!(cluster.nodes.iter().all(|node| node.clock.is_empty()), "seed {seed}");
    }
    assert!(expired_under_faults > 200, "{expired_under_faults}");
}
