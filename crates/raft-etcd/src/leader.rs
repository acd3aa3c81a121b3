//! Questions that only the leader can answer: the time that a lease has left, and whether the quota
//! is full.

use raft_kv::Store;
use tokio::time::Instant;

use crate::{Backend, Freshness, NodeError};

/// A question for the leader.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct LeaderQuery {
    /// The lease whose time is wanted, or 0 to ask only about the quota.
    #[prost(int64, tag = "1")]
    pub lease: i64,
}

/// The leader's answer.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct LeaderAnswer {
    /// The whole seconds until the leader ends the lease, if the lease exists.
    #[prost(int64, optional, tag = "1")]
    pub lease_seconds: Option<i64>,
    /// Whether the leader's quota is full.
    #[prost(bool, tag = "2")]
    pub is_full: bool,
}

impl Backend {
    /// Answers the question of another member. Fails unless this node leads.
    pub async fn answer_as_leader(
        &self,
        query: LeaderQuery,
        deadline: Instant,
    ) -> Result<LeaderAnswer, NodeError> {
        let leads = || self.view().leader == Ok(self.settings().member_id);
        if !leads() {
            return Err(NodeError::NoLeader);
        }
        let answer = self.answer(query, deadline).await?;
        if leads() { Ok(answer) } else { Err(NodeError::NoLeader) }
    }

    /// Gets the answer from the leader, which may be this node.
    pub(crate) async fn ask_leader(
        &self,
        query: LeaderQuery,
        deadline: Instant,
    ) -> Result<LeaderAnswer, NodeError> {
        loop {
            let view = self.view();
            if let Some(answer) = self.node().ask_other_leader(query, deadline).await? {
                return Ok(answer);
            }
            let answer = self.answer(query, deadline).await?;
            if self.view() == view {
                return Ok(answer);
            }
        }
    }

    async fn answer(
        &self,
        query: LeaderQuery,
        deadline: Instant,
    ) -> Result<LeaderAnswer, NodeError> {
        let read = move |store: &Store| store.lease(query.lease);
        let asks_for_lease = query.lease != 0;
        let freshness = if asks_for_lease { Freshness::Linearizable } else { Freshness::Applied };
        let lease = self.run(freshness, deadline, read).await?;
        let lease_seconds = lease.map(|lease| self.lease_clock().remaining_seconds(lease));
        Ok(LeaderAnswer { lease_seconds, is_full: self.node().quota().is_full })
    }
}
