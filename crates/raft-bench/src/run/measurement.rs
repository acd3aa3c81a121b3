//! The raw results of a run, from which the caller builds its reports.

use std::sync::atomic::Ordering;
use std::time::SystemTime;

use chaos_files::check::BusyMachine;
use chaos_files::load_report::Cpu;
use hdrhistogram::Histogram;
use parking_lot::MutexGuard;
use raft_sdk::Counters;

use super::Bench;
use crate::measure::recorder::Recorder;
use crate::target::scripts::Scripts;

/// What a run has measured. Live views block for as long as this value exists.
#[derive(Debug)]
pub struct Measurement<'a> {
    /// The results of the operations.
    pub recorder: MutexGuard<'a, Recorder>,
    /// The retries and the failed attempts, excluding those before the run.
    pub counters: Counters,
    /// Round-trip times of requests that the leader serves locally, in nanoseconds.
    pub round_trips: Option<&'a Histogram<u64>>,
    /// Start of the run in wall-clock time.
    pub started_at: SystemTime,
    /// CPU time used during the run.
    pub cpu: Cpu,
    /// The share of other processes in the CPU time, if they left too little for the run.
    pub busy: Option<BusyMachine>,
    /// Number of connections to each node. 0 with client programs.
    pub connections: usize,
    /// Number of these connections that carried requests. `None` with client programs.
    pub connections_used: Option<usize>,
    /// Whether a [`StopHandle`](super::StopHandle) stopped the run.
    pub is_interrupted: bool,
    /// Whether the requests went to the leader itself at the start.
    pub reaches_leader: bool,
    /// Whether additional client programs were started during the run.
    pub has_added_clients: bool,
}

impl Bench {
    /// The results of [`Bench::measure`]. Call it right afterwards, because the CPU times and the
    /// counters keep growing.
    pub fn measurement(&self) -> Measurement<'_> {
        let shared = &*self.shared;
        let recorder = shared.recorder();
        let stopped_itself = recorder.gave_up || shared.saw_faults.load(Ordering::Relaxed);
        Measurement {
            cpu: self.meter.read(recorder.leader_term().map_or(0, |known| known.leader)),
            busy: self.meter.other_processes.read(),
            recorder,
            counters: counters_since(&self.counters_before, shared.target.counters()),
            round_trips: shared.round_trips.as_ref(),
            started_at: shared.started_at,
            connections: shared.target.connections(),
            connections_used: self.connections_used(),
            is_interrupted: shared.stop.is_cancelled() && !stopped_itself,
            reaches_leader: self.reaches_leader,
            has_added_clients: shared.target.scripts().is_some_and(Scripts::has_added_clients),
        }
    }

    fn connections_used(&self) -> Option<usize> {
        let connections = self.shared.target.connections();
        if connections == 0 {
            return None;
        }
        let mut is_used = vec![false; connections];
        for worker in self.workers.iter().filter(|worker| worker.has_sent()) {
            is_used[self.shared.plan.client_of(worker.id) % connections] = true;
        }
        Some(is_used.into_iter().filter(|is_used| *is_used).count())
    }
}

fn counters_since(before: &Counters, mut now: Counters) -> Counters {
    now.retries -= before.retries;
    now.duplicates -= before.duplicates;
    now.faults.retain_mut(|(kind, count)| {
        *count -= before.faults.iter().find(|(other, _)| other == kind).map_or(0, |(_, n)| *n);
        *count > 0
    });
    now
}
