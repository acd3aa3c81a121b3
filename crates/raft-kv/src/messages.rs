//! The store's request and response messages, which are also those of etcd's API. Generated from
//! `store.proto` and `auth.proto` in `proto/etcd`.

#![expect(clippy::pedantic, reason = "generated code")]

mod authpb {
    include!("../generated/authpb.rs");
}

mod mvccpb {
    include!("../generated/mvccpb.rs");
}

mod etcdserverpb {
    include!("../generated/etcdserverpb.rs");
}

pub use self::authpb::*;
pub use self::etcdserverpb::*;
pub use self::mvccpb::*;

impl ResponseHeader {
    /// A header with only the revision. The server adds the other fields.
    pub fn at(revision: i64) -> Option<Self> {
        Some(Self { revision, ..Self::default() })
    }
}
