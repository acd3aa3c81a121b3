//! Says in a sentence what a fault did: `n2 killed; writes stopped for 48 ms; n1 leads`.

use std::time::Duration;

use super::fault_results::is_effect;
use super::results::FaultResult;
use crate::events::{Shown, outage_in_words};
use crate::faults::record::Outcome;
use crate::output::TextWidth;

impl FaultResult {
    /// The line that the terminal shows for the fault while the run goes on.
    pub(crate) fn line(&self, begun_us: u64, width: TextWidth) -> String {
        width.fold(&format!("{}  {}", self.number_and_time(begun_us), self.sentence()), 16)
    }

    /// The number of the fault, counted from 1, and its time since the start of the load.
    pub(super) fn number_and_time(&self, begun_us: u64) -> String {
        let at = Duration::from_micros(self.at_mono_us.saturating_sub(begun_us));
        format!("{:>4} {:>7.2} s", self.number + 1, at.as_secs_f64())
    }

    /// The fault, the outage, and the leader after it, as far as they are known.
    pub(super) fn sentence(&self) -> String {
        let happened = match self.outcome {
            Outcome::Installed => self.happened(),
            Outcome::Skipped => return format!("{} skipped: {}", self.name(), self.reason),
            Outcome::Indeterminate => {
                format!("{}, without evidence of an effect ({})", self.happened(), self.reason)
            }
        };
        let outage = match self.same_outage_as {
            Some(other) => Some(format!("same outage as #{}", other + 1)),
            None => self.pause_us.map(|_| self.outage_text()),
        };
        let later = self.later_gap_us;
        let later =
            later.map(|later| format!("after its end, writes stopped for {}", Shown(later)));
        let leader = self.leader_after.map(|leader| format!("n{leader} leads"));
        let parts = [Some(happened), outage, later, leader];
        parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
    }

    /// The longest write outage during the fault. If it began too late to be an effect of the fault alone, the
    /// text says when.
    fn outage_text(&self) -> String {
        let text = outage_in_words(self.gap_us);
        let late = self.outage.filter(|outage| !is_effect(*outage, self.at_mono_us));
        let Some(late) = late else { return text };
        let after = Shown(late.from_us.saturating_sub(self.at_mono_us));
        if self.first_gap_us.is_none() {
            return format!("{after} later, {text}");
        }
        let first = outage_in_words(self.first_gap_us);
        format!("{first}, and {after} later for {}", Shown(late.length_us()))
    }

    fn name(&self) -> String {
        self.kind.replace('_', " ")
    }

    fn happened(&self) -> String {
        let nodes: Vec<String> = self.nodes.iter().map(|id| format!("n{id}")).collect();
        let nodes = nodes.join(" ");
        match self.kind {
            "kill" => format!("{nodes} killed"),
            "power_loss" => format!("{nodes} lost power"),
            "restart" => format!("{nodes} restarted"),
            "pause" => format!("{nodes} paused"),
            _ => self.what.clone(),
        }
    }
}
