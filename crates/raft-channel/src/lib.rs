//! Internal: the client of `raft-rpc`, and the parts that it shares with the server. It is a crate
//! of its own, so that the client library compiles no server. Programs use these items through
//! `raft-rpc`.

mod call_stream;
pub mod client;
mod headers;
#[cfg(feature = "tls")]
pub mod tls;

// The server also uses these modules.
#[doc(hidden)]
pub mod batching;
#[doc(hidden)]
pub mod body;
#[doc(hidden)]
pub mod budget;
#[doc(hidden)]
pub mod frame;
#[doc(hidden)]
pub mod keepalive;
#[doc(hidden)]
pub mod message_check;
#[doc(hidden)]
pub mod read_ahead;
#[doc(hidden)]
pub mod response_budget;
#[doc(hidden)]
pub mod stream;

pub use body::{Disconnected, Incoming};
#[doc(hidden)]
pub use call_stream::{CallStream, Loss, StreamedCall};
pub use frame::{put, put_with};
#[doc(hidden)]
pub use headers::header;
pub use keepalive::KeepAlive;
pub use response_budget::{Reservation, ResponseBudget};
pub use stream::{BidiStream, StreamHandler};
