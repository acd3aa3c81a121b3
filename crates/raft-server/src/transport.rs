//! The Raft transport: at-most-once message delivery between members.
//!
//! Every node dials every other member, and keeps one outbound stream open to each. It receives
//! messages on the streams that its peers opened. If a stream breaks, its undelivered messages are
//! lost, which Raft tolerates. The transport never retransmits.
//!
//! A stream starts with a handshake in which each side announces its process and, if known, the
//! random cluster ID. This fences off processes running on a copy of a member's data directory, and
//! nodes from another cluster with the same name.

pub(crate) mod accept;
pub(crate) mod address_book;
pub(crate) mod connection_limit;
pub(crate) mod copies;
pub(crate) mod empty_port;
mod exit_probe;
mod fence;
pub(crate) mod flapping;
pub(crate) mod greeting;
pub(crate) mod inbound;
mod outbound;
mod outbox;
pub(crate) mod ports;
pub(crate) mod resolver;
pub(crate) mod security;
pub(crate) mod socket;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::RwLock;
use raft_api::pb::LinkError;
use raft_api::{NodeAddresses, pb};
use raft_config::ClusterSpec;
use raft_core::{Body, ClusterId, Extension, Incarnation, Message, NodeId};
use raft_replica::driver::INFLIGHT_BYTES_MAX;
use raft_rpc::KeepAlive;

use tokio::sync::{mpsc, watch};

use self::address_book::SharedAddressBook;
use self::fence::PeerFence;
use self::greeting::PeerProcess;
use self::inbound::{Inbound, PeerInput};
use self::outbound::DialerManager;
use self::outbox::Outbox;
pub(crate) use self::outbox::Reachability;
use self::security::Security;
use crate::identity::ClusterIdentity;
use crate::latency::BucketCounts;
use crate::memory::budget::MemoryBudget;

/// Sends messages to all peers. It is cheap to clone, and any thread can use it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Peers {
    /// One outbox per peer, added when the peer appears in the address book.
    outboxes: Arc<RwLock<BTreeMap<NodeId, Arc<Outbox>>>>,
}

/// The tasks that connect a node with its peers.
pub(crate) struct Network {
    pub(crate) inbound: Inbound,
    pub(crate) dialing: DialerManager,
    pub(crate) copies: copies::Watch,
}

/// The connection to a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PeerLink {
    pub(crate) peer: NodeId,
    /// Whether the peer has accepted this node's stream.
    pub(crate) is_connected: bool,
    /// The last error, if the stream is broken or recently was.
    pub(crate) error: Option<LinkError>,
    /// The number of messages dropped since startup.
    pub(crate) dropped: u64,
    pub(crate) sent_bytes: u64,
    pub(crate) round_trips: BucketCounts,
}

/// The identity that this node announces to its peers.
#[derive(Clone, Debug)]
pub(crate) struct LocalNode {
    /// The hash of the cluster name. The random cluster ID is in `identity`.
    pub(crate) cluster: ClusterId,
    pub(crate) cluster_name: Arc<str>,
    pub(crate) id: NodeId,
    pub(crate) incarnation: Incarnation,
    /// The IDs that distinguish this process and cluster from others with the same names.
    pub(crate) identity: Arc<ClusterIdentity>,
    /// The certificates, if the cluster uses TLS.
    pub(crate) security: Security,
    /// The learners in the cluster file.
    learners: Arc<[NodeId]>,
    /// The connect timeout, which covers at least three round trips. Timeouts for later steps are
    /// multiples of it.
    connect_timeout: Duration,
    /// Whether another running process with this node's ID and incarnation has been detected.
    has_duplicate: Arc<AtomicBool>,
}

/// The flow-control windows: how many bytes may be in flight on one stream, and on one connection.
pub(crate) const STREAM_WINDOW: u32 = 4 << 20;
pub(crate) const CONNECTION_WINDOW: u32 = 8 << 20;

/// The connect timeout, unless the election timeout is longer.
const CONNECT_TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// The maximum HTTP/2 frame size. A message that fits in one frame avoids reassembly.
pub(crate) const H2_FRAME_BYTES_MAX: u32 = 1 << 20;

/// A suspended peer keeps its connections open and sends nothing. Only pings detect this.
pub(crate) const KEEPALIVE: KeepAlive =
    KeepAlive { interval: Duration::from_secs(1), patience: Duration::from_secs(2) };

/// The lower bound for [`frame_bytes_max`].
const FRAME_BYTES_MIN: usize = 16 << 20;

/// The maximum peer frame size. A frame contains either one message of any size, or several
/// messages up to a limit.
pub(crate) fn frame_bytes_max(command_bytes_max: usize) -> usize {
    FRAME_BYTES_MIN.max(command_bytes_max.saturating_add(4 << 20))
}

/// The maximum entry or snapshot bytes in flight between this node and a peer.
pub(crate) fn inflight_bytes_max(budget: &MemoryBudget) -> usize {
    INFLIGHT_BYTES_MAX.min(budget.buffer_bytes_max() / 2)
}

impl Network {
    /// Creates the transport tasks. `contact` holds this node's advertised addresses. Received
    /// messages are sent to `event_loop`, and peer process exits are reported to `peer_exits`.
    pub(crate) fn new(
        me: LocalNode,
        contact: NodeAddresses,
        address_book: Arc<SharedAddressBook>,
        peers: Peers,
        frame_bytes_max: usize,
        event_loop: mpsc::Sender<PeerInput>,
        peer_exits: mpsc::Sender<NodeId>,
    ) -> Self {
        let fence = PeerFence::default();
        let suspected_duplicate = watch::Sender::new(String::new());
        let copies = copies::Watch {
            me: me.clone(),
            address: contact.peer.clone(),
            address_book: Arc::clone(&address_book),
            suspected_duplicate: suspected_duplicate.subscribe(),
        };
        let dialing = DialerManager {
            me: me.clone(),
            contact,
            address_book: Arc::clone(&address_book),
            peers: peers.clone(),
            fence: fence.clone(),
            frame_bytes_max,
            peer_exits,
            suspected_duplicate,
        };
        Self { inbound: Inbound::new(me, address_book, peers, fence, event_loop), dialing, copies }
    }
}

impl LocalNode {
    pub(crate) fn new(
        config: &ClusterSpec,
        id: NodeId,
        incarnation: Incarnation,
        identity: Arc<ClusterIdentity>,
        security: Security,
    ) -> Self {
        let cluster_name = config.name.as_str().into();
        let cluster = config.cluster_id();
        let learners = config.nodes.iter().filter(|node| node.is_learner()).map(|node| node.id);
        Self {
            cluster,
            cluster_name,
            id,
            incarnation,
            identity,
            security,
            learners: learners.collect(),
            connect_timeout: config.raft.election_timeout.min().max(CONNECT_TIMEOUT_MIN),
            has_duplicate: Arc::default(),
        }
    }

    /// The timeout for a probe. TCP, TLS and the hello message take up to four round trips.
    fn probe_timeout(&self) -> Duration {
        self.connect_timeout * 3 / 2
    }

    /// Whether this process may be running on a copy of the member's data directory.
    fn may_be_copy(&self) -> bool {
        self.identity.is_copy() || self.has_duplicate.load(Ordering::Relaxed)
    }

    /// A frame with only its header.
    fn empty_frame(&self, to: NodeId) -> pb::PeerFrame {
        pb::PeerFrame {
            cluster: self.cluster.0,
            from: self.id.0,
            to: to.0,
            incarnation: self.incarnation.0,
            ..pb::PeerFrame::default()
        }
    }

    /// A frame that describes this process to a peer that it has dialled.
    fn announcement(&self, to: NodeId) -> pb::PeerFrame {
        let supported = self.identity.supported();
        pb::PeerFrame {
            process: self.identity.process,
            level: supported.format_version,
            rules: supported.machine_version,
            cluster_id: self.identity.cluster_id(),
            machine: self.identity.machine.to_owned(),
            has_watchers: self.identity.has_watchers(),
            ..self.empty_frame(to)
        }
    }

    /// The hello message that describes this process to a caller.
    fn greeting(&self) -> pb::PeerNotice {
        let supported = self.identity.supported();
        pb::PeerNotice {
            cluster: self.cluster.0,
            node_id: self.id.0,
            incarnation: self.incarnation.0,
            process: self.identity.process,
            level: supported.format_version,
            rules: supported.machine_version,
            cluster_id: self.identity.cluster_id(),
            machine: self.identity.machine.to_owned(),
            token_clock_ms: self.identity.clocks.own_time().as_millis().try_into().unwrap_or(0),
            ..pb::PeerNotice::default()
        }
    }

    /// Checks that a peer runs the same state machine. A process that has not opened a data
    /// directory yet reports none.
    fn check_state_machine(&self, peer: NodeId, machine: &str) -> Result<(), String> {
        let me = self.id;
        let own = self.identity.machine;
        if machine.is_empty() || machine == own {
            return Ok(());
        }
        let machine = machine.escape_debug();
        Err(format!("{peer} runs the state machine `{machine}`, and {me} runs `{own}`"))
    }

    /// [`LocalNode::check_process`] for a peer that has dialled this node.
    fn check_caller(&self, peer: NodeId, process: &PeerProcess) -> Result<(), String> {
        self.check_process(self.id, peer, process)
    }

    /// [`LocalNode::check_process`] for a peer that this node has dialled.
    fn check_dialled_peer(&self, peer: NodeId, process: &PeerProcess) -> Result<(), String> {
        self.check_process(peer, peer, process)
    }

    /// Checks that the remote process belongs to the same cluster, if both IDs are known, and can
    /// read the cluster's log. `callee` is the dialled node, and `peer` is the remote one.
    fn check_process(
        &self,
        callee: NodeId,
        peer: NodeId,
        process: &PeerProcess,
    ) -> Result<(), String> {
        if self.identity.is_other_cluster(process.cluster_id) {
            let name = &self.cluster_name;
            return Err(format!("{callee} belongs to another cluster that is also named {name}"));
        }
        if !process.versions.covers(self.identity.active_versions()) {
            return Err(format!(
                "{peer} is running an older version that cannot read this cluster's log: upgrade \
                 it first"
            ));
        }
        Ok(())
    }
}

impl Peers {
    /// Sends messages, or drops them if that is not possible. Never blocks.
    pub(crate) fn send(&self, messages: Vec<Message>) {
        if messages.is_empty() {
            return;
        }
        let outboxes = self.outboxes.read();
        for message in messages {
            // Without an outbox, the address of the node is unknown.
            if let Some(outbox) = outboxes.get(&message.to) {
                outbox.push(message);
            }
        }
    }

    /// Like [`Peers::send`], for extensions.
    pub(crate) fn send_extensions(&self, extensions: Vec<Extension>) {
        for extension in extensions {
            if let Some(outbox) = self.outboxes.read().get(&extension.to) {
                outbox.push_extension(extension);
            }
        }
    }

    /// Signals that a message arrived from this peer, so it can be redialled immediately.
    pub(crate) fn wake_dialer(&self, peer: NodeId) {
        let outboxes = self.outboxes.read();
        if let Some(outbox) = outboxes.get(&peer) {
            outbox.wake_dialer();
        }
    }

    /// Measures the round trip to the sender, if this is the reply to a heartbeat.
    pub(crate) fn record_reply(&self, message: &Message) {
        if let Body::HeartbeatReply(reply) = &message.body
            && let Some(outbox) = self.outboxes.read().get(&message.from)
        {
            outbox.record_reply(message.term, reply.round);
        }
    }

    /// The result of the last connection attempt to a peer.
    pub(crate) fn reachability(&self, peer: NodeId) -> Reachability {
        let outboxes = self.outboxes.read();
        outboxes.get(&peer).map_or_default(|outbox| outbox.reachability())
    }

    /// Drops PreVote requests that are waiting for a connection, once the node stops campaigning.
    pub(crate) fn withdraw_pre_votes(&self) {
        self.outboxes.read().values().for_each(|outbox| outbox.withdraw_pre_vote());
    }

    /// The total number of messages dropped since startup.
    pub(crate) fn dropped(&self) -> u64 {
        let outboxes = self.outboxes.read();
        outboxes.values().map(|outbox| outbox.dropped()).sum()
    }

    /// Returns the connection to each node that this node dials or has dialled.
    pub(crate) fn links(&self) -> Vec<PeerLink> {
        let outboxes = self.outboxes.read();
        let link = |(&peer, outbox): (&NodeId, &Arc<Outbox>)| PeerLink {
            peer,
            is_connected: outbox.is_open(),
            error: outbox.link_error(),
            dropped: outbox.dropped(),
            sent_bytes: outbox.traffic.sent.load(Ordering::Relaxed),
            round_trips: outbox.round_trips.read(),
        };
        outboxes.iter().map(link).collect()
    }

    /// Returns a peer's outbox, creating it if necessary.
    fn outbox(&self, peer: NodeId) -> Arc<Outbox> {
        let outboxes = self.outboxes.read();
        if let Some(outbox) = outboxes.get(&peer) {
            return Arc::clone(outbox);
        }
        drop(outboxes);
        let mut outboxes = self.outboxes.write();
        Arc::clone(outboxes.entry(peer).or_default())
    }
}
