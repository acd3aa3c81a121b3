//! Types that describe a node's data in [`ServerError`](crate::ServerError),
//! [`RecoveryError`](crate::RecoveryError) and [`Recovered`](crate::Recovered).

pub use raft_core::{Index, LogId, Member, MemberId, Membership, RestoreError, Term};
pub use raft_replica::{
    Damage, DiskError, ForceNewClusterError, ForcedNewCluster, LockError, OpenError, StorageError,
};
