//! Fencing: decides which processes each machine accepts messages from.
//!
//! Nodes dial each other at the addresses recorded in the log. As in a server, [`ProcessFence`]
//! protects them from processes on copied disks.

use std::collections::BTreeMap;

use raft_core::{Incarnation, NodeId, Opening, Place, ProcessFence, ProcessId, Speaker, Verdict};

use super::World;
use crate::agenda::{Life, Sender};
use crate::sometimes::Mark;

/// A machine's inbound streams.
#[derive(Default)]
pub(super) struct Streams {
    /// The process that receives the streams.
    life: Life,
    fence: ProcessFence,
    open: BTreeMap<Sender, Speaker>,
}

impl World {
    /// Whether a machine accepts messages from a process that claims this identity.
    pub(super) fn accepts_from(
        &mut self,
        at: NodeId,
        by: Sender,
        node: NodeId,
        incarnation: Incarnation,
    ) -> bool {
        let Some(host) = self.hosts.get(&at) else { return false };
        let streams = self.streams.entry(at).or_default();
        if streams.life != host.life() {
            *streams = Streams { life: host.life(), ..Streams::default() };
        }
        let Streams { fence, open, .. } = streams;
        let hosts = &self.hosts;
        let is_alive = |by: &Sender| {
            hosts.get(&by.at).is_some_and(|host| host.replica().is_some() && host.sender() == *by)
        };
        open.retain(|by, peer| {
            let is_alive = is_alive(by);
            if !is_alive {
                fence.end(*peer);
            }
            is_alive
        });

        let peer = Speaker { node, incarnation, process: process(by) };
        if open.contains_key(&by) {
            return fence.may_speak(peer);
        }
        // A member's address in the log is the machine with the same ID.
        let place = if by.at == node { Place::Expected } else { Place::Elsewhere };
        let responding_process = || {
            let expected_host =
                hosts.get(&node).filter(|host| host.incarnation() == Some(incarnation))?;
            let is_reachable =
                !self.env.network.is_cut(at, node) && !self.env.network.is_cut(node, at);
            is_reachable.then(|| process(expected_host.sender()))
        };
        let is_accepted = match fence.begin(peer, place) {
            Opening::Heard => true,
            Opening::Ask => fence.settle(peer, place, responding_process()) == Verdict::Heard,
        };
        if is_accepted {
            open.insert(by, peer);
        } else if by.at != node {
            self.env.witness.sometimes.hit(Mark::CopyIgnored);
        }
        is_accepted
    }
}

/// The ID of a process.
fn process(Sender { at, life }: Sender) -> ProcessId {
    ProcessId(at.0 << 32 | life)
}
