//! The WAL writer thread, which implements group commit.
//!
//! An fsync takes much longer than a request, so the writer amortises it: data that arrives during
//! one write forms the next batch, up to a size limit. Batches grow with the number of clients, and
//! no request waits for a timer. A dedicated thread keeps a slow disk from delaying heartbeats.
//!
//! # Invariants
//!
//! * Data is written in the order in which the event loop sent it.
//! * A message that depends on a write is released to the event loop only after that write is
//!   fsynced.
//! * A failed write or fsync is fatal. On a full disk, the writer waits for space, and acknowledges
//!   nothing until then.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::time::Duration;

use raft_core::{Entry, Persist};
pub(crate) use raft_replica::driver::Space;
use raft_replica::{
    Corruption, DiskBudget, DiskError, Durable, PrepareJob, Prepared, RETRY_INTERVAL, ScrubJob,
    StateMachine, TRAILER_DELAY, Wal,
};
use tokio::sync::{mpsc, oneshot};

use super::origin::OriginKeeper;
use super::queue::Queue;
use crate::latency::{StdInstant, WriteLatency};
use crate::process::{background, fatal};
use crate::storage::Completion;

/// A job for the WAL writer.
pub(crate) enum Job {
    /// Makes this data durable.
    Persist(Persist, JobTimes),
    /// A new segment is ready for later use.
    Prepared(Prepared),
    /// Requests a job that verifies the needed files.
    Scrub(oneshot::Sender<ScrubJob>),
    /// Reports a finding of that job.
    Corrupt(Corruption),
}

/// A job's start timestamps.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JobTimes {
    /// When the replica requested the write.
    pub(crate) requested_at: StdInstant,
    /// If the job persists entries from a leader: when they arrived.
    pub(crate) entries_arrived_at: Option<StdInstant>,
}

/// Writer counters since startup, for the status page.
#[derive(Debug, Default)]
pub(crate) struct Stats {
    entries: AtomicU64,
    syncs: AtomicU64,
    /// The current [`Space`].
    space: AtomicU8,
}

/// The WAL writer. Jobs that arrive during one write are batched into the next, with a single
/// fsync. Messages that were waiting for the fsync return to the event loop with the completion, so
/// that the event loop wakes only once.
pub(crate) struct Writer<S: StateMachine> {
    wal: Wal,
    jobs: Arc<Queue<Job>>,
    completions: mpsc::Sender<Completion<S>>,
    /// Segments for another thread to preallocate.
    preparations: Arc<Queue<PrepareJob>>,
    stats: Arc<Stats>,
    write_latency: Arc<WriteLatency>,
    origin: Arc<OriginKeeper>,
    /// The arrival times of the entries from leaders that are being written.
    entries_arrived_at: Vec<StdInstant>,
    /// When the last write finished.
    written_at: StdInstant,
    /// When the WAL's failed work was last retried.
    retried_at: StdInstant,
    /// The last state that was reported to the event loop.
    space: Space,
}

/// A batch is closed once it reaches this size. If one batch held all pending large values, all
/// their clients would wait for the last one. The network would idle during that write, and the
/// disk while the next requests arrive.
const BATCH_BYTES: usize = 1 << 20;

/// Writes that take longer are logged, because clients notice them.
const SLOW_WRITE_THRESHOLD: Duration = Duration::from_millis(20);

/// The rate at which segments are removed. Compacting the log may free a gigabyte of them at once,
/// which would slow down other threads' disk accesses. The removal must outpace the writer.
const REMOVED_BYTES_PER_MICROSECOND: u64 = 1300;

impl<S: StateMachine> Writer<S> {
    pub(crate) fn new(
        wal: Wal,
        jobs: Arc<Queue<Job>>,
        completions: mpsc::Sender<Completion<S>>,
        preparations: Arc<Queue<PrepareJob>>,
        stats: Arc<Stats>,
        write_latency: Arc<WriteLatency>,
        origin: Arc<OriginKeeper>,
    ) -> Self {
        Self {
            wal,
            jobs,
            completions,
            preparations,
            stats,
            write_latency,
            origin,
            entries_arrived_at: Vec::new(),
            written_at: StdInstant::now(),
            retried_at: StdInstant::now(),
            space: Space::default(),
        }
    }

    /// The thread's main loop. Runs until the queue is closed, and is either drained or blocked by
    /// a full disk. `available` returns the current disk space.
    pub(crate) fn run(mut self, available: impl Fn() -> DiskBudget) {
        self.wal.limit_segments(available());
        self.prepare();
        while let Some(jobs) = self.next_jobs() {
            self.wal.limit_segments(available());
            if jobs.is_empty() && TRAILER_DELAY <= self.written_at.elapsed() {
                self.wal.write_trailer().unwrap_or_else(|error| fail(&error));
            }
            if self.time_until_retry().is_some_and(|time| time.is_zero()) {
                self.retried_at = StdInstant::now();
                self.wal.try_again();
            }
            let persists = self.collect_persists(jobs);
            if !self.persist(persists) {
                break;
            }
            self.repair(Vec::new());
            self.prepare();
            self.report_space(if self.wal.is_short_of_space() {
                Space::Short
            } else {
                Space::Enough
            });
        }
        // The node has stopped, and an embedding application may have removed the directory.
        if let Err(error) = self.wal.write_trailer() {
            tracing::warn!(%error, "could not close the WAL");
        }
    }

    /// Waits for jobs. The result is empty if the trailer or a retry is due.
    fn next_jobs(&self) -> Option<VecDeque<Job>> {
        let until_trailer = (self.wal.needs_trailer())
            .then(|| TRAILER_DELAY.saturating_sub(self.written_at.elapsed()));
        match until_trailer.into_iter().chain(self.time_until_retry()).min() {
            Some(timeout) => self.jobs.take_all_timeout(timeout),
            None => self.jobs.take_all(),
        }
    }

    /// Space may become free at any time, whether or not jobs keep arriving.
    fn time_until_retry(&self) -> Option<Duration> {
        self.wal.needs_retry().then(|| RETRY_INTERVAL.saturating_sub(self.retried_at.elapsed()))
    }

    /// Returns the data that must be written, and handles all other jobs.
    fn collect_persists(&mut self, jobs: VecDeque<Job>) -> Vec<Persist> {
        let mut persists = Vec::with_capacity(jobs.len());
        let dequeued_at = StdInstant::now();
        for job in jobs {
            match job {
                Job::Persist(persist, JobTimes { requested_at, entries_arrived_at }) => {
                    self.write_latency.wal_wait.record_between(requested_at, dequeued_at);
                    self.entries_arrived_at.extend(entries_arrived_at);
                    persists.push(persist);
                }
                Job::Prepared(prepared) => self.wal.prepared(prepared),
                Job::Scrub(scrubber) => drop(scrubber.send(self.wal.scrub())),
                Job::Corrupt(corruption) => self.repair(vec![corruption]),
            }
        }
        persists
    }

    /// Persists the data in order, in bounded batches. Returns false if the process is exiting
    /// before there is enough space.
    fn persist(&mut self, mut persists: Vec<Persist>) -> bool {
        while !persists.is_empty() {
            let count = next_batch_len(&persists);
            if let Err(error) = self.wal.make_room(&persists[..count]) {
                if !error.is_full() {
                    fail(&error);
                }
                self.report_space(Space::Out);
                self.wal.write_trailer().unwrap_or_else(|error| fail(&error));
                let Some(more) = self.jobs.take_all_timeout(RETRY_INTERVAL) else { return false };
                persists.extend(self.collect_persists(more));
                continue;
            }
            let rest = persists.split_off(count);
            let Durable { seq, then_send } = self.write(std::mem::replace(&mut persists, rest));
            // An error is ignored: the event loop no longer listens when the process is exiting,
            // and the data is durable anyway.
            drop(self.completions.blocking_send(Completion::Persisted { seq, then_send }));
        }
        true
    }

    /// Writes and syncs the data.
    fn write(&mut self, persists: Vec<Persist>) -> Durable {
        let started_at = StdInstant::now();
        let mut sync_started_at = None;
        let written =
            self.wal.run_watched(persists, &mut || sync_started_at = Some(StdInstant::now()));
        let finished_at = StdInstant::now();
        self.written_at = finished_at;
        if let Some(from) = sync_started_at {
            self.write_latency.wal_write.record_between(started_at, from);
            self.write_latency.fsync.record_between(from, finished_at);
        }
        let elapsed = finished_at.saturating_duration_since(started_at);
        if elapsed >= SLOW_WRITE_THRESHOLD {
            tracing::debug!(ms = elapsed.as_millis(), "slow WAL write");
        }
        match written {
            Ok(durable) => {
                self.record_follower_latency();
                self.stats.update(&self.wal);
                self.origin.on_write();
                durable
            }
            Err(error) => fail(&error),
        }
    }

    /// Records how long leaders waited for the acknowledgements about to be sent.
    fn record_follower_latency(&mut self) {
        if !self.entries_arrived_at.is_empty() {
            let now = StdInstant::now();
            let waits =
                self.entries_arrived_at.drain(..).map(|since| now.saturating_duration_since(since));
            self.write_latency.follow.record_all(waits);
        }
    }

    /// Advances the repairs, and forwards their report to the event loop.
    fn repair(&mut self, findings: Vec<Corruption>) {
        let Some(report) = self.wal.repair(findings).unwrap_or_else(|error| fail(&error)) else {
            return;
        };
        match &report.identity {
            Some(Ok(())) => self.origin.on_identity_replaced(),
            Some(Err(error)) => tracing::warn!(%error, "could not replace IDENTITY; retrying"),
            None => (),
        }
        drop(self.completions.blocking_send(Completion::Repair(Box::new(report))));
    }

    fn report_space(&mut self, space: Space) {
        if self.space == space {
            return;
        }
        self.space = space;
        self.stats.space.store(space as u8, Ordering::Relaxed);
        drop(self.completions.blocking_send(Completion::Space(space)));
    }

    fn prepare(&mut self) {
        if let Some(job) = self.wal.prepare() {
            // An error is ignored. The queue is closed when the process is exiting, and it cannot
            // be full, because there is at most one such job.
            drop(self.preparations.push(job));
        }
    }
}

/// Exits after a failed WAL write or fsync.
fn fail(error: &DiskError) -> ! {
    fatal::exit(error, format_args!("could not write to the WAL: {error}"))
}

/// How many [`Persist`] requests fit in the next batch.
fn next_batch_len(persists: &[Persist]) -> usize {
    let mut bytes = 0;
    let fits = |persist: &&Persist| {
        let has_capacity = bytes < BATCH_BYTES;
        bytes += persist.entries.iter().map(Entry::size).sum::<usize>();
        has_capacity
    };
    persists.iter().take_while(fits).count()
}

/// The segment preallocation loop. Exits when the queue is closed. Writes never wait for it: if a
/// segment is late, the writer prepares one itself.
pub(crate) fn prepare_segments(preparations: &Queue<PrepareJob>, writer: &Queue<Job>) {
    background::lower_priority();
    let mut has_warned = false;
    while let Some(jobs) = preparations.take_all() {
        for job in jobs {
            let duration = |len| Duration::from_micros(len / REMOVED_BYTES_PER_MICROSECOND);
            match job.run_slowly(|len| preparations.pause(duration(len))) {
                Ok(prepared) => {
                    match prepared.full() {
                        Some(error) if !has_warned => tracing::warn!(
                            %error,
                            "the disk is full: the node will reject writes once the current WAL \
                             segment fills up"
                        ),
                        None if has_warned => {
                            tracing::info!("the disk has space for the WAL again");
                        }
                        Some(_) | None => (),
                    }
                    has_warned = prepared.full().is_some();
                    drop(writer.push(Job::Prepared(prepared)));
                }
                // The node has stopped, and an embedding application may have removed the
                // directory.
                Err(_) if preparations.is_closed() => return,
                Err(error) => fatal::exit(
                    &error,
                    format_args!("could not preallocate a WAL segment: {error}"),
                ),
            }
        }
    }
}

impl Stats {
    /// The number of entries written since startup.
    pub(crate) fn entries(&self) -> u64 {
        self.entries.load(Ordering::Relaxed)
    }

    /// The number of WAL fsyncs since startup.
    pub(crate) fn syncs(&self) -> u64 {
        self.syncs.load(Ordering::Relaxed)
    }

    /// How much disk space the WAL has.
    pub(crate) fn space(&self) -> Space {
        let now = self.space.load(Ordering::Relaxed);
        let known = [Space::Enough, Space::Short, Space::Out];
        known.into_iter().find(|space| *space as u8 == now).unwrap_or_default()
    }

    fn update(&self, wal: &Wal) {
        let stats = wal.stats();
        self.entries.store(stats.entries, Ordering::Relaxed);
        self.syncs.store(stats.syncs, Ordering::Relaxed);
    }
}

#[cfg(all(test, feature = "fault-injection"))]
mod tests;
