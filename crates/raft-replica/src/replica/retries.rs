//! Deduplication of retried writes that the leader would reject if they were new.
//!
//! The leader checks a command against the current state, which may already reflect the first
//! attempt. A rejection would imply that nothing was written, so a retry receives the original
//! response instead.

use std::collections::BTreeMap;

use bytes::Bytes;
use raft_core::{Index, Input, Instant};

use super::Replica;
use crate::envelope::Content;
use crate::request::{Outcome, Refused, Request, RequestKind};
use crate::sessions::{DedupResult, Owner};
use crate::state_machine::StateMachine;

impl<S: StateMachine> Replica<S> {
    /// Rejects these requests, unless they are retries. If the first attempt is in the log but
    /// unapplied, its response is not known yet, so the retry is appended too.
    pub(super) fn reject_new_writes(
        &mut self,
        now: Instant,
        clock_ms: u64,
        rejected: Vec<(Owner, Request, Refused)>,
    ) {
        // Scan the log at most once, and only if a rejected request has a session.
        let mut unapplied = None;
        let mut retries = Vec::new();
        for (client, request, reason) in rejected {
            if let RequestKind::Command { session: Some(header), command } = &request.kind
                && let unapplied = unapplied.get_or_insert_with(|| self.unapplied_writes())
                && let Some((first_client, first)) = unapplied.get(&(header.id, header.sequence))
                && first == command
                && first_client.is_usable_by(&client)
            {
                retries.push(self.proposal(clock_ms, client, request));
            } else {
                self.reject_write(&client, &request, reason);
            }
        }
        if !retries.is_empty() {
            self.node.step(now, Input::Propose(retries));
        }
    }

    /// Rejects a request, unless its session has a cached response for it.
    pub(super) fn reject_write(&mut self, client: &Owner, request: &Request, reason: Refused) {
        let cached = match &request.kind {
            RequestKind::Command { session: Some(header), .. } => {
                self.state.sessions.cached_response(client, header)
            }
            RequestKind::Command { session: None, .. } | RequestKind::OpenSession => None,
        };
        let outcome = match cached {
            Some(DedupResult::Duplicate(id, result)) => {
                self.duplicates += 1;
                Outcome::Applied { id, result, duplicate: true }
            }
            Some(DedupResult::Refused(stale)) => Outcome::Refused(stale),
            Some(DedupResult::New) | None => Outcome::Refused(reason),
        };
        self.respond(request.token, outcome);
    }

    /// The client and the command of each write that is in the log but not applied, by session and
    /// sequence number.
    fn unapplied_writes(&self) -> BTreeMap<(u64, u64), (Owner, Bytes)> {
        let indexes = self.state.applied.index.next().0..=self.node.last().index.0;
        let contents =
            indexes.rev().filter_map(|index| Content::from_entry(self.node.entry(Index(index))?));
        // If several entries have the same key, the earliest wins.
        let writes = contents.filter_map(|content| match content {
            Content::Command { session: Some(header), client, command } => {
                Some(((header.id, header.sequence), (client, command)))
            }
            _ => None,
        });
        writes.collect()
    }
}
