//! `chaos-ctl init` prints a cluster file, and `chaos-ctl schema` prints JSON schemas.

use clap::Args;

use super::cluster_args::cluster_name;
use crate::exit::Verdict;
use crate::output::Output;

/// Print a cluster file with all defaults
///
/// `chaos-ctl init > cluster.yaml` saves it.
#[derive(Debug, Args)]
pub(super) struct InitArgs {
    /// The number of nodes
    #[arg(short, long, value_name = "N", default_value_t = 3,
          value_parser = clap::value_parser!(u16).range(1..=9))]
    nodes: u16,
    /// Node 1 uses this port + 1 for its peers, + 101 for clients, and + 201 for health checks
    #[arg(long, value_name = "PORT", default_value_t = 7000,
          value_parser = clap::value_parser!(u16).range(1..=65_000))]
    base_port: u16,
    /// The cluster's name
    #[arg(long, default_value = "demo", value_parser = cluster_name)]
    name: String,
}

/// Print the JSON Schema of a file, for editors
///
/// `chaos-ctl schema > cluster.schema.json` saves it.
#[derive(Debug, Args)]
pub(super) struct SchemaArgs {
    /// The kind of file
    #[arg(value_enum, default_value = "cluster")]
    of: FileKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum FileKind {
    Cluster,
    Scenario,
}

const CLUSTER_SCHEMA: &str = include_str!("../../../../docs/cluster.schema.json");
const SCENARIO_SCHEMA: &str = include_str!("../../../../docs/scenario.schema.json");

impl InitArgs {
    pub(super) fn run(&self) -> Verdict {
        Output::stdout().line(self.yaml().trim_end());
        Verdict::Done
    }

    fn yaml(&self) -> String {
        let Self { nodes, base_port, name } = self;
        let first = [1, 101, 201].map(|more| base_port + more);
        let [peer, client, http] = first;
        let listed: Vec<String> = (1..=*nodes).map(|id| format!("  - id: {id}")).collect();
        let listed = listed.join("\n");
        let next = nodes + 1;
        format!(
            "# yaml-language-server: $schema=cluster.schema.json
# `chaos-ctl schema > cluster.schema.json` writes this schema, with which editors complete the keys.
#
# A cluster on one machine, with {nodes} nodes. Servers, clients and chaos-ctl read this file. Only `nodes`
# is required: all other values are the defaults, except the name.
version: 1

cluster:
  name: {name}             # Nodes of clusters with different names refuse each other.
  host: 127.0.0.1
  base_port: {base_port}        # Node 1 uses {peer} for peers, {client} for clients, {http} for health checks.
  # listen: 0.0.0.0      # Where all nodes listen. By default, at their own addresses.

nodes:
{listed}
  # A node on another machine (its client port is 100 higher, its http port 200 higher):
  #   - {{id: {next}, addr: 10.0.0.{next}:7001}}

raft:
  heartbeat: 50ms
  election_timeout: 300-600ms   # Random in this range; the minimum is three heartbeats.
  fast_failover: true           # If the process of the leader ends, it is replaced at once.
  command_max: 4MiB             # Larger writes are refused.
  snapshot:
    entries: 100k        # A node takes a snapshot after this many entries,
    bytes: 16MiB         # or after this many bytes of entries.
    trailing: 10k        # Entries that are kept for slower nodes.

storage:
  dir: .raft/{{name}}/n{{id}}       # Paths are relative to this file.
  segment: 64MiB                # Size of a log file.
  # memory: 4GiB                # By default, half of what the process may use.
  # quota: 2GiB                 # Of all keys and values. By default, two thirds of `memory`.
  history: 64MiB                # Of changes in memory, for watches and reads at old revisions.
  history_saved: 1MiB           # Of changes in snapshots and backups.

etcd:
  # request_max: 1536KiB        # By default, `raft.command_max`.
  operations_max: 128           # In each branch of a transaction.
  progress_interval: 5s         # Of notifications for idle watches.
  # keep_age: 1h                # Compacts older revisions. `keep_revisions` is the alternative.

runner:
  bin: raft-server       # Searched beside chaos-ctl, in target/, and in PATH.
  ready_timeout: 10s
  stop:
    grace: 5s            # Time between SIGTERM and SIGKILL.
  logs:
    dir: .raft/{{name}}/logs
"
        )
    }
}

impl SchemaArgs {
    pub(super) fn run(&self) -> Verdict {
        let text = match self.of {
            FileKind::Cluster => CLUSTER_SCHEMA,
            FileKind::Scenario => SCENARIO_SCHEMA,
        };
        Output::stdout().line(text.trim_end());
        Verdict::Done
    }
}

#[cfg(test)]
mod tests {
    use raft_api::cluster::ClusterSpec;

    use super::*;

    /// The values in the file must be the defaults.
    #[test]
    fn init_file_has_the_defaults() {
        let dir = tempfile::tempdir().unwrap();
        let load = |yaml: &str| {
            let file = dir.path().join("cluster.yaml");
            std::fs::write(&file, yaml).unwrap();
            let ClusterSpec { name, nodes, raft, storage, runner, history, etcd, .. } =
                ClusterSpec::load(&file).unwrap();
            format!("{:?}", (name, nodes, raft, storage, runner, history, etcd))
        };
        for (nodes, base_port) in [(1, 7000), (3, 7000), (5, 9000)] {
            let init = InitArgs { nodes, base_port, name: "mine".to_owned() };
            let whole = load(&init.yaml());
            let listed: Vec<String> = (1..=nodes).map(|id| format!("{{id: {id}}}")).collect();
            let listed = listed.join(", ");
            let brief = load(&format!(
                "cluster: {{name: mine, base_port: {base_port}}}\nnodes: [{listed}]\nrunner: {{bin: \
                 raft-server}}\n"
            ));
            assert_eq!(whole, brief);
        }
    }
}
