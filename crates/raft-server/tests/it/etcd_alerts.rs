//! However a client leaves a call, `etcdHighNumberOfFailedGRPCRequests` does not count a failure.

use std::collections::BTreeMap;

use bytes::{BufMut as _, Bytes};
use h2::client::{ResponseFuture, SendRequest};
use h2::{Reason, SendStream};
use hyper::Request;
use prost::Message;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{LeaseKeepAliveRequest, WatchCreateRequest, WatchRequest};
use serde_json::json;
use test_support::{Cluster, until, within};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use crate::etcd_json::HttpClient;
use crate::scrape::Scrape;

/// The name of a lock that is held throughout a test.
const LOCK: &str = "job";
const LOCK_BASE64: &str = "am9i";

/// The lease of the lock's holder.
const LEASE: i64 = 7;

/// How a client leaves a call.
#[derive(Clone, Copy, Debug)]
enum Departure {
    Reset(Reason),
    Disconnect,
}

const DEPARTURES: [Departure; 3] =
    [Departure::Reset(Reason::CANCEL), Departure::Reset(Reason::NO_ERROR), Departure::Disconnect];

/// A gRPC call on its own connection.
struct Call {
    requests: SendStream<Bytes>,
    response: ResponseFuture,
    connection: JoinSet<Result<(), h2::Error>>,
    _client: SendRequest<Bytes>,
}

impl Call {
    async fn start(cluster: &Cluster, path: &str) -> Self {
        let address = cluster.client_address(1);
        let socket = TcpStream::connect(&address).await.unwrap();
        socket.set_nodelay(true).unwrap();
        let (client, connection) = h2::client::handshake(socket).await.unwrap();
        let connection = JoinSet::from_iter([connection]);
        let mut client = client.ready().await.unwrap();
        let head = Request::post(format!("http://{address}/{path}"));
        let head = head.header("content-type", "application/grpc").body(()).unwrap();
        let (response, requests) = client.send_request(head, false).unwrap();
        Self { requests, response, connection, _client: client }
    }

    fn leave(&mut self, departure: Departure) {
        match departure {
            Departure::Reset(reason) => self.requests.send_reset(reason),
            Departure::Disconnect => self.connection.abort_all(),
        }
    }
}

fn framed(message: &impl Message) -> Bytes {
    let mut frame = vec![0];
    frame.put_u32(message.encoded_len().try_into().unwrap());
    message.encode(&mut frame).unwrap();
    frame.into()
}

/// Starts a node whose data exceeds a stream's flow-control window.
async fn started() -> Cluster {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("large", &vec![0; 300_000]).await;
    let mut client = HttpClient::http1(&cluster).await;
    for (path, body) in [
        ("lease/grant", json!({ "ID": LEASE, "TTL": 600 })),
        ("lock/lock", json!({ "name": LOCK_BASE64, "lease": LEASE })),
    ] {
        let (code, response) = client.call(path, &body).await;
        assert_eq!(code, 200, "{response}");
    }
    cluster
}

/// The totals of a counter over all methods, by status code.
fn totals(scrape: &Scrape, counter: &str) -> BTreeMap<String, u64> {
    let mut totals = BTreeMap::new();
    for ((name, labels), value) in &scrape.samples {
        if name == counter {
            let code = labels.get("grpc_code").cloned().unwrap_or_default();
            *totals.entry(code).or_default() += value.parse::<u64>().unwrap();
        }
    }
    totals
}

/// Waits until `count` calls are open, and returns the completed calls by status code.
async fn await_open_calls(cluster: &Cluster, count: u64) -> BTreeMap<String, u64> {
    until("the number of open calls", async || {
        let scrape = Scrape::of(cluster, 1).await;
        let started: u64 = totals(&scrape, "grpc_server_started_total").values().sum();
        let handled = totals(&scrape, "grpc_server_handled_total");
        (started == handled.values().sum::<u64>() + count).then_some(handled)
    })
    .await
}

/// Leaves the only open call, and checks how it is counted.
async fn assert_cancelled(cluster: &Cluster, path: &str, mut call: Call, departure: Departure) {
    let mut expected = await_open_calls(cluster, 1).await;
    *expected.entry("Canceled".to_owned()).or_default() += 1;
    call.leave(departure);
    assert_eq!(await_open_calls(cluster, 0).await, expected, "{path}: {departure:?}");
}

#[tokio::test]
async fn abandoned_grpc_stream_counts_as_cancelled() {
    let cluster = started().await;
    let create = WatchCreateRequest { key: LOCK.into(), ..WatchCreateRequest::default() };
    let watch = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    for (path, request, is_last) in [
        ("etcdserverpb.Watch/Watch", framed(&watch), false),
        ("etcdserverpb.Watch/Watch", framed(&watch), true),
        ("etcdserverpb.Lease/LeaseKeepAlive", framed(&LeaseKeepAliveRequest { id: LEASE }), false),
        ("etcdserverpb.Maintenance/Snapshot", framed(&()), true),
        ("v3electionpb.Election/Observe", framed(&LOCK.to_owned()), true),
    ] {
        for departure in DEPARTURES {
            let mut call = Call::start(&cluster, path).await;
            call.requests.send_data(request.clone(), is_last).unwrap();
            let mut responses = within(&mut call.response).await.unwrap().into_body();
            within(responses.data()).await.unwrap().unwrap();
            assert_cancelled(&cluster, path, call, departure).await;
        }
    }
}

#[tokio::test]
async fn call_abandoned_before_its_response_counts_as_cancelled() {
    let cluster = started().await;
    let name = framed(&LOCK.to_owned());
    for path in ["v3lockpb.Lock/Lock", "v3electionpb.Election/Campaign"] {
        for departure in DEPARTURES {
            let mut call = Call::start(&cluster, path).await;
            call.requests.send_data(name.clone(), true).unwrap();
            assert_cancelled(&cluster, path, call, departure).await;
        }
    }
}

#[tokio::test]
async fn abandoned_json_stream_does_not_count_as_failed() {
    let cluster = started().await;
    for (path, body) in [
        ("watch", json!({ "create_request": { "key": LOCK_BASE64 } })),
        ("lease/keepalive", json!({ "ID": LEASE })),
        ("maintenance/snapshot", json!({})),
        ("election/observe", json!({ "name": LOCK_BASE64 })),
    ] {
        for mut client in HttpClient::both(&cluster).await {
            let line = client.stream(path, &body).await.next().await.unwrap();
            assert!(line["result"].is_object(), "{path}: {line}");
        }
        let handled = await_open_calls(&cluster, 0).await;
        assert!(handled.keys().eq(["Canceled", "OK"]), "{path}: {handled:?}");
    }
}

/// Pigsty's dashboards and Zabbix's template read these.
#[tokio::test]
async fn store_gauges_have_etcds_names() {
    let cluster = started().await;
    let mut client = HttpClient::http1(&cluster).await;
    assert_eq!(client.call("kv/compaction", &json!({ "revision": 2 })).await.0, 200);
    let scrape = Scrape::of(&cluster, 1).await;
    let value = |name: &str| &scrape.samples[&(name.to_owned(), BTreeMap::new())];
    for (name, expected) in [
        ("keys_total", "2"),
        ("current_revision", "3"),
        ("compact_revision", "2"),
        ("watcher_total", "0"),
    ] {
        assert_eq!(value(&format!("etcd_debugging_mvcc_{name}")), expected, "{name}");
    }
    assert!(value("process_max_fds").parse::<u64>().unwrap() > 0);
}
