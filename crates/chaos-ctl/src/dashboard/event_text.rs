//! Human-readable event descriptions for the dashboard.

use chaos_files::states::Role;

use crate::events::{Event, HumanMicros, counted, leads};

/// Formats a list of nodes: `n1`, `n1 and n2`, `n1, n2 and n3`.
fn nodes(ids: &[u64]) -> String {
    let names: Vec<String> = ids.iter().map(|id| format!("n{id}")).collect();
    match names.split_last() {
        Some((last, [])) => last.clone(),
        Some((last, others)) => format!("{} and {last}", others.join(", ")),
        None => "no node".to_owned(),
    }
}

/// The node with its role, if the system reports roles.
fn node_with_role(node: u64, role: Role) -> String {
    if role == Role::Unknown { format!("n{node}") } else { format!("n{node} ({role})") }
}

/// Describes an event. `None` if the dashboard does not list it.
pub(super) fn event(event: &Event) -> Option<String> {
    Some(match event {
        Event::Begin { cluster, nodes, .. } => {
            format!("starting cluster {cluster} with {}", counted(*nodes, "node"))
        }
        // Node 0 means that the system does not report its leader.
        Event::Ready { took_us, node: 0, .. } => {
            format!("the cluster is ready after {}", HumanMicros(*took_us))
        }
        Event::Ready { took_us, node, term } => {
            format!("the cluster is ready after {}; {}", HumanMicros(*took_us), leads(*node, *term))
        }
        Event::Order { what: description } => format!("command: {description}"),
        Event::Refused { what: description, why } => {
            format!("the supervisor rejected `{description}`: {why}")
        }
        Event::Kill { node, role, power_loss: true, .. } => {
            format!("{} lost power", node_with_role(*node, *role))
        }
        Event::Kill { node, role, signal, .. } => {
            format!("{} killed with {signal}", node_with_role(*node, *role))
        }
        Event::Terminate { node, role, .. } => {
            format!("{} is being stopped", node_with_role(*node, *role))
        }
        Event::Pause { node, role, .. } => format!("{} paused", node_with_role(*node, *role)),
        Event::Resume { node, paused_us } => {
            format!("n{node} resumed after {}", HumanMicros(*paused_us))
        }
        Event::Fault { title, .. } => title.clone(),
        Event::Leader { node, term, after_us: Some(after_us), cause: Some(cause) } => {
            format!("{}, {} after the {cause}", leads(*node, *term), HumanMicros(*after_us))
        }
        Event::Leader { node, term, .. } => leads(*node, *term),
        Event::Step { step } => step.sentence(),
        Event::Start { node, down_us, .. } => {
            format!("n{node} started; it was down for {}", HumanMicros(*down_us))
        }
        Event::Healthy { node, entries: 0, took_us, .. } => {
            format!("n{node} is back after {}", HumanMicros(*took_us))
        }
        Event::Healthy { node, entries, took_us, .. } => {
            let entries = counted(*entries, "entry");
            let took = HumanMicros(*took_us);
            format!("n{node} has caught up: {entries} in {took}")
        }
        // The kill is a separate event.
        Event::Ended { is_signal: true, .. }
        | Event::Cuts { .. }
        | Event::Other
        | Event::Over { .. } => return None,
        Event::Ended { node, cause, .. } => format!("n{node} exited because of the fault: {cause}"),
        Event::Crash { node, cause, .. } => format!("n{node} crashed: {cause}"),
        Event::SetAside { node } => format!("n{node} found its files corrupt"),
        Event::Panic { node, line } => format!("n{node} logged: {line}"),
        Event::Hung { node, after_us, .. } => {
            format!("n{node} did not stop within {}, and was killed", HumanMicros(*after_us))
        }
        Event::Join { node, .. } => format!("n{node} started, and is waiting to be added"),
        Event::Change { before, after, .. } => {
            format!("membership changed from {} to {}", nodes(before), nodes(after))
        }
        Event::Told { node, .. } => format!("n{node} learned of its removal"),
        Event::Diverged { node, other, index, .. } => {
            format!("n{node} and n{other} have different states at index {index}")
        }
        Event::Note { text, .. } => text.clone(),
        Event::Stop { reason } => format!("the cluster is stopping: {reason}"),
        Event::Stopped { leftovers: 0, .. } => "all processes have exited".to_owned(),
        Event::Stopped { leftovers, .. } => format!("processes still running: {leftovers}"),
    })
}

#[cfg(test)]
mod tests {
    use chaos_files::events::LeaderLoss;

    use super::*;

    #[test]
    fn nodes_are_listed_with_commas_and_and() {
        assert_eq!(
            [&[1][..], &[1, 2], &[1, 2, 3]].map(nodes),
            ["n1", "n1 and n2", "n1, n2 and n3"]
        );
    }

    #[test]
    fn events_are_sentences() {
        let leader = Event::Leader {
            node: 1,
            term: 5,
            after_us: Some(48_000),
            cause: Some(LeaderLoss::Kill),
        };
        assert_eq!(event(&leader).unwrap(), "n1 leads (term 5), 48 ms after the kill");
        let start = Event::Start { node: 2, pid: 7, down_us: 3_100_000 };
        assert_eq!(event(&start).unwrap(), "n2 started; it was down for 3.10 s");
    }
}
