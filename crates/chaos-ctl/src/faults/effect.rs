//! Extends a fault until the unaffected nodes have made progress.
//!
//! Scenario durations are tuned for `raft-server` with its default timing. Another cluster may take
//! much longer to fail over, and a fault that is healed before then proves nothing.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::Instant;

use super::FaultInjector;
use super::active::fault_duration;
use crate::NodeId;
use crate::events::counted;
use crate::plan::{Draw, Fault, Shape, down_max};

/// How much longer than planned a fault may last.
pub(super) const EXTENSION_MAX: Duration = Duration::from_secs(25);

/// Faults shorter than this are never extended: they are meant to end before the other nodes notice
/// them.
const PLANNED_DURATION_MIN: Duration = Duration::from_millis(500);

/// A power loss of up to this length tests what a node recovers from its disk, not the failover, so
/// it is never extended either.
const BRIEF_POWER_LOSS_MAX: Duration = Duration::from_secs(1);

/// The number of writes that the other nodes must acknowledge under their own leader.
const WRITES_MIN: u64 = 40;

/// The polling interval.
const INTERVAL: Duration = Duration::from_millis(100);

/// The effect that a fault waits for.
#[derive(Debug)]
pub(super) struct AwaitedEffect {
    /// The nodes that the fault makes unavailable.
    absent: BTreeSet<NodeId>,
    /// The number of writes when one of the other nodes was first seen as leader.
    writes_before: Option<u64>,
    writes_since: u64,
    next_poll: Instant,
}

impl FaultInjector {
    /// The effect that a fault on these nodes must have. `None` if the fault is never extended.
    pub(super) fn awaited_effect(
        &self,
        draw: &Draw,
        nodes: &BTreeSet<NodeId>,
    ) -> Option<AwaitedEffect> {
        let absent = match &draw.fault {
            Fault::Kill(_) | Fault::Pause(_) => nodes.clone(),
            Fault::PowerLoss(loss) if BRIEF_POWER_LOSS_MAX < loss.downtime.max() => nodes.clone(),
            Fault::Partition(cut) if matches!(cut.shape[..], [Shape::Isolate | Shape::Halves]) => {
                self.cut_off(cut, nodes, draw.random_bits)
            }
            Fault::PowerLoss(_)
            | Fault::Restart(_)
            | Fault::Partition(_)
            | Fault::Link(_)
            | Fault::Swizzle(_)
            | Fault::SlowDisk(_)
            | Fault::DiskError(_)
            | Fault::DiskFull(_)
            | Fault::BitFlip(_)
            | Fault::Clock(_)
            | Fault::FileDescriptors(_)
            | Fault::BlockLog(_)
            | Fault::Transfer(_)
            | Fault::Membership(_) => return None,
        };
        let is_minority = absent.len() <= down_max(self.supervisor.members().len());
        let is_long = PLANNED_DURATION_MIN <= fault_duration(&draw.fault)
            && draw.until.is_none()
            && !self.is_in_sequence;
        if !(self.awaits_effects && is_minority && is_long) {
            return None;
        }
        Some(AwaitedEffect {
            absent,
            writes_before: None,
            writes_since: 0,
            next_poll: Instant::now(),
        })
    }

    /// Whether an active fault must continue because it has not had its effect yet. If it never
    /// does, the fault proves nothing, and its record says why.
    pub(super) async fn is_awaiting_effect(&mut self, index: usize, now: Instant) -> bool {
        let active = &mut self.list.active_mut()[index];
        let Some(effect) = &mut active.effect else { return false };
        let Some(ends_at) = active.ends_at else { return false };
        if effect.next_poll <= now {
            effect.next_poll = now + INTERVAL;
            let view = self.supervisor.observe().await;
            let has_leader = !self.capabilities.system.file.reports_leader()
                || view.leader().is_some_and(|(leader, _)| !effect.absent.contains(&leader));
            if has_leader {
                let writes = self.supervisor.writes_without(&effect.absent, &view);
                let before = *effect.writes_before.get_or_insert(writes);
                effect.writes_since = writes.saturating_sub(before);
            }
        }
        let is_reached = WRITES_MIN <= effect.writes_since;
        if now < ends_at {
            return true;
        }
        if !is_reached && now < ends_at + EXTENSION_MAX {
            return true;
        }
        if !is_reached {
            let description = match effect.writes_before {
                None => "no other node became leader".to_owned(),
                Some(_) => {
                    let writes = counted(effect.writes_since, "write");
                    format!("the other nodes acknowledged {writes}")
                }
            };
            active.record.inconclusive_reason = Some(format!("{description} in time"));
            active.record.too_few_writes = Some(effect.writes_since);
        }
        active.record_duration();
        active.effect = None;
        self.supervisor.end_downtime(&active.record.nodes);
        false
    }
}
