//! The fault types. Each has a module with an `inject` function, and a type that implements
//! [`InjectedFault`](super::lifecycle::InjectedFault) if there is something to heal.
//!
//! A new fault type needs its module, its two lines here, and its row in `plan/spec.rs`.

mod block_log;
mod clock;
mod custom;
mod data_loss;
pub(super) mod disk_error;
mod disk_full;
mod fds;
mod flip_any_system;
mod flip_running;
mod flip_stopped;
mod kill;
pub(super) mod link;
mod membership;
pub(super) mod partition;
pub(super) mod pause;
pub(super) mod power_loss;
mod restart;
mod slow_disk;
mod swizzle;
mod transfer;

use super::cluster::Cluster;
use super::lifecycle::{Injected, Request};
use crate::plan::Fault;

/// Injects a fault that the cluster supports.
pub(super) async fn inject(
    fault: &Fault,
    request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Injected {
    match fault {
        Fault::Kill(_) => kill::inject(request, cluster).await,
        Fault::PowerLoss(_) => power_loss::inject(request, cluster).await,
        Fault::Restart(_) => restart::inject(request, cluster).await,
        Fault::Pause(_) => pause::inject(request, cluster).await,
        Fault::Partition(spec) => partition::inject(spec, request, cluster).await,
        Fault::Link(spec) => link::inject(spec, request, cluster).await,
        Fault::Swizzle(_) => swizzle::inject(request, cluster).await,
        Fault::SlowDisk(spec) => slow_disk::inject(spec, request, cluster),
        Fault::DiskError(_) => disk_error::inject(request, cluster),
        Fault::DiskFull(_) => disk_full::inject(request, cluster),
        Fault::BitFlip(_) if cluster.system().file.has_opaque_files() => {
            flip_any_system::inject(request, cluster).await
        }
        Fault::BitFlip(spec) if spec.running => flip_running::inject(spec, request, cluster).await,
        Fault::BitFlip(spec) => flip_stopped::inject(spec, request, cluster).await,
        Fault::DataLoss(spec) => data_loss::inject(spec.mode, request, cluster).await,
        Fault::Clock(spec) => clock::inject(spec, request, cluster),
        Fault::FileDescriptors(_) => Ok(Some(fds::inject(request, cluster))),
        Fault::BlockLog(_) => Ok(Some(block_log::inject(request, cluster))),
        Fault::Transfer(_) => transfer::inject(request, cluster),
        Fault::Membership(spec) => membership::inject(spec.change, request, cluster).await,
        Fault::Custom(spec) => custom::inject(spec, request, cluster).await,
    }
}
