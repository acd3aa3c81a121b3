//! The workload, which all implementations share: three nodes on one thread commit and apply
//! batches of commands.
//!
//! The benchmark measures the thread's CPU time from the first proposal to the last, excluding
//! command creation. Each batch completes before the next is proposed. Messages are moved in memory
//! without encoding, disk writes are instantaneous, and the state machine only counts.
//! Periodically, the clock advances so that the leader sends heartbeats, and the nodes compact
//! their logs.

use std::time::Duration;

use nix::time::{ClockId, clock_gettime};

/// The number of nodes in the cluster.
pub(crate) const NODES: usize = 3;
/// The number of heartbeats in an election timeout.
pub(crate) const HEARTBEATS_PER_ELECTION: u32 = 6;
/// The number of batches between two heartbeats, as if each batch took a tenth of a millisecond.
const BATCHES_PER_HEARTBEAT: u64 = 500;
/// The maximum number of in-flight appends per peer.
pub(crate) const INFLIGHT_MESSAGES_MAX: usize = 8;
/// The maximum size of the entries in an append, in bytes.
pub(crate) const APPEND_BYTES_MAX: usize = 1 << 20;
/// The number of entries between log compactions.
const ENTRIES_PER_COMPACTION: u64 = 16 * 1024;
/// The number of applied entries that stay in the log after a compaction.
pub(crate) const ENTRIES_KEPT: u64 = 4 * 1024;

/// The parameters of a run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cell {
    /// The command size in bytes. At least eight, because each command starts with its sequence
    /// number.
    pub(crate) payload: usize,
    /// The number of commands in a batch.
    pub(crate) batch: usize,
    /// The minimum number of commands. The last batch is always full.
    pub(crate) entries: u64,
}

/// Counts the commands that a node has applied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Applied {
    /// The number of commands.
    pub(crate) entries: u64,
    /// Their total size.
    pub(crate) bytes: u64,
}

impl Applied {
    /// Applies a command.
    pub(crate) fn count(&mut self, command: &[u8]) {
        self.entries += 1;
        self.bytes += command.len() as u64;
    }
}

/// Three nodes with a leader.
pub(crate) trait Cluster {
    /// Starts the nodes and elects a leader.
    fn elect() -> Self;
    /// Proposes commands to the leader, and runs the nodes until no message is in flight.
    fn propose(&mut self, commands: Vec<Vec<u8>>);
    /// Advances every node by one heartbeat interval, and runs the nodes until no message is in
    /// flight.
    fn pass_heartbeat(&mut self);
    /// Removes applied entries from every log, except the last [`ENTRIES_KEPT`].
    fn compact(&mut self);
    /// The commands that each node has applied.
    fn applied(&self) -> [Applied; NODES];
}

/// Runs a cell on a new cluster and returns the CPU time per command in nanoseconds.
pub(crate) fn run<C: Cluster>(cell: Cell) -> f64 {
    let mut cluster = C::elect();
    let mut proposed = 0_u64;
    commit(&mut cluster, cell, ENTRIES_PER_COMPACTION, &mut proposed);
    let warm = proposed;
    let spent = commit(&mut cluster, cell, cell.entries, &mut proposed);
    // The next message tells the followers that the last batch is committed.
    cluster.pass_heartbeat();
    let all = Applied { entries: proposed, bytes: proposed * cell.payload as u64 };
    assert_eq!(cluster.applied(), [all; NODES], "all nodes apply everything");
    let commands = u32::try_from(proposed - warm).expect("fewer than four billion");
    spent.as_secs_f64() * 1e9 / f64::from(commands)
}

/// Commits at least `entries` entries, and returns the CPU time, excluding command creation.
fn commit(cluster: &mut impl Cluster, cell: Cell, entries: u64, proposed: &mut u64) -> Duration {
    let mut spent = Duration::ZERO;
    let goal = *proposed + entries;
    while *proposed < goal {
        let batches = ENTRIES_PER_COMPACTION.div_ceil(cell.batch as u64);
        let batches: Vec<Vec<Vec<u8>>> = (0..batches)
            .map(|_| (0..cell.batch).map(|_| command(cell, proposed)).collect())
            .collect();
        let started = thread_cpu_time();
        for (number, batch) in (1..).zip(batches) {
            cluster.propose(batch);
            if number % BATCHES_PER_HEARTBEAT == 0 {
                cluster.pass_heartbeat();
            }
        }
        cluster.compact();
        spent += thread_cpu_time().saturating_sub(started);
    }
    spent
}

/// Creates the next command. Each command is unique and separately allocated.
fn command(cell: Cell, proposed: &mut u64) -> Vec<u8> {
    *proposed += 1;
    let mut command = Vec::with_capacity(cell.payload);
    command.extend(proposed.to_le_bytes());
    command.resize(cell.payload, 0);
    command
}

fn thread_cpu_time() -> Duration {
    let now = clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).expect("every thread has this clock");
    Duration::from(now)
}
