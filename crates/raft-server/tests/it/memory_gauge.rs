//! Workloads whose memory use the node's estimates miss. The node must measure its actual usage,
//! and stay within twice `storage.memory`.

use bytes::{BufMut as _, Bytes};
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::request_op::Request as Op;
use raft_api::etcd::{DeleteRangeRequest, PutRequest, RequestOp, TxnRequest};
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

/// File-backed pages do not count, because the kernel can reclaim them.
fn assert_within_limit(cluster: &Cluster) {
    let status = std::fs::read_to_string(format!("/proc/{}/status", cluster.pid(1)));
    let status = status.expect("the node is running");
    let kibibytes = status.lines().find_map(|line| {
        line.strip_prefix("RssFile:")?.trim().strip_suffix(" kB")?.parse::<usize>().ok()
    });
    let file_backed = 1024 * kibibytes.expect("the kernel reports RssFile");
    let peak = peak_memory(cluster, 1) - file_backed;
    assert!(peak <= 128 << 20, "{} MiB", peak >> 20);
}

/// Each call sends all but the last byte of a 1 MiB message, which tonic buffers.
#[tokio::test]
async fn node_closes_connections_that_fill_its_memory() {
    let cluster = started().await;
    let socket = TcpStream::connect(cluster.client_address(1)).await.unwrap();
    let (mut requests, connection) = h2::client::handshake(socket).await.unwrap();
    let mut body = vec![0];
    body.put_u32(1 << 20);
    body.put_bytes(0, (1 << 20) - 1);
    let body = Bytes::from(body);
    let mut calls = Vec::new();
    for _ in 0..300 {
        let request = Request::post("http://node:1/etcdserverpb.Lease/LeaseGrant");
        let request = request.version(Version::HTTP_2).header("content-type", "application/grpc");
        requests = requests.ready().await.unwrap();
        let (response, mut stream) =
            requests.send_request(request.body(()).unwrap(), false).unwrap();
        stream.send_data(body.clone(), false).unwrap();
        calls.push((response, stream));
    }
    drop(timeout(TIME_LIMIT, connection).await.expect("the node closes the connection"));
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
