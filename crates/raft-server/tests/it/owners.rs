//! A session belongs to the client that opened it, whichever node receives its requests.

use std::process::Command;

use hyper_util::rt::TokioIo;
use raft_api::pb;
use raft_api::pb::kv_client::KvClient;
use raft_api::pb::management_rpc_client::ManagementRpcClient;
use raft_rpc::tls::Credentials;
use test_support::{Cluster, until};
use tokio::net::TcpStream;
use tonic::Code;
use tonic::transport::{Channel, Endpoint};

use crate::permissions::edit;

async fn connect(cluster: &Cluster, client: &str, id: u64) -> Channel {
    let pem = std::fs::read(cluster.dir.path().join(format!("certs/{client}.pem"))).unwrap();
    let ca = std::fs::read(cluster.dir.path().join("certs/ca.crt")).unwrap();
    let credentials = Credentials::from_pem(&pem, &pem, &ca).unwrap();
    let socket = TcpStream::connect(cluster.client_address(id)).await.unwrap();
    let socket = credentials.connect(socket, "any.test.raft-node.internal").await.unwrap();
    let mut socket = Some(TokioIo::new(socket));
    let connector = tower::service_fn(move |_| std::future::ready(socket.take().ok_or("closed")));
    Endpoint::from_static("http://node").connect_with_connector(connector).await.unwrap()
}

/// Every way to write in a session.
#[derive(Clone, Copy, Debug)]
enum Route {
    Kv,
    Propose,
    Stream,
    /// `Propose` of a client that cannot reach the leader.
    Forwarded,
}

impl Route {
    fn request<T>(self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        if let Self::Forwarded = self {
            request.metadata_mut().insert(pb::FORWARD, 1.into());
        }
        request
    }
}

/// Writes a key. Returns false if the session is unknown.
async fn put(channel: &Channel, route: Route, key: &str, session_id: u64, sequence: u64) -> bool {
    let session = Some(pb::Session { id: session_id, sequence, first_outstanding: sequence });
    let key = key.to_owned().into();
    let value = "1".into();
    if let Route::Kv = route {
        let put = KvClient::new(channel.clone()).put(pb::PutRequest { key, value, session }).await;
        return put
            .inspect_err(|status| assert_eq!(status.code(), Code::FailedPrecondition, "{status}"))
            .is_ok();
    }
    let mut management = ManagementRpcClient::new(channel.clone());
    let data = raft_kv::Command::Put { key, value }.encode();
    let request = pb::ProposeRequest { data, session };
    let response = if let Route::Stream = route {
        let responses = management.propose_stream(tokio_stream::once(request)).await.unwrap();
        responses.into_inner().message().await.unwrap().unwrap()
    } else {
        management.propose(route.request(request)).await.unwrap().into_inner()
    };
    assert!(response.success || response.refusal() == pb::Refusal::SessionUnknown, "{response:?}");
    response.success
}

#[tokio::test]
async fn no_route_can_use_another_clients_session() {
    // With two voters and long timeouts, the leader stays the same on a busy machine.
    let mut cluster = Cluster::with(2, "raft: {election_timeout: 2-3s}\n");
    let mut certs = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    let made =
        certs.args(["certs", "admin", "web", "--config"]).arg(cluster.config()).output().unwrap();
    assert!(made.status.success(), "{made:?}");
    edit(&cluster, |text| text + "access: {admin: all, web: all}\n");
    cluster.start_all();
    until("both nodes", async || cluster.ids().all(|id| cluster.log(id).contains("ready"))).await;
    let first = ManagementRpcClient::new(connect(&cluster, "admin", 1).await);
    let leader = async || {
        first.clone().get_leader(pb::GetLeaderRequest {}).await.unwrap().into_inner().leader_id
    };
    until("a leader", async || leader().await != 0).await;
    let leader = leader().await;
    let follower = 3 - leader;
    let routes = [
        (leader, Route::Kv),
        (leader, Route::Propose),
        (leader, Route::Stream),
        (follower, Route::Kv),
        (follower, Route::Forwarded),
    ];
    for (opens_at, route) in routes {
        let admin = connect(&cluster, "admin", opens_at).await;
        let request = route.request(pb::OpenSessionRequest {});
        let opened = match route {
            Route::Kv => KvClient::new(admin).open_session(request).await,
            Route::Propose | Route::Stream | Route::Forwarded => {
                ManagementRpcClient::new(admin).open_session(request).await
            }
        };
        let session = opened.unwrap().into_inner().session_id;
        for (sequence, (id, route)) in (1..).zip(routes) {
            let admin = connect(&cluster, "admin", id).await;
            let web = connect(&cluster, "web", id).await;
            assert!(!put(&web, route, "web", session, sequence).await, "{route:?} on n{id}");
            assert!(put(&admin, route, "admin", session, sequence).await, "{route:?} on n{id}");
            assert!(!put(&web, route, "web", session, sequence).await, "{route:?} on n{id}");
        }
    }
    // The nodes use their own sessions for the writes of all clients without one.
    for (client, id) in [("admin", leader), ("web", leader), ("admin", follower), ("web", follower)]
    {
        let request = pb::PutRequest { key: client.into(), value: "2".into(), session: None };
        KvClient::new(connect(&cluster, client, id).await).put(request).await.unwrap();
    }
}
