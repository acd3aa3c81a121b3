//! An application that watches keys over one stream. It reads quickly or slowly, requests progress
//! notifications, and resumes on another node after a crash or at random.

use std::collections::BTreeMap;

use lin_check::store::{Action, Event, Keys, Notice, Watch};
use raft_core::NodeId;
use raft_kv::messages::watch_request::RequestUnion;
use raft_kv::messages::{WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse};
use raft_kv::watchers::StreamId;

use super::services::Services;
use super::{Hosts, NO_NODE, SharedState, is_reachable, messages, writer};
use crate::agenda::{Env, Life};
use crate::rng::Rng;
use crate::sometimes::StoreMark;

/// The watch ID of a response that applies to the whole stream.
const WHOLE_STREAM: i64 = -1;

pub(super) struct Watcher {
    number: u64,
    rng: Rng,
    /// The maximum time between two reads of the stream.
    think_us: u64,
    connection: Option<Connection>,
    subscriptions: Vec<Subscription>,
    /// The latest watch ID.
    watch_id: i64,
}

#[derive(Clone, Copy)]
struct Connection {
    node: NodeId,
    life: Life,
    stream: StreamId,
    /// When the watcher switches to another node.
    until_us: u64,
}

/// Keys that the watcher follows through a series of watches.
struct Subscription {
    keys: Keys,
    prev_kv: bool,
    /// The first revision that the watcher has not seen. 0 means "from now on".
    next: i64,
    watch: Option<OpenWatch>,
}

struct OpenWatch {
    id: i64,
    since_us: u64,
    /// The record, once the node has created the watch.
    record: Option<Watch>,
    /// The events of an incomplete response.
    fragments: Vec<Event>,
    /// Whether the watch resumes an earlier one. Cleared by its first events.
    is_resumed: bool,
    /// The number of snapshots that the node had loaded when the latest events arrived.
    loads: u64,
}

impl Watcher {
    pub(super) fn new(mut rng: Rng, number: u64, prefix: &str) -> Self {
        let subscriptions = (0..rng.between(1, 3)).map(|_| {
            let keys = match rng.between(0, 3) {
                0 => Keys::One(writer::key(prefix, rng.draw())),
                1 => writer::all_keys(prefix),
                _ => Keys::Prefix(prefix.to_owned()),
            };
            Subscription { keys, prev_kv: rng.chance(500), next: rng.pick(&[0, 1]), watch: None }
        });
        let subscriptions = subscriptions.collect();
        let think_us = rng.pick(&[10_000, 60_000, 600_000]);
        Self { number, rng, think_us, connection: None, subscriptions, watch_id: 0 }
    }

    /// The node serving the stream.
    pub(super) fn node(&self) -> Option<NodeId> {
        self.connection.map(|connection| connection.node)
    }

    /// Describes a watch that has not seen this revision.
    pub(super) fn lag(&self, revision: i64) -> Option<String> {
        let lagging = self
            .subscriptions
            .iter()
            .find(|subscription| revision > 0 && subscription.next <= revision)?;
        let number = self.number;
        let node = self.node();
        Some(format!(
            "watcher {number} at {node:?} is waiting for revision {} of {revision}",
            lagging.next
        ))
    }

    /// Reads the stream or opens one, and returns the time until the watcher acts again.
    pub(super) fn on_timer(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        hosts: &Hosts,
        node_services: &mut BTreeMap<NodeId, Services>,
    ) -> u64 {
        let think_us = if shared.is_open { self.think_us } else { 20_000 };
        let pause_us = self.rng.between(1, think_us);
        let Some(connection) = self.connection else {
            self.connect(env, hosts, node_services);
            return pause_us;
        };
        let host = &hosts[&connection.node];
        if !is_reachable(host) || host.life() != connection.life {
            self.stop(env, shared);
            return pause_us;
        }
        let Some(services) = Services::for_host(node_services, env, host) else { return pause_us };
        // At the end of a run, a watcher stays on one member, so that a stalled stream is detected.
        let stays_connected = if shared.is_open {
            env.now_us < connection.until_us
        } else {
            env.witness.ledger.membership().contains(connection.node)
        };
        if stays_connected && services.watchers.is_open(connection.stream) {
            self.read(env, shared, services, connection.stream);
        } else {
            services.watchers.close(connection.stream);
            self.stop(env, shared);
        }
        pause_us
    }

    fn connect(
        &mut self,
        env: &Env,
        hosts: &Hosts,
        node_services: &mut BTreeMap<NodeId, Services>,
    ) {
        let host = &hosts[&self.rng.pick(&env.scenario.ids())];
        let Some(services) = Services::for_host(node_services, env, host) else { return };
        // A server does not open watch streams before the upgrade to state machine version 2.
        let is_upgraded = host.store().is_some_and(|store| store.version() > 1);
        if !is_upgraded {
            return;
        }
        let stream = services.watchers.open().expect("well below the stream limit");
        let until_us = env.now_us + self.rng.pick(&[300_000, 1_500_000, 5_000_000]);
        self.connection = Some(Connection { node: host.id, life: host.life(), stream, until_us });
        self.create(env, services, stream);
    }

    /// Creates a watch for each subscription that has none.
    fn create(&mut self, env: &Env, services: &mut Services, stream: StreamId) {
        // A progress request gets no response while any watch on the stream starts at a future
        // revision.
        let notify_permille = if self.subscriptions.len() > 1 { 1_000 } else { 300 };
        for subscription in
            self.subscriptions.iter_mut().filter(|subscription| subscription.watch.is_none())
        {
            self.watch_id += 1;
            let (key, range_end) = messages::range(&subscription.keys);
            let create = RequestUnion::CreateRequest(WatchCreateRequest {
                key,
                range_end,
                start_revision: subscription.next,
                progress_notify: self.rng.chance(notify_permille),
                filters: Vec::new(),
                prev_kv: subscription.prev_kv,
                watch_id: self.watch_id,
                fragment: self.rng.chance(500),
            });
            services.watchers.request(stream, WatchRequest { request_union: Some(create) });
            subscription.watch = Some(OpenWatch {
                id: self.watch_id,
                since_us: env.now_us,
                record: None,
                fragments: Vec::new(),
                is_resumed: subscription.next > 1,
                loads: services.loads(),
            });
        }
    }

    fn read(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        services: &mut Services,
        id: StreamId,
    ) {
        let node = self.node().unwrap_or(NO_NODE);
        for _ in 0..self.rng.pick(&[2, 100]) {
            let Some(response) = services.watchers.receive(id) else { break };
            for subscription in &mut self.subscriptions {
                if subscription.on_response(env, &response, services.loads()) {
                    subscription.finish_watch(env, shared, self.number, node);
                    // Resume from either the oldest or the current revision.
                    subscription.next = self.rng.pick(&[0, response.compact_revision]);
                }
            }
        }
        self.create(env, services, id);
        if self.rng.chance(if shared.is_open { 100 } else { 300 }) {
            let progress = RequestUnion::ProgressRequest(WatchProgressRequest {});
            services.watchers.request(id, WatchRequest { request_union: Some(progress) });
        }
    }

    /// Drops the stream and records its watches.
    pub(super) fn stop(&mut self, env: &mut Env, shared: &mut SharedState) {
        let Some(connection) = self.connection.take() else { return };
        for subscription in &mut self.subscriptions {
            subscription.finish_watch(env, shared, self.number, connection.node);
        }
    }
}

impl Subscription {
    /// Handles a watch response. Returns whether the node has cancelled this watch.
    fn on_response(&mut self, env: &mut Env, response: &WatchResponse, loads: u64) -> bool {
        let is_recipient =
            |watch: &&mut OpenWatch| [watch.id, WHOLE_STREAM].contains(&response.watch_id);
        let Some(watch) = self.watch.as_mut().filter(is_recipient) else { return false };
        let revision = response.header.unwrap_or_default().revision;
        if response.created {
            assert!(!response.canceled, "a valid watch was rejected: {}", response.cancel_reason);
            if self.next == 0 {
                self.next = revision + 1;
            }
            watch.record = Some(Watch {
                keys: self.keys.clone(),
                start_revision: self.next,
                prev_kv: self.prev_kv,
                responses: Vec::new(),
            });
            return false;
        }

        let Some(record) = &mut watch.record else {
            assert_eq!(response.watch_id, WHOLE_STREAM, "a response arrived before `created`");
            return false;
        };
        watch.fragments.extend(response.events.iter().map(messages::event));
        if response.fragment {
            env.hit_store_mark(StoreMark::WatchFragmented);
            return false;
        }

        let notice = if response.canceled {
            env.hit_store_mark(StoreMark::WatchCompacted);
            Notice::Compacted(response.compact_revision)
        } else if response.events.is_empty() {
            env.hit_store_mark(StoreMark::WatchProgress);
            self.next = self.next.max(revision + 1);
            Notice::Progress(revision)
        } else {
            let events = std::mem::take(&mut watch.fragments);
            let first = events[0].kv.mod_revision;
            let last = events[events.len() - 1].kv.mod_revision;
            self.next = last + 1;
            if first < last {
                env.hit_store_mark(StoreMark::WatchCaughtUp);
            }
            if watch.is_resumed {
                env.hit_store_mark(StoreMark::WatchResumed);
            }
            if watch.loads < loads {
                env.hit_store_mark(StoreMark::WatchAcrossSnapshot);
            }
            watch.is_resumed = false;
            watch.loads = loads;
            Notice::Events(events)
        };
        record.responses.push((env.now_us * 1_000, notice));
        response.canceled
    }

    fn finish_watch(&mut self, env: &mut Env, shared: &mut SharedState, client: u64, node: NodeId) {
        if let Some(OpenWatch { since_us, record: Some(record), .. }) = self.watch.take() {
            shared.record(env, client, node, since_us, Action::Watch(record));
        }
    }
}
