//! Cluster membership and reconfiguration.

mod change;
mod plan;
mod queries;

use std::collections::BTreeMap;
use std::fmt;

use raft_api::pb;

pub use change::{ChangeError, Changed, MembershipChange, Refused, Safeguards};
pub use plan::{Edit, PlanError, edited};
pub use queries::Lagging;

/// The role of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum MemberRole {
    /// Counts towards the quorum.
    Voter,
    /// Receives the log, but does not vote.
    Learner,
    /// A voter being removed or demoted by the current joint configuration.
    Outgoing,
}

/// A member and its addresses, each as `host:port`. An address is empty if it is not known.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Member {
    /// The node's ID.
    pub id: u64,
    /// The member's role.
    pub role: MemberRole,
    /// The peer address.
    pub peer: String,
    /// The client address.
    pub client: String,
    /// The health check address.
    pub http: String,
}

/// The configuration, as a leader reported it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Configuration {
    /// The cluster's name.
    pub cluster: String,
    /// All members, by ascending ID.
    pub members: Vec<Member>,
    /// Whether this is a joint configuration, between an old and a new configuration.
    pub is_joint: bool,
    /// The leader according to the responding node, or 0 if unknown.
    pub leader: u64,
    /// The term of the responding node.
    pub term: u64,
}

/// The effect of a change on a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Difference {
    /// The member is unchanged.
    Same(Member),
    /// The member is added.
    Added(Member),
    /// The member is removed.
    Removed(Member),
    /// The member's role or addresses change.
    Altered {
        /// The member before the change.
        before: Member,
        /// The member after the change.
        after: Member,
    },
}

impl Difference {
    /// Whether the member changes.
    pub fn is_change(&self) -> bool {
        !matches!(self, Self::Same(_))
    }
}

impl fmt::Display for MemberRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Voter => "voter",
            Self::Learner => "learner",
            Self::Outgoing => "outgoing",
        })
    }
}

impl Member {
    /// A member with these peer, client and HTTP addresses.
    pub fn new(id: u64, role: MemberRole, peer: String, client: String, http: String) -> Self {
        Self { id, role, peer, client, http }
    }

    /// Sets the role.
    #[must_use]
    pub fn with_role(self, role: MemberRole) -> Self {
        Self { role, ..self }
    }

    /// The peer, client and HTTP address.
    pub fn addresses(&self) -> [&str; 3] {
        [&self.peer, &self.client, &self.http]
    }

    /// Fills in empty addresses from `before`.
    fn with_defaults_from(&self, before: &Self) -> Self {
        let or = |new: &String, old: &String| if new.is_empty() { old } else { new }.clone();
        Self {
            id: self.id,
            role: self.role,
            peer: or(&self.peer, &before.peer),
            client: or(&self.client, &before.client),
            http: or(&self.http, &before.http),
        }
    }
}

impl Configuration {
    /// The member with this ID.
    pub fn member(&self, id: u64) -> Option<&Member> {
        self.members.iter().find(|member| member.id == id)
    }
}

/// Converts a node's response.
pub fn configuration_of(response: pb::GetConfigurationResponse) -> Configuration {
    let mut members: Vec<Member> = response.members.into_iter().map(member_from_wire).collect();
    members.sort_by_key(|member| member.id);
    Configuration {
        cluster: response.cluster,
        members,
        is_joint: response.joint,
        leader: response.leader_id,
        term: response.term,
    }
}

/// The difference between `base` and `target` for each member.
fn differences(base: &[Member], target: &[Member]) -> Vec<Difference> {
    let mut pairs: BTreeMap<u64, [Option<&Member>; 2]> = BTreeMap::new();
    for (position, list) in [base, target].into_iter().enumerate() {
        for member in list {
            pairs.entry(member.id).or_default()[position] = Some(member);
        }
    }
    let difference = |pair: [Option<&Member>; 2]| match pair {
        [Some(before), Some(after)] => {
            let after = Member::with_defaults_from(after, before);
            if *before == after {
                Some(Difference::Same(after))
            } else {
                Some(Difference::Altered { before: before.clone(), after })
            }
        }
        [Some(before), None] => Some(Difference::Removed(before.clone())),
        [None, Some(after)] => Some(Difference::Added(after.clone())),
        [None, None] => None,
    };
    pairs.into_values().filter_map(difference).collect()
}

fn member_from_wire(member: pb::Member) -> Member {
    let role = match member.role() {
        pb::MemberRole::Voter => MemberRole::Voter,
        pb::MemberRole::Learner => MemberRole::Learner,
        pb::MemberRole::Outgoing => MemberRole::Outgoing,
    };
    let pb::Member { id, peer_addr, client_addr, http_addr, .. } = member;
    Member { id, role, peer: peer_addr, client: client_addr, http: http_addr }
}

fn member_to_wire(member: &Member) -> pb::Member {
    let role = match member.role {
        MemberRole::Voter => pb::MemberRole::Voter,
        MemberRole::Learner => pb::MemberRole::Learner,
        MemberRole::Outgoing => pb::MemberRole::Outgoing,
    };
    pb::Member {
        id: member.id,
        peer_addr: member.peer.clone(),
        client_addr: member.client.clone(),
        role: role.into(),
        http_addr: member.http.clone(),
    }
}

/// Test fixtures for this module and its submodules.
#[cfg(test)]
mod samples {
    use super::{Configuration, Member, MemberRole};

    pub(super) fn member(id: u64, role: MemberRole) -> Member {
        let addr = |offset: u64| format!("127.0.0.1:{}", 7000 + offset + id);
        Member { id, role, peer: addr(0), client: addr(100), http: addr(200) }
    }

    pub(super) fn members(voters: &[u64], learners: &[u64], outgoing: &[u64]) -> Vec<Member> {
        let with_role =
            |ids: &[u64], role| ids.iter().map(|&id| member(id, role)).collect::<Vec<_>>();
        let mut all = with_role(voters, MemberRole::Voter);
        all.extend(with_role(learners, MemberRole::Learner));
        all.extend(with_role(outgoing, MemberRole::Outgoing));
        all.sort_by_key(|member| member.id);
        all
    }

    pub(super) fn configuration(members: Vec<Member>, is_joint: bool) -> Configuration {
        Configuration { cluster: "test".to_owned(), members, is_joint, leader: 1, term: 1 }
    }
}

#[cfg(test)]
mod tests {
    use super::samples::{member, members};
    use super::*;

    #[test]
    fn differences_cover_the_members_of_both_sides() {
        let base = members(&[1, 2], &[3], &[]);
        let mut target = members(&[1, 3, 4], &[], &[]);
        let found = differences(&base, &target);
        let [one, two, three, four] = &*found else { panic!("{found:?}") };
        assert_eq!(*one, Difference::Same(base[0].clone()));
        assert_eq!(*two, Difference::Removed(base[1].clone()));
        let after = member(3, MemberRole::Voter);
        assert_eq!(*three, Difference::Altered { before: base[2].clone(), after });
        assert_eq!(*four, Difference::Added(target[2].clone()));
        // A missing address keeps its old value. A new address is a change.
        target[0].http.clear();
        assert_eq!(differences(&base, &target)[0], *one);
        target[0].peer = "10.0.0.1:7001".to_owned();
        assert!(differences(&base, &target)[0].is_change());
    }
}
