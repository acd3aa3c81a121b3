//! Corrupts a machine's files, whether its node is running or stopped, and runs the node's scrubs.

use std::path::Path;
use std::sync::Arc;

use raft_replica::{Disk, RepairEvent, inspect};

use super::process::Input;
use super::{End, Host, ROOT};
use crate::agenda::Env;
use crate::disk::corruption::{Corruption, Target};
use crate::invariants::Violation;
use crate::rng::Rng;
use crate::sometimes::{Mark, StoreMark};

impl Host {
    /// Corrupts a file on a stopped node's disk, and starts the node. Returns whether it refuses to
    /// start.
    pub fn rot(&mut self, env: &mut Env, salt: u64) -> Result<bool, Violation> {
        self.corrupt_any_file(env, &mut Rng::stream(salt, "rot"));
        self.start(env)?;
        Ok(self.refuses_to_start)
    }

    /// Corrupts a random file in a random way.
    pub(crate) fn corrupt_any_file(&mut self, env: &mut Env, rng: &mut Rng) {
        let target = rng.pick(&[
            Target::AnyFile,
            Target::AnyFile,
            Target::LastWrite,
            Target::NewestSnapshot,
        ]);
        let kind = rng.pick(Corruption::ALL);
        self.corrupt(env, target, kind, rng);
    }

    pub(crate) fn corrupt(
        &mut self,
        env: &mut Env,
        target: Target,
        kind: Corruption,
        rng: &mut Rng,
    ) {
        if let Some(description) = self.disk.corrupt(target, kind, rng) {
            self.has_bad_disk = true;
            env.witness.sometimes.hit(Mark::Rotted);
            env.witness.trace.note(env.now_us, format_args!("{} {description}", self.id));
        }
    }

    /// Whether the last start failed on a corrupt file.
    pub(crate) fn refuses_to_start(&self) -> bool {
        self.refuses_to_start
    }

    /// Stops the process as the end of a graceful shutdown does.
    pub(crate) fn shut_down(&mut self, env: &mut Env) -> Result<(), Violation> {
        self.write_trailer(env)?;
        if self.process.is_some() {
            self.end(env, End::Kill);
        }
        Ok(())
    }

    /// Runs the pending scrub and requests the next. The node changes its files between the two.
    pub(crate) fn scrub(&mut self, env: &mut Env) -> Result<(), Violation> {
        if env.now_us < self.paused_until.max(self.stalled_until) {
            return Ok(());
        }
        let Some(process) = &mut self.process else { return Ok(()) };
        let mut findings = Vec::new();
        if let Some(job) = process.scrub.replace(process.wal.scrub()) {
            job.run(|| true, |corruption| findings.push(corruption));
        }
        if findings.is_empty() {
            return Ok(());
        }
        let is_idle = !process.writing && process.writes.is_empty();
        self.repair(env, findings)?;
        if is_idle { self.on_writer_idle(env) } else { Ok(()) }
    }

    /// Advances the repairs, and forwards their report to the driver.
    pub(super) fn repair(
        &mut self,
        env: &mut Env,
        findings: Vec<raft_replica::Corruption>,
    ) -> Result<(), Violation> {
        let Some(process) = &mut self.process else { return Ok(()) };
        match process.wal.repair(findings) {
            Ok(Some(report)) => self.push_input(env, Input::Repair(report)),
            Ok(None) => (),
            Err(error) => return self.on_disk_error(env, &error.into()),
        }
        Ok(())
    }

    /// Checks that a node blames its disk only for real faults, and does not consider itself
    /// repaired too early. It would then allow a shutdown that it cannot restart from.
    pub(super) fn check_repairs(
        &self,
        env: &mut Env,
        events: &[RepairEvent],
    ) -> Result<(), Violation> {
        for event in events {
            env.witness.trace.note(env.now_us, format_args!("{} repair: {event:?}", self.id));
            match event {
                RepairEvent::Completed => env.hit_store_mark(StoreMark::Repaired),
                RepairEvent::Started(_) if self.has_bad_disk => (),
                RepairEvent::Started(error) => {
                    let description = format!("{} reports that {error}", self.id);
                    return Err(Violation::named("intact files need no repair")(description));
                }
            }
        }
        let Some(process) = &self.process else { return Ok(()) };
        if process.wal.is_repairing() && !process.replica().is_repairing() {
            let description = format!("{} needs a corrupt file, but reports no repair", self.id);
            return Err(Violation::named("no repair completes early")(description));
        }
        Ok(())
    }

    /// Makes a read fail after this many successful reads.
    pub(crate) fn fail_read(&mut self, after: u64) {
        self.has_bad_disk = true;
        self.disk.fail_read(after);
    }

    /// The corruption that would prevent the node's next start, if any.
    pub(crate) fn find_corruption(&self) -> Option<String> {
        let disk: Arc<dyn Disk> = Arc::new(self.disk.clone());
        match inspect(&disk, &Path::new(ROOT).join(self.id.to_string())) {
            Ok(inspection) if inspection.rebuilds_from.is_some() => {
                Some("the next start must rebuild the snapshot".to_owned())
            }
            Ok(inspection) => inspection.problems.first().map(ToString::to_string),
            Err(error) => Some(error.to_string()),
        }
    }
}
