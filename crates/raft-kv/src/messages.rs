//! The messages of the store's requests and responses, generated from `proto/etcd/store.proto`.
//! They are also the messages of etcd's API. Internal.

#![expect(clippy::pedantic, reason = "generated code")]

mod mvccpb {
    include!("../generated/mvccpb.rs");
}

mod etcdserverpb {
    include!("../generated/etcdserverpb.rs");
}

pub use self::etcdserverpb::*;
pub use self::mvccpb::*;

impl ResponseHeader {
    /// A header with only the revision. The server adds the other fields.
    pub fn at(revision: i64) -> Option<Self> {
        Some(Self { revision, ..Self::default() })
    }
}
