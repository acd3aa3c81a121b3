//! Client identities for requests, and an intruder that tries to hijack client sessions.

use bytes::Bytes;
use raft_core::Token;
use raft_replica::{Answer, Outcome, Owner, Request, RequestKind, SessionHeader};

use crate::invariants::Violation;

/// The first format version in which sessions have owners.
const SESSION_OWNER_FORMAT_VERSION: u32 = 4;

const CLIENTS: Owner = Owner::named(Bytes::from_static(b"clients"));
const INTRUDER: Owner = Owner::named(Bytes::from_static(b"intruder"));

/// This bit marks the intruder's tokens.
const FORGED: u64 = 1 << 62;

/// Attaches a client identity to two thirds of the requests, as in a cluster with optional TLS.
/// Right after some of these writes, the intruder tries to hijack the session by using its next
/// sequence number.
pub(super) fn with_names(requests: Vec<Request>, format_version: u32) -> Vec<(Owner, Request)> {
    let mut named = Vec::new();
    for request in requests {
        let number = request.token.0;
        let is_attacked = format_version >= SESSION_OWNER_FORMAT_VERSION && number % 12 == 1;
        let forged = if is_attacked { forge(&request) } else { None };
        let owner = if number.is_multiple_of(3) { Owner::ANONYMOUS } else { CLIENTS };
        named.push((owner, request));
        named.extend(forged.map(|request| (INTRUDER, request)));
    }
    named
}

fn forge(Request { token, kind }: &Request) -> Option<Request> {
    let RequestKind::Command { session: Some(header), command } = kind else { return None };
    let sequence = header.sequence + 1;
    let session = Some(SessionHeader { id: header.id, sequence, first_outstanding: sequence });
    let kind = RequestKind::Command { session, command: command.clone() };
    Some(Request { token: Token(token.0 | FORGED), kind })
}

/// Removes the responses to the intruder, and checks that none of its writes was applied.
pub(super) fn without_intruder(responses: Vec<Answer>) -> Result<Vec<Answer>, Violation> {
    let (forged, others): (Vec<_>, _) =
        responses.into_iter().partition(|response| response.token.0 & FORGED != 0);
    for Answer { outcome, .. } in forged {
        if let Outcome::Applied { id, duplicate: false, .. } = outcome {
            let description = format!("entry {id} applied a write in another client's session");
            return Err(Violation::named("a session belongs to its client")(description));
        }
    }
    Ok(others)
}
