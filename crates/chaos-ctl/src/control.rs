//! The control protocol: commands that a user sends to a running cluster from another terminal, and
//! the supervisor's responses.
//!
//! The supervisor listens on a socket in the cluster's run directory. Commands and responses are
//! newline-delimited JSON. A connection may carry several commands in sequence.

pub(crate) mod private_socket;
mod socket;

use std::fmt;

use raft_console::units::{ByteSize, DurationRange, HumanDuration};
use serde::{Deserialize, Serialize};

use crate::exit::{Failure, ProgramExit};
use crate::plan::{Percent, Target};

pub(crate) use socket::{CommandSocket, PendingCommand, send_command};

/// A command.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "order", rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum ControlCommand {
    /// Terminates nodes with a signal. Without `restart_after` they stay down.
    Kill { target: Target, signal: KillSignal, restart_after: Option<HumanDuration> },
    /// Stops nodes with SIGTERM. They stay down.
    Stop { target: Target },
    /// Starts nodes that are down.
    Start { target: Target },
    /// Stops nodes with SIGTERM and restarts them immediately.
    Restart { target: Target },
    /// Pauses nodes.
    Pause { target: Target, duration: Option<HumanDuration> },
    /// Resumes paused nodes.
    Resume { target: Target },
    /// Partitions the cluster.
    Partition {
        cut: String,
        one_way: Option<Direction>,
        refuse: bool,
        duration: Option<HumanDuration>,
    },
    /// Delays, throttles or cuts links, or makes them lossy.
    Link { links: String, effect: LinkEffect, duration: Option<HumanDuration> },
    /// Asks for the supervisor's view of the nodes, and changes nothing.
    Status,
    /// Heals faults.
    Heal { what: Scope },
    /// Kills nodes, which lose their unsynced data.
    PowerLoss { target: Target, restart_after: Option<HumanDuration> },
    /// Injects a fault into a disk.
    Disk { target: Target, effect: DiskEffect, duration: Option<HumanDuration> },
}

/// Signals that terminate a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "UPPERCASE")]
#[value(rename_all = "UPPER")]
pub(crate) enum KillSignal {
    Kill,
    Term,
    Int,
    Quit,
    Abrt,
    Segv,
}

/// The direction in which a node is cut off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Direction {
    /// The node cannot receive.
    In,
    /// The node cannot send.
    Out,
}

/// Which faults to heal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Scope {
    /// All faults; stopped nodes are started.
    All,
    /// Pauses, link faults and disk faults; stopped nodes stay down.
    Faults,
    /// Link faults.
    Links,
    /// The link faults that single out this node, such as its isolation.
    #[value(skip)]
    Node(u64),
}

/// The faults to apply to a link.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct LinkEffect {
    pub(crate) delay: Option<HumanDuration>,
    pub(crate) jitter: Option<HumanDuration>,
    pub(crate) loss: Option<Percent>,
    /// In bytes per second.
    pub(crate) rate: Option<ByteSize>,
    pub(crate) hang: bool,
    /// The probability that a connection is reset within a second.
    pub(crate) reset: Option<Percent>,
}

/// A disk fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum DiskEffect {
    /// Each fsync is delayed by a random duration in this range.
    SlowFsync(DurationRange),
    /// Writes fail because the disk is full.
    Full,
    /// The next fsync fails.
    IoError,
}

impl KillSignal {
    pub(crate) fn signal(self) -> nix::sys::signal::Signal {
        use nix::sys::signal::Signal;
        match self {
            Self::Kill => Signal::SIGKILL,
            Self::Term => Signal::SIGTERM,
            Self::Int => Signal::SIGINT,
            Self::Quit => Signal::SIGQUIT,
            Self::Abrt => Signal::SIGABRT,
            Self::Segv => Signal::SIGSEGV,
        }
    }
}

impl ControlCommand {
    /// Whether the command injects a fault, rather than ending one.
    pub(crate) fn is_fault(&self) -> bool {
        !matches!(self, Self::Start { .. } | Self::Resume { .. } | Self::Heal { .. })
    }
}

/// Formats the command as a user would type it.
impl fmt::Display for ControlCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let option = |f: &mut fmt::Formatter<'_>, name: &str, value: Option<String>| match value {
            Some(value) => write!(f, " --{name} {value}"),
            None => Ok(()),
        };
        let time = |time: &Option<HumanDuration>| time.map(|time| time.to_string());
        match self {
            Self::Kill { target, signal, restart_after } => {
                write!(f, "kill {target}")?;
                let name = signal.signal().as_str().trim_start_matches("SIG");
                option(f, "signal", (*signal != KillSignal::Kill).then(|| name.to_owned()))?;
                option(f, "restart-after", time(restart_after))
            }
            Self::Stop { target } => write!(f, "stop {target}"),
            Self::Start { target } => write!(f, "start {target}"),
            Self::Restart { target } => write!(f, "restart {target}"),
            Self::Pause { target, duration } => {
                write!(f, "pause {target}")?;
                option(f, "for", time(duration))
            }
            Self::Resume { target } => write!(f, "resume {target}"),
            Self::Partition { cut, one_way, refuse, duration } => {
                write!(f, "partition {cut}")?;
                let direction = one_way.map(|direction| {
                    if direction == Direction::In { "in" } else { "out" }.to_owned()
                });
                option(f, "one-way", direction)?;
                f.write_str(if *refuse { " --refuse" } else { "" })?;
                option(f, "for", time(duration))
            }
            Self::Link { links, effect, duration } => {
                write!(f, "link {links}")?;
                option(f, "delay", time(&effect.delay))?;
                option(f, "jitter", time(&effect.jitter))?;
                option(f, "loss", effect.loss.map(|loss| loss.to_string()))?;
                option(f, "rate", effect.rate.map(|rate| rate.to_string()))?;
                f.write_str(if effect.hang { " --hang" } else { "" })?;
                option(f, "reset", effect.reset.map(|reset| reset.to_string()))?;
                option(f, "for", time(duration))
            }
            Self::Status => f.write_str("status"),
            Self::Heal { what: Scope::All } => f.write_str("heal all"),
            Self::Heal { what: Scope::Faults } => f.write_str("heal faults"),
            Self::Heal { what: Scope::Links } => f.write_str("heal links"),
            Self::Heal { what: Scope::Node(id) } => write!(f, "heal --node n{id}"),
            Self::PowerLoss { target, restart_after } => {
                write!(f, "power-loss {target}")?;
                option(f, "restart-after", time(restart_after))
            }
            Self::Disk { target, effect, duration } => {
                match effect {
                    DiskEffect::SlowFsync(delay) => {
                        write!(f, "disk {target} --slow-fsync {delay}")?;
                    }
                    DiskEffect::Full => write!(f, "disk {target} --full")?,
                    DiskEffect::IoError => write!(f, "disk {target} --io-error")?,
                }
                option(f, "for", time(duration))
            }
        }
    }
}

/// The response to a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub(crate) enum ControlResponse {
    /// The command was executed. The lines describe its effect, with evidence.
    Done { lines: Vec<String> },
    /// The response to [`ControlCommand::Status`].
    Status(SupervisorView),
    /// The command was rejected, and had no effect.
    Refused { why: String, hint: Option<String> },
}

/// What the supervisor knows about its nodes. What the system does not report is `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SupervisorView {
    pub(crate) leader: Option<u64>,
    pub(crate) is_healthy: bool,
    /// The nodes that have responded.
    pub(crate) nodes: Vec<NodeView>,
    pub(crate) problems: Vec<String>,
}

/// A node's response to the supervisor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NodeView {
    pub(crate) id: u64,
    pub(crate) role: chaos_files::states::Role,
    pub(crate) term: Option<u64>,
    pub(crate) commit: Option<u64>,
    pub(crate) applied: Option<u64>,
}

impl ControlResponse {
    pub(crate) fn from_result(outcome: Result<Vec<String>, Failure>) -> Self {
        match outcome {
            Ok(lines) => Self::Done { lines },
            Err(failure) => Self::Refused { why: failure.error, hint: failure.hint },
        }
    }

    /// Returns the response lines, or an error if the command was rejected.
    pub(crate) fn lines(self) -> Result<Vec<String>, Failure> {
        match self {
            Self::Done { lines } => Ok(lines),
            Self::Status(view) => Ok(view.problems),
            Self::Refused { why: reason, hint } => {
                Err(Failure { hint, ..Failure::new(ProgramExit::Usage, reason) })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The documentation describes this protocol.
    #[test]
    fn the_documented_lines_are_read() {
        let page = include_str!("../../../docs/dev/chaos-supervisor.md");
        let line = |prefix: &str| page.lines().map(str::trim).find(|line| line.starts_with(prefix));
        let order: ControlCommand = serde_json::from_str(line("{\"order\"").unwrap()).unwrap();
        assert_eq!(order.to_string(), "pause leader --for 5s");
        let response: ControlResponse =
            serde_json::from_str(line("{\"outcome\"").unwrap()).unwrap();
        assert!(response.lines().unwrap()[0].contains("SIGSTOP, seen stopped"));
    }

    #[test]
    fn command_display_and_json() {
        let time = |text: &str| Some(text.parse::<HumanDuration>().unwrap());
        let target = || "n1,n3".parse::<Target>().unwrap();
        let effect = LinkEffect {
            delay: time("80ms"),
            jitter: time("30ms"),
            loss: Some("10%".parse().unwrap()),
            rate: Some("1MiB".parse().unwrap()),
            hang: true,
            reset: Some("5%".parse().unwrap()),
        };
        let slow = DiskEffect::SlowFsync("50ms".parse().unwrap());
        let cut = || "1,2/3".to_owned();
        let orders = [
            (
                ControlCommand::Kill {
                    target: Target::Leader,
                    signal: KillSignal::Term,
                    restart_after: time("3s"),
                },
                "kill leader --signal TERM --restart-after 3s",
            ),
            (ControlCommand::Stop { target: target() }, "stop n1,n3"),
            (ControlCommand::Start { target: Target::All }, "start all"),
            (ControlCommand::Restart { target: target() }, "restart n1,n3"),
            (
                ControlCommand::Pause { target: target(), duration: time("5s") },
                "pause n1,n3 --for 5s",
            ),
            (ControlCommand::Resume { target: target() }, "resume n1,n3"),
            (
                ControlCommand::Partition {
                    cut: cut(),
                    one_way: Some(Direction::In),
                    refuse: true,
                    duration: time("8s"),
                },
                "partition 1,2/3 --one-way in --refuse --for 8s",
            ),
            (
                ControlCommand::Link { links: "1>2".to_owned(), effect, duration: None },
                "link 1>2 --delay 80ms --jitter 30ms --loss 10% --rate 1MiB --hang --reset 5%",
            ),
            (ControlCommand::Heal { what: Scope::Links }, "heal links"),
            (
                ControlCommand::PowerLoss { target: target(), restart_after: time("1s") },
                "power-loss n1,n3 --restart-after 1s",
            ),
            (
                ControlCommand::Disk { target: target(), effect: slow, duration: None },
                "disk n1,n3 --slow-fsync 50ms",
            ),
        ];
        for (order, typed) in orders {
            assert_eq!(order.to_string(), typed);
            let line = serde_json::to_string(&order).unwrap();
            assert_eq!(serde_json::from_str::<ControlCommand>(&line).unwrap(), order, "{line}");
        }
    }
}
