//! The owner of a session.

use bytes::Bytes;

/// A client's authenticated name. Since format version 4, a session belongs to the client that
/// opened it, and is invisible to clients with other names.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Owner(pub(crate) Bytes);

impl Owner {
    /// A client that did not have to authenticate. It has full permissions, so it can use any
    /// session. Its sessions are claimed by the first named client that writes in them, as are
    /// sessions from before format version 4.
    pub const ANONYMOUS: Self = Self(Bytes::new());

    /// The client with this name. The empty name is that of [`Owner::ANONYMOUS`].
    pub const fn named(name: Bytes) -> Self {
        Self(name)
    }

    /// The name of the client.
    pub fn name(&self) -> &Bytes {
        &self.0
    }

    pub(crate) fn is_anonymous(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether `client` may use a session of this owner.
    pub(crate) fn is_usable_by(&self, client: &Self) -> bool {
        // Empty names have a dangling pointer, which makes comparing them slow on some CPUs.
        self.is_anonymous() || client.is_anonymous() || self == client
    }

    /// A copy that does not pin a log entry's memory.
    pub(super) fn detached(&self) -> Self {
        Self(Bytes::copy_from_slice(&self.0))
    }
}
