//! `raft-server reset`: prepares a node from an old cluster to join the new one.

use std::path::PathBuf;
use std::process::ExitCode;

use raft_core::NodeId;

use super::Failure;
use super::recover::print;
use crate::error::ServerError;
use crate::recover::{PreviousContent, reset};
use crate::start::unknown_node;

/// Move a node's old data aside so that it can join a new cluster
///
/// Run this after renaming the cluster for `restore` or `recover`. The old data directory is kept
/// under another name. The node then waits for `raft-client set-config` to add it. Does nothing if
/// the directory already belongs to the configured cluster.
///
/// Exit codes: 0 the directory now belongs to the configured cluster, 2 the command failed and the
/// old directory is unchanged.
#[expect(clippy::doc_markdown, reason = "comments here are help text")]
#[derive(Debug, clap::Args)]
pub(super) struct Reset {
    /// This node's ID
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    id: u64,

    /// The new cluster's configuration file [default: ./cluster.yaml or ./configs/cluster.yaml;
    /// env: RAFT_CONFIG]
    #[arg(short = 'f', long, value_name = "FILE")]
    config: Option<PathBuf>,
}

impl Reset {
    pub(super) fn run(self) -> Result<ExitCode, Failure> {
        let config = super::load_config(self.config.as_deref())?;
        let id = NodeId(self.id);
        let node = config.node(id).ok_or_else(|| {
            Failure::usage(unknown_node(&config, id))
                .hint("correct --id, or add the node to the file")
        })?;
        let name = &config.name;
        let ready = format!("{id} has an empty data directory for cluster `{name}`.\n");
        print(&match reset(&config, node).map_err(ServerError::from)? {
            PreviousContent::Nothing => ready,
            PreviousContent::OtherCluster(old_dir) => {
                format!("{ready}The old data directory is kept as {}\n", old_dir.display())
            }
            PreviousContent::OwnCluster => format!(
                "{} already belongs to cluster `{name}`: nothing was changed.\n\
                 If that is the old cluster, change `cluster.name` in {}\n",
                node.data_dir.display(),
                config.path.display()
            ),
        });
        Ok(ExitCode::SUCCESS)
    }
}
