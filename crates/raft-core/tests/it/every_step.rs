//! M2, M4: Injects a crash after each message of a membership change. Whichever node crashes, and
//! whenever, no configuration stays joint, all members agree on the configuration, and a retry
//! completes the change.

use std::collections::BTreeSet;

use raft_core::{Input, Membership, MembershipChange, Node, NodeId, Proposal, RoleName, Token};

use crate::cluster::Cluster;

/// Enough time for an election and everything that follows it.
const SETTLE_MICROS: u64 = 1_000_000;

/// Voters and learners.
type Target = (&'static [u64], &'static [u64]);

const OLD: Target = (&[1, 2, 3], &[]);

/// The requested memberships.
const TARGETS: [Target; 5] =
    [(&[1, 2, 3, 4, 5], &[]), (&[1, 2, 4], &[]), (&[2, 3], &[]), (&[4], &[]), (&[3], &[1, 2])];

fn wanted((voters, learners): Target) -> Membership {
    let learners = learners.iter().copied().map(NodeId).collect();
    Membership { learners, ..Membership::of_voters(voters.iter().copied().map(NodeId)) }
}

/// n1 leads n1, n2 and n3. n4 and n5 are running, but are not members.
fn begin() -> Cluster {
    let mut cluster = Cluster::default();
    cluster.set_quiet();
    for id in cluster.membership().members() {
        cluster.start(id);
    }
    cluster.advance_to_deadline(NodeId(1));
    cluster.step(NodeId(1), Input::Tick);
    while cluster.deliver_first() {}
    assert_eq!(cluster.nodes[&NodeId(1)].role(), RoleName::Leader);
    cluster.join(NodeId(4));
    cluster.join(NodeId(5));
    cluster
}

fn ask(cluster: &mut Cluster, token: u64, target: Target) {
    let token = Token(token);
    let target = wanted(target);
    let change = MembershipChange { token, target, from: None, force: false, replaced: None };
    let leader = leader(cluster);
    cluster.ask(token);
    cluster.step(leader, Input::ChangeMembership(change));
}

fn leader(cluster: &Cluster) -> NodeId {
    let leads = |node: &&Node| node.role() == RoleName::Leader;
    let leaders = cluster.nodes.values().filter(leads);
    leaders.max_by_key(|node| node.term()).expect("there is a leader").id()
}

/// Checks that all members in the leader's configuration have the same configuration, and that it
/// is not joint.
fn agreed(cluster: &Cluster) -> Membership {
    let membership = cluster.nodes[&leader(cluster)].membership().clone();
    assert!(!membership.is_joint(), "{membership} is still joint");
    for id in membership.members() {
        let theirs = cluster.nodes[&id].membership();
        assert_eq!(*theirs, membership, "{id} disagrees");
    }
    membership
}

/// Runs a change with a crash after `steps` messages. Returns whether there were that many
/// messages.
fn change_with_a_crash(target: Target, victim: NodeId, steps: u64) -> bool {
    let mut cluster = begin();
    ask(&mut cluster, 1, target);
    let enough = (0..steps).all(|_| {
        cluster.check();
        cluster.deliver_first()
    });
    cluster.crash(victim);
    // Undelivered messages of the crashed node are lost with it.
    cluster.wires.retain(|message| message.from != victim);
    cluster.live(SETTLE_MICROS);
    cluster.start(victim);
    cluster.live(SETTLE_MICROS);
    let between = agreed(&cluster);
    assert!(
        between.voters == wanted(OLD).voters || between.has_roles_of(&wanted(target)),
        "{between} was not requested"
    );
    if !between.has_roles_of(&wanted(target)) {
        ask(&mut cluster, 2, target);
        cluster.live(SETTLE_MICROS);
    }
    let token = Token(3);
    let data = "after".into();
    cluster.ask(token);
    let leader = leader(&cluster);
    cluster.step(leader, Input::Propose(Vec::from([Proposal { token, data }])));
    cluster.live(SETTLE_MICROS / 5);
    assert!(agreed(&cluster).has_roles_of(&wanted(target)), "{}", agreed(&cluster));
    assert!(cluster.requests().any(|line| line.starts_with("#3 applied")), "the write is lost");
    enough
}

#[test]
fn a_crash_at_any_step_of_a_change_leaves_one_membership() {
    let mut crashes = BTreeSet::new();
    for target in TARGETS {
        for victim in [1, 2, 4].map(NodeId) {
            let mut steps = 0;
            while change_with_a_crash(target, victim, steps) {
                steps += 1;
                crashes.insert((target, victim, steps));
            }
        }
    }
    assert!(crashes.len() > 200, "only {} crashes", crashes.len());
}
