//! The encoding of internal inputs. Each type has its own kind of frame.

use alloc::vec::Vec;

use bytes::{Buf as _, Bytes};

use super::frame;
use crate::codec::{put_entry, take_entry};
use crate::extension::{Extension, ExtensionBody, InternalInput};
use crate::types::{ClusterId, Incarnation, Index, NodeId, Term};

const EVICT: u64 = 0;

/// The kind of frame for this input.
pub(super) fn kind(input: &InternalInput) -> u8 {
    match input {
        InternalInput::Extension(_) => frame::EXTENSION,
        InternalInput::LimitKeptBytes(_) => frame::KEEP,
        InternalInput::LearnCommit { .. } => frame::COMMIT,
        InternalInput::Evict(_) => frame::EVICT,
        InternalInput::RestoreEvicted(_) => frame::RESTORE,
    }
}

/// Appends the body of an input's frame.
pub(super) fn put(out: &mut Vec<u8>, input: &InternalInput) {
    match input {
        InternalInput::Extension(extension) => put_extension(out, extension),
        InternalInput::LimitKeptBytes(bytes) => put_numbers(out, &[*bytes]),
        InternalInput::LearnCommit { index, term } => put_numbers(out, &[index.0, term.0]),
        InternalInput::Evict(index) => put_numbers(out, &[index.0]),
        InternalInput::RestoreEvicted(entries) => {
            for entry in entries {
                put_entry(out, entry);
            }
        }
    }
}

/// Decodes the body of a frame. Returns `None` if it is not a valid internal input.
pub(super) fn take(kind: u8, body: &mut Bytes) -> Option<InternalInput> {
    Some(match kind {
        frame::EXTENSION => InternalInput::Extension(take_extension(body)?),
        frame::KEEP => InternalInput::LimitKeptBytes(take_number(body)?),
        frame::COMMIT => InternalInput::LearnCommit {
            index: Index(take_number(body)?),
            term: Term(take_number(body)?),
        },
        frame::EVICT => InternalInput::Evict(Index(take_number(body)?)),
        frame::RESTORE => {
            let mut entries = Vec::new();
            while !body.is_empty() {
                entries.push(take_entry(body)?);
            }
            InternalInput::RestoreEvicted(entries)
        }
        _ => return None,
    })
}

fn put_extension(out: &mut Vec<u8>, extension: &Extension) {
    let Extension { cluster, from, incarnation, to, term, body } = *extension;
    put_numbers(out, &[cluster.0, from.0, incarnation.0, to.0, term.0]);
    match body {
        ExtensionBody::Evict(index) => put_numbers(out, &[EVICT, index.0]),
    }
}

fn take_extension(from: &mut Bytes) -> Option<Extension> {
    Some(Extension {
        cluster: ClusterId(take_number(from)?),
        from: NodeId(take_number(from)?),
        incarnation: Incarnation(take_number(from)?),
        to: NodeId(take_number(from)?),
        term: Term(take_number(from)?),
        body: match take_number(from)? {
            EVICT => ExtensionBody::Evict(Index(take_number(from)?)),
            _ => return None,
        },
    })
}

fn put_numbers(out: &mut Vec<u8>, numbers: &[u64]) {
    out.extend(numbers.iter().flat_map(|number| number.to_le_bytes()));
}

fn take_number(from: &mut Bytes) -> Option<u64> {
    from.try_get_u64_le().ok()
}
