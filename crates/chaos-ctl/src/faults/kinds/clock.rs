//! Injects clock skew (wall clock jumps and drift) with libfaketime.
//!
//! libfaketime reads an offset from a file and adds it to the process's wall clock. It supports
//! rates too, but a rate also stretches timers, and first makes the clock jump by the age of the
//! process. This module therefore simulates drift by rewriting the offset many times a second.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use async_trait::async_trait;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::NodeId;
use crate::exit::Failure;
use crate::faults::cluster::Cluster;
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Request};
use crate::plan::spec;
use crate::process::procfs;
use crate::record::{Evidence, FaultRecord};

/// The interval between offset updates.
const UPDATE_INTERVAL: Duration = Duration::from_millis(10);

/// Skewed wall clocks. The task updates the drifting ones.
#[derive(Debug)]
struct ClockSkew(JoinSet<()>);

pub(super) fn inject(
    clock: &spec::Clock,
    mut request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Injected {
    let jump = clock.jump_s.map(|jump| format!("jumps by {jump:+} s"));
    let rate = clock.rate_percent;
    let faster = rate.map(|rate| format!("runs {} times as fast", f64::from(rate) / 100.0));
    let effects: Vec<String> = jump.into_iter().chain(faster).collect();
    let description = effects.join(" and ");
    request.announce(cluster, format!("the wall clock of {} {description}", request.targets()));
    let jump_s = clock.jump_s.unwrap_or(0);
    for &id in &request.record.nodes {
        set_clock(cluster, id, &format!("{jump_s:+}"))?;
    }
    let mut updates = JoinSet::new();
    if let Some(rate) = rate {
        let files = request.record.nodes.iter().map(|id| clock_file(cluster, *id)).collect();
        updates.spawn(run_clock(jump_s, rate, files));
    }
    Ok(Some(Box::new(ClockSkew(updates))))
}

#[async_trait(?Send)]
impl InjectedFault for ClockSkew {
    async fn heal(
        mut self: Box<Self>,
        cluster: &mut Cluster<'_>,
        record: &mut FaultRecord,
    ) -> Lines {
        // The task must not overwrite the reset below.
        self.0.shutdown().await;
        for id in record.nodes.clone() {
            let pid = cluster.pid(id);
            let maps = pid.and_then(|pid| procfs::read(&format!("/proc/{pid}/maps")));
            if maps.is_some_and(|maps| maps.contains("libfaketime")) {
                record.count(Evidence::Observed("clocks read through libfaketime"), 1);
            }
            set_clock(cluster, id, "+0")?;
        }
        Ok(Vec::new())
    }
}

fn clock_file(cluster: &Cluster<'_>, id: NodeId) -> PathBuf {
    let dir = cluster.capabilities().clocks.as_ref();
    dir.expect("clock faults are skipped without adjustable clocks").join(id.to_string())
}

fn set_clock(cluster: &Cluster<'_>, id: NodeId, offset: &str) -> Result<(), Failure> {
    let file = clock_file(cluster, id);
    write_offset(&file, offset)
        .map_err(|error| Failure::usage(format!("could not write {}: {error}", file.display())))
}

/// Makes clocks jump, and then run at this rate.
async fn run_clock(jump_s: i64, rate_percent: u32, files: Vec<PathBuf>) {
    let started = Instant::now();
    loop {
        let offset = offset_after(jump_s, rate_percent, started.elapsed());
        for file in &files {
            if let Err(error) = write_offset(file, &offset) {
                tracing::warn!(%error, "could not update a clock offset");
            }
        }
        tokio::time::sleep(UPDATE_INTERVAL).await;
    }
}

/// The clock offset after `elapsed`, in seconds, formatted for libfaketime.
fn offset_after(jump_s: i64, rate_percent: u32, elapsed: Duration) -> String {
    let percent = i128::from(rate_percent) - 100;
    let micros = elapsed.as_micros();
    let drift_us = i128::try_from(micros).unwrap_or(i128::MAX).saturating_mul(percent) / 100;
    let offset_us = i128::from(jump_s) * 1_000_000 + drift_us;
    let sign = if offset_us < 0 { '-' } else { '+' };
    let size = offset_us.unsigned_abs();
    format!("{sign}{}.{:06}", size / 1_000_000, size % 1_000_000)
}

/// Replaces the file atomically, because the node rereads it on every clock query.
fn write_offset(file: &Path, offset: &str) -> io::Result<()> {
    raft_console::files::write_whole(file, format!("{offset}\n").as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_rate_change_does_not_jump() {
        let two = Duration::from_secs(2);
        for (jump, rate, elapsed, offset) in [
            (0, 50, Duration::ZERO, "+0.000000"),
            (0, 50, two, "-1.000000"),
            (0, 150, Duration::ZERO, "+0.000000"),
            (0, 150, two, "+1.000000"),
            (0, 100, two, "+0.000000"),
            (0, 0, two, "-2.000000"),
            (-3600, 150, two, "-3599.000000"),
            (0, 101, Duration::from_millis(10), "+0.000100"),
        ] {
            assert_eq!(offset_after(jump, rate, elapsed), offset, "{rate} % for {elapsed:?}");
        }
    }
}
