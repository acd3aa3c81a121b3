//! Injects network faults between processes on one machine, without root privileges. Each directed
//! link is a TCP proxy in user space.
//!
//! Each node dials its peers and sends its messages over those outbound connections. The [`Link`]
//! from A to B is therefore a proxy that A dials instead of B. Cutting it cuts A off from B, but
//! not B from A. [`Net`] holds the links, a [`Shape`] describes a link's faults, [`Counters`] prove
//! that the faults took effect, and [`partition`] chooses the links that form a partition.
//!
//! # A link mirrors its target
//!
//! A proxy that stays up while its target is down must not mislead failure detectors:
//!
//! * If the target refuses connections, the link closes its port and refuses them too. It reopens
//!   the port about 10 ms after the target does. The closed port stays reserved, so that the kernel
//!   does not assign it to another process.
//! * If the target or the client closes or half-closes a connection, the link does the same on the
//!   other side.
//! * If the target resets a connection, the link resets the client. It first checks whether the
//!   target is still accepting connections. If not, the link closes its port before forwarding the
//!   reset, so a client that reconnects immediately is refused.
//! * If the target is suspended, its kernel accepts connections, but nothing responds. Clients of
//!   the link see the same.
//!
//! To detect these events, each link keeps an idle connection open to its target. Some servers do
//! not tolerate that. For those, use [`Net::without_idle_connections`], whose links do not mirror
//! the target's port.
//!
//! # Emulation
//!
//! A link carries a stream, not packets. Both kernels acknowledge the data that the link has read,
//! so TCP keepalive and retransmission timers see a healthy network. Only application-level
//! timeouts detect a fault. A hanging link accepts new connections; with real packet loss, they
//! would not be established. Loss is modelled as retransmission delay.
//!
//! Links never modify or reorder bytes: the receiver always sees a prefix of the sent stream. Each
//! direction of a connection buffers at most 256 KiB ([`HELD_MAX`]) before applying backpressure.
//! On a delayed link, this limits the data in flight like a TCP window of that size.
//!
//! # Overhead
//!
//! A 64-byte round trip takes 13 to 16 us directly, and 35 to 60 us through a fault-free link (p50,
//! on two shared cores). A link's throughput is about 650 MiB/s, compared with 2400 MiB/s directly.
//! `cargo run --release -p chaos-net --example overhead` measures this. An idle link uses no CPU.
//! While its target is refusing connections, a link dials it 100 times per second, which uses 0.4 %
//! of a core.

mod connection;
mod counters;
mod flow;
mod hold;
mod lag;
mod link;
mod net;
pub mod partition;
mod shape;
mod shared;
mod target;
mod throttle;

#[cfg(test)]
use test_support as _;

pub use counters::Counters;
pub use flow::HELD_MAX;
pub use hold::Hold;
pub use link::CONNECTIONS_MAX;
pub use net::{Link, Net, NetError, Status};
pub use shape::{Cut, Shape, Side, Stall};
