//! Converts the core's extensions to and from Protobuf.

use raft_core::{
    Announcement, ClusterId, Delegation, Extension, ExtensionBody, Fingerprint, Incarnation, Index,
    NodeId, ReadId, Term,
};

use crate::pb::{self, PeerDelegation, PeerDiskSpace, PeerExtension, PeerReport};

impl PeerExtension {
    /// Converts an extension, without the header that its frame provides.
    pub fn new(extension: &Extension) -> Self {
        let empty = Self { term: extension.term.0, ..Self::default() };
        match extension.body {
            ExtensionBody::Evict(index) => Self { evict: Some(index.0), ..empty },
            ExtensionBody::Delegate(Delegation { index, recipient, read }) => {
                let read = read.map(pb::ReadId::from);
                let delegation = PeerDelegation { index: index.0, recipient: recipient.0, read };
                Self { delegate: Some(delegation), ..empty }
            }
            ExtensionBody::Subscribe => Self { subscribe: true, ..empty },
            ExtensionBody::RequestCheck => Self { request_check: true, ..empty },
            ExtensionBody::Contradicted => Self { contradicted: true, ..empty },
            ExtensionBody::Check(index) => Self { check: Some(index.0), ..empty },
            ExtensionBody::Report(index, Fingerprint { hash, digest }) => {
                Self { report: Some(PeerReport { index: index.0, hash, digest }), ..empty }
            }
            ExtensionBody::Priority(voter) => {
                let Announcement { priority, process, uptime_s, reached, members_hash } = voter;
                let voter = pb::PeerPriority { priority, process, uptime_s, reached, members_hash };
                Self { priority: Some(voter), ..empty }
            }
            ExtensionBody::PriorityAck => Self { priority_ack: true, ..empty },
            ExtensionBody::DiskSpace { size, available, is_short } => {
                Self { disk_space: Some(PeerDiskSpace { size, available, is_short }), ..empty }
            }
        }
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
        } else if let Some(index) = self.check {
            Some(ExtensionBody::Check(Index(index)))
        } else if let Some(PeerReport { index, hash, digest }) = self.report {
            Some(ExtensionBody::Report(Index(index), Fingerprint { hash, digest }))
        } else if let Some(PeerDiskSpace { size, available, is_short }) = self.disk_space {
            Some(ExtensionBody::DiskSpace { size, available, is_short })
        } else if let Some(voter) = self.priority {
            let pb::PeerPriority { priority, process, uptime_s, reached, members_hash } = voter;
            let voter = Announcement { priority, process, uptime_s, reached, members_hash };
            Some(ExtensionBody::Priority(voter))
        } else if self.priority_ack {
            Some(ExtensionBody::PriorityAck)
        } else if self.request_check {
            Some(ExtensionBody::RequestCheck)
        } else if self.contradicted {
            Some(ExtensionBody::Contradicted)
        } else {
            self.subscribe.then_some(ExtensionBody::Subscribe)
        }
    }
}

/// Unpacks the extensions of a frame. Skips the types that a later version has added.
pub fn extensions_of(frame: &pb::PeerFrame) -> Vec<Extension> {
    let unpack = |extension: &PeerExtension| {
        Some(Extension {
            cluster: ClusterId(frame.cluster),
            from: NodeId(frame.from),
            incarnation: Incarnation(frame.incarnation),
            to: NodeId(frame.to),
            term: Term(extension.term),
            body: extension.body()?,
        })
    };
    frame.extensions.iter().filter_map(unpack).collect()
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;

    fn frame(extension: PeerExtension) -> pb::PeerFrame {
        let extensions = vec![extension];
        pb::PeerFrame {
            cluster: 1,
            from: 2,
            incarnation: 3,
            to: 4,
            extensions,
            ..Default::default()
        }
    }

    #[test]
    fn extensions_survive_a_round_trip() {
        let read = Some(ReadId { start: 8, number: 9 });
        let delegation = Delegation { index: Index(6), recipient: Incarnation(7), read };
        for body in [
            ExtensionBody::Evict(Index(6)),
            ExtensionBody::Delegate(delegation),
            ExtensionBody::Delegate(Delegation { read: None, ..delegation }),
            ExtensionBody::Subscribe,
            ExtensionBody::RequestCheck,
            ExtensionBody::Contradicted,
            ExtensionBody::Priority(Announcement {
                priority: 3,
                process: 2,
                uptime_s: 1,
                reached: 5,
                members_hash: 4,
            }),
            ExtensionBody::PriorityAck,
            ExtensionBody::DiskSpace { size: 6, available: 5, is_short: true },
            ExtensionBody::Check(Index(6)),
            ExtensionBody::Report(Index(6), Fingerprint { hash: 7, digest: Some(0) }),
        ] {
            let extension = Extension {
                cluster: ClusterId(1),
                from: NodeId(2),
                incarnation: Incarnation(3),
                to: NodeId(4),
                term: Term(5),
                body,
            };
            let bytes = frame(PeerExtension::new(&extension)).encode_to_vec();
            assert_eq!(extensions_of(&pb::PeerFrame::decode(&*bytes).unwrap()), [extension]);
        }
    }

    #[test]
    fn unknown_extension_is_skipped() {
        let mut bytes = Vec::new();
        prost::encoding::uint64::encode(99, &1, &mut bytes);
        assert_eq!(extensions_of(&frame(PeerExtension::decode(&*bytes).unwrap())), []);
    }
}
