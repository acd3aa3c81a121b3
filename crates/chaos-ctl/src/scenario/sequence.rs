//! Determines when the next step of a sequence is due. A step can wait for a trigger, so that its
//! timing adapts to the system's timeouts.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use tokio::time::Instant;

use crate::NodeId;
use crate::faults::FaultInjector;
use crate::plan::{Draw, Trigger};

/// How long the first polls for a trigger wait for a node's status.
const POLL_TIMEOUT_MIN: Duration = Duration::from_millis(20);

/// The remaining steps of a sequence.
#[derive(Debug)]
pub(super) struct Sequence {
    pub(super) steps: VecDeque<Draw>,
    /// When the previous step started.
    since: Instant,
    /// The last leader's term, and each node's fsync count, when the previous step started.
    term: u64,
    syncs: BTreeMap<NodeId, u64>,
    /// The highest index that a node had applied before a new leader was seen.
    applied: u64,
    /// When the next step's trigger fired.
    event: Option<Instant>,
    /// When an earlier fault that the remaining steps depend on ends. After that, they would test
    /// nothing.
    deadline: Option<Instant>,
}

/// The state of the next step.
pub(super) enum NextStep {
    Pending,
    /// The step has been due since this time.
    Due(Draw, Instant),
    /// The step's trigger will not fire, for this reason.
    Skipped(Draw, String),
}

impl Sequence {
    /// The steps after the one that has just started. `None` if there are none.
    pub(super) fn new(steps: VecDeque<Draw>, faults: &FaultInjector) -> Option<Self> {
        (!steps.is_empty()).then(|| Self {
            steps,
            since: Instant::now(),
            term: leader_term(faults),
            syncs: syncs(faults),
            applied: applied(faults),
            event: None,
            deadline: faults.sequence_deadline(),
        })
    }

    /// Whether the next step has a trigger.
    pub(super) fn awaits_trigger(&self) -> bool {
        self.steps.front().is_some_and(|step| step.after.is_some())
    }

    /// Polls for the next step's trigger.
    pub(super) async fn poll(&mut self, faults: &mut FaultInjector) -> NextStep {
        let draw = self.steps.front().expect("a sequence has a next step").clone();
        if self.event.is_none()
            && let Some(trigger) = draw.after
        {
            if trigger != Trigger::Sync && !faults.capabilities.system.file.reports_leader() {
                return NextStep::Skipped(draw, "the client does not support `status`".to_owned());
            }
            if self.deadline.is_some_and(|deadline| deadline <= Instant::now()) {
                let reason =
                    format!("the earlier faults ended while waiting for {}", trigger.description());
                return NextStep::Skipped(draw, reason);
            }
            if !self.has_happened(trigger, &draw, faults).await {
                let limit = faults.supervisor.wait_limit();
                let reason =
                    format!("timed out waiting for {} after {limit:?}", trigger.description());
                let is_late = self.since.elapsed() > limit;
                return if is_late { NextStep::Skipped(draw, reason) } else { NextStep::Pending };
            }
            self.event = Some(Instant::now());
        }
        let due = self.event.unwrap_or(self.since) + draw.delay;
        if due <= Instant::now() { NextStep::Due(draw, due) } else { NextStep::Pending }
    }

    async fn has_happened(
        &mut self,
        trigger: Trigger,
        draw: &Draw,
        faults: &mut FaultInjector,
    ) -> bool {
        // A paused node must not delay the step. The timeout grows with the wait, because a starved
        // node may never respond within the shortest one.
        let timeout = POLL_TIMEOUT_MIN.max(self.since.elapsed() / 20);
        let view = faults.supervisor.observe_within(timeout).await;
        match trigger {
            Trigger::NewLeader => self.term < leader_term(faults),
            Trigger::FirstCommit if self.term == leader_term(faults) => {
                self.applied = applied(faults);
                false
            }
            // If the nodes do not report an applied index, the election alone fires the trigger.
            Trigger::FirstCommit => self.applied < applied(faults) || self.applied == 0,
            Trigger::Sync => {
                let now = syncs(faults);
                let nodes = faults.guards().victims(draw, view.leader().map(|(leader, _)| leader));
                nodes.iter().any(|id| self.syncs.get(id) < now.get(id))
            }
        }
    }
}

fn leader_term(faults: &FaultInjector) -> u64 {
    faults.supervisor.leader().map_or(0, |(_, term)| term)
}

fn applied(faults: &FaultInjector) -> u64 {
    let supervisor = &faults.supervisor;
    supervisor.members().into_iter().map(|id| supervisor.applied(id)).max().unwrap_or(0)
}

fn syncs(faults: &FaultInjector) -> BTreeMap<NodeId, u64> {
    let ledgers = faults.capabilities.ledgers(&faults.supervisor.members().into_iter().collect());
    ledgers.into_iter().map(|(id, ledger)| (id, ledger.syncs)).collect()
}
