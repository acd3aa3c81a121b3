//! An extension never introduces a term or a leader, and no optional input fires a timeout.

use std::collections::BTreeMap;

use raft_core::{
    Body, ClusterId, Config, Delegation, Effects, Extension, ExtensionBody, Heartbeat, Incarnation,
    Index, Input, Instant, Membership, Message, Node, NodeId, Restored, Term,
};

const CLUSTER: ClusterId = ClusterId(1);
const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);
const N3: NodeId = NodeId(3);

/// n2, which follows n1 in term 2.
fn follower() -> Node {
    let disk = Restored { bootstrap: Membership::of_voters([N1, N2, N3]), ..Restored::default() };
    let config = Config::new(CLUSTER, N2, Incarnation(2));
    let mut node = Node::restore(config, disk, Instant(0)).unwrap();
    let heartbeat = Message {
        cluster: CLUSTER,
        from: N1,
        incarnation: Incarnation(1),
        to: N2,
        term: Term(2),
        doubt: None,
        body: Body::Heartbeat(Heartbeat {
            round: 1,
            commit: Index(0),
            met: BTreeMap::new(),
            clearance: None,
            commit_term: None,
        }),
    };
    node.step(Instant(0), Input::Message(heartbeat));
    node.take_effects();
    node
}

fn extension(from: NodeId, term: u64, body: ExtensionBody) -> Input {
    let incarnation = Incarnation(from.0);
    Input::Extension(Extension {
        cluster: CLUSTER,
        from,
        incarnation,
        to: N2,
        term: Term(term),
        body,
    })
}

#[test]
fn optional_inputs_change_neither_term_nor_leader() {
    let delegation = Delegation { index: Index(1), recipient: Incarnation(2), read: None };
    for input in [
        extension(N1, 2, ExtensionBody::Evict(Index(1))),
        extension(N1, 3, ExtensionBody::Delegate(delegation)),
        extension(N3, 2, ExtensionBody::Delegate(delegation)),
        extension(N3, 3, ExtensionBody::Evict(Index(1))),
        Input::LimitKeptBytes(0),
        Input::LearnCommit { index: Index(1), term: Term(3) },
        Input::Evict(Index(1)),
        Input::RestoreEvicted(Vec::new()),
        Input::Delegate(N3),
    ] {
        let mut node = follower();
        let deadline = node.next_deadline();
        node.step(deadline, input.clone());
        assert_eq!((node.term(), node.leader()), (Term(2), Some(N1)), "{input}");
        assert_eq!((node.now(), node.next_deadline()), (Instant(0), deadline), "{input}");
        assert_eq!(node.take_effects(), Effects::default(), "{input}");
    }
}
