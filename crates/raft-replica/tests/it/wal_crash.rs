//! The disk fails or crashes at any call. The recovered log then contains all acknowledged batches,
//! and possibly the complete batch that was being written.

use raft_core::{Membership, NodeId};
use raft_replica::{Identity, Recovered, Wal};

use crate::mem_disk::{Crash, Fault, MemDisk};
use crate::support::{Rng, apply, create, open, options, random_job, root};

/// The two logs that are correct after a crash.
#[derive(Clone, Debug, Default)]
struct ExpectedLog {
    acknowledged: Recovered,
    /// The acknowledged log with the batch that was being written.
    in_flight: Recovered,
}

impl ExpectedLog {
    fn only(log: Recovered) -> Self {
        Self { acknowledged: log.clone(), in_flight: log }
    }

    fn check(&self, found: &Recovered, context: &str) {
        assert!(
            *found == self.acknowledged || *found == self.in_flight,
            "{context}: found {}, acknowledged {}, in flight {}",
            summary(found),
            summary(&self.acknowledged),
            summary(&self.in_flight)
        );
    }
}

fn summary(log: &Recovered) -> String {
    let last = log.entries.last().map_or(log.base, |entry| entry.id);
    let snapshot = log.snapshot.as_ref().map(|meta| meta.last);
    format!("({}, {last}] of {snapshot:?} in term {}", log.base, log.hard_state.term)
}

/// Runs random batches and preparations until all steps are done or the disk fails. Also returns
/// whether the disk failed.
fn drive(wal: &mut Wal, log: Recovered, rng: &mut Rng, steps: u64) -> (ExpectedLog, bool) {
    let mut expected = ExpectedLog::only(log);
    let mut seq = 0;
    let mut preparing = None;
    for _ in 0..steps {
        let mut jobs = Vec::new();
        for _ in 0..=rng.below(3) {
            seq += 1;
            let job = random_job(&expected.in_flight, seq, rng);
            apply(&mut expected.in_flight, &job);
            jobs.push(job);
        }
        match wal.run(jobs) {
            Ok(durable) => assert_eq!(durable.seq, seq),
            Err(_) => {
                assert!(wal.run(Vec::new()).is_err(), "a poisoned WAL stays poisoned");
                return (expected, true);
            }
        }
        expected = ExpectedLog::only(expected.in_flight);
        if preparing.is_none() && rng.below(3) == 0 {
            preparing = wal.prepare();
        }
        if rng.below(3) == 0
            && let Some(job) = preparing.take()
        {
            match job.run() {
                Ok(prepared) => wal.prepared(prepared),
                Err(_) => return (expected, true),
            }
        }
    }
    (expected, false)
}

/// Crashes the same sequence of jobs at every call and in every way. After the crash, the log
/// continues.
#[test]
fn a_crash_at_any_call_loses_nothing_acknowledged() {
    for seed in 0..6 {
        for kind in [Crash::Nothing, Crash::Everything, Crash::Something] {
            for call in 1.. {
                let context = format!("seed {seed}, {kind:?} survives a crash at call {call}");
                let disk = MemDisk::new();
                let mut wal = create(&disk);
                disk.fail(Fault::DeadFrom(call));
                let mut rng = Rng::new(seed);
                let (expected, died) = drive(&mut wal, Recovered::default(), &mut rng, 30);
                drop(wal);
                disk.crash(kind, &mut rng);
                let (mut wal, found, _) = open(&disk).expect(&context);
                expected.check(&found, &context);
                let (expected, failed) = drive(&mut wal, found, &mut rng, 8);
                assert!(!failed, "{context}: failed without a fault");
                let (_, found, _) = open(&disk).expect(&context);
                expected.check(&found, &context);
                if !died {
                    break;
                }
            }
        }
    }
}

/// Crashes the same disk repeatedly, even during recovery.
#[test]
#[ignore = "long: scripts/check runs it"]
fn a_log_survives_many_crashes() {
    for seed in 0..200 {
        let mut rng = Rng::new(1000 + seed);
        let disk = MemDisk::new();
        drop(create(&disk));
        let mut expected = ExpectedLog::default();
        for generation in 0..12 {
            let context = format!("seed {seed}, generation {generation}");
            disk.fail(Fault::DeadFrom(1 + rng.below(150)));
            if let Ok((mut wal, found, _)) = open(&disk) {
                expected.check(&found, &context);
                expected = drive(&mut wal, found, &mut rng, 40).0;
            }
            let kind = [Crash::Nothing, Crash::Everything, Crash::Something, Crash::Something];
            disk.crash(kind[usize::try_from(rng.below(4)).unwrap()], &mut rng);
            let (_, found, _) = open(&disk).expect(&context);
            expected.check(&found, &context);
            // A recovered entry must be durable, even if the power fails again right after the
            // recovery.
            expected = ExpectedLog::only(found);
            disk.crash(Crash::Nothing, &mut rng);
        }
    }
}

/// After a single failed write or fsync, the WAL acknowledges nothing more. The next process
/// recovers all acknowledged entries, and makes them durable even if the kernel has wrongly marked
/// them as clean.
#[test]
fn a_failed_write_or_sync_is_fatal() {
    for seed in 0..6 {
        for call in 1.. {
            let context = format!("seed {seed}, call {call}");
            let disk = MemDisk::new();
            let mut wal = create(&disk);
            disk.fail(Fault::OnceAt(call));
            let mut rng = Rng::new(2000 + seed);
            let (expected, died) = drive(&mut wal, Recovered::default(), &mut rng, 30);
            let over = disk.calls() < call;
            drop(wal);
            disk.restart();
            let (_, found, _) = open(&disk).expect(&context);
            expected.check(&found, &context);
            disk.crash(Crash::Nothing, &mut rng);
            let (_, again, _) = open(&disk).expect(&context);
            assert!(again == found, "{context}: {} became {}", summary(&found), summary(&again));
            if over {
                assert!(!died);
                break;
            }
        }
    }
}

fn identity() -> Identity {
    Identity {
        cluster_name: "test".to_owned(),
        cluster: options().cluster,
        node: options().node,
        incarnation: options().incarnation,
        bootstrap: Membership::of_voters([NodeId(1)]),
    }
}

/// The first process exits while it creates the directory. A second process continues with the
/// files that it finds. Then the power fails. Everything that the second process has acknowledged
/// must survive.
#[test]
fn a_directory_that_was_used_is_never_recreated() {
    for call in 1.. {
        let mut rng = Rng::new(call);
        let disk = MemDisk::new();
        disk.fail(Fault::DeadFrom(call));
        let done = identity().create(&disk, root(), 8 << 10).is_ok();
        disk.restart();
        if Identity::load(&disk, root()).unwrap().is_none() {
            identity().create(&disk, root(), 8 << 10).unwrap();
        }
        let (mut wal, found, _) = open(&disk).unwrap();
        let (expected, _) = drive(&mut wal, found, &mut rng, 3);
        disk.crash(Crash::Nothing, &mut rng);
        assert_eq!(Identity::load(&disk, root()).unwrap(), Some(identity()), "call {call}");
        expected.check(&open(&disk).unwrap().1, &format!("call {call}"));
        if done {
            break;
        }
    }
}

/// After an interrupted creation, the next start creates the directory again. If the directory has
/// an identity, it also has a log.
#[test]
fn a_crash_during_creation_leaves_nothing_or_all() {
    let identity = identity();
    for kind in [Crash::Nothing, Crash::Everything, Crash::Something] {
        for call in 1.. {
            let mut rng = Rng::new(call);
            let context = format!("{kind:?} survives a crash at call {call}");
            let disk = MemDisk::new();
            disk.fail(Fault::DeadFrom(call));
            let done = identity.create(&disk, root(), 8 << 10).is_ok();
            disk.crash(kind, &mut rng);
            match Identity::load(&disk, root()).expect(&context) {
                Some(found) => assert_eq!(found, identity, "{context}"),
                None => {
                    assert!(!done, "{context}");
                    identity.create(&disk, root(), 8 << 10).expect(&context);
                }
            }
            assert_eq!(open(&disk).expect(&context).1, Recovered::default());
            if done {
                break;
            }
        }
    }
}
