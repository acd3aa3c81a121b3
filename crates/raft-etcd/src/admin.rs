//! The supported methods of etcd's `Maintenance` service.

use raft_api::etcd::alarm_request::AlarmAction;
use raft_api::etcd::maintenance_server::Maintenance;
use raft_api::etcd::{
    AlarmMember, AlarmRequest, AlarmResponse, AlarmType, DefragmentRequest, DefragmentResponse,
    DowngradeInfo, HashKvRequest, HashKvResponse, HashRequest, HashResponse, MoveLeaderRequest,
    MoveLeaderResponse, ResponseHeader, SnapshotRequest, StatusRequest, StatusResponse,
};
use raft_api::pb::LeaderQuery;
use raft_kv::{ReadBudget, Store};
use tokio::time::{Instant, timeout};
use tonic::{Code, Request, Response, Status};

use crate::backend::LONG_READ_STEPS;
use crate::caller::Caller;
use crate::errors::etcd_error;
use crate::snapshot::SnapshotChunks;
use crate::{Backend, Freshness, NodeError, check_admin, until_of};

/// The etcd version whose API the services implement. Clients use it for feature detection,
/// and some cannot parse a suffix.
pub const VERSION: &str = "3.7.1";

/// The cluster and storage version of an etcd at [`VERSION`]. etcd reports the lowest version of
/// all members. Here, a member serves the additions since 3.5 on its own, even among older members.
pub(crate) const MINOR_VERSION: &str = "3.7.0";

/// The database size reported for an empty store, because etcdctl and etcd's alerts divide by it.
pub const DB_SIZE_MIN: u64 = 1;

/// Serves cluster and node maintenance calls.
#[derive(Clone, Debug)]
pub(crate) struct AdminService(pub(crate) Backend);

/// The error for an unimplemented etcd method. It gives the reason.
pub fn unsupported(path: &str) -> Option<Status> {
    let message = "raft-server does not support Downgrade: the format version of a cluster cannot \
                   be lowered";
    (path == "/etcdserverpb.Maintenance/Downgrade").then(|| Status::unimplemented(message))
}

impl AdminService {
    /// Admits a call and returns its response header. Maintenance calls must work even on an
    /// unhealthy node, so they require neither a leader nor state machine version 2. The revision
    /// is 0 until the node has caught up, because clients may have seen a later revision before the
    /// node restarted.
    async fn header<T: Sync>(
        &self,
        request: &Request<T>,
    ) -> Result<Option<ResponseHeader>, NodeError> {
        let deadline = self.0.admit(request).await?.deadline;
        self.0.await_cluster_id(deadline).await?;
        let revision = self.0.run(Freshness::Stale, deadline, Store::revision).await?;
        Ok(Some(self.0.header(if self.0.node().has_caught_up() { revision } else { 0 })))
    }

    /// The NOSPACE alarm, if the quota is exceeded. Only the leader's quota applies, but the call
    /// must work without a leader. The node falls back to its local quota if the leader does not
    /// respond within an election timeout or half the remaining time.
    async fn current_alarm(&self, deadline: Instant) -> Option<AlarmMember> {
        let leader = self.0.view().leader;
        let local_id = self.0.settings().member_id;
        let mut is_full = self.0.node().quota().is_full;
        if leader.is_some() {
            let now = Instant::now();
            let timeout =
                self.0.settings().election_timeout.min(deadline.saturating_duration_since(now) / 2);
            if let Ok(response) = self.0.query_leader(LeaderQuery::default(), now + timeout).await {
                is_full = response.is_full;
            }
        }
        let alarm = AlarmType::Nospace.into();
        is_full.then_some(AlarmMember { member_id: leader.unwrap_or(local_id), alarm })
    }

    /// Hashes the store at a revision. Revision 0 means the current state.
    async fn hash_at<T: Sync>(
        &self,
        request: &Request<T>,
        revision: i64,
    ) -> Result<HashKvResponse, Status> {
        let Caller { client, deadline, .. } = self.0.admit(request).await?;
        let identity = client.identity;
        let hash = move |store: &Store, budget: ReadBudget| {
            check_admin(store, &identity)?;
            // The response size limit does not apply to a hash.
            let is_long_read = budget.steps == LONG_READ_STEPS;
            let budget = if is_long_read { ReadBudget::UNLIMITED } else { budget };
            Ok(HashKvResponse {
                header: ResponseHeader::at(store.revision()),
                // An empty store hashes to 0, which clients would treat as unset, so report 1
                // instead.
                hash: store.hash(revision, budget)?.max(1),
                compact_revision: store.compacted(),
                hash_revision: if revision > 0 { revision } else { store.revision() },
            })
        };
        let mut response = self.0.read(Freshness::Serializable, deadline, hash).await?;
        self.0.fill_header(&mut response.header);
        Ok(response)
    }
}

#[tonic::async_trait]
impl Maintenance for AdminService {
    type SnapshotStream = SnapshotChunks;

    async fn alarm(
        &self,
        request: Request<AlarmRequest>,
    ) -> Result<Response<AlarmResponse>, Status> {
        let action = request.get_ref().action();
        if action == AlarmAction::Activate {
            return Err(Status::unimplemented(
                "raft-server only raises an alarm when the quota is exceeded",
            ));
        }
        let header = self.header(&request).await?;
        // The alarm clears automatically, so disarming it is a no-op.
        let alarm = if action == AlarmAction::Get {
            self.current_alarm(until_of(&request)).await
        } else {
            None
        };
        Ok(Response::new(AlarmResponse { header, alarms: alarm.into_iter().collect() }))
    }

    async fn status(
        &self,
        request: Request<StatusRequest>,
    ) -> Result<Response<StatusResponse>, Status> {
        let header = self.header(&request).await?.unwrap_or_default();
        let alarm = self.current_alarm(until_of(&request)).await;
        let status = self.0.node().status().await?;
        let leader = self.0.view().leader;
        let quota = self.0.node().quota();
        let bytes = i64::try_from(quota.bytes.max(DB_SIZE_MIN)).unwrap_or(i64::MAX);
        let errors = [
            leader.is_none().then(|| Status::from(NodeError::NoLeader).message().to_owned()),
            alarm.map(|alarm| format!("memberID:{} alarm:NOSPACE ", alarm.member_id)),
            status.trouble,
        ];
        Ok(Response::new(StatusResponse {
            header: Some(header),
            version: VERSION.to_owned(),
            db_size: bytes,
            db_size_in_use: bytes,
            leader: leader.unwrap_or(0),
            raft_index: status.committed,
            raft_term: header.raft_term,
            raft_applied_index: status.applied,
            errors: errors.into_iter().flatten().collect(),
            is_learner: status
                .members
                .iter()
                .any(|member| member.id == header.member_id && member.is_learner),
            storage_version: MINOR_VERSION.to_owned(),
            db_size_quota: i64::try_from(quota.bytes_max).unwrap_or(i64::MAX),
            downgrade_info: Some(DowngradeInfo::default()),
        }))
    }

    /// Returns freed memory to the system; there is no database file to shrink. After half the
    /// remaining time, the call succeeds and the work continues in the background.
    async fn defragment(
        &self,
        request: Request<DefragmentRequest>,
    ) -> Result<Response<DefragmentResponse>, Status> {
        let deadline = until_of(&request);
        let header = self.header(&request).await?;
        let remaining = deadline.saturating_duration_since(Instant::now());
        let _elapsed = timeout(remaining / 2, self.0.node().return_freed_memory()).await;
        Ok(Response::new(DefragmentResponse { header }))
    }

    async fn hash(&self, request: Request<HashRequest>) -> Result<Response<HashResponse>, Status> {
        let HashKvResponse { header, hash, .. } = self.hash_at(&request, 0).await?;
        Ok(Response::new(HashResponse { header, hash }))
    }

    async fn hash_kv(
        &self,
        request: Request<HashKvRequest>,
    ) -> Result<Response<HashKvResponse>, Status> {
        self.hash_at(&request, request.get_ref().revision).await.map(Response::new)
    }

    async fn snapshot(
        &self,
        request: Request<SnapshotRequest>,
    ) -> Result<Response<SnapshotChunks>, Status> {
        self.0.snapshots().send(&self.0, &request).await.map(Response::new)
    }

    async fn move_leader(
        &self,
        request: Request<MoveLeaderRequest>,
    ) -> Result<Response<MoveLeaderResponse>, Status> {
        let header = self.header(&request).await?;
        let target = request.get_ref().target_id;
        let node = self.0.node();
        let local_id = self.0.settings().member_id;
        if self.0.view().leader != Some(local_id) {
            return Err(etcd_error(Code::FailedPrecondition, "not leader"));
        }
        if !node
            .status()
            .await?
            .members
            .iter()
            .any(|member| member.id == target && !member.is_learner)
        {
            return Err(etcd_error(Code::FailedPrecondition, "bad leader transferee"));
        }
        if target != local_id {
            let caller = Caller::from_request(&request, self.0.settings().election_timeout);
            self.0.confirm_admin(&caller).await?;
            node.transfer_leadership(target, caller.deadline)
                .await
                .map_err(|reason| etcd_error(Code::Unavailable, reason))?;
        }
        Ok(Response::new(MoveLeaderResponse { header }))
    }
}
