//! Calls to a node's etcd services. They share leader discovery, cluster identity checks and
//! timeouts with all other requests.

use std::error::Error as _;

use futures_util::future::BoxFuture;
use raft_api::etcd::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    LeaseLeasesRequest, LeaseLeasesResponse, LeaseRevokeRequest, LeaseRevokeResponse,
    LeaseTimeToLiveRequest, LeaseTimeToLiveResponse, RangeRequest, RangeResponse, TxnRequest,
    TxnResponse, WatchCreateRequest,
};
use raft_api::pb::Reason;
use raft_kv::request::StoreError as Refusal;
use raft_rpc::client::Channel;
use tokio::time::Instant;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Code, Status};

use super::range_stream::RangeStream;
use super::watch_stream::WatchStream;
use super::{StoreError, undecodable_response};
use crate::attempt::{AttemptError, LeaderRequest};
use crate::connect::MESSAGE_BYTES_MAX;
use crate::link::{Link, Sharing};
use crate::retry::{RequestError, RetryState};
use crate::{Client, FailedKind, Fault, FaultKind, ReadFrom};

/// A call to an etcd service.
pub(crate) enum EtcdRequest {
    Range(RangeRequest),
    RangeStream(RangeRequest),
    /// A read-only transaction.
    Txn(TxnRequest),
    Watch(WatchCreateRequest, Sharing),
    Grant(LeaseGrantRequest),
    Renew(i64),
    Revoke(i64),
    TimeToLive(i64),
    Leases,
}

/// The response to an [`EtcdRequest`].
pub(crate) enum EtcdReply {
    Range(RangeResponse),
    RangeStream(Box<RangeStream>),
    Txn(TxnResponse),
    Watch(Box<WatchStream>),
    /// The lease lasts at least `ttl` seconds from `sent_at`, when this attempt was sent.
    Lease {
        ttl: i64,
        sent_at: Instant,
    },
    Revoked,
    TimeToLive(LeaseTimeToLiveResponse),
    Leases(LeaseLeasesResponse),
    /// The store has rejected the request, so another attempt would not help.
    Rejected(Refusal),
}

impl EtcdRequest {
    pub(crate) fn is_write(&self) -> bool {
        matches!(self, Self::Grant(_) | Self::Renew(_) | Self::Revoke(_))
    }

    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Range(_) | Self::RangeStream(_) | Self::Txn(_) => "read",
            Self::Watch(..) => "watch",
            Self::Grant(_) => "grant lease",
            Self::Renew(_) => "renew lease",
            Self::Revoke(_) => "revoke lease",
            Self::TimeToLive(_) | Self::Leases => "read leases",
        }
    }

    /// Makes one attempt. The outer error is a gRPC status with no etcd-specific meaning, which the
    /// caller handles as for any other RPC.
    pub(crate) fn send<'a>(
        &'a self,
        link: &'a Link,
        channel: &'a Channel,
    ) -> BoxFuture<'a, Result<Result<EtcdReply, AttemptError>, Status>> {
        Box::pin(async move {
            let sent_at = Instant::now();
            let response = match self {
                Self::Range(range) => {
                    unary(channel, "/etcdserverpb.KV/Range", range).await.map(EtcdReply::Range)
                }
                Self::RangeStream(range) => {
                    // Like a watch, the stream must not block other calls while nobody reads it.
                    let link = link.for_watch(Sharing::Dedicated);
                    match link.connection(0).await {
                        Ok(connection) => {
                            RangeStream::open(link, &connection.channel, range.clone())
                                .await
                                .map(|stream| EtcdReply::RangeStream(Box::new(stream)))
                        }
                        Err(fault) => return Ok(Err(fault.into())),
                    }
                }
                Self::Txn(txn) => {
                    unary(channel, "/etcdserverpb.KV/Txn", txn).await.map(EtcdReply::Txn)
                }
                Self::Watch(create, sharing) => {
                    let link = link.for_watch(*sharing);
                    match link.connection(0).await {
                        Ok(connection) => {
                            WatchStream::open(link, &connection.channel, create.clone())
                                .await
                                .map(|stream| EtcdReply::Watch(Box::new(stream)))
                        }
                        Err(fault) => return Ok(Err(fault.into())),
                    }
                }
                Self::Grant(grant) => unary(channel, "/etcdserverpb.Lease/LeaseGrant", grant)
                    .await
                    .map(|LeaseGrantResponse { ttl, .. }| EtcdReply::Lease { ttl, sent_at }),
                // `LeaseKeepAlive` is a streaming RPC, but on the wire a stream with one request is
                // identical to a unary call.
                &Self::Renew(id) => unary(
                    channel,
                    "/etcdserverpb.Lease/LeaseKeepAlive",
                    &LeaseKeepAliveRequest { id },
                )
                .await
                .map(|LeaseKeepAliveResponse { ttl, .. }| EtcdReply::Lease { ttl, sent_at }),
                &Self::Revoke(id) => {
                    unary(channel, "/etcdserverpb.Lease/LeaseRevoke", &LeaseRevokeRequest { id })
                        .await
                        .map(|LeaseRevokeResponse { .. }| EtcdReply::Revoked)
                }
                &Self::TimeToLive(id) => {
                    let request = LeaseTimeToLiveRequest { id, keys: true };
                    unary(channel, "/etcdserverpb.Lease/LeaseTimeToLive", &request)
                        .await
                        .map(EtcdReply::TimeToLive)
                }
                Self::Leases => {
                    unary(channel, "/etcdserverpb.Lease/LeaseLeases", &LeaseLeasesRequest {})
                        .await
                        .map(EtcdReply::Leases)
                }
            };
            response.map(Ok).or_else(|status| classify(self, status))
        })
    }
}

async fn unary<A: prost::Message + Default>(
    channel: &Channel,
    path: &'static str,
    request: &impl prost::Message,
) -> Result<A, Status> {
    channel.unary(PathAndQuery::from_static(path), request, MESSAGE_BYTES_MAX).await
}

/// Classifies a status. The messages are part of etcd's protocol.
fn classify(
    request: &EtcdRequest,
    status: Status,
) -> Result<Result<EtcdReply, AttemptError>, Status> {
    let rejected = |refusal| Ok(Ok(EtcdReply::Rejected(refusal)));
    let failed =
        |kind, reason| Ok(Err(Fault::new(kind, status.message()).with_reason(reason).into()));
    // The reason for a rejected watcher has a further prefix.
    let (_, message) = status.message().split_once("etcdserver: ").unwrap_or_default();
    match (status.code(), message) {
        // A status with a source is a transport error, not a response from the node.
        _ if status.source().is_some() => Err(status),
        (_, "mvcc: required revision has been compacted") => rejected(Refusal::Compacted),
        (_, "mvcc: required revision is a future revision") => rejected(Refusal::FutureRevision),
        (_, "requested lease not found") => rejected(Refusal::LeaseNotFound),
        (_, "lease already exists") => rejected(Refusal::LeaseExists),
        (_, "no leader") => failed(FaultKind::NotLeader, Reason::Other),
        (_, "too many requests") => failed(FaultKind::Overloaded, Reason::Other),
        // etcd has one error for the quota and the disk, but only a grant counts towards the quota.
        (_, "mvcc: database space exceeded") if !matches!(request, EtcdRequest::Grant(_)) => {
            failed(FaultKind::DiskFull, Reason::Other)
        }
        (_, "mvcc: database space exceeded") => failed(FaultKind::Rejected, Reason::OverQuota),
        (_, "permission denied") => failed(FaultKind::Rejected, Reason::Denied),
        (_, "invalid auth token" | "user name is empty") => {
            failed(FaultKind::Rejected, Reason::Credentials)
        }
        (Code::Unimplemented | Code::FailedPrecondition, _) => rejected(Refusal::NotUpgraded),
        // The response exceeds a limit of the node or of this client.
        (Code::ResourceExhausted | Code::OutOfRange, _) => rejected(Refusal::ReadsTooMuch),
        (Code::Unavailable, _) => failed(FaultKind::OutcomeUnknown, Reason::Other),
        _ => Err(status),
    }
}

impl EtcdReply {
    /// Converts an unexpected reply into an error.
    pub(super) fn into_error(self) -> StoreError {
        match self {
            Self::Rejected(refusal) => StoreError::from_refusal(refusal),
            _ => undecodable_response(&"unexpected response type").into(),
        }
    }
}

impl Client {
    /// Sends the request with the default timeout.
    pub(super) async fn call(&self, request: &EtcdRequest) -> Result<EtcdReply, StoreError> {
        self.call_with(request, &mut self.new_retry_state()).await
    }

    pub(super) fn new_retry_state(&self) -> RetryState {
        RetryState::new(self.options(), self.call_timeout())
    }

    /// Sends watches and stale reads to any member, and other requests to the leader.
    pub(super) async fn call_with(
        &self,
        request: &EtcdRequest,
        retry: &mut RetryState,
    ) -> Result<EtcdReply, StoreError> {
        let leader_request = LeaderRequest::Etcd(request);
        let reply = match request {
            EtcdRequest::Watch(..)
            | EtcdRequest::Range(RangeRequest { serializable: true, .. })
            | EtcdRequest::RangeStream(RangeRequest { serializable: true, .. }) => {
                Box::pin(self.send_to_any_member(leader_request, ReadFrom::Any, retry)).await
            }
            _ if request.is_write() => Box::pin(self.send_to_leader(leader_request, retry)).await,
            _ => Box::pin(self.read_from_leader(None, leader_request, retry)).await,
        };
        match reply {
            Ok(reply) => match *reply.etcd.expect("each `EtcdRequest` gets an `EtcdReply`") {
                EtcdReply::Rejected(Refusal::NotUpgraded) => Err(self
                    .missing_store_error()
                    .map_or(StoreError::NotUpgraded, StoreError::from)),
                reply => Ok(reply),
            },
            Err(RequestError::Final(error)) => Err(error.into()),
            Err(RequestError::SessionExpired) => Err(retry.fail(FailedKind::Rejected).into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FaultCause;

    fn fault(request: &EtcdRequest, status: Status) -> Fault {
        let Ok(Err(error)) = classify(request, status) else { panic!("expected a fault") };
        error.fault
    }

    #[test]
    fn renewal_waits_for_disk_space() {
        let status = Status::resource_exhausted("etcdserver: mvcc: database space exceeded");
        assert_eq!(fault(&EtcdRequest::Renew(1), status.clone()).kind, FaultKind::DiskFull);
        let grant = EtcdRequest::Grant(LeaseGrantRequest::default());
        assert_eq!(fault(&grant, status).cause, Some(FaultCause::OverQuota));
    }

    #[test]
    fn watcher_with_an_expired_token_logs_in_again() {
        let reason = "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token";
        let watch = EtcdRequest::Watch(WatchCreateRequest::default(), Sharing::Shared);
        assert_eq!(
            fault(&watch, Status::invalid_argument(reason)).cause,
            Some(FaultCause::Credentials)
        );
    }
}
