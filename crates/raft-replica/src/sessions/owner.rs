//! The owner of a session.

use bytes::Bytes;

/// The name under which the driver has authenticated a client. From level 4 on, a session belongs to
/// the client that opened it, and is unknown to all clients with other names.
///
/// This type is internal to the programs of this workspace.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Owner(pub(crate) Bytes);

impl Owner {
    /// A client that did not have to authenticate itself. It has all rights, so it can use every
    /// session. Its own sessions belong to the first client with a name that writes in them, like the
    /// sessions from before level 4.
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
    pub(crate) fn admits(&self, client: &Self) -> bool {
        // Empty names have no valid address, which makes their comparison slow on some processors.
        self.is_anonymous() || client.is_anonymous() || self == client
    }

    /// A copy that does not keep the memory of a log entry in use.
    pub(super) fn detached(&self) -> Self {
        Self(Bytes::copy_from_slice(&self.0))
    }
}
