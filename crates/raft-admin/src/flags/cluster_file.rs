//! Generates `cluster.yaml` in the data directory from the flags.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder};
use std::hash::Hasher as _;
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use fnv::FnvHasher;
use raft_api::NodeId;
use raft_api::pb::ClusterMembers;
use raft_config::{ClusterSpec, TlsMode, former_base_directory};
use raft_console::exit::Failure;
use raft_console::files::write_whole;
use raft_console::owners::name_owner;
use serde_json::json;

use super::data_dir::{NODE_DIR, is_node_dir, reject_other_stores};
use super::urls::{
    CLIENT_PORT, LISTEN_CLIENTS, LISTEN_METRICS, LISTEN_PEERS, PEER_PORT, is_secure, may_be_equal,
    split_list, url_to_address,
};
use super::{Flags, invalid_value};

pub(super) const FILE: &str = "cluster.yaml";

const FIRST_LINE: &str = "# raft-server writes this file from etcd's flags at each start.\n";

/// A file without this line was written by an older version, which may have kept the data in its
/// working directory.
const SECOND_LINE: &str = "# Relative paths begin at the directory of this file.\n";

/// A member's identity, according to its data directory or the cluster it is joining.
#[derive(Debug, PartialEq, Eq)]
pub struct StoredMember {
    /// The cluster name.
    pub(crate) cluster: String,
    /// The member ID.
    pub(crate) id: NodeId,
    /// The members and their peer addresses.
    pub(crate) peers: BTreeMap<NodeId, String>,
}

impl Flags {
    /// Writes the cluster file, and returns its contents and the member ID. `stored` is `None` when
    /// an initial member first starts.
    pub(crate) fn write_cluster_file(
        &self,
        stored: Option<StoredMember>,
    ) -> Result<(ClusterSpec, NodeId), Failure> {
        let is_member = stored.is_some();
        let (member, names) = match stored {
            Some(stored) => {
                let names = self.known_names(&stored);
                (stored, names)
            }
            None => self.initial_member()?,
        };
        let (config, text) = self.render_file(&member, &names)?;
        match self.replace_file(&(text + &self.baseline_line(&member, &BTreeMap::new()))) {
            // An existing member can run without the file, so it starts even on a full disk.
            Err(Failure { error, .. }) if is_member => {
                tracing::warn!(error, "could not update the cluster file");
            }
            result => result?,
        }
        Ok((config, member.id))
    }

    /// Fails rather than start empty if an older version put the member's data in its working
    /// directory.
    pub(crate) fn refuse_misplaced_data(&self) -> Result<(), Failure> {
        let dir = self.data_dir();
        let node_dir = self.node_dir();
        let Some(working_dir) = former_base_directory(&dir).filter(|_| !is_node_dir(&node_dir))
        else {
            return Ok(());
        };
        let former = working_dir.join(NODE_DIR);
        let file = dir.join(FILE);
        let is_legacy = |text: String| text.starts_with(FIRST_LINE) && !text.contains(SECOND_LINE);
        let (location, alternative) = if is_node_dir(&former) {
            let alternative =
                "If that data belongs to another member, use a different working directory";
            (former.display().to_string(), alternative.to_owned())
        } else if fs::read_to_string(&file).is_ok_and(is_legacy) {
            let alternative = format!("If the member has no data, delete {}", file.display());
            (format!("`{NODE_DIR}` in its working directory"), alternative)
        } else {
            return Ok(());
        };
        let node_dir = node_dir.display();
        let error = format!(
            "the member has no data in {node_dir}, but an older version may have stored it in \
             {location}"
        );
        Err(Failure::usage(error).hint(format!("move that directory to {node_dir}. {alternative}")))
    }

    /// Rewrites the cluster file of the running member `id` with the current membership.
    pub fn update_cluster_file(&self, cluster: &ClusterMembers, id: NodeId) -> Result<(), Failure> {
        let member = StoredMember::from_cluster(cluster, id);
        let mut names = self.known_names(&member);
        // A member has an empty name until its first start.
        let started = cluster.members.iter().filter(|member| !member.record().name.is_empty());
        names.extend(started.map(|member| (NodeId(member.id), member.record().name.clone())));
        let (_, text) = self.render_file(&member, &names)?;
        let confirmed = member.peers.iter().filter_map(|(other, peer)| {
            let name = if *other == id { self.name() } else { names.get(other)? };
            Some((name, peer))
        });
        self.replace_file(&(text + &self.baseline_line(&member, &confirmed.collect())))
    }

    /// The member that wrote the cluster file in the data directory, if that file is valid.
    pub(crate) fn member_in_file(&self) -> Option<StoredMember> {
        let config = ClusterSpec::load(&self.data_dir().join(FILE)).ok()?;
        let id = config.nodes.iter().find(|node| !node.client.is_empty())?.id;
        let peers = config.nodes.into_iter().map(|node| (node.id, node.peer)).collect();
        Some(StoredMember { cluster: config.name, id, peers })
    }

    /// Returns the settings and the text of the cluster file. Creates the data directory, but does
    /// not write the file.
    pub(super) fn render_file(
        &self,
        member: &StoredMember,
        names: &BTreeMap<NodeId, String>,
    ) -> Result<(ClusterSpec, String), Failure> {
        self.check_data_dir()?;
        let rendered = self.render(member, names)?;
        let created = DirBuilder::new().recursive(true).mode(0o700).create(self.data_dir());
        created.map_err(|error| self.write_error(error))?;
        Ok(rendered)
    }

    /// Rejects a data directory with data or settings that the member would ignore.
    pub(super) fn check_data_dir(&self) -> Result<(), Failure> {
        let dir = self.data_dir();
        if !self.is_restored {
            reject_other_stores(&dir)?;
        }
        check_overwritable(&dir)
    }

    /// Returns the settings and the text of the cluster file, without side effects.
    pub(super) fn render(
        &self,
        member: &StoredMember,
        names: &BTreeMap<NodeId, String>,
    ) -> Result<(ClusterSpec, String), Failure> {
        let settings = self.settings().into_iter().collect::<Result<String, _>>()?;
        let security = self.auth_section()? + &self.tls_section()?;
        let nodes = self.nodes(member, names)?;
        let text = [FIRST_LINE, SECOND_LINE, &nodes, &settings, &security].concat();
        let mut config = ClusterSpec::of_text(&self.data_dir().join(FILE), &text)?;
        config.etcd.is_from_flags = true;
        Ok((config, text))
    }

    fn replace_file(&self, text: &str) -> Result<(), Failure> {
        let path = self.data_dir().join(FILE);
        if fs::read(&path).is_ok_and(|current| current == text.as_bytes()) {
            return Ok(());
        }
        write_whole(&path, text.as_bytes()).map_err(|error| self.write_error(error))
    }

    pub(super) fn write_error(&self, error: io::Error) -> Failure {
        let dir = self.data_dir();
        Failure::usage(format!("could not write to {}: {}", dir.display(), name_owner(&dir, error)))
    }

    /// The cluster file in the data directory, if it is valid and belongs to this member.
    pub(super) fn previous_file(&self, member: &StoredMember) -> Option<ClusterSpec> {
        let config = ClusterSpec::load(&self.data_dir().join(FILE)).ok()?;
        let is_local = config.node(member.id).is_some_and(|node| !node.client.is_empty());
        (is_local && config.name == member.cluster).then_some(config)
    }

    /// Returns this member's identity in a new cluster, and all member names. IDs are assigned in
    /// name order. The cluster name is a hash of all names, their addresses and the token, so
    /// members with different lists reject each other.
    pub(super) fn initial_member(
        &self,
    ) -> Result<(StoredMember, BTreeMap<NodeId, String>), Failure> {
        let listed = self.initial_cluster()?;
        let name = self.name();
        let numbered = || (1..).map(NodeId).zip(&listed);
        let Some((id, (_, peer))) = numbered().find(|(_, (listed, _))| *listed == name) else {
            let error = format!("--initial-cluster has no member named `{name}`");
            return Err(
                Failure::usage(error).hint("correct --name, or add this member to the list")
            );
        };
        let advertised = self.addresses("initial-advertise-peer-urls", PEER_PORT)?;
        if !advertised.is_empty() && !advertised.iter().any(|address| may_be_equal(address, peer)) {
            return Err(Failure::usage(format!(
                "--initial-cluster lists {peer} for {name}, but --initial-advertise-peer-urls \
                 does not"
            )));
        }

        let token = self.value("initial-cluster-token").unwrap_or("etcd-cluster");
        let parts = listed.iter().flat_map(|(name, peer)| [&**name, &**peer]).chain([token]);
        // FNV-1a. Members of different versions must compute the same name.
        let mut hash = FnvHasher::default();
        hash.write(&parts.flat_map(|part| part.bytes().chain([0])).collect::<Vec<u8>>());
        let hash = hash.finish();

        let peers = numbered().map(|(id, (_, peer))| (id, peer.clone())).collect();
        let names = numbered().map(|(id, (name, _))| (id, name.clone())).collect();
        Ok((StoredMember { cluster: format!("etcd-{hash:016x}"), id, peers }, names))
    }

    /// Each member's first peer address, by name.
    pub(super) fn initial_cluster(&self) -> Result<BTreeMap<String, String>, Failure> {
        let Some(list) = self.value("initial-cluster") else {
            return Ok([(self.name().to_owned(), self.own_peer_address()?)].into());
        };
        let mut members = BTreeMap::new();
        for item in split_list(list) {
            let parts = item.split_once('=');
            let (name, url) =
                parts.ok_or_else(|| invalid_value("initial-cluster", item, "NAME=URL"))?;
            members.entry(name.to_owned()).or_insert(url_to_address(
                "initial-cluster",
                url,
                PEER_PORT,
            )?);
        }
        Ok(members)
    }

    /// Looks up member names in the previous file, falling back to `--initial-cluster`. As in etcd,
    /// a restart does not require a valid `--initial-cluster`.
    pub(super) fn known_names(&self, member: &StoredMember) -> BTreeMap<NodeId, String> {
        let listed = self.initial_cluster().unwrap_or_default();
        let previous = self.previous_file(member);
        let names = member.peers.iter().filter_map(|(&id, peer)| {
            let name = match &previous {
                Some(previous) => previous.node_name(id),
                None => listed
                    .iter()
                    .find(|(_, address)| *address == peer)
                    .map(|(name, _)| name.clone())?,
            };
            Some((id, name))
        });
        names.collect()
    }

    /// This member's peer address when no membership is known.
    fn own_peer_address(&self) -> Result<String, Failure> {
        match self.own_urls().peer_urls.first() {
            Some(url) => url_to_address("initial-cluster", url, PEER_PORT),
            None => self.advertised_address("initial-advertise-peer-urls", LISTEN_PEERS, PEER_PORT),
        }
    }

    pub(super) fn leader_priority(&self) -> Result<Option<u32>, Failure> {
        const FLAG: &str = "leader-priority";
        let invalid =
            |value| invalid_value(FLAG, value, &format!("a number from 0 to {}", u32::MAX));
        self.value(FLAG).map(|value| value.parse().ok().ok_or_else(|| invalid(value))).transpose()
    }

    /// Returns the `cluster` and `nodes` sections.
    pub(super) fn nodes(
        &self,
        member: &StoredMember,
        names: &BTreeMap<NodeId, String>,
    ) -> Result<String, Failure> {
        let listen_or_default = |flag, port: u16| {
            let addresses = self.listen_addresses(flag, |_| true)?;
            Ok::<_, Failure>(if addresses.is_empty() {
                vec![format!("localhost:{port}")]
            } else {
                addresses
            })
        };
        let [client_flag, client_http_flag] = LISTEN_CLIENTS;
        let mut clients = listen_or_default(client_flag, CLIENT_PORT)?;
        clients.extend(self.listen_addresses(client_http_flag, |_| true)?);
        let plain_metrics = self.listen_addresses(LISTEN_METRICS, |url| !is_secure(url))?;
        let peers = listen_or_default(LISTEN_PEERS, PEER_PORT)?;
        let listen = json!({ "peer": peers, "client": clients, "http": plain_metrics });

        let client = self.advertised_address("advertise-client-urls", client_flag, CLIENT_PORT)?;
        let mut metrics = self.urls(LISTEN_METRICS).filter_map(|url| url.strip_prefix("http://"));
        let http = metrics.find(|address| !address.ends_with(":0")).unwrap_or("off");
        let peer = match member.peers.get(&member.id) {
            Some(peer) => peer.clone(),
            None => self.own_peer_address()?,
        };
        let mut lines = vec![
            format!("cluster: {{name: {}}}\nnodes:", quoted(&member.cluster)),
            format!("  - id: {}\n    name: {}", member.id.0, quoted(self.name())),
            format!("    peer: {}\n    client: {}", quoted(&peer), quoted(&client)),
            format!("    http: {}", quoted(http)),
            format!("    listen: {listen}"),
        ];
        lines.extend(self.leader_priority()?.map(|priority| format!("    priority: {priority}")));

        // In etcd, a name can be empty, and two members can have the same name.
        let mut used_names = BTreeSet::from(["", self.name()]);
        for (id, peer) in member.peers.iter().filter(|(id, _)| **id != member.id) {
            let name = match names.get(id) {
                Some(name) if used_names.insert(name) => format!(" name: {},", quoted(name)),
                _ => String::new(),
            };
            let id = id.0;
            let peer = quoted(peer);
            lines.push(format!(
                "  - {{id: {id},{name} peer: {peer}, client: announced, http: 'off'}}"
            ));
        }
        Ok(lines.join("\n") + "\n")
    }
}

/// Rejects a directory whose cluster file must not be overwritten.
fn check_overwritable(dir: &Path) -> Result<(), Failure> {
    // The file is not fsynced, so it can be empty or zeroed after a power loss.
    let text = fs::read(dir.join(FILE)).unwrap_or_default();
    if text.first().is_some_and(|&byte| byte != 0) && !text.starts_with(FIRST_LINE.as_bytes()) {
        let error = format!("{} was not generated from etcd's flags", dir.join(FILE).display());
        return Err(Failure::usage(error).hint("move this file aside, or use another --data-dir"));
    }
    // `raft-server certs` adds TLS to the file. Regenerating it would disable TLS again.
    let is_edited = |spec: ClusterSpec| matches!(spec.tls, TlsMode::On(_)) || spec.access.is_some();
    if ClusterSpec::load(&dir.join(FILE)).is_ok_and(is_edited) {
        let file = dir.join(FILE);
        let error =
            format!("{} has `tls.dir` or `access`, which etcd's flags cannot set", file.display());
        let hint = format!(
            "start the node with `raft-server --id N --config {}`",
            shell_words::quote(&file.to_string_lossy())
        );
        return Err(Failure::usage(error).hint(hint));
    }
    Ok(())
}

fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}
