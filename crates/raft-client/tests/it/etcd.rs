//! Runs the benchmark against a fake etcd server.

use std::assert_matches;
use std::collections::BTreeMap;
use std::fs::File;
use std::future::ready;
use std::io::{BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::process::{Child, Command, Output, Stdio};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use prost::Message;
use raft_api::etcd as wire;
use serde_json::Value;
use tempfile::TempDir;
use test_support::{admit, installed};
use tokio::runtime::Runtime;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::body::Body;
use tonic::codegen::http;
use tonic::server::Grpc;
use tonic::{Code, Request, Response, Status};
use tonic_prost::ProstCodec;
use tower::service_fn;

use wire::{request_op, response_op};

/// A server with a single node, which is the leader.
#[derive(Clone, Default)]
struct Fake(Arc<Mutex<World>>);

#[derive(Default)]
struct World {
    keys: BTreeMap<Bytes, Bytes>,
    /// The state that serializable reads see, if it differs: the keys and the number of writes.
    stale: Option<(BTreeMap<Bytes, Bytes>, u64)>,
    writes: u64,
    /// If set, every write fails with this error, and is not applied.
    refusal: Option<Refusal>,
}

/// A gRPC status code and message.
type Refusal = (Code, &'static str);

impl Fake {
    /// Starts the server. It stops when the runtime is dropped.
    fn start(refusal: Option<Refusal>) -> (Self, Runtime, String) {
        admit();
        let runtime = Runtime::new().unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let addr = listener.local_addr().unwrap().to_string();
        let fake = Self::default();
        fake.0.lock().unwrap().refusal = refusal;
        let server = fake.clone();
        let service = service_fn(move |request| server.clone().serve(request));
        runtime.spawn(async move {
            let listener = tokio::net::TcpListener::from_std(listener).unwrap();
            tonic::transport::Server::builder()
                .serve_with_incoming(service, TcpListenerStream::new(listener))
                .await
        });
        (fake, runtime, addr)
    }

    /// Serves the methods that the benchmark needs.
    async fn serve(self, call: http::Request<Body>) -> Result<http::Response<Body>, !> {
        Ok(match call.uri().path() {
            "/etcdserverpb.KV/Range" => unary(call, |request| Ok(self.range(&request))).await,
            "/etcdserverpb.KV/Put" => {
                unary(call, |request| self.check().map(|()| self.put(request))).await
            }
            "/etcdserverpb.KV/Txn" => {
                unary(call, |request| self.check().map(|()| self.txn(request))).await
            }
            "/etcdserverpb.Maintenance/Status" => {
                unary(call, |wire::StatusRequest {}| Ok(status())).await
            }
            _ => Status::unimplemented("the fake server does not have this method").into_http(),
        })
    }

    fn range(&self, request: &wire::RangeRequest) -> wire::RangeResponse {
        let world = self.0.lock().unwrap();
        let (keys, writes) = match &world.stale {
            Some((keys, writes)) if request.serializable => (keys, *writes),
            _ => (&world.keys, world.writes),
        };
        let key = request.key.clone();
        let pair = keys.get(&key).cloned().map(|value| wire::KeyValue {
            key,
            value,
            ..Default::default()
        });
        wire::RangeResponse {
            header: Some(header(writes)),
            kvs: pair.into_iter().collect(),
            ..Default::default()
        }
    }

    fn put(&self, request: wire::PutRequest) -> wire::PutResponse {
        let mut world = self.0.lock().unwrap();
        world.keys.insert(request.key, request.value);
        world.writes += 1;
        wire::PutResponse { header: Some(header(world.writes)), prev_kv: None }
    }

    fn txn(&self, request: wire::TxnRequest) -> wire::TxnResponse {
        let wire::TxnRequest { compare, success, failure } = request;
        let key = compare[0].key.clone();
        let held = self.range(&wire::RangeRequest { key, ..Default::default() }).kvs.pop();
        let held = held.map(|pair| pair.value);
        let succeeded = match compare[0].target_union.clone() {
            Some(wire::compare::TargetUnion::Value(value)) => held == Some(value),
            Some(wire::compare::TargetUnion::Version(version)) => version == 0 && held.is_none(),
            other => panic!("unexpected comparison: {other:?}"),
        };
        let mut responses = Vec::new();
        for operation in if succeeded { success } else { failure } {
            let response = match operation.request.expect("the operation is set") {
                request_op::Request::RequestPut(put) => {
                    response_op::Response::ResponsePut(self.put(put))
                }
                request_op::Request::RequestRange(range) => {
                    response_op::Response::ResponseRange(self.range(&range))
                }
                other => panic!("unexpected operation: {other:?}"),
            };
            responses.push(wire::ResponseOp { response: Some(response) });
        }
        let header = Some(header(self.0.lock().unwrap().writes));
        wire::TxnResponse { header, succeeded, responses }
    }

    fn check(&self) -> Result<(), Status> {
        let refusal = self.0.lock().unwrap().refusal;
        match refusal {
            Some((code, message)) => Err(Status::new(code, message)),
            None => Ok(()),
        }
    }
}

/// Builds a response header. An empty store is at revision 1.
fn header(writes: u64) -> wire::ResponseHeader {
    let revision = i64::try_from(writes).unwrap() + 1;
    wire::ResponseHeader { cluster_id: 1, member_id: 7, revision, raft_term: 3 }
}

fn status() -> wire::StatusResponse {
    wire::StatusResponse {
        header: Some(header(0)),
        version: "0.0.fake".to_owned(),
        leader: 7,
        raft_term: 3,
        ..wire::StatusResponse::default()
    }
}

/// Decodes a unary call, and encodes the result of `handle`.
async fn unary<Input, Reply>(
    call: http::Request<Body>,
    handle: impl Fn(Input) -> Result<Reply, Status>,
) -> http::Response<Body>
where
    Input: Message + Default + 'static,
    Reply: Message + 'static,
{
    let method = |request: Request<Input>| ready(handle(request.into_inner()).map(Response::new));
    Grpc::new(ProstCodec::default()).unary(service_fn(method), call).await
}

/// The benchmark does not retry a write that times out: its outcome is unknown, and the run fails.
fn run_with_long_timeout(addr: &str, arguments: &[&str]) -> Output {
    run(addr, &[&["-t", "1m"], arguments].concat())
}

/// The fake server cannot delete keys.
fn run(addr: &str, arguments: &[&str]) -> Output {
    run_and_clean_up(addr, &[&["--keep-keys"], arguments].concat())
}

fn run_and_clean_up(addr: &str, arguments: &[&str]) -> Output {
    let anywhere = tempfile::tempdir().unwrap();
    let mut client = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
    client.args(["--endpoints", addr, "bench", "--system", "etcd"]).args(arguments);
    client.current_dir(anywhere.path()).output().unwrap()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// The reported puts and swaps match what the store received. The report also contains the server's
/// term and leader.
#[test]
fn report_matches_the_executed_workload() {
    let (fake, _runtime, addr) = Fake::start(None);
    let mix = ["--mix", "put=2,cas=2,get=1", "--keys", "20", "-c", "4", "-n", "1000"];
    let output =
        run_with_long_timeout(&addr, &[&mix[..], &["-o", "json", "--calibrate", "50ms"]].concat());
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((&report["ok"], &report["load"]["system"]), (&1000.into(), &"etcd".into()));
    assert_eq!((&report["cluster"]["term"], &report["cluster"]["leader"]), (&3.into(), &1.into()));
    assert!(report["rtt_us"]["count"].as_u64() > Some(0), "{report}");
    let count = |kind: &str, what: &str| {
        let ops = report["ops"].as_array().unwrap();
        ops.iter().find(|op| op["op"] == kind).unwrap()[what].as_u64().unwrap()
    };
    let writes = fake.0.lock().unwrap().writes;
    assert_eq!(writes, count("put", "ok") + count("cas", "ok") - count("cas", "misses"));
    assert!(count("cas", "misses") > 0 && count("cas", "misses") < count("cas", "ok"));
}

/// The client retries a write that etcd rejected before processing it. If etcd rejects the write
/// itself, it has failed. If etcd does not report the result, the outcome is unknown.
#[test]
fn etcd_errors_are_classified() {
    let short = ["-c", "2", "-n", "4", "--op-deadline", "200ms"];
    for (code, message, outcome, attempts) in [
        (Code::Unavailable, "etcdserver: no leader", "failed", "overloaded"),
        (Code::ResourceExhausted, "etcdserver: too many requests", "failed", "overloaded"),
        (Code::ResourceExhausted, "grpc: received message larger than max", "failed", "too_large"),
        (
            Code::ResourceExhausted,
            "etcdserver: mvcc: database space exceeded",
            "failed",
            "rejected",
        ),
        (Code::InvalidArgument, "etcdserver: request is too large", "failed", "rejected"),
        (Code::PermissionDenied, "etcdserver: permission denied", "failed", "rejected"),
        (Code::Unimplemented, "unknown service", "failed", "other_service"),
        (Code::Aborted, "given up", "failed", "rejected"),
        (Code::Unavailable, "etcdserver: leader changed", "unknown", "outcome_unknown"),
        (Code::Unavailable, "etcdserver: request timed out", "unknown", "outcome_unknown"),
        (Code::DataLoss, "etcdserver: corrupt cluster", "unknown", "outcome_unknown"),
        (Code::Internal, "it broke", "unknown", "connection_lost"),
    ] {
        let (_fake, _runtime, addr) = Fake::start(Some((code, message)));
        let output = run(&addr, &[&short[..], &["-o", "json"]].concat());
        assert_eq!(output.status.code(), Some(4), "{}", stderr(&output));
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        let count = |of: &Value| of.as_u64().unwrap_or(0);
        // On a busy machine, a write may time out before the first response.
        assert!(count(&report[outcome]) > 0, "{message}: {report}");
        assert_eq!(count(&report["failed"]) + count(&report["unknown"]), 4, "{report}");
        assert!(count(&report["errors"][attempts]) > 0, "{message}: {report}");
        assert!(report["messages"].to_string().contains(message), "{report}");
    }
}

/// Starts a proxy to `addr`. Returns the client's HTTP/2 frame counts by type, and the proxy's
/// address.
fn tap(addr: &str) -> (Arc<Mutex<BTreeMap<u8, u64>>>, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let counts = Arc::default();
    let proxy_addr = listener.local_addr().unwrap().to_string();
    let frames = Arc::clone(&counts);
    let addr = addr.to_owned();
    std::thread::spawn(move || {
        for client in listener.incoming() {
            let client = client.unwrap();
            let server = TcpStream::connect(&addr).unwrap();
            let mut back = client.try_clone().unwrap();
            let mut responses = server.try_clone().unwrap();
            std::thread::spawn(move || std::io::copy(&mut responses, &mut back));
            let frames = Arc::clone(&frames);
            std::thread::spawn(move || count_frames(client, server, &frames));
        }
    });
    (counts, proxy_addr)
}

/// Forwards and counts the client's frames until the client closes the connection.
fn count_frames(
    mut client: TcpStream,
    mut server: TcpStream,
    frames: &Mutex<BTreeMap<u8, u64>>,
) -> std::io::Result<()> {
    let mut preface = [0; 24];
    client.read_exact(&mut preface)?;
    server.write_all(&preface)?;
    loop {
        let mut head = [0; 9];
        client.read_exact(&mut head)?;
        let length = u32::from_be_bytes([0, head[0], head[1], head[2]]);
        let mut frame = vec![0; length as usize];
        client.read_exact(&mut frame)?;
        server.write_all(&[&head[..], &frame].concat())?;
        *frames.lock().unwrap().entry(head[3]).or_default() += 1;
    }
}

/// etcd closes connections on which a client sends pings while no request is in flight.
#[test]
fn idle_connections_are_not_pinged() {
    const SETTINGS: u8 = 4;
    const PING: u8 = 6;
    let (_fake, _runtime, addr) = Fake::start(None);
    let (frames, tapped) = tap(&addr);
    let load = ["-c", "4", "--connections", "4", "-r", "1", "-z", "2500ms", "-w", "0s"];
    let output = run_with_long_timeout(&tapped, &load);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let frames = frames.lock().unwrap();
    assert!(frames[&SETTINGS] >= 4, "{frames:?}");
    assert_eq!(frames.get(&PING), None, "{frames:?}");
}

/// The client reconnects to a node that has stopped responding.
#[test]
fn a_connection_that_went_silent_is_replaced() {
    let (_fake, _runtime, addr) = Fake::start(None);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let proxy_addr = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for (number, client) in listener.incoming().enumerate() {
            let mut client = client.unwrap();
            let mut server = TcpStream::connect(&addr).unwrap();
            let mut back = client.try_clone().unwrap();
            let mut responses = server.try_clone().unwrap();
            // The first connection forwards only the server's settings and a few responses.
            let bytes_max = if number == 0 { 2000 } else { u64::MAX };
            std::thread::spawn(move || {
                std::io::copy(&mut (&mut responses).take(bytes_max), &mut back)
            });
            std::thread::spawn(move || std::io::copy(&mut client, &mut server));
        }
    });
    let load = ["-c", "1", "--mix", "get", "--keys", "1", "-n", "500", "-t", "500ms", "-o", "json"];
    let output = run(&proxy_addr, &load);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(report["errors"]["timed_out"].as_u64().unwrap_or(0) > 0, "{report}");
}

/// Runs a benchmark with a history and checks the history.
fn check_history(addr: &str, arguments: &[&str]) -> (lin_check::History, lin_check::Judgement) {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("history.jsonl");
    let named = file.display().to_string();
    let output =
        run_with_long_timeout(addr, &[&["-c", "4", "--history", &named][..], arguments].concat());
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let history = lin_check::History::read(BufReader::new(File::open(file).unwrap())).unwrap();
    let judgement = lin_check::judge(&history, lin_check::Budget::default());
    (history, judgement)
}

/// The history contains the revision that each write created or each read saw. This order proves
/// that the history is linearizable.
#[test]
fn a_history_has_the_revisions() {
    let (_fake, _runtime, addr) = Fake::start(None);
    let load = ["-n", "400", "--mix", "put=1,get=1", "--keys", "5"];
    for how in ["linearizable", "stale"] {
        let (history, judgement) =
            check_history(&addr, &[&load[..], &["--consistency", how]].concat());
        assert_eq!(history.operations().len(), 400);
        assert_eq!(judgement.verdict, lin_check::Verdict::Linearizable);
        assert_eq!(judgement.refusal, None);
    }
}

/// The checker detects stale values returned by serializable reads.
#[test]
fn history_exposes_stale_reads() {
    let (fake, _runtime, addr) = Fake::start(None);
    fake.0.lock().unwrap().stale = Some((BTreeMap::new(), 0));
    let load = ["-n", "400", "--mix", "put=1,get=1", "--keys", "5"];
    let (_, judgement) = check_history(&addr, &load);
    assert_eq!(judgement.verdict, lin_check::Verdict::Linearizable);
    let (_, judgement) = check_history(&addr, &[&load[..], &["--consistency", "stale"]].concat());
    assert!(judgement.refusal.is_some());
    assert_matches!(judgement.verdict, lin_check::Verdict::Violation(_));
}

/// A real etcd server, which stops with the test.
struct Etcd {
    child: Child,
    addr: String,
    _dir: TempDir,
    /// Keeps other tests from taking the ports while etcd starts.
    _reservations: Vec<UdpSocket>,
}

impl Etcd {
    /// Returns `None` if etcd is not installed.
    fn start() -> Option<Self> {
        let dir = tempfile::tempdir().unwrap();
        let (ports, reservations) = test_support::free_ports(2);
        let url = |port: u16| format!("http://127.0.0.1:{port}");
        let client_url = url(ports[0]);
        let peer_url = url(ports[1]);
        let mut etcd = Command::new(installed("etcd")?);
        etcd.arg("--data-dir").arg(dir.path()).arg("--initial-cluster");
        etcd.arg(format!("default={peer_url}"));
        for (option, url) in [
            ("--listen-client-urls", &client_url),
            ("--advertise-client-urls", &client_url),
            ("--listen-peer-urls", &peer_url),
            ("--initial-advertise-peer-urls", &peer_url),
        ] {
            etcd.arg(option).arg(url);
        }
        etcd.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let child = etcd.spawn().unwrap();
        let addr = format!("127.0.0.1:{}", ports[0]);
        Some(Self { child, addr, _dir: dir, _reservations: reservations })
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Real etcd assigns revisions in the same way as the fake.
#[test]
fn the_real_etcd_is_proven_linearizable_by_its_revisions() {
    let Some(etcd) = Etcd::start() else { return };
    let load = ["--wait", "30s", "-n", "2000", "--mix", "put=1,get=1", "--keys", "20"];
    let (history, judgement) = check_history(&etcd.addr, &load);
    assert_eq!(history.operations().len(), 2000);
    assert_eq!(judgement.verdict, lin_check::Verdict::Linearizable);
    assert_eq!(judgement.refusal, None);
}

/// Real etcd reports its status only to root.
#[test]
fn the_real_etcd_serves_a_user_who_is_not_root() {
    let Some(etcdctl) = installed("etcdctl") else { return };
    let Some(etcd) = Etcd::start() else { return };
    for command in [
        "user add root:secret",
        "user grant-role root root",
        "user add alice:hello",
        "role add bench",
        "role grant-permission bench --prefix readwrite bench/",
        "user grant-role alice bench",
        "auth enable",
    ] {
        let mut etcdctl = Command::new(&etcdctl);
        etcdctl.args([
            "--endpoints",
            &etcd.addr,
            "--dial-timeout",
            "30s",
            "--command-timeout",
            "30s",
        ]);
        let output = etcdctl.args(command.split(' ')).output().unwrap();
        assert!(output.status.success(), "{command}: {}", stderr(&output));
    }
    let load = ["--user", "alice:hello", "--wait", "30s", "-t", "30s", "-n", "20", "--json"];
    let output = run_and_clean_up(&etcd.addr, &load);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["failovers"], serde_json::json!([]), "{report}");
}

/// Like etcd, this server silently closes a plaintext connection, and sends an alert only to a TLS
/// client.
#[test]
fn a_closed_connection_is_traced_to_tls() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let addr = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let mut first = [0; 9];
            if stream.read_exact(&mut first).is_ok() && first[0] == 0x16 {
                drop(stream.write_all(&[0x15, 3, 1, 0, 2, 2, 10]));
            }
        }
    });
    let output = run(&addr, &["--wait", "1m"]);
    assert!(stderr(&output).contains("it requires TLS"), "{}", stderr(&output));
}

/// The client immediately rejects options that etcd does not support. If no server responds, the
/// error includes the address.
#[test]
fn etcd_unsupported_options_are_rejected() {
    let (_held, addr) = crate::fake::nobody();
    for (arguments, expected) in [
        (&["--verify", "--put"][..], "error: --verify does not support etcd"),
        (&["--append"], "error: etcd supports put, get and cas, but not append"),
        (&["--propose"], "error: etcd supports put, get and cas, but not propose"),
        (&["--pipeline", "2"], "error: etcd supports put, get and cas, but not --pipeline"),
    ] {
        let output = run(&addr, arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}: {}", stderr(&output));
        assert!(stderr(&output).contains(expected), "{arguments:?}: {}", stderr(&output));
    }
    let output = run(&addr, &["--wait", "200ms"]);
    assert_eq!(output.status.code(), Some(3), "{}", stderr(&output));
    assert!(stderr(&output).contains(&addr), "{}", stderr(&output));
    assert!(stderr(&output).contains("etcdctl"), "{}", stderr(&output));
    assert!(!stderr(&output).contains("raft-client status"), "{}", stderr(&output));
}

/// The error gives a reason for each endpoint: the first refuses connections, the second does not
/// respond, the third closes the connection, and the fourth speaks another protocol.
#[test]
fn connection_error_gives_a_reason_per_endpoint() {
    let (_held, refusing) = crate::fake::nobody();
    let (_mute, silent) = crate::fake::mute();
    let responding = |message: &'static [u8]| {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let addr = listener.local_addr().unwrap().to_string();
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                drop(stream.unwrap().write_all(message));
            }
        });
        addr
    };
    let closing = responding(b"");
    let strange = responding(b"HTTP/1.1 400 Bad Request\r\n\r\n");
    let all = [&*refusing, &silent, &closing, &strange].join(",");
    let output = run(&all, &["--wait", "700ms"]);
    assert_eq!(output.status.code(), Some(3), "{}", stderr(&output));
    let stderr = stderr(&output);
    for (addr, reason) in [
        (refusing, "connection refused"),
        (silent, "timed out"),
        (closing, "connection "), // The rest depends on when the client notices.
        (strange, "responds, but does not serve clients, it does not support HTTP/2"),
    ] {
        assert!(stderr.contains(&format!("{addr}: {reason}")), "{addr}: {reason}: {stderr}");
    }
}

/// On this server, serializable reads see no keys at all.
#[test]
fn write_once_reads_back_with_linearizable_reads() {
    let (fake, _runtime, addr) = Fake::start(None);
    fake.0.lock().unwrap().stale = Some((BTreeMap::new(), 0));
    let load = ["--write-once", "--consistency", "stale", "-n", "300", "--json"];
    let output = run_with_long_timeout(&addr, &load);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["verify"]["checked"], 300);
    assert_eq!(fake.0.lock().unwrap().keys.len(), 300);
}
