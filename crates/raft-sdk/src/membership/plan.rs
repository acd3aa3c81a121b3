//! Computes a target configuration from per-member edits.

use std::collections::{BTreeMap, BTreeSet};

use raft_api::{MEMBERS_MAX, address};

use super::{Configuration, Member, MemberRole};

/// An edit of one member. A configuration change may contain only one edit for each member.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Edit {
    /// Adds a member with this role, or gives this role to an existing member.
    Add(Member),
    /// Removes a member.
    Remove(u64),
    /// Makes a learner a voter.
    Promote(u64),
    /// Makes a voter a learner.
    Demote(u64),
}

/// Why edits are invalid.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PlanError {
    /// The ID is 0, but IDs start at 1.
    #[error("0 is not a valid node ID")]
    NoId,
    /// Two edits refer to the same member.
    #[error("n{0} is specified twice")]
    Twice(u64),
    /// The member to remove, promote or demote does not exist.
    #[error("n{0} is not a member")]
    NotAMember(u64),
    /// The member already has the requested role.
    #[error("n{id} is already a {role}")]
    AlreadyThat {
        /// The member.
        id: u64,
        /// Its current role, which equals the requested role.
        role: MemberRole,
    },
    /// The current configuration is joint, so another change is in progress.
    #[error("another change is in progress")]
    UnderWay,
    /// The new configuration would have no voter.
    #[error("the cluster would have no voter")]
    NoVoter,
    /// The new configuration would exceed the maximum cluster size.
    #[error("too many members: {count}, the maximum is {MEMBERS_MAX}")]
    TooMany {
        /// The number of members.
        count: usize,
    },
    /// An address is invalid.
    #[error("n{id}: {why}")]
    BadAddress {
        /// The member.
        id: u64,
        /// The invalid address, and the reason.
        why: String,
    },
    /// Two members, or two services of the same member, would have the same address.
    #[error("n{first} and n{second} would share the address {addr}")]
    SharedAddress {
        /// A member with this address.
        first: u64,
        /// The other member, or the same member again.
        second: u64,
        /// The address.
        addr: String,
    },
}

impl Edit {
    fn id(&self) -> u64 {
        match self {
            Self::Add(member) => member.id,
            Self::Remove(id) | Self::Promote(id) | Self::Demote(id) => *id,
        }
    }
}

/// The members after these edits. `base` must not be a joint configuration.
pub fn edited(base: &Configuration, edits: &[Edit]) -> Result<Vec<Member>, PlanError> {
    let mut edited_ids = BTreeSet::new();
    if let Some(edit) = edits.iter().find(|edit| !edited_ids.insert(edit.id())) {
        return Err(PlanError::Twice(edit.id()));
    }
    let mut members: BTreeMap<u64, Member> =
        base.members.iter().map(|member| (member.id, member.clone())).collect();
    for edit in edits {
        match edit {
            Edit::Add(new) => {
                let id = new.id;
                let role = new.role;
                let before = members.get(&id);
                if before.is_some_and(|before| before.role == role) {
                    return Err(PlanError::AlreadyThat { id, role });
                }
                let member = match before {
                    Some(old) => new.with_defaults_from(old),
                    None => new.clone(),
                };
                members.insert(id, member);
            }
            Edit::Remove(id) => {
                members.remove(id).ok_or(PlanError::NotAMember(*id))?;
            }
            Edit::Promote(id) => set_role(&mut members, *id, MemberRole::Voter)?,
            Edit::Demote(id) => set_role(&mut members, *id, MemberRole::Learner)?,
        }
    }
    let members: Vec<Member> = members.into_values().collect();
    check(&members)?;
    Ok(members)
}

fn set_role(
    members: &mut BTreeMap<u64, Member>,
    id: u64,
    role: MemberRole,
) -> Result<(), PlanError> {
    let member = members.get_mut(&id).ok_or(PlanError::NotAMember(id))?;
    if member.role == role {
        return Err(PlanError::AlreadyThat { id, role });
    }
    member.role = role;
    Ok(())
}

/// Checks whether a cluster can consist of these members.
pub(super) fn check(members: &[Member]) -> Result<(), PlanError> {
    if members.len() > MEMBERS_MAX {
        return Err(PlanError::TooMany { count: members.len() });
    }
    let mut ids = BTreeSet::new();
    let mut owners: BTreeMap<String, u64> = BTreeMap::new();
    for member in members {
        if member.id == 0 {
            return Err(PlanError::NoId);
        }
        if !ids.insert(member.id) {
            return Err(PlanError::Twice(member.id));
        }
        if member.role == MemberRole::Outgoing {
            return Err(PlanError::UnderWay);
        }
        for addr in member.addresses().into_iter().filter(|addr| !addr.is_empty()) {
            let bad = |why| PlanError::BadAddress { id: member.id, why };
            address::check(addr).map_err(bad)?;
            let normalized = addr.to_ascii_lowercase().replace("localhost:", "127.0.0.1:");
            if let Some(first) = owners.insert(normalized, member.id) {
                return Err(PlanError::SharedAddress {
                    first,
                    second: member.id,
                    addr: addr.to_owned(),
                });
            }
        }
    }
    if members.iter().any(|member| member.role == MemberRole::Voter) {
        Ok(())
    } else {
        Err(PlanError::NoVoter)
    }
}

#[cfg(test)]
mod tests {
    use super::super::samples::{configuration, member, members};
    use super::*;

    fn base() -> Configuration {
        configuration(members(&[1, 2, 3], &[4], &[]), false)
    }

    fn add(id: u64, role: MemberRole) -> Edit {
        Edit::Add(member(id, role))
    }

    #[test]
    fn edits_are_applied_together() {
        let edits = [add(5, MemberRole::Voter), Edit::Remove(2), Edit::Promote(4), Edit::Demote(3)];
        assert_eq!(edited(&base(), &edits), Ok(members(&[1, 4, 5], &[3], &[])));
        assert_eq!(edited(&base(), &[]), Ok(base().members));
        let all = [1, 2, 3].map(Edit::Remove);
        let new = [5, 6, 7].map(|id| add(id, MemberRole::Voter));
        let swapped = edited(&base(), &[&all[..], &new].concat());
        assert_eq!(swapped, Ok(members(&[5, 6, 7], &[4], &[])));
    }

    /// A new member that did not catch up in time is a learner. Adding it again makes it a voter.
    #[test]
    fn adding_a_learner_as_a_voter_promotes_it() {
        let bare = Member { peer: String::new(), ..member(4, MemberRole::Voter) };
        let voters = members(&[1, 2, 3, 4], &[], &[]);
        assert_eq!(edited(&base(), &[Edit::Add(bare)]), Ok(voters));
    }

    #[test]
    fn invalid_edits_have_distinct_errors() {
        let voter = MemberRole::Voter;
        let learner = MemberRole::Learner;
        let shared = Member { http: "LOCALHOST:7103".to_owned(), ..member(5, voter) };
        let inward = Member { http: "127.0.0.1:7005".to_owned(), ..member(5, voter) };
        let table = [
            (vec![Edit::Remove(9)], PlanError::NotAMember(9)),
            (vec![Edit::Promote(9)], PlanError::NotAMember(9)),
            (vec![Edit::Demote(9)], PlanError::NotAMember(9)),
            (vec![Edit::Promote(1)], PlanError::AlreadyThat { id: 1, role: voter }),
            (vec![Edit::Demote(4)], PlanError::AlreadyThat { id: 4, role: learner }),
            (vec![add(1, voter)], PlanError::AlreadyThat { id: 1, role: voter }),
            (vec![add(4, learner)], PlanError::AlreadyThat { id: 4, role: learner }),
            (vec![Edit::Remove(2), Edit::Demote(2)], PlanError::Twice(2)),
            (vec![add(2, voter), Edit::Remove(2)], PlanError::Twice(2)),
            (vec![add(0, voter)], PlanError::NoId),
            ([1, 2, 3].map(Edit::Remove).to_vec(), PlanError::NoVoter),
            ([1, 2, 3].map(Edit::Demote).to_vec(), PlanError::NoVoter),
            (
                vec![Edit::Add(shared)],
                PlanError::SharedAddress { first: 3, second: 5, addr: "LOCALHOST:7103".to_owned() },
            ),
            (
                vec![Edit::Add(inward)],
                PlanError::SharedAddress { first: 5, second: 5, addr: "127.0.0.1:7005".to_owned() },
            ),
        ];
        for (edits, expected) in table {
            assert_eq!(edited(&base(), &edits), Err(expected), "{edits:?}");
        }
    }
}
