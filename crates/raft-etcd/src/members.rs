//! etcd's `Cluster` service.

#[cfg(test)]
mod tests;

use raft_api::address;
use raft_api::etcd::cluster_server::Cluster;
use raft_api::etcd::{
    MemberAddRequest, MemberAddResponse, MemberListRequest, MemberListResponse,
    MemberPromoteRequest, MemberPromoteResponse, MemberRemoveRequest, MemberRemoveResponse,
    MemberUpdateRequest, MemberUpdateResponse, ResponseHeader,
};
use raft_api::pb::{ChangeKind, ChangedMembers, MemberChange, MemberError, MemberRecord};
use tonic::{Code, Request, Response, Status};

use crate::errors::etcd_error;
use crate::{Backend, Freshness, NodeError};

/// Splits a valid URL into `http` or `https`, and `host:port`.
pub fn split_url(url: &str) -> Option<(&str, &str)> {
    url.split_once("://").filter(|(scheme, address)| {
        ["http", "https"].contains(scheme) && address::check(address).is_ok()
    })
}

/// The error that etcd returns in the same situation.
fn status_of(error: MemberError) -> Status {
    let failed_precondition = |text| etcd_error(Code::FailedPrecondition, text);
    match error {
        MemberError::TimedOut => NodeError::TimedOut.into(),
        MemberError::NoLeader => NodeError::NoLeader.into(),
        MemberError::Stopped => NodeError::Stopped.into(),
        MemberError::InvalidUrls => {
            etcd_error(Code::InvalidArgument, "given member URLs are invalid")
        }
        MemberError::UrlExists => failed_precondition("Peer URLs already exists"),
        MemberError::NotFound => etcd_error(Code::NotFound, "member not found"),
        MemberError::NotLearner => failed_precondition("can only promote a learner member"),
        MemberError::NotInSync => {
            failed_precondition("can only promote a learner member which is in sync with leader")
        }
        MemberError::DiskTooSmall => {
            failed_precondition("can only promote a learner member whose disk can hold the data")
        }
        MemberError::TooMany => failed_precondition("too many learner members in cluster"),
        MemberError::LastVoter => {
            failed_precondition("re-configuration failed due to not enough started members")
        }
        MemberError::Unhealthy => etcd_error(Code::Unavailable, "unhealthy cluster"),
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
        self.0.node().change_members(change, caller.write_deadline).await.map_err(status_of)
    }

    /// etcd omits the revision from this service's responses.
    fn header(&self) -> ResponseHeader {
        self.0.header(0)
    }
}

fn with_peer_urls(urls: &[String]) -> MemberRecord {
    MemberRecord { peer_urls: urls.to_vec(), ..MemberRecord::default() }
}

// The methods are inline for the same reason as `add_admin_services`.
#[tonic::async_trait]
impl Cluster for MemberService {
    #[inline]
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

    #[inline]
    async fn member_remove(
        &self,
        request: Request<MemberRemoveRequest>,
    ) -> Result<Response<MemberRemoveResponse>, Status> {
        let id = request.get_ref().id;
        let record = MemberRecord::default();
        let members = self.change(&request, ChangeKind::Remove, id, record).await?.members;
        Ok(Response::new(MemberRemoveResponse { header: Some(self.header()), members }))
    }

    #[inline]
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
    #[inline]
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

    #[inline]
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
