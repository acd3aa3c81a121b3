//! Formats events for the terminal.

use std::time::Duration;

use anstyle::{AnsiColor, Style};
use chaos_files::events::Event;
use chaos_files::fault::{FaultKind, FaultOutcome};
use chaos_files::states::Role;

use super::{HumanMicros, counted};
use crate::output::TextWidth;

/// The column of the remark.
const REMARK_COLUMN: usize = 58;
/// The indent of wrapped lines. The description starts two columns earlier.
const INDENT: usize = 23;

/// Formats an event as time, label, description and remark. `None` for events that are not shown
/// this way.
pub(super) fn text_line(at: Duration, event: &Event, width: TextWidth) -> Option<String> {
    if is_redundant(event) {
        return None;
    }
    let (kind, color, description, remark) = describe(event)?;
    let style = Style::new().bold().fg_color(Some(color.into()));
    let time = at.as_secs_f64();
    let claim = format!("+{time:>7.2} s  {style}{kind:<8}{style:#} {description}");
    let mut line = width.pair(&claim, &remark, REMARK_COLUMN, INDENT);
    if let Event::Crash { tail, .. } = event {
        for logged in tail {
            line.push('\n');
            line.push_str(&width.fold(&format!("             | {logged}"), 15));
        }
    }
    Some(line)
}

/// Whether the event adds anything to a scenario's per-fault summaries.
pub(super) fn is_notable(event: &Event) -> bool {
    use Event::{Crash, Diverged, Hung, Note, Order, Panic, Refused, SetAside};
    let is_problem = matches!(
        event,
        Crash { .. } | Diverged { .. } | Hung { .. } | Panic { .. } | SetAside { .. }
    );
    is_problem || matches!(event, Note { .. } | Order { .. } | Refused { .. })
}

/// Whether the event ends a fault that the per-node events already describe in full.
fn is_redundant(event: &Event) -> bool {
    let Event::Over { fault, outcome, .. } = event else { return false };
    *outcome == FaultOutcome::Installed
        && matches!(fault, FaultKind::Kill | FaultKind::Pause | FaultKind::Restart)
}

/// An event's label, colour, description and remark.
fn describe(event: &Event) -> Option<(&'static str, AnsiColor, String, String)> {
    use AnsiColor::{Cyan, Green, Magenta, Red, White};
    let none = String::new;
    Some(match event {
        Event::Kill { node, role, pid, signal, running, nodes, power_loss } => {
            let (label, how) =
                if *power_loss { ("POWER", "lost power") } else { ("KILL", &**signal) };
            let description = format!("{}, pid {pid}, {how}", with_role(*node, *role));
            (label, Magenta, description, format!("{running} of {nodes} nodes up"))
        }
        Event::Terminate { node, role, pid } => {
            ("TERM", Magenta, format!("{}, pid {pid}, SIGTERM", with_role(*node, *role)), none())
        }
        Event::Pause { node, role, pid } => {
            ("STOP", Magenta, format!("{}, pid {pid}, SIGSTOP", with_role(*node, *role)), none())
        }
        Event::Resume { node, paused_us } => {
            ("CONT", Cyan, format!("n{node} resumed after {}", HumanMicros(*paused_us)), none())
        }
        Event::Ended { node, pid, cause, .. } => {
            ("EXITED", Magenta, format!("n{node}, pid {pid}, exited: {cause}"), none())
        }
        Event::Join { node, pid } => {
            ("JOIN", Cyan, format!("n{node}, pid {pid}, waiting to be added"), none())
        }
        Event::Change { before, after, took_us } => {
            let description = format!("members {}, previously {}", id_list(after), id_list(before));
            ("CHANGE", Green, description, format!("took {}", HumanMicros(*took_us)))
        }
        Event::Told { node, after_us } => {
            let remark = format!("{} after the change", HumanMicros(*after_us));
            ("REMOVED", White, format!("n{node} learned of its removal"), remark)
        }
        Event::Leader { node, term, after_us: Some(after), cause: Some(cause) } => {
            let description =
                format!("{}, seen {} after the {cause}", leads(*node, *term), HumanMicros(*after));
            ("LEADER", Green, description, none())
        }
        Event::Leader { node, term, .. } => ("LEADER", Green, leads(*node, *term), none()),
        Event::Start { node, pid, down_us } => {
            let description = format!("n{node}, pid {pid}, after {}", HumanMicros(*down_us));
            ("START", Cyan, description, none())
        }
        Event::Healthy { node, entries, took_us, next_us } => {
            let description = match (*entries, HumanMicros(*took_us)) {
                (0, took) => format!("n{node} is back ({took})"),
                (entries, took) => {
                    format!("n{node} caught up ({}, {took})", counted(entries, "entry"))
                }
            };
            let next = next_us.map(|next| format!("next fault in {}", HumanMicros(next)));
            ("HEALTHY", Green, description, next.unwrap_or_default())
        }
        Event::Crash { node, pid, cause, uptime_us, restart_us, .. } => {
            let description = format!("n{node}, pid {pid}, exited unexpectedly: {cause}");
            let restart_text = match restart_us {
                Some(wait) => format!("restarting in {}", HumanMicros(*wait)),
                None => "not restarting".to_owned(),
            };
            (
                "CRASH",
                Red,
                description,
                format!("after {}, {restart_text}", HumanMicros(*uptime_us)),
            )
        }
        Event::Note { text, .. } => ("NOTE", White, text.clone(), none()),
        other => return describe_other(other),
    })
}

/// Describes faults, divergence, panics, commands, and nodes that ignore SIGTERM. The remaining
/// events are shown differently, or not at all.
fn describe_other(event: &Event) -> Option<(&'static str, AnsiColor, String, String)> {
    match event {
        Event::Fault { number, fault, what: description, .. } => {
            let description = format!("{} {number}: {description}", fault.title());
            Some(("FAULT", AnsiColor::Magenta, description, String::new()))
        }
        Event::Over { number, fault, outcome, evidence } => {
            let (color, outcome) = match *outcome {
                FaultOutcome::Installed => (AnsiColor::Cyan, "took effect"),
                FaultOutcome::Skipped => (AnsiColor::Red, "was skipped"),
                _ => (AnsiColor::Red, "was not confirmed"),
            };
            let description = format!("{} {number} {outcome}", fault.title());
            Some(("OVER", color, description, evidence.clone()))
        }
        Event::Diverged { node, other, index, .. } => {
            let description = super::summary::divergence(*node, *other, *index);
            Some(("DIVERGED", AnsiColor::Red, description, String::new()))
        }
        Event::Order { what: description } => {
            Some(("COMMAND", AnsiColor::White, description.clone(), String::new()))
        }
        Event::Refused { what: description, why: reason } => {
            Some(("REJECTED", AnsiColor::Red, description.clone(), reason.clone()))
        }
        Event::SetAside { node } => {
            Some(("CORRUPT", AnsiColor::Red, super::summary::set_aside(*node), String::new()))
        }
        Event::Panic { node, line } => {
            Some(("PANIC", AnsiColor::Red, format!("n{node} logged: {line}"), String::new()))
        }
        Event::Hung { node, pid, after_us } => {
            let description = format!("n{node}, pid {pid}, did not exit after SIGTERM");
            Some((
                "HUNG",
                AnsiColor::Red,
                description,
                format!("killed after {}", HumanMicros(*after_us)),
            ))
        }
        _ => None,
    }
}

/// Describes the leader and its term. The term is 0 if the system reports none.
pub(crate) fn leads(node: u64, term: u64) -> String {
    if term == 0 { format!("n{node} leads") } else { format!("n{node} leads (term {term})") }
}

/// Formats a node with its role, if that is known: `n1 leader`.
pub(crate) fn with_role(node: u64, role: Role) -> String {
    if role == Role::Unknown { format!("n{node}") } else { format!("n{node} {role}") }
}

/// For example `n1 n2`.
pub(crate) fn id_list<'a>(ids: impl IntoIterator<Item = &'a u64>) -> String {
    ids.into_iter().map(|id| format!("n{id}")).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use chaos_files::events::LeaderLoss;

    use super::*;
    use crate::output::expect_view;

    fn over(fault: FaultKind, outcome: FaultOutcome, evidence: &str) -> Event {
        Event::Over { number: 4, fault, outcome, evidence: evidence.to_owned() }
    }

    /// Sample events, in an artificial order.
    fn events() -> Vec<Event> {
        let pid = 4219;
        let signal = "SIGKILL".to_owned();
        let tail = vec![
            "thread 'main' panicked: the log and the snapshot differ at index 8 120, \
                         which both contain"
                .to_owned(),
        ];
        vec![
            Event::Order { what: "kill n1 --restart-after 3s".to_owned() },
            Event::Kill {
                node: 1,
                role: Role::Leader,
                pid,
                signal,
                running: 2,
                nodes: 3,
                power_loss: false,
            },
            Event::Leader {
                node: 2,
                term: 7,
                after_us: Some(28_000),
                cause: Some(LeaderLoss::Kill),
            },
            Event::Start { node: 1, pid: 4352, down_us: 807_000 },
            over(FaultKind::Kill, FaultOutcome::Installed, "killed by SIGKILL 1"),
            Event::Healthy { node: 1, entries: 1296, took_us: 104_000, next_us: Some(15_300_000) },
            Event::Pause { node: 3, role: Role::Follower, pid },
            Event::Resume { node: 3, paused_us: 3_004_000 },
            Event::Fault {
                number: 4,
                fault: FaultKind::SlowDisk,
                title: String::new(),
                what: "each sync on the disks of n1 leader and n2 follower takes 20-80ms longer"
                    .to_owned(),
            },
            over(FaultKind::SlowDisk, FaultOutcome::Installed, "syncs slowed: 1 204"),
            over(
                FaultKind::Partition,
                FaultOutcome::Installed,
                "bytes held back: 120 334, connections not answered: 12",
            ),
            over(FaultKind::Clock, FaultOutcome::Skipped, "libfaketime is not installed"),
            Event::Crash {
                node: 2,
                pid,
                cause: "SIGABRT".to_owned(),
                uptime_us: 92_000_000,
                tail,
                restart_us: Some(200_000),
            },
            Event::Change { before: vec![1, 2, 3], after: vec![1, 2, 4], took_us: 61_000 },
            Event::Refused { what: "kill n9".to_owned(), why: "there is no node n9".to_owned() },
        ]
    }

    #[test]
    fn events_fit_the_terminal() {
        expect_view("events.txt", |width| {
            let lines = (1..).zip(events()).filter_map(|(second, event)| {
                text_line(Duration::from_millis(second * 1010), &event, width)
            });
            lines.collect::<Vec<_>>().join("\n")
        });
    }

    #[test]
    fn events_leave_out_what_the_system_does_not_report() {
        let events = [
            Event::Pause { node: 3, role: Role::Unknown, pid: 7 },
            Event::Leader { node: 2, term: 0, after_us: None, cause: None },
            Event::Healthy { node: 1, entries: 0, took_us: 104_000, next_us: None },
        ];
        let texts = events.map(|event| describe(&event).unwrap().2);
        assert_eq!(texts, ["n3, pid 7, SIGSTOP", "n2 leads", "n1 is back (104 ms)"]);
    }

    /// The killed node's events already cover it. An ineffective kill is still shown.
    #[test]
    fn end_of_a_confirmed_kill_is_not_shown() {
        let shown = |event: &Event| text_line(Duration::ZERO, event, TextWidth::default());
        assert_eq!(
            shown(&over(FaultKind::Kill, FaultOutcome::Installed, "killed by SIGKILL 1")),
            None
        );
        assert!(
            shown(&over(FaultKind::Kill, FaultOutcome::Skipped, "the guards did not allow it"))
                .is_some()
        );
    }
}
