//! Raft as a pure state machine: inputs in, effects out, no I/O, no clock, no threads.
//!
//! ```
//! use raft_core::{ClusterId, Config, Incarnation, Input, Instant, Membership, Node, NodeId, Restored};
//!
//! let id = NodeId(1);
//! let now = Instant::default();
//! let disk = Restored { bootstrap: Membership::of_voters([id]), ..Restored::default() };
//! let mut node = Node::restore(Config::new(ClusterId(1), id, Incarnation(1)), disk, now).unwrap();
//!
//! // The only voter starts an election, and leads when its vote is durable.
//! let now = node.next_deadline();
//! node.step(now, Input::Tick);
//! let vote = node.take_effects().persist.unwrap();
//! assert_eq!(node.leader(), None);
//! node.step(now, Input::Persisted { seq: vote.seq });
//! assert_eq!(node.leader(), Some(id));
//! ```
//!
//! # How Raft works
//!
//! A cluster keeps a log of commands in the same order on each member, as long as a majority of the
//! members works. Time is divided into *terms*. Each term has at most one *leader*, which a
//! majority elects. Before an election, a [`Node`] asks the others whether it would win, so that a
//! hopeless candidate does not disturb the leader. The leader appends commands to its log and sends
//! them to the other members. An entry that a majority has on disk is *committed*: it never changes
//! again, and the members apply it. Only a node with all committed entries can become leader. It
//! replaces entries of other members that conflict with its own log.
//!
//! The rules are those of Ongaro and Ousterhout, "In Search of an Understandable Consensus
//! Algorithm" (cited as §n), and of Ongaro's dissertation.
//!
//! # The driver's duties
//!
//! 1. Create a [`Node`] with [`Node::restore`] from the contents of its disk, all of it durable.
//! 2. Call [`Node::step`] for every input, with the time of a monotonic clock.
//! 3. After one or more steps, call [`Node::take_effects`], or [`Node::take_effects_into`] to reuse
//!    the memory, and process the fields in their order.
//! 4. Send `send` at once. Messages may be lost, repeated and reordered.
//! 5. Give `persist` to a single writer that works in order. The writer may merge several persists
//!    into a single sync.
//! 6. When a persist is durable, send its `then_send`, and step [`Input::Persisted`].
//! 7. If a write or a sync fails, step [`Input::PersistFailed`], and end the process. Never retry.
//! 8. Apply `apply` in order, answer each token with the result of its entry, and step
//!    [`Input::Applied`].
//! 9. Serve `reads` once their index is applied, answer `done` and `refused`, and carry out
//!    `snapshots`.
//! 10. Step [`Input::Tick`] no later than [`Node::next_deadline`].
//!
//! `examples/three_nodes.rs` fulfils these duties in 140 lines, except for snapshots. A driver may
//! also step [`Input::PeerDown`] when a peer's process is known to be gone, and record the run, see
//! [`record`].
//!
//! # Features
//!
//! * Elections with pre-vote, and leaders that step down when a majority stops answering. So a node
//!   that was cut off does not disturb the leader ([`Config::election_timeout`]).
//! * Failover before the timeout, when the leader's process is known to be gone
//!   ([`Config::fast_failover`]). A leader transfers its leadership on request
//!   ([`Input::Transfer`]), and also if its disk stalls or if it is no longer a voter.
//! * Pipelined replication within limits ([`Config::inflight_bytes_max`] and the fields around it).
//! * Linearizable reads without a log entry, on any member ([`Input::Read`]).
//! * Any membership change by joint consensus. New voters catch up as learners first, and removed
//!   members are told ([`Input::ChangeMembership`]).
//! * Snapshots in chunks. An interrupted transfer continues where it stopped ([`SnapshotCommand`]).
//! * Protection from members whose disk was wiped: the other members recognise them and ignore
//!   their votes ([`Incarnation`]).
//!
//! # Guarantees
//!
//! * A vote, an acknowledgement or a refusal leaves a node only after the data that it depends on
//!   is durable.
//! * A node does not lead before its own vote is durable, and it counts itself by its durable log.
//! * Every request has exactly one outcome: applied, done, refused, or unknown.
//! * The same inputs give the same effects, bit for bit.
//! * No message can make a node panic. A node drops invalid messages with an [`Event::Dropped`]. A
//!   panic is a failed assertion of the protocol, and so a bug, after which the process should end.
//!
//! # Limitations
//!
//! * Members trust each other. If a well-formed message fits, a node believes it. An attacker that
//!   can forge messages of members can break the cluster, but cannot make it panic. The transport
//!   must keep attackers out.
//! * A node learns a member's incarnation from the member's first message, or from a leader that
//!   knows it. If a majority of the disks is lost or was never used, no node knows the
//!   incarnations, and the members begin anew.
//! * A new member with an empty disk must be created without a bootstrap membership. With a
//!   bootstrap membership, it would consider itself an initial member.
//! * The log since the last snapshot is in memory. A driver that makes no snapshots runs out of
//!   memory.
//! * If no node notices that the leader's process ended, the followers notice only its silence,
//!   after an election timeout.
//! * There are no reads by a leader's lease, because a lease depends on clocks. A read needs a
//!   round of heartbeats, which all waiting reads share.
//!
//! # Versions
//!
//! [`Input`], [`Effects`], [`Body`], [`SnapshotCommand`] and [`Refusal`] are exhaustive on purpose:
//! a driver that ignored a new variant or field would be wrong, and should fail to compile. So an
//! addition to them is a new major version. [`Event`] and [`DropReason`] only inform, and may grow
//! at any time, as may the errors. Create a [`Config`] with [`Config::new`] and change its fields.
//! The encoding of messages and the text of values may change with every version.
#![no_std]
#![deny(clippy::wildcard_enum_match_arm, clippy::indexing_slicing, clippy::as_conversions)]
#![cfg_attr(test, expect(clippy::as_conversions, reason = "tests may be brief"))]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod announce;
mod change;
mod chunk_flow;
pub mod codec;
mod config;
mod display;
mod effects;
mod election;
mod entries;
mod error;
mod failover;
mod incarnations;
mod input;
mod log;
mod membership;
mod membership_history;
mod message;
mod node;
pub mod pack;
mod peers;
mod pending_writes;
mod process_fence;
mod progress;
mod quorum;
mod read;
pub mod record;
mod replication;
mod rng;
mod role;
mod snapshot;
mod transfer;
mod types;

#[doc(hidden)]
pub use announce::CommitAnnouncer;
pub use config::{Config, Restored};
pub use effects::{
    Apply, Committed, Compact, DropReason, Effects, ElectionCause, Event, MembershipRefusal,
    Persist, ReadReady, Refusal, RoleName, SnapshotCommand, TransferRefusal,
};
pub use entries::Entries;
pub use error::RestoreError;
pub use input::{Input, MembershipChange, Proposal};
pub use membership::{MEMBERS_MAX, Member, MemberId, Membership};
pub use message::{
    Append, AppendReply, Body, Heartbeat, HeartbeatReply, Message, ReadId, SnapshotChunk,
    SnapshotReply, VoteReply, VoteRequest,
};
pub use node::Node;
pub use peers::PeerView;
pub use process_fence::{Opening, Place, ProcessFence, ProcessId, Speaker, Verdict};
pub use transfer::TransferReadiness;
pub use types::{
    ClusterId, Entry, HardState, Incarnation, Index, Instant, LogId, NodeId, Payload, SnapshotMeta,
    Term, Token,
};

// Former names of public items, for programs that use them.
#[doc(hidden)]
#[deprecated(note = "renamed to `Member`")]
pub use membership::Member as Seat;
#[doc(hidden)]
#[deprecated(note = "renamed to `MemberId`")]
pub use membership::MemberId as SeatId;
#[doc(hidden)]
#[deprecated(note = "renamed to `ProcessFence`")]
pub use process_fence::ProcessFence as Speakers;
#[doc(hidden)]
#[deprecated(note = "renamed to `TransferReadiness`")]
pub use transfer::TransferReadiness as Succession;
