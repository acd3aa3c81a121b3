//! `raft-server certs`: creates and renews a cluster's certificates.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use raft_api::certificate_names::{ADMIN, is_usable_client, is_usable_cluster};
use raft_config::{ClusterSpec, NodeConfig, TlsFiles, TlsMode};
use raft_console::numbers::counted;
use raft_core::NodeId;

use super::{Failure, emit};
use crate::certificates::{CertificatePlan, Change, IssueReport, issue};
use crate::program;
use crate::start::preflight::check_memory;

const AFTER_HELP: &str = "\
Examples:
  Create certificates for all nodes and the client `admin`:
    raft-server certs --config cluster.yaml

  Create certificates for two more clients:
    raft-server certs web backup

  Replace a certificate whose key has leaked:
    raft-server certs --revoke web

  Rotate the CA without downtime. Copy the files after each step.
  `usage` shows who still uses the old CA:
    raft-server certs --new-authority
    raft-server certs
    raft-client usage
    raft-server certs --remove-old-authority

Files are written to `tls.dir`, by default `certs` next to the cluster file. Keep `ca.key` \
secret: anyone who has it can issue node and client certificates.";

/// Create or renew a cluster's TLS certificates
///
/// Issues every certificate that is missing or expires within 90 days: one per node in the cluster
/// file, one for the client `admin`, and one per CLIENT. Nodes reload the files within 10 seconds,
/// without a restart. Private keys that this command did not create are never overwritten, and
/// replaced files keep their owner and mode.
///
/// `admin` has full access by default. Other clients need an entry in the cluster file's `access`
/// section, or an RBAC user.
///
/// Exit codes: 0 all certificates are valid, 2 some could not be created.
#[expect(clippy::doc_markdown, reason = "comments here are help text")]
#[derive(Debug, clap::Args)]
#[command(after_long_help = AFTER_HELP)]
pub(super) struct Certs {
    /// Clients that need a certificate
    #[arg(value_name = "CLIENT")]
    clients: Vec<String>,

    /// The cluster file [default: ./cluster.yaml or ./configs/cluster.yaml; env: RAFT_CONFIG]
    #[arg(short = 'f', long, value_name = "FILE")]
    config: Option<PathBuf>,

    /// Also issue a certificate for node N, which is not in the cluster file. Can be repeated
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    node: Vec<u64>,

    /// Revoke all certificates of a client, or of a node such as n1, and replace its files. Nodes
    /// that have the new `ca.crl` disconnect and refuse the old ones. Can be repeated
    #[arg(long, value_name = "NAME", conflicts_with_all = ["clients", "new_authority", "remove_old_authority"])]
    revoke: Vec<String>,

    /// Add a new trusted CA. The next run of this command reissues the certificates with it
    #[arg(long, conflicts_with_all = ["clients", "remove_old_authority"])]
    new_authority: bool,

    /// Stop trusting all CAs except the newest
    #[arg(long, conflicts_with = "clients")]
    remove_old_authority: bool,
}

/// The setting that this command adds to the cluster file.
const DIR: &str = "certs";

/// The setting for the first of the two rolling restarts that enable TLS.
const OPTIONAL_TLS: &str = "tls: {dir: certs, optional: true}";

impl Certs {
    pub(super) fn run(self) -> Result<ExitCode, Failure> {
        let config = super::load_config(self.config.as_deref())?;
        check_memory(&config)?;
        if let Some(client) = self.clients.iter().find(|client| !is_usable_client(client)) {
            return Err(Failure::usage(format!("invalid client name `{client}`"))
                .hint("use 1 to 63 letters, digits, `_` or `-`"));
        }
        let (dir, cluster) = match &config.tls {
            TlsMode::On(TlsFiles { dir, name, .. }) => (dir.clone(), name.clone()),
            TlsMode::Ports(_) => {
                let file = config.path.display();
                return Err(Failure::usage(format!("{file} uses externally issued certificates"))
                    .hint("renew the `tls.clients` and `tls.peers` files with their issuer"));
            }
            TlsMode::Off => {
                return Err(Failure::usage(format!("{} sets `tls: off`", config.path.display()))
                    .hint(format!(
                        "remove this line to use TLS. If the cluster is running, replace it with \
                         `{OPTIONAL_TLS}`"
                    )));
            }
            _ if is_usable_cluster(&config.name) => {
                (default_dir(&config.path), config.name.clone())
            }
            _ => {
                let error = format!("`{}` is not valid in a certificate name", config.name);
                return Err(Failure::usage(error).hint(format!(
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
                hosts.extend(files.hosts.iter().map(|host| normalise_host(host)));
            }
        }
        let plan = CertificatePlan {
            dir,
            cluster,
            nodes: nodes.into_iter().collect(),
            clients: self.clients.iter().map(|client| client.to_ascii_lowercase()).collect(),
            revoke: self.revoke.iter().map(|name| name.to_ascii_lowercase()).collect(),
        };
        let change = match (self.new_authority, self.remove_old_authority) {
            (true, _) => Change::AddCa,
            (_, true) => Change::RemoveOldCas,
            _ if !plan.revoke.is_empty() => Change::Revoke,
            _ => Change::Renew,
        };
        let report = issue(&plan, change)
            .map_err(|error| Failure::usage(&error).maybe_hint(error.hint()))?;

        let mut text = describe(&plan, &report, change);
        text.push_str(&describe_skipped(&report));
        if config.tls == TlsMode::Unset {
            text.push_str(&enable_tls(&config)?);
        }
        text.push_str(&describe_unlisted(&config, &plan));
        emit(&text)?;
        Ok(ExitCode::SUCCESS)
    }
}

fn default_dir(file: &Path) -> PathBuf {
    file.parent().unwrap_or(Path::new("/")).join(DIR)
}

/// The host names and addresses of a node.
fn hosts(node: &NodeConfig) -> BTreeSet<String> {
    let host = |address: &String| {
        normalise_host(address.rsplit_once(':').map_or(address, |(host, _)| host))
    };
    [&node.peer, &node.client].into_iter().filter(|address| !address.is_empty()).map(host).collect()
}

/// Normalises a host for use in a certificate.
fn normalise_host(host: &str) -> String {
    host.trim_matches(['[', ']']).to_ascii_lowercase()
}

/// Describes what was done, and what the operator must do with the files.
fn describe(plan: &CertificatePlan, report: &IssueReport, change: Change) -> String {
    let mut out = String::new();
    let mut line = |text: String| writeln!(out, "{text}").expect("writing to a String cannot fail");
    let dir = plan.dir.display();
    if report.written.is_empty() {
        let has_others = !report.unlisted.is_empty() || !report.ignored.is_empty();
        let scope = if has_others { "the required" } else { "all" };
        line(format!("{scope} certificates in {dir} are valid: nothing was changed"));
        return out;
    }
    let name = |path: &PathBuf| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let names: Vec<String> = report.written.iter().map(name).collect();
    line(format!("wrote to {dir}: {}", names.join(" ")));
    if report.revoked > 0 {
        let count = counted(report.revoked, "certificate");
        line(format!("Revoked {count}. This takes effect on each node once it has ca.crl."));
    }
    if plan.nodes.len() > 1
        && report.written.iter().any(|path| path.extension() == Some("crt".as_ref()))
    {
        line("If the nodes run on other machines, copy to each of them:".to_owned());
        let crl = if report.has_crl { " ca.crl" } else { "" };
        for (id, _) in &plan.nodes {
            line(format!("  {id}: ca.crt{crl} {id}.crt {id}.key"));
        }
    }
    line(
        "Give each client its .pem file, and each operator admin.pem. Never copy ca.key."
            .to_owned(),
    );
    if report.has_pending_ca {
        line(program::with_binary_name(
            "The new CA is not issuing certificates yet. Once all nodes have their new files, \
             rerun `raft-server certs`.",
        ));
    } else if change == Change::Renew && report.ca_count > 1 {
        line(program::with_binary_name(
            "The old CA is still trusted. Update the clients first, and restart those that use an \
             etcd library. Then update the nodes. Once `raft-client usage` shows that nobody uses \
             the old CA, run `raft-server certs --remove-old-authority`.",
        ));
    }
    out
}

/// Lists the files that were not renewed.
fn describe_skipped(report: &IssueReport) -> String {
    let nodes = report.unlisted.iter().map(|id| {
        format!(
            "{id}.crt was not renewed because {id} is not in the cluster file. If it is a member, add \
             `--node {}`.\n",
            id.0
        )
    });
    let files = report.ignored.iter().map(|file| {
        format!("{file} was ignored because it is not a valid client file for that name.\n")
    });
    nodes.chain(files).collect()
}

/// Lists the requested clients that have no permissions.
fn describe_unlisted(config: &ClusterSpec, plan: &CertificatePlan) -> String {
    let describe = |client: &String| match &config.access {
        Some(rules) if !rules.contains_key(client) => Some(format!(
            "{client} has no permissions yet: add it to `access` in the cluster file.\n"
        )),
        None if client != ADMIN => Some(format!(
            "{client} has no permissions yet. Grant them in the cluster file, for example:\n  \
             access: {{{ADMIN}: all, {client}: {{read: [{client}/], write: [{client}/]}}}}\n"
        )),
        _ => None,
    };
    plan.clients.iter().filter_map(describe).collect()
}

/// Adds `tls` to the cluster file.
fn enable_tls(config: &ClusterSpec) -> Result<String, Failure> {
    let path = config.path.display();
    let setting = format!("tls: {{dir: {DIR}}}");
    let failure = |error: String| {
        Failure::usage(format!("could not update {path}: {error}"))
            .hint(format!("the certificates are ready: add the line `{setting}` yourself"))
    };
    let before = fs::read_to_string(&config.path).map_err(|error| failure(error.to_string()))?;
    let length = before.len() as u64;
    let line_end = if before.ends_with('\n') { "" } else { "\n" };
    let addition = format!("{line_end}{setting}\n");
    // Appending a line does not work for other styles, such as JSON.
    let source =
        raft_console::yaml::Source::of_bytes(&config.path, (before + &addition).as_bytes());
    let parsed = source.and_then(|source| source.parse::<serde_json::Value>());
    if !parsed.is_ok_and(|file| file["tls"]["dir"] == DIR) {
        return Err(failure("the file has an unusual structure".to_owned()));
    }
    let file = OpenOptions::new().append(true).open(&config.path);
    // A partial write on a full disk would leave the file invalid, so truncate it to its old length
    // on error.
    let append = |mut file: fs::File| {
        file.write_all(addition.as_bytes()).or_else(|error| file.set_len(length).and(Err(error)))
    };
    file.and_then(append).map_err(|error| failure(error.to_string()))?;
    let mut out = format!("added `{setting}` to {path}\n");
    if config.nodes.iter().any(|node| node.data_dir.exists()) {
        writeln!(
            out,
            "If the cluster is running, restart all nodes together. For a rolling restart, see \
             docs/guides/tls.md."
        )
        .expect("writing to a String cannot fail");
    }
    Ok(out)
}
