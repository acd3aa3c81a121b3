//! The gRPC health checking protocol, for load balancers.

use futures_util::stream::{self, BoxStream, StreamExt as _};
use raft_core::RoleName;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_server::Health;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

use crate::handle::NodeView;

/// Only the leader serves this name, so that a load balancer can send writes to the leader.
const LEADER_SERVICE: &str = "raft.Leader";

/// Reports all services as serving while the node is ready.
#[derive(Clone, Debug)]
pub(crate) struct GrpcHealthService {
    /// The names of the node's services.
    pub(crate) services: Vec<&'static str>,
    pub(crate) view: watch::Receiver<NodeView>,
    pub(crate) stop: CancellationToken,
}

impl GrpcHealthService {
    fn status(&self, service: &str) -> ServingStatus {
        let view = *self.view.borrow();
        let serves = match service {
            LEADER_SERVICE => view.role == RoleName::Leader,
            _ if service.is_empty() || self.services.contains(&service) => view.serving.is_ready(),
            _ => return ServingStatus::ServiceUnknown,
        };
        if serves && !self.stop.is_cancelled() {
            ServingStatus::Serving
        } else {
            ServingStatus::NotServing
        }
    }

    /// Returns the status as soon as it differs from `reported`, or `None` if it can no longer
    /// change.
    async fn next(
        &mut self,
        service: &str,
        reported: Option<ServingStatus>,
    ) -> Option<ServingStatus> {
        loop {
            let is_last = self.stop.is_cancelled();
            let status = self.status(service);
            if reported != Some(status) {
                return Some(status);
            }
            if is_last {
                return None;
            }
            tokio::select! {
                () = self.stop.cancelled() => (),
                changed = self.view.changed() => changed.ok()?,
            }
        }
    }
}

#[tonic::async_trait]
impl Health for GrpcHealthService {
    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        match self.status(&request.get_ref().service) {
            ServingStatus::ServiceUnknown => Err(Status::not_found("unknown service")),
            status => Ok(Response::new(HealthCheckResponse { status: status.into() })),
        }
    }

    type WatchStream = BoxStream<'static, Result<HealthCheckResponse, Status>>;

    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let state = (self.clone(), request.into_inner().service, None);
        let changes = stream::unfold(state, |(mut health, service, reported)| async move {
            let status = health.next(&service, reported).await?;
            let response = HealthCheckResponse { status: status.into() };
            Some((Ok(response), (health, service, Some(status))))
        });
        Ok(Response::new(changes.boxed()))
    }
}
