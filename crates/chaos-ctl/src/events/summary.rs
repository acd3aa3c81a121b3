//! Counts and durations of a run, computed from its events.

use std::collections::BTreeMap;
use std::fmt;

use chaos_files::events::Event;
use chaos_files::fault::FaultKind;
use chaos_files::states::Role;

use super::{HumanMicros, counted, monotonic_us};

/// Counts and durations of a run, computed from its events.
#[derive(Clone, Debug, Default)]
pub(crate) struct Summary {
    /// The number of kills, by the role of the node at that moment.
    pub(crate) kills: BTreeMap<Role, u64>,
    /// The number of other faults, by type.
    pub(crate) faults: BTreeMap<FaultKind, u64>,
    /// The number of leader changes, whatever their cause.
    pub(crate) failovers: u64,
    /// The times from the loss of a leader until the next leader was first seen, in microseconds.
    pub(crate) elections_us: Vec<u64>,
    /// The number of unexpected exits.
    pub(crate) crashes: u64,
    /// How many of those exits the launcher's seccomp filter may have caused.
    pub(crate) interrupted: u64,
    /// The number of nodes that did not exit after SIGTERM.
    pub(crate) hung: u64,
    /// The number of nodes that corrupted their own files.
    pub(crate) corrupted: u64,
    /// The number of times that two nodes had different states at the same index.
    pub(crate) diverged: u64,
    /// The first divergence and the first unexpected exit, each with its monotonic timestamp and a
    /// description.
    pub(crate) first_divergence: Option<(u64, String)>,
    pub(crate) first_crash: Option<(u64, String)>,
    /// The first panic in a log, in the same form.
    pub(crate) first_panic: Option<(u64, String)>,
    /// The number of user commands.
    pub(crate) commands: u64,
}

pub(super) fn divergence(node: u64, other: u64, index: u64) -> String {
    if node == other {
        return format!("n{node} reported two different states at index {index}");
    }
    format!("n{node} and n{other} have different states at index {index}")
}

pub(super) fn set_aside(node: u64) -> String {
    format!("n{node} found its files corrupt, although no fault had damaged them")
}

/// Extracts the panic message from a log tail, where a stack trace follows it. Falls back to the
/// last line that is not a hint.
fn crash_message(tail: &[String]) -> Option<String> {
    const MESSAGE_STARTS: [&str; 3] = ["panic: ", "fatal error: ", "Exception in thread "];
    let mut lines = tail.iter().map(|line| line.trim_end());
    while let Some(line) = lines.next() {
        if line.contains(" panicked at ") {
            return Some(format!("{line} {}", lines.next().unwrap_or_default()));
        }
        if MESSAGE_STARTS.iter().any(|start| line.starts_with(start)) {
            return Some(line.to_owned());
        }
    }
    let mut lines = tail.iter().map(|line| line.trim());
    lines.rfind(|line| !line.is_empty() && !line.starts_with("hint: ")).map(str::to_owned)
}

impl Summary {
    /// Processes an event.
    pub(crate) fn record(&mut self, event: &Event) {
        match event {
            Event::Kill { power_loss: true, .. } => {
                *self.faults.entry(FaultKind::PowerLoss).or_default() += 1;
            }
            Event::Kill { role, .. } => *self.kills.entry(*role).or_default() += 1,
            Event::Pause { .. } => *self.faults.entry(FaultKind::Pause).or_default() += 1,
            Event::Terminate { .. } => *self.faults.entry(FaultKind::Restart).or_default() += 1,
            Event::Fault { fault, .. } => *self.faults.entry(*fault).or_default() += 1,
            Event::Leader { after_us, .. } => {
                self.failovers += 1;
                self.elections_us.extend(after_us);
            }
            Event::Crash { node, cause, tail, .. } => {
                let last = crash_message(tail).map_or_default(|text| format!(": {text}"));
                self.first_crash
                    .get_or_insert((monotonic_us(), format!("n{node} exited with {cause}{last}")));
                self.crashes += 1;
                let is_excused =
                    tail.last().is_some_and(|line| line.ends_with(chaos_intercept::INTERRUPTED));
                self.interrupted += u64::from(is_excused);
            }
            Event::Panic { node, line } => {
                let description = format!("logs/n{node}.log has: {line}");
                self.first_panic.get_or_insert((monotonic_us(), description));
            }
            Event::SetAside { node } => {
                let description = format!("{}; see logs/n{node}.log", set_aside(*node));
                self.first_crash.get_or_insert((monotonic_us(), description));
                self.corrupted += 1;
            }
            Event::Hung { .. } => self.hung += 1,
            Event::Diverged { node, other, index, .. } => {
                self.diverged += 1;
                self.first_divergence
                    .get_or_insert((monotonic_us(), divergence(*node, *other, *index)));
            }
            Event::Order { .. } => self.commands += 1,
            _ => (),
        }
    }

    /// Whether nodes exited unexpectedly, and the seccomp filter may have caused every such exit.
    pub(crate) fn may_be_caused_by_seccomp(&self) -> bool {
        0 < self.crashes && self.crashes == self.interrupted && self.hung == 0
    }

    /// The median and maximum election time. For an even count, this is the lower median.
    fn election_times(&self) -> Option<(u64, u64)> {
        let mut sorted = self.elections_us.clone();
        sorted.sort_unstable();
        let longest = *sorted.last()?;
        let median = sorted[(sorted.len() - 1) / 2];
        Some((median, longest))
    }
}

/// Formats the summary on two lines.
impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let total: u64 = self.kills.values().sum();
        f.write_str(&counted(total, "kill"))?;
        let roles = self.kills.iter().filter(|(role, _)| **role != Role::Unknown);
        let roles: Vec<String> = roles.map(|(role, count)| format!("{count} {role}")).collect();
        if !roles.is_empty() {
            write!(f, " ({})", roles.join(", "))?;
        }
        for (kind, count) in &self.faults {
            write!(f, ", {}", counted(*count, &kind.noun()))?;
        }
        if self.failovers > 0 {
            write!(f, ", {}", counted(self.failovers, "failover"))?;
        }
        if let Some((median, longest)) = self.election_times() {
            let median = HumanMicros(median);
            let longest = HumanMicros(longest);
            write!(f, "; new leader seen after {median} (median), {longest} at most")?;
        }
        write!(f, "\n{}", counted(self.crashes, "unexpected exit"))?;
        match self.hung {
            0 => Ok(()),
            hung => write!(f, ", {} killed because SIGTERM had no effect", counted(hung, "node")),
        }
    }
}

#[cfg(test)]
mod tests {
    use chaos_files::events::LeaderLoss;

    use super::*;

    #[test]
    fn a_crash_is_quoted_by_its_panic() {
        let table = [
            ("open\npanic: log not found\n\ngoroutine 1\n\tmain.go:107", "panic: log not found"),
            (
                "thread 'a' panicked at a.rs:1:2:\nno log\nnote: run",
                "thread 'a' panicked at a.rs:1:2: no log",
            ),
            ("Traceback\n  File a.py\nKeyError: 3", "KeyError: 3"),
            ("error: fsync failed\n\nhint: replace the disk", "error: fsync failed"),
        ];
        for (log, expected) in table {
            let tail: Vec<String> = log.lines().map(str::to_owned).collect();
            assert_eq!(crash_message(&tail).unwrap(), expected);
        }
    }

    #[test]
    fn summary_without_and_with_kills() {
        let mut summary = Summary::default();
        assert_eq!(summary.to_string(), "0 kills\n0 unexpected exits");
        for after in [900_000, 60_000, 80_000] {
            summary.record(&Event::Kill {
                power_loss: false,
                node: 1,
                role: Role::Leader,
                pid: 1,
                signal: "SIGKILL".to_owned(),
                running: 2,
                nodes: 3,
            });
            summary.record(&Event::Leader {
                node: 2,
                term: 2,
                after_us: Some(after),
                cause: Some(LeaderLoss::Kill),
            });
        }
        let text = "3 kills (3 leader), 3 failovers; new leader seen after 80 ms (median), 900 ms at \
                    most\n0 unexpected exits";
        assert_eq!(summary.to_string(), text);
    }

    #[test]
    fn summary_counts_every_fault_and_every_new_leader() {
        let mut summary = Summary::default();
        for fault in [FaultKind::Partition, FaultKind::Link, FaultKind::Partition] {
            summary.record(&Event::Fault {
                number: 1,
                fault,
                what: String::new(),
                title: String::new(),
            });
        }
        summary.record(&Event::Leader { node: 2, term: 2, after_us: None, cause: None });
        let text = "0 kills, 1 link fault, 2 partitions, 1 failover\n0 unexpected exits";
        assert_eq!(summary.to_string(), text);
    }
}
