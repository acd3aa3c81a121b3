//! Extensions: the optional messages of commit delegation, log eviction, the divergence check, the
//! quota and leader priorities.
//!
//! Unlike a [`Message`](crate::Message), an extension never introduces a member, a term or a
//! leader. Neither safety nor liveness may depend on its delivery.

use core::fmt;

use crate::config::Config;
use crate::message::ReadId;
use crate::node::Node;
use crate::types::{ClusterId, Incarnation, Index, NodeId, Term};

/// An optional message between members. It has the header of a
/// [`Message`](crate::Message), and may likewise be lost, duplicated or reordered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extension {
    /// The sender's cluster.
    pub cluster: ClusterId,
    /// The sender.
    pub from: NodeId,
    /// The sender's incarnation.
    pub incarnation: Incarnation,
    /// The recipient.
    pub to: NodeId,
    /// The sender's term. A recipient in another term ignores the extension.
    pub term: Term,
    /// The contents.
    pub body: ExtensionBody,
}

/// The contents of an extension.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExtensionBody {
    /// Every member has the entries up to this index, so the follower may evict them.
    Evict(Index),
    /// The follower may commit the leader's durable entries after its own fsync.
    Delegate(Delegation),
    /// Clients of the follower are waiting for commits, so it asks for delegations. The core
    /// ignores this: its application decides when to delegate.
    Subscribe,
    /// Asks the leader for a divergence check. The core ignores this and the next two: it does not
    /// know the application's state.
    RequestCheck,
    /// Every member is to report its fingerprint after applying this index.
    Check(Index),
    /// The sender's fingerprint after applying this index. It is valid in any term.
    Report(Index, Fingerprint),
    /// The follower's disk space in bytes, which limits the leader's quota. The core ignores this.
    DiskSpace {
        /// The space without any other files.
        size: u64,
        /// The space that other files leave.
        available: u64,
        /// Whether only deletions can keep the follower's disk from filling up.
        is_short: bool,
    },
    /// The sender would like to lead. It is valid in any term.
    Priority(Announcement),
    /// The sender has received the recipient's priority. It is valid in any term.
    PriorityAck,
    /// The sender is exiting, because a leader lacks entries that it has committed. The core
    /// ignores this.
    Contradicted,
}

/// A voter's leader priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Announcement {
    /// See [`Config::priority`].
    pub priority: u32,
    /// A number that changes when the voter restarts.
    pub process: u64,
    /// The seconds since it started.
    pub uptime_s: u64,
    /// One bit for each member that has acknowledged the priority, in the order of their IDs.
    pub reached: u64,
    /// A hash of those IDs. The recipient may have another configuration.
    pub members_hash: u64,
}

/// A summary of a member's state. Members that have applied the same entries have equal ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fingerprint {
    /// The hash of all commands and results.
    pub hash: u64,
    /// The state machine's own hash of its data, if it has one.
    pub digest: Option<u64>,
}

/// The leader's half of a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delegation {
    /// The leader's log is durable up to this index.
    pub index: Index,
    /// The incarnation of the follower that completes the quorum.
    pub recipient: Incarnation,
    /// A ReadIndex request whose reads may be served once `index` is committed.
    pub read: Option<ReadId>,
}

impl Node {
    /// An extension from this node, in its current term.
    pub fn extension(&self, to: NodeId, body: ExtensionBody) -> Extension {
        let Config { cluster, id: from, incarnation, .. } = self.config;
        Extension { cluster, from, incarnation, to, term: self.hard_state.term, body }
    }

    /// Whether a verified member has sent this extension to this node, and it is still valid.
    pub fn accepts_extension(&self, extension: &Extension) -> bool {
        let is_timeless = matches!(extension.body, ExtensionBody::Report(..));
        extension.cluster == self.config.cluster
            && extension.to == self.config.id
            && (extension.term == self.hard_state.term || is_timeless)
            && self.verified_senders.incarnation(extension.from) == Some(extension.incarnation)
    }

    pub(crate) fn on_extension(&mut self, extension: Extension) {
        // Followers may never have exchanged a message, and so cannot verify each other.
        if (extension.cluster, extension.to) == (self.config.cluster, self.config.id) {
            if let ExtensionBody::Priority(announcement) = extension.body {
                return self.on_priority(extension.from, announcement);
            }
            if extension.body == ExtensionBody::PriorityAck {
                return self.on_priority_ack(extension.from);
            }
        }
        if !self.accepts_extension(&extension) || self.leader() != Some(extension.from) {
            return;
        }
        match extension.body {
            ExtensionBody::Evict(index) => self.evict(index),
            ExtensionBody::Delegate(delegation) => self.on_delegation(delegation),
            ExtensionBody::Subscribe
            | ExtensionBody::RequestCheck
            | ExtensionBody::Check(_)
            | ExtensionBody::Report(..)
            | ExtensionBody::DiskSpace { .. }
            | ExtensionBody::Priority(_)
            | ExtensionBody::PriorityAck
            | ExtensionBody::Contradicted => (),
        }
    }

    pub(crate) fn send_extension(&mut self, to: NodeId, body: ExtensionBody) {
        self.effects.extensions.push(self.extension(to, body));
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
            ExtensionBody::RequestCheck => f.write_str("RequestCheck"),
            ExtensionBody::Contradicted => f.write_str("Contradicted"),
            ExtensionBody::Check(index) => write!(f, "Check {index}"),
            ExtensionBody::Report(index, state) => write!(f, "Report {index} {:016x}", state.hash),
            ExtensionBody::Priority(voter) => write!(f, "Priority {}", voter.priority),
            ExtensionBody::PriorityAck => f.write_str("PriorityAck"),
            ExtensionBody::DiskSpace { size, available, is_short } => {
                write!(f, "DiskSpace {available} of {size} short={is_short}")
            }
        }
    }
}
