//! The inputs and observations that only drills need.

use std::collections::BTreeSet;

use raft_core::{NodeId, Token};
use raft_replica::DiskShare;
use raft_replica::driver::{Operation, STALL_THRESHOLD, Serving, Survey};

use super::process::{Input, Process};
use super::{Heap, Host};
use crate::agenda::Env;

impl Host {
    /// Delivers a request, on a client stream or on its own.
    pub(crate) fn request(
        &mut self,
        env: &mut Env,
        token: Token,
        operation: Operation,
        stream: Option<u64>,
    ) {
        env.witness.pending.asked(token, self.id, self.life);
        self.push_input(env, Input::Request { token, operation, stream });
    }

    /// Records that the sender of a request has stopped waiting.
    pub(crate) fn cancel(&mut self, token: Token) {
        self.running().cancelled.insert(token);
    }

    /// Lets the first election proceed without these nodes.
    pub(crate) fn excuse(&mut self, env: &mut Env, nodes: BTreeSet<NodeId>) {
        env.witness.ledger.excused.extend(&nodes);
        self.push_input(env, Input::Excuse(nodes));
    }

    /// Starts a graceful shutdown.
    pub(crate) fn stop(&mut self, env: &mut Env) {
        self.push_input(env, Input::Stop);
    }

    /// Sets the quota, from the next turn on.
    pub(crate) fn limit_quota(&mut self, bytes: u64) {
        self.quota_max = bytes;
    }

    /// Tells the node its disk space, from the next turn on.
    pub(crate) fn set_disk_share(&mut self, share: DiskShare) {
        self.disk_share = share;
    }

    /// The process's memory. A change does not wake the driver.
    pub(crate) fn heap(&mut self) -> &mut Heap {
        &mut self.running().memory.heap
    }

    /// Reports progress of the snapshot that is being written, without waking the driver.
    pub(crate) fn set_snapshot_bytes(&mut self, bytes: u64) {
        self.running().memory.snapshot_bytes = bytes;
    }

    /// Whether the snapshot worker would skip its pauses.
    pub(crate) fn is_snapshot_urgent(&mut self) -> bool {
        self.running().memory.is_snapshot_urgent
    }

    /// Stalls the snapshot jobs, but not the WAL, until this time.
    pub(crate) fn stall_snapshots(&mut self, until_us: u64) {
        self.running().snapshot_backoff_until = until_us;
    }

    /// The length of the WAL writer's queue.
    pub(crate) fn queued_writes(&mut self) -> usize {
        self.running().writes.len()
    }

    /// Whether health checks would report a stalled disk.
    pub(crate) fn reports_stall(&mut self) -> bool {
        STALL_THRESHOLD <= self.running().driver.disk_wait()
    }

    /// Whether and whom the node serves. `None` if it is down.
    pub(crate) fn serving(&self) -> Option<Serving> {
        self.process.as_ref().map(|process| process.driver.serving())
    }

    /// Tells the node what the other members have responded.
    pub(crate) fn record_survey(&mut self, env: &mut Env, survey: Survey) {
        self.push_input(env, Input::Survey(survey));
    }

    fn running(&mut self) -> &mut Process {
        self.process.as_mut().expect("the drill has not stopped this node")
    }
}
