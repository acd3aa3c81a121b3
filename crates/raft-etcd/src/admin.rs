//! The services `Maintenance` and `Auth`, as far as they exist here.

use raft_api::etcd::alarm_request::AlarmAction;
use raft_api::etcd::auth_server::Auth;
use raft_api::etcd::maintenance_server::Maintenance;
use raft_api::etcd::{
    AlarmRequest, AlarmResponse, AuthDisableRequest, AuthDisableResponse, AuthStatusRequest,
    AuthStatusResponse, AuthenticateRequest, AuthenticateResponse, DefragmentRequest,
    DefragmentResponse, HashKvRequest, HashKvResponse, HashRequest, HashResponse,
    MoveLeaderRequest, MoveLeaderResponse, ResponseHeader, SnapshotRequest, StatusRequest,
    StatusResponse,
};
use raft_kv::{ReadBudget, Store};
use tonic::{Code, Request, Response, Status};

use crate::errors::known;
use crate::snapshot::SnapshotParts;
use crate::{Backend, Freshness, NodeError};

/// The version of etcd whose API the services have. Clients choose their features by it.
pub(crate) const VERSION: &str = "3.5.30";

/// Serves the calls about the cluster and its nodes.
#[derive(Clone, Debug)]
pub(crate) struct AdminService(pub(crate) Backend);

/// The error for a method of etcd that this server lacks, with the way to the same result.
pub fn unsupported(path: &str) -> Option<Status> {
    let (service, method) = path.strip_prefix("/etcdserverpb.")?.split_once('/')?;
    let instead = match (service, method) {
        ("Auth", "AuthDisable" | "AuthStatus" | "Authenticate") => return None,
        ("Auth", _) => {
            "it has no users and roles, and the section `access` of the cluster file gives rights to certificates"
        }
        ("Maintenance", "Downgrade") => "a cluster cannot return to older formats",
        ("KV", "RangeStream") => "use `Range` with a limit",
        _ => return None,
    };
    Some(Status::unimplemented(format!("raft-server does not support {method}: {instead}")))
}

impl AdminService {
    /// Begins a call, and returns the header of its response and the size of the data. These calls
    /// describe a node in trouble, too, so they need neither a leader nor version 2 of the rules. The
    /// header has no revision until the node has caught up, because it may have shown a later one.
    async fn begin<T: Sync>(
        &self,
        request: &Request<T>,
    ) -> Result<(ResponseHeader, u64), NodeError> {
        let until = self.0.admit(request).await?.until;
        // A new cluster gets its id together with its rules.
        if self.0.node().cluster_id() == 0 {
            self.0.upgraded(until).await?;
        }
        let numbers = |store: &Store| (store.revision(), store.bytes());
        let (revision, bytes) = self.0.run(Freshness::Stale, until, numbers).await?;
        Ok((self.0.header(if self.0.node().has_caught_up() { revision } else { 0 }), bytes))
    }

    async fn header<T: Sync>(
        &self,
        request: &Request<T>,
    ) -> Result<Option<ResponseHeader>, NodeError> {
        Ok(Some(self.begin(request).await?.0))
    }

    async fn hash_at<T: Sync>(
        &self,
        request: &Request<T>,
        revision: i64,
    ) -> Result<HashKvResponse, Status> {
        let until = self.0.admit(request).await?.until;
        let hash = move |store: &Store, budget| {
            // The limit for the size of a response does not concern a hash.
            let budget = if budget == ReadBudget::SHORT { budget } else { ReadBudget::UNLIMITED };
            Ok(HashKvResponse {
                header: ResponseHeader::at(store.revision()),
                // Clients take 0 for a missing hash, and it is the hash of an empty store.
                hash: store.hash(revision, budget)?.max(1),
                compact_revision: store.compacted(),
                hash_revision: if revision > 0 { revision } else { store.revision() },
            })
        };
        let mut response = self.0.read(Freshness::Serializable, until, hash).await?;
        self.0.fill(&mut response.header);
        Ok(response)
    }
}

#[tonic::async_trait]
impl Maintenance for AdminService {
    type SnapshotStream = SnapshotParts;

    async fn alarm(
        &self,
        request: Request<AlarmRequest>,
    ) -> Result<Response<AlarmResponse>, Status> {
        if request.get_ref().action() == AlarmAction::Activate {
            return Err(Status::unimplemented("raft-server has no alarms"));
        }
        Ok(Response::new(AlarmResponse { header: self.header(&request).await?, alarms: vec![] }))
    }

    async fn status(
        &self,
        request: Request<StatusRequest>,
    ) -> Result<Response<StatusResponse>, Status> {
        let (header, bytes) = self.begin(&request).await?;
        let (status, leader) = (self.0.node().status().await?, self.0.view().leader);
        let bytes = i64::try_from(bytes).unwrap_or(i64::MAX);
        let errors = leader.is_err().then(|| Status::from(NodeError::NoLeader));
        Ok(Response::new(StatusResponse {
            header: Some(header),
            version: VERSION.to_owned(),
            db_size: bytes,
            db_size_in_use: bytes,
            leader: leader.unwrap_or(0),
            raft_index: status.committed,
            raft_term: header.raft_term,
            raft_applied_index: status.applied,
            errors: errors.iter().map(|error| error.message().to_owned()).collect(),
            is_learner: status.members.iter().any(|it| it.id == header.member_id && it.is_learner),
        }))
    }

    /// The store has no file, and frees memory by itself.
    async fn defragment(
        &self,
        request: Request<DefragmentRequest>,
    ) -> Result<Response<DefragmentResponse>, Status> {
        Ok(Response::new(DefragmentResponse { header: self.header(&request).await? }))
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
    ) -> Result<Response<SnapshotParts>, Status> {
        self.0.snapshots().send(&self.0, &request).await.map(Response::new)
    }

    async fn move_leader(
        &self,
        request: Request<MoveLeaderRequest>,
    ) -> Result<Response<MoveLeaderResponse>, Status> {
        let (header, to) = (self.header(&request).await?, request.get_ref().target_id);
        let (node, me) = (self.0.node(), self.0.settings().member_id);
        if self.0.view().leader != Ok(me) {
            return Err(known(Code::FailedPrecondition, "not leader"));
        }
        if !node.status().await?.members.iter().any(|it| it.id == to && !it.is_learner) {
            return Err(known(Code::FailedPrecondition, "bad leader transferee"));
        }
        if to != me {
            node.transfer_leadership(to).await.map_err(|why| known(Code::Unavailable, why))?;
        }
        Ok(Response::new(MoveLeaderResponse { header }))
    }
}

#[tonic::async_trait]
impl Auth for AdminService {
    /// Authentication by passwords is always disabled.
    async fn auth_disable(
        &self,
        request: Request<AuthDisableRequest>,
    ) -> Result<Response<AuthDisableResponse>, Status> {
        Ok(Response::new(AuthDisableResponse { header: self.header(&request).await? }))
    }

    async fn auth_status(
        &self,
        request: Request<AuthStatusRequest>,
    ) -> Result<Response<AuthStatusResponse>, Status> {
        let header = self.header(&request).await?;
        Ok(Response::new(AuthStatusResponse { header, enabled: false, auth_revision: 1 }))
    }

    /// After this error, etcd's clients continue without their password.
    async fn authenticate(
        &self,
        _request: Request<AuthenticateRequest>,
    ) -> Result<Response<AuthenticateResponse>, Status> {
        Err(known(Code::FailedPrecondition, "authentication is not enabled"))
    }
}
