//! Background I/O between turns: WAL writes with group commit, snapshot files and segment
//! preallocation.

use raft_core::Persist;
use raft_replica::driver::Space;
use raft_replica::{DiskError, Durable, SnapshotJob, StorageError};

use super::Host;
use crate::agenda::{Arrival, Env, Event};
use crate::invariants::Violation;
use crate::machine::SimStore;
use crate::scenario::Fault;
use crate::sometimes::Mark;

/// How often the writer probes a full disk for space.
const SPACE_PROBE_INTERVAL_US: u64 = 250_000;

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
        self.on_writer_idle(env);
        env.send(self.sender(), then_send)
    }

    /// Handles a full disk. The WAL is still consistent, and the writer retries.
    fn wait_for_space(&mut self, env: &mut Env, error: DiskError) -> Result<(), Violation> {
        if !error.is_full() {
            return self.on_disk_error(env, &error.into());
        }
        env.witness.trace.note(env.now_us, format_args!("{} waits: {error}", self.id));
        env.witness.sometimes.hit(Mark::DiskFull);
        self.report_space(env, Space::Out);
        self.schedule_space_probe(env);
        Ok(())
    }

    /// Called when the writer goes idle.
    fn on_writer_idle(&mut self, env: &mut Env) {
        self.schedule_preallocation(env);
        let Some(process) = &self.process else { return };
        let short = process.wal.is_short_of_space();
        if process.wal.is_full() {
            self.schedule_space_probe(env);
        }
        self.report_space(env, if short { Space::Short } else { Space::Enough });
    }

    fn schedule_space_probe(&mut self, env: &mut Env) {
        let Some(process) = &mut self.process else { return };
        process.idle_periods += 1;
        env.after(
            SPACE_PROBE_INTERVAL_US,
            Event::LookForSpace(self.at, self.life, process.idle_periods),
        );
    }

    /// Probes for space after the writer has been idle on a full disk for a while. `since`
    /// identifies the idle period.
    pub fn look_for_space(&mut self, env: &mut Env, since: u64) -> Result<(), Violation> {
        let until_us = self.paused_until.max(self.stalled_until);
        let Some(process) = &mut self.process else { return Ok(()) };
        if process.idle_periods != since || process.writing {
            return Ok(());
        }
        if env.now_us < until_us {
            env.at(until_us, Event::LookForSpace(self.at, self.life, since));
            return Ok(());
        }
        if process.writes.is_empty() {
            process.wal.try_again();
            self.on_writer_idle(env);
            return Ok(());
        }
        process.writing = true;
        self.write(env)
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
        let done = match process.snapshots.run(job) {
            Ok(done) => done,
            Err(error) => return self.on_disk_error(env, &error),
        };
        if resumed < process.snapshots.resumed_bytes() {
            env.witness.sometimes.hit(Mark::SnapshotResumed);
        }
        process.finished_snapshot_jobs += 1;
        let has_more = !process.snapshot_jobs.is_empty();
        let mut delay = self.latency_rng.within(env.scenario.notice_us);
        if done.full().is_some() {
            env.witness.sometimes.hit(Mark::NoSpaceForSnapshot);
            // A peer retries as soon as it learns that the disk is full, so the next job must back
            // off.
            process.snapshot_backoff_until = env.now_us + SPACE_PROBE_INTERVAL_US;
            delay += SPACE_PROBE_INTERVAL_US;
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
            self.on_writer_idle(env);
        }
        Ok(())
    }

    /// Terminates the process after a disk error, as a server would.
    fn on_disk_error(&mut self, env: &mut Env, error: &StorageError) -> Result<(), Violation> {
        env.witness.trace.note(env.now_us, format_args!("{}: {error}", self.id));
        if let StorageError::Disk(error) = error
            && error.is_full()
        {
            let description = format!("{} stopped: {error}", self.id);
            return Err(Violation::named("a full disk stops no node")(description));
        }
        if !self.disk.has_failed() {
            let description = format!("{} stopped: {error}", self.id);
            return Err(Violation::named("nodes with intact disks keep running")(description));
        }
        env.witness.sometimes.hit(Mark::CrashedInWrite);
        self.crash_and_restart(env);
        Ok(())
    }
}
