//! The `Watch` service on an in-memory node. `raft-kv` tests which responses watchers receive.

use std::assert_matches;

use futures_util::stream;
use raft_api::etcd::watch_client::WatchClient;
use raft_api::etcd::{CompactionRequest, DeleteRangeRequest, WatchProgressRequest, WatchResponse};
use raft_kv::auth::Rights;
use raft_kv::prefix_end;
use raft_kv::request::Request;
use tokio::time::timeout;
use tonic::Streaming;

use super::*;
use crate::testing::{CLUSTER_ID, Fixture, MEMBER_ID};

const TIMEOUT: Duration = Duration::from_mins(1);

fn prefix(prefix: &'static str, start_revision: i64) -> WatchCreateRequest {
    let range_end = prefix_end(prefix.as_bytes());
    WatchCreateRequest { key: prefix.into(), range_end, start_revision, ..Default::default() }
}

fn create(request: WatchCreateRequest) -> WatchRequest {
    WatchRequest { request_union: Some(RequestUnion::CreateRequest(request)) }
}

/// Sends the requests with `hasleader`, and half-closes the stream.
async fn open(
    fixture: &Fixture,
    permissions: Rights,
    requests: Vec<WatchRequest>,
) -> Result<Streaming<WatchResponse>, Status> {
    let mut request = fixture.request_as(permissions, stream::iter(requests));
    request.metadata_mut().insert("hasleader", "true".parse().unwrap());
    Ok(WatchClient::new(fixture.routes.clone()).watch(request).await?.into_inner())
}

async fn watching(fixture: &Fixture, request: WatchCreateRequest) -> Streaming<WatchResponse> {
    let mut stream = open(fixture, Rights::All, vec![create(request)]).await.unwrap();
    assert!(next(&mut stream).await.unwrap().created);
    stream
}

async fn next(stream: &mut Streaming<WatchResponse>) -> Result<WatchResponse, Status> {
    Ok(timeout(TIMEOUT, stream.message()).await.unwrap()?.expect("only errors end a stream"))
}

fn revisions(events: &[Event]) -> Vec<i64> {
    events.iter().map(|event| event.kv.as_ref().unwrap().mod_revision).collect()
}

#[tokio::test]
async fn stream_gets_small_and_large_events_after_its_last_request() {
    let fixture = Fixture::start();
    let mut stream = watching(&fixture, prefix("a", 0)).await;
    let values = ["1".to_owned(), "0123456789".repeat(20_000), "2".to_owned()];
    for value in &values {
        fixture.node.put("a", value);
    }
    for (revision, value) in (2..).zip(values) {
        let response = next(&mut stream).await.unwrap();
        let header = response.header.unwrap();
        assert_eq!((header.cluster_id, header.member_id), (CLUSTER_ID, MEMBER_ID));
        assert_eq!((header.revision, revisions(&response.events)), (revision, vec![revision]));
        assert_eq!(response.events[0].kv.as_ref().unwrap().value, value);
    }
}

#[tokio::test]
async fn deletion_that_exceeds_the_memory_for_watches_arrives_in_one_response() {
    let fixture = Fixture::with(|settings| settings.stream_bytes_max = 200_000.into());
    let value = "v".repeat(1000);
    (0..1000).for_each(|number| _ = fixture.node.put(&format!("a{number:03}"), &value));
    let request = WatchCreateRequest { prev_kv: true, ..prefix("a", 0) };
    let mut stream = watching(&fixture, request).await;
    let delete = DeleteRangeRequest { key: "a".into(), range_end: "b".into(), prev_kv: false };
    fixture.node.apply(&Request::DeleteRange(delete)).unwrap();
    let later = fixture.node.put("a", "");
    let events = next(&mut stream).await.unwrap().events;
    let deleted = events.into_iter().map(|event| event.prev_kv.unwrap().key);
    assert!(deleted.eq((0..1000).map(|number| format!("a{number:03}"))));
    assert_eq!(revisions(&next(&mut stream).await.unwrap().events), [later]);
}

#[tokio::test]
async fn node_low_on_memory_rejects_new_streams_and_ends_stalled_ones() {
    let fixture = Fixture::start();
    let mut stalled = watching(&fixture, prefix("a", 0)).await;
    let mut idle = watching(&fixture, prefix("b", 0)).await;
    fixture.node.free_memory.store(0, Ordering::Relaxed);
    let rejected = open(&fixture, Rights::All, Vec::new()).await.unwrap_err();
    assert_eq!(rejected.code(), Code::Unavailable);
    fixture.node.put("a", "");
    while fixture.backend.watchers().load(Ordering::Relaxed) > 1 {
        sleep(RETRY_DELAY).await;
    }
    assert_eq!(next(&mut stalled).await.unwrap_err().code(), Code::Unavailable);
    let revision = fixture.node.put("b", "");
    assert_eq!(revisions(&next(&mut idle).await.unwrap().events), [revision]);
}

#[tokio::test]
async fn new_watcher_survives_an_outage() {
    let fixture = Fixture::start();
    let errors = [NodeError::NoLeader, NodeError::TimedOut, NodeError::Overloaded];
    fixture.node.read_errors.lock().extend(errors);
    let request = fixture.request(stream::iter([create(prefix("a", 0))]));
    let stream = WatchClient::new(fixture.routes.clone()).watch(request).await.unwrap();
    assert!(next(&mut stream.into_inner()).await.unwrap().created);
}

#[tokio::test]
async fn flood_of_requests_is_served_in_order_with_little_memory() {
    let fixture = Fixture::with(|settings| settings.stream_bytes_max = 200_000.into());
    let mut requests = vec![create(prefix("a", 0)); 500];
    let progress = RequestUnion::ProgressRequest(WatchProgressRequest {});
    requests.push(WatchRequest { request_union: Some(progress) });
    let mut stream = open(&fixture, Rights::All, requests).await.unwrap();
    let mut created = 0;
    for _ in 0..500 {
        let response = next(&mut stream).await.unwrap();
        if response.canceled {
            assert_eq!(response.cancel_reason, "etcdserver: too many requests");
        } else {
            assert_eq!(response.watch_id, created);
            created += 1;
        }
    }
    assert!((100..200).contains(&created), "{created}");
    let progress = next(&mut stream).await.unwrap();
    assert_eq!((progress.watch_id, progress.created), (-1, false));
    let rejection = open(&fixture, Rights::All, Vec::new()).await.unwrap_err();
    assert_eq!(rejection.code(), Code::ResourceExhausted);
}

#[tokio::test]
async fn watcher_needs_permission_to_read_its_whole_range() {
    let fixture = Fixture::start();
    let open_ended = WatchCreateRequest { range_end: "\0".into(), ..prefix("a/", 0) };
    let empty = WatchCreateRequest::default();
    let requests = [prefix("a", 0), prefix("b/", 0), open_ended, empty, prefix("a/x", 0)];
    let permissions = Rights::limited(&["a/"], &["b/"]);
    let mut stream = open(&fixture, permissions, requests.map(create).into()).await.unwrap();
    for _ in 0..4 {
        let response = next(&mut stream).await.unwrap();
        assert!(response.canceled && response.cancel_reason.ends_with("permission denied"));
    }
    assert!(!next(&mut stream).await.unwrap().canceled);
    let allowed = ["a", "b/1", "a/x1"].map(|key| fixture.node.put(key, ""))[2];
    assert_eq!(revisions(&next(&mut stream).await.unwrap().events), [allowed]);
}

#[tokio::test]
async fn stream_ends_as_unavailable_when_the_node_stops_or_has_no_leader() {
    let fixture = Fixture::with(|settings| settings.election_timeout = Duration::from_millis(5));
    let mut stream = watching(&fixture, prefix("a", 0)).await;
    fixture.node.set_leader(None);
    let status = next(&mut stream).await.unwrap_err();
    assert_eq!((status.code(), status.message()), (Code::Unavailable, "etcdserver: no leader"));

    fixture.node.set_leader(Some(MEMBER_ID));
    let mut stream = watching(&fixture, prefix("a", 0)).await;
    fixture.stop.cancel();
    assert_eq!(next(&mut stream).await.unwrap_err().code(), Code::Unavailable);
}

#[tokio::test]
async fn idle_watcher_gets_progress_notifications() {
    let fixture = Fixture::with(|settings| settings.progress_interval = Duration::from_millis(1));
    let revision = fixture.node.put("b", "");
    let request = WatchCreateRequest { progress_notify: true, ..prefix("a", 0) };
    let response = next(&mut watching(&fixture, request).await).await.unwrap();
    assert_eq!((response.header.unwrap().revision, response.events.len()), (revision, 0));
}

#[tokio::test]
async fn stalled_streams_give_their_memory_to_a_stream_that_reads() {
    let fixture = Fixture::with(|settings| settings.stream_bytes_max = (2 << 20).into());
    let mut streams = Vec::new();
    for _ in 0..4 {
        streams.push(watching(&fixture, prefix("a", 0)).await);
    }
    // Three of these events fit in the memory.
    let revision = fixture.node.put("a", &"x".repeat(300_000));
    assert_eq!(revisions(&next(&mut streams[3]).await.unwrap().events), [revision]);
    let status = next(&mut streams[2]).await.unwrap_err();
    assert_eq!(status.code(), Code::Unavailable);
}

#[tokio::test]
async fn subscription_gets_events_until_its_revision_is_compacted() {
    let fixture = Fixture::start();
    let watches = Watches::new(&fixture.backend);
    let checks = async {
        let first = fixture.node.put("a", "");
        let mut subscription = watches.subscribe(prefix("a", first)).unwrap();
        assert_eq!(revisions(&subscription.next().await.unwrap()), [first]);
        let revision = fixture.node.put("a", "");
        assert_eq!(revisions(&subscription.next().await.unwrap()), [revision]);
        assert_eq!(fixture.backend.watchers().load(Ordering::Relaxed), 1);

        let compact = CompactionRequest { revision, physical: false };
        fixture.node.apply(&Request::Compact(compact)).unwrap();
        let end = watches.subscribe(prefix("a", first)).unwrap().next().await;
        assert_matches!(end, Err(SubscriptionEnd::Compacted));
        drop(subscription);
        while watches.state().needs_store() {
            tokio::task::yield_now().await;
        }
        assert_eq!(watches.state().watchers.bytes(), 0);
        assert_eq!(fixture.backend.watchers().load(Ordering::Relaxed), 0);
    };
    tokio::select! {
        () = watches.clone().run() => panic!("the task exited"),
        done = timeout(TIMEOUT, checks) => done.unwrap(),
    }
}
