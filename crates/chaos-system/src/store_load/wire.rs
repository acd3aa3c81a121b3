//! Sends the requests of the history as etcd's messages, and converts the answers.

use std::error::Error as _;

use lin_check::store::{Event, KeyValue, Keys, Notice, Step, Txn, TxnResult};
use raft_api::etcd::compare::{CompareResult, CompareTarget, TargetUnion};
use raft_api::etcd::election_client::ElectionClient;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::lock_client::LockClient;
use raft_api::etcd::request_op::Request;
use raft_api::etcd::response_op::Response;
use raft_api::etcd::{self, event::EventType};
use tonic::transport::Channel;
use tonic::{Code, ConnectError, Status};

/// The services that give a lock.
#[derive(Clone, Copy, Debug)]
pub(super) enum LockService {
    Lock,
    Election,
}

/// Whether this is etcd's error "no leader". In etcd's protocol, the text identifies an error.
pub(super) fn is_no_leader(status: &Status) -> bool {
    status.code() == Code::Unavailable && status.message() == "etcdserver: no leader"
}

/// Whether the status guarantees that the request had no effect.
pub(super) fn is_refusal(status: &Status) -> bool {
    let mut causes = std::iter::successors(status.source(), |&error| error.source());
    causes.any(<dyn std::error::Error>::is::<ConnectError>)
        || matches!(status.code(), Code::InvalidArgument | Code::NotFound | Code::OutOfRange)
}

/// etcd's `key` and `range_end`. The prefixes of this load end with a slash.
pub(super) fn bounds(keys: &Keys) -> (String, String) {
    match keys {
        Keys::One(key) => (key.clone(), String::new()),
        Keys::Prefix(prefix) => {
            let stem = prefix.strip_suffix('/').expect("the load uses only such prefixes");
            (prefix.clone(), format!("{stem}0"))
        }
    }
}

fn request(step: &Step) -> Request {
    match step.clone() {
        Step::Put { key, value, lease } => Request::RequestPut(etcd::PutRequest {
            key: key.into(),
            value: value.into(),
            lease,
            prev_kv: true,
            ..etcd::PutRequest::default()
        }),
        Step::Delete(keys) => {
            let (key, end) = bounds(&keys);
            let (key, range_end) = (key.into(), end.into());
            Request::RequestDeleteRange(etcd::DeleteRangeRequest { key, range_end, prev_kv: true })
        }
        Step::Range { keys, revision } => Request::RequestRange(range(&keys, revision)),
    }
}

fn range(keys: &Keys, revision: i64) -> etcd::RangeRequest {
    let (key, end) = bounds(keys);
    etcd::RangeRequest { key: key.into(), range_end: end.into(), revision, ..Default::default() }
}

fn txn_request(txn: &Txn) -> etcd::TxnRequest {
    let compare = txn.compare.iter().map(|(key, revision)| etcd::Compare {
        result: CompareResult::Equal.into(),
        target: CompareTarget::Mod.into(),
        key: key.clone().into(),
        target_union: Some(TargetUnion::ModRevision(*revision)),
        ..etcd::Compare::default()
    });
    let [success, failure] = [&txn.success, &txn.failure].map(|steps| {
        steps.iter().map(|it| etcd::RequestOp { request: Some(request(it)) }).collect()
    });
    etcd::TxnRequest { compare: compare.collect(), success, failure }
}

/// Runs a transaction, and returns its result with the term of the node. A single step uses its
/// own method of the API.
pub(super) async fn transact(channel: Channel, txn: &Txn) -> Result<(TxnResult, u64), Status> {
    let mut client = KvClient::new(channel);
    let single = match (txn.compare.as_slice(), txn.success.as_slice()) {
        ([], [step]) => Some(request(step)),
        _ => None,
    };
    let (header, succeeded, responses) = match single {
        Some(Request::RequestPut(put)) => {
            let response = client.put(put).await?.into_inner();
            (response.header, true, vec![Response::ResponsePut(response)])
        }
        Some(Request::RequestDeleteRange(delete)) => {
            let response = client.delete_range(delete).await?.into_inner();
            (response.header, true, vec![Response::ResponseDeleteRange(response)])
        }
        Some(Request::RequestRange(range)) => {
            let response = client.range(range).await?.into_inner();
            (response.header, true, vec![Response::ResponseRange(response)])
        }
        Some(Request::RequestTxn(_)) | None => {
            let response = client.txn(txn_request(txn)).await?.into_inner();
            let responses = response.responses.into_iter().filter_map(|it| it.response);
            (response.header, response.succeeded, responses.collect())
        }
    };
    let found = responses.into_iter().map(|response| match response {
        Response::ResponsePut(put) => put.prev_kv.iter().map(key_value).collect(),
        Response::ResponseDeleteRange(delete) => delete.prev_kvs.iter().map(key_value).collect(),
        Response::ResponseRange(range) => range.kvs.iter().map(key_value).collect(),
        Response::ResponseTxn(_) => Vec::new(),
    });
    let header = header.unwrap_or_default();
    Ok((
        TxnResult { revision: header.revision, succeeded, found: found.collect() },
        header.raft_term,
    ))
}

/// A serializable read. Returns the revision of the node, and the keys.
pub(super) async fn read_locally(
    channel: Channel,
    keys: &Keys,
) -> Result<(i64, Vec<KeyValue>), Status> {
    let request = etcd::RangeRequest { serializable: true, ..range(keys, 0) };
    let response = KvClient::new(channel).range(request).await?.into_inner();
    Ok((response.header.unwrap_or_default().revision, response.kvs.iter().map(key_value).collect()))
}

/// Waits for a lock. A campaign without a value uses the same key as a call of `Lock`.
pub(super) async fn acquire(
    channel: Channel,
    service: LockService,
    name: &str,
    lease: i64,
) -> Result<(), Status> {
    let name = name.to_owned().into();
    match service {
        LockService::Lock => {
            LockClient::new(channel).lock(etcd::LockRequest { name, lease }).await.map(drop)
        }
        LockService::Election => {
            let request = etcd::CampaignRequest { name, lease, ..etcd::CampaignRequest::default() };
            ElectionClient::new(channel).campaign(request).await.map(drop)
        }
    }
}

fn key_value(kv: &etcd::KeyValue) -> KeyValue {
    KeyValue {
        key: String::from_utf8_lossy(&kv.key).into_owned(),
        value: String::from_utf8_lossy(&kv.value).into_owned(),
        create_revision: kv.create_revision,
        mod_revision: kv.mod_revision,
        version: kv.version,
        lease: kv.lease,
    }
}

/// What a response says about its watch. `None` if it says nothing.
pub(super) fn notice(response: &etcd::WatchResponse) -> Option<Notice> {
    if response.compact_revision != 0 {
        return Some(Notice::Compacted(response.compact_revision));
    }
    if response.events.is_empty() {
        let notice = if response.created { Notice::Created } else { Notice::Progress };
        return response.header.filter(|_| !response.canceled).map(|it| notice(it.revision));
    }
    let events = response.events.iter().map(|event| Event {
        deleted: event.r#type == i32::from(EventType::Delete),
        kv: event.kv.as_ref().map(key_value).unwrap_or_default(),
        prev_kv: event.prev_kv.as_ref().map(key_value),
    });
    Some(Notice::Events(events.collect()))
}

/// Whether this version of etcd answers a progress request only after the events that it covers.
pub(super) fn has_reliable_progress(version: &str) -> bool {
    let numbers: Vec<u32> = version.split(['.', '-']).map_while(|it| it.parse().ok()).collect();
    numbers.as_slice() >= [3, 5, 13].as_slice()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_requested_only_from_versions_that_order_it() {
        let versions = ["3.4.23", "3.5.9", "3.5.13", "3.6.0-rc.1", ""];
        assert_eq!(versions.map(has_reliable_progress), [false, false, true, true, false]);
    }

    #[test]
    fn timeout_is_no_refusal() {
        assert!(!is_refusal(&Status::unavailable("etcdserver: request timed out")));
        assert!(is_refusal(&Status::not_found("etcdserver: requested lease not found")));
        assert!(is_refusal(&Status::from_error(Box::new(ConnectError("refused".into())))));
    }
}
