//! The known facts about the members of an etcd cluster: the process of each member, and the random
//! id that etcd has given it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::NodeId;

/// The known facts about the members. All clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Members(Arc<Mutex<MemberState>>);

#[derive(Debug, Default)]
struct MemberState {
    pids: BTreeMap<NodeId, i32>,
    /// The node of each etcd member id.
    ids: BTreeMap<u64, NodeId>,
    /// The first member that called itself leader of each term.
    leaders: BTreeMap<u64, NodeId>,
    version: String,
}

impl Members {
    fn known(&self) -> MutexGuard<'_, MemberState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records the process of a member that was started.
    pub(crate) fn started(&self, id: NodeId, pid: i32) {
        self.known().pids.insert(id, pid);
    }

    /// The latest process of each member.
    pub(crate) fn pids(&self) -> BTreeMap<NodeId, i32> {
        self.known().pids.clone()
    }

    /// The node with this etcd member id.
    pub(crate) fn node(&self, member: u64) -> Option<NodeId> {
        self.known().ids.get(&member).copied()
    }

    /// Records the member list that a member returned: names such as `n1`, with etcd member ids.
    pub(crate) fn learn(&self, list: impl IntoIterator<Item = (String, u64)>) {
        let mut known = self.known();
        for (name, member) in list {
            let number = name.strip_prefix('n').and_then(|number| number.parse().ok());
            if let Some(number) = number {
                known.ids.insert(member, NodeId(number));
            }
        }
    }

    /// Whether a member that calls itself leader leads in this term. etcd reports the term of the
    /// last entry that the member has applied. So a new leader may still report the term of its
    /// predecessor.
    pub(crate) fn leads(&self, id: NodeId, term: u64) -> bool {
        *self.known().leaders.entry(term).or_insert(id) == id
    }

    pub(crate) fn note_version(&self, version: &str) {
        version.clone_into(&mut self.known().version);
    }

    /// The version of the members. Empty if no member has answered yet.
    pub(crate) fn version(&self) -> String {
        self.known().version.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_ids_are_found_by_name() {
        let members = Members::default();
        members.learn([("n2".to_owned(), 77), ("stranger".to_owned(), 78)]);
        assert_eq!((members.node(77), members.node(78)), (Some(NodeId(2)), None));
    }

    #[test]
    fn a_successor_counts_from_its_own_term() {
        let members = Members::default();
        assert!(members.leads(NodeId(1), 4) && members.leads(NodeId(1), 4));
        assert!(!members.leads(NodeId(2), 4), "it has not applied anything of its own yet");
        assert!(members.leads(NodeId(2), 5));
    }
}
