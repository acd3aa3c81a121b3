//! Queries that only the leader can serve: a lease's remaining TTL, and whether the quota is
//! exceeded.

use raft_api::pb::{LeaderAnswer, LeaderQuery};
use raft_kv::Store;
use tokio::time::Instant;

use crate::{Backend, Freshness, NodeError};

impl Backend {
    /// Serves another member's query. Fails unless this node is the leader.
    pub async fn answer_as_leader(
        &self,
        query: LeaderQuery,
        deadline: Instant,
    ) -> Result<LeaderAnswer, NodeError> {
        let is_leader = || self.view().leader == Some(self.settings().member_id);
        if !is_leader() {
            return Err(NodeError::NoLeader);
        }
        let response = self.serve_query(query, deadline).await?;
        if is_leader() { Ok(response) } else { Err(NodeError::NoLeader) }
    }

    /// Queries the leader, which may be this node.
    pub(crate) async fn query_leader(
        &self,
        query: LeaderQuery,
        deadline: Instant,
    ) -> Result<LeaderAnswer, NodeError> {
        loop {
            let view = self.view();
            if let Some(response) = self.node().ask_other_leader(query, deadline).await? {
                return Ok(response);
            }
            let response = self.serve_query(query, deadline).await?;
            if self.view() == view {
                return Ok(response);
            }
        }
    }

    async fn serve_query(
        &self,
        query: LeaderQuery,
        deadline: Instant,
    ) -> Result<LeaderAnswer, NodeError> {
        let read = move |store: &Store| store.lease(query.lease);
        // A follower may have acknowledged a deletion that frees the quota.
        let must_be_current = query.lease != 0 || self.node().quota().is_full;
        let freshness = if must_be_current { Freshness::Linearizable } else { Freshness::Applied };
        let lease = self.run(freshness, deadline, read).await?;
        let lease_seconds = lease.map(|lease| self.lease_clock().remaining_seconds(lease));
        Ok(LeaderAnswer { lease_seconds, is_full: self.node().quota().is_full })
    }
}
