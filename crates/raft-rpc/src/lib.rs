//! Low-overhead gRPC over HTTP/2 for small calls, where overhead usually dominates.
//!
//! The protocol is standard gRPC, so the peer can be any gRPC client or server. This crate bypasses
//! the generic middleware layers. For each call, they create a task, several boxed futures, a
//! route, a timer and three bodies, which is more than half the cost of a small call.
//!
//! * [`server::serve`] runs a [`server::Handler`]'s calls on the connection's task. It handles all
//!   calls from one read together, and coalesces responses into one write. The handler can also
//!   pass a call to tonic's [`tonic::service::Routes`].
//! * A [`BidiStream`] is a bidirectional stream of messages, for both ends. It sends several
//!   messages together, and does not copy a message that arrived in one chunk.
//! * [`client::Channel`] makes unary calls itself, and works with generated clients for all other
//!   calls.
//! * [`tls`] secures the connections.

#![cfg_attr(not(feature = "server"), allow(dead_code, reason = "only the server uses some parts"))]

#[cfg(feature = "server")]
mod authority;
mod batching;
mod body;
mod budget;
mod call_stream;
pub mod client;
pub mod dial;
mod frame;
mod headers;
mod keepalive;
mod limit;
mod linger;
mod message_check;
mod pace;
mod read_ahead;
mod response_budget;
#[cfg(feature = "server")]
pub mod server;
mod stream;
mod timeout;
#[cfg(feature = "tls")]
pub mod tls;

#[cfg(test)]
use test_support as _;

pub use body::{Disconnected, Incoming};
pub use budget::{CALL_BYTES, Overloaded, Permit, RequestBudget};
pub use call_stream::{CallStream, Loss, StreamedCall};
pub use frame::{TOO_LARGE, put, put_prefix, put_with};
pub use headers::header;
pub use keepalive::KeepAlive;
pub use limit::{Limit, LimitedSemaphore};
pub use message_check::MessageCheck;
pub use pace::{CHUNK_BYTES, Pace, PacedWriter};
pub use response_budget::{Reservation, ResponseBudget};
pub use stream::{BidiStream, StreamHandler};
pub use timeout::{Received, timeout_of};
