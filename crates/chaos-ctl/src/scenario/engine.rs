//! The fault scheduler: injects each planned fault when it is due, and monitors the active faults
//! and the cluster.

mod progress;

use std::collections::VecDeque;
use std::path::PathBuf;
use std::time::Duration;

use chaos_files::fault::FaultKind;
use chaos_files::progress::is_rest;
use raft_console::units::{DurationRange, HumanDuration};
use tokio::time::{Instant, sleep, sleep_until};

use super::elections::ElectionCounts;
use super::sequence::{NextStep, Sequence};
use super::timing_in_use;
use super::workload::Workload;
use crate::events::monotonic_us;
use crate::exit::{Failure, ProgramExit};
use crate::faults::FaultInjector;
use crate::faults::effect::{Extension, stretch};
use crate::output::TextWidth;
use crate::plan::{Condition, Draw, Plan, Scenario, Step, Target, Timing, Trigger};
use crate::process::run_dir::check_space;
use crate::record::{FaultRecord, RecoveryTime, record_next_fault, record_recovery};
use crate::supervisor::EndReason;
use crate::system::adapter::{Change, WarmUp};
use crate::verdict::fault_text;
use crate::verdict::reporter::FaultReporter;

/// A cluster under load, with its faults.
#[derive(Debug)]
pub(crate) struct Engine {
    pub(crate) faults: FaultInjector,
    pub(crate) clients: Box<dyn Workload>,
    pub(crate) reporter: FaultReporter,
    /// When the workload started, on the monotonic clock. All reported times are relative to this.
    pub(crate) start_us: u64,
    /// The time from the end of the warm-up until the cluster had recovered from the last fault.
    pub(crate) elapsed: Duration,
    /// The number of faults so far.
    fault_count: u32,
    elections: ElectionCounts,
    /// The run directory.
    dir: PathBuf,
    scenario: Scenario,
    /// Whether the cluster may fail over more slowly than the scenarios assume.
    may_be_slow: bool,
    extension: Extension,
    plan: Plan,
    scheduled: VecDeque<Draw>,
    /// The next random fault, and when it is due.
    next: Option<(Instant, Draw)>,
    /// The crash that follows the recovery from the latest random fault.
    second_crash: Option<Draw>,
    /// Whether `next` is such a crash. It is not followed by another.
    is_second_crash: bool,
    /// The rest of the sequence in progress. Other faults wait for it.
    sequence: Option<Sequence>,
    /// `Ok` once any sequence has reached its last step. Until then, the reason why the latest
    /// sequence was abandoned. `None` if no sequence has ended.
    completion: Option<Result<(), String>>,
    /// The executed faults with their targets, and their times since the warm-up.
    pub(crate) executed: Vec<Step>,
    /// The end of the warm-up.
    warm_up_end: Instant,
    /// When the cluster became unhealthy without an active fault.
    unhealthy_since: Option<Instant>,
    /// When a fault was last seen waiting for its effect.
    extended_at: Instant,
}

/// How long the workload continues after the last recovery.
const SETTLE_TIME: Duration = Duration::from_millis(500);
/// The retry interval for a fault that is waiting for a healthy cluster.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// A fault that waits for an idle cluster has at least this much time without writes before and
/// after its start.
const IDLE_BEFORE_US: u64 = 150_000;
const IDLE_AFTER_US: u64 = 1_000_000;
/// The interval at which the active faults are checked.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The polling interval while a step waits for its trigger, which it must follow closely.
const SEQUENCE_POLL_INTERVAL: Duration = Duration::from_millis(4);

impl Engine {
    pub(crate) fn new(
        mut faults: FaultInjector,
        clients: Box<dyn Workload>,
        dir: PathBuf,
        scenario: Scenario,
        seed: u64,
    ) -> Self {
        let mut plan = Plan::new(scenario.clone(), seed);
        let scheduled = plan.schedule().into();
        let may_be_slow = timing_in_use(&faults.supervisor).is_none_or(Timing::is_slow);
        let awaits_writes = may_be_slow && scenario.guards.healthy_first;
        let extension =
            if awaits_writes { Extension::FailoverAndWrites } else { Extension::Failover };
        let costs = faults.supervisor.journal().costs.clone();
        Self {
            faults,
            clients,
            reporter: FaultReporter::new(costs),
            start_us: monotonic_us(),
            elapsed: Duration::ZERO,
            fault_count: 0,
            elections: ElectionCounts::default(),
            dir,
            scenario,
            may_be_slow,
            extension,
            plan,
            scheduled,
            next: None,
            second_crash: None,
            is_second_crash: false,
            sequence: None,
            completion: None,
            executed: Vec::new(),
            warm_up_end: Instant::now(),
            unhealthy_since: None,
            extended_at: Instant::now(),
        }
    }

    /// Warms up, and then executes the plan. Stops early if two nodes diverge.
    pub(crate) async fn run_plan(&mut self) -> Result<(), Failure> {
        if self.scenario.load.rests {
            self.faults.supervisor.poller().observer.notify(Change::LoadIdles);
        }
        self.warm_up().await?;
        if self.faults.capabilities.system.adapter().warm_up() == WarmUp::Responses {
            // The workload starts only once the benchmark has started its clients. Measure fault
            // times from then, as the benchmark does for its findings.
            self.start_us = self.reporter.load_started_us().unwrap_or(self.start_us);
            let since = Duration::from_micros(monotonic_us().saturating_sub(self.start_us));
            self.faults.supervisor.journal().restart_clock(since);
        }
        self.warm_up_end = Instant::now();
        loop {
            self.faults.check_removed_nodes().await?;
            self.clients.set_members(&self.faults.supervisor.members());
            self.track_recovery().await;
            self.report_faults();
            if self.faults.supervisor.journal().summary().diverged > 0 {
                // Further faults would only hide the cause.
                self.elapsed = self.warm_up_end.elapsed();
                return Ok(());
            }
            self.inject_due_faults().await?;
            if self.is_done() {
                self.settle().await?;
                if let Some(Err(reason)) = self.completion.take() {
                    let message = format!("no sequence reached its last step: {reason}");
                    return Err(Failure::new(ProgramExit::Inconclusive, message));
                }
                return Ok(());
            }
            let wake = self.next_wake();
            let end_reason = self.faults.drive(sleep_until(wake)).await?;
            self.check_can_continue(end_reason)?;
        }
    }

    fn not_recovered(&self) -> Failure {
        let timeout = HumanDuration(self.faults.supervisor.timeout());
        let message = format!("the cluster did not become healthy within {timeout}");
        let problems = self.faults.supervisor.client_problems();
        Failure::new(ProgramExit::NotRecovered, [vec![message], problems].concat().join("; "))
    }

    /// Runs the cluster for this long.
    async fn run_for(&mut self, time: Duration) -> Result<(), Failure> {
        let end_reason = self.faults.drive(sleep(time)).await?;
        self.check_can_continue(end_reason)
    }

    /// Returns an error if the run cannot continue.
    fn check_can_continue(&mut self, end_reason: EndReason) -> Result<(), Failure> {
        match end_reason {
            EndReason::Stopped(_) => Err(self.faults.supervisor.early_stop_error("interrupted")),
            EndReason::CrashLoop => {
                Err(Failure::new(ProgramExit::Crashed, "a node exits repeatedly"))
            }
            EndReason::Done => {
                check_space(&self.dir)?;
                self.clients.failure().map_or(Ok(()), Err)
            }
        }
    }

    /// Waits until the cluster is healthy after the last fault.
    async fn settle(&mut self) -> Result<(), Failure> {
        match self.faults.drive_until_healthy().await? {
            Ok(true) => {
                self.track_recovery().await;
                record_recovery(self.faults.records());
                self.elapsed = self.warm_up_end.elapsed();
                self.wait_for_writes().await?;
                self.run_for(SETTLE_TIME).await?;
                self.report_faults();
                Ok(())
            }
            Ok(false) => Err(self.not_recovered()),
            Err(end_reason) => self.check_can_continue(end_reason),
        }
    }

    /// Prints a line for each fault whose cost is now known.
    fn report_faults(&mut self) {
        let (ended, active) = self.faults.ended_and_active();
        for fault in self.reporter.take_unreported(ended, &active) {
            let line = fault_text::line(&fault, self.start_us, TextWidth::of_stdout());
            self.faults.supervisor.journal().print_text(&line);
        }
    }

    /// Records the new leader after a fault, and whether the cluster is healthy.
    async fn track_recovery(&mut self) {
        let leader = |engine: &Self| {
            let supervisor = &engine.faults.supervisor;
            supervisor.leader().filter(|_leader| !supervisor.is_leaderless())
        };
        let known = leader(self);
        let recovered = self.has_recovered();
        let needs_update = |record: &mut FaultRecord| {
            let has_just_recovered = recovered && record.recovery == RecoveryTime::NotYet;
            has_just_recovered || known.is_some_and(|leader| record.expects(leader))
        };
        if self.faults.records().any(needs_update) {
            // The supervisor's last poll may be a second old, and the leader may have changed.
            let view = self.faults.supervisor.observe().await;
            let causes = ElectionCounts::from_view(&view).since(&self.elections);
            if let Some(leader) = leader(self) {
                for record in self.faults.records() {
                    record.record_leader(leader, causes);
                }
            }
        }
        if self.has_recovered() {
            self.unhealthy_since = None;
            record_recovery(self.faults.records());
        }
    }

    /// Whether no fault is active and the cluster is healthy.
    fn has_recovered(&self) -> bool {
        self.faults.is_idle() && self.faults.supervisor.is_healthy()
    }

    fn is_done(&self) -> bool {
        let is_expired =
            self.scenario.duration.is_none_or(|duration| duration.0 <= self.warm_up_end.elapsed());
        let is_random_part_done = match (&self.scenario.random, self.scenario.duration) {
            (None, _) => is_expired,
            (Some(_), Some(_)) => is_expired || self.is_exhausted(),
            (Some(_), None) => self.is_exhausted(),
        };
        let idle = self.faults.is_idle() && !self.faults.has_removed_nodes();
        is_random_part_done && self.scheduled.is_empty() && self.sequence.is_none() && idle
    }

    fn is_exhausted(&self) -> bool {
        self.next.is_none() && self.second_crash.is_none() && self.plan.is_exhausted()
    }

    fn next_wake(&self) -> Instant {
        let due = self.next.as_ref().map(|(due, _)| *due);
        let scheduled = self.scheduled.front().map(|draw| self.warm_up_end + draw.delay);
        let now = Instant::now();
        let due = due.into_iter().chain(scheduled).filter(|due| now < *due).min();
        let awaits_trigger = self.sequence.as_ref().is_some_and(Sequence::awaits_trigger);
        let turn = now + if awaits_trigger { SEQUENCE_POLL_INTERVAL } else { POLL_INTERVAL };
        due.unwrap_or(turn).min(turn)
    }

    async fn inject_due_faults(&mut self) -> Result<(), Failure> {
        self.continue_sequence().await?;
        let now = Instant::now();
        while self.sequence.is_none()
            && let Some(draw) = self.scheduled.front().cloned()
        {
            let due = self.warm_up_end + draw.delay;
            if now < due || !self.attempt(&draw, due).await? {
                break;
            }
            self.scheduled.pop_front();
        }
        if self.sequence.is_some() {
            return Ok(());
        }
        self.inject_random_if_due(now).await
    }

    /// Draws the next random fault when the scenario allows one, and injects it after its delay.
    async fn inject_random_if_due(&mut self, now: Instant) -> Result<(), Failure> {
        let overlap = !self.scenario.guards.healthy_first;
        let is_expired =
            self.scenario.duration.is_some_and(|duration| duration.0 <= self.warm_up_end.elapsed());
        let idle = self.faults.is_idle() && !self.faults.has_removed_nodes();
        let healthy = idle && self.faults.supervisor.is_healthy();
        if self.next.is_none()
            && !is_expired
            && (overlap || healthy)
            && let Some(draw) = self.draw()
        {
            self.next = Some((Instant::now() + draw.delay, draw));
        }
        if !overlap && !healthy && idle {
            let since = *self.unhealthy_since.get_or_insert(now);
            if since.elapsed() > self.faults.supervisor.timeout() {
                return Err(self.not_recovered());
            }
        }

        let Some((due, draw)) = self.next.take_if(|(due, _)| *due <= now) else { return Ok(()) };
        if is_expired {
            return Ok(());
        }
        if !overlap && (!healthy || self.awaits_rest(&draw)) {
            self.next = Some((now + RETRY_DELAY, draw));
        } else if !self.attempt(&draw, due).await? {
            // The fault keeps its due time, because the wait for the guards counts from there.
            self.next = Some((due, draw));
        }
        Ok(())
    }

    /// The next random fault. A second crash is dropped unless it is possible right now.
    fn draw(&mut self) -> Option<Draw> {
        let crash = self.second_crash.take().filter(|crash| {
            let nodes = self.faults.guards().victims(crash, None);
            self.faults.guards().is_allowed(&crash.fault, &nodes, self.scenario.guards.max_down)
        });
        self.is_second_crash = crash.is_some();
        crash.or_else(|| self.plan.draw())
    }

    /// Whether a fault must wait until the cluster is idle. Only writes prove that a cluster has
    /// recovered, so faults would otherwise tend to start while it is busy.
    fn awaits_rest(&self, draw: &Draw) -> bool {
        let now_us = monotonic_us();
        let is_idle =
            is_rest(now_us.saturating_sub(IDLE_BEFORE_US)) && is_rest(now_us + IDLE_AFTER_US);
        self.scenario.load.rests && draw.number % 2 == 1 && !self.is_second_crash && !is_idle
    }

    /// Starts the sequence steps that are due. The sequence is abandoned if a trigger does not
    /// fire.
    async fn continue_sequence(&mut self) -> Result<(), Failure> {
        while let Some(sequence) = &mut self.sequence {
            match sequence.poll(&mut self.faults).await {
                NextStep::Pending => break,
                NextStep::Due(draw, due) => {
                    let then = sequence.steps.iter().skip(1).cloned().collect();
                    if !self.attempt(&Draw { then, ..draw }, due).await? {
                        break;
                    }
                }
                NextStep::Skipped(draw, reason) => {
                    let record =
                        FaultRecord::new(Some(self.fault_count), draw.fault.kind(), [].into());
                    self.fault_count += 1;
                    self.skip(record, reason);
                }
            }
        }
        Ok(())
    }

    /// Records a fault that cannot be injected, and abandons the rest of its sequence.
    fn skip(&mut self, record: FaultRecord, reason: String) {
        if self.sequence.is_some() && self.completion != Some(Ok(())) {
            self.completion = Some(Err(reason.clone()));
        }
        self.faults.skip_step(record, reason);
        self.set_sequence(Vec::new());
    }

    /// Records a fault as it is injected. A later step in a sequence keeps its trigger.
    fn record_executed(&mut self, draw: &Draw) {
        let step = Step {
            weight: 1,
            at: None,
            until: draw.until,
            fault: draw.fault.clone(),
            then: Vec::new(),
            after: draw.after,
            wait: None,
        };
        match self.executed.last_mut() {
            Some(first) if self.sequence.is_some() => {
                first.then.push(Step { wait: Some(DurationRange::exactly(draw.delay)), ..step });
            }
            _ => self.executed.push(Step { at: Some(self.warm_up_end.elapsed()), ..step }),
        }
    }

    /// Sets the steps that follow the latest fault.
    fn set_sequence(&mut self, steps: Vec<Draw>) {
        let awaits_election = steps
            .iter()
            .any(|step| matches!(step.after, Some(Trigger::NewLeader | Trigger::FirstCommit)));
        self.sequence = Sequence::new(steps.into(), &self.faults);
        if self.sequence.is_none() {
            self.faults.end_sequence();
        }
        self.faults.supervisor.poller().observer.notify(Change::AwaitsElection(awaits_election));
    }

    /// Injects a fault if the cluster can currently tolerate it. Returns true if the fault was
    /// injected, or skipped after being blocked for too long, and false if it must be retried.
    async fn attempt(&mut self, draw: &Draw, due: Instant) -> Result<bool, Failure> {
        let view = self.faults.supervisor.observe().await;
        let leader = view.leader().map(|(leader, claim)| (leader, claim.term));
        let wants_snapshot = draw.until == Some(Condition::SnapshotNeeded);
        let draw = self.faults.capabilities.system.adapt_fault(draw.clone());
        let limit = self.faults.supervisor.wait_limit();
        let draw = &if self.may_be_slow { stretch(draw, limit) } else { draw };
        let nodes = self.faults.guards().victims(draw, leader.map(|(leader, _)| leader));
        let allowed =
            self.faults.guards().is_allowed(&draw.fault, &nodes, self.scenario.guards.max_down);
        if self.faults.is_extending() {
            self.extended_at = Instant::now();
        }
        let blocked_for = due.max(self.extended_at).elapsed();
        if !allowed && blocked_for <= limit {
            return Ok(false);
        }

        let takes_leader = leader.is_some_and(|(leader, _)| nodes.contains(&leader))
            && draw.fault.takes_down()
            && !matches!(draw.fault.kind(), FaultKind::Partition | FaultKind::Swizzle);
        let mut record = FaultRecord::new(Some(self.fault_count), draw.fault.kind(), nodes.clone());
        record.leader_hit = takes_leader;
        record.before = leader;
        record.has_terms = self.faults.supervisor.has_terms();
        if wants_snapshot && draw.until.is_none() {
            record.mark_incomplete("the nodes do not report whether one needs a snapshot");
        }
        self.fault_count += 1;
        if !allowed {
            record.is_blocked = true;
            self.skip(record, "the guards did not allow it".to_owned());
            return Ok(true);
        }

        record_next_fault(self.faults.records());
        self.elections = ElectionCounts::from_view(&view);
        let targeted = draw.fault.clone().with_target(Target::Nodes(nodes).into());
        let executed = Draw { fault: targeted, ..draw.clone() };
        self.record_executed(&executed);
        if !self.is_second_crash && self.second_crash.is_none() {
            self.second_crash = self.plan.second_crash(&executed);
        }
        self.faults.begin(&executed, record, &view, self.extension).await?;
        if self.sequence.is_some() && executed.then.is_empty() {
            self.completion = Some(Ok(()));
        }
        self.set_sequence(executed.then);
        Ok(true)
    }
}
