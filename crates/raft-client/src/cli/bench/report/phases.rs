//! The phase table: what the faults cost, and when the cluster recovered.

use std::fmt::{self, Write as _};
use std::time::Duration;

use chaos_files::load_report::{Phase, PhaseReport, PhaseSummary, Recovery};
use raft_console::numbers::{counted, grouped, milliseconds, rounded, seconds, span};

use super::write_wrapped;

/// Writes nothing for a run without faults.
pub(super) fn write(out: &mut String, report: &PhaseReport, failovers: usize) -> fmt::Result {
    let Some(last) = report.last_phase else { return Ok(()) };
    write_table(out, &report.phases)?;
    writeln!(out)?;
    write_wrapped(out, 4, |out| {
        write_impact(out, &report.phases, failovers)?;
        write_recovery(out, &report.recoveries, last)
    })
}

fn name(phase: Phase) -> &'static str {
    match phase {
        Phase::Before => "before",
        Phase::Healthy => "healthy",
        Phase::Failover => "failover",
        Phase::NoQuorum => "no quorum",
        Phase::Outage => "outage",
        Phase::NodeDown => "node down",
        Phase::OtherFault => "other fault",
        Phase::CatchingUp => "catching up",
        Phase::After => "after",
    }
}

fn write_table(out: &mut String, phases: &[PhaseSummary]) -> fmt::Result {
    writeln!(out)?;
    let has_errors = phases.iter().any(|row| row.errors > 0);
    let mut line = |[phase, duration, requests, throughput, average, max, errors]: [&str; 7]| {
        write!(out, "{phase:<11} {duration:>9} {requests:>11} {throughput:>11}")?;
        write!(out, " {average:>12} {max:>12}")?;
        if has_errors {
            write!(out, " {errors:>7}")?;
        }
        writeln!(out)
    };
    let latency = |micros: Option<u64>| match micros {
        Some(micros) => milliseconds(Duration::from_micros(micros)),
        None => "-".to_owned(),
    };
    line(["phase", "duration", "requests", "throughput", "avg latency", "max latency", "errors"])?;
    for row in phases {
        line([
            name(row.phase),
            &span(row.duration),
            &grouped(row.ok + row.errors),
            &format!("{}/s", grouped(rounded(row.ops_per_s))),
            &latency(row.mean_us),
            &latency(row.max_us),
            &grouped(row.errors),
        ])?;
    }
    Ok(())
}

fn write_impact(out: &mut String, phases: &[PhaseSummary], failovers: usize) -> fmt::Result {
    let find = |phase| phases.iter().find(|row| row.phase == phase);
    if let Some(failover) = find(Phase::Failover) {
        let time = span(failover.duration);
        let duration = match failovers {
            1 => format!("the failover took {time}"),
            _ => format!("{failovers} failovers took {time} in total"),
        };
        writeln!(out, "{duration} and {}", delayed_requests(failover))?;
    }
    if let Some(loss) = find(Phase::NoQuorum) {
        let time = span(loss.duration);
        writeln!(out, "the lost quorum cost {time} and {}", delayed_requests(loss))?;
    }
    let mean = |phase| find(phase)?.mean_us;
    if let Some((down, healthy)) = mean(Phase::NodeDown).zip(mean(Phase::Healthy))
        && down < healthy
    {
        writeln!(
            out,
            "latency can fall with a node down: the others have less work and more CPU time"
        )?;
    }
    Ok(())
}

fn delayed_requests(phase: &PhaseSummary) -> String {
    let requests = counted(phase.delayed + phase.errors, "request");
    match phase.errors {
        0 => format!("delayed {requests}; none failed"),
        errors => format!("delayed {requests}; {} did not succeed", grouped(errors)),
    }
}

fn write_recovery(out: &mut String, recoveries: &[Recovery], last: Phase) -> fmt::Result {
    let duration = |recovery: &Recovery| recovery.healthy_at.saturating_sub(recovery.fault_at);
    if let Some(latest) = recoveries.last() {
        write!(out, "the cluster had fully recovered at {}", seconds(latest.healthy_at))?;
        if recoveries.len() > 1 {
            let longest = span(recoveries.iter().map(duration).max().unwrap_or_default());
            writeln!(out, "; longest of {} recoveries: {longest}", recoveries.len())?;
        } else if latest.fault_at.is_zero() {
            writeln!(out, ", from a fault before the run")?;
        } else {
            writeln!(out, ", {} after the fault", span(duration(latest)))?;
        }
    }
    let fault = if recoveries.is_empty() { "" } else { " from a later fault" };
    match last {
        Phase::Healthy if recoveries.is_empty() => {
            writeln!(out, "the cluster was healthy when the run ended")
        }
        Phase::Healthy => Ok(()),
        Phase::Before | Phase::After => writeln!(
            out,
            "recovery is unknown, because chaos-ctl is not reporting to this run; check with \
             `raft-client status`"
        ),
        _ => writeln!(out, "the run ended before the cluster had recovered{fault}: {}", name(last)),
    }
}

#[cfg(test)]
mod tests {
    use super::super::example::MS;
    use super::*;

    fn row(phase: Phase, millis: u64, ok: u64, ops_per_s: f64, mean_us: u64) -> PhaseSummary {
        let max_us = Some(2 * mean_us);
        let mean_us = Some(mean_us);
        let delayed = if phase == Phase::Failover { ok } else { 0 };
        PhaseSummary {
            phase,
            duration: MS(millis),
            ok,
            errors: 0,
            delayed,
            ops_per_s,
            mean_us,
            max_us,
        }
    }

    fn leader_kill() -> PhaseReport {
        PhaseReport {
            phases: vec![
                row(Phase::Healthy, 17_000, 8500, 500.0, 900),
                row(Phase::Failover, 16, 8, 0.0, 8000),
                row(Phase::NodeDown, 2800, 1400, 500.0, 950),
                row(Phase::CatchingUp, 184, 92, 500.0, 2000),
            ],
            last_phase: Some(Phase::Healthy),
            recoveries: vec![Recovery { fault_at: MS(10_000), healthy_at: MS(13_000) }],
            quorum_losses: Vec::new(),
            unexplained_elections: Vec::new(),
        }
    }

    fn text(report: &PhaseReport) -> String {
        let mut out = String::new();
        write(&mut out, report, 1).unwrap();
        assert!(out.lines().all(|line| line.len() <= 80), "{out}");
        out
    }

    #[test]
    fn table_is_followed_by_cost_and_recovery() {
        let expected = "
phase        duration    requests  throughput  avg latency  max latency
healthy        17.0 s       8 500       500/s      0.90 ms      1.80 ms
failover      16.0 ms           8         0/s      8.00 ms      16.0 ms
node down      2.80 s       1 400       500/s      0.95 ms      1.90 ms
catching up    184 ms          92       500/s      2.00 ms      4.00 ms

the failover took 16.0 ms and delayed 8 requests; none failed
the cluster had fully recovered at 13.0 s, 3.00 s after the fault
";
        assert_eq!(text(&leader_kill()), expected);
        assert_eq!(text(&PhaseReport::default()), "");
    }

    #[test]
    fn sentences_claim_only_what_is_known() {
        type Change = fn(&mut PhaseReport);
        let table: [(Change, &str); 7] = [
            (|run| run.last_phase = Some(Phase::NodeDown), "from a later fault: node down"),
            (|run| run.last_phase = Some(Phase::After), "recovery is unknown"),
            (|run| run.recoveries[0].fault_at = MS(0), "fault before the run"),
            (|run| run.recoveries.push(run.recoveries[0]), "longest of 2 recoveries: 3.00 s"),
            (|run| run.recoveries.clear(), "healthy when the run ended"),
            (|run| run.phases[1].errors = 2, "10 requests; 2 did not succeed"),
            (|run| run.phases[2].mean_us = Some(700), "latency can fall"),
        ];
        for (change, expected) in table {
            let mut report = leader_kill();
            change(&mut report);
            assert!(text(&report).contains(expected), "{expected}: {}", text(&report));
        }
    }
}
