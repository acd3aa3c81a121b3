//! The `Lease` service on an in-memory node.

use futures_util::{TryStreamExt as _, stream};
use raft_api::etcd::PutRequest;
use raft_api::etcd::lease_client::LeaseClient;
use raft_kv::auth::Rights;
use tonic::Code;
use tonic::service::Routes;

use super::*;
use crate::testing::{CLUSTER_ID, Fixture};

impl Fixture {
    fn leases(&self) -> LeaseClient<Routes> {
        LeaseClient::new(self.routes.clone())
    }

    /// Adds a lease with these keys to the store.
    pub(crate) fn lease_with(&self, id: i64, ttl: i64, keys: &[&'static str]) {
        self.node.apply(&request::Request::Grant(LeaseGrantRequest { ttl, id })).unwrap();
        for &key in keys {
            let put = PutRequest { key: key.into(), lease: id, ..PutRequest::default() };
            self.node.apply(&request::Request::Put(put)).unwrap();
        }
    }

    /// Waits until the store satisfies a condition.
    pub(crate) async fn until_store(&self, condition: impl Fn(&Store) -> bool) {
        let mut applied = self.backend.node().applied();
        let met = async {
            while !condition(&self.node.store()) {
                applied.changed().await.unwrap();
            }
        };
        tokio::time::timeout(Duration::from_mins(1), met).await.unwrap();
    }

    /// Renews these leases on one stream, and returns the ID and TTL from each response.
    async fn renewals(
        &self,
        permissions: Rights,
        ids: Vec<i64>,
    ) -> Result<Vec<(i64, i64)>, Status> {
        let requests = stream::iter(ids.into_iter().map(|id| LeaseKeepAliveRequest { id }));
        let responses =
            self.leases().lease_keep_alive(self.request_as(permissions, requests)).await?;
        responses.into_inner().map_ok(|response| (response.id, response.ttl)).try_collect().await
    }
}

#[tokio::test]
async fn grant_chooses_an_id_and_raises_a_short_ttl() {
    let fixture = Fixture::start();
    let grant = async |id, ttl| {
        let request = fixture.request(LeaseGrantRequest { ttl, id });
        fixture.leases().lease_grant(request).await.map(Response::into_inner)
    };
    let granted = grant(0, -5).await.unwrap();
    assert!(granted.id > 0);
    assert_eq!((granted.ttl, granted.header.unwrap().cluster_id), (2, CLUSTER_ID));
    assert_eq!(grant(-7, 30).await.map(|response| (response.id, response.ttl)).unwrap(), (-7, 30));
    assert_eq!(grant(-7, 30).await.unwrap_err().code(), Code::FailedPrecondition);
    assert_eq!(grant(0, i64::MAX).await.unwrap_err().code(), Code::OutOfRange);
}

#[tokio::test]
async fn keep_alive_responds_in_order_despite_overload() {
    let fixture = Fixture::start();
    fixture.lease_with(1, 60, &[]);
    fixture.node.write_errors.lock().extend([NodeError::Overloaded; 5]);
    let renewed = fixture.renewals(Rights::All, [1, 2].repeat(200)).await.unwrap();
    assert_eq!(renewed, [(1, 60), (2, 0)].repeat(200));
    assert_eq!(fixture.node.store().lease(1).unwrap().serial, 201);
}

#[tokio::test]
async fn missing_lease_does_not_fail_the_stream_of_a_node_that_cannot_read() {
    let fixture = Fixture::start();
    fixture.lease_with(1, 60, &[]);
    fixture.node.read_errors.lock().push_back(NodeError::TimedOut);
    assert_eq!(fixture.renewals(Rights::All, vec![2, 1]).await.unwrap(), [(2, 0), (1, 60)]);
}

#[tokio::test]
async fn renewal_with_unknown_outcome_is_not_confirmed() {
    let fixture = Fixture::start();
    fixture.lease_with(1, 60, &[]);
    for rejection in [NodeError::TimedOut, NodeError::NoLeader] {
        fixture.node.write_errors.lock().push_back(rejection);
        let error = fixture.renewals(Rights::All, vec![1]).await.unwrap_err();
        assert_eq!(error.code(), Code::Unavailable);
        assert_eq!(error.message(), "etcdserver: request timed out");
    }
}

#[tokio::test]
async fn unread_keep_alive_stream_finishes_its_renewals_and_starts_no_more() {
    let fixture = Fixture::start();
    fixture.lease_with(1, 60, &[]);
    let requests = stream::repeat(LeaseKeepAliveRequest { id: 1 }).take(1000);
    let _unread = fixture.leases().lease_keep_alive(fixture.request(requests)).await.unwrap();
    let limit = 1 + STREAM_RENEWALS_MAX as u64;
    fixture.until_store(|store| store.lease(1).unwrap().serial >= limit).await;
    fixture.renewals(Rights::All, vec![1]).await.unwrap();
    assert_eq!(fixture.node.store().lease(1).unwrap().serial, limit + 1);
}

#[tokio::test(start_paused = true)]
async fn lease_expires_after_its_ttl_although_proposals_fail() {
    let fixture = Fixture::start();
    let start = Instant::now();
    fixture.lease_with(1, 1, &["key"]);
    fixture.node.write_errors.lock().extend([NodeError::Overloaded, NodeError::TimedOut]);
    fixture.until_store(|store| store.lease(1).is_none() && store.is_empty()).await;
    assert!(start.elapsed() >= Duration::from_secs(2), "the TTL plus one retry");
}

#[tokio::test]
async fn restricted_client_learns_and_deletes_only_its_own_keys() {
    let fixture = Fixture::start();
    fixture.lease_with(1, 60, &["secret", "web/a"]);
    fixture.lease_with(2, 60, &["web/b"]);
    let web = || Rights::limited(&["web/"], &["web/"]);
    let time_to_live = async |id| {
        let request = fixture.request_as(web(), LeaseTimeToLiveRequest { id, keys: true });
        fixture.leases().lease_time_to_live(request).await.unwrap().into_inner()
    };
    let revoke = async |id| {
        let request = fixture.request_as(web(), LeaseRevokeRequest { id });
        fixture.leases().lease_revoke(request).await.map(drop).map_err(|status| status.code())
    };
    let shared = time_to_live(1).await;
    assert_eq!((shared.keys, shared.granted_ttl), (vec![Bytes::from("web/a")], 60));
    assert!((1..60).contains(&shared.ttl), "{}", shared.ttl);
    assert_eq!(revoke(1).await, Err(Code::PermissionDenied));
    assert_eq!(fixture.renewals(web(), vec![1]).await.unwrap_err().code(), Code::PermissionDenied);
    assert_eq!(fixture.renewals(web(), vec![2, 3]).await.unwrap(), [(2, 60), (3, 0)]);
    assert_eq!([revoke(2).await, revoke(2).await], [Ok(()), Err(Code::NotFound)]);
    assert_eq!((time_to_live(2).await.ttl, fixture.node.store().len()), (-1, 2));
}

#[tokio::test]
async fn reader_grants_renews_and_revokes_nothing() {
    let fixture = Fixture::start();
    fixture.lease_with(1, 60, &[]);
    let before = fixture.node.store();
    let reader = || Rights::limited(&[""], &[""; 0]);
    let grant = fixture.request_as(reader(), LeaseGrantRequest { ttl: 9, id: 0 });
    let revoke = fixture.request_as(reader(), LeaseRevokeRequest { id: 1 });
    let errors = [
        fixture.leases().lease_grant(grant).await.unwrap_err(),
        fixture.leases().lease_revoke(revoke).await.unwrap_err(),
        fixture.renewals(reader(), vec![1]).await.unwrap_err(),
    ];
    assert_eq!(errors.map(|status| status.code()), [Code::PermissionDenied; 3]);
    assert_eq!(fixture.node.store(), before);
}

#[tokio::test]
async fn list_of_leases_is_rejected_beyond_the_response_limit() {
    let bytes_max = usize::try_from(1500 * ITEM_OVERHEAD).unwrap();
    let fixture = Fixture::with(|settings| settings.response_bytes_max = bytes_max.into());
    let list = async || fixture.leases().lease_leases(fixture.request(LeaseLeasesRequest {})).await;
    (1..=1500).for_each(|id| fixture.lease_with(id, 60, &[]));
    assert!(list().await.unwrap().into_inner().leases.iter().map(|lease| lease.id).eq(1..=1500));
    fixture.lease_with(-1, 60, &[]);
    assert_eq!(list().await.unwrap_err().code(), Code::ResourceExhausted);
}

#[tokio::test]
async fn idle_keep_alive_streams_count_against_the_stream_budget() {
    let fixture = Fixture::with(|settings| settings.stream_bytes_max = (1 << 20).into());
    let open = async || fixture.leases().lease_keep_alive(fixture.request(stream::pending())).await;
    let mut streams = Vec::new();
    while let Ok(stream) = open().await {
        streams.push(stream);
        assert!(streams.len() * crate::responses::STREAM_BYTES <= 8 << 20);
    }
    assert_eq!(open().await.unwrap_err().code(), Code::Unavailable);
    streams.pop();
    open().await.unwrap();
}
