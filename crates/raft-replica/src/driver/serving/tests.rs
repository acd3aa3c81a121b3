//! Tests how a node tells joining from being removed. In both cases, its configuration omits it.

use raft_core::{
    Append, Body, ClusterId, Config, Entry, Incarnation, Index, Input, LogId, Member, MemberId,
    Membership, Message, Payload, Restored, Term,
};

use super::MemberStatus::{Added, Full, Removed, Waiting};
use super::*;

const LEADER: NodeId = NodeId(1);
const ME: NodeId = NodeId(2);
const INCARNATION: Incarnation = Incarnation(20);

fn id(index: u64) -> LogId {
    LogId::new(Term(1), Index(index))
}

/// The start of a log in which entry 2 adds this node, and entry 3 removes it.
fn log(length: u64) -> Vec<Entry> {
    let entry = |index| {
        let mut members = Membership::of_voters([LEADER]);
        if index == 2 {
            members.learners.insert(ME);
            members.records.insert(ME, Member { since: id(2), ..Member::default() });
        }
        Entry { id: id(index), payload: Payload::Config(Box::new(members)) }
    };
    (1..=length).map(entry).collect()
}

fn start(disk: Restored) -> Node {
    Node::restore(Config::new(ClusterId(1), ME, INCARNATION), disk, Instant(0)).unwrap()
}

fn receive(node: &mut Node, body: Body) {
    let message = Message {
        cluster: ClusterId(1),
        from: LEADER,
        incarnation: Incarnation(10),
        to: ME,
        term: Term(1),
        doubt: None,
        body,
    };
    node.step(Instant(0), Input::Message(message));
}

fn status(node: &Node) -> MemberStatus {
    MemberStatus::of(node, |_| false)
}

#[test]
fn a_node_is_joining_from_its_first_entries_until_a_removal_notice() {
    let mut node = start(Restored::default());
    assert_eq!(status(&node), Waiting);
    let append = Append {
        prev: LogId::ZERO,
        entries: log(1).into(),
        commit: Index(1),
        met: [].into(),
        clearance: None,
    };
    receive(&mut node, Body::Append(append));
    assert_eq!(node.commit_index(), Index(1));
    assert_eq!(status(&node), Added);
    receive(&mut node, Body::Removed { as_of: id(3) });
    assert_eq!(status(&node), Removed);
}

#[test]
fn a_restart_confuses_neither_a_joining_nor_a_removed_node() {
    let mut disk = Restored::default();
    disk.hard_state.term = Term(1);
    disk.hard_state.peers.insert(MemberId { node: ME, since: id(2) }, INCARNATION);
    for (length, expected) in [(0, Added), (1, Added), (2, Full), (3, Removed)] {
        disk.entries = log(length);
        assert_eq!(status(&start(disk.clone())), expected, "{length} entries");
    }
    // Log compaction prunes the incarnations of former members.
    disk.hard_state.peers.clear();
    assert_eq!(status(&start(disk)), Removed);
}
