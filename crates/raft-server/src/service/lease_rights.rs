//! Checks the rights for the leases in a command that a client of `raft.v1` proposes. These rights depend on
//! the store, so the check of the message cannot decide about them.

use std::time::Duration;

use bytes::Bytes;
use raft_etcd::{Backend, Rights};
use raft_kv::request::Request;
use raft_replica::Refused;
use tokio::time::Instant;

use crate::handle::Rejection;
use crate::security::access::denied_lease;

/// After this time without a leader, the write is refused, and the client tries again.
const TIME_LIMIT: Duration = Duration::from_millis(500);

/// The rights of a client that may write only some keys.
#[derive(Clone, Debug)]
pub(super) struct LeaseRights {
    pub(super) etcd: Backend,
    pub(super) rights: Rights,
}

impl LeaseRights {
    /// Returns the check, if the command needs one.
    pub(super) fn check(
        &self,
        command: &Bytes,
    ) -> Option<impl Future<Output = Result<(), Rejection>> + Send + use<>> {
        let leases = self.rights.leases_to_check(&Request::decode(command).ok()?);
        let Self { etcd, rights } = (!leases.is_empty()).then(|| self.clone())?;
        Some(async move {
            match etcd.allows_leases(&rights, leases, Instant::now() + TIME_LIMIT).await {
                Ok(true) => Ok(()),
                Ok(false) => Err(Rejection::Denied(denied_lease())),
                Err(_unknown) => Err(Rejection::Replica(Refused::Overloaded)),
            }
        })
    }
}
