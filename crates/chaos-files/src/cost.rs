//! The cost of a fault: what happened, how long writes stopped, and which node leads afterwards.
//!
//! Command responses, scenario output, the dashboard and the report all render this record. It
//! comes from a [`FaultResult`], or from the supervisor while the fault is in progress.

use std::fmt;

use raft_console::numbers::HumanMicros;

use crate::fault::{FaultKind, FaultOutcome, FaultResult, ordinal};
use crate::outage::{PartialOutage, WriteEffect};

/// What a fault did to its nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    /// The supervisor killed them.
    Killed,
    /// They lost power.
    LostPower,
    /// They were shut down gracefully.
    Stopped,
    /// They were shut down gracefully, and started again.
    Restarted,
    /// They were suspended.
    Paused,
    /// They exited unexpectedly.
    Crashed,
}

impl fmt::Display for Verb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Killed => "killed",
            Self::LostPower => "lost power",
            Self::Stopped => "stopped",
            Self::Restarted => "restarted",
            Self::Paused => "paused",
            Self::Crashed => "crashed",
        })
    }
}

/// What happened. Displays as `n1 n2 killed`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// These nodes went down.
    Nodes(Verb, Vec<u64>),
    /// The description of a fault that leaves its nodes running, such as a partition.
    Other(String),
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nodes(verb, nodes) => {
                nodes.iter().try_for_each(|id| write!(f, "n{id} "))?;
                verb.fmt(f)
            }
            Self::Other(description) => f.write_str(description),
        }
    }
}

/// Which node leads after a fault, or why none does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Leadership {
    /// The leader has not been seen, or the system does not report it.
    #[default]
    Unknown,
    /// This node leads.
    Leader(u64),
    /// The leader is gone, and its successor has not been seen yet.
    Electing,
    /// No node can lead.
    NoQuorum,
}

/// An outage that began later than its fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LateOutage {
    /// The time from the fault to the outage, if the results have it.
    pub after_us: Option<u64>,
    /// The effect of a shorter outage that did begin with the fault.
    pub first: Option<WriteEffect>,
}

/// The cost of a fault, or of several faults that share an outage. Displays as one line:
/// `n2 killed; writes stopped for 48 ms; n1 leads`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// What happened, in chronological order.
    pub causes: Vec<Cause>,
    /// Why the fault may not have had its intended effect, as a clause.
    pub doubt: Option<String>,
    /// The longest outage during the fault. `None` if there is no measurement to report.
    pub writes: Option<WriteEffect>,
    /// Set if that outage did not begin with the fault.
    pub late: Option<LateOutage>,
    /// A longer period in which only a share of the writes failed. It is then the fault's outage.
    pub partial: Option<PartialOutage>,
    /// The sequence number of an earlier fault to which that outage is attributed.
    pub same_outage_as: Option<u32>,
    /// Whether the fault left the cluster without a quorum.
    pub lost_quorum: bool,
    /// The length of a separate outage after the fault had ended.
    pub outage_after_us: Option<u64>,
    /// Which node leads.
    pub leadership: Leadership,
}

impl Cost {
    /// The outage for a table cell or a chart label: `48 ms`, `none`, `70 ms, then 1.20 s`,
    /// `20.10 s (31 %)`. `None` if there is no measurement to report.
    pub fn outage_label(&self) -> Option<String> {
        if let Some(PartialOutage { length_us, percent }) = self.partial {
            return Some(format!("{} ({percent} %)", HumanMicros(length_us)));
        }
        if let Some(other) = self.same_outage_as {
            return Some(same_outage_text(other));
        }
        let length = length_label(self.writes?);
        match self.late.and_then(|late| late.first) {
            Some(first) => Some(format!("{}, then {length}", length_label(first))),
            None => Some(length),
        }
    }

    /// The separate outage after the fault, in the form of [`Self::outage_label`].
    pub fn outage_after_label(&self) -> Option<String> {
        self.outage_after_us.map(WriteEffect::Stopped).map(length_label)
    }

    fn outage_text(&self) -> Option<String> {
        if let Some(partial) = self.partial {
            return Some(partial.to_string());
        }
        if let Some(other) = self.same_outage_as {
            return Some(same_outage_text(other));
        }
        let writes = self.writes?;
        let mut text = match self.late.and_then(|late| late.first).zip(writes.length_text()) {
            Some((first, length)) => format!("{first}, then for {length}"),
            None => writes.to_string(),
        };
        if let Some(after_us) = self.late.and_then(|late| late.after_us) {
            text = format!("{text} starting {} into the fault", HumanMicros(after_us));
        }
        let has_regained_quorum = self.lost_quorum && self.leadership != Leadership::NoQuorum;
        if has_regained_quorum && writes.outage_us().is_some() {
            text.push_str(" without a quorum");
        }
        Some(text)
    }
}

fn same_outage_text(other: u32) -> String {
    format!("same outage as #{}", ordinal(other))
}

fn length_label(effect: WriteEffect) -> String {
    match effect {
        WriteEffect::None => "none".to_owned(),
        _ => effect.length_text().unwrap_or_else(|| "unknown".to_owned()),
    }
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let causes: Vec<String> = self.causes.iter().map(ToString::to_string).collect();
        f.write_str(&causes.join(", then "))?;
        if let Some(doubt) = &self.doubt {
            write!(f, ", {doubt}")?;
        }
        if let Some(outage) = self.outage_text() {
            write!(f, "; {outage}")?;
        }
        if let Some(outage_us) = self.outage_after_us {
            write!(f, "; after the fault ended, {}", WriteEffect::Stopped(outage_us))?;
        }
        match self.leadership {
            Leadership::Unknown => Ok(()),
            Leadership::Leader(node) => write!(f, "; n{node} leads"),
            Leadership::Electing => f.write_str("; no leader yet"),
            Leadership::NoQuorum => f.write_str("; no quorum"),
        }
    }
}

impl FaultResult {
    /// What the fault did.
    pub fn cause(&self) -> Cause {
        let verb = match self.kind {
            FaultKind::Kill => Verb::Killed,
            FaultKind::PowerLoss => Verb::LostPower,
            FaultKind::Restart => Verb::Restarted,
            FaultKind::Pause => Verb::Paused,
            _ => return Cause::Other(self.what.clone()),
        };
        Cause::Nodes(verb, self.nodes.clone())
    }

    /// What the fault cost.
    pub fn cost(&self) -> Cost {
        let effect = |outage_us| WriteEffect::of(outage_us, self.workload_stalled);
        let is_late = self.gap_us.is_some() && self.gap_us != self.first_gap_us;
        let late = is_late.then(|| LateOutage {
            after_us: self.outage.map(|outage| outage.from_us.saturating_sub(self.at_mono_us)),
            first: self.first_gap_us.map(|first_us| effect(Some(first_us))),
        });
        Cost {
            causes: vec![self.cause()],
            doubt: self.doubt(),
            writes: self.pause_us.or(self.gap_us).map(|_| effect(self.gap_us)),
            late,
            partial: self.partial_outage,
            same_outage_as: self.same_outage_as,
            lost_quorum: self.lost_quorum,
            outage_after_us: self.later_gap_us,
            leadership: self.leader_after.map_or(Leadership::Unknown, Leadership::Leader),
        }
    }

    /// The fault's cost as one line, or why it was skipped.
    pub fn sentence(&self) -> String {
        if self.outcome == FaultOutcome::Skipped {
            return format!("{} skipped: {}", self.kind.title(), self.reason);
        }
        self.cost().to_string()
    }

    fn doubt(&self) -> Option<String> {
        let reason = &self.reason;
        if self.took_effect() {
            None
        } else if self.has_evidence() {
            Some(format!("but {reason}"))
        } else if reason.is_empty() {
            Some("without evidence of an effect".to_owned())
        } else {
            Some(format!("without evidence of an effect ({reason})"))
        }
    }
}
