//! The cluster's members, as reported by a leader.

/// The client addresses of the members.
///
/// Invariant: the addresses come from the leader of `term`, and `term` never decreases. A deposed
/// leader's late response therefore cannot overwrite its successor's.
#[derive(Debug, Default)]
pub(super) struct KnownMembers {
    addrs: Vec<String>,
    term: u64,
}

impl KnownMembers {
    /// Empty until a leader has reported the members.
    pub(super) fn addrs(&self) -> &[String] {
        &self.addrs
    }

    /// Whether this may be the address of a member. Until a leader has reported the members, any
    /// address may be.
    pub(super) fn may_include(&self, addr: &str) -> bool {
        self.addrs.is_empty() || self.addrs.iter().any(|member| member == addr)
    }

    /// Stores the members reported by the leader of `term`. Returns `false` if they are stale.
    pub(super) fn update(&mut self, addrs: &[String], term: u64) -> bool {
        if term < self.term {
            return false;
        }
        self.term = term;
        addrs.clone_into(&mut self.addrs);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_of_an_earlier_term_are_ignored() {
        let mut members = KnownMembers::default();
        assert!(members.may_include("n2"));
        assert!(members.update(&["n1".to_owned()], 5));
        assert!(!members.update(&["n2".to_owned()], 4));
        assert!(!members.may_include("n2"));
        assert!(members.update(&["n2".to_owned()], 5));
        assert_eq!(members.addrs(), ["n2"]);
    }
}
