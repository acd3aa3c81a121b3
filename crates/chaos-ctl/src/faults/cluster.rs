//! A fault's view of the cluster: the only way in which it can observe and change the nodes, their
//! links and their disks.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chaos_files::disk::Ledger;
use chaos_net::{Counters, Cut, Link};
use raft_config::{ClusterSpec, NodeConfig};
use tokio::time::{Instant, timeout};

use super::aftermath::Aftermath;
use super::capabilities::Capabilities;
use super::network::Network;
use super::scripts::Scripts;
use super::simulated_disks::SimulatedDisks;
use crate::NodeId;
use crate::events::{Event, HumanMicros, micros};
use crate::exit::{Failure, ProgramExit};
use crate::observe::{REQUEST_TIMEOUT, View};
use crate::record::{Evidence, FaultRecord};
use crate::supervisor::{ExitCause, ExitedNode, ExpectedExits, Shutdown, Supervised, Supervisor};
use crate::system::{System, node_config};

/// How long the kernel may take to report a node as stopped.
const STOPPED_TIMEOUT: Duration = Duration::from_millis(500);

/// The cluster, as a fault sees it. [`Supervisor`] documents the methods that have no comment.
pub(super) struct Cluster<'a> {
    supervisor: &'a mut Supervisor,
    capabilities: &'a mut Capabilities,
    pub(super) aftermath: &'a mut Aftermath,
}

impl<'a> Cluster<'a> {
    pub(super) fn new(
        supervisor: &'a mut Supervisor,
        capabilities: &'a mut Capabilities,
        aftermath: &'a mut Aftermath,
    ) -> Self {
        Self { supervisor, capabilities, aftermath }
    }

    // The setup.

    pub(super) fn capabilities(&self) -> &Capabilities {
        self.capabilities
    }

    pub(super) fn system(&self) -> &System {
        &self.capabilities.system
    }

    pub(super) fn config(&self) -> &ClusterSpec {
        self.supervisor.cluster().config()
    }

    pub(super) fn node_config(&self, id: NodeId) -> Result<NodeConfig, Failure> {
        Ok(node_config(self.config(), id)?)
    }

    // The state of the nodes.

    /// Read-only access to what the supervisor knows of the nodes.
    pub(super) fn nodes(&self) -> &Supervisor {
        self.supervisor
    }

    pub(super) fn process(&self, id: NodeId) -> &dyn Supervised {
        self.supervisor.cluster().process(id)
    }

    pub(super) fn pid(&self, id: NodeId) -> Option<i32> {
        self.supervisor.cluster().pid(id)
    }

    pub(super) fn member_numbers(&self) -> BTreeSet<u64> {
        self.supervisor.members().into_iter().map(|id| id.0).collect()
    }

    pub(super) async fn observe(&mut self) -> View {
        self.supervisor.observe().await
    }

    /// A node's repair counter. `None` if the node does not respond.
    pub(super) async fn storage_repairs(&self, id: NodeId) -> Option<u64> {
        let observer = self.supervisor.poller().observer;
        timeout(REQUEST_TIMEOUT, observer.storage_repairs(id)).await.ok()?
    }

    // Processes.

    pub(super) async fn terminate(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        shutdown: Shutdown,
        view: &View,
    ) -> Result<Vec<ExitedNode>, Failure> {
        self.supervisor.terminate_nodes(nodes, shutdown, view).await
    }

    /// Kills the nodes of a fault, and counts them as evidence. Without a downtime, they stay down.
    pub(super) async fn kill(
        &mut self,
        record: &mut FaultRecord,
        downtime: Option<Duration>,
        view: &View,
    ) -> Result<Vec<ExitedNode>, Failure> {
        let exited = self.terminate(&record.nodes, Shutdown::kill(downtime), view).await?;
        exited.iter().try_for_each(|node| count_kill(record, node.id, node.cause))?;
        Ok(exited)
    }

    /// Pauses nodes and waits briefly until the kernel reports them as stopped. Returns the newly
    /// paused nodes.
    pub(super) async fn pause(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        view: &View,
    ) -> Result<BTreeSet<NodeId>, Failure> {
        let mut paused = nodes.clone();
        paused.retain(|id| self.supervisor.pause(*id, view.role_of(*id)));
        let are_stopped =
            |cluster: &Self| paused.iter().all(|id| cluster.nodes().is_pause_confirmed(*id));
        self.wait_until(STOPPED_TIMEOUT, are_stopped).await?;
        Ok(paused)
    }

    /// Resumes paused nodes and returns a description for the user.
    pub(super) fn resume(&mut self, nodes: &BTreeSet<NodeId>) -> Vec<String> {
        let line = |id: &NodeId| {
            let paused = HumanMicros(micros(self.supervisor.resume(*id)?));
            let pid = self.pid(*id)?;
            Some(format!("{id}, pid {pid}, SIGCONT; was paused for {paused}"))
        };
        nodes.iter().filter_map(line).collect()
    }

    pub(super) fn cut_power(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        downtime: Option<Duration>,
        view: &View,
    ) -> Result<Vec<(NodeId, i32)>, Failure> {
        self.supervisor.cut_power(nodes, downtime, view)
    }

    pub(super) async fn kill_frozen(
        &mut self,
        nodes: &BTreeSet<NodeId>,
    ) -> Result<Vec<(NodeId, ExitCause)>, Failure> {
        self.supervisor.kill_frozen(nodes).await
    }

    pub(super) async fn start_now(&mut self, id: NodeId) -> Result<String, Failure> {
        self.supervisor.start_now(id).await
    }

    pub(super) fn keep_down(&mut self, id: NodeId) {
        self.supervisor.keep_down(id);
    }

    pub(super) fn extend_downtime(&mut self, nodes: &BTreeSet<NodeId>, extension: Duration) {
        self.supervisor.extend_downtime(nodes, extension);
    }

    pub(super) fn end_downtime(&mut self, nodes: &BTreeSet<NodeId>) {
        self.supervisor.end_downtime(nodes);
    }

    pub(super) fn expected_exits(&mut self, id: NodeId) -> &mut ExpectedExits {
        self.supervisor.expected_exits(id)
    }

    /// Starts a script for each node. `title` names it in errors, as in "`run` of the fault wipe".
    pub(super) fn start_scripts(
        &self,
        title: &str,
        body: &str,
        nodes: &BTreeSet<NodeId>,
    ) -> Result<Scripts, Failure> {
        let shell = self.capabilities.shell.as_ref().expect("a system with faults has a shell");
        Scripts::start(&**shell, self.supervisor, title, body, nodes)
    }

    // Membership.

    /// Starts a new node, which waits to be added to the cluster.
    pub(super) async fn add_node(&mut self) -> Result<NodeId, Failure> {
        let id = self.aftermath.take_node_id();
        self.supervisor.join(id).await?;
        Ok(id)
    }

    /// Records a completed membership change, and starts to watch the removed nodes.
    pub(super) fn set_members(&mut self, members: &BTreeSet<NodeId>, took: Duration) {
        let mut removed = self.supervisor.members();
        removed.retain(|id| !members.contains(id));
        self.supervisor.set_members(members, took);
        self.aftermath.removed.watch(&removed);
    }

    // Links and disks.

    /// Changes the faults on the links, and applies the result to the proxies.
    pub(super) async fn change_network<T>(
        &mut self,
        change: impl FnOnce(&mut Network) -> T,
    ) -> Result<T, Failure> {
        let Capabilities { network, nets, is_intercepted, .. } = &mut *self.capabilities;
        let result = change(network);
        self.supervisor.record_cuts(|from, to| network.shape(Link::new(from, to)).cut != Cut::None);
        for net in &*nets {
            let applied = net.apply(&|link| network.state(link, *is_intercepted));
            applied.await.map_err(anyhow::Error::from)?;
        }
        Ok(result)
    }

    /// The counters of these links, keyed by the index of the proxy set and by link.
    pub(super) fn link_counters(
        &self,
        links: &BTreeSet<Link>,
    ) -> BTreeMap<(usize, Link), Counters> {
        let mut counters = BTreeMap::new();
        for (index, net) in self.capabilities.nets.iter().enumerate() {
            let of_link = |link: &Link| Some(((index, *link), net.counters(*link)?));
            counters.extend(links.iter().filter_map(of_link));
        }
        counters
    }

    pub(super) fn disks(&self) -> &SimulatedDisks {
        let disks = self.capabilities.disks.as_ref();
        disks.expect("disk faults are rejected without simulated disks")
    }

    pub(super) fn disks_mut(&mut self) -> &mut SimulatedDisks {
        let disks = self.capabilities.disks.as_mut();
        disks.expect("disk faults are rejected without simulated disks")
    }

    pub(super) fn ledgers(&self, nodes: &BTreeSet<NodeId>) -> BTreeMap<NodeId, Ledger> {
        self.capabilities.ledgers(nodes)
    }

    // Waiting.

    /// Runs the cluster until the condition holds or the timeout expires. Meanwhile, no fault is
    /// injected or healed. Returns early on a signal.
    pub(super) async fn wait_until(
        &mut self,
        timeout: Duration,
        condition: impl Fn(&Self) -> bool,
    ) -> Result<(), Failure> {
        let deadline = Instant::now() + timeout;
        while !condition(self) && self.supervisor.wait_briefly(deadline).await? {}
        Ok(())
    }

    /// Like [`Self::wait_until`], without a condition.
    pub(super) async fn wait(&mut self, time: Duration) -> Result<(), Failure> {
        self.wait_until(time, |_| false).await
    }

    pub(super) fn has_signal(&mut self) -> bool {
        self.supervisor.has_signal()
    }

    pub(super) async fn pending_signal(&mut self) {
        self.supervisor.pending_signal().await;
    }

    pub(super) fn forget_progress(&mut self) {
        self.supervisor.forget_progress();
    }

    // The event log.

    pub(super) fn log(&mut self, event: &Event) {
        self.supervisor.journal().record(event);
    }

    /// Prints a line that does not belong in the event log.
    pub(super) fn print(&mut self, text: &str) {
        self.supervisor.journal().print_text(text);
    }

    /// Records the start of a fault that has no dedicated event.
    pub(super) fn announce(&mut self, record: &FaultRecord) {
        let Some(number) = record.number else { return };
        self.log(&Event::Fault {
            number,
            fault: record.kind,
            what: record.description(),
            title: record.title.clone(),
        });
        self.supervisor.set_other_fault(true);
    }

    /// Records the end of a fault.
    pub(super) fn report_end(&mut self, record: &FaultRecord) {
        if let Some(event) = record.end_event() {
            self.log(&event);
        }
    }
}

/// Counts a killed node. Fails if it crashed just as it was killed. The supervisor has already
/// judged any earlier exit.
pub(super) fn count_kill(
    record: &mut FaultRecord,
    id: NodeId,
    cause: ExitCause,
) -> Result<(), Failure> {
    match cause {
        ExitCause::Requested | ExitCause::Timeout => record.count(Evidence::Killed, 1),
        ExitCause::Fault => (),
        ExitCause::Crash => {
            return Err(Failure::new(ProgramExit::Crashed, format!("{id} exited unexpectedly")));
        }
    }
    Ok(())
}
