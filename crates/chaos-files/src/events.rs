//! `events.jsonl`, the record of what `chaos-ctl` did and observed.

use serde::{Deserialize, Serialize};

use crate::fault::{FaultKind, FaultOutcome};
use crate::named::named_enum;
use crate::states::Role;
use crate::step::ElectionStep;

/// A line of the file. To read events of any type, use a JSON map for `E`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EventLine<E = Event> {
    /// The time on the monotonic clock.
    #[serde(default)]
    pub mono_ns: u64,
    /// The time since the run started, as shown in the terminal and the dashboard.
    #[serde(default)]
    pub at_us: u64,
    /// The wall-clock time.
    #[serde(default)]
    pub wall: String,
    /// The tool that wrote the line.
    #[serde(default)]
    pub src: String,
    /// The event type and its fields.
    #[serde(flatten)]
    pub event: E,
}

named_enum! {
    /// How a leader was lost.
    pub enum LeaderLoss {
        Kill = "kill",
        PowerLoss = "power loss",
        Pause = "pause",
        Crash = "crash",
        /// It exited because of a disk fault.
        Fault = "fault",
        /// A command stopped it.
        Order = "order",
        /// It was partitioned from the quorum.
        Partition = "partition",
        /// A `restart` fault stopped it.
        HandOver = "hand-over",
    }
}

/// Defines the events so that readers accept unknown types and missing fields.
macro_rules! events {
    ($(#[$doc:meta])* pub enum Event { $($(#[$kind_doc:meta])* $kind:ident {
        $($(#[$field_doc:meta])* $field:ident: $type:ty,)*
    },)* }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, Serialize, Deserialize)]
        #[serde(tag = "kind", rename_all = "snake_case")]
        pub enum Event {
            $($(#[$kind_doc])* $kind { $($(#[$field_doc])* #[serde(default)] $field: $type,)* },)*
            /// An event unknown to this version.
            #[serde(other)]
            Other,
        }
    };
}

events! {
    /// An event of a run.
    pub enum Event {
        /// The run started.
        Begin {
            /// The name of the cluster.
            cluster: String,
            /// The path of the cluster file.
            config: String,
            /// The number of nodes.
            nodes: usize,
            /// The seed of the random faults, if there are any.
            seed: Option<u64>,
            /// The supervisor's PID.
            pid: u32,
        },
        /// The cluster is ready: its nodes follow a leader.
        Ready {
            /// The time since the first start.
            took_us: u64,
            /// The leader, or 0 if the system does not report its leader.
            node: u64,
            /// The term of the leader, or 0 if the system does not report terms.
            term: u64,
        },
        /// The user issued a command from another terminal.
        Order {
            /// The command as it was typed.
            what: String,
        },
        /// The supervisor rejected a command.
        Refused {
            /// The command as it was typed.
            what: String,
            /// The reason.
            why: String,
        },
        /// The supervisor killed a node, or cut its power.
        Kill {
            /// The node ID.
            node: u64,
            /// The node's role at the time.
            role: Role,
            /// The node's PID.
            pid: i32,
            /// The name of the signal.
            signal: String,
            /// The number of nodes that are still running and not paused.
            running: usize,
            /// The total number of nodes.
            nodes: usize,
            /// Whether the node lost power. Its process is then frozen, and receives the signal
            /// only when the node restarts.
            #[serde(skip_serializing_if = "std::ops::Not::not")]
            power_loss: bool,
        },
        /// The supervisor sent SIGTERM to a node.
        Terminate {
            /// The node ID.
            node: u64,
            /// The node's role at the time.
            role: Role,
            /// The node's PID.
            pid: i32,
        },
        /// The supervisor suspended a node with SIGSTOP.
        Pause {
            /// The node ID.
            node: u64,
            /// The node's role at the time.
            role: Role,
            /// The node's PID.
            pid: i32,
        },
        /// A suspended node was resumed.
        Resume {
            /// The node ID.
            node: u64,
            /// How long the node was suspended.
            paused_us: u64,
        },
        /// A fault was injected. Not emitted for faults with a dedicated event, such as `Kill`.
        Fault {
            /// The fault's sequence number.
            number: u32,
            /// The fault type.
            fault: FaultKind,
            /// A description of the fault.
            what: String,
            /// The description without the fault's duration, for the dashboard. Not serialized.
            #[serde(skip)]
            title: String,
        },
        /// A fault ended.
        Over {
            /// The fault's sequence number.
            number: u32,
            /// The fault type.
            fault: FaultKind,
            /// Whether the fault took effect.
            outcome: FaultOutcome,
            /// The evidence that the fault took effect, or the reason why it did not.
            evidence: String,
        },
        /// The set of cut links changed.
        Cuts {
            /// All links that are now cut, as sender and recipient.
            links: Vec<(u64, u64)>,
        },
        /// A node exited as expected, after a command or a disk fault.
        Ended {
            /// The node ID.
            node: u64,
            /// The node's PID.
            pid: i32,
            /// The exit code or the signal.
            cause: String,
            /// Whether the process was killed by a signal, and so has no exit code. Not serialized.
            #[serde(skip)]
            is_signal: bool,
        },
        /// A new node was started, and is waiting to be added to the cluster.
        Join {
            /// The node ID.
            node: u64,
            /// The node's PID.
            pid: i32,
        },
        /// The leader confirmed a membership change.
        Change {
            /// The voters before the change.
            before: Vec<u64>,
            /// The voters after the change.
            after: Vec<u64>,
            /// The request latency.
            took_us: u64,
        },
        /// A removed node has learnt that it is no longer a member.
        Told {
            /// The node ID.
            node: u64,
            /// The time since the change.
            after_us: u64,
        },
        /// There is a new leader, or the same leader in a new term.
        Leader {
            /// The leader's ID.
            node: u64,
            /// The term of the leader, or 0 if the system does not report terms.
            term: u64,
            /// The time from the loss of the previous leader until this leader was first seen.
            /// `None` if no loss was seen.
            after_us: Option<u64>,
            /// How the previous leader was lost.
            cause: Option<LeaderLoss>,
        },
        /// A node reported an election step. Emitted only if the run records or shows node states.
        Step {
            /// The step, with the time at which the node took it.
            step: ElectionStep,
        },
        /// A node was restarted.
        Start {
            /// The node ID.
            node: u64,
            /// The node's PID.
            pid: i32,
            /// How long the node was down.
            down_us: u64,
        },
        /// A restarted node has applied all entries that were committed when it started.
        Healthy {
            /// The node ID.
            node: u64,
            /// The number of entries that the node applied to catch up.
            entries: u64,
            /// The time since the node was restarted.
            took_us: u64,
            /// The time until the next fault, if the whole cluster is healthy now.
            next_us: Option<u64>,
        },
        /// A node exited unexpectedly: no command or fault caused it.
        Crash {
            /// The node ID.
            node: u64,
            /// The node's PID.
            pid: i32,
            /// The exit code or the signal.
            cause: String,
            /// The node's uptime.
            uptime_us: u64,
            /// The last lines of the node's log.
            tail: Vec<String>,
            /// The delay before the node is restarted, if it will be.
            restart_us: Option<u64>,
        },
        /// A node did not exit after SIGTERM, and was killed.
        Hung {
            /// The node ID.
            node: u64,
            /// The node's PID.
            pid: i32,
            /// The time from SIGTERM to the kill.
            after_us: u64,
        },
        /// A node found its files corrupt and set them aside, although no fault had damaged them.
        SetAside {
            /// The node ID.
            node: u64,
        },
        /// A line in a node's log matched the `panic` pattern of the system file. Only a node's
        /// first such line is recorded.
        Panic {
            /// The node ID.
            node: u64,
            /// The line, shortened if it is long.
            line: String,
        },
        /// Two nodes have applied the same entries, but have different states.
        Diverged {
            /// The first node's ID.
            node: u64,
            /// The second node's ID.
            other: u64,
            /// The index that both nodes have applied.
            index: u64,
            /// The state hash of the first node.
            hash: String,
            /// The state hash of the second node.
            other_hash: String,
        },
        /// A message to the user.
        Note {
            /// The text.
            text: String,
            /// Whether the text reports a fault's cost, that is, its impact on clients.
            #[serde(skip_serializing_if = "std::ops::Not::not")]
            is_cost: bool,
        },
        /// The run is stopping.
        Stop {
            /// The reason.
            reason: String,
        },
        /// All nodes have exited.
        Stopped {
            /// How long it took.
            took_us: u64,
            /// The number of processes that are still alive.
            leftovers: usize,
        },
    }
}

impl Event {
    /// A message to the user that is not about the cost of a fault.
    pub fn note(text: impl Into<String>) -> Self {
        Self::Note { text: text.into(), is_cost: false }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn event_line_keeps_its_fields_and_unknown_values() {
        let text = r#"{"mono_ns":5,"at_us":1,"wall":"w","src":"chaos","kind":"over","number":0,"fault":"flood","outcome":"installed","evidence":"e"}"#;
        let line: EventLine = serde_json::from_str(text).unwrap();
        assert_matches!(line.event, Event::Over { fault: FaultKind::Other("flood"), .. });
        assert_eq!(serde_json::to_string(&line).unwrap(), text);
    }

    #[test]
    fn event_line_needs_only_a_kind() {
        let read = |text| serde_json::from_str::<EventLine>(text).map(|line| line.event);
        assert_matches!(read(r#"{"kind":"crash","new":1}"#), Ok(Event::Crash { node: 0, .. }));
        assert_matches!(read(r#"{"kind":"flood","node":1}"#), Ok(Event::Other));
        assert!(read(r#"{"mono_ns":1}"#).is_err());
    }
}
