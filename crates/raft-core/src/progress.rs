//! Per-peer replication progress, with the probe, replicate and snapshot states of etcd's progress
//! tracker.

use alloc::collections::VecDeque;
use core::time::Duration;

use crate::chunk_flow::ChunkFlow;
use crate::doubt::PeerDoubt;
use crate::types::{Index, Instant, SnapshotMeta};

/// The leader's view of a peer. `matched` decreases only in [`Peer::verify_match`].
#[derive(Clone, Debug)]
pub(crate) struct Peer {
    /// The last index up to which the peer's durable log is known to match the leader's log.
    pub(crate) matched: Index,
    /// The former match index, while the leader is checking that the peer still has that entry.
    /// Otherwise 0.
    pub(crate) unverified: Index,
    /// When the peer last responded in this term, or when the leader started tracking it.
    pub(crate) heard: Instant,
    /// The last heartbeat round before the node became a peer.
    pub(crate) before: u64,
    /// The latest heartbeat round that the peer acknowledged, or 0 if none.
    pub(crate) acked_round: u64,
    /// Whether the peer's exit was detected since its last response.
    pub(crate) down: bool,
    /// Whether the peer has reported that its disk is slow or full.
    pub(crate) slow: bool,
    /// The last index that the leader has delegated to the peer.
    pub(crate) delegated: Index,
    /// The latest heartbeat response that found the peer's disk behind its log.
    pub(crate) backlog: DiskBacklog,
    /// Whether the peer has installed a snapshot, and is still far behind on the entries after it.
    pub(crate) catches_up: bool,
    /// The latest doubt that the peer has reported in this term.
    pub(crate) doubt: Option<PeerDoubt>,
    /// Since when a peer with a higher priority could have taken over.
    pub(crate) healthy_since: Option<Instant>,
    pub(crate) round_trip: RoundTrip,
    /// The replication state.
    pub(crate) progress: Progress,
}

/// Measures the time for a heartbeat and its response.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RoundTrip {
    /// The round that is being timed, and when it started.
    timed: Option<(u64, Instant)>,
    estimate: Option<Duration>,
}

impl RoundTrip {
    /// Peers whose round trips differ by less than this are usually equally near.
    const RESOLUTION_MS: u128 = 5;

    pub(crate) fn start(&mut self, round: u64, now: Instant) {
        self.timed.get_or_insert((round, now));
    }

    /// The estimate falls at once and rises slowly, because a busy peer is not a distant one.
    pub(crate) fn stop(&mut self, round: u64, now: Instant) {
        if let Some((timed, since)) = self.timed.take_if(|(timed, _)| *timed <= round)
            && timed == round
        {
            let sample = now.since(since);
            let old = self.estimate.unwrap_or(sample);
            self.estimate = Some(sample.min(old.saturating_add(sample / 16)));
        }
    }

    /// A number that is lower for a nearer peer.
    pub(crate) fn distance(self) -> u128 {
        self.estimate.map_or(u128::MAX, |estimate| estimate.as_millis() / Self::RESOLUTION_MS)
    }
}

/// How far a peer's log was durable in a heartbeat round, although it had received more.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DiskBacklog {
    pub(crate) round: u64,
    pub(crate) durable: Index,
}

/// How a leader replicates to a peer.
#[derive(Clone, Debug)]
pub(crate) enum Progress {
    /// The leader is searching for the last matching entry, one append at a time.
    Probe {
        /// The first entry of the next append.
        next: Index,
        /// The outstanding append.
        waiting: Option<Inflight>,
    },
    /// The logs match, and the leader pipelines appends.
    Replicate {
        /// The first entry of the next append.
        next: Index,
        /// The in-flight appends, oldest first.
        inflight: VecDeque<Inflight>,
    },
    /// The peer needs entries that the leader has compacted.
    Snapshot {
        /// The snapshot being sent instead.
        meta: SnapshotMeta,
        /// Its in-flight chunks.
        flow: ChunkFlow,
    },
}

/// An unacknowledged append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Inflight {
    /// The cumulative log size before the append. The entries may be compacted while in flight.
    pub(crate) start_bytes: u64,
    /// The last entry of the append.
    pub(crate) last: Index,
    /// The latest heartbeat round before the append. If the response to a later round does not
    /// cover the append, it was lost.
    pub(crate) round: u64,
}

impl Peer {
    /// Whether the peer has responded in this term and within `timeout`, and is not known to have
    /// exited.
    pub(crate) fn is_alive(&self, now: Instant, timeout: Duration) -> bool {
        let has_responded = self.matched != Index(0) || self.acked_round != 0;
        has_responded && !self.down && now < self.heard.after(timeout)
    }

    /// A peer whose log is not known yet.
    pub(crate) fn new(next: Index, now: Instant, before: u64) -> Self {
        let progress = Progress::Probe { next, waiting: None };
        Self {
            matched: Index(0),
            unverified: Index(0),
            heard: now,
            before,
            acked_round: 0,
            down: false,
            slow: false,
            delegated: Index(0),
            backlog: DiskBacklog::default(),
            catches_up: false,
            doubt: None,
            healthy_since: None,
            round_trip: RoundTrip::default(),
            progress,
        }
    }

    /// The first entry of the next append. During a snapshot transfer, it is the entry after the
    /// snapshot.
    pub(crate) fn next(&self) -> Index {
        match &self.progress {
            Progress::Probe { next, .. } | Progress::Replicate { next, .. } => *next,
            Progress::Snapshot { meta, .. } => meta.last.index.next(),
        }
    }

    /// The name of the state.
    pub(crate) fn state(&self) -> &'static str {
        match &self.progress {
            Progress::Probe { .. } => "probe",
            Progress::Replicate { .. } => "replicate",
            Progress::Snapshot { .. } => "snapshot",
        }
    }

    /// Probes from `next`, or from the entry after the match index if that is later.
    pub(crate) fn probe(&mut self, next: Index) {
        let next = next.max(self.matched.next());
        self.progress = Progress::Probe { next, waiting: None };
    }

    /// Handles a sign that the peer has lost acknowledged entries. The sign may be a delayed
    /// message, so the leader probes at the match index. Until the peer responds, the leader relies
    /// on none of its entries, as a new leader would.
    pub(crate) fn verify_match(&mut self) {
        if self.matched == Index(0) {
            return;
        }
        self.unverified = core::mem::take(&mut self.matched);
        if !matches!(self.progress, Progress::Snapshot { .. }) {
            self.probe(self.unverified.next());
        }
    }

    /// Handles a broken connection. In-flight appends are lost, and replication pauses until the
    /// peer responds to a heartbeat.
    pub(crate) fn on_unreachable(&mut self) {
        self.down = true;
        if let Progress::Replicate { inflight, .. } = &mut self.progress
            && let Some(lost) = inflight.front().copied()
        {
            let next = self.matched.next();
            self.progress = Progress::Probe { next, waiting: Some(lost) };
        }
    }

    /// Handles an acknowledgement: the peer's durable log matches up to `index`. `base` is the last
    /// entry that the leader can no longer send.
    pub(crate) fn on_matched(&mut self, index: Index, base: Index) {
        self.matched = self.matched.max(index);
        self.unverified = Index(0);
        let matched = self.matched;
        match &mut self.progress {
            Progress::Probe { next, waiting } => {
                // The probe starts where the logs match, so the peer will accept it. There is no
                // need to resend it.
                let fits = |probe: &Inflight| next.prev() <= matched && matched < probe.last;
                let inflight: VecDeque<Inflight> =
                    waiting.take_if(|probe| fits(probe)).into_iter().collect();
                let last = inflight.back().map_or(matched, |probe| probe.last);
                self.progress = Progress::Replicate { next: last.next(), inflight };
            }
            Progress::Replicate { next, inflight } => {
                *next = (*next).max(matched.next());
                while inflight.front().is_some_and(|append| append.last <= matched) {
                    inflight.pop_front();
                }
            }
            // The log still has the next entry that the peer needs, so the snapshot is no longer
            // necessary.
            Progress::Snapshot { .. } if base <= matched => self.probe(matched.next()),
            // Delayed appends have taken the peer past this snapshot, so it needs a newer one.
            Progress::Snapshot { meta, .. } if meta.last.index < matched => {
                self.probe(matched.next());
            }
            Progress::Snapshot { .. } => (),
        }
    }

    /// Handles the response to heartbeat `round`, which reports the entries up to `received`.
    /// Appends sent before that round that did not arrive are lost, and the leader retransmits from
    /// the first missing entry.
    pub(crate) fn on_received(&mut self, received: Index, round: u64) {
        let lost = |append: &Inflight| append.round < round && received < append.last;
        match &mut self.progress {
            Progress::Probe { waiting, .. } => {
                if waiting.as_ref().is_some_and(lost) {
                    *waiting = None;
                }
            }
            Progress::Replicate { next, inflight } => {
                if inflight.iter().any(lost) {
                    let next = received.next().min(*next);
                    self.probe(next);
                }
            }
            Progress::Snapshot { .. } => (),
        }
    }
}

#[cfg(test)]
mod tests;
