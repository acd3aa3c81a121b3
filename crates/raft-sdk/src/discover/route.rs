//! Request routing: to the leader, to a relay, or nowhere until a search completes.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::Leader;

/// How long to wait before using a relay, if the failed leader was reachable earlier in its term.
/// Such a leader has usually stopped, so searching for its successor is faster than relaying to it.
const RELAY_DELAY: Duration = Duration::from_secs(1);

/// The known leader, or the relay that replaces a failed leader.
///
/// Invariant: there is a relay only while there is no leader, and only after a leader has failed.
/// While there is a leader, `term` is its term and never decreases.
#[derive(Debug, Default)]
pub(super) struct Route {
    leader: Option<Leader>,
    /// The term of the last leader that the client has adopted.
    term: u64,
    suspect: Option<Suspect>,
    relay: Option<Leader>,
    /// The earliest time at which the client may use a relay to reach the failed leader.
    relay_from: Option<Instant>,
}

/// A leader that failed a request. The client ignores hints that point to it in this term.
#[derive(Clone, Debug)]
pub(super) struct Suspect {
    pub(super) addr: Arc<str>,
    pub(super) term: u64,
}

impl Route {
    pub(super) fn leader(&self) -> Option<&Leader> {
        self.leader.as_ref()
    }

    pub(super) fn relay(&self) -> Option<&Leader> {
        self.relay.as_ref()
    }

    pub(super) fn term(&self) -> u64 {
        self.term
    }

    pub(super) fn suspect(&self) -> Option<&Suspect> {
        self.suspect.as_ref()
    }

    /// Stores this leader, unless the client has a leader of a later term. Returns whether the node
    /// or the term of the leader has changed.
    pub(super) fn adopt(&mut self, leader: Leader) -> bool {
        if self.leader.is_some() && leader.term < self.term {
            return false;
        }
        let is_other_node = self.leader.as_ref().is_none_or(|old| old.node != leader.node);
        let has_changed = is_other_node || self.term < leader.term;
        self.term = leader.term;
        self.leader = Some(leader);
        self.relay = None;
        has_changed
    }

    /// Forgets a failed leader or relay, unless it has already been replaced.
    pub(super) fn forget(&mut self, failed: &Leader) {
        let has_failed = |known: &Leader| Arc::ptr_eq(&known.link, &failed.link);
        if failed.is_behind_relay() {
            self.relay.take_if(|relay| has_failed(relay));
        } else if self.leader.as_ref().is_some_and(has_failed) {
            let delay =
                if failed.link.has_led_in(failed.term) { RELAY_DELAY } else { Duration::ZERO };
            self.relay_from = Some(Instant::now() + delay);
            self.leader = None;
            self.suspect =
                Some(Suspect { addr: Arc::clone(failed.link.addr()), term: failed.term });
        }
    }

    /// Stores a relay, unless the client has a leader or is still waiting for one.
    pub(super) fn offer_relay(&mut self, relay: Leader) {
        let is_due = self.relay_from.is_some_and(|from| from <= Instant::now());
        if self.leader.is_none() && is_due {
            self.relay = Some(relay);
        }
    }

    /// Stores the leader that a relay now reports, if that relay is still in use.
    pub(super) fn update_relay(&mut self, relay: Leader, leader_addr: &Arc<str>) {
        if self.relay.as_ref().is_some_and(|known| Arc::ptr_eq(&known.link, &relay.link)) {
            self.suspect = Some(Suspect { addr: Arc::clone(leader_addr), term: relay.term });
            self.relay = Some(relay);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Options;
    use crate::discover::Directory;

    /// After a restart, a node's name can resolve to its old address until the DNS cache expires.
    #[test]
    fn relay_is_due_immediately_if_leader_was_reached_only_in_earlier_term() {
        for (term, wait) in [(1, RELAY_DELAY), (3, Duration::ZERO)] {
            let directory = Directory::new(Options::new(["n1:7101"]), None);
            let leader = Leader::new(directory.link("n1:7101"), 1, term);
            leader.link.record_leader(1);
            directory.adopt(leader.clone());
            let before = Instant::now();
            directory.suspect(&leader);
            let from = directory.known.borrow().route.relay_from.unwrap();
            assert!((before + wait..=Instant::now() + wait).contains(&from), "term {term}");
        }
    }

    fn leader(node: u64, term: u64) -> Leader {
        let addr = format!("n{node}:7101");
        Leader::new(Directory::new(Options::new([&addr]), None).link(&addr), node, term)
    }

    #[test]
    fn earlier_term_is_adopted_only_without_a_leader() {
        let mut route = Route::default();
        let current = leader(1, 5);
        let earlier = leader(2, 4);
        assert!(route.adopt(current.clone()));
        route.forget(&earlier);
        assert!(!route.adopt(earlier.clone()));
        assert_eq!(route.term(), 5);

        route.forget(&current);
        assert!(route.adopt(earlier));
        assert_eq!(route.term(), 4);
    }

    #[test]
    fn relay_is_used_only_between_a_failed_leader_and_the_next() {
        let mut route = Route::default();
        let first = leader(1, 5);
        let relay = Leader { node: 1, advertised_addr: Some("n1:7101".into()), ..leader(2, 5) };
        route.offer_relay(relay.clone());
        assert!(route.relay().is_none(), "no leader has failed");

        route.adopt(first.clone());
        route.forget(&first);
        route.offer_relay(relay.clone());
        assert!(route.relay().is_some());

        route.adopt(leader(3, 6));
        route.offer_relay(relay);
        assert!(route.relay().is_none(), "the client has a leader");
    }
}
