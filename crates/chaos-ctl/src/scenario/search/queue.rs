//! Decides which run of a search comes next.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;

use super::table::Table;
use super::{Search, order, swarm};
use crate::plan::{Fault, Scenario};
use crate::system::Promise;

/// After this fraction of its time, a search enables `strict_renames`: power losses then also
/// revert directory changes, as POSIX allows.
const STRICT_START_FRACTION: f64 = 0.8;

pub(super) struct Queue<'a> {
    search: &'a Search,
    scenarios: &'a [Scenario],
    order: Box<dyn Iterator<Item = &'a Scenario> + 'a>,
    /// The runs that were cancelled. They come before any new run.
    pub(super) cancelled: VecDeque<Scenario>,
    next_seed: u64,
    /// The names of the scenarios that have had a turn.
    started: BTreeSet<&'a str>,
    has_tried_strict_renames: bool,
    /// Whether the nodes fail to start under the seccomp filter for disk faults.
    rejects_disk_filter: bool,
}

impl<'a> Queue<'a> {
    pub(super) fn new(search: &'a Search, scenarios: &'a [Scenario]) -> Self {
        Self {
            search,
            scenarios,
            order: Box::new(order::order(scenarios)),
            cancelled: VecDeque::new(),
            next_seed: search.seed,
            started: BTreeSet::new(),
            has_tried_strict_renames: false,
            rejects_disk_filter: false,
        }
    }

    /// The next scenario, with its seed. `None` if no scenario can run.
    pub(super) fn next(&mut self, elapsed: Duration, table: &Table) -> Option<Scenario> {
        let Search { system, duration, skipped, .. } = self.search;
        let can_run =
            |scenario: &&Scenario| !(self.rejects_disk_filter && system.filters_disks(scenario));
        self.cancelled.retain(|scenario| can_run(&scenario));
        if let Some(scenario) = self.cancelled.pop_front() {
            return Some(scenario);
        }

        // The order is endless, so at least one scenario must be able to run.
        self.scenarios.iter().find(can_run)?;
        let is_late = duration.mul_f64(STRICT_START_FRACTION) <= elapsed;
        let is_strict = is_late && !table.is_unproven(Promise::Durable);
        let first_strict = self
            .scenarios
            .iter()
            .filter(can_run)
            .find(|scenario| self.has_strict_variant(scenario));
        let scenario = match first_strict {
            Some(scenario) if is_strict && !self.has_tried_strict_renames => scenario,
            _ => self.order.find(can_run)?,
        };
        let is_first_turn = self.started.insert(&scenario.name);
        let strict_renames = is_strict && self.has_strict_variant(scenario);
        self.has_tried_strict_renames |= strict_renames;

        let seed = self.next_seed;
        self.next_seed = seed.wrapping_add(1);
        let mut scenario = Scenario { seed: Some(seed), strict_renames, ..scenario.clone() };
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        swarm::vary(&mut scenario, system, skipped, &mut random);
        if system.nodes.is_none() && !is_first_turn {
            order::resize(&mut scenario, &mut random);
        }
        Some(scenario)
    }

    /// Excludes all scenarios that need the seccomp filter for disk faults, if it may have kept the
    /// nodes of this one from starting, and other scenarios remain. Returns whether it did.
    pub(super) fn exclude_disk_faults(&mut self, failed: &Scenario, table: &mut Table) -> bool {
        let needs_filter = |scenario: &Scenario| self.search.system.filters_disks(scenario);
        if !needs_filter(failed) || self.scenarios.iter().all(needs_filter) {
            return false;
        }
        for scenario in self.scenarios.iter().filter(|scenario| needs_filter(scenario)) {
            let reason = "the nodes did not start under the seccomp filter for disk faults";
            table.exclude(&scenario.name, reason);
        }
        self.rejects_disk_filter = true;
        true
    }

    /// Whether `strict_renames` makes a difference for a scenario.
    fn has_strict_variant(&self, scenario: &Scenario) -> bool {
        let system = &self.search.system;
        let loses_power = scenario.faults().any(|fault| matches!(fault, Fault::PowerLoss(_)));
        loses_power && !system.strict_names && system.filters_disks(scenario)
    }
}
