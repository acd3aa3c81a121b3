//! Write and read streams: ordering, deduplication and closing.

use nix::sys::signal::Signal;
use raft_api::pb;
use raft_kv::{Answer, Command, Query, Reply};
use test_support::{Cluster, TIME_LIMIT, connect};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::client::Grpc;
use tonic::{Request, Status, Streaming};
use tonic_prost::ProstCodec;

/// More writes than a node accepts at the same time.
const MANY: u64 = 10_000;

fn propose(session: Option<pb::Session>) -> pb::ProposeRequest {
    pb::ProposeRequest { data: Command::Propose { data: "data".into() }.encode(), session }
}

/// The number of proposals so far, according to the store's response.
fn count(response: &pb::ProposeResponse) -> u64 {
    match Reply::decode(&response.result) {
        Ok(Reply::Proposed { count }) => count,
        other => panic!("{other:?} of {response:?}"),
    }
}

async fn next(
    responses: &mut Streaming<pb::ProposeResponse>,
) -> Result<Option<pb::ProposeResponse>, Status> {
    timeout(TIME_LIMIT, responses.message()).await.expect("a response or end of stream")
}

/// Opens a stream to a node. Returns the request sender and the response stream.
async fn stream(
    cluster: &Cluster,
    id: u64,
) -> (mpsc::Sender<pb::ProposeRequest>, Streaming<pb::ProposeResponse>) {
    let (requests, queue) = mpsc::channel(64);
    let mut client = cluster.management(id).await;
    let responses = client.propose_stream(ReceiverStream::new(queue)).await.unwrap();
    (requests, responses.into_inner())
}

/// Even with many writes in flight, each is appended once, and the log and the responses are in
/// request order.
#[tokio::test]
async fn stream_preserves_write_order() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    let (requests, mut responses) = stream(&cluster, 1).await;
    let sending = tokio::task::JoinSet::from_iter([async move {
        for _ in 0..MANY {
            requests.send(propose(None)).await.unwrap();
        }
    }]);
    let mut last = 0;
    for number in 1..=MANY {
        let response = next(&mut responses).await.unwrap().unwrap();
        assert!(response.success && last < response.index, "{response:?} after index {last}");
        assert_eq!(count(&response), number);
        last = response.index;
    }
    sending.join_all().await;
    assert_eq!(next(&mut responses).await.unwrap(), None, "no extra responses");
}

/// An invalid write is rejected, and the writes before and after it take effect. A retry is
/// deduplicated.
#[tokio::test]
async fn each_write_gets_a_response() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    let mut client = cluster.management(1).await;
    let opened = client.open_session(pb::OpenSessionRequest {}).await.unwrap().into_inner();
    let id = opened.session_id;
    let under = |sequence| propose(Some(pb::Session { id, sequence, first_outstanding: 1 }));
    let (requests, mut responses) = stream(&cluster, 1).await;
    let nonsense = pb::ProposeRequest { data: "what?".into(), session: None };
    let lost = propose(Some(pb::Session { id: id + 1, sequence: 1, first_outstanding: 1 }));
    for request in [under(1), nonsense, under(1), lost, under(2)] {
        requests.send(request).await.unwrap();
    }
    let mut seen = Vec::new();
    for _ in 0..5 {
        let response = next(&mut responses).await.unwrap().unwrap();
        seen.push((response.refusal(), response.duplicate));
    }
    let done = pb::Refusal::None;
    let expected = [
        (done, false),
        (pb::Refusal::Invalid, false),
        (done, true),
        (pb::Refusal::SessionUnknown, false),
        (done, false),
    ];
    assert_eq!(seen, expected);
}

/// A follower reports the leader and closes the stream. Later writes on the stream have no effect.
#[tokio::test]
async fn a_follower_closes_the_stream() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let leader = cluster.leader().await;
    let follower = cluster.ids().find(|&id| id != leader).unwrap();
    let last = cluster.status(leader).await.last_index;
    let (requests, mut responses) = stream(&cluster, follower).await;
    for _ in 0..10 {
        // The stream may already be closed.
        drop(requests.send(propose(None)).await);
    }
    let first = next(&mut responses).await.unwrap().unwrap();
    assert_eq!((first.refusal(), first.leader_id), (pb::Refusal::NotLeader, leader));
    let mut rest = 0;
    while let Some(response) = next(&mut responses).await.unwrap() {
        assert_eq!(response.refusal(), pb::Refusal::NotLeader);
        rest += 1;
    }
    assert!(rest < 10);
    assert_eq!(cluster.status(leader).await.last_index, last);
}

/// Leadership is transferred while a stream is active. Each write that took effect, or may have,
/// gets a response that says so, and the stream closes cleanly. Writes without a response had no
/// effect, which the store's count confirms.
#[tokio::test]
async fn leader_change_closes_the_stream_after_responding_to_accepted_writes() {
    // With the usual timeout, a starved node could start an election that the old leader wins.
    let mut cluster = Cluster::with(3, "raft: {election_timeout: 2-3s}\n");
    cluster.start_all();
    let leader = cluster.leader().await;
    let (requests, mut responses) = stream(&cluster, leader).await;
    let sending = tokio::task::JoinSet::from_iter([async move {
        while requests.send(propose(None)).await.is_ok() {}
    }]);
    let mut done = 0;
    let mut unknown = 0;
    for _ in 0..200 {
        assert!(next(&mut responses).await.unwrap().unwrap().success);
        done += 1;
    }
    let mut client = cluster.management(leader).await;
    let transferring = tokio::task::JoinSet::from_iter([async move {
        client.transfer_leadership(pb::TransferLeadershipRequest { to: 0 }).await.unwrap()
    }]);
    while let Some(response) = next(&mut responses).await.unwrap() {
        match response.refusal() {
            pb::Refusal::None => done += 1,
            pb::Refusal::OutcomeUnknown => unknown += 1,
            pb::Refusal::NotLeader | pb::Refusal::Transferring | pb::Refusal::Overloaded => (),
            other => panic!("{other:?}"),
        }
    }
    sending.join_all().await;
    transferring.join_all().await;
    let new = cluster.leader().await;
    assert_ne!(new, leader);
    let mut client = cluster.management(new).await;
    let last = client.propose(propose(None)).await.unwrap().into_inner();
    let counted = count(&last) - 1;
    assert!((done..=done + unknown).contains(&counted), "{done} <= {counted} <= {done}+{unknown}");
}

/// Shutdown does not wait for an idle stream.
#[tokio::test]
async fn shutdown_closes_streams() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    let (requests, mut responses) = stream(&cluster, 1).await;
    requests.send(propose(None)).await.unwrap();
    assert!(next(&mut responses).await.unwrap().unwrap().success);
    cluster.signal(1, Signal::SIGTERM);
    assert_eq!(next(&mut responses).await.unwrap(), None, "the stream closes cleanly");
    assert!(cluster.ended(1).await.success());
}

/// Reads these keys over one stream and returns the responses.
async fn read_in_stream(
    cluster: &Cluster,
    id: u64,
    keys: Vec<&'static str>,
    consistency: pb::Consistency,
) -> Streaming<pb::ProposeResponse> {
    let read = move |key: &'static str| pb::QueryRequest {
        data: Query::Get { key: key.into() }.encode(),
        consistency: consistency.into(),
    };
    let requests = Request::new(tokio_stream::iter(keys.into_iter().map(read)));
    let mut grpc = Grpc::new(connect(&cluster.client_address(id)).await);
    grpc.ready().await.unwrap();
    let path = pb::QUERY_STREAM.try_into().unwrap();
    grpc.streaming(requests, path, ProstCodec::default()).await.unwrap().into_inner()
}

#[tokio::test]
async fn stream_preserves_read_order() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    for key in ["a", "b"] {
        cluster.put(key, key.as_bytes()).await;
    }
    let keys = ["a", "b", "missing"].repeat(2000);
    let mut responses =
        read_in_stream(&cluster, 1, keys.clone(), pb::Consistency::Linearizable).await;
    for key in keys {
        let response = next(&mut responses).await.unwrap().unwrap();
        let value = (key != "missing").then(|| key.into());
        assert_eq!(Answer::decode(&response.result).unwrap(), Answer::Value(value));
    }
    assert_eq!(next(&mut responses).await.unwrap(), None);
}

#[tokio::test]
async fn every_read_in_a_stream_needs_a_quorum() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    let leader = cluster.leader().await;
    for follower in cluster.ids().filter(|id| *id != leader) {
        cluster.kill(follower);
    }
    let mut responses = read_in_stream(&cluster, leader, vec!["key"], pb::Consistency::Stale).await;
    let response = next(&mut responses).await.unwrap().unwrap();
    assert_eq!(response.refusal(), pb::Refusal::NotLeader, "{response:?}");
}
