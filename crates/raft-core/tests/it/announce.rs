//! A follower can learn of a commit between the leader's heartbeats.

use std::cell::RefCell;

use raft_core::record::{Recorded, replay};
use raft_core::{
    ClusterId, CommitAnnouncer, Config, Entry, HardState, Incarnation, Index, Input, Instant,
    LogId, Membership, NodeId, Payload, Proposal, Restored, Term, Token,
};

use crate::cluster::Cluster;

const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);
const N3: NodeId = NodeId(3);

/// Delivers all messages without advancing the clock, and shows the leader's to the announcer.
fn deliver_all(cluster: &mut Cluster, announcer: &mut CommitAnnouncer) {
    while let Some(message) = cluster.wires.front() {
        if message.from == N1 {
            announcer.note_sent(std::slice::from_ref(message));
        }
        cluster.deliver_first();
    }
}

/// A cluster whose leader n1 has just committed a write that `n3` has not received.
fn after_a_commit() -> (Cluster, CommitAnnouncer) {
    let mut cluster = Cluster::default();
    let mut announcer = CommitAnnouncer::default();
    for id in [N1, N2, N3] {
        cluster.start(id);
    }
    // The election, and the first round of heartbeats.
    for _ in 0..2 {
        cluster.advance_to_deadline(N1);
        cluster.step(N1, Input::Tick);
        deliver_all(&mut cluster, &mut announcer);
    }
    assert!(!announcer.is_due(&cluster.nodes[&N1]));
    cluster.cuts.insert((N1, N3));
    cluster.ask(Token(1));
    cluster.step(N1, Input::Propose(vec![Proposal { token: Token(1), data: "x".into() }]));
    deliver_all(&mut cluster, &mut announcer);
    cluster.cuts.clear();
    (cluster, announcer)
}

#[test]
fn commit_is_announced_once_to_peers_that_have_the_entry() {
    let (mut cluster, mut announcer) = after_a_commit();
    let commit = cluster.nodes[&N1].commit_index();
    assert!(cluster.nodes[&N2].commit_index() < commit);
    assert!(announcer.announce(&cluster.nodes[&N1], |peer| peer == N3).is_empty());
    assert!(!announcer.is_due(&cluster.nodes[&N2]), "a follower announces nothing");
    cluster.wires.extend(announcer.announce(&cluster.nodes[&N1], |_| true));
    assert_eq!(cluster.wires.len(), 1);
    deliver_all(&mut cluster, &mut announcer);
    assert_eq!(cluster.nodes[&N2].commit_index(), commit);
    assert!(!announcer.is_due(&cluster.nodes[&N1]));
}

/// The response may predate the read, so it must not confirm leadership for it.
#[test]
fn announcement_response_does_not_confirm_later_reads() {
    let (mut cluster, mut announcer) = after_a_commit();
    cluster.wires.extend(announcer.announce(&cluster.nodes[&N1], |_| true));
    cluster.deliver_first();
    cluster.cuts.extend([(N1, N2), (N1, N3)]);
    cluster.ask(Token(2));
    cluster.step(N1, Input::Read(Token(2)));
    cluster.take_output();
    deliver_all(&mut cluster, &mut announcer);
    assert!(!cluster.take_output().contains("read #2"));
    cluster.cuts.clear();
    cluster.live(100_000);
    assert!(cluster.take_output().contains("read #2"));
}

/// The commit index of a follower in term 3, whose entries have these terms, after the leader of
/// term 2 has responded to a write with this index. Replaying the follower's recording must give
/// the same result.
fn commit_after_response(terms: &[u64], index: u64) -> u64 {
    let entry = |(index, &term)| Entry {
        id: LogId::new(Term(term), Index(index)),
        payload: Payload::Data("x".into()),
    };
    let restored = Restored {
        hard_state: HardState { term: Term(3), ..HardState::default() },
        bootstrap: Membership::of_voters([N1, N2, N3]),
        entries: (1..).zip(terms).map(entry).collect(),
        ..Restored::default()
    };
    let config = Config::new(ClusterId(1), N2, Incarnation(2));
    let tape = RefCell::default();
    let mut node = Recorded::restore(config, restored, Instant(0), Some(&tape)).unwrap();
    node.step(Instant(0), Input::LearnCommit { index: Index(index), term: Term(2) });
    let commit = node.commit_index();
    assert_eq!(node.take_effects().apply.is_empty(), commit == Index(0));
    drop(node);
    let replayed = replay(&tape.take(), |_| ()).unwrap();
    assert_eq!(replayed.node.commit_index(), commit);
    commit.0
}

#[test]
fn leader_response_commits_only_matching_entries() {
    assert_eq!(commit_after_response(&[1, 2, 2], 2), 2);
    assert_eq!(commit_after_response(&[1, 2, 2], 1), 1, "a retry returns the original index");
    assert_eq!(commit_after_response(&[1, 2, 3], 2), 2, "a later leader has the entry too");
    assert_eq!(commit_after_response(&[1, 2], 3), 2, "the entry has not arrived");
    assert_eq!(commit_after_response(&[1, 1, 1], 2), 0, "the leader may have replaced the entry");
}
