//! Concurrent `raft.v1.Kv` clients send requests to followers while leaders are killed.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use nix::sys::signal::Signal;
use prost::Message as _;
use raft_api::pb;
use raft_api::pb::kv_client::KvClient;
use test_support::{Cluster, Permit, until};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tonic::transport::Channel;

const COUNTERS: usize = 8;

/// A key that one client sets to 1, 2, 3 and so on.
#[derive(Default)]
struct Counter {
    /// The value of the last write that was started.
    started: AtomicU64,
    /// The lower bound for later reads: the highest value that was acknowledged or read.
    known: AtomicU64,
}

fn key(at: usize) -> bytes::Bytes {
    format!("counter {at}").into()
}

fn number(value: Option<&bytes::Bytes>) -> u64 {
    value.map_or(0, |value| std::str::from_utf8(value).unwrap().parse().unwrap())
}

/// Increments the counter, alternating between the followers. Each write must succeed and see the
/// previous value. A duplicate or late write breaks this sequence.
async fn write(
    mut nodes: [KvClient<Channel>; 2],
    at: usize,
    counter: Arc<Counter>,
    stop: CancellationToken,
) {
    let mut last = 0_u64;
    while !stop.is_cancelled() {
        let next = last + 1;
        counter.started.store(next, Ordering::SeqCst);
        let expected = (last != 0).then(|| last.to_string().into());
        let value = Some(next.to_string().into());
        let request = pb::CasRequest { key: key(at), expected, value, session: None };
        let done =
            nodes[usize::from(next.is_multiple_of(2))].cas(request).await.unwrap().into_inner();
        assert!(done.swapped, "{at}: {next} found {:?}", done.actual);
        counter.known.fetch_max(next, Ordering::SeqCst);
        last = next;
    }
}

/// Reads all counters from one follower. A read must not return less than the highest value known
/// when it started, or a value that no client has written. For a monotonic counter, this is
/// linearizability.
async fn read(mut node: KvClient<Channel>, counters: Vec<Arc<Counter>>, stop: CancellationToken) {
    while !stop.is_cancelled() {
        for (at, counter) in counters.iter().enumerate() {
            let known = counter.known.load(Ordering::SeqCst);
            let request = pb::GetRequest { key: key(at), consistency: 0 };
            let response = node.get(request).await.unwrap().into_inner();
            let found = number(response.value.as_ref());
            let started = counter.started.load(Ordering::SeqCst);
            assert!((known..=started).contains(&found), "{at}: {known} ≤ {found} ≤ {started}");
            counter.known.fetch_max(found, Ordering::SeqCst);
        }
    }
}

/// Forwarded writes take effect exactly once, and follower reads are linearizable, while the leader
/// is killed repeatedly. The followers need only a few sessions.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: scripts/check runs it"]
async fn followers_serve_while_leaders_die() {
    let _permit = Permit::load();
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    let victim = cluster.leader().await;
    let mut followers = Vec::new();
    for id in cluster.ids().filter(|&id| id != victim) {
        followers.push(cluster.kv(id).await);
    }
    let both = [followers[0].clone(), followers[1].clone()];
    let counters: Vec<Arc<Counter>> = (0..COUNTERS).map(|_| Arc::default()).collect();
    let stop = CancellationToken::new();
    let mut clients = JoinSet::new();
    for (at, counter) in counters.iter().enumerate() {
        clients.spawn(write(both.clone(), at, Arc::clone(counter), stop.clone()));
    }
    for node in followers {
        clients.spawn(read(node, counters.clone(), stop.clone()));
    }

    for _ in 0..3 {
        let before: Vec<u64> =
            counters.iter().map(|counter| counter.known.load(Ordering::SeqCst)).collect();
        let grown = || {
            counters
                .iter()
                .zip(&before)
                .all(|(counter, before)| before + 5 < counter.known.load(Ordering::SeqCst))
        };
        until("all writers to make progress", async || grown()).await;
        cluster.kill(victim);
        cluster.start(victim);
        // The killed node becomes leader again, so that the clients still send their requests to
        // followers.
        until("the victim to lead", async || {
            let leader = cluster.leader().await;
            let transfer = pb::TransferLeadershipRequest { to: victim };
            if leader != victim {
                drop(cluster.management(leader).await.transfer_leadership(transfer).await);
            }
            leader == victim
        })
        .await;
    }
    stop.cancel();
    while let Some(ended) = clients.join_next().await {
        ended.unwrap();
    }
    for (at, counter) in counters.iter().enumerate() {
        let found = cluster.get(std::str::from_utf8(&key(at)).unwrap()).await.map(Into::into);
        assert_eq!(number(found.as_ref()), counter.started.load(Ordering::SeqCst));
    }
    let status = cluster.status(victim).await;
    assert!(status.sessions <= 6, "{} sessions", status.sessions);
}

/// Writes until a write fails. Returns the rejection's header, if the node sent one.
async fn write_until_rejected(mut node: KvClient<Channel>, at: usize) -> Option<pb::Header> {
    let request = pb::PutRequest { key: key(at), value: "value".into(), session: None };
    loop {
        if let Err(status) = node.put(request.clone()).await {
            let header = status.metadata().get_bin("raft-header-bin")?;
            return Some(pb::Header::decode(header.to_bytes().unwrap()).unwrap());
        }
    }
}

/// On graceful shutdown, a leader transfers leadership and forwards its pending writes to the next
/// leader, so that their clients learn the outcome.
#[tokio::test]
async fn a_stopping_leader_forwards_its_writes() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    for _ in 0..3 {
        let leader = cluster.leader().await;
        let node = cluster.kv(leader).await;
        let mut clients: JoinSet<_> =
            (0..16).map(|at| write_until_rejected(node.clone(), at)).collect();
        let last = cluster.status(leader).await.last_index;
        until("some writes", async || last + 50 < cluster.status(leader).await.last_index).await;
        cluster.signal(leader, Signal::SIGTERM);
        while let Some(rejected) = clients.join_next().await {
            let Some(header) = rejected.unwrap() else { continue };
            // The stopping node waits only a short time, and the next leader may be slow.
            let is_late = header.message.ends_with("the leader did not respond in time");
            assert!(header.refusal() != pb::Refusal::OutcomeUnknown || is_late, "{header:?}");
        }
        assert_eq!(cluster.ended(leader).await.code(), Some(0));
        cluster.start(leader);
    }
}

/// Asks a follower to forward a `ManagementRpc` call.
fn forwarded<T>(message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.metadata_mut().insert(pb::FORWARD, "1".parse().unwrap());
    request
}

/// A follower forwards a command only on request. A retry on another node is deduplicated, and the
/// leader's rejections reach the client.
#[tokio::test]
async fn a_follower_forwards_commands_on_request() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let leader = cluster.leader().await;
    let mut follower = cluster.management(leader % 3 + 1).await;
    let opened = follower.open_session(forwarded(pb::OpenSessionRequest {})).await.unwrap();
    let append = |id| pb::ProposeRequest {
        data: raft_kv::Command::Append { key: "k".into(), data: "x".into() }.encode(),
        session: Some(pb::Session { id, sequence: 1, first_outstanding: 1 }),
    };
    let session = opened.get_ref().session_id;
    let mut indexes = Vec::new();
    for id in cluster.ids() {
        let mut node = cluster.management(id).await;
        let done = node.propose(forwarded(append(session))).await.unwrap().into_inner();
        assert!(done.success && done.node_id == id && (done.duplicate || id == 1), "{done:?}");
        indexes.push(done.index);
    }
    assert_eq!(indexes, [indexes[0]; 3]);
    assert_eq!(cluster.get("k").await.unwrap(), b"x");
    let unknown = follower.propose(forwarded(append(session + 1000))).await.unwrap().into_inner();
    assert_eq!(unknown.refusal(), pb::Refusal::SessionUnknown);
    let plain = follower.propose(append(session)).await.unwrap().into_inner();
    assert_eq!(plain.success, plain.node_id == plain.leader_id, "{plain:?}");
}
