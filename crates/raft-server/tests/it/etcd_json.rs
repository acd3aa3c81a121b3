//! etcd's JSON gateway and the monitoring endpoints on the client port, over HTTP/1.1 and HTTP/2.

mod fuzz;

use std::process::Command;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use test_support::{Cluster, TIME_LIMIT, connect, until};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::body::Body;
use tonic::transport::Channel;
use tower::ServiceExt as _;

use crate::api_page::run;
use crate::scrape::Scrape;
use crate::{permissions, tls};

/// A single connection.
pub(crate) enum HttpClient {
    Http1 { sender: SendRequest<Body>, _task: JoinSet<hyper::Result<()>> },
    Http2(Channel),
}

impl HttpClient {
    pub(crate) async fn http1(cluster: &Cluster) -> Self {
        let socket = TcpStream::connect(cluster.client_address(1)).await.unwrap();
        socket.set_nodelay(true).unwrap();
        let (sender, connection) = handshake(TokioIo::new(socket)).await.unwrap();
        let mut task = JoinSet::new();
        task.spawn(connection);
        Self::Http1 { sender, _task: task }
    }

    pub(crate) async fn both(cluster: &Cluster) -> [Self; 2] {
        [Self::http1(cluster).await, Self::Http2(connect(&cluster.client_address(1)).await)]
    }

    async fn send(&mut self, mut request: Request<Body>) -> Response<Body> {
        request.headers_mut().insert("host", "node".try_into().unwrap());
        let sending = async {
            match self {
                Self::Http1 { sender, .. } => {
                    sender.ready().await.unwrap();
                    sender.send_request(request).await.unwrap().map(Body::new)
                }
                Self::Http2(channel) => channel.clone().oneshot(request).await.unwrap(),
            }
        };
        timeout(TIME_LIMIT, sending).await.unwrap()
    }

    /// Returns the status code and the body.
    async fn text(&mut self, request: Request<Body>) -> (u16, String) {
        let (head, body) = self.send(request).await.into_parts();
        let body = timeout(TIME_LIMIT, body.collect()).await.unwrap().unwrap().to_bytes();
        (head.status.as_u16(), String::from_utf8(body.into()).unwrap())
    }

    /// Returns the status code and the JSON response.
    pub(crate) async fn call(&mut self, path: &str, body: &Value) -> (u16, Value) {
        let (code, text) = self.text(post(path, body.to_string())).await;
        (code, serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}")))
    }

    /// Opens a stream.
    pub(crate) async fn stream(&mut self, path: &str, body: &Value) -> Lines {
        let response = self.send(post(path, body.to_string())).await;
        assert_eq!(response.status(), 200);
        Lines { body: response.into_body(), buffer: Vec::new() }
    }
}

/// Reads the body of a stream, which has one JSON value per line.
pub(crate) struct Lines {
    body: Body,
    buffer: Vec<u8>,
}

impl Lines {
    pub(crate) async fn next(&mut self) -> Option<Value> {
        loop {
            if let Some(end) = self.buffer.iter().position(|&byte| byte == b'\n') {
                let line: Vec<u8> = self.buffer.drain(..=end).collect();
                return Some(serde_json::from_slice(&line).unwrap());
            }
            let frame = timeout(TIME_LIMIT, self.body.frame()).await.unwrap()?.unwrap();
            self.buffer.extend_from_slice(frame.data_ref().unwrap());
        }
    }
}

fn post(path: &str, body: impl Into<Bytes>) -> Request<Body> {
    Request::post(format!("/v3/{path}")).body(Body::new(Full::new(body.into()))).unwrap()
}

fn get(path: &str) -> Request<Body> {
    Request::get(path).body(Body::empty()).unwrap()
}

fn with(name: &'static str, value: &str, mut request: Request<Body>) -> Request<Body> {
    request.headers_mut().insert(name, value.try_into().unwrap());
    request
}

fn key(key: &str) -> Value {
    json!({ "key": STANDARD.encode(key) })
}

async fn started() -> Cluster {
    let mut cluster = Cluster::with(1, "etcd: {request_max: 512KiB}\n");
    cluster.start(1);
    cluster.put("first", b"").await;
    cluster
}

#[tokio::test]
async fn large_values_pass_calls_and_watches() {
    let cluster = started().await;
    let value = STANDARD.encode(vec![7; 200_000]);
    let pairs = HttpClient::both(&cluster).await.into_iter().zip(HttpClient::both(&cluster).await);
    for (mut client, mut watcher) in pairs {
        let range = json!({ "key": "YQ==", "range_end": "Yg==" });
        let mut lines = watcher.stream("watch", &json!({ "create_request": range })).await;
        assert_eq!(lines.next().await.unwrap()["result"]["created"], true);
        for key in ["YTE=", "YTI="] {
            assert_eq!(client.call("kv/put", &json!({ "key": key, "value": value })).await.0, 200);
            let kv = &lines.next().await.unwrap()["result"]["events"][0]["kv"];
            assert!(kv["key"] == key && kv["value"] == value);
        }
        let (_, read) = client.call("kv/range", &range).await;
        assert!(read["count"] == "2" && read["kvs"][1]["value"] == value);
    }
    let watchers = async || Scrape::of(&cluster, 1).await.count("raft_watchers", &[]);
    until("the watchers to close with their clients", async || watchers().await == 0).await;
    let scrape = Scrape::of(&cluster, 1).await;
    let put = [("grpc_type", "unary"), ("grpc_service", "etcdserverpb.KV"), ("grpc_method", "Put")];
    assert_eq!(scrape.count("grpc_server_handling_seconds_count", &put), 4);
    let handled = |method: &[_], code| {
        scrape.count("grpc_server_handled_total", &[method, &[("grpc_code", code)]].concat())
    };
    let service = ("grpc_service", "etcdserverpb.Watch");
    let watch = [("grpc_type", "bidi_stream"), service, ("grpc_method", "Watch")];
    assert_eq!((handled(&put, "OK"), handled(&watch, "Canceled")), (4, 2));
}

#[tokio::test]
async fn rejected_requests_change_nothing_and_keep_their_connection() {
    let cluster = started().await;
    let put = |bytes| {
        let put = json!({ "key": "YQ==", "value": "A".repeat(bytes) });
        post("kv/put", put.to_string())
    };
    for mut client in HttpClient::both(&cluster).await {
        // The large requests take time to encode, and a connection that is silent for 8 s counts as
        // HTTP/2.
        assert_eq!(client.text(get("/livez")).await.0, 200);
        for (request, code, text) in [
            (with("origin", "http://page.example", put(0)), 403, "Origin"),
            (with("origin", "null", get("/metrics")), 403, "Origin"),
            (put(800_000), 400, "etcdserver: request is too large"),
            (put(1_500_000), 429, "the request exceeds 1048576 bytes"),
            (put(3_000_000), 429, "the request body exceeds 2097152 bytes"),
            (get("/v3/kv/put"), 501, "Method Not Allowed"),
            (post("kv/nothing", ""), 404, "Not Found"),
            (post("maintenance/downgrade", ""), 501, "cannot be lowered"),
            (post("watch", "{"), 400, r#""grpc_code":3"#),
        ] {
            let (status, body) = client.text(request).await;
            assert!(status == code && body.contains(text), "{text}: {status} {body:?}");
        }
        assert_eq!(client.call("kv/range", &key("a")).await.1["kvs"], Value::Null);
    }
}

#[tokio::test]
async fn streams_and_missing_bodies_time_out() {
    let cluster = started().await;
    let mut client = HttpClient::http1(&cluster).await;
    let watch = post("watch", json!({ "create_request": key("a") }).to_string());
    let (_, text) = client.text(with("grpc-timeout", "200m", watch)).await;
    assert!(text.lines().last().unwrap().contains(r#""grpc_code":4"#), "{text}");
    let head = "POST /v3/kv/put HTTP/1.1\r\nGrpc-Timeout: 50m\r\nContent-Length: 9\r\n\r\n{";
    let response = fuzz::exchange(&cluster, head.as_bytes(), fuzz::Ending::Wait).await;
    assert!(response.starts_with("HTTP/1.1 504 "), "{response}");
}

#[tokio::test]
async fn empty_cluster_reports_its_versions_and_no_size_of_zero() {
    let mut cluster = Cluster::with(1, "  quota: 100KiB\n");
    cluster.start(1);
    cluster.leader().await;
    let mut client = HttpClient::http1(&cluster).await;
    let (_, status) = client.call("maintenance/status", &json!({})).await;
    for (field, expected) in [
        ("version", json!("3.7.1")),
        ("storageVersion", json!("3.7.0")),
        ("dbSize", json!("1")),
        ("dbSizeInUse", json!("1")),
        ("dbSizeQuota", json!("102400")),
        ("downgradeInfo", json!({})),
    ] {
        assert_eq!(status[field], expected, "{field}");
    }
    let mut snapshot = client.stream("maintenance/snapshot", &json!({})).await;
    assert_eq!(snapshot.next().await.unwrap()["result"]["version"], "3.7.0");

    let scrape = Scrape::of(&cluster, 1).await;
    assert_eq!(scrape.count("etcd_cluster_version", &[("cluster_version", "3.7")]), 1);
    for name in ["etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes"] {
        assert_eq!(scrape.count(name, &[]), 1);
    }
}

#[tokio::test]
async fn pages_are_served_without_a_leader() {
    let mut cluster = Cluster::new(3);
    cluster.start(1);
    Scrape::of(&cluster, 1).await;
    for mut client in HttpClient::both(&cluster).await {
        for (path, code, text) in [
            ("/version", 200, r#""etcdcluster":"3.7.0""#),
            ("/version", 200, r#""storage":"3.7.0""#),
            ("/livez", 200, "ok"),
            ("/readyz", 503, "no leader"),
            ("/health", 503, r#""health":"false""#),
            ("/metrics", 200, "\netcd_server_has_leader 0\n"),
            ("/v2/keys", 404, "only etcd's v3 API"),
        ] {
            let (status, body) = client.text(get(path)).await;
            assert!(status == code && body.contains(text), "{path}: {status} {body:?}");
        }
    }
}

#[tokio::test]
async fn silent_clients_can_use_both_versions_of_http() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.leader().await;
    let mut waiting = TcpStream::connect(cluster.client_address(1)).await.unwrap();
    // A pool opens a connection some seconds before its first request.
    let mut pooled = TcpStream::connect(cluster.client_address(1)).await.unwrap();
    timeout(Duration::from_secs(3), pooled.read_u8()).await.unwrap_err();
    let request = b"GET /livez HTTP/1.1\r\nHost: node\r\n\r\n";
    pooled.write_all(request).await.unwrap();
    assert_eq!(&pooled.read_u32().await.unwrap().to_be_bytes(), b"HTTP");
    // A client that waits for the server to speak first receives an HTTP/2 SETTINGS frame.
    assert_eq!(timeout(TIME_LIMIT, waiting.read_u32()).await.unwrap().unwrap() & 0xff, 4);
}

#[tokio::test]
async fn json_calls_have_the_permissions_of_the_certificate() {
    let cluster = permissions::started().await;
    let mut web = HttpClient::Http2(tls::channel(permissions::dial(&cluster, "web").await).await);
    for (path, body, code) in [
        ("kv/put", key("web/a"), 200),
        ("kv/put", key("secret"), 403),
        ("kv/range", key("secret"), 403),
        ("kv/compaction", json!({ "revision": 1 }), 403),
        ("lease/leases", json!({}), 403),
        ("lock/unlock", key("secret"), 403),
    ] {
        assert_eq!(web.call(path, &body).await.0, code, "{path} {body}");
    }
    let mut rejected = web.stream("watch", &json!({ "create_request": key("secret") })).await;
    assert_eq!(rejected.next().await.unwrap()["result"]["canceled"], true);
    let mut lines = web.stream("watch", &json!({ "create_request": key("web/a") })).await;
    assert_eq!(lines.next().await.unwrap()["result"]["canceled"], Value::Null);

    let has_curl = test_support::installed("curl").is_some();
    let curl = |version: &str, path: &str| {
        let host = "n1.test.raft-node.internal";
        let address = cluster.client_address(1);
        let mut curl = Command::new("curl");
        curl.args(["-qsS", "--noproxy", "*", "--cacert", "ca.crt", "--cert", "web.pem", version]);
        curl.args(["--connect-to", &format!("::{address}"), "-d", &key("secret").to_string()]);
        curl.arg(format!("https://{host}{path}")).args(["-o", "/dev/null", "-w", "%{http_code}"]);
        run(curl.current_dir(cluster.dir.path().join("certs")))
    };
    if has_curl {
        for version in ["--http1.1", "--no-alpn"] {
            assert_eq!(curl(version, "/v3/kv/range"), "403");
            assert_eq!(curl(version, "/v3/maintenance/status"), "200");
        }
    }

    permissions::edit(&cluster, |text| text.replace("web: {read: [web/], write: [web/]}, ", ""));
    let last = timeout(TIME_LIMIT, lines.body.collect()).await.unwrap();
    assert!(last.is_err() || last.unwrap().to_bytes().starts_with(b"{\"error\":"));
    let mut web = HttpClient::Http2(tls::channel(permissions::dial(&cluster, "web").await).await);
    assert_eq!(web.call("kv/range", &key("web/a")).await.0, 403);
    assert_eq!(web.text(get("/metrics")).await.0, 403);
}
