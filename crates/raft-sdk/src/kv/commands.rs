//! The store's commands and queries, with their receipts. [`Kv`](crate::Kv) builds on them, and the
//! CLI prints the receipts.
//!
//! Only transactions need a state machine version above 1. No write is cancel safe: see
//! [`Client::propose`].

use bytes::Bytes;
use raft_kv::{Answer, Command, Query, Reply};

pub use super::txn::{delete_keys, transact};
use crate::{
    Applied, Client, ClientError, Consistency, FailedKind, Fault, FaultKind, Found, Reasons,
    Unknown,
};

/// The result of a compare-and-swap.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CasOutcome {
    /// The key had the expected value and has been changed.
    Swapped,
    /// The key had this value instead. Nothing was changed.
    Mismatch(Option<Bytes>),
}

/// Key-value pairs in ascending key order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// The keys and values.
    pub pairs: Vec<(Bytes, Bytes)>,
    /// Whether a limit truncated the page. The next page starts after the last key.
    pub more: bool,
}

/// Sets a key, and detaches it from its lease. Returns whether the key had a value before.
pub async fn put(client: &Client, key: Bytes, value: Bytes) -> Result<Found<bool>, ClientError> {
    let command = Command::Put { key, value };
    execute(client, command, |reply| match reply {
        Reply::Put { replaced } => Some(replaced),
        _ => None,
    })
    .await
}

/// Removes a key. Returns whether the key existed.
pub async fn delete(client: &Client, key: Bytes) -> Result<Found<bool>, ClientError> {
    execute(client, Command::Delete { key }, |reply| match reply {
        Reply::Deleted { existed } => Some(existed),
        _ => None,
    })
    .await
}

/// Sets or removes a key if it has the expected value. `None` means no value. The key keeps
/// its lease, unless the cluster uses a state machine version before 4.
pub async fn cas(
    client: &Client,
    key: Bytes,
    expected: Option<Bytes>,
    value: Option<Bytes>,
) -> Result<Found<CasOutcome>, ClientError> {
    execute(client, Command::Cas { key, expected, value }, |reply| match reply {
        Reply::Cas { swapped: true, .. } => Some(CasOutcome::Swapped),
        Reply::Cas { swapped: false, actual } => Some(CasOutcome::Mismatch(actual)),
        _ => None,
    })
    .await
}

/// Appends to a key's value, and returns the new length. The key keeps its lease, unless the
/// cluster uses a state machine version before 4.
pub async fn append(client: &Client, key: Bytes, data: Bytes) -> Result<Found<u64>, ClientError> {
    execute(client, Command::Append { key, data }, |reply| match reply {
        Reply::Appended { len } => Some(len),
        _ => None,
    })
    .await
}

/// Appends opaque data to the log. Returns the number of such proposals so far.
pub async fn propose_data(client: &Client, data: Bytes) -> Result<Found<u64>, ClientError> {
    execute(client, Command::Propose { data }, |reply| match reply {
        Reply::Proposed { count } => Some(count),
        _ => None,
    })
    .await
}

/// Fails unless a write accepts this key.
pub fn check_key(key: &Bytes) -> Result<(), ClientError> {
    let command = Command::Delete { key: key.clone() };
    raft_kv::validate(&command.encode()).map_err(ClientError::out_of_bounds)
}

/// Reads a key.
pub async fn get(
    client: &Client,
    key: Bytes,
    consistency: Consistency,
) -> Result<Found<Option<Bytes>>, ClientError> {
    check_key(&key)?;
    run_query(client, Query::Get { key }, consistency, |response| match response {
        Answer::Value(value) => Some(value),
        Answer::Pairs { .. } => None,
    })
    .await
}

/// Reads the keys from `start` (inclusive) to `end` (exclusive). An empty `end` is unbounded. A
/// limit of 0 uses the store's maximum page size. Each call sees a different state, whereas
/// [`Kv::read`](crate::Kv::read) returns any number of keys at one revision.
pub async fn range(
    client: &Client,
    start: Bytes,
    end: Bytes,
    limit: u32,
    consistency: Consistency,
) -> Result<Found<Page>, ClientError> {
    let query = Query::Range { start, end, limit };
    run_query(client, query, consistency, |response| match response {
        Answer::Pairs { pairs, more } => Some(Page { pairs, more }),
        Answer::Value(_) => None,
    })
    .await
}

async fn execute<T>(
    client: &Client,
    command: Command,
    expect: impl FnOnce(Reply) -> Option<T>,
) -> Result<Found<T>, ClientError> {
    let command = command.encode();
    raft_kv::validate(&command).map_err(ClientError::out_of_bounds)?;
    let Applied { result, receipt } =
        client.propose(command).await.map_err(|error| explain(client, error))?;
    let reply = Reply::decode(&result).map_err(|error| undecodable_result(&error))?;
    if let Reply::Invalid(reason) = reply {
        return Err(ClientError::rejection(
            FailedKind::Invalid,
            Fault::new(FaultKind::Invalid, reason),
        ));
    }
    let value = expect(reply).ok_or_else(|| undecodable_result(&"unexpected response type"))?;
    Ok(Found { value, receipt })
}

/// Other state machines reject key-value requests as invalid. Replaces such an error with one
/// that identifies the state machine.
pub(super) fn explain(client: &Client, error: ClientError) -> ClientError {
    let is_invalid =
        matches!(&error, ClientError::Failed(failed) if failed.kind == FailedKind::Invalid);
    if is_invalid { client.missing_store_error().unwrap_or(error) } else { error }
}

async fn run_query<T>(
    client: &Client,
    query: Query,
    consistency: Consistency,
    expect: impl FnOnce(Answer) -> Option<T>,
) -> Result<Found<T>, ClientError> {
    let found = client.query(query.encode(), consistency).await;
    let Found { value, receipt } = found.map_err(|error| explain(client, error))?;
    let response = Answer::decode(&value).map_err(|error| undecodable_response(&error))?;
    let value =
        expect(response).ok_or_else(|| undecodable_response(&"unexpected response type"))?;
    Ok(Found { value, receipt })
}

/// The client cannot decode the response, so the server has a different state machine.
pub(crate) fn undecodable_response(reason: &dyn std::fmt::Display) -> ClientError {
    let fault = Fault::new(FaultKind::Rejected, format!("invalid response: {reason}"));
    ClientError::rejection(FailedKind::Rejected, fault)
}

/// The state machine applied the command, but the client cannot decode the result.
pub(crate) fn undecodable_result(reason: &dyn std::fmt::Display) -> ClientError {
    let mut reasons = Reasons::default();
    let detail = format!("invalid result: {reason}");
    reasons.add(&"the state machine".into(), Fault::new(FaultKind::OutcomeUnknown, detail));
    let after = std::time::Duration::ZERO;
    ClientError::Unknown(Unknown { after, session_lost: false, reasons })
}
