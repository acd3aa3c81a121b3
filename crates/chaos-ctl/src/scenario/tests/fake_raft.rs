//! Reports the status of the fake cluster's nodes as `raft-server` would.

use std::future::ready;

use chaos_protocol::{Answer, Reply, Request};
use futures_util::future::BoxFuture;
use raft_api::pb::{Role, StatusResponse};

use super::fake_cluster::FakeCluster;
use crate::NodeId;
use crate::system::adapter::{Change, Hashes, Observer};
use crate::system::status::NodeReport;

#[derive(Debug)]
pub(super) struct FakeRaft(FakeCluster);

impl FakeRaft {
    pub(super) fn new(cluster: FakeCluster) -> Self {
        Self(cluster)
    }

    fn report(&self, id: u64) -> Option<NodeReport> {
        let mut model = self.0.model();
        let Answer::Ok(Reply::Status(status)) = model.respond(id, &Request::Status) else {
            return None;
        };
        let wiped_at = &model.nodes[&id].wiped_at;
        let role = if wiped_at.last().is_some_and(|at| at.elapsed() < model.behavior.readmission) {
            Role::Learner
        } else if status.leader {
            Role::Leader
        } else {
            Role::Follower
        };
        let index = status.applied?;
        let response = StatusResponse {
            node_id: id,
            role: role.into(),
            term: status.term?,
            leader_id: model.leader,
            last_index: index.max(1),
            durable_index: index,
            commit_index: index,
            applied_index: index,
            incarnation: wiped_at.len() as u64,
            ..StatusResponse::default()
        };
        Some(response.into())
    }
}

impl Observer for FakeRaft {
    fn status(&self, id: NodeId) -> BoxFuture<'_, Result<NodeReport, tonic::Status>> {
        Box::pin(ready(self.report(id.0).ok_or_else(|| tonic::Status::unavailable("down"))))
    }

    fn hashes(&self) -> Hashes {
        Hashes::Never
    }

    /// A leader starts its term with an entry.
    fn notify(&self, change: Change) {
        if matches!(change, Change::NodesStarted) {
            let first = Request::Put { key: "first".to_owned(), value: String::new() };
            self.0.model().respond(1, &first);
        }
    }
}
