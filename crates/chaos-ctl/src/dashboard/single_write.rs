//! The write of the page in slow motion: one request to one node, which nobody repeats or forwards.

use std::time::Duration;

use raft_api::cluster::ClusterSpec;
use raft_api::pb::{ProposeRequest, Refusal};
use raft_kv::Command;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::feed::Feed;
use super::slow_motion::WriteAnswer;
use crate::NodeId;
use crate::exit::Failure;
use crate::system::raft::management_client;

/// How long the client waits for its answer.
const ANSWER_MAX: Duration = Duration::from_mins(2);

/// Sends a write to the node that claims to lead. The feed gets the answer later.
pub(super) async fn start(feed: &Feed, writes: &Mutex<JoinSet<()>>) -> Result<String, Failure> {
    let config = feed.attached().await.config.clone();
    let (node, number) = feed.begin_write().map_err(Failure::usage)?;
    let feed = feed.clone();
    let mut writes = writes.lock().await;
    while writes.try_join_next().is_some() {}
    writes.spawn(async move {
        let answer = timeout(ANSWER_MAX, write(&config, node, number)).await;
        feed.end_write(number, answer.ok().flatten().unwrap_or(WriteAnswer::Unknown));
    });
    Ok(format!("x={number} goes to {node}"))
}

async fn write(config: &ClusterSpec, node: NodeId, number: u64) -> Option<WriteAnswer> {
    let mut client = management_client(config, config.node(node)?).ok()?;
    let data = Command::Put { key: "x".into(), value: number.to_string().into() }.encode();
    let answer = client.propose(ProposeRequest { data, session: None }).await;
    let answer = answer.ok()?.into_inner();
    match answer.refusal() {
        Refusal::None => Some(WriteAnswer::Acknowledged { index: answer.index }),
        Refusal::OutcomeUnknown => None,
        _ => Some(WriteAnswer::Refused(answer.message)),
    }
}
