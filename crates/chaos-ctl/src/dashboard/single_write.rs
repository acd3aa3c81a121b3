//! A slow-motion write: one request to one node, never retried or forwarded.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use raft_api::pb::{ProposeRequest, Refusal};
use raft_config::ClusterSpec;
use raft_kv::Command;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::feed::Feed;
use super::slow_motion::{NEEDS_SLOW_MOTION, SlowMotion, WriteOutcome};
use crate::NodeId;
use crate::exit::Failure;
use crate::system::raft::management_client;

/// The response timeout.
const RESPONSE_TIMEOUT: Duration = Duration::from_mins(2);

/// The in-flight writes.
#[derive(Clone, Debug, Default)]
pub(super) struct PageWrites(Arc<Mutex<JoinSet<()>>>);

impl PageWrites {
    /// Sends a write to the node that claims leadership, and returns that node and the write's
    /// number. The response is delivered to the feed later.
    pub(super) async fn start(&self, feed: &Feed) -> Result<(NodeId, u64), Failure> {
        let config = feed.attached().await.config.clone();
        let started = feed.with_slow_motion(SlowMotion::start_write);
        let (node, number) = started.unwrap_or(Err(NEEDS_SLOW_MOTION)).map_err(Failure::usage)?;
        let feed = feed.clone();
        let mut writes = self.0.lock();
        while writes.try_join_next().is_some() {}
        writes.spawn(async move {
            let response = timeout(RESPONSE_TIMEOUT, write(&config, node, number)).await;
            let response = response.ok().flatten().unwrap_or(WriteOutcome::Unknown);
            feed.with_slow_motion(|slow| slow.complete_write(number, response));
        });
        Ok((node, number))
    }
}

async fn write(config: &ClusterSpec, node: NodeId, number: u64) -> Option<WriteOutcome> {
    let mut client = management_client(config, config.node(node)?).ok()?;
    let data = Command::Put { key: "x".into(), value: number.to_string().into() }.encode();
    let response = client.propose(ProposeRequest { data, session: None }).await;
    let response = response.ok()?.into_inner();
    match response.refusal() {
        Refusal::None => Some(WriteOutcome::Acknowledged { index: response.index }),
        Refusal::OutcomeUnknown => None,
        _ => Some(WriteOutcome::Rejected(response.message)),
    }
}
