//! The operations of a load as calls of etcd's API.

use bytes::Bytes;
use raft_api::etcd as wire;
use raft_rpc::client::Channel;
use raft_sdk::internal::MESSAGE_BYTES_MAX;
use tonic::Status;
use tonic::codegen::http::uri::PathAndQuery;
use wire::compare::{CompareResult, CompareTarget, TargetUnion};
use wire::{request_op::Request, response_op::Response};

use crate::load::operation::{OpResult, Operation};

pub(super) async fn ask(
    channel: &Channel,
    operation: Operation,
    serializable: bool,
) -> Result<(OpResult, Option<wire::ResponseHeader>), Status> {
    match operation {
        Operation::Get { key } => {
            const PATH: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/Range");
            let request = wire::RangeRequest { key, serializable, ..Default::default() };
            let found: wire::RangeResponse =
                channel.unary(PATH, &request, MESSAGE_BYTES_MAX).await?;
            Ok((OpResult::Value(first(found.kvs)), found.header))
        }
        Operation::Put { key, value } => {
            const PATH: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/Put");
            let request = wire::PutRequest { key, value, ..Default::default() };
            let done: wire::PutResponse = channel.unary(PATH, &request, MESSAGE_BYTES_MAX).await?;
            Ok((OpResult::Written, done.header))
        }
        Operation::Cas { key, expected, value } => {
            const PATH: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/Txn");
            let request = swap(key, expected, value);
            let done: wire::TxnResponse = channel.unary(PATH, &request, MESSAGE_BYTES_MAX).await?;
            if done.succeeded {
                return Ok((OpResult::Swapped, done.header));
            }
            let held = done.responses.into_iter().find_map(|it| match it.response {
                Some(Response::ResponseRange(found)) => first(found.kvs),
                Some(_) | None => None,
            });
            Ok((OpResult::Mismatch(held), done.header))
        }
        Operation::Append { .. } | Operation::Propose { .. } => {
            Err(Status::invalid_argument("etcd has no such operation"))
        }
    }
}

fn first(pairs: Vec<wire::KeyValue>) -> Option<Bytes> {
    pairs.into_iter().next().map(|pair| pair.value)
}

/// Expresses a compare-and-swap as a transaction of etcd.
fn swap(key: Bytes, expected: Option<Bytes>, value: Bytes) -> wire::TxnRequest {
    let (target, union) = match expected {
        Some(value) => (CompareTarget::Value, TargetUnion::Value(value)),
        // A missing key has version 0.
        None => (CompareTarget::Version, TargetUnion::Version(0)),
    };
    let compare = wire::Compare {
        result: CompareResult::Equal.into(),
        target: target.into(),
        key: key.clone(),
        target_union: Some(union),
        range_end: Bytes::new(),
    };
    let put =
        Request::RequestPut(wire::PutRequest { key: key.clone(), value, ..Default::default() });
    let get = Request::RequestRange(wire::RangeRequest { key, ..Default::default() });
    wire::TxnRequest {
        compare: vec![compare],
        success: vec![wire::RequestOp { request: Some(put) }],
        failure: vec![wire::RequestOp { request: Some(get) }],
    }
}
