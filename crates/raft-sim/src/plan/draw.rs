//! Generates a plan from a seed.

use std::collections::BTreeSet;

use raft_core::NodeId;

use super::{Act, ChangeKind, Plan, Planned, Recovery, Who};
use crate::host::Revert;
use crate::rng::Rng;
use crate::scenario::{Fault, Scenario};
use crate::word::{Salt, Span};

/// The operator's requests, weighted by repetition.
const CHANGE_KINDS: &[ChangeKind] = &[
    ChangeKind::AddLearner,
    ChangeKind::AddVoter,
    ChangeKind::AddVoter,
    ChangeKind::Remove,
    ChangeKind::Remove,
    ChangeKind::RemoveLeader,
    ChangeKind::Promote,
    ChangeKind::Demote,
    ChangeKind::Replace,
    ChangeKind::Replace,
    ChangeKind::Anything,
];

impl Plan {
    /// Generates the plan for `seed`.
    pub fn draw(seed: u64) -> Self {
        Self::of(Scenario::draw(seed))
    }

    /// Generates the plan for a scenario, from the scenario's seed.
    pub fn of(scenario: Scenario) -> Self {
        let mut nemesis = Rng::stream(scenario.seed, "nemesis");
        let mut acts = Vec::new();
        draw_faults(&scenario, &mut nemesis, &mut acts);
        draw_operator_commands(&scenario, &mut acts);
        draw_singular_faults(&scenario, &mut acts);
        draw_reverts(&scenario, &mut acts);
        draw_replacements(&scenario, &mut acts);
        draw_shared_pause(&scenario, &mut acts);
        draw_corruption(&scenario, &mut acts);
        draw_upgrades(&scenario, &mut acts);
        acts.sort_by_key(|planned| planned.at);
        let recovery = if nemesis.chance(500) {
            Recovery::Majority { salt: Salt(nemesis.draw()), down: nemesis.chance(500) }
        } else {
            Recovery::All
        };
        Self { scenario, acts, recovery }
    }
}

/// Calls `draw` with times that are `gap_us` apart on average.
fn at_random_times(
    rng: &mut Rng,
    scenario: &Scenario,
    gap_us: u64,
    mut draw: impl FnMut(&mut Rng, u64),
) {
    let mut at_us = gap_us;
    while at_us < scenario.faults_us {
        draw(rng, at_us);
        at_us += rng.between(gap_us / 10, gap_us * 2).max(1);
    }
}

fn draw_faults(scenario: &Scenario, rng: &mut Rng, acts: &mut Vec<Planned>) {
    let classes: Vec<Fault> = scenario
        .faults
        .iter()
        .copied()
        .filter(|fault| !fault.is_constant() && !fault.is_singular())
        .collect();
    if classes.is_empty() {
        return;
    }
    let ids = scenario.ids();
    at_random_times(rng, scenario, scenario.fault_gap_us, |rng, at_us| {
        let fault = rng.pick(&classes);
        if fault == Fault::Swizzle {
            swizzle(rng, &ids, at_us, acts);
            return;
        }
        let act = draw_fault(rng, scenario, &ids, fault);
        // A new disk may be too small for a while.
        let disk_full = match act {
            Some(Act::DiskLost { who, .. }) if scenario.has(Fault::Full) && rng.chance(400) => {
                Some(Act::Full { who, room: 0, lasts: Span(rng.between(500_000, 3_000_000)) })
            }
            _ => None,
        };
        acts.extend(act.into_iter().chain(disk_full).map(|act| Planned { at: Span(at_us), act }));
    });
}

fn draw_fault(rng: &mut Rng, scenario: &Scenario, ids: &[NodeId], fault: Fault) -> Option<Act> {
    let random_node = |rng: &mut Rng| Who::Node(rng.pick(ids));
    let who = if rng.chance(400) { Who::Leader } else { random_node(rng) };
    let span = |rng: &mut Rng, low, high| Span(rng.between(low, high));
    let downtime = |rng: &mut Rng| span(rng, 1_000, 1_500_000);
    let cut_duration = |rng: &mut Rng| span(rng, 50_000, 2_000_000);
    Some(match fault {
        Fault::Power => Act::Power { who, down: downtime(rng) },
        Fault::Kill => Act::Kill { who, down: downtime(rng) },
        Fault::AllDown => Act::AllDown { salt: Salt(rng.draw()) },
        Fault::Fuse => Act::Fuse { who, changes: rng.between(0, 12) },
        Fault::SyncError => Act::SyncError { who, stays: rng.chance(500) },
        Fault::WriteError => Act::WriteError { who, after: rng.between(0, 12) },
        Fault::ReadError => Act::ReadError { who, after: rng.between(0, 40) },
        Fault::Full => {
            let room = rng.pick(&[0, 0, 600, 10_000, 40_000]);
            Act::Full { who, room, lasts: span(rng, 100_000, 3_000_000) }
        }
        Fault::Rot => Act::Rot { who, salt: Salt(rng.draw()) },
        Fault::DiskLost => Act::DiskLost { who, down: downtime(rng) },
        Fault::Pause => Act::Pause { who, lasts: span(rng, 10_000, 1_500_000) },
        Fault::Partition => {
            let side = ids.iter().copied().filter(|_| rng.chance(500)).collect();
            Act::Partition { side, lasts: cut_duration(rng) }
        }
        Fault::Cut if rng.chance(500) => Act::CutOff { who, lasts: cut_duration(rng) },
        Fault::Cut => {
            let other = random_node(rng);
            let (from, to) = if rng.chance(500) { (who, other) } else { (other, who) };
            Act::Cut { from, to, lasts: cut_duration(rng) }
        }
        Fault::Clog => Act::Clog { who, lasts: span(rng, 10_000, 1_500_000) },
        Fault::SlowDisk => {
            let times = rng.pick(&[5, 20, 100]);
            Act::Slow { who, times, lasts: span(rng, 100_000, 1_000_000) }
        }
        Fault::Stall => Act::Stall { who, lasts: span(rng, 10_000, scenario.election_us() * 4) },
        Fault::FalseHint => Act::FalseHint { told: random_node(rng), of: who },
        Fault::Swizzle
        | Fault::Loss
        | Fault::Reorder
        | Fault::Drift
        | Fault::Copy
        | Fault::MajorityLost
        | Fault::Revert => return None,
    })
}

/// Generates the faults that affect an entire disk or cluster.
fn draw_singular_faults(scenario: &Scenario, acts: &mut Vec<Planned>) {
    let mut rng = Rng::stream(scenario.seed, "singular acts");
    let ids = scenario.ids();
    if scenario.has(Fault::Copy) {
        at_random_times(&mut rng, scenario, 900_000, |rng, at_us| {
            let who = if rng.chance(300) { Who::Leader } else { Who::Node(rng.pick(&ids)) };
            let down = Span(if rng.chance(400) { 0 } else { rng.between(1_000, 2_000_000) });
            let lasts = Span(rng.between(200_000, 2_500_000));
            acts.push(Planned { at: Span(at_us), act: Act::Copy { who, down, lasts } });
        });
    }
    if scenario.has(Fault::MajorityLost) {
        let at = Span(rng.between(scenario.faults_us / 4, scenario.faults_us * 3 / 4));
        let who = Who::Node(rng.pick(&ids));
        let salt = Salt(rng.draw());
        acts.push(Planned { at, act: Act::FoundAnew { who, salt } });
        // The survivor may have missed the latest entries.
        let lasts = Span(rng.between(0, 1_000_000));
        let since = Span(at.0.saturating_sub(lasts.0));
        acts.push(Planned { at: since, act: Act::CutOff { who, lasts } });
    }
}

/// Generates the restarts from backups and from moved directories.
fn draw_reverts(scenario: &Scenario, acts: &mut Vec<Planned>) {
    if !scenario.has(Fault::Revert) {
        return;
    }
    let mut rng = Rng::stream(scenario.seed, "reverts");
    let ids = scenario.ids();
    at_random_times(&mut rng, scenario, 700_000, |rng, at_us| {
        let who = Who::Node(rng.pick(&ids));
        let down = Span(rng.pick(&[1_000, 50_000, 1_000_000]));
        let act = match rng.below(12) {
            0 => Act::MoveAll { down },
            1 => Act::Move { who, down },
            2..5 => Act::Revert { who, kind: Revert::InPlace, down },
            _ => Act::Revert { who, kind: Revert::Copy, down },
        };
        if matches!(act, Act::Revert { .. }) {
            let at = Span(at_us.saturating_sub(rng.between(10_000, 2_000_000)));
            acts.push(Planned { at, act: Act::Backup { who } });
        }
        acts.push(Planned { at: Span(at_us), act });
        // The loss matters most if the leader fails before the node has recovered.
        if rng.chance(300) {
            let lasts = Span(rng.between(50_000, 2_000_000));
            acts.push(Planned { at: Span(at_us), act: Act::CutOff { who: Who::Leader, lasts } });
        }
    });
    // Backups of all nodes, for the restores at the end of the run.
    for _ in 0..3 {
        let at = Span(rng.between(0, scenario.faults_us));
        acts.extend(ids.iter().map(|&id| Planned { at, act: Act::Backup { who: Who::Node(id) } }));
    }
}

/// Generates a rolling replacement of the disks.
fn draw_replacements(scenario: &Scenario, acts: &mut Vec<Planned>) {
    let mut rng = Rng::stream(scenario.seed, "replacements");
    if scenario.has(Fault::DiskLost) && rng.chance(500) {
        let ids = scenario.ids();
        let at = Span(rng.between(0, scenario.faults_us / 2));
        for _ in 0..rng.between(2, 5) {
            acts.push(Planned { at, act: Act::Replace { who: Who::Node(rng.pick(&ids)) } });
        }
    }
}

/// Pauses all nodes together, as on a shared machine.
fn draw_shared_pause(scenario: &Scenario, acts: &mut Vec<Planned>) {
    let mut rng = Rng::stream(scenario.seed, "shared pause");
    if scenario.has(Fault::Pause) && rng.chance(500) {
        let at = Span(rng.between(0, scenario.faults_us));
        let lasts = Span(rng.between(10_000, 1_500_000));
        let pause = |id| Planned { at, act: Act::Pause { who: Who::Node(id), lasts } };
        acts.extend(scenario.ids().into_iter().map(pause));
    }
}

/// Corrupts files more often than the other faults occur, because there are many combinations of
/// file, kind and moment.
fn draw_corruption(scenario: &Scenario, acts: &mut Vec<Planned>) {
    let mut rng = Rng::stream(scenario.seed, "corruption");
    if scenario.has(Fault::Rot) {
        let ids = scenario.ids();
        at_random_times(&mut rng, scenario, 900_000, |rng, at_us| {
            let who = if rng.chance(400) { Who::Leader } else { Who::Node(rng.pick(&ids)) };
            acts.push(Planned { at: Span(at_us), act: Act::Rot { who, salt: Salt(rng.draw()) } });
        });
    }
}

/// Swizzle-clogging: clogs some nodes one by one, and unclogs them in random order.
fn swizzle(rng: &mut Rng, ids: &[NodeId], at_us: u64, acts: &mut Vec<Planned>) {
    let clogged: BTreeSet<NodeId> = ids.iter().copied().filter(|_| rng.chance(600)).collect();
    let mut at_us = at_us;
    let from_us = at_us + 1_000_000;
    for id in clogged {
        let until_us = from_us + rng.between(0, 1_500_000);
        let lasts = Span(until_us.saturating_sub(at_us).max(1_000));
        acts.push(Planned { at: Span(at_us), act: Act::Clog { who: Who::Node(id), lasts } });
        at_us += rng.between(10_000, 400_000);
    }
}

/// Generates the format and state machine version upgrades.
fn draw_upgrades(scenario: &Scenario, acts: &mut Vec<Planned>) {
    let mut rng = Rng::stream(scenario.seed, "upgrades");
    let is_needed = scenario.format_version < raft_replica::FORMAT_VERSION_MAX
        || scenario.workload.has_revisions;
    if rng.chance(500) || is_needed {
        at_random_times(&mut rng, scenario, 700_000, |rng, at_us| {
            let act = Act::Upgrade { salt: Salt(rng.draw()) };
            acts.push(Planned { at: Span(at_us), act });
        });
    }
}

fn draw_operator_commands(scenario: &Scenario, acts: &mut Vec<Planned>) {
    let mut rng = Rng::stream(scenario.seed, "operator");
    let operator = scenario.habits;
    at_random_times(&mut rng, scenario, operator.gap_us, |rng, at_us| {
        let salt = Salt(rng.draw());
        let act = if rng.chance(300) {
            operator.transfers.then_some(Act::Lead { salt })
        } else if !operator.changes {
            None
        } else if rng.chance(250) {
            Some(Act::PutAway { salt })
        } else {
            Some(Act::Wish { kind: rng.pick(CHANGE_KINDS), salt })
        };
        acts.extend(act.map(|act| Planned { at: Span(at_us), act }));
    });
}
