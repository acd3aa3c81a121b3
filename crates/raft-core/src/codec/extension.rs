//! The extension encoding: the header, a type tag, then the fields, all as 64-bit numbers.

use alloc::vec::Vec;

use bytes::Bytes;

use super::{put_u64, take_u64};
use crate::extension::{Announcement, Delegation, Extension, ExtensionBody, Fingerprint};
use crate::message::ReadId;
use crate::types::{ClusterId, Incarnation, Index, NodeId, Term};

const EVICT: u64 = 0;
const DELEGATE: u64 = 1;
const DELEGATE_READ: u64 = 2;
const SUBSCRIBE: u64 = 3;
const REQUEST_CHECK: u64 = 4;
const CHECK: u64 = 5;
const REPORT: u64 = 6;
const REPORT_DIGEST: u64 = 7;
const DISK_SPACE: u64 = 8;
const PRIORITY: u64 = 9;
const CONTRADICTED: u64 = 10;
const PRIORITY_ACK: u64 = 11;

pub(super) fn put_extension(out: &mut Vec<u8>, extension: &Extension) {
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
        ExtensionBody::RequestCheck => put_numbers(out, &[REQUEST_CHECK]),
        ExtensionBody::Contradicted => put_numbers(out, &[CONTRADICTED]),
        ExtensionBody::Check(index) => put_numbers(out, &[CHECK, index.0]),
        ExtensionBody::Report(index, Fingerprint { hash, digest: None }) => {
            put_numbers(out, &[REPORT, index.0, hash]);
        }
        ExtensionBody::Report(index, Fingerprint { hash, digest: Some(digest) }) => {
            put_numbers(out, &[REPORT_DIGEST, index.0, hash, digest]);
        }
        ExtensionBody::DiskSpace { size, available, is_short } => {
            put_numbers(out, &[DISK_SPACE, size, available, is_short.into()]);
        }
        ExtensionBody::Priority(voter) => {
            put_numbers(out, &[PRIORITY, voter.priority.into(), voter.process, voter.uptime_s]);
            put_numbers(out, &[voter.reached, voter.members_hash]);
        }
        ExtensionBody::PriorityAck => put_numbers(out, &[PRIORITY_ACK]),
    }
}

pub(super) fn take_extension(from: &mut Bytes) -> Option<Extension> {
    Some(Extension {
        cluster: ClusterId(take_u64(from)?),
        from: NodeId(take_u64(from)?),
        incarnation: Incarnation(take_u64(from)?),
        to: NodeId(take_u64(from)?),
        term: Term(take_u64(from)?),
        body: match take_u64(from)? {
            EVICT => ExtensionBody::Evict(Index(take_u64(from)?)),
            kind @ (DELEGATE | DELEGATE_READ) => ExtensionBody::Delegate(Delegation {
                index: Index(take_u64(from)?),
                recipient: Incarnation(take_u64(from)?),
                read: if kind == DELEGATE_READ {
                    Some(ReadId { start: take_u64(from)?, number: take_u64(from)? })
                } else {
                    None
                },
            }),
            SUBSCRIBE => ExtensionBody::Subscribe,
            REQUEST_CHECK => ExtensionBody::RequestCheck,
            CONTRADICTED => ExtensionBody::Contradicted,
            CHECK => ExtensionBody::Check(Index(take_u64(from)?)),
            kind @ (REPORT | REPORT_DIGEST) => {
                let index = Index(take_u64(from)?);
                let hash = take_u64(from)?;
                let digest = if kind == REPORT_DIGEST { Some(take_u64(from)?) } else { None };
                ExtensionBody::Report(index, Fingerprint { hash, digest })
            }
            DISK_SPACE => ExtensionBody::DiskSpace {
                size: take_u64(from)?,
                available: take_u64(from)?,
                is_short: take_u64(from)? != 0,
            },
            PRIORITY => ExtensionBody::Priority(Announcement {
                priority: take_u64(from)?.try_into().ok()?,
                process: take_u64(from)?,
                uptime_s: take_u64(from)?,
                reached: take_u64(from)?,
                members_hash: take_u64(from)?,
            }),
            PRIORITY_ACK => ExtensionBody::PriorityAck,
            _ => return None,
        },
    })
}

fn put_numbers(out: &mut Vec<u8>, numbers: &[u64]) {
    for number in numbers {
        put_u64(out, *number);
    }
}
