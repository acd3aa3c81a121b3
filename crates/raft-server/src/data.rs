//! The types that describe the data of a node, in a [`ServerError`](crate::ServerError), a
//! [`RecoveryError`](crate::RecoveryError) and a [`Recovered`](crate::Recovered).

pub use raft_core::{Index, LogId, Member, MemberId, Membership, RestoreError, Term};
pub use raft_replica::{
    Damage, DiskError, ForceNewClusterError, ForcedNewCluster, LockError, OpenError, StorageError,
};
