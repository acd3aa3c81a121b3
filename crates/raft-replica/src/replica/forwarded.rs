//! Writes that this node has forwarded to the leader. A follower may commit such a write before the
//! leader does, and can then respond without waiting for the leader's response.
//!
//! The session and the sequence number identify a write, so the result is the one that a retry
//! would get. Only an applied write is reported here. Every rejection comes from the leader. So
//! does the response to a permission change, which must be in force there once it is acknowledged.

use std::collections::BTreeMap;

use raft_core::Token;

use super::Replica;
use crate::envelope::{Content, Envelope};
use crate::request::{Answer, Outcome, Refused, SessionHeader};
use crate::sessions::Owner;
use crate::state_machine::StateMachine;

/// The client of each waiting request, by session, sequence number and token.
pub(super) type ForwardedWrites = BTreeMap<(u64, u64, Token), Owner>;

impl<S: StateMachine> Replica<S> {
    /// Responds to `token` when this replica applies `client`'s write.
    pub(crate) fn await_write(&mut self, token: Token, session: &SessionHeader, client: Owner) {
        self.forwarded.insert((session.id, session.sequence, token), client);
    }

    pub(crate) fn has_forwarded_writes(&self) -> bool {
        !self.forwarded.is_empty()
    }

    /// Completes the cancelled requests. Their writes may still be applied.
    pub(crate) fn cancel_forwarded_writes(&mut self, is_cancelled: impl Fn(Token) -> bool) {
        let cancelled = self.forwarded.extract_if(.., |&(_, _, token), _| is_cancelled(token));
        let outcome = Outcome::Refused(Refused::OutcomeUnknown);
        let responses =
            cancelled.map(|((_, _, token), _)| Answer { token, outcome: outcome.clone() });
        self.turn.answers.extend(responses);
    }

    /// Responds to the requests that are waiting for the entry that has just been applied.
    pub(super) fn complete_forwarded(&mut self, envelope: Option<&Envelope>, outcome: &Outcome) {
        if self.has_forwarded_writes()
            && self.is_trusted()
            && let Outcome::Applied { .. } = outcome
            && let Some(Envelope { content, .. }) = envelope
            && let Content::Command { session: Some(header), command, .. } = content
            && !S::changes_permissions(command)
        {
            let key = |token| (header.id, header.sequence, Token(token));
            let sessions = &self.state.sessions;
            // Another client must not learn the result by naming this session.
            let may_see = |_: &_, client: &mut Owner| sessions.is_usable_by(header.id, client);
            let waiting = self.forwarded.extract_if(key(0)..=key(u64::MAX), may_see);
            let responses =
                waiting.map(|((_, _, token), _)| Answer { token, outcome: outcome.clone() });
            self.turn.answers.extend(responses);
        }
    }
}
