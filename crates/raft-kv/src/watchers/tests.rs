//! Example-based watch tests. The randomized tests are in `model` and `long_history`.

mod compaction;
mod long_history;
mod model;

use proptest::prelude::RngExt as _;
use proptest::test_runner::{RngAlgorithm, TestRng};

use super::*;
use crate::messages::event::EventType;
use crate::messages::watch_create_request::FilterType;
use crate::messages::watch_request::RequestUnion;
use crate::messages::{
    CompactionRequest, DeleteRangeRequest, WatchCancelRequest, WatchCreateRequest,
    WatchProgressRequest, WatchRequest,
};
use crate::request::Request;
use crate::{Command, HistoryLimits, WINDOW_BYTES, prefix_end};

/// A store with its watchers, and an open stream.
struct Member {
    store: Store,
    watchers: Watchers,
    stream: StreamId,
}

fn upgraded() -> Store {
    let mut store = Store::new();
    store.use_version(2);
    store
}

fn put(store: &mut Store, key: &str, len: usize) {
    store.apply(&Command::Put { key: key.to_owned().into(), value: vec![7; len].into() });
}

fn delete_prefix(store: &mut Store, prefix: &str) {
    let key = prefix.to_owned().into();
    let range_end = prefix_end(prefix.as_bytes());
    let request = DeleteRangeRequest { key, range_end, ..Default::default() };
    store.apply_bytes(&Request::DeleteRange(request).encode());
}

fn compact(store: &mut Store, revision: i64) {
    let request = CompactionRequest { revision, ..Default::default() };
    store.apply_bytes(&Request::Compact(request).encode());
}

/// The store of a node that has received a snapshot of this store.
fn restored(store: &Store) -> Store {
    let mut image = Vec::new();
    store.image(WINDOW_BYTES).write_to(&mut image).unwrap();
    Store::restore(&mut &image[..]).unwrap()
}

fn prefix(prefix: &str, start_revision: i64) -> WatchCreateRequest {
    let key = prefix.to_owned().into();
    let range_end = prefix_end(prefix.as_bytes());
    WatchCreateRequest { key, range_end, start_revision, ..Default::default() }
}

fn request(request: RequestUnion) -> WatchRequest {
    WatchRequest { request_union: Some(request) }
}

fn create(create: WatchCreateRequest) -> WatchRequest {
    request(RequestUnion::CreateRequest(create))
}

fn cancel(watch_id: i64) -> WatchRequest {
    request(RequestUnion::CancelRequest(WatchCancelRequest { watch_id }))
}

fn progress() -> WatchRequest {
    request(RequestUnion::ProgressRequest(WatchProgressRequest {}))
}

/// Summarizes a response: the watch ID, the header revision and the content.
fn describe(response: &WatchResponse) -> String {
    let mut fields = vec![format!("{}@{}", response.watch_id, response.header.unwrap().revision)];
    fields.extend(response.created.then(|| "created".to_owned()));
    fields.extend(response.canceled.then(|| "canceled".to_owned()));
    let compacted = response.compact_revision;
    fields.extend((compacted != 0).then(|| format!("compacted={compacted}")));
    fields.extend(response.fragment.then(|| "fragment".to_owned()));
    for event in &response.events {
        let kv = event.kv.as_ref().unwrap();
        let sign = if event.r#type() == EventType::Put { '+' } else { '-' };
        let key = kv.key.escape_ascii();
        let old = event.prev_kv.as_ref().map(|old| format!("<{}", old.mod_revision));
        fields.push(format!("{sign}{key}{}{}", kv.mod_revision, old.unwrap_or_default()));
    }
    fields.join(" ")
}

impl Member {
    fn new(limits: WatchLimits) -> Self {
        let mut watchers = Watchers::new(limits);
        Self { store: upgraded(), stream: watchers.open().unwrap(), watchers }
    }

    fn put(&mut self, keys: &[&str], len: usize) {
        for key in keys {
            put(&mut self.store, key, len);
        }
    }

    /// Does all work, and returns the number of calls. The store keeps only what the watchers need.
    fn advance(&mut self) -> usize {
        let calls = (1..100_000).find(|_| !self.watchers.advance(&self.store, WORK));
        let unread_from = self.watchers.unread_from();
        self.store.limit_history(HistoryLimits { bytes: 0, unread_from, retained_bytes: 20 << 20 });
        calls.expect("the work terminates")
    }

    /// Writes more than a stream can buffer, and compacts it.
    fn write_and_compact(&mut self) {
        self.put(&["a"; 30], 100_000);
        let revision = self.store.revision();
        compact(&mut self.store, revision);
    }

    /// The number of events that the client receives, unless its watcher is cancelled.
    fn event_count(&mut self) -> Option<usize> {
        let responses = self.receive_from(self.stream);
        responses.iter().map(|response| (!response.canceled).then_some(response.events.len())).sum()
    }

    fn send(&mut self, request: WatchRequest) {
        self.watchers.request(self.stream, request);
        self.advance();
    }

    fn receive_from(&mut self, stream: StreamId) -> Vec<WatchResponse> {
        let next = || {
            self.advance();
            self.watchers.receive(stream)
        };
        std::iter::from_fn(next).collect()
    }

    fn receive(&mut self) -> Vec<String> {
        self.receive_from(self.stream).iter().map(describe).collect()
    }

    fn round_trip(&mut self, request: WatchRequest) -> Vec<String> {
        self.send(request);
        self.receive()
    }

    /// Opens another stream with one watcher.
    fn open(&mut self, request: WatchCreateRequest) -> StreamId {
        let stream = self.watchers.open().unwrap();
        self.watchers.request(stream, create(request));
        assert!(self.receive_from(stream)[0].created);
        stream
    }

    fn tick(&mut self, seconds: u64) {
        self.watchers.tick(Duration::from_secs(seconds));
        self.advance();
    }
}

fn member() -> Member {
    Member::new(WatchLimits::default())
}

#[test]
fn watch_ids_start_at_zero_and_skip_ids_in_use() {
    let mut member = member();
    let with_id = |watch_id| create(WatchCreateRequest { watch_id, ..prefix("a", 0) });
    for watch_id in [1, 0, 0, 1] {
        member.watchers.request(member.stream, with_id(watch_id));
    }
    let expected = ["1@1 created", "0@1 created", "2@1 created", "-1@1 created canceled"];
    assert_eq!(member.receive(), expected);
    assert_eq!(member.round_trip(cancel(0)), ["0@1 canceled"]);
    assert!(member.round_trip(cancel(0)).is_empty());
    member.put(&["a", "b", "ab"], 1);
    assert_eq!(member.receive(), ["1@2 +a2", "2@2 +a2", "1@4 +ab4", "2@4 +ab4"]);
}

#[test]
fn bad_create_requests_are_rejected_with_a_reason() {
    let mut member = Member::new(WatchLimits { watchers_bytes_max: 6_000, ..Default::default() });
    let empty = WatchCreateRequest { range_end: "a".into(), ..prefix("a", 0) };
    for (request, reason) in [
        (empty, "mvcc: watcher range is empty"),
        (prefix("a", -1), "etcdserver: mvcc: required revision has been compacted"),
        (prefix(&"a".repeat(5_000), 0), "etcdserver: request is too large"),
        (prefix(&"a".repeat(1_000), 0), "etcdserver: too many requests"),
    ] {
        member.send(create(request));
        let response = member.watchers.receive(member.stream).unwrap();
        assert_eq!(describe(&response), "-1@1 created canceled");
        assert_eq!(response.cancel_reason, reason);
    }
    assert_eq!(member.watchers.open(), None);
    assert_eq!(member.round_trip(create(prefix("a", 0))), ["0@1 created"]);
    member.store = Store::new();
    assert_eq!(member.round_trip(create(prefix("a", 0))), ["-1@1 created canceled"]);
}

#[test]
fn watch_from_the_past_gets_the_history_and_then_new_events() {
    let mut member = member();
    member.put(&["a", "b", "a", "a"], 1);
    let filters = vec![FilterType::Nodelete.into()];
    let request = WatchCreateRequest { prev_kv: true, filters, ..prefix("a", 3) };
    assert_eq!(member.round_trip(create(request)), ["0@5 created", "0@5 +a4<2 +a5<4"]);
    delete_prefix(&mut member.store, "a");
    member.put(&["a"], 1);
    assert_eq!(member.receive(), ["0@7 +a7"]);
}

#[test]
fn watch_from_the_future_gets_no_earlier_event_and_no_progress() {
    let mut member = member();
    member.round_trip(create(WatchCreateRequest { progress_notify: true, ..prefix("a", 4) }));
    member.put(&["a"], 1);
    member.tick(0);
    member.tick(5);
    assert!(member.round_trip(progress()).is_empty());
    member.put(&["a", "a"], 1);
    assert_eq!(member.round_trip(progress()), ["0@4 +a4", "-1@4"]);
}

#[test]
fn watch_from_compacted_revision_is_cancelled() {
    let mut member = member();
    member.put(&["a", "a", "a"], 1);
    compact(&mut member.store, 3);
    assert_eq!(
        member.round_trip(create(prefix("a", 2))),
        ["0@4 created", "0@0 canceled compacted=3"]
    );
    assert_eq!(member.round_trip(create(prefix("a", 3))), ["1@4 created", "1@4 +a3 +a4"]);
}

#[test]
fn compaction_right_after_a_write_does_not_cancel_a_watcher() {
    let mut member = member();
    member.round_trip(create(prefix("a", 0)));
    member.put(&["a", "a"], 1);
    compact(&mut member.store, 3);
    assert_eq!(member.receive(), ["0@2 +a2", "0@3 +a3"]);
}

#[test]
fn prompt_watcher_survives_compactions_and_large_deletions() {
    let mut member = member();
    member.round_trip(create(prefix("a", 0)));
    member.write_and_compact();
    member.advance();
    member.tick(0);
    assert_eq!(member.event_count(), Some(30));
    for number in 0..150 {
        member.put(&[&format!("b{number}")], 100_000);
        member.advance();
    }
    delete_prefix(&mut member.store, "b");
    member.put(&["a"; 30], 20_000);
    assert_eq!(member.event_count(), Some(30));
    member.tick(1);
    (0..5).for_each(|_| _ = member.advance());
    assert!(member.store.history_bytes() < 2 << 20);
}

#[test]
fn history_is_not_kept_for_a_late_stream_or_beyond_its_limit() {
    let started = || {
        let mut member = member();
        member.round_trip(create(prefix("a", 0)));
        member.write_and_compact();
        member.advance();
        member.tick(0);
        member
    };
    let mut stalled = started();
    let mut slow = started();
    let mut flooded = started();
    stalled.tick(1);
    slow.watchers.receive(slow.stream).unwrap();
    slow.tick(10);
    (0..4).for_each(|_| flooded.write_and_compact());
    assert!(flooded.store.history_bytes() <= 20 << 20);
    assert_eq!([stalled, slow, flooded].map(|mut member| member.event_count()), [None; 3]);
}

#[test]
fn snapshot_cancels_only_the_watchers_whose_events_it_lacks() {
    let mut member = member();
    member.round_trip(create(prefix("a", 0)));
    member.round_trip(create(prefix("a", 4)));
    member.put(&["a", "a", "a"], 1);
    compact(&mut member.store, 4);
    member.store = restored(&member.store);
    assert_eq!(member.receive(), ["0@0 canceled compacted=4", "1@4 +a4"]);
}

#[test]
fn store_with_a_lower_revision_repeats_no_event_and_reports_no_progress() {
    let mut member = member();
    member.round_trip(create(prefix("a", 0)));
    member.put(&["a", "a"], 1);
    assert_eq!(member.receive().len(), 2);
    member.store = upgraded();
    member.put(&["a"], 1);
    assert!(member.round_trip(progress()).is_empty());
    member.put(&["a", "a"], 1);
    assert_eq!(member.receive(), ["0@4 +a4"]);
}

#[test]
fn progress_response_waits_for_a_full_stream() {
    let mut member = Member::new(WatchLimits { stream_bytes_max: 1, ..Default::default() });
    assert!(member.round_trip(progress()).is_empty(), "the stream has no watcher");
    member.round_trip(create(prefix("a", 0)));
    member.put(&["a", "a", "b"], 1);
    member.advance();
    assert_eq!(member.round_trip(progress()), ["0@2 +a2", "0@4 +a3", "-1@4"]);
}

#[test]
fn change_reaches_exactly_the_watchers_whose_ranges_contain_its_key() {
    let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &[1; 32]);
    let mut member = member();
    let mut ranges = BTreeMap::new();
    for _ in 0..2000 {
        let watch_id = random.random_range(1..300);
        let first = random.random_range(1000..1900);
        if ranges.remove(&watch_id).is_some() {
            member.round_trip(cancel(watch_id));
        } else {
            let end = first + random.random_range(1..100);
            let key = first.to_string().into();
            let range_end = end.to_string().into();
            member.round_trip(create(WatchCreateRequest {
                key,
                range_end,
                watch_id,
                ..Default::default()
            }));
            ranges.insert(watch_id, first..end);
        }
        let key: u32 = random.random_range(1000..2000);
        member.put(&[&key.to_string()], 1);
        let reached: BTreeSet<_> =
            member.receive_from(member.stream).iter().map(|response| response.watch_id).collect();
        assert!(
            ranges.iter().filter(|(_, range)| range.contains(&key)).map(|(id, _)| id).eq(&reached)
        );
    }
}

#[test]
fn idle_streams_cause_no_work() {
    let mut member = member();
    member.round_trip(create(prefix("a", 0)));
    for seconds in [0, 60] {
        member.watchers.tick(Duration::from_secs(seconds));
        assert!(!member.watchers.has_work());
        member.advance();
        assert_eq!(member.watchers.idle_until, Duration::MAX);
    }
}

#[test]
fn progress_notification_follows_an_interval_without_events() {
    let mut member = member();
    member.round_trip(create(WatchCreateRequest { progress_notify: true, ..prefix("a", 0) }));
    member.round_trip(create(prefix("b", 0)));
    member.tick(0);
    member.tick(4);
    assert!(member.receive().is_empty());
    member.tick(5);
    member.put(&["a", "c"], 1);
    member.tick(10);
    assert_eq!(member.receive(), ["0@1", "0@2 +a2"]);
    member.tick(15);
    assert_eq!(member.receive(), ["0@3"]);
}

#[test]
fn large_response_is_split_only_if_the_watcher_allows_it() {
    let limits =
        WatchLimits { fragment_bytes: 2_500, stream_bytes_max: 1_000, ..Default::default() };
    let mut member = Member::new(limits);
    member.put(&["a", "a", "a"], 1_000);
    member.put(&["a"], 3_000);
    assert_eq!(member.round_trip(create(prefix("a", 1)))[1..], ["0@5 +a2 +a3 +a4 +a5"]);
    let parts = member.round_trip(create(WatchCreateRequest { fragment: true, ..prefix("a", 1) }));
    assert_eq!(parts[1..], ["1@5 fragment +a2 +a3", "1@5 fragment +a4", "1@5 +a5"]);
}

#[test]
fn stream_that_waits_for_memory_continues_under_a_lower_limit() {
    let limits = |unsent_bytes_max| WatchLimits { unsent_bytes_max, ..Default::default() };
    let mut member = Member::new(limits(1_000_000));
    member.round_trip(create(prefix("c", 0)));
    let others = ["a", "b"].map(|key| member.open(prefix(key, 0)));
    member.put(&["a", "b", "c"], 400_000);
    member.advance();
    assert_ne!(member.watchers.streams[&member.stream].bytes_needed, 0);
    member.watchers.set_limits(limits(100_000));
    for other in others {
        member.watchers.close(other);
    }
    member.tick(1);
    assert_eq!(member.event_count(), Some(1));
}

#[test]
fn huge_revision_takes_many_calls_and_one_response() {
    let mut member = member();
    for number in 0..10_000 {
        member.put(&[&format!("a{number}")], 1);
    }
    member.round_trip(create(prefix("a", 0)));
    delete_prefix(&mut member.store, "a");
    assert!(member.advance() > 10_000 / WORK);
    let responses = member.receive_from(member.stream);
    assert_eq!(
        responses.iter().map(|response| response.events.len()).collect::<Vec<_>>(),
        [10_000]
    );
}

#[test]
fn work_for_a_change_does_not_depend_on_the_watchers_of_other_keys() {
    let mut member = member();
    for number in 0..2_000 {
        let key = WatchCreateRequest { key: format!("k{number}").into(), ..Default::default() };
        member.watchers.request(member.stream, create(key));
        member.watchers.request(member.stream, create(prefix(&format!("p{number}/"), 0)));
    }
    assert_eq!(member.receive().len(), 4_000);
    member.put(&["k7", "p7/a"], 1);
    assert!(!member.watchers.advance(&member.store, 30));
    assert_eq!(member.receive(), ["14@2 +k72", "15@3 +p7/a3"]);
}

#[test]
fn revision_that_cannot_fit_in_memory_is_encoded_as_the_client_reads() {
    let limits =
        WatchLimits { unsent_bytes_max: 100_000, fragment_bytes: 50_000, ..Default::default() };
    let mut member = Member::new(limits);
    member.put(&["a1", "a2", "a3", "b"], 20_000);
    for (prev_kv, fragment) in [(true, false), (false, false), (true, true)] {
        member.round_trip(create(WatchCreateRequest { prev_kv, fragment, ..prefix("a", 0) }));
    }
    let idle = member.watchers.bytes();
    let delete = DeleteRangeRequest { key: "a".into(), range_end: "c".into(), prev_kv: false };
    member.store.apply_bytes(&Request::DeleteRange(delete).encode());
    member.put(&["a"], 200_000);
    member.advance();
    assert!(member.watchers.bytes() <= idle + 100_000);
    let mut responses = member.receive();
    responses.sort_by_key(|summary| summary.as_bytes()[0]);
    let expected = [
        "0@6 -a16<2 -a26<3 -a36<4",
        "0@7 +a7",
        "1@6 -a16 -a26 -a36",
        "1@7 +a7",
        "2@6 fragment -a16<2 -a26<3",
        "2@6 -a36<4",
        "2@7 +a7",
    ];
    assert_eq!(responses, expected);
    assert_eq!(member.watchers.bytes(), idle);
}

#[test]
fn stalled_streams_are_bounded_and_closed_under_memory_pressure() {
    let mut member = Member::new(WatchLimits { unsent_bytes_max: 1 << 20, ..Default::default() });
    member.round_trip(create(prefix("a", 0)));
    let stalled: Vec<_> = (0..40).map(|_| member.open(prefix("a", 0))).collect();
    let idle = member.watchers.bytes();
    for _ in 0..100 {
        member.put(&["a"], 2_000);
        assert_eq!(member.receive().len(), 1, "the other stream is not delayed");
        assert!(member.watchers.bytes() - idle <= 1 << 20);
    }
    member.tick(0);
    assert_eq!(member.watchers.streams(), 41);
    member.tick(1);
    let (open, closed): (Vec<_>, Vec<_>) =
        stalled.into_iter().partition(|&stream| member.watchers.is_open(stream));
    assert!(!closed.is_empty() && member.watchers.bytes() <= idle + (1 << 19));
    let events = member.receive_from(open[0]).into_iter().flat_map(|response| response.events);
    assert!(events.map(|event| event.kv.unwrap().mod_revision).eq(2..=101));
}

#[test]
fn unread_responses_apply_backpressure_to_requests() {
    let mut member = Member::new(WatchLimits { stream_bytes_max: 5_000, ..Default::default() });
    let accepted = (0..1_000).take_while(|_| {
        member.send(create(prefix("a", -1)));
        member.watchers.accepts_requests(member.stream)
    });
    assert!(accepted.count() < 50);
    member.receive();
    assert!(member.watchers.accepts_requests(member.stream));
}

/// The driver checks permissions for these ranges before it takes a response.
#[test]
fn range_counts_from_the_request_until_the_last_response_is_taken() {
    let mut store = Store::new();
    store.use_version(2);
    let mut watchers = Watchers::new(WatchLimits::default());
    let id = watchers.open().unwrap();
    let other = watchers.open().unwrap();
    let request = |union| WatchRequest { request_union: Some(union) };
    let create = WatchCreateRequest { key: "a".into(), watch_id: 7, ..Default::default() };
    watchers.request(id, request(RequestUnion::CreateRequest(create)));
    assert_eq!([id, other].map(|id| watchers.ranges(id).count()), [1, 0]);
    watchers.refuse(id, "denied");
    watchers.request(id, request(RequestUnion::CancelRequest(WatchCancelRequest { watch_id: 7 })));
    while watchers.has_work() {
        watchers.advance(&store, WORK);
    }
    for _created_rejected_cancelled in 0..3 {
        assert_eq!(watchers.ranges(id).map(|range| range.key).collect::<Vec<_>>(), [b"a"]);
        watchers.receive(id).unwrap();
    }
    assert_eq!(watchers.ranges(id).count(), 0);
}
