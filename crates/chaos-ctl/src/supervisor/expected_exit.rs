//! Attributes a node's exit to an injected fault.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use chaos_files::fault::FaultKind;
use tokio::time::Instant;

use crate::process::node_process::Exit;

/// The supervisor may notice an exit only after the fault has ended, because the node flushes its
/// logs first. Exits after this window are not attributed to the fault.
const ATTRIBUTION_WINDOW: Duration = Duration::from_secs(10);

/// An active fault that may make a node exit. Such an exit is not a crash.
pub(crate) struct ExpectedExit {
    /// How long the node stays down after the exit.
    downtime: Duration,
    /// Whether the fault caused this exit.
    caused: Box<dyn Fn(&Exit) -> bool + Send + Sync>,
    /// When the fault ended.
    ended: Option<Instant>,
    has_occurred: bool,
}

impl ExpectedExit {
    /// Expects the exits for which `caused` finds evidence. The node is then restarted after
    /// `downtime`.
    pub(crate) fn new(
        downtime: Duration,
        caused: impl Fn(&Exit) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { downtime, caused: Box::new(caused), ended: None, has_occurred: false }
    }

    fn is_open(&self, now: Instant) -> bool {
        self.ended.is_none_or(|ended| now.duration_since(ended) <= ATTRIBUTION_WINDOW)
    }

    /// The downtime after this exit, if the fault caused the exit.
    fn attribute(&mut self, exit: &Exit, now: Instant) -> Option<Duration> {
        let is_cause = self.is_open(now) && (self.caused)(exit);
        self.has_occurred |= is_cause;
        is_cause.then_some(self.downtime)
    }
}

/// The faults that may make a node exit. Faults of different types can overlap, and each may also
/// hit the restarted node.
#[derive(Debug, Default)]
pub(crate) struct ExpectedExits(BTreeMap<FaultKind, ExpectedExit>);

impl ExpectedExits {
    pub(crate) fn insert(&mut self, fault: FaultKind, exit: ExpectedExit) {
        self.0.insert(fault, exit);
    }

    /// Records that a fault has ended. Returns whether it has caused an exit.
    pub(crate) fn end(&mut self, fault: FaultKind, now: Instant) -> bool {
        let Some(exit) = self.0.get_mut(&fault) else { return false };
        exit.ended.get_or_insert(now);
        exit.has_occurred
    }

    /// Whether a fault has caused an exit since the last call.
    pub(crate) fn take_exit(&mut self, fault: FaultKind) -> bool {
        self.0.get_mut(&fault).is_some_and(|exit| std::mem::take(&mut exit.has_occurred))
    }

    /// Whether any fault may still make the node exit.
    pub(super) fn is_any_expected(&self, now: Instant) -> bool {
        self.0.values().any(|expected| expected.is_open(now))
    }

    /// Stops attributing exits to a fault immediately.
    pub(crate) fn remove(&mut self, fault: FaultKind) {
        self.0.remove(&fault);
    }

    /// The downtime after this exit, if one of the faults caused it.
    pub(super) fn attribute(&mut self, exit: &Exit, now: Instant) -> Option<Duration> {
        self.0.values_mut().find_map(|expected| expected.attribute(exit, now))
    }
}

impl fmt::Debug for ExpectedExit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { downtime, ended, .. } = self;
        f.debug_struct("ExpectedExit")
            .field("downtime", downtime)
            .field("ended", ended)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::ExitStatus;

    use super::*;
    use crate::NodeId;
    use crate::process::procfs::ProcessIdentity;

    fn exit(code: i32) -> Exit {
        Exit {
            id: NodeId(1),
            identity: ProcessIdentity::of(i32::try_from(std::process::id()).unwrap()).unwrap(),
            status: ExitStatus::from_raw(code << 8),
            ending: None,
            uptime: Duration::from_secs(1),
            ends_by_signal: false,
            tail: Vec::new(),
        }
    }

    const DOWNTIME: Duration = Duration::from_secs(2);

    fn with_code(code: i32) -> ExpectedExit {
        ExpectedExit::new(DOWNTIME, move |exit| exit.status.code() == Some(code))
    }

    #[test]
    fn only_exits_with_evidence_near_the_fault_are_expected() {
        let start = Instant::now();
        let mut expected = ExpectedExits::default();
        expected.insert(FaultKind::DiskError, with_code(1));
        let later = start + 2 * ATTRIBUTION_WINDOW;
        assert_eq!(expected.attribute(&exit(1), later), Some(DOWNTIME), "the fault is active");
        assert_eq!(expected.attribute(&exit(2), start), None, "another cause");
        expected.end(FaultKind::DiskError, start);
        assert_eq!(expected.attribute(&exit(1), start + ATTRIBUTION_WINDOW), Some(DOWNTIME));
        assert_eq!(expected.attribute(&exit(1), later), None, "long after the fault");
    }

    #[test]
    fn overlapping_faults_explain_only_their_own_exits() {
        let now = Instant::now();
        let mut expected = ExpectedExits::default();
        expected.insert(FaultKind::DiskError, with_code(1));
        expected.insert(FaultKind::FileDescriptors, with_code(2));
        assert_eq!(expected.attribute(&exit(1), now), Some(DOWNTIME));
        assert!(expected.end(FaultKind::DiskError, now));
        assert!(!expected.end(FaultKind::FileDescriptors, now));
    }
}
