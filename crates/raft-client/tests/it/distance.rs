//! Clients on high-latency links. In each test, the delay makes every attempt time out.

use std::fs;
use std::time::Duration;

use chaos_net::{Link, Net, Shape};
use raft_api::pb::Refusal;
use raft_config::ClusterSpec;
use raft_sdk::internal::commands;
use raft_sdk::{Client, Consistency, Options};
use test_support::Cluster;

use crate::fake::{Act, Fakes};
use crate::relay::hide;
use crate::tls::run_certs;
use crate::tls::run_until;
use crate::tls::text;

const ROUND_TRIP: Duration = Duration::from_millis(340);
const TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the address of a proxy for a node.
async fn proxy(net: &Net, id: u64, addr: &str) -> String {
    net.add(Link::new(0, id), None, addr.parse().unwrap()).await.unwrap().to_string()
}

async fn delay(net: &Net, id: u64) {
    net.shape(Link::new(0, id), Shape::late(ROUND_TRIP / 2, Duration::ZERO)).await.unwrap();
}

/// Starts nodes whose leader is behind a proxy, and a client that has made its first write.
async fn behind_proxy(count: u64, attempt_timeout: Duration) -> (Fakes, Net, Client) {
    let fakes = Fakes::start(count);
    let net = Net::without_idle_connections(0);
    hide(&fakes, 1, &proxy(&net, 1, &fakes.addr(1)).await);
    let options = Options::new(fakes.addrs());
    let client = Client::new(Options { attempt_timeout, operation_timeout: TIMEOUT, ..options });
    client.kv().put("k", "1").await.unwrap();
    (fakes, net, client)
}

/// Only the first attempt receives a response, as when its retries are waiting for later fsyncs.
#[tokio::test]
async fn late_response_completes_a_write() {
    let (fakes, net, client) = behind_proxy(1, ROUND_TRIP / 2).await;
    delay(&net, 1).await;
    fakes.script(1, [Act::ApplyTwice]);
    fakes.script(1, [Act::Hang; 100]);
    client.kv().put("k", "2").await.unwrap();
}

#[tokio::test]
async fn late_response_completes_a_stale_read() {
    let (_fakes, net, client) = behind_proxy(1, ROUND_TRIP / 2).await;
    delay(&net, 1).await;
    assert_eq!(
        commands::get(&client, "k".into(), Consistency::Stale).await.unwrap().value,
        Some("1".into())
    );
}

/// After a failed attempt, the client trusts only the leader itself to confirm its leadership. The
/// nearby follower always responds first.
#[tokio::test]
async fn nearby_follower_does_not_hide_a_remote_leader() {
    let (fakes, net, client) = behind_proxy(2, Options::new([""]).attempt_timeout).await;
    delay(&net, 1).await;
    fakes.script(1, [Act::Refuse(Refusal::Stopping)]);
    assert_eq!(commands::put(&client, "k".into(), "2".into()).await.unwrap().receipt.node, 1);
}

/// The default options work for a cross-region cluster with TLS.
#[tokio::test(flavor = "multi_thread")]
async fn defaults_work_across_regions() {
    let mut real = Cluster::new(3);
    let net = Net::without_idle_connections(0);
    let path = real.config();
    let mut yaml = fs::read_to_string(&path).unwrap();
    for node in ClusterSpec::load(&path).unwrap().nodes {
        let own = &node.client;
        let far = proxy(&net, node.id.0, &node.client).await;
        delay(&net, node.id.0).await;
        let moved = format!("client: {far}, listen: {{client: ['{own}']}}");
        yaml = yaml.replace(&format!("client: {own}"), &moved);
    }
    fs::write(&path, yaml).unwrap();
    run_certs(&real, &[]);
    real.start_all();
    run_until(&real, &["put", "key", "value"], |output| output.status.success());
    run_until(&real, &["status"], |output| text(output).contains("3/3 up"));
}
