//! Formats Raft log entries as JSON Lines, for `inspect --entries`.

use std::fmt::Write as _;

use raft_admin::membership_json;
use raft_core::Entry;
use raft_kv::Command;
use raft_kv::auth::{AuthChange, without_identity};
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::{DeleteRangeRequest, PutRequest, RequestOp, TxnRequest};
use raft_kv::request::Request;
use raft_replica::{EntryContent, EntryInspection};
use serde_json::{Map, Value};

use crate::service::Services;

/// Longer keys and values are not shown. The output contains their length instead.
const PRINTED_BYTES_MAX: usize = 256;

pub(crate) fn render(entries: &[Entry], services: Services) -> String {
    let mut out = String::new();
    for entry in entries {
        out.push_str(&line(entry, services).to_string());
        out.push('\n');
    }
    out
}

fn line(entry: &Entry, services: Services) -> Value {
    let EntryInspection { id, hash, clock_ms, content } = EntryInspection::of(entry);
    let mut fields = Map::new();
    let mut put = |key: &str, value: Value| fields.insert(key.to_owned(), value);
    put("index", id.index.0.into());
    put("term", id.term.0.into());
    put("hash", format!("{hash:016x}").into());
    if let Some(clock_ms) = clock_ms {
        put("clock_ms", clock_ms.into());
    }
    match content {
        EntryContent::Noop => drop(put("kind", "noop".into())),
        EntryContent::Unknown => match EntryInspection::upgrade(entry) {
            Some((format_version, cluster_id)) => {
                put("kind", "upgrade".into());
                put("level", format_version.into());
                put("rules", EntryInspection::machine_version(entry).into());
                put("cluster_id", format!("{cluster_id:016x}").into());
            }
            None => drop(put("kind", "unknown".into())),
        },
        EntryContent::Config(membership) => {
            put("kind", "config".into());
            put("members", membership_json(&membership));
        }
        EntryContent::OpenSession { ttl_ms } => {
            put("kind", "open_session".into());
            put("session", EntryInspection::session(entry).into());
            put("ttl_ms", ttl_ms.into());
        }
        EntryContent::Check { index, hash, by } => {
            put("kind", "check".into());
            put("applied", index.0.into());
            put("state_hash", format!("{hash:016x}").into());
            put("by", by.0.into());
        }
        EntryContent::Command { session, command } => {
            put("kind", "command".into());
            if let Some(session) = session {
                put("session", session.id.into());
                put("sequence", session.sequence.into());
                put("first_outstanding", session.first_outstanding.into());
            }
            let payload = command.slice_ref(without_identity(&command));
            let decoded = (
                Command::decode(&payload),
                Request::decode(&payload),
                AuthChange::of_command(&payload),
            );
            match decoded {
                _ if services != Services::WithKv => put_bytes(&mut fields, "data", Some(&command)),
                (Ok(command), ..) => put_command(&mut fields, &command),
                (_, Ok(request), _) => fields.extend(request_fields(&request)),
                (.., Some(change)) => fields.extend(auth_fields(change)),
                _ => put_bytes(&mut fields, "data", Some(&command)),
            }
        }
    }
    fields.into()
}

fn put_command(fields: &mut Map<String, Value>, command: &Command) {
    let op = match command {
        Command::Put { .. } => "put",
        Command::Delete { .. } => "delete",
        Command::Cas { .. } => "cas",
        Command::Append { .. } => "append",
        Command::Propose { .. } => "propose",
    };
    fields.insert("op".to_owned(), op.into());
    match command {
        Command::Put { key, value } => {
            put_bytes(fields, "key", Some(key));
            put_bytes(fields, "value", Some(value));
        }
        Command::Delete { key } => put_bytes(fields, "key", Some(key)),
        Command::Cas { key, expected, value } => {
            put_bytes(fields, "key", Some(key));
            put_bytes(fields, "expected", expected.as_deref());
            put_bytes(fields, "value", value.as_deref());
        }
        Command::Append { key, data } => {
            put_bytes(fields, "key", Some(key));
            put_bytes(fields, "data", Some(data));
        }
        Command::Propose { data } => put_bytes(fields, "data", Some(data)),
    }
}

fn request_fields(request: &Request) -> Map<String, Value> {
    match request {
        Request::Put(put) => put_fields(put),
        Request::DeleteRange(delete) => delete_fields(delete),
        Request::Txn(txn) => txn_fields(txn),
        Request::Compact(compact) => {
            operation_fields("compact", [("revision", compact.revision.into())])
        }
        Request::Grant(grant) => {
            operation_fields("lease_grant", [lease(grant.id), ("ttl_s", grant.ttl.into())])
        }
        Request::Renew(renew) => operation_fields("lease_renew", [lease(renew.id)]),
        Request::Revoke(revoke) => operation_fields(
            "lease_revoke",
            [lease(revoke.id), ("is_expiry", revoke.serial.is_some().into())],
        ),
    }
}

/// Omits the password hash.
fn auth_fields(change: AuthChange) -> Map<String, Value> {
    let kind = ("change", format!("{:?}", change.kind()).into());
    operation_fields("auth", [kind, ("user", change.user.into()), ("role", change.role.into())])
}

fn put_fields(put: &PutRequest) -> Map<String, Value> {
    let mut fields = operation_fields("put", (put.lease != 0).then(|| lease(put.lease)));
    put_bytes(&mut fields, "key", Some(&put.key));
    // A put that keeps the old value has none.
    put_bytes(&mut fields, "value", (!put.ignore_value).then_some(&*put.value));
    fields
}

fn delete_fields(delete: &DeleteRangeRequest) -> Map<String, Value> {
    with_range(operation_fields("delete_range", None), &delete.key, &delete.range_end)
}

fn txn_fields(txn: &TxnRequest) -> Map<String, Value> {
    let compared =
        txn.compare.iter().map(|compare| with_range(Map::new(), &compare.key, &compare.range_end));
    let op_fields = |op: &RequestOp| match &op.request {
        Some(Op::RequestRange(range)) => {
            with_range(operation_fields("range", None), &range.key, &range.range_end)
        }
        Some(Op::RequestPut(put)) => put_fields(put),
        Some(Op::RequestDeleteRange(delete)) => delete_fields(delete),
        Some(Op::RequestTxn(nested)) => txn_fields(nested),
        None => Map::new(),
    };
    let success: Value = txn.success.iter().map(op_fields).collect();
    let failure: Value = txn.failure.iter().map(op_fields).collect();
    operation_fields(
        "txn",
        [("compare", compared.collect()), ("success", success), ("failure", failure)],
    )
}

fn operation_fields(
    op: &str,
    more: impl IntoIterator<Item = (&'static str, Value)>,
) -> Map<String, Value> {
    let fields = [("op", Value::from(op))].into_iter().chain(more);
    fields.map(|(name, value)| (name.to_owned(), value)).collect()
}

/// The lease ID field. It is a string, because the ID may not fit in a double.
fn lease(id: i64) -> (&'static str, Value) {
    ("lease", format!("{id:016x}").into())
}

fn with_range(mut fields: Map<String, Value>, key: &[u8], end: &[u8]) -> Map<String, Value> {
    put_bytes(&mut fields, "key", Some(key));
    if !end.is_empty() {
        put_bytes(&mut fields, "range_end", Some(end));
    }
    fields
}

/// Adds the bytes as text if they are valid UTF-8, and as hex otherwise. If they are too long, adds
/// only their length.
fn put_bytes(fields: &mut Map<String, Value>, name: &str, bytes: Option<&[u8]>) {
    let (name, value) = match bytes {
        None => (name.to_owned(), Value::Null),
        Some(bytes) if bytes.len() > PRINTED_BYTES_MAX => {
            (format!("{name}_bytes"), bytes.len().into())
        }
        Some(bytes) => match std::str::from_utf8(bytes) {
            Ok(text) => (name.to_owned(), text.into()),
            Err(_) => (format!("{name}_hex"), hex(bytes).into()),
        },
    };
    fields.insert(name, value);
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut out, byte| {
        write!(out, "{byte:02x}").expect("writing to a String cannot fail");
        out
    })
}

#[cfg(test)]
mod tests {
    use raft_kv::messages::{Compare, LeaseGrantRequest};
    use raft_kv::request::Revoke;
    use serde_json::json;

    use super::*;

    #[test]
    fn transactions_and_leases_are_shown() {
        let output = |request| Value::from(request_fields(&request));
        let put =
            PutRequest { key: "a".into(), value: "1".into(), lease: 255, ..PutRequest::default() };
        let delete = DeleteRangeRequest { key: "a".into(), range_end: "b".into(), prev_kv: false };
        let txn = TxnRequest {
            compare: vec![Compare { key: "a".into(), ..Compare::default() }],
            success: vec![RequestOp { request: Some(Op::RequestPut(put)) }],
            failure: vec![RequestOp { request: Some(Op::RequestDeleteRange(delete)) }],
        };
        let lease = "00000000000000ff";
        let expected = json!({
            "op": "txn",
            "compare": [{"key": "a"}],
            "success": [{"op": "put", "key": "a", "value": "1", "lease": lease}],
            "failure": [{"op": "delete_range", "key": "a", "range_end": "b"}],
        });
        assert_eq!(output(Request::Txn(txn)), expected);
        let grant = output(Request::Grant(LeaseGrantRequest { ttl: 10, id: 255 }));
        assert_eq!(grant, json!({"op": "lease_grant", "lease": lease, "ttl_s": 10}));
        let expiry = output(Request::Revoke(Revoke::expiry(255, 1)));
        assert_eq!(expiry, json!({"op": "lease_revoke", "lease": lease, "is_expiry": true}));
    }
}
