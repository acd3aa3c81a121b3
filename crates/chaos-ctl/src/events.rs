//! The events of a run. Each event is shown as a line of text in the terminal, and written as a
//! line of JSON for programs.
//!
//! Times are on the monotonic clock, which all processes of a machine share. So the events can be
//! compared with the times in a client's history.

pub(crate) mod cost;
mod journal;
mod summary;
mod text;

pub(crate) use chaos_files::clock::monotonic_us;
pub(crate) use chaos_files::events::Event;
pub(crate) use journal::{EventSink, Format, Journal, Traces};
pub(crate) use raft_console::numbers::{HumanMicros, counted, grouped, micros};
pub(crate) use summary::Summary;
pub(crate) use text::{id_list, leads};
