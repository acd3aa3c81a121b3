//! etcd's `Cluster` service, and the peer messages for listing and changing the membership.

#[cfg(test)]
mod tests;

use raft_api::address;
use raft_api::contact::MemberRecord;
use raft_api::etcd::cluster_server::Cluster;
use raft_api::etcd::{
    Member, MemberAddRequest, MemberAddResponse, MemberListRequest, MemberListResponse,
    MemberPromoteRequest, MemberPromoteResponse, MemberRemoveRequest, MemberRemoveResponse,
    MemberUpdateRequest, MemberUpdateResponse, ResponseHeader,
};
use tonic::{Code, Request, Response, Status};

use crate::errors::etcd_error;
use crate::{Backend, Freshness, NodeError};

/// A membership change, as forwarded to the leader.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct MemberChange {
    /// The type of change.
    #[prost(enumeration = "ChangeKind", tag = "1")]
    pub kind: i32,
    /// The member ID, or 0 for a new member.
    #[prost(uint64, tag = "2")]
    pub id: u64,
    /// The member's new record.
    #[prost(message, required, tag = "3")]
    pub record: MemberRecord,
}

/// The type of a membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub enum ChangeKind {
    /// A type introduced by a later version.
    Unknown = 0,
    /// Adds a learner with these peer URLs.
    Add = 1,
    /// Promotes a learner to voter.
    Promote = 2,
    /// Removes a member.
    Remove = 3,
    /// Replaces the peer URLs.
    Update = 4,
    /// Stores the attributes that a running member publishes.
    Publish = 5,
}

/// The result of a change.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ChangedMembers {
    /// The member that has changed.
    #[prost(uint64, tag = "1")]
    pub id: u64,
    /// All members after the change.
    #[prost(message, repeated, tag = "2")]
    pub members: Vec<Member>,
}

/// Why a membership change failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub enum MemberError {
    /// The change may still take effect.
    TimedOut = 0,
    /// No leader has accepted the change, so it is safe to retry.
    NoLeader = 1,
    /// The node is shutting down, or is no longer a member.
    Stopped = 2,
    /// A URL is invalid, or the URLs are too long.
    InvalidUrls = 3,
    /// A URL's scheme differs from the one the peers use. Only older versions return this.
    WrongScheme = 4,
    /// A URL belongs to another member, or matches any member's client address.
    UrlExists = 5,
    /// No member has this ID.
    NotFound = 6,
    /// The member is a voter, or was added as one.
    NotLearner = 7,
    /// The learner is unresponsive or is missing committed entries.
    NotInSync = 8,
    /// The cluster has the maximum number of members.
    TooMany = 9,
    /// No voter would remain.
    LastVoter = 10,
    /// The new voters would not have a responsive quorum.
    Unhealthy = 11,
}

/// The membership, as reported to a process that is about to start or may have been removed.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ClusterMembers {
    /// The cluster name.
    #[prost(string, tag = "1")]
    pub cluster: String,
    /// The random cluster ID, or 0 if the responding node does not know it yet.
    #[prost(uint64, tag = "2")]
    pub cluster_id: u64,
    /// Whether the list is committed and includes all changes that completed before the request.
    #[prost(bool, tag = "3")]
    pub is_current: bool,
    /// The members.
    #[prost(message, repeated, tag = "4")]
    pub members: Vec<ClusterMember>,
}

/// A member, as recorded in the log.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ClusterMember {
    /// The member ID.
    #[prost(uint64, tag = "1")]
    pub id: u64,
    /// Whether this is an initial member.
    #[prost(bool, tag = "2")]
    pub is_initial: bool,
    /// The name and the addresses.
    #[prost(message, required, tag = "3")]
    pub record: MemberRecord,
}

/// Splits a valid URL into `http` or `https`, and `host:port`.
pub fn split_url(url: &str) -> Option<(&str, &str)> {
    url.split_once("://").filter(|(scheme, address)| {
        ["http", "https"].contains(scheme) && address::check(address).is_ok()
    })
}

impl MemberChange {
    /// Creates a change.
    pub fn new(kind: ChangeKind, id: u64, record: MemberRecord) -> Self {
        Self { kind: kind.into(), id, record }
    }
}

impl From<MemberError> for Status {
    fn from(error: MemberError) -> Self {
        let failed_precondition = |text| etcd_error(Code::FailedPrecondition, text);
        match error {
            MemberError::TimedOut => NodeError::TimedOut.into(),
            MemberError::NoLeader => NodeError::NoLeader.into(),
            MemberError::Stopped => NodeError::Stopped.into(),
            MemberError::InvalidUrls => {
                etcd_error(Code::InvalidArgument, "given member URLs are invalid")
            }
            MemberError::WrongScheme => etcd_error(
                Code::InvalidArgument,
                "given member URLs are invalid: peer URLs need https if the members use TLS, and \
                 http if they do not",
            ),
            MemberError::UrlExists => failed_precondition("Peer URLs already exists"),
            MemberError::NotFound => etcd_error(Code::NotFound, "member not found"),
            MemberError::NotLearner => failed_precondition("can only promote a learner member"),
            MemberError::NotInSync => failed_precondition(
                "can only promote a learner member which is in sync with leader",
            ),
            MemberError::TooMany => failed_precondition("too many learner members in cluster"),
            MemberError::LastVoter => {
                failed_precondition("re-configuration failed due to not enough started members")
            }
            MemberError::Unhealthy => etcd_error(Code::Unavailable, "unhealthy cluster"),
        }
    }
}

/// Serves membership calls.
#[derive(Clone, Debug)]
pub(crate) struct MemberService(pub(crate) Backend);

impl MemberService {
    async fn change<T: Sync>(
        &self,
        request: &Request<T>,
        kind: ChangeKind,
        id: u64,
        record: MemberRecord,
    ) -> Result<ChangedMembers, Status> {
        let caller = self.0.admit(request).await?;
        // Check permissions here, because the leader only sees this node, not the client.
        self.0.confirm_admin(&caller).await?;
        // A node running an older version could become leader and would drop the member names.
        self.0.require_upgrade(caller.deadline).await?;
        let change = MemberChange::new(kind, id, record);
        Ok(self.0.node().change_members(change, caller.write_deadline).await?)
    }

    /// etcd omits the revision from this service's responses.
    fn header(&self) -> ResponseHeader {
        self.0.header(0)
    }
}

fn with_peer_urls(urls: &[String]) -> MemberRecord {
    MemberRecord { peer_urls: urls.to_vec(), ..MemberRecord::default() }
}

#[tonic::async_trait]
impl Cluster for MemberService {
    async fn member_add(
        &self,
        request: Request<MemberAddRequest>,
    ) -> Result<Response<MemberAddResponse>, Status> {
        let MemberAddRequest { peer_ur_ls, is_learner } = request.get_ref();
        let record = MemberRecord { wants_vote: !is_learner, ..with_peer_urls(peer_ur_ls) };
        let ChangedMembers { id, members } =
            self.change(&request, ChangeKind::Add, 0, record).await?;
        let member = members.iter().find(|member| member.id == id).cloned();
        Ok(Response::new(MemberAddResponse { header: Some(self.header()), member, members }))
    }

    async fn member_remove(
        &self,
        request: Request<MemberRemoveRequest>,
    ) -> Result<Response<MemberRemoveResponse>, Status> {
        let id = request.get_ref().id;
        let record = MemberRecord::default();
        let members = self.change(&request, ChangeKind::Remove, id, record).await?.members;
        Ok(Response::new(MemberRemoveResponse { header: Some(self.header()), members }))
    }

    async fn member_update(
        &self,
        request: Request<MemberUpdateRequest>,
    ) -> Result<Response<MemberUpdateResponse>, Status> {
        let id = request.get_ref().id;
        let record = with_peer_urls(&request.get_ref().peer_ur_ls);
        let members = self.change(&request, ChangeKind::Update, id, record).await?.members;
        Ok(Response::new(MemberUpdateResponse { header: Some(self.header()), members }))
    }

    /// Must work even on an unhealthy node, so it requires neither a leader nor state machine
    /// version 2.
    async fn member_list(
        &self,
        request: Request<MemberListRequest>,
    ) -> Result<Response<MemberListResponse>, Status> {
        let deadline = self.0.admit(&request).await?.deadline;
        self.0.await_cluster_id(deadline).await?;
        if request.get_ref().linearizable {
            self.0.run(Freshness::Linearizable, deadline, |_| ()).await?;
        }
        let members = self.0.node().status().await?.members;
        Ok(Response::new(MemberListResponse { header: Some(self.header()), members }))
    }

    async fn member_promote(
        &self,
        request: Request<MemberPromoteRequest>,
    ) -> Result<Response<MemberPromoteResponse>, Status> {
        let id = request.get_ref().id;
        let record = MemberRecord::default();
        let members = self.change(&request, ChangeKind::Promote, id, record).await?.members;
        Ok(Response::new(MemberPromoteResponse { header: Some(self.header()), members }))
    }
}
