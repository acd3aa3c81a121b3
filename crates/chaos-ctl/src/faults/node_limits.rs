//! Resource faults: file descriptor exhaustion, and blocked log output.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::FaultInjector;
use super::active::Undo;
use super::processes::with_roles;
use crate::NodeId;
use crate::observe::View;
use crate::process::exit_report::ExitKind;
use crate::process::procfs;
use crate::record::{Evidence, FaultRecord};
use crate::supervisor::ExpectedExit;

impl FaultInjector {
    /// The server process of a running node. Under a launcher, it must be the only process.
    fn server_pid(&self, id: NodeId) -> Option<i32> {
        let process = self.supervisor.cluster().process(id);
        let node = process.identity()?;
        if !process.is_launcher() {
            return Some(node.pid);
        }
        let mut below = node.group_members().into_iter().filter(|pid| *pid != node.pid);
        let server = below.next()?;
        below.next().is_none().then_some(server)
    }

    /// Lowers each node's open file limit to its current usage, so that it can neither open files
    /// nor accept connections.
    pub(super) fn limit_open_files(
        &mut self,
        record: &mut FaultRecord,
        time: Duration,
        view: &View,
    ) -> Undo {
        let targets = with_roles(&record.nodes, view);
        record.title = format!("{targets} cannot open files or sockets");
        record.set_length(time);
        self.announce(record);
        let mut before = BTreeMap::new();
        for &id in &record.nodes {
            let Some(pid) = self.server_pid(id) else { continue };
            let open = procfs::open_files(pid);
            if let Some(old) = procfs::limit_files(pid, open) {
                before.insert(id, old);
                // A node may exit if it cannot open a file that it needs.
                let process = self.supervisor.cluster().process(id);
                let report = process.exit_report();
                // A server under a launcher does not write an exit report.
                let has_report = !process.is_launcher();
                // A restarted node does not inherit the limit.
                let limited_pid = self.supervisor.cluster().pid(id);
                let exit = ExpectedExit::new(Duration::from_secs(1), move |exit| {
                    Some(exit.identity.pid) == limited_pid
                        && (!has_report || report.confirms(exit, ExitKind::OPEN_FILES))
                });
                self.supervisor.expected_exits(id).insert(record.kind, exit);
            }
        }
        Undo::OpenFiles(before)
    }

    pub(super) fn restore_open_files(
        &mut self,
        record: &mut FaultRecord,
        limits: BTreeMap<NodeId, (u64, u64)>,
    ) {
        for (id, (soft, hard)) in limits {
            // The node exited because of the limit. It may already have restarted without it.
            if self.supervisor.expected_exits(id).end(record.kind, Instant::now()) {
                record.count(Evidence::Observed("nodes that ended for want of files"), 1);
                continue;
            }
            let Some(pid) = self.server_pid(id) else { continue };
            let now = procfs::file_limit(pid);
            if now.is_some_and(|(now, _)| now < soft) {
                record.count(Evidence::Observed("limits seen in force"), 1);
            }
            if procfs::set_file_limit(pid, (soft, hard)).is_none() {
                tracing::warn!(node = %id, "could not restore the open file limit");
            }
        }
    }

    /// Stops reading the nodes' log output, so that their pipes fill up.
    pub(super) fn block_logs(
        &mut self,
        record: &mut FaultRecord,
        time: Duration,
        view: &View,
    ) -> Undo {
        let targets = with_roles(&record.nodes, view);
        record.title = format!("the log output of {targets} is blocked");
        record.set_length(time);
        self.announce(record);
        for &id in &record.nodes {
            self.supervisor.cluster().process(id).block_log(true);
        }
        Undo::BlockedLogs
    }

    pub(super) fn unblock_logs(&mut self, record: &mut FaultRecord) {
        for id in record.nodes.clone() {
            let process = self.supervisor.cluster().process(id);
            let before = process.block_log(true).unwrap_or(0);
            let after = process.block_log(false).unwrap_or(0);
            record
                .count(Evidence::Observed("bytes stuck in the pipe"), after.saturating_sub(before));
        }
    }
}
