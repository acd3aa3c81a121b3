//! Tests the assumptions behind message and node pruning, for every node state and message that the
//! search has reached.

use std::collections::BTreeMap;

use raft_core::RoleName;

use super::Violation;
use super::action::{Action, ActionKind};
use super::bits::BitSet;
use super::dead_messages::Campaigns;
use super::search::Search;
use super::tables::{Number, Tables};

/// Tests all assumptions and returns how many were tested.
pub(super) fn audit(search: &mut Search) -> Result<u64, Violation> {
    if search.bounds.reverts > 0 {
        return Ok(0); // No message is assumed to be dead.
    }
    let tables = &mut search.tables;
    let machines = 0..Number::try_from(tables.machine_count()).expect("the state count fits");
    let mut tested = 0;
    let mut responses = BTreeMap::new();
    for machine in machines {
        tested += audit_dead(tables, machine, &mut responses)?;
        tested += audit_doomed(tables, machine)?;
    }
    for (before, action, outcome) in tables.tested_events() {
        tested += audit_step(tables, before, action, outcome)?;
    }
    Ok(tested)
}

/// Tests that a dead message changes nothing, and that its response is the same in all states.
fn audit_dead(
    tables: &mut Tables,
    machine: Number,
    responses: &mut BTreeMap<Number, Vec<Number>>,
) -> Result<u64, Violation> {
    let mut assumed_dead = tables.dead_after_response(machine, Campaigns::Exhausted);
    assumed_dead.extend(&tables.dead_after_response(machine, Campaigns::Remaining));
    let mut tested = 0;
    for message in assumed_dead.iter() {
        let (after, sent) = deliver(tables, machine, message)?;
        let can_respond = !tables.view(machine).is_doomed;
        if after != machine {
            return Err(violation(tables, "a dead message changes a node", machine, message));
        }
        if can_respond && *responses.entry(message).or_insert_with(|| sent.clone()) != sent {
            return Err(violation(tables, "a dead message has a new answer", machine, message));
        }
        tested += 1;
    }
    Ok(tested)
}

/// Tests that a doomed node (one whose writes will be lost in a crash) sends nothing, unless it
/// leads, starts an election, or responds to a PreVote.
fn audit_doomed(tables: &mut Tables, machine: Number) -> Result<u64, Violation> {
    let cannot_send = |tables: &Tables, machine| {
        let view = tables.view(machine);
        view.is_doomed && matches!(view.role, RoleName::Follower | RoleName::Candidate)
    };
    if !cannot_send(tables, machine) {
        return Ok(0);
    }
    let mut tested = 0;
    for message in messages_to(tables, machine).iter() {
        if tables.message(message).value.pre_candidate().is_some() {
            continue;
        }
        let (after, sent) = deliver(tables, machine, message)?;
        if !sent.is_empty() || !cannot_send(tables, after) {
            return Err(violation(
                tables,
                "a node whose disk keeps nothing sends a message",
                machine,
                message,
            ));
        }
        tested += 1;
    }
    Ok(tested)
}

/// Tests that a dead message stays dead after every event.
fn audit_step(
    tables: &mut Tables,
    before: Number,
    action: Action,
    outcome: Number,
) -> Result<u64, Violation> {
    let outcome = tables.outcome(outcome);
    let after = outcome.machine;
    let sent = outcome.sent.clone();
    let mut tested = 0;
    for campaigns in [Campaigns::Remaining, Campaigns::Exhausted] {
        if campaigns == Campaigns::Exhausted && action.kind == ActionKind::Timeout {
            continue;
        }
        let assumed_dead = tables.dead_after_response(before, campaigns);
        let still_dead = tables.dead_after_response(after, campaigns);
        for message in assumed_dead.iter() {
            if !still_dead.has(message) {
                return Err(violation(
                    tables,
                    "a dead message has an effect later",
                    after,
                    message,
                ));
            }
            tested += 1;
        }
    }
    // Messages that are dead only until their recipient crashes must likewise stay dead until then.
    if action.kind != ActionKind::Crash && !tables.view(after).is_doomed {
        for message in tables.dead_until_crash(before).clone().iter() {
            let (_, known) = deliver(tables, before, message)?;
            let (_, responses) = deliver(tables, after, message)?;
            if responses
                .iter()
                .any(|response| !known.contains(response) && !sent.contains(response))
            {
                return Err(violation(
                    tables,
                    "a message that is dead until a crash has a new answer",
                    after,
                    message,
                ));
            }
            if !tables.dead_until_crash(after).has(message) {
                return Err(violation(
                    tables,
                    "a message that is dead until a crash has an effect later",
                    after,
                    message,
                ));
            }
            tested += 1;
        }
    }
    Ok(tested)
}

fn messages_to(tables: &Tables, machine: Number) -> BitSet {
    let node_index = super::dead_messages::node_index(tables.view(machine).id);
    tables.to(node_index).clone()
}

fn deliver(
    tables: &mut Tables,
    machine: Number,
    message: Number,
) -> Result<(Number, Vec<Number>), Violation> {
    let node_index = super::dead_messages::node_index(tables.view(machine).id);
    let at = u8::try_from(node_index).expect("the node index fits in u8");
    let outcome = tables.evaluate(machine, Action::new(ActionKind::Deliver, at, message))?;
    let outcome = tables.outcome(outcome);
    Ok((outcome.machine, outcome.sent.clone()))
}

fn violation(
    tables: &Tables,
    property: &'static str,
    machine: Number,
    message: Number,
) -> Violation {
    let node = &tables.machine(machine).value.machine.node;
    let message = &tables.message(message).value;
    Violation { property, what: format!("{message:?} at {node:?}") }
}
