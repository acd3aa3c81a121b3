//! The `hash` command: compares the states of all nodes.
//!
//! A node only reports the hash of its current state, so the client polls until it has seen all
//! nodes at the same index. This is quick on an idle cluster, but a matter of luck under load.
//!
//! The state hash covers the applied entries and their results. If the state machine also provides
//! a digest (a checksum of its data), the two are combined.

use std::collections::BTreeSet;
use std::time::Duration;

use raft_api::pb::StatusResponse;
use raft_console::exit::ProgramExit;
use raft_console::table::table;
use raft_sdk::internal::NodeStatus;
use raft_sdk::internal::health::StateHashes;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::format::{Format, line};
use super::survey::{Survey, name, with_digests};
use super::{CommandOutput, Context, Failure};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug, clap::Args)]
pub(crate) struct HashCommand {}

/// The hashes that the nodes reported.
#[derive(Default)]
struct SeenHashes {
    hashes: StateHashes,
    nodes: BTreeSet<u64>,
    /// The first index at which two nodes had different states.
    diverged_at: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HashComparison {
    /// No node responded.
    NoResponse,
    /// Only one node responded.
    OneResponse,
    /// No node has applied an entry.
    NothingApplied,
    /// All nodes have the same state at this index.
    Equal { index: u64 },
    /// Nodes have different states at this index.
    Differ { index: u64 },
    /// The client never saw all nodes at the same index.
    NoCommonIndex,
}

impl SeenHashes {
    /// Stores the nodes' hashes, except for nodes that belong to another cluster.
    fn record_all(&mut self, nodes: &[NodeStatus], foreign_addrs: &[String]) {
        let nodes = nodes.iter().filter(|node| !foreign_addrs.contains(&node.addr));
        nodes.filter_map(|node| node.status.as_ref().ok()).for_each(|report| self.record(report));
    }

    fn record(&mut self, report: &StatusResponse) {
        self.nodes.insert(report.node_id);
        let divergence = self.hashes.record(report);
        self.diverged_at = self.diverged_at.or(divergence.map(|divergence| divergence.index));
    }

    /// Whether to report these hashes, which include digests, instead of the `plain` ones. If some
    /// nodes have not returned a digest, these hashes are used only if they show a divergence among
    /// the others.
    fn takes_precedence(&self, plain: &Self) -> bool {
        let is_complete = !self.nodes.is_empty() && self.nodes == plain.nodes;
        plain.diverged_at.is_none() && (is_complete || self.diverged_at.is_some())
    }

    fn comparison(&self) -> HashComparison {
        if let Some(index) = self.diverged_at {
            return HashComparison::Differ { index };
        }
        match (self.nodes.len(), self.hashes.compared(self.nodes.len(), 0)) {
            (0, _) => HashComparison::NoResponse,
            (1, _) => HashComparison::OneResponse,
            (_, Some(index)) => HashComparison::Equal { index },
            (_, None) if self.hashes.indexes().all(|index| index == 0) => {
                HashComparison::NothingApplied
            }
            (_, None) => HashComparison::NoCommonIndex,
        }
    }
}

impl HashCommand {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let client = &context.client;
        let deadline = Instant::now() + client.options().operation_timeout;
        let mut survey = Survey::prepare(context).await;
        let addrs = survey.addrs();
        let mut plain = SeenHashes::default();
        let mut digests = SeenHashes::default();
        let foreign_addrs = survey.foreign_addrs();
        let (seen, has_digests) = loop {
            survey.nodes = raft_sdk::internal::survey::poll(client, &addrs).await;
            plain.record_all(&survey.nodes, &foreign_addrs);
            digests.record_all(&with_digests(client, &survey.nodes).await, &foreign_addrs);
            let has_digests = digests.takes_precedence(&plain);
            let seen = if has_digests { &digests } else { &plain };
            let round_trip =
                survey.nodes.iter().map(|node| node.round_trip).max().unwrap_or_default();
            let is_undecided = matches!(
                seen.comparison(),
                HashComparison::NoCommonIndex | HashComparison::NothingApplied
            );
            if !is_undecided || deadline < Instant::now() + POLL_INTERVAL + round_trip {
                break (seen, has_digests);
            }
            sleep(POLL_INTERVAL).await;
        };

        survey.sort();
        let comparison = seen.comparison();
        let (mut summary, mut code) = summarize(seen, comparison, survey.nodes.len());
        if code == ProgramExit::Done && !survey.has_members() {
            UNKNOWN_MEMBERS.clone_into(&mut summary);
            code = ProgramExit::Inconclusive;
        } else if has_digests && matches!(comparison, HashComparison::Equal { .. }) {
            summary.push_str(", and their data has the same digest");
        }
        if !foreign_addrs.is_empty() {
            let foreign_addrs = foreign_addrs.join(", ");
            summary = format!(
                "{summary}. Not compared (different cluster): {foreign_addrs}. `raft-client status` \
                 shows the clusters"
            );
        }
        let rows = rows(&survey, seen, comparison);
        let data = match context.format {
            Format::Json => line(&json(&rows, comparison, &summary)),
            Format::Table | Format::Raw => render_table(rows).into_bytes(),
            Format::Text => format!("{}{summary}\n", render_table(rows)).into_bytes(),
        };
        Ok(CommandOutput { code, ..CommandOutput::from_data(data) })
    }
}

const UNKNOWN_MEMBERS: &str =
    "inconclusive: no node listed the members in time, so some may be missing here";

const NO_COMMON_INDEX: &str = "not compared: the nodes never responded at the same index. `raft-client status` shows \
     whether a node is lagging. If not, retry under less load, or with a longer --timeout";

fn summarize(seen: &SeenHashes, comparison: HashComparison, total: usize) -> (String, ProgramExit) {
    let responded = seen.nodes.len();
    let if_all = |code| if responded == total { code } else { ProgramExit::Degraded };
    match comparison {
        HashComparison::NoResponse => (format!("0/{total} up"), ProgramExit::NotReady),
        HashComparison::OneResponse if total == 1 => {
            ("the cluster has only one node".to_owned(), ProgramExit::Done)
        }
        HashComparison::OneResponse => {
            (format!("not compared: only one of {total} nodes responded"), ProgramExit::Degraded)
        }
        HashComparison::NothingApplied => (
            "not compared: no node has applied an entry yet".to_owned(),
            if_all(ProgramExit::Inconclusive),
        ),
        HashComparison::Equal { index } => {
            let some = || format!("the {responded} of {total} nodes that responded");
            let subject = if responded == total { format!("all {total} nodes") } else { some() };
            let outcome = "applied the same entries with the same results";
            (format!("{subject} {outcome} up to index {index}"), if_all(ProgramExit::Done))
        }
        HashComparison::Differ { index } => {
            (format!("STATES DIFFER at index {index}"), ProgramExit::Unsafe)
        }
        HashComparison::NoCommonIndex => (NO_COMMON_INDEX.to_owned(), ProgramExit::Inconclusive),
    }
}

/// The state of a node.
struct NodeHash {
    id: Option<u64>,
    addr: String,
    /// The index and the hash.
    state: Option<(u64, u64)>,
    /// Why the node did not respond.
    error: Option<String>,
}

/// The state of each node at the index that was compared, or else its last state.
fn rows(survey: &Survey, seen: &SeenHashes, comparison: HashComparison) -> Vec<NodeHash> {
    let compared = match comparison {
        HashComparison::Equal { index } | HashComparison::Differ { index } => Some(index),
        _ => None,
    };
    let row = |node: &NodeStatus| {
        let id = survey.id(node);
        let at_compared = compared.and_then(|index| {
            let (_, hash) = seen.hashes.at(index).find(|(node, _)| Some(*node) == id)?;
            Some((index, hash))
        });
        let last =
            node.status.as_ref().ok().map(|status| (status.applied_index, status.state_hash));
        let error = node.status.as_ref().err().map(ToString::to_string);
        NodeHash { id, addr: node.addr.clone(), state: at_compared.or(last), error }
    };
    survey.nodes.iter().map(row).collect()
}

fn render_table(rows: Vec<NodeHash>) -> String {
    let rows = rows.into_iter().map(|NodeHash { id, addr, state, error }| {
        let (index, hash) = match state {
            Some((index, hash)) => (index.to_string(), format!("{hash:016x}")),
            None => (String::new(), "DOWN".to_owned()),
        };
        [name(id), addr, index, hash, error.unwrap_or_default()]
    });
    table(["NODE", "ADDRESS", "INDEX", "HASH", ""], rows)
}

fn json(rows: &[NodeHash], comparison: HashComparison, summary: &str) -> Value {
    let node = |NodeHash { id, addr, state, error }: &NodeHash| {
        json!({
            "id": id,
            "addr": addr,
            "index": state.map(|(index, _)| index),
            "hash": state.map(|(_, hash)| format!("{hash:016x}")),
            "error": error,
        })
    };
    let (equal, index) = match comparison {
        HashComparison::Equal { index } => (Some(true), Some(index)),
        HashComparison::Differ { index } => (Some(false), Some(index)),
        _ => (None, None),
    };
    json!({
        "schema": "raft-hash/1",
        "equal": equal,
        "index": index,
        "message": summary,
        "nodes": rows.iter().map(node).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Node ID, index and hash.
    type Sample = (u64, u64, u64);

    fn seen(samples: &[Sample]) -> SeenHashes {
        let mut seen = SeenHashes::default();
        for &(node_id, applied_index, state_hash) in samples {
            seen.record(&StatusResponse {
                node_id,
                applied_index,
                state_hash,
                ..Default::default()
            });
        }
        seen
    }

    #[test]
    fn hashes_are_compared_at_an_index_of_all_nodes() {
        let table: [(&[Sample], HashComparison); 7] = [
            (&[], HashComparison::NoResponse),
            (&[(1, 5, 50)], HashComparison::OneResponse),
            (&[(1, 0, 7), (2, 0, 7)], HashComparison::NothingApplied),
            (&[(1, 5, 50), (2, 6, 60)], HashComparison::NoCommonIndex),
            (&[(1, 5, 50), (2, 6, 60), (1, 6, 60)], HashComparison::Equal { index: 6 }),
            (&[(1, 5, 50), (2, 5, 50), (3, 6, 60)], HashComparison::NoCommonIndex),
            // Two different states are enough, even if the third node is at another index.
            (&[(1, 5, 50), (2, 5, 51), (3, 6, 60)], HashComparison::Differ { index: 5 }),
        ];
        for (samples, comparison) in table {
            assert_eq!(seen(samples).comparison(), comparison, "{samples:?}");
        }
    }
}
