//! `raft-server restore`: makes a new cluster from a backup.

use std::path::PathBuf;
use std::process::ExitCode;

use raft_api::cluster::ClusterSpec;
use raft_core::NodeId;
use raft_replica::StateMachine;

use super::Failure;
use super::recover::{id_and_upgrade, next_steps, print};
use crate::admin::recover::{RestoreError, Restored, restore};

const AFTER_HELP: &str = "\
The new cluster has a new id, so its nodes and the nodes of the old cluster refuse each other, even if \
the old cluster still runs.

Steps:
  1. Write a cluster file with a new name and only one node:
       cluster: {name: demo-2}
       nodes:
         - {id: 1, addr: 127.0.0.1:7001}
  2. Create the new cluster, and start its first node:
       raft-server restore demo.backup --id 1 --config new.yaml
       raft-server --id 1 --config new.yaml
  3. Add the other nodes, each with an empty data directory:
       raft-server --id 2 --config new.yaml --join --addr 127.0.0.1:7002
       raft-client set-config --config new.yaml --add 2=127.0.0.1:7002";

/// Make a new cluster from a backup
///
/// `raft-client backup` makes backups. This command does not change the backup. The data directory of the
/// new node must be missing or empty.
///
/// Exit code: 0 the new cluster was created, 2 it was not. After a failure, the node does not start
/// until the command has succeeded.
#[expect(clippy::doc_markdown, reason = "comments here are help texts")]
#[derive(Debug, clap::Args)]
#[command(after_long_help = AFTER_HELP)]
pub(super) struct Restore {
    /// The backup, or `-` for standard input. A backup from a pipe needs its size once more on the disk of the data
    /// directory, until the command ends
    file: PathBuf,

    /// The id of the new cluster's first node
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    id: u64,

    /// The cluster file of the new cluster, which lists only this node [default: ./cluster.yaml or
    /// ./configs/cluster.yaml; env: RAFT_CONFIG]
    #[arg(short = 'f', long, value_name = "FILE")]
    config: Option<PathBuf>,
}

impl Restore {
    pub(super) fn run<S: StateMachine + Default>(self) -> Result<ExitCode, Failure> {
        let config = super::load_config(self.config.as_deref())?;
        let restored = restore::<S>(&self.file, NodeId(self.id), &config)?;
        print(&describe::<S>(&restored, &config));
        Ok(ExitCode::SUCCESS)
    }
}

/// Describes the new cluster and the next steps.
fn describe<S: StateMachine + Default>(restored: &Restored, config: &ClusterSpec) -> String {
    let Restored { state, data_dir } = restored;
    let (cluster_id, upgrade) = id_and_upgrade::<S>(data_dir);
    format!(
        "{node} is now the only member of the new cluster `{name}`{cluster_id}.\n\
         It has all writes up to entry {index} of the old cluster: {items} items, {sessions} client sessions, \
         state hash {hash:016x}.\n\
         Its data directory is {dir}\n\
         \n\
         {steps}{upgrade}",
        dir = data_dir.display(),
        node = state.node,
        name = config.name,
        index = state.last.index,
        items = state.items,
        sessions = state.sessions,
        hash = state.state_hash,
        steps = next_steps(state.node, config),
    )
}

impl From<RestoreError> for Failure {
    fn from(error: RestoreError) -> Self {
        Self::usage(&error).maybe_hint(error.hint())
    }
}
