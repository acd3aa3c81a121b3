//! `chaos-ctl down` stops a cluster run by another process, and checks for leftover processes.

use std::time::{Duration, Instant};

use clap::Args;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use raft_config::ClusterSpec;

use super::cluster_args::ClusterArgs;
use crate::events::{HumanMicros, micros};
use crate::exit::{Failure, ProgramExit};
use crate::observe::StatusPoller;
use crate::output::Output;
use crate::process::node_process::end_groups;
use crate::process::procfs::ProcessIdentity;
use crate::process::run_dir::RunDir;
use crate::supervisor::describe_leftovers;
use crate::system::System;

/// Stop the cluster, even if it was started in another terminal
#[derive(Debug, Args)]
pub(super) struct DownArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl DownArgs {
    pub(super) async fn run(self) -> Result<ProgramExit, Failure> {
        let config = self.cluster.load()?;
        let run_dir = RunDir::for_cluster(&config);
        let mut output = Output::stdout();
        let Some(state) = run_dir.state() else {
            let unsupervised = unsupervised(&config).await?;
            output.line(
                unsupervised
                    .as_deref()
                    .unwrap_or(&format!("cluster {} is not running", config.name)),
            );
            return Ok(if unsupervised.is_some() {
                ProgramExit::Degraded
            } else {
                ProgramExit::Done
            });
        };
        // A supervisor that was killed leaves a stale state file.
        let was_running = run_dir.supervisor().is_some()
            || state.nodes.iter().any(|node| !node.process.group_members().is_empty());
        let started_at = Instant::now();
        // Let the supervisor shut its nodes down gracefully.
        let mut last = state.clone();
        if let Some(supervisor) = run_dir.supervisor() {
            send(supervisor.pid, Signal::SIGTERM)?;
            let deadline = started_at + config.runner.stop_grace + Duration::from_secs(15);
            while supervisor.is_alive() && Instant::now() < deadline {
                last = run_dir.state().unwrap_or(last);
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            if supervisor.is_alive() {
                send(supervisor.pid, Signal::SIGKILL)?;
            }
        }
        let nodes = state.nodes.into_iter().chain(last.nodes);
        let processes: Vec<ProcessIdentity> = nodes.map(|node| node.process).collect();
        let remaining = end_groups(&processes).await.len();
        run_dir.clear_state().map_err(anyhow::Error::from)?;
        let took = HumanMicros(micros(started_at.elapsed()));
        let rest = describe_leftovers(remaining);
        if was_running {
            output.line(&format!("stopped cluster {} in {took}; {rest}", config.name));
        } else {
            output.line(&format!("cluster {} had already stopped", config.name));
        }
        let unsupervised = unsupervised(&config).await?;
        if let Some(unsupervised) = &unsupervised {
            output.line(unsupervised);
        }
        Ok(match (remaining, unsupervised) {
            (0, None) => ProgramExit::Done,
            (0, Some(_)) => ProgramExit::Degraded,
            _ => ProgramExit::Internal,
        })
    }
}

/// Describes running nodes of this cluster that chaos-ctl did not start. They are reported, but not
/// stopped.
async fn unsupervised(config: &ClusterSpec) -> Result<Option<String>, Failure> {
    // Only `raft-server` says which cluster it belongs to.
    if RunDir::for_cluster(config).foreign()?.is_some() {
        return Ok(None);
    }
    let view = StatusPoller::new(config, &System::default())?.poll().await;
    let of_this = view.details().filter(|(id, status)| {
        status.node_id == id.0 && (status.cluster.is_empty() || status.cluster == config.name)
    });
    let pids: Vec<String> = of_this.map(|(id, status)| format!("{id} {}", status.pid)).collect();
    let (nodes, verb) = match pids.len() {
        0 => return Ok(None),
        1 => ("1 node".to_owned(), "is running"),
        count => (format!("{count} nodes"), "are running"),
    };
    let name = &config.name;
    let pids = pids.join(", ");
    Ok(Some(format!(
        "{nodes} of cluster {name} {verb} (PIDs: {pids}), not started by chaos-ctl: stop them \
         manually"
    )))
}

fn send(pid: i32, signal: Signal) -> Result<(), Failure> {
    match kill(Pid::from_raw(pid), signal) {
        Ok(()) | Err(nix::errno::Errno::ESRCH) => Ok(()),
        Err(error) => Err(Failure::new(
            ProgramExit::Internal,
            format!("could not signal process {pid}: {error}"),
        )),
    }
}
