//! Background I/O between turns: WAL writes with group commit, snapshot files and segment
//! preallocation.

use std::io::ErrorKind;
use std::time::Duration;

use raft_core::Persist;
use raft_replica::driver::Space;
use raft_replica::{DiskError, Durable, RETRY_INTERVAL, SnapshotJob, StorageError, TRAILER_DELAY};

use super::Host;
use crate::agenda::{Arrival, Env, Event};
use crate::invariants::Violation;
use crate::machine::SimStore;
use crate::scenario::Fault;
use crate::sometimes::Mark;

/// How long snapshot jobs back off on a full disk.
const SNAPSHOT_BACKOFF_US: u64 = 250_000;

/// The longest time between the plan of a snapshot and its outcome.
const PLANNED_SNAPSHOT_US_MAX: u64 = 50_000;

impl Host {
    /// Queues the work that a turn has produced.
    pub(super) fn queue_work(
        &mut self,
        env: &mut Env,
        persist: Option<Persist>,
        snapshots: Vec<SnapshotJob<SimStore>>,
    ) {
        let Some(process) = &mut self.process else { return };
        // A writer blocked on space retries when there is more to write.
        let has_more = persist.is_some();
        process.writes.extend(persist);
        if has_more && !process.writing {
            process.writing = true;
            let delay = self.latency_rng.within(env.scenario.write_us) * self.slowdown;
            env.after(delay, Event::Write(self.at, self.life));
        }
        let idle = process.snapshot_jobs.is_empty();
        process.snapshot_jobs.extend(snapshots);
        if idle && !process.snapshot_jobs.is_empty() {
            self.schedule_snapshot(env);
        }
    }

    fn schedule_snapshot(&mut self, env: &mut Env) {
        let delay = self.latency_rng.within(env.scenario.write_us) * self.slowdown;
        env.after(delay, Event::Snapshot(self.at, self.life));
    }

    /// Writes all queued records to the WAL, and sends the messages waiting for them. The replica
    /// is notified a little later. If the disk is full, the writer waits.
    pub fn write(&mut self, env: &mut Env) -> Result<(), Violation> {
        let until_us = self.paused_until.max(self.stalled_until);
        if env.now_us < until_us {
            env.at(until_us, Event::Write(self.at, self.life));
            return Ok(());
        }
        let Some(process) = &mut self.process else { return Ok(()) };
        process.writing = false;
        if let Err(error) = process.wal.make_room(&process.writes) {
            return self.wait_for_space(env, error);
        }

        let jobs = std::mem::take(&mut process.writes);
        if jobs.len() > 1 {
            env.witness.sometimes.hit(Mark::WritesMerged);
        }
        if env.faulty && env.scenario.has(Fault::Fuse) && self.rng.chance(8) {
            self.disk.light_fuse(1); // The write succeeds, but its fsync fails.
        }
        env.witness.ledger.disk(self.id).begin(&jobs);
        self.is_wal_settled = false;
        let rolls = process.wal.stats().rolls;
        let Durable { seq, then_send } = match process.wal.run(jobs) {
            Ok(durable) => durable,
            Err(error) => return self.on_disk_error(env, &error.into()),
        };
        env.witness.ledger.disk(self.id).finish();

        env.witness.sometimes.add(Mark::SpaceFound, u64::from(process.space == Space::Out));
        env.witness.sometimes.add(Mark::SegmentRolled, process.wal.stats().rolls - rolls);
        env.witness
            .trace
            .note(env.now_us, format_args!("{} has synced its writes up to {seq}", self.id));
        let delay = self.latency_rng.within(env.scenario.notice_us);
        env.after(delay, Event::Complete(self.at, self.life, Arrival::Persisted(seq)));
        env.send(self.sender(), then_send)?;
        self.on_writer_idle(env)
    }

    /// Handles a full disk. The WAL is still consistent, and the writer retries.
    fn wait_for_space(&mut self, env: &mut Env, error: DiskError) -> Result<(), Violation> {
        if !error.is_full() {
            return self.on_disk_error(env, &error.into());
        }
        env.witness.trace.note(env.now_us, format_args!("{} waits: {error}", self.id));
        env.witness.sometimes.hit(Mark::DiskFull);
        self.report_space(env, Space::Out);
        self.schedule_idle_work(env);
        Ok(())
    }

    /// Called when the writer goes idle.
    pub(super) fn on_writer_idle(&mut self, env: &mut Env) -> Result<(), Violation> {
        let Some(process) = &mut self.process else { return Ok(()) };
        if process.wal.needs_retry() && process.retried_at_us + micros(RETRY_INTERVAL) <= env.now_us
        {
            process.retried_at_us = env.now_us;
            process.wal.try_again();
        }
        self.repair(env, Vec::new())?;
        let Some(process) = &self.process else { return Ok(()) };
        let short = process.wal.is_short_of_space();
        self.schedule_preallocation(env);
        self.schedule_idle_work(env);
        self.report_space(env, if short { Space::Short } else { Space::Enough });
        Ok(())
    }

    /// Starts an idle period of the writer, if it has anything to do at the end of one.
    pub(super) fn schedule_idle_work(&mut self, env: &mut Env) {
        let Some(process) = &mut self.process else { return };
        let delay_us = if !self.is_wal_settled {
            micros(TRAILER_DELAY)
        } else if process.wal.needs_retry() {
            micros(RETRY_INTERVAL)
        } else {
            return;
        };
        process.idle_periods += 1;
        env.after(delay_us, Event::LookForSpace(self.at, self.life, process.idle_periods));
    }

    /// Writes the trailer and retries failed work, after the writer has been idle for a while.
    /// `since` identifies the idle period.
    pub fn look_for_space(&mut self, env: &mut Env, since: u64) -> Result<(), Violation> {
        let until_us = self.paused_until.max(self.stalled_until);
        let Some(process) = &self.process else { return Ok(()) };
        if process.idle_periods != since || process.writing {
            return Ok(());
        }
        if env.now_us < until_us {
            env.at(until_us, Event::LookForSpace(self.at, self.life, since));
            return Ok(());
        }
        self.write_trailer(env)?;
        let Some(process) = &mut self.process else { return Ok(()) };
        if process.writes.is_empty() {
            return self.on_writer_idle(env);
        }
        process.writing = true;
        self.write(env)
    }

    pub(super) fn write_trailer(&mut self, env: &mut Env) -> Result<(), Violation> {
        let Some(process) = &mut self.process else { return Ok(()) };
        if let Err(error) = process.wal.write_trailer() {
            return self.on_disk_error(env, &error.into());
        }
        self.is_wal_settled = true;
        Ok(())
    }

    /// Reports a change in free space to the driver.
    fn report_space(&mut self, env: &mut Env, space: Space) {
        let Some(process) = &mut self.process else { return };
        if process.space != space {
            process.space = space;
            env.witness.trace.note(env.now_us, format_args!("{} disk space: {space:?}", self.id));
            let delay = self.latency_rng.within(env.scenario.notice_us);
            env.after(delay, Event::Complete(self.at, self.life, Arrival::Space));
        }
    }

    /// Starts preallocating a segment, if the WAL needs one.
    pub(super) fn schedule_preallocation(&mut self, env: &mut Env) {
        let Some(process) = &mut self.process else { return };
        if process.preparation.is_none() {
            process.preparation = process.wal.prepare();
            if process.preparation.is_some() {
                let delay = self.latency_rng.within(env.scenario.write_us) * self.slowdown;
                env.after(delay, Event::Prepare(self.at, self.life));
            }
        }
    }

    /// Runs the next snapshot job.
    pub fn snapshot(&mut self, env: &mut Env) -> Result<(), Violation> {
        let Some(process) = &mut self.process else { return Ok(()) };
        let until_us =
            self.paused_until.max(self.stalled_until).max(process.snapshot_backoff_until);
        if env.now_us < until_us {
            env.at(until_us, Event::Snapshot(self.at, self.life));
            return Ok(());
        }
        let Some(job) = process.snapshot_jobs.pop_front() else { return Ok(()) };
        env.witness.trace.note(env.now_us, format_args!("{} {job:?}", self.id));
        let arriving = process.snapshots.arriving().is_some();
        if arriving && env.faulty && env.scenario.has(Fault::Fuse) && self.rng.chance(200) {
            self.disk.light_fuse(self.rng.between(0, 3)); // Any chunk may be interrupted.
        }
        let resumed = process.snapshots.resumed_bytes();
        let is_load = job.is_load();
        let mut early = Vec::new();
        let done = match process.snapshots.run_ahead_of(&mut early, job, &mut None) {
            Ok(done) => done,
            // The node has just received this snapshot, and has no other copy of the state.
            Err(error) if is_load && self.disk.was_corrupted() => {
                self.exit(env, &error);
                return Ok(());
            }
            Err(error) if !is_load && !self.disk.has_failed_to_write() => {
                let description = format!("{} stopped: {error}", self.id);
                return Err(Violation::named("an unreadable file stops no node")(description));
            }
            Err(error) => return self.on_disk_error(env, &error),
        };
        if resumed < process.snapshots.resumed_bytes() {
            env.witness.sometimes.hit(Mark::SnapshotResumed);
        }
        if is_load {
            process.memory.heap.fragmented = 0;
        }
        process.finished_snapshot_jobs += 1;
        let has_more = !process.snapshot_jobs.is_empty();
        let mut delay = self.latency_rng.within(env.scenario.notice_us);
        for planned in early {
            env.witness.sometimes.hit(Mark::SnapshotPlanned);
            env.after(delay, Event::Complete(self.at, self.life, Arrival::Snapshot(planned)));
            // Transfers start before the replica learns the outcome. Later results must follow it.
            delay += self.latency_rng.between(1, PLANNED_SNAPSHOT_US_MAX);
            process.snapshot_backoff_until = env.now_us + delay;
        }
        env.witness.sometimes.add(Mark::NoSpaceForSnapshot, u64::from(done.full().is_some()));
        if done.needs_backoff() {
            // A peer retries as soon as it learns of the failure, so the next job must back off.
            process.snapshot_backoff_until =
                process.snapshot_backoff_until.max(env.now_us + SNAPSHOT_BACKOFF_US);
            delay += SNAPSHOT_BACKOFF_US;
        }
        env.after(delay, Event::Complete(self.at, self.life, Arrival::Snapshot(done)));
        if has_more {
            self.schedule_snapshot(env);
        }
        Ok(())
    }

    /// Preallocates a segment.
    pub fn prepare(&mut self, env: &mut Env) -> Result<(), Violation> {
        let until_us = self.paused_until.max(self.stalled_until);
        if env.now_us < until_us {
            env.at(until_us, Event::Prepare(self.at, self.life));
            return Ok(());
        }
        let Some(process) = &mut self.process else { return Ok(()) };
        let Some(job) = process.preparation.take() else { return Ok(()) };
        match job.run() {
            Ok(prepared) => process.wal.prepared(prepared),
            Err(error) => return self.on_disk_error(env, &error.into()),
        }
        if !process.writing && process.writes.is_empty() {
            return self.on_writer_idle(env);
        }
        Ok(())
    }

    /// Terminates the process after a disk error, as a server would.
    pub(super) fn on_disk_error(
        &mut self,
        env: &mut Env,
        error: &StorageError,
    ) -> Result<(), Violation> {
        let kind =
            if let StorageError::Disk(error) = error { Some(error.source.kind()) } else { None };
        let violation =
            |property| Violation::named(property)(format!("{} stopped: {error}", self.id));
        if kind == Some(ErrorKind::StorageFull) {
            return Err(violation("a full disk stops no node"));
        }
        // An fsync fails if its file was deleted.
        let is_deleted = kind == Some(ErrorKind::NotFound) && self.disk.is_active_segment_deleted();
        if !self.disk.has_failed() && !is_deleted {
            return Err(violation("nodes with intact disks keep running"));
        }
        self.exit(env, error);
        Ok(())
    }

    fn exit(&mut self, env: &mut Env, error: &StorageError) {
        env.witness.trace.note(env.now_us, format_args!("{}: {error}", self.id));
        env.witness.sometimes.hit(Mark::CrashedInWrite);
        self.crash_and_restart(env);
    }
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
