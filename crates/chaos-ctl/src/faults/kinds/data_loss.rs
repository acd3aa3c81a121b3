//! Restarts nodes without their latest data: wiped, or reverted to an earlier copy. They must
//! rejoin by themselves.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use crate::NodeId;
use crate::exit::Failure;
use crate::faults::cluster::Cluster;
use crate::faults::directory_copy::DirectoryCopy;
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Progress, Request};
use crate::observe::LeaderLog;
use crate::plan::{Fault, LossMode};
use crate::process::ownership::OwnedFiles;
use crate::record::{Evidence, FaultRecord};
use crate::system::status::NodeReport;

/// A node keeps running for at least this long after its files are copied.
const COPY_AGE: Duration = Duration::from_millis(500);

/// The interval at which the node's progress is polled meanwhile.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A data loss whose nodes are down, but still have their data.
#[derive(Debug)]
struct PendingLoss {
    mode: LossMode,
    victims: BTreeMap<NodeId, Victim>,
    leader_log: LeaderLog,
    /// Whether the guard has allowed the loss.
    is_safe: bool,
    /// When the guard of an in-place revert stops waiting for the other nodes.
    deadline: Option<Instant>,
}

#[derive(Debug, Default)]
struct Victim {
    /// The files with which the node restarts. Empty for a wipe.
    copy: DirectoryCopy,
    /// The copy has no entry after this index.
    copy_index_max: u64,
    /// The node's last reported durable index.
    durable_index: u64,
}

impl Victim {
    /// Records a status that the node has reported since the copy was taken.
    fn update(&mut self, status: Option<&NodeReport>) {
        let Some(status) = status else { return };
        self.copy_index_max = self.copy_index_max.min(status.last_index);
        self.durable_index = status.durable_index();
    }

    /// A lower bound for the number of durable entries that the copy lacks.
    fn lost_entries(&self) -> u64 {
        self.durable_index.saturating_sub(self.copy_index_max)
    }
}

/// Kills the nodes. For a revert, first copies their files.
pub(super) async fn inject(
    mode: LossMode,
    request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Injected {
    let nodes = request.targets();
    let Request { record, view, .. } = request;
    record.title = match mode {
        LossMode::Wipe => format!("{nodes} wiped"),
        LossMode::RevertToCopy => format!("{nodes} reverted to a copy"),
        LossMode::RevertInPlace => format!("{nodes} reverted in place"),
    };
    cluster.announce(record);

    let mut victims = BTreeMap::new();
    for &id in &record.nodes {
        let victim = match mode {
            LossMode::Wipe => {
                let durable_index = view.status(id).map_or(0, NodeReport::durable_index);
                Victim { durable_index, ..Victim::default() }
            }
            LossMode::RevertToCopy | LossMode::RevertInPlace => copy_files(cluster, id).await?,
        };
        victims.insert(id, victim);
    }

    let view = cluster.observe().await;
    for (id, victim) in &mut victims {
        victim.update(view.status(*id));
    }
    cluster.kill(record, None, &view).await?;
    // A node may have exited by itself meanwhile.
    record.nodes.iter().for_each(|id| cluster.keep_down(*id));
    Ok(Some(Box::new(PendingLoss {
        mode,
        victims,
        leader_log: LeaderLog::default(),
        is_safe: mode != LossMode::RevertInPlace,
        deadline: None,
    })))
}

/// Copies the files of a running node, and waits until the copy is stale.
async fn copy_files(cluster: &mut Cluster<'_>, id: NodeId) -> Result<Victim, Failure> {
    let dir = cluster.node_config(id)?.data_dir;
    let view = cluster.observe().await;
    // The files of a paused node are crash-consistent.
    let paused = cluster.pause(&[id].into(), &view).await?;
    let copy = tokio::task::spawn_blocking(move || DirectoryCopy::read(&dir)).await;
    cluster.resume(&paused);
    let copy = copy
        .map_err(anyhow::Error::from)?
        .map_err(|error| Failure::usage(format!("could not copy the files of {id}: {error}")))?;

    let mut victim = Victim { copy, copy_index_max: u64::MAX, durable_index: 0 };
    let copied_at = Instant::now();
    while copied_at.elapsed() < cluster.nodes().wait_limit() && !cluster.has_signal() {
        victim.update(cluster.observe().await.status(id));
        if COPY_AGE <= copied_at.elapsed() && victim.lost_entries() > 0 {
            break;
        }
        cluster.wait(POLL_INTERVAL).await?;
    }
    Ok(victim)
}

impl PendingLoss {
    /// A node cannot detect an in-place revert, so no protocol is safe unless the forgotten votes
    /// and entries no longer matter. That is so once all other members follow one leader, and have
    /// stored the log that it had after the kill.
    async fn is_superseded(&mut self, cluster: &mut Cluster<'_>) -> bool {
        let view = cluster.observe().await;
        let end = self.leader_log.update(&view);
        let has_log = |id| view.status(id).is_some_and(|status| end <= status.durable_index());
        let mut others = cluster.nodes().members();
        others.retain(|id| !self.victims.contains_key(id));
        view.is_agreed() && others.into_iter().all(has_log)
    }
}

#[async_trait(?Send)]
impl InjectedFault for PendingLoss {
    /// The fault ends once the loss is safe, or has waited too long for that.
    async fn poll(
        &mut self,
        cluster: &mut Cluster<'_>,
        progress: &mut Progress,
        now: Instant,
    ) -> Result<bool, Failure> {
        if !progress.is_due(now) {
            return Ok(false);
        }
        let deadline = *self.deadline.get_or_insert(now + cluster.nodes().wait_limit());
        self.is_safe = self.is_safe || self.is_superseded(cluster).await;
        Ok(self.is_safe || deadline <= now)
    }

    /// Destroys the data if that is safe, and restarts the nodes.
    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        for (&id, victim) in &self.victims {
            if cluster.nodes().is_running(id) {
                record.mark_incomplete(format!("{id} was started too early"));
                continue;
            }
            if self.is_safe {
                let dir = cluster.node_config(id)?.data_dir;
                let current = OwnedFiles::of_node(&dir, &cluster.config().name)?;
                victim.copy.restore(&dir, current, self.mode)?;
                record.count(Evidence::Observed("durable entries lost"), victim.lost_entries());
                if victim.lost_entries() == 0 {
                    record.mark_incomplete(format!("{id} reported no entry to lose"));
                }
            } else {
                let reason = format!("{id} kept its data, because the others had not taken over");
                record.mark_incomplete(reason);
            }
            cluster.start_now(id).await?;
        }
        Ok(Vec::new())
    }

    fn stops_nodes(&self) -> bool {
        true
    }

    /// The fault restarts its nodes itself.
    fn excludes(&self, _record: &FaultRecord, _other: &Fault, overlaps: bool) -> bool {
        overlaps
    }
}
