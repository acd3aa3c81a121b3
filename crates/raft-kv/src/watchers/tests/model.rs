//! Model-based test with random writes, requests, snapshots and restarts, under tight memory and
//! work budgets. The model is the list of all changes: each watcher must receive exactly those that
//! match it.

use super::*;
use crate::KeyRange;
use crate::messages::Event;

const KEYS: [&str; 6] = ["a", "aa", "ab", "b", "ba", "c"];

struct Run {
    seed: u64,
    random: u64,
    limits: WatchLimits,
    /// The state after each command. The member has one of them.
    states: Vec<Store>,
    applied: usize,
    store: Store,
    /// All events, with their old versions.
    log: Vec<Event>,
    watchers: Watchers,
    clients: Vec<Client>,
    now: Duration,
    /// The highest revision that the member has declared its oldest.
    oldest: i64,
    seen: BTreeSet<&'static str>,
}

struct Client {
    stream: StreamId,
    creating: VecDeque<WatchCreateRequest>,
    cancelling: BTreeSet<i64>,
    watches: BTreeMap<i64, Watch>,
    fragments: Vec<Event>,
    progress: Option<i64>,
}

struct Watch {
    request: WatchCreateRequest,
    /// The revision at which the client would resume.
    next: i64,
}

impl Watch {
    /// Checks that these are all events up to the revision. Those up to `compacted` may omit their
    /// old versions.
    fn advance(&mut self, revision: i64, events: &[Event], log: &[Event], compacted: i64) {
        let Self { request, next } = &*self;
        assert!(*next <= revision + 1, "the position regressed from {next} to {revision}");
        let wanted = log.iter().filter(|event| {
            let kv = event.kv.as_ref().unwrap();
            (*next..=revision).contains(&kv.mod_revision)
                && KeyRange::new(&request.key, &request.range_end).contains(&kv.key)
                && !request.filters.contains(&event.r#type)
        });
        let wanted: Vec<_> = wanted.collect();
        assert_eq!(wanted.len(), events.len(), "{request:?} from {next} to {revision}");
        for (wanted, event) in wanted.into_iter().zip(events) {
            let is_compacted = event.kv.as_ref().unwrap().mod_revision <= compacted;
            let is_erased = is_compacted && event.prev_kv.is_none();
            let mut wanted = wanted.clone();
            wanted.prev_kv.take_if(|_| !request.prev_kv || is_erased);
            assert!(wanted == *event, "{request:?} from {next} to {revision}");
        }
        self.next = revision + 1;
    }
}

impl Run {
    fn new(seed: u64) -> Self {
        let limits = WatchLimits {
            unsent_bytes_max: [12_000, 40_000, 1 << 20][usize::try_from(seed % 3).unwrap()],
            stream_bytes_max: 1_000,
            fragment_bytes: 500,
            ..Default::default()
        };
        Self {
            seed,
            random: seed,
            limits,
            states: vec![upgraded()],
            applied: 0,
            store: upgraded(),
            log: Vec::new(),
            watchers: Watchers::new(limits),
            clients: Vec::new(),
            now: Duration::ZERO,
            oldest: 0,
            seen: BTreeSet::new(),
        }
    }

    fn below(&mut self, end: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        usize::try_from(self.random >> 33).unwrap() % end
    }

    fn key(&mut self) -> &'static str {
        KEYS[self.below(KEYS.len())]
    }

    fn write(&mut self) {
        let mut store = self.states.last().unwrap().clone();
        let next = store.revision() + 1;
        match self.below(20) {
            0 => compact(&mut store, next - 1),
            1..=3 => delete_prefix(&mut store, self.key()),
            _ => put(&mut store, self.key(), [1, 1, 300, 3_000][self.below(4)]),
        }
        self.log.extend(store.changes(next).unwrap().map(|change| change.event(true)));
        self.states.push(store);
    }

    fn apply(&mut self, applied: usize) {
        self.applied = applied.min(self.states.len() - 1);
        self.store = self.states[self.applied].clone();
        if self.below(10) == 0 {
            self.store = restored(&self.store);
        }
        self.oldest = self.oldest.max(self.store.oldest_revision());
    }

    fn create_request(&mut self) -> WatchCreateRequest {
        let offset = i64::try_from(self.below(12)).unwrap() - 8;
        let start = [0, (self.store.revision() + offset).max(1)][self.below(2)];
        let request = prefix(self.key(), start);
        let ends = [request.range_end.clone(), Bytes::new(), "\0".into(), "cc".into()];
        WatchCreateRequest {
            range_end: ends[self.below(4)].clone(),
            filters: [vec![], vec![], vec![0], vec![1]][self.below(4)].clone(),
            prev_kv: self.below(2) == 0,
            fragment: self.below(2) == 0,
            progress_notify: self.below(2) == 0,
            ..request
        }
    }

    fn send(&mut self, at: usize) {
        let choice = self.below(6);
        let request = self.create_request();
        let client = &mut self.clients[at];
        if !self.watchers.accepts_requests(client.stream) {
            return;
        }
        let request = match (choice, client.watches.keys().next()) {
            (0, Some(&watch_id)) => {
                client.cancelling.insert(watch_id);
                cancel(watch_id)
            }
            (1 | 2, _) => progress(),
            _ => {
                client.creating.push_back(request.clone());
                create(request)
            }
        };
        self.watchers.request(client.stream, request);
    }

    /// Checks the next response of a client. Returns whether there was one.
    fn receive(&mut self, at: usize) -> bool {
        let client = &mut self.clients[at];
        let Some(response) = self.watchers.receive(client.stream) else { return false };
        let id = response.watch_id;
        let revision = response.header.unwrap().revision;
        client.fragments.extend(response.events);
        let kind = if response.fragment {
            assert!(client.watches[&id].request.fragment);
            "fragment"
        } else if response.created {
            let request = client.creating.pop_front().unwrap();
            let next =
                if request.start_revision > 0 { request.start_revision } else { revision + 1 };
            assert!(!response.canceled);
            assert!(client.watches.insert(id, Watch { request, next }).is_none());
            "created"
        } else if response.canceled {
            let watch = client.watches.remove(&id).unwrap();
            let compacted = response.compact_revision;
            if compacted == 0 {
                assert!(client.cancelling.contains(&id));
                "canceled"
            } else {
                assert!(watch.next < compacted && compacted <= self.oldest);
                "compacted"
            }
        } else if id == -1 {
            client
                .watches
                .values_mut()
                .for_each(|watch| watch.advance(revision, &[], &self.log, 0));
            client.progress = Some(revision);
            "progress"
        } else {
            let events = std::mem::take(&mut client.fragments);
            let watch = client.watches.get_mut(&id).unwrap();
            watch.advance(revision, &events, &self.log, self.oldest);
            match events.iter().map(prost::Message::encoded_len).sum::<usize>() {
                0 => "notification",
                len if self.limits.unsent_bytes_max / 2 < len => "oversized",
                _ => "events",
            }
        };
        assert!(response.fragment || client.fragments.is_empty());
        self.seen.insert(kind);
        true
    }

    fn step(&mut self) {
        self.clients.retain(|client| self.watchers.is_open(client.stream));
        while self.clients.len() < 3 {
            self.clients.push(Client {
                stream: self.watchers.open().unwrap(),
                creating: VecDeque::new(),
                cancelling: BTreeSet::new(),
                watches: BTreeMap::new(),
                fragments: Vec::new(),
                progress: None,
            });
        }
        let at = self.below(3);
        let few = self.below(5);
        match self.below(200) {
            0 => self.watchers.close(self.clients[at].stream),
            1..=3 => self.apply(self.applied.saturating_sub(few)),
            4..=9 => self.tick(Duration::from_millis(900)),
            10..=24 => self.send(at),
            25..=49 => self.write(),
            50..=69 => self.apply(self.applied + few),
            // The first client is fast, and the last is slow.
            70..=119 => (at * 2..5).for_each(|_| _ = self.receive(at)),
            _ => _ = self.watchers.advance(&self.store, 1 + few * few * few),
        }
        let streams = self.watchers.streams.values();
        assert_eq!(self.watchers.memory.unsent, streams.map(|stream| stream.unsent).sum::<usize>());
    }

    fn tick(&mut self, time: Duration) {
        self.now += time;
        self.watchers.tick(self.now);
    }

    /// Drains all streams until nothing more happens.
    fn settle(&mut self) {
        self.clients.retain(|client| self.watchers.is_open(client.stream));
        loop {
            let mut calls = 0..10_000;
            assert!(calls.any(|_| !self.watchers.advance(&self.store, 50)), "the work terminates");
            if (0..self.clients.len()).filter(|&at| self.receive(at)).count() == 0 {
                self.tick(Duration::ZERO);
                if !self.watchers.has_work() {
                    return;
                }
            }
        }
    }

    /// In the end, each watcher has all its events, and closed streams leave nothing behind.
    fn finish(&mut self) {
        while self.store.revision() < self.highest_start() {
            self.write();
            self.apply(usize::MAX);
        }
        self.apply(usize::MAX);
        self.settle();
        for client in &mut self.clients {
            client.progress = None;
            self.watchers.request(client.stream, progress());
        }
        self.settle();
        for client in &self.clients {
            let wanted = (!client.watches.is_empty()).then(|| self.store.revision());
            assert_eq!(client.progress, wanted);
            assert!(client.creating.is_empty());
            self.watchers.close(client.stream);
        }
        self.settle();
        assert_eq!((self.watchers.watchers(), self.watchers.bytes()), (0, 0));
    }

    fn highest_start(&self) -> i64 {
        let requests = self.clients.iter().flat_map(|client| {
            client.creating.iter().chain(client.watches.values().map(|watch| &watch.request))
        });
        requests.map(|request| request.start_revision).max().unwrap_or(0)
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the seed is {}", self.seed);
        }
    }
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn watchers_get_exactly_their_changes_in_random_runs() {
    let mut seen = BTreeSet::new();
    for seed in 0..150 {
        let mut run = Run::new(seed);
        (0..1_500).for_each(|_| run.step());
        run.finish();
        seen.append(&mut run.seen);
    }
    assert_eq!(seen.len(), 8, "some response types did not occur: {seen:?}");
}
