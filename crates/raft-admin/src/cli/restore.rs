//! `raft-server restore`: creates a new cluster from a backup or an etcd snapshot.

mod etcd_flags;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use crate::flags::keep_etcd_out;
use clap::builder::BoolishValueParser;
use raft_config::ClusterSpec;
use raft_console::numbers::counted;
use raft_core::NodeId;
use raft_etcd::snapshot::{AuthSummary, EtcdDir};
use raft_replica::{BackupError, RevisionBump};

pub(super) use self::etcd_flags::EtcdFlags;
use super::recover::{ClusterNotes, next_steps, print};
use super::{Failure, report};
use crate::recover::{EtcdSummary, RestoreError, RestoreOptions, RestoredCluster, restore};
use crate::server::Server;

const AFTER_HELP: &str = "\
The new cluster has a new ID, so old and new nodes reject each other, even if \
the old cluster is still running.

Steps:
  1. In the cluster file, change `cluster.name`.
  2. Reset each node, and restore the backup on the first node in the file:
       raft-server reset --id N
       raft-server restore demo.backup --id 1
  3. Start all nodes, and add the others to the new cluster:
       raft-client set-config --file cluster.yaml --reconcile";

const EXAMPLE_WITH_FLAGS: &str = "\
With etcd's flags:
  raft-server restore etcd.db --name a --data-dir a.data \\
    --initial-advertise-peer-urls http://10.0.0.1:2380";

/// The largest revision bump. It leaves enough headroom that the revision never overflows.
const REVISION_BUMP_MAX: i64 = 1 << 60;

pub(super) const NEXT_STEPS_WITH_FLAGS: &str = "\
Next, start this member with etcd's flags, and with the same --name, --data-dir and peer URL.
Then add each remaining member with `etcdctl member add`, and start it with an empty data directory.
";

/// Create a new cluster from a backup or an etcd snapshot
///
/// Accepts a file from `raft-client backup` or `etcdctl snapshot save`, or the data directory of
/// a stopped member of etcd 3.4 to 3.7. The source is not modified. Fails if a cluster member has
/// already run in the target data directory.
///
/// Exit codes: 0 the new cluster was created, 2 it was not. A rejected etcd snapshot leaves nothing
/// behind. Any other failure prevents the node from starting with an empty store.
#[expect(clippy::doc_markdown, reason = "comments here are help text")]
#[derive(Debug, clap::Args)]
#[command(after_long_help = format!("{AFTER_HELP}\n\n{EXAMPLE_WITH_FLAGS}"))]
pub(super) struct Restore {
    /// The backup, snapshot or directory, or `-` for standard input
    ///
    /// Piped or gzipped input needs space for a temporary copy on the data directory's disk.
    file: PathBuf,

    /// The ID of the new cluster's first node
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..), conflicts_with = "etcd")]
    id: Option<u64>,

    /// The new cluster's configuration file. It must list this node first [default: ./cluster.yaml
    /// or ./configs/cluster.yaml; env: RAFT_CONFIG]
    #[arg(short = 'f', long, value_name = "FILE", requires = "id")]
    config: Option<PathBuf>,

    /// Drop etcd's users, passwords and roles
    ///
    /// Clients can then connect without credentials.
    #[arg(long)]
    without_auth: bool,

    /// Skip this many revisions, which cancels all watchers [default: set by the clock]
    ///
    /// Clients may have seen later revisions than a backup contains, and these must not be reused.
    /// Use 0 only if the source has every write, as in a planned migration. The revision and the
    /// history are then kept, so watchers resume.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i64).range(0..=REVISION_BUMP_MAX))]
    bump_revision: Option<i64>,

    /// Accept an etcd database without a checksum, or a data directory whose latest writes are only
    /// in its WAL. Those writes are lost
    #[arg(long, hide_short_help = true, value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true", value_parser = BoolishValueParser::new())]
    skip_hash_check: Option<bool>,

    /// The remaining etcdutl flags. Every revision bump implies `--mark-compacted`
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true,
          default_missing_value = "true", value_parser = BoolishValueParser::new(),
          overrides_with = "mark_compacted")]
    mark_compacted: Option<bool>,
    #[arg(long, hide = true, overrides_with = "wal_dir")]
    wal_dir: Option<String>,
    #[arg(long, hide = true, overrides_with = "initial_memory_map_size")]
    initial_memory_map_size: Option<String>,

    #[command(flatten)]
    etcd: EtcdFlags,
}

impl Restore {
    pub(super) fn run(self, server: &dyn Server) -> Result<ExitCode, Failure> {
        let (config, id) = match self.id {
            Some(id) => (super::load_config(self.config.as_deref())?, NodeId(id)),
            None if !server.has_kv_store() => {
                return Err(
                    Failure::usage("this binary does not support etcd flags").hint("set --id")
                );
            }
            None if self.etcd == EtcdFlags::default() && super::load_config(None).is_ok() => {
                return Err(Failure::usage("the new node needs --id")
                    .hint("for etcd's flags, set --data-dir"));
            }
            None => self.etcd.cluster()?,
        };
        let has_etcd_flags = self.id.is_none();
        if self.wal_dir.as_ref().is_some_and(|dir| !dir.is_empty()) {
            report("warning", "--wal-dir has no effect: the WAL is always in the data directory");
        }
        let revision_bump = self.bump_revision.map_or_else(RevisionBump::to_now, |count| {
            RevisionBump::By(count.max((self.mark_compacted == Some(true)).into()))
        });
        let options = RestoreOptions {
            revision_bump,
            skips_checksum: self.skip_hash_check == Some(true),
            drops_auth: self.without_auth,
            has_etcd_flags,
            learners: BTreeMap::new(),
            etcd_dir: EtcdDir::find(&self.file),
        };

        let mut restored = restore(server, &self.file, id, &config, options).map_err(|error| {
            let is_same = matches!(error, RestoreError::Backup(BackupError::SameCluster { .. }));
            if is_same && has_etcd_flags {
                return Failure::usage(error).hint("use a different --initial-cluster-token");
            }
            error.into()
        })?;
        if restored.from_etcd.as_ref().is_some_and(|etcd| etcd.may_lack_writes) {
            report("warning", "acknowledged writes that were only in etcd's WAL may be lost");
        }
        let notes = ClusterNotes::new(server, &restored.state);
        let steps = if has_etcd_flags {
            restored.data_dir = reserve_member_dir(&restored.data_dir);
            NEXT_STEPS_WITH_FLAGS.to_owned()
        } else {
            next_steps(id, &config)
        };
        let content = describe_content(&restored, self.without_auth, revision_bump);
        print(&describe(&restored, &content, notes, &config, &steps));
        Ok(ExitCode::SUCCESS)
    }
}

/// Returns the member's `--data-dir`, which contains `node_dir`, and prevents etcd itself from
/// starting in it.
pub(super) fn reserve_member_dir(node_dir: &Path) -> PathBuf {
    let dir = node_dir.parent().unwrap_or(node_dir);
    // On error, startup retries and logs a warning.
    drop(keep_etcd_out(dir));
    dir.to_owned()
}

/// Removes etcd from the help, for a binary that supports neither its flags nor its snapshots.
pub(super) fn without_etcd(command: clap::Command) -> clap::Command {
    let about = "Create a new cluster from a backup";
    let long_about = format!(
        "{about}\n\n\
         Accepts a file from `raft-client backup`, which is not modified. Fails if a cluster \
         member has already run in the target data directory.\n\n\
         Exit codes: 0 the new cluster was created, 2 it was not. After a failure, the node will \
         not start with an empty store."
    );
    let command = command.about(about).long_about(long_about).after_long_help(AFTER_HELP);
    without_etcd_flags(command)
}

/// Hides the etcd-specific arguments of `restore` or `recover`.
pub(super) fn without_etcd_flags(command: clap::Command) -> clap::Command {
    command.mut_args(|argument| match argument.get_id().as_str() {
        "file" | "id" | "config" | "survivor" | "accept_data_loss" => argument,
        _ => argument.hide(true).hide_short_help(true).hide_long_help(true),
    })
}

/// Describes the new cluster and the next steps.
fn describe(
    RestoredCluster { state, data_dir, old_dir, .. }: &RestoredCluster,
    content: &str,
    ClusterNotes { cluster_id, upgrade }: ClusterNotes,
    config: &ClusterSpec,
    steps: &str,
) -> String {
    let old_dir = old_dir.as_ref().map_or_else(String::new, |old_dir| {
        format!(
            "The previous directory, which never served clients, is kept as {}\n",
            old_dir.display()
        )
    });
    format!(
        "{node} is now the only member of the new cluster `{name}`{cluster_id}.\n\
         It has {content}.\n\
         Its data directory is {dir}\n\
         {old_dir}\n\
         {steps}{upgrade}",
        dir = data_dir.display(),
        node = state.node,
        name = config.name,
    )
}

/// Describes the restored data, to follow "It has".
fn describe_content(restored: &RestoredCluster, drops_auth: bool, bump: RevisionBump) -> String {
    let RestoredCluster { state, from_etcd, .. } = restored;
    let items = state.items;
    match from_etcd {
        Some(EtcdSummary { revision, oldest_revision, leases, auth, .. }) => {
            let users = match auth {
                _ if *auth == AuthSummary::default() => String::new(),
                _ if drops_auth => format!(".\nDropped {}", describe_users(auth)),
                AuthSummary { is_enabled, .. } => {
                    let state = if *is_enabled { "enabled" } else { "disabled" };
                    format!(".\nIt has {}, and authentication is {state}", describe_users(auth))
                }
            };
            let keys = counted(items, "key");
            let leases = counted(*leases, "lease");
            let watchers = if bump == RevisionBump::NONE {
                format!("Watchers can resume from revision {oldest_revision} onwards")
            } else {
                let bumped = revision + bump.count(*revision);
                format!("Its revision is now {bumped}, so watchers must reread their keys")
            };
            format!(
                "the {keys} and {leases} that etcd had at revision {revision}{users}.\n{watchers}"
            )
        }
        None => format!(
            "all writes up to entry {} of the old cluster: {}, {}, state hash {:016x}{}",
            state.last.index,
            counted(items, "item"),
            counted(state.sessions, "client session"),
            state.state_hash,
            if drops_auth {
                ".\nAny users were kept: --without-auth applies only to etcd snapshots"
            } else {
                ""
            },
        ),
    }
}

pub(super) fn describe_users(auth: &AuthSummary) -> String {
    format!("{} and {}", counted(auth.users, "user"), counted(auth.roles, "role"))
}

impl From<RestoreError> for Failure {
    fn from(error: RestoreError) -> Self {
        Self::usage(&error).maybe_hint(error.hint())
    }
}
