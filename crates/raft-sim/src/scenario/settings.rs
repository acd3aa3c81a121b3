//! Access to scenario settings by name. Plans list them, and the shrinker resets them one by one.

use std::collections::BTreeSet;

use raft_replica::FORMAT_VERSION_MAX;

use super::workload::APPLICATIONS_MAX;
use super::{Fault, MACHINES_MAX, Sabotage, Scenario, Workload};
use crate::word::{Word, named};

/// A setting of any type.
trait Setting {
    fn show(&self) -> String;
    fn set(&mut self, word: &str) -> Result<(), String>;
}

impl<T: Word> Setting for T {
    fn show(&self) -> String {
        Word::show(self)
    }

    fn set(&mut self, word: &str) -> Result<(), String> {
        *self = T::read(word)?;
        Ok(())
    }
}

impl Word for Fault {
    fn show(&self) -> String {
        format!("{self:?}")
    }

    fn read(word: &str) -> Result<Self, String> {
        named(Self::ALL, word)
    }
}

impl Word for Option<Sabotage> {
    fn show(&self) -> String {
        self.map_or("-".to_owned(), |sabotage| format!("{sabotage:?}"))
    }

    fn read(word: &str) -> Result<Self, String> {
        if word == "-" { Ok(None) } else { named(Sabotage::ALL, word).map(Some) }
    }
}

impl Scenario {
    /// All settings with their names.
    fn table(&mut self) -> Vec<(&'static str, &mut dyn Setting)> {
        let core = &mut self.template.core;
        vec![
            ("seed", &mut self.seed),
            ("nodes", &mut self.nodes),
            ("learners", &mut self.learners),
            ("spares", &mut self.spares),
            ("faults_us", &mut self.faults_us),
            ("faults", &mut self.faults),
            ("fault_gap_us", &mut self.fault_gap_us),
            ("operator_changes", &mut self.habits.changes),
            ("operator_transfers", &mut self.habits.transfers),
            ("operator_gap_us", &mut self.habits.gap_us),
            ("hints_permille", &mut self.hints_permille),
            ("clients", &mut self.clients),
            ("client_ops", &mut self.client_ops),
            ("keys", &mut self.keys),
            ("padding", &mut self.padding),
            ("quota", &mut self.quota),
            ("empty_founders", &mut self.wipes_initial_members),
            ("lasting_distance_us", &mut self.conditions.distance_us),
            ("lasting_slowness_us", &mut self.conditions.slowness_us),
            ("drill", &mut self.drill),
            ("bandwidth", &mut self.bandwidth),
            ("slow_machine", &mut self.slow_machine),
            ("think_us", &mut self.think_us),
            ("delay_us", &mut self.delay_us),
            ("loss_permille", &mut self.loss_permille),
            ("write_us", &mut self.write_us),
            ("notice_us", &mut self.notice_us),
            ("sabotage", &mut self.sabotage),
            ("level", &mut self.format_version),
            ("names", &mut self.has_names),
            ("revisions", &mut self.workload.has_revisions),
            ("revisions_at_once", &mut self.workload.starts_with_revisions),
            ("long_history", &mut self.workload.has_long_history),
            ("writers", &mut self.workload.writers),
            ("watchers", &mut self.workload.watchers),
            ("holders", &mut self.workload.holders),
            ("users", &mut self.workload.has_users),
            ("wal_backlog", &mut self.driver_limits.wal_backlog),
            ("parked_bytes", &mut self.driver_limits.parked_bytes),
            ("buffer_bytes", &mut self.buffer_bytes),
            ("unpaced_bytes", &mut self.driver_limits.unpaced_bytes),
            ("memory_peaks", &mut self.has_memory_peaks),
            ("subscribers", &mut self.subscribers),
            ("priorities", &mut self.priorities),
            ("heartbeat", &mut core.heartbeat),
            ("election_timeout", &mut core.election_timeout),
            ("election_jitter", &mut core.election_jitter),
            ("append_bytes_max", &mut core.append_bytes_max),
            ("append_entries_max", &mut core.append_entries_max),
            ("inflight_messages_max", &mut core.inflight_messages_max),
            ("inflight_bytes_max", &mut core.inflight_bytes_max),
            ("uncommitted_bytes_max", &mut core.uncommitted_bytes_max),
            ("snapshot_chunk_bytes", &mut core.snapshot_chunk_bytes),
            ("trailing_entries", &mut core.trailing_entries),
            ("fast_failover", &mut core.fast_failover),
            ("failover_stagger", &mut core.failover_stagger),
            ("transfer_lag_bytes_max", &mut core.transfer_lag_bytes_max),
            ("apply_bytes_max", &mut core.apply_bytes_max),
            ("apply_lag_bytes_max", &mut core.apply_lag_bytes_max),
            ("segment_bytes", &mut self.template.segment_bytes),
            ("snapshot_entries", &mut self.template.snapshot_entries),
            ("snapshot_bytes", &mut self.template.snapshot_bytes),
            ("session_ttl_ms", &mut self.template.session_ttl_ms),
            ("check_interval", &mut self.template.check_interval),
        ]
    }

    /// The name and the value of every setting.
    pub fn settings(&self) -> Vec<(&'static str, String)> {
        let mut copy = self.clone();
        copy.table().into_iter().map(|(name, setting)| (name, setting.show())).collect()
    }

    /// The baseline scenario with these overrides. Each has a line number, a name and a value.
    pub(crate) fn with_settings<'a>(
        settings: impl IntoIterator<Item = (usize, &'a str, &'a str)>,
    ) -> Result<Self, String> {
        let mut scenario = Self::plain();
        let mut seen = BTreeSet::new();
        for (line, name, value) in settings {
            if !seen.insert(name) {
                return Err(format!("line {line}: duplicate setting {name}"));
            }
            scenario.set(name, value).map_err(|reason| format!("line {line}: {name}: {reason}"))?;
        }
        scenario.check()?;
        scenario.update_derived();
        Ok(scenario)
    }

    /// The same scenario with a different value for a setting, or `None` if the result is not
    /// valid.
    pub(crate) fn with(&self, name: &str, value: &str) -> Option<Self> {
        let mut scenario = self.clone();
        scenario.set(name, value).ok()?;
        scenario.check().ok()?;
        scenario.update_derived();
        Some(scenario)
    }

    fn set(&mut self, name: &str, value: &str) -> Result<(), String> {
        let found = self.table().into_iter().find(|(known, _)| *known == name);
        let (_, setting) = found.ok_or("unknown setting")?;
        setting.set(value)
    }

    fn check(&self) -> Result<(), String> {
        let Self { nodes, learners, spares, .. } = *self;
        let machines = nodes.checked_add(spares).filter(|&machines| machines <= MACHINES_MAX);
        if machines.is_none() || nodes <= learners {
            return Err(format!(
                "a cluster needs 1 to {MACHINES_MAX} machines, and at least one voter"
            ));
        }
        if self.clients.is_empty() || self.keys == 0 || self.think_us == 0 {
            return Err("clients, keys and think_us must not be 0".to_owned());
        }
        if self.driver_limits.wal_backlog == 0 || self.buffer_bytes == 0 {
            return Err("wal_backlog and buffer_bytes must not be 0".to_owned());
        }
        if self.wipes_initial_members && self.conditions.is_enabled() {
            return Err("empty_founders cannot be combined with lasting conditions".to_owned());
        }
        let Workload { writers, watchers, holders, .. } = self.workload;
        if APPLICATIONS_MAX < writers.max(watchers).max(holders) {
            return Err(format!(
                "writers, watchers and holders must be at most {APPLICATIONS_MAX}"
            ));
        }
        if !(1..=FORMAT_VERSION_MAX).contains(&self.format_version) {
            return Err(format!("level must be 1 to {FORMAT_VERSION_MAX}"));
        }
        if self.habits.gap_us == 0 || self.template.core.heartbeat.is_zero() {
            return Err("operator_gap_us and heartbeat must not be 0".to_owned());
        }
        Ok(())
    }
}
