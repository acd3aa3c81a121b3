//! Invalid and unknown senders on the peer port.

use raft_api::pb;
use raft_api::pb::kv_client::KvClient;
use raft_config::ClusterSpec;
use raft_replica::FORMAT_VERSION_MAX;
use test_support::{Cluster, Permit, TIME_LIMIT, connect};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_stream::{Stream, StreamExt as _};
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{IntoStreamingRequest as _, Streaming};
use tonic_prost::ProstCodec;

/// Opens a stream to a node like a peer.
pub(crate) async fn stream(
    channel: Channel,
    frames: impl Stream<Item = pb::PeerFrame> + Send + 'static,
) -> Streaming<pb::PeerNotice> {
    let mut client = Grpc::new(channel);
    client.ready().await.unwrap();
    let path = PathAndQuery::from_static("/raft.v1.PeerRpc/Stream");
    let frames = frames.into_streaming_request();
    client.streaming(frames, path, ProstCodec::default()).await.unwrap().into_inner()
}

/// Sends frames to a node. Returns its first and its last notice.
pub(crate) async fn send_frames(
    cluster: &Cluster,
    to: u64,
    frames: Vec<pb::PeerFrame>,
) -> (pb::PeerNotice, Option<pb::PeerNotice>) {
    let channel = connect(&cluster.peer_address(to)).await;
    let mut notices = stream(channel, tokio_stream::iter(frames)).await;
    let greeting = notices.message().await.unwrap().unwrap();
    let last = timeout(TIME_LIMIT, notices.message()).await.unwrap().unwrap();
    (greeting, last)
}

pub(crate) fn frame(cluster: &Cluster) -> pb::PeerFrame {
    let config = ClusterSpec::load(&cluster.config()).unwrap();
    pb::PeerFrame {
        cluster: config.cluster_id().0,
        from: 2,
        to: 1,
        incarnation: 7,
        level: FORMAT_VERSION_MAX,
        rules: raft_kv::MACHINE_VERSION_MAX,
        ..pb::PeerFrame::default()
    }
}

/// The node closes a stream that sends no first frame, because the stream would otherwise hold
/// resources for ever.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn silent_peer_stream_is_closed() {
    let mut cluster = Cluster::new(3);
    cluster.start(1);
    let channel = connect(&cluster.peer_address(1)).await;
    let mut notices = stream(channel.clone(), tokio_stream::pending()).await;
    notices.message().await.unwrap().unwrap();
    let introduced = tokio_stream::iter([frame(&cluster)]).chain(tokio_stream::pending());
    let mut others = stream(channel, introduced).await;
    others.message().await.unwrap().unwrap();
    let last = timeout(TIME_LIMIT, notices.message()).await.unwrap().unwrap();
    assert_eq!(last, None);
    let kept = timeout(std::time::Duration::from_secs(2), others.message()).await;
    assert!(kept.is_err(), "the other stream must stay open: {kept:?}");
}

/// A frame from another cluster, for another node or from an invalid node ID is rejected with a
/// reason.
#[tokio::test]
async fn foreign_frames_are_rejected() {
    let mut cluster = Cluster::new(3);
    cluster.start(1);
    let good = frame(&cluster);
    let cases = [
        (pb::PeerFrame { cluster: 1, ..good.clone() }, "n1 belongs to another cluster"),
        (pb::PeerFrame { to: 3, ..good.clone() }, "this is n1, not n3"),
        (pb::PeerFrame { from: 0, ..good.clone() }, "n1 has no peer n0"),
        (pb::PeerFrame { from: 1, ..good.clone() }, "n1 has no peer n1"),
    ];
    for (frame, refusal) in cases {
        let (greeting, last) = send_frames(&cluster, 1, vec![frame]).await;
        assert_eq!((greeting.cluster, greeting.node_id), (good.cluster, 1));
        assert_eq!(greeting.refusal, "");
        assert_eq!(last.unwrap().refusal, refusal);
    }
    assert_eq!(cluster.status(1).await.node_id, 1, "it still serves");
}

/// Rejections of the same sender are rate-limited to one log line per minute.
#[tokio::test]
async fn peer_rejection_logs_are_rate_limited() {
    let mut cluster = Cluster::new(3);
    cluster.start(1);
    let stranger = pb::PeerFrame { cluster: 1, ..frame(&cluster) };
    for _ in 0..20 {
        let (_, last) = send_frames(&cluster, 1, vec![stranger.clone()]).await;
        assert_eq!(last.unwrap().refusal, "n1 belongs to another cluster");
    }
    cluster.wait_for_log(1, "refused a connection from a peer");
    let log = cluster.log(1);
    let lines =
        log.lines().filter(|line| line.contains("refused a connection from a peer")).count();
    // There are two lines if a minute has passed.
    assert!((1..=2).contains(&lines), "{log}");
    assert!(log.contains("127.0.0.1"), "{log}");
}

/// A client opens more silent connections than the node has file descriptors, on both ports.
#[tokio::test]
async fn silent_connections_do_not_stop_a_node() {
    let _permit = Permit::many_sockets();
    let mut cluster = Cluster::new(1);
    cluster.start_with_descriptors(1, 128);
    cluster.put("key", b"value").await;
    let mut kv = cluster.kv(1).await;
    let get = pb::GetRequest { key: "key".into(), consistency: 0 };
    assert!(kv.get(get).await.unwrap().into_inner().header.unwrap().success);
    let mut silent = Vec::new();
    for address in [cluster.client_address(1), cluster.peer_address(1)] {
        for _ in 0..200 {
            silent.push(TcpStream::connect(&address).await.unwrap());
        }
    }
    // The silent connections do not lock out new clients.
    let mut kv = KvClient::new(connect(&cluster.client_address(1)).await);
    for number in 0..40 {
        // Each write is 100 kB, so the WAL must open several new segments.
        let request = pb::PutRequest {
            key: format!("key {number}").into(),
            value: vec![7; 100_000].into(),
            session: None,
        };
        assert!(kv.put(request).await.unwrap().into_inner().header.unwrap().success);
    }
    let mut response = Vec::new();
    for mut socket in silent {
        // The node closes or resets the connection.
        drop(timeout(TIME_LIMIT, socket.read_to_end(&mut response)).await.unwrap());
    }
    cluster.put("key", b"somebody new is let in").await;
    let log = cluster.log(1);
    let full = log.lines().filter(|line| line.contains("too many connections"));
    assert!((2..=4).contains(&full.count()), "{log}");
    assert!(!log.contains("could not accept"), "{log}");
}

/// Invalid bytes on either port only close their own connection.
#[tokio::test]
async fn garbage_closes_its_connection() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    for address in [cluster.peer_address(1), cluster.client_address(1)] {
        let mut socket = TcpStream::connect(&address).await.unwrap();
        socket.write_all(&[0xa5; 4096]).await.unwrap();
        let mut response = Vec::new();
        // The node closes or resets the connection.
        drop(timeout(TIME_LIMIT, socket.read_to_end(&mut response)).await.unwrap());
    }
    cluster.put("key", b"value").await;
    assert_eq!(cluster.status(1).await.term, 1);
}

/// The node drops a member's invalid frames, and keeps the stream open. They stop neither the node
/// nor the cluster.
#[tokio::test]
async fn invalid_frames_do_not_stop_the_cluster() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    let incarnation = cluster.status(2).await.incarnation;
    let term = cluster.status(1).await.term;
    // While the real node is running, no other process is accepted as this member.
    let impostor = pb::PeerFrame { incarnation, ..frame(&cluster) };
    let (_, last) = send_frames(&cluster, 1, vec![impostor]).await;
    let refusal = last.unwrap().refusal;
    let address = cluster.peer_address(2);
    assert!(
        refusal.starts_with(&format!("another process is running as n2 at {address}")),
        "{refusal}"
    );
    cluster.kill(2);
    let good = pb::PeerFrame { incarnation, ..frame(&cluster) };
    let message = |body| pb::PeerMessage { term, doubt: None, body: Some(body) };
    let nothing = pb::PeerMessage { term, doubt: None, body: None };
    let garbled = message(pb::peer_message::Body::Append(pb::Append {
        prev: Some(pb::LogId { term: 9, index: u64::MAX }),
        entries: vec![1; 100].into(),
        commit: u64::MAX,
        met: vec![pb::Acquaintance { id: 3, incarnation: 9, since: Some(pb::LogId::default()) }],
        clearance: None,
    }));
    let ahead =
        message(pb::peer_message::Body::AppendMatched(pb::AppendMatched { index: u64::MAX }));
    let chunk = message(pb::peer_message::Body::SnapshotChunk(pb::SnapshotChunk {
        meta: Some(pb::SnapshotMeta { size: u64::MAX, ..pb::SnapshotMeta::default() }),
        offset: u64::MAX,
        data: vec![0; 10].into(),
        checksum: 0,
        met: vec![],
    }));
    let mut frames = Vec::new();
    for message in [nothing, garbled, ahead, chunk] {
        frames.push(pb::PeerFrame { messages: vec![message], ..good.clone() });
    }
    let (_, last) = send_frames(&cluster, 1, frames).await;
    assert_eq!(last, None, "only the sender may close the stream");
    cluster.start(2);
    cluster.put("key", b"other").await;
    for id in cluster.ids() {
        assert_eq!(cluster.status(id).await.node_id, id, "{}", cluster.log(id));
    }
}
