//! Finds everything in a member's settings that would fail after a migration from etcd.

use std::ffi::OsString;

use raft_api::NodeId;
use raft_config::ClusterSpec;
use raft_console::exit::Failure;

use super::cluster_file::FILE;
use super::data_dir::is_node_dir;
use super::urls::{PEER_PORT, may_be_equal, url_to_address};
use super::{Environment, Flags, read_sources, sources};
use raft_etcd::snapshot::EtcdMember;

/// A member's settings, as far as they are valid.
#[derive(Debug)]
pub(crate) struct Rehearsal {
    /// The settings in etcd's terms.
    pub(crate) flags: Flags,
    /// The valid sections of the cluster file, and the member's ID in it.
    pub(crate) config: Option<(ClusterSpec, NodeId)>,
    /// What would prevent the member from starting, or from joining the others.
    pub(crate) problems: Vec<Failure>,
}

impl Rehearsal {
    /// Reads the settings like [`super::parse`], but continues after an invalid one. `members` are
    /// those of the etcd cluster. Writes nothing.
    pub(crate) fn new(
        arguments: &[OsString],
        environment: &Environment,
        members: &[EtcdMember],
    ) -> Result<Self, Failure> {
        let (mut flags, mut problems) =
            read_sources(sources::command_line(arguments)?, environment)?;
        let are_flags_valid = problems.is_empty();
        let config = match flags.initial_member() {
            Ok((member, names)) => match flags.render(&member, &names) {
                Ok((config, _)) => Some((config, member.id)),
                Err(error) => {
                    // An invalid flag has been reported already.
                    problems.extend(are_flags_valid.then_some(error));
                    flags.valid_sections(flags.nodes(&member, &names).ok().zip(Some(member.id)))
                }
            },
            Err(error) => {
                problems.push(error);
                flags.valid_sections(None)
            }
        };
        problems.extend(flags.check_member_list(members).err());
        problems.extend(flags.check_data_dir().and_then(|()| flags.check_unused()).err());
        if flags.expects_cluster().is_ok_and(|expects| !expects) {
            let warning = "without --initial-cluster-state existing, members that have no data yet \
                           can bootstrap an empty cluster";
            flags.warnings.push(warning.to_owned());
        }
        Ok(Self { flags, config, problems })
    }
}

impl Flags {
    /// The sections that determine the certificates and the quota, without the invalid ones.
    fn valid_sections(&self, nodes: Option<(String, NodeId)>) -> Option<(ClusterSpec, NodeId)> {
        let (nodes, id) = nodes.unwrap_or_else(|| ("nodes: [{id: 1}]\n".to_owned(), NodeId(1)));
        let sections = [self.storage(), self.auth_section(), self.tls_section()];
        let text = nodes + &sections.into_iter().flatten().collect::<String>();
        ClusterSpec::of_text(&self.data_dir().join(FILE), &text).ok().zip(Some(id))
    }

    /// Any member may import the data, and the others look for it in `--initial-cluster`. etcd
    /// ignores that list after its first start, so it is often outdated.
    fn check_member_list(&self, members: &[EtcdMember]) -> Result<(), Failure> {
        let Ok(listed) = self.initial_cluster() else { return Ok(()) };
        let is_listed = |url: &String| {
            let address = url_to_address("initial-cluster", url, PEER_PORT);
            address.is_ok_and(|address| listed.values().any(|other| may_be_equal(other, &address)))
        };
        let missing = members.iter().filter(|member| !member.peer_urls.iter().any(is_listed));
        let missing: Vec<_> = missing.filter_map(|member| member.peer_urls.first()).collect();
        if members.len() < 2 || missing.is_empty() {
            return Ok(());
        }
        let urls: Vec<_> = missing.iter().map(|url| url.escape_debug().to_string()).collect();
        Err(Failure::usage(format!("--initial-cluster does not list {}", urls.join(" or ")))
            .hint("list every member of `etcdctl member list` as NAME=PEER_URL"))
    }

    /// A member would serve the data of an earlier attempt instead of joining the new cluster.
    fn check_unused(&self) -> Result<(), Failure> {
        if !is_node_dir(&self.node_dir()) {
            return Ok(());
        }
        let error = format!(
            "{} already contains member data, or an unfinished restore",
            self.data_dir().display()
        );
        Err(Failure::usage(error).hint("if it is from an aborted migration, move it aside"))
    }
}
