//! Leader priorities, on the virtual clock of the deterministic cluster.

use std::time::Duration;

use raft_core::{Input, MembershipChange, NodeId, Proposal, RoleName, Token};

use crate::cluster::Cluster;

const STEP_MS: u64 = 10;

/// A cluster, and the sequence of its leaders.
struct World {
    cluster: Cluster,
    leaders: Vec<u64>,
    requests: u64,
}

impl World {
    /// Starts a voter for each priority, with IDs from 1, and lets leadership settle.
    fn new(priorities: &[u32]) -> Self {
        Self::with_cluster(Cluster::default(), priorities)
    }

    fn with_cluster(mut cluster: Cluster, priorities: &[u32]) -> Self {
        cluster.set_quiet();
        cluster.settings.voters = priorities.len() as u64;
        cluster.settings.priorities = (1..).map(NodeId).zip(priorities.iter().copied()).collect();
        for id in cluster.all_nodes() {
            cluster.start(id);
        }
        let mut world = Self { cluster, leaders: Vec::new(), requests: 0 };
        world.run_ms(90_000);
        world.leaders.drain(..world.leaders.len() - 1);
        world
    }

    fn run_ms(&mut self, millis: u64) {
        for _ in 0..millis / STEP_MS {
            self.cluster.live(STEP_MS * 1000);
            let cuts = self.cluster.cuts.clone();
            self.cluster.extensions.retain(|it| !cuts.contains(&(it.from, it.to)));
            self.cluster.deliver_extensions(|_| true);
            if let Some(leader) = self.leader()
                && self.leaders.last() != Some(&leader)
            {
                self.leaders.push(leader);
            }
        }
    }

    fn leader(&self) -> Option<u64> {
        let leaders = self.cluster.nodes.values().filter(|node| node.role() == RoleName::Leader);
        leaders.max_by_key(|node| node.term()).map(|node| node.id().0)
    }

    /// Kills a node. The others notice, as they do when its sockets close.
    fn kill(&mut self, id: u64) {
        let peer = NodeId(id);
        self.cluster.crash(peer);
        for other in self.cluster.nodes.keys().copied().collect::<Vec<_>>() {
            self.cluster.step(other, Input::PeerDown { peer });
        }
    }

    fn isolate(&mut self, id: u64) {
        for other in self.cluster.all_nodes() {
            self.cluster.cuts.extend([(NodeId(id), other), (other, NodeId(id))]);
        }
    }

    fn unreached(&self) -> Option<Vec<NodeId>> {
        let leader = &self.cluster.nodes[&NodeId(self.leader()?)];
        leader.pending_handover().map(|handover| handover.unreached)
    }

    /// Sends a request to the leader.
    fn request(&mut self, input: impl FnOnce(Token) -> Input) {
        self.requests += 1;
        let token = Token(self.requests);
        self.cluster.ask(token);
        let leader = NodeId(self.leader().expect("the cluster has a leader"));
        self.cluster.step(leader, input(token));
    }

    fn transfer(&mut self, to: Option<u64>) {
        self.request(|token| Input::Transfer { token, to: to.map(NodeId) });
    }

    /// Runs with several reads per heartbeat interval. Each starts a round of its own.
    fn read_for_ms(&mut self, millis: u64) {
        for _ in 0..millis / STEP_MS {
            self.request(Input::Read);
            self.run_ms(STEP_MS);
        }
    }

    /// Kills a node, and starts it again half a second later.
    fn restart(&mut self, id: u64) {
        self.kill(id);
        self.run_ms(500);
        self.cluster.start(NodeId(id));
    }

    /// Kills the leader, and returns the milliseconds until another node leads.
    fn failover_ms(&mut self) -> u64 {
        self.kill(self.leader().expect("the cluster has a leader"));
        let has_leader = |_: &u64| {
            self.run_ms(STEP_MS);
            self.leader().is_some()
        };
        (1..1000).find(has_leader).expect("a node is elected") * STEP_MS
    }
}

#[test]
fn highest_priority_leads_and_stays() {
    for (priorities, expected) in [([0, 0, 1], 3), ([1, 5, 2], 2), ([9, 8, 0], 1)] {
        let mut world = World::new(&priorities);
        let term = world.cluster.nodes[&NodeId(1)].term();
        world.run_ms(120_000);
        assert_eq!(world.leaders, [expected], "{priorities:?}");
        assert_eq!(world.cluster.nodes[&NodeId(1)].term(), term);
    }
}

#[test]
fn equal_priority_is_no_reason_to_move() {
    let mut world = World::new(&[5, 5, 0]);
    let other = 3 - world.leaders[0];
    world.transfer(Some(other));
    world.run_ms(60_000);
    assert_eq!(world.leaders, [3 - other, other]);
}

#[test]
fn next_priority_takes_over_as_fast_as_the_lowest_id_would() {
    let mut world = World::new(&[0, 0, 0, 5, 9]);
    let with_priorities = world.failover_ms();
    assert_eq!(world.leaders, [5, 4]);
    assert!(with_priorities <= World::new(&[0; 5]).failover_ms());
}

#[test]
fn graceful_handover_picks_the_next_priority() {
    let mut world = World::new(&[0, 5, 0, 9, 0]);
    world.transfer(None);
    world.run_ms(1000);
    assert_eq!(world.leaders, [4, 2]);
}

#[test]
fn priority_zero_is_elected_without_the_others() {
    let mut world = World::new(&[0, 0, 0, 5, 9]);
    world.kill(4);
    assert!(world.failover_ms() < 100);
    world.run_ms(30_000);
    assert_eq!(world.leaders, [5, 1]);
}

#[test]
fn restarted_node_leads_again_once_it_has_settled() {
    let mut world = World::new(&[0, 0, 9]);
    world.kill(3);
    world.run_ms(1000);
    world.cluster.start(NodeId(3));
    world.run_ms(2500);
    assert_eq!(world.leaders, [3, 1]);
    world.run_ms(2000);
    assert_eq!(world.leaders, [3, 1, 3]);
}

#[test]
fn node_that_lags_does_not_lead() {
    let mut world = World::new(&[0, 0, 9]);
    world.isolate(3);
    world.run_ms(60_000);
    assert_eq!(world.leaders, [3, 1]);
    world.cluster.cuts.clear();
    world.run_ms(5000);
    assert_eq!(world.leaders, [3, 1, 3]);
}

#[test]
fn crash_loop_stops_attracting_leadership() {
    for lifetime_ms in [1000, 2900, 5000, 20_000, 45_000, 59_000] {
        let mut world = World::new(&[0, 0, 9]);
        for _ in 0..8 {
            world.restart(3);
            world.run_ms(lifetime_ms);
        }
        // The first crash ends a long life. The loop is evident after two short ones.
        let expected: &[u64] = if lifetime_ms < 3000 { &[3, 1] } else { &[3, 1, 3, 1, 3, 1] };
        assert_eq!(world.leaders, expected, "lifetime {lifetime_ms} ms");

        world.run_ms(120_000);
        assert_eq!(world.leader(), Some(3), "the node has recovered");
    }
}

#[test]
fn unreliable_link_does_not_make_leadership_flap() {
    let mut world = World::new(&[0, 0, 9]);
    for _ in 0..50 {
        world.isolate(3);
        world.run_ms(2000);
        world.cluster.cuts.clear();
        world.run_ms(10_000);
    }
    // The third return is followed by a penalty that outlasts the link.
    assert_eq!(world.leaders, [3, 1].repeat(4));
}

#[test]
fn steady_reads_do_not_postpone_the_handover() {
    let mut world = World::new(&[0, 0, 9]);
    world.restart(3);
    world.read_for_ms(4000);
    assert_eq!(world.leaders, [3, 1, 3]);
    world.read_for_ms(4000);
    assert_eq!(world.cluster.nodes[&NodeId(1)].priority_of(NodeId(3)), 9);
}

#[test]
fn steady_reads_do_not_keep_a_stalled_leader_in_office() {
    let mut world = World::new(&[0, 5, 9]);
    world.cluster.slow_disk(NodeId(3), true);
    world.request(|token| Input::Propose(vec![Proposal { token, data: "x".into() }]));
    world.read_for_ms(1000);
    assert_eq!(world.leaders, [3, 2]);
}

#[test]
fn handover_waits_for_a_membership_change() {
    let mut world = World::new(&[0, 0, 9]);
    world.restart(3);
    world.run_ms(2500);
    let mut target = world.cluster.membership();
    target.voters.insert(NodeId(4));
    world.request(|token| {
        let change = MembershipChange { token, target, from: None, force: false, replaced: None };
        Input::ChangeMembership(change)
    });
    world.run_ms(1500);
    assert_eq!(world.leaders, [3, 1]);

    world.cluster.join(NodeId(4));
    world.run_ms(1000);
    assert_eq!(world.cluster.nodes[&NodeId(1)].membership().voters.len(), 4);
    // The settle time starts again when n3 reaches the new member.
    world.run_ms(3000);
    assert_eq!(world.leaders, [3, 1, 3]);
}

#[test]
fn making_way_earns_no_penalty() {
    let mut world = World::new(&[0, 0, 0, 5, 9]);
    for _ in 0..4 {
        world.restart(5);
        world.run_ms(70_000);
    }
    assert_eq!(world.leaders, [5, 4, 5, 4, 5, 4, 5, 4, 5]);

    world.transfer(Some(1));
    world.run_ms(100);
    world.kill(5);
    world.run_ms(3500);
    assert_eq!(world.leader(), Some(4));
}

#[test]
fn withdrawn_priority_attracts_no_leadership() {
    // An announcement is then valid for longer than the node needs to settle.
    let mut cluster = Cluster::default();
    cluster.settings.election_timeout = Duration::from_millis(1500);
    let mut world = World::with_cluster(cluster, &[0, 0, 9]);
    world.cluster.settings.priorities.clear();
    world.restart(3);
    world.run_ms(10_000);
    assert_eq!(world.leaders, [3, 1]);
}

#[test]
fn handover_waits_until_the_target_reaches_every_member_that_the_leader_reaches() {
    for link in [(NodeId(1), NodeId(3)), (NodeId(3), NodeId(1))] {
        for is_member_stopped in [false, true] {
            let mut world = World::new(&[9, 5, 0]);
            world.kill(1);
            world.run_ms(10_000);
            world.cluster.cuts.insert(link);
            world.cluster.start(NodeId(1));
            world.run_ms(30_000);
            assert_eq!(world.leaders, [1, 2]);
            assert_eq!(world.unreached(), Some(vec![NodeId(3)]));

            if is_member_stopped {
                world.kill(3);
            } else {
                world.cluster.cuts.clear();
            }
            world.run_ms(10_000);
            assert_eq!((world.unreached(), world.leaders), (None, vec![1, 2, 1]));
        }
    }
}
