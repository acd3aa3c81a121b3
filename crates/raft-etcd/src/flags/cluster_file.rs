//! Turns the flags into the file `cluster.yaml` in the data directory.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder};
use std::hash::Hasher as _;
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;
use std::time::Duration;

use fnv::FnvHasher;
use raft_api::cluster::TlsMode;
use raft_api::{ClusterSpec, NodeId};
use raft_console::exit::Failure;
use raft_console::files::write_whole;
use raft_console::units::{ByteSize, HumanDuration, parse_duration};

use super::data_dir::{NODE_DIR, refuse_other_stores};
use super::{Flags, invalid};
use crate::{ClusterMembers, split_url};

const FILE: &str = "cluster.yaml";

const FIRST_LINE: &str = "# raft-server writes this file from etcd's flags at each start.\n";

/// A command has at most 16 MiB, and is slightly longer than its request.
const REQUEST_BYTES_MAX: u64 = 15 << 20;

/// Who a member is, according to its directory or to the cluster that it joins.
#[derive(Debug, PartialEq, Eq)]
pub struct StoredMember {
    /// The name of the cluster.
    pub cluster: String,
    /// The id of the member.
    pub id: NodeId,
    /// The members, and their addresses for peers.
    pub peers: BTreeMap<NodeId, String>,
}

impl Flags {
    /// Writes the cluster file, and returns its content and the id of the member. `stored` is `None` for
    /// an initial member at its first start.
    pub fn write_cluster_file(
        &self,
        stored: Option<StoredMember>,
    ) -> Result<(ClusterSpec, NodeId), Failure> {
        // An invalid value stops every start.
        self.expects_cluster()?;
        let is_member = stored.is_some();
        let (member, names) = match stored {
            Some(mut stored) => {
                // The previous file has followed the changes of the members.
                if let Some(previous) = self.previous_file(&stored) {
                    stored.peers = previous.nodes.into_iter().map(|it| (it.id, it.peer)).collect();
                }
                let names = self.known_names(&stored);
                (stored, names)
            }
            None => self.new_member()?,
        };
        let (config, text) = self.new_file(&member, &names)?;
        match self.replace_file(&text) {
            // The member needs only the settings, so it also starts on a full disk.
            Err(Failure { error, .. }) if is_member => {
                tracing::warn!(error, "the cluster file keeps the former settings");
            }
            written => written?,
        }
        Ok((config, member.id))
    }

    /// Writes the cluster file of the running member `id` again, with the present members.
    pub fn update_cluster_file(&self, cluster: &ClusterMembers, id: NodeId) -> Result<(), Failure> {
        let member = StoredMember::of(cluster, id);
        let mut names = self.known_names(&member);
        let started = cluster.members.iter().filter(|it| !it.record.name.is_empty());
        names.extend(started.map(|it| (NodeId(it.id), it.record.name.clone())));
        self.replace_file(&self.new_file(&member, &names)?.1)
    }

    /// Returns the settings and the text of the cluster file. Creates only its directory.
    pub(super) fn new_file(
        &self,
        member: &StoredMember,
        names: &BTreeMap<NodeId, String>,
    ) -> Result<(ClusterSpec, String), Failure> {
        let dir = self.data_dir();
        refuse_other_stores(&dir)?;
        refuse_foreign_file(&dir)?;
        let text =
            [FIRST_LINE, &self.nodes(member, names)?, &self.settings()?, &self.tls_section()?]
                .concat();
        let created = DirBuilder::new().recursive(true).mode(0o700).create(&dir);
        created.map_err(|error| self.unwritable(&error))?;
        Ok((ClusterSpec::of_text(&dir.join(FILE), &text)?, text))
    }

    fn replace_file(&self, text: &str) -> Result<(), Failure> {
        let path = self.data_dir().join(FILE);
        if fs::read(&path).is_ok_and(|present| present == text.as_bytes()) {
            return Ok(());
        }
        write_whole(&path, text.as_bytes()).map_err(|error| self.unwritable(&error))
    }

    fn unwritable(&self, error: &io::Error) -> Failure {
        Failure::usage(format!("could not write to {}: {error}", self.data_dir().display()))
    }

    /// The cluster file in the data directory, if it is valid and belongs to this member.
    fn previous_file(&self, member: &StoredMember) -> Option<ClusterSpec> {
        let config = ClusterSpec::load(&self.data_dir().join(FILE)).ok()?;
        let is_own = config.node(member.id).is_some_and(|node| !node.client.is_empty());
        (is_own && config.name == member.cluster).then_some(config)
    }

    /// Returns a member of a new cluster, and the names of all members. The ids follow the order of the
    /// names, and the cluster's name is a hash of all of them. So members with different lists refuse
    /// each other.
    pub(super) fn new_member(&self) -> Result<(StoredMember, BTreeMap<NodeId, String>), Failure> {
        let (listed, name) = (self.initial_cluster()?, self.name());
        let numbered = || (1..).map(NodeId).zip(&listed);
        let Some((id, (_, peer))) = numbered().find(|(_, (listed, _))| *listed == name) else {
            let error = format!("--initial-cluster has no member with the name `{name}`");
            return Err(Failure::usage(error).hint("set --name to the name of this member"));
        };
        let advertised = self.addresses("initial-advertise-peer-urls")?;
        if !advertised.is_empty() && !advertised.iter().any(|it| may_be_same(it, peer)) {
            return Err(Failure::usage(format!(
                "--initial-cluster has {peer} for {name}, but --initial-advertise-peer-urls \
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

    /// The names of the members with their first addresses for peers.
    fn initial_cluster(&self) -> Result<BTreeMap<String, String>, Failure> {
        let Some(list) = self.value("initial-cluster") else {
            return Ok([(self.name().to_owned(), self.own_peer_address()?)].into());
        };
        let mut members = BTreeMap::new();
        for item in items(list) {
            let parts = item.split_once('=');
            let (name, url) = parts.ok_or_else(|| invalid("initial-cluster", item, "NAME=URL"))?;
            members.entry(name.to_owned()).or_insert(address_of("initial-cluster", url)?);
        }
        Ok(members)
    }

    /// Finds the names of the members in the previous file, or else in `--initial-cluster`. As in etcd,
    /// a restart needs no valid `--initial-cluster`.
    fn known_names(&self, member: &StoredMember) -> BTreeMap<NodeId, String> {
        let listed = self.initial_cluster().unwrap_or_default();
        let previous = self.previous_file(member);
        let names = member.peers.iter().filter_map(|(&id, peer)| {
            let name = match &previous {
                Some(previous) => previous.node_name(id),
                None => listed.iter().find(|(_, it)| *it == peer)?.0.clone(),
            };
            Some((id, name))
        });
        names.collect()
    }

    /// The address for peers of a member that no list contains.
    fn own_peer_address(&self) -> Result<String, Failure> {
        let advertised = self.addresses("initial-advertise-peer-urls")?;
        let listen = self.addresses("listen-peer-urls")?;
        Ok(match advertised.first().or(listen.first()) {
            Some(address) if advertised.is_empty() && is_unspecified(address) => {
                format!("localhost:{}", host_and_port(address).1)
            }
            Some(address) => address.clone(),
            None => DEFAULT_PEER.to_owned(),
        })
    }

    /// Returns the sections `cluster` and `nodes`.
    fn nodes(
        &self,
        member: &StoredMember,
        names: &BTreeMap<NodeId, String>,
    ) -> Result<String, Failure> {
        let listen = |flag, default: &str| {
            let given = self.addresses(flag)?;
            Ok::<_, Failure>(if given.is_empty() { vec![default.to_owned()] } else { given })
        };
        let (peers, clients) = (
            listen("listen-peer-urls", DEFAULT_PEER)?,
            listen("listen-client-urls", DEFAULT_CLIENT)?,
        );
        let http = self.addresses("listen-metrics-urls")?;
        let client = match self.addresses("advertise-client-urls")?.first() {
            Some(address) => address.clone(),
            None if is_unspecified(&clients[0]) => {
                let error = format!("clients cannot connect to {}", clients[0]);
                return Err(Failure::usage(error).hint("set --advertise-client-urls"));
            }
            None => clients[0].clone(),
        };
        let peer = member.peers.get(&member.id).cloned();
        let peer = peer.map_or_else(|| self.own_peer_address(), Ok)?;
        let mut lines = vec![
            format!("cluster: {{name: {}}}\nnodes:", quoted(&member.cluster)),
            format!("  - id: {}\n    name: {}", member.id.0, quoted(self.name())),
            format!("    peer: {}\n    client: {}", quoted(&peer), quoted(&client)),
            format!("    http: {}", quoted(http.first().map_or("off", String::as_str))),
            format!("    listen: {{peer: {peers:?}, client: {clients:?}, http: {http:?}}}"),
        ];
        // In etcd, a name can be empty, and two members can have the same name.
        let mut taken = BTreeSet::from(["", self.name()]);
        for (id, peer) in member.peers.iter().filter(|(id, _)| **id != member.id) {
            let name = names.get(id).filter(|&name| taken.insert(name));
            let name = name.map(|name| format!(" name: {},", quoted(name)));
            let (id, name, peer) = (id.0, name.unwrap_or_default(), quoted(peer));
            lines.push(format!(
                "  - {{id: {id},{name} peer: {peer}, client: announced, http: 'off'}}"
            ));
        }
        Ok(lines.join("\n") + "\n")
    }

    /// Returns the sections `raft`, `storage` and `etcd`.
    fn settings(&self) -> Result<String, Failure> {
        let heartbeat = self.positive("heartbeat-interval", 100)?;
        let timeout = self.positive("election-timeout", 1000)?;
        if timeout / 3 < heartbeat {
            return Err(Failure::usage(format!(
                "--election-timeout {timeout} is less than three times --heartbeat-interval {heartbeat}"
            )));
        }
        let request = self.positive("max-request-bytes", 3 << 19)?.min(REQUEST_BYTES_MAX);
        let command = ByteSize((request + (1 << 20)).max(4 << 20));
        let mut lines = vec![
            format!("raft:\n  heartbeat: {heartbeat}ms"),
            format!("  election_timeout: {timeout}-{}ms", timeout.saturating_mul(2)),
            format!("  command_max: {}", command.0),
            "  snapshot: {entries: 1g, bytes: 128MiB} # The history makes a snapshot large."
                .to_owned(),
            format!("storage:\n  dir: {NODE_DIR}\n  history: 1GiB\n  history_saved: 64MiB"),
        ];
        if let Some(value) = self.value("quota-backend-bytes") {
            let bytes = value.parse::<i64>().ok();
            let bytes = bytes.ok_or_else(|| invalid("quota-backend-bytes", value, "a number"))?;
            // 0 asks for the default, and a negative number for no quota.
            lines
                .extend((bytes > 0).then(|| format!("  quota: {}", bytes.clamp(4 << 10, 1 << 50))));
        }
        lines.push(format!("etcd:\n  request_max: {request}"));
        lines.push(format!("  operations_max: {}", self.positive("max-txn-ops", 128)?));
        lines.extend(self.duration("watch-progress-notify-interval", "progress_interval")?);
        lines.extend(self.retention()?);
        Ok(lines.join("\n") + "\n")
    }

    /// Returns the line for automatic compaction, if it is on.
    fn retention(&self) -> Result<Option<String>, Failure> {
        const FLAG: &str = "auto-compaction-retention";
        let mode = self.choice("auto-compaction-mode", &["periodic", "revision"])?;
        let value = self.value(FLAG).unwrap_or("0");
        match (mode, value.parse::<u64>()) {
            (_, Ok(0)) => Ok(None),
            ("revision", Ok(count)) => Ok(Some(format!("  keep_revisions: {count}"))),
            ("revision", Err(_)) => Err(invalid(FLAG, value, "a number of revisions")),
            (_, Ok(hours)) => Ok(Some(format!("  keep_age: {hours}h"))),
            (_, Err(_)) => self.duration(FLAG, "keep_age"),
        }
    }

    /// Returns the line with this key for a flag with a duration, unless the duration is 0.
    fn duration(&self, flag: &str, key: &str) -> Result<Option<String>, Failure> {
        let Some(value) = self.value(flag).filter(|value| *value != "0") else { return Ok(None) };
        let time = parse_duration(value).ok();
        let time = time.ok_or_else(|| invalid(flag, value, "a duration such as 30s or 1h30m"))?;
        let raised = HumanDuration(time.max(Duration::from_millis(100)));
        Ok((!time.is_zero()).then(|| format!("  {key}: {raised}")))
    }

    fn positive(&self, flag: &str, default: u64) -> Result<u64, Failure> {
        let Some(value) = self.value(flag) else { return Ok(default) };
        let number = value.parse().ok().filter(|&number| number > 0);
        number.ok_or_else(|| invalid(flag, value, "a number from 1 on"))
    }

    /// The addresses in a flag with URLs, as `host:port`.
    fn addresses(&self, flag: &str) -> Result<Vec<String>, Failure> {
        items(self.value(flag).unwrap_or_default()).map(|url| address_of(flag, url)).collect()
    }
}

const DEFAULT_PEER: &str = "localhost:2380";
const DEFAULT_CLIENT: &str = "localhost:2379";

/// Refuses a directory with a cluster file that must not be replaced.
fn refuse_foreign_file(dir: &Path) -> Result<(), Failure> {
    // The file is not synced, so it can be empty or zeroed after a power loss.
    let text = fs::read(dir.join(FILE)).unwrap_or_default();
    if text.first().is_some_and(|&byte| byte != 0) && !text.starts_with(FIRST_LINE.as_bytes()) {
        let error = format!("{} was not written from etcd's flags", dir.join(FILE).display());
        return Err(Failure::usage(error).hint("move this file away, or use another --data-dir"));
    }
    // `raft-server certs` adds TLS to the file. A new file would switch it off again.
    let is_edited = |it: ClusterSpec| matches!(it.tls, TlsMode::On(_)) || it.access.is_some();
    if ClusterSpec::load(&dir.join(FILE)).is_ok_and(is_edited) {
        let file = dir.join(FILE);
        let error =
            format!("{} has `tls.dir` or `access`, which etcd's flags cannot set", file.display());
        let hint = format!("start the node with `raft-server --id N --config {}`", file.display());
        return Err(Failure::usage(error).hint(hint));
    }
    Ok(())
}

pub(super) fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty())
}

fn address_of(flag: &str, url: &str) -> Result<String, Failure> {
    split_url(url)
        .map(|(_scheme, address)| address.to_owned())
        .ok_or_else(|| invalid(flag, url, "a URL such as http://10.0.0.1:2379"))
}

fn host_and_port(address: &str) -> (Option<IpAddr>, &str) {
    let (host, port) = address.rsplit_once(':').unwrap_or_default();
    (host.trim_matches(['[', ']']).parse().ok(), port)
}

fn is_unspecified(address: &str) -> bool {
    host_and_port(address).0.is_some_and(|ip| ip.is_unspecified())
}

/// Whether two addresses can be equal after a lookup of their host names.
fn may_be_same(one: &str, other: &str) -> bool {
    let ((ip, port), (other_ip, other_port)) = (host_and_port(one), host_and_port(other));
    port == other_port && (ip == other_ip || ip.is_none() || other_ip.is_none())
}

fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}
