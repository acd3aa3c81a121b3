//! A load generator that benchmarks a cluster across failovers.
//!
//! A run survives the loss of all connections: each operation is retried until it times out, and
//! the report lists the periods in which no operation succeeded. Measurement starts once the leader
//! is known, the session and the connections are open, and the warm-up has finished.
//!
//! Without a rate, the workload is closed-loop: each worker waits for a response before sending its
//! next operation. With a rate, it is open-loop: latency is measured from each operation's
//! scheduled time, which avoids coordinated omission (see [`ArrivalRate`]).

mod check;
mod load;
mod measure;
mod report;
mod run;
mod target;

#[cfg(test)]
use test_support as _;

pub use chaos_files::load_report::{
    Cluster, GapSummary, Latency, Service, Stall, Verification, VerifyResult,
};
pub use load::arrivals::{ArrivalRate, Arrivals};
pub use load::keys::{KeyChoice, Sizes};
pub use load::operation::{Kind, Mix, MixError};
pub use load::workload::Shape;
pub use measure::failover::{Failover, FaultEvent};
pub use measure::latency::Bin;
pub use raft_console::files::write_whole;
pub use report::compare::{CompareError, Comparison, Ending, Run};
pub use report::expect::{Expectation, Judged, Kept};
pub use report::summary::{Load, OpSummary, Summary};
pub use report::{brief, detailed, sparkline, text};
pub use run::Bench;
pub use run::prepare::PrepareError;
pub use run::progress::Progress;
pub use run::stop::StopHandle;
pub use target::Reads;
#[doc(hidden)]
pub use target::clean::WrittenKeys;
pub use target::cpu::{Cpu, NodeCpu};
#[doc(hidden)]
pub use target::extras::Extras;
#[doc(hidden)]
pub use target::plan::SMALL_VALUE_BYTES_MAX;
pub use target::plan::{GRACE, InvalidPlan, Plan, System};

/// The former name of [`ArrivalRate`].
#[deprecated(note = "renamed to `ArrivalRate`")]
pub type Pace = ArrivalRate;

/// The former name of [`StopHandle`].
#[deprecated(note = "renamed to `StopHandle`")]
pub type Brake = StopHandle;

/// The former name of [`InvalidPlan`].
#[deprecated(note = "renamed to `InvalidPlan`")]
pub type PlanError = InvalidPlan;

/// The former name of [`VerifyResult`].
#[deprecated(note = "renamed to `VerifyResult`")]
pub type Verdict = VerifyResult;
