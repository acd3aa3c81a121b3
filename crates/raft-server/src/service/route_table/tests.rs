//! Compares the route table with the Protobuf descriptors.

use std::collections::BTreeMap;

use prost::Message as _;
use prost_types::{FileDescriptorSet, MethodDescriptorProto};
use raft_api::pb::Reason;
use raft_kv::auth::Rights;

use super::*;
use crate::security::access::Access;
use crate::security::gate::file_allows;
use crate::service::peer::PeerRoute;

const DESCRIPTORS: [&[u8]; 6] = [
    include_bytes!("../../../../raft-api/generated/internal_descriptor.bin"),
    raft_api::pb::FILE_DESCRIPTOR_SET,
    raft_api::etcd::FILE_DESCRIPTOR_SET,
    tonic_health::pb::FILE_DESCRIPTOR_SET,
    tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET,
    tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET,
];

/// The methods of both ports, by path.
fn declared_methods() -> BTreeMap<String, MethodDescriptorProto> {
    let mut methods = BTreeMap::new();
    for file in DESCRIPTORS.iter().flat_map(|set| FileDescriptorSet::decode(*set).unwrap().file) {
        for service in &file.service {
            for method in &service.method {
                let path = format!("/{}.{}/{}", file.package(), service.name(), method.name());
                methods.insert(path, method.clone());
            }
        }
    }
    methods
}

#[test]
fn every_declared_method_has_exactly_one_row_on_its_port() {
    let (peer_paths, client_paths): (Vec<_>, Vec<_>) =
        declared_methods().into_keys().partition(|path| {
            path.starts_with("/raft.v1.PeerRpc/") || path.starts_with("/raft.v1.Forward/")
        });
    let mut rows = PATHS.to_vec();
    rows.sort_unstable();
    assert_eq!(rows, client_paths);
    for path in peer_paths {
        assert!(PeerRoute::lookup(&path).is_some(), "{path}");
    }
    for path in client_paths {
        assert!(PeerRoute::lookup(&path).is_none(), "{path}");
    }
}

#[test]
fn every_row_suits_its_method() {
    let methods = declared_methods();
    for path in PATHS {
        let route = lookup(path).unwrap();
        let is_stream = methods[*path].client_streaming();
        assert_eq!(matches!(route.budget, Streamed), is_stream, "{route:?}");
        assert_eq!(
            matches!(route.served_by, WriteStream | ReadStream | TonicStream),
            is_stream,
            "{route:?}"
        );
        if let EtcdKv(method) = route.served_by {
            assert_eq!(*path, format!("/etcdserverpb.KV/{method:?}"));
        }

        let is_etcd = !path.starts_with("/raft.") && !path.starts_with("/grpc.");
        assert_eq!(route.api == Api::Etcd, is_etcd, "{route:?}");
        let has_keys = path.starts_with("/raft.v1.Kv/") || path.ends_with("/GetKeyUsage");
        assert_eq!(route.api == Api::Store, has_keys, "{route:?}");
        assert!(
            is_etcd || !matches!(route.limit, Etcd),
            "only the store has this limit: {route:?}"
        );
    }
}

#[test]
fn methods_need_permissions() {
    let client = |write: &[&str]| {
        let rights = Rights::limited(&[""], write);
        Access::Keys(KeyAccess { client: "web".to_owned(), rights, has_keys: true }.into())
    };
    let writer = client(&["web/"]);
    let reader = client(&[]);
    let rejected = Access::None(Reason::Denied, "unknown client".into());
    for (access, path, is_allowed) in [
        (&Access::Full, "/raft.v1.ManagementRpc/SetConfiguration", true),
        (&writer, "/raft.v1.ManagementRpc/SetConfiguration", false),
        (&writer, "/raft.v1.ManagementRpc/OpenSession", true),
        (&reader, "/raft.v1.ManagementRpc/OpenSession", false),
        (&reader, "/raft.v1.Kv/OpenSession", false),
        (&reader, "/raft.v1.ManagementRpc/Status", true),
        (&rejected, "/raft.v1.ManagementRpc/Status", false),
        (&reader, "/etcdserverpb.KV/Range", true),
        (&reader, "/etcdserverpb.KV/RangeStream", true),
        (&reader, "/etcdserverpb.Maintenance/Status", true),
        (&reader, "/etcdserverpb.Lease/LeaseGrant", false),
        (&writer, "/etcdserverpb.Lease/LeaseGrant", true),
        (&writer, "/etcdserverpb.Lease/LeaseLeases", false),
        (&writer, "/etcdserverpb.KV/Compact", false),
        (&writer, "/etcdserverpb.Maintenance/HashKV", false),
    ] {
        let route = lookup(path).unwrap();
        assert_eq!(file_allows(access, &route.requirement), is_allowed, "{access:?} {path}");
    }
}
