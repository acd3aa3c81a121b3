//! Sizes and starts the thread pool for client connections.

use std::sync::Arc;

use raft_admin::memory::allowance::nodes_on_host;
use raft_config::NodeConfig;
use raft_rpc::server::ConnectionThreads;

use super::ServerBuilder;
use crate::error::ServerError;
use crate::memory::budget::MemoryBudget;

/// The cap on the default thread count. A request needs three to five times as many instructions
/// on these threads as on the event loop's thread, so more threads should not help.
const DEFAULT_COUNT_MAX: u64 = 8;

/// Each thread retains some freed memory, so the default is at most one thread per this many bytes
/// of budget.
const BUDGET_PER_THREAD: u64 = 128 << 20;

/// Returns the desired thread count. An embedded node defaults to 0, because the application's
/// runtime provides the threads.
pub(super) fn count(options: &ServerBuilder, node: &NodeConfig, budget: &MemoryBudget) -> usize {
    let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u64);
    let cores = if options.owns_process { cores / nodes_on_host(&options.config, node) } else { 0 };
    options.connection_threads.unwrap_or_else(|| default_count(cores, budget.bytes()))
}

pub(super) fn start(
    options: &ServerBuilder,
    count: usize,
    budget: &Arc<MemoryBudget>,
) -> Result<Arc<ConnectionThreads>, ServerError> {
    if let Some(requested) = options.connection_threads.filter(|&requested| count < requested) {
        tracing::warn!(node = %options.id, wanted = requested, threads = count, "using fewer connection threads because the open file limit is low: raise `ulimit -n`");
    }
    let releases = || {
        let budget = Arc::clone(budget);
        async move { budget.gauge.watch_releases().await }
    };
    let threads = ConnectionThreads::start(count, releases, || options.threads.token());
    threads.map(Arc::new).map_err(ServerError::Thread)
}

/// With two cores, passing a request to another thread and back costs more than it gains.
fn default_count(cores: u64, budget: u64) -> usize {
    let count = if cores > 2 { (cores / 2).min(budget / BUDGET_PER_THREAD) } else { 0 };
    count.min(DEFAULT_COUNT_MAX).try_into().expect("the number is small")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_follow_the_cores_and_the_memory() {
        let by_cores = [0, 1, 2, 3, 4, 8, 16, 64].map(|cores| default_count(cores, 8 << 30));
        assert_eq!(by_cores, [0, 0, 0, 1, 2, 4, 8, 8]);
        assert_eq!([64, 128, 512].map(|mib| default_count(64, mib << 20)), [0, 1, 4]);
    }
}
