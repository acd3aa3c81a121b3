//! Drives three tikv/raft-rs nodes as its example does: `ready`, append to `MemStorage`, `advance`,
//! apply. Reads one cell per line from stdin (`propose` or `step`, command size, batch size,
//! command count), and prints the nanoseconds per command.
//!
//! Where raft-rs offers a choice, the cheaper option is used: appends are batched, the commit index
//! is piggybacked on the next append instead of broadcast, and logging is disabled.
//!
//! The raft-rs API takes one command at a time. Internally it uses a message, which can carry a
//! whole batch. The first word of a line selects which of the two modes is measured.

#[path = "../../cost/work.rs"]
mod work;

use std::io::{self, BufRead as _};

use raft::eraftpb::{Entry, EntryType, Message, MessageType};
use raft::storage::MemStorage;
use raft::{Config, RawNode};

use work::{
    APPEND_BYTES_MAX, Applied, Cell, Cluster, ENTRIES_KEPT, HEARTBEATS_PER_ELECTION,
    INFLIGHT_MESSAGES_MAX, NODES,
};

struct Node {
    raw: RawNode<MemStorage>,
    store: MemStorage,
    inbox: Vec<Message>,
    applied: Applied,
    applied_index: u64,
}

/// The cluster. It proposes a batch either as a single message or command by command.
struct RaftRs<const ONE_MESSAGE: bool> {
    nodes: Vec<Node>,
}

impl<const ONE_MESSAGE: bool> Cluster for RaftRs<ONE_MESSAGE> {
    fn elect() -> Self {
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let ids: Vec<u64> = (1..=NODES as u64).collect();
        let start = |&id: &u64| {
            let config = Config {
                id,
                election_tick: HEARTBEATS_PER_ELECTION as usize,
                heartbeat_tick: 1,
                max_size_per_msg: APPEND_BYTES_MAX as u64,
                max_inflight_msgs: INFLIGHT_MESSAGES_MAX,
                check_quorum: true,
                pre_vote: true,
                skip_bcast_commit: true,
                batch_append: true,
                ..Config::default()
            };
            let store = MemStorage::new_with_conf_state((ids.clone(), Vec::new()));
            let raw = RawNode::new(&config, store.clone(), &logger).expect("a valid configuration");
            Node { raw, store, inbox: Vec::new(), applied: Applied::default(), applied_index: 0 }
        };
        let mut cluster = Self { nodes: ids.iter().map(start).collect() };
        cluster.nodes[0].raw.campaign().expect("a voter may campaign");
        cluster.settle();
        assert_eq!(cluster.nodes[0].raw.raft.leader_id, 1);
        cluster
    }

    fn propose(&mut self, commands: Vec<Vec<u8>>) {
        let leader = &mut self.nodes[0].raw;
        if !ONE_MESSAGE {
            for command in commands {
                leader.propose(Vec::new(), command).expect("the leader accepts proposals");
            }
            self.settle();
            return;
        }
        let entries: Vec<Entry> = commands
            .into_iter()
            .map(|command| Entry { data: command.into(), ..Entry::default() })
            .collect();
        let mut message = Message { from: 1, ..Message::default() };
        message.set_msg_type(MessageType::MsgPropose);
        message.set_entries(entries.into());
        leader.raft.step(message).expect("the leader accepts proposals");
        self.settle();
    }

    fn pass_heartbeat(&mut self) {
        for node in &mut self.nodes {
            node.raw.tick();
        }
        self.settle();
    }

    fn compact(&mut self) {
        for node in &self.nodes {
            let first_kept = (node.applied_index + 1).saturating_sub(ENTRIES_KEPT);
            node.store.wl().compact(first_kept).expect("the entries are applied");
        }
    }

    fn applied(&self) -> [Applied; NODES] {
        std::array::from_fn(|node| self.nodes[node].applied)
    }
}

impl<const ONE_MESSAGE: bool> RaftRs<ONE_MESSAGE> {
    /// Runs the nodes until no message is in flight.
    fn settle(&mut self) {
        loop {
            let mut is_quiet = true;
            for node in 0..NODES {
                if self.nodes[node].inbox.is_empty() && !self.nodes[node].raw.has_ready() {
                    continue;
                }
                is_quiet = false;
                self.turn(node);
            }
            if is_quiet {
                return;
            }
        }
    }

    fn turn(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        for message in node.inbox.drain(..) {
            node.raw.step(message).expect("the message is from a member");
        }
        if !node.raw.has_ready() {
            return;
        }
        let mut ready = node.raw.ready();
        let early = ready.take_messages();
        node.apply(ready.take_committed_entries());
        {
            let mut store = node.store.wl();
            store.append(ready.entries()).expect("the entries are contiguous with the log");
            if let Some(hard_state) = ready.hs() {
                store.set_hardstate(hard_state.clone());
            }
        }
        let promises = ready.take_persisted_messages();
        let mut light = node.raw.advance(ready);
        if let Some(commit) = light.commit_index() {
            node.store.wl().mut_hard_state().set_commit(commit);
        }
        let late = light.take_messages();
        node.apply(light.take_committed_entries());
        node.raw.advance_apply();
        for messages in [early, promises, late] {
            for message in messages {
                let to = usize::try_from(message.to - 1).expect("node IDs are 1 to 3");
                self.nodes[to].inbox.push(message);
            }
        }
    }
}

impl Node {
    fn apply(&mut self, entries: Vec<Entry>) {
        for entry in entries {
            self.applied_index = entry.index;
            // An empty entry is a new leader's no-op.
            if entry.get_entry_type() == EntryType::EntryNormal && !entry.data.is_empty() {
                self.applied.count(&entry.data);
            }
        }
    }
}

fn main() {
    for line in io::stdin().lock().lines() {
        let line = line.expect("the benchmark writes lines");
        let (mode, numbers) = line.split_once(' ').expect("a mode and three numbers");
        let numbers: Vec<u64> =
            numbers.split(' ').map(|word| word.parse().expect("a number")).collect();
        let [payload, batch, entries] = numbers[..] else {
            panic!("expected three numbers: {line}")
        };
        let cell = Cell { payload: payload as usize, batch: batch as usize, entries };
        match mode {
            "propose" => println!("{}", work::run::<RaftRs<false>>(cell)),
            "step" => println!("{}", work::run::<RaftRs<true>>(cell)),
            _ => panic!("unknown mode: {line}"),
        }
    }
}
