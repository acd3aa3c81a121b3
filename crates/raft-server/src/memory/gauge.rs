//! Samples the process's memory for the driver's [`Gauge`], and executes its actions.

use std::future::poll_fn;
use std::pin::pin;
use std::thread::{self, ThreadId};

use parking_lot::{Mutex, MutexGuard};
use raft_console::units::ByteSize;
use raft_replica::PressureLevel;
use raft_replica::driver::{Gauge, MemoryAction, MemoryReport};
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use super::release::{release, release_current_thread};
use super::scavenger::Scavenger;
use super::usage::allocated;
use crate::logging::throttle::LogThrottle;
use crate::process::clock::Clock;

/// The gauge that all threads share. Each thread that allocates for requests must run
/// [`MemoryGauge::watch_releases`].
#[derive(Debug)]
pub(crate) struct MemoryGauge {
    gauge: Mutex<Gauge>,
    /// [`Gauge::next_sample_at`] on the system's clock, which is cheaper to read, and the last
    /// sample.
    last_sample: Mutex<(Instant, u64)>,
    clock: Clock,
    /// The thread that performed the last release.
    releaser: watch::Sender<Option<ThreadId>>,
    pub(crate) scavenger: Scavenger,
    eviction: Notify,
    warnings: LogThrottle<&'static str>,
}

impl Default for MemoryGauge {
    fn default() -> Self {
        Self {
            gauge: Mutex::default(),
            last_sample: Mutex::new((Instant::now(), 0)),
            clock: Clock::start(),
            releaser: watch::Sender::default(),
            scavenger: Scavenger::default(),
            eviction: Notify::new(),
            warnings: LogThrottle::default(),
        }
    }
}

impl MemoryGauge {
    /// The memory usage of the process. Takes a sample if one is due.
    pub(crate) fn used(&self) -> u64 {
        let (next_at, used) = *self.last_sample.lock();
        if Instant::now() < next_at { used } else { self.sample().used() }
    }

    /// Measures the headroom for reads and streams, in bytes. 0 under memory pressure.
    pub(crate) fn free(&self) -> u64 {
        self.sample().free()
    }

    pub(super) fn record_turn(&self, report: &MemoryReport) {
        let mut gauge = self.gauge.lock();
        if let action @ Some(_) = gauge.record_turn(report) {
            self.execute(&mut gauge, action);
        }
        let consequence = match report.level {
            PressureLevel::None => return,
            PressureLevel::DropHistory => "dropping the history",
            PressureLevel::ShortenLog => "rejecting new streams and large reads",
            PressureLevel::RefuseGrowth => "rejecting writes that need more",
            PressureLevel::StopWrites => "delaying writes",
            PressureLevel::Reload => "reloading the state to reduce fragmentation",
        };
        self.warn(&gauge, consequence);
    }

    /// Records that the replica has freed its state, and is about to load a snapshot.
    pub(crate) fn record_freed_state(&self) {
        let mut gauge = self.gauge.lock();
        let action = gauge.record_freed_state(allocated());
        self.execute(&mut gauge, action);
    }

    /// Waits until all client connections must be closed. Each poll also takes a sample if one is
    /// due, because a connection can exhaust memory between turns.
    pub(crate) async fn eviction(&self) {
        let mut evicted = pin!(self.eviction.notified());
        poll_fn(|context| {
            self.used();
            evicted.as_mut().poll(context)
        })
        .await;
    }

    /// Releases the memory of the calling thread whenever the scavenger or another thread releases
    /// memory. Never returns.
    pub(crate) async fn watch_releases(&self) {
        tokio::join!(self.scavenger.assist(), self.follow_releaser());
    }

    async fn follow_releaser(&self) {
        let mut releaser = self.releaser.subscribe();
        while releaser.changed().await.is_ok() {
            if *releaser.borrow_and_update() != Some(thread::current().id()) {
                release_current_thread();
                self.gauge.lock().record_thread_release(allocated());
            }
        }
    }

    fn sample(&self) -> MutexGuard<'_, Gauge> {
        let mut gauge = self.gauge.lock();
        let action = gauge.record_sample(self.clock.now(), allocated());
        self.execute(&mut gauge, action);
        gauge
    }

    fn execute(&self, gauge: &mut Gauge, mut action: Option<MemoryAction>) {
        if action == Some(MemoryAction::Release) {
            let started_at = self.clock.now();
            self.releaser.send_replace(Some(thread::current().id()));
            release();
            action = gauge.record_release(started_at, self.clock.now(), allocated());
        }
        if action == Some(MemoryAction::Disconnect) {
            self.eviction.notify_waiters();
            self.warn(gauge, "closing all client connections");
        }
        *self.last_sample.lock() = (self.clock.timer(gauge.next_sample_at()), gauge.used());
    }

    fn warn(&self, gauge: &Gauge, consequence: &'static str) {
        if self.warnings.allows(consequence) {
            let in_whole_mib = |bytes: u64| ByteSize(bytes >> 20 << 20);
            let used = in_whole_mib(gauge.used());
            let limit = in_whole_mib(gauge.limit());
            tracing::warn!(%used, %limit, "the process is low on memory: {consequence}");
        }
    }
}
