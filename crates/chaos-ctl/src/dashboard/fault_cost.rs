//! Says in one sentence what the latest fault was and what it cost: how long no write was
//! acknowledged, and which node leads now.

mod latest_fault;
mod write_pauses;

use std::collections::BTreeMap;

use self::latest_fault::{Cause, HEARD_MAX_US, LatestFault};
use self::write_pauses::{WriteEffect, WritePauses, WriteRhythm};
use super::bench_listener::BenchProgress;
use super::cluster_picture::{Headline, Tone};
use super::words;
use crate::events::Event;

/// Faults of the same kind within this time belong together, in microseconds.
const TOGETHER_US: u64 = 100_000;
/// A new leader is an effect of the fault if it follows within this time. If the fault hit the
/// leader, the time does not matter.
const ELECTION_MAX_US: u64 = 5_000_000;

/// A leader with its term.
pub(super) type LeaderTerm = (u64, u64);

/// The load generators, and the latest fault.
#[derive(Debug, Default)]
pub(super) struct FaultCost {
    benches: BTreeMap<u64, WriteRhythm>,
    fault: Option<LatestFault>,
    is_stopping: bool,
}

impl FaultCost {
    /// Takes an event into account. `leader` is the leader before it.
    pub(super) fn note(&mut self, now_us: u64, event: &Event, leader: Option<LeaderTerm>) {
        let was_leader = |role: &str| role == "leader";
        let (verb, node, was_leader) = match event {
            Event::Kill { node, role, .. } => ("killed", *node, was_leader(role)),
            Event::Terminate { node, role, .. } => ("stopped", *node, was_leader(role)),
            Event::Pause { node, role, .. } => ("paused", *node, was_leader(role)),
            Event::Crash { node, .. } => {
                ("crashed", *node, leader.is_some_and(|(leader, _)| leader == *node))
            }
            Event::Fault { number, fault, what } => {
                let what = words::fault(fault, what);
                let cause = Cause::Other { number: *number, what, is_over: false };
                return self.begin(now_us, cause, false, leader);
            }
            Event::Over { .. } | Event::Resume { .. } => {
                let causes = self.fault.iter_mut().flat_map(|fault| &mut fault.causes);
                return causes.for_each(|cause| cause.end(event));
            }
            Event::Leader { node, .. } => return self.elected(now_us, *node),
            Event::Note { text, is_cost: true } => {
                if let Some(fault) = self.fault.as_mut().filter(|fault| fault.writers.is_empty()) {
                    fault.measured = Some(text.clone());
                }
                return;
            }
            Event::Stop { .. } => {
                self.is_stopping = true;
                return;
            }
            _ => return,
        };
        let paused = (verb == "paused").then_some(node).into_iter().collect();
        self.begin(now_us, Cause::Nodes { verb, nodes: vec![node], paused }, was_leader, leader);
    }

    /// Begins a new fault, or adds the cause to the latest fault.
    fn begin(&mut self, at_us: u64, cause: Cause, hit_leader: bool, leader: Option<LeaderTerm>) {
        if self.is_stopping {
            return;
        }
        let writing =
            self.benches.iter().filter(|(_, it)| it.writes && at_us < it.heard_us + HEARD_MAX_US);
        let writers: BTreeMap<u64, WritePauses> =
            writing.map(|(id, it)| (*id, WritePauses::new(it.usual_us()))).collect();
        let is_same = |fault: &&mut LatestFault| {
            let is_soon = at_us < fault.at_us + TOGETHER_US
                && fault.causes.last().is_some_and(|last| last.is_like(&cause));
            is_soon || !writers.is_empty() && fault.may_still_stop_writes(at_us)
        };
        if let Some(fault) = self.fault.as_mut().filter(is_same) {
            if hit_leader {
                fault.new_leader = None;
            }
            fault.hit_leader |= hit_leader;
            fault.add(cause);
            return;
        }
        self.fault = Some(LatestFault {
            at_us,
            causes: vec![cause],
            hit_leader,
            old_leader: leader,
            measured: None,
            new_leader: None,
            writers,
        });
    }

    fn elected(&mut self, now_us: u64, leader: u64) {
        if let Some(fault) = &mut self.fault
            && fault.new_leader.is_none()
            && (fault.hit_leader
                || now_us < fault.at_us + ELECTION_MAX_US
                || matches!(fault.effect(), WriteEffect::StillStopped(_)))
        {
            fault.new_leader = Some((leader, now_us));
        }
    }

    /// Takes the progress of a bench into account.
    pub(super) fn progress(&mut self, bench: u64, progress: &BenchProgress) {
        self.benches.entry(bench).or_default().note(progress);
        if let Some(fault) = &mut self.fault
            && let Some(pauses) = fault.writers.get_mut(&bench)
        {
            pauses.note(fault.at_us, progress);
        }
    }

    /// Forgets a bench that has ended.
    pub(super) fn bench_ended(&mut self, bench: u64) {
        self.benches.remove(&bench);
        if let Some(pauses) = self.fault.as_mut().and_then(|fault| fault.writers.get_mut(&bench)) {
            pauses.end();
        }
    }

    /// The sentence about the latest fault, if its effect on the writes is known and over.
    pub(super) fn result(&self, leader: Option<LeaderTerm>) -> Option<String> {
        let fault = self.fault.as_ref()?;
        let is_over = fault.effect().is_over() && fault.effect() != WriteEffect::Unknown;
        let is_new = leader.is_some() && leader != fault.old_leader;
        let has_leader = fault.new_leader.is_some() || is_new || !fault.hit_leader;
        (is_over && has_leader).then(|| fault.sentence(leader, false))
    }

    /// The sentence about the latest fault. `leader` is the current leader, and `loads_unseen` tells
    /// whether a load runs that does not report its pauses.
    pub(super) fn headline(
        &self,
        leader: Option<LeaderTerm>,
        loads_unseen: bool,
    ) -> Option<Headline> {
        let fault = self.fault.as_ref()?;
        let is_stopped =
            fault.measured.is_none() && matches!(fault.effect(), WriteEffect::StillStopped(_));
        let tone = if is_stopped { Tone::Bad } else { Tone::Neutral };
        let mut text =
            fault.measured.clone().unwrap_or_else(|| fault.sentence(leader, loads_unseen));
        if let Some(end) = fault.end() {
            text = format!("{text}; {end}");
        }
        Some(Headline { tone, text })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn kill(node: u64, role: &'static str) -> Event {
        Event::Kill { node, role, pid: 7, signal: "SIGKILL", running: 2, nodes: 3 }
    }

    const fn leads(node: u64) -> Event {
        Event::Leader { node, term: 5, after_us: None, cause: None }
    }

    /// The progress of an interval that ends at `end_ms`. The longest pause has a length and an end.
    fn progress(end_ms: u64, pause_ms: (u64, u64), waiting_ms: u64) -> BenchProgress {
        BenchProgress {
            mono_us: end_ms * 1000,
            length_us: 100_000,
            writes: u64::from(pause_ms.0 > 0),
            gap_us: pause_ms.0 * 1000,
            gap_end_us: pause_ms.1 * 1000,
            waiting_us: waiting_ms * 1000,
            ..BenchProgress::default()
        }
    }

    fn text(cost: &FaultCost, leader: Option<LeaderTerm>) -> String {
        cost.headline(leader, false).unwrap().text
    }

    #[test]
    fn a_killed_leader_stops_the_writes_until_the_next_one_leads() {
        let mut cost = FaultCost::default();
        assert_eq!(cost.headline(Some((2, 4)), false), None);
        cost.progress(1, &progress(1000, (2, 950), 1));
        cost.note(1_050_000, &kill(2, "leader"), Some((2, 4)));
        assert_eq!(text(&cost, None), "n2 killed; no leader yet");
        cost.progress(1, &progress(1090, (2, 1049), 41));
        assert_eq!(cost.result(None), None, "they are still stopped");
        let stopped = "n2 killed; writes have been stopped for 41 ms; no leader yet";
        assert_eq!(
            cost.headline(None, false).unwrap(),
            Headline { tone: Tone::Bad, text: stopped.to_owned() }
        );
        cost.progress(1, &progress(1190, (48, 1097), 1));
        cost.note(1_110_000, &leads(1), None);
        assert_eq!(text(&cost, Some((1, 4))), "n2 killed; writes stopped for 48 ms; n1 leads");
        let whole = "n2 killed; writes stopped for 48 ms; n1 leads";
        assert_eq!(cost.result(Some((1, 4))).as_deref(), Some(whole));
        cost.progress(1, &progress(1290, (70, 1280), 1));
        cost.note(9_000_000, &leads(3), None);
        assert_eq!(text(&cost, Some((3, 4))), "n2 killed; writes stopped for 48 ms; n1 leads");
    }

    #[test]
    fn without_a_load_the_cost_is_unknown() {
        let mut cost = FaultCost::default();
        cost.note(1_000_000, &kill(2, "leader"), Some((2, 4)));
        cost.note(1_035_000, &leads(1), None);
        let unknown = "n2 killed; n1 leads after 35 ms; no load ran, so the cost is unknown";
        assert_eq!(text(&cost, Some((1, 4))), unknown);
        let unseen = cost.headline(Some((1, 4)), true).unwrap().text;
        assert_eq!(unseen, "n2 killed; n1 leads after 35 ms");
        let measured = "n2 killed; writes stopped for 30 ms; n1 leads".to_owned();
        cost.note(1_400_000, &Event::Note { text: measured.clone(), is_cost: true }, Some((1, 4)));
        assert_eq!(text(&cost, Some((1, 4))), measured, "by a program that does not report");
    }

    #[test]
    fn a_follower_costs_nothing_unless_the_writes_stop_for_unusually_long() {
        let mut cost = FaultCost::default();
        cost.progress(1, &progress(1000, (4, 950), 1));
        cost.note(1_010_000, &kill(3, "follower"), Some((1, 4)));
        cost.note(1_011_000, &kill(2, "follower"), Some((1, 4)));
        cost.progress(1, &progress(1100, (19, 1090), 1));
        assert_eq!(text(&cost, Some((1, 4))), "n3 and n2 killed");
        cost.progress(1, &progress(1600, (19, 1590), 1));
        assert_eq!(
            text(&cost, Some((1, 4))),
            "n3 and n2 killed; writes did not stop; n1 still leads"
        );
        cost.progress(1, &progress(1700, (0, 0), 110));
        assert_eq!(text(&cost, None), "n3 and n2 killed; writes did not stop", "that came later");
        cost.note(2_000_000, &kill(1, "follower"), Some((3, 5)));
        cost.progress(1, &progress(2110, (0, 0), 110));
        let stopped = "n1 killed; writes have been stopped for 110 ms; no leader yet";
        assert_eq!(text(&cost, None), stopped);
    }

    #[test]
    fn writes_stop_only_while_every_load_waits() {
        let mut cost = FaultCost::default();
        cost.progress(1, &progress(1000, (2, 950), 1));
        cost.progress(2, &progress(1000, (2, 950), 1));
        let what = "n1 cut off from all others, for 5.00 s".to_owned();
        cost.note(1_000_000, &Event::Fault { number: 1, fault: "partition", what }, Some((1, 4)));
        cost.progress(1, &progress(1300, (200, 1210), 1));
        assert_eq!(text(&cost, Some((1, 4))), "n1 cut off from all others");
        cost.progress(2, &progress(1300, (230, 1200), 1));
        cost.note(1_250_000, &leads(2), Some((1, 4)));
        let both = "n1 cut off from all others; writes stopped for 190 ms; n2 leads";
        assert_eq!(text(&cost, Some((2, 4))), both);
        cost.note(2_000_000, &Event::Stop { reason: String::new() }, Some((2, 4)));
        cost.note(2_000_100, &Event::Terminate { node: 1, role: "leader", pid: 1 }, Some((2, 4)));
        assert_eq!(text(&cost, Some((2, 4))), both, "the end of the cluster is no fault");
    }

    /// The second kill stops the writes. The third one changes nothing.
    #[test]
    fn an_outage_belongs_to_the_fault_with_which_it_began() {
        let mut cost = FaultCost::default();
        cost.progress(1, &progress(1000, (2, 950), 1));
        cost.note(1_010_000, &kill(1, "follower"), Some((2, 4)));
        cost.progress(1, &progress(1500, (2, 1450), 1));
        assert_eq!(text(&cost, Some((2, 4))), "n1 killed; writes did not stop; n2 still leads");
        cost.note(2_000_000, &kill(2, "leader"), Some((2, 4)));
        cost.progress(1, &progress(2900, (2, 1999), 901));
        cost.note(3_000_000, &kill(3, "follower"), None);
        let stopped = "n2 and n3 killed; writes have been stopped for 901 ms; no leader yet";
        assert_eq!(text(&cost, None), stopped);
        cost.progress(1, &progress(9200, (7120, 9119), 1));
        assert_eq!(cost.result(None), None, "the name of the leader follows");
        assert_eq!(text(&cost, None), "n2 and n3 killed; writes stopped for 7.12 s");
        let whole = "n2 and n3 killed; writes stopped for 7.12 s; n3 leads";
        assert_eq!(text(&cost, Some((3, 6))), whole);
        assert_eq!(cost.result(Some((3, 6))).as_deref(), Some(whole));
    }

    #[test]
    fn a_pause_after_the_election_is_no_effect_of_the_fault() {
        let mut cost = FaultCost::default();
        cost.progress(1, &progress(1000, (8, 950), 1));
        cost.note(1_000_000, &kill(2, "leader"), Some((2, 4)));
        cost.note(1_036_000, &leads(1), None);
        cost.progress(1, &progress(1100, (40, 1039), 1));
        cost.progress(1, &progress(1800, (380, 1716), 1));
        assert_eq!(text(&cost, Some((1, 5))), "n2 killed; writes stopped for 40 ms; n1 leads");
        // With an election too, a usual pause is no outage.
        let clock = Event::Fault { number: 1, fault: "clock", what: "clock of n3".to_owned() };
        cost.note(2_000_000, &clock, Some((1, 5)));
        cost.note(2_100_000, &leads(2), Some((1, 5)));
        cost.progress(1, &progress(2300, (30, 2040), 1));
        assert_eq!(text(&cost, Some((2, 6))), "clock of n3; writes did not stop; n2 leads");
    }

    /// The load ends before the writes go on, so the outage may be longer.
    #[test]
    fn the_end_of_the_load_does_not_end_an_outage() {
        let mut cost = FaultCost::default();
        cost.progress(1, &progress(1000, (2, 950), 1));
        cost.note(1_010_000, &kill(2, "leader"), Some((2, 4)));
        cost.progress(1, &progress(4300, (2, 1009), 3290));
        cost.bench_ended(1);
        let stopped =
            "n2 killed; writes stopped for 3.29 s or longer: the load ended first; no leader yet";
        assert_eq!(text(&cost, None), stopped);
    }

    #[test]
    fn the_end_of_a_lasting_fault_is_told() {
        let mut cost = FaultCost::default();
        let leader = Some((1, 4));
        let what = "n2 cut off from all others".to_owned();
        cost.note(1_000_000, &Event::Fault { number: 7, fault: "partition", what }, leader);
        let over = |number| Event::Over {
            number,
            fault: "partition",
            outcome: "installed",
            evidence: String::new(),
        };
        cost.note(2_000_000, &over(6), leader);
        assert!(!text(&cost, leader).contains("over"));
        cost.note(2_000_000, &over(7), leader);
        assert!(text(&cost, leader).ends_with("; the fault is over"));
        let pause = |node| Event::Pause { node, role: "follower", pid: 7 };
        cost.note(5_000_000, &pause(2), leader);
        cost.note(5_000_100, &pause(3), leader);
        cost.note(6_000_000, &Event::Resume { node: 2, paused_us: 1 }, leader);
        assert!(!text(&cost, leader).contains("over"), "n3 is still paused");
        cost.note(6_000_000, &Event::Resume { node: 3, paused_us: 1 }, leader);
        assert!(text(&cost, leader).ends_with("; the fault is over"));
    }
}
