//! Sends individual calls to a random or pinned member, and records them in the history.
//!
//! A mutating call is recorded with an unknown outcome before it is sent, so the history is
//! complete no matter when the workload is aborted.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::OnceLock;
use std::time::Duration;

use chaos_files::clock::monotonic_ns;
use futures_util::future::select_ok;
use futures_util::{StreamExt as _, stream};
use lin_check::store::messages;
use lin_check::store::{
    Action, Keys, Notice, Record, Reply, Step, Txn, TxnResult, Watch, lock_key,
};
use parking_lot::Mutex;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::lease_client::LeaseClient;
use raft_api::etcd::maintenance_client::MaintenanceClient;
use raft_api::etcd::watch_client::WatchClient;
use raft_api::etcd::{self, watch_request::RequestUnion};
use raft_api::pb::management_rpc_client::ManagementRpcClient;
use raft_api::{NodeId, pb};
use raft_config::ClusterSpec;
use raft_console::exit::Failure;
use raft_sdk::ClientCertificate;
use rand::rngs::ChaCha8Rng;
use rand::{Rng as _, SeedableRng as _};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

use super::CURRENT_REVISION;
use super::wire::{self, LockService};
use crate::system::adapter::StoreGuarantees;
use crate::system::channel;

/// How long a client waits for a response.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(1500);
/// The maximum number of attempts to revoke a lease.
const REVOCATIONS_MAX: usize = 4;
/// The interval between a watcher's progress requests.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(150);
/// After this many calls and events (about twenty minutes), the clients idle until the end of the
/// run. Each entry takes less than 1 KiB.
const ENTRIES_MAX: usize = 300_000;
/// A client backs off for this multiple of its last transaction's latency, up to a limit.
const BACKOFF_FACTOR: u32 = 10;
const BACKOFF_MAX: Duration = Duration::from_secs(1);

/// The workload's lifecycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum LoadPhase {
    Waiting,
    Running,
    /// All faults have been healed. Each client stops once it has done enough for a verdict.
    Finishing,
    Aborted,
}

type Member = (NodeId, Channel);

/// The state that all clients share.
#[derive(Debug)]
pub(super) struct LoadState {
    config: ClusterSpec,
    certificate: Option<ClientCertificate>,
    guarantees: StoreGuarantees,
    seed: u64,
    /// Distinguishes this run's keys and leases from those of earlier runs on the same cluster.
    run: u32,
    /// The run's epoch on the monotonic clock.
    pub(super) epoch_ns: OnceLock<u64>,
    phase: watch::Sender<LoadPhase>,
    recording: Mutex<Recording>,
}

#[derive(Debug, Default)]
struct Recording {
    /// Channels are created lazily, so that they run on the workload's thread.
    members: BTreeMap<NodeId, (Endpoint, Option<Channel>)>,
    records: Vec<Record>,
    events: usize,
    /// The last serial number assigned to a value or a lease.
    serial: u32,
    longest_ttl_ms: u64,
    /// The revision after which the watchers may stop.
    last_revision: Option<i64>,
}

impl LoadState {
    pub(super) fn new(
        guarantees: StoreGuarantees,
        config: &ClusterSpec,
        seed: u64,
    ) -> Result<Self, Failure> {
        Ok(Self {
            config: config.clone(),
            certificate: channel::certificate(config)?,
            guarantees,
            seed,
            run: rand::random::<u32>() >> 1,
            epoch_ns: OnceLock::new(),
            phase: watch::Sender::new(LoadPhase::Waiting),
            recording: Mutex::default(),
        })
    }

    pub(super) fn set_members(&self, members: &[NodeId]) {
        let mut recording = self.recording.lock();
        if recording.members.keys().eq(members) {
            return;
        }
        let connect = |&id: &NodeId| {
            let node = self.config.node(id).cloned();
            let node = node.or_else(|| self.config.newcomer(id, None).ok())?;
            Some((id, (channel::endpoint(&node.client).ok()?, None)))
        };
        let connected: BTreeMap<_, _> = members.iter().filter_map(connect).collect();
        if !connected.is_empty() {
            recording.members = connected;
        }
    }

    /// The time since the start of the run.
    pub(super) fn now_ns(&self) -> u64 {
        monotonic_ns() - self.epoch_ns.get().unwrap_or(&0)
    }

    pub(super) fn enter(&self, phase: LoadPhase) {
        self.phase.send_modify(|current| *current = phase.max(*current));
    }

    pub(super) fn is_finishing(&self) -> bool {
        *self.phase.borrow() >= LoadPhase::Finishing
    }

    pub(super) async fn reached(&self, phase: LoadPhase) {
        let mut current = self.phase.subscribe();
        current
            .wait_for(|current| *current >= phase)
            .await
            .map(drop)
            .expect("`self` holds the sender");
    }

    /// Qualifies a key or prefix with this run's namespace.
    pub(super) fn key(&self, name: &str) -> String {
        format!("chaos-{:x}/{name}", self.run)
    }

    /// Qualifies a key that belongs to this run, but is not part of the history.
    pub(super) fn unwatched_key(&self, name: &str) -> String {
        format!("chaos-{:x}-unwatched/{name}", self.run)
    }

    /// Whether the history has reached its limit.
    pub(super) fn is_full(&self) -> bool {
        let recording = self.recording.lock();
        recording.records.len() + recording.events >= ENTRIES_MAX
    }

    pub(super) fn member_count(&self) -> usize {
        self.recording.lock().members.len()
    }

    /// The member at this position, modulo the number of members.
    pub(super) fn member(&self, position: usize) -> Member {
        let members = &mut self.recording.lock().members;
        let position = position % members.len();
        let member = members.iter_mut().nth(position).expect("the position is in bounds");
        let (id, (endpoint, channel)) = member;
        let connect = || channel::lazy(endpoint, self.certificate.as_ref());
        (*id, channel.get_or_insert_with(connect).clone())
    }

    pub(super) fn longest_ttl_ms(&self) -> u64 {
        self.recording.lock().longest_ttl_ms
    }

    pub(super) fn end_watches_after(&self, revision: i64) {
        self.recording.lock().last_revision.get_or_insert(revision);
    }

    /// Whether a watcher waiting for revision `next` has seen all required events.
    pub(super) fn is_past_the_end(&self, next: i64) -> bool {
        self.recording.lock().last_revision.is_some_and(|last| last < next)
    }

    /// Adds a record that applies to the whole workload.
    pub(super) fn record(&self, called_ns: u64, returned_ns: u64, action: Action) {
        self.recording.lock().records.push(Record {
            client: 0,
            node: 0,
            called_ns,
            returned_ns,
            action,
        });
    }

    /// The history as JSON lines.
    pub(super) fn lines(&self) -> Vec<u8> {
        let mut lines = Vec::new();
        for record in &self.recording.lock().records {
            serde_json::to_writer(&mut lines, record).expect("plain data serializes to JSON");
            lines.push(b'\n');
        }
        lines
    }

    fn serial(&self) -> u32 {
        let mut recording = self.recording.lock();
        recording.serial += 1;
        recording.serial
    }

    /// Replaces the action of a call that has just returned.
    fn complete(&self, call: usize, action: Action) {
        let record = &mut self.recording.lock().records[call];
        record.returned_ns = self.now_ns();
        record.action = action;
    }

    fn add_response(&self, call: usize, notice: Notice) {
        let mut recording = self.recording.lock();
        recording.events += if let Notice::Events(events) = &notice { events.len() } else { 1 };
        let record = &mut recording.records[call];
        record.returned_ns = self.now_ns();
        if let Action::Watch(watch) = &mut record.action {
            watch.responses.push((record.returned_ns, notice));
        }
    }
}

/// One client, with one call at a time.
pub(super) struct Caller<'a> {
    pub(super) state: &'a LoadState,
    number: u64,
    random: ChaCha8Rng,
    /// The member that this client is pinned to. If `None`, each call goes to a random member.
    pinned: Option<Member>,
    /// The term in the last transaction response.
    pub(super) term: u64,
    /// The value of `term` before the last lease grant.
    grant_term: u64,
    /// The latency of the last completed transaction. The next pause resets it.
    latency: Duration,
}

/// Waits for a response, and classifies an error as failed or unknown.
async fn outcome<T>(call: impl Future<Output = Result<T, Status>>) -> Reply<T> {
    match timeout(RESPONSE_TIMEOUT, Box::pin(call)).await {
        Ok(Ok(response)) => Reply::Done(response),
        Ok(Err(status)) if wire::is_rejection(&status) => Reply::Failed,
        Ok(Err(_)) | Err(_) => Reply::Unknown,
    }
}

fn millis(seconds: i64) -> u64 {
    u64::try_from(seconds).unwrap_or(0).saturating_mul(1000)
}

impl<'a> Caller<'a> {
    pub(super) fn new(state: &'a LoadState, number: u64) -> Self {
        let mut random = ChaCha8Rng::seed_from_u64(state.seed);
        random.set_stream(number + 1);
        Self {
            state,
            number,
            random,
            pinned: None,
            term: 0,
            grant_term: 0,
            latency: Duration::ZERO,
        }
    }

    pub(super) fn pick(&mut self, range: Range<u64>) -> u64 {
        range.start + self.random.next_u64() % (range.end - range.start)
    }

    /// Sleeps for a random number of milliseconds. After a slow response, the client backs off,
    /// leaving most of an overloaded cluster's capacity to the benchmarks.
    pub(super) async fn pause(&mut self, millis: Range<u64>) {
        if self.state.is_full() {
            self.state.reached(LoadPhase::Finishing).await;
        }
        let factor = if self.state.is_finishing() { 0 } else { BACKOFF_FACTOR };
        let least = (factor * std::mem::take(&mut self.latency)).min(BACKOFF_MAX);
        sleep(Duration::from_millis(self.pick(millis)).max(least)).await;
    }

    /// A put with a value that is unique in the history.
    pub(super) fn put(&self, key: String, lease: i64) -> Step {
        Step::Put { key, value: format!("v{}", self.state.serial()), lease }
    }

    /// Pins all later calls to the member currently at `position`.
    pub(super) fn pin_to(&mut self, position: usize) {
        self.pinned = Some(self.state.member(position));
    }

    fn member(&mut self) -> Member {
        self.pinned.clone().unwrap_or_else(|| self.state.member(self.random.next_u32() as usize))
    }

    /// Records an action that started at `called_ns` and has just completed. Returns its index in
    /// the history.
    fn record(&self, node: NodeId, called_ns: u64, action: Action) -> usize {
        let records = &mut self.state.recording.lock().records;
        records.push(Record {
            client: self.number,
            node: node.0,
            called_ns,
            returned_ns: self.state.now_ns(),
            action,
        });
        records.len() - 1
    }

    /// Chooses a member and records the call.
    fn begin(&mut self, action: Action) -> (usize, Channel) {
        let (node, channel) = self.member();
        (self.record(node, self.state.now_ns(), action), channel)
    }

    /// The current revision, and whether the server's progress notifications are reliable. `None`
    /// if the cluster does not serve the API.
    pub(super) async fn probe(&mut self) -> Option<(i64, bool)> {
        let read = Txn::of(vec![Step::Range {
            keys: Keys::One(self.state.key("")),
            revision: CURRENT_REVISION,
        }]);
        loop {
            let (_, channel) = self.member();
            let attempt = async {
                let (result, _) = wire::transact(channel.clone(), &read).await?;
                let status = MaintenanceClient::new(channel).status(etcd::StatusRequest {}).await?;
                Ok((result.revision, wire::has_reliable_progress(&status.get_ref().version)))
            };
            let response: Result<Result<_, Status>, _> =
                timeout(RESPONSE_TIMEOUT, Box::pin(attempt)).await;
            match response.map(|response| response.map_err(|status| status.code())) {
                Ok(Ok(found)) => return Some(found),
                Ok(Err(Code::Unimplemented | Code::FailedPrecondition)) => return None,
                Ok(Err(_)) | Err(_) => self.pause(50..100).await,
            }
        }
    }

    pub(super) async fn txn(&mut self, txn: Txn) -> Option<TxnResult> {
        let (call, channel) = self.begin(Action::Txn { txn: txn.clone(), reply: Reply::Unknown });
        let term = &mut self.term;
        let reply = outcome(async {
            let (result, response_term) = wire::transact(channel, &txn).await?;
            *term = response_term;
            Ok(result)
        });
        let started_at = Instant::now();
        let reply = reply.await;
        self.state.complete(call, Action::Txn { txn, reply: reply.clone() });
        let Reply::Done(result) = reply else { return None };
        self.latency = started_at.elapsed();
        Some(result)
    }

    /// A linearizable read.
    pub(super) async fn read(&mut self, keys: Keys) -> Option<TxnResult> {
        self.txn(Txn::of(vec![Step::Range { keys, revision: CURRENT_REVISION }])).await
    }

    /// A serializable read. Returns whether it succeeded.
    pub(super) async fn read_locally(&mut self, keys: Keys) -> bool {
        let (node, channel) = self.member();
        let called_ns = self.state.now_ns();
        let Reply::Done((revision, found)) = outcome(wire::read_locally(channel, &keys)).await
        else {
            return false;
        };
        self.record(node, called_ns, Action::LocalRead { keys, revision, found });
        true
    }

    /// Returns whether the compaction was confirmed.
    pub(super) async fn compact(&mut self, revision: i64) -> bool {
        let (call, channel) = self.begin(Action::Compact { revision, reply: Reply::Unknown });
        let request = etcd::CompactionRequest { revision, physical: false };
        let reply =
            outcome(async { KvClient::new(channel).compact(request).await.map(drop) }).await;
        let is_confirmed = reply == Reply::Done(());
        self.state.complete(call, Action::Compact { revision, reply });
        is_confirmed
    }

    /// The member's PID, and the snapshot bytes that this process has received. `None` if the
    /// member does not report them.
    pub(super) async fn snapshots_received(&mut self) -> Option<(u64, u64)> {
        let (_, channel) = self.member();
        let mut client = ManagementRpcClient::new(channel);
        let Reply::Done(status) = outcome(client.status(pb::StatusRequest::default())).await else {
            return None;
        };
        Some((status.get_ref().pid, status.get_ref().snapshot_bytes_received))
    }

    /// Records that the member did not install a snapshot during this period.
    pub(super) fn record_continuous(&mut self, from_ns: u64, to_ns: u64) {
        let (node, _) = self.member();
        let period = self.record(node, from_ns, Action::Continuous);
        self.state.recording.lock().records[period].returned_ns = to_ns;
    }

    /// Returns the ID and TTL of a new lease. The server may raise the TTL.
    pub(super) async fn grant(&mut self, ttl: i64) -> Option<(i64, Duration)> {
        let lease = i64::from(self.state.run) << 32 | i64::from(self.state.serial());
        self.grant_term = self.term;
        let (call, channel) = self.begin(Action::Grant { lease, reply: Reply::Unknown });
        let request = etcd::LeaseGrantRequest { ttl, id: lease };
        let reply = outcome(async {
            Ok(millis(LeaseClient::new(channel).lease_grant(request).await?.get_ref().ttl))
        });
        let reply = reply.await;
        self.state.complete(call, Action::Grant { lease, reply: reply.clone() });
        let Reply::Done(ttl_ms) = reply else { return None };
        let longest = &mut self.state.recording.lock().longest_ttl_ms;
        *longest = ttl_ms.max(*longest);
        Some((lease, Duration::from_millis(ttl_ms)))
    }

    /// Returns whether the renewal was confirmed.
    pub(super) async fn renew(&mut self, lease: i64) -> bool {
        let (call, channel) = self.begin(Action::Renew { lease, reply: Reply::Unknown });
        let requests = stream::iter([etcd::LeaseKeepAliveRequest { id: lease }]);
        let reply = outcome(async {
            let mut responses = LeaseClient::new(channel).lease_keep_alive(requests).await?;
            let response = responses.get_mut().message().await?;
            let response = response.ok_or_else(|| Status::unavailable("the stream was closed"))?;
            Ok((response.ttl > 0).then(|| millis(response.ttl)))
        });
        let reply = match reply.await {
            // A deposed etcd leader is unaware of its successor's leases, so its response does not
            // prove that the lease has ended.
            Reply::Done(None) if self.state.guarantees == StoreGuarantees::Documented => {
                Reply::Failed
            }
            // Such a leader can also revoke a lease on its own timer, even though its successor has
            // renewed it.
            Reply::Done(_) if self.may_have_former_leader().await => Reply::Unknown,
            reply => reply,
        };
        let is_confirmed = matches!(reply, Reply::Done(Some(_)));
        self.state.complete(call, Action::Renew { lease, reply });
        is_confirmed
    }

    /// Whether the cluster is etcd, and its leader may have changed since the last grant.
    async fn may_have_former_leader(&mut self) -> bool {
        let key = Keys::One(self.state.key(""));
        self.state.guarantees == StoreGuarantees::Documented
            && (self.read(key).await.is_none() || self.term != self.grant_term)
    }

    /// Queries a lease's remaining TTL. Returns false if the client needs to query again.
    pub(super) async fn query_ttl(&mut self, lease: i64) -> bool {
        // Only `raft-server` promises that a lease lasts for the reported time. etcd's
        // documentation does not.
        if self.state.guarantees == StoreGuarantees::Documented {
            return true;
        }
        let mut term = 0;
        let (call, channel) = self.begin(Action::TimeToLive { lease, term, reply: Reply::Unknown });
        let request = etcd::LeaseTimeToLiveRequest { id: lease, keys: false };
        let reply = outcome(async {
            let response =
                LeaseClient::new(channel).lease_time_to_live(request).await?.into_inner();
            term = response.header.unwrap_or_default().raft_term;
            Ok((response.ttl >= 0).then(|| millis(response.ttl)))
        });
        let reply = reply.await;
        let is_reported = matches!(reply, Reply::Done(Some(_)));
        self.state.complete(call, Action::TimeToLive { lease, term, reply });
        is_reported
    }

    /// Revokes a lease, with a few retries if there is no response. Otherwise the key of a
    /// contender that has given up would block the lock until the lease expires.
    pub(super) async fn revoke(&mut self, lease: i64) {
        for _ in 0..REVOCATIONS_MAX {
            if self.revoke_once(lease).await {
                return;
            }
        }
    }

    /// Returns whether there was a response.
    async fn revoke_once(&mut self, lease: i64) -> bool {
        let (call, channel) = self.begin(Action::Revoke { lease, reply: Reply::Unknown });
        let request = etcd::LeaseRevokeRequest { id: lease };
        let reply = outcome(async {
            match LeaseClient::new(channel).lease_revoke(request).await {
                Ok(_) => Ok(true),
                Err(status) if status.code() == Code::NotFound => Ok(false),
                Err(status) => Err(status),
            }
        });
        let reply = reply.await;
        let has_response = matches!(reply, Reply::Done(_));
        self.state.complete(call, Action::Revoke { lease, reply });
        has_response
    }

    /// Requests a lock, and retries on another member after a short deadline. Returns the call that
    /// succeeded.
    async fn acquire(&mut self, name: &str, lease: i64) -> Option<usize> {
        let action = |reply| Action::Lock { name: name.to_owned(), lease, reply };
        let service = if self.pick(0..2) == 0 { LockService::Lock } else { LockService::Election };
        let deadline = Duration::from_millis(self.pick(1..50));
        // Never retry against etcd: when a call fails, etcd deletes the key, even if a retry holds
        // the lock with that key.
        let retries = self.state.guarantees == StoreGuarantees::Strict && self.pick(0..4) > 0;
        // Sometimes leave the first call running during the retry, to simulate a cancellation that
        // reaches the member late. Both calls then wait until one succeeds.
        let first_timeout =
            if retries && self.pick(0..2) == 0 { deadline } else { RESPONSE_TIMEOUT };
        let first = self.random.next_u32() as usize / 2;
        let others = self.state.member_count().max(2) - 1;
        let second = first + 1 + self.random.next_u32() as usize % others;

        let this = &*self;
        let attempt = |position, delay, duration| async move {
            sleep(delay).await;
            let (node, channel) = this.state.member(position);
            let call = this.record(node, this.state.now_ns(), action(Reply::Unknown));
            let response = timeout(duration, wire::acquire(channel, service, name, lease)).await;
            let is_held = matches!(response, Ok(Ok(())));
            // The fencing token is 0 until `lock` has read it.
            this.state
                .complete(call, action(if is_held { Reply::Done(0) } else { Reply::Unknown }));
            if is_held { Ok(call) } else { Err(()) }
        };
        let mut calls = vec![Box::pin(attempt(first, Duration::ZERO, first_timeout))];
        if retries {
            calls.push(Box::pin(attempt(second, deadline, RESPONSE_TIMEOUT)));
        }
        select_ok(calls).await.ok().map(|(call, _cancelled)| call)
    }

    /// Waits for a lock, and then reads the keys of its contenders, which contain the token.
    /// Returns whether the client holds the lock.
    pub(super) async fn lock(&mut self, name: &str, lease: i64) -> bool {
        let Some(call) = self.acquire(name, lease).await else { return false };
        let Some(result) = self.read(Keys::Prefix(format!("{name}/"))).await else { return false };
        let key = lock_key(name, lease);
        let Some(own) = result.found.iter().flatten().find(|kv| kv.key == key) else {
            return false;
        };
        let name = name.to_owned();
        let reply = Reply::Done(own.create_revision);
        self.state.recording.lock().records[call].action = Action::Lock { name, lease, reply };
        true
    }

    /// Watches on one member until `on_notice` returns false or the stream closes. This method is
    /// cancel safe.
    pub(super) async fn watch(
        &mut self,
        mut watch: Watch,
        requests_progress: bool,
        mut on_notice: impl FnMut(&Notice) -> bool,
    ) -> Result<(), Status> {
        // etcd applies this option only after it has started the watch, so the first events may be
        // missing their previous version.
        if self.state.guarantees == StoreGuarantees::Documented {
            watch.prev_kv = false;
        }
        let (key, range_end) = messages::range(&watch.keys);
        let create = RequestUnion::CreateRequest(etcd::WatchCreateRequest {
            key,
            range_end,
            start_revision: watch.start_revision,
            prev_kv: watch.prev_kv,
            ..etcd::WatchCreateRequest::default()
        });
        // The first request arrives while the watch is still catching up.
        let progress = stream::unfold(Duration::ZERO, move |delay| async move {
            if !delay.is_zero() {
                sleep(delay).await;
            }
            let request = RequestUnion::ProgressRequest(etcd::WatchProgressRequest {});
            requests_progress.then_some((request, PROGRESS_INTERVAL))
        });
        let requests = stream::iter([create]).chain(progress).chain(stream::pending());
        let requests = requests.map(|request| etcd::WatchRequest { request_union: Some(request) });

        let (call, channel) = self.begin(Action::Watch(watch));
        let state = self.state;
        let on_error = |status: &Status| {
            if wire::is_no_leader(status) {
                state.add_response(call, Notice::NoLeader);
            }
        };
        let opened = WatchClient::new(channel).watch(requests).await;
        let mut responses = opened.inspect_err(on_error)?.into_inner();
        // etcd can send a progress notification before it confirms the watch. Such a notification
        // does not apply to the watch.
        let mut accepts_responses = state.guarantees == StoreGuarantees::Strict;
        while let Some(response) = responses.message().await.inspect_err(on_error)? {
            accepts_responses |= response.created;
            if !accepts_responses {
                continue;
            }
            let Some(notice) = wire::notice(&response) else { continue };
            let keep_watching = on_notice(&notice) && !response.canceled;
            self.state.add_response(call, notice);
            if !keep_watching {
                break;
            }
        }
        Ok(())
    }
}
