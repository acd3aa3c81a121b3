//! Formats a peer message as a single line.

use std::fmt;

use raft_core::{AppendReply, Body, Entry, Message};

/// The maximum number of entries listed in a line.
const LISTED_ENTRIES_MAX: usize = 5;

/// Displays a message as a single line.
pub struct MessageLine<'a>(pub &'a Message);

impl fmt::Display for MessageLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Message { from, to, term, doubt, body, .. } = self.0;
        write!(f, "{from}→{to} t{term} ")?;
        if doubt.is_some() {
            f.write_str("in doubt ")?;
        }
        match body {
            Body::PreVote(request) => write!(f, "PreVote last {}", request.last),
            Body::Vote(request) => write!(f, "Vote last {}", request.last),
            Body::PreVoteReply(reply) => {
                write!(f, "PreVoteReply {} for term {}", yes_or_no(reply.granted), reply.asked)
            }
            Body::VoteReply(reply) => {
                write!(f, "VoteReply {} for term {}", yes_or_no(reply.granted), reply.asked)
            }
            Body::Append(append) => {
                write!(f, "Append {} +[{}]", append.prev, ids(&append.entries))?;
                write!(f, " commit {}", append.commit)
            }
            Body::AppendReply(AppendReply::Matched { index }) => write!(f, "Matched {index}"),
            Body::AppendReply(AppendReply::Conflict { rejected, hint }) => {
                write!(f, "Conflict {rejected}, try {hint}")
            }
            Body::Heartbeat(beat) => write!(f, "Heartbeat {} commit {}", beat.round, beat.commit),
            Body::HeartbeatReply(reply) => write!(
                f,
                "HeartbeatReply {} received {} matched {}",
                reply.round, reply.received, reply.matched
            ),
            Body::SnapshotChunk(chunk) => write!(
                f,
                "SnapshotChunk {} {}+{} of {}",
                chunk.meta.last,
                chunk.offset,
                chunk.data.len(),
                chunk.meta.size
            ),
            Body::SnapshotReply(reply) => write!(
                f,
                "SnapshotReply {} next {}{}",
                reply.last,
                reply.next_offset,
                if reply.installed { " installed" } else { "" }
            ),
            Body::TimeoutNow => f.write_str("TimeoutNow"),
            Body::ReadIndex(id) => write!(f, "ReadIndex {}", id.number),
            Body::ReadIndexReply { id, index } => {
                write!(f, "ReadIndexReply {} at {index}", id.number)
            }
            Body::Removed { as_of } => write!(f, "Removed as of {as_of}"),
            Body::Stranger { known } => write!(f, "Stranger, known {known}"),
        }
    }
}

fn ids(entries: &[Entry]) -> String {
    let mut ids: Vec<_> =
        entries.iter().take(LISTED_ENTRIES_MAX).map(|entry| entry.id.to_string()).collect();
    if entries.len() > LISTED_ENTRIES_MAX {
        ids.push(format!("and {} more", entries.len() - LISTED_ENTRIES_MAX));
    }
    ids.join(" ")
}

fn yes_or_no(granted: bool) -> &'static str {
    if granted { "yes" } else { "no" }
}
