//! A system whose client comes from its file: a script, or templates for a state machine.

mod probe_state;
pub(crate) mod probes;
pub(crate) mod template_client;

use std::ffi::OsString;
use std::sync::Arc;
use std::time::Instant;

use futures_util::future::BoxFuture;
use raft_api::cluster::ClusterSpec;
use raft_api::pb::StatusResponse;

use self::probes::{ProbePhase, Probes};
use super::adapter::{Adapter, Change, Features, Hashes, Observer, needs_raft_server};
use super::{System, client_log};
use crate::NodeId;
use crate::exit::Failure;
use crate::plan::Fault;

pub(super) struct Scripted;

impl Adapter for Scripted {
    fn features(&self) -> Features {
        Features { has_user_client: true, ..Features::default() }
    }

    fn cannot(&self, fault: &Fault) -> Option<&'static str> {
        let limits_files = matches!(fault, Fault::FileDescriptors(_));
        let why = limits_files.then_some("the server among the node's processes is unknown");
        why.or_else(|| needs_raft_server(fault))
    }

    fn observer(
        &self,
        system: &System,
        config: &ClusterSpec,
    ) -> Result<Arc<dyn Observer>, Failure> {
        Ok(Arc::new(Probes::of(system, config)?))
    }

    fn bench_args(&self, system: &System, config: &ClusterSpec) -> Result<Vec<OsString>, Failure> {
        let clients = system.client_commands()?.into_values();
        let clients = clients.flat_map(|command| ["--client".into(), command.into()]);
        Ok(clients.chain(["--client-log".into(), client_log(config).into()]).collect())
    }
}

/// The probes ask all the time, and the observer gives their latest answers.
impl Observer for Probes {
    fn status(&self, id: NodeId) -> BoxFuture<'_, Result<StatusResponse, tonic::Status>> {
        let status = self.state().response(id, Instant::now()).map_err(tonic::Status::unknown);
        Box::pin(async { status })
    }

    fn has_terms(&self) -> bool {
        self.state().has_terms()
    }

    fn hashes(&self) -> Hashes {
        let reported = Hashes::AtRest { unit: "index", is_in_status: true };
        if self.state().has_hashes() { reported } else { Hashes::Never }
    }

    fn serves(&self, id: NodeId, now: Instant, _has_caught_up: bool) -> bool {
        self.state().serves(id, now)
    }

    fn writes(&self, nodes: &[NodeId], _commit_index: u64) -> u64 {
        nodes.iter().map(|id| self.state().writes(*id)).sum()
    }

    fn has_rival_leaders(&self, now: Instant) -> bool {
        self.state().claimants(now).count() > 1
    }

    fn problems(&self, members: &[NodeId], _by_indexes: Vec<String>) -> Vec<String> {
        self.client_problems(members)
    }

    fn client_problems(&self, members: &[NodeId]) -> Vec<String> {
        self.state().problems(members, Instant::now())
    }

    fn check_clients(&self) -> Result<(), Failure> {
        self.take_error().map_or(Ok(()), Err)
    }

    fn notify(&self, change: Change) {
        match change {
            Change::Gone(id, since) => self.state().forget(id, since),
            // A probe shows nothing but its own write, and the fault may have cut off other nodes.
            Change::FaultEnded => self.state().forget_writes(Instant::now()),
            Change::AwaitsElection(is_awaited) => self.hurry(is_awaited),
            Change::LoadRests => self.enter(ProbePhase::WithRests),
            Change::LoadEnded => self.enter(ProbePhase::StatusOnly),
            Change::Stopping => self.enter(ProbePhase::Ended),
        }
    }

    fn probes(&self) -> Option<&Probes> {
        Some(self)
    }
}
