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
//!
//! The client, and the parts that it shares with the server, come from the crate `raft-channel`.

mod authority;
pub mod server;
mod timeout;

pub use raft_channel::{
    BidiStream, Disconnected, Incoming, KeepAlive, Reservation, ResponseBudget, StreamHandler,
    client, put, tls,
};
#[doc(hidden)]
pub use raft_channel::{CallStream, Loss, StreamedCall, header, put_with};
use raft_channel::{batching, body, budget, frame, keepalive, read_ahead, response_budget, stream};
pub use timeout::{Received, timeout_of};

// Former names of public items, for programs that use them.
#[doc(hidden)]
#[deprecated(note = "renamed to `BidiStream`")]
pub use raft_channel::BidiStream as Talk;
#[doc(hidden)]
#[deprecated(note = "renamed to `Disconnected`")]
pub use raft_channel::Disconnected as Gone;
#[doc(hidden)]
#[deprecated(note = "renamed to `Reservation`")]
pub use raft_channel::Reservation as Place;
#[doc(hidden)]
#[deprecated(note = "renamed to `ResponseBudget`")]
pub use raft_channel::ResponseBudget as Room;
#[doc(hidden)]
#[deprecated(note = "renamed to `StreamHandler`")]
pub use raft_channel::StreamHandler as Talker;
