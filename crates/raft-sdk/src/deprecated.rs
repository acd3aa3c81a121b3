//! Deprecated adapters. A [`Fault`] has no field for its cause, so they match on its message.

use crate::{Fault, FaultKind};

impl Fault {
    /// Whether the node's cluster name differs from the expected one.
    #[deprecated = "use `Reasons::cause` and `FaultCause::OtherName`"]
    pub fn is_of_other_name(&self) -> bool {
        self.kind == FaultKind::OtherCluster && self.detail.starts_with("it serves")
    }

    /// Whether the node pointed to a leader that failed to serve the client.
    #[deprecated = "use `Reasons::cause` and `FaultCause::FailedLeader`"]
    pub fn names_failed_leader(&self) -> bool {
        self.kind == FaultKind::NotLeader && self.detail.starts_with("redirected to")
    }
}

#[cfg(test)]
mod tests {
    use crate::cause::NodeFault;

    #[test]
    #[expect(deprecated, reason = "the subject of the test")]
    fn adapters_match_the_current_wording() {
        assert!(NodeFault::cluster_name_mismatch("a", "b").is_of_other_name());
        assert!(NodeFault::failed_leader(1, "").names_failed_leader());
    }
}
