//! A system whose client is defined in its file: a script, or state machine templates.

mod probe_state;
pub(crate) mod probes;
mod smoke_test;
pub(crate) mod template_client;

use std::sync::Arc;

use chaos_files::check::CheckId;
use futures_util::future::BoxFuture;
use raft_config::ClusterSpec;
use raft_console::numbers::counted;
use tokio::time::Instant;

use self::probes::{ClientScripts, ProbePhase, Probes};
use super::adapter::{Adapter, Change, Hashes, Observer, WarmUp};
use super::benches::{Benches, WRITE_ONCE, WRITE_ONCE_AND_DELETE, shared_text};
use super::limits::limit_rate;
use super::status::NodeReport;
use super::{ClientKind, Operation, System, SystemFile};
use crate::NodeId;
use crate::exit::Failure;
use crate::plan::{Fault, LoadPlan};

/// The maximum number of shared keys. With more, a read would rarely observe a recent write.
const KEYS_MAX: u64 = 8;

pub(super) struct ScriptedSystem;

impl Adapter for ScriptedSystem {
    fn unsupported_reason(&self, fault: &Fault) -> Option<&'static str> {
        if matches!(fault, Fault::FileDescriptors(_)) {
            return Some("chaos-ctl cannot tell which of a node's processes to limit");
        }
        fault.needs_raft_server()
    }

    fn search_skip_reason(&self, fault: &Fault, nodes: u16) -> Option<&'static str> {
        let fails_syncs = matches!(fault, Fault::DiskError(_)) && nodes > 1;
        fails_syncs.then_some(
            "few replicated systems promise to survive a failed fsync, so run it by name",
        )
    }

    fn adapt_load(&self, file: &SystemFile, load: &mut LoadPlan) {
        limit_rate(file, load);
        // The checker's search needs one key for every two clients.
        load.keys.0 = load.keys.0.min(KEYS_MAX).max(u64::from(load.concurrency / 4));
        load.mix.retain(|kind, _| kind != "cas" || file.operations.contains(&Operation::Cas));
    }

    fn check_consistency_option(&self, file: &SystemFile) -> Result<(), Failure> {
        let hint = matches!(file.client, ClientKind::Script(_))
            .then(|| "give the client a setting, and change it with --set".to_owned());
        Err(Failure::usage("--consistency works only with `client: {builtin: ...}`")
            .maybe_hint(hint))
    }

    /// Each client process talks to a single node. Every node therefore needs a worker whose writes
    /// are read back, plus a writer and a reader for the shared keys.
    fn benches(&self, file: &SystemFile, load: &LoadPlan, nodes: usize) -> Benches {
        let has = |operation| file.operations.contains(&operation);
        let traced = if has(Operation::Delete) && !load.portable {
            WRITE_ONCE_AND_DELETE
        } else {
            WRITE_ONCE
        };
        let halves = Benches::built_in(load, traced);
        let shared_workers = halves.shared_workers.max(2 * nodes);
        let traced_workers = halves.traced_workers.max(nodes);

        // Use dedicated readers: on a partitioned node, workers that also write would block until
        // they time out, and would not read.
        let has_reads = load.mix.get("get").is_some_and(|share| *share > 0);
        let read_args =
            if has_reads { vec!["--readers".to_owned(), nodes.to_string()] } else { Vec::new() };

        let text = if has(Operation::Append) {
            format!("{} append to one list", counted(shared_workers, "client"))
        } else if file.is_write_only() {
            format!("{} write {}", counted(shared_workers, "client"), counted(load.keys.0, "key"))
        } else {
            let clients = counted(shared_workers + traced_workers, "client");
            format!(
                "{clients}: {shared_workers} use {}, {traced_workers} {}",
                shared_text(load),
                traced.text
            )
        };
        Benches { shared_workers, read_args, traced_workers, traced, text }
    }

    fn warm_up(&self) -> WarmUp {
        WarmUp::Responses
    }

    fn blind_spots(&self, file: &SystemFile) -> Vec<(&'static str, &'static str)> {
        let spots = [
            (Operation::Get, "stale reads", "the client does not support `put` and `get`"),
            (Operation::Delete, "deletions", "the client does not support `delete`"),
            (Operation::Cas, "compare-and-swap", "the client does not support `cas`"),
            (
                Operation::List,
                CheckId::NoWriteTwice.title(),
                "the client does not support `append` and `list`",
            ),
        ];
        let lacking =
            spots.into_iter().filter(|(operation, ..)| !file.operations.contains(operation));
        let watches = (CheckId::Watches.title(), "only a built-in client supports this workload");
        lacking.map(|(_, subject, reason)| (subject, reason)).chain([watches]).collect()
    }

    fn observer(
        &self,
        system: &System,
        config: &ClusterSpec,
    ) -> Result<Arc<dyn Observer>, Failure> {
        Ok(Arc::new(Probes::new(system, ClientScripts::new(system, config)?)))
    }
}

/// The probes poll continuously, and the observer returns their latest responses.
impl Observer for Probes {
    fn status(&self, id: NodeId) -> BoxFuture<'_, Result<NodeReport, tonic::Status>> {
        let status = self.state().report(id, Instant::now()).map_err(tonic::Status::unknown);
        Box::pin(async { status })
    }

    fn has_terms(&self) -> bool {
        self.state().has_terms()
    }

    fn has_applied(&self) -> bool {
        self.state().has_applied()
    }

    fn hashes(&self) -> Hashes {
        let reported = Hashes::WhenIdle { unit: "index", is_in_status: true };
        if self.state().has_hashes() { reported } else { Hashes::Never }
    }

    /// The probes track catch-up themselves, because a script reports no commit index.
    fn is_serving(&self, id: NodeId, now: Instant, _has_caught_up: bool) -> bool {
        self.state().is_serving(id, now)
    }

    fn writes(&self, nodes: &[NodeId], _commit_index: u64) -> u64 {
        nodes.iter().map(|id| self.state().writes(*id)).sum()
    }

    fn only_leader_writes(&self) -> bool {
        self.state().only_leader_writes()
    }

    fn has_multiple_leaders(&self, now: Instant) -> bool {
        self.state().claimants(now).count() > 1
    }

    fn problems(&self, members: &[NodeId], _lag_messages: Vec<String>) -> Vec<String> {
        self.client_problems(members)
    }

    fn client_problems(&self, members: &[NodeId]) -> Vec<String> {
        self.state().problems(members, Instant::now())
    }

    fn check_clients(&self) -> Result<(), Failure> {
        match self.take_error() {
            Some(failure) => Err(failure),
            None => Ok(()),
        }
    }

    fn notify(&self, change: Change) {
        match change {
            Change::NodesStarted => self.enter(ProbePhase::StatusAndWrites),
            Change::ResponsesStale(id, since) => self.state().forget(id, since),
            Change::RecheckHealth => self.state().forget_writes(Instant::now()),
            Change::AwaitsElection(is_awaited) => self.set_fast_polling(is_awaited),
            Change::LoadIdles => self.enter(ProbePhase::WithIdlePeriods),
            Change::LoadEnded => self.enter(ProbePhase::StatusOnly),
            Change::Stopping => self.enter(ProbePhase::Ended),
        }
    }

    fn test_client_offline<'a>(&'a self, system: &'a System) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(smoke_test::check_no_other_server(system, self))
    }

    fn has_started(&self, now: Instant, _has_caught_up: bool) -> bool {
        self.state().is_ready(now)
    }

    fn smoke_test_client<'a>(&'a self, system: &'a System) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(smoke_test::try_operations(system, self))
    }

    fn client_text(&self, system: &System) -> String {
        let operations = system.file.operations.iter().filter(|kind| **kind != Operation::Status);
        let names: Vec<&str> = operations.map(|operation| operation.name()).collect();
        let tried = match names.split_last().expect("every client can write") {
            (only, []) => format!("{only} works"),
            (last, others) => format!("{} and {last} work", others.join(", ")),
        };
        let remark =
            if self.state().only_leader_writes() { "; only one node accepts writes" } else { "" };
        format!("{tried}{remark}")
    }
}
