//! Converts between history operations and etcd requests and responses.

use std::error::Error as _;

use lin_check::store::messages::{self, key_value};
use lin_check::store::{KeyValue, Keys, Notice, Txn, TxnResult};
use raft_api::etcd;
use raft_api::etcd::election_client::ElectionClient;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::lock_client::LockClient;
use raft_api::etcd::request_op::Request;
use raft_api::etcd::response_op::Response;
use tonic::transport::Channel;
use tonic::{Code, ConnectError, Status};

/// The services through which a lock can be acquired.
#[derive(Clone, Copy, Debug)]
pub(super) enum LockService {
    Lock,
    Election,
}

/// Whether this is etcd's "no leader" error. The etcd protocol identifies errors by their text.
pub(super) fn is_no_leader(status: &Status) -> bool {
    status.code() == Code::Unavailable && status.message() == "etcdserver: no leader"
}

/// Whether the status guarantees that the request had no effect.
pub(super) fn is_rejection(status: &Status) -> bool {
    let mut causes = std::iter::successors(status.source(), |&error| error.source());
    causes.any(<dyn std::error::Error>::is::<ConnectError>)
        || matches!(status.code(), Code::InvalidArgument | Code::NotFound | Code::OutOfRange)
}

/// Runs a transaction and returns its result with the node's term. A single operation is sent
/// through its own RPC rather than `Txn`.
pub(super) async fn transact(channel: Channel, txn: &Txn) -> Result<(TxnResult, u64), Status> {
    let mut client = KvClient::new(channel);
    let request = messages::request(txn);
    let single = match (&request.compare[..], &request.success[..]) {
        ([], [step]) => step.request.clone(),
        _ => None,
    };
    let of_one = |header, response| etcd::TxnResponse {
        header,
        succeeded: true,
        responses: vec![etcd::ResponseOp { response: Some(response) }],
    };
    let response = match single {
        Some(Request::RequestPut(put)) => {
            let response = client.put(put).await?.into_inner();
            of_one(response.header, Response::ResponsePut(response))
        }
        Some(Request::RequestDeleteRange(delete)) => {
            let response = client.delete_range(delete).await?.into_inner();
            of_one(response.header, Response::ResponseDeleteRange(response))
        }
        Some(Request::RequestRange(range)) => {
            let response = client.range(range).await?.into_inner();
            of_one(response.header, Response::ResponseRange(response))
        }
        Some(Request::RequestTxn(_)) | None => client.txn(request).await?.into_inner(),
    };
    Ok((messages::result(&response), response.header.unwrap_or_default().raft_term))
}

/// A serializable read. Returns the node's revision and the keys.
pub(super) async fn read_locally(
    channel: Channel,
    keys: &Keys,
) -> Result<(i64, Vec<KeyValue>), Status> {
    let (key, range_end) = messages::range(keys);
    let request = etcd::RangeRequest { key, range_end, serializable: true, ..Default::default() };
    let response = KvClient::new(channel).range(request).await?.into_inner();
    Ok((response.header.unwrap_or_default().revision, response.kvs.iter().map(key_value).collect()))
}

/// Waits for a lock, through etcd's lock or election service. A `Campaign` call without a value
/// uses the same key as a `Lock` call.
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

/// Converts a watch response. Returns `None` if it carries no information.
pub(super) fn notice(response: &etcd::WatchResponse) -> Option<Notice> {
    if response.compact_revision != 0 {
        return Some(Notice::Compacted(response.compact_revision));
    }
    if response.events.is_empty() {
        if response.canceled {
            return None;
        }
        let notice = if response.created { Notice::Created } else { Notice::Progress };
        return response.header.map(|header| notice(header.revision));
    }
    Some(Notice::Events(response.events.iter().map(messages::event).collect()))
}

/// Whether this etcd version sends a progress notification only after the events that it covers.
pub(super) fn has_reliable_progress(version: &str) -> bool {
    let numbers: Vec<u32> = version.split(['.', '-']).map_while(|part| part.parse().ok()).collect();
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
    fn timeout_is_not_a_rejection() {
        assert!(!is_rejection(&Status::unavailable("etcdserver: request timed out")));
        assert!(is_rejection(&Status::not_found("etcdserver: requested lease not found")));
        assert!(is_rejection(&Status::from_error(Box::new(ConnectError("refused".into())))));
    }
}
