//! The methods of the client port. Each row has everything that the node decides by a call's path.
//!
//! The table is an allowlist. A method without a row is `UNIMPLEMENTED` for every client, even if a
//! service implements it, so a new method is never exposed by accident.

#[cfg(test)]
mod tests;

use raft_etcd::KvMethod;

use self::Budget::{Charged, Exempt, Refusable, Streamed};
use self::Limit::{Etcd, Port, Short};
use self::ServedBy::{EtcdKv, FastPath, ReadStream, Tonic, TonicStream, WriteStream};
use super::calls::Method;
use crate::security::access::Requirement::{
    Client, FullAccess, Nothing, Reads, SomeWrite, Transaction, WatcherKeys, Writes,
};
use crate::security::access::{KeyAccess, Requirement};

/// A row of the table.
#[derive(Debug)]
pub(crate) struct Route {
    pub(super) path: &'static str,
    pub(super) api: Api,
    pub(super) audience: Audience,
    pub(super) requirement: Requirement,
    pub(super) limit: Limit,
    pub(super) budget: Budget,
    pub(super) served_by: ServedBy,
}

/// Which nodes serve a method, and how its errors look.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Api {
    /// Works with any state machine.
    General,
    /// Needs the built-in key-value store.
    Store,
    /// Also needs that store, and its clients match on etcd's error messages.
    Etcd,
}

/// Who a method is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Audience {
    /// A node that does not serve [turns away](super::dismissal) the clients of these methods.
    Applications,
    /// These methods are always served.
    Operators,
}

/// The size limit for a request message.
#[derive(Clone, Copy, Debug)]
pub(super) enum Limit {
    /// The limit of the client port, which exceeds the largest command.
    Port,
    /// [`raft_etcd::Backend::message_bytes_max`].
    Etcd,
    /// [`raft_etcd::Backend::SHORT_MESSAGE_BYTES_MAX`].
    Short,
}

/// How a call uses the [request budget](super::overload).
#[derive(Clone, Copy, Debug)]
pub(super) enum Budget {
    /// The call needs a permit, or fails with the error status of its API.
    Charged,
    /// The call needs a permit, or gets this method's response with `REFUSAL_OVERLOADED`.
    Refusable(Method),
    /// Like `Charged`, but a small call needs no permit. Operators and health checks need their
    /// methods most during an overload. Lock waiters can stay forever, and have their own budget.
    Exempt,
    /// The handler of the stream limits the memory of its requests.
    Streamed,
}

/// The code that serves a call.
#[derive(Clone, Copy, Debug)]
pub(super) enum ServedBy {
    /// The event loop, or tonic if the client asks for [forwarding](super::relay).
    FastPath(Method),
    /// A [request stream](super::request_stream) of writes.
    WriteStream,
    /// A request stream of reads.
    ReadStream,
    /// etcd's `KV` service, which bypasses tonic.
    EtcdKv(KvMethod),
    /// A tonic service, for a method with a single request.
    Tonic,
    /// A tonic service that reads a stream of requests, and must enforce the row's limit itself.
    TonicStream,
}

/// Defines [`lookup`] as one `match`, which is cheaper than hashing the path.
macro_rules! routes {
    ($($api:ident for $audience:ident {
        $($path:literal => $requirement:expr, $limit:expr, $budget:expr, $served_by:expr;)*
    })*) => {
        /// Finds the row for a full path.
        pub(super) fn lookup(path: &str) -> Option<&'static Route> {
            match path {
                $($($path => Some(&const {
                    Route {
                        path: $path,
                        api: Api::$api,
                        audience: Audience::$audience,
                        requirement: $requirement,
                        limit: $limit,
                        budget: $budget,
                        served_by: $served_by,
                    }
                }),)*)*
                _ => None,
            }
        }

        #[cfg(test)]
        const PATHS: &[&str] = &[$($($path,)*)*];
    };
}

// path => permission, size limit, budget class, handler
routes! {
    General for Applications {
        "/raft.v1.ManagementRpc/Propose" =>
            Writes(KeyAccess::propose), Port, Refusable(Method::Propose), FastPath(Method::Propose);
        "/raft.v1.ManagementRpc/Query" =>
            Reads(KeyAccess::read), Port, Refusable(Method::Query), FastPath(Method::Query);
        "/raft.v1.ManagementRpc/ProposeStream" =>
            Writes(KeyAccess::propose), Port, Streamed, WriteStream;
        "/raft.v1.Reads/QueryStream" => Reads(KeyAccess::read), Port, Streamed, ReadStream;
        // A session takes space in the state of every node.
        "/raft.v1.ManagementRpc/OpenSession" =>
            SomeWrite, Port, Refusable(Method::OpenSession), Tonic;
    }
    General for Operators {
        "/raft.v1.ManagementRpc/GetConfiguration" => Nothing, Port, Exempt, Tonic;
        "/raft.v1.ManagementRpc/GetLeader" => Nothing, Port, Exempt, Tonic;
        "/raft.v1.ManagementRpc/Status" => Nothing, Port, Exempt, Tonic;
        "/raft.v1.ManagementRpc/SetConfiguration" => FullAccess, Port, Exempt, Tonic;
        "/raft.v1.ManagementRpc/TransferLeadership" => FullAccess, Port, Exempt, Tonic;

        "/raft.v1.ClusterRpc/GetIdentity" => Nothing, Port, Exempt, Tonic;
        "/raft.v1.ClusterRpc/GetMemory" => Nothing, Port, Exempt, Tonic;
        "/raft.v1.ClusterRpc/GetDigest" => Client, Port, Exempt, Tonic;
        "/raft.v1.ClusterRpc/GetMessageTrace" => Client, Port, Exempt, Tonic;
        "/raft.v1.ClusterRpc/Backup" => FullAccess, Port, Exempt, Tonic;
        "/raft.v1.ClusterRpc/ConfirmBackup" => FullAccess, Port, Exempt, Tonic;
        "/raft.v1.ClusterRpc/GetClientUsage" => FullAccess, Port, Exempt, Tonic;
        "/raft.v1.ClusterRpc/Found" => FullAccess, Port, Exempt, Tonic;
        "/raft.v1.ClusterRpc/GetStopNotice" => FullAccess, Port, Exempt, Tonic;
        "/raft.v1.ClusterRpc/SetStopNotice" => FullAccess, Port, Exempt, Tonic;
        "/raft.v1.ClusterRpc/Upgrade" => FullAccess, Port, Exempt, Tonic;

        "/grpc.health.v1.Health/Check" => Nothing, Port, Exempt, Tonic;
        "/grpc.health.v1.Health/Watch" => Nothing, Port, Exempt, Tonic;
        "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo" =>
            Nothing, Short, Streamed, TonicStream;
        "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo" =>
            Nothing, Short, Streamed, TonicStream;
    }
    Store for Operators {
        "/raft.v1.ClusterRpc/GetKeyUsage" => Client, Short, Charged, Tonic;
    }
    Store for Applications {
        "/raft.v1.Kv/Put" => Writes(KeyAccess::put), Port, Charged, Tonic;
        "/raft.v1.Kv/Delete" => Writes(KeyAccess::delete), Port, Charged, Tonic;
        "/raft.v1.Kv/Cas" => Writes(KeyAccess::cas), Port, Charged, Tonic;
        "/raft.v1.Kv/Get" => Reads(KeyAccess::get), Port, Charged, Tonic;
        "/raft.v1.Kv/Range" => Reads(KeyAccess::range), Port, Charged, Tonic;
        "/raft.v1.Kv/OpenSession" => SomeWrite, Port, Charged, Tonic;
    }
    Etcd for Applications {
        "/etcdserverpb.KV/Put" => SomeWrite, Etcd, Charged, EtcdKv(KvMethod::Put);
        "/etcdserverpb.KV/Range" => Client, Etcd, Charged, EtcdKv(KvMethod::Range);
        "/etcdserverpb.KV/Txn" => Transaction, Etcd, Charged, EtcdKv(KvMethod::Txn);
        "/etcdserverpb.KV/RangeStream" => Client, Etcd, Charged, EtcdKv(KvMethod::RangeStream);
        "/etcdserverpb.KV/DeleteRange" => SomeWrite, Etcd, Charged, EtcdKv(KvMethod::DeleteRange);
        "/etcdserverpb.KV/Compact" => FullAccess, Etcd, Charged, EtcdKv(KvMethod::Compact);

        "/etcdserverpb.Watch/Watch" => WatcherKeys, Short, Streamed, TonicStream;

        "/etcdserverpb.Lease/LeaseGrant" => SomeWrite, Short, Charged, Tonic;
        "/etcdserverpb.Lease/LeaseRevoke" => SomeWrite, Short, Charged, Tonic;
        "/etcdserverpb.Lease/LeaseKeepAlive" => SomeWrite, Short, Streamed, TonicStream;
        "/etcdserverpb.Lease/LeaseTimeToLive" => Client, Short, Charged, Tonic;
        "/etcdserverpb.Lease/LeaseLeases" => FullAccess, Short, Charged, Tonic;

        "/v3lockpb.Lock/Lock" => SomeWrite, Etcd, Exempt, Tonic;
        "/v3lockpb.Lock/Unlock" => SomeWrite, Etcd, Charged, Tonic;

        "/v3electionpb.Election/Campaign" => SomeWrite, Etcd, Exempt, Tonic;
        "/v3electionpb.Election/Proclaim" => SomeWrite, Etcd, Charged, Tonic;
        "/v3electionpb.Election/Resign" => SomeWrite, Etcd, Charged, Tonic;
        "/v3electionpb.Election/Leader" => Client, Etcd, Charged, Tonic;
        "/v3electionpb.Election/Observe" => Client, Etcd, Charged, Tonic;
    }
    Etcd for Operators {
        "/etcdserverpb.Cluster/MemberList" => Client, Etcd, Exempt, Tonic;
        "/etcdserverpb.Cluster/MemberAdd" => FullAccess, Etcd, Exempt, Tonic;
        "/etcdserverpb.Cluster/MemberPromote" => FullAccess, Etcd, Exempt, Tonic;
        "/etcdserverpb.Cluster/MemberRemove" => FullAccess, Etcd, Exempt, Tonic;
        "/etcdserverpb.Cluster/MemberUpdate" => FullAccess, Etcd, Exempt, Tonic;

        "/etcdserverpb.Maintenance/Alarm" => Client, Etcd, Exempt, Tonic;
        "/etcdserverpb.Maintenance/Status" => Client, Etcd, Exempt, Tonic;
        "/etcdserverpb.Maintenance/Defragment" => FullAccess, Etcd, Exempt, Tonic;
        "/etcdserverpb.Maintenance/Hash" => FullAccess, Etcd, Exempt, Tonic;
        "/etcdserverpb.Maintenance/HashKV" => FullAccess, Etcd, Exempt, Tonic;
        "/etcdserverpb.Maintenance/MoveLeader" => FullAccess, Etcd, Exempt, Tonic;
        "/etcdserverpb.Maintenance/Snapshot" => FullAccess, Etcd, Exempt, Tonic;

        "/etcdserverpb.Auth/AuthStatus" => Nothing, Short, Charged, Tonic;
        "/etcdserverpb.Auth/Authenticate" => Nothing, Short, Charged, Tonic;
        "/etcdserverpb.Auth/UserGet" => Client, Short, Charged, Tonic;
        "/etcdserverpb.Auth/RoleGet" => Client, Short, Charged, Tonic;
        "/etcdserverpb.Auth/AuthEnable" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/AuthDisable" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/UserAdd" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/UserChangePassword" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/UserDelete" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/UserGrantRole" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/UserList" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/UserRevokeRole" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/RoleAdd" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/RoleDelete" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/RoleGrantPermission" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/RoleList" => FullAccess, Short, Charged, Tonic;
        "/etcdserverpb.Auth/RoleRevokePermission" => FullAccess, Short, Charged, Tonic;
    }
}
