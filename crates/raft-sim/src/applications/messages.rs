//! Converts between the records of `lin-check` and the messages of the store.

use bytes::Bytes;
use lin_check::store::{Event, KeyValue, Keys, Step, Subject, Txn, TxnResult};
use raft_kv::messages::compare::{CompareResult, CompareTarget, TargetUnion};
use raft_kv::messages::event::EventType;
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::response_op::Response as OpResult;
use raft_kv::messages::{
    self, Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, ResponseOp, TxnRequest,
    TxnResponse,
};
use raft_kv::prefix_end;

use crate::client::text;

/// The fields `key` and `range_end` of a request for these keys.
pub(super) fn range(keys: &Keys) -> (Bytes, Bytes) {
    match keys {
        Keys::One(key) => (key.clone().into(), Bytes::new()),
        Keys::Prefix(prefix) => (prefix.clone().into(), prefix_end(prefix.as_bytes())),
    }
}

/// Compares the mod revision of a key.
pub(super) fn compare(key: &str, result: CompareResult, revision: i64) -> Compare {
    Compare {
        result: result.into(),
        target: CompareTarget::Mod.into(),
        key: key.to_owned().into(),
        range_end: Bytes::new(),
        target_union: Some(TargetUnion::ModRevision(revision)),
    }
}

pub(super) fn request(txn: &Txn) -> TxnRequest {
    let equal = |(key, revision): &(String, i64)| compare(key, CompareResult::Equal, *revision);
    TxnRequest {
        compare: txn.compare.iter().map(equal).collect(),
        success: txn.success.iter().map(operation).collect(),
        failure: txn.failure.iter().map(operation).collect(),
    }
}

fn operation(step: &Step) -> RequestOp {
    let request = match step {
        Step::Put { key, value, lease } => Op::RequestPut(PutRequest {
            key: key.clone().into(),
            value: value.clone().into(),
            lease: *lease,
            prev_kv: true,
            ..PutRequest::default()
        }),
        Step::Delete(keys) => {
            let (key, range_end) = range(keys);
            Op::RequestDeleteRange(DeleteRangeRequest { key, range_end, prev_kv: true })
        }
        &Step::Range { ref keys, revision } => {
            let (key, range_end) = range(keys);
            Op::RequestRange(RangeRequest { key, range_end, revision, ..RangeRequest::default() })
        }
    };
    RequestOp { request: Some(request) }
}

pub(super) fn result(response: &TxnResponse) -> TxnResult {
    let found = |op: &ResponseOp| match &op.response {
        Some(OpResult::ResponseRange(range)) => range.kvs.iter().map(key_value).collect(),
        Some(OpResult::ResponsePut(put)) => put.prev_kv.iter().map(key_value).collect(),
        Some(OpResult::ResponseDeleteRange(delete)) => {
            delete.prev_kvs.iter().map(key_value).collect()
        }
        other => panic!("invalid result of a step: {other:?}"),
    };
    TxnResult {
        revision: response.header.unwrap_or_default().revision,
        succeeded: response.succeeded,
        found: response.responses.iter().map(found).collect(),
    }
}

pub(super) fn event(event: &messages::Event) -> Event {
    Event {
        deleted: event.r#type() == EventType::Delete,
        kv: key_value(event.kv.as_ref().expect("every event has a key")),
        prev_kv: event.prev_kv.as_ref().map(key_value),
    }
}

fn key_value(found: &messages::KeyValue) -> KeyValue {
    let messages::KeyValue { create_revision, mod_revision, version, lease, .. } = *found;
    let (key, value) = (text(&found.key), text(&found.value));
    KeyValue { key, value, create_revision, mod_revision, version, lease }
}

/// The property that the checker's rules for a subject make up.
pub(super) fn property(subject: Subject) -> &'static str {
    match subject {
        Subject::Transactions => "transactions are atomic and linearizable",
        Subject::Watches => "watches receive every event once and in order",
        Subject::Leases => "leases end on time",
        Subject::Locks => "a lock has one holder",
    }
}
