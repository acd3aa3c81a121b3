//! Admission on a node that cannot catch up, on a paused clock.

use std::sync::atomic::Ordering;

use raft_etcd::{NodeError, SigningKey};
use raft_kv::auth::Rights;
use raft_replica::Owner;
use raft_rpc::server::Handler as _;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::Code;

use super::*;
use crate::security::access::{Access, KeyAccess};
use crate::service::calls::ClientConnection;
use crate::service::dismissal::Dismissal;
use crate::service::etcd;
use crate::service::forwarding::testing::{Fixture, SILENT, timed};
use crate::transport::security::Remote;

const READ: &str = "/etcdserverpb.KV/Range";
const WRITE: &str = "/etcdserverpb.KV/Put";

fn connect(fixture: &Fixture, access: Access) -> Calls {
    let forwarder = &fixture.forwarder;
    Calls::new(ClientConnection {
        info: Arc::default(),
        _registration: crate::service::clients::Clients::default().register(
            Arc::default(),
            Arc::default(),
            None,
        ),
        context: forwarder.context.clone(),
        remote: Remote::default(),
        access,
        client: Owner::ANONYMOUS,
        stop: CancellationToken::new(),
        forwarder: Arc::clone(forwarder),
        etcd: Some(etcd::start(forwarder, SigningKey::new(None).unwrap()).unwrap()),
        pages: mpsc::channel(1).0,
        dismissal: Dismissal::new(&forwarder.context),
    })
}

#[tokio::test(start_paused = true)]
async fn stale_users_delay_a_call_until_its_deadline_and_never_admit_it() {
    let native = Some(("user-agent", "raft-rpc"));
    for (leader, path, header, error, expected_ms) in [
        (SILENT, READ, None, NodeError::TimedOut, 30_000),
        (None, READ, None, NodeError::NoLeader, 30_000),
        (None, WRITE, None, NodeError::NoLeader, 7000),
        (None, WRITE, Some(("grpc-timeout", "20S")), NodeError::NoLeader, 19_900),
        (None, READ, Some(("hasleader", "true")), NodeError::NoLeader, 3000),
        (None, READ, native, NodeError::NoLeader, 3000),
        (SILENT, READ, native, NodeError::TimedOut, 15_000),
    ] {
        let fixture = Fixture::new(leader, &[]);
        let mut headers = HeaderMap::new();
        if let Some((name, value)) = header {
            headers.insert(name, HeaderValue::from_static(value));
        }
        let (_, admission) = connect(&fixture, Access::Open(None)).admit(path, &headers).unwrap();
        let (admitted, millis) = timed(admission.handler()).await;
        let expected = (Status::from(error).to_string(), expected_ms);
        assert_eq!((admitted.unwrap_err().to_string(), millis), expected, "{path} {header:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn optional_catch_up_leaves_half_the_time_for_the_write() {
    for (leader, expected_ms) in [(SILENT, 3500), (None, 3000)] {
        let fixture = Fixture::new(leader, &[]);
        fixture.forwarder.context.handle.signals().has_current_auth.store(true, Ordering::Release);
        let (_, admission) =
            connect(&fixture, Access::Full).admit(WRITE, &HeaderMap::new()).unwrap();
        let (admitted, millis) = timed(admission.handler()).await;
        assert_eq!(millis, expected_ms);
        assert_eq!(admitted.unwrap().unwrap().admission_delay.as_millis(), expected_ms);
    }
}

/// Every kind of client whose connection the node accepts.
fn accesses() -> [Access; 5] {
    let rights = Rights::limited(&["web/"], &["web/"]);
    [
        Access::Full,
        Access::Open(None),
        Access::Open(Some("web".into())),
        Access::Unlisted("web".into()),
        Access::Keys(KeyAccess { client: "web".to_owned(), rights, has_keys: true }.into()),
    ]
}

/// The status code, if the call is rejected immediately.
fn rejection(calls: &Calls, path: &str) -> Option<Code> {
    calls.admit(path, &HeaderMap::new()).err().map(|status| status.code())
}

/// Only admitted calls are dispatched, so a service that gains a method cannot expose it by
/// accident.
#[tokio::test(start_paused = true)]
async fn method_without_a_route_is_never_admitted() {
    let fixture = Fixture::new(None, &[]);
    for access in accesses() {
        let calls = connect(&fixture, access.clone());
        for path in [
            "/grpc.health.v1.Health/NewMethod",
            "/etcdserverpb.KV/NewMethod",
            "/etcdserverpb.KV/Range/",
            "/etcdserverpb.Maintenance/Downgrade",
            "/v3lockpb.KV/Compact",
            "/raft.v1.ManagementRpc/NewMethod",
            "/raft.v1.Forward/Propose",
            "/new.Service/Method",
            "/",
        ] {
            assert_eq!(rejection(&calls, path), Some(Code::Unimplemented), "{access:?} {path}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn custom_state_machine_implements_no_method_of_the_store() {
    let fixture = Fixture::new(None, &[]);
    for access in accesses() {
        let mut calls = connect(&fixture, access.clone());
        Arc::get_mut(&mut calls.connection).unwrap().etcd = None;
        for path in [READ, WRITE, "/etcdserverpb.KV/Compact", "/raft.v1.Kv/OpenSession"] {
            assert_eq!(rejection(&calls, path), Some(Code::Unimplemented), "{access:?} {path}");
        }
    }
}
