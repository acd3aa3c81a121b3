//! Injects network faults between processes on one machine, without root privileges. Each directed
//! link is a TCP proxy in user space.
//!
//! A node dials its peers itself and sends its messages over the connections that it dialled. So
//! the [`Link`] from A to B is a proxy that A dials instead of B. Cutting this link cuts A off from
//! B, but not B from A. [`Net`] holds the links, a [`Shape`] describes the faults of a link,
//! [`Counters`] prove that the faults took effect, and [`partition`] chooses the links that form a
//! partition.
//!
//! # A link mirrors its target
//!
//! A proxy that runs while its target is down must not deceive failure detection:
//!
//! * If the target refuses connections, the link closes its port and refuses them, too. It opens
//!   the port about 10 ms after the target does. While the port is closed, the link keeps it
//!   reserved, so that the kernel does not give it to another process.
//! * If the target closes or half-closes a connection, the link does the same on the other side. It
//!   treats a close by the client in the same way.
//! * If the target resets a connection, the link resets the client. When the target breaks a
//!   connection, the link first checks whether the target still accepts connections. If it does
//!   not, the link closes its port before it passes the reset on. So a client that dials again at
//!   once finds a closed port.
//! * If the target is suspended, its kernel accepts connections, but no process answers. Clients of
//!   the link see the same.
//!
//! To notice all this, each link keeps an idle connection to the target open and sends nothing on
//! it. Some servers cannot bear such a connection. For them, [`Net::without_idle_connections`] has
//! links that do not mirror the port of their target.
//!
//! # Emulation
//!
//! A link carries a stream, not packets. Both kernels acknowledge the data that the link has read,
//! so TCP's own keepalive and retransmission timeouts see a healthy network. Only the timeouts of
//! the processes themselves notice a fault. A hanging link accepts new connections; with real
//! packet loss they would not be established. A loss costs the time of its retransmission.
//!
//! Links keep bytes unchanged and in order: the receiver always gets a prefix of the sent stream.
//! Each direction of a connection buffers at most 256 KiB ([`HELD_MAX`]); then the sender must
//! wait. So with a delay, at most this amount is in flight, as with a TCP window of that size.
//!
//! # Cost
//!
//! A round trip of 64 bytes takes 13 to 16 us directly, and 35 to 60 us through a clear link (p50,
//! on two cores with other work). A link carries about 650 MiB/s, compared with 2400 MiB/s
//! directly. `cargo run --release -p chaos-net --example overhead` measures this. An idle link
//! costs nothing. A link whose target refuses connections dials it a hundred times a second, which
//! takes 0.4 % of a core.

mod connection;
mod counters;
mod flow;
mod hold;
mod link;
mod net;
pub mod partition;
mod shape;
mod shared;
mod shared_port;
mod target;
mod throttle;

#[cfg(test)]
use test_support as _;

pub use counters::Counters;
pub use flow::HELD_MAX;
#[doc(hidden)]
pub use hold::Hold;
pub use link::CONNECTIONS_MAX;
pub use net::{Link, Net, NetError, Status};
pub use shape::{Cut, Shape, Side, Stall};
#[doc(hidden)]
pub use shared_port::Who;
