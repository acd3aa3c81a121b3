//! The paths of etcd's JSON gateway.

/// Returns the path of the gRPC method for a path after `/v3/`.
pub(super) fn grpc_path(path: &str) -> Option<&'static str> {
    // Three calls for leases also have an older path.
    let older = ["lease/revoke", "lease/timetolive", "lease/leases"];
    Some(match path.strip_prefix("kv/").filter(|rest| older.contains(rest)).unwrap_or(path) {
        "kv/range" => "/etcdserverpb.KV/Range",
        "kv/put" => "/etcdserverpb.KV/Put",
        "kv/deleterange" => "/etcdserverpb.KV/DeleteRange",
        "kv/txn" => "/etcdserverpb.KV/Txn",
        "kv/compaction" => "/etcdserverpb.KV/Compact",
        "watch" => "/etcdserverpb.Watch/Watch",
        "lease/grant" => "/etcdserverpb.Lease/LeaseGrant",
        "lease/revoke" => "/etcdserverpb.Lease/LeaseRevoke",
        "lease/keepalive" => "/etcdserverpb.Lease/LeaseKeepAlive",
        "lease/timetolive" => "/etcdserverpb.Lease/LeaseTimeToLive",
        "lease/leases" => "/etcdserverpb.Lease/LeaseLeases",
        "cluster/member/add" => "/etcdserverpb.Cluster/MemberAdd",
        "cluster/member/remove" => "/etcdserverpb.Cluster/MemberRemove",
        "cluster/member/update" => "/etcdserverpb.Cluster/MemberUpdate",
        "cluster/member/list" => "/etcdserverpb.Cluster/MemberList",
        "cluster/member/promote" => "/etcdserverpb.Cluster/MemberPromote",
        "maintenance/alarm" => "/etcdserverpb.Maintenance/Alarm",
        "maintenance/status" => "/etcdserverpb.Maintenance/Status",
        "maintenance/defragment" => "/etcdserverpb.Maintenance/Defragment",
        "maintenance/hash" => "/etcdserverpb.Maintenance/Hash",
        "maintenance/hashkv" => "/etcdserverpb.Maintenance/HashKV",
        "maintenance/snapshot" => "/etcdserverpb.Maintenance/Snapshot",
        "maintenance/transfer-leadership" => "/etcdserverpb.Maintenance/MoveLeader",
        "maintenance/downgrade" => "/etcdserverpb.Maintenance/Downgrade",
        "auth/disable" => "/etcdserverpb.Auth/AuthDisable",
        "auth/status" => "/etcdserverpb.Auth/AuthStatus",
        "auth/authenticate" => "/etcdserverpb.Auth/Authenticate",
        // The calls for users and roles get the same refusal.
        path if path.starts_with("auth/") => "/etcdserverpb.Auth/AuthEnable",
        "lock/lock" => "/v3lockpb.Lock/Lock",
        "lock/unlock" => "/v3lockpb.Lock/Unlock",
        "election/campaign" => "/v3electionpb.Election/Campaign",
        "election/proclaim" => "/v3electionpb.Election/Proclaim",
        "election/leader" => "/v3electionpb.Election/Leader",
        "election/observe" => "/v3electionpb.Election/Observe",
        "election/resign" => "/v3electionpb.Election/Resign",
        _ => return None,
    })
}
