//! A reference store that records what its clients see, and a generator of random histories.

use std::collections::BTreeMap;

use lin_check::store::{
    Action, Event, KeyValue, Keys, Notice, Record, Reply, Step, Txn, TxnResult, Watch, lock_key,
};

pub(super) const MS: u64 = 1_000_000;
pub(super) const TTL_MS: u64 = 1000;

type Content = BTreeMap<String, KeyValue>;

/// The store after a revision, with the time and the events of that revision.
#[derive(Default)]
struct Revision {
    at_ns: u64,
    content: Content,
    events: Vec<Event>,
}

pub(super) struct World {
    pub(super) records: Vec<Record>,
    pub(super) now_ns: u64,
    /// How far each call reaches before and after its effect.
    margin_ns: u64,
    revisions: Vec<Revision>,
    /// The deadline of each lease.
    leases: BTreeMap<i64, u64>,
    values: u64,
}

pub(super) fn one(key: &str) -> Keys {
    Keys::One(key.to_owned())
}

pub(super) fn all() -> Keys {
    Keys::Prefix(String::new())
}

pub(super) fn get(keys: Keys) -> Step {
    Step::Range { keys, revision: 0 }
}

impl World {
    pub(super) fn new() -> World {
        World {
            records: Vec::new(),
            now_ns: 1000 * MS,
            margin_ns: 0,
            revisions: vec![Revision::default(), Revision::default()],
            leases: BTreeMap::new(),
            values: 0,
        }
    }

    pub(super) fn revision(&self) -> i64 {
        i64::try_from(self.revisions.len()).unwrap() - 1
    }

    fn at(&self, revision: i64) -> &Revision {
        &self.revisions[usize::try_from(revision).unwrap()]
    }

    fn content(&self) -> &Content {
        &self.at(self.revision()).content
    }

    pub(super) fn record(&mut self, action: Action) -> usize {
        self.records.push(Record {
            client: 1,
            node: 1,
            called_ns: self.now_ns - self.margin_ns,
            returned_ns: self.now_ns + self.margin_ns,
            action,
        });
        self.now_ns += MS;
        self.records.len() - 1
    }

    pub(super) fn put(&mut self, key: &str, lease: i64) -> Step {
        self.values += 1;
        Step::Put { key: key.to_owned(), value: format!("v{}", self.values), lease }
    }

    /// Runs a transaction without recording it.
    pub(super) fn apply(&mut self, txn: &Txn) -> TxnResult {
        let mut content = self.content().clone();
        let next = self.revision() + 1;
        let holds =
            |(key, at): &(String, i64)| content.get(key).map_or(0, |kv| kv.mod_revision) == *at;
        let succeeded = txn.compare.iter().all(holds);
        let mut events = Vec::new();
        let mut found = Vec::new();
        for step in txn.branch(succeeded) {
            let (keys, source) = match step {
                Step::Put { key, .. } => (&one(key), &content),
                Step::Delete(keys) | Step::Range { keys, revision: 0 } => (keys, &content),
                Step::Range { keys, revision } => (keys, &self.at(*revision).content),
            };
            let old: Vec<_> =
                source.values().filter(|kv| keys.contains(&kv.key)).cloned().collect();
            if let Step::Put { key, value, lease } = step.clone() {
                let prev_kv = old.first().cloned();
                let (create_revision, version) =
                    prev_kv.as_ref().map_or((next, 1), |kv| (kv.create_revision, kv.version + 1));
                let kv =
                    KeyValue { key, value, create_revision, mod_revision: next, version, lease };
                content.insert(kv.key.clone(), kv.clone());
                events.push(Event { deleted: false, kv, prev_kv });
            }
            if let Step::Delete(_) = step {
                for old in &old {
                    let kv = KeyValue {
                        key: old.key.clone(),
                        mod_revision: next,
                        ..KeyValue::default()
                    };
                    events.push(Event { deleted: true, kv, prev_kv: content.remove(&old.key) });
                }
            }
            found.push(old);
        }
        if !events.is_empty() {
            self.revisions.push(Revision { at_ns: self.now_ns, content, events });
        }
        TxnResult { revision: self.revision(), succeeded, found }
    }

    pub(super) fn txn(&mut self, txn: Txn) -> usize {
        let reply = Reply::Done(self.apply(&txn));
        self.record(Action::Txn { txn, reply })
    }

    /// Puts all `keys` in one transaction.
    pub(super) fn write(&mut self, keys: &[&str], lease: i64) -> usize {
        let steps = keys.iter().map(|key| self.put(key, lease)).collect();
        self.txn(Txn::of(steps))
    }

    pub(super) fn read(&mut self) -> usize {
        self.txn(Txn::of(vec![get(all())]))
    }

    /// A serializable read at a node that is at `revision`.
    pub(super) fn read_locally(&mut self, revision: i64) -> usize {
        let found = self.at(revision).content.values().cloned().collect();
        self.record(Action::LocalRead { keys: all(), revision, found })
    }

    /// Records a watch from `start_revision` that receives these responses now.
    pub(super) fn watch_with(&mut self, start_revision: i64, notices: &[Notice]) -> usize {
        let responses = notices.iter().map(|notice| (self.now_ns, notice.clone())).collect();
        self.record(Action::Watch(Watch { keys: all(), start_revision, prev_kv: false, responses }))
    }

    /// A write of a client that the history does not contain.
    pub(super) fn skip_revision(&mut self) {
        self.revisions.push(Revision {
            at_ns: self.now_ns,
            content: self.content().clone(),
            events: Vec::new(),
        });
    }

    pub(super) fn grant(&mut self, lease: i64) -> usize {
        self.leases.insert(lease, self.now_ns + TTL_MS * MS);
        self.record(Action::Grant { lease, reply: Reply::Done(TTL_MS) })
    }

    pub(super) fn renew(&mut self, lease: i64) -> usize {
        let mut ttl = None;
        if let Some(deadline) = self.leases.get_mut(&lease) {
            *deadline = self.now_ns + TTL_MS * MS;
            ttl = Some(TTL_MS);
        }
        self.record(Action::Renew { lease, reply: Reply::Done(ttl) })
    }

    /// Ends a lease now, whatever its deadline is.
    pub(super) fn end(&mut self, lease: i64) -> bool {
        let keys = self.content().values().filter(|kv| kv.lease == lease);
        self.apply(&Txn::of(keys.map(|kv| Step::Delete(one(&kv.key))).collect()));
        self.leases.remove(&lease).is_some()
    }

    pub(super) fn revoke(&mut self, lease: i64) -> usize {
        let reply = Reply::Done(self.end(lease));
        self.record(Action::Revoke { lease, reply })
    }

    /// Gives the lock `l` to `lease`, whether it is free or not.
    pub(super) fn lock(&mut self, lease: i64) -> usize {
        let put = Step::Put { key: lock_key("l", lease), value: String::new(), lease };
        let reply = Reply::Done(self.apply(&Txn::of(vec![put])).revision);
        self.record(Action::Lock { name: "l".to_owned(), lease, reply })
    }

    /// Records a watch that received the revisions `first..=last` as soon as they existed.
    pub(super) fn watch(&mut self, keys: Keys, first: i64, last: i64, prev_kv: bool) -> usize {
        let mut responses = Vec::new();
        for revision in first..=last {
            let Revision { at_ns, events, .. } = self.at(revision);
            let mut events = events.clone();
            events.retain(|event| keys.contains(&event.kv.key));
            if !prev_kv {
                for event in &mut events {
                    event.prev_kv = None;
                }
            }
            let notice =
                if events.is_empty() { Notice::Progress(revision) } else { Notice::Events(events) };
            responses.push((*at_ns, notice));
        }
        self.record(Action::Watch(Watch { keys, start_revision: first, prev_kv, responses }))
    }

    pub(super) fn watch_all(&mut self) -> usize {
        self.watch(all(), 1, self.revision(), true)
    }

    /// Drops the response to a call.
    pub(super) fn drop_response(&mut self, call: usize) {
        match &mut self.records[call].action {
            Action::Txn { reply, .. } => *reply = Reply::Unknown,
            Action::Grant { reply, .. } => *reply = Reply::Unknown,
            Action::Renew { reply, .. } | Action::TimeToLive { reply, .. } => {
                *reply = Reply::Unknown;
            }
            Action::Revoke { reply, .. } => *reply = Reply::Unknown,
            Action::Lock { reply, .. } => *reply = Reply::Unknown,
            Action::Compact { reply, .. } => *reply = Reply::Unknown,
            Action::Watch(_) | Action::LocalRead { .. } | Action::Stable | Action::Continuous => {}
        }
    }

    pub(super) fn result(&mut self, call: usize) -> &mut TxnResult {
        match &mut self.records[call].action {
            Action::Txn { reply: Reply::Done(result), .. } => result,
            other => panic!("{other:?} is not a completed transaction"),
        }
    }

    pub(super) fn responses(&mut self, call: usize) -> &mut Vec<(u64, Notice)> {
        let Action::Watch(watch) = &mut self.records[call].action else { panic!("not a watch") };
        &mut watch.responses
    }

    pub(super) fn events(&mut self, call: usize, response: usize) -> &mut Vec<Event> {
        let Notice::Events(events) = &mut self.responses(call)[response].1 else { panic!() };
        events
    }
}

/// A small PRNG (xorshift).
pub(super) struct Rng(u64);

impl Rng {
    pub(super) fn new(seed: u64) -> Rng {
        Rng(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1)
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        usize::try_from(self.0 >> 33).unwrap() % bound
    }

    fn revision(&mut self, world: &World) -> i64 {
        i64::try_from(self.below(world.revisions.len() - 1)).unwrap() + 1
    }

    fn keys(&mut self) -> Keys {
        let group = ["a", "b"][self.below(2)];
        match self.below(4) {
            0 => Keys::Prefix(group.to_owned()),
            key => Keys::One(format!("{group}{key}")),
        }
    }

    fn lease(&mut self, world: &World) -> Option<i64> {
        world.leases.keys().nth(self.below(2 * world.leases.len() + 1)).copied()
    }

    fn steps(&mut self, world: &mut World) -> Vec<Step> {
        let mut steps = Vec::new();
        for group in ["a", "b"] {
            let key = format!("{group}{}", 1 + self.below(3));
            steps.push(match self.below(8) {
                0..3 => world.put(&key, self.lease(world).unwrap_or(0)),
                3 => Step::Delete(one(&key)),
                4 => Step::Delete(Keys::Prefix(group.to_owned())),
                5 => Step::Range { keys: self.keys(), revision: self.revision(world) },
                _ => get(self.keys()),
            });
        }
        steps
    }

    fn txn(&mut self, world: &mut World) -> Txn {
        let key = format!("a{}", 1 + self.below(3));
        let current = world.content().get(&key).map_or(0, |kv| kv.mod_revision);
        let compare = [vec![], vec![(key.clone(), current)], vec![(key, 0)]][self.below(3)].clone();
        Txn { compare, success: self.steps(world), failure: self.steps(world) }
    }
}

/// A valid history with overlapping calls, lost responses, late writes and partial watches.
pub(super) fn random(rng: &mut Rng) -> World {
    let mut world = World::new();
    let mut delayed: Vec<Txn> = Vec::new();
    for fresh in 1..=120 {
        world.margin_ns = rng.below(4) as u64 * MS;
        world.now_ns += rng.below(2) as u64 * rng.below(100) as u64 * MS;
        let overdue = world.leases.iter().filter(|(_, deadline)| **deadline <= world.now_ns);
        for lease in overdue.map(|(lease, _)| *lease).collect::<Vec<_>>() {
            world.end(lease);
        }
        let holder = world.content().keys().find(|key| key.starts_with("l/")).cloned();
        let call = match (rng.below(16), rng.lease(&world), holder) {
            (0, ..) => world.grant(fresh),
            (1, Some(lease), _) => world.renew(lease),
            (2, Some(lease), _) => world.revoke(lease),
            (3, _, None) => {
                world.grant(fresh);
                world.lock(fresh)
            }
            (3, _, Some(key)) => world.txn(Txn::of(vec![Step::Delete(Keys::One(key))])),
            (4, ..) => {
                world.skip_revision();
                world.read()
            }
            (7, ..) => world.read_locally(world.revision()),
            (8, Some(lease), _) => {
                let left_ms = (world.leases[&lease] - world.now_ns) / MS;
                world.record(Action::TimeToLive {
                    lease,
                    term: 1,
                    reply: Reply::Done(Some(left_ms)),
                })
            }
            (5, ..) => {
                delayed.push(rng.txn(&mut world));
                world.record(Action::Txn {
                    txn: delayed[delayed.len() - 1].clone(),
                    reply: Reply::Unknown,
                })
            }
            (6, ..) => {
                let is_valid = |step: &Step| match step {
                    Step::Put { lease: lease @ 1.., .. } => world.leases.contains_key(lease),
                    _ => true,
                };
                if let Some(txn) = delayed.pop()
                    && txn.success.iter().chain(&txn.failure).all(is_valid)
                {
                    world.apply(&txn);
                }
                continue;
            }
            _ => {
                let txn = rng.txn(&mut world);
                world.txn(txn)
            }
        };
        if rng.below(4) == 0 {
            world.drop_response(call);
        }
    }
    for _ in 0..rng.below(8) {
        let first = rng.revision(&world);
        let keys = [all(), rng.keys()][rng.below(2)].clone();
        let last = world.revision().min(first + i64::try_from(rng.below(20)).unwrap());
        world.watch(keys, first, last, rng.below(2) == 0);
    }
    let stable = world.record(Action::Stable);
    world.records[stable].called_ns = 0;
    world
}
