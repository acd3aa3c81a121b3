//! `raft-server reset`: prepares a node of an old cluster to join the new cluster.

use std::path::PathBuf;
use std::process::ExitCode;

use raft_core::NodeId;

use super::Failure;
use super::recover::print;
use crate::admin::recover::{FormerContent, reset};
use crate::error::ServerError;
use crate::start::unknown_node;

/// Set the data of an old cluster aside, so that the node can join a new one
///
/// Run this command after you have given the cluster a new name for `restore` or `recover`. The old data
/// directory is kept under another name. In its new directory, the node waits until `raft-client set-config`
/// adds it. The command changes nothing if the directory belongs to the cluster in the file.
///
/// Exit code: 0 if the directory now belongs to the cluster in the file. 2 if the command failed; the old
/// directory is then unchanged.
#[expect(clippy::doc_markdown, reason = "comments here are help texts")]
#[derive(Debug, clap::Args)]
pub(super) struct Reset {
    /// The id of this node
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    id: u64,

    /// The cluster file of the new cluster [default: ./cluster.yaml or ./configs/cluster.yaml; env:
    /// RAFT_CONFIG]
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
        let ready = format!("{id} has an empty data directory of the cluster `{name}`.\n");
        print(&match reset(&config, node).map_err(ServerError::from)? {
            FormerContent::Nothing => ready,
            FormerContent::OtherCluster(kept) => {
                format!("{ready}The old data directory is kept as {}\n", kept.display())
            }
            FormerContent::OwnCluster => format!(
                "{} belongs to the cluster `{name}` already: nothing was changed.\n\
                 If that is the old cluster, change `cluster.name` in {}\n",
                node.data_dir.display(),
                config.path.display()
            ),
        });
        Ok(ExitCode::SUCCESS)
    }
}
