//! The Protobuf messages in etcd's WAL and `.snap` files, reduced to the fields that matter here.

use bytes::Bytes;
use prost::Message;
use raft_api::etcd::{
    AlarmRequest, AuthDisableRequest, AuthEnableRequest, AuthRoleAddRequest, AuthRoleDeleteRequest,
    AuthRoleGrantPermissionRequest, AuthRoleRevokePermissionRequest, AuthUserAddRequest,
    AuthUserChangePasswordRequest, AuthUserDeleteRequest, AuthUserGrantRoleRequest,
    AuthUserRevokeRoleRequest, DeleteRangeRequest, LeaseGrantRequest, LeaseRevokeRequest,
    PutRequest, TxnRequest,
};

/// Entry types.
pub(super) const NORMAL: i32 = 0;
pub(super) const CONF_CHANGE: i32 = 1;

/// A WAL record.
#[derive(Message)]
pub(super) struct Record {
    #[prost(int64, tag = "1")]
    pub(super) kind: i64,
    /// The CRC-32C of the data of all records so far.
    #[prost(uint32, tag = "2")]
    pub(super) checksum: u32,
    #[prost(bytes = "bytes", tag = "3")]
    pub(super) data: Bytes,
}

#[derive(Message)]
pub(super) struct HardState {
    #[prost(uint64, tag = "3")]
    pub(super) commit: u64,
}

#[derive(Message)]
pub(super) struct Entry {
    #[prost(int32, tag = "1")]
    pub(super) kind: i32,
    #[prost(uint64, tag = "3")]
    pub(super) index: u64,
    #[prost(bytes = "bytes", tag = "4")]
    pub(super) data: Bytes,
}

/// The content of an entry.
pub(super) enum Command {
    Members(ConfChange),
    V2(V2Request),
    /// Also an empty entry, or a request without an effect on the import, such as a login.
    V3(Box<V3Request>),
    Unreadable,
}

impl Entry {
    pub(super) fn command(self) -> Command {
        let command = match self.kind {
            CONF_CHANGE => ConfChange::decode(self.data).ok().map(Command::Members),
            NORMAL => decode_request(self.data),
            _ => None,
        };
        command.unwrap_or(Command::Unreadable)
    }
}

/// As in etcd, an entry that is not a valid v3 request is a bare v2 request.
fn decode_request(data: Bytes) -> Option<Command> {
    let is_valid = |request: &V2Request| !request.method.is_empty();
    match V3Request::decode(data.clone()) {
        Ok(request) if request.v2.is_none() => Some(Command::V3(Box::new(request))),
        Ok(V3Request { v2: Some(request), .. }) if is_valid(&request) => Some(Command::V2(request)),
        _ => V2Request::decode(data).ok().filter(is_valid).map(Command::V2),
    }
}

#[derive(Message)]
pub(super) struct ConfChange {
    #[prost(int32, tag = "2")]
    pub(super) kind: i32,
    #[prost(uint64, tag = "3")]
    pub(super) member: u64,
}

#[derive(Message)]
pub(super) struct V2Request {
    #[prost(string, tag = "2")]
    pub(super) method: String,
    #[prost(bytes = "vec", tag = "3")]
    pub(super) path: Vec<u8>,
    #[prost(bool, tag = "5")]
    pub(super) is_dir: bool,
    #[prost(bytes = "vec", tag = "6")]
    pub(super) prev_value: Vec<u8>,
    #[prost(uint64, tag = "7")]
    pub(super) prev_index: u64,
    #[prost(bool, optional, tag = "8")]
    pub(super) prev_exist: Option<bool>,
    /// In nanoseconds since the Unix epoch, or 0 without a TTL.
    #[prost(int64, tag = "9")]
    pub(super) expiration: i64,
    #[prost(bool, tag = "12")]
    pub(super) is_recursive: bool,
    #[prost(bool, tag = "17")]
    pub(super) is_refresh: bool,
}

/// etcd's `InternalRaftRequest`. At most one request is set.
#[derive(Message)]
pub(super) struct V3Request {
    #[prost(message, optional, tag = "100")]
    pub(super) header: Option<RequestHeader>,
    #[prost(message, optional, tag = "2")]
    pub(super) v2: Option<V2Request>,
    #[prost(message, optional, tag = "4")]
    pub(super) put: Option<PutRequest>,
    #[prost(message, optional, tag = "5")]
    pub(super) delete_range: Option<DeleteRangeRequest>,
    #[prost(message, optional, tag = "6")]
    pub(super) txn: Option<TxnRequest>,
    #[prost(message, optional, tag = "8")]
    pub(super) lease_grant: Option<LeaseGrantRequest>,
    #[prost(message, optional, tag = "9")]
    pub(super) lease_revoke: Option<LeaseRevokeRequest>,
    #[prost(message, optional, tag = "10")]
    pub(super) alarm: Option<AlarmRequest>,
    #[prost(
        oneof = "AuthRequest",
        tags = "1000, 1011, 1100, 1101, 1103, 1104, 1105, 1200, 1201, 1203, 1204"
    )]
    pub(super) auth: Option<AuthRequest>,
}

#[derive(prost::Oneof)]
pub(super) enum AuthRequest {
    #[prost(message, tag = "1000")]
    Enable(AuthEnableRequest),
    #[prost(message, tag = "1011")]
    Disable(AuthDisableRequest),
    #[prost(message, tag = "1100")]
    AddUser(AuthUserAddRequest),
    #[prost(message, tag = "1101")]
    DeleteUser(AuthUserDeleteRequest),
    #[prost(message, tag = "1103")]
    ChangePassword(AuthUserChangePasswordRequest),
    #[prost(message, tag = "1104")]
    GrantRole(AuthUserGrantRoleRequest),
    #[prost(message, tag = "1105")]
    RevokeRole(AuthUserRevokeRoleRequest),
    #[prost(message, tag = "1200")]
    AddRole(AuthRoleAddRequest),
    #[prost(message, tag = "1201")]
    DeleteRole(AuthRoleDeleteRequest),
    #[prost(message, tag = "1203")]
    GrantPermission(AuthRoleGrantPermissionRequest),
    #[prost(message, tag = "1204")]
    RevokePermission(AuthRoleRevokePermissionRequest),
}

#[derive(Message)]
pub(super) struct RequestHeader {
    #[prost(string, tag = "2")]
    pub(super) user: String,
}

/// A `.snap` file.
#[derive(Message)]
pub(super) struct SnapFile {
    /// The CRC-32C of the data.
    #[prost(uint32, tag = "1")]
    pub(super) checksum: u32,
    /// A [`RaftSnapshot`].
    #[prost(bytes = "bytes", tag = "2")]
    pub(super) data: Bytes,
}

#[derive(Message)]
pub(super) struct RaftSnapshot {
    /// The v2 store as JSON.
    #[prost(bytes = "bytes", tag = "1")]
    pub(super) data: Bytes,
    #[prost(message, required, tag = "2")]
    pub(super) metadata: SnapshotMetadata,
}

#[derive(Message)]
pub(super) struct SnapshotMetadata {
    #[prost(message, required, tag = "1")]
    pub(super) members: ConfState,
}

#[derive(Message)]
pub(super) struct ConfState {
    #[prost(uint64, repeated, tag = "1")]
    pub(super) voters: Vec<u64>,
    #[prost(uint64, repeated, tag = "2")]
    pub(super) learners: Vec<u64>,
}
