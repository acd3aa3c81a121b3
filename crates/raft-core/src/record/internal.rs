//! The encoding of internal inputs. Each type has its own kind of frame.

use alloc::vec::Vec;

use bytes::{Buf as _, Bytes};

use super::frame;
use crate::codec::{put_entry, take_entry};
use crate::extension::{Delegation, Extension, ExtensionBody, InternalInput};
use crate::message::ReadId;
use crate::types::{ClusterId, Incarnation, Index, NodeId, Term};

const EVICT: u64 = 0;
const DELEGATE: u64 = 1;
const DELEGATE_READ: u64 = 2;
const SUBSCRIBE: u64 = 3;

/// The kind of frame for this input.
pub(super) fn kind(input: &InternalInput) -> u8 {
    match input {
        InternalInput::Extension(_) => frame::EXTENSION,
        InternalInput::LimitKeptBytes(_) => frame::KEEP,
        InternalInput::LearnCommit { .. } => frame::COMMIT,
        InternalInput::Evict(_) => frame::EVICT,
        InternalInput::RestoreEvicted(_) => frame::RESTORE,
        InternalInput::Delegate(_) => frame::DELEGATE,
    }
}

/// Appends the body of an input's frame.
pub(super) fn put(out: &mut Vec<u8>, input: &InternalInput) {
    match input {
        InternalInput::Extension(extension) => put_extension(out, extension),
        InternalInput::LimitKeptBytes(bytes) => put_numbers(out, &[*bytes]),
        InternalInput::LearnCommit { index, term } => put_numbers(out, &[index.0, term.0]),
        InternalInput::Evict(index) => put_numbers(out, &[index.0]),
        InternalInput::Delegate(to) => put_numbers(out, &[to.0]),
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
        frame::DELEGATE => InternalInput::Delegate(NodeId(take_number(body)?)),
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
        ExtensionBody::Delegate(Delegation { index, recipient, read: None }) => {
            put_numbers(out, &[DELEGATE, index.0, recipient.0]);
        }
        ExtensionBody::Delegate(Delegation { index, recipient, read: Some(id) }) => {
            put_numbers(out, &[DELEGATE_READ, index.0, recipient.0, id.start, id.number]);
        }
        ExtensionBody::Subscribe => put_numbers(out, &[SUBSCRIBE]),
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
            kind @ (DELEGATE | DELEGATE_READ) => ExtensionBody::Delegate(Delegation {
                index: Index(take_number(from)?),
                recipient: Incarnation(take_number(from)?),
                read: if kind == DELEGATE_READ {
                    Some(ReadId { start: take_number(from)?, number: take_number(from)? })
                } else {
                    None
                },
            }),
            SUBSCRIBE => ExtensionBody::Subscribe,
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

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;
    use crate::types::{Entry, LogId, Payload};

    #[test]
    fn internal_inputs_survive_a_round_trip() {
        let extension = |body| {
            InternalInput::Extension(Extension {
                cluster: ClusterId(1),
                from: NodeId(2),
                incarnation: Incarnation(3),
                to: NodeId(4),
                term: Term(5),
                body,
            })
        };
        let delegation = Delegation { index: Index(6), recipient: Incarnation(7), read: None };
        let read = Some(ReadId { start: 8, number: 9 });
        let entry = Entry { id: LogId::new(Term(1), Index(2)), payload: Payload::Noop };
        for input in [
            extension(ExtensionBody::Evict(Index(6))),
            extension(ExtensionBody::Delegate(delegation)),
            extension(ExtensionBody::Delegate(Delegation { read, ..delegation })),
            extension(ExtensionBody::Subscribe),
            InternalInput::LimitKeptBytes(1),
            InternalInput::LearnCommit { index: Index(1), term: Term(2) },
            InternalInput::Evict(Index(1)),
            InternalInput::RestoreEvicted(vec![entry]),
            InternalInput::Delegate(NodeId(1)),
        ] {
            let mut body = Vec::new();
            put(&mut body, &input);
            let mut body = Bytes::from(body);
            assert_eq!(take(kind(&input), &mut body), Some(input));
            assert!(body.is_empty());
        }
    }
}
