//! Runs a plan and checks the resulting history for linearizability.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};

use lin_check::{
    Budget, History, Input, Judgement, OpId, Outcome, Output, Process, Verdict, judge,
};
use raft_core::{Instant, Payload};
use raft_kv::{Answer, Query};
use raft_replica::StateMachine as _;

use crate::client::text;
use crate::host::Host;
use crate::invariants::Violation;
use crate::plan::Plan;
use crate::sometimes::{Mark, Sometimes};
use crate::trace::Trace;
use crate::world::World;

/// The result of a run.
#[derive(Clone, Debug)]
pub struct Report {
    /// The seed.
    pub seed: u64,
    /// The hash of the trace.
    pub hash: u64,
    /// The number of lines in the trace.
    pub events: u64,
    /// The duration of the run in simulated microseconds.
    pub simulated_us: u64,
    /// How often each coverage mark was hit.
    pub sometimes: Sometimes,
    /// The violation, if any.
    pub violation: Option<Violation>,
    /// The last lines of the trace.
    pub recent: Vec<String>,
}

/// Executes a plan. Each line of the trace also goes to `out`.
pub fn run(plan: Plan, out: Option<Box<dyn io::Write>>) -> Report {
    let seed = plan.scenario.seed;
    let mut world = World::new(plan, Trace::new(out));
    let outcome = catch_unwind(AssertUnwindSafe(|| {
        world.run()?;
        check_history(&mut world)?;
        world.serve_under_conditions()?;
        world.wipe_initial_members()?;
        world.restore_backups()?;
        world.run_drill()
    }));
    let violation = match outcome {
        Ok(result) => result.err(),
        Err(panic) => Some(Violation::from_panic(&*panic)),
    };
    Report {
        seed,
        hash: world.env.witness.trace.hash(),
        events: world.env.witness.trace.events(),
        simulated_us: world.env.now_us,
        sometimes: world.env.witness.sometimes,
        violation,
        recent: world.env.witness.trace.recent(),
    }
}

/// Checks that the client history is linearizable.
fn check_history(world: &mut World) -> Result<(), Violation> {
    world.history = world.history_with_unknowns();
    add_final_reads(world);
    place_unknown_writes(world);
    let Judgement { verdict, refusal, .. } = judge(&world.history, Budget::default());
    let now_us = world.env.now_us;
    let witness = &mut world.env.witness;
    match verdict {
        Verdict::Linearizable => {
            match refusal {
                None => {
                    witness.sometimes.hit(Mark::Certified);
                    let proof = "the history is linearizable in the order of its log indexes";
                    witness.trace.note(now_us, format_args!("{proof}"));
                }
                // A command may be in the log without any effect, if its session had expired.
                Some(other) => witness.trace.note(
                    now_us,
                    format_args!(
                        "the history is linearizable in an order that a search found; the order of \
                         the log indexes is wrong: {other}"
                    ),
                ),
            }
            Ok(())
        }
        Verdict::Violation(violation) => {
            Err(Violation::named("linearizability")(violation.to_string()))
        }
        Verdict::Undecided { .. } => Err(Violation::named("linearizability")(verdict.to_string())),
    }
}

/// Adds a read of every key on every member to the history. All members have applied all entries by
/// now, so their state is what a reader would see.
fn add_final_reads(world: &mut World) {
    for id in world.env.witness.ledger.membership().members() {
        let Some(replica) = world.hosts.get(&id).and_then(Host::replica) else { continue };
        let applied = replica.status(Instant(0)).applied;
        for number in 1..=world.env.scenario.keys {
            let key = format!("k{number}");
            let query = Query::Get { key: key.clone().into() }.encode();
            let response = replica.machine().query(&query).expect("the query is valid");
            let Ok(Answer::Value(value)) = Answer::decode(&response) else {
                panic!("the store did not return a value");
            };
            let now_ns = world.env.now_us * 1_000;
            let op = world.history.invoke(Process(1_000 + id.0), key, Input::Get, now_ns);
            world.history.ok(op, Output::Value(value.as_ref().map(text)), now_ns);
            world.history.place(op, applied.0);
        }
    }
}

/// Determines which writes with an unknown outcome are in the log, and at which index.
///
/// Within an entry, the command follows a header of one of two lengths. A logged command has no
/// effect if its session had expired, so a write is placed only if a client has seen its value. If
/// that guess is wrong, the certificate fails, and the checker falls back to searching for an
/// order.
fn place_unknown_writes(world: &mut World) {
    const HEADER_LENGTHS: [usize; 2] = [9, 33];
    let seen = seen_values(&world.history);
    let mut in_log = BTreeSet::new();
    let mut unseen = Vec::new();
    for committed in world.env.witness.ledger.all_committed() {
        let Payload::Data(data) = &committed.entry.payload else { continue };
        let command = |head: &usize| data.get(*head..).map(|_| data.slice(*head..));
        let op = HEADER_LENGTHS
            .iter()
            .filter_map(command)
            .find_map(|command| world.commands.get(&command));
        let Some(&op) = op else { continue };
        let operation = &world.history.operations()[op.0];
        if operation.outcome == Outcome::Unknown && in_log.insert(op) {
            world.env.witness.sometimes.hit(Mark::UnknownTookEffect);
            let index = committed.entry.id.index.0;
            if written_value(&operation.input).is_some_and(|value| seen.contains(value)) {
                world.history.place(op, index);
            } else {
                unseen.push((index, op));
            }
        }
    }
    place_unseen_creators(&mut world.history, &unseen);

    let is_unknown_write =
        |op: &&lin_check::Operation| op.outcome == Outcome::Unknown && op.input != Input::Get;
    let unknown = world.history.operations().iter().filter(is_unknown_write).count();
    let not_in_log = unknown.saturating_sub(in_log.len());
    world.env.witness.sometimes.add(Mark::UnknownWithoutEffect, not_in_log as u64);
}

/// Handles keys whose earliest write with a known log index reports that it replaced a value.
///
/// One of the `unseen` writes, whose values no client observed, must have created such a key. Any
/// of them will do, so this records the log index of the last one before that write.
fn place_unseen_creators(history: &mut History, unseen: &[(u64, OpId)]) {
    // For each key: the index of its first placed write, and whether that write replaced a value.
    let mut first: BTreeMap<&str, (u64, bool)> = BTreeMap::new();
    for operation in history.operations() {
        let found = match &operation.outcome {
            Outcome::Ok(Output::Put { replaced }) => *replaced,
            Outcome::Ok(Output::Swapped) | Outcome::Unknown => false,
            Outcome::Ok(_) | Outcome::Fail => continue,
        };
        if operation.input != Input::Get
            && let Some(index) = operation.index
        {
            let earliest = first.entry(&operation.key).or_insert((index, found));
            *earliest = (index, found).min(*earliest);
        }
    }

    let came_before = |&&(index, op): &&(u64, OpId)| {
        let key = &*history.operations()[op.0].key;
        first.get(key).is_some_and(|&(earliest, found)| found && index < earliest)
    };
    let mut last: BTreeMap<String, (u64, OpId)> = BTreeMap::new();
    for &(index, op) in unseen.iter().filter(came_before) {
        last.insert(history.operations()[op.0].key.clone(), (index, op));
    }
    for (index, op) in last.into_values() {
        history.place(op, index);
    }
}

/// The value that a write stores. Each write has a unique value.
fn written_value(input: &Input) -> Option<&String> {
    match input {
        Input::Put { value } => Some(value),
        Input::Cas { value, .. } => value.as_ref(),
        Input::Get | Input::Range { .. } | Input::Delete => None,
    }
}

/// All values that must have existed at some time, because a client has seen them or a consequence
/// of them.
fn seen_values(history: &History) -> BTreeSet<String> {
    let mut seen = BTreeSet::new();
    for operation in history.operations() {
        match (&operation.input, &operation.outcome) {
            (_, Outcome::Ok(Output::Value(Some(value)) | Output::DiffersFrom(Some(value))))
            | (Input::Cas { expected: Some(value), .. }, Outcome::Ok(Output::Swapped)) => {
                seen.insert(value.clone());
            }
            _ => (),
        }
    }
    // A swap that took effect found the value that it expected.
    loop {
        let before = seen.len();
        for operation in history.operations() {
            if let Input::Cas { expected: Some(expected), value: Some(value) } = &operation.input
                && operation.outcome == Outcome::Unknown
                && seen.contains(value)
            {
                seen.insert(expected.clone());
            }
        }
        if seen.len() == before {
            return seen;
        }
    }
}
