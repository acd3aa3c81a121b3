//! Maps workload operations to etcd API calls.

use bytes::Bytes;
use raft_api::etcd as wire;
use raft_kv::prefix_end;
use tokio::time::Instant;
use tonic::Status;
use tonic::codegen::http::uri::PathAndQuery;
use wire::compare::{CompareResult, CompareTarget, TargetUnion};
use wire::{request_op::Request, response_op::Response};

use super::endpoint::Endpoint;
use super::errors::EtcdError;
use crate::load::operation::{OpResult, Operation};

static RANGE: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/Range");
static PUT: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/Put");
static TXN: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/Txn");
static DELETE: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/DeleteRange");
static STATUS: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.Maintenance/Status");
static MEMBERS: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.Cluster/MemberList");

impl Endpoint {
    pub(super) async fn execute(
        &self,
        client: usize,
        operation: Operation,
        serializable: bool,
        deadline: Instant,
    ) -> Result<(OpResult, Option<wire::ResponseHeader>), EtcdError> {
        match operation {
            Operation::Get { key } => {
                let request = wire::RangeRequest { key, serializable, ..Default::default() };
                let found: wire::RangeResponse =
                    self.call(client, &RANGE, &request, deadline).await?;
                Ok((OpResult::Value(first_value(found.kvs)), found.header))
            }
            Operation::Put { key, value } => {
                let request = wire::PutRequest { key, value, ..Default::default() };
                let response: wire::PutResponse =
                    self.call(client, &PUT, &request, deadline).await?;
                Ok((OpResult::Written, response.header))
            }
            Operation::Delete { key } => {
                let request = wire::DeleteRangeRequest { key, ..Default::default() };
                self.call::<wire::DeleteRangeResponse>(0, &DELETE, &request, deadline).await?;
                Ok((OpResult::Written, None))
            }
            Operation::Cas { key, expected, value } => {
                let request = cas_txn(key, expected, value);
                let response: wire::TxnResponse =
                    self.call(client, &TXN, &request, deadline).await?;
                if response.succeeded {
                    return Ok((OpResult::Swapped, response.header));
                }
                let actual = response.responses.into_iter().find_map(|op| match op.response {
                    Some(Response::ResponseRange(found)) => first_value(found.kvs),
                    Some(_) | None => None,
                });
                Ok((OpResult::Mismatch(actual), response.header))
            }
            Operation::Append { .. } | Operation::Propose { .. } => Err(EtcdError::from_status(
                &Status::invalid_argument("etcd does not support this operation"),
            )),
        }
    }

    /// Returns the number of deleted keys.
    pub(super) async fn delete_prefix(
        &self,
        prefix: &str,
        deadline: Instant,
    ) -> Result<u64, EtcdError> {
        let key = Bytes::copy_from_slice(prefix.as_bytes());
        let request = wire::DeleteRangeRequest { range_end: prefix_end(&key), key, prev_kv: false };
        let response: wire::DeleteRangeResponse = self.call(0, &DELETE, &request, deadline).await?;
        Ok(response.deleted.unsigned_abs())
    }

    /// With authentication enabled, only root may query the status.
    pub(super) async fn status(
        &self,
        deadline: Instant,
    ) -> Result<wire::StatusResponse, EtcdError> {
        self.call(0, &STATUS, &wire::StatusRequest {}, deadline).await
    }

    /// This node's member list. Any user may query it.
    pub(super) async fn members(
        &self,
        deadline: Instant,
    ) -> Result<wire::MemberListResponse, EtcdError> {
        self.call(0, &MEMBERS, &wire::MemberListRequest { linearizable: false }, deadline).await
    }
}

fn first_value(pairs: Vec<wire::KeyValue>) -> Option<Bytes> {
    pairs.into_iter().next().map(|pair| pair.value)
}

/// Expresses a compare-and-swap as an etcd transaction.
fn cas_txn(key: Bytes, expected: Option<Bytes>, value: Bytes) -> wire::TxnRequest {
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
