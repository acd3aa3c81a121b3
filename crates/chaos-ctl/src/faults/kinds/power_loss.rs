//! Power losses. The nodes go silent when the fault starts. When it ends, their processes are
//! killed, and their unsynced data is dropped before they restart.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use chaos_intercept::{Lost, PowerLossError};
use tokio::time::Instant;

use crate::NodeId;
use crate::events::{counted, micros, monotonic_us};
use crate::exit::{Failure, ProgramExit};
use crate::faults::cluster::{Cluster, count_kill};
use crate::faults::effect::Takeover;
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Request};
use crate::faults::simulated_disks::HANG_TIMEOUT;
use crate::record::{Evidence, FaultRecord};

/// How long a scenario tries to catch a node with unsynced data.
const UNSYNCED_DATA_TIMEOUT: Duration = Duration::from_secs(2);

/// A file that was modified within this time before a power loss is assumed to be in active use.
const RECENT_WRITE_WINDOW: Duration = Duration::from_secs(2);

/// A power loss of up to this length tests what a node recovers from its disk, not the failover, so
/// it is never extended.
const BRIEF_POWER_LOSS_MAX: Duration = Duration::from_secs(1);

/// Long enough for a node to read its control file more than once.
const HANG_RETRY_DELAY: Duration = Duration::from_millis(25);
/// How long a power loss waits for a large fsync.
const LARGE_SYNC_TIMEOUT: Duration = Duration::from_secs(1);

/// A power loss whose unsynced data has yet to be dropped.
#[derive(Clone, Copy, Debug)]
pub(in crate::faults) struct PowerLoss {
    /// When the power failed, on the clock of the file system.
    at: SystemTime,
    /// With a seed, some of the unsynced data survives.
    torn_seed: Option<u64>,
    is_brief: bool,
}

/// Cuts the power of nodes. Their fsyncs are blocked first, so that there is data to lose. Some
/// power losses simulate torn writes by dropping only part of it.
pub(super) async fn inject(request: Request<'_>, cluster: &mut Cluster<'_>) -> Injected {
    request.record.title = format!("power loss {}", request.targets());
    let Request { record, view, duration, random_bits, is_in_sequence } = request;
    let has_dropped_data = cluster.aftermath.has_dropped_data;
    let is_intercepted = cluster.capabilities().is_intercepted;
    // A scenario needs evidence from only one power loss. Later ones do not wait for it,
    // because another fault may prevent writes from reaching their nodes.
    let timeout = if has_dropped_data { Duration::ZERO } else { UNSYNCED_DATA_TIMEOUT };
    // In a sequence, the power must fail immediately. A correct node may have no unsynced data
    // at this moment, so the fault is considered effective even if it drops nothing.
    record.count(Evidence::TimedPowerLoss, is_in_sequence.into());

    // The first power loss that finds unsynced data drops all of it, as do a quarter of the
    // later ones. The rest may simulate torn writes.
    let may_tear = !(random_bits >> 32).is_multiple_of(4);
    if may_tear && has_dropped_data && !is_in_sequence && is_intercepted {
        hang_large_sync(cluster, &record.nodes).await?;
    }
    let is_sync_hanging = !is_in_sequence && hang_syncs(cluster, &record.nodes, timeout).await?;
    if is_intercepted {
        // Move the fault's start time to the last attempt to block an fsync. A system that
        // rarely fsyncs was unaffected until then.
        let noticed = if is_sync_hanging { HANG_TIMEOUT } else { Duration::ZERO };
        record.at_us = record.at_us.max(monotonic_us().saturating_sub(micros(noticed)));
    }

    cluster.cut_power(&record.nodes, Some(duration), view)?;
    // Another fault may have made a node exit meanwhile. That node restarts on its own
    // schedule.
    let exited = record.nodes.extract_if(.., |id| !cluster.nodes().is_frozen(*id)).collect();
    resume_syncs(cluster, &exited)?;
    // Do not tear the files of a node that rarely fsyncs: that would mask its lost writes.
    let interrupts_later_sync = has_dropped_data && is_sync_hanging;
    let is_torn = may_tear && (is_in_sequence || interrupts_later_sync);
    let torn_seed = is_torn.then_some(random_bits);
    let is_brief = duration <= BRIEF_POWER_LOSS_MAX;
    Ok(Some(Box::new(PowerLoss { torn_seed, is_brief, ..PowerLoss::now() })))
}

#[async_trait(?Send)]
impl InjectedFault for PowerLoss {
    /// Nodes with a scheduled restart start next.
    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        let since = Instant::now();
        let causes = cluster.kill_frozen(&record.nodes).await?;
        record.took_us = Some(micros(since.elapsed()));
        // Only now can no hung fsync complete.
        resume_syncs(cluster, &record.nodes)?;
        self.drop_unsynced(cluster, record)?;
        cluster.end_downtime(&record.nodes);
        let result = causes.into_iter().try_for_each(|(id, cause)| count_kill(record, id, cause));
        // Outside a scenario, a crash does not end the run. The supervisor has recorded it.
        if record.number.is_some() {
            result?;
        }
        Ok(Vec::new())
    }

    fn takeover(&self) -> Option<Takeover> {
        (!self.is_brief).then_some(Takeover::Serves)
    }

    fn stops_nodes(&self) -> bool {
        true
    }
}

impl PowerLoss {
    /// A power loss that happens now, and drops all unsynced data.
    pub(in crate::faults) fn now() -> Self {
        Self { at: SystemTime::now(), torn_seed: None, is_brief: true }
    }

    /// Drops the unsynced data of the fault's nodes, which are down.
    pub(super) fn drop_unsynced(
        self,
        cluster: &mut Cluster<'_>,
        record: &mut FaultRecord,
    ) -> Result<(), Failure> {
        for id in record.nodes.clone() {
            if cluster.nodes().is_frozen(id) {
                // Its own power loss drops the data.
                continue;
            }
            match cluster.disks().lose_power(id, self.torn_seed) {
                Ok(None) => (),
                Ok(Some(lost)) => {
                    cluster.aftermath.has_dropped_data |= self.count(record, id, lost);
                }
                Err(PowerLossError::Refused(reason)) => {
                    record.mark_incomplete(format!("{id} was only killed: {reason}"));
                }
                Err(error) => {
                    // No real power loss could leave the files in this state, so the node must not
                    // read them.
                    cluster.keep_down(id);
                    let message = format!("could not drop the unsynced data of {id}: {error}");
                    return Err(Failure::new(ProgramExit::Internal, message));
                }
            }
        }
        Ok(())
    }

    /// Counts what a node has lost. Returns whether the power loss has reached its data.
    fn count(self, record: &mut FaultRecord, id: NodeId, lost: Lost) -> bool {
        let is_recent = |write| self.at < write + RECENT_WRITE_WINDOW;
        let is_durable = lost.bytes == 0 && lost.last_synchronous_write.is_some_and(is_recent);
        record.count(Evidence::AllDurable, is_durable.into());
        record.count(Evidence::BytesDropped, lost.bytes);
        record.damage.lost_files.extend(lost.files.iter().map(|(path, bytes)| {
            format!("{id}: $DATA/{} lost {}", path.display(), counted(*bytes, "byte"))
        }));
        record.count(Evidence::Observed("unsynced names dropped"), lost.names);
        let names = lost.paths.iter().map(|name| format!("{id}: $DATA/{}", name.display()));
        record.damage.undone_names.extend(names);
        record.count(Evidence::Observed("disks that held back what was not synced"), 1);
        record.damage.torn.extend(lost.torn.iter().map(|file| format!("{id}: {file}")));
        if let Some(doubt) = lost.doubt.filter(|_| record.doubt.is_none()) {
            record.mark_incomplete(format!("{id}: {doubt}"));
        }
        lost.bytes > 0 || is_durable
    }
}

/// Waits briefly for an fsync with more blocks than usual and makes it hang. Such an fsync covers a
/// tree page split or a record that spans blocks, where a torn write does the most harm.
async fn hang_large_sync(
    cluster: &mut Cluster<'_>,
    nodes: &BTreeSet<NodeId>,
) -> Result<(), Failure> {
    let generations = cluster.disks_mut().change_controls(nodes, |control| {
        control.sync_hangs = true;
        control.only_large = true;
    })?;
    let is_held = |cluster: &Cluster<'_>| count_held(cluster, &generations) > 0;
    cluster.wait_until(LARGE_SYNC_TIMEOUT, is_held).await?;
    cluster.disks_mut().change_controls(nodes, |control| control.only_large = false).map(drop)
}

/// Makes fsyncs hang until there is unsynced data. Otherwise a power loss would often drop nothing,
/// because each write is synced almost immediately.
///
/// An fsync can hang even though its data reached the disk early, and the node then stops writing.
/// If no disk has unsynced data, fsyncs are therefore released briefly and blocked again, until
/// `timeout` expires. Returns whether a hung fsync is holding data back.
pub(in crate::faults) async fn hang_syncs(
    cluster: &mut Cluster<'_>,
    nodes: &BTreeSet<NodeId>,
    timeout: Duration,
) -> Result<bool, Failure> {
    let deadline = Instant::now() + timeout;
    loop {
        let generations =
            cluster.disks_mut().change_controls(nodes, |control| control.sync_hangs = true)?;
        let are_all_held = |cluster: &Cluster<'_>| count_held(cluster, &generations) == nodes.len();
        cluster.wait_until(HANG_TIMEOUT, are_all_held).await?;
        let is_held = count_held(cluster, &generations) > 0;
        if is_held || deadline <= Instant::now() {
            return Ok(is_held);
        }
        resume_syncs(cluster, nodes)?;
        tokio::time::sleep(HANG_RETRY_DELAY).await;
    }
}

/// The number of disks that hold unsynced data since these generations of their control files.
fn count_held(cluster: &Cluster<'_>, generations: &BTreeMap<NodeId, u64>) -> usize {
    let disks = cluster.disks();
    generations
        .iter()
        .filter(|(id, generation)| disks.has_unsynced_data(**id, **generation))
        .count()
}

/// Releases hung fsyncs.
fn resume_syncs(cluster: &mut Cluster<'_>, nodes: &BTreeSet<NodeId>) -> Result<(), Failure> {
    cluster.disks_mut().change_controls(nodes, |control| control.sync_hangs = false).map(drop)
}
