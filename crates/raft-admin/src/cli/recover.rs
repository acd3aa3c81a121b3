//! `raft-server recover`: disaster recovery from a surviving node's data directory.

use std::fmt::Write as _;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use raft_config::{ClusterSpec, TlsMode};
use raft_console::numbers::counted;
use raft_core::{LogId, NodeId};
use raft_replica::{Disk, ForcedNewCluster, Inspection, ReadOnlyDisk, inspect};

use super::Failure;
use super::etcd::{load_identity, nested_node_dir};
use super::restore::{EtcdFlags, NEXT_STEPS_WITH_FLAGS, reserve_member_dir};
use crate::program;
use crate::recover::{Recovered, is_recovered, recover};
use crate::server::Server;

const AFTER_HELP: &str = "\
Without a quorum, a cluster cannot accept writes or elect a leader. This command \
creates a new cluster from one surviving node's data, or from a backup. The other nodes then \
join the new cluster.

Steps:
  1. Inspect the data directory of each survivor. Use the one whose last log
     entry has the highest term, and among these the highest index:
       raft-server inspect DATA_DIR
  2. In the cluster file, change `cluster.name`, and list this node first.
  3. Create the new cluster, and reset every other node:
       raft-server recover DATA_DIR --accept-data-loss
       raft-server reset --id 2
  4. Start all nodes, and add the others to the new cluster:
       raft-client set-config --file cluster.yaml --reconcile

Writes that this node had not received are lost, even if the old cluster had \
acknowledged them. Writes that it had received are kept, even if the old \
cluster had not committed them. Their clients may have seen an error or no response.";

/// Create a new cluster from one node's data after quorum loss
///
/// The old data directory is kept. The new cluster has a new ID, so nodes of the old cluster cannot
/// connect to it.
///
/// Exit codes: 0 the new cluster exists, 2 it was not created, and the old data directory is
/// unchanged.
#[expect(clippy::doc_markdown, reason = "comments here are help text")]
#[derive(Debug, clap::Args)]
#[command(after_long_help = AFTER_HELP)]
pub(super) struct Recover {
    /// The data directory of the surviving node, or a copy of it
    #[arg(value_name = "DATA_DIR")]
    survivor: PathBuf,

    /// The new cluster's configuration file. It must list this node first [default: ./cluster.yaml
    /// or ./configs/cluster.yaml; env: RAFT_CONFIG]
    #[arg(short = 'f', long, value_name = "FILE")]
    config: Option<PathBuf>,

    /// Accept the loss of any acknowledged writes that were not replicated to this node
    #[arg(long)]
    accept_data_loss: bool,

    #[command(flatten)]
    etcd: EtcdFlags,
}

impl Recover {
    pub(super) fn run(self, server: &dyn Server) -> Result<ExitCode, Failure> {
        let Self { survivor, config, accept_data_loss, mut etcd } = self;
        let inner = nested_node_dir(&survivor);
        if inner.is_some() {
            etcd.data_dir.get_or_insert_with(|| survivor.clone());
        }
        let dir = inner.unwrap_or(survivor);
        let has_etcd_flags =
            etcd != EtcdFlags::default() && config.is_none() && server.has_kv_store();
        let file = if has_etcd_flags { None } else { Some(super::load_config(config.as_deref())?) };
        if let Some(config) = file.as_ref().filter(|config| is_recovered(&dir, config)) {
            print(&format!(
                "{} already holds the only member of cluster `{}`: nothing was changed.\n",
                dir.display(),
                config.name
            ));
            return Ok(ExitCode::SUCCESS);
        }
        if !accept_data_loss {
            print(&preview(&dir)?);
            return Err(Failure::usage("nothing was changed: add --accept-data-loss to create the new cluster").hint("if a majority of the old nodes can still start with their data, start them instead"));
        }

        let config = match file {
            Some(config) => config,
            // A missing identity is reported by the recovery itself.
            None => etcd.recovered_cluster(
                load_identity(&dir)?.map_or(NodeId(1), |identity| identity.node),
            )?,
        };
        let mut recovered = recover(server, &dir, &config)?;
        let notes = ClusterNotes::new(server, &recovered.state);
        let steps = if has_etcd_flags {
            recovered.data_dir = reserve_member_dir(&recovered.data_dir);
            NEXT_STEPS_WITH_FLAGS.to_owned()
        } else {
            next_steps(recovered.state.node, &config)
        };
        print(&describe(&recovered, notes, &config, &steps));
        Ok(ExitCode::SUCCESS)
    }
}

/// Describes which data the new cluster would contain, and which data may be lost.
fn preview(data_dir: &Path) -> Result<String, Failure> {
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    let inspection: Inspection = inspect(&disk, data_dir)
        .map_err(|error| Failure::usage(&error).maybe_hint(error.hint()))?;
    let mut out = String::new();
    let Some(identity) = &inspection.identity else {
        return Err(Failure::usage(format!(
            "{} is not a readable data directory",
            data_dir.display()
        ))
        .hint("`raft-server inspect DATA_DIR` shows its contents"));
    };
    if let Some(problem) = inspection.problems.first() {
        return Err(Failure::usage(format!("{} cannot be used: {problem}", data_dir.display())).hint("use the data of another surviving node, or restore the corrupt files; `raft-server \
                 inspect DATA_DIR` shows which data is intact"));
    }
    let node = identity.node;
    let last = inspection.log.last();
    let snapshot = inspection.log.snapshot.as_ref().map_or(LogId::ZERO, |meta| meta.last);
    let mut write =
        |line: String| writeln!(out, "{line}").expect("writing to a String cannot fail");
    write(format!(
        "{} belongs to {node} of cluster `{}`. Its last log entry is entry {} of term {}.",
        data_dir.display(),
        identity.cluster_name,
        last.index,
        last.term,
    ));
    write("The new cluster would contain all writes up to this entry.".to_owned());
    write(format!(
        "- Writes that {node} had not received would be lost, even if the old cluster had acknowledged them."
    ));
    if snapshot < last {
        let subject = match snapshot {
            LogId::ZERO => "The last writes".to_owned(),
            LogId { index, .. } => format!("Writes after entry {index}"),
        };
        write(format!(
            "- {subject} may include some that the old cluster had not committed. The new cluster would keep them."
        ));
    }
    Ok(out)
}

/// Describes the new cluster and the next steps.
fn describe(
    recovered: &Recovered,
    ClusterNotes { cluster_id, upgrade }: ClusterNotes,
    config: &ClusterSpec,
    steps: &str,
) -> String {
    let Recovered { state, data_dir, backup } = recovered;
    format!(
        "{node} is now the only member of the new cluster `{name}`{cluster_id}.\n\
         It has all writes up to entry {index} of term {term} of the old log: {items}, {sessions}, state hash {hash:016x}.\n\
         Its data directory is {dir}\n\
         The old data directory is kept as {backup}\n\
         \n\
         {steps}{upgrade}",
        dir = data_dir.display(),
        node = state.node,
        name = config.name,
        index = state.last.index,
        term = state.last.term,
        items = counted(state.items, "item"),
        sessions = counted(state.sessions, "client session"),
        hash = state.state_hash,
        backup = backup.display(),
    )
}

/// The parts of the report that `recover` and `restore` share.
pub(super) struct ClusterNotes {
    /// The cluster's random ID, printed after its name.
    pub(super) cluster_id: String,
    /// The operator's final step, if the data has an older state machine version than this binary.
    pub(super) upgrade: &'static str,
}

impl ClusterNotes {
    pub(super) fn new(server: &dyn Server, new: &ForcedNewCluster) -> Self {
        let cluster_id = format!(" (ID {:016x})", new.cluster_id);
        let is_old = new.machine_version < server.machine_version();
        let upgrade = "The data still uses an older state machine version. To enable all features of this \
             binary, finish with:\n  \
             raft-client upgrade\n";
        Self { cluster_id, upgrade: if is_old { upgrade } else { "" } }
    }
}

/// Describes how to start a new cluster whose only member is `node`.
pub(super) fn next_steps(node: NodeId, config: &ClusterSpec) -> String {
    let program = program::name();
    let file = config.path.to_string_lossy();
    let file = shell_words::quote(&file);
    let security = if config.tls == TlsMode::Unset {
        "The new cluster file has no `tls`. If the old cluster used TLS, first copy `tls` and `access` from its \
         file, and add `name: OLD_CLUSTER` to `tls`.\n"
    } else {
        ""
    };
    format!(
        "{security}Next, start {node}. Start the other nodes too, once you have reset them:\n  \
         {program} reset --id N --config {file}\n\
         Then add these nodes to the cluster:\n  \
         raft-client set-config --file {file} --reconcile\n"
    )
}

/// Prints `text`. Errors are ignored: without stdout, there is nowhere to report them.
pub(super) fn print(text: &str) {
    drop(io::stdout().write_all(text.as_bytes()));
}
