//! A load generator that benchmarks a cluster across failovers.
//!
//! A run survives the loss of all connections: each operation is retried until it times out, and
//! the report lists the periods in which no operation succeeded. Measurement starts once the leader
//! is known, the session and the connections are open, and the warm-up has finished.
//!
//! Without a rate, the workload is closed-loop: each worker waits for a response before sending its
//! next operation. With a rate, it is open-loop: latency is measured from each operation's
//! scheduled time, which avoids coordinated omission (see [`ArrivalRate`]).
//!
//! A release build optimizes this crate, but not `raft-client`, which calls it and writes the
//! reports. An `async fn` is compiled in the crate that polls it, so the steps of a run cost little
//! build time. A future must instead be boxed here if it runs for each request, or if it may open a
//! connection, whose background task would otherwise slow down every later request.

mod check;
mod load;
mod measure;
mod run;
mod target;

#[cfg(test)]
use test_support as _;

pub use check::lock;
pub use load::arrivals::{ArrivalRate, Arrivals};
pub use load::keys::{KeyChoice, Sizes};
pub use load::operation::{Kind, Mix, MixError};
pub use load::workload::Shape;
pub use measure::intervals::{Intervals, PackedLatencies, histogram};
pub use measure::latency::{NANOS_PER_MICRO, percentiles};
pub use measure::omission::Omitted;
pub use measure::outages::{Gap, LeaderTerm};
pub use measure::recorder::{OpStats, Recorder, SLOT};
pub use measure::series::TimeSeries;
pub use run::Bench;
pub use run::measurement::Measurement;
pub use run::prepare::PrepareError;
pub use run::progress::Progress;
pub use run::quorum_probe::query_leadership;
pub use run::stop::StopHandle;
pub use target::Reads;
pub use target::clean::WrittenKeys;
pub use target::plan::{Plan, SMALL_VALUE_BYTES_MAX, System};
