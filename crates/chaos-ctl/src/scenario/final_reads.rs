//! Ends the workload of a run, and waits until it has read its keys back.

use std::path::Path;
use std::time::Duration;

use chaos_files::check::CheckId;

use super::workload::Workload;
use crate::exit::{Failure, ProgramExit};
use crate::faults::FaultInjector;
use crate::process::run_dir::check_space;
use crate::supervisor::{EndReason, Recovery};
use crate::verdict::findings::ClientResults;

/// How long the clients may take to read all keys back.
const FINAL_READS_TIMEOUT: Duration = Duration::from_mins(10);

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
    let has_no_logs =
        faults.capabilities.system.adapter().check_skip_reason(CheckId::LogsAgree).is_some();
    let reading = async {
        // On a full disk, the clients would wait for their pending writes, and then fail to report.
        check_space(dir)?;
        loop {
            match faults.drive(clients.wait()).await {
                // If the Raft logs cannot be inspected, the final reads are the only way to detect
                // lost writes, so continue them on the surviving nodes.
                Ok(EndReason::CrashLoop)
                    if has_no_logs && faults.supervisor.continue_without_crashed_nodes() => {}
                finished => return finished,
            }
        }
    };
    let finished = tokio::time::timeout(FINAL_READS_TIMEOUT, reading).await;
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
            let message = format!("the final reads took longer than {FINAL_READS_TIMEOUT:?}");
            Failure::new(ProgramExit::Inconclusive, message)
        }
    };
    clients.kill().await;
    let (results, _) = clients.results();
    (results, Some(failure))
}
