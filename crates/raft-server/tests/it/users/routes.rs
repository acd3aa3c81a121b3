//! Each route on the client port requires credentials and permissions, or is deliberately open.

use std::collections::BTreeSet;

use raft_api::etcd::request_op::Request as Op;
use raft_api::pb::{self, Reason};
use raft_kv::auth::{Auth, Identity};
use raft_kv::{Command, Query};
use serde_json::json;

use super::*;
use crate::etcd_json::HttpClient;

/// These methods reveal no more than the monitoring endpoints, or are needed to log in.
const OPEN: [&str; 9] = [
    "/etcdserverpb.Auth/AuthStatus",
    "/etcdserverpb.Auth/Authenticate",
    "/grpc.health.v1.Health/Check",
    "/grpc.health.v1.Health/Watch",
    "/raft.v1.ClusterRpc/GetIdentity",
    "/raft.v1.ClusterRpc/GetMemory",
    "/raft.v1.ManagementRpc/GetConfiguration",
    "/raft.v1.ManagementRpc/GetLeader",
    "/raft.v1.ManagementRpc/Status",
];

/// This service rejects individual watchers instead of the stream.
const WATCH: &str = "/etcdserverpb.Watch/Watch";

/// The paths of the client port's methods.
pub(crate) fn methods() -> Vec<String> {
    let sets =
        [pb::FILE_DESCRIPTOR_SET, etcd::FILE_DESCRIPTOR_SET, tonic_health::pb::FILE_DESCRIPTOR_SET];
    let files =
        sets.into_iter().flat_map(|set| prost_types::FileDescriptorSet::decode(set).unwrap().file);
    let mut paths = vec![pb::QUERY_STREAM.to_owned()];
    for file in files {
        for service in file.service.iter().filter(|service| service.name() != "PeerRpc") {
            let path = |method: &str| format!("/{}.{}/{method}", file.package(), service.name());
            paths.extend(service.method.iter().map(|method| path(method.name())));
        }
    }
    paths
}

#[tokio::test]
async fn every_method_rejects_a_caller_without_credentials_or_is_open_by_design() {
    let (cluster, root) = started(1, "").await;
    let anonymous = Caller::at(&cluster, 1).await;
    let forged = Caller { token: root.token.map(|token| token + "A"), ..anonymous.clone() };
    assert!(methods().len() > 70);
    for caller in [anonymous, forged] {
        let mut open = BTreeSet::new();
        for path in methods().into_iter().filter(|path| path != WATCH) {
            let status = caller.request::<()>(&path, ()).await.err();
            let is_login = path.ends_with("/Authenticate");
            if is_login
                || status.is_none_or(|status| Reason::of_status(&status) != Reason::Credentials)
            {
                open.insert(path);
            }
        }
        assert_eq!(open, OPEN.map(str::to_owned).into());
        let (_stream, response) = caller.watch("a", "").await;
        assert!(response.canceled && response.watch_id == -1, "{response:?}");
    }
}

#[tokio::test]
async fn every_json_route_rejects_a_caller_without_credentials_or_is_open_by_design() {
    let (cluster, _root) = started(1, "").await;
    let table = include_str!("../../../../raft-etcd/src/json/paths.rs");
    let routes =
        table.lines().filter_map(|line| line.trim().strip_prefix('"')?.split_once("\" => \""));
    let mut http = HttpClient::http1(&cluster).await;
    let mut rejected = 0;
    for (route, path) in routes.map(|(route, path)| (route, path.trim_end_matches(['"', ',']))) {
        if raft_etcd::unsupported(path).is_some() {
            assert_eq!(http.call(route, &json!({})).await.0, 501, "{route}");
        } else if !OPEN.contains(&path) && path != WATCH {
            let (code, response) = http.call(route, &json!({})).await;
            assert_eq!(
                (code, &response["message"]),
                (400, &json!("etcdserver: user name is empty")),
                "{route}"
            );
            rejected += 1;
        }
    }
    assert!(rejected > 40);
    let (code, response) =
        http.call("auth/authenticate", &json!({"name": "root", "password": 4_711_815})).await;
    assert!(code == 400 && !response.to_string().contains("4711815"), "{response}");
}

#[tokio::test]
async fn user_without_the_role_root_administers_nothing() {
    let (cluster, _root) = started(1, "").await;
    let web = Caller::at(&cluster, 1).await.log_in("web", PASSWORD).await.unwrap();
    let is_for_users = |path: &str| {
        let services = ["/v3", "/raft.v1.Kv/", "/etcdserverpb.KV/", "/etcdserverpb.Lease/", WATCH];
        let methods = "Propose ProposeStream Query OpenSession GetDigest GetMessageTrace \
                       QueryStream MemberList Alarm Status GetKeyUsage";
        let name = path.rsplit('/').next().unwrap();
        !["Compact", "LeaseLeases"].contains(&name)
            && (services.iter().any(|service| path.starts_with(service))
                || methods.split(' ').any(|method| method == name))
    };
    for path in
        methods().iter().filter(|path| !OPEN.contains(&path.as_str()) && !is_for_users(path))
    {
        assert_eq!(web.call(path, ()).await, Err(Code::PermissionDenied), "{path}");
    }
    for method in ["Auth/UserGet", "Auth/RoleGet"] {
        assert_eq!(web.call(method, "web".to_owned()).await, Ok(()));
    }
}

#[tokio::test]
async fn every_route_checks_the_keys_of_a_user_at_leader_and_follower() {
    let (cluster, root) = started(2, "").await;
    let leader = cluster.leader().await;
    let web = root.log_in("web", PASSWORD).await.unwrap();
    for (name, expected) in [("web/a", Ok(())), ("secret", Err(Code::PermissionDenied))] {
        let key = || bytes::Bytes::from(name);
        for id in cluster.ids() {
            let web = web.moved(&cluster, id).await;
            let compare = vec![etcd::Compare { key: key(), ..Default::default() }];
            let range = pb::RangeRequest { start: key(), end: "web0".into(), ..Default::default() };
            let query =
                pb::QueryRequest { data: Query::Get { key: key() }.encode(), consistency: 0 };
            let read: pb::ProposeResponse =
                web.request(pb::QUERY_STREAM, query.clone()).await.unwrap();
            assert_eq!(read.success, expected.is_ok(), "{read:?}");
            assert_eq!(read.result.is_empty(), expected.is_err(), "{read:?}");
            let responses = [
                web.call("/raft.v1.Kv/Put", key()).await,
                web.call("/raft.v1.Kv/Get", key()).await,
                web.call("/raft.v1.Kv/Cas", key()).await,
                web.call("/raft.v1.Kv/Delete", key()).await,
                web.call("/raft.v1.Kv/Range", range).await,
                web.call("/raft.v1.ManagementRpc/Query", query).await,
                web.call("KV/Put", key()).await,
                web.call("KV/Range", key()).await,
                web.call("KV/DeleteRange", key()).await,
                web.call("KV/Txn", etcd::TxnRequest { compare, ..Default::default() }).await,
                web.call("/v3lockpb.Lock/Unlock", key()).await,
                web.call("/v3lockpb.Lock/Lock", bytes::Bytes::from(format!("{name}/{id}"))).await,
                web.call("/v3electionpb.Election/Leader", key()).await,
                web.call("/v3electionpb.Election/Observe", key()).await,
            ];
            assert_eq!(responses, [expected; 14], "{name} at n{id}");
        }
        let web = web.moved(&cluster, leader).await;
        let write = Command::Put { key: key(), value: "1".into() }.encode();
        assert_eq!(web.call("/raft.v1.ManagementRpc/Propose", write.clone()).await, expected);
        let response: pb::ProposeResponse =
            web.request("/raft.v1.ManagementRpc/ProposeStream", write.clone()).await.unwrap();
        assert_eq!(response.success, expected.is_ok(), "{response:?}");
        let as_node = Auth::at_revision(1, true).command_for(&Identity::Node, write).unwrap();
        assert_eq!(
            web.call("/raft.v1.ManagementRpc/Propose", as_node).await,
            Err(Code::PermissionDenied)
        );
    }
}

/// Read-only transactions bypass the log, so they are authorized separately from writes.
#[tokio::test]
async fn nested_transaction_cannot_compare_read_or_write_beyond_the_grants() {
    let (_cluster, root) = started(1, "").await;
    let web = root.log_in("web", PASSWORD).await.unwrap();
    let txn = |ops: &[Op]| etcd::TxnRequest {
        success: ops.iter().map(|op| etcd::RequestOp { request: Some(op.clone()) }).collect(),
        ..Default::default()
    };
    for (key, expected) in [("web/a", Ok(())), ("secret", Err(Code::PermissionDenied))] {
        let compare = vec![etcd::Compare { key: key.into(), ..Default::default() }];
        for nested in [
            etcd::TxnRequest { compare, ..Default::default() },
            txn(&[Op::RequestRange(etcd::RangeRequest { key: key.into(), ..Default::default() })]),
            txn(&[Op::RequestPut(put(key))]),
        ] {
            let ops = [Op::RequestTxn(nested), Op::RequestPut(put("web/b"))];
            for ops in [&ops[..1], &ops] {
                assert_eq!(web.call("KV/Txn", txn(ops)).await, expected, "{ops:?}");
            }
        }
    }
}

#[tokio::test]
async fn requests_that_ask_for_forwarding_check_the_keys_of_a_user() {
    let (_cluster, root) = started(1, "").await;
    let token = root.log_in("web", PASSWORD).await.unwrap().token.unwrap();
    for (key, expected) in [("web/a", Ok(())), ("secret", Err(Code::PermissionDenied))] {
        let write = Command::Put { key: key.into(), value: "1".into() }.encode();
        let read = Query::Get { key: key.into() }.encode();
        for (method, data) in [("Propose", write), ("Query", read)] {
            let mut request = Request::new(data);
            request.metadata_mut().insert("token", token.parse().unwrap());
            request.metadata_mut().insert(pb::FORWARD, "1".parse().unwrap());
            let path = format!("/raft.v1.ManagementRpc/{method}").try_into().unwrap();
            let mut grpc = Grpc::new(root.channel.clone());
            grpc.ready().await.unwrap();
            let response = grpc.unary::<_, (), _>(request, path, ProstCodec::default()).await;
            assert_eq!(response.map(drop).map_err(|status| status.code()), expected, "{method}");
        }
    }
}

#[tokio::test]
async fn watcher_and_lease_show_no_key_beyond_the_grants() {
    let (_cluster, root) = started(1, "").await;
    let perm = Some(Permission { key: "k".into(), ..Permission::default() });
    root.call(
        "Auth/RoleGrantPermission",
        etcd::AuthRoleGrantPermissionRequest { name: "web".into(), perm },
    )
    .await
    .unwrap();
    let web = root.log_in("web", PASSWORD).await.unwrap();
    for (key, range_end, allowed) in [
        ("k", "", true),
        ("k", "\0", false),
        ("k", "l", false),
        ("", "\0", false),
        ("web/", "web0", true),
    ] {
        assert_eq!(web.watch(key, range_end).await.1.canceled, !allowed, "{key} to {range_end}");
    }
    root.call("Lease/LeaseGrant", etcd::LeaseGrantRequest { ttl: 600, id: 7 }).await.unwrap();
    let status =
        |keys| web.call("Lease/LeaseTimeToLive", etcd::LeaseTimeToLiveRequest { id: 7, keys });
    for (key, expected) in [("k", Ok(())), ("secret", Err(Code::PermissionDenied))] {
        root.call("KV/Put", etcd::PutRequest { lease: 7, ..put(key) }).await.unwrap();
        assert_eq!([status(true).await, status(false).await], [expected, Ok(())]);
    }
}

#[tokio::test]
async fn no_log_backup_recording_or_metric_contains_a_password_or_a_token() {
    let mut cluster = Cluster::with(1, AUTH);
    fs::write(cluster.dir.path().join("root.txt"), ROOT_PASSWORD).unwrap();
    let mut command = test_support::server(&cluster.config(), 1);
    command.env("RUST_LOG", "trace").arg("--record").arg(cluster.recordings());
    cluster.run(1, command);
    let root = set_up(&cluster).await;
    let web = root.log_in("web", PASSWORD).await.unwrap();
    web.put("web/a").await.unwrap();
    let mut all = root.log_in("web", ROOT_PASSWORD).await.err().unwrap().to_string().into_bytes();
    for method in ["/raft.v1.ClusterRpc/Backup", "Maintenance/Snapshot"] {
        let mut chunks = root.start_call::<FileChunk>(method, (), false).await.unwrap();
        while let Some(chunk) = chunks.message().await.unwrap() {
            all.extend(chunk.blob);
        }
    }
    let count = |text: &str, all: &[u8]| {
        all.windows(text.len()).filter(|window| *window == text.as_bytes()).count()
    };
    assert_eq!(count("$2a$04$", &all), 4, "both files have the hashes of both users");
    all.extend(crate::http::get(&cluster, 1, "/metrics").unwrap().1.bytes());
    cluster.signal(1, nix::sys::signal::Signal::SIGTERM);
    cluster.ended(1).await;
    all.extend(cluster.log(1).bytes());
    let data = cluster.data_dir(1);
    for dir in [cluster.recordings(), data.join("wal"), data.join("snapshots")] {
        all.extend(
            fs::read_dir(dir).unwrap().flat_map(|file| fs::read(file.unwrap().path()).unwrap()),
        );
    }
    let all = String::from_utf8_lossy(&all);
    for secret in [ROOT_PASSWORD, PASSWORD, &root.token.unwrap(), &web.token.unwrap()] {
        assert!(!all.contains(secret), "{secret}");
    }
}
