//! `raft-server certs`: creates and renews the certificates of a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use raft_api::certificate_names::{is_usable_client, is_usable_cluster};
use raft_api::cluster::{ClusterSpec, NodeConfig, TlsFiles, TlsMode};

use raft_core::NodeId;

use super::{Failure, emit};
use crate::program;
use crate::security::certificates::{CertificatePlan, Change, IssueReport, issue};
use crate::start::check_memory;

const AFTER_HELP: &str = "\
Examples:
  Create the certificates of all nodes and of the client `admin`:
    raft-server certs --config cluster.yaml

  Create certificates for two more clients:
    raft-server certs web backup

  Replace the authority without an interruption. Copy the files after each step:
    raft-server certs --new-authority
    raft-server certs
    raft-server certs --remove-old-authority

The files are in the directory `certs` beside the cluster file, or in `tls.dir` of this file. Keep `ca.key` \
secret: its owner can create certificates for nodes and clients.";

/// Create or renew the certificates of a cluster
///
/// The command creates every certificate that is missing or expires within 90 days: one for each node in the
/// cluster file, one for the client `admin`, and one for each named client. Nodes read new files within 10
/// seconds, without a restart. The command replaces no private key that it has not created, and a replaced file
/// keeps its owner and mode.
///
/// Exit code: 0 all certificates are valid, 2 some could not be created.
#[expect(clippy::doc_markdown, reason = "comments here are help texts")]
#[derive(Debug, clap::Args)]
#[command(after_long_help = AFTER_HELP)]
pub(super) struct Certs {
    /// Clients that need a certificate
    #[arg(value_name = "CLIENT")]
    clients: Vec<String>,

    /// The cluster file [default: ./cluster.yaml or ./configs/cluster.yaml; env: RAFT_CONFIG]
    #[arg(short = 'f', long, value_name = "FILE")]
    config: Option<PathBuf>,

    /// A member or a new node that is not in the cluster file. Can be repeated
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    node: Vec<u64>,

    /// Add a new authority, which issues the certificates from the next call on
    #[arg(long, conflicts_with_all = ["clients", "remove_old_authority"])]
    new_authority: bool,

    /// Stop trusting all authorities but the newest
    #[arg(long, conflicts_with = "clients")]
    remove_old_authority: bool,
}

/// The setting that this command adds to the cluster file.
const DIR: &str = "certs";

impl Certs {
    pub(super) fn run(self) -> Result<ExitCode, Failure> {
        let config = super::load_config(self.config.as_deref())?;
        check_memory(&config)?;
        if let Some(client) = self.clients.iter().find(|client| !is_usable_client(client)) {
            return Err(Failure::usage(format!("`{client}` cannot be the name of a client"))
                .hint("use 1 to 63 letters, digits, `_` or `-`"));
        }
        let (dir, cluster) = match &config.tls {
            TlsMode::On(TlsFiles { dir, name, .. }) => (dir.clone(), name.clone()),
            TlsMode::Ports(_) => {
                let file = config.path.display();
                return Err(Failure::usage(format!(
                    "{file} names certificates from another source"
                ))
                .hint("renew the files of `tls.clients` and `tls.peers` there"));
            }
            TlsMode::Off => {
                return Err(Failure::usage(format!("{} says `tls: off`", config.path.display()))
                    .hint("remove this line to use TLS"));
            }
            _ if is_usable_cluster(&config.name) => (beside(&config.path), config.name.clone()),
            _ => {
                return Err(Failure::usage(format!(
                    "`{}` cannot be part of a name in a certificate",
                    config.name
                ))
                .hint(format!(
                    "add `tls: {{dir: {DIR}, name: NAME}}` to {}",
                    config.path.display()
                )));
            }
        };

        let mut nodes: BTreeMap<NodeId, BTreeSet<String>> =
            config.nodes.iter().map(|node| (node.id, hosts(node))).collect();
        for id in self.node {
            nodes.entry(NodeId(id)).or_default();
        }
        if let TlsMode::On(files) = &config.tls {
            for hosts in nodes.values_mut() {
                hosts.extend(files.hosts.iter().map(|host| bare(host)));
            }
        }
        let wanted = CertificatePlan {
            dir,
            cluster,
            nodes: nodes.into_iter().collect(),
            clients: self.clients.iter().map(|client| client.to_ascii_lowercase()).collect(),
        };
        let change = match (self.new_authority, self.remove_old_authority) {
            (true, _) => Change::AddCa,
            (_, true) => Change::RemoveOldCas,
            _ => Change::Renew,
        };
        let done = issue(&wanted, change)
            .map_err(|error| Failure::usage(&error).maybe_hint(error.hint()))?;

        let mut text = describe(&wanted, &done, change);
        text.push_str(&left_out(&done));
        if config.tls == TlsMode::Unset {
            text.push_str(&switch_on(&config)?);
        }
        let rules = &config.access;
        let is_unlisted =
            |client: &&String| rules.as_ref().is_some_and(|it| !it.contains_key(*client));
        for client in wanted.clients.iter().filter(is_unlisted) {
            writeln!(text, "{client} has no rights yet: add it to `access` in the cluster file.")
                .expect("a string takes every text");
        }
        emit(&text)?;
        Ok(ExitCode::SUCCESS)
    }
}

fn beside(file: &Path) -> PathBuf {
    file.parent().unwrap_or(Path::new("/")).join(DIR)
}

/// The host names and addresses of a node.
fn hosts(node: &NodeConfig) -> BTreeSet<String> {
    let host = |address: &String| bare(address.rsplit_once(':').map_or(address, |(host, _)| host));
    [&node.peer, &node.client].into_iter().filter(|it| !it.is_empty()).map(host).collect()
}

/// A host as a certificate contains it.
fn bare(host: &str) -> String {
    host.trim_matches(['[', ']']).to_ascii_lowercase()
}

/// Describes what was done, and what the operator must do with the files.
fn describe(wanted: &CertificatePlan, done: &IssueReport, change: Change) -> String {
    let mut out = String::new();
    let mut line = |text: String| writeln!(out, "{text}").expect("a string takes every text");
    let dir = wanted.dir.display();
    if done.written.is_empty() {
        let has_others = !done.unlisted.is_empty() || !done.ignored.is_empty();
        let which = if has_others { "the needed" } else { "all" };
        line(format!("{which} certificates in {dir} are valid: nothing was changed"));
        return out;
    }
    let name = |path: &PathBuf| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let names: Vec<String> = done.written.iter().map(name).collect();
    line(format!("wrote to {dir}: {}", names.join(" ")));
    if wanted.nodes.len() > 1
        && done.written.iter().any(|path| path.extension() == Some("crt".as_ref()))
    {
        line("If the nodes run on other machines, copy to each of them:".to_owned());
        for (id, _) in &wanted.nodes {
            line(format!("  {id}: ca.crt {id}.crt {id}.key"));
        }
    }
    line(
        "Give each client its .pem file, and each operator admin.pem. Never copy ca.key."
            .to_owned(),
    );
    if done.has_pending_ca {
        line(program::named(
            "The new authority issues no certificates yet. When all nodes and clients have their new files, run \
             `raft-server certs` again.",
        ));
    } else if change == Change::Renew && done.ca_count > 1 {
        line(program::named(
            "The old authority is still trusted. When all nodes and clients have their new files, run \
             `raft-server certs --remove-old-authority`.",
        ));
    }
    out
}

/// Names the files that the command does not renew.
fn left_out(done: &IssueReport) -> String {
    let nodes = done.unlisted.iter().map(|id| {
        format!(
            "{id}.crt is not renewed, because {id} is not in the cluster file. If it is a member, add \
             `--node {}`.\n",
            id.0
        )
    });
    let files = done.ignored.iter().map(|file| {
        format!("{file} is ignored, because it is not a valid file of a client with this name.\n")
    });
    nodes.chain(files).collect()
}

/// Adds `tls` to the cluster file. If the cluster has data, it probably runs without TLS, so its nodes
/// must accept both kinds of connections at first.
fn switch_on(config: &ClusterSpec) -> Result<String, Failure> {
    let path = config.path.display();
    let has_data = config.nodes.iter().any(|node| node.data_dir.exists());
    let optional = if has_data { ", optional: true" } else { "" };
    let setting = format!("tls: {{dir: {DIR}{optional}}}");
    let failure = |error: String| {
        Failure::usage(format!("could not change {path}: {error}"))
            .hint(format!("the certificates are ready: add the line `{setting}` yourself"))
    };
    let before = fs::read_to_string(&config.path).map_err(|error| failure(error.to_string()))?;
    let length = before.len() as u64;
    let line_end = if before.ends_with('\n') { "" } else { "\n" };
    let addition = format!("{line_end}{setting}\n");
    // A file in another style, such as JSON, cannot be extended by a line.
    let source =
        raft_console::yaml::Source::of_bytes(&config.path, (before + &addition).as_bytes());
    let parsed = source.and_then(|source| source.parse::<serde_json::Value>());
    if !parsed.is_ok_and(|file| file["tls"]["dir"] == DIR) {
        return Err(failure("the file has an unusual structure".to_owned()));
    }
    let file = OpenOptions::new().append(true).open(&config.path);
    // A full disk may store only a part of the line, which would make the file invalid. So an error
    // truncates the file to its old length.
    let append = |mut file: fs::File| {
        file.write_all(addition.as_bytes()).or_else(|error| file.set_len(length).and(Err(error)))
    };
    file.and_then(append).map_err(|error| failure(error.to_string()))?;
    let mut out = format!("added `{setting}` to {path}\n");
    if has_data {
        out.push_str(
            "The cluster has data, so it may run without TLS. Restart its nodes one by one. Then remove \
             `optional: true` from the file, and restart them one by one again.\n",
        );
    }
    Ok(out)
}
