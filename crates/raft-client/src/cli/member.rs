//! The `member` command: `get-config` and `set-config` in the style of `etcdctl`.

use super::address::{NewMember, node_id};
use super::get_config::GetConfig;
use super::set_config::{ChangeOptions, SetConfig};
use super::{CommandOutput, Context, Failure};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum MemberCommand {
    /// Same as `get-config`.
    List(GetConfig),
    /// Same as `set-config --add`.
    Add(Add),
    /// Same as `set-config --remove`.
    Remove(Nodes),
    /// Same as `set-config --promote`.
    Promote(Nodes),
    /// Same as `set-config --demote`.
    Demote(Nodes),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Add {
    /// Nodes to add as voters, or with --learner as learners. ADDR is the peer address HOST:PORT,
    /// or PEER/CLIENT/HTTP. Without ADDR, the addresses come from cluster.yaml.
    #[arg(
        required = true,
        value_delimiter = ',',
        value_name = "ID[=ADDR]",
        value_parser = NewMember::parse
    )]
    nodes: Vec<NewMember>,

    /// Add the nodes as learners. A learner receives all entries, but does not vote.
    #[arg(long)]
    learner: bool,

    #[command(flatten)]
    change_options: ChangeOptions,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Nodes {
    /// Member IDs, for example 2 or n2.
    #[arg(required = true, value_delimiter = ',', value_name = "ID", value_parser = node_id)]
    nodes: Vec<u64>,

    #[command(flatten)]
    change_options: ChangeOptions,
}

impl MemberCommand {
    /// Whether the command changes the membership.
    pub(super) fn is_write(&self) -> bool {
        match self {
            Self::List(_) => false,
            Self::Add(Add { change_options, .. })
            | Self::Remove(Nodes { change_options, .. })
            | Self::Promote(Nodes { change_options, .. })
            | Self::Demote(Nodes { change_options, .. }) => change_options.is_write(),
        }
    }

    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let defaults = SetConfig::default();
        let command = match self {
            Self::List(command) => return command.run(context).await,
            Self::Add(Add { nodes, learner, change_options }) => {
                SetConfig { add: nodes, learner, change_options, ..defaults }
            }
            Self::Remove(Nodes { nodes, change_options }) => {
                SetConfig { remove: nodes, change_options, ..defaults }
            }
            Self::Promote(Nodes { nodes, change_options }) => {
                SetConfig { promote: nodes, change_options, ..defaults }
            }
            Self::Demote(Nodes { nodes, change_options }) => {
                SetConfig { demote: nodes, change_options, ..defaults }
            }
        };
        command.run(context).await
    }
}
