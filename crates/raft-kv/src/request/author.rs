//! The author of a deletion, for the audit log.
//!
//! The node that receives a request appends the author as one more Protobuf field. The store
//! ignores it, so it needs no state machine version. A later field overrides an earlier one, so a
//! client cannot choose its own.

use bytes::{Bytes, BytesMut};
use prost::Message;

use super::Outline;

/// A command that deletes this many keys is logged.
pub const LARGE_DELETION_KEYS: u64 = 100;

/// Who sent a command. Either field is empty if it is unknown.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Author {
    /// The user, or else the client that the certificate names.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The client's IP address.
    #[prost(string, tag = "2")]
    pub address: String,
}

/// Any request, with only its author.
#[derive(Clone, PartialEq, Eq, Message)]
struct Attributed {
    #[prost(bytes = "vec", optional, tag = "1000")]
    author: Option<Vec<u8>>,
}

/// Appends the author to a command without an identity, if it may delete many keys.
#[inline]
pub fn attribute(command: Bytes, author: impl FnOnce() -> Author) -> Bytes {
    if Outline::of(&command).keys_deleted_max < LARGE_DELETION_KEYS {
        return command;
    }
    let mut command = BytesMut::from(command);
    command.extend(Attributed { author: Some(author().encode_to_vec()) }.encode_to_vec());
    command.freeze()
}

impl Author {
    /// The author of a command without an identity.
    pub fn of(command: &[u8]) -> Option<Self> {
        Self::decode(&*Attributed::decode(command.get(1..)?).ok()?.author?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messages::{DeleteRangeRequest, RequestOp, TxnRequest, request_op};
    use crate::request::{Request, Revoke};

    fn named(name: &str) -> impl FnOnce() -> Author {
        || Author { name: name.to_owned(), address: String::new() }
    }

    fn deletion(range_end: &'static str) -> DeleteRangeRequest {
        DeleteRangeRequest { key: "a".into(), range_end: range_end.into(), prev_kv: false }
    }

    fn txn(range_end: &'static str, count: usize) -> Request {
        let request = Some(request_op::Request::RequestDeleteRange(deletion(range_end)));
        Request::Txn(TxnRequest {
            failure: vec![RequestOp { request }; count],
            ..Default::default()
        })
    }

    #[test]
    fn the_author_changes_no_request_and_cannot_be_forged() {
        let revoke = Request::Revoke(Revoke::new(7));
        for request in [Request::DeleteRange(deletion("b")), txn("b", 1), txn("", 100), revoke] {
            let forged = attribute(request.encode(), named("somebody else"));
            let forged = attribute(forged, named(""));
            assert_eq!(Author::of(&forged), Some(Author::default()));
            assert_eq!(Request::decode(&forged), Ok(request));
        }
    }

    #[test]
    fn small_deletions_stay_as_they_are() {
        for request in [Request::DeleteRange(deletion("")), txn("", 99)] {
            assert_eq!(attribute(request.encode(), named("alice")), request.encode());
        }
    }
}
