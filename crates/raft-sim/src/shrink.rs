//! Shrinking: reduces a failing plan to the shortest one that fails in the same way.
//!
//! The shrinker removes actions, fault classes, clients and machines, resets settings to their
//! baseline values, and shortens durations, as long as the plan still violates the same property.

use std::collections::BTreeSet;

use crate::plan::{Plan, Recovery};
use crate::scenario::Scenario;
use crate::word::{Span, Word as _};

/// A violation's signature: the property and, for an assertion, the text before the first number.
pub fn kind_of(violation: &str) -> &str {
    const ASSERTION: &str = "no assertion fails: ";
    match violation.strip_prefix(ASSERTION) {
        Some(description) => {
            let prefix_len =
                description.find(|character: char| character.is_ascii_digit() || character == '\n');
            &violation[..ASSERTION.len() + prefix_len.unwrap_or(description.len())]
        }
        None => violation.split(": ").next().unwrap_or_default(),
    }
}

/// Shrinks a failing plan in at most this many trials. `fails` executes a plan, and returns whether
/// it fails in the same way.
pub fn shrink(plan: Plan, trials: u64, fails: impl FnMut(&Plan) -> bool) -> Plan {
    let mut shrinker = Shrinker { best: plan, trials, fails };
    loop {
        let before = shrinker.best.to_string();
        shrinker.drop_acts();
        shrinker.simplify_recovery();
        shrinker.shorten_fault_phase();
        shrinker.drop_faults_and_clients();
        shrinker.use_fewer_machines();
        shrinker.reset_settings();
        shrinker.shorten_spans();
        if shrinker.trials == 0 || shrinker.best.to_string() == before {
            return shrinker.best;
        }
    }
}

struct Shrinker<F> {
    best: Plan,
    trials: u64,
    fails: F,
}

/// Settings that determine the participants and the length of a run. The shrinker reduces them step
/// by step instead of resetting them.
const SIZES: &[&str] = &[
    "seed",
    "nodes",
    "learners",
    "spares",
    "faults",
    "faults_us",
    "clients",
    "client_ops",
    "sabotage",
];

impl<F: FnMut(&Plan) -> bool> Shrinker<F> {
    /// Keeps a plan as the best plan if it still fails.
    fn attempt(&mut self, plan: Plan) -> bool {
        if self.trials == 0 {
            return false;
        }
        self.trials -= 1;
        let fails = (self.fails)(&plan);
        if fails {
            self.best = plan;
        }
        fails
    }

    fn attempt_setting(&mut self, name: &str, value: &str) -> bool {
        let Some(scenario) = self.best.scenario.with(name, value) else { return false };
        self.attempt(Plan { scenario, ..self.best.clone() })
    }

    /// Removes ever smaller ranges of actions (delta debugging), starting from the end.
    fn drop_acts(&mut self) {
        let mut chunk_length = self.best.acts.len();
        while chunk_length > 0 {
            let mut end = self.best.acts.len();
            while end > 0 {
                let start = end.saturating_sub(chunk_length);
                let mut plan = self.best.clone();
                drop(plan.acts.drain(start..end));
                self.attempt(plan);
                end = start;
            }
            chunk_length /= 2;
        }
    }

    fn simplify_recovery(&mut self) {
        if self.best.recovery != Recovery::All {
            let plan = Plan { recovery: Recovery::All, ..self.best.clone() };
            self.attempt(plan);
        }
    }

    /// Shortens the fault phase, but not past the last action.
    fn shorten_fault_phase(&mut self) {
        for eighths in [0, 2, 4, 6, 7] {
            let minimum = self.best.acts.last().map_or(0, |planned| planned.at.0 + 1);
            let current = self.best.scenario.faults_us;
            let earlier = minimum + current.saturating_sub(minimum) / 8 * eighths;
            if earlier < current && self.attempt_setting("faults_us", &earlier.to_string()) {
                return;
            }
        }
    }

    fn drop_faults_and_clients(&mut self) {
        for fault in self.best.scenario.faults.clone() {
            let mut subset = self.best.scenario.faults.clone();
            subset.remove(&fault);
            self.attempt_setting("faults", &subset.show());
        }
        for client in self.best.scenario.clients.clone() {
            let mut subset: BTreeSet<u64> = self.best.scenario.clients.clone();
            subset.remove(&client);
            self.attempt_setting("clients", &subset.show());
        }
        for ops in [0, 1, 2, 4, 8, 16, 32, 64] {
            if ops < self.best.scenario.client_ops
                && self.attempt_setting("client_ops", &ops.to_string())
            {
                break;
            }
        }
    }

    fn use_fewer_machines(&mut self) {
        for name in ["spares", "learners", "nodes"] {
            for count in 0..7_u64 {
                let settings = self.best.scenario.settings();
                let current = settings.iter().find(|(known, _)| *known == name);
                let current: u64 =
                    current.and_then(|(_, value)| value.parse().ok()).unwrap_or_default();
                if current <= count || self.attempt_setting(name, &count.to_string()) {
                    break;
                }
            }
        }
    }

    /// Resets all other settings to their baseline values.
    fn reset_settings(&mut self) {
        let plain = Scenario::plain().settings();
        for ((name, value), (_, current)) in plain.iter().zip(self.best.scenario.settings()) {
            if !SIZES.contains(name) && *value != current {
                self.attempt_setting(name, value);
            }
        }
    }

    /// Halves the durations of actions.
    fn shorten_spans(&mut self) {
        for position in 0..self.best.acts.len() {
            loop {
                let mut plan = self.best.clone();
                let Some(Span(us)) = plan.acts[position].act.span() else { break };
                *us /= 2;
                if *us < 1_000 || !self.attempt(plan) {
                    break;
                }
            }
        }
    }
}
