//! Raft consensus as a pure (sans-I/O) state machine: inputs in, effects out, no clock, no threads.
//!
//! ```
//! use raft_core::{
//!     ClusterId, Config, Incarnation, Input, Instant, Membership, Node, NodeId, Restored,
//! };
//!
//! let id = NodeId(1);
//! let now = Instant::default();
//! let disk = Restored { bootstrap: Membership::of_voters([id]), ..Restored::default() };
//! let mut node = Node::restore(Config::new(ClusterId(1), id, Incarnation(1)), disk, now).unwrap();
//!
//! // The only voter starts an election, and becomes leader once its vote is durable.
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
//! A cluster replicates an ordered log of commands to every member, and makes progress as long as a
//! *quorum* (a majority) is available. Time is divided into *terms*. Each term has at most one
//! *leader*, elected by a majority. Before an election, a [`Node`] asks the others whether it would
//! win (PreVote), so that a candidate that cannot win does not disrupt the leader. The leader
//! appends commands to its log and replicates them with AppendEntries. Once a quorum has an entry
//! on disk, it is *committed*: it never changes again, and the members apply it. Only a node with
//! all committed entries can become leader. It overwrites conflicting entries in its followers'
//! logs.
//!
//! The implementation follows Ongaro and Ousterhout, "In Search of an Understandable Consensus
//! Algorithm" (cited as §n), and Ongaro's dissertation.
//!
//! # The application's duties
//!
//! 1. Create a [`Node`] with [`Node::restore`] from its on-disk state, all of which must be
//!    durable.
//! 2. Call [`Node::step`] for every input, with the time from a monotonic clock.
//! 3. After one or more steps, call [`Node::take_effects`], or [`Node::take_effects_into`] to reuse
//!    allocations, and process the fields in order.
//! 4. Send `send` and `extensions` immediately. Messages may be lost, duplicated and reordered.
//! 5. Pass `persist` to a single, sequential writer. It may merge several persists into one fsync
//!    (group commit).
//! 6. When a persist is durable, send its `then_send`, and step [`Input::Persisted`].
//! 7. If a write or an fsync fails, step [`Input::PersistFailed`], and exit the process. Never
//!    retry.
//! 8. Apply `apply` in order, respond to each token with its entry's result, and step
//!    [`Input::Applied`].
//! 9. Serve `reads` once their index is applied, respond to `done` and `refused`, and execute
//!    `snapshots`.
//! 10. Step [`Input::Tick`] no later than [`Node::next_deadline`].
//!
//! `examples/three_nodes.rs` does all of this, except snapshots, in about 150 lines. An application
//! may also step [`Input::PeerDown`] when a peer's process is known to have exited, and record the
//! run (see [`record`]).
//!
//! # Features
//!
//! * Leader election with PreVote and CheckQuorum: a partitioned node does not disrupt the leader,
//!   and a leader without a quorum steps down ([`Config::election_timeout`]).
//! * Fast failover, which skips the election timeout when the leader's process is known to have
//!   exited ([`Config::fast_failover`]). A leader transfers leadership on request
//!   ([`Input::Transfer`]), if its disk stalls, or if it is no longer a voter.
//! * Pipelined replication with flow control ([`Config::inflight_bytes_max`] and related fields).
//! * Linearizable reads on any member with ReadIndex, which bypasses the log ([`Input::Read`]).
//! * Arbitrary membership changes by joint consensus. New voters catch up as learners first, and
//!   removed members are notified ([`Input::ChangeMembership`]).
//! * Chunked, resumable snapshot transfer ([`SnapshotCommand`]).
//! * Protection against wiped disks: the other members detect such a member and ignore its votes
//!   ([`Incarnation`]). A node that may have lost state never helps to form a mere majority
//!   ([`HardState::in_doubt`]).
//!
//! # Guarantees
//!
//! * A vote, acknowledgement or rejection is sent only after the data that it depends on is
//!   durable.
//! * A node does not become leader until its own vote is durable, and only its durable entries
//!   count towards a quorum.
//! * Every request has exactly one outcome: applied, done, rejected, or unknown.
//! * The same inputs produce the same effects, bit for bit.
//! * No message can make a node panic. A node drops invalid messages with an [`Event::Dropped`]. A
//!   panic means that a protocol invariant was violated. That is a bug, and the process should
//!   exit.
//!
//! # Limitations
//!
//! * Byzantine faults are not tolerated: a node trusts any well-formed, consistent message. An
//!   attacker who can forge members' messages can break the cluster, but cannot make it panic. The
//!   transport must keep attackers out.
//! * A node cannot tell that its disk has been reverted to an older state. It is in doubt only if
//!   the application says so, or once a leader expects an entry that it has lost.
//! * The log since the last snapshot is kept in memory. An application that never takes snapshots
//!   runs out of memory.
//! * If no node detects that the leader's process has exited, failover takes an election timeout.
//! * Lease-based reads are not supported, because leases depend on clocks. A read takes at least
//!   one round trip, which all pending reads share.
#![no_std]
#![deny(clippy::wildcard_enum_match_arm, clippy::indexing_slicing, clippy::as_conversions)]
#![cfg_attr(test, expect(clippy::as_conversions, reason = "tests may be brief"))]
#![warn(missing_docs)]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod announce;
mod change;
mod chunk_flow;
pub mod codec;
mod config;
mod delegation;
mod display;
mod doubt;
mod effects;
mod election;
mod entries;
mod error;
mod eviction;
mod extension;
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
mod priority;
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

pub use announce::CommitAnnouncer;
pub use config::{Config, Restored};
pub use doubt::{Clearance, Doubt};
pub use effects::{
    Apply, Committed, Compact, DropReason, Effects, ElectionCause, Event, MembershipRefusal,
    Persist, ReadReady, Refusal, RoleName, SnapshotCommand, TransferRefusal,
};
pub use entries::Entries;
pub use error::RestoreError;
pub use extension::{Announcement, Delegation, Extension, ExtensionBody, Fingerprint};
pub use input::{Input, MembershipChange, Proposal};
pub use membership::{MEMBERS_MAX, Member, MemberId, Membership};
pub use message::{
    Append, AppendReply, Body, Heartbeat, HeartbeatReply, Message, ReadId, SnapshotChunk,
    SnapshotReply, VoteReply, VoteRequest,
};
pub use node::Node;
pub use peers::PeerView;
pub use priority::PendingHandover;
pub use process_fence::{Opening, Place, ProcessFence, ProcessId, Speaker, Verdict};
pub use transfer::TransferReadiness;
pub use types::{
    ClusterId, Entry, HardState, Incarnation, Index, Instant, LogId, NodeId, Payload, SnapshotMeta,
    Term, Token,
};
