//! Workloads whose memory use the node's estimates miss. The node must measure its actual usage,
//! stay within twice `storage.memory`, and return freed memory after a peak.

use bytes::{BufMut as _, Bytes};
use futures_util::future::join_all;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::maintenance_client::MaintenanceClient;
use raft_api::etcd::request_op::Request as Op;
use raft_api::etcd::{
    CompactionRequest, DefragmentRequest, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp,
    TxnRequest,
};
use test_support::{Cluster, TIME_LIMIT, connect, until};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tonic::codegen::http::{Request, Version};
use tonic::transport::Channel;

use crate::unread::peak_memory;

async fn started() -> Cluster {
    let mut cluster = Cluster::with(1, "  memory: 64MiB\n");
    cluster.start(1);
    cluster.put("first", b"").await;
    cluster
}

/// Reads a size from the process status, in bytes.
fn status_bytes(cluster: &Cluster, field: &str) -> usize {
    let status = std::fs::read_to_string(format!("/proc/{}/status", cluster.pid(1)));
    let status = status.expect("the node is running");
    let kibibytes = status.lines().find_map(|line| {
        line.strip_prefix(field)?.trim().strip_suffix(" kB")?.parse::<usize>().ok()
    });
    1024 * kibibytes.expect("the kernel reports the field")
}

/// File-backed pages do not count, because the kernel can reclaim them.
fn assert_within_limit(cluster: &Cluster) {
    let peak = peak_memory(cluster, 1) - status_bytes(cluster, "RssFile:");
    assert!(peak <= 128 << 20, "{} MiB", peak >> 20);
}

/// No budget covers tonic's buffer for a reflection stream. Each stream stalls just before the end
/// of a 16 KiB message.
#[tokio::test]
async fn node_closes_connections_that_fill_its_memory() {
    const PATH: &str = "http://node:1/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
    let cluster = started().await;
    let mut body = vec![0];
    body.put_u32(16 << 10);
    body.put_bytes(0, (16 << 10) - 1);
    let body = Bytes::from(body);
    let mut calls = Vec::new();
    let mut connections = Vec::new();
    for _ in 0..3 {
        let socket = TcpStream::connect(cluster.client_address(1)).await.unwrap();
        let mut builder = h2::client::Builder::new();
        let handshake = builder.initial_max_send_streams(4000).handshake(socket);
        let (mut requests, connection) = handshake.await.unwrap();
        for _ in 0..4000 {
            let request = Request::post(PATH).version(Version::HTTP_2);
            let request = request.header("content-type", "application/grpc").body(()).unwrap();
            let (response, mut stream) = requests.send_request(request, false).unwrap();
            stream.send_data(body.clone(), false).unwrap();
            calls.push((response, stream));
        }
        connections.push(connection);
    }
    timeout(TIME_LIMIT, join_all(connections)).await.expect("the node closes the connections");
    assert_within_limit(&cluster);
    cluster.put("later", b"").await;
}

/// Runs a transaction, retrying under memory pressure. Returns `false` if it exceeds the quota.
async fn write(kv: &mut KvClient<Channel>, ops: impl Iterator<Item = Op>) -> bool {
    let success = ops.map(|op| RequestOp { request: Some(op) }).collect();
    let txn = TxnRequest { success, ..TxnRequest::default() };
    until("free memory", async || match kv.txn(txn.clone()).await {
        Ok(_) => Ok(true),
        Err(status) if status.message().ends_with("database space exceeded") => Ok(false),
        Err(status) => Err(status),
    })
    .await
}

/// Each round fills the quota with values of one size, and deletes 15 of every 16. This fragments
/// the heap: the allocator cannot reuse the gaps for the other sizes of later rounds.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn node_recovers_from_heap_fragmentation() {
    let cluster = started().await;
    let mut kv = KvClient::new(connect(&cluster.client_address(1)).await);
    for len in [1000, 1500, 2000, 3000, 4000] {
        let key = |batch: usize, number: usize| Bytes::from(format!("{len}/{batch}/{number:03}"));
        let put = |key| {
            Op::RequestPut(PutRequest { key, value: vec![7; len].into(), ..Default::default() })
        };
        let mut batches = 0;
        while write(&mut kv, (0..128).map(|number| put(key(batches, number)))).await {
            batches += 1;
        }
        assert!(batches * 128 * len > 20 << 20, "{batches} transactions with {len} bytes");
        for batch in 0..batches {
            let ranges = (0..128).step_by(16).map(|first| {
                Op::RequestDeleteRange(DeleteRangeRequest {
                    key: key(batch, first + 1),
                    range_end: key(batch, first + 16),
                    prev_kv: false,
                })
            });
            assert!(write(&mut kv, ranges).await);
        }
    }
    assert_within_limit(&cluster);
}

/// Writes 40 MB to each allocator, far below the memory limit. Then deletes and compacts all but a
/// few scattered values.
async fn after_peak() -> Cluster {
    let mut cluster = Cluster::with(1, "  memory: 2GiB\n");
    cluster.start(1);
    cluster.put("first", b"").await;
    let mut kv = KvClient::new(connect(&cluster.client_address(1)).await);
    for batch in 0..80 {
        let len = if batch % 2 == 0 { 8000 } else { 100_000 };
        let puts = (0..1_000_000 / len).map(|number| {
            let prefix = if number == 0 && batch % 9 == 0 { "kept" } else { "peak" };
            let key = format!("{prefix}/{batch}/{number}").into();
            Op::RequestPut(PutRequest { key, value: vec![7; len].into(), ..Default::default() })
        });
        assert!(write(&mut kv, puts).await);
    }
    assert!(check_shrunk(&cluster).is_err());

    let peak =
        DeleteRangeRequest { key: "peak/".into(), range_end: "peak0".into(), prev_kv: false };
    let deleted_at = kv.delete_range(peak).await.unwrap().into_inner().header.unwrap().revision;
    cluster.put("later", b"").await;
    kv.compact(CompactionRequest { revision: deleted_at + 1, physical: true }).await.unwrap();
    cluster
}

fn check_shrunk(cluster: &Cluster) -> Result<(), String> {
    let mebibytes = status_bytes(cluster, "RssAnon:") >> 20;
    if mebibytes < 36 { Ok(()) } else { Err(format!("{mebibytes} MiB")) }
}

#[tokio::test]
async fn node_returns_freed_memory_after_a_peak() {
    let cluster = after_peak().await;
    until("a small process", async || check_shrunk(&cluster)).await;
}

/// Consecutive calls leave no time for an automatic pass.
#[tokio::test]
async fn defragment_returns_freed_memory_and_keeps_the_data() {
    let cluster = after_peak().await;
    let channel = connect(&cluster.client_address(1)).await;
    let mut maintenance = MaintenanceClient::new(channel.clone());
    until("a small process", async || {
        maintenance.defragment(DefragmentRequest {}).await.unwrap();
        check_shrunk(&cluster)
    })
    .await;

    let kept =
        RangeRequest { key: "kept/".into(), range_end: "kept0".into(), ..Default::default() };
    let kept = KvClient::new(channel).range(kept).await.unwrap().into_inner().kvs;
    assert_eq!(kept.len(), 9);
    assert!(kept.iter().all(|pair| pair.value.iter().all(|&byte| byte == 7)));
}
