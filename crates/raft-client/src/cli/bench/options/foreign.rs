//! Adapts the options to a third-party cluster that `chaos-ctl` runs.

use chaos_files::foreign::{ForeignCluster, write_only_notice};
use raft_bench::{Kind, Sizes, System};
use raft_config::discovery;

use super::{BenchArguments, DEFAULT_ATTEMPT_TIMEOUT, DEFAULT_VALUES, ReadConsistency, Readers};
use crate::cli::Failure;
use crate::cli::target::ClusterTarget;

impl BenchArguments {
    /// Selects the client of the target's system. Rejects options that it cannot honour.
    pub(in super::super) fn adapted_to(&self, target: &ClusterTarget) -> Result<Self, Failure> {
        let mut adapted = self.clone();
        // `--system etcd` does not refer to a cluster of another system.
        let is_meant =
            |foreign: &&ForeignCluster| foreign.clients.is_empty() || !self.targets_etcd();
        let Some(foreign) = target.foreign.as_ref().filter(is_meant) else { return Ok(adapted) };
        let name = &foreign.system;
        if !target.spec.as_ref().is_some_and(discovery::is_run) {
            let hint = "start it with `chaos-ctl up --system FILE`";
            return Err(Failure::usage(
                format!("the cluster of {name} is not running"),
                Some(hint),
            ));
        }

        adapted.foreign = Some(foreign.clone());
        if foreign.clients.is_empty() {
            adapted.system = System::Etcd;
        } else {
            adapted.client.clone_from(&foreign.clients);
            adapted.client_log = Some(foreign.client_log.clone());
        }
        adapted.choose_defaults(foreign);
        match adapted.unsupported(foreign) {
            Some(reason) => Err(Failure::usage(format!("cannot benchmark {name}: {reason}"), None)),
            None => Ok(adapted),
        }
    }

    fn choose_defaults(&mut self, foreign: &ForeignCluster) {
        let has_workload = self.mix.is_some() || self.put || self.propose || self.write_once;
        self.append |= foreign.supports("append") && !has_workload;
        // Only our store has sessions, but any store can read its keys back.
        if self.verify && foreign.supports("get") && self.mix.is_none() && self.history.is_none() {
            self.verify = false;
            self.write_once = true;
        }
        let is_scripted_store = self.uses_external_clients() && foreign.supports("put");
        if is_scripted_store && !foreign.supports("delete") {
            self.keep_keys.get_or_insert(None);
        }
        if let Some(bytes) = foreign.value_bytes_max.and_then(|max| usize::try_from(max).ok())
            && self.value_size == DEFAULT_VALUES
        {
            let bytes = bytes.min(DEFAULT_VALUES.max);
            self.value_size = Sizes { min: bytes, max: bytes };
        }
    }

    /// Why the system cannot run this workload. `None` if it can.
    fn unsupported(&self, foreign: &ForeignCluster) -> Option<String> {
        if foreign.is_untrusted && self.uses_external_clients() {
            return Some("another user has started it, and chosen its client script".to_owned());
        }
        let mix = self.shape().mix;
        let reads = (self.readers > 0).then_some(Kind::Get);
        if let Some(kind) = mix.kinds().chain(reads).find(|kind| !foreign.supports(kind.name())) {
            return Some(format!("its client does not support `{}`", kind.name()));
        }
        if foreign.is_write_only() && (self.verify || self.write_once || self.final_reads) {
            return Some("its client is write-only, so no write can be read back".to_owned());
        }
        if let Some(max) = foreign.value_bytes_max.filter(|max| *max < self.value_size.max as u64) {
            return Some(format!("its system file limits a value to {max} bytes"));
        }
        if self.verify && foreign.supports("list") {
            return Some(
                "instead of --verify, use --history FILE, which checks the lists".to_owned(),
            );
        }
        let built_in_options = [
            ("--pipeline", self.pipeline > 1),
            ("--connections", self.connections.is_some()),
            ("--consistency", self.consistency != ReadConsistency::Linearizable),
            ("--read-from", self.read_from != Readers::Leader),
            ("--attempt-timeout", self.attempt_timeout != DEFAULT_ATTEMPT_TIMEOUT),
            ("--calibrate", self.calibrate.is_some()),
        ];
        if let Some((option, _)) = built_in_options.into_iter().find(|(_, is_set)| *is_set)
            && self.uses_external_clients()
        {
            return Some(format!("{option} does not apply to a client script"));
        }
        (self.until_faults.is_some() && !foreign.supports("status"))
            .then(|| "--until-faults needs a client that supports `status`".to_owned())
    }

    pub(super) fn is_write_only(&self) -> bool {
        self.foreign.as_ref().is_some_and(ForeignCluster::is_write_only)
    }

    /// Says what a write-only client cannot show. `None` for other clients.
    pub(in super::super) fn write_only_notice(&self) -> Option<String> {
        let foreign = self.foreign.as_ref().filter(|foreign| foreign.is_write_only())?;
        Some(write_only_notice(foreign.supports("append")))
    }
}
