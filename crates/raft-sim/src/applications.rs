//! Applications that use transactions, watches, leases and locks, and the node services behind
//! them.
//!
//! The applications record their calls, and `lin-check` audits the records.
//!
//! They use separate timers and random streams, so this module does not affect runs without them.

mod caller;
mod holder;
mod revisions;
mod revoker;
mod services;
mod upkeep;
mod watcher;
mod writer;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use lin_check::store::{Action, Keys, Record, Reply, Step, Tolerance, Txn, audit};
use lin_check::store::{Subject, messages};
use raft_core::NodeId;
use raft_kv::auth::Auth;
use raft_kv::request::{Request, Response, StoreError};
use raft_kv::{ReadBudget, Store};
use raft_replica::{Outcome, RequestKind};

use crate::agenda::{Env, Party};
use crate::client::Ask;
use crate::host::Host;
use crate::invariants::Violation;
use crate::rng::Rng;
use crate::scenario::Fault;
use crate::sometimes::StoreMark;
use caller::{Caller, Role};
use holder::Holder;
use revisions::Revisions;
use revoker::Revoker;
use services::Services;
use upkeep::{Compactor, Filler};
use watcher::Watcher;
use writer::Writer;

/// How late an abandoned lease may expire. This allows for the lease being extended after an
/// election, and for the expiry being retried.
const EXPIRY_DELAY_MS: u64 = 5_000;

/// The time within which a stable cluster must expire all abandoned leases, by any clock.
pub(crate) const EXPIRY_TIMEOUT_US: u64 =
    2 * (holder::TTL_MAX * 1_000_000 + EXPIRY_DELAY_MS * 1_000);

/// The delay before a node resumes unfinished watch work.
const YIELD_DELAY_US: u64 = 300;

/// The client ID in the simulator's own records.
const SIMULATOR: u64 = 0;

/// The placeholder for a record or call without a node.
const NO_NODE: NodeId = NodeId(0);

type Hosts = BTreeMap<NodeId, Host>;

/// The applications of one cluster. A cluster bootstrapped from a survivor starts new applications
/// on different keys, because it may have lost any of the old data.
pub(crate) struct Applications {
    shared: SharedState,
    callers: Vec<Caller>,
    watchers: Vec<Watcher>,
    services: BTreeMap<NodeId, Services>,
    revisions: Revisions,
    /// Sorted by due time, then by scheduling order.
    timers: BTreeMap<(u64, u64), Timer>,
    scheduled: u64,
    /// Randomness for request latency.
    delay_rng: Rng,
    outbox: Vec<Dispatch>,
}

/// The applications' shared state and records.
#[derive(Default)]
struct SharedState {
    /// The prefix of all recorded keys. They sort after all other keys.
    prefix: String,
    /// Whether applications may start new calls.
    is_open: bool,
    /// The highest revision in any response.
    revision: i64,
    /// The highest revision in any compaction request.
    compacted: i64,
    /// The latest lease ID. Each cluster uses a separate ID range.
    lease: i64,
    /// The keys of abandoned locks.
    abandoned: BTreeSet<Bytes>,
    records: Vec<Record>,
    /// Some node's auth state, which may be stale.
    auth: Arc<Auth>,
    /// The first violation detected by an application itself.
    violation: Option<Violation>,
}

/// A scheduled event.
enum Timer {
    /// The caller at this index acts, unless its [`Caller::step`] has changed in the meantime.
    Caller(usize, u64),
    /// A watcher reads its stream.
    Watcher(usize),
    /// A node's clock ticks.
    Tick(NodeId),
    /// A node resumes its watch work.
    Resume(NodeId),
}

/// The sender of a request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    /// A caller's index, and its step counter when it sent the request.
    Caller(usize, u64),
    /// A node expiring a lease.
    Expiry,
}

/// A request in flight to a node.
pub(crate) struct Dispatch {
    pub(crate) origin: Origin,
    pub(crate) to: NodeId,
    pub(crate) ask: Ask,
    pub(crate) delay_us: u64,
}

impl Applications {
    /// The applications of the current cluster, if the scenario has any.
    pub(crate) fn new(env: &Env) -> Option<Self> {
        let workload = env.scenario.workload;
        if !workload.has_revisions {
            return None;
        }
        let cluster = i64::from(env.has_former());
        let mut seeds = Rng::stream(env.scenario.seed, &format!("applications {cluster}"));
        let mut rng = || Rng::stream(seeds.draw(), "application");

        let is_long = workload.has_long_history;
        let mut roles: Vec<Box<dyn Role>> = vec![Box::new(Compactor::new(rng(), is_long))];
        if is_long {
            roles.push(Box::new(Filler::new(rng())));
        }
        for _ in 0..workload.writers {
            roles.push(Box::new(Writer::new(rng(), roles.len() as u64)));
        }
        for _ in 0..workload.holders {
            roles.push(Box::new(Holder::new(rng(), roles.len() as u64)));
        }
        if workload.has_users {
            roles.push(Box::new(Revoker::new(rng())));
        }
        let callers: Vec<_> =
            (0..).zip(roles).map(|(at, role)| Caller::new(rng(), at, role)).collect();

        let prefix = format!("x{cluster}/");
        let numbers = (0..workload.watchers).map(|number| callers.len() as u64 + number);
        let mut all = Self {
            watchers: numbers.map(|number| Watcher::new(rng(), number, &prefix)).collect(),
            callers,
            services: BTreeMap::new(),
            revisions: Revisions::new(&prefix),
            shared: SharedState {
                prefix,
                is_open: true,
                lease: cluster << 20,
                ..SharedState::default()
            },
            timers: BTreeMap::new(),
            scheduled: 0,
            delay_rng: rng(),
            outbox: Vec::new(),
        };

        let calls = (0..all.callers.len()).map(|position| Timer::Caller(position, 0));
        let reads = (0..all.watchers.len()).map(Timer::Watcher);
        let ticks = env.scenario.ids().into_iter().map(Timer::Tick);
        for timer in calls.chain(reads).chain(ticks) {
            all.after(env, seeds.between(0, 100_000), timer);
        }
        Some(all)
    }

    /// Audits the calls to the former cluster, and starts over with the cluster bootstrapped from
    /// this node.
    pub(crate) fn restart_after_recovery(
        self,
        env: &mut Env,
        initial_member: NodeId,
    ) -> Result<Option<Self>, Violation> {
        let former = self.revisions.newest();
        self.audit(env)?;
        let mut new = Self::new(env);
        if let Some(new) = &mut new {
            new.revisions.expect_above(initial_member, former);
        }
        Ok(new)
    }

    /// The time of the next event.
    pub(crate) fn due_us(&self) -> Option<u64> {
        self.timers.first_key_value().map(|((at_us, _), _)| *at_us)
    }

    /// Executes the next event and returns the requests to send.
    pub(crate) fn step(&mut self, env: &mut Env, hosts: &Hosts) -> Vec<Dispatch> {
        match self.timers.pop_first().map(|(_, timer)| timer) {
            Some(Timer::Caller(position, step)) if self.callers[position].step() == step => {
                self.call(env, hosts, position);
            }
            Some(Timer::Watcher(position)) => {
                let watcher = &mut self.watchers[position];
                let pause_us = watcher.on_timer(env, &mut self.shared, hosts, &mut self.services);
                if let Some(host) = watcher.node().and_then(|id| hosts.get(&id)) {
                    self.serve(env, host);
                }
                self.after(env, pause_us, Timer::Watcher(position));
            }
            Some(Timer::Tick(id)) => self.tick(env, &hosts[&id]),
            Some(Timer::Resume(id)) => {
                if let Some(services) = self.services.get_mut(&id) {
                    services.will_resume = false;
                }
                self.serve(env, &hosts[&id]);
            }
            Some(Timer::Caller(..)) | None => (),
        }
        std::mem::take(&mut self.outbox)
    }

    fn call(&mut self, env: &mut Env, hosts: &Hosts, position: usize) {
        let caller = &mut self.callers[position];
        let next = caller.on_timer(env, &mut self.shared, hosts);
        let step = caller.step();
        if let Some(timer_us) = next.timer_us {
            self.after(env, timer_us, Timer::Caller(position, step));
        }
        if let Some((to, ask)) = next.ask {
            self.outbox.push(Dispatch {
                origin: Origin::Caller(position, step),
                to,
                ask,
                delay_us: self.delay_rng.within(env.scenario.delay_us),
            });
        }
    }

    /// Passes the outcome of a request to its sender.
    pub(crate) fn on_response(&mut self, env: &mut Env, origin: Origin, outcome: Outcome) {
        match (origin, outcome) {
            (Origin::Caller(position, step), outcome) if self.callers[position].step() == step => {
                let caller = &mut self.callers[position];
                let pause_us = caller.on_response(env, &mut self.shared, outcome);
                let timer = Timer::Caller(position, caller.step());
                self.after(env, pause_us, timer);
            }
            (Origin::Expiry, Outcome::Applied { result, .. }) => match Response::decode(&result) {
                Some(Ok(_)) => env.hit_store_mark(StoreMark::LeaseExpired),
                Some(Err(StoreError::LeaseRenewed)) => {
                    env.hit_store_mark(StoreMark::ExpiryRejected);
                }
                _ => (),
            },
            _ => (),
        }
    }

    /// Checks a node's store after a turn, and passes its changes to the node's watchers.
    pub(crate) fn on_turn(&mut self, env: &mut Env, host: &Host) -> Result<(), Violation> {
        if let Some(violation) = self.shared.violation.take() {
            return Err(violation);
        }
        let Some(services) = Services::for_host(&mut self.services, env, host) else {
            return Ok(());
        };
        if let Some(replica) = host.replica().filter(|replica| !replica.is_loading()) {
            self.shared.auth = match replica.machine().auth() {
                Some(auth) => Arc::clone(auth),
                None => Auth::at_revision(1, false).into(),
            };
        }
        services.on_turn(host);
        if let Some(store) = host.store() {
            self.revisions.on_turn(env, host.id, host.life(), services.loads(), store)?;
        }
        self.serve(env, host);
        Ok(())
    }

    fn serve(&mut self, env: &Env, host: &Host) {
        let Some(services) = Services::for_host(&mut self.services, env, host) else { return };
        if services.serve(host) && !services.will_resume {
            services.will_resume = true;
            self.after(env, YIELD_DELAY_US, Timer::Resume(host.id));
        }
    }

    fn tick(&mut self, env: &mut Env, host: &Host) {
        self.after(env, services::TICK_INTERVAL_US, Timer::Tick(host.id));
        let Some(services) = Services::for_host(&mut self.services, env, host) else { return };
        for expiry in services.tick(env, host) {
            let line = format_args!("{} proposes to end lease {:x}", host.id, expiry.id);
            env.witness.trace.note(env.now_us, line);
            // A proposal may be queued while the client renews its lease.
            let delay_us = if env.faulty { self.delay_rng.pick(&[10, 5_000, 300_000]) } else { 10 };
            let command = Request::Revoke(expiry).encode();
            let ask = Ask::Write(RequestKind::Command { session: None, command });
            self.outbox.push(Dispatch { origin: Origin::Expiry, to: host.id, ask, delay_us });
        }
        self.serve(env, host);
    }

    fn after(&mut self, env: &Env, delay_us: u64, timer: Timer) {
        self.scheduled += 1;
        self.timers.insert((env.now_us + delay_us, self.scheduled), timer);
    }

    /// Stops the applications from starting new calls, so that they abandon their leases.
    pub(crate) fn close(&mut self) {
        self.shared.is_open = false;
    }

    /// Whether no call is pending.
    pub(crate) fn is_idle(&self) -> bool {
        self.callers.iter().all(Caller::is_idle)
    }

    /// Describes a watcher that has not seen the latest revision.
    pub(crate) fn lagging_watcher(&self) -> Option<String> {
        let newest = self.revisions.newest();
        self.watchers.iter().find_map(|watcher| watcher.lag(newest))
    }

    /// Records that the cluster has had one leader and no faults since this time.
    pub(crate) fn record_stable(&mut self, env: &mut Env, since_us: u64) {
        self.shared.record(env, SIMULATOR, NO_NODE, since_us, Action::Stable);
    }

    /// Records a read of all keys, unless another node has applied more changes.
    pub(crate) fn record_keys(&mut self, env: &mut Env, id: NodeId, store: &Store) {
        let keys = Keys::Prefix(self.shared.prefix.clone());
        let txn = Txn::of(vec![Step::Range { keys, revision: 0 }]);
        if store.revision() == self.revisions.newest()
            && let Ok(response) = store.read_txn(&messages::request(&txn), ReadBudget::UNLIMITED)
        {
            let action = Action::Txn { txn, reply: Reply::Done(messages::result(&response)) };
            let now_us = env.now_us;
            self.shared.record(env, SIMULATOR, id, now_us, action);
        }
    }

    /// Stops all calls and watches, and checks their records.
    pub(crate) fn audit(mut self, env: &mut Env) -> Result<(), Violation> {
        for caller in &mut self.callers {
            caller.stop(env, &mut self.shared);
        }
        for watcher in &mut self.watchers {
            watcher.stop(env, &mut self.shared);
        }
        // With a record of every change, the checker leaves nothing undecided. Some runs give it
        // only what clients saw, as a test with real processes would.
        if self.delay_rng.chance(750) {
            self.shared.records.extend(self.revisions.into_records(env.now_us));
        }
        let drift_percent = if env.scenario.has(Fault::Drift) { 20 } else { 0 };
        let tolerance = Tolerance { drift_percent, expiry_delay_ms: EXPIRY_DELAY_MS };
        let audit = audit(&self.shared.records, tolerance).map_err(|unfit| {
            Violation::named("the checker accepts the records")(unfit.to_string())
        })?;
        let Some(violation) = audit.violations.first() else { return Ok(()) };
        Err(Violation::named(property(violation.rule.subject()))(violation.to_string()))
    }
}

impl SharedState {
    /// Records a client call that has just returned.
    fn record(&mut self, env: &mut Env, client: u64, node: NodeId, since_us: u64, action: Action) {
        let record = Record {
            client,
            node: node.0,
            called_ns: since_us * 1_000,
            returned_ns: env.now_us * 1_000,
            action,
        };
        env.witness.trace.note(env.now_us, format_args!("application: {record}"));
        self.records.push(record);
    }
}

/// Whether applications can connect to a machine: its process must be running in the current
/// cluster.
fn is_reachable(host: &Host) -> bool {
    host.party == Party::Cluster && host.replica().is_some()
}

/// The name under which the simulator reports a violation of the checker's rules for `subject`.
fn property(subject: Subject) -> &'static str {
    match subject {
        Subject::Transactions => "transactions are atomic and linearizable",
        Subject::Watches => "watches receive every event once and in order",
        Subject::Leases => "leases end on time",
        Subject::Locks => "a lock has one holder",
    }
}
