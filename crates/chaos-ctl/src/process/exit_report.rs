//! The termination log, in which a node reports why it exited. See `docs/reference/nodes.md`.

use std::fs;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::node_process::Exit;

/// The environment variable that specifies the file. Binaries that do not support it write no file.
pub(crate) const VARIABLE: &str = "RAFT_EXIT_FILE";

/// An exit that a fault may cause, identified by its exit code and reported cause.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ExitKind {
    code: i32,
    cause: &'static str,
}

impl ExitKind {
    /// A running node could not open a file.
    pub(crate) const OPEN_FILES: Self = Self { code: 1, cause: "open_files" };
    /// The disk of a running node reported an error.
    pub(crate) const DISK_ERROR: Self = Self { code: 1, cause: "disk_error" };
    /// A node failed to start because a file is corrupt.
    pub(crate) const CORRUPT: Self = Self { code: 2, cause: "damaged" };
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

    /// Removes a stale report, because the next binary may not write one.
    pub(super) fn remove(&self) {
        drop(fs::remove_file(&self.0));
    }

    /// Whether the exit matches `kind`. If no cause was reported, only the exit code is checked.
    pub(crate) fn confirms(&self, exit: &Exit, kind: ExitKind) -> bool {
        let text = fs::read(&self.0).unwrap_or_default();
        let reported = serde_json::from_slice::<ReportedCause>(&text).ok();
        exit.status.code() == Some(kind.code)
            && reported.is_none_or(|report| report.cause == kind.cause)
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
            assert_eq!([code_1, code_2, abort].map(confirms), [expected, false, false], "{cause}");
        }
        report.remove();
        assert_eq!([code_1, code_2, abort].map(confirms), [true, false, false], "an older version");
    }
}
