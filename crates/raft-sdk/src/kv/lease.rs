//! Leases.

use std::fmt;
use std::num::{NonZeroI64, ParseIntError};
use std::str::FromStr;
use std::time::Duration;

use bytes::Bytes;
use raft_kv::messages::LeaseGrantRequest;
use raft_kv::request::{StoreError as Refusal, TTL_MAX};
use tokio::time::Instant;

use super::StoreError;
use super::etcd::{EtcdReply, EtcdRequest};
use crate::Client;

/// The wire value for a key without a lease.
pub(super) const NO_LEASE: i64 = 0;

/// A lease ID. Formatted as 16 hexadecimal digits, as in `etcdctl`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LeaseId(pub NonZeroI64);

impl LeaseId {
    /// Converts a wire value, where 0 means no lease.
    pub(super) fn from_wire(number: i64) -> Option<Self> {
        NonZeroI64::new(number).map(Self)
    }
}

impl fmt::Display for LeaseId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for LeaseId {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        // Go through a decimal string, because `NonZeroI64::from_str` returns the right error for 0
        // but does not accept hexadecimal.
        u64::from_str_radix(text, 16)?.cast_signed().to_string().parse().map(Self)
    }
}

/// A newly granted or renewed lease. Its keys are deleted when it expires or is revoked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Lease {
    /// The ID.
    pub id: LeaseId,
    /// The TTL: how long the lease lasts after its grant and after each renewal.
    pub ttl: Duration,
    /// When the last acknowledged grant or renewal request was sent.
    pub(super) sent_at: Instant,
}

/// The state of a lease.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeaseStatus {
    /// How long the lease lasts after each renewal.
    pub ttl: Duration,
    /// The remaining TTL, in whole seconds.
    pub remaining: Duration,
    /// The keys attached to the lease.
    pub keys: Vec<Bytes>,
}

fn seconds(count: i64) -> Duration {
    Duration::from_secs(count.clamp(0, TTL_MAX).unsigned_abs())
}

impl Lease {
    fn from_reply(id: LeaseId, reply: EtcdReply) -> Result<Self, StoreError> {
        match reply {
            EtcdReply::Lease { ttl: ..=0, .. } => Err(StoreError::LeaseNotFound),
            EtcdReply::Lease { ttl, sent_at } => Ok(Self { id, ttl: seconds(ttl), sent_at }),
            other => Err(other.into_error()),
        }
    }

    pub(super) fn renewal_due(&self) -> Instant {
        self.sent_at + self.ttl / 4
    }

    /// The deadline for a renewal, at 80% of the TTL. After it, the lease is considered lost. See
    /// [`KeepAlive`](super::KeepAlive).
    pub(super) fn loss_deadline(&self) -> Instant {
        self.sent_at + self.ttl / 5 * 4
    }
}

impl Client {
    /// Creates a lease. The client rounds the TTL up to whole seconds, and the cluster raises it to
    /// at least 1.5 election timeouts.
    pub(super) async fn grant_lease(&self, ttl: Duration) -> Result<Lease, StoreError> {
        let ttl = i64::try_from(ttl.as_nanos().div_ceil(1_000_000_000)).unwrap_or(i64::MAX);
        if ttl > TTL_MAX {
            return Err(StoreError::from_refusal(Refusal::TtlTooLong));
        }
        // The client chooses the ID, so that a retry does not create a second lease.
        let id = (crate::random::next_u64() >> 1).max(1).cast_signed();
        let id = LeaseId::from_wire(id).expect("the number is positive");
        match self.call(&EtcdRequest::Grant(LeaseGrantRequest { ttl, id: id.0.get() })).await? {
            EtcdReply::Rejected(Refusal::LeaseExists) => self.renew_lease(id).await,
            reply => Lease::from_reply(id, reply),
        }
    }

    /// Renews a lease, resetting its TTL.
    pub(super) async fn renew_lease(&self, id: LeaseId) -> Result<Lease, StoreError> {
        Lease::from_reply(id, self.call(&EtcdRequest::Renew(id.0.get())).await?)
    }

    /// Revokes a lease and deletes its keys.
    pub(super) async fn revoke_lease(&self, id: LeaseId) -> Result<(), StoreError> {
        let mut retry = self.new_retry_state();
        match self.call_with(&EtcdRequest::Revoke(id.0.get()), &mut retry).await? {
            EtcdReply::Revoked => Ok(()),
            // An earlier attempt may have revoked the lease.
            EtcdReply::Rejected(Refusal::LeaseNotFound) if retry.maybe_applied() => Ok(()),
            other => Err(other.into_error()),
        }
    }

    /// Reads a lease's remaining TTL and attached keys.
    pub(super) async fn lease_status(&self, id: LeaseId) -> Result<LeaseStatus, StoreError> {
        match self.call(&EtcdRequest::TimeToLive(id.0.get())).await? {
            EtcdReply::TimeToLive(response) if response.ttl < 0 => Err(StoreError::LeaseNotFound),
            EtcdReply::TimeToLive(response) => Ok(LeaseStatus {
                ttl: seconds(response.granted_ttl),
                remaining: seconds(response.ttl),
                keys: response.keys,
            }),
            other => Err(other.into_error()),
        }
    }

    /// Lists all leases.
    pub(super) async fn leases(&self) -> Result<Vec<LeaseId>, StoreError> {
        match self.call(&EtcdRequest::Leases).await? {
            EtcdReply::Leases(response) => Ok(response
                .leases
                .iter()
                .filter_map(|lease| LeaseId::from_wire(lease.id))
                .collect()),
            other => Err(other.into_error()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lease_id_round_trips_through_text() {
        for id in [1, -1, i64::MAX, i64::MIN].map(|id| LeaseId::from_wire(id).unwrap()) {
            assert_eq!(id.to_string().parse(), Ok(id));
        }
        assert!("0".parse::<LeaseId>().is_err());
    }
}
