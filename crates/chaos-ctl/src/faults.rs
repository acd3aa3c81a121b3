//! Fault injection: injects faults into a running cluster, heals them, and collects evidence that
//! they took effect.
//!
//! Scenarios, the random faults of `chaos-ctl up` and manual commands all use this module. A
//! scenario fault goes through these steps:
//!
//! 1. `guards.rs` selects the nodes, and decides whether the cluster can currently tolerate the
//!    fault.
//! 2. `inject` in `active.rs` dispatches to the module for that fault family, such as `links.rs` or
//!    `disks.rs`, which returns an [`Undo`].
//! 3. [`FaultInjector::drive`] runs the cluster until the fault expires.
//! 4. `end` in `active.rs` undoes the fault, and decides from the evidence in its [`FaultRecord`]
//!    whether the fault took effect.

mod active;
mod bench_listener;
mod bit_flip;
pub(crate) mod capabilities;
mod clocks;
mod commands;
mod cost;
mod custom;
mod data_loss;
mod directory_copy;
mod disks;
pub(crate) mod effect;
mod guards;
mod links;
mod list;
pub(crate) mod machine;
mod manual;
mod manual_numbers;
mod membership;
mod node_limits;
mod power;
mod processes;
pub(crate) mod proxies;
mod removed_nodes;
mod scripts;
mod simulated_disks;

use std::collections::BTreeSet;
use std::future::Future;
use std::pin::pin;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use self::active::{ActiveFault, Undo};
use self::bit_flip::FlippedBits;
use self::capabilities::Capabilities;
use self::commands::ManualState;
use self::effect::Extension;
use self::list::FaultList;
use self::removed_nodes::RemovedNode;
use self::simulated_disks::SimulatedDisks;
use crate::NodeId;
use crate::events::{Event, monotonic_us};
use crate::exit::{Failure, ProgramExit};
use crate::plan::{Draw, MaxDown};
use crate::record::FaultRecord;
use crate::supervisor::{EndReason, FaultTimer, Recovery, Supervisor, Turn};

/// A running cluster and its faults.
#[derive(Debug)]
pub(crate) struct FaultInjector {
    pub(crate) supervisor: Supervisor,
    pub(crate) capabilities: Capabilities,
    list: FaultList,
    /// Nodes that were removed from the cluster but are still running.
    removed: Vec<RemovedNode>,
    /// The next unused node ID.
    next_id: u64,
    /// Whether a power loss in this scenario has dropped unsynced data, or found all new data
    /// durable.
    has_dropped_data: bool,
    pub(crate) extension: Extension,
    /// Whether a fault sequence has started, but not yet reached its last step.
    pub(crate) is_in_sequence: bool,
    /// The nodes whose data a fault has destroyed. Some may have caught up again.
    data_losses: BTreeSet<NodeId>,
    flipped: FlippedBits,
    /// Why a script of a custom fault did not finish. The script may have caused any failure.
    pub(crate) script_failure: Option<Failure>,
    /// Whether a signal has asked the run to stop.
    is_interrupted: bool,
    manual: ManualState,
}

impl FaultInjector {
    pub(crate) fn new(supervisor: Supervisor, capabilities: Capabilities) -> Self {
        let highest = supervisor.members().into_iter().max();
        Self {
            next_id: highest.map_or(0, |id| id.0) + 1,
            supervisor,
            capabilities,
            list: FaultList::default(),
            removed: Vec::new(),
            has_dropped_data: false,
            extension: Extension::default(),
            is_in_sequence: false,
            data_losses: BTreeSet::new(),
            flipped: FlippedBits::default(),
            script_failure: None,
            is_interrupted: false,
            manual: ManualState::default(),
        }
    }

    /// Runs the cluster until `done` completes or the run must stop. Meanwhile, heals expired
    /// faults and executes manual commands.
    pub(crate) async fn drive(
        &mut self,
        done: impl Future<Output = ()>,
    ) -> Result<EndReason, Failure> {
        let mut done = pin!(done);
        loop {
            self.restore_detected_bits().await?;
            self.heal_expired_faults().await?;
            self.data_losses = self.lacking_data();
            self.supervisor.set_other_fault(self.list.has_other_fault());
            self.report_costs(false).await;
            // Random faults are deferred while another fault is active.
            self.supervisor.fault_timer.is_blocked = !self.list.active().is_empty();
            if let Some(draw) = self.supervisor.fault_timer.take_due() {
                self.inject_at_random(draw).await?;
                continue;
            }
            // A fault may outlast its planned end, for example until a node has restarted.
            let now = Instant::now();
            let ends_at = self.list.active().iter().filter_map(|active| active.ends_at);
            let due = ends_at.filter(|ends_at| now < *ends_at).chain(self.next_cost_poll()).min();
            let happened = async {
                tokio::select! { biased;
                    command = self.manual.next_command() => Some(command),
                    () = &mut done => None,
                }
            };
            match self.supervisor.turn(due, happened).await? {
                Turn::Happened(Some(command)) => self.serve(command).await,
                Turn::Happened(None) => return Ok(EndReason::Done),
                Turn::Ended(end_reason) => {
                    self.is_interrupted |= matches!(end_reason, EndReason::Stopped(_));
                    self.report_costs(true).await;
                    return Ok(end_reason);
                }
                Turn::Again => (),
            }
        }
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
        self.supervisor.fault_timer.is_blocked = true;
        let before = self.observe_writes().await?;
        let view = self.supervisor.observe().await;
        // A running but unresponsive node may be as good as down.
        let all_respond = view.responses().count() == self.supervisor.members().len();
        let leader = view.leader().map(|(leader, _)| leader);
        let nodes = self.victims(&draw, leader);
        if !all_respond
            || leader.is_none()
            || !self.supervisor.is_healthy()
            || !self.is_allowed(&draw.fault, &nodes, MaxDown::Minority)
        {
            self.supervisor.fault_timer.postpone(draw);
            return Ok(());
        }
        let mut record = FaultRecord::new(None, draw.fault.kind(), nodes);
        self.supervisor.journal().costs.begin(monotonic_us());
        let injected = self.inject(&draw, &mut record, &view).await;
        if injected.is_ok() {
            self.supervisor.journal().costs.describe(&record.title);
            self.measure(before);
        }
        self.supervisor.count_random_fault()?;
        match injected {
            // The supervisor restarts the node.
            Ok(Some(Undo::Kill) | None) => Ok(()),
            Ok(Some(undo)) => {
                self.list.add_active(ActiveFault::new(&draw, record, undo));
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
        self.start_stopped_nodes().await?;
        self.supervisor.start_recovery();
        Ok(())
    }

    /// Responds to pending commands, stops the proxies, and removes the disk copies. The nodes must
    /// have exited.
    pub(crate) async fn stop_proxies(&mut self) {
        self.report_costs(true).await;
        for net in &self.capabilities.nets {
            net.shutdown().await;
        }
        self.capabilities.disks.iter().for_each(SimulatedDisks::remove_copies);
    }

    /// Records the start of a fault that has no dedicated event.
    fn announce(&mut self, record: &FaultRecord) {
        let Some(number) = record.number else { return };
        let event = Event::Fault {
            number,
            fault: record.kind,
            what: record.description(),
            title: record.title.clone(),
        };
        self.supervisor.journal().record(&event);
        self.supervisor.set_other_fault(true);
    }

    /// Records the end of a fault.
    fn report_end(&mut self, record: &FaultRecord) {
        if let Some(event) = record.end_event() {
            self.supervisor.journal().record(&event);
        }
    }
}
