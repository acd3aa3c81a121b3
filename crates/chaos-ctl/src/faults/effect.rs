//! Extends a fault until the remaining nodes have taken over.
//!
//! Scenario durations are tuned for `raft-server` with its default timing. Another cluster may take
//! much longer to fail over, and a fault that is healed before then proves nothing.

use std::time::Duration;

use chaos_files::cost::Leadership;
use chaos_files::states::Role;
use raft_console::units::HumanDuration;
use tokio::time::Instant;

use super::FaultInjector;
use super::active::{ActiveFault, Undo, fault_duration};
use crate::plan::{Condition, Draw, Fault, Shape};
use crate::record::{Doubt, FaultRecord};
use crate::supervisor::Supervisor;

/// Faults shorter than this are never extended: they are meant to end before the other nodes notice
/// them.
const PLANNED_DURATION_MIN: Duration = Duration::from_millis(500);

/// A power loss of up to this length tests what a node recovers from its disk, not the failover, so
/// it is never extended either.
const BRIEF_POWER_LOSS_MAX: Duration = Duration::from_secs(1);

/// The number of writes that the other nodes must acknowledge, so that the state of an absent node
/// is stale.
const WRITES_MIN: u64 = 40;

/// A fault that has been extended for this long says what it is waiting for.
const NOTICE_DELAY: Duration = Duration::from_secs(10);

/// The polling interval.
const INTERVAL: Duration = Duration::from_millis(100);

/// What the faults of a run wait for, beyond their planned end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Extension {
    #[default]
    Nothing,
    /// A fault that makes the leader unavailable waits for a new one.
    Failover,
    /// Each fault also waits for writes, unless it belongs to a sequence.
    FailoverAndWrites,
}

/// The effect that a fault waits for: an available node leads, and acknowledges writes.
#[derive(Debug)]
pub(super) struct AwaitedEffect {
    writes_min: u64,
    /// The number of writes when an available node was first seen as leader.
    writes_before: Option<u64>,
    writes_since: u64,
    next_poll: Instant,
    is_announced: bool,
}

impl AwaitedEffect {
    fn is_reached(&self) -> bool {
        self.writes_before.is_some() && self.writes_min <= self.writes_since
    }

    async fn update(&mut self, supervisor: &mut Supervisor, is_overdue: bool) {
        // A poll waits for paused nodes, so avoid it while the supervisor's own polls suffice.
        if self.writes_min == 0 && matches!(supervisor.leadership(), Leadership::Leader(_)) {
            self.writes_before = Some(0);
        }
        let needs_poll = !self.is_reached() && (self.writes_min > 0 || is_overdue);
        if !needs_poll || Instant::now() < self.next_poll {
            return;
        }
        self.next_poll = Instant::now() + INTERVAL;
        let view = supervisor.observe().await;
        let absent = supervisor.unavailable();
        let mut available = view.responses().filter(|(id, _)| !absent.contains(id));
        if available.any(|(_, status)| status.role == Role::Leader)
            || !supervisor.cluster().system().file.reports_leader()
        {
            let writes = supervisor.writes_without(&absent, &view);
            self.writes_since = writes.saturating_sub(*self.writes_before.get_or_insert(writes));
        }
    }

    fn announce(&mut self, supervisor: &mut Supervisor) {
        if !std::mem::replace(&mut self.is_announced, true) {
            let goal = if self.writes_before.is_none() { "a new leader" } else { "writes" };
            let limit = HumanDuration(supervisor.wait_limit());
            supervisor.journal().print_text(&format!("the fault waits up to {limit} for {goal}"));
        }
    }

    /// Records that the fault proves nothing, because it never had its effect.
    fn record_miss(&self, record: &mut FaultRecord, limit: Duration) {
        record.doubt = Some(Doubt::NoTakeover {
            writes: self.writes_before.map(|_| self.writes_since),
            waited: limit,
            must_serve: self.writes_min == WRITES_MIN,
        });
    }
}

/// The number of writes that prove the effect of a fault. `None` if it is never extended.
fn writes_needed(fault: &Fault) -> Option<u64> {
    let writes = match fault {
        Fault::Custom(custom) => return custom.definition.stopped.then_some(WRITES_MIN),
        Fault::Kill(_) | Fault::Pause(_) => WRITES_MIN,
        Fault::PowerLoss(loss) if BRIEF_POWER_LOSS_MAX < loss.downtime.max() => WRITES_MIN,
        Fault::Partition(cut) if matches!(cut.shape[..], [Shape::Isolate | Shape::Halves]) => {
            WRITES_MIN
        }
        // The question is only whether a partial partition blocks the cluster.
        Fault::Partition(_) => 1,
        Fault::PowerLoss(_)
        | Fault::Restart(_)
        | Fault::Link(_)
        | Fault::Swizzle(_)
        | Fault::SlowDisk(_)
        | Fault::DiskError(_)
        | Fault::DiskFull(_)
        | Fault::BitFlip(_)
        | Fault::DataLoss(_)
        | Fault::Clock(_)
        | Fault::FileDescriptors(_)
        | Fault::BlockLog(_)
        | Fault::Transfer(_)
        | Fault::Membership(_) => return None,
    };
    (PLANNED_DURATION_MIN <= fault_duration(fault)).then_some(writes)
}

impl FaultInjector {
    /// Lets a fault that lasts until a later step of its sequence outlast a slow failover.
    pub(crate) fn stretch(&self, mut draw: Draw) -> Draw {
        let planned = fault_duration(&draw.fault);
        let awaits_step = matches!(draw.until, Some(Condition::NextStep | Condition::LastStep));
        if awaits_step && PLANNED_DURATION_MIN <= planned {
            draw.fault = draw.fault.with_duration(planned.max(self.supervisor.wait_limit()));
        }
        draw
    }

    /// Decides what a fault that has just been injected must wait for.
    pub(super) fn await_effect(&mut self, draw: &Draw, active: &mut ActiveFault) {
        // `raft-server` must cope with a node that returns before the failover.
        if matches!(active.undo, Undo::CorruptNodes(_) | Undo::DataLoss(_)) {
            return;
        }
        let destroys_data = self.destroys_data(&draw.fault);
        let Some(writes) = writes_needed(&draw.fault).or(destroys_data.then_some(WRITES_MIN))
        else {
            return;
        };
        let is_standalone = draw.until.is_none() && !self.is_in_sequence;
        let awaits_writes = match self.extension {
            Extension::Nothing => false,
            // Once the other nodes have acknowledged new writes, a quorum of them has every earlier
            // write. Until then, a node without its data could help to elect a stale leader.
            _ if destroys_data => true,
            Extension::Failover => false,
            Extension::FailoverAndWrites => is_standalone,
        };
        let absent = self.supervisor.unavailable();
        let awaits_failover = self.extension != Extension::Nothing
            && active.record.before.is_some_and(|(leader, _)| absent.contains(&leader));
        if !awaits_writes && !awaits_failover {
            return;
        }
        active.effect = Some(AwaitedEffect {
            writes_min: if awaits_writes { writes } else { 0 },
            writes_before: None,
            writes_since: 0,
            next_poll: Instant::now(),
            is_announced: false,
        });
        // The restart is brought forward once the fault has had its effect. A node without power
        // waits for the end of its fault anyway.
        if matches!(active.undo, Undo::Kill) {
            self.supervisor.extend_downtime(&active.record.nodes, self.supervisor.wait_limit());
        }
    }

    /// Whether a fault is waiting for its effect after its planned end, or has no planned end
    /// because it runs scripts.
    pub(crate) fn is_extending(&self) -> bool {
        let is_overdue = |ends_at| ends_at <= Instant::now();
        self.list.active().iter().any(|active| {
            matches!(active.undo, Undo::Custom(_))
                || (active.effect.is_some() && active.ends_at.is_some_and(is_overdue))
        })
    }

    /// Whether an active fault must continue because it has not had its effect yet.
    pub(super) async fn is_awaiting_effect(&mut self, index: usize, now: Instant) -> bool {
        let active = &mut self.list.active_mut()[index];
        let Some((effect, ends_at)) = active.effect.as_mut().zip(active.ends_at) else {
            return false;
        };
        // Without a quorum, nothing can be expected of the cluster.
        let has_quorum = self.supervisor.has_quorum();
        if has_quorum {
            effect.update(&mut self.supervisor, ends_at <= now).await;
        }
        if now < ends_at {
            return true;
        }
        if has_quorum && !effect.is_reached() {
            if ends_at + NOTICE_DELAY <= now {
                effect.announce(&mut self.supervisor);
            }
            let limit = self.supervisor.wait_limit();
            if now < ends_at + limit {
                return true;
            }
            effect.record_miss(&mut active.record, limit);
        }
        active.record_duration();
        active.effect = None;
        if matches!(active.undo, Undo::Kill) {
            self.supervisor.end_downtime(&active.record.nodes);
        }
        false
    }
}
