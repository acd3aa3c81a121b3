//! The cluster file of a run. Every run has a new cluster, which may take its settings from the
//! user's file.

use raft_config::settings::READY_TIMEOUT;
use raft_config::{ClusterSpec, TlsMode};
use raft_console::units::HumanDuration;
use serde_yaml::Value;

use super::{DIR_HINT, Run};
use crate::exit::Failure;
use crate::plan::{Fault, NO_SNAPSHOTS, Scenario, Timing};
use crate::process::ownership::MADE_BY_RUN;
use crate::process::scratch_cluster::ScratchCluster;

/// The sections of the user's file that a run takes. The others describe where one particular
/// cluster is, and who may access it.
const SECTIONS: [&str; 4] = ["raft", "storage", "etcd", "runner"];

impl Run {
    /// Whether all connections use TLS, with certificates that are generated for the run.
    pub(super) fn uses_tls(&self) -> bool {
        let has_tls = |file: &ClusterSpec| matches!(file.tls, TlsMode::On(_));
        self.tls || self.settings.as_ref().is_some_and(has_tls)
    }

    pub(super) fn write_cluster_file(
        &self,
        prepared_for: &Scenario,
        ids: u16,
    ) -> Result<ClusterSpec, Failure> {
        let mut yaml = self.own_settings(prepared_for);
        if let Some(file) = &self.settings {
            yaml = with_settings_of(file, &yaml)?;
        }
        let cluster = ScratchCluster {
            dir: &self.dir,
            header: MADE_BY_RUN,
            hint: DIR_HINT,
            name: &self.scenario.name,
            nodes: self.scenario.nodes,
            ids,
            base_port: None,
            settings: &yaml,
        };
        cluster.write()
    }

    /// The settings that the run decides.
    fn own_settings(&self, prepared_for: &Scenario) -> String {
        // The snapshot thresholds are reached within seconds, so nodes recover both from snapshots
        // and from the log, and the log is compacted during the run.
        let entries = self.scenario.snapshot.0;
        let trailing = entries / 10;
        let bytes = if entries < NO_SNAPSHOTS { "8MiB" } else { "1GiB" };
        let timing = self.settings.as_ref().map_or_default(Timing::of);
        // Other systems use the timeout in their system file for startup and shutdown.
        let timeouts = if let Some(time) = self.system.custom_timeout().map(HumanDuration) {
            format!("  stop: {{grace: {time}}}\n  ready_timeout: {time}\n")
        } else {
            let configured = self.settings.as_ref().map(|file| file.runner.ready_timeout);
            let time = timing.stretch(READY_TIMEOUT.default.0).max(configured.unwrap_or_default());
            format!("  ready_timeout: {}\n", HumanDuration(time))
        };
        let timing = timing.yaml();
        // Frequent scrubs would slow down the nodes, and override the user's interval, in runs that
        // do not wait for a repair.
        let needs_scrubs = prepared_for.faults().any(Fault::needs_repair);
        let scrubs = if needs_scrubs { ", scrub_interval: 200ms" } else { "" };
        format!(
            "raft:\n{timing}  snapshot: {{entries: {entries}, bytes: {bytes}, trailing: {trailing}}}\n\
             storage: {{dir: 'n{{id}}', segment: 2MiB{scrubs}}}\n\
             runner:\n  logs: {{dir: logs}}\n{timeouts}"
        )
    }
}

/// Adds the settings of the user's file that `own` does not have.
fn with_settings_of(file: &ClusterSpec, own: &str) -> Result<String, Failure> {
    let mut merged: Value = serde_yaml::from_str(own).map_err(anyhow::Error::from)?;
    let user: Value = file.source().parse()?;
    for section in SECTIONS {
        for (key, value) in user[section].as_mapping().into_iter().flatten() {
            if merged[section][key].is_null() {
                merged[section][key] = value.clone();
            }
        }
    }
    // The new file is in another directory, which would break a relative path.
    match &file.runner.bin {
        Some(bin) => merged["runner"]["bin"] = bin.display().to_string().into(),
        None => drop(merged["runner"].as_mapping_mut().and_then(|runner| runner.remove("bin"))),
    }
    Ok(serde_yaml::to_string(&merged).map_err(anyhow::Error::from)?)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::faults::machine::MachineLimits;
    use crate::plan::builtin;
    use crate::system::SystemFile;

    #[test]
    fn a_run_takes_the_settings_of_a_file_but_not_its_directories_or_addresses() {
        let yaml = "cluster: {name: shop}\nnodes: [{id: 7, addr: '10.0.0.7:7001'}]\n\
                    raft: {election_timeout: 1-2s, command_max: 64KiB}\n\
                    storage: {dir: /var/lib/shop, quota: 32MiB}\netcd: {operations_max: 500}\n\
                    runner: {bin: bin/NAME, ready_timeout: 5m, logs: {dir: /var/log/shop}}\n";
        let file = ClusterSpec::of_text(Path::new("/etc/shop/cluster.yaml"), yaml).unwrap();
        let dir = tempfile::tempdir().unwrap();
        let scenario = builtin("kill-leader").unwrap();
        let machine = MachineLimits::default();
        let run = Run::silent(scenario, SystemFile::default(), machine, None, dir.path().into());
        let run = Run { settings: Some(file.clone()), ..run };

        let config = run.write_cluster_file(&run.scenario, 3).unwrap();
        assert_eq!(Timing::of(&config), Timing::of(&file));
        assert_eq!(config.raft.command_bytes_max, 64 << 10);
        assert_eq!(config.storage.memory, file.storage.memory);
        assert_eq!(config.storage.quota, file.storage.quota);
        assert_eq!(config.etcd, file.etcd);
        assert_eq!(config.runner.bin, Some("/etc/shop/bin/NAME".into()));
        assert_eq!(config.runner.ready_timeout, file.runner.ready_timeout);
        assert_eq!(config.runner.logs_dir, dir.path().join("logs"));
        for node in &config.nodes {
            assert!(node.data_dir.starts_with(&dir) && node.peer.starts_with("127.0.0.1:"));
        }
    }
}
