//! The termination log, in which a node reports why it exited. See `docs/reference/nodes.md`.

use std::fs;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::node_process::Exit;

/// The environment variable that specifies the file. Binaries that do not support it write no file.
pub(crate) const VARIABLE: &str = "RAFT_EXIT_FILE";

/// The exit code after a fatal error in a running or stopping node.
const FATAL_ERROR: i32 = 1;
/// The exit code after a failed start.
const START_FAILED: i32 = 2;

/// An exit that a fault may cause, identified by its exit code and reported cause.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ExitKind {
    codes: &'static [i32],
    cause: &'static str,
}

impl ExitKind {
    /// A node could not open a file.
    pub(crate) const OPEN_FILES: Self =
        Self { codes: &[FATAL_ERROR, START_FAILED], cause: "open_files" };
    /// A node's disk reported an error.
    pub(crate) const DISK_ERROR: Self =
        Self { codes: &[FATAL_ERROR, START_FAILED], cause: "disk_error" };
}

/// One node's exit report.
#[derive(Clone, Debug)]
pub(crate) struct ExitReport(PathBuf);

#[derive(Deserialize)]
struct ReportedCause {
    cause: String,
}

impl ExitReport {
    /// The report for the node that logs to `log`.
    pub(crate) fn for_log(log: &Path) -> Self {
        Self(log.with_extension("exit"))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    /// Removes a stale report, because the next binary may not write one. The log directory may be
    /// the user's, so any other file stays.
    pub(super) fn remove(&self) {
        if !self.0.is_symlink() && self.read().is_some() {
            drop(fs::remove_file(&self.0));
        }
    }

    fn read(&self) -> Option<ReportedCause> {
        serde_json::from_slice(&fs::read(&self.0).ok()?).ok()
    }

    /// Whether the exit matches `kind`. If no cause was reported, only the exit code is checked.
    pub(crate) fn confirms(&self, exit: &Exit, kind: ExitKind) -> bool {
        exit.status.code().is_some_and(|code| kind.codes.contains(&code))
            && self.read().is_none_or(|report| report.cause == kind.cause)
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::ExitStatus;
    use std::time::Duration;

    use super::*;
    use crate::NodeId;
    use crate::process::procfs::ProcessIdentity;

    #[test]
    fn code_and_cause_decide_and_the_log_does_not() {
        let dir = tempfile::tempdir().unwrap();
        let report = ExitReport::for_log(&dir.path().join("n1.log"));
        let confirms = |status| {
            let exit = Exit {
                id: NodeId(1),
                identity: ProcessIdentity::of(i32::try_from(std::process::id()).unwrap()).unwrap(),
                status: ExitStatus::from_raw(status),
                ending: None,
                uptime: Duration::from_secs(1),
                ends_by_signal: false,
                tail: vec!["Too many open files".to_owned()],
            };
            report.confirms(&exit, ExitKind::OPEN_FILES)
        };
        let code_1 = 1 << 8;
        let code_2 = 2 << 8;
        let abort = 6;
        for (cause, expected) in [("open_files", true), ("diverged", false), ("later", false)] {
            fs::write(report.path(), format!("{{\"cause\": \"{cause}\"}}\n")).unwrap();
            assert_eq!(
                [code_1, code_2, abort].map(confirms),
                [expected, expected, false],
                "{cause}"
            );
        }
        report.remove();
        assert_eq!([code_1, code_2, abort].map(confirms), [true, true, false], "without a report");
    }
}
