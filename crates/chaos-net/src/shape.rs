//! Traffic shaping: the faults that a link can inject.

use std::num::NonZeroU64;
use std::time::Duration;

/// The faults that a link injects. The default is fault-free.
///
/// [`Cut::Refuse`] and `resets_per_second` affect whole connections. All other faults affect only
/// the bytes of the chosen [`Side`]: both directions, towards the target, or back from it.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Shape {
    /// Whether the link is cut, and how the cut appears to the endpoints.
    pub cut: Cut,
    /// The affected direction.
    pub side: Side,
    /// One-way delay. With [`Side::Both`], it is added to the round-trip time twice.
    pub delay: Duration,
    /// Maximum additional delay, sampled per chunk. Bytes are never reordered.
    pub jitter: Duration,
    /// Probability that a chunk is lost, from 0 to 1.
    ///
    /// TCP masks loss by retransmitting, so a lost chunk and all chunks behind it are delayed by
    /// 200 ms, then by another 400 ms, and so on. Six consecutive losses reset the connection. Fast
    /// retransmit is not modelled, so a loss costs more than on a real network where more packets
    /// follow the lost one.
    pub loss: f64,
    /// Bandwidth limit per direction in bytes per second, shared by all of the link's connections.
    pub rate: Option<NonZeroU64>,
    /// Average number of resets per connection per second.
    pub resets_per_second: f64,
    /// Random stalls.
    pub stall: Option<Stall>,
}

/// How a link is cut.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Cut {
    /// The link is not cut.
    #[default]
    None,
    /// The link silently holds back bytes, closes and resets, as if packets were dropped. Open
    /// connections stay open, and new ones are accepted silently. Once healed, the link delivers
    /// everything it held back, except on connections that the client has reset or abandoned. Only
    /// then does a new connection reach the target, even if just one [`Side`] was hanging, because
    /// a handshake needs both directions.
    Hang,
    /// The link resets open connections and refuses new connections, like a firewall that rejects
    /// packets.
    Refuse,
}

/// The affected direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Side {
    /// Both directions.
    #[default]
    Both,
    /// From the dialling client to the target.
    Towards,
    /// From the target to the client.
    Back,
}

/// Random stalls, during which no traffic passes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Stall {
    /// The duration of each stall.
    pub length: Duration,
    /// Average number of stalls per second, excluding time spent stalled.
    pub per_second: f64,
}

/// The direction of traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Towards,
    Back,
}

impl Shape {
    /// A link without faults.
    pub fn clear() -> Self {
        Self::default()
    }

    /// A hanging link, which holds back all traffic.
    pub fn hang() -> Self {
        Self { cut: Cut::Hang, ..Self::default() }
    }

    /// A link that refuses connections.
    pub fn refuse() -> Self {
        Self { cut: Cut::Refuse, ..Self::default() }
    }

    /// A link that delays bytes by `delay`, and by up to `jitter` more.
    pub fn late(delay: Duration, jitter: Duration) -> Self {
        Self { delay, jitter, ..Self::default() }
    }

    /// Limits the faults to one direction.
    #[must_use]
    pub fn only(self, side: Side) -> Self {
        Self { side, ..self }
    }

    /// Describes the first out-of-range value in the shape, if any.
    pub(crate) fn validation_error(&self) -> Option<&'static str> {
        let stall = self.stall.map_or(0.0, |stall| stall.per_second);
        if !(0.0..=1.0).contains(&self.loss) {
            return Some("loss must be a probability from 0 to 1");
        }
        if !(0.0..=1e6).contains(&self.resets_per_second) || !(0.0..=1e6).contains(&stall) {
            return Some("resets and stalls per second must be between 0 and 1000000");
        }
        let longest = self
            .delay
            .max(self.jitter)
            .max(self.stall.map_or(Duration::ZERO, |stall| stall.length));
        (longest > DURATION_MAX)
            .then_some("delay, jitter and stalls must not be longer than an hour")
    }

    /// Whether the faults affect bytes in this direction.
    pub(crate) fn affects(&self, direction: Direction) -> bool {
        match self.side {
            Side::Both => true,
            Side::Towards => direction == Direction::Towards,
            Side::Back => direction == Direction::Back,
        }
    }

    /// Whether the link holds back the bytes in this direction.
    pub(crate) fn hangs(&self, direction: Direction) -> bool {
        self.cut == Cut::Hang && self.affects(direction)
    }
}

const DURATION_MAX: Duration = Duration::from_hours(1);
