//! Requests that are rejected, delayed, retried or aborted.

use std::assert_matches;

use nix::sys::signal::Signal;
use prost::Message as _;
use raft_api::pb;
use raft_api::pb::kv_client::KvClient;
use raft_kv::{Answer, Command, Query, Reply};
use raft_rpc::{KeepAlive, client};
use test_support::{Cluster, TIME_LIMIT, connect, until};
use tonic::codec::CompressionEncoding;
use tonic::codegen::http::uri::Authority;
use tonic::{Code, Request, Status};

fn put(key: &str, value: Vec<u8>) -> bytes::Bytes {
    Command::Put { key: key.to_owned().into(), value: value.into() }.encode()
}

/// Each rejection reports the violated limit, and the request has no effect.
#[tokio::test]
async fn invalid_request_is_rejected() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    let last = cluster.status(1).await.last_index;
    let mut client = cluster.management(1).await.max_encoding_message_size(64 << 20);
    let session =
        |id, sequence, first_outstanding| Some(pb::Session { id, sequence, first_outstanding });
    let cases = [
        (put("key", vec![0; 5 << 20]), None, pb::Refusal::TooLarge),
        (put("", vec![]), None, pb::Refusal::Invalid),
        (bytes::Bytes::from_static(b"what?"), None, pb::Refusal::Invalid),
        (bytes::Bytes::new(), None, pb::Refusal::Invalid),
        (put("key", vec![]), session(1, 0, 0), pb::Refusal::Invalid),
        (put("key", vec![]), session(1, 1, 2), pb::Refusal::Invalid),
    ];
    for (data, session, refusal) in cases {
        let response = client.propose(pb::ProposeRequest { data, session }).await.unwrap();
        let response = response.into_inner();
        assert!(!response.success);
        assert_eq!(response.refusal(), refusal, "{}", response.message);
        assert!(!response.message.is_empty());
    }
    assert_eq!(cluster.status(1).await.last_index, last);

    let query = pb::QueryRequest { data: b"what?".to_vec().into(), consistency: 0 };
    let header = client.query(query).await.unwrap().into_inner().header.unwrap();
    assert_eq!(header.refusal(), pb::Refusal::Invalid);
    let data = Query::Get { key: "key".into() }.encode();
    let found = client.query(pb::QueryRequest { data, consistency: 0 }).await.unwrap();
    let header = found.into_inner().header.unwrap();
    assert!(header.success && last <= header.index, "{header:?}");
}

/// Empty values and values up to the documented maximum are accepted.
#[tokio::test]
async fn values_of_all_sizes_fit() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    for size in [0, 1, 1 << 10, 1 << 20, 3 << 20] {
        let value: Vec<_> = (0_u8..=255).cycle().take(size).collect();
        cluster.put("key", &value).await;
        assert!(cluster.get("key").await == Some(value), "{size} bytes");
    }
}

/// A retried write in a session takes effect once, and the response marks it as a duplicate. If the
/// session is unknown, the write is rejected.
#[tokio::test]
async fn a_retry_is_deduplicated() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    let mut client = cluster.management(1).await;
    let opened = client.open_session(pb::OpenSessionRequest {}).await.unwrap().into_inner();
    assert!(opened.header.unwrap().success);
    let propose = |id| pb::ProposeRequest {
        data: Command::Propose { data: "data".into() }.encode(),
        session: Some(pb::Session { id, sequence: 1, first_outstanding: 1 }),
    };
    let first = client.propose(propose(opened.session_id)).await.unwrap().into_inner();
    let retry = client.propose(propose(opened.session_id)).await.unwrap().into_inner();
    assert_eq!((first.success, first.duplicate), (true, false));
    assert_eq!((retry.success, retry.duplicate), (true, true));
    assert_eq!(retry.index, first.index);
    assert_eq!(Reply::decode(&retry.result).unwrap(), Reply::Proposed { count: 1 });
    let status = cluster.status(1).await;
    assert_eq!((status.sessions, status.duplicates), (1, 1));

    let unknown = client.propose(propose(opened.session_id + 1)).await.unwrap().into_inner();
    assert_eq!(unknown.refusal(), pb::Refusal::SessionUnknown);
}

/// Returns the header that explains why a key-value request was rejected.
fn header_of(status: &Status) -> pb::Header {
    let header = status.metadata().get_bin("raft-header-bin").expect("a header in the trailers");
    pb::Header::decode(header.to_bytes().unwrap()).unwrap()
}

/// Sets the timeout in the request's metadata, so that only the server applies it.
fn with_timeout<T>(timeout: &str, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("grpc-timeout", timeout.parse().unwrap());
    request
}

/// A node without a leader waits for one until the request times out. It then returns an error,
/// because an empty response would mean that the key is not set. The same applies to stale reads
/// while the node has no state.
#[tokio::test]
async fn request_without_a_leader_times_out() {
    let mut cluster = Cluster::new(3);
    cluster.start(1);
    cluster.kv(1).await;
    let socket = tokio::net::TcpStream::connect(cluster.client_address(1)).await.unwrap();
    let keepalive = KeepAlive { interval: TIME_LIMIT, patience: TIME_LIMIT };
    let options = client::Options {
        stream_window: 1 << 20,
        connection_window: 1 << 20,
        frame_bytes_max: 1 << 20,
        keepalive,
    };
    let channel = client::Channel::open(socket, Authority::from_static("n1"), options).await;
    let mut kv = KvClient::new(channel.unwrap());
    let put = pb::PutRequest { key: "key".into(), value: "value".into(), session: None };
    let get = |consistency| pb::GetRequest { key: "key".into(), consistency };
    let range = pb::RangeRequest::default();
    let mut second = kv.clone();
    let mut third = kv.clone();
    let (put, found, pairs) = tokio::join!(
        kv.put(with_timeout("1S", put)),
        second.get(with_timeout("1S", get(0))),
        third.range(with_timeout("1S", range)),
    );
    for status in [put.unwrap_err(), found.unwrap_err(), pairs.unwrap_err()] {
        assert_eq!(status.code(), Code::Unavailable, "{status:?}");
        assert_eq!(status.message(), "n1 is not the leader, and no leader is known");
        let header = header_of(&status);
        assert_eq!(header.refusal(), pb::Refusal::NotLeader);
        assert_eq!((header.success, header.leader_id, header.node_id), (false, 0, 1));
    }
    let stale = kv.get(with_timeout("1S", get(1))).await.unwrap_err();
    assert_eq!(stale.code(), Code::Unavailable, "{stale:?}");
}

/// A restarted node has the acknowledged writes in its log, but must not apply them until it learns
/// the commit index from a leader. Meanwhile, it does not respond as if the store were empty.
#[tokio::test]
async fn a_restarted_node_does_not_serve_an_empty_state() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    for id in cluster.ids() {
        until("all nodes to apply the write", async || cluster.status(id).await.keys == 1).await;
    }
    for id in cluster.ids() {
        cluster.kill(id);
    }
    cluster.start(1);
    let mut management = cluster.management(1).await;
    let data = Query::Get { key: "key".into() }.encode();
    let read = pb::QueryRequest { data, consistency: pb::Consistency::Stale.into() };
    let rejected = management.query(read.clone()).await.unwrap().into_inner().header.unwrap();
    assert_eq!(rejected.refusal(), pb::Refusal::NotLeader, "the client tries another node");
    assert_eq!(rejected.message, "n1 has applied nothing since startup, and no leader is known");

    cluster.start(2);
    until("the node to serve the read", async || {
        let response = management.clone().query(read.clone()).await.unwrap().into_inner();
        let succeeded = response.header.unwrap().success;
        let found = succeeded.then(|| Answer::decode(&response.result).unwrap());
        assert!(found.is_none() || found == Some(Answer::Value(Some("value".into()))), "{found:?}");
        succeeded
    })
    .await;
}

/// The leader and the other follower are paused while a write is in flight. When the request times
/// out, there is no leader, but the old one still has the write. The response must therefore not
/// claim that the write had no effect.
#[tokio::test]
async fn a_write_that_reached_the_leader_has_an_unknown_outcome() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let leader = cluster.leader().await;
    let follower = cluster.ids().find(|&id| id != leader).unwrap();
    let mut kv = cluster.kv(follower).await;
    let mut management = cluster.management(follower).await;
    let put = |value: &'static str| pb::PutRequest {
        key: "key".into(),
        value: value.into(),
        session: None,
    };
    kv.put(put("first")).await.unwrap();
    for id in cluster.ids().filter(|&id| id != follower) {
        cluster.signal(id, Signal::SIGSTOP);
    }
    let writing = kv.put(with_timeout("1500m", put("second")));
    let (ended, ()) = tokio::join!(writing, async {
        until("the follower to lose its leader", async || {
            let known = management.clone().get_leader(pb::GetLeaderRequest {}).await;
            known.unwrap().into_inner().leader_id == 0
        })
        .await;
    });
    let rejected = ended.unwrap_err();
    assert_eq!(header_of(&rejected).refusal(), pb::Refusal::OutcomeUnknown, "{rejected:?}");
    assert_matches!(rejected.code(), Code::Unknown | Code::DeadlineExceeded, "{rejected:?}");

    // The next write reaches no leader.
    let rejected = kv.put(with_timeout("1S", put("third"))).await.unwrap_err();
    assert_eq!(rejected.code(), Code::Unavailable, "{rejected:?}");
    for id in cluster.ids().filter(|&id| id != follower) {
        cluster.signal(id, Signal::SIGCONT);
    }
    let found = cluster.get("key").await.unwrap();
    assert!(found == b"first" || found == b"second", "{found:?}");
    drop(management.get_leader(pb::GetLeaderRequest {}).await);
}

/// Each rejection has the correct status code.
#[tokio::test]
async fn each_rejection_has_its_code() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    let mut kv = cluster.kv(1).await;
    let session = |id, sequence| Some(pb::Session { id, sequence, first_outstanding: 1 });
    let cases = [
        ("", 0, None, Code::InvalidArgument, pb::Refusal::Invalid),
        ("key", 5 << 20, None, Code::InvalidArgument, pb::Refusal::TooLarge),
        ("key", 1, session(7, 0), Code::InvalidArgument, pb::Refusal::Invalid),
        ("key", 1, session(7, 1), Code::FailedPrecondition, pb::Refusal::SessionUnknown),
    ];
    for (key, bytes, session, code, refusal) in cases {
        let request = pb::PutRequest { key: key.into(), value: vec![7; bytes].into(), session };
        let status = kv.put(request).await.unwrap_err();
        assert_eq!((status.code(), header_of(&status).refusal()), (code, refusal), "{status:?}");
        assert!(!status.message().is_empty());
    }
}

/// A request that arrives before the election is served after it, without a retry.
#[tokio::test]
async fn a_request_waits_for_the_election() {
    let slow = "raft: {election_timeout: 300ms, heartbeat: 50ms}\n";
    let mut cluster = Cluster::with(1, slow);
    cluster.start(1);
    let mut kv = cluster.kv(1).await;
    let request = pb::PutRequest { key: "key".into(), value: "value".into(), session: None };
    let header = kv.put(request).await.unwrap().into_inner().header.unwrap();
    assert!(header.success, "{header:?}");
}

/// On shutdown, a node responds to the requests that it cannot complete.
#[tokio::test]
async fn shutdown_responds_to_pending_requests() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let leader = cluster.leader().await;
    let mut kv = cluster.kv(leader).await;
    for id in cluster.ids().filter(|&id| id != leader) {
        cluster.kill(id);
    }
    let request = pb::PutRequest { key: "key".into(), value: "value".into(), session: None };
    let writing = kv.put(request);
    cluster.signal(leader, Signal::SIGTERM);
    let header = header_of(&writing.await.unwrap_err());
    assert!(!header.success);
    let allowed = [pb::Refusal::OutcomeUnknown, pb::Refusal::Stopping, pb::Refusal::NotLeader];
    assert!(allowed.contains(&header.refusal()), "{header:?}");
    assert_eq!(cluster.ended(leader).await.code(), Some(0));
}

/// After a second signal, the node exits without waiting for pending requests.
#[tokio::test]
async fn second_signal_terminates_the_node_immediately() {
    // With this timeout, the leader does not step down before the signals arrive.
    let mut cluster = Cluster::with(3, "raft: {election_timeout: 2-4s}\n");
    cluster.start_all();
    let leader = cluster.leader().await;
    let mut kv = cluster.kv(leader).await;
    for id in cluster.ids().filter(|&id| id != leader) {
        cluster.kill(id);
    }
    let last = cluster.status(leader).await.last_index;
    let request = pb::PutRequest { key: "key".into(), value: "value".into(), session: None };
    let writing = tokio::task::JoinSet::from_iter([async move { kv.put(request).await }]);
    let node = &cluster;
    until("the write to start", async || last < node.status(leader).await.last_index).await;
    cluster.signal(leader, Signal::SIGTERM);
    cluster.signal(leader, Signal::SIGINT);
    assert_eq!(cluster.ended(leader).await.code(), Some(130), "{}", cluster.log(leader));
    drop(writing);
}

/// Clients that disconnect during their requests do not disturb the node.
#[tokio::test]
async fn client_disconnects_do_no_harm() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    for _ in 0..20 {
        let kv = cluster.kv(1).await;
        let mut tasks = tokio::task::JoinSet::new();
        for number in 0..20 {
            let mut kv = kv.clone();
            tasks.spawn(async move {
                let key = format!("key {number}").into();
                kv.put(pb::PutRequest { key, value: "value".into(), session: None }).await
            });
        }
        tasks.join_next().await;
        tasks.abort_all();
    }
    cluster.put("key", b"value").await;
    assert_eq!(cluster.get("key").await, Some(b"value".to_vec()));
}

/// A client may compress its requests.
#[tokio::test]
async fn compressed_requests_are_served() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    let gzip = CompressionEncoding::Gzip;
    let mut kv = cluster.kv(1).await.send_compressed(gzip).accept_compressed(gzip);
    let mut management = cluster.management(1).await.send_compressed(gzip).accept_compressed(gzip);
    let value = vec![7; 100_000];
    let request = pb::ProposeRequest { data: put("key", value.clone()), session: None };
    assert!(management.propose(request).await.unwrap().into_inner().success);
    let get = pb::GetRequest { key: "key".into(), consistency: 0 };
    assert_eq!(kv.get(get).await.unwrap().into_inner().value, Some(value.clone().into()));
    let data = Query::Get { key: "key".into() }.encode();
    let query = pb::QueryRequest { data, consistency: 0 };
    let found = management.query(query).await.unwrap().into_inner();
    assert!(found.header.unwrap().success && value.len() < found.result.len());
    let found = management.get_leader(pb::GetLeaderRequest {}).await.unwrap();
    assert_eq!(found.into_inner().leader_id, 1);
}

/// The largest value that fits into a command can be read by a client with the usual message limit
/// of 4 MiB.
#[tokio::test]
async fn the_largest_value_can_be_read() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    // The encoded command also contains a byte for its kind, two lengths, and the key.
    let value = bytes::Bytes::from(vec![7; (4 << 20) - 9 - 3]);
    let put = pb::PutRequest { key: "max".into(), value: value.clone(), session: None };
    cluster.kv(1).await.put(put).await.unwrap();

    let mut kv = KvClient::new(connect(&cluster.client_address(1)).await);
    let get = pb::GetRequest { key: "max".into(), consistency: 0 };
    let found = kv.get(get).await.unwrap().into_inner();
    assert!(found.header.unwrap().success && found.value.as_ref() == Some(&value));
    let cas = pb::CasRequest { key: "max".into(), ..pb::CasRequest::default() };
    let found = kv.cas(cas).await.unwrap().into_inner();
    assert!(found.header.unwrap().success && !found.swapped && found.actual == Some(value));
}

/// An oversized message is rejected with the status code that clients expect.
#[tokio::test]
async fn a_message_can_be_too_large_to_be_read() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    let put = pb::PutRequest { key: "key".into(), value: vec![7; 17 << 20].into(), session: None };
    let rejected = cluster.kv(1).await.put(put).await.unwrap_err();
    assert_eq!(rejected.code(), Code::ResourceExhausted, "{rejected:?}");
    let data = vec![7; 17 << 20].into();
    let mut management = cluster.management(1).await.max_encoding_message_size(64 << 20);
    let request = pb::ProposeRequest { data, session: None };
    let rejected = management.propose(request).await.unwrap_err();
    assert_eq!(rejected.code(), Code::ResourceExhausted, "{rejected:?}");
}
