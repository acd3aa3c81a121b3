//! If a leader considers an entry durable at a peer, the entry is durable there. The leader's match
//! index for a peer does not decrease while the leader stays in office and the peer keeps its
//! membership entry (§5.3), unless the peer has denied having that entry.

use std::collections::BTreeMap;

use raft_core::{AppendReply, Body, Index, MemberId, Message, NodeId, RoleName, Term};

use super::{Invariant, Ledger, Life, View};

#[derive(Default)]
pub(super) struct DurableMatch {
    /// For each leader, its process, its term and its match index for each peer.
    leaders: BTreeMap<NodeId, Leadership>,
    /// The highest index that each peer has denied having in a term. The denial may arrive late.
    denied: BTreeMap<(NodeId, Term), Index>,
}

#[derive(Default)]
struct Leadership {
    life: Life,
    term: Term,
    matched: BTreeMap<(NodeId, Option<MemberId>), Index>,
}

impl Invariant for DurableMatch {
    fn name(&self) -> &'static str {
        "acknowledged entries stay on disk"
    }

    fn on_send(&mut self, message: &Message) -> Result<(), String> {
        let index = match &message.body {
            Body::AppendReply(AppendReply::Conflict { rejected, .. }) => rejected.index,
            // A response without a round denies any entry.
            Body::HeartbeatReply(reply) if reply.round == 0 => Index(u64::MAX),
            _ => return Ok(()),
        };
        let denied = self.denied.entry((message.from, message.term)).or_default();
        *denied = index.max(*denied);
        Ok(())
    }

    fn on_turn(&mut self, ledger: &Ledger, view: &View<'_>) -> Result<(), String> {
        let id = view.id;
        let node = view.node();
        if node.role() != RoleName::Leader {
            self.leaders.remove(&id);
            return Ok(());
        }
        let leadership = self.leaders.entry(id).or_default();
        if (leadership.life, leadership.term) != (view.life, node.term()) {
            *leadership =
                Leadership { life: view.life, term: node.term(), matched: BTreeMap::new() };
        }
        let members = node.membership();
        let mut matched = BTreeMap::new();
        for peer in node.peers() {
            let key = (peer.id, members.member_id(peer.id));
            let before = leadership.matched.get(&key).copied().unwrap_or_default();
            matched.insert(key, peer.matched);
            let denied = self.denied.get(&(peer.id, node.term())).copied().unwrap_or_default();
            if peer.matched < before && denied < before {
                return Err(format!(
                    "leader {id} lowers its match index for {} from {before} to {}",
                    peer.id, peer.matched
                ));
            }
            if peer.matched <= before {
                continue;
            }
            let Some(entry) = node.id_at(peer.matched) else { continue };
            // A peer that has moved to a later term may have truncated entries that it held in this
            // term.
            let is_durable = ledger.has_persisted(members, peer.id, entry)
                || ledger.disks.get(&peer.id).is_some_and(|disk| node.term() < disk.term);
            if !is_durable {
                return Err(format!(
                    "leader {id} counts {entry} as durable on {}, whose disk does not have it",
                    peer.id
                ));
            }
        }
        leadership.matched = matched;
        Ok(())
    }
}
