//! What the clients of a removed node see. With a cluster file, the node keeps running.

use futures_util::stream::{self, StreamExt as _};
use raft_api::etcd::watch_client::WatchClient;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{WatchCreateRequest, WatchRequest};
use raft_api::pb::ServingState;
use test_support::{Cluster, connect, text, within};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tonic::Code;

use crate::client_connections::accepts_etcdctl;
use crate::http::await_response;

/// Posts to the JSON gateway, and returns all that the node sends.
pub(crate) async fn post(cluster: &Cluster, id: u64, path: &str, body: &str) -> String {
    let mut socket = TcpStream::connect(cluster.client_address(id)).await.unwrap();
    let head =
        format!("POST {path} HTTP/1.1\r\nconnection: close\r\ncontent-length: {}", body.len());
    socket.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await.unwrap();
    let mut response = String::new();
    // The node may reset the connection.
    drop(within(socket.read_to_string(&mut response)).await);
    response
}

#[tokio::test]
async fn a_removed_node_fails_the_connections_of_applications_only() {
    const READ: &str = r#"{"key": "YQ==", "serializable": true}"#;
    for removes_leader in [false, true] {
        let cluster = Cluster::started(3);
        cluster.put("a", b"old").await;
        let leader = cluster.leader().await;
        let removed = if removes_leader { leader } else { leader % 3 + 1 };
        let create = WatchCreateRequest { key: "a".into(), ..Default::default() };
        let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
        let mut client = WatchClient::new(connect(&cluster.client_address(removed)).await);
        let requests = stream::iter([request]).chain(stream::pending());
        let mut watch = client.watch(requests).await.unwrap().into_inner();
        assert!(watch.message().await.unwrap().unwrap().created);
        assert!(post(&cluster, removed, "/v3/kv/range", READ).await.contains(" 200 "));

        let output = cluster.run_client(&["set-config", "--remove", &removed.to_string()]);
        assert!(output.status.success(), "{}", text(&output.stderr));
        assert_eq!(within(watch.message()).await.unwrap_err().code(), Code::Unavailable);
        assert_eq!(post(&cluster, removed, "/v3/kv/range", READ).await, "");
        assert!(!accepts_etcdctl(&cluster, removed).await);

        assert_eq!(cluster.status(removed).await.state(), ServingState::Removed);
        let reason = "the node is not a member of the cluster";
        await_response(&cluster, removed, "/readyz", 503, reason).await;
        assert!(post(&cluster, removed, "/v3/maintenance/status", "{}").await.contains(" 200 "));
    }
}
