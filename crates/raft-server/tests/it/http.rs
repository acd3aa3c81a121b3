//! Health checks with `/livez` and `/readyz`, as sent by a process manager or a load balancer.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::time::Duration;

use nix::sys::signal::Signal;
use raft_api::pb;
use raft_api::pb::MemberRole::{Learner, Voter};
use serde_json::json;
use test_support::{Cluster, Permit, connect, until};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

use crate::fault_injection::{await_control, control, with_simulated_disk};

/// Sends a raw request. Returns the status code and body, or `None` if the node is not listening.
fn send(cluster: &Cluster, id: u64, request: &str) -> Option<(u16, String)> {
    let mut stream = TcpStream::connect(cluster.http_address(id)).ok()?;
    stream.set_read_timeout(Some(Duration::from_mins(1))).unwrap();
    stream.write_all(request.as_bytes()).ok()?;
    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    let code = response.strip_prefix("HTTP/1.")?.get(2..5)?.parse().ok()?;
    let (_, body) = response.split_once("\r\n\r\n")?;
    Some((code, body.trim_end().to_owned()))
}

pub(crate) fn get(cluster: &Cluster, id: u64, path: &str) -> Option<(u16, String)> {
    send(cluster, id, &format!("GET {path} HTTP/1.1\r\nHost: node\r\n\r\n"))
}

/// Waits until the node responds to this path with this status code and body.
pub(crate) async fn await_response(cluster: &Cluster, id: u64, path: &str, code: u16, text: &str) {
    until(&format!("{path} to return {code} {text}"), async || {
        get(cluster, id, path).is_some_and(|response| response == (code, text.to_owned()))
    })
    .await;
}

/// A node is alive independently of the other nodes, and ready when there is a leader.
#[tokio::test]
async fn a_node_is_ready_with_a_leader() {
    let mut cluster = Cluster::new(3);
    cluster.start(1);
    await_response(&cluster, 1, "/readyz", 503, "no leader is known").await;
    assert_eq!(get(&cluster, 1, "/livez"), Some((200, "ok".to_owned())));
    let unhealthy = r#"{"health":"false","reason":"no leader is known"}"#;
    await_response(&cluster, 1, "/health?serializable=false", 503, unhealthy).await;
    let healthy = r#"{"health":"true","reason":""}"#;
    await_response(&cluster, 1, "/health?exclude=NOSPACE&serializable=true", 200, healthy).await;
    cluster.start(2);
    await_response(&cluster, 1, "/health", 200, healthy).await;
    for id in [1, 2] {
        await_response(&cluster, id, "/readyz", 200, "ok").await;
        await_response(&cluster, id, "/livez?verbose", 200, "[+]serializable_read ok\nok").await;
        await_response(&cluster, id, "/readyz/non_learner", 200, "ok").await;
    }
    cluster.kill(2);
    await_response(&cluster, 1, "/readyz", 503, "no leader is known").await;
    assert_eq!(get(&cluster, 1, "/livez"), Some((200, "ok".to_owned())));
    await_response(&cluster, 1, "/readyz/linearizable_read", 503, "no leader is known").await;
    await_response(&cluster, 1, "/readyz?exclude=linearizable_read", 200, "ok").await;
    let listed = "[+]data_corruption ok\n\
         [+]serializable_read ok\n\
         [-]linearizable_read failed: no leader is known\n\
         no leader is known";
    await_response(&cluster, 1, "/readyz?verbose", 503, listed).await;
    let options = send(&cluster, 1, "OPTIONS /health HTTP/1.1\r\nHost: node\r\n\r\n");
    assert_eq!(options, Some((503, unhealthy.to_owned())));
    let options = send(&cluster, 1, "OPTIONS / HTTP/1.0\r\n\r\n");
    assert_eq!(options, Some((503, "no leader is known".to_owned())));
}

/// A leader takes an election timeout to notice that it has lost quorum. It serves no reads
/// meanwhile.
#[tokio::test]
async fn a_node_that_serves_no_read_is_not_ready() {
    let mut cluster = Cluster::with(2, "raft: {election_timeout: 1-2s}");
    cluster.start_all();
    let leader = cluster.leader().await;
    await_response(&cluster, leader, "/readyz", 200, "ok").await;
    cluster.kill(3 - leader);
    assert_eq!(get(&cluster, leader, "/readyz").map(|(code, _)| code), Some(503));
}

/// A node that is starting or stopping is alive but not ready.
#[tokio::test]
async fn a_starting_or_stopping_node_is_alive_but_not_ready() {
    let mut cluster = Cluster::new(1);
    control(&cluster, 1, &json!({"generation": 1, "sync_hangs": true}));
    cluster.run(1, with_simulated_disk(&cluster, 1));
    await_response(&cluster, 1, "/readyz", 503, "the node is starting").await;
    assert_eq!(get(&cluster, 1, "/livez"), Some((200, "ok".to_owned())));
    control(&cluster, 1, &json!({"generation": 2}));
    await_response(&cluster, 1, "/readyz", 200, "ok").await;

    // The node cannot exit immediately, because a disk write hangs.
    control(&cluster, 1, &json!({"generation": 3, "sync_hangs": true}));
    await_control(&cluster, 1, 3).await;
    let mut kv = cluster.kv(1).await;
    let put = pb::PutRequest { key: "key".into(), value: "value".into(), session: None };
    let mut writer = JoinSet::new();
    writer.spawn(async move { kv.put(put).await });
    until("the write to wait for the disk", async || {
        let status = cluster.status(1).await;
        status.commit_index < status.last_index
    })
    .await;
    // The `timeout` command sends the signal twice. Only a later signal makes the node exit
    // immediately.
    cluster.signal(1, Signal::SIGTERM);
    sleep(Duration::from_millis(20)).await;
    cluster.signal(1, Signal::SIGTERM);
    await_response(&cluster, 1, "/readyz", 503, "the node is shutting down").await;
    assert_eq!(get(&cluster, 1, "/livez"), Some((200, "ok".to_owned())));
}

/// A node waiting to be added is alive, but a load balancer sends it no requests.
#[tokio::test]
async fn a_newcomer_is_not_ready() {
    let mut cluster = Cluster::new(1);
    cluster.start_joining(1);
    await_response(&cluster, 1, "/readyz", 503, "the node is waiting to join the cluster").await;
    assert_eq!(get(&cluster, 1, "/livez"), Some((200, "ok".to_owned())));
}

/// A permanent learner is ready, but the cluster cannot count on a future voter yet.
#[tokio::test]
async fn a_future_voter_is_ready_only_after_its_promotion() {
    let mut cluster = Cluster::with_newcomers(1, 2);
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.join(2);
    cluster.join(3);
    let set_roles = async |roles: [pb::MemberRole; 3]| {
        let members = (1..).zip(roles).map(|(id, role)| cluster.member(id, role)).collect();
        let future_voters = vec![2];
        let request = pb::SetConfigurationRequest { members, future_voters, ..Default::default() };
        until("the configuration", async || {
            let response = cluster.management(1).await.set_configuration(request.clone()).await;
            response.is_ok_and(|response| response.into_inner().header.unwrap().success)
        })
        .await;
    };
    let grpc_health = async || {
        let mut health = HealthClient::new(connect(&cluster.client_address(2)).await);
        health.check(HealthCheckRequest::default()).await.unwrap().into_inner().status()
    };

    set_roles([Voter, Learner, Learner]).await;
    await_response(&cluster, 3, "/readyz", 200, "ok").await;
    until("the key", async || cluster.status(2).await.keys == 1).await;
    let reason = "the node is waiting to be promoted to a voter";
    await_response(&cluster, 2, "/readyz", 503, reason).await;
    assert_eq!(grpc_health().await, ServingStatus::NotServing);

    set_roles([Voter, Voter, Learner]).await;
    await_response(&cluster, 2, "/readyz", 200, "ok").await;
    until("gRPC health", async || grpc_health().await == ServingStatus::Serving).await;
}

/// All other requests get a response too, and do not disturb the node.
#[tokio::test]
async fn other_requests_are_rejected() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    await_response(&cluster, 1, "/readyz", 200, "ok").await;
    let head = "HEAD /readyz HTTP/1.1\r\nHost: node\r\n\r\n";
    assert_eq!(send(&cluster, 1, head), Some((200, String::new())), "HEAD is allowed");
    let only = "only GET, HEAD and OPTIONS are allowed";
    for method in ["POST", "PUT", "DELETE"] {
        let request =
            format!("{method} /livez HTTP/1.1\r\nHost: node\r\nContent-Length: 0\r\n\r\n");
        assert_eq!(send(&cluster, 1, &request), Some((405, only.to_owned())), "{method}");
    }
    for path in ["/", "/metrics/", "/livez/", "/%2e%2e/etc/passwd"] {
        let (code, response) = get(&cluster, 1, path).unwrap();
        assert_eq!(
            (code, response.as_str()),
            (404, "not found: try /livez, /readyz, /health, /metrics or /status"),
            "{path}"
        );
    }
    let long = format!("GET /livez HTTP/1.1\r\nX: {}\r\n\r\n", "x".repeat(100_000));
    assert!(send(&cluster, 1, &long).is_none_or(|(code, _)| code == 431));
    assert!(send(&cluster, 1, "nonsense\r\n\r\n").is_none_or(|(code, _)| code == 400));
    // Idle connections do not delay a health check. Otherwise it would wait out their 5 s timeout
    // for every 32 of them.
    let _permit = Permit::many_sockets();
    let silent: Vec<_> =
        (0..400).map(|_| TcpStream::connect(cluster.http_address(1)).unwrap()).collect();
    let started_at = std::time::Instant::now();
    assert_eq!(get(&cluster, 1, "/livez"), Some((200, "ok".to_owned())));
    assert!(started_at.elapsed() < Duration::from_secs(30), "{:?}", started_at.elapsed());
    drop(silent);
    cluster.put("key", b"value").await;
}

/// If the port is in use, the node only logs a warning, and binds it once it is free.
#[tokio::test]
async fn a_node_serves_while_its_http_port_is_in_use() {
    let mut cluster = Cluster::new(1);
    let taken = TcpListener::bind(cluster.http_address(1)).unwrap();
    cluster.start(1);
    cluster.put("key", b"value").await;
    let warning = "could not open the HTTP port";
    until("the warning", async || cluster.log(1).contains(warning)).await;
    drop(taken);
    await_response(&cluster, 1, "/readyz", 200, "ok").await;
}

/// Tools such as `nc` half-close the connection after their request.
#[tokio::test]
async fn a_client_that_half_closes_gets_its_response() {
    let cluster = Cluster::started(1);
    await_response(&cluster, 1, "/readyz", 200, "ok").await;
    for address in [cluster.http_address(1), cluster.client_address(1)] {
        for path in ["/livez", "/metrics"] {
            let mut stream = TcpStream::connect(&address).unwrap();
            write!(stream, "GET {path} HTTP/1.1\r\nHost: node\r\n\r\n").unwrap();
            stream.shutdown(Shutdown::Write).unwrap();
            let mut response = String::new();
            stream.read_to_string(&mut response).unwrap();
            let is_complete = response.starts_with("HTTP/1.1 200") && response.ends_with('\n');
            assert!(is_complete, "{address}{path}: {response:?}");
        }
    }
}

#[tokio::test]
async fn a_restarted_member_is_not_serving_until_it_has_caught_up() {
    let mut cluster = Cluster::started(2);
    cluster.put("key", b"value").await;
    cluster.kill(1);
    cluster.kill(2);
    cluster.start(1);
    cluster.status(1).await;
    let mut health = HealthClient::new(connect(&cluster.client_address(1)).await);
    let mut updates = health.watch(HealthCheckRequest::default()).await.unwrap().into_inner();
    assert_eq!(updates.message().await.unwrap().unwrap().status(), ServingStatus::NotServing);
    cluster.start(2);
    assert_eq!(updates.message().await.unwrap().unwrap().status(), ServingStatus::Serving);
}
