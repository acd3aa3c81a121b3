//! Decides when a leader delegates commits to a follower.
//!
//! A delegation costs a message, and makes later reads wait for its entries. A follower therefore
//! subscribes only while its clients are waiting for commits. It renews the subscription
//! periodically, so a restart or a lost message needs no handling. The leader delegates only while
//! it could commit the same entries with either follower.

use std::collections::BTreeMap;

use raft_core::{Extension, ExtensionBody, Index, Instant, NodeId, Term};

use super::{Driver, Environment, Write};
use crate::StateMachine;

/// The subscriptions to this node, and its own.
#[derive(Debug, Default)]
pub(super) struct Subscriptions {
    /// Empty unless this node is the leader.
    subscribers: BTreeMap<NodeId, Subscriber>,
    /// The term and the time of this node's last renewal.
    renewed: Option<(Term, Instant)>,
    /// Whether writes are waiting until the leader has applied the delegated entries.
    pub(super) is_suspended: bool,
}

#[derive(Debug, Default)]
struct Subscriber {
    expires_at: Instant,
    /// The leader's durable index at the last delegation.
    delegated: Index,
}

impl<S: StateMachine> Driver<S> {
    /// Starts or renews a follower's subscription, for an election timeout.
    pub(super) fn on_subscribe(&mut self, now: Instant, extension: &Extension) {
        let node = self.replica.node();
        if node.accepts_extension(extension) {
            let subscriber = self.subscriptions.subscribers.entry(extension.from).or_default();
            subscriber.expires_at = now.after(node.config().election_timeout);
        }
    }

    /// On a leader, delegates the entries that have become durable to the subscribers.
    pub(super) fn delegate_commits(&mut self, now: Instant) {
        let subscribers = &mut self.subscriptions.subscribers;
        if subscribers.is_empty() {
            return;
        }
        let is_leader = self.replica.is_leader();
        subscribers.retain(|_, subscriber| is_leader && now < subscriber.expires_at);
        if self.subscriptions.is_suspended || !self.replica.node().has_healthy_voters() {
            return;
        }
        let durable = self.replica.node().durable_index();
        for (&id, subscriber) in subscribers {
            if subscriber.delegated < durable {
                subscriber.delegated = durable;
                self.replica.delegate(id);
            }
        }
    }

    /// Whether a follower may have acknowledged a write that this leader has yet to apply.
    pub(super) fn has_unapplied_delegations(&self) -> bool {
        self.replica.applied() < self.replica.node().delegated_index()
    }

    /// Whether the leader might reject one of these writes for lack of space that an acknowledged
    /// deletion has freed. They then wait, and the leader delegates nothing more meanwhile.
    pub(super) fn suspend_delegation_for(&mut self, writes: &[Write]) -> bool {
        let may_exceed_quota = |command| self.replica.may_exceed_quota(command);
        let must_wait = self.has_unapplied_delegations()
            && writes.iter().filter_map(Write::command).any(may_exceed_quota);
        self.subscriptions.is_suspended |= must_wait;
        must_wait
    }

    /// On a follower, returns the renewal of its subscription if that is due.
    pub(super) fn renew_subscription(
        &mut self,
        now: Instant,
        env: &impl Environment<S>,
    ) -> Option<Extension> {
        let node = self.replica.node();
        let leader = node.leader().filter(|&leader| leader != node.id())?;
        let is_current = |(term, at): (Term, Instant)| {
            term == node.term() && now.since(at) < node.config().election_timeout / 2
        };
        let is_due = (self.replica.has_forwarded_writes() || env.has_local_watchers())
            && !self.subscriptions.renewed.is_some_and(is_current)
            && node.forms_quorum_with(leader);
        is_due.then(|| {
            self.subscriptions.renewed = Some((node.term(), now));
            node.extension(leader, ExtensionBody::Subscribe)
        })
    }
}
