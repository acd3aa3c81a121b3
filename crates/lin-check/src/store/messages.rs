//! Converts between records and etcd's messages, so that simulated and real runs are recorded
//! identically.

use bytes::Bytes;
use raft_kv::messages::compare::{CompareResult, CompareTarget, TargetUnion};
use raft_kv::messages::event::EventType;
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::response_op::Response as OpResult;
use raft_kv::messages::{
    self, Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, ResponseOp, TxnRequest,
    TxnResponse,
};
use raft_kv::prefix_end;

use super::{Event, KeyValue, Keys, Step, Txn, TxnResult};

/// The fields `key` and `range_end` of a request for these keys.
pub fn range(keys: &Keys) -> (Bytes, Bytes) {
    match keys {
        Keys::One(key) => (key.clone().into(), Bytes::new()),
        Keys::Prefix(prefix) => (prefix.clone().into(), prefix_end(prefix.as_bytes())),
    }
}

/// Compares the mod revision of a key.
pub fn compare(key: &str, result: CompareResult, revision: i64) -> Compare {
    Compare {
        result: result.into(),
        target: CompareTarget::Mod.into(),
        key: key.to_owned().into(),
        range_end: Bytes::new(),
        target_union: Some(TargetUnion::ModRevision(revision)),
    }
}

/// The request for a transaction.
pub fn request(txn: &Txn) -> TxnRequest {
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

/// Converts a response for recording.
pub fn result(response: &TxnResponse) -> TxnResult {
    let found = |op: &ResponseOp| match &op.response {
        Some(OpResult::ResponseRange(range)) => range.kvs.iter().map(key_value).collect(),
        Some(OpResult::ResponsePut(put)) => put.prev_kv.iter().map(key_value).collect(),
        Some(OpResult::ResponseDeleteRange(delete)) => {
            delete.prev_kvs.iter().map(key_value).collect()
        }
        // The checker reports what is missing.
        Some(OpResult::ResponseTxn(_)) | None => Vec::new(),
    };
    TxnResult {
        revision: response.header.unwrap_or_default().revision,
        succeeded: response.succeeded,
        found: response.responses.iter().map(found).collect(),
    }
}

/// Converts an event for recording.
pub fn event(event: &messages::Event) -> Event {
    Event {
        deleted: event.r#type() == EventType::Delete,
        kv: event.kv.as_ref().map_or_default(key_value),
        prev_kv: event.prev_kv.as_ref().map(key_value),
    }
}

/// Converts a key-value pair for recording.
pub fn key_value(found: &messages::KeyValue) -> KeyValue {
    let messages::KeyValue { create_revision, mod_revision, version, lease, .. } = *found;
    let key = String::from_utf8_lossy(&found.key).into_owned();
    let value = String::from_utf8_lossy(&found.value).into_owned();
    KeyValue { key, value, create_revision, mod_revision, version, lease }
}
