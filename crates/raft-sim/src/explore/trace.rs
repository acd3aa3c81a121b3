//! Renders a counterexample as human-readable steps.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use raft_core::Node;

use super::action::{Action, ActionKind};
use super::search::Search;
use super::tables::Number;

/// An event on the path.
#[derive(Clone, Copy)]
struct PathEvent {
    action: Action,
    /// The state of the node before the action.
    before: Number,
    /// `None` if the action violated a single-node invariant.
    outcome: Option<Number>,
}

/// Describes the steps of a path from the initial state.
pub(super) fn describe(search: &mut Search, path: &[Action]) -> Vec<String> {
    let mut state = search.first();
    let mut events = Vec::new();
    for &action in path {
        let mut machines = state.machines;
        let mut done = Vec::new();
        let next = search.successor(&state, action, &mut done);
        // An eager follow-up event may have caused the violation.
        done.extend(next.as_ref().err().map(|(action, _)| *action));
        for action in done {
            let at = usize::from(action.at);
            let outcome = search.tables.evaluate(machines[at], action).ok();
            events.push(PathEvent { action, before: machines[at], outcome });
            if let Some(outcome) = outcome {
                machines[at] = search.tables.outcome(outcome).machine;
            }
        }
        match next {
            Ok((next, _)) => state = next,
            Err(_) => break,
        }
    }
    let steps = relevant_events(search, events).into_iter().enumerate();
    steps.map(|(at, event)| format!("{:>3}  {}", at + 1, describe_step(search, event))).collect()
}

/// Removes events that changed no node and whose replies had no effect. The explorer delivers many
/// messages eagerly, and most of them are irrelevant.
fn relevant_events(search: &Search, events: Vec<PathEvent>) -> Vec<PathEvent> {
    let mut needed_messages = BTreeSet::new();
    let mut steps = Vec::new();
    for event in events.into_iter().rev() {
        let PathEvent { action, before, outcome } = event;
        let is_relevant = outcome.is_none_or(|number| {
            let outcome = search.tables.outcome(number);
            outcome.machine != before
                || outcome.sent.iter().any(|sent| needed_messages.contains(sent))
        });
        if is_relevant {
            if action.kind == ActionKind::Deliver {
                needed_messages.insert(action.operand);
            }
            steps.push(event);
        }
    }
    steps.reverse();
    steps
}

fn describe_step(search: &Search, event: PathEvent) -> String {
    let PathEvent { action, before, outcome } = event;
    let mut line = describe_action(search, action);
    let Some(outcome) = outcome.map(|number| search.tables.outcome(number)) else { return line };
    let node = |number| &search.tables.machine(number).value.machine.node;
    let old = status(node(before));
    let new = status(node(outcome.machine));
    if old != new {
        write!(line, "; {new}").expect("writing to a string cannot fail");
    }
    for &message in &outcome.sent {
        let message = &search.tables.message(message).value;
        write!(line, "; sends {message}").expect("writing to a string cannot fail");
    }
    line
}

fn describe_action(search: &Search, action: Action) -> String {
    let id = u64::from(action.at) + 1;
    let description = match action.kind {
        ActionKind::Deliver => {
            let message = &search.tables.message(action.operand).value;
            format!("n{id} receives {message}")
        }
        ActionKind::Timeout => format!("n{id} times out"),
        ActionKind::Hint => format!("n{id} is notified that its leader is down"),
        ActionKind::Lapse => format!(
            "n{id} has not heard from its leader for an election timeout, but does not campaign"
        ),
        ActionKind::Heartbeat => format!("n{id}'s heartbeat is due"),
        ActionKind::Sync => format!("n{id}'s oldest write becomes durable"),
        ActionKind::Persisted => format!("n{id} learns that its write is durable"),
        ActionKind::Crash => format!("n{id} crashes and restarts"),
        ActionKind::Revert => {
            format!("n{id} restarts from a disk whose log ends at index {}", action.operand)
        }
        ActionKind::Propose => format!("a client proposes {} at n{id}", action.operand),
        ActionKind::Read => format!("a client starts read {} at n{id}", action.operand),
        ActionKind::Delegate => format!("n{id} is asked to delegate to n{}", action.operand),
        ActionKind::Transfer => format!("n{id} is asked to transfer to n{}", action.operand),
        ActionKind::Demote => format!("n{id} is asked to demote n{}", action.operand),
    };
    let suffix = if action.loses_writes { "; its disk loses all writes from now on" } else { "" };
    description + suffix
}

fn status(node: &Node) -> String {
    let log = (1..=node.last().index.0).filter_map(|index| node.id_at(raft_core::Index(index)));
    let log: Vec<_> = log.map(|id| id.to_string()).collect();
    let mut status = format!("{:?} in term {}", node.role(), node.term());
    if let Some(vote) = node.vote() {
        write!(status, " voting {vote}").expect("writing to a string cannot fail");
    }
    if node.is_in_doubt() {
        status.push_str(", in doubt");
    }
    write!(status, ", log [{}], commit {}", log.join(" "), node.commit_index())
        .expect("writing to a string cannot fail");
    status
}
