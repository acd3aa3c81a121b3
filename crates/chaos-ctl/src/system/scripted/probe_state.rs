//! Infers from client script responses which node is the leader, and which nodes are serving.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use chaos_files::states::Role;
use chaos_protocol::{Answer, Reply, Status};
use tokio::time::Instant;

use crate::NodeId;
use crate::system::status::NodeReport;

/// A response older than this is stale.
const RESPONSE_TTL: Duration = Duration::from_secs(3);

/// If one node accepts writes and all others reject them for this long, the system is assumed to
/// accept writes only on its leader. A short `timeout` shortens the period.
const REJECTION_PERIOD: Duration = Duration::from_secs(5);

/// If all nodes accept writes concurrently for this long, followers forward them. One write through
/// each node does not prove it, because the nodes may have been the leader one after another.
const FORWARDING_PERIOD: Duration = Duration::from_secs(1);

/// The nodes that accept writes in a healthy cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Writers {
    Unknown,
    /// Followers have rejected writes so far. They may just be slow to start.
    Leader,
    /// Followers forward writes. This is final: a follower that rejects them later is unhealthy.
    All,
}

/// A node's progress since the start or the last fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CatchUp {
    /// No leader has reported its applied index since then.
    Unknown,
    /// The node must still apply this index.
    Behind(u64),
    Done,
}

/// The probe responses of all nodes.
#[derive(Debug)]
pub(super) struct ProbeState {
    nodes: BTreeMap<NodeId, NodeResponses>,
    has_status: bool,
    rejection_period: Duration,
    /// The first status, which shows which optional fields the client reports.
    first_status: Option<Status>,
    /// The first acknowledged write through any node, since the start or the last fault.
    first_write: Option<Instant>,
    /// The sequence number of the latest leadership claim. It stands in for the term if the client
    /// does not report one.
    claims: u64,
    writers: Writers,
}

/// One node's responses, timestamped by when the request was sent.
#[derive(Debug)]
struct NodeResponses {
    /// Responses to status requests sent before this time are ignored.
    status_since: Instant,
    /// Responses to writes sent before this time are ignored.
    writes_since: Instant,
    status: Option<(Instant, Status)>,
    /// The sequence number of the node's leadership claim, or 0 if it makes none.
    claim: u64,
    acknowledged: Option<Instant>,
    /// The first in the current streak of acknowledged writes.
    accepting_since: Option<Instant>,
    /// The first and last in the current streak of rejected writes.
    rejected: Option<(Instant, Instant)>,
    /// Whether any status has included `applied`.
    has_applied: bool,
    catch_up: CatchUp,
    writes: u64,
    error: String,
    /// The error of the last status request, if it failed.
    status_error: Option<String>,
}

impl ProbeState {
    pub(super) fn new(ids: impl Iterator<Item = NodeId>, has_status: bool, now: Instant) -> Self {
        let node = || NodeResponses {
            status_since: now,
            writes_since: now,
            status: None,
            claim: 0,
            acknowledged: None,
            accepting_since: None,
            rejected: None,
            has_applied: false,
            catch_up: CatchUp::Unknown,
            writes: 0,
            status_error: None,
            error: "the client has not responded".to_owned(),
        };
        let nodes = ids.map(|id| (id, node())).collect();
        Self {
            nodes,
            has_status,
            rejection_period: REJECTION_PERIOD,
            first_status: None,
            first_write: None,
            claims: 0,
            writers: Writers::Unknown,
        }
    }

    /// Leaves most of the system's `timeout` for its start.
    pub(super) fn with_timeout(self, timeout: Duration) -> Self {
        Self { rejection_period: REJECTION_PERIOD.min(timeout / 3), ..self }
    }

    fn node(&mut self, id: NodeId) -> &mut NodeResponses {
        self.nodes.get_mut(&id).expect("IDs come from the configuration")
    }

    /// Records the response to a `status` request sent at `sent_at`.
    pub(super) fn record_status(&mut self, id: NodeId, sent_at: Instant, response: Answer) {
        let node = self.node(id);
        let status = match response {
            _ if sent_at < node.status_since => return,
            Answer::Ok(Reply::Status(status)) => status,
            Answer::Ok(_) => return,
            Answer::Fail(error) | Answer::Unknown(error) => {
                node.status = None;
                node.status_error = Some(error);
                return;
            }
        };
        node.has_applied |= status.applied.is_some();
        self.first_status.get_or_insert_with(|| status.clone());
        // A new leadership claim takes the highest number, so it outranks a partitioned leader's
        // claim. If the old leader later becomes the only claimant, its claim is renumbered.
        let others_claim = self.claimants(sent_at).any(|other| other != id);
        let claim = self.nodes[&id].claim;
        let has_claimed = claim != 0;
        let has_outlasted_rivals = claim < self.claims && !others_claim;
        let is_new = status.leader && (!has_claimed || has_outlasted_rivals);
        let claim = if is_new {
            self.claims += 1;
            self.claims
        } else if status.leader {
            claim
        } else {
            0
        };
        let node = self.node(id);
        node.claim = claim;
        node.status = Some((sent_at, status));
        node.status_error = None;
        self.track_catch_up(sent_at);
    }

    /// Compares each node's applied index with the one that the leader had after the last fault.
    fn track_catch_up(&mut self, now: Instant) {
        // A deposed leader may still claim leadership, and its index is stale.
        let [leader] = self.claimants(now).collect::<Vec<_>>()[..] else { return };
        let Some((reported_at, Status { applied: Some(latest), .. })) = self.nodes[&leader].status
        else {
            return;
        };
        for node in self.nodes.values_mut().filter(|node| node.writes_since <= reported_at) {
            let target = match node.catch_up {
                CatchUp::Unknown => latest,
                // A later leader may have lost entries. Other checks judge that.
                CatchUp::Behind(target) => target.min(latest),
                CatchUp::Done => continue,
            };
            let is_done = node.applied().is_some_and(|applied| target <= applied);
            node.catch_up = if is_done { CatchUp::Done } else { CatchUp::Behind(target) };
        }
    }

    /// Records the response to a write sent at `sent_at`.
    pub(super) fn record_write(&mut self, id: NodeId, sent_at: Instant, response: Answer) {
        let node = self.node(id);
        // Some clients cannot distinguish a follower's rejection from lost leadership.
        let is_follower = node.status(sent_at).is_some_and(|status| !status.leader);
        match response {
            _ if sent_at < node.writes_since => return,
            Answer::Unknown(error) if !is_follower => {
                node.rejected = None;
                node.accepting_since = None;
                node.error = error;
            }
            Answer::Ok(_) => {
                node.acknowledged = Some(sent_at);
                node.rejected = None;
                node.accepting_since.get_or_insert(sent_at);
                node.writes += 1;
                self.first_write.get_or_insert(sent_at);
            }
            Answer::Fail(error) | Answer::Unknown(error) => {
                node.rejected = Some((node.rejected.map_or(sent_at, |(first, _)| first), sent_at));
                node.accepting_since = None;
                node.error = error;
            }
        }
        if self.followers_forward(sent_at) {
            self.writers = Writers::All;
        } else if self.writers == Writers::Unknown && self.followers_reject(sent_at) {
            self.writers = Writers::Leader;
        }
    }

    /// Whether all nodes have been accepting writes, other than in a split brain.
    fn followers_forward(&self, now: Instant) -> bool {
        let since = self.nodes.values().filter_map(|node| node.accepting_since).max();
        let until = since.unwrap_or(now) + FORWARDING_PERIOD;
        let accepts = |node: &NodeResponses| {
            node.accepting_since.is_some() && Some(until) <= node.acknowledged
        };
        self.nodes.values().all(accepts) && self.claimants(now).count() <= 1
    }

    /// Whether all nodes but one have been rejecting writes.
    fn followers_reject(&self, now: Instant) -> bool {
        let first_write = self.first_write.unwrap_or(now);
        let rejects = |node: &&NodeResponses| {
            let length = node.rejected.map(|(first, last)| last - first.max(first_write));
            length.is_some_and(|length| self.rejection_period <= length)
        };
        let rejecting = self.nodes.values().filter(rejects).count();
        let has_writer = self.nodes.values().any(|node| node.accepts_writes(now));
        has_writer && rejecting > 0 && rejecting + 1 == self.nodes.len()
    }

    /// Whether followers reject writes instead of forwarding them to the leader.
    pub(super) fn only_leader_writes(&self) -> bool {
        self.writers == Writers::Leader
    }

    /// Discards the responses of a node that has exited or is paused.
    pub(super) fn forget(&mut self, id: NodeId, now: Instant) {
        let node = self.node(id);
        node.status = None;
        node.status_since = now;
        node.claim = 0;
        node.forget_writes(now);
    }

    /// Makes all nodes prove again that they are serving.
    pub(super) fn forget_writes(&mut self, now: Instant) {
        self.first_write = None;
        self.nodes.values_mut().for_each(|node| node.forget_writes(now));
    }

    /// The nodes that claim leadership.
    pub(super) fn claimants(&self, now: Instant) -> impl Iterator<Item = NodeId> {
        let claims =
            move |node: &NodeResponses| node.status(now).is_some_and(|status| status.leader);
        self.nodes.iter().filter(move |(_, node)| claims(node)).map(|(id, _)| *id)
    }

    /// Whether a node is participating in the cluster.
    pub(super) fn is_serving(&self, id: NodeId, now: Instant) -> bool {
        self.handles_writes(id, now) && self.has_caught_up(id) && self.responds(id, now)
    }

    /// Whether the node itself is up. Its client may send the writes to another node.
    fn responds(&self, id: NodeId, now: Instant) -> bool {
        !self.has_status || self.nodes[&id].status(now).is_some()
    }

    /// Whether a node has caught up since the last fault, as far as its status shows. A witness,
    /// for example, applies nothing.
    fn has_caught_up(&self, id: NodeId) -> bool {
        let node = &self.nodes[&id];
        let is_silent = |node: &NodeResponses| node.status.is_some() && !node.has_applied;
        let leader_is_silent = self.nodes.values().any(|node| node.claim != 0 && is_silent(node));
        !self.has_applied() || node.catch_up == CatchUp::Done || is_silent(node) || leader_is_silent
    }

    /// Whether a write through a node has succeeded. If only the leader accepts writes, it is
    /// enough that the node responds, and that another node accepts writes.
    fn handles_writes(&self, id: NodeId, now: Instant) -> bool {
        let node = &self.nodes[&id];
        if node.accepts_writes(now) {
            return true;
        }
        let rejects =
            node.rejected.is_some_and(|(_, last)| now.duration_since(last) < RESPONSE_TTL);
        let other_writes = || self.nodes.values().any(|other| other.accepts_writes(now));
        self.only_leader_writes() && rejects && other_writes()
    }

    /// Whether a new cluster is ready.
    pub(super) fn is_ready(&self, now: Instant) -> bool {
        let has_leader = !self.has_status || self.claimants(now).count() == 1;
        has_leader && self.nodes.keys().all(|id| self.is_serving(*id, now))
    }

    /// The node that has acknowledged the latest write.
    pub(super) fn latest_writer(&self) -> Option<NodeId> {
        let writers = self.nodes.iter().filter_map(|(id, node)| Some((node.acknowledged?, *id)));
        writers.max().map(|(_, id)| id)
    }

    /// The number of acknowledged writes through a node.
    pub(super) fn writes(&self, id: NodeId) -> u64 {
        self.nodes[&id].writes
    }

    /// Describes the members that are not serving, and why the cluster does not have exactly one
    /// leader.
    pub(super) fn problems(&self, members: &[NodeId], now: Instant) -> Vec<String> {
        let mut lines: Vec<String> =
            members.iter().filter_map(|id| self.problem(*id, now)).collect();
        let leaders: Vec<String> = self.claimants(now).map(|id| id.to_string()).collect();
        if self.has_status && leaders.len() != 1 {
            let names =
                if leaders.is_empty() { "no node".to_owned() } else { leaders.join(" and ") };
            lines.push(format!("the client's `status` reports `leader: true` for {names}"));
            let failed = |id| {
                Some(format!("`status` failed on {id}: {}", self.nodes[id].status_error.as_ref()?))
            };
            let failure = members.iter().find_map(failed);
            lines.extend(failure.filter(|line| !lines.contains(line)));
        }
        lines
    }

    fn problem(&self, id: NodeId, now: Instant) -> Option<String> {
        let node = &self.nodes[&id];
        if !self.handles_writes(id, now) {
            return Some(format!("{id} is not accepting writes: {}", node.error));
        }
        let progress = match (&node.status, node.applied(), node.catch_up) {
            (Some(_), None, _) => "`status` no longer reports `applied`".to_owned(),
            _ if !self.responds(id, now) && self.has_caught_up(id) => {
                let error = node.status_error.as_deref().unwrap_or("no response");
                return Some(format!("`status` failed on {id}: {error}"));
            }
            (_, _, CatchUp::Unknown | CatchUp::Done) => return None,
            (_, Some(applied), CatchUp::Behind(target)) => {
                format!("`applied` is {applied}, but the leader had {target}")
            }
            (None, ..) => match &node.status_error {
                Some(error) => format!("`status` failed: {error}"),
                None => "`status` has not responded".to_owned(),
            },
        };
        (!self.has_caught_up(id)).then(|| format!("{id} has not caught up: {progress}"))
    }

    /// Whether the client reports applied indexes.
    pub(super) fn has_applied(&self) -> bool {
        self.nodes.values().any(|node| node.has_applied)
    }

    /// Whether the client reports terms.
    pub(super) fn has_terms(&self) -> bool {
        self.first_status.as_ref().is_some_and(|status| status.term.is_some())
    }

    /// Whether the client reports state hashes with their positions.
    pub(super) fn has_hashes(&self) -> bool {
        self.first_status
            .as_ref()
            .is_some_and(|status| status.applied.is_some() && status.hash.is_some())
    }

    /// A node's latest status. If the client reports hashes, an index without its hash is left
    /// out, because it would cause a false comparison.
    pub(super) fn report(&self, id: NodeId, now: Instant) -> Result<NodeReport, String> {
        let node = &self.nodes[&id];
        if !self.has_status && self.is_serving(id, now) {
            return Ok(NodeReport::with_role(Role::Unknown));
        }
        let status = node
            .status(now)
            .ok_or_else(|| node.status_error.as_ref().unwrap_or(&node.error).clone())?;
        let hash = if self.has_hashes() { status.hash.as_deref().map(number) } else { Some(0) };
        let (applied_index, state_hash) = status.applied.zip(hash).unwrap_or_default();
        let role = if status.leader { Role::Leader } else { Role::Follower };
        Ok(NodeReport {
            term: if self.has_terms() { status.term.unwrap_or(0) } else { node.claim },
            applied_index,
            state_hash,
            ..NodeReport::with_role(role)
        })
    }
}

impl NodeResponses {
    fn status(&self, now: Instant) -> Option<&Status> {
        let (sent_at, status) = self.status.as_ref()?;
        (now.duration_since(*sent_at) < RESPONSE_TTL).then_some(status)
    }

    fn applied(&self) -> Option<u64> {
        self.status.as_ref().and_then(|(_, status)| status.applied)
    }

    fn accepts_writes(&self, now: Instant) -> bool {
        self.acknowledged.is_some_and(|sent_at| now.duration_since(sent_at) < RESPONSE_TTL)
    }

    fn forget_writes(&mut self, now: Instant) {
        self.acknowledged = None;
        self.accepting_since = None;
        self.rejected = None;
        self.writes_since = now;
        self.catch_up = CatchUp::Unknown;
    }
}

/// Maps a client's hash string to a number.
fn number(hash: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    hash.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests;
