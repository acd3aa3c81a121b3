//! The code generated from `proto/`. After a change there,
//! `UPDATE_GOLDENFILES=1 cargo codegen` writes it again.

#![expect(
    missing_docs,
    unused_qualifications,
    clippy::pedantic,
    clippy::all,
    clippy::allow_attributes,
    clippy::allow_attributes_without_reason,
    reason = "generated code"
)]

include!("../generated/raft.v1.rs");

/// A small part of etcd's API.
#[cfg(feature = "etcd")]
#[deprecated(note = "use a client library of etcd, or `raft_sdk`")]
#[expect(deprecated, reason = "the generated code uses its own items")]
pub mod etcd {
    include!("../generated/etcdserverpb.rs");
}

/// The metadata with which a client asks a follower to forward `ManagementRpc.OpenSession` or `Propose`.
/// It is internal to the project.
#[doc(hidden)]
pub const FORWARD: &str = "raft-forward";

/// The method for a stream of linearizable reads. It takes [`QueryRequest`]s, and answers them in their order, with the
/// messages of `ProposeStream`. It is internal to the project.
#[doc(hidden)]
pub const QUERY_STREAM: &str = "/raft.v1.Reads/QueryStream";

/// No server can be configured to accept a larger command. It is internal to the project.
#[doc(hidden)]
pub const COMMAND_BYTES_MAX: usize = 16 << 20;

/// The descriptors of all services, for gRPC reflection.
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!("../generated/raft_descriptor.bin");
