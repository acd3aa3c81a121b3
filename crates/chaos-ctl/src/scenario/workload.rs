//! The interface between a run and its clients.

use std::fmt::Debug;

use futures_util::future::LocalBoxFuture;

use crate::NodeId;
use crate::exit::Failure;
use crate::process::bench::ReadCounts;
use crate::verdict::findings::ClientResults;

/// The running clients of a run. Tests substitute clients that run on a paused clock.
pub(crate) trait Workload: Debug {
    /// The number of benchmarks.
    fn benches(&self) -> usize;

    /// The PID of the list client, whose write gaps determine the cost of a fault.
    fn list_pid(&self) -> Option<i32>;

    /// Signals the store workload to start sending requests.
    fn start_store_load(&self, _zero_us: u64) {}

    /// Aborts the store workload.
    fn abort_store_load(&self) {}

    /// Directs future requests of the store workload to these nodes.
    fn set_members(&self, _members: &[NodeId]) {}

    /// The error if a benchmark has exited. They should run until stopped.
    fn failure(&mut self) -> Option<Failure>;

    /// Asks all clients to stop issuing operations, to read their keys back, and to report.
    fn finish(&mut self);

    /// The progress of the final reads, if the clients count them.
    fn read_counts(&self) -> Option<ReadCounts> {
        None
    }

    /// Waits until all clients have exited. This method is cancel safe.
    fn wait(&mut self) -> LocalBoxFuture<'_, ()>;

    /// Kills all clients. The processes write no report.
    fn kill(&mut self) -> LocalBoxFuture<'_, ()>;

    /// Returns the client reports, and the reason if one is missing. Also saves the store
    /// workload's history.
    fn results(&self) -> (ClientResults, Option<Failure>);
}
