//! Every long-lived call continues, or fails with its real cause, after an auth change.

use futures_util::{FutureExt as _, StreamExt as _};
use raft_api::etcd::lease_client::LeaseClient;
use raft_api::etcd::lock_client::LockClient;
use raft_api::etcd::{
    CampaignRequest, LeaseGrantRequest, LeaseKeepAliveRequest, LockRequest, UnlockRequest,
};
use raft_kv::messages::permission::Type;
use tokio_util::sync::CancellationToken;

use super::*;
use crate::errors::status_of;
use crate::testing::settle;

#[derive(Clone, Copy, Debug)]
enum Call {
    Observe,
    Watch,
    Lock,
    Campaign,
    KeepAlive,
}

const CALLS: [Call; 5] = [Call::Observe, Call::Watch, Call::Lock, Call::Campaign, Call::KeepAlive];

/// The client's lease. Its key waits behind [`KEY`] for the lock `a`.
const LEASE: i64 = 2;

/// Returns a client that has logged in, and may read and write the lock's keys.
async fn logged_in() -> (Fixture, Client) {
    let fixture = with_user().await;
    let permission =
        Permission { key: "a".into(), range_end: "b".into(), perm_type: Type::Readwrite.into() };
    let grant = AuthChange {
        kind: ChangeKind::GrantPermission.into(),
        role: "r".into(),
        permission: Some(permission),
        ..AuthChange::default()
    };
    let deadline = Instant::now().into();
    fixture.backend.change_auth(&Identity::Node, &grant, deadline).await.unwrap();
    change(&fixture.node, ChangeKind::GrantRole);
    // A lock call that finds its key must write it after the wait.
    for request in [
        Request::Grant(LeaseGrantRequest { ttl: 600, id: LEASE }),
        Request::Put(PutRequest { key: "a/2".into(), lease: LEASE, ..PutRequest::default() }),
    ] {
        fixture.backend.write(&Identity::Node, &request, deadline).await.unwrap();
    }

    let serial = fixture.backend.auth().user("u").map(|user| user.serial);
    let identity = Identity::User { name: "u".into(), serial };
    let client = Client { identity, ..Client::new(Identity::Anonymous, fixture.stop.clone()) };
    (fixture, client)
}

fn request<T>(client: &Client, message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.extensions_mut().insert(client.clone());
    request
}

async fn second_response<T>(stream: tonic::Response<Streaming<T>>) -> Result<(), Status> {
    let mut stream = stream.into_inner();
    stream.message().await?.unwrap();
    stream.message().await?.unwrap();
    Ok(())
}

impl Call {
    /// Makes the call, and waits for the response that follows the lock's release.
    async fn run(
        self,
        fixture: &Fixture,
        client: &Client,
        released: CancellationToken,
    ) -> Result<(), Status> {
        let routes = fixture.routes.clone();
        let name = "a".into();
        match self {
            Self::Observe => {
                let request = request(client, LeaderRequest { name });
                second_response(ElectionClient::new(routes).observe(request).await?).await
            }
            Self::Watch => {
                let create = WatchCreateRequest { key: KEY.into(), ..Default::default() };
                let request_union = Some(RequestUnion::CreateRequest(create));
                let request = request(client, stream::iter([WatchRequest { request_union }]));
                second_response(WatchClient::new(routes).watch(request).await?).await
            }
            Self::Lock => {
                let request = request(client, LockRequest { name, lease: LEASE });
                LockClient::new(routes).lock(request).await.map(drop)
            }
            Self::Campaign => {
                let campaign = CampaignRequest { name, lease: LEASE, value: "next".into() };
                ElectionClient::new(routes).campaign(request(client, campaign)).await.map(drop)
            }
            Self::KeepAlive => {
                let ticks = stream::iter([()]).chain(released.cancelled_owned().into_stream());
                let request = request(client, ticks.map(|()| LeaseKeepAliveRequest { id: LEASE }));
                second_response(LeaseClient::new(routes).lease_keep_alive(request).await?).await
            }
        }
    }

    /// Applies the changes while the call is open, and then releases the lock.
    async fn outcome(
        self,
        fixture: &Fixture,
        client: &Client,
        changes: &[ChangeKind],
    ) -> Result<(), String> {
        let released = CancellationToken::new();
        let operator = async {
            settle().await;
            for &kind in changes {
                change(&fixture.node, kind);
                settle().await;
            }
            fixture.node.resume_after(Duration::ZERO);
            let unlock = fixture.request(UnlockRequest { key: KEY.into() });
            LockClient::new(fixture.routes.clone()).unlock(unlock).await.unwrap();
            released.cancel();
        };
        let call = timeout(Duration::from_secs(20), self.run(fixture, client, released.clone()));
        let (result, ()) = tokio::join!(Box::pin(call), operator);
        result.expect("the call should complete").map_err(|status| status.to_string())
    }
}

#[tokio::test]
async fn calls_do_not_need_their_user_once_authentication_is_disabled() {
    use ChangeKind::{DeleteUser, Disable, RevokePermission};

    for call in CALLS {
        for (loss, has_write_in_flight) in [
            (DeleteUser, false),
            (DeleteUser, true),
            (RevokePermission, false),
            (RevokePermission, true),
        ] {
            let (fixture, client) = logged_in().await;
            if has_write_in_flight {
                fixture.node.stall();
            }
            let outcome = call.outcome(&fixture, &client, &[Disable, loss]).await;
            assert_eq!(outcome, Ok(()), "{call:?} {loss:?} {has_write_in_flight}");
        }
    }
}

#[tokio::test]
async fn calls_report_that_they_have_lost_their_permission() {
    use ChangeKind::{DeleteUser, Disable, Enable, RevokePermission};

    for call in CALLS {
        for (changes, identity_without_users) in [
            (&[DeleteUser][..], Identity::Anonymous),
            (&[RevokePermission], Identity::Anonymous),
            (&[Disable, DeleteUser, Enable], Identity::Anonymous),
            // The cluster file does not list the client.
            (&[Disable], Identity::Invalid),
        ] {
            let (fixture, client) = logged_in().await;
            let client = Client { identity_without_users, ..client };
            let expected = match (call, changes) {
                (Call::KeepAlive, [RevokePermission]) => status_of(StoreError::PermissionDenied),
                _ => NodeError::RightsLost.into(),
            };
            let outcome = call.outcome(&fixture, &client, changes).await;
            assert_eq!(outcome, Err(expected.to_string()), "{call:?} {changes:?}");
        }
    }
}
