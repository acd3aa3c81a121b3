//! Switches from a relay back to the leader as soon as it is reachable.

use std::sync::{Arc, PoisonError};

use super::Client;
use crate::discover::Leader;

impl Client {
    /// Called after a relay has responded in this term. Tries to reach the leader directly if the
    /// term is new or the next periodic probe is due.
    pub(super) fn probe_leader(&self, relay: &Leader, term: u64) {
        let mut probe = self.shared.probe.lock().unwrap_or_else(PoisonError::into_inner);
        let is_new_term = relay.term < term;
        probe.start_if_due(is_new_term, || {
            let client = self.clone();
            let link = Arc::clone(&relay.link);
            async move { client.shared.directory.try_leader_again(link).await }
        });
    }
}
