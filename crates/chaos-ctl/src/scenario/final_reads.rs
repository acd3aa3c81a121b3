//! Ends the workload of a run, and waits until it has read its keys back.

use std::path::Path;
use std::time::Duration;

use chaos_files::check::CheckId;
use raft_console::units::HumanDuration;
use tokio::time::timeout;

use super::workload::Workload;
use crate::events::grouped;
use crate::exit::{Failure, ProgramExit};
use crate::faults::FaultInjector;
use crate::process::bench::ReadCounts;
use crate::process::run_dir::check_space;
use crate::supervisor::{EndReason, Recovery};
use crate::verdict::findings::ClientResults;

/// The minimum time that the clients get to read all keys back.
const TIMEOUT_MIN: Duration = Duration::from_mins(10);

/// The interval at which the progress is printed.
const NOTICE_INTERVAL: Duration = Duration::from_secs(10);

/// Tells the clients to read all keys back, and collects their reports. On timeout, the clients are
/// killed, but completed reports are still used.
pub(super) async fn finish_clients(
    faults: &mut FaultInjector,
    clients: &mut dyn Workload,
    recovery: Recovery,
    dir: &Path,
) -> (ClientResults, Option<Failure>) {
    clients.set_members(&faults.supervisor.members());
    if recovery != Recovery::Healthy {
        clients.abort_store_load();
    }
    clients.finish();
    let limit = TIMEOUT_MIN.max(10 * faults.supervisor.timeout());
    let finished = timeout(limit, wait_for_clients(faults, clients, dir)).await;
    let failure = match finished {
        Ok(Ok(EndReason::Done)) => return clients.results(),
        Ok(Ok(EndReason::CrashLoop)) => {
            Failure::new(ProgramExit::Crashed, "a node exits repeatedly")
        }
        Ok(Ok(EndReason::Stopped(_))) => {
            faults.supervisor.early_stop_error("interrupted during the final reads")
        }
        Ok(Err(failure)) => failure,
        Err(_elapsed) => {
            let message = format!("the final reads took longer than {}", HumanDuration(limit));
            Failure::new(ProgramExit::Inconclusive, message)
        }
    };
    clients.kill().await;
    let (results, _) = clients.results();
    (results, Some(failure))
}

async fn wait_for_clients(
    faults: &mut FaultInjector,
    clients: &mut dyn Workload,
    dir: &Path,
) -> Result<EndReason, Failure> {
    // On a full disk, the clients would wait for their pending writes, and then fail to report.
    check_space(dir)?;
    let adapter = faults.capabilities.system.adapter();
    let has_no_logs = adapter.check_skip_reason(CheckId::LogsAgree).is_some();
    loop {
        let mut have_exited = false;
        let wait = async { have_exited = timeout(NOTICE_INTERVAL, clients.wait()).await.is_ok() };
        match faults.drive(wait).await? {
            EndReason::Done if !have_exited => {
                faults.supervisor.journal().print_text(&progress_text(clients.read_counts()));
            }
            // If the Raft logs cannot be inspected, the final reads are the only way to detect lost
            // writes, so continue them on the surviving nodes.
            EndReason::CrashLoop
                if has_no_logs && faults.supervisor.continue_without_crashed_nodes() => {}
            end_reason => return Ok(end_reason),
        }
    }
}

fn progress_text(counts: Option<ReadCounts>) -> String {
    match counts {
        Some(ReadCounts { done, planned }) if done < planned => {
            format!("final reads: {} of {} done", grouped(done), grouped(planned))
        }
        _ => "final reads: still in progress".to_owned(),
    }
}
