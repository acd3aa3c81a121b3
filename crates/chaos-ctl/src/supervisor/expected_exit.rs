//! Attributes a node's exit to an injected fault.

use std::fmt;
use std::time::{Duration, Instant};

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
}

impl ExpectedExit {
    /// Expects the exits for which `caused` finds evidence. The node is then restarted after
    /// `downtime`.
    pub(crate) fn new(
        downtime: Duration,
        caused: impl Fn(&Exit) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { downtime, caused: Box::new(caused), ended: None }
    }

    /// Records that the fault has ended.
    pub(super) fn end(&mut self, now: Instant) {
        self.ended.get_or_insert(now);
    }

    /// The downtime after this exit, if the fault caused the exit.
    pub(super) fn downtime_after(&self, exit: &Exit, now: Instant) -> Option<Duration> {
        let in_time =
            self.ended.is_none_or(|ended| now.duration_since(ended) <= ATTRIBUTION_WINDOW);
        (in_time && (self.caused)(exit)).then_some(self.downtime)
    }
}

impl fmt::Debug for ExpectedExit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { downtime, ended, caused: _ } = self;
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

    #[test]
    fn only_exits_with_evidence_near_the_fault_are_expected() {
        let start = Instant::now();
        let downtime = Duration::from_secs(2);
        let mut expected = ExpectedExit::new(downtime, |exit| exit.status.code() == Some(1));
        let later = start + 2 * ATTRIBUTION_WINDOW;
        assert_eq!(expected.downtime_after(&exit(1), later), Some(downtime), "the fault is active");
        assert_eq!(expected.downtime_after(&exit(2), start), None, "another cause");
        expected.end(start);
        assert_eq!(expected.downtime_after(&exit(1), start + ATTRIBUTION_WINDOW), Some(downtime));
        assert_eq!(expected.downtime_after(&exit(1), later), None, "long after the fault");
    }
}
