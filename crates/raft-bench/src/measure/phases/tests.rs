//! Phases of scripted runs, through the recorder.

use tokio::time::Instant;

use super::*;
use crate::load::operation::{Kind, OpError};
use crate::measure::outages::LeaderTerm;
use crate::measure::recorder::{Recorder, RecorderSettings, Success};

const MS: fn(u64) -> Duration = Duration::from_millis;

struct Script {
    recorder: Recorder,
    now: Instant,
    term: u64,
}

impl Script {
    fn new() -> Self {
        let now = Instant::now();
        let recorder = Recorder::new(RecorderSettings {
            started: now,
            leader_term: Some(LeaderTerm { leader: 1, term: 1 }),
            mix: "put=1,get=1".parse().unwrap(),
            gap_min: MS(100),
            interval: MS(1000),
            open_loop: true,
        });
        Self { recorder, now, term: 1 }
    }

    fn wait(&mut self, millis: u64) {
        for _ in 0..millis {
            self.now += MS(1);
            self.recorder.tick(self.now);
        }
    }

    fn send(&mut self, kind: Kind) -> Instant {
        self.recorder.record_start(kind, self.now, self.now);
        self.now
    }

    fn succeed(&mut self, kind: Kind, due_at: Instant) {
        let leader_term = Some(LeaderTerm { leader: self.term, term: self.term });
        let success = Success { due_at, sent: due_at, attempts: 1, leader_term, is_miss: false };
        self.recorder.record_success(self.now, kind, &success);
    }

    /// Sequential writes with the same latency.
    fn write(&mut self, count: u64, millis: u64) {
        for _ in 0..count {
            let due = self.send(Kind::Put);
            self.wait(millis);
            self.succeed(Kind::Put, due);
        }
    }

    fn health(&mut self, health: impl Into<Option<Health>>) {
        self.recorder.set_health(self.now, health.into(), self.now - self.recorder.started);
    }

    /// Also checks that the phases add up to the whole run.
    fn finish(mut self) -> PhaseReport {
        self.recorder.finish();
        let report = self.recorder.phases.report(self.recorder.primary().outage_min(), true);
        let rows = || report.phases.iter();
        assert_eq!(rows().map(|row| row.duration).sum::<Duration>(), self.recorder.elapsed());
        assert_eq!(rows().map(|row| row.ok).sum::<u64>(), self.recorder.sum(|stats| stats.ok));
        report
    }
}

/// For each phase: milliseconds, successful requests, and maximum latency in milliseconds.
fn rows(report: &PhaseReport) -> Vec<(Phase, u128, u64, u64)> {
    let row = |row: &PhaseSummary| {
        (row.phase, row.duration.as_millis(), row.ok, row.max_us.unwrap_or(0) / 1000)
    };
    report.phases.iter().map(row).collect()
}

#[test]
fn request_that_waited_through_a_failover_belongs_to_it() {
    let mut run = Script::new();
    run.write(1, 2);
    run.recorder.set_health(run.now, Some(Health::Healthy), Duration::ZERO);
    run.write(49, 2);
    let first = run.send(Kind::Put);
    let straggler = run.send(Kind::Put);
    run.wait(1);
    run.health(Health::NodeDown);
    run.wait(14);
    run.term = 2;
    run.succeed(Kind::Put, first);
    run.write(30, 1);
    run.succeed(Kind::Put, straggler);
    run.health(Health::CatchingUp);
    run.write(5, 4);
    run.health(Health::Healthy);
    run.write(50, 2);

    let report = run.finish();
    let expected = [
        (Phase::Healthy, 200, 100, 2),
        (Phase::Failover, 15, 2, 45),
        (Phase::NodeDown, 30, 30, 1),
        (Phase::CatchingUp, 20, 5, 4),
    ];
    assert_eq!(rows(&report), expected);
    let throughput: Vec<f64> = report.phases.iter().map(|row| row.ops_per_s).collect();
    assert_eq!(throughput, [500.0, 0.0, 1000.0, 250.0]);
    assert_eq!(report.phases[1].mean_us, Some(30_000));
    assert_eq!(report.recoveries, [Recovery { fault_at: MS(101), healthy_at: MS(165) }]);
    assert_eq!(report.last_phase, Some(Phase::Healthy));
}

/// The second write is due during the failover, but is sent only after it.
#[test]
fn without_a_supervisor_nothing_counts_as_healthy() {
    let mut run = Script::new();
    run.write(10, 1);
    run.wait(90);
    let queued = run.now + MS(5);
    run.term = 2;
    run.write(1, 20);
    run.send(Kind::Put);
    run.wait(1);
    run.succeed(Kind::Put, queued);
    run.write(9, 1);

    let report = run.finish();
    let expected =
        [(Phase::Before, 100, 10, 1), (Phase::Failover, 20, 2, 20), (Phase::After, 10, 9, 1)];
    assert_eq!(rows(&report), expected);
    assert_eq!(report.recoveries, []);
}

#[test]
fn reads_and_errors_during_a_final_outage_belong_to_it() {
    let mut run = Script::new();
    run.health(Health::Healthy);
    run.write(10, 1);
    let write = run.send(Kind::Put);
    let read = run.send(Kind::Get);
    run.wait(3);
    run.succeed(Kind::Get, read);
    run.wait(497);
    run.recorder.record_error(run.now, Kind::Put, write, &OpError::Unknown("timeout".into()));

    let report = run.finish();
    assert_eq!(rows(&report), [(Phase::Healthy, 10, 10, 1), (Phase::Outage, 500, 1, 3)]);
    assert_eq!((report.phases[1].errors, report.last_phase), (1, Some(Phase::Outage)));
}

#[test]
fn lost_supervisor_is_no_recovery_and_own_pause_is_no_outage() {
    let mut run = Script::new();
    run.health(Health::NodeDown);
    run.write(10, 1);
    let due = run.send(Kind::Put);
    run.now += MS(3000);
    run.succeed(Kind::Put, due);
    run.health(None);
    run.write(5, 1);

    let report = run.finish();
    assert_eq!(rows(&report), [(Phase::NodeDown, 3010, 11, 1), (Phase::After, 5, 5, 1)]);
    assert_eq!(report.recoveries, []);
}

#[test]
fn slow_request_alone_is_not_a_fault() {
    let mut run = Script::new();
    run.health(Health::Healthy);
    run.write(10, 1);
    run.write(1, 200);
    run.recorder.finish();
    assert_eq!(run.recorder.phases.report(MS(100), false), PhaseReport::default());
}

/// After the first write, it is not yet known whether 200 ms is normal for this cluster.
#[test]
fn whole_run_decides_whether_a_wait_is_an_outage() {
    let rows_with = |later_millis| {
        let mut run = Script::new();
        run.health(Health::NodeDown);
        run.write(1, 200);
        run.write(10, later_millis);
        rows(&run.finish())
    };
    assert_eq!(rows_with(1), [(Phase::Outage, 200, 1, 200), (Phase::NodeDown, 10, 10, 1)]);
    assert_eq!(rows_with(200), [(Phase::NodeDown, 2200, 11, 200)]);
}

/// Only the supervisor reveals the new leader, and only after the wait has ended.
#[test]
fn late_failover_is_separate_from_an_earlier_outage() {
    let mut run = Script::new();
    run.health(Health::Healthy);
    run.recorder.set_leader(LeaderTerm { leader: 1, term: 1 }, Duration::ZERO);
    run.write(10, 1);
    run.write(1, 110);
    run.write(10, 1);
    run.health(Health::NodeDown);
    run.write(1, 560);
    run.write(5, 1);
    run.recorder.set_leader(LeaderTerm { leader: 2, term: 2 }, MS(130));
    run.write(5, 1);

    let expected = [
        (Phase::Healthy, 20, 20, 1),
        (Phase::Failover, 560, 1, 560),
        (Phase::Outage, 110, 1, 110),
        (Phase::NodeDown, 10, 10, 1),
    ];
    assert_eq!(rows(&run.finish()), expected);
}

/// The restarted nodes elect a leader in a new term, so the wait ends like a failover.
#[test]
fn wait_without_a_quorum_is_not_a_failover() {
    let mut run = Script::new();
    run.health(Health::Healthy);
    run.write(10, 1);
    let due = run.send(Kind::Put);
    run.wait(1);
    run.health(Health::NoQuorum);
    run.wait(1699);
    run.health(Health::CatchingUp);
    run.wait(300);
    run.term = 2;
    run.succeed(Kind::Put, due);
    run.health(Health::Healthy);
    run.write(10, 1);
    run.term = 3;
    run.write(1, 15);

    let failovers = run.recorder.primary().changes.clone();
    let report = run.finish();
    let expected = [
        (Phase::Healthy, 20, 20, 1),
        (Phase::Failover, 15, 1, 15),
        (Phase::NoQuorum, 2000, 1, 2000),
    ];
    assert_eq!(rows(&report), expected);
    let [loss] = report.quorum_losses[..] else { panic!("{report:?}") };
    assert_eq!(loss, QuorumLoss { at: MS(10), length: MS(2000) });
    let is_loss: Vec<_> =
        failovers.iter().map(|one| loss.is_same_wait(one.at, one.length)).collect();
    assert_eq!(is_loss, [true, false]);
}

#[test]
fn run_can_end_without_a_quorum() {
    let mut run = Script::new();
    run.write(10, 1);
    let write = run.send(Kind::Put);
    run.wait(900);
    run.recorder.phases.record_quorum_loss();
    run.recorder.record_error(run.now, Kind::Put, write, &OpError::Unknown("timeout".into()));

    let report = run.finish();
    assert_eq!(rows(&report), [(Phase::Before, 10, 10, 1), (Phase::NoQuorum, 900, 0, 0)]);
    assert_eq!(report.last_phase, Some(Phase::NoQuorum));
}

/// On a slow machine, a write that was committed just in time is acknowledged afterwards.
#[test]
fn late_response_does_not_end_a_quorum_loss() {
    let mut run = Script::new();
    run.health(Health::Healthy);
    run.write(10, 1);
    let committed = run.send(Kind::Put);
    run.wait(150);
    run.health(Health::NoQuorum);
    run.wait(50);
    run.succeed(Kind::Put, committed);
    let blocked = run.send(Kind::Put);
    run.wait(900);
    run.health(Health::CatchingUp);
    run.succeed(Kind::Put, blocked);
    assert_eq!(run.finish().quorum_losses, [QuorumLoss { at: MS(210), length: MS(900) }]);
}
