//! etcd's v3 API, generated from `proto/etcd/`. Messages handled by the store itself come from
//! `raft_kv::messages`.

#![expect(
    unused_qualifications,
    clippy::pedantic,
    clippy::all,
    clippy::allow_attributes,
    clippy::allow_attributes_without_reason,
    reason = "generated code"
)]

pub use raft_kv::messages::*;

include!("../generated/etcd/etcdserverpb.rs");
include!("../generated/etcd/v3lockpb.rs");
include!("../generated/etcd/v3electionpb.rs");

/// The descriptors of all services, for gRPC reflection.
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!("../generated/etcd/descriptor.bin");
