//! A rolling restart: stops each node with SIGTERM, and restarts it immediately.

use std::time::Duration;

use chaos_files::events::LeaderLoss;
use nix::sys::signal::Signal;

use crate::events::micros;
use crate::exit::{Failure, ProgramExit};
use crate::faults::cluster::Cluster;
use crate::faults::lifecycle::{Injected, Request};
use crate::record::Evidence;
use crate::supervisor::{ExitCause, Shutdown};

pub(super) async fn inject(request: Request<'_>, cluster: &mut Cluster<'_>) -> Injected {
    request.record.title = format!("SIGTERM {}", request.targets());
    let Request { record, view, .. } = request;
    for id in record.nodes.clone() {
        let shutdown = Shutdown {
            signal: Signal::SIGTERM,
            restart_after: Some(Duration::ZERO),
            election: LeaderLoss::HandOver,
        };
        let exited = cluster.terminate(&[id].into(), shutdown, view).await?;
        let Some(exited) = exited.first() else { continue };
        match exited.cause {
            ExitCause::Requested => record.count(Evidence::Observed("clean ends after SIGTERM"), 1),
            ExitCause::Fault => continue,
            ExitCause::Timeout | ExitCause::Crash => {
                let message = format!("{id} did not exit cleanly after SIGTERM");
                return Err(Failure::new(ProgramExit::Crashed, message));
            }
        }
        record.took_us = record.took_us.max(Some(micros(exited.took)));
    }
    record.conclude("another fault made the node exit first");
    cluster.report_end(record);
    Ok(None)
}
