//! Converts between the clients' requests and the driver's. Adds client identities, and an intruder
//! that tries to hijack client sessions.
//!
//! Each request reserves two of the driver's tokens. The second is for the intruder's write.

use bytes::Bytes;
use raft_core::{Instant, MembershipChange, Token};
use raft_replica::driver::{ClientRequest, Operation, Rejection, Write};
use raft_replica::{
    Answer, Consistency, FORMAT_VERSION_MAX, Outcome, Owner, Refused, RequestKind, SessionHeader,
};

use crate::client::Ask;
use crate::invariants::Violation;

/// The first format version in which sessions have owners.
const SESSION_OWNER_FORMAT_VERSION: u32 = 4;

const CLIENTS: Owner = Owner::named(Bytes::from_static(b"clients"));
const INTRUDER: Owner = Owner::named(Bytes::from_static(b"intruder"));

/// The driver's request for a client's operation.
pub(super) fn client_request(now: Instant, token: Token, operation: Operation) -> ClientRequest {
    ClientRequest { token: Token(2 * token.0), operation, arrived_at: now, stream: None }
}

/// The client's token for one of the driver's.
pub(super) fn client_token(token: Token) -> Token {
    Token(token.0 / 2)
}

/// The operation for a request to a node at this format version.
pub(super) fn operation(token: Token, ask: Ask, format_version: u32, has_names: bool) -> Operation {
    match ask {
        Ask::Write(kind) if has_names => named_write(token, kind, format_version),
        Ask::Write(kind) => Operation::write(kind, Owner::ANONYMOUS),
        Ask::Read(query) => Operation::query(query, Consistency::Linearizable),
        Ask::Change(target, from, force) => {
            Operation::ChangeMembership(Box::new(MembershipChange {
                token,
                target,
                from,
                force,
                replaced: None,
            }))
        }
        Ask::Transfer(to) => Operation::Transfer { to },
        Ask::Upgrade => {
            // Half of the upgrades come from a binary that is only one format version ahead.
            let next = FORMAT_VERSION_MAX.min(format_version + 1);
            Operation::Upgrade {
                format_version: if token.0.is_multiple_of(2) { next } else { FORMAT_VERSION_MAX },
            }
        }
    }
}

/// Attaches a client identity to two thirds of the writes, as in a cluster with optional TLS.
/// Right after some of these writes, the intruder tries to hijack the session by using its next
/// sequence number.
fn named_write(Token(number): Token, kind: RequestKind, format_version: u32) -> Operation {
    let is_attacked = format_version >= SESSION_OWNER_FORMAT_VERSION && number % 12 == 1;
    let forged = if is_attacked { forge(&kind) } else { None };
    let owner = if number.is_multiple_of(3) { Owner::ANONYMOUS } else { CLIENTS };
    Operation::Propose([Write::new(kind, owner)].into_iter().chain(forged).collect())
}

fn forge(kind: &RequestKind) -> Option<Write> {
    let RequestKind::Command { session: Some(header), command } = kind else { return None };
    let sequence = header.sequence + 1;
    let session = Some(SessionHeader { id: header.id, sequence, first_outstanding: sequence });
    Some(Write::new(RequestKind::Command { session, command: command.clone() }, INTRUDER))
}

/// Returns a turn's responses to clients, and checks that none of the intruder's writes was
/// applied.
pub(super) fn client_responses(
    rejected: Vec<(Token, Rejection)>,
    answers: Vec<Answer>,
) -> Result<Vec<Answer>, Violation> {
    let rejections = rejected.into_iter().map(|(token, rejection)| {
        let refused = match rejection {
            Rejection::Refused(refused) => refused,
            // Either makes a client try another node.
            Rejection::NoState | Rejection::Stopping => Refused::NotLeader { leader: None },
        };
        Answer { token, outcome: Outcome::Refused(refused) }
    });
    let mut responses = Vec::new();
    for Answer { token, outcome } in rejections.chain(answers) {
        if token.0.is_multiple_of(2) {
            responses.push(Answer { token: client_token(token), outcome });
        } else if let Outcome::Applied { id, duplicate: false, .. } = outcome {
            let description = format!("entry {id} applied a write in another client's session");
            return Err(Violation::named("a session belongs to its client")(description));
        }
    }
    Ok(responses)
}
