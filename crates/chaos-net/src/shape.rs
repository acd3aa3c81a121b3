//! The faults that a link can inject.

use std::num::NonZeroU64;
use std::time::Duration;

/// The faults that a link injects. The default is a clear link without faults.
///
/// [`Cut::Refuse`] and `resets_per_second` affect whole connections. All other faults affect only
/// the bytes of the chosen [`Side`]: both directions, towards the target, or back from it.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Shape {
    /// Whether the link is cut, and how the processes notice it.
    pub cut: Cut,
    /// The direction of the affected bytes.
    pub side: Side,
    /// Delay of the bytes. With [`Side::Both`], a round trip takes twice this time longer.
    pub delay: Duration,
    /// Maximum additional delay, drawn for each chunk. The bytes stay in order.
    pub jitter: Duration,
    /// Probability that a chunk is lost, from 0 to 1. A stream hides a loss behind a
    /// retransmission. So a lost chunk and all chunks behind it are delayed by 200 ms, then by
    /// another 400 ms, and so on. After six losses in a row the connection ends. There is no fast
    /// retransmission, so a loss costs more than in a real network in which more packets follow the
    /// lost packet.
    pub loss: f64,
    /// Bytes per second that all connections of the link together may carry in each direction.
    pub rate: Option<NonZeroU64>,
    /// Average number of resets of a connection in a second.
    pub resets_per_second: f64,
    /// Pauses of the link.
    pub stall: Option<Stall>,
}

/// How a link is cut.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Cut {
    /// The link is not cut.
    #[default]
    None,
    /// The link silently holds back bytes and the ends of streams, as if packets were dropped. Open
    /// connections stay open, and the link accepts new connections silently. After healing, the
    /// link delivers everything that it held back, except on connections that the client has reset
    /// or given up. A new connection reaches the target only then, even if only one [`Side`] hangs,
    /// because a handshake needs both directions.
    Hang,
    /// The link resets open connections and refuses new connections, like a firewall that rejects
    /// packets.
    Refuse,
}

/// The direction of the affected bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Side {
    /// Both directions.
    #[default]
    Both,
    /// From the client, which dialled, to the target.
    Towards,
    /// From the target to the client.
    Back,
}

/// Random pauses. Nothing passes during a pause.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Stall {
    /// Length of a pause.
    pub length: Duration,
    /// Average number of pauses that begin in a second without a pause.
    pub per_second: f64,
}

/// The direction of bytes.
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

    /// A link that hangs: it holds back everything.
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

    /// Describes the first invalid number in the shape, if there is any.
    pub(crate) fn fault(&self) -> Option<&'static str> {
        let stall = self.stall.map_or(0.0, |stall| stall.per_second);
        if !(0.0..=1.0).contains(&self.loss) {
            return Some("loss must be a probability from 0 to 1");
        }
        if !(0.0..=1e6).contains(&self.resets_per_second) || !(0.0..=1e6).contains(&stall) {
            return Some("resets and stalls per second must be from 0 to 1000000");
        }
        let longest =
            self.delay.max(self.jitter).max(self.stall.map_or(Duration::ZERO, |it| it.length));
        (longest > DURATION_MAX)
            .then_some("delay, jitter and stalls must not be longer than an hour")
    }

    /// Whether the faults affect bytes in this direction.
    pub(crate) fn hits(&self, direction: Direction) -> bool {
        match self.side {
            Side::Both => true,
            Side::Towards => direction == Direction::Towards,
            Side::Back => direction == Direction::Back,
        }
    }

    /// Whether the link holds back the bytes in this direction.
    pub(crate) fn hangs(&self, direction: Direction) -> bool {
        self.cut == Cut::Hang && self.hits(direction)
    }
}

const DURATION_MAX: Duration = Duration::from_hours(1);
