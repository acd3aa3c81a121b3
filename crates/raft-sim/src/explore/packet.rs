//! What the explored network carries.

use std::fmt;

use raft_core::{Body, Extension, Message, NodeId, Term};

use crate::message_line::MessageLine;

/// A message or an extension. The explorer calls both messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Packet {
    Message(Message),
    Extension(Extension),
}

impl Packet {
    pub(super) fn to(&self) -> NodeId {
        match self {
            Self::Message(Message { to, .. }) | Self::Extension(Extension { to, .. }) => *to,
        }
    }

    pub(super) fn term(&self) -> Term {
        match self {
            Self::Message(Message { term, .. }) | Self::Extension(Extension { term, .. }) => *term,
        }
    }

    /// Whether this responds to a request of its recipient.
    pub(super) fn is_response(&self) -> bool {
        let Self::Message(message) = self else { return false };
        matches!(
            message.body,
            Body::PreVoteReply(_)
                | Body::VoteReply(_)
                | Body::AppendReply(_)
                | Body::HeartbeatReply(_)
                | Body::ReadIndexReply { .. }
        )
    }

    /// The sender, if this is a PreVote request.
    pub(super) fn pre_candidate(&self) -> Option<NodeId> {
        let Self::Message(Message { from, body: Body::PreVote(_), .. }) = self else { return None };
        Some(*from)
    }
}

impl fmt::Display for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Message(message) => MessageLine(message).fmt(f),
            Self::Extension(extension) => extension.fmt(f),
        }
    }
}
