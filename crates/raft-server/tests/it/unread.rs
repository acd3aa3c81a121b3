//! Backpressure on clients that send many requests and do not read the responses.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::future::join_all;
use h2::client::{ResponseFuture, SendRequest};
use prost::Message;
use raft_api::pb;
use raft_kv::{Command, Query};
use test_support::{Cluster, TIME_LIMIT};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tonic::codegen::http::{Request, Version};

/// The number of calls of each type. Their responses total 480 MiB.
const CALLS: usize = 160;
const VALUE_BYTES: usize = 1 << 20;

/// The memory that a node may use for these calls: 32 MiB for the responses of a connection, 8 MiB
/// for the results of a turn, and space for a few values that are being encoded.
const MEMORY_MAX: usize = 128 << 20;

fn call(requests: &mut SendRequest<Bytes>, path: &str, message: &impl Message) -> ResponseFuture {
    let request = Request::post(format!("http://node:1{path}")).version(Version::HTTP_2);
    let request = request.header("content-type", "application/grpc").header("grpc-timeout", "1M");
    let request = request.body(()).unwrap();
    let (response, mut stream) = requests.send_request(request, false).unwrap();
    let mut body = BytesMut::new();
    raft_rpc::put(message, &mut body);
    stream.send_data(body.freeze(), true).unwrap();
    response
}

/// Reads a response. Returns the status of the call and the length of the response.
async fn read(response: ResponseFuture) -> (String, usize) {
    let (head, mut body) = response.await.unwrap().into_parts();
    let mut length = 0;
    while let Some(chunk) = body.data().await {
        let chunk = chunk.unwrap();
        length += chunk.len();
        body.flow_control().release_capacity(chunk.len()).unwrap();
    }
    let trailers = body.trailers().await.unwrap().unwrap_or(head.headers);
    (trailers["grpc-status"].to_str().unwrap().to_owned(), length)
}

/// Returns the process's peak RSS in bytes.
pub(crate) fn peak_memory(cluster: &Cluster, id: u64) -> usize {
    let status = std::fs::read_to_string(format!("/proc/{}/status", cluster.pid(id))).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    1024 * line.trim().strip_suffix(" kB").unwrap().parse::<usize>().unwrap()
}

/// Small requests with large responses do not exhaust a node's memory, for any request type. Reads
/// complete once the client drains them. A failed swap either completes or is rejected.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn unread_responses_have_a_limit() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", &vec![7; VALUE_BYTES]).await;
    let before = peak_memory(&cluster, 1);

    let socket = TcpStream::connect(cluster.client_address(1)).await.unwrap();
    let (requests, connection) = h2::client::handshake(socket).await.unwrap();
    let mut tasks = JoinSet::new();
    tasks.spawn(async move { drop(connection.await) });
    let mut requests = requests.ready().await.unwrap();
    let query = Query::Get { key: "key".into() }.encode();
    let query = pb::QueryRequest { data: query, consistency: 0 };
    let get = pb::GetRequest { key: "key".into(), consistency: 1 };
    let swap = Command::Cas { key: "key".into(), expected: None, value: None }.encode();
    let swap = pb::ProposeRequest { data: swap, session: None };
    let cas = pb::CasRequest { key: "key".into(), ..pb::CasRequest::default() };
    let mut reads = Vec::new();
    let mut swaps = Vec::new();
    for _ in 0..CALLS {
        reads.push(call(&mut requests, "/raft.v1.ManagementRpc/Query", &query));
        reads.push(call(&mut requests, "/raft.v1.Kv/Get", &get));
    }
    for _ in 0..CALLS / 2 {
        swaps.push(call(&mut requests, "/raft.v1.ManagementRpc/Propose", &swap));
        swaps.push(call(&mut requests, "/raft.v1.Kv/Cas", &cas));
    }

    // The node still serves other clients, even with long responses.
    for _ in 0..10 {
        assert_eq!(cluster.get("key").await.unwrap().len(), VALUE_BYTES);
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    let needed = peak_memory(&cluster, 1) - before;
    assert!(needed < MEMORY_MAX, "{} MiB", needed >> 20);

    // The responses are read concurrently, because they share the connection's flow-control window.
    let all = async {
        tokio::join!(join_all(reads.into_iter().map(read)), join_all(swaps.into_iter().map(read)))
    };
    let (reads, swaps) = tokio::time::timeout(TIME_LIMIT, all).await.unwrap();
    for (status, length) in reads {
        assert!(status == "0" && length > VALUE_BYTES, "{status}, {length} bytes");
    }
    for (status, length) in swaps {
        assert!(status == "0" || status == "8" && length == 0, "{status}, {length} bytes");
    }
    let needed = peak_memory(&cluster, 1) - before;
    assert!(needed < MEMORY_MAX, "{} MiB", needed >> 20);
}
