//! The timeouts of calls, on a paused clock. The election timeout is 1 s.

use futures_util::stream;
use prost::Message as _;
use raft_api::etcd::auth_client::AuthClient;
use raft_api::etcd::election_client::ElectionClient;
use raft_api::etcd::lease_client::LeaseClient;
use raft_api::etcd::lock_client::LockClient;
use raft_api::etcd::{
    AuthEnableRequest, LeaderKey, LeaseGrantRequest, LeaseKeepAliveRequest, LeaseRevokeRequest,
    LockRequest, ProclaimRequest, PutRequest, ResignRequest, UnlockRequest,
};
use raft_rpc::ResponseBudget;
use tokio::time::sleep;

use super::*;
use crate::RootState;
use crate::kv::{KvMethod, StartedCall};
use crate::testing::Fixture;

const SECOND: Duration = Duration::from_secs(1);

fn leaderless() -> Fixture {
    let fixture = Fixture::start();
    fixture.node.set_leader(None);
    fixture
}

async fn time_to_fail<T, E>(call: impl Future<Output = Result<T, E>>) -> Duration {
    let started_at = Instant::now();
    assert!(Box::pin(call).await.is_err());
    started_at.elapsed()
}

fn headers(name: &'static str, value: &str) -> HeaderMap {
    HeaderMap::from_iter([(name.parse().unwrap(), value.parse().unwrap())])
}

/// Sends a message that only has a key, which is valid for a put, a delete and a range.
async fn serve(call: StartedCall) -> Result<(), tonic::Status> {
    let message = PutRequest { key: "key".into(), ..PutRequest::default() }.encode_to_vec();
    call.serve(message.into(), raft_rpc::Permit::default(), ResponseBudget::shared(1 << 20))
        .await
        .map(drop)
}

#[tokio::test(start_paused = true)]
async fn headers_determine_how_long_a_call_waits_for_a_leader() {
    for (method, headers, millis) in [
        (KvMethod::Put, HeaderMap::new(), 7000),
        (KvMethod::DeleteRange, HeaderMap::new(), 7000),
        (KvMethod::Range, HeaderMap::new(), 30_000),
        (KvMethod::Put, headers("hasleader", "true"), 3000),
        (KvMethod::Put, headers("grpc-timeout", "200m"), 180),
        (KvMethod::Put, headers("grpc-timeout", "1M"), 59_900),
        (KvMethod::Put, headers("grpc-timeout", "9H"), 3_599_900),
    ] {
        let backend = leaderless().backend;
        let call =
            backend.kv_call(method, &headers, &Identity::Node, &Arc::default(), Duration::ZERO);
        assert_eq!(time_to_fail(serve(call)).await.as_millis(), millis, "{method:?} {headers:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn send_timeout_includes_admission_but_not_the_upload() {
    let fixture = leaderless();
    let admission_delay = 5 * SECOND;
    let call = fixture.backend.kv_call(
        KvMethod::Put,
        &HeaderMap::new(),
        &Identity::Node,
        &Arc::default(),
        admission_delay,
    );
    sleep(10 * SECOND).await;
    assert_eq!(time_to_fail(serve(call)).await, 2 * SECOND);

    let mut request = fixture.request(LeaseRevokeRequest { id: 1 });
    request.extensions_mut().get_mut::<Client>().unwrap().admission_delay = admission_delay;
    let mut leases = LeaseClient::new(fixture.routes.clone());
    assert_eq!(time_to_fail(leases.lease_revoke(request)).await, 2 * SECOND);
}

#[tokio::test(start_paused = true)]
async fn write_to_a_bootstrapping_cluster_times_out_as_in_etcd() {
    let backend = Fixture::bootstrapping(|_| ()).backend;
    let call = backend.kv_call(
        KvMethod::Put,
        &HeaderMap::new(),
        &Identity::Node,
        &Arc::default(),
        Duration::ZERO,
    );
    assert_eq!(time_to_fail(serve(call)).await, 7 * SECOND);
}

#[tokio::test(start_paused = true)]
async fn writes_of_the_other_services_time_out_as_in_etcd() {
    let fixture = leaderless();
    let mut leases = LeaseClient::new(fixture.routes.clone());
    let mut locks = LockClient::new(fixture.routes.clone());
    let mut elections = ElectionClient::new(fixture.routes.clone());
    let mut auth = AuthClient::new(fixture.routes.clone());

    let grant = LeaseGrantRequest { ttl: 9, id: 0 };
    let lock = LockRequest { name: "job".into(), lease: 0 };
    let unlock = UnlockRequest { key: "job/1".into() };
    let leader = Some(LeaderKey { name: "job".into(), key: "job/1".into(), rev: 2, lease: 1 });
    let proclaim = ProclaimRequest { leader: leader.clone(), value: "value".into() };
    let renewals = fixture.request(stream::iter([LeaseKeepAliveRequest { id: 1 }]));
    let mut renewals = leases.lease_keep_alive(renewals).await.unwrap().into_inner();
    let times = [
        time_to_fail(renewals.message()).await,
        time_to_fail(leases.lease_grant(fixture.request(grant))).await,
        time_to_fail(locks.lock(fixture.request(lock))).await,
        time_to_fail(locks.unlock(fixture.request(unlock))).await,
        time_to_fail(elections.proclaim(fixture.request(proclaim))).await,
        time_to_fail(elections.resign(fixture.request(ResignRequest { leader }))).await,
        time_to_fail(auth.auth_enable(fixture.request(AuthEnableRequest {}))).await,
    ];
    assert_eq!(times, [7 * SECOND; 7]);
}

#[tokio::test(start_paused = true)]
async fn waits_for_the_auth_state_are_bounded() {
    let backend = leaderless().backend;
    let after = |seconds: u32| Instant::now() + seconds * SECOND;
    assert_eq!(time_to_fail(backend.catch_up(after(2))).await, SECOND, "half of the time");
    assert_eq!(time_to_fail(backend.catch_up(after(20))).await, 2 * SECOND, "3 s without a leader");
    assert_eq!(time_to_fail(backend.require_users(after(20), false)).await, 20 * SECOND);
    backend.root_state().send_replace(RootState::Awaited);
    assert_eq!(time_to_fail(backend.require_root(after(20))).await, 20 * SECOND);
}
