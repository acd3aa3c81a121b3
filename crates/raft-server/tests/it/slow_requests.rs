//! The slow-request log.

use std::time::Duration;

use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::{PutRequest, RangeRequest};
use test_support::{Cluster, connect, until};

/// Without a quorum, a write waits until its client gives up.
#[tokio::test]
async fn a_slow_request_is_logged_once_with_its_escaped_key_and_without_its_value() {
    let mut cluster = Cluster::with(2, "etcd: {slow_request: 100ms}\n");
    cluster.start_all();
    cluster.put("key", b"").await;
    let mut kv = KvClient::new(connect(&cluster.client_address(1)).await);
    kv.range(RangeRequest { key: "key".into(), ..RangeRequest::default() }).await.unwrap();
    cluster.kill(2);
    let put = PutRequest { key: "a\n\x1b[2J".into(), value: "secret".into(), ..Default::default() };
    let line = r#"method=Put keys="a\n\x1b[2J" request_bytes=16 ms="#;
    let mut writes = 0;
    // A stalled node does not start a write whose client has already given up.
    until("two writes and the log line", async || {
        let mut request = tonic::Request::new(put.clone());
        request.set_timeout(Duration::from_millis(500));
        kv.put(request).await.unwrap_err();
        writes += 1;
        writes >= 2 && cluster.log(1).contains(line)
    })
    .await;
    let log = cluster.log(1);
    assert_eq!(log.matches("method=Put").count(), 1, "{log}");
    assert!(log.contains(" client=127.0.0.1:") && !log.contains("secret"), "{log}");
}
