//! Measures for how long a fault that a user injects stops the writes of other programs. The
//! measurement uses the commit index of the nodes, so it works with any client.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use super::FaultInjector;
use super::record::names;
use crate::NodeId;
use crate::control::{Answer, ControlCommand, KillSignal, PendingCommand};
use crate::events::{Event, micros, outage_in_words};
use crate::exit::Failure;
use crate::observe::status::StatusPoller;
use crate::plan::down_max;

/// How long the commit index is observed before the fault.
const BEFORE: Duration = Duration::from_millis(100);
/// How much longer it is observed if it grows slowly.
const BEFORE_MORE: Duration = Duration::from_millis(400);
/// With fewer new values of the commit index in this time, there is too little load to measure an
/// outage.
const STEPS_MIN: u32 = 5;
/// The effect of a fault begins within this time.
const EFFECT_MAX: Duration = Duration::from_millis(300);
/// The maximum time to wait for the end of an outage.
const OUTAGE_MAX: Duration = Duration::from_secs(3);
/// How often the runner looks for the end of an outage.
const LOOK_AGAIN: Duration = Duration::from_millis(10);

/// How the commit index of the cluster grows.
#[derive(Clone, Copy, Debug, Default)]
struct CommitProgress {
    index: u64,
    /// When the index was last seen to grow.
    grew: Option<Instant>,
    /// How often the index has grown, and the longest time between two steps.
    steps: u32,
    longest: Duration,
}

impl CommitProgress {
    fn note(&mut self, at: Instant, index: u64) {
        if index <= self.index {
            return;
        }
        if let Some(before) = self.grew {
            self.steps += 1;
            self.longest = self.longest.max(at.saturating_duration_since(before));
        }
        (self.index, self.grew) = (index, Some(at));
    }

    /// Forgets the steps so far, but not when the last one was.
    fn restart(&mut self) -> Self {
        let before = *self;
        (self.steps, self.longest) = (0, Duration::ZERO);
        before
    }

    /// The time since the last step.
    fn silence(&self) -> Duration {
        self.grew.map_or(Duration::ZERO, |grew| grew.elapsed())
    }

    /// The outage since the restart, if it differs from the pauses before.
    fn outage(&self, before: &Self, silence: Duration) -> Option<Duration> {
        let longest = self.longest.max(silence);
        (3 * before.longest < longest).then_some(longest)
    }
}

/// Follows the commit index of the cluster until it is dropped.
#[derive(Debug)]
struct CommitObserver {
    progress: Arc<Mutex<CommitProgress>>,
    _task: JoinSet<()>,
}

impl CommitObserver {
    fn start(nodes: StatusPoller) -> Self {
        let progress = Arc::new(Mutex::new(CommitProgress::default()));
        let noted = Arc::clone(&progress);
        let mut task = JoinSet::new();
        task.spawn(async move {
            let note = |at, index| {
                noted.lock().unwrap_or_else(PoisonError::into_inner).note(at, index);
            };
            nodes.follow_commits(note).await;
        });
        Self { progress, _task: task }
    }

    fn progress(&self) -> MutexGuard<'_, CommitProgress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The writes and the nodes just before a fault.
#[derive(Debug)]
pub(super) struct StateBefore {
    observer: CommitObserver,
    progress: CommitProgress,
    absent: BTreeSet<NodeId>,
    began: Instant,
}

impl StateBefore {
    /// Whether there were enough writes to measure an outage.
    fn has_load(&self) -> bool {
        self.progress.steps >= STEPS_MIN
    }
}

/// A fault whose cost is being measured.
#[derive(Debug)]
pub(super) struct MeasuredFault {
    /// The command of a user who waits for the answer, and the lines of the answer so far. `None` if
    /// nobody waits.
    command: Option<(PendingCommand, Vec<String>)>,
    /// The fault in words.
    what: String,
    before: StateBefore,
    /// The steps of the commit index when the log said that writes have stopped. The log says later
    /// how long they were stopped.
    stopped_at: Option<u32>,
}

impl MeasuredFault {
    /// Whether the outage has ended and the leader is known, or the outage lasts so long that the
    /// answer must not wait for its end.
    fn is_over(&self, can_elect: bool, has_leader: bool) -> bool {
        let progress = *self.before.observer.progress();
        if let Some(steps) = self.stopped_at {
            return steps < progress.steps && has_leader;
        }
        let is_normal = progress.silence() <= 3 * self.before.progress.longest;
        let lasted = self.before.began.elapsed();
        lasted >= EFFECT_MAX && (is_normal && has_leader || !can_elect || lasted >= OUTAGE_MAX)
    }
}

/// How long a node may take to say whether it leads.
const LEADER_ANSWERS: Duration = Duration::from_millis(200);

impl FaultInjector {
    /// Executes a command of a user and answers it. If it is a fault, and other programs write
    /// meanwhile, the answer follows later. Its last line then tells what the fault cost: `n2 killed;
    /// writes stopped for 48 ms; n1 leads`.
    pub(super) async fn execute_and_answer(
        &mut self,
        command: &ControlCommand,
        pending: PendingCommand,
    ) {
        let Some(verb) = verb(command) else {
            let lines = self.execute(command).await;
            return self.answer(pending, Answer::of(lines)).await;
        };
        let before = match self.observe_writes().await {
            Ok(before) => before,
            Err(failure) => return self.answer(pending, Answer::of(Err(failure))).await,
        };
        match self.execute(command).await {
            Ok(lines) if before.has_load() => {
                self.measure(before, verb, command.to_string(), Some((pending, lines)));
            }
            other => self.answer(pending, Answer::of(other)).await,
        }
    }

    /// Observes the writes for a moment, so that an outage can be told from a usual pause.
    pub(super) async fn observe_writes(&mut self) -> Result<StateBefore, Failure> {
        let observer = CommitObserver::start(self.supervisor.poller());
        self.supervisor.wait_until(BEFORE, |_| false).await?;
        let is_clear = |_: &_| !(1..STEPS_MIN).contains(&observer.progress().steps);
        self.supervisor.wait_until(BEFORE_MORE, is_clear).await?;
        let progress = observer.progress().restart();
        let (absent, began) = (self.supervisor.absent(), Instant::now());
        Ok(StateBefore { observer, progress, absent, began })
    }

    /// Begins to measure the cost of a random fault, if other programs write.
    pub(super) fn measure_random(&mut self, before: StateBefore, kind: &'static str) {
        let verb = match kind {
            "kill" => "killed",
            "pause" => "paused",
            _ => "",
        };
        if before.has_load() {
            self.measure(before, verb, format!("random fault {kind}"), None);
        }
    }

    /// Begins to measure the cost of a fault. `what` describes it if no node went down.
    fn measure(
        &mut self,
        before: StateBefore,
        verb: &str,
        what: String,
        command: Option<(PendingCommand, Vec<String>)>,
    ) {
        let absent = self.supervisor.absent();
        let hit: BTreeSet<NodeId> = absent.difference(&before.absent).copied().collect();
        let what = if hit.is_empty() || verb.is_empty() {
            what
        } else {
            format!("{} {verb}", names(&hit))
        };
        self.manual.measured.push(MeasuredFault { command, what, before, stopped_at: None });
    }

    /// When the faults whose cost is being measured must be looked at again.
    pub(super) fn next_look_at_costs(&self) -> Option<Instant> {
        (!self.manual.measured.is_empty()).then(|| Instant::now() + LOOK_AGAIN)
    }

    /// Answers the commands whose cost is known. If the run is about to end, answers all.
    pub(super) async fn tell_costs(&mut self, is_last_chance: bool) {
        let (can_elect, has_leader) = (self.can_elect(), !self.supervisor.is_leaderless());
        let is_over =
            |fault: &mut MeasuredFault| is_last_chance || fault.is_over(can_elect, has_leader);
        let over: Vec<MeasuredFault> = self.manual.measured.extract_if(.., is_over).collect();
        let leader = if over.is_empty() { None } else { self.current_leader().await };
        for mut fault in over {
            let after = *fault.before.observer.progress();
            let was_told = fault.stopped_at.is_some();
            if was_told && !fault.is_over(can_elect, has_leader) {
                // The run ends during the outage.
                continue;
            }
            // Load generators measure the cost more precisely than the commit index.
            let reported = self.supervisor.reported_cost();
            let silence = if was_told { Duration::ZERO } else { after.silence() };
            let is_stopped = reported.is_none() && 3 * fault.before.progress.longest < silence;
            let text = reported.unwrap_or_else(|| {
                let cost = self.cost(&fault.before.progress, &after, silence, leader);
                format!("{}; {cost}", fault.what)
            });
            self.supervisor.journal().record(&Event::Note { text: text.clone(), is_cost: true });
            if let Some((command, mut lines)) = fault.command.take() {
                lines.push(text);
                self.answer(command, Answer::Done { lines }).await;
            }
            if is_stopped && !(can_elect && has_leader) && !is_last_chance {
                fault.stopped_at = Some(after.steps);
                self.manual.measured.push(fault);
            }
        }
    }

    /// Whether a majority of the members runs and is not paused.
    fn can_elect(&self) -> bool {
        let members = self.supervisor.members().len();
        members - down_max(members) <= self.supervisor.members_responsive().len()
    }

    /// The outage and the leader after it, in words. `silence` is the time since the last write.
    fn cost(
        &self,
        before: &CommitProgress,
        after: &CommitProgress,
        silence: Duration,
        leader: Option<NodeId>,
    ) -> String {
        if 3 * before.longest < silence {
            let (up, all) =
                (self.supervisor.members_responsive().len(), self.supervisor.members().len());
            return format!("writes have stopped, with {up} of {all} nodes up");
        }
        let outage = outage_in_words(after.outage(before, silence).map(micros));
        match leader.filter(|_| !self.supervisor.is_leaderless()) {
            Some(leader) => format!("{outage}; {leader} leads"),
            None => outage,
        }
    }

    /// The node that leads now. The supervisor may not have noticed yet that a leader was replaced,
    /// because a leader that is cut off still answers.
    async fn current_leader(&self) -> Option<NodeId> {
        let view = self.supervisor.poller().poll(LEADER_ANSWERS).await;
        let now = view.leader().map(|(leader, status)| (leader, status.term));
        let newest = [now, self.supervisor.leader()].into_iter().flatten().max_by_key(|it| it.1);
        newest.map(|(leader, _term)| leader)
    }
}

/// What a command does to its nodes. Empty if the nodes keep running, and `None` if the command is no
/// fault.
fn verb(command: &ControlCommand) -> Option<&'static str> {
    match command {
        ControlCommand::Kill { signal: KillSignal::Term, .. } | ControlCommand::Stop { .. } => {
            Some("stopped")
        }
        ControlCommand::Kill { .. } => Some("killed"),
        ControlCommand::Restart { .. } => Some("restarted"),
        ControlCommand::Pause { .. } => Some("paused"),
        ControlCommand::PowerLoss { .. } => Some("lost power"),
        ControlCommand::Partition { .. }
        | ControlCommand::Link { .. }
        | ControlCommand::Disk { .. } => Some(""),
        ControlCommand::Start { .. }
        | ControlCommand::Resume { .. }
        | ControlCommand::Heal { .. } => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_is_longer_than_the_pauses_before_the_fault() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let mut progress = CommitProgress::default();
        for step in 0..10 {
            progress.note(at(2 * step), 100 + step);
            progress.note(at(2 * step + 1), 90);
        }
        let before = progress.restart();
        assert_eq!((before.steps, before.longest), (9, Duration::from_millis(2)));
        progress.note(at(22), 110);
        assert_eq!(progress.outage(&before, Duration::ZERO), None, "a normal pause");
        progress.note(at(70), 111);
        assert_eq!(progress.outage(&before, Duration::ZERO), Some(Duration::from_millis(48)));
        let silence = Duration::from_millis(60);
        assert_eq!(progress.outage(&before, silence), Some(silence), "it goes on");
    }
}
