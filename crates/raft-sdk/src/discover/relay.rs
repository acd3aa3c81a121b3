//! Reaches the leader through another node, if the client cannot connect to the leader's address.
//!
//! A *relay* is a follower of a leader that this client has failed to reach. It forwards the
//! client's writes and serves its reads. A *proxy* is an address, such as a load balancer or a
//! forwarded port, that leads to a node but is not that node's advertised address.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::{Directory, Leader};
use crate::link::Link;

/// How long the client goes without a leader before reconnecting to each proxy.
const REDIAL_DELAY: Duration = Duration::from_millis(100);

impl Directory {
    /// The destination for reads and writes: the leader if known, otherwise a relay.
    pub(crate) fn route(&self) -> Option<Leader> {
        let known = self.known.borrow();
        known.route.leader().or(known.route.relay()).cloned()
    }

    pub(crate) fn uses_relay(&self) -> bool {
        self.known.borrow().route.relay().is_some()
    }

    /// Stores a relay found by a search, unless the client is still waiting for a new leader.
    pub(super) fn offer_relay(&self, relay: Leader) {
        self.known.send_if_modified(|known| {
            known.route.offer_relay(relay);
            false
        });
    }

    /// Asks a relay for the current leader, and stops using the relay if that leader responds.
    pub(crate) async fn try_leader_again(&self, relay: Arc<Link>) {
        let timeout = self.options.attempt_timeout;
        let (relay, Ok((hint, _))) = self.query_leader(relay, timeout).await else { return };
        if hint.leader_addr.is_empty() {
            return;
        }
        let link = self.link(&hint.leader_addr);
        self.known.send_if_modified(|known| {
            known.route.update_relay(Leader::via_relay(&relay, &hint), link.addr());
            false
        });
        if let (link, Ok((response, _))) = self.query_leader(link, timeout).await
            && response.leader_id == response.node_id
        {
            self.adopt(Leader::new(link, response.node_id, response.term));
        }
    }

    /// The proxies that have reached a member, each with the member's own address.
    pub(crate) fn proxies(&self) -> Vec<(Arc<Link>, String)> {
        let links = self.links();
        let members = &self.known.borrow().members;
        let with_member_addr = |link: Arc<Link>| {
            let advertised_addr = link.proxy_target()?;
            members.may_include(&advertised_addr).then_some((link, advertised_addr))
        };
        links.into_iter().filter_map(with_member_addr).collect()
    }

    /// Makes the next search reconnect to the proxies, for an operation that has found no leader
    /// since the given time. A load balancer may then pick the leader or a better-informed node.
    pub(crate) fn redial_proxies(&self, started_at: Instant) {
        if started_at.elapsed() >= REDIAL_DELAY {
            self.links().iter().for_each(|link| link.redial(REDIAL_DELAY));
        }
    }
}
