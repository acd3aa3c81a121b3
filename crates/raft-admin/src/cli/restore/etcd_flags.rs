//! The flags of `etcdutl snapshot restore`. In `restore` and `recover`, they describe the new
//! member in place of a cluster file.

use std::ffi::OsString;
use std::path::PathBuf;

use crate::flags::{self, Environment, Flags, Invocation};
use raft_config::ClusterSpec;
use raft_core::NodeId;

use super::Failure;
use crate::recover::{has_served, missing_dirs, remove_empty};

#[expect(clippy::doc_markdown, reason = "comments here are help text")]
#[derive(Debug, Default, PartialEq, clap::Args)]
#[group(id = "etcd", conflicts_with = "config")]
#[command(next_help_heading = "etcd-compatible options")]
pub(in crate::cli) struct EtcdFlags {
    /// The member name [default: default]
    #[arg(long)]
    name: Option<String>,

    /// The member's data directory [default: NAME.etcd]
    #[arg(long, value_name = "DIR")]
    pub(in crate::cli) data_dir: Option<PathBuf>,

    /// The member's peer URL [default: http://localhost:2380]
    #[arg(long, value_name = "URLS")]
    initial_advertise_peer_urls: Option<String>,

    /// The initial cluster, which must list only this member
    #[arg(long, value_name = "NAME=URL", hide_short_help = true)]
    initial_cluster: Option<String>,

    /// A token that makes the cluster name unique [default: etcd-cluster]
    #[arg(long, value_name = "TOKEN", hide_short_help = true)]
    initial_cluster_token: Option<String>,

    /// The member's storage quota [default: a third of the memory]
    #[arg(long, value_name = "N", hide_short_help = true)]
    quota_backend_bytes: Option<u64>,
}

impl EtcdFlags {
    /// Returns the new cluster of a recovered member. Leaves no files behind.
    pub(in crate::cli) fn recovered_cluster(self, id: NodeId) -> Result<ClusterSpec, Failure> {
        let flags = self.parse()?;
        let node_dir = flags.node_dir();
        let missing = missing_dirs(&node_dir);
        let config = flags.recovered_cluster(id);
        remove_empty(&missing);
        config
    }

    /// Returns the cluster of a restored member, and its ID. Leaves no files behind.
    pub(super) fn cluster(self) -> Result<(ClusterSpec, NodeId), Failure> {
        let flags = self.parse()?;
        let node_dir = flags.node_dir();
        if has_served(&node_dir) {
            let error = format!("{} already contains member data", node_dir.display());
            return Err(Failure::usage(error).hint("start that member, or use another --data-dir"));
        }
        let missing = missing_dirs(&node_dir);
        // The cluster file is written at startup, with the full set of flags and as the member's
        // user.
        let draft = flags.draft();
        remove_empty(&missing);
        let (config, id) = draft?;
        if config.nodes.len() > 1 {
            return Err(Failure::usage("--initial-cluster has more than one member").hint(
                "restore only the first member, and add the others with `etcdctl member add`",
            ));
        }
        Ok((config, id))
    }

    fn parse(self) -> Result<Flags, Failure> {
        // `https` would need certificates, and the data directory contains no scheme.
        let plain = |urls: String| urls.replace("https://", "http://").into();
        let values: [(_, Option<OsString>); 6] = [
            ("--name", self.name.map(Into::into)),
            ("--data-dir", self.data_dir.map(Into::into)),
            ("--initial-advertise-peer-urls", self.initial_advertise_peer_urls.map(plain)),
            ("--initial-cluster", self.initial_cluster.map(plain)),
            ("--initial-cluster-token", self.initial_cluster_token.map(Into::into)),
            (
                "--quota-backend-bytes",
                self.quota_backend_bytes.map(|bytes| bytes.to_string().into()),
            ),
        ];
        let given = values.into_iter().filter_map(|(flag, value)| Some([flag.into(), value?]));
        match flags::parse(&given.flatten().collect::<Vec<_>>(), &Environment::new())? {
            Invocation::Start(flags) => Ok(flags),
            Invocation::Print(_) => unreachable!("no argument asks for help"),
        }
    }
}
