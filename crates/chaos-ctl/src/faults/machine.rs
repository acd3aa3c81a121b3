//! Detects which faults this machine cannot inject, before a run or a search is planned.

use std::collections::BTreeMap;
use std::path::Path;

use chaos_intercept::{check_disks, check_links, check_syncs};
use serde::{Deserialize, Serialize};

use super::capabilities::{NO_FAKETIME, faketime};
use crate::exit::Failure;
use crate::output::TextWidth;
use crate::plan::{Fault, Requirement, Step, Trigger};
use crate::system::adapter::Injection;
use crate::system::{SystemFile, exe_path};

/// For each group of faults, why this machine cannot inject it. The default has no limits.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct MachineLimits {
    pub(crate) links: Option<String>,
    /// Why fsyncs cannot be intercepted. If this is set, so is `power_losses`.
    pub(crate) syncs: Option<String>,
    pub(crate) power_losses: Option<String>,
    pub(crate) clocks: Option<String>,
}

impl MachineLimits {
    /// The limits for a system whose data will be in `dir`, which need not exist yet.
    pub(crate) fn probe(system: &SystemFile, dir: &Path) -> Result<Self, Failure> {
        if system.adapter().injection() == Injection::Launcher {
            return Self::for_launcher(dir);
        }
        let clocks = faketime().is_none().then(|| NO_FAKETIME.to_owned());
        Ok(Self { clocks, ..Self::default() })
    }

    /// The limits for all systems whose nodes run under a launcher.
    pub(crate) fn for_launcher(dir: &Path) -> Result<Self, Failure> {
        let program = exe_path()?;
        let dir = std::path::absolute(dir).map_err(anyhow::Error::from)?;
        let dir = dir.ancestors().find(|dir| dir.is_dir()).unwrap_or(&dir);
        let power_losses = check_disks(&program, dir).err();
        let syncs = power_losses.as_ref().and_then(|_| check_syncs(&program, dir).err());
        Ok(Self { links: check_links(&program).err(), syncs, power_losses, clocks: None })
    }

    /// Why this machine cannot inject a fault. `None` if it can.
    pub(crate) fn unsupported_reason(&self, fault: &Fault) -> Option<&str> {
        match fault.needs() {
            Requirement::Net => self.links.as_deref(),
            Requirement::Disk if matches!(fault, Fault::SlowDisk(_)) => self.syncs.as_deref(),
            // Under a launcher, a disk error is followed by a power loss.
            Requirement::Disk => self.power_losses.as_deref(),
            Requirement::Clock => self.clocks.as_deref(),
            Requirement::Log | Requirement::None => None,
        }
    }

    /// Why this machine cannot run a step or its sequence as planned. `None` if it can.
    pub(crate) fn step_skip_reason(&self, step: &Step) -> Option<&str> {
        step.sequence().find_map(|step| {
            let awaits_sync = step.after == Some(Trigger::Sync);
            self.unsupported_reason(&step.fault).or(self.syncs.as_deref().filter(|_| awaits_sync))
        })
    }

    /// The paragraphs that precede the output of a run or a search.
    pub(crate) fn warnings(&self, width: TextWidth) -> Vec<String> {
        self.lines().iter().map(|line| width.fold(&format!("warning: {line}"), 9) + "\n").collect()
    }

    /// One line for each reason: `no partitions, no link faults: REASON`.
    pub(crate) fn lines(&self) -> Vec<String> {
        let mut by_reason = BTreeMap::<&str, Vec<&str>>::new();
        for (faults, reason) in [
            ("no partitions, no link faults", &self.links),
            ("no power losses, no disk errors", &self.power_losses),
            ("no slow disks", &self.syncs),
            ("no clock faults", &self.clocks),
        ] {
            if let Some(reason) = reason {
                by_reason.entry(reason).or_default().push(faults);
            }
        }
        by_reason
            .iter()
            .map(|(reason, faults)| format!("{}: {reason}", faults.join(", ")))
            .collect()
    }
}
