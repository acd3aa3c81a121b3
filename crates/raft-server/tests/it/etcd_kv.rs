//! etcd's `KV`, `Cluster`, `Maintenance` and `Auth` services on real nodes.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bytes::Bytes;
use futures_util::future::join_all;
use futures_util::stream;
use nix::sys::signal::Signal;
use raft_api::etcd::auth_client::AuthClient;
use raft_api::etcd::cluster_client::ClusterClient;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::maintenance_client::MaintenanceClient;
use raft_api::etcd::range_request::{SortOrder, SortTarget};
use raft_api::etcd::request_op::Request as Op;
use raft_api::etcd::response_op::Response as OpResult;
use raft_api::etcd::{
    AuthenticateRequest, Compare, HashKvRequest, MemberListRequest, MoveLeaderRequest, PutRequest,
    PutResponse, RangeRequest, RangeResponse, RequestOp, StatusRequest, TxnRequest,
};
use test_support::{Cluster, Permit, TIME_LIMIT, connect, until};
use tokio::sync::oneshot;
use tonic::client::Grpc;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;

use crate::scrape::Scrape;

const MIB: usize = 1 << 20;

async fn channel(cluster: &Cluster, id: u64) -> Channel {
    connect(&cluster.client_address(id)).await
}

async fn kv(cluster: &Cluster, id: u64) -> KvClient<Channel> {
    KvClient::new(channel(cluster, id).await).max_decoding_message_size(usize::MAX)
}

/// Starts three nodes, and returns their leader and its followers.
async fn started(more: &str) -> (Cluster, u64, [u64; 2]) {
    let mut cluster = Cluster::with(3, more);
    cluster.start_all();
    let leader = cluster.leader().await;
    let followers: Vec<_> = cluster.ids().filter(|&id| id != leader).collect();
    (cluster, leader, followers.try_into().unwrap())
}

fn with_long_timeout<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(TIME_LIMIT);
    request
}

fn put_request(key: &str, value: impl Into<Bytes>) -> PutRequest {
    PutRequest { key: key.to_owned().into(), value: value.into(), ..PutRequest::default() }
}

async fn put(kv: &KvClient<Channel>, key: &str, value: impl Into<Bytes>) -> i64 {
    let response = kv.clone().put(with_long_timeout(put_request(key, value))).await.unwrap();
    response.into_inner().header.unwrap().revision
}

fn prefix(key: &'static str) -> RangeRequest {
    let range_end = raft_kv::prefix_end(key.as_bytes());
    RangeRequest { key: key.into(), range_end, ..RangeRequest::default() }
}

fn serializable(key: &'static str) -> RangeRequest {
    RangeRequest { serializable: true, ..prefix(key) }
}

async fn range(kv: &KvClient<Channel>, request: RangeRequest) -> RangeResponse {
    kv.clone().range(with_long_timeout(request)).await.unwrap().into_inner()
}

fn ops(ops: impl IntoIterator<Item = Op>) -> Vec<RequestOp> {
    ops.into_iter().map(|op| RequestOp { request: Some(op) }).collect()
}

#[track_caller]
fn assert_error<T>(result: Result<T, Status>, code: Code, text: &str) {
    let status = result.map(drop).unwrap_err();
    assert!(status.code() == code && status.message().contains(text), "{status:?}");
}

#[tokio::test]
async fn every_node_serves_and_describes_the_cluster() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    // The first call is sent without waiting for a leader. Each node offers read-your-writes.
    let mut revision = 1;
    for id in cluster.ids() {
        let kv = kv(&cluster, id).await;
        for _ in 0..10 {
            revision += 1;
            assert_eq!(put(&kv, "key", "value").await, revision);
            assert_eq!(range(&kv, serializable("key")).await.kvs[0].mod_revision, revision);
        }
    }
    let mut hashes = BTreeSet::new();
    for id in cluster.ids() {
        let header = range(&kv(&cluster, id).await, prefix("key")).await.header.unwrap();
        let expected = (cluster.identity(id).await.cluster_id, id, revision);
        assert_eq!((header.cluster_id, header.member_id, header.revision), expected);
        let mut maintenance = MaintenanceClient::new(channel(&cluster, id).await);
        let status = maintenance.status(StatusRequest {}).await.unwrap().into_inner();
        assert_eq!((&*status.version, status.db_size), ("3.7.1", 8 + 160));
        let hash = maintenance.hash_kv(HashKvRequest { revision: 15 }).await.unwrap().into_inner();
        hashes.insert((hash.hash, hash.hash_revision));
        let scrape = Scrape::of(&cluster, id).await;
        let gauges = ["raft_revision", "raft_oldest_revision"].map(|name| scrape.count(name, &[]));
        assert_eq!(gauges, [revision.unsigned_abs(), 1]);
    }
    assert_eq!(hashes.len(), 1);

    let channel = channel(&cluster, 1).await;
    let request = MemberListRequest { linearizable: true };
    let list = ClusterClient::new(channel.clone()).member_list(request).await.unwrap();
    let second = &list.get_ref().members[1];
    assert_eq!((list.get_ref().members.len(), second.id, &*second.name), (3, 2, "n2"));
    assert_eq!(second.peer_ur_ls, [format!("http://{}", cluster.peer_address(2))]);
    assert_eq!(second.client_ur_ls, [format!("http://{}", cluster.client_address(2))]);
    let login = AuthClient::new(channel.clone()).authenticate(AuthenticateRequest::default()).await;
    assert_error(login, Code::FailedPrecondition, "etcdserver: authentication is not enabled");
    let mut grpc = Grpc::new(channel);
    grpc.ready().await.unwrap();
    let path = "/etcdserverpb.Maintenance/Downgrade".try_into().unwrap();
    let response = grpc.unary::<(), (), _>(Request::new(()), path, ProstCodec::default()).await;
    assert_error(response, Code::Unimplemented, "Downgrade");
}

#[tokio::test]
async fn only_the_leader_moves_its_leadership_to_a_voter() {
    let (cluster, leader, [follower, _]) = started("").await;
    let move_leader = async |at, target_id| {
        let mut maintenance = MaintenanceClient::new(channel(&cluster, at).await);
        maintenance.move_leader(MoveLeaderRequest { target_id }).await
    };
    assert_error(move_leader(follower, follower).await, Code::FailedPrecondition, "not leader");
    assert_error(move_leader(leader, 9).await, Code::FailedPrecondition, "bad leader transferee");
    move_leader(leader, follower).await.unwrap();
    assert_eq!(cluster.leader().await, follower);
}

/// No call fails, each put is applied once, and its header has its own revision.
#[tokio::test]
async fn followers_hide_a_killed_leader() {
    let (mut cluster, leader, followers) = started("").await;
    let nodes = [kv(&cluster, followers[0]).await, kv(&cluster, followers[1]).await];
    let writes = AtomicU64::new(0);
    let is_done = AtomicBool::new(false);
    let client = async |number: usize| {
        let kv = &nodes[number % 2];
        let key = format!("key{number}");
        let mut version = 0;
        while !is_done.load(Ordering::Relaxed) {
            let revision = put(kv, &key, "value").await;
            version += 1;
            let get = RangeRequest { key: key.clone().into(), ..RangeRequest::default() };
            let found = &range(kv, get).await.kvs[0];
            assert_eq!((found.version, found.mod_revision), (version, revision));
            writes.fetch_add(1, Ordering::Relaxed);
        }
    };
    let killer = async {
        until("writes", async || writes.load(Ordering::Relaxed) > 100).await;
        cluster.kill(leader);
        let before = writes.load(Ordering::Relaxed);
        until("more writes", async || writes.load(Ordering::Relaxed) > before + 100).await;
        is_done.store(true, Ordering::Relaxed);
    };
    tokio::join!(join_all((0..32).map(client)), killer);
    let revision = range(&nodes[0], prefix("key")).await.header.unwrap().revision;
    assert_eq!(revision.unsigned_abs(), 1 + writes.into_inner());
}

#[tokio::test]
async fn node_without_a_leader_serves_only_serializable_reads() {
    let (mut cluster, leader, [left, other]) = started("").await;
    let mut kv = kv(&cluster, left).await;
    put(&kv, "key", "value").await;
    range(&kv, prefix("key")).await;
    cluster.kill(leader);
    cluster.kill(other);
    let maintenance = MaintenanceClient::new(channel(&cluster, left).await);
    let status = async || maintenance.clone().status(StatusRequest {}).await.unwrap().into_inner();
    until("the node to lose its leader", async || status().await.leader == 0).await;
    assert_eq!(status().await.errors, ["etcdserver: no leader"]);
    assert_eq!(range(&kv, serializable("key")).await.count, 1);
    let mut strict = with_long_timeout(serializable("key"));
    strict.metadata_mut().insert("hasleader", "true".parse().unwrap());
    assert_error(kv.range(strict).await, Code::Unavailable, "etcdserver: no leader");
}

/// The node has only an old snapshot, and does not know which of its later entries are committed.
#[tokio::test]
async fn restarted_node_shows_no_older_state_than_before() {
    let (mut cluster, leader, [left, other]) = started("raft: {snapshot: {entries: 20}}\n").await;
    for number in 0..50 {
        put(&kv(&cluster, left).await, "key", number.to_string()).await;
    }
    until("a snapshot", async || cluster.status(left).await.snapshot_index > 0).await;
    let last = put(&kv(&cluster, left).await, "key", "last").await;
    for id in [leader, other, left] {
        cluster.kill(id);
    }
    cluster.start(left);
    let mut kv = kv(&cluster, left).await;
    let mut with_short_timeout = Request::new(serializable("key"));
    with_short_timeout.set_timeout(std::time::Duration::from_millis(200));
    assert!(kv.range(with_short_timeout).await.is_err());
    let mut maintenance = MaintenanceClient::new(channel(&cluster, left).await);
    let status = maintenance.status(StatusRequest {}).await.unwrap().into_inner();
    assert_eq!((status.leader, status.header.unwrap().revision), (0, 0));
    let own = raft_sdk::Client::new(raft_sdk::Options::new([cluster.client_address(left)]));
    let stale = own.kv().read(raft_sdk::Read::new(raft_sdk::Keys::prefix("key")).stale()).await;
    assert_eq!(stale.unwrap().count, 1);

    let (found, ()) = tokio::join!(range(&kv, serializable("key")), async { cluster.start(other) });
    assert_eq!((found.header.unwrap().revision, &*found.kvs[0].value), (last, &b"last"[..]));
}

#[tokio::test]
async fn full_quota_shows_at_every_node_until_keys_are_deleted() {
    let (cluster, leader, [follower, _]) = started("  quota: 100KiB\n").await;
    let mut kv = kv(&cluster, follower).await;
    let alarms = async |id| {
        let mut maintenance = MaintenanceClient::new(channel(&cluster, id).await);
        let status = maintenance.status(StatusRequest {}).await.unwrap().into_inner();
        let alarms = maintenance.alarm(raft_api::etcd::AlarmRequest::default()).await.unwrap();
        (status.errors, alarms.into_inner().alarms.len())
    };
    for key in ["a", "b", "c"] {
        put(&kv, key, vec![0; 30_000]).await;
    }
    assert_eq!(alarms(leader).await, (vec![], 0));
    let rejected = kv.put(with_long_timeout(put_request("d", vec![0; 30_000]))).await;
    assert_error(rejected, Code::ResourceExhausted, "etcdserver: mvcc: database space exceeded");
    let mut txn = TxnRequest {
        success: ops([Op::RequestPut(put_request("d", vec![0; 30_000]))]),
        ..TxnRequest::default()
    };
    for _depth in 0..3 {
        let rejected = kv.txn(with_long_timeout(txn.clone())).await;
        assert_error(rejected, Code::ResourceExhausted, "database space exceeded");
        txn = TxnRequest { success: ops([Op::RequestTxn(txn)]), ..TxnRequest::default() };
    }
    let full = (vec![format!("memberID:{leader} alarm:NOSPACE ")], 1);
    for id in cluster.ids() {
        until("the alarm", async || alarms(id).await == full).await;
    }
    until("the warning", async || cluster.log(leader).contains("the quota is full")).await;
    put(&kv, "a", "").await;
    for id in cluster.ids() {
        assert_eq!(alarms(id).await, (vec![], 0));
    }
}

#[tokio::test]
async fn large_requests_are_rejected_and_large_responses_are_not() {
    let (cluster, _, [follower, _]) = started("etcd: {request_max: 1536KiB}\n").await;
    let mut kv = kv(&cluster, follower).await;
    let rejected = kv.put(put_request("key", vec![0; 3 * MIB / 2])).await;
    assert_error(rejected, Code::InvalidArgument, "etcdserver: request is too large");
    assert_error(
        kv.put(put_request("key", vec![0; 2 * MIB])).await,
        Code::ResourceExhausted,
        "large",
    );
    let success = ops((0..129).map(|key| Op::RequestPut(put_request(&key.to_string(), ""))));
    let rejected = kv.txn(TxnRequest { success, ..TxnRequest::default() }).await;
    assert_error(rejected, Code::InvalidArgument, "etcdserver: too many operations in txn request");

    let value = Bytes::from(vec![7; 3 * MIB / 2 - 100]);
    for key in 0..14 {
        put(&kv, &format!("key{key:02}"), value.clone()).await;
    }
    let all = range(&kv, prefix("key")).await;
    assert!(all.kvs.len() == 14 && all.kvs.iter().all(|pair| pair.value == value));
    // Each part fits in gRPC's default message limit.
    let mut limited = KvClient::new(channel(&cluster, follower).await);
    let parts = limited.range_stream(with_long_timeout(prefix("key"))).await;
    let mut parts = parts.unwrap().into_inner();
    let mut streamed = Vec::new();
    while let Some(part) = parts.message().await.unwrap() {
        streamed.extend(part.range_response.unwrap().kvs);
    }
    assert!(streamed == all.kvs);

    // Kubernetes gets the current value like this when it has lost a race.
    let create = TxnRequest {
        compare: vec![Compare { key: "key00".into(), ..Compare::default() }],
        success: ops([Op::RequestPut(put_request("key00", ""))]),
        failure: ops([Op::RequestRange(prefix("key00"))]),
    };
    let lost = kv.txn(with_long_timeout(create)).await.unwrap().into_inner();
    let Some(OpResult::ResponseRange(found)) = &lost.responses[0].response else { panic!() };
    assert!(!lost.succeeded && found.kvs[0].value == value);
}

/// The CPU time of the threads with this name, in ticks of 10 ms.
fn cpu_ticks(cluster: &Cluster, name: &str) -> u64 {
    let threads = std::fs::read_dir(format!("/proc/{}/task", cluster.pid(1))).unwrap();
    let stats =
        threads.filter_map(|thread| std::fs::read_to_string(thread.ok()?.path().join("stat")).ok());
    let ticks = stats.filter_map(|stat| {
        // utime and stime are the 14th and 15th field of the line.
        let fields = stat.split_once(&format!("({name}) "))?.1.split(' ');
        Some(fields.skip(11).take(2).map(|field| field.parse::<u64>().unwrap()).sum::<u64>())
    });
    ticks.sum()
}

#[tokio::test]
async fn huge_range_does_not_block_the_heartbeat_thread() {
    let mut cluster = Cluster::with(1, "etcd: {operations_max: 1000}\n");
    cluster.start(1);
    let mut kv = kv(&cluster, 1).await;
    for batch in 0..40 {
        let puts = (0..1000).map(|key| put_request(&format!("key{batch}/{key}"), key.to_string()));
        let success = ops(puts.map(Op::RequestPut));
        kv.txn(with_long_timeout(TxnRequest { success, ..TxnRequest::default() })).await.unwrap();
    }
    let largest = RangeRequest {
        sort_order: SortOrder::Descend.into(),
        sort_target: SortTarget::Value.into(),
        limit: 1,
        ..prefix("key")
    };
    let before = cpu_ticks(&cluster, "raft-server");
    assert!(before > 0, "the main thread has another name");
    until("the long-read thread to do work", async || {
        let found = range(&kv, largest.clone()).await;
        assert_eq!((found.count, &*found.kvs[0].value), (40_000, &b"999"[..]));
        cpu_ticks(&cluster, "long-reads") >= 30
    })
    .await;
    let main = cpu_ticks(&cluster, "raft-server") - before;
    assert!(main < 30, "{main}");
}

/// A node frees its state before it loads a snapshot. No read may see the empty state in between.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn reads_never_go_back_while_a_snapshot_is_loaded() {
    let _permit = Permit::load();
    let more = "raft: {snapshot: {entries: 1000000, bytes: 4MiB, trailing: 1}}\n";
    let (cluster, leader, [behind, other]) = started(more).await;
    let reader = kv(&cluster, behind).await;
    let writer = kv(&cluster, other).await;
    put(&writer, "first", "value").await;
    range(&reader, prefix("first")).await;
    cluster.signal(behind, Signal::SIGSTOP);
    // The leader sends an unresponsive follower at most 32 MiB plus one message, even if it
    // compacts its log meanwhile.
    for key in 0..36 {
        put(&writer, &format!("key{}", key % 8), vec![7; MIB]).await;
    }
    let unsent = cluster.status(leader).await.last_index;
    until("the other nodes to compact entries that the follower needs", async || {
        put(&writer, "key0", vec![7; MIB]).await;
        let firsts = [cluster.status(leader).await, cluster.status(other).await];
        firsts.iter().all(|status| unsent < status.first_index)
    })
    .await;
    let last = put(&writer, "last", "value").await;
    cluster.signal(behind, Signal::SIGCONT);
    let mut seen = 0;
    while seen < last {
        let found = range(&reader, serializable("first")).await;
        let revision = found.header.unwrap().revision;
        assert!(found.count == 1 && seen <= revision, "{found:?} after {seen}");
        seen = revision;
    }
    let scrape = Scrape::of(&cluster, behind).await;
    assert!(scrape.count("raft_snapshots_total", &[("what", "installed")]) > 0);
}

#[tokio::test]
async fn graceful_shutdown_completes_pending_calls() {
    let (mut cluster, _, [follower, _]) = started("").await;
    let channel = channel(&cluster, follower).await;
    let kv = KvClient::new(channel.clone());
    put(&kv, "key", "first").await;
    let (started_sender, body_started) = oneshot::channel();
    let (release, released) = oneshot::channel();
    let body = stream::once(async move {
        started_sender.send(()).unwrap();
        released.await.unwrap();
        put_request("key", "second")
    });
    let mut grpc = Grpc::new(channel);
    grpc.ready().await.unwrap();
    let path = "/etcdserverpb.KV/Put".try_into().unwrap();
    let call = grpc.client_streaming::<_, _, PutResponse, _>(
        Request::new(body),
        path,
        ProstCodec::default(),
    );
    let stop = async {
        body_started.await.unwrap();
        // The node accepts a connection's calls in order.
        range(&kv, prefix("key")).await;
        cluster.signal(follower, Signal::SIGTERM);
        release.send(()).unwrap();
    };
    let (response, ()) = tokio::join!(call, stop);
    match response {
        Ok(written) => assert_eq!(written.into_inner().header.unwrap().revision, 3),
        // The node waits only a short time for a slow leader, but it never just disconnects.
        late => assert_error(late, Code::Unavailable, "etcdserver: request timed out"),
    }
    assert!(cluster.ended(follower).await.success());
}

#[tokio::test]
async fn old_cluster_suggests_an_upgrade() {
    let mut cluster = crate::upgrade::bootstrapped_at_format_1();
    cluster.start_all();
    for id in cluster.ids() {
        let mut kv = kv(&cluster, id).await;
        let hint = "`raft-client upgrade`";
        assert_error(
            kv.put(with_long_timeout(put_request("key", ""))).await,
            Code::FailedPrecondition,
            hint,
        );
        assert_error(
            kv.range(with_long_timeout(prefix("key"))).await,
            Code::FailedPrecondition,
            hint,
        );
    }
}
