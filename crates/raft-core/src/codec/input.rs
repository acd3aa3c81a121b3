//! The encoding of a step: a type tag, then the input's fields in declaration order. If the input
//! advances the clock, `TIMED` and the time come first.
//!
//! The first byte doubles as the kind of a recording's frame, so it must differ from the other
//! kinds in `record/frame.rs`.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use bytes::Bytes;

use super::extension::{put_extension, take_extension};
use super::{
    put_bool, put_bytes, put_count, put_entry, put_ids, put_log_id, put_membership, put_message,
    put_option, put_snapshot_meta, put_u32, put_u64, take_bool, take_bytes, take_entry, take_ids,
    take_log_id, take_membership, take_message, take_option, take_snapshot_meta, take_u8, take_u32,
    take_u64,
};
use crate::input::{Input, MembershipChange, Proposal};
use crate::types::{Index, Instant, NodeId, SnapshotMeta, Term, Token};

// The first byte.
const TIMED: u8 = 1;
const LIMIT_KEPT_BYTES: u8 = 5;
const LEARN_COMMIT: u8 = 6;
const EVICT: u8 = 7;
const RESTORE_EVICTED: u8 = 8;
const EXTENSION: u8 = 9;
const DELEGATE: u8 = 10;
const EXCUSE: u8 = 11;
const CONSULT: u8 = 12;
const DISQUALIFY: u8 = 13;

// The tag after the time.
const TICK: u8 = 0;
const MESSAGE: u8 = 1;
const PROPOSE: u8 = 2;
const READ: u8 = 3;
const CHANGE_MEMBERSHIP: u8 = 4;
const TRANSFER: u8 = 5;
const APPLIED: u8 = 6;
const PEER_DOWN: u8 = 7;
const PERSISTED: u8 = 8;
const PERSIST_FAILED: u8 = 9;
const SNAPSHOT_BUILT: u8 = 10;
const SNAPSHOT_READ: u8 = 11;
const SNAPSHOT_STAGED: u8 = 12;
const SNAPSHOT_FAILED: u8 = 13;
const SNAPSHOT_PLANNED: u8 = 14;

/// Appends a step. Nothing may follow it, because evicted entries have no count.
pub(crate) fn put_step(out: &mut Vec<u8>, now: Instant, input: &Input) {
    if input.advances_clock() {
        put_number(out, TIMED, now.0);
    }
    match input {
        Input::Tick => out.push(TICK),
        Input::Message(message) => {
            out.push(MESSAGE);
            put_message(out, message);
        }
        Input::Propose(proposals) => {
            out.push(PROPOSE);
            put_count(out, proposals.len());
            for Proposal { token, data } in proposals {
                put_u64(out, token.0);
                put_bytes(out, data);
            }
        }
        Input::Read(token) => put_number(out, READ, token.0),
        Input::ChangeMembership(change) => put_change(out, change),
        Input::Transfer { token, to } => {
            put_number(out, TRANSFER, token.0);
            put_option(out, to.as_ref(), |out, to| put_u64(out, to.0));
        }
        Input::Applied { index } => put_number(out, APPLIED, index.0),
        Input::PeerDown { peer } => put_number(out, PEER_DOWN, peer.0),
        Input::Persisted { seq } => put_number(out, PERSISTED, *seq),
        Input::PersistFailed => out.push(PERSIST_FAILED),
        Input::SnapshotPlanned(meta) => put_snapshot(out, SNAPSHOT_PLANNED, meta),
        Input::SnapshotBuilt(meta) => put_snapshot(out, SNAPSHOT_BUILT, meta),
        Input::SnapshotRead { to, meta, offset, data, checksum } => {
            put_number(out, SNAPSHOT_READ, to.0);
            put_snapshot_meta(out, meta);
            put_u64(out, *offset);
            put_bytes(out, data);
            put_u32(out, *checksum);
        }
        Input::SnapshotStaged { meta, next_offset, complete } => {
            out.push(SNAPSHOT_STAGED);
            put_snapshot_meta(out, meta);
            put_u64(out, *next_offset);
            put_bool(out, *complete);
        }
        Input::SnapshotFailed { last } => {
            out.push(SNAPSHOT_FAILED);
            put_log_id(out, *last);
        }
        Input::Extension(extension) => {
            out.push(EXTENSION);
            put_extension(out, extension);
        }
        Input::LimitKeptBytes(bytes) => put_number(out, LIMIT_KEPT_BYTES, *bytes),
        Input::LearnCommit { index, term } => {
            put_number(out, LEARN_COMMIT, index.0);
            put_u64(out, term.0);
        }
        Input::Evict(index) => put_number(out, EVICT, index.0),
        Input::RestoreEvicted(entries) => {
            out.push(RESTORE_EVICTED);
            for entry in entries {
                put_entry(out, entry);
            }
        }
        Input::Delegate(to) => put_number(out, DELEGATE, to.0),
        Input::Excuse(voters) => put_nodes(out, EXCUSE, voters),
        Input::Consult(nodes) => put_nodes(out, CONSULT, nodes),
        Input::Disqualify(learners) => put_nodes(out, DISQUALIFY, learners),
    }
}

fn put_nodes(out: &mut Vec<u8>, kind: u8, nodes: &BTreeSet<NodeId>) {
    out.push(kind);
    put_ids(out, nodes);
}

/// Decodes a step, given its first byte. A step without a time of its own happens at `previous`.
pub(crate) fn take_step(kind: u8, from: &mut Bytes, previous: Instant) -> Option<(Instant, Input)> {
    let input = match kind {
        TIMED => return Some((Instant(take_u64(from)?), take_timed_input(from)?)),
        EXTENSION => Input::Extension(take_extension(from)?),
        LIMIT_KEPT_BYTES => Input::LimitKeptBytes(take_u64(from)?),
        LEARN_COMMIT => {
            Input::LearnCommit { index: Index(take_u64(from)?), term: Term(take_u64(from)?) }
        }
        EVICT => Input::Evict(Index(take_u64(from)?)),
        RESTORE_EVICTED => {
            let mut entries = Vec::new();
            while !from.is_empty() {
                entries.push(take_entry(from)?);
            }
            Input::RestoreEvicted(entries)
        }
        DELEGATE => Input::Delegate(NodeId(take_u64(from)?)),
        EXCUSE => Input::Excuse(take_ids(from)?),
        CONSULT => Input::Consult(take_ids(from)?),
        DISQUALIFY => Input::Disqualify(take_ids(from)?),
        _ => return None,
    };
    Some((previous, input))
}

/// Decodes an input that advances the clock, without copying its data.
pub fn take_timed_input(from: &mut Bytes) -> Option<Input> {
    Some(match take_u8(from)? {
        TICK => Input::Tick,
        MESSAGE => Input::Message(take_message(from)?),
        PROPOSE => {
            let mut proposals = Vec::new();
            for _ in 0..take_u32(from)? {
                proposals.push(Proposal { token: Token(take_u64(from)?), data: take_bytes(from)? });
            }
            Input::Propose(proposals)
        }
        READ => Input::Read(Token(take_u64(from)?)),
        CHANGE_MEMBERSHIP => Input::ChangeMembership(take_change(from)?),
        TRANSFER => Input::Transfer {
            token: Token(take_u64(from)?),
            to: take_option(from, |from| Some(NodeId(take_u64(from)?)))?,
        },
        APPLIED => Input::Applied { index: Index(take_u64(from)?) },
        PEER_DOWN => Input::PeerDown { peer: NodeId(take_u64(from)?) },
        PERSISTED => Input::Persisted { seq: take_u64(from)? },
        PERSIST_FAILED => Input::PersistFailed,
        SNAPSHOT_PLANNED => Input::SnapshotPlanned(take_snapshot_meta(from)?),
        SNAPSHOT_BUILT => Input::SnapshotBuilt(take_snapshot_meta(from)?),
        SNAPSHOT_READ => Input::SnapshotRead {
            to: NodeId(take_u64(from)?),
            meta: take_snapshot_meta(from)?,
            offset: take_u64(from)?,
            data: take_bytes(from)?,
            checksum: take_u32(from)?,
        },
        SNAPSHOT_STAGED => Input::SnapshotStaged {
            meta: take_snapshot_meta(from)?,
            next_offset: take_u64(from)?,
            complete: take_bool(from)?,
        },
        SNAPSHOT_FAILED => Input::SnapshotFailed { last: take_log_id(from)? },
        _ => return None,
    })
}

fn put_snapshot(out: &mut Vec<u8>, tag: u8, meta: &SnapshotMeta) {
    out.push(tag);
    put_snapshot_meta(out, meta);
}

fn put_number(out: &mut Vec<u8>, kind: u8, number: u64) {
    out.push(kind);
    put_u64(out, number);
}

fn put_change(out: &mut Vec<u8>, change: &MembershipChange) {
    let MembershipChange { token, target, from, force, replaced } = change;
    put_number(out, CHANGE_MEMBERSHIP, token.0);
    put_membership(out, target);
    put_option(out, from.as_ref(), put_membership);
    put_bool(out, *force);
    put_option(out, replaced.as_ref(), |out, id| put_u64(out, id.0));
}

fn take_change(from: &mut Bytes) -> Option<MembershipChange> {
    Some(MembershipChange {
        token: Token(take_u64(from)?),
        target: take_membership(from)?,
        from: take_option(from, take_membership)?,
        force: take_bool(from)?,
        replaced: take_option(from, |from| take_u64(from).map(NodeId))?,
    })
}
