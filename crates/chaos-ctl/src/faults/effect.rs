//! Extends a fault until the remaining nodes have taken over.
//!
//! Scenario durations are tuned for `raft-server` with its default timing. Another cluster may take
//! much longer to fail over, and a fault that is healed before then proves nothing.
//!
//! If the nodes do not report their leader, no failover can be observed. Acknowledged writes do not
//! prove one either: they may have reached the old leader through a redirect, or another shard. The
//! fault is then held for half of the system's timeout.

use std::time::Duration;

use chaos_files::cost::Leadership;
use chaos_files::states::Role;
use raft_console::units::HumanDuration;
use tokio::time::Instant;

use super::cluster::Cluster;
use crate::plan::{Condition, Draw};
use crate::record::{Doubt, FaultRecord};

/// Faults shorter than this are never extended: they are meant to end before the other nodes notice
/// them.
pub(super) const PLANNED_DURATION_MIN: Duration = Duration::from_millis(500);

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

/// What the other nodes must do to show that a fault has had its effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Takeover {
    /// The fault leaves a quorum entirely alone, which must keep serving.
    Serves,
    /// The question is only whether the fault blocks the cluster.
    IsNotBlocked,
}

impl Takeover {
    pub(super) fn writes(self) -> u64 {
        match self {
            Self::Serves => WRITES_MIN,
            Self::IsNotBlocked => 1,
        }
    }
}

/// The effect that a fault waits for: an available node leads, and acknowledges writes.
#[derive(Debug)]
pub(super) struct AwaitedEffect {
    writes_min: u64,
    /// The number of writes when an available node was first seen as leader.
    writes_before: Option<u64>,
    writes_since: u64,
    /// The earliest end of a fault whose failover cannot be observed.
    held_until: Option<Instant>,
    next_poll: Instant,
    is_announced: bool,
}

impl AwaitedEffect {
    /// The effect that a fault must wait for. `None` if the fault may end as planned.
    pub(super) fn of(cluster: &Cluster<'_>, record: &FaultRecord, writes_min: u64) -> Option<Self> {
        let absent = cluster.nodes().unavailable();
        let hides_failover = !cluster.system().file.reports_leader() && !absent.is_empty();
        let awaits_failover = record.before.is_some_and(|(leader, _)| absent.contains(&leader));
        (writes_min > 0 || awaits_failover || hides_failover).then(|| Self {
            held_until: hides_failover.then(|| Instant::now() + hold_time(cluster)),
            writes_min,
            writes_before: None,
            writes_since: 0,
            next_poll: Instant::now(),
            is_announced: false,
        })
    }

    /// Whether a fault with this planned end must continue. If it gives up on the effect, the
    /// record says so.
    pub(super) async fn is_pending(
        &mut self,
        cluster: &mut Cluster<'_>,
        record: &mut FaultRecord,
        ends_at: Instant,
        now: Instant,
    ) -> bool {
        // Without a quorum, nothing can be expected of the cluster.
        if !cluster.nodes().has_quorum() {
            return now < ends_at;
        }
        self.update(cluster, ends_at <= now).await;
        if now < ends_at || (self.is_reached() && !self.is_held(now)) {
            return now < ends_at;
        }
        if ends_at + NOTICE_DELAY <= now {
            self.announce(cluster, now);
        }
        let limit = cluster.nodes().wait_limit();
        if now < ends_at + limit {
            return true;
        }
        record.doubt = Some(Doubt::NoTakeover {
            writes: self.writes_before.map(|_| self.writes_since),
            waited: limit,
            must_serve: self.writes_min == WRITES_MIN,
        });
        false
    }

    fn is_reached(&self) -> bool {
        self.writes_before.is_some() && self.writes_min <= self.writes_since
    }

    fn is_held(&self, now: Instant) -> bool {
        self.held_until.is_some_and(|until| now < until)
    }

    async fn update(&mut self, cluster: &mut Cluster<'_>, is_overdue: bool) {
        // A poll waits for paused nodes, so avoid it while the supervisor's own polls suffice.
        if self.writes_min == 0 && matches!(cluster.nodes().leadership(), Leadership::Leader(_)) {
            self.writes_before = Some(0);
        }
        let needs_poll = !self.is_reached() && (self.writes_min > 0 || is_overdue);
        if !needs_poll || Instant::now() < self.next_poll {
            return;
        }
        self.next_poll = Instant::now() + INTERVAL;
        let view = cluster.observe().await;
        let absent = cluster.nodes().unavailable();
        let mut available = view.responses().filter(|(id, _)| !absent.contains(id));
        if available.any(|(_, status)| status.role == Role::Leader)
            || !cluster.system().file.reports_leader()
        {
            let writes = cluster.nodes().writes_without(&absent, &view);
            self.writes_since = writes.saturating_sub(*self.writes_before.get_or_insert(writes));
        }
    }

    fn announce(&mut self, cluster: &mut Cluster<'_>, now: Instant) {
        if std::mem::replace(&mut self.is_announced, true) {
            return;
        }
        let text = if self.is_held(now) {
            let time = HumanDuration(hold_time(cluster));
            format!("without `status`, the fault allows {time} for a failover: half of `timeout`")
        } else {
            let goal = if self.writes_before.is_none() { "a new leader" } else { "writes" };
            let limit = HumanDuration(cluster.nodes().wait_limit());
            format!("the fault waits up to {limit} for {goal}")
        };
        cluster.print(&text);
    }
}

/// How long a failover may take. A system's timeout must also cover the recovery.
fn hold_time(cluster: &Cluster<'_>) -> Duration {
    cluster.nodes().timeout() / 2
}

/// Lets a fault that lasts until a later step of its sequence outlast a slow failover.
pub(crate) fn stretch(mut draw: Draw, limit: Duration) -> Draw {
    let planned = draw.duration();
    let awaits_step = matches!(draw.until, Some(Condition::NextStep | Condition::LastStep));
    if awaits_step && PLANNED_DURATION_MIN <= planned {
        draw.fault = draw.fault.with_duration(planned.max(limit));
    }
    draw
}
