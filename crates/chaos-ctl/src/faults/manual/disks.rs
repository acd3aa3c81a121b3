//! The command `disk`.

use std::collections::BTreeSet;
use std::time::Duration;

use chaos_files::fault::FaultKind;

use super::context::Context;
use super::numbered::{EVIDENCE_WINDOW, activate, create_record};
use crate::NodeId;
use crate::control::DiskEffect;
use crate::exit::Failure;
use crate::faults::cluster::Cluster;
use crate::faults::disk_fault::{DiskFault, describe};
use crate::faults::kinds::disk_error::DiskError;
use crate::faults::lifecycle::{Lines, with_roles};
use crate::observe::View;
use crate::record::names;

/// How long a node may take to pick up new disk faults.
const ACTIVATION_TIMEOUT: Duration = Duration::from_secs(2);
/// The default restart delay after a disk error.
const DISK_ERROR_DOWNTIME: Duration = Duration::from_secs(1);

pub(super) async fn disk(
    context: &mut Context<'_>,
    nodes: BTreeSet<NodeId>,
    effect: &DiskEffect,
    duration: Option<Duration>,
    view: &View,
) -> Lines {
    // After a disk error, the node exits and is restarted. Later fsyncs succeed.
    let downtime = duration.unwrap_or(DISK_ERROR_DOWNTIME);
    let (kind, duration) = match effect {
        DiskEffect::SlowFsync(_) => (FaultKind::SlowDisk, duration),
        DiskEffect::Full => (FaultKind::DiskFull, duration),
        DiskEffect::IoError => (FaultKind::DiskError, Some(downtime.max(EVIDENCE_WINDOW))),
    };
    let description = describe(effect, &with_roles(&nodes, view));
    let record = create_record(context, kind, nodes, &description, duration);
    let cluster = &mut context.cluster;
    if *effect == DiskEffect::IoError {
        let error = DiskError::start(cluster, &record.nodes, downtime)?;
        let extent = await_activation(cluster, &error.0, &record.nodes).await?;
        return activate(context, record, Box::new(error), duration, extent).await;
    }
    let fault = DiskFault::start(cluster, &record.nodes, effect.clone())?;
    let extent = await_activation(cluster, &fault, &record.nodes).await?;
    activate(context, record, Box::new(fault), duration, extent).await
}

/// Waits briefly until the nodes have picked up a fault, and says which of them have.
async fn await_activation(
    cluster: &mut Cluster<'_>,
    fault: &DiskFault,
    nodes: &BTreeSet<NodeId>,
) -> Result<String, Failure> {
    cluster.wait_until(ACTIVATION_TIMEOUT, |cluster| fault.reached(cluster) == *nodes).await?;
    let reached = fault.reached(cluster);
    let pending: BTreeSet<NodeId> = nodes.difference(&reached).copied().collect();
    Ok(match (reached.is_empty(), pending.is_empty()) {
        (_, true) => format!("active on {}", names(&reached)),
        (true, false) => format!("not yet active on {}", names(&pending)),
        (false, false) => {
            format!("active on {}, not yet on {}", names(&reached), names(&pending))
        }
    })
}
