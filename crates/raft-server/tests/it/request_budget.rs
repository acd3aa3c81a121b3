//! Every route of the client port keeps its requests within one memory budget, and backpressure
//! closes no connection.

use std::future::poll_fn;
use std::net::SocketAddr;

use bytes::{BufMut as _, Bytes, BytesMut};
use futures_util::future::join_all;
use h2::client::{ResponseFuture, SendRequest};
use h2::{Reason, SendStream};
use nix::sys::signal::Signal;
use prost::Message as _;
use raft_api::{etcd, pb};
use serde_json::json;
use test_support::{Cluster, TIME_LIMIT, until};
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::codegen::http::Request;
use tonic::{Code, Status};

use crate::etcd_json::HttpClient;
use crate::users::routes::methods;

/// Requests may use 12 MiB, and small ones another 4 MiB.
const SETTINGS: &str = "  memory: 64MiB\n";

/// tonic reads these streams, and accepts only messages of up to 16 KiB.
const SHORT_STREAMS: [&str; 4] = [
    "/etcdserverpb.Lease/LeaseKeepAlive",
    "/etcdserverpb.Watch/Watch",
    "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
    "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
];

/// A raw HTTP/2 connection.
struct Connection {
    requests: SendRequest<Bytes>,
    local_address: SocketAddr,
    _task: JoinSet<Result<(), h2::Error>>,
}

struct Call {
    response: ResponseFuture,
    body: SendStream<Bytes>,
}

impl Connection {
    async fn to(cluster: &Cluster, id: u64) -> Self {
        Self::at(cluster.client_address(id)).await
    }

    async fn at(address: String) -> Self {
        let socket = TcpStream::connect(address).await.unwrap();
        socket.set_nodelay(true).unwrap();
        let local_address = socket.local_addr().unwrap();
        let (requests, connection) = h2::client::handshake(socket).await.unwrap();
        Self { requests, local_address, _task: JoinSet::from_iter([connection]) }
    }

    /// Starts a call, with a `grpc-timeout` unless it is empty.
    async fn open(&self, path: &str, timeout: &str) -> Call {
        let kind = if path.starts_with("/v3/") { "application/json" } else { "application/grpc" };
        let request = Request::post(format!("http://node{path}"))
            .header("content-type", kind)
            .header("grpc-timeout", timeout);
        let mut requests = self.requests.clone().ready().await.unwrap();
        let (response, body) = requests.send_request(request.body(()).unwrap(), false).unwrap();
        Call { response, body }
    }

    /// Announces a message of `length` bytes, and sends `sent` of them.
    async fn stall(&self, path: &str, timeout: &str, length: u32, sent: usize) -> Call {
        let mut call = self.open(path, timeout).await;
        let mut data = BytesMut::new();
        data.put_u8(0);
        data.put_u32(length);
        data.put_bytes(0, sent);
        call.body.send_data(data.freeze(), false).unwrap();
        call
    }

    async fn call(&self, path: &str, message: &impl prost::Message) -> Call {
        let mut call = self.open(path, "").await;
        call.body.send_data(framed(message), true).unwrap();
        call
    }
}

impl Call {
    /// Waits for the end of the call, and returns its data, or its error.
    async fn end(self) -> Result<Vec<u8>, Status> {
        let reading = async {
            let response = self.response.await.map_err(|error| Status::from_error(error.into()))?;
            let (head, mut body) = response.into_parts();
            let mut data = Vec::new();
            while let Some(chunk) = body.data().await {
                let chunk = chunk.map_err(|error| Status::from_error(error.into()))?;
                body.flow_control().release_capacity(chunk.len()).unwrap();
                data.extend(chunk);
            }
            let trailers = body.trailers().await.ok().flatten().unwrap_or(head.headers);
            let status = Status::from_header_map(&trailers);
            status.filter(|status| status.code() != Code::Ok).map_or(Ok(data), Err)
        };
        timeout(TIME_LIMIT, reading).await.expect("the call ends")
    }
}

fn framed(message: &impl prost::Message) -> Bytes {
    let mut out = BytesMut::new();
    raft_rpc::put(message, &mut out);
    out.freeze()
}

async fn started(size: usize) -> Cluster {
    let mut cluster = Cluster::with(size, SETTINGS);
    cluster.start_all();
    cluster.put("key", b"value").await;
    cluster
}

async fn await_held(cluster: &Cluster, what: &str, is_expected: impl Fn(u64) -> bool) {
    until(what, async || is_expected(cluster.memory(1).await.request_bytes)).await;
}

/// The routes come from the descriptors, so this covers a new method without any change.
#[tokio::test]
async fn every_route_limits_oversized_stalled_and_cancelled_requests() {
    const SENT: usize = 10_000;
    let cluster = started(1).await;
    let connection = Connection::to(&cluster, 1).await;
    let mut paths = methods();
    paths.retain(|path| raft_etcd::unsupported(path).is_none());
    paths.retain(|path| !SHORT_STREAMS.contains(&path.as_str()));

    for path in SHORT_STREAMS {
        // tonic's reflection service ends its stream without an error.
        let ended = connection.stall(path, "", 17 << 10, 0).await.end().await;
        assert!(ended.is_err() || path.contains("Reflection"), "{path}");
    }
    for path in &paths {
        let error = connection.stall(path, "", 1 << 30, 0).await.end().await.expect_err(path);
        assert_eq!(error.code(), Code::ResourceExhausted, "{path}: {error:?}");
    }

    paths.push("/v3/kv/put".to_owned());
    for path in &paths {
        let mut call = connection.stall(path, "", 16_000, SENT).await;
        await_held(&cluster, &format!("a permit for {path}"), |held| SENT as u64 <= held).await;
        call.body.send_reset(Reason::CANCEL);
        await_held(&cluster, &format!("{path} to be cancelled"), |held| held == 0).await;
    }

    let expire = paths.iter().map(async |path| {
        let mut call = connection.stall(path, "200m", 16_000, SENT).await;
        let reset = poll_fn(|context| call.body.poll_reset(context));
        drop(timeout(TIME_LIMIT, reset).await.expect(path));
    });
    join_all(expire).await;
    await_held(&cluster, "the deadlines", |held| held == 0).await;
}

#[tokio::test]
async fn a_short_limit_applies_to_grpc_and_json() {
    let cluster = started(1).await;
    let connection = Connection::to(&cluster, 1).await;
    let name = "a".repeat(17 << 10);
    let login = etcd::AuthenticateRequest { name: name.clone(), password: String::new() };
    let error = connection.call("/etcdserverpb.Auth/Authenticate", &login).await.end().await;
    assert_eq!(error.unwrap_err().code(), Code::ResourceExhausted);

    let mut http = HttpClient::http1(&cluster).await;
    let (_, response) = http.call("auth/authenticate", &json!({"name": name})).await;
    assert_eq!(response["code"], i32::from(Code::ResourceExhausted), "{response}");
}

/// Without a quorum, writes keep their permits. Each API then reports the overload in its own way,
/// and small requests and operators are still served.
#[tokio::test]
async fn all_apis_share_one_budget() {
    let mut cluster = started(2).await;
    cluster.kill(2);
    let connection = Connection::to(&cluster, 1).await;
    let put = |bytes| pb::PutRequest {
        key: "key".into(),
        value: vec![0; bytes].into(),
        ..pb::PutRequest::default()
    };
    // Each message is a single frame, because uploads cannot fill the whole budget.
    let mut waiting = Vec::new();
    for (count, path) in (1..=96).zip(["/raft.v1.Kv/Put", "/etcdserverpb.KV/Put"].iter().cycle()) {
        let mut call = connection.open(path, "1H").await;
        call.body.send_data(framed(&put((128 << 10) - 4105)), true).unwrap();
        waiting.push(call);
        await_held(&cluster, path, |held| count << 17 == held).await;
    }

    let large = put(5000);
    let error = connection.call("/etcdserverpb.KV/Put", &large).await.end().await.unwrap_err();
    assert_eq!(error.message(), "etcdserver: too many requests");
    let error = connection.call("/raft.v1.Kv/Put", &large).await.end().await.unwrap_err();
    assert_eq!(error.code(), Code::ResourceExhausted);
    assert!(error.metadata().get_bin("raft-header-bin").is_some());
    let propose = pb::ProposeRequest { data: vec![0; 5000].into(), session: None };
    let peer = Connection::at(cluster.peer_address(1)).await;
    for (connection, path) in [
        (&connection, "/raft.v1.ManagementRpc/Propose"),
        (&connection, "/raft.v1.ManagementRpc/ProposeStream"),
        (&peer, "/raft.v1.Forward/Propose"),
    ] {
        let response = connection.call(path, &propose).await.end().await.unwrap();
        let response = pb::ProposeResponse::decode(&response[5..]).unwrap();
        assert_eq!(response.refusal(), pb::Refusal::Overloaded, "{path}");
    }

    let stale = pb::GetRequest { key: "key".into(), consistency: pb::Consistency::Stale.into() };
    connection.call("/raft.v1.Kv/Get", &stale).await.end().await.unwrap();
    for _ in 0..1024 {
        let mut call = connection.open("/raft.v1.Kv/Put", "1H").await;
        call.body.send_data(framed(&put(0)), true).unwrap();
        waiting.push(call);
    }
    connection.call("/raft.v1.Kv/Get", &stale).await.end().await.unwrap_err();
    cluster.status(1).await;

    drop(waiting);
    await_held(&cluster, "the cancellations", |held| held == 0).await;
}

#[tokio::test]
async fn stalled_uploads_block_no_complete_request() {
    let cluster = started(1).await;
    let connection = Connection::to(&cluster, 1).await;
    let path = "/raft.v1.Kv/Put";
    let error = connection.stall(path, "", 13 << 20, 0).await.end().await.unwrap_err();
    assert!(error.message().contains("too large"), "{error:?}");

    let mut stalled = Vec::new();
    for count in 1..=8 {
        stalled.push(connection.stall(path, "", 4_000_000, (1 << 20) - 4101).await);
        await_held(&cluster, "an upload", |held| count << 20 == held).await;
    }
    connection.stall(path, "", 4_000_000, 10_000).await.end().await.unwrap_err();
    let put = pb::PutRequest { key: "key".into(), value: vec![0; 100_000].into(), session: None };
    connection.call(path, &put).await.end().await.unwrap();

    // A call is charged even before its first byte.
    stalled.push(connection.open(path, "").await);
    await_held(&cluster, "an empty upload", |held| (8 << 20) + 4096 == held).await;
}

/// etcd's Go client sends each renewal in its own frame, and repeats it until it is answered.
#[tokio::test]
async fn a_window_of_tiny_messages_closes_no_connection() {
    const RENEWALS: usize = 30_000;
    let cluster = started(2).await;
    let leader = cluster.leader().await;
    let connection = Connection::to(&cluster, leader).await;
    let mut call = connection.open("/etcdserverpb.Lease/LeaseKeepAlive", "").await;
    cluster.signal(3 - leader, Signal::SIGSTOP);
    let renewal = framed(&etcd::LeaseKeepAliveRequest { id: 1 });
    for _ in 0..RENEWALS {
        call.body.send_data(renewal.clone(), false).unwrap();
    }
    // Capacity is assigned only after the queued frames are sent.
    call.body.reserve_capacity(1);
    poll_fn(|context| call.body.poll_capacity(context)).await.unwrap().unwrap();
    let status = pb::StatusRequest::default();
    for _ in 0..RENEWALS / 1000 {
        connection.call("/raft.v1.ManagementRpc/Status", &status).await.end().await.unwrap();
    }
    cluster.signal(3 - leader, Signal::SIGCONT);
    // The paused follower's connection may have been closed meanwhile.
    let log = cluster.log(leader);
    let mut closed = log.lines().filter(|line| line.contains("closed a connection"));
    assert!(!closed.any(|line| line.ends_with(&connection.local_address.to_string())), "{log}");
}

#[tokio::test]
async fn a_node_logs_why_it_closes_a_connection() {
    let cluster = started(1).await;
    let mut socket = TcpStream::connect(cluster.client_address(1)).await.unwrap();
    socket.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    // An empty SETTINGS frame, and then a DATA frame on stream 0.
    socket.write_all(&[0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]).await.unwrap();
    cluster.wait_for_log(1, "closed a connection: ");
}
