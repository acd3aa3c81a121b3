//! Summarises in one line the latest fault, its cost (how long it stalled writes) and the current
//! leader.

use std::collections::BTreeSet;

use chaos_files::outage::{Window, WriteEffect};

use super::cluster_view::{Headline, Tone};
use super::event_text;
use crate::events::cost::CostTracker;
use crate::events::{Event, HumanMicros};

/// A leader change within this time is attributed to the fault. There is no limit if the fault hit
/// the leader.
const ELECTION_WINDOW_US: u64 = 5_000_000;

/// A leader and its term.
type LeaderTerm = (u64, u64);

/// The headline for the latest fault.
#[derive(Debug, Default)]
pub(super) struct FaultHeadline {
    pub(super) costs: CostTracker,
    /// Whether the system does not report its leader.
    pub(super) hides_leader: bool,
    /// The nodes that are down, paused or cut off.
    pub(super) missing: Vec<u64>,
    latest: Option<LatestFault>,
    is_stopping: bool,
}

/// The latest fault, together with any further faults injected during the same write outage.
#[derive(Debug, Default)]
struct LatestFault {
    at_us: u64,
    causes: Vec<Cause>,
    /// The nodes that were already unavailable because of earlier faults.
    missing: Vec<u64>,
    hit_leader: bool,
    old_leader: Option<LeaderTerm>,
    /// The new leader, and when it was seen.
    new_leader: Option<(u64, u64)>,
    /// The supervisor's description of a random fault that has no event.
    note: Option<String>,
}

/// What happened.
#[derive(Debug)]
enum Cause {
    /// The same fault hit these nodes. Those in `paused` are still paused.
    Nodes { kind: NodeFault, nodes: Vec<u64>, paused: BTreeSet<u64> },
    /// Any other fault, such as a partition, identified by its number in the event log.
    Other { number: u32, what: String, is_over: bool },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NodeFault {
    Killed,
    Stopped,
    Paused,
    Crashed,
}

impl Cause {
    fn text(&self) -> String {
        let (verb, nodes) = match self {
            Self::Nodes { kind: NodeFault::Killed, nodes, .. } => ("killed", nodes),
            Self::Nodes { kind: NodeFault::Stopped, nodes, .. } => ("stopped", nodes),
            Self::Nodes { kind: NodeFault::Paused, nodes, .. } => ("paused", nodes),
            Self::Nodes { kind: NodeFault::Crashed, nodes, .. } => ("crashed", nodes),
            Self::Other { what: description, .. } => return description.clone(),
        };
        format!("{} {verb}", event_text::nodes(nodes))
    }

    /// Processes an event that may end this fault.
    fn end(&mut self, event: &Event) {
        match (self, event) {
            (Self::Nodes { paused, .. }, Event::Resume { node, .. }) => {
                paused.remove(node);
            }
            (Self::Other { number, is_over, .. }, Event::Over { number: ended, .. })
                if number == ended =>
            {
                *is_over = true;
            }
            _ => (),
        }
    }

    /// Whether the fault has ended. `None` for an instantaneous fault.
    fn is_over(&self) -> Option<bool> {
        match self {
            Self::Nodes { kind, paused, .. } => {
                (*kind == NodeFault::Paused).then_some(paused.is_empty())
            }
            Self::Other { is_over, .. } => Some(*is_over),
        }
    }
}

impl FaultHeadline {
    /// Processes an event, which `costs` must already have seen. `leader` is the leader before the
    /// event.
    pub(super) fn on_event(&mut self, now_us: u64, event: &Event, leader: Option<LeaderTerm>) {
        let (kind, node) = match *event {
            Event::Kill { node, .. } => (NodeFault::Killed, node),
            Event::Terminate { node, .. } => (NodeFault::Stopped, node),
            Event::Pause { node, .. } => (NodeFault::Paused, node),
            Event::Crash { node, .. } => (NodeFault::Crashed, node),
            _ => {
                self.on_other_event(now_us, event, leader);
                return;
            }
        };
        let Some(fault) = self.current(leader) else { return };
        if !matches!(fault.causes.last(), Some(Cause::Nodes { kind: last, .. }) if *last == kind) {
            fault.causes.push(Cause::Nodes { kind, nodes: Vec::new(), paused: BTreeSet::new() });
        }
        if let Some(Cause::Nodes { nodes, paused, .. }) = fault.causes.last_mut() {
            if !nodes.contains(&node) {
                nodes.push(node);
            }
            paused.insert(node);
        }
        fault.new_leader = fault.new_leader.filter(|(leader, _)| *leader != node);
    }

    fn on_other_event(&mut self, now_us: u64, event: &Event, leader: Option<LeaderTerm>) {
        match event {
            Event::Fault { number, title, .. } => {
                let description = title.clone();
                if let Some(fault) = self.current(leader) {
                    fault.causes.push(Cause::Other {
                        number: *number,
                        what: description,
                        is_over: false,
                    });
                }
            }
            Event::Note { text, is_cost: true } => {
                if let Some(fault) = self.current(leader).filter(|latest| latest.causes.is_empty())
                {
                    fault.note = Some(text.clone());
                }
            }
            Event::Leader { node, .. } => {
                if let Some(fault) = &mut self.latest
                    && (fault.hit_leader
                        || now_us < fault.at_us + ELECTION_WINDOW_US
                        || !fault.effect(&self.costs).is_final())
                {
                    fault.new_leader.get_or_insert((*node, now_us));
                }
            }
            Event::Stop { .. } => self.is_stopping = true,
            _ => self
                .latest
                .iter_mut()
                .flat_map(|fault| &mut fault.causes)
                .for_each(|cause| cause.end(event)),
        }
    }

    /// Returns the entry for the latest fault in `costs`, creating it if necessary. `None` during
    /// shutdown, because stopping the nodes then is not a fault.
    fn current(&mut self, old_leader: Option<LeaderTerm>) -> Option<&mut LatestFault> {
        if self.is_stopping {
            return None;
        }
        let span = self.costs.latest()?.span;
        self.latest.take_if(|fault| fault.at_us != span.at_us);
        let new = || LatestFault {
            at_us: span.at_us,
            old_leader,
            missing: self.missing.clone(),
            ..LatestFault::default()
        };
        let fault = self.latest.get_or_insert_with(new);
        fault.hit_leader = span.hit_leader;
        Some(fault)
    }

    /// Builds the headline. `leader` is the current leader.
    pub(super) fn headline(&self, leader: Option<LeaderTerm>) -> Option<Headline> {
        let fault = self.latest.as_ref()?;
        let effect = fault.effect(&self.costs);
        let is_stopped = matches!(effect, WriteEffect::StillStopped(_));
        let tone = if is_stopped { Tone::Bad } else { Tone::Neutral };
        let text =
            fault.note.clone().unwrap_or_else(|| fault.sentence(effect, leader, self.hides_leader));
        Some(Headline { tone, text })
    }
}

impl LatestFault {
    fn effect(&self, costs: &CostTracker) -> WriteEffect {
        costs.effect(Window::ending_at(self.at_us, 0))
    }

    fn sentence(
        &self,
        effect: WriteEffect,
        leader: Option<LeaderTerm>,
        hides_leader: bool,
    ) -> String {
        let description = self.causes.iter().map(Cause::text).collect::<Vec<_>>().join(", then ");
        let description = match &self.missing[..] {
            [] => description,
            [node] => format!("{description} while n{node} was unavailable"),
            nodes => format!("{description} while {} were unavailable", event_text::nodes(nodes)),
        };
        let has_writes =
            matches!(effect, WriteEffect::None | WriteEffect::Stopped(_) | WriteEffect::Stalled(_));
        let leads = match (self.new_leader, leader) {
            (Some((node, seen_us)), _) if effect == WriteEffect::Unknown => Some(format!(
                "n{node} leads after {}",
                HumanMicros(seen_us.saturating_sub(self.at_us))
            )),
            (Some((node, _)), _) => Some(format!("n{node} leads")),
            (None, Some((node, _))) if effect.is_final() && leader != self.old_leader => {
                Some(format!("n{node} leads"))
            }
            (None, Some((node, _))) if effect.is_final() && !self.hit_leader => {
                Some(format!("n{node} still leads"))
            }
            // If writes succeed, there is a leader, even if the dashboard has not seen it yet.
            (None, None) if !has_writes && !hides_leader => Some("no leader yet".to_owned()),
            (None, _) => None,
        };
        let cost = (effect != WriteEffect::Pending).then(|| effect.to_string());
        let mut end_states = self.causes.iter().filter_map(Cause::is_over).peekable();
        let is_over = end_states.peek().is_some() && end_states.all(|is_over| is_over);
        let parts =
            [Some(description), cost, leads, is_over.then(|| "the fault has ended".to_owned())];
        parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
    }
}

#[cfg(test)]
mod tests {
    use chaos_files::fault::{FaultKind, FaultOutcome};
    use chaos_files::progress::BenchProgress;
    use chaos_files::states::Role;

    use super::*;
    use crate::events::cost::tests::{kill, progress};
    use crate::events::cost::{PauseSource, SourceKind};

    const fn leads(node: u64) -> Event {
        Event::Leader { node, term: 5, after_us: None, cause: None }
    }

    /// A headline, and a benchmark that has reported writes up to 1 s.
    fn with_bench() -> (FaultHeadline, PauseSource) {
        let page = FaultHeadline::default();
        let bench = page.costs.add_source(SourceKind::Bench { pid: None });
        bench.record(&progress(1000, [948, 950], 1));
        (page, bench)
    }

    /// n2 is the leader before each event.
    fn on_event(page: &mut FaultHeadline, at_ms: u64, event: &Event) {
        page.costs.record(at_ms * 1000, event);
        page.on_event(at_ms * 1000, event, Some((2, 4)));
    }

    fn text(page: &FaultHeadline, leader: Option<LeaderTerm>) -> String {
        page.headline(leader).unwrap().text
    }

    #[test]
    fn killed_leader_stops_the_writes_until_the_next_one_leads() {
        let (mut page, bench) = with_bench();
        assert_eq!(page.headline(Some((2, 4))), None);
        on_event(&mut page, 1050, &kill(2, Role::Leader));
        assert_eq!(text(&page, None), "n2 killed; no leader yet");
        bench.record(&progress(1090, [1047, 1049], 41));
        let stopped = "n2 killed; writes have been stopped for 41 ms; no leader yet".to_owned();
        assert_eq!(page.headline(None), Some(Headline { tone: Tone::Bad, text: stopped }));
        on_event(&mut page, 1110, &leads(1));
        bench.record(&progress(1390, [1049, 1097], 1));
        bench.record(&progress(1790, [1400, 1780], 1));
        on_event(&mut page, 9000, &leads(3));
        on_event(&mut page, 9500, &Event::Stop { reason: String::new() });
        on_event(&mut page, 9500, &Event::Terminate { node: 3, role: Role::Leader, pid: 1 });
        assert_eq!(text(&page, Some((3, 6))), "n2 killed; writes stopped for 48 ms; n1 leads");
    }

    /// The dashboard has not seen the new leader yet, but writes have resumed.
    #[test]
    fn stalled_benchmark_does_not_imply_a_missing_leader() {
        let (mut page, bench) = with_bench();
        on_event(&mut page, 1050, &kill(2, Role::Leader));
        bench.record(&BenchProgress { stalled_us: 500_000, ..progress(1600, [1549, 1597], 1) });
        bench.record(&progress(2000, [1948, 1950], 1));
        assert_eq!(text(&page, None), "n2 killed; writes stopped for 48 ms or longer");
    }

    #[test]
    fn cost_without_a_load_is_unknown() {
        let mut page = FaultHeadline::default();
        on_event(&mut page, 1000, &kill(2, Role::Leader));
        on_event(&mut page, 1035, &leads(1));
        let unknown =
            "n2 killed; no workload was running, so the cost is unknown; n1 leads after 35 ms";
        assert_eq!(text(&page, Some((1, 5))), unknown);
    }

    #[test]
    fn random_fault_without_an_event_has_the_sentence_of_the_runner() {
        let (mut page, _bench) = with_bench();
        page.costs.begin(1_000_000);
        let sentence = "random fault link; there was no write outage; n2 leads";
        on_event(&mut page, 1400, &Event::Note { text: sentence.to_owned(), is_cost: true });
        assert_eq!(text(&page, Some((2, 4))), sentence);
    }

    /// The second kill stops the writes. The third one changes nothing.
    #[test]
    fn faults_during_an_outage_share_it() {
        let (mut page, bench) = with_bench();
        on_event(&mut page, 1010, &kill(1, Role::Follower));
        bench.record(&progress(1500, [1040, 1059], 1));
        assert_eq!(
            text(&page, Some((2, 4))),
            "n1 killed; there was no write outage; n2 still leads"
        );
        on_event(&mut page, 2000, &kill(2, Role::Leader));
        bench.record(&progress(2900, [1997, 1999], 901));
        on_event(&mut page, 3000, &kill(3, Role::Follower));
        let stopped = "n2 and n3 killed; writes have been stopped for 901 ms; no leader yet";
        assert_eq!(text(&page, None), stopped);
        bench.record(&progress(9200, [1999, 9119], 1));
        assert_eq!(text(&page, None), "n2 and n3 killed; writes stopped for 7.12 s");
        let whole = "n2 and n3 killed; writes stopped for 7.12 s; n3 leads";
        assert_eq!(text(&page, Some((3, 6))), whole);
    }

    #[test]
    fn end_of_the_load_does_not_end_an_outage() {
        let (mut page, bench) = with_bench();
        on_event(&mut page, 1010, &kill(2, Role::Leader));
        bench.record(&progress(4300, [1007, 1009], 3290));
        drop(bench);
        let stopped = "n2 killed; writes stopped for 3.29 s or longer; no leader yet";
        assert_eq!(text(&page, None), stopped);
    }

    #[test]
    fn lasting_fault_is_over_when_all_its_parts_are() {
        let mut page = FaultHeadline::default();
        let fault = FaultKind::Partition;
        let outcome = FaultOutcome::Installed;
        let over = |number| Event::Over { number, fault, outcome, evidence: String::new() };
        let pause = |node| Event::Pause { node, role: Role::Follower, pid: 7 };
        let table = [
            (
                1000,
                Event::Fault {
                    number: 7,
                    fault,
                    what: String::new(),
                    title: "n1 cut off".to_owned(),
                },
                false,
            ),
            (2000, over(6), false),
            (2000, over(7), true),
            (5000, pause(1), false),
            (5001, pause(3), false),
            (6000, Event::Resume { node: 1, paused_us: 1 }, false),
            (6000, Event::Resume { node: 3, paused_us: 1 }, true),
        ];
        for (at_ms, event, is_over) in table {
            on_event(&mut page, at_ms, &event);
            assert_eq!(text(&page, None).ends_with("; the fault has ended"), is_over, "{event:?}");
        }
    }
}
