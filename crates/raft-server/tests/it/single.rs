//! A cluster with a single node.

use std::collections::BTreeMap;

use nix::sys::signal::Signal;
use raft_api::pb;
use raft_api::pb::kv_client::KvClient;
use raft_api::pb::kv_server;
use test_support::{Cluster, is_gone, until};
use tokio::task::JoinSet;
use tonic::transport::Channel;
use tonic_reflection::pb::{v1 as reflection, v1alpha};

/// Tests every method of the typed key-value service.
#[tokio::test]
async fn single_node_serves_the_store() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("a", b"1").await;
    cluster.put("b", b"2").await;
    assert_eq!(cluster.get("a").await, Some(b"1".to_vec()));
    assert_eq!(cluster.get("c").await, None);

    let mut kv = cluster.kv(1).await;
    let cas = |expected: Option<&str>, value: Option<&str>| pb::CasRequest {
        key: "a".into(),
        expected: expected.map(|text| text.to_owned().into()),
        value: value.map(|text| text.to_owned().into()),
        session: None,
    };
    let rejected = kv.cas(cas(Some("0"), Some("9"))).await.unwrap().into_inner();
    assert!(!rejected.swapped);
    assert_eq!(rejected.actual.as_deref(), Some(&b"1"[..]));
    assert!(kv.cas(cas(Some("1"), Some("9"))).await.unwrap().into_inner().swapped);

    let range = pb::RangeRequest { consistency: 1, limit: 1, ..pb::RangeRequest::default() };
    let range = kv.range(range).await.unwrap().into_inner();
    assert!(range.more);
    assert_eq!(range.pairs, vec![pb::KeyValue { key: "a".into(), value: "9".into() }]);

    let delete = pb::DeleteRequest { key: "a".into(), session: None };
    assert!(kv.delete(delete.clone()).await.unwrap().into_inner().existed);
    assert!(!kv.delete(delete).await.unwrap().into_inner().existed);
    assert_eq!(cluster.get("a").await, None);

    let status = cluster.status(1).await;
    assert_eq!((status.leader_id, status.keys, status.node_id), (1, 1, 1));
    assert_eq!(status.role(), pb::Role::Leader);
    assert_eq!(status.leader_addr, cluster.client_address(1));
    assert!(status.syncs <= status.entries_persisted + 1, "{status:?}");
}

/// Every acknowledged write survives a SIGKILL under load, and the restarted node has the same
/// incarnation.
#[tokio::test]
async fn single_node_keeps_acknowledged_writes_over_a_kill() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    let incarnation = cluster.status(1).await.incarnation;

    let mut writers = JoinSet::new();
    for writer in 0..8 {
        writers.spawn(write_until_gone(cluster.kv(1).await, writer));
    }
    until("some writes", async || cluster.status(1).await.commit_index > 200).await;
    cluster.kill(1);
    let acknowledged: Vec<_> = writers.join_all().await.concat();
    assert!(!acknowledged.is_empty());

    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    let mut found = BTreeMap::new();
    let mut kv = cluster.kv(1).await;
    let mut start = Vec::new();
    loop {
        let range = pb::RangeRequest { start: start.into(), ..pb::RangeRequest::default() };
        let range = kv.range(range).await.unwrap().into_inner();
        found.extend(range.pairs.into_iter().map(|pair| (pair.key, pair.value)));
        if !range.more {
            break;
        }
        start = found.keys().next_back().unwrap().to_vec();
        start.push(0);
    }
    let lost = acknowledged.iter().filter(|key| !found.contains_key(key.as_bytes())).count();
    assert_eq!(lost, 0, "of {}", acknowledged.len());
    assert_eq!(cluster.status(1).await.incarnation, incarnation);
}

/// Sets new keys until the node is gone. Returns the acknowledged keys.
async fn write_until_gone(mut kv: KvClient<Channel>, writer: u64) -> Vec<String> {
    let mut acknowledged = Vec::new();
    loop {
        let key = format!("{writer}/{}", acknowledged.len());
        let value = vec![b'v'; 300].into();
        let put = pb::PutRequest { key: key.clone().into(), value, session: None };
        match kv.put(put).await {
            Ok(done) => assert!(done.into_inner().header.unwrap().success),
            Err(status) if is_gone(&status) => return acknowledged,
            Err(status) => panic!("{status:?}"),
        }
        acknowledged.push(key);
    }
}

/// After SIGTERM or Ctrl-C, the node exits with code 0 and loses nothing.
#[tokio::test]
async fn single_node_stops_cleanly() {
    let mut cluster = Cluster::new(1);
    for (round, signal) in [Signal::SIGTERM, Signal::SIGINT].into_iter().enumerate() {
        cluster.start(1);
        assert_eq!(cluster.get("key").await, (round > 0).then(|| b"value".to_vec()));
        cluster.put("key", b"value").await;
        cluster.signal(1, signal);
        let status = cluster.ended(1).await;
        assert_eq!(status.code(), Some(0), "{}", cluster.log(1));
    }
}

/// The health service reports which services are available and whether the node leads. The
/// reflection service lists all services.
#[tokio::test]
async fn single_node_reports_its_health() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    let channel = test_support::connect(&cluster.client_address(1)).await;
    let mut health = tonic_health::pb::health_client::HealthClient::new(channel.clone());
    for service in ["", "raft.Leader", "raft.v1.Kv", "raft.v1.ManagementRpc"] {
        let check = tonic_health::pb::HealthCheckRequest { service: service.to_owned() };
        let status = health.check(check).await.unwrap().into_inner().status();
        assert_eq!(status, tonic_health::pb::health_check_response::ServingStatus::Serving);
    }
    let unknown = tonic_health::pb::HealthCheckRequest { service: "no.such".to_owned() };
    assert_eq!(health.check(unknown.clone()).await.unwrap_err().code(), tonic::Code::NotFound);
    let response = health.watch(unknown).await.unwrap().into_inner().message().await.unwrap();
    assert_eq!(response.unwrap().status().as_str_name(), "SERVICE_UNKNOWN");

    // The older reflection service is built separately, on its first request.
    let mut alpha = v1alpha::server_reflection_client::ServerReflectionClient::new(channel.clone());
    alpha.server_reflection_info(tokio_stream::empty()).await.unwrap();

    let mut client = reflection::server_reflection_client::ServerReflectionClient::new(channel);
    let list = reflection::ServerReflectionRequest {
        host: String::new(),
        message_request: Some(reflection::server_reflection_request::MessageRequest::ListServices(
            String::new(),
        )),
    };
    let responses = client.server_reflection_info(tokio_stream::once(list)).await.unwrap();
    let response = responses.into_inner().message().await.unwrap().unwrap();
    let listed = format!("{response:?}");
    let kv = kv_server::SERVICE_NAME;
    assert!(listed.contains(kv) && listed.contains("raft.v1.ManagementRpc"), "{listed}");
    assert!(listed.contains("etcdserverpb.KV"), "{listed}");
    assert_eq!(kv, <kv_server::KvServer<()> as tonic::server::NamedService>::NAME);
}
