//! Answers the driver's queries about the rest of the process.

use bytes::Bytes;
use prost::Message as _;
use raft_api::contact::keep_details;
use raft_api::pb::MemberRecord;
use raft_core::{Membership, NodeId, Token};
use raft_replica::driver::Environment;
use raft_replica::{Replica, StateMachine};

use super::Outputs;
use crate::identity::active_versions;
use crate::process::clock::wall_ms;

impl<S: StateMachine> Environment<S> for Outputs<S> {
    fn wall_ms(&self) -> u64 {
        wall_ms()
    }

    fn process_memory(&self) -> u64 {
        self.budget.gauge.used()
    }

    fn is_cancelled(&self, token: Token) -> bool {
        self.requests.is_cancelled(token)
    }

    fn has_watchers(&self, peer: NodeId) -> bool {
        self.identity.peer_has_watchers(peer)
    }

    fn has_local_watchers(&self) -> bool {
        self.identity.has_watchers()
    }

    fn snapshot_progress(&self) -> (u64, Option<u64>) {
        self.snapshot_worker.progress()
    }

    fn snapshot_bytes_written(&self) -> Option<u64> {
        self.snapshot_worker.bytes_written()
    }

    fn upgrade_blocker(&self, leader: &Replica<S>) -> Option<String> {
        let target = self.identity.supported();
        if active_versions(leader).covers(target) {
            return None;
        }
        let node = leader.node();
        let others = node.membership().members().into_iter().filter(|&id| id != node.id());
        self.identity.upgrade_blocker(target, others)
    }

    fn complete_contacts(&self, target: &mut Membership, current: &Membership) {
        keep_details(target, current);
    }

    fn wants_vote(&self, contact: &Bytes) -> bool {
        MemberRecord::decode(contact.clone()).is_ok_and(|record| record.wants_vote)
    }

    fn is_future_voter(&self, contact: &Bytes) -> bool {
        raft_api::contact::is_future_voter(contact)
    }

    fn with_wants_vote(&self, contact: &Bytes, wants_vote: bool) -> Bytes {
        let record = MemberRecord::decode(contact.clone()).unwrap_or_default();
        MemberRecord { wants_vote, ..record }.encode_to_vec().into()
    }
}
