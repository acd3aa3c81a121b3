//! The wire format of the core's extensions: `PeerExtension` in `proto/raft/internal.proto`.

use raft_api::pb;
use raft_core::{
    Body, ClusterId, Delegation, Extension, ExtensionBody, Incarnation, Index, Message, NodeId,
    ReadId, Term,
};

/// Version 0.1.4 has no extensions. Its eviction notice is a ReadIndex response with this ID.
const LEGACY_EVICTION_ID: ReadId = ReadId { start: 0, number: 0 };

/// An extension without the header that its frame provides. One field besides `term` is set.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct PeerExtension {
    #[prost(uint64, tag = "1")]
    term: u64,
    #[prost(uint64, optional, tag = "2")]
    evict: Option<u64>,
    #[prost(message, optional, tag = "3")]
    delegate: Option<PeerDelegation>,
    #[prost(bool, tag = "4")]
    subscribe: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct PeerDelegation {
    #[prost(uint64, tag = "1")]
    index: u64,
    #[prost(fixed64, tag = "2")]
    recipient: u64,
    #[prost(message, optional, tag = "3")]
    read: Option<pb::ReadId>,
}

impl PeerExtension {
    pub(super) fn new(extension: &Extension) -> Self {
        let empty = Self { term: extension.term.0, ..Self::default() };
        match extension.body {
            ExtensionBody::Evict(index) => Self { evict: Some(index.0), ..empty },
            ExtensionBody::Delegate(Delegation { index, recipient, read }) => {
                let read = read.map(pb::ReadId::from);
                let delegation = PeerDelegation { index: index.0, recipient: recipient.0, read };
                Self { delegate: Some(delegation), ..empty }
            }
            ExtensionBody::Subscribe => Self { subscribe: true, ..empty },
        }
    }

    /// Adds the header. Returns `None` for a type that a later version has added.
    pub(super) fn in_frame(self, frame: &pb::PeerFrame) -> Option<Extension> {
        Some(Extension {
            cluster: ClusterId(frame.cluster),
            from: NodeId(frame.from),
            incarnation: Incarnation(frame.incarnation),
            to: NodeId(frame.to),
            term: Term(self.term),
            body: self.body()?,
        })
    }

    fn body(self) -> Option<ExtensionBody> {
        if let Some(index) = self.evict {
            Some(ExtensionBody::Evict(Index(index)))
        } else if let Some(PeerDelegation { index, recipient, read }) = self.delegate {
            Some(ExtensionBody::Delegate(Delegation {
                index: Index(index),
                recipient: Incarnation(recipient),
                read: read.map(|pb::ReadId { start, number }| ReadId { start, number }),
            }))
        } else {
            self.subscribe.then_some(ExtensionBody::Subscribe)
        }
    }
}

/// The message that replaces an extension for a peer without extensions, if there is one.
pub(super) fn to_legacy(extension: Extension) -> Option<Message> {
    let Extension { cluster, from, incarnation, to, term, body } = extension;
    let ExtensionBody::Evict(index) = body else { return None };
    let body = Body::ReadIndexReply { id: LEGACY_EVICTION_ID, index };
    Some(Message { cluster, from, incarnation, to, term, body })
}

/// The inverse of [`to_legacy`]. The core ignores the message itself.
pub(super) fn from_legacy(message: &Message) -> Option<Extension> {
    let Message { cluster, from, incarnation, to, term, .. } = *message;
    let Body::ReadIndexReply { id: LEGACY_EVICTION_ID, index } = message.body else { return None };
    Some(Extension { cluster, from, incarnation, to, term, body: ExtensionBody::Evict(index) })
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use raft_api::convert::to_frame;

    use super::*;

    const EVICT: Extension = Extension {
        cluster: ClusterId(1),
        from: NodeId(2),
        incarnation: Incarnation(3),
        to: NodeId(4),
        term: Term(5),
        body: ExtensionBody::Evict(Index(6)),
    };

    fn frame() -> pb::PeerFrame {
        to_frame(Vec::from_iter(to_legacy(EVICT)))
    }

    #[test]
    fn extensions_survive_a_round_trip() {
        let read = Some(ReadId { start: 8, number: 9 });
        let delegation = Delegation { index: Index(6), recipient: Incarnation(7), read };
        for body in [
            EVICT.body,
            ExtensionBody::Delegate(delegation),
            ExtensionBody::Delegate(Delegation { read: None, ..delegation }),
            ExtensionBody::Subscribe,
        ] {
            let extension = Extension { body, ..EVICT };
            let bytes = PeerExtension::new(&extension).encode_to_vec();
            assert_eq!(PeerExtension::decode(&*bytes).unwrap().in_frame(&frame()), Some(extension));
        }
    }

    #[test]
    fn unknown_extension_is_skipped() {
        let mut bytes = Vec::new();
        prost::encoding::uint64::encode(99, &1, &mut bytes);
        assert_eq!(PeerExtension::decode(&*bytes).unwrap().in_frame(&frame()), None);
    }

    #[test]
    fn eviction_notice_has_a_legacy_form() {
        let notice = to_legacy(EVICT).unwrap();
        let id = ReadId { start: 0, number: 0 };
        assert_eq!(notice.body, Body::ReadIndexReply { id, index: Index(6) });
        assert_eq!(from_legacy(&notice), Some(EVICT));
        let body = Body::ReadIndexReply { id: ReadId { number: 1, ..id }, index: Index(6) };
        assert_eq!(from_legacy(&Message { body, ..notice }), None);
    }
}
