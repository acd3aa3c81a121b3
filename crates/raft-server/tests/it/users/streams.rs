//! Streams and blocking calls of a user whose permissions change, or who makes no other calls.

use std::time::Duration;

use raft_api::pb;
use tokio::time::{Instant, sleep};

use super::*;

const LOCK: &str = "/v3lockpb.Lock/Lock";
const PROPOSE_STREAM: &str = "/raft.v1.ManagementRpc/ProposeStream";

fn deletion() -> pb::ProposeRequest {
    let data = raft_kv::Command::Delete { key: "web/a".into() }.encode();
    pb::ProposeRequest { data, session: None }
}

async fn grant(caller: &Caller) -> i64 {
    let request = etcd::LeaseGrantRequest { ttl: 600, id: 0 };
    caller.request::<etcd::LeaseGrantResponse>("Lease/LeaseGrant", request).await.unwrap().id
}

async fn lock(caller: &Caller, lease: i64) -> Result<etcd::LockResponse, Status> {
    caller.request(LOCK, etcd::LockRequest { name: "web/lock".into(), lease }).await
}

async fn until_waiting(root: &Caller) {
    let keys = etcd::RangeRequest {
        key: "web/lock/".into(),
        range_end: "web/lock0".into(),
        ..Default::default()
    };
    let count =
        async || root.request::<etcd::RangeResponse>("KV/Range", keys.clone()).await.unwrap().count;
    until("a waiting call", async || count().await == 2).await;
}

fn create(key: &'static str) -> etcd::WatchRequest {
    let create = etcd::WatchCreateRequest { key: key.into(), ..Default::default() };
    etcd::WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) }
}

#[tokio::test]
async fn revoking_an_unused_permission_closes_nothing() {
    let (_cluster, root) = started(1, "").await;
    root.add_user("old").await;
    root.call("Auth/UserGrantRole", role_request("web", "old")).await.unwrap();
    let web = root.log_in("web", PASSWORD).await.unwrap();

    // The stream has used the permission, but only for a cancelled watcher.
    let (requests, mut watch) =
        web.open_stream::<_, WatchResponse>("Watch/Watch", create("old/a")).await;
    let cancel = RequestUnion::CancelRequest(etcd::WatchCancelRequest { watch_id: 0 });
    for request in [etcd::WatchRequest { request_union: Some(cancel) }, create("web/a")] {
        requests.send(request).await.unwrap();
    }
    for _ in 0..3 {
        watch.message().await.unwrap();
    }
    let renewal = etcd::LeaseKeepAliveRequest { id: grant(&web).await };
    let (renewals, mut renewed) = web.open_stream::<_, ()>("Lease/LeaseKeepAlive", renewal).await;
    renewed.message().await.unwrap();
    let held = lock(&web, renewal.id).await.unwrap();

    let revocation = async {
        until_waiting(&root).await;
        root.call("Auth/UserRevokeRole", role_request("web", "old")).await.unwrap();
        root.call("Auth/AuthDisable", ()).await.unwrap();
        web.call("/v3lockpb.Lock/Unlock", held.key).await.unwrap();
    };
    let (waited, ()) = tokio::join!(lock(&web, grant(&web).await), revocation);
    waited.unwrap();
    web.put("web/a").await.unwrap();
    assert_eq!(watch.message().await.unwrap().unwrap().events.len(), 1);
    renewals.send(renewal).await.unwrap();
    renewed.message().await.unwrap().unwrap();
}

#[tokio::test]
async fn lock_and_renewal_fail_when_their_permission_is_revoked() {
    let (_cluster, root) = started(1, "").await;
    let web = root.log_in("web", PASSWORD).await.unwrap();
    let renewal = etcd::LeaseKeepAliveRequest { id: grant(&web).await };
    let (renewals, mut renewed) = web.open_stream::<_, ()>("Lease/LeaseKeepAlive", renewal).await;
    renewed.message().await.unwrap();
    lock(&web, renewal.id).await.unwrap();
    let revocation = async {
        until_waiting(&root).await;
        root.call("Auth/UserRevokeRole", role_request("web", "web")).await.unwrap();
    };
    let (waited, ()) = tokio::join!(lock(&web, grant(&web).await), revocation);
    assert_eq!(waited.unwrap_err().code(), Code::Unavailable);
    renewals.send(renewal).await.unwrap();
    assert_eq!(renewed.message().await.unwrap_err().code(), Code::PermissionDenied);
}

const TOKEN_TTL: Duration = Duration::from_secs(3);

/// Logs in, sends only these messages for longer than a token lasts, and then writes with the
/// token.
async fn write_after<Q: Message + Clone + 'static>(
    client: &Caller,
    user: &str,
    method: &str,
    message: Q,
) {
    let caller = client.log_in(user, PASSWORD).await.unwrap();
    let started_at = Instant::now();
    let (requests, mut responses) = caller.open_stream::<_, ()>(method, message.clone()).await;
    // The expiry in a token can be up to a second later than its TTL says.
    while started_at.elapsed() < TOKEN_TTL + Duration::from_millis(1500) {
        responses.message().await.unwrap().unwrap();
        sleep(TOKEN_TTL / 30).await;
        requests.send(message.clone()).await.unwrap();
    }
    assert_eq!(caller.put("web/a").await, Ok(()), "{method}");
}

#[tokio::test]
async fn message_on_a_stream_extends_its_token() {
    let mut cluster =
        Cluster::with(1, &AUTH.replace('}', &format!(", token_ttl: {TOKEN_TTL:?}}}")));
    fs::write(cluster.dir.path().join("root.txt"), ROOT_PASSWORD).unwrap();
    cluster.start(1);
    let root = set_up(&cluster).await;
    // Tokens of one user from the same second would be equal.
    for name in ["idle", "a", "b", "c"] {
        root.add_user(name).await;
        root.call("Auth/UserGrantRole", role_request(name, "web")).await.unwrap();
    }
    let renewal = etcd::LeaseKeepAliveRequest { id: grant(&root).await };
    let idle = root.log_in("idle", PASSWORD).await.unwrap();
    tokio::join!(
        write_after(&root, "a", "Lease/LeaseKeepAlive", renewal),
        write_after(&root, "b", "Watch/Watch", create("web/b")),
        write_after(&root, "c", PROPOSE_STREAM, deletion()),
    );
    assert_eq!(idle.put("web/a").await, Err(Code::Unauthenticated));
}

/// A stream opened with a token must not keep that user's restrictions once authentication is
/// disabled.
#[tokio::test]
async fn disabling_authentication_lifts_restrictions_on_write_streams() {
    let (_cluster, root) = started(1, "").await;
    let web = root.log_in("web", PASSWORD).await.unwrap();
    let own = etcd::LeaseKeepAliveRequest { id: grant(&web).await };
    let foreign = etcd::LeaseKeepAliveRequest { id: grant(&root).await };
    root.call("KV/Put", etcd::PutRequest { lease: foreign.id, ..put("secret") }).await.unwrap();
    let (renewals, mut renewed) = web.open_stream::<_, ()>("Lease/LeaseKeepAlive", own).await;
    renewed.message().await.unwrap().unwrap();
    let (_writes, mut written) = web.open_stream::<_, ()>(PROPOSE_STREAM, deletion()).await;
    written.message().await.unwrap().unwrap();

    root.call("Auth/AuthDisable", ()).await.unwrap();
    renewals.send(foreign).await.unwrap();
    renewed.message().await.unwrap().unwrap();
    // The library then opens another stream.
    assert_eq!(written.message().await.unwrap(), None);
}
