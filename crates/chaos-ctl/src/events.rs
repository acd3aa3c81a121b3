//! The events of a run. Each is printed as a human-readable line, and logged as a line of JSON.

mod clock;
pub(crate) mod cost;
mod journal;
mod summary;
mod text;

pub(crate) use chaos_files::events::Event;
pub(crate) use clock::monotonic_us;
pub(crate) use journal::{EventSink, Format, Journal, Traces};
pub(crate) use raft_console::numbers::{HumanMicros, counted, grouped, micros};
pub(crate) use summary::Summary;
pub(crate) use text::{id_list, leads, with_role};
