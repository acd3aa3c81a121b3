//! Decides whether a process with an empty data directory bootstraps a cluster or joins one, and
//! which URLs a member advertises.

use raft_api::NodeId;
use raft_api::pb::{ClusterMember, ClusterMembers, MemberRecord};
use raft_config::ClusterSpec;
use raft_console::exit::Failure;

use super::table::DISCOVERY;
use super::urls::{split_list, unix_path};
use super::{Flags, StoredMember};
use raft_etcd::split_url;

const MEMBER_ADD_HINT: &str = "run `etcdctl member add NAME --peer-urls URL`, and start the member with the variables that \
     this command prints";

/// How a process with an empty directory becomes a member.
#[derive(Debug, PartialEq, Eq)]
pub enum FirstStart {
    /// The process bootstraps the cluster as an initial member.
    Found,
    /// The process is an initial member that starts after the cluster was bootstrapped. It adopts
    /// the running cluster's name, because its own flags would yield a different one.
    Late(StoredMember),
    /// The process waits for a leader to replicate the log to it.
    Join(StoredMember),
}

impl Flags {
    /// Whether the flags specify an existing cluster.
    pub fn expects_cluster(&self) -> Result<bool, Failure> {
        Ok(self.choice("initial-cluster-state", &["new", "existing"])? == "existing")
    }

    /// Rejects discovery flags on first start. If they were ignored, each member would bootstrap a
    /// separate cluster. As in etcd, a restart does not need discovery.
    pub(super) fn reject_discovery(&self) -> Result<(), Failure> {
        match DISCOVERY.split(' ').find(|flag| self.value(flag).is_some()) {
            Some(flag) if !self.node_dir().join("IDENTITY").exists() => {
                let error = format!("--{flag} is not supported");
                Err(Failure::usage(error).hint("list all members in --initial-cluster"))
            }
            _ => Ok(()),
        }
    }

    /// The provisional settings and ID used to contact the other nodes before the first start. A
    /// running cluster may use different IDs.
    pub fn draft(&self) -> Result<(ClusterSpec, NodeId), Failure> {
        let (member, names) = self.initial_member()?;
        if self.expects_cluster()? && member.peers.len() == 1 {
            let error =
                "--initial-cluster-state is existing, but --initial-cluster has no other member";
            return Err(Failure::usage(error).hint(MEMBER_ADD_HINT));
        }
        let (config, _) = self.render_file(&member, &names)?;
        Ok((config, member.id))
    }

    /// Decides how the process becomes a member. `response` is another node's member list, or the
    /// reason why no node responded.
    pub fn first_start(
        &self,
        response: Result<ClusterMembers, String>,
    ) -> Result<FirstStart, Failure> {
        let (initial, _names) = self.initial_member()?;
        let cluster = match response {
            Ok(cluster) => cluster,
            Err(reason) if self.expects_cluster()? => {
                let error = format!("no other member of --initial-cluster responded: {reason}");
                return Err(Failure::usage(error).hint(
                    "start the other members first. A new cluster needs --initial-cluster-state new",
                ));
            }
            Err(_) => return Ok(FirstStart::Found),
        };
        let address = &initial.peers[&initial.id];
        let is_initial_cluster = cluster.cluster == initial.cluster;
        // `member add` may have listed the URLs in a different order.
        let urls = self.own_urls().peer_urls;
        let is_local = |peer: &str| {
            peer == address
                || urls.iter().filter_map(|url| split_url(url)).any(|(_, address)| address == peer)
        };
        let local_member = cluster.members.iter().find(|member| is_local(&member.record().peer));

        // A member publishes its name once it is running.
        let has_run = |member: &ClusterMember| !member.record().name.is_empty();
        match local_member {
            Some(member) if !member.is_initial && !has_run(member) => {
                Ok(FirstStart::Join(StoredMember::from_cluster(&cluster, NodeId(member.id))))
            }
            // The member has lost its data, and the leader will readmit it. A restored member
            // expects the data of its snapshot instead.
            Some(member) if member.record().name == self.name() && !self.is_restored => {
                let id = member.id;
                tracing::warn!(
                    data_dir = %self.data_dir().display(),
                    "member {id:x} has run before, but has no data: rejoining its cluster"
                );
                Ok(FirstStart::Join(StoredMember::from_cluster(&cluster, NodeId(id))))
            }
            // Prevent split brain: the running cluster may hold the data, for example from a
            // snapshot.
            _ if !is_initial_cluster && !self.expects_cluster()? => {
                let error = "a member of --initial-cluster is already running in a cluster that was not \
                     bootstrapped with this list and token";
                Err(Failure::usage(error).hint(format!(
                    "to join it, {MEMBER_ADD_HINT}. All members of a new cluster need the same \
                     flags"
                )))
            }
            Some(member) if has_run(member) => {
                let id = member.id;
                let name = member.record().name.escape_debug();
                let error =
                    format!("{address} belongs to member {id:x} ({name}), which has run before");
                Err(Failure::usage(error).hint(format!(
                    "check --name and --data-dir. To replace that member, run `etcdctl member \
                     remove {id:x}`. Then {MEMBER_ADD_HINT}"
                )))
            }
            Some(_) if is_initial_cluster => Ok(FirstStart::Found),
            // Until the process has received the log, it treats the current members as the initial
            // ones. This arm therefore requires that none of them was added later.
            Some(local_member) if cluster.members.iter().all(|member| member.is_initial) => {
                Ok(FirstStart::Late(StoredMember::from_cluster(&cluster, NodeId(local_member.id))))
            }
            Some(ClusterMember { id, .. }) => {
                let error = format!("{address} is an initial member that has never started");
                Err(Failure::usage(error).hint(format!(
                    "start it with the cluster's original --initial-cluster and \
                     --initial-cluster-token, or run `etcdctl member remove {id:x}`. \
                     Then {MEMBER_ADD_HINT}"
                )))
            }
            None => {
                let error = format!("the existing cluster has no member at {address}");
                Err(Failure::usage(error).hint(MEMBER_ADD_HINT))
            }
        }
    }

    /// This member's peer and client URLs, as specified by the flags.
    pub fn own_urls(&self) -> MemberRecord {
        let all = |flag| split_list(self.value(flag).unwrap_or_default()).map(str::to_owned);
        let prefix = format!("{}=", self.name());
        let listed =
            all("initial-cluster").filter_map(|item| Some(item.strip_prefix(&prefix)?.into()));
        let mut peer_urls: Vec<String> = listed.collect();
        if peer_urls.is_empty() {
            peer_urls.extend(all("initial-advertise-peer-urls"));
        }
        // Bootstrap flags are not validated on restart.
        peer_urls.retain(|url| split_url(url).is_some());
        let mut client_urls: Vec<String> = all("advertise-client-urls").collect();
        if client_urls.is_empty() {
            client_urls.extend(all("listen-client-urls").next());
        }
        client_urls.retain(|url| split_url(url).is_some() || unix_path(url).is_some());
        MemberRecord { peer_urls, client_urls, ..MemberRecord::default() }
    }
}

impl StoredMember {
    /// The member `id` of this cluster.
    pub(super) fn from_cluster(cluster: &ClusterMembers, id: NodeId) -> Self {
        let addressable = cluster.members.iter().filter(|member| !member.record().peer.is_empty());
        let peers =
            addressable.map(|member| (NodeId(member.id), member.record().peer.clone())).collect();
        Self { cluster: cluster.cluster.clone(), id, peers }
    }
}
