//! Follows peer URLs that an operator has changed in the flags.
//!
//! The flags disagree with the membership if the members have moved, but also if the flags are
//! stale, as after `etcdctl member update`. To tell these apart, the cluster file ends with the
//! *baseline*: each member's addresses in the flags when they last agreed with the membership, or
//! when they were first seen. Only addresses that differ from the baseline are followed.

use std::collections::BTreeMap;
use std::fs;

use raft_api::NodeId;
use raft_api::pb::ClusterMembers;
use raft_config::ClusterSpec;
use raft_console::exit::Failure;
use serde_json::json;

use super::cluster_file::FILE;
use super::urls::{PEER_PORT, may_be_equal, split_list, url_to_address};
use super::{Flags, StoredMember};

const BASELINE_PREFIX: &str = "# Peer addresses last seen in the flags: ";

/// Each member's peer addresses, by name.
type Addresses = BTreeMap<String, Vec<String>>;

/// Queries the members at these addresses once.
type Query<'a> = &'a dyn Fn(&ClusterSpec, &[String]) -> Result<Option<ClusterMembers>, Failure>;

impl Flags {
    /// Updates the peers of a restarted member from its last cluster file, and then from the flags
    /// that have changed.
    pub(crate) fn update_peers(
        &self,
        member: &mut StoredMember,
        query: Query<'_>,
    ) -> Result<(), Failure> {
        // During its last run, the member rewrote this file after each membership change.
        if let Some(previous) = self.previous_file(member) {
            member.peers = previous.nodes.into_iter().map(|node| (node.id, node.peer)).collect();
        }
        let mut names = self.known_names(member);
        names.insert(member.id, self.name().to_owned());
        let given = self.given_addresses();
        let baseline = self.baseline(member);

        let mut moved = BTreeMap::new();
        for (&id, name) in &names {
            let Some(addresses) = given.get(name) else { continue };
            let Some(old) = member.peers.get(&id).filter(|old| !addresses.contains(old)) else {
                continue;
            };
            let new = &addresses[0];
            let is_followed = baseline.get(name) != Some(addresses)
                && (id != member.id || self.may_move(member, &names, new, query)?);
            if is_followed {
                log_move(id, name, old, new);
                moved.insert(id, new.clone());
            } else {
                self.log_disagreement(id, name, old, new);
            }
        }
        member.peers.extend(moved);
        Ok(())
    }

    /// The last line of the cluster file. `confirmed` holds the peer addresses in the Raft log, by
    /// name.
    pub(super) fn baseline_line(
        &self,
        member: &StoredMember,
        confirmed: &BTreeMap<&str, &String>,
    ) -> String {
        let mut baseline = self.baseline(member);
        baseline.extend(self.given_addresses().into_iter().filter(|(name, addresses)| {
            confirmed.get(name.as_str()).is_some_and(|address| addresses.contains(address))
        }));
        format!("{BASELINE_PREFIX}{}\n", json!(baseline))
    }

    /// Whether this member may advertise `new`. If the others have a leader at their old addresses,
    /// they would reject it there, unless `member update` has told them.
    fn may_move(
        &self,
        member: &StoredMember,
        names: &BTreeMap<NodeId, String>,
        new: &str,
        query: Query<'_>,
    ) -> Result<bool, Failure> {
        let (config, _) = self.render(member, names)?;
        let others = member.peers.iter().filter(|(id, _)| **id != member.id);
        let addresses: Vec<_> = others.map(|(_, address)| address.clone()).collect();
        let running = query(&config, &addresses)?
            .filter(|cluster| cluster.is_current && cluster.cluster == member.cluster);
        let Some(cluster) = running else { return Ok(true) };
        let own = cluster.members.iter().find(|listed| listed.id == member.id.0);
        Ok(own.is_some_and(|listed| listed.record().peer == new))
    }

    /// The baseline in the member's cluster file. Without one, no flag counts as changed.
    fn baseline(&self, member: &StoredMember) -> Addresses {
        let stored = || {
            self.previous_file(member)?;
            let text = fs::read_to_string(self.data_dir().join(FILE)).ok()?;
            let line = text.lines().find_map(|line| line.strip_prefix(BASELINE_PREFIX))?;
            serde_json::from_str(line).ok()
        };
        stored().unwrap_or_else(|| self.given_addresses())
    }

    /// The peer addresses in the flags. As in etcd, a restart does not require them to be valid.
    fn given_addresses(&self) -> Addresses {
        let mut given = Addresses::new();
        for item in split_list(self.value("initial-cluster").unwrap_or_default()) {
            if let Some((name, url)) = item.split_once('=')
                && let Ok(address) = url_to_address("initial-cluster", url, PEER_PORT)
            {
                given.entry(name.to_owned()).or_default().push(address);
            }
        }
        let own = self.addresses("initial-advertise-peer-urls", PEER_PORT).unwrap_or_default();
        let is_listed = given.get(self.name()).is_some_and(|listed| {
            listed.iter().any(|one| own.iter().any(|other| may_be_equal(one, other)))
        });
        if !own.is_empty() && !is_listed {
            given.insert(self.name().to_owned(), own);
        }
        given
    }

    fn log_disagreement(&self, id: NodeId, name: &str, old: &str, new: &str) {
        let id = id.0;
        let file = self.data_dir().join(FILE);
        tracing::warn!(
            "the flags list {name} at {new}, but its peer address remains {old}. If it has not \
             moved, correct --initial-cluster and --initial-advertise-peer-urls. Otherwise run \
             `etcdctl member update {id:x} --peer-urls URL`. Without a quorum, first correct the \
             address in {} on each stopped member",
            file.display()
        );
    }
}

fn log_move(id: NodeId, name: &str, old: &str, new: &str) {
    let id = id.0;
    tracing::warn!(
        "following the flags, which have moved {name} from {old} to {new}. Record the move with \
         `etcdctl member update {id:x} --peer-urls URL`"
    );
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::super::tests::{cluster_of, flags};
    use super::*;

    const OLD: [&str; 3] = ["h1:1", "h2:1", "h3:1"];
    const NEW: [&str; 3] = ["h4:1", "h5:1", "h6:1"];

    fn flags_with(dir: &Path, [a, b, c]: [&str; 3]) -> Flags {
        let list = format!("a=http://{a},b=http://{b},c=http://{c}");
        flags(&format!("--name a --data-dir {} --initial-cluster {list}", dir.display()), "")
            .unwrap()
    }

    fn members(given: &Flags, [a, b, c]: [&str; 3]) -> ClusterMembers {
        let name = given.member_in_file().unwrap().cluster;
        let cluster = cluster_of(&name, &[(1, a, "a"), (2, b, "b"), (3, c, "c")]);
        ClusterMembers { is_current: true, ..cluster }
    }

    /// Starts member `a`, and returns the peer addresses that it uses. `running` holds those of a
    /// cluster that responds.
    fn restart(given: &Flags, running: Option<[&str; 3]>) -> Vec<String> {
        let mut member = given.member_in_file().unwrap();
        let response = running.map(|addresses| members(given, addresses));
        given.update_peers(&mut member, &|_, _| Ok(response.clone())).unwrap();
        let (config, _) = given.write_cluster_file(Some(member)).unwrap();
        config.nodes.into_iter().map(|node| node.peer).collect()
    }

    /// The running member finds these addresses in its log.
    fn apply(given: &Flags, addresses: [&str; 3]) {
        given.update_cluster_file(&members(given, addresses), NodeId(1)).unwrap();
    }

    fn bootstrapped() -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        flags_with(dir.path(), OLD).write_cluster_file(None).unwrap();
        dir
    }

    #[test]
    fn changed_flags_are_followed_until_the_membership_has_agreed() {
        let dir = bootstrapped();
        let given = flags_with(dir.path(), NEW);
        // The first start fails before it reads the log.
        assert_eq!(restart(&given, None), NEW);
        for _ in 0..2 {
            assert_eq!(restart(&given, None), NEW);
            apply(&given, OLD);
        }
        apply(&given, NEW);
        apply(&given, OLD);
        assert_eq!(restart(&given, None), OLD);
    }

    #[test]
    fn stale_flags_are_not_followed() {
        let dir = bootstrapped();
        let given = flags_with(dir.path(), OLD);
        apply(&given, NEW);
        assert_eq!(restart(&given, None), NEW);
    }

    #[test]
    fn flags_are_not_followed_without_a_baseline() {
        let dir = bootstrapped();
        let file = dir.path().join(FILE);
        let text = fs::read_to_string(&file).unwrap();
        let (older, _) = text.split_once(BASELINE_PREFIX).unwrap();
        fs::write(&file, older).unwrap();
        let given = flags_with(dir.path(), NEW);
        assert_eq!(restart(&given, None), OLD);

        // The repair that the warning names.
        let text = fs::read_to_string(&file).unwrap();
        fs::write(&file, text.replace("'h2:1'", "'h5:1'")).unwrap();
        assert_eq!(restart(&given, None), ["h1:1", "h5:1", "h3:1"]);
    }

    #[test]
    fn a_member_keeps_the_address_at_which_a_running_cluster_expects_it() {
        let dir = bootstrapped();
        let given = flags_with(dir.path(), NEW);
        assert_eq!(restart(&given, Some(OLD))[0], OLD[0]);
        assert_eq!(restart(&given, Some(NEW))[0], NEW[0]);
    }
}
