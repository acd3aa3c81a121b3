//! The scrub thread, which slowly verifies the node's files.

use std::time::Duration;

use tokio::sync::oneshot;

use super::queue::Queue;
use super::writer::Job;
use crate::process::background;

/// The pause before each read of 256 KiB, which limits a scrub to 16 MiB/s.
const READ_PAUSE: Duration = Duration::from_millis(16);

/// Scrubs after each `interval`, until `stop` is closed. The WAL writer knows which files are
/// needed, and receives the findings.
pub(crate) fn run(interval: Duration, stop: &Queue<()>, writer: &Queue<Job>) {
    background::lower_priority();
    let pause = |duration| {
        stop.pause(duration);
        !stop.is_closed()
    };
    while pause(interval) {
        let (sender, job) = oneshot::channel();
        // The writer's queue never fills up. If it is closed, the sender is dropped.
        drop(writer.push(Job::Scrub(sender)));
        let Ok(job) = job.blocking_recv() else { continue };
        job.run(|| pause(READ_PAUSE), |corruption| drop(writer.push(Job::Corrupt(corruption))));
        tracing::debug!("finished a scrub");
    }
}
