//! Uses the public items of all releases as an outside program would. It only has to compile.
//!
//! `scripts/release/public-items CHECKOUT` adds the items of a release. Nothing else changes this file. An
//! error here means that programs written for a release no longer compile.

#![cfg_attr(rustfmt, rustfmt::skip)]
#![allow(
    deprecated, elided_lifetimes_in_paths, let_underscore_drop, unused, unused_lifetimes,
    unused_qualifications, clippy::all, clippy::pedantic, clippy::let_underscore_must_use,
    clippy::rc_buffer, clippy::rc_mutex, clippy::rest_pat_in_fully_bound_structs,
    reason = "generated code that never runs"
)]

use std::mem::ManuallyDrop;

const fn any<T>() -> T { panic!() }

use raft_core::Append as _;
const _: () = { fn check(it: &raft_core::Append) { let raft_core::Append { prev: f0, entries: f1, commit: f2, met: f3 } = it; let _: *const raft_core::LogId = &raw const *f0; let _: *const raft_core::Entries = &raw const *f1; let _: *const raft_core::Index = &raw const *f2; let _: *const std::collections::BTreeMap<raft_core::MemberId, raft_core::Incarnation> = &raw const *f3; } };
const _: () = { fn check(it: raft_core::Append) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::AppendReply as _;
const _: () = { fn check(it: &raft_core::AppendReply) { use raft_core::AppendReply::{Matched as _, Conflict as _}; match it {
    raft_core::AppendReply::Matched { index: f0 } => { let _: *const raft_core::Index = &raw const *f0; }
    raft_core::AppendReply::Conflict { rejected: f0, hint: f1 } => { let _: *const raft_core::LogId = &raw const *f0; let _: *const raft_core::LogId = &raw const *f1; }
} } };
const _: () = { fn check(it: raft_core::AppendReply) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Apply as _;
const _: () = { fn check(it: &raft_core::Apply) { use raft_core::Apply::{Entries as _, Install as _}; match it {
    raft_core::Apply::Entries(f0) => { let _: *const raft_core::Committed = &raw const *f0; }
    raft_core::Apply::Install(f0) => { let _: *const raft_core::SnapshotMeta = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_core::Apply) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Body as _;
const _: () = { fn check(it: &raft_core::Body) { use raft_core::Body::{PreVote as _, PreVoteReply as _, Vote as _, VoteReply as _, Append as _, AppendReply as _, Heartbeat as _, HeartbeatReply as _, SnapshotChunk as _, SnapshotReply as _, Stranger as _, TimeoutNow as _, ReadIndex as _, ReadIndexReply as _, Removed as _}; match it {
    raft_core::Body::PreVote(f0) => { let _: *const raft_core::VoteRequest = &raw const *f0; }
    raft_core::Body::PreVoteReply(f0) => { let _: *const raft_core::VoteReply = &raw const *f0; }
    raft_core::Body::Vote(f0) => { let _: *const raft_core::VoteRequest = &raw const *f0; }
    raft_core::Body::VoteReply(f0) => { let _: *const raft_core::VoteReply = &raw const *f0; }
    raft_core::Body::Append(f0) => { let _: *const raft_core::Append = &raw const *f0; }
    raft_core::Body::AppendReply(f0) => { let _: *const raft_core::AppendReply = &raw const *f0; }
    raft_core::Body::Heartbeat(f0) => { let _: *const raft_core::Heartbeat = &raw const *f0; }
    raft_core::Body::HeartbeatReply(f0) => { let _: *const raft_core::HeartbeatReply = &raw const *f0; }
    raft_core::Body::SnapshotChunk(f0) => { let _: *const std::boxed::Box<raft_core::SnapshotChunk> = &raw const *f0; }
    raft_core::Body::SnapshotReply(f0) => { let _: *const raft_core::SnapshotReply = &raw const *f0; }
    raft_core::Body::Stranger { known: f0 } => { let _: *const raft_core::Incarnation = &raw const *f0; }
    raft_core::Body::TimeoutNow => { }
    raft_core::Body::ReadIndex(f0) => { let _: *const raft_core::ReadId = &raw const *f0; }
    raft_core::Body::ReadIndexReply { id: f0, index: f1 } => { let _: *const raft_core::ReadId = &raw const *f0; let _: *const raft_core::Index = &raw const *f1; }
    raft_core::Body::Removed { as_of: f0 } => { let _: *const raft_core::LogId = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_core::Body) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::ClusterId as _;
const _: () = { fn check(it: &raft_core::ClusterId) { let raft_core::ClusterId(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_core::ClusterId) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Committed as _;
const _: () = { fn check(it: &raft_core::Committed) { let raft_core::Committed { entries: f0, tokens: f1 } = it; let _: *const raft_core::Entries = &raw const *f0; let _: *const std::vec::Vec<(raft_core::Index, raft_core::Token)> = &raw const *f1; } };
const _: () = { fn check(a0: &raft_core::Committed) { let _: _ = <raft_core::Committed>::iter(a0); } };
const _: () = { fn check(it: raft_core::Committed) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Compact as _;
const _: () = { fn check(it: &raft_core::Compact) { let raft_core::Compact { snapshot: f0, first_kept: f1 } = it; let _: *const raft_core::SnapshotMeta = &raw const *f0; let _: *const raft_core::Index = &raw const *f1; } };
const _: () = { fn check(it: raft_core::Compact) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Config as _;
const _: () = { fn check(it: &raft_core::Config) { let raft_core::Config { cluster: f0, id: f1, incarnation: f2, seed: f3, heartbeat: f4, election_timeout: f5, election_jitter: f6, fast_failover: f7, failover_stagger: f8, append_bytes_max: f9, append_entries_max: f10, inflight_messages_max: f11, inflight_bytes_max: f12, uncommitted_bytes_max: f13, apply_bytes_max: f14, apply_lag_bytes_max: f15, transfer_lag_bytes_max: f16, snapshot_chunk_bytes: f17, trailing_entries: f18, trailing_bytes_max: f19 } = it; let _: *const raft_core::ClusterId = &raw const *f0; let _: *const raft_core::NodeId = &raw const *f1; let _: *const raft_core::Incarnation = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::time::Duration = &raw const *f4; let _: *const std::time::Duration = &raw const *f5; let _: *const std::time::Duration = &raw const *f6; let _: *const bool = &raw const *f7; let _: *const std::time::Duration = &raw const *f8; let _: *const usize = &raw const *f9; let _: *const usize = &raw const *f10; let _: *const usize = &raw const *f11; let _: *const usize = &raw const *f12; let _: *const usize = &raw const *f13; let _: *const usize = &raw const *f14; let _: *const usize = &raw const *f15; let _: *const usize = &raw const *f16; let _: *const usize = &raw const *f17; let _: *const u64 = &raw const *f18; let _: *const u64 = &raw const *f19; } };
const _: () = { fn check(a0: raft_core::ClusterId, a1: raft_core::NodeId, a2: raft_core::Incarnation) { let _: raft_core::Config = <raft_core::Config>::new(a0, a1, a2); } };
const _: () = { fn check(it: raft_core::Config) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::DropReason as _;
const _: () = { fn check(it: &raft_core::DropReason) { use raft_core::DropReason::{WrongCluster as _, WrongRecipient as _, FromSelf as _, NotAMember as _, WrongIncarnation as _, Malformed as _, Contradiction as _, OtherDisk as _, Forgotten as _}; match it {
    raft_core::DropReason::WrongCluster => { }
    raft_core::DropReason::WrongRecipient => { }
    raft_core::DropReason::FromSelf => { }
    raft_core::DropReason::NotAMember => { }
    raft_core::DropReason::WrongIncarnation => { }
    raft_core::DropReason::Malformed => { }
    raft_core::DropReason::Contradiction => { }
    raft_core::DropReason::OtherDisk { of: f0 } => { let _: *const raft_core::NodeId = &raw const *f0; }
    raft_core::DropReason::Forgotten => { }
    _ => {}
} } };
const _: () = { fn check(it: raft_core::DropReason) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Effects as _;
const _: () = { fn check(it: &raft_core::Effects) { let raft_core::Effects { send: f0, persist: f1, apply: f2, reads: f3, done: f4, refused: f5, snapshots: f6, events: f7 } = it; let _: *const std::vec::Vec<raft_core::Message> = &raw const *f0; let _: *const std::option::Option<raft_core::Persist> = &raw const *f1; let _: *const std::vec::Vec<raft_core::Apply> = &raw const *f2; let _: *const std::vec::Vec<raft_core::ReadReady> = &raw const *f3; let _: *const std::vec::Vec<raft_core::Token> = &raw const *f4; let _: *const std::vec::Vec<(raft_core::Token, raft_core::Refusal)> = &raw const *f5; let _: *const std::vec::Vec<raft_core::SnapshotCommand> = &raw const *f6; let _: *const std::vec::Vec<raft_core::Event> = &raw const *f7; } };
const _: () = { fn check(it: raft_core::Effects) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::ElectionCause as _;
const _: () = { fn check(it: &raft_core::ElectionCause) { use raft_core::ElectionCause::{Timeout as _, LeaderLost as _, Transfer as _, Doubt as _}; match it {
    raft_core::ElectionCause::Timeout => { }
    raft_core::ElectionCause::LeaderLost => { }
    raft_core::ElectionCause::Transfer => { }
    raft_core::ElectionCause::Doubt => { }
} } };
const _: () = { fn check(it: raft_core::ElectionCause) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Entries as _;
const _: () = { fn check(it: &raft_core::Entries) { let raft_core::Entries { .. } = it; } };
const _: () = { fn check(a0: &raft_core::Entries, a1: std::ops::Range<usize>) { let _: raft_core::Entries = <raft_core::Entries>::part(a0, a1); } };
const _: () = { fn check(it: raft_core::Entries) -> impl std::ops::Deref<Target = [raft_core::Entry]> { it } };
const _: () = { fn check(it: raft_core::Entries) -> impl std::convert::From<std::vec::Vec<raft_core::Entry>> { it } };
const _: () = { fn check(it: raft_core::Entries) -> impl std::iter::FromIterator<raft_core::Entry> { it } };
const _: () = { fn check<'a>(it: &'a raft_core::Entries) -> impl std::iter::IntoIterator<Item = &'a raft_core::Entry, IntoIter = std::slice::Iter<'a, raft_core::Entry>> { it } };
const _: () = { fn check(it: raft_core::Entries) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Entry as _;
const _: () = { fn check(it: &raft_core::Entry) { let raft_core::Entry { id: f0, payload: f1 } = it; let _: *const raft_core::LogId = &raw const *f0; let _: *const raft_core::Payload = &raw const *f1; } };
const _: () = { fn check(a0: &raft_core::Entry) { let _: usize = <raft_core::Entry>::size(a0); } };
const _: () = { fn check(it: raft_core::Entries) -> impl std::iter::FromIterator<raft_core::Entry> { it } };
const _: () = { fn check(it: raft_core::Entry) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Event as _;
const _: () = { fn check(it: &raft_core::Event) { use raft_core::Event::{Became as _, LeaderChanged as _, QuorumLost as _, Campaigning as _, LeaderLost as _, Transferring as _, TransferFailed as _, DiskStalled as _, Removed as _, Truncated as _, MembershipChanged as _, Dropped as _, Stranger as _, SnapshotStarted as _, SnapshotInstalled as _}; match it {
    raft_core::Event::Became { role: f0, term: f1 } => { let _: *const raft_core::RoleName = &raw const *f0; let _: *const raft_core::Term = &raw const *f1; }
    raft_core::Event::LeaderChanged { leader: f0, term: f1 } => { let _: *const std::option::Option<raft_core::NodeId> = &raw const *f0; let _: *const raft_core::Term = &raw const *f1; }
    raft_core::Event::QuorumLost => { }
    raft_core::Event::Campaigning { cause: f0, term: f1 } => { let _: *const raft_core::ElectionCause = &raw const *f0; let _: *const raft_core::Term = &raw const *f1; }
    raft_core::Event::LeaderLost { leader: f0, term: f1 } => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::Term = &raw const *f1; }
    raft_core::Event::Transferring { to: f0 } => { let _: *const raft_core::NodeId = &raw const *f0; }
    raft_core::Event::TransferFailed { to: f0, reason: f1 } => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::TransferRefusal = &raw const *f1; }
    raft_core::Event::DiskStalled => { }
    raft_core::Event::Removed { by: f0, as_of: f1 } => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::LogId = &raw const *f1; }
    raft_core::Event::Truncated { from: f0 } => { let _: *const raft_core::Index = &raw const *f0; }
    raft_core::Event::MembershipChanged { membership: f0 } => { let _: *const raft_core::Membership = &raw const *f0; }
    raft_core::Event::Dropped { from: f0, reason: f1 } => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::DropReason = &raw const *f1; }
    raft_core::Event::Stranger { by: f0, known: f1 } => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::Incarnation = &raw const *f1; }
    raft_core::Event::SnapshotStarted { to: f0, last: f1 } => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::LogId = &raw const *f1; }
    raft_core::Event::SnapshotInstalled { last: f0 } => { let _: *const raft_core::LogId = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_core::Event) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::HardState as _;
const _: () = { fn check(it: &raft_core::HardState) { let raft_core::HardState { term: f0, vote: f1, peers: f2 } = it; let _: *const raft_core::Term = &raw const *f0; let _: *const std::option::Option<raft_core::NodeId> = &raw const *f1; let _: *const std::collections::BTreeMap<raft_core::MemberId, raft_core::Incarnation> = &raw const *f2; } };
const _: () = { fn check(it: raft_core::HardState) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Heartbeat as _;
const _: () = { fn check(it: &raft_core::Heartbeat) { let raft_core::Heartbeat { round: f0, commit: f1, met: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const raft_core::Index = &raw const *f1; let _: *const std::collections::BTreeMap<raft_core::MemberId, raft_core::Incarnation> = &raw const *f2; } };
const _: () = { fn check(it: raft_core::Heartbeat) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::HeartbeatReply as _;
const _: () = { fn check(it: &raft_core::HeartbeatReply) { let raft_core::HeartbeatReply { round: f0, received: f1, matched: f2, slow: f3, founder: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const raft_core::Index = &raw const *f1; let _: *const raft_core::Index = &raw const *f2; let _: *const bool = &raw const *f3; let _: *const bool = &raw const *f4; } };
const _: () = { fn check(it: raft_core::HeartbeatReply) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Incarnation as _;
const _: () = { fn check(it: &raft_core::Incarnation) { let raft_core::Incarnation(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_core::Incarnation) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Index as _;
const _: () = { fn check(it: &raft_core::Index) { let raft_core::Index(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(a0: raft_core::Index) { let _: raft_core::Index = <raft_core::Index>::next(a0); } };
const _: () = { fn check(a0: raft_core::Index) { let _: raft_core::Index = <raft_core::Index>::prev(a0); } };
const _: () = { fn check(it: raft_core::Index) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Input as _;
const _: () = { fn check(it: &raft_core::Input) { use raft_core::Input::{Tick as _, Message as _, Propose as _, Read as _, ChangeMembership as _, Transfer as _, Applied as _, PeerDown as _, Persisted as _, PersistFailed as _, SnapshotBuilt as _, SnapshotRead as _, SnapshotStaged as _, SnapshotFailed as _}; match it {
    raft_core::Input::Tick => { }
    raft_core::Input::Message(f0) => { let _: *const raft_core::Message = &raw const *f0; }
    raft_core::Input::Propose(f0) => { let _: *const std::vec::Vec<raft_core::Proposal> = &raw const *f0; }
    raft_core::Input::Read(f0) => { let _: *const raft_core::Token = &raw const *f0; }
    raft_core::Input::ChangeMembership(f0) => { let _: *const raft_core::MembershipChange = &raw const *f0; }
    raft_core::Input::Transfer { token: f0, to: f1 } => { let _: *const raft_core::Token = &raw const *f0; let _: *const std::option::Option<raft_core::NodeId> = &raw const *f1; }
    raft_core::Input::Applied { index: f0 } => { let _: *const raft_core::Index = &raw const *f0; }
    raft_core::Input::PeerDown { peer: f0 } => { let _: *const raft_core::NodeId = &raw const *f0; }
    raft_core::Input::Persisted { seq: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_core::Input::PersistFailed => { }
    raft_core::Input::SnapshotBuilt(f0) => { let _: *const raft_core::SnapshotMeta = &raw const *f0; }
    raft_core::Input::SnapshotRead { to: f0, meta: f1, offset: f2, data: f3, checksum: f4 } => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::SnapshotMeta = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const bytes::Bytes = &raw const *f3; let _: *const u32 = &raw const *f4; }
    raft_core::Input::SnapshotStaged { meta: f0, next_offset: f1, complete: f2 } => { let _: *const raft_core::SnapshotMeta = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; }
    raft_core::Input::SnapshotFailed { last: f0 } => { let _: *const raft_core::LogId = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_core::Input) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Instant as _;
const _: () = { fn check(it: &raft_core::Instant) { let raft_core::Instant(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(a0: raft_core::Instant, a1: std::time::Duration) { let _: raft_core::Instant = <raft_core::Instant>::after(a0, a1); } };
const _: () = { fn check(a0: raft_core::Instant, a1: raft_core::Instant) { let _: std::time::Duration = <raft_core::Instant>::since(a0, a1); } };
const _: () = { fn check(it: raft_core::Instant) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::LogId as _;
const _: () = { fn check(it: &raft_core::LogId) { let raft_core::LogId { term: f0, index: f1 } = it; let _: *const raft_core::Term = &raw const *f0; let _: *const raft_core::Index = &raw const *f1; } };
const _: () = { fn check() { let _: raft_core::LogId = <raft_core::LogId>::ZERO; } };
const _: () = { fn check(a0: raft_core::Term, a1: raft_core::Index) { let _: raft_core::LogId = <raft_core::LogId>::new(a0, a1); } };
const _: () = { fn check(it: raft_core::LogId) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::MEMBERS_MAX as _;
const _: () = { fn check() { let _: usize = raft_core::MEMBERS_MAX; } };

use raft_core::Member as _;
use raft_core::Seat as _;
const _: () = { fn check(it: &raft_core::Member) { let raft_core::Member { since: f0, contact: f1 } = it; let _: *const raft_core::LogId = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; } };
const _: () = { fn check(it: &raft_core::Seat) { let raft_core::Seat { since: f0, contact: f1 } = it; let _: *const raft_core::LogId = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_core::Seat) { let _: raft_core::Member = it; } };
const _: () = { fn check(it: raft_core::Member) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::MemberId as _;
use raft_core::SeatId as _;
const _: () = { fn check(it: &raft_core::MemberId) { let raft_core::MemberId { node: f0, since: f1 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::LogId = &raw const *f1; } };
const _: () = { fn check(it: &raft_core::SeatId) { let raft_core::SeatId { node: f0, since: f1 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::LogId = &raw const *f1; } };
const _: () = { fn check(it: raft_core::SeatId) { let _: raft_core::MemberId = it; } };
const _: () = { fn check(it: raft_core::MemberId) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Membership as _;
const _: () = { fn check(it: &raft_core::Membership) { let raft_core::Membership { voters: f0, outgoing: f1, learners: f2, seats: f3 } = it; let _: *const std::collections::BTreeSet<raft_core::NodeId> = &raw const *f0; let _: *const std::collections::BTreeSet<raft_core::NodeId> = &raw const *f1; let _: *const std::collections::BTreeSet<raft_core::NodeId> = &raw const *f2; let _: *const std::collections::BTreeMap<raft_core::NodeId, raft_core::Member> = &raw const *f3; } };
const _: () = { fn check(a0: impl std::iter::IntoIterator<Item = raft_core::NodeId>) { let _: raft_core::Membership = <raft_core::Membership>::of_voters(a0); } };
const _: () = { fn check(a0: &raft_core::Membership, a1: raft_core::NodeId) { let _: bool = <raft_core::Membership>::is_voter(a0, a1); } };
const _: () = { fn check(a0: &raft_core::Membership, a1: raft_core::NodeId) { let _: bool = <raft_core::Membership>::contains(a0, a1); } };
const _: () = { fn check(a0: &raft_core::Membership) { let _: std::collections::BTreeSet<raft_core::NodeId> = <raft_core::Membership>::members(a0); } };
const _: () = { fn check(a0: &raft_core::Membership) { let _: bool = <raft_core::Membership>::is_joint(a0); } };
const _: () = { fn check(a0: &raft_core::Membership) { let _: usize = <raft_core::Membership>::len(a0); } };
const _: () = { fn check(a0: &raft_core::Membership) { let _: bool = <raft_core::Membership>::is_empty(a0); } };
const _: () = { fn check(a0: &raft_core::Membership, a1: raft_core::NodeId) { let _: std::option::Option<raft_core::MemberId> = <raft_core::Membership>::member_id(a0, a1); } };
const _: () = { fn check(a0: &raft_core::Membership, a1: raft_core::NodeId) { let _: std::option::Option<raft_core::MemberId> = <raft_core::Membership>::seat_id(a0, a1); } };
const _: () = { fn check(a0: &raft_core::Membership, a1: raft_core::NodeId) { let _: bytes::Bytes = <raft_core::Membership>::contact(a0, a1); } };
const _: () = { fn check(a0: &raft_core::Membership, a1: &raft_core::Membership) { let _: bool = <raft_core::Membership>::has_roles_of(a0, a1); } };
const _: () = { fn check(it: raft_core::Membership) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::MembershipChange as _;
const _: () = { fn check(it: &raft_core::MembershipChange) { let raft_core::MembershipChange { token: f0, target: f1, from: f2, force: f3 } = it; let _: *const raft_core::Token = &raw const *f0; let _: *const raft_core::Membership = &raw const *f1; let _: *const std::option::Option<raft_core::Membership> = &raw const *f2; let _: *const bool = &raw const *f3; } };
const _: () = { fn check(it: raft_core::MembershipChange) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::MembershipRefusal as _;
const _: () = { fn check(it: &raft_core::MembershipRefusal) { use raft_core::MembershipRefusal::{Senseless as _, TooMany as _, TooEarly as _, InProgress as _, Changed as _, Unreachable as _, Behind as _}; match it {
    raft_core::MembershipRefusal::Senseless => { }
    raft_core::MembershipRefusal::TooMany => { }
    raft_core::MembershipRefusal::TooEarly => { }
    raft_core::MembershipRefusal::InProgress => { }
    raft_core::MembershipRefusal::Changed => { }
    raft_core::MembershipRefusal::Unreachable => { }
    raft_core::MembershipRefusal::Behind { id: f0 } => { let _: *const raft_core::NodeId = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_core::MembershipRefusal) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Message as _;
const _: () = { fn check(it: &raft_core::Message) { let raft_core::Message { cluster: f0, from: f1, incarnation: f2, to: f3, term: f4, body: f5 } = it; let _: *const raft_core::ClusterId = &raw const *f0; let _: *const raft_core::NodeId = &raw const *f1; let _: *const raft_core::Incarnation = &raw const *f2; let _: *const raft_core::NodeId = &raw const *f3; let _: *const raft_core::Term = &raw const *f4; let _: *const raft_core::Body = &raw const *f5; } };
const _: () = { fn check(it: raft_core::Message) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Node as _;
const _: () = { fn check(it: &raft_core::Node) { let raft_core::Node { .. } = it; } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::NodeId = <raft_core::Node>::id(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::Incarnation = <raft_core::Node>::incarnation(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::RoleName = <raft_core::Node>::role(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::Term = <raft_core::Node>::term(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: std::option::Option<raft_core::NodeId> = <raft_core::Node>::vote(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: std::option::Option<raft_core::NodeId> = <raft_core::Node>::leader(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: &raft_core::Membership = <raft_core::Node>::membership(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::LogId = <raft_core::Node>::membership_as_of(a0); } };
const _: () = { fn check(a0: &raft_core::Node, a1: raft_core::Index) { let _: &raft_core::Membership = <raft_core::Node>::membership_at(a0, a1); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: std::vec::Vec<raft_core::NodeId> = <raft_core::Node>::unmet_founders(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::Index = <raft_core::Node>::first_index(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::LogId = <raft_core::Node>::last(a0); } };
const _: () = { fn check(a0: &raft_core::Node, a1: raft_core::Index) { let _: std::option::Option<raft_core::LogId> = <raft_core::Node>::id_at(a0, a1); } };
const _: () = { fn check(a0: &raft_core::Node, a1: raft_core::Index) { let _: std::option::Option<&raft_core::Entry> = <raft_core::Node>::entry(a0, a1); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::Index = <raft_core::Node>::durable_index(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::Index = <raft_core::Node>::commit_index(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: bool = <raft_core::Node>::is_removed(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: std::option::Option<raft_core::NodeId> = <raft_core::Node>::successor(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: bool = <raft_core::Node>::is_disk_slow(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: std::option::Option<&raft_core::SnapshotMeta> = <raft_core::Node>::snapshot(a0); } };
const _: () = { fn check(a0: &raft_core::Node, a1: raft_core::Index) { let _: u64 = <raft_core::Node>::log_bytes_after(a0, a1); } };
const _: () = { fn check(a0: raft_core::Config, a1: raft_core::Restored, a2: raft_core::Instant) { let _: std::result::Result<raft_core::Node, raft_core::RestoreError> = <raft_core::Node>::restore(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_core::Node, a1: raft_core::Instant, a2: raft_core::Input) { let _: () = <raft_core::Node>::step(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_core::Node) { let _: raft_core::Effects = <raft_core::Node>::take_effects(a0); } };
const _: () = { fn check(a0: &mut raft_core::Node, a1: &mut raft_core::Effects) { let _: () = <raft_core::Node>::take_effects_into(a0, a1); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::Instant = <raft_core::Node>::now(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::Instant = <raft_core::Node>::next_deadline(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: std::vec::Vec<raft_core::PeerView> = <raft_core::Node>::peers(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: _ = <raft_core::Node>::snapshots_being_sent(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: bool = <raft_core::Node>::sends_snapshot(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::Succession = <raft_core::Node>::transfer_readiness(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: std::option::Option<raft_core::NodeId> = <raft_core::Node>::successor_with_space(a0); } };
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::Succession = <raft_core::Node>::succession(a0); } };
const _: () = { fn check(it: raft_core::Node) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::NodeId as _;
const _: () = { fn check(it: &raft_core::NodeId) { let raft_core::NodeId(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_core::NodeId) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Opening as _;
const _: () = { fn check(it: &raft_core::Opening) { use raft_core::Opening::{Heard as _, Ask as _}; match it {
    raft_core::Opening::Heard => { }
    raft_core::Opening::Ask => { }
} } };
const _: () = { fn check(it: raft_core::Opening) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Payload as _;
const _: () = { fn check(it: &raft_core::Payload) { use raft_core::Payload::{Noop as _, Data as _, Config as _}; match it {
    raft_core::Payload::Noop => { }
    raft_core::Payload::Data(f0) => { let _: *const bytes::Bytes = &raw const *f0; }
    raft_core::Payload::Config(f0) => { let _: *const std::boxed::Box<raft_core::Membership> = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_core::Payload) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::PeerView as _;
const _: () = { fn check(it: &raft_core::PeerView) { let raft_core::PeerView { id: f0, matched: f1, next: f2, state: f3, heard: f4 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::Index = &raw const *f1; let _: *const raft_core::Index = &raw const *f2; let _: *const &'static str = &raw const *f3; let _: *const raft_core::Instant = &raw const *f4; } };
const _: () = { fn check(it: raft_core::PeerView) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Persist as _;
const _: () = { fn check(it: &raft_core::Persist) { let raft_core::Persist { seq: f0, install: f1, compact: f2, truncate_from: f3, hard_state: f4, entries: f5, then_send: f6 } = it; let _: *const u64 = &raw const *f0; let _: *const std::option::Option<raft_core::SnapshotMeta> = &raw const *f1; let _: *const std::option::Option<raft_core::Compact> = &raw const *f2; let _: *const std::option::Option<raft_core::Index> = &raw const *f3; let _: *const std::option::Option<raft_core::HardState> = &raw const *f4; let _: *const raft_core::Entries = &raw const *f5; let _: *const std::vec::Vec<raft_core::Message> = &raw const *f6; } };
const _: () = { fn check(it: raft_core::Persist) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Place as _;
const _: () = { fn check(it: &raft_core::Place) { use raft_core::Place::{Expected as _, Elsewhere as _}; match it {
    raft_core::Place::Expected => { }
    raft_core::Place::Elsewhere => { }
} } };
const _: () = { fn check(it: raft_core::Place) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::ProcessId as _;
const _: () = { fn check(it: &raft_core::ProcessId) { let raft_core::ProcessId(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_core::ProcessId) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Proposal as _;
const _: () = { fn check(it: &raft_core::Proposal) { let raft_core::Proposal { token: f0, data: f1 } = it; let _: *const raft_core::Token = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_core::Proposal) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::ReadId as _;
const _: () = { fn check(it: &raft_core::ReadId) { let raft_core::ReadId { start: f0, number: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_core::ReadId) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::ReadReady as _;
const _: () = { fn check(it: &raft_core::ReadReady) { let raft_core::ReadReady { token: f0, index: f1 } = it; let _: *const raft_core::Token = &raw const *f0; let _: *const raft_core::Index = &raw const *f1; } };
const _: () = { fn check(it: raft_core::ReadReady) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Refusal as _;
const _: () = { fn check(it: &raft_core::Refusal) { use raft_core::Refusal::{NotLeader as _, Overloaded as _, Unknown as _, Transferring as _, Membership as _, Transfer as _}; match it {
    raft_core::Refusal::NotLeader { leader: f0 } => { let _: *const std::option::Option<raft_core::NodeId> = &raw const *f0; }
    raft_core::Refusal::Overloaded => { }
    raft_core::Refusal::Unknown => { }
    raft_core::Refusal::Transferring { to: f0 } => { let _: *const raft_core::NodeId = &raw const *f0; }
    raft_core::Refusal::Membership(f0) => { let _: *const raft_core::MembershipRefusal = &raw const *f0; }
    raft_core::Refusal::Transfer(f0) => { let _: *const raft_core::TransferRefusal = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_core::Refusal) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::RestoreError as _;
const _: () = { fn check(it: &raft_core::RestoreError) { use raft_core::RestoreError::{Disorder as _, Gap as _, TermBehind as _}; match it {
    raft_core::RestoreError::Disorder { after: f0, found: f1 } => { let _: *const raft_core::LogId = &raw const *f0; let _: *const raft_core::LogId = &raw const *f1; }
    raft_core::RestoreError::Gap { base: f0, snapshot: f1 } => { let _: *const raft_core::LogId = &raw const *f0; let _: *const std::option::Option<raft_core::LogId> = &raw const *f1; }
    raft_core::RestoreError::TermBehind { term: f0, last: f1 } => { let _: *const raft_core::Term = &raw const *f0; let _: *const raft_core::LogId = &raw const *f1; }
    _ => {}
} } };
const _: () = { fn check(it: raft_core::RestoreError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Restored as _;
const _: () = { fn check(it: &raft_core::Restored) { let raft_core::Restored { hard_state: f0, bootstrap: f1, snapshot: f2, base: f3, entries: f4 } = it; let _: *const raft_core::HardState = &raw const *f0; let _: *const raft_core::Membership = &raw const *f1; let _: *const std::option::Option<raft_core::SnapshotMeta> = &raw const *f2; let _: *const raft_core::LogId = &raw const *f3; let _: *const std::vec::Vec<raft_core::Entry> = &raw const *f4; } };
const _: () = { fn check(it: raft_core::Restored) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::RoleName as _;
const _: () = { fn check(it: &raft_core::RoleName) { use raft_core::RoleName::{Follower as _, PreCandidate as _, Candidate as _, Leader as _}; match it {
    raft_core::RoleName::Follower => { }
    raft_core::RoleName::PreCandidate => { }
    raft_core::RoleName::Candidate => { }
    raft_core::RoleName::Leader => { }
} } };
const _: () = { fn check(it: raft_core::RoleName) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::SnapshotChunk as _;
const _: () = { fn check(it: &raft_core::SnapshotChunk) { let raft_core::SnapshotChunk { meta: f0, offset: f1, data: f2, checksum: f3, met: f4 } = it; let _: *const raft_core::SnapshotMeta = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bytes::Bytes = &raw const *f2; let _: *const u32 = &raw const *f3; let _: *const std::collections::BTreeMap<raft_core::MemberId, raft_core::Incarnation> = &raw const *f4; } };
const _: () = { fn check(it: raft_core::SnapshotChunk) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::SnapshotCommand as _;
const _: () = { fn check(it: &raft_core::SnapshotCommand) { use raft_core::SnapshotCommand::{Read as _, Stage as _}; match it {
    raft_core::SnapshotCommand::Read { to: f0, meta: f1, offset: f2, len: f3 } => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::SnapshotMeta = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const usize = &raw const *f3; }
    raft_core::SnapshotCommand::Stage { meta: f0, offset: f1, data: f2, checksum: f3 } => { let _: *const raft_core::SnapshotMeta = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bytes::Bytes = &raw const *f2; let _: *const u32 = &raw const *f3; }
} } };
const _: () = { fn check(it: raft_core::SnapshotCommand) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::SnapshotMeta as _;
const _: () = { fn check(it: &raft_core::SnapshotMeta) { let raft_core::SnapshotMeta { last: f0, membership: f1, size: f2, checksum: f3 } = it; let _: *const raft_core::LogId = &raw const *f0; let _: *const std::boxed::Box<raft_core::Membership> = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u32 = &raw const *f3; } };
const _: () = { fn check(it: raft_core::SnapshotMeta) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::SnapshotReply as _;
const _: () = { fn check(it: &raft_core::SnapshotReply) { let raft_core::SnapshotReply { last: f0, next_offset: f1, installed: f2 } = it; let _: *const raft_core::LogId = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_core::SnapshotReply) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Speaker as _;
const _: () = { fn check(it: &raft_core::Speaker) { let raft_core::Speaker { node: f0, incarnation: f1, process: f2 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::Incarnation = &raw const *f1; let _: *const raft_core::ProcessId = &raw const *f2; } };
const _: () = { fn check(it: raft_core::Speaker) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Speakers as _;
const _: () = { fn check(it: &raft_core::Speakers) { let raft_core::Speakers { .. } = it; } };
const _: () = { fn check(a0: &mut raft_core::Speakers, a1: raft_core::Speaker, a2: raft_core::Place) { let _: raft_core::Opening = <raft_core::Speakers>::begin(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_core::Speakers, a1: raft_core::Speaker, a2: raft_core::Place, a3: std::option::Option<raft_core::ProcessId>) { let _: raft_core::Verdict = <raft_core::Speakers>::settle(a0, a1, a2, a3); } };
const _: () = { fn check(a0: &raft_core::Speakers, a1: raft_core::Speaker) { let _: bool = <raft_core::Speakers>::may_speak(a0, a1); } };
const _: () = { fn check(a0: &raft_core::Speakers, a1: raft_core::Speaker) { let _: std::option::Option<raft_core::ProcessId> = <raft_core::Speakers>::process_of(a0, a1); } };
const _: () = { fn check(a0: &mut raft_core::Speakers, a1: raft_core::Speaker) { let _: () = <raft_core::Speakers>::end(a0, a1); } };
const _: () = { fn check(it: raft_core::Speakers) -> impl std::clone::Clone + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Succession as _;
use raft_core::TransferReadiness as _;
const _: () = { fn check(it: &raft_core::Succession) { use raft_core::Succession::{Ready as _, NoQuorum as _, Nobody as _}; match it {
    raft_core::Succession::Ready => { }
    raft_core::Succession::NoQuorum => { }
    raft_core::Succession::Nobody => { }
} } };
const _: () = { fn check(it: &raft_core::TransferReadiness) { use raft_core::TransferReadiness::{Ready as _, NoQuorum as _, Nobody as _}; match it {
    raft_core::TransferReadiness::Ready => { }
    raft_core::TransferReadiness::NoQuorum => { }
    raft_core::TransferReadiness::Nobody => { }
} } };
const _: () = { fn check(it: raft_core::TransferReadiness) { let _: raft_core::Succession = it; } };
const _: () = { fn check(it: raft_core::Succession) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Term as _;
const _: () = { fn check(it: &raft_core::Term) { let raft_core::Term(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(a0: raft_core::Term) { let _: raft_core::Term = <raft_core::Term>::next(a0); } };
const _: () = { fn check(it: raft_core::Term) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Token as _;
const _: () = { fn check(it: &raft_core::Token) { let raft_core::Token(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_core::Token) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::TransferRefusal as _;
const _: () = { fn check(it: &raft_core::TransferRefusal) { use raft_core::TransferRefusal::{InProgress as _, NotAVoter as _, Silent as _, Behind as _, Slow as _, Nobody as _, TimedOut as _}; match it {
    raft_core::TransferRefusal::InProgress => { }
    raft_core::TransferRefusal::NotAVoter => { }
    raft_core::TransferRefusal::Silent => { }
    raft_core::TransferRefusal::Behind => { }
    raft_core::TransferRefusal::Slow => { }
    raft_core::TransferRefusal::Nobody => { }
    raft_core::TransferRefusal::TimedOut => { }
} } };
const _: () = { fn check(it: raft_core::TransferRefusal) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::Verdict as _;
const _: () = { fn check(it: &raft_core::Verdict) { use raft_core::Verdict::{Heard as _, InUse as _, Misplaced as _}; match it {
    raft_core::Verdict::Heard => { }
    raft_core::Verdict::InUse => { }
    raft_core::Verdict::Misplaced => { }
} } };
const _: () = { fn check(it: raft_core::Verdict) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::VoteReply as _;
const _: () = { fn check(it: &raft_core::VoteReply) { let raft_core::VoteReply { granted: f0, asked: f1 } = it; let _: *const bool = &raw const *f0; let _: *const raft_core::Term = &raw const *f1; } };
const _: () = { fn check(it: raft_core::VoteReply) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::VoteRequest as _;
const _: () = { fn check(it: &raft_core::VoteRequest) { let raft_core::VoteRequest { last: f0, since: f1, yours: f2, handed_over: f3 } = it; let _: *const raft_core::LogId = &raw const *f0; let _: *const raft_core::LogId = &raw const *f1; let _: *const raft_core::LogId = &raw const *f2; let _: *const bool = &raw const *f3; } };
const _: () = { fn check(it: raft_core::VoteRequest) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::codec as _;

use raft_core::codec::put_config as _;
const _: () = { fn check(a0: &mut std::vec::Vec<u8>, a1: &raft_core::Config) { let _: () = raft_core::codec::put_config(a0, a1); } };

use raft_core::codec::put_entry as _;
const _: () = { fn check(a0: &mut std::vec::Vec<u8>, a1: &raft_core::Entry) { let _: () = raft_core::codec::put_entry(a0, a1); } };

use raft_core::codec::put_entry_head as _;
const _: () = { fn check<'a>(a0: &mut std::vec::Vec<u8>, a1: &'a raft_core::Entry) { let _: &'a [u8] = raft_core::codec::put_entry_head(a0, a1); } };

use raft_core::codec::put_hard_state as _;
const _: () = { fn check(a0: &mut std::vec::Vec<u8>, a1: &raft_core::HardState) { let _: () = raft_core::codec::put_hard_state(a0, a1); } };

use raft_core::codec::put_input as _;
const _: () = { fn check(a0: &mut std::vec::Vec<u8>, a1: &raft_core::Input) { let _: () = raft_core::codec::put_input(a0, a1); } };

use raft_core::codec::put_log_id as _;
const _: () = { fn check(a0: &mut std::vec::Vec<u8>, a1: raft_core::LogId) { let _: () = raft_core::codec::put_log_id(a0, a1); } };

use raft_core::codec::put_member_id as _;
use raft_core::codec::put_seat_id as _;
const _: () = { fn check(a0: &mut std::vec::Vec<u8>, a1: raft_core::MemberId) { let _: () = raft_core::codec::put_member_id(a0, a1); } };
const _: () = { fn check(a0: &mut std::vec::Vec<u8>, a1: raft_core::MemberId) { let _: () = raft_core::codec::put_seat_id(a0, a1); } };

use raft_core::codec::put_membership as _;
const _: () = { fn check(a0: &mut std::vec::Vec<u8>, a1: &raft_core::Membership) { let _: () = raft_core::codec::put_membership(a0, a1); } };

use raft_core::codec::put_message as _;
const _: () = { fn check(a0: &mut std::vec::Vec<u8>, a1: &raft_core::Message) { let _: () = raft_core::codec::put_message(a0, a1); } };

use raft_core::codec::put_restored as _;
const _: () = { fn check(a0: &mut std::vec::Vec<u8>, a1: &raft_core::Restored) { let _: () = raft_core::codec::put_restored(a0, a1); } };

use raft_core::codec::put_snapshot_meta as _;
const _: () = { fn check(a0: &mut std::vec::Vec<u8>, a1: &raft_core::SnapshotMeta) { let _: () = raft_core::codec::put_snapshot_meta(a0, a1); } };

use raft_core::codec::take_config as _;
const _: () = { fn check(a0: &mut bytes::Bytes) { let _: std::option::Option<raft_core::Config> = raft_core::codec::take_config(a0); } };

use raft_core::codec::take_entry as _;
const _: () = { fn check(a0: &mut bytes::Bytes) { let _: std::option::Option<raft_core::Entry> = raft_core::codec::take_entry(a0); } };

use raft_core::codec::take_hard_state as _;
const _: () = { fn check(a0: &mut bytes::Bytes) { let _: std::option::Option<raft_core::HardState> = raft_core::codec::take_hard_state(a0); } };

use raft_core::codec::take_input as _;
const _: () = { fn check(a0: &mut bytes::Bytes) { let _: std::option::Option<raft_core::Input> = raft_core::codec::take_input(a0); } };

use raft_core::codec::take_log_id as _;
const _: () = { fn check(a0: &mut bytes::Bytes) { let _: std::option::Option<raft_core::LogId> = raft_core::codec::take_log_id(a0); } };

use raft_core::codec::take_member_id as _;
use raft_core::codec::take_seat_id as _;
const _: () = { fn check(a0: &mut bytes::Bytes) { let _: std::option::Option<raft_core::MemberId> = raft_core::codec::take_member_id(a0); } };
const _: () = { fn check(a0: &mut bytes::Bytes) { let _: std::option::Option<raft_core::MemberId> = raft_core::codec::take_seat_id(a0); } };

use raft_core::codec::take_membership as _;
const _: () = { fn check(a0: &mut bytes::Bytes) { let _: std::option::Option<raft_core::Membership> = raft_core::codec::take_membership(a0); } };

use raft_core::codec::take_message as _;
const _: () = { fn check(a0: &mut bytes::Bytes) { let _: std::option::Option<raft_core::Message> = raft_core::codec::take_message(a0); } };

use raft_core::codec::take_restored as _;
const _: () = { fn check(a0: &mut bytes::Bytes) { let _: std::option::Option<raft_core::Restored> = raft_core::codec::take_restored(a0); } };

use raft_core::codec::take_snapshot_meta as _;
const _: () = { fn check(a0: &mut bytes::Bytes) { let _: std::option::Option<raft_core::SnapshotMeta> = raft_core::codec::take_snapshot_meta(a0); } };

use raft_core::pack as _;

use raft_core::pack::BytesArena as _;
use raft_core::pack::Packer as _;
const _: () = { fn check(it: &raft_core::pack::BytesArena) { let raft_core::pack::BytesArena { .. } = it; } };
const _: () = { fn check(it: &raft_core::pack::Packer) { let raft_core::pack::Packer { .. } = it; } };
const _: () = { fn check(it: raft_core::pack::Packer) { let _: raft_core::pack::BytesArena = it; } };
const _: () = { fn check(a0: &mut raft_core::pack::BytesArena, a1: &[&[u8]]) { let _: bytes::Bytes = <raft_core::pack::BytesArena>::pack(a0, a1); } };
const _: () = { fn check(a0: &mut raft_core::pack::BytesArena, a1: &mut [raft_core::Entry]) { let _: () = <raft_core::pack::BytesArena>::take_out(a0, a1); } };
const _: () = { fn check(a0: &mut raft_core::pack::BytesArena, a1: &mut [raft_core::Entry], a2: usize) { let _: () = <raft_core::pack::BytesArena>::repack(a0, a1, a2); } };
const _: () = { fn check(it: raft_core::pack::BytesArena) -> impl std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::pack::SMALL_MAX as _;
const _: () = { fn check() { let _: usize = raft_core::pack::SMALL_MAX; } };

use raft_core::record as _;

use raft_core::record::Difference as _;
const _: () = { fn check(it: &raft_core::record::Difference) { use raft_core::record::Difference::{Effects as _, State as _}; match it {
    raft_core::record::Difference::Effects => { }
    raft_core::record::Difference::State => { }
} } };
const _: () = { fn check(it: raft_core::record::Difference) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::record::Moment as _;
const _: () = { fn check<'a>(it: &raft_core::record::Moment<'a>) { use raft_core::record::Moment::{Start as _, Step as _, Turn as _}; match it {
    raft_core::record::Moment::Start { node: f0, version: f1, now: f2 } => { let _: *const &'a raft_core::Node = &raw const *f0; let _: *const &'a str = &raw const *f1; let _: *const raft_core::Instant = &raw const *f2; }
    raft_core::record::Moment::Step { node: f0, number: f1, now: f2, input: f3 } => { let _: *const &'a raft_core::Node = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_core::Instant = &raw const *f2; let _: *const &'a raft_core::Input = &raw const *f3; }
    raft_core::record::Moment::Turn { node: f0, effects: f1 } => { let _: *const &'a raft_core::Node = &raw const *f0; let _: *const &'a raft_core::Effects = &raw const *f1; }
} } };
const _: () = { fn check<'a>(it: raft_core::record::Moment<'a>) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::record::Player as _;
const _: () = { fn check(it: &raft_core::record::Player) { let raft_core::record::Player { .. } = it; } };
const _: () = { fn check() { let _: raft_core::record::Player = <raft_core::record::Player>::new(); } };
const _: () = { fn check(a0: &mut raft_core::record::Player, a1: &[u8], a2: &mut (dyn std::ops::FnMut(raft_core::record::Moment<'_>))) { let _: std::result::Result<(), raft_core::record::ReplayError> = <raft_core::record::Player>::feed(a0, a1, a2); } };
const _: () = { fn check(a0: raft_core::record::Player) { let _: std::result::Result<raft_core::record::Summary, raft_core::record::ReplayError> = <raft_core::record::Player>::finish(a0); } };
const _: () = { fn check(it: raft_core::record::Player) -> impl std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::record::Recorded as _;
const _: () = { fn check<S: raft_core::record::Sink>(it: &raft_core::record::Recorded<S>) { let raft_core::record::Recorded { .. } = it; } };
const _: () = { fn check<S: raft_core::record::Sink>(a0: raft_core::Config, a1: raft_core::Restored, a2: raft_core::Instant, a3: std::option::Option<S>) { let _: std::result::Result<raft_core::record::Recorded<S>, raft_core::RestoreError> = <raft_core::record::Recorded<S>>::restore(a0, a1, a2, a3); } };
const _: () = { fn check<S: raft_core::record::Sink>(a0: &mut raft_core::record::Recorded<S>, a1: raft_core::Instant, a2: raft_core::Input) { let _: () = <raft_core::record::Recorded<S>>::step(a0, a1, a2); } };
const _: () = { fn check<S: raft_core::record::Sink>(a0: &mut raft_core::record::Recorded<S>) { let _: raft_core::Effects = <raft_core::record::Recorded<S>>::take_effects(a0); } };
const _: () = { fn check<S: raft_core::record::Sink>(a0: &mut raft_core::record::Recorded<S>, a1: &mut raft_core::Effects) { let _: () = <raft_core::record::Recorded<S>>::take_effects_into(a0, a1); } };
const _: () = { fn check<S: raft_core::record::Sink>(it: raft_core::record::Recorded<S>) -> impl std::ops::Deref<Target = raft_core::Node> { it } };
const _: () = { fn check<S: raft_core::record::Sink>(it: raft_core::record::Recorded<S>) -> impl std::marker::Send where S: std::marker::Send { it } };
const _: () = { fn check<S: raft_core::record::Sink>(it: raft_core::record::Recorded<S>) -> impl std::marker::Sync where S: std::marker::Sync { it } };
const _: () = { fn check<S: raft_core::record::Sink>(it: raft_core::record::Recorded<S>) -> impl std::marker::Unpin where S: std::marker::Unpin { it } };
const _: () = { fn check<S: raft_core::record::Sink>(it: raft_core::record::Recorded<S>) -> impl std::fmt::Debug { it } };

use raft_core::record::Recorder as _;
const _: () = { fn check<S: raft_core::record::Sink>(it: &raft_core::record::Recorder<S>) { let raft_core::record::Recorder { .. } = it; } };
const _: () = { fn check<S: raft_core::record::Sink>(a0: S, a1: &raft_core::Config, a2: &raft_core::Restored, a3: raft_core::Instant) { let _: raft_core::record::Recorder<S> = <raft_core::record::Recorder<S>>::start(a0, a1, a2, a3); } };
const _: () = { fn check<S: raft_core::record::Sink>(a0: &mut raft_core::record::Recorder<S>, a1: raft_core::Instant, a2: &raft_core::Input) { let _: () = <raft_core::record::Recorder<S>>::step(a0, a1, a2); } };
const _: () = { fn check<S: raft_core::record::Sink>(a0: &mut raft_core::record::Recorder<S>, a1: &raft_core::Node, a2: &raft_core::Effects) { let _: () = <raft_core::record::Recorder<S>>::turn(a0, a1, a2); } };
const _: () = { fn check<S: raft_core::record::Sink>(a0: &mut raft_core::record::Recorder<S>, a1: &raft_core::Node) { let _: () = <raft_core::record::Recorder<S>>::end(a0, a1); } };
const _: () = { fn check<S: raft_core::record::Sink>(it: raft_core::record::Recorder<S>) -> impl std::marker::Send where S: std::marker::Send { it } };
const _: () = { fn check<S: raft_core::record::Sink>(it: raft_core::record::Recorder<S>) -> impl std::marker::Sync where S: std::marker::Sync { it } };
const _: () = { fn check<S: raft_core::record::Sink>(it: raft_core::record::Recorder<S>) -> impl std::marker::Unpin where S: std::marker::Unpin { it } };
const _: () = { fn check<S: raft_core::record::Sink>(it: raft_core::record::Recorder<S>) -> impl std::fmt::Debug { it } };

use raft_core::record::ReplayError as _;
const _: () = { fn check(it: &raft_core::record::ReplayError) { use raft_core::record::ReplayError::{Empty as _, Format as _, Damaged as _, Restore as _, Different as _}; match it {
    raft_core::record::ReplayError::Empty => { }
    raft_core::record::ReplayError::Format { found: f0 } => { let _: *const u32 = &raw const *f0; }
    raft_core::record::ReplayError::Damaged { offset: f0, steps: f1 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; }
    raft_core::record::ReplayError::Restore(f0) => { let _: *const raft_core::RestoreError = &raw const *f0; }
    raft_core::record::ReplayError::Different { what: f0, step: f1, turns: f2, now: f3 } => { let _: *const raft_core::record::Difference = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_core::Instant = &raw const *f3; }
    _ => {}
} } };
const _: () = { fn check(it: raft_core::record::ReplayError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::record::Sink as _;
const _: () = { struct Outside<T>(T); impl<This: raft_core::record::Sink> raft_core::record::Sink for Outside<This> {
    fn write(self: &Self, _: &[u8]) { any() }
} };
const _: () = { fn check<This: raft_core::record::Sink>(a0: &This, a1: &[u8]) { let _: () = <This as raft_core::record::Sink>::write(a0, a1); } };
const _: () = { fn check(_: &dyn raft_core::record::Sink) {  } };

use raft_core::record::Summary as _;
const _: () = { fn check(it: &raft_core::record::Summary) { let raft_core::record::Summary { steps: f0, turns: f1, ended: f2, torn_bytes: f3, version: f4, node: f5 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::string::String = &raw const *f4; let _: *const raft_core::Node = &raw const *f5; } };
const _: () = { fn check(it: raft_core::record::Summary) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_core::record::replay as _;
const _: () = { fn check(a0: &[u8], a1: impl std::ops::FnMut(raft_core::record::Moment<'_>)) { let _: std::result::Result<raft_core::record::Summary, raft_core::record::ReplayError> = raft_core::record::replay(a0, a1); } };

// raft_core of release fadb1e0
const _: () = { fn check(a0: &raft_core::Node) { let _: raft_core::TransferReadiness = <raft_core::Node>::transfer_readiness(a0); } };
use raft_core::ProcessFence as _;
const _: () = { fn check(it: &raft_core::ProcessFence) { let raft_core::ProcessFence { .. } = it; } };
const _: () = { fn check(a0: &mut raft_core::ProcessFence, a1: raft_core::Speaker, a2: raft_core::Place) { let _: raft_core::Opening = <raft_core::ProcessFence>::begin(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_core::ProcessFence, a1: raft_core::Speaker, a2: raft_core::Place, a3: std::option::Option<raft_core::ProcessId>) { let _: raft_core::Verdict = <raft_core::ProcessFence>::settle(a0, a1, a2, a3); } };
const _: () = { fn check(a0: &raft_core::ProcessFence, a1: raft_core::Speaker) { let _: bool = <raft_core::ProcessFence>::may_speak(a0, a1); } };
const _: () = { fn check(a0: &raft_core::ProcessFence, a1: raft_core::Speaker) { let _: std::option::Option<raft_core::ProcessId> = <raft_core::ProcessFence>::process_of(a0, a1); } };
const _: () = { fn check(a0: &mut raft_core::ProcessFence, a1: raft_core::Speaker) { let _: () = <raft_core::ProcessFence>::end(a0, a1); } };
const _: () = { fn check(it: raft_core::ProcessFence) -> impl std::clone::Clone + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check(it: raft_core::TransferReadiness) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
