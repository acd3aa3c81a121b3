//! Fault injection: injects faults into a running cluster, heals them, and collects evidence that
//! they took effect.
//!
//! Scenarios, the random faults of `chaos-ctl up` and manual commands all use this module. A
//! scenario fault goes through these steps:
//!
//! 1. `guards.rs` selects the nodes, and decides whether the cluster can currently tolerate the
//!    fault.
//! 2. Its module in `kinds` injects it. A fault sees the cluster only through `cluster.rs`.
//! 3. [`FaultInjector::drive`] runs the cluster, and polls the fault until it is over.
//! 4. The fault heals itself, and counts the evidence in its [`FaultRecord`].

mod active;
mod aftermath;
mod bench_listener;
mod bit_flip;
pub(crate) mod capabilities;
mod cluster;
mod cluster_request;
mod command_server;
mod cost;
mod directory_copy;
mod disk_fault;
pub(crate) mod effect;
mod flipped_bits;
mod guards;
mod kinds;
mod lifecycle;
mod list;
pub(crate) mod machine;
mod manual;
mod manual_numbers;
mod network;
pub(crate) mod proxies;
mod removed_nodes;
mod scripts;
mod shaping;
mod simulated_disks;
mod uncut;

use std::collections::BTreeSet;
use std::future::Future;
use std::pin::pin;
use std::time::Duration;

use chaos_files::cost::Leadership;
use chaos_files::fault::FaultKind;
use tokio::time::{Instant, sleep};

use self::active::ActiveFault;
use self::aftermath::Aftermath;
use self::capabilities::Capabilities;
use self::cluster::Cluster;
use self::command_server::CommandServer;
use self::cost::CostReports;
use self::effect::Extension;
use self::guards::Guards;
use self::lifecycle::{Injected, Lines, Request};
use self::list::FaultList;
use self::manual::{Context, ManualState};
use self::manual_numbers::ManualNumbers;
use self::simulated_disks::SimulatedDisks;
use crate::NodeId;
use crate::control::{ControlCommand, ControlResponse, PendingCommand};
use crate::events::monotonic_us;
use crate::exit::{Failure, ProgramExit};
use crate::observe::View;
use crate::plan::{Draw, Fault, MaxDown, Scenario};
use crate::record::{Evidence, FaultRecord};
use crate::supervisor::{EndReason, FaultTimer, Recovery, Supervisor, Turn};

/// A running cluster and its faults.
#[derive(Debug)]
pub(crate) struct FaultInjector {
    pub(crate) supervisor: Supervisor,
    pub(crate) capabilities: Capabilities,
    list: FaultList,
    aftermath: Aftermath,
    /// The nodes whose data a fault has destroyed. Some may have caught up again.
    data_losses: BTreeSet<NodeId>,
    manual: ManualState,
    commands: CommandServer,
    costs: CostReports,
}

impl FaultInjector {
    pub(crate) fn new(supervisor: Supervisor, capabilities: Capabilities) -> Self {
        Self {
            aftermath: Aftermath::new(&supervisor.members()),
            supervisor,
            capabilities,
            list: FaultList::default(),
            data_losses: BTreeSet::new(),
            manual: ManualState::default(),
            commands: CommandServer::default(),
            costs: CostReports::default(),
        }
    }

    fn context(&mut self) -> Context<'_> {
        let cluster =
            Cluster::new(&mut self.supervisor, &mut self.capabilities, &mut self.aftermath);
        Context { cluster, list: &mut self.list, state: &mut self.manual }
    }

    /// Starts receiving write gap reports from load generators.
    pub(crate) fn listen_to_benches(&mut self) {
        self.costs.listen_to_benches(&mut self.supervisor);
    }

    /// Starts accepting manual commands.
    pub(crate) fn accept_commands(&mut self) {
        self.listen_to_benches();
        self.commands.listen(&mut self.supervisor);
    }

    /// Numbers manual faults separately from scenario faults. The scenario keeps exclusive control
    /// of the disks.
    pub(crate) fn share_with_scenario(&mut self, scenario: &Scenario) {
        self.manual.numbers = ManualNumbers::in_scenario(scenario);
        self.supervisor.journal().set_scenario_faults_max(self.manual.numbers.base());
    }

    /// Adds a permanent base delay to all links. It is not recorded as a fault.
    pub(crate) async fn delay_links(&mut self, delay: Duration) -> Result<(), Failure> {
        self.context().cluster.change_network(|network| network.base_delay = delay).await
    }

    /// Runs the cluster until `done` completes or the run must stop. Meanwhile, heals expired
    /// faults and executes manual commands.
    pub(crate) async fn drive(
        &mut self,
        done: impl Future<Output = ()>,
    ) -> Result<EndReason, Failure> {
        let mut done = pin!(done);
        loop {
            self.poll_faults().await?;
            self.costs.report(&mut self.supervisor, &self.commands, false).await;
            // Random faults are deferred while another fault is active.
            self.supervisor.fault_timer.defer(!self.list.active().is_empty());
            if let Some(draw) = self.supervisor.fault_timer.take_due() {
                self.inject_at_random(draw).await?;
                continue;
            }
            // A fault may outlast its planned end, for example until a node has restarted.
            let now = Instant::now();
            let ends_at = self.list.active().iter().filter_map(|active| active.progress.ends_at);
            let due = ends_at.filter(|ends_at| now < *ends_at).chain(self.costs.next_poll()).min();
            let happened = async {
                tokio::select! { biased;
                    command = self.commands.next_command() => Some(command),
                    () = &mut done => None,
                }
            };
            match self.supervisor.turn(due, happened).await? {
                Turn::Happened(Some(command)) => self.serve(command).await,
                Turn::Happened(None) => return Ok(EndReason::Done),
                Turn::Ended(end_reason) => {
                    self.aftermath.is_interrupted |= matches!(end_reason, EndReason::Stopped(_));
                    self.costs.report(&mut self.supervisor, &self.commands, true).await;
                    return Ok(end_reason);
                }
                Turn::Again => (),
            }
        }
    }

    /// Heals the faults that are over, and follows up on earlier ones.
    async fn poll_faults(&mut self) -> Result<(), Failure> {
        let count_exit = |id| {
            let records = self.list.records_mut();
            let flips = records
                .filter(|record| record.kind == FaultKind::BitFlip && record.nodes.contains(&id));
            if let Some(latest) = flips.max_by_key(|record| record.number) {
                latest.count(Evidence::Exited, 1);
            }
        };
        self.aftermath.flipped.restore_detected(&mut self.supervisor, count_exit).await?;
        let Context { mut cluster, list, .. } = self.context();
        list.heal_expired(&mut cluster).await?;
        self.data_losses = self.guards().lacking_data();
        let has_other_fault = self.list.active().iter().any(|active| !active.fault.stops_nodes());
        self.supervisor.set_other_fault(has_other_fault);
        Ok(())
    }

    /// Runs the cluster for this long, or until a signal arrives.
    pub(crate) async fn drive_for(
        &mut self,
        duration: Option<Duration>,
    ) -> Result<EndReason, Failure> {
        let end_reason = match duration {
            Some(duration) => self.drive(sleep(duration)).await,
            None => self.drive(std::future::pending()).await,
        };
        self.supervisor.fault_timer = FaultTimer::default();
        end_reason
    }

    /// Injects a random fault, if the cluster is still healthy.
    async fn inject_at_random(&mut self, draw: Draw) -> Result<(), Failure> {
        // Block the timer. This fault has not been counted towards `--max-faults` yet, so the timer
        // could otherwise schedule one too many.
        self.supervisor.fault_timer.defer(true);
        let before = CostReports::observe_writes(&mut self.supervisor).await?;
        let view = self.supervisor.observe().await;
        // A running but unresponsive node may be as good as down.
        let all_respond = view.responses().count() == self.supervisor.members().len();
        let leader = view.leader().map(|(leader, _)| leader);
        let nodes = self.guards().victims(&draw, leader);
        let is_electing =
            leader.is_none() && self.supervisor.cluster().system().file.reports_leader();
        if !all_respond
            || is_electing
            || !self.supervisor.is_healthy()
            || !self.guards().is_allowed(&draw.fault, &nodes, MaxDown::Minority)
        {
            self.supervisor.fault_timer.postpone(draw);
            return Ok(());
        }
        let mut record = FaultRecord::new(None, draw.fault.kind(), nodes);
        self.supervisor.journal().costs.begin(monotonic_us());
        let injected = self.inject(&draw, &mut record, &view).await;
        if injected.is_ok() {
            self.supervisor.journal().costs.describe(&record.title);
            self.costs.measure(&mut self.supervisor, before);
        }
        self.supervisor.count_random_fault()?;
        match injected {
            // The supervisor restarts the node.
            Ok(_) if matches!(draw.fault, Fault::Kill(_)) => Ok(()),
            Ok(None) => Ok(()),
            Ok(Some(fault)) => {
                self.list.add_active(ActiveFault::planned(&draw, record, fault));
                Ok(())
            }
            // The node exited unexpectedly at the same moment. The supervisor has recorded the
            // crash.
            Err(failure) if failure.code == ProgramExit::Crashed => Ok(()),
            Err(failure) => Err(failure),
        }
    }

    /// Runs the cluster until it is healthy or its timeout expires. Returns whether it is healthy.
    pub(crate) async fn drive_until_healthy(&mut self) -> Result<Result<bool, EndReason>, Failure> {
        let deadline = Instant::now() + self.supervisor.timeout();
        loop {
            self.supervisor.observe().await;
            let is_healthy = self.supervisor.is_healthy();
            if is_healthy || deadline < Instant::now() {
                return Ok(Ok(is_healthy));
            }
            match self.drive(sleep(Duration::from_millis(50))).await? {
                EndReason::Done => (),
                end_reason => return Ok(Err(end_reason)),
            }
        }
    }

    /// Heals all faults, starts all nodes that are down, and waits until the cluster is healthy.
    pub(crate) async fn recover(&mut self) -> Result<Recovery, Failure> {
        self.start_recovery().await?;
        Ok(match self.drive_until_healthy().await? {
            Ok(true) => Recovery::Healthy,
            Ok(false) => {
                let view = self.supervisor.observe().await;
                self.supervisor.report_unhealthy_nodes(&view);
                Recovery::TimedOut
            }
            Err(_ending) => Recovery::Unknown,
        })
    }

    /// Like [`Self::recover`] for a cluster whose recovery has already timed out: does not wait.
    pub(crate) async fn heal_after_timeout(&mut self) -> Result<Recovery, Failure> {
        // Report first, because no node counts as healthy right after the start of a recovery.
        let view = self.supervisor.observe().await;
        self.supervisor.report_unhealthy_nodes(&view);
        self.start_recovery().await?;
        Ok(Recovery::TimedOut)
    }

    async fn start_recovery(&mut self) -> Result<(), Failure> {
        self.heal_all_faults().await?;
        for id in std::mem::take(&mut self.manual.stopped) {
            if self.supervisor.is_down(id) {
                self.supervisor.start_now(id).await?;
            }
        }
        self.supervisor.start_recovery();
        Ok(())
    }

    /// Responds to pending commands, stops the proxies, and removes the disk copies. The nodes must
    /// have exited.
    pub(crate) async fn stop_proxies(&mut self) {
        self.costs.report(&mut self.supervisor, &self.commands, true).await;
        for net in &self.capabilities.nets {
            net.shutdown().await;
        }
        self.capabilities.disks.iter().for_each(SimulatedDisks::remove_copies);
    }

    /// Executes a manual command and responds. If it injects a fault while clients are writing, the
    /// response is deferred, and its last line reports the cost:
    /// `n2 killed; writes stopped for 48 ms; n1 leads`.
    async fn serve(&mut self, pending: PendingCommand) {
        if pending.command == Ok(ControlCommand::Status) {
            let response =
                ControlResponse::Status(command_server::view(&mut self.supervisor).await);
            return self.commands.respond(self.supervisor.journal(), pending, response).await;
        }
        let admitted = self.commands.admit(self.supervisor.journal(), pending).await;
        let Some((command, pending)) = admitted else { return };
        let lines = if command.is_fault() {
            match CostReports::observe_writes(&mut self.supervisor).await {
                Ok(before) => {
                    let result = self.execute(&command).await;
                    if let Ok(lines) = &result
                        && let Some(fault) = self.costs.measure(&mut self.supervisor, before)
                    {
                        fault.command = Some((pending, lines.clone()));
                        return;
                    }
                    result
                }
                Err(failure) => Err(failure),
            }
        } else {
            self.execute(&command).await
        };
        let response = ControlResponse::from_result(lines);
        self.commands.respond(self.supervisor.journal(), pending, response).await;
    }

    async fn execute(&mut self, command: &ControlCommand) -> Lines {
        manual::require_capabilities(&self.capabilities, &self.manual, command)?;
        // The random fault timer restarts once the cluster is healthy.
        self.supervisor.fault_timer.discard();
        manual::execute(&mut self.context(), command).await
    }

    /// Selects the nodes of a fault, and decides whether it may start.
    pub(crate) fn guards(&self) -> Guards<'_> {
        Guards { nodes: &self.supervisor, list: &self.list, data_losses: &self.data_losses }
    }

    /// Injects a scenario fault into the nodes listed in `record`. If it has further steps, a
    /// sequence is in progress until [`Self::end_sequence`].
    pub(crate) async fn begin(
        &mut self,
        draw: &Draw,
        mut record: FaultRecord,
        view: &View,
        extension: Extension,
    ) -> Result<(), Failure> {
        self.list.is_in_sequence |= !draw.then.is_empty();
        let had_quorum = self.supervisor.leadership() != Leadership::NoQuorum;
        let were_unavailable = self.supervisor.unavailable();
        // If followers reject writes, failures at one node say nothing about the others.
        record.excused = if self.supervisor.poller().observer.only_leader_writes() {
            self.supervisor.members().iter().map(|id| id.0).collect()
        } else {
            record.nodes.iter().map(|id| id.0).collect()
        };
        let fault = match self.inject(draw, &mut record, view).await {
            Ok(Some(fault)) => fault,
            ended => {
                self.list.add_finished(record);
                return ended.map(drop);
            }
        };
        record.lost_quorum = had_quorum && self.supervisor.leadership() == Leadership::NoQuorum;
        let unavailable = self.supervisor.unavailable();
        let is_cut_off =
            |(leader, _)| unavailable.contains(&leader) && !were_unavailable.contains(&leader);
        record.leader_hit |=
            record.kind == FaultKind::Partition && record.before.is_some_and(is_cut_off);
        record.excused.extend(unavailable.iter().map(|id| id.0));
        if draw.fault.destroys_data(self.supervisor.members().len()) {
            self.data_losses.extend(&record.nodes);
        }
        let extension = match extension {
            Extension::FailoverAndWrites if self.list.is_in_sequence => Extension::Failover,
            other => other,
        };
        let mut active = ActiveFault::planned(draw, record, fault);
        active.is_from_scenario = true;
        active.await_effect(&mut self.context().cluster, draw, extension);
        self.list.add_active(active);
        Ok(())
    }

    /// Injects a fault, or skips it if this run cannot inject it.
    async fn inject(&mut self, draw: &Draw, record: &mut FaultRecord, view: &View) -> Injected {
        let Context { mut cluster, list, .. } = self.context();
        if let Some((reason, is_blocked)) = cluster.capabilities().skip_reason(&draw.fault) {
            draw.fault.kind().name().clone_into(&mut record.title);
            record.is_blocked = is_blocked;
            record.skip(reason.to_owned());
            cluster.report_end(record);
            return Ok(None);
        }
        let request = Request {
            record,
            view,
            duration: draw.duration(),
            random_bits: draw.random_bits,
            is_in_sequence: list.is_in_sequence,
        };
        kinds::inject(&draw.fault, request, &mut cluster).await
    }

    /// Records a scenario fault that could not start in time.
    pub(crate) fn skip_step(&mut self, mut record: FaultRecord, reason: String) {
        record.skip(reason);
        self.context().cluster.report_end(&record);
        self.list.add_finished(record);
    }

    /// Lets the faults end that last until a later step of their sequence.
    pub(crate) fn end_sequence(&mut self) {
        self.list.is_in_sequence = false;
    }

    /// When a fault that the rest of its sequence depends on ends.
    pub(crate) fn sequence_deadline(&self) -> Option<Instant> {
        self.list.sequence_deadline()
    }

    /// Heals all active faults, even if some of them fail to heal.
    pub(crate) async fn heal_all_faults(&mut self) -> Result<(), Failure> {
        let Context { mut cluster, list, .. } = self.context();
        list.heal_all(&mut cluster).await
    }

    /// Stops the removed nodes that have learnt of their removal.
    pub(crate) async fn check_removed_nodes(&mut self) -> Result<(), Failure> {
        self.aftermath.removed.check(&mut self.supervisor).await
    }

    /// Whether any removed node is still running.
    pub(crate) fn has_removed_nodes(&self) -> bool {
        !self.aftermath.removed.is_empty()
    }

    /// Whether a third-party node's files may still be damaged.
    pub(crate) fn has_flipped_bits(&self) -> bool {
        !self.aftermath.flipped.is_empty()
    }

    /// Why a script of a custom fault did not finish.
    pub(crate) fn take_script_failure(&mut self) -> Option<Failure> {
        self.aftermath.script_failure.take()
    }

    /// Whether a fault is outlasting its planned end.
    pub(crate) fn is_extending(&self) -> bool {
        self.list.active().iter().any(ActiveFault::is_extending)
    }

    /// Whether no scenario fault is active.
    pub(crate) fn is_idle(&self) -> bool {
        self.list.active_scenario_faults().next().is_none()
    }

    /// The records of finished scenario faults, in injection order.
    pub(crate) fn take_records(&mut self) -> Vec<FaultRecord> {
        self.list.take_finished()
    }

    /// The records of the finished and the active scenario faults.
    pub(crate) fn ended_and_active(&self) -> (&[FaultRecord], Vec<&FaultRecord>) {
        let active = self.list.active_scenario_faults();
        (self.list.finished(), active.map(ActiveFault::record).collect())
    }

    /// The records of all scenario faults, active ones last.
    pub(crate) fn records(&mut self) -> impl Iterator<Item = &mut FaultRecord> {
        self.list.records_mut()
    }
}
