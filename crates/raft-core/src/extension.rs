//! The growable parts of the core's interface. Internal.
//!
//! [`Body`](crate::Body) and [`Input`](crate::Input) are exhaustive, and a node rejects a message
//! type that it does not know. New messages and inputs are therefore added here. Older versions
//! skip an extension, so neither safety nor liveness may depend on its delivery.

use alloc::vec::Vec;
use core::fmt;

use crate::config::Config;
use crate::message::ReadId;
use crate::node::Node;
use crate::types::{ClusterId, Entry, Incarnation, Index, NodeId, Term};

/// An optional message between a leader and a follower. It has the header of a
/// [`Message`](crate::Message), and may likewise be lost, duplicated or reordered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct Extension {
    pub cluster: ClusterId,
    pub from: NodeId,
    pub incarnation: Incarnation,
    pub to: NodeId,
    pub term: Term,
    pub body: ExtensionBody,
}

/// The contents of an extension.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum ExtensionBody {
    /// Every member has the entries up to this index, so the follower may evict them.
    Evict(Index),
    /// The follower may commit the leader's durable entries after its own fsync.
    Delegate(Delegation),
    /// Clients of the follower are waiting for commits, so it asks for delegations. The core
    /// ignores this: its application decides when to delegate.
    Subscribe,
}

/// The leader's half of a quorum.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delegation {
    /// The leader's log is durable up to this index.
    pub index: Index,
    /// The incarnation of the follower that completes the quorum.
    pub recipient: Incarnation,
    /// A ReadIndex request whose reads may be served once `index` is committed.
    pub read: Option<ReadId>,
}

/// An input that does not advance the node's clock, and that no application needs to provide.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[doc(hidden)]
pub enum InternalInput {
    /// An extension arrived from a peer.
    Extension(Extension),
    /// Limits the size of the entries retained behind a snapshot for lagging peers.
    LimitKeptBytes(u64),
    /// A node in `term` has reported that the log is committed up to `index`. This has no effect
    /// unless the log ends with an entry of that term or a later term.
    LearnCommit { index: Index, term: Term },
    /// Frees the applied entries up to this index. A leader tells its peers to do the same. From
    /// then on, the application must build a snapshot whenever [`Node::peer_needs_new_snapshot`].
    Evict(Index),
    /// Puts evicted entries back into memory, as one batch. Ignores those that do not match the
    /// log.
    RestoreEvicted(Vec<Entry>),
    /// Makes a leader delegate the commit of its durable entries to this peer, if that is safe.
    Delegate(NodeId),
}

/// Internal.
#[doc(hidden)]
impl Node {
    /// Processes an internal input.
    pub fn step_internal(&mut self, input: InternalInput) {
        if self.failed {
            return;
        }
        match input {
            InternalInput::Extension(extension) => self.on_extension(extension),
            InternalInput::LimitKeptBytes(bytes) => self.kept_bytes_max = bytes,
            InternalInput::LearnCommit { index, term } => self.learn_commit(index, term),
            InternalInput::Evict(index) => self.evict(index),
            InternalInput::RestoreEvicted(entries) => self.log.restore_evicted(&entries),
            InternalInput::Delegate(to) => self.delegate(to),
        }
    }

    /// Takes the extensions to send. There are none unless the node has had an internal input.
    pub fn take_extensions(&mut self) -> Vec<Extension> {
        core::mem::take(&mut self.extensions)
    }

    /// An extension from this node, in its current term.
    pub fn extension(&self, to: NodeId, body: ExtensionBody) -> Extension {
        let Config { cluster, id: from, incarnation, .. } = self.config;
        Extension { cluster, from, incarnation, to, term: self.hard_state.term, body }
    }

    /// Whether a verified member has sent this extension to this node in the current term. Unlike a
    /// message, an extension never introduces a member, a term or a leader.
    pub fn accepts_extension(&self, extension: &Extension) -> bool {
        extension.cluster == self.config.cluster
            && extension.to == self.config.id
            && extension.term == self.hard_state.term
            && self.verified_senders.incarnation(extension.from) == Some(extension.incarnation)
    }
}

impl Node {
    fn on_extension(&mut self, extension: Extension) {
        if !self.accepts_extension(&extension) || self.leader() != Some(extension.from) {
            return;
        }
        match extension.body {
            ExtensionBody::Evict(index) => self.evict(index),
            ExtensionBody::Delegate(delegation) => self.on_delegation(delegation),
            ExtensionBody::Subscribe => (),
        }
    }

    pub(crate) fn send_extension(&mut self, to: NodeId, body: ExtensionBody) {
        self.extensions.push(self.extension(to, body));
    }
}

impl fmt::Display for Extension {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} → {} term={} ", self.from, self.to, self.term)?;
        match self.body {
            ExtensionBody::Evict(index) => write!(f, "Evict {index}"),
            ExtensionBody::Delegate(Delegation { index, read: None, .. }) => {
                write!(f, "Delegate {index}")
            }
            ExtensionBody::Delegate(Delegation { index, read: Some(id), .. }) => {
                write!(f, "Delegate {index} for ReadIndex #{}", id.number)
            }
            ExtensionBody::Subscribe => f.write_str("Subscribe"),
        }
    }
}
