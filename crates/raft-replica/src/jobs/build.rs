//! The job that writes a snapshot, and the jobs that read it meanwhile.

use std::io;

use raft_core::{Input, Membership, SnapshotCommand};

use super::{Done, Job, RetainedSnapshots, SnapshotDone, SnapshotJob, chunk_read};
use crate::error::StorageError;
use crate::snapshot::{GrowingSnapshot, SnapshotStore};
use crate::state::StateImage;
use crate::state_machine::StateMachine;

/// Writes a frozen state to a new snapshot.
pub(crate) struct Build<I> {
    pub(crate) membership: Membership,
    pub(crate) image: StateImage<I>,
    /// If set, the job may recycle the file of any snapshot that is not listed.
    pub(crate) retained: Option<RetainedSnapshots>,
    /// Whether peers and backups may read the snapshot while it is being written.
    pub(crate) is_planned: bool,
}

/// The queue behind a running job. A job that writes a snapshot lets its readers go first.
pub trait JobQueue<S: StateMachine> {
    /// Passes a result to the replica, ahead of the result of the running job.
    fn report(&mut self, done: SnapshotDone<S>);

    /// Removes the first job that matches.
    fn take(&mut self, matches: &dyn Fn(&SnapshotJob<S>) -> bool) -> Option<SnapshotJob<S>>;
}

/// Collects the early results. No job overtakes another.
impl<S: StateMachine> JobQueue<S> for Vec<SnapshotDone<S>> {
    fn report(&mut self, done: SnapshotDone<S>) {
        self.push(done);
    }

    fn take(&mut self, _: &dyn Fn(&SnapshotJob<S>) -> bool) -> Option<SnapshotJob<S>> {
        None
    }
}

impl SnapshotStore {
    pub(super) fn build<S: StateMachine>(
        &mut self,
        Build { membership, image, retained, is_planned }: &Build<S::Image>,
        queue: &mut dyn JobQueue<S>,
    ) -> Result<Done<S>, StorageError> {
        let last = image.applied();
        let old = match retained {
            Some(RetainedSnapshots { newest, needed }) => self.newest_obsolete(newest, needed)?,
            None => None,
        };
        let write = |sink: &mut dyn io::Write| image.write_to(sink);
        let written = if *is_planned {
            let mut is_announced = false;
            self.write_planned(old, last, membership, write, &mut |snapshot| {
                if !std::mem::replace(&mut is_announced, true) {
                    queue.report(SnapshotDone(Done::Planned(snapshot.meta().clone())));
                }
                serve_readers(snapshot, queue);
            })
        } else {
            self.write_over(old, last, membership, write)
        };
        let written = match written {
            // The unfinished file was deleted.
            Err(error) if error.is_not_found() => self.write(last, membership, write),
            written => written,
        };
        match written {
            Ok(meta) => Ok(Done::Built(meta)),
            Err(StorageError::Disk(error)) if error.is_full() => {
                self.remove_unfinished(last)?;
                Ok(Done::Full { error, response: None })
            }
            Err(error) => Err(error),
        }
    }
}

/// Runs the queued jobs that need no more of the snapshot than has been written.
fn serve_readers<S: StateMachine>(snapshot: &mut GrowingSnapshot, queue: &mut dyn JobQueue<S>) {
    while let Some(SnapshotJob(job)) = queue.take(&|job| can_serve(snapshot, &job.0)) {
        let done = match job {
            Job::Core(SnapshotCommand::Read { to, meta, offset, len }) => {
                match snapshot.read(offset, len) {
                    Ok(data) => chunk_read(to, meta, offset, data),
                    // The peer waits for the complete snapshot.
                    Err(_) => Done::Input(Input::SnapshotFailed { last: meta.last }),
                }
            }
            Job::Open { token, request, .. } => {
                request.provide(snapshot.open_for_backup());
                Done::Opened(token)
            }
            _ => unreachable!("no other job reads a growing snapshot"),
        };
        queue.report(SnapshotDone(done));
    }
}

fn can_serve<S: StateMachine>(snapshot: &GrowingSnapshot, job: &Job<S>) -> bool {
    match job {
        Job::Core(SnapshotCommand::Read { meta, offset, len, .. }) => {
            meta == snapshot.meta() && snapshot.contains(*offset, *len)
        }
        Job::Open { meta, .. } => meta == snapshot.meta(),
        _ => false,
    }
}
