//! Tracks what a run writes, and deletes it afterwards.
//!
//! All keys of a run start with its random ID, so a prefix deletion removes nothing else. The
//! client protocol has no such request, so client programs delete one key at a time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use raft_sdk::Keys;
use raft_sdk::internal::commands;
use tokio::time::{Instant, sleep};

use super::scripts::RETRY_BACKOFF;
use super::unmeasured::Unmeasured;
use super::{OpResponse, Target};
use crate::load::operation::{OpError, OpResult, Operation};

/// How long an abandoned write may take to follow a deletion, once the cluster is serving.
const LATE_WRITE_DELAY: Duration = Duration::from_millis(250);

/// The keys that a run may have written. Clones share them, so they outlive a run that is dropped.
#[derive(Clone, Debug, Default)]
pub struct WrittenKeys(Arc<Mutex<Writes>>);

#[derive(Debug, Default)]
struct Writes {
    /// The cluster and the run's key prefix. `None` until the run has found the cluster.
    location: Option<(Unmeasured, String)>,
    has_acknowledged: bool,
    /// Number of writes that are in flight, or have an unknown outcome.
    unresolved: u64,
    /// Only for client programs: for each key, the number of writes that may have taken effect.
    by_key: Option<BTreeMap<Bytes, u64>>,
}

impl WrittenKeys {
    /// Records where the run is going to write.
    pub(crate) fn set_location(&self, cluster: Unmeasured, prefix: String) {
        let mut writes = self.0.lock();
        writes.by_key = cluster.target.scripts().map(|_| BTreeMap::new());
        writes.location = Some((cluster, prefix));
    }

    /// The prefix of the keys. `None` if the run has not found the cluster, and so has no keys.
    pub fn prefix(&self) -> Option<String> {
        self.0.lock().location.as_ref().map(|(_, prefix)| prefix.clone())
    }

    /// Counts a write before it is sent, because the run may be dropped while awaiting the
    /// response.
    pub(crate) fn record_start(&self, operation: &Operation) {
        let mut writes = self.0.lock();
        let Some(key) = writes.written_key(operation) else { return };
        writes.unresolved += 1;
        if let Some(by_key) = &mut writes.by_key {
            *by_key.entry(key.clone()).or_default() += 1;
        }
    }

    /// Resolves a write, unless its outcome is unknown.
    pub(crate) fn record_result(
        &self,
        operation: &Operation,
        result: &Result<OpResponse, OpError>,
    ) {
        let mut writes = self.0.lock();
        let Some(key) = writes.written_key(operation) else { return };
        let has_written = match result {
            Ok(response) => matches!(response.outcome, OpResult::Written | OpResult::Swapped),
            Err(OpError::Rejected(_) | OpError::Denied(_) | OpError::Failed(_)) => false,
            Err(OpError::Unknown(_)) => return,
        };
        writes.unresolved -= 1;
        writes.has_acknowledged |= has_written;
        if !has_written && let Some(by_key) = &mut writes.by_key {
            by_key.entry(key.clone()).and_modify(|count| *count -= 1);
        }
    }

    /// Deletes the keys. The error is the reason why some may remain.
    pub async fn delete(&self) -> Result<(), String> {
        let (location, has_acknowledged, unresolved, by_key) = {
            let mut writes = self.0.lock();
            let by_key = writes.by_key.take();
            (writes.location.clone(), writes.has_acknowledged, writes.unresolved, by_key)
        };
        let Some((cluster, prefix)) = location else { return Ok(()) };
        if let Some(by_key) = by_key {
            let keys = by_key.into_iter().filter(|(_, count)| *count > 0);
            return delete_each(&cluster, keys.map(|(key, _)| key)).await;
        }

        if has_acknowledged || unresolved > 0 {
            delete_prefix(&cluster, &prefix).await?;
        }
        // The deletion may have overtaken an abandoned write. Each creates at most one key.
        for _ in 0..unresolved {
            sleep(LATE_WRITE_DELAY).await;
            if delete_prefix(&cluster, &prefix).await? == 0 {
                break;
            }
        }
        Ok(())
    }
}

impl Writes {
    fn written_key<'a>(&self, operation: &'a Operation) -> Option<&'a Bytes> {
        match operation {
            Operation::Put { key, .. } | Operation::Cas { key, .. } => Some(key),
            // A client program appends to its system's only list, which has no key.
            Operation::Append { key, .. } => self.by_key.is_none().then_some(key),
            Operation::Get { .. } | Operation::Delete { .. } | Operation::Propose { .. } => None,
        }
    }
}

/// Returns the number of deleted keys.
async fn delete_prefix(cluster: &Unmeasured, prefix: &str) -> Result<u64, String> {
    match &cluster.target {
        Target::Raft(raft) => {
            let deleted = commands::delete_keys(raft.client(), Keys::prefix(prefix)).await;
            deleted.map(|found| found.value).map_err(|error| error.to_string())
        }
        Target::Etcd(etcd) => etcd.delete_prefix(prefix, cluster.timeout).await,
        Target::Scripts(_) => Err("client programs cannot delete a prefix".to_owned()),
    }
}

/// Deletes keys through client programs. `delete` is optional, and a client may mistake it for
/// another request, so the first key must really disappear.
async fn delete_each(
    cluster: &Unmeasured,
    mut keys: impl Iterator<Item = Bytes> + Send,
) -> Result<(), String> {
    let Some(first) = keys.next() else { return Ok(()) };
    if let Some(scripts) = cluster.target.scripts() {
        scripts.abandon_requests().await;
    }
    let deletion = |key| Operation::Delete { key };
    cluster.execute_all([deletion(first.clone())].into_iter(), None).await?;
    let deadline = Instant::now() + cluster.timeout;
    while cluster.has_key(first.clone()).await? {
        if deadline <= Instant::now() {
            return Err("the client still returns a deleted key".to_owned());
        }
        sleep(RETRY_BACKOFF).await;
    }
    cluster.execute_all(keys.map(deletion), None).await
}
