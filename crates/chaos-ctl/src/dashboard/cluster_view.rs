//! Summarises the cluster state, and decides which dashboard buttons to offer.

use std::collections::{BTreeMap, BTreeSet};

use chaos_files::states::{NodeState, Role, StateLine};
use raft_api::leaderless::VoterCount;
use serde::Serialize;

use super::request::Action;
use crate::events::{Event, HumanMicros, counted, leads};

/// A node that misses one poll may just be slow. During this grace period, an unresponsive node is
/// still shown as up, and an unresponsive leader as the leader.
const SILENCE_TIMEOUT_US: u64 = 1_000_000;

/// How the dashboard styles a headline.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Tone {
    /// The cluster is healthy.
    Good,
    /// The cluster is available, but a node is missing or a fault is active.
    Degraded,
    /// The cluster is not accepting writes.
    Bad,
    #[default]
    Neutral,
}

/// A line of text and its tone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct Headline {
    pub(super) tone: Tone,
    pub(super) text: String,
}

/// A row in the node table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct NodeControls {
    pub(super) node: u64,
    pub(super) text: String,
    /// The actions that currently apply to the node.
    pub(super) acts: Vec<Action>,
}

/// The dashboard's view of the cluster.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts about a cluster")]
pub(super) struct ClusterView {
    nodes: BTreeMap<u64, NodeReport>,
    /// The leader and its term, if any.
    leader: Option<(u64, u64)>,
    /// When a leader was last seen or, if there has been none, when the first node states arrived.
    /// 0 until then.
    leader_seen_us: u64,
    now_us: u64,
    /// Descriptions of the active faults, except kills and pauses.
    pub(super) faults: BTreeMap<u32, String>,
    /// Whether links can be cut.
    pub(super) has_proxies: bool,
    /// Whether a command can cut the power of a node.
    pub(super) has_disks: bool,
    /// The name and settings of a third-party system, which may work without a quorum.
    pub(super) foreign: Option<String>,
    /// Whether the system does not report its leader.
    pub(super) hides_leader: bool,
    is_stopping: bool,
}

/// A node's latest report.
#[derive(Clone, Copy, Debug)]
struct NodeReport {
    state: NodeState,
    role: Role,
    term: u64,
    /// When the node took this role.
    role_us: u64,
    /// Learners do not vote.
    votes: bool,
    is_cut_off: bool,
    /// When the node last responded. `None` if it has not responded since it was down or paused.
    responded_us: Option<u64>,
}

impl ClusterView {
    /// Processes an event.
    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Fault { number, title, .. } => {
                self.faults.insert(*number, title.clone());
            }
            Event::Over { number, .. } => {
                self.faults.remove(number);
            }
            Event::Stop { .. } => self.is_stopping = true,
            _ => (),
        }
    }

    /// Records the latest state of all nodes.
    pub(super) fn on_states(&mut self, now_us: u64, states: &[StateLine]) {
        let report = |line: &StateLine| {
            let before = self.nodes.get(&line.node);
            let was_voter = before.is_none_or(|before| before.votes);
            let votes =
                if line.role == Role::Unknown { was_voter } else { line.role != Role::Learner };
            let responded_us = match line.state {
                NodeState::Up => Some(now_us),
                NodeState::Silent => before.and_then(|before| before.responded_us),
                _ => None,
            };
            let StateLine { node, state, role, term, is_cut_off, .. } = *line;
            let role_us =
                before.filter(|last| last.role == role).map_or(now_us, |last| last.role_us);
            (node, NodeReport { state, role, term, role_us, votes, is_cut_off, responded_us })
        };
        self.nodes = states.iter().map(report).collect();
        self.now_us = now_us;
        self.update_leader(now_us);
    }

    /// Decides which node to show as the leader. A leadership claim is accepted only if a quorum is
    /// up. Otherwise, a previous leader that is merely unresponsive is kept for the grace period.
    fn update_leader(&mut self, now_us: u64) {
        let claims =
            self.nodes.iter().filter(|(_, node)| node.role == Role::Leader && self.counts(node));
        // Without terms, the latest claim wins.
        let claim = claims
            .max_by_key(|(_, node)| (node.term, node.role_us))
            .map(|(id, node)| (*id, node.term));
        let voters = self.voters();
        let up = voters.up;
        let needed = if self.foreign.is_some() { 1 } else { voters.needed() };
        let silence_us = now_us.saturating_sub(self.leader_seen_us);
        let is_silent = |(id, _): &(u64, u64)| {
            self.nodes.get(id).is_some_and(|node| node.state == NodeState::Silent)
                && needed <= up + 1
                && silence_us < SILENCE_TIMEOUT_US
        };
        let confirmed = if needed <= up { claim } else { None };
        let leader = confirmed.or(self.leader.filter(is_silent));
        if confirmed.is_some() || self.leader_seen_us == 0 {
            self.leader_seen_us = now_us;
        }
        self.leader = leader;
    }

    /// Whether a node can participate, that is, is not cut off from the quorum. Always true for a
    /// third-party system, which may work without a quorum.
    fn counts(&self, node: &NodeReport) -> bool {
        !node.is_cut_off || self.foreign.is_some()
    }

    fn voters(&self) -> VoterCount {
        let voters = self.nodes.values().filter(|node| node.votes);
        let up =
            voters.clone().filter(|node| node.state == NodeState::Up && self.counts(node)).count();
        VoterCount { up, all: voters.count() }
    }

    pub(super) fn leader(&self) -> Option<u64> {
        self.leader.map(|(leader, _)| leader)
    }

    /// A one-line summary of the cluster state.
    pub(super) fn headline(&self) -> Headline {
        if self.is_stopping {
            return Headline { tone: Tone::Neutral, text: "The cluster is stopping".to_owned() };
        }
        let responses = self.nodes.values().filter_map(|node| node.responded_us);
        let up =
            responses.filter(|at| self.now_us.saturating_sub(*at) < SILENCE_TIMEOUT_US).count();
        let all = self.nodes.len();
        let count = format!("{up} of {} up", counted(all, "node"));
        let tone = if up == all && self.faults.is_empty() { Tone::Good } else { Tone::Degraded };
        let with_faults = |text: String| {
            self.faults.values().fold(text, |text, fault| format!("{text}; {fault}"))
        };
        if let Some((leader, term)) = self.leader {
            let leads = leads(leader, term);
            let text = if up == all { leads } else { format!("{leads}; {count}") };
            return Headline { tone, text: with_faults(text) };
        }
        if self.nodes.is_empty() {
            return Headline { tone: Tone::Neutral, text: "The cluster is starting".to_owned() };
        }
        if self.hides_leader {
            return Headline { tone, text: with_faults(count) };
        }
        let duration = HumanMicros(self.now_us.saturating_sub(self.leader_seen_us)).rounded();
        let text = if self.foreign.is_some() || self.nodes.values().any(|node| node.is_cut_off) {
            format!("no leader for {duration}: {count}")
        } else {
            self.voters().why_leaderless(Some(&duration))
        };
        Headline { tone: Tone::Bad, text: with_faults(text) }
    }

    /// The rows of the node table.
    pub(super) fn rows(&self) -> Vec<NodeControls> {
        let row = |(node, report): (&u64, &NodeReport)| {
            let is_leader = self.leader() == Some(*node);
            let role = match report.role {
                Role::Leader if !is_leader && self.leader.is_some() => "old leader",
                Role::Leader if !is_leader && !report.is_cut_off => "leader without a quorum",
                Role::PreCandidate => "candidate",
                Role::Unknown => "up",
                other => other.name(),
            };
            let text = match report.state {
                NodeState::Up => role.to_owned(),
                NodeState::Silent => "no response".to_owned(),
                other => other.to_string(),
            };
            let text = if report.is_cut_off { format!("cut off ({text})") } else { text };
            let link = if report.is_cut_off { Action::Heal } else { Action::Partition };
            let acts = match report.state {
                NodeState::Down => vec![Action::Start],
                NodeState::Paused => vec![Action::Resume, Action::Kill],
                _ if self.has_proxies => vec![Action::Kill, Action::Pause, link],
                _ => vec![Action::Kill, Action::Pause],
            };
            NodeControls { node: *node, text, acts }
        };
        if self.is_stopping { Vec::new() } else { self.nodes.iter().map(row).collect() }
    }

    /// The applicable cluster-wide actions, each with its target.
    pub(super) fn acts(&self) -> BTreeSet<&'static str> {
        let mut acts = BTreeSet::new();
        if self.is_stopping || self.nodes.is_empty() {
            return acts;
        }
        if self.leader.is_some() {
            acts.extend(["kill leader", "pause leader"]);
            if self.has_proxies {
                acts.insert("partition leader");
            }
            if self.has_disks {
                acts.insert("power_loss leader");
            }
        }
        if self.has_proxies && self.nodes.len() > 2 {
            acts.insert("partition minority");
        }
        let is_broken = self
            .nodes
            .values()
            .any(|node| matches!(node.state, NodeState::Down | NodeState::Paused));
        if is_broken || !self.faults.is_empty() {
            acts.insert("heal all");
        }
        acts
    }
}

#[cfg(test)]
mod tests {
    use chaos_files::fault::FaultKind;

    use super::*;

    /// States of n1, n2 and so on: the state, the role and the term.
    fn states(nodes: &[(&'static str, &'static str, u64)]) -> Vec<StateLine> {
        let line = |(node, &(state, role, term)): (u64, &_)| StateLine {
            node,
            state: NodeState::named(state),
            role: Role::named(role),
            term,
            ..StateLine::default()
        };
        (1..).zip(nodes).map(line).collect()
    }

    const THIRD: (&str, &str, u64) = ("up", "follower", 4);

    fn seen(
        view: &mut ClusterView,
        at_ms: u64,
        nodes: &[(&'static str, &'static str, u64)],
    ) -> String {
        view.on_states(at_ms * 1000, &states(nodes));
        view.headline().text
    }

    #[test]
    fn a_node_that_is_down_does_not_lead() {
        let mut view = ClusterView::default();
        assert_eq!(view.headline().text, "The cluster is starting");
        let all = [("up", "follower", 4), ("up", "leader", 4), THIRD];
        assert_eq!(seen(&mut view, 1000, &all), "n2 leads (term 4)");
        assert_eq!(view.headline().tone, Tone::Good);
        let killed = [("up", "follower", 4), ("down", "", 0), THIRD];
        let text = seen(&mut view, 1020, &killed);
        assert_eq!(text, "no leader for 20 ms: 2 of 3 nodes up, none elected yet");
        let alone = [("down", "", 0), ("down", "", 0), ("up", "leader", 4)];
        let text = seen(&mut view, 4100, &alone);
        assert_eq!(text, "no leader for 3.1 s: 1 of 3 nodes up, 2 needed");
        assert_eq!((view.headline().tone, view.leader()), (Tone::Bad, None));
        assert_eq!(view.acts(), ["heal all"].into());
        view.on_event(&Event::Stop { reason: "SIGINT".to_owned() });
        assert_eq!(view.headline().text, "The cluster is stopping");
        assert!(view.acts().is_empty() && view.rows().is_empty());
    }

    #[test]
    fn a_cluster_is_degraded_until_all_nodes_are_up() {
        let mut view = ClusterView::default();
        for state in ["down", "paused", "silent"] {
            let text = seen(&mut view, 1000, &[(state, "", 0), ("up", "leader", 4), THIRD]);
            assert_eq!(text, "n2 leads (term 4); 2 of 3 nodes up");
            assert_eq!(view.headline().tone, Tone::Degraded, "{state}");
        }
        seen(&mut view, 2000, &[THIRD, ("up", "leader", 4), THIRD]);
        assert_eq!(view.headline().tone, Tone::Good);
        for (at_ms, tone) in [(2100, Tone::Good), (3000, Tone::Degraded)] {
            seen(&mut view, at_ms, &[("silent", "", 0), ("up", "leader", 4), THIRD]);
            assert_eq!(view.headline().tone, tone, "a node may be slow once");
        }
    }

    #[test]
    fn a_leader_that_is_slow_once_still_leads() {
        let mut view = ClusterView::default();
        let all = [("up", "leader", 4), ("up", "follower", 4), THIRD];
        let silent = [("silent", "", 0), ("up", "follower", 4), THIRD];
        seen(&mut view, 1000, &all);
        assert_eq!(seen(&mut view, 1100, &silent), "n1 leads (term 4)");
        let text = seen(&mut view, 2100, &silent);
        assert_eq!(text, "no leader for 1.1 s: 2 of 3 nodes up, none elected yet");
        let text = seen(&mut view, 5000, &[("up", "candidate", 4), THIRD, THIRD]);
        assert_eq!(text, "no leader for 4.0 s: 3 of 3 nodes up, none elected yet");
    }

    #[test]
    fn foreign_system_is_shown_without_terms_and_majorities() {
        let foreign = || ClusterView { foreign: Some("redis".to_owned()), ..Default::default() };
        let leader = ("up", "leader", 0);
        let down = ("down", "", 0);
        let mut view = foreign();
        assert_eq!(seen(&mut view, 1000, &[down, down, leader]), "n3 leads; 1 of 3 nodes up");
        assert_eq!(seen(&mut view, 1100, &[leader, down, leader]), "n1 leads; 2 of 3 nodes up");
        assert_eq!(seen(&mut view, 3100, &[down; 3]), "no leader for 2.0 s: 0 of 3 nodes up");

        let mut view = ClusterView { hides_leader: true, ..foreign() };
        assert_eq!(seen(&mut view, 1000, &[("up", "", 0)]), "1 of 1 node up");
        assert_eq!((view.headline().tone, &*view.rows()[0].text), (Tone::Good, "up"));
        assert!(view.acts().is_empty());
    }

    #[test]
    fn only_useful_buttons_are_offered() {
        let mut view = ClusterView::default();
        let nodes = [("up", "leader", 5), ("down", "", 0), ("paused", "", 0), THIRD, THIRD];
        view.on_states(1, &states(&nodes));
        let acts = |view: &ClusterView, place: usize| view.rows()[place].acts.clone();
        assert_eq!(acts(&view, 0), [Action::Kill, Action::Pause]);
        assert_eq!(acts(&view, 1), [Action::Start]);
        assert_eq!(acts(&view, 2), [Action::Resume, Action::Kill]);
        assert_eq!(view.acts(), ["heal all", "kill leader", "pause leader"].into());

        view.has_proxies = true;
        view.on_states(2, &states(&nodes));
        assert_eq!(acts(&view, 0), [Action::Kill, Action::Pause, Action::Partition]);
        assert_eq!(view.acts().len(), 5);
    }

    #[test]
    fn a_node_is_cut_off_whatever_the_roles_are() {
        let mut view = ClusterView { has_proxies: true, ..Default::default() };
        let title = "n1 cut off from all others".to_owned();
        view.on_event(&Event::Fault {
            number: 1,
            fault: FaultKind::Partition,
            what: String::new(),
            title,
        });
        let leader = ("up", "leader", 4);
        let down = ("down", "", 0);
        for (nodes, tone, text, row) in [
            ([THIRD, leader, THIRD], Tone::Degraded, "n2 leads (term 4)", "follower"),
            ([THIRD, down, THIRD], Tone::Bad, "no leader for 0 ms: 2 of 3 nodes up", "follower"),
            ([leader, THIRD, THIRD], Tone::Bad, "no leader for 0 ms: 3 of 3 nodes up", "leader"),
        ] {
            let mut states = states(&nodes);
            states[0].is_cut_off = true;
            view.on_states(1, &states);
            let text = format!("{text}; n1 cut off from all others");
            assert_eq!(view.headline(), Headline { tone, text });
            let first = view.rows().remove(0);
            let link_action = first.acts[2];
            assert_eq!((first.text, link_action), (format!("cut off ({row})"), Action::Heal));
        }
    }
}
