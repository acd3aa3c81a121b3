//! `chaos-ctl check-system` is a smoke test for a system file and its client. It starts the
//! cluster, tries each operation, runs the workload, restarts a node, cuts its links and runs each
//! custom fault. It does not test the system's correctness.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use chaos_files::fault::FaultOutcome;
use raft_console::units::HumanDuration;
use tokio::time::{Instant, sleep};

use super::Run;
use super::final_reads::finish_clients;
use super::start::StartedRun;
use super::workload::Workload as _;
use crate::NodeId;
use crate::events::{HumanMicros, counted, micros, monotonic_us};
use crate::exit::{Failure, ProgramExit};
use crate::faults::FaultInjector;
use crate::faults::effect::Extension;
use crate::output::{Output, TextWidth};
use crate::plan::{Custom, Draw, Fault, Plan, Scenario, Step};
use crate::process::run_dir::check_space;
use crate::process::sockets::Protocol;
use crate::record::{Doubt, FaultRecord, UncutPort};
use crate::supervisor::{EndReason, Recovery};
use crate::system::adapter::Change;
use crate::system::{Promise, SystemFile, adapt_load, written_files};

/// The faults to inject. The slow disk reveals whether the nodes fsync files in their data
/// directory.
const FAULTS: &str = "
version: 1
name: check-system
shows: The system file and its client work.
guards: {max_down: all}
schedule:
  - {at: 1s, slow_disk: {target: all, sync: 1ms, for: 1500ms}}
  - {at: 2s, kill: {target: 1, downtime: 100ms}}
  - {at: 3s, partition: {target: 1, shape: isolate, for: 1500ms}}
";

/// How long the workload runs after its first responses.
const LOAD_TIME: Duration = Duration::from_secs(2);

/// The time between the `run` and the `undo` of a custom fault.
const CUSTOM_FAULT_TIME: Duration = Duration::from_secs(1);

const LOAD_HINT: &str = "a system file can limit the load, as in `load: {rate: 100, value: 64}`";

/// The scenario of the check.
pub(crate) fn scenario(system: &SystemFile) -> Scenario {
    let nodes = system.nodes.unwrap_or(3);
    let mut scenario = Scenario::parse(FAULTS).expect("the command's tests parse this scenario");
    scenario.schedule.retain(|step| nodes > 1 || !matches!(step.fault, Fault::Partition(_)));
    let last = scenario.schedule.last().cloned().expect("a single node has faults too");
    for name in system.faults.keys() {
        let fault = Fault::Custom(Custom::named(name)).with_duration(CUSTOM_FAULT_TIME);
        scenario.schedule.push(Step { fault, ..last.clone() });
    }
    adapt_load(system, &mut scenario);
    Scenario { nodes, ..scenario }
}

impl Run {
    /// Runs the check and prints a line for each step.
    pub(crate) async fn check_system(self) -> Result<ProgramExit, Failure> {
        self.system.check_custom_faults(&self.scenario)?;
        let mut started = Box::pin(self.start(&self.scenario)).await?;
        let checked = self.check_steps(&mut started).await;
        let checked = checked.map_err(|failure| check_space(&started.dir).err().unwrap_or(failure));
        let faults = &mut started.faults;
        let healed = faults.heal_all_faults().await;
        faults.supervisor.stop("the check has finished").await?;
        faults.stop_proxies().await;
        checked.and(healed).map(|()| ProgramExit::Done)
    }

    async fn check_steps(&self, started: &mut StartedRun) -> Result<(), Failure> {
        for limit in self.machine.lines() {
            print_text("warning", &limit);
        }
        let nodes = counted(self.scenario.nodes, "node");
        print_text("ok", &format!("{nodes} ready in {}", HumanMicros(micros(started.took))));
        print_text("ok", &operations(&started.faults));
        self.check_load(started).await?;
        let faults = &mut started.faults;
        for draw in Plan::new(self.scenario.clone(), self.seed).schedule() {
            let since = SystemTime::now();
            let draw = faults.capabilities.system.adapt_fault(draw);
            let record = inject(faults, &draw).await?;
            let took_effect = record.outcome == FaultOutcome::Installed;
            match draw.fault {
                Fault::SlowDisk(_) if record.outcome == FaultOutcome::Skipped => {
                    print_text(
                        "not run",
                        &format!("checking the files in $DATA: {}", record.reason),
                    );
                }
                _ if record.outcome == FaultOutcome::Skipped => {
                    print_text("not run", &format!("{}: {}", record.kind, record.reason));
                }
                Fault::SlowDisk(_) => check_data(faults, took_effect, since)?,
                Fault::Partition(_) if let Some(Doubt::UncutTraffic(ports)) = &record.doubt => {
                    report_uncut(ports)?;
                }
                Fault::Partition(_) if !took_effect => {
                    let message = "no peer connection used a port listed in `ports`, so \
                         partitions would have no effect";
                    let hint = "nodes must reach each other over TCP, on the ports given by those \
                         variables";
                    return Err(Failure::usage(message).hint(hint));
                }
                Fault::Partition(_) => {
                    print_text("ok", &format!("n1 was cut off ({})", record.evidence_text()));
                }
                Fault::Custom(_) => {
                    print_text("ok", &format!("{} ran, and all nodes are serving", record.title));
                }
                _ => print_text("ok", "n1 was killed, and is serving again"),
            }
        }
        Ok(())
    }

    /// Runs the scenario's workload without faults.
    async fn check_load(&self, started: &mut StartedRun) -> Result<(), Failure> {
        let StartedRun { faults, dir, bench, .. } = started;
        let setup = self.client_setup(bench.clone(), &faults.supervisor, dir);
        let mut clients = setup.start(&faults.supervisor, dir).await?;
        clients.start_store_load(monotonic_us());
        let deadline = Instant::now() + faults.capabilities.system.file.timeout;
        let costs = faults.supervisor.journal().costs.clone();
        let mut end_reason = EndReason::Done;
        while end_reason == EndReason::Done
            && clients.are_starting(&costs)
            && Instant::now() < deadline
        {
            end_reason = faults.drive(sleep(Duration::from_millis(20))).await?;
        }
        if end_reason == EndReason::Done {
            end_reason = faults.drive(sleep(LOAD_TIME)).await?;
        }
        if let EndReason::Stopped(_) = end_reason {
            clients.kill().await;
            return Err(faults.supervisor.early_stop_error("interrupted"));
        }
        // The nodes must prove that they are still serving.
        faults.supervisor.poller().observer.notify(Change::RecheckHealth);
        if let Some(problem) = await_health(faults).await? {
            clients.kill().await;
            let message = format!("under load, and without any fault, {problem}");
            return Err(Failure::usage(message).hint(format!("{}; {LOAD_HINT}", logs_hint(faults))));
        }
        let (results, failure) = finish_clients(faults, &mut clients, Recovery::Healthy, dir).await;
        if let Some(failure) = failure {
            return Err(failure);
        }
        let reports: Vec<_> = results.registers.iter().chain(&results.lists).collect();
        if let Some(report) = reports.iter().find(|report| report.ok == 0) {
            let error = report.messages.first().map_or("no response", String::as_str);
            return Err(Failure::usage(format!("no operation in the workload succeeded: {error}"))
                .hint(LOAD_HINT));
        }
        let rate: f64 = reports.iter().map(|report| report.ops_per_s).sum();
        let bytes = self.scenario.load.value.0;
        print_text("ok", &format!("the workload reached {rate:.0} ops/s with {bytes}-byte values"));
        Ok(())
    }
}

/// An unlisted TCP port is an error in the system file. UDP only limits what a run can prove.
fn report_uncut(ports: &BTreeSet<UncutPort>) -> Result<(), Failure> {
    let names = |protocol| {
        let ports = ports.iter().filter(|uncut| uncut.protocol == protocol);
        ports.map(ToString::to_string).collect::<Vec<_>>().join(", ")
    };
    let udp = names(Protocol::Udp);
    if !udp.is_empty() {
        let text = format!("chaos-ctl cannot cut {udp}, so no run with a partition can pass");
        print_text("warning", &text);
    }
    let tcp = names(Protocol::Tcp);
    if tcp.is_empty() {
        return Ok(());
    }
    let hint = "add every peer port to `ports`, as in `{CLIENT: any, BUS: CLIENT + 1}`";
    Err(Failure::usage(format!("n1 was cut off, but traffic still reached {tcp}")).hint(hint))
}

fn print_text(result: &str, text: &str) {
    Output::stdout().line(&TextWidth::of_stdout().fold(&format!("{result:<9}{text}"), 9));
}

/// Describes the operations that were tried during cluster startup.
fn operations(faults: &FaultInjector) -> String {
    let supervisor = &faults.supervisor;
    let text = supervisor.poller().observer.client_text(&faults.capabilities.system);
    match supervisor.leader() {
        Some((leader, _)) => format!("{text}; {leader} leads"),
        None if supervisor.members().len() == 1 => text,
        None => format!("{text}; without `status`, the nodes take turns as the target `leader`"),
    }
}

/// Injects a fault, and waits until it has ended and the cluster is healthy.
async fn inject(faults: &mut FaultInjector, draw: &Draw) -> Result<FaultRecord, Failure> {
    let view = faults.supervisor.observe().await;
    let nodes = faults.guards().victims(draw, faults.supervisor.leader().map(|(leader, _)| leader));
    let record = FaultRecord::new(Some(draw.number), draw.fault.kind(), nodes);
    faults.begin(draw, record, &view, Extension::Nothing).await?;
    let mut end_reason = EndReason::Done;
    while end_reason == EndReason::Done && !faults.is_idle() {
        end_reason = faults.drive(sleep(Duration::from_millis(20))).await?;
    }
    if let EndReason::Stopped(_) = end_reason {
        return Err(faults.supervisor.early_stop_error("interrupted"));
    }
    let Some(problem) = await_health(faults).await? else {
        return Ok(faults.take_records().pop().expect("the fault has ended"));
    };
    let advice = match draw.fault {
        Fault::Custom(_) => "a fault that may make its node exit needs `may_exit` and `undo`",
        _ => "`start` also runs when a node already has data",
    };
    let hint = format!("{}; {advice}", logs_hint(faults));
    Err(Failure::usage(format!("after the fault `{}`, {problem}", draw.fault.kind())).hint(hint))
}

/// Waits until the cluster is healthy. Returns the problem on timeout, or if a node has exited
/// or panicked.
async fn await_health(faults: &mut FaultInjector) -> Result<Option<String>, Failure> {
    let has_crashed =
        |faults: &mut FaultInjector| faults.supervisor.journal().summary().crashes > 0;
    let timeout = faults.supervisor.timeout();
    let healthy =
        if has_crashed(faults) { Ok(false) } else { faults.drive_until_healthy().await? };
    Ok(match healthy {
        Err(EndReason::Stopped(_)) => {
            return Err(faults.supervisor.early_stop_error("interrupted"));
        }
        _ if has_crashed(faults) => Some("a node exited unexpectedly".to_owned()),
        Ok(true) => {
            let panic = faults.supervisor.journal().summary().first_panic.as_ref();
            panic.map(|(_, description)| format!("the `panic` pattern matched; {description}"))
        }
        _ => {
            let problems = faults.supervisor.client_problems().join("; ");
            Some(format!(
                "the cluster was not healthy within {}: {problems}",
                HumanDuration(timeout)
            ))
        }
    })
}

fn logs_hint(faults: &FaultInjector) -> String {
    format!("the logs are in {}", faults.supervisor.cluster().config().runner.logs_dir.display())
}

/// Checks that a power loss would affect the nodes' files.
fn check_data(faults: &FaultInjector, has_synced: bool, since: SystemTime) -> Result<(), Failure> {
    let system = &faults.capabilities.system;
    let empty = system
        .layouts()
        .iter()
        .find(|(_, layout)| written_files(&layout.data, UNIX_EPOCH).is_empty());
    match empty.map(|(id, _)| NodeId(*id)) {
        Some(id) if system.file.promises.contains(&Promise::Durable) => {
            let hint = "a power loss affects only this directory; a system without files should \
                        leave `durable` out of `promises`";
            return Err(Failure::usage(format!("{id} wrote no file in $DATA")).hint(hint));
        }
        Some(id) => print_text("note", &format!("{id} wrote no file in $DATA")),
        None if has_synced => print_text("ok", "the nodes write and fsync files in $DATA"),
        // A built-in client sends no writes during this fault.
        None if !system.file.client.is_from_user() => {
            print_text("ok", "the nodes created their data files");
        }
        None => {
            print_text(
                "note",
                "the nodes write files in $DATA, but did not fsync them during the check",
            );
        }
    }
    if let Some(text) = system.write_outside_data(since) {
        print_text("note", &text);
    }
    Ok(())
}
