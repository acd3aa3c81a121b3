//! The evidence at the end of a run.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chaos_files::fault::FaultResult;
use chaos_files::load_report::LoadReport;
use raft_config::ClusterSpec;

use super::history::CheckedHistory;
use super::logs::{LogEntries, Logs};
use crate::NodeId;
use crate::events::Summary;
use crate::exit::{Failure, ProgramExit};
use crate::plan::{Scenario, Timing};
use crate::record::FaultRecord;
use crate::store_load::StoreHistory;
use crate::store_load::deadline_clients::RequestLog;
use crate::supervisor::HashComparison;
use crate::system::System;
use crate::system::raft::contents::Contents;

/// The reports of the clients. If one client was killed and has no report, the other report is
/// still used.
#[derive(Debug, Default)]
pub(crate) struct ClientResults {
    pub(crate) registers: Option<LoadReport>,
    pub(crate) lists: Option<LoadReport>,
    /// `None` if the client is a script, which has no transactions, watches or leases.
    pub(crate) store: Option<StoreHistory>,
    /// The requests that must all succeed. `None` if no client has sent such requests.
    pub(crate) requests: Option<RequestLog>,
}

impl ClientResults {
    /// The report of the client that records the history.
    pub(super) fn recorder(&self, system: &System) -> Option<&LoadReport> {
        if system.file.has_one_workload() { self.lists.as_ref() } else { self.registers.as_ref() }
    }

    /// The CPU time that client scripts used for the workloads.
    pub(crate) fn script_cpu_time(&self) -> Duration {
        self.registers.iter().chain(&self.lists).map(|report| report.cpu.scripts).sum()
    }

    /// Why the history may be incomplete. `None` if it is complete.
    pub(super) fn missing(&self, system: &System) -> Option<String> {
        match self.recorder(system) {
            None => Some("the clients did not finish".to_owned()),
            Some(recorder) => {
                let reason = recorder.history_error.as_ref()?;
                Some(format!("the history is incomplete: {reason}"))
            }
        }
    }
}

/// The description of a run.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts about a run")]
pub(crate) struct RunDescription {
    pub(crate) scenario: Scenario,
    /// Whether the limits in the scenario are not the user's.
    pub(crate) has_builtin_limits: bool,
    pub(crate) seed: u64,
    pub(crate) repro: String,
    /// When the run ended, on the wall clock.
    pub(crate) wall: String,
    /// When the workload started and ended, on the monotonic clock.
    pub(crate) start_us: u64,
    pub(crate) ended_us: u64,
    pub(crate) program: PathBuf,
    pub(crate) debug_build: bool,
    /// The percentage of CPU time that other processes used during the run, if known.
    pub(crate) others_percent: Option<u32>,
    /// The system under test.
    pub(crate) system: System,
    /// `None` for a third-party system.
    pub(crate) timing: Option<Timing>,
    /// Whether the nodes have reported their terms.
    pub(crate) has_terms: bool,
    /// Whether the nodes have reported their applied indexes.
    pub(crate) has_applied: bool,
    /// The version that the nodes reported, if it differs from this binary's.
    pub(crate) version: Option<String>,
    pub(crate) config: ClusterSpec,
}

/// All evidence of a run.
#[derive(Debug)]
pub(crate) struct Findings {
    pub(crate) run: RunDescription,
    /// The verdict based on the nodes alone.
    pub(crate) cluster: ProgramExit,
    /// Whether the cluster was healthy when the final reads ended.
    pub(crate) is_responsive: bool,
    /// Errors that ended the run early or made its evidence incomplete.
    pub(crate) errors: Vec<Failure>,
    /// The error if the real disk that holds the run directory is full.
    pub(crate) full_disk: Option<Failure>,
    /// The error if a script of a custom fault did not finish.
    pub(crate) script_failure: Option<Failure>,
    /// Whether a third-party node's files may still be damaged.
    pub(crate) has_flipped_bits: bool,
    pub(crate) hashes: HashComparison,
    pub(crate) summary: Summary,
    pub(crate) records: Vec<FaultRecord>,
    /// The outage threshold with which faults were reported during the run.
    pub(crate) outage_min_us: Option<u64>,
    /// The fault types that this machine does not support, with the reasons.
    pub(crate) missing: BTreeMap<&'static str, String>,
    pub(crate) clients: ClientResults,
    pub(crate) nodes: Vec<NodeId>,
    /// Every member's final contents, if the system allows a client to read them.
    pub(crate) contents: Option<Contents>,
    /// The result of reading the Raft logs, or the reason why the system has none to read.
    pub(crate) logs: Result<(Logs, LogEntries), &'static str>,
    /// The index up to which the logs were read. `None` if the nodes were not compared.
    pub(crate) until: Option<u64>,
}

/// The evidence that the checks use.
pub(super) struct Evidence<'a> {
    pub(crate) findings: &'a Findings,
    pub(super) checked: &'a CheckedHistory,
    pub(crate) faults: &'a [FaultResult],
    pub(crate) dir: &'a Path,
}

impl Evidence<'_> {
    /// Whether the scenario plans no faults. False if faults were planned but never occurred.
    pub(super) fn is_fault_free(&self) -> bool {
        self.findings.run.scenario.is_fault_free()
    }
}

/// The evidence for a fault-related check in a fault-free run.
pub(super) const NO_FAULTS: &str = "the scenario has no faults";

/// The minimum number of acknowledged writes for a pass.
pub(super) const WRITES_MIN: u64 = 100;
