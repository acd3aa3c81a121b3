//! Lowers each node's open file limit to its current usage, so that it can neither open files nor
//! accept connections.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use crate::NodeId;
use crate::faults::cluster::Cluster;
use crate::faults::lifecycle::{InjectedFault, Lines, Request};
use crate::process::exit_report::ExitKind;
use crate::process::procfs;
use crate::record::{Evidence, FaultRecord};
use crate::supervisor::ExpectedExit;

/// The previous soft and hard limits of each node.
#[derive(Debug)]
struct OpenFileLimits(BTreeMap<NodeId, (u64, u64)>);

pub(super) fn inject(
    mut request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Box<dyn InjectedFault> {
    request.announce(cluster, format!("{} cannot open files or sockets", request.targets()));
    let record = request.record;
    let mut before = BTreeMap::new();
    for &id in &record.nodes {
        let Some(pid) = server_pid(cluster, id) else { continue };
        let open = procfs::open_files(pid);
        if let Some(old) = procfs::limit_files(pid, open) {
            before.insert(id, old);
            // A node may exit if it cannot open a file that it needs.
            let process = cluster.process(id);
            let report = process.exit_report();
            // A server under a launcher does not write an exit report.
            let has_report = !process.is_launcher();
            // A restarted node does not inherit the limit.
            let limited_pid = cluster.pid(id);
            let exit = ExpectedExit::new(Duration::from_secs(1), move |exit| {
                Some(exit.identity.pid) == limited_pid
                    && (!has_report || report.confirms(exit, ExitKind::OPEN_FILES))
            });
            cluster.expected_exits(id).insert(record.kind, exit);
        }
    }
    Box::new(OpenFileLimits(before))
}

#[async_trait(?Send)]
impl InjectedFault for OpenFileLimits {
    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        for (id, (soft, hard)) in self.0 {
            // The node exited because of the limit. It may already have restarted without it.
            if cluster.expected_exits(id).end(record.kind, Instant::now()) {
                record.count(Evidence::Observed("nodes that ended for want of files"), 1);
                continue;
            }
            let Some(pid) = server_pid(cluster, id) else { continue };
            let now = procfs::file_limit(pid);
            if now.is_some_and(|(now, _)| now < soft) {
                record.count(Evidence::Observed("limits seen in force"), 1);
            }
            if procfs::set_file_limit(pid, (soft, hard)).is_none() {
                tracing::warn!(node = %id, "could not restore the open file limit");
            }
        }
        Ok(Vec::new())
    }
}

/// The server process of a running node. Under a launcher, it must be the only process.
fn server_pid(cluster: &Cluster<'_>, id: NodeId) -> Option<i32> {
    let process = cluster.process(id);
    let node = process.identity()?;
    if !process.is_launcher() {
        return Some(node.pid);
    }
    let mut below = node.group_members().into_iter().filter(|pid| *pid != node.pid);
    let server = below.next()?;
    below.next().is_none().then_some(server)
}
