//! Races between a stream's task and permission changes on another thread.

mod open_calls;

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::stream;
use raft_api::etcd::election_client::ElectionClient;
use raft_api::etcd::watch_client::WatchClient;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{LeaderRequest, PutRequest, WatchCreateRequest, WatchRequest, WatchResponse};
use raft_kv::auth::{AuthChange, ChangeKind, Identity};
use raft_kv::messages::Permission;
use raft_kv::request::Request;
use tokio::time::timeout;
use tonic::{Status, Streaming};

use super::*;
use crate::NodeError;
use crate::testing::{Fixture, MemoryNode};

const KEY: &str = "a/1";

fn change(node: &MemoryNode, kind: ChangeKind) {
    let permission = Permission { key: "a".into(), range_end: "b".into(), ..Permission::default() };
    let change = AuthChange {
        kind: kind.into(),
        user: "u".into(),
        role: "r".into(),
        permission: Some(permission),
        ..AuthChange::default()
    };
    let result = node.change(|store| store.apply_bytes(&Identity::Node.change(&change)));
    AuthChange::decode_result(&result).unwrap().unwrap();
}

fn put(node: &MemoryNode, value: &'static str) {
    let put =
        Request::Put(PutRequest { key: KEY.into(), value: value.into(), ..Default::default() });
    let command = node.store().auth().command_for(&Identity::Node, put.encode()).unwrap();
    node.change(|store| store.apply_bytes(&command));
    assert_eq!(node.store().get(KEY.as_bytes()).unwrap(), value);
}

/// Adds a user, and a role that may read the key. The user does not have the role yet.
async fn with_user() -> Fixture {
    let fixture = Fixture::with_root(|_| ()).await;
    for kind in [ChangeKind::AddUser, ChangeKind::AddRole, ChangeKind::GrantPermission] {
        change(&fixture.node, kind);
    }
    put(&fixture.node, "public");
    fixture
}

fn as_user<T>(fixture: &Fixture, message: T) -> tonic::Request<T> {
    fixture.request_of(Identity::User { name: "u".into(), serial: None }, message)
}

async fn watch(fixture: &Fixture) -> Streaming<WatchResponse> {
    let create = WatchCreateRequest { key: KEY.into(), ..WatchCreateRequest::default() };
    let create = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let request = as_user(fixture, stream::iter([create]));
    WatchClient::new(fixture.routes.clone()).watch(request).await.unwrap().into_inner()
}

/// Reads until the revocation closes the stream. Fails if a response leaks the secret.
async fn assert_ends<T>(mut stream: Streaming<T>, is_secret: fn(T) -> bool) {
    loop {
        match timeout(Duration::from_secs(20), stream.message())
            .await
            .expect("the stream should close")
        {
            Ok(response) => assert!(!is_secret(response.unwrap()), "the secret was leaked"),
            Err(end) => {
                assert_eq!(end.message(), Status::from(NodeError::RightsLost).message());
                return;
            }
        }
    }
}

/// Grants the role before the next read. Then revokes it and writes a secret, before the next
/// response.
fn grant_briefly(fixture: &Fixture) {
    let node = Arc::clone(&fixture.node);
    fixture.node.before_read.set(move || {
        change(&node, ChangeKind::GrantRole);
        Arc::clone(&node).before_header.set(move || {
            change(&node, ChangeKind::RevokeRole);
            put(&node, "secret");
        });
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn watcher_gets_no_event_that_follows_the_revocation() {
    let fixture = with_user().await;
    change(&fixture.node, ChangeKind::GrantRole);
    let mut stream = watch(&fixture).await;
    assert!(!stream.message().await.unwrap().unwrap().canceled);
    let node = Arc::clone(&fixture.node);
    fixture.node.before_header.set(move || {
        change(&node, ChangeKind::RevokeRole);
        put(&node, "secret");
        while node.unread_from.load(Ordering::Acquire) <= node.store().revision() {
            std::thread::yield_now();
        }
    });
    assert_ends(stream, |response| !response.events.is_empty()).await;
}

#[tokio::test]
async fn watcher_ends_with_a_permission_that_lasted_only_for_its_creation() {
    let fixture = with_user().await;
    let stream = watch(&fixture).await;
    fixture.node.responds_immediately.store(true, Ordering::Relaxed);
    grant_briefly(&fixture);
    assert_ends(stream, |response| !response.events.is_empty()).await;
}

#[tokio::test]
async fn observer_ends_with_a_permission_that_lasted_only_for_its_first_read() {
    let fixture = with_user().await;
    fixture.node.responds_immediately.store(true, Ordering::Relaxed);
    grant_briefly(&fixture);
    let request = as_user(&fixture, LeaderRequest { name: "a".into() });
    let stream = ElectionClient::new(fixture.routes.clone()).observe(request).await.unwrap();
    assert_ends(stream.into_inner(), |response| response.kv.unwrap().value == "secret").await;
}
