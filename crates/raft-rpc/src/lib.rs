//! gRPC on HTTP/2 for small calls, whose overhead usually costs more than the calls themselves.
//!
//! The protocol is standard gRPC, so the other end can be any gRPC client or server. This crate
//! avoids the general layers in between. For each call, they create a task, several boxed futures,
//! a route, a timer and three bodies, which is more than half of the cost of a small call.
//!
//! * [`server::serve`] answers the calls of a [`server::Handler`] in the task of their connection. It
//!   handles all calls of one read together, and sends many answers
//!   in one write. All other calls go to tonic's [`tonic::service::Routes`].
//! * A [`BidiStream`] is a bidirectional stream of messages, for both ends. It sends several messages
//!   together, and does not copy a message that arrived in one chunk.
//! * [`client::Channel`] makes unary calls itself, and works with generated clients for all other
//!   calls.
//! * [`tls`] protects the connections.

#![cfg_attr(not(feature = "server"), allow(dead_code, reason = "only the server uses some parts"))]

#[cfg(feature = "server")]
mod authority;
mod batching;
mod body;
mod budget;
mod call_stream;
pub mod client;
mod frame;
mod headers;
mod keepalive;
mod limit;
mod message_check;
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
pub use frame::put;
pub use keepalive::KeepAlive;
pub use response_budget::{Reservation, ResponseBudget};
pub use stream::{BidiStream, StreamHandler};
pub use timeout::{Received, timeout_of};
#[doc(hidden)]
pub use {
    call_stream::{CallStream, Loss, StreamedCall},
    frame::put_with,
    headers::header,
    limit::{Limit, LimitedSemaphore},
};

// Former names of public items, for programs that use them.
#[doc(hidden)]
#[deprecated(note = "renamed to `Disconnected`")]
pub use body::Disconnected as Gone;
#[doc(hidden)]
#[deprecated(note = "renamed to `Reservation`")]
pub use response_budget::Reservation as Place;
#[doc(hidden)]
#[deprecated(note = "renamed to `ResponseBudget`")]
pub use response_budget::ResponseBudget as Room;
#[doc(hidden)]
#[deprecated(note = "renamed to `BidiStream`")]
pub use stream::BidiStream as Talk;
#[doc(hidden)]
#[deprecated(note = "renamed to `StreamHandler`")]
pub use stream::StreamHandler as Talker;
