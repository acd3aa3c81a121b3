//! Code generated from `proto/`. Regenerate it with `UPDATE_GOLDENFILES=1 cargo codegen`.

#![expect(
    unused_qualifications,
    clippy::pedantic,
    clippy::all,
    clippy::allow_attributes,
    clippy::allow_attributes_without_reason,
    reason = "generated code"
)]

include!("../generated/raft.v1.rs");

/// The metadata key that asks a follower to forward `ManagementRpc.OpenSession` or `Propose`.
pub const FORWARD: &str = "raft-forward";

/// The streaming method for linearizable reads. It takes [`QueryRequest`]s and responds in order,
/// with the same messages as `ProposeStream`.
pub const QUERY_STREAM: &str = "/raft.v1.Reads/QueryStream";

/// The upper bound for the `raft.command_max` setting, in bytes.
pub const COMMAND_BYTES_MAX: usize = 16 << 20;

/// The descriptors of all services, for gRPC reflection.
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!("../generated/raft_descriptor.bin");
