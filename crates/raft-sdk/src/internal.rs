//! What the CLI, the benchmark, the server and `chaos-ctl` use besides the public API. It changes
//! freely, as do the hidden methods of the public types.

pub mod health;
pub mod survey;

#[cfg(feature = "tls")]
pub use raft_rpc::tls::few_days_until;
#[cfg(feature = "typed")]
pub use raft_typed::message::encode as encode_message;

pub use crate::client::{NodeMemory, NodeStatus};
pub use crate::connect::{Greeting, MESSAGE_BYTES_MAX, channel};
pub use crate::counters::Tally;
pub use crate::identity::{NodeIdentity, by_cluster};
pub use crate::kv::{commands, report_outages};
pub use crate::login::Authenticator;
pub use crate::membership::{Difference, configuration_of};
pub use crate::options::capped;
pub use crate::session::{Session, Ticket};
pub use crate::status::fault_of;
pub use crate::trace::{Outcome, Step, Tracer};
