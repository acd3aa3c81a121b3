//! Run file formats, outage attribution, and statistics for comparing runs.
//!
//! The load generator, `chaos-ctl` and the report share these definitions. The *supervisor* is the
//! part of `chaos-ctl` that runs the cluster and injects faults.

pub mod check;
pub mod clock;
pub mod cost;
pub mod cpu_time;
pub mod disk;
pub mod events;
pub mod fault;
pub mod foreign;
pub mod lines;
pub mod load_report;
pub mod messages;
mod named;
pub mod outage;
pub mod progress;
pub mod results;
pub mod sentences;
pub mod socket;
pub mod states;
pub mod statistics;
pub mod step;
