//! Remembers the keys that a run writes, and deletes them afterwards.
//!
//! Runs share a key prefix, so a prefix delete would remove other runs' keys. Deleting individual
//! keys also works with every server version.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use parking_lot::Mutex;
use raft_sdk::{Client, ClientCertificate, Options};

use crate::load::operation::{OpError, OpResult, Operation};
use crate::target::etcd::Etcd;
use crate::target::plan::System;
use crate::target::{OpResponse, Reads};

/// Number of concurrent deletions.
const DELETE_CONCURRENCY: usize = 64;

/// The keys that a run may have written, each with the number of such writes. Clones share them.
/// Internal.
#[derive(Clone, Debug, Default)]
pub struct WrittenKeys(Arc<Mutex<BTreeMap<Bytes, u64>>>);

impl WrittenKeys {
    /// Counts a write before it is sent, because the run may be dropped while awaiting the
    /// response.
    pub(crate) fn record_start(&self, operation: &Operation) {
        if let Some(key) = written_key(operation) {
            *self.0.lock().entry(key.clone()).or_default() += 1;
        }
    }

    /// Decrements the count if the write definitely had no effect.
    pub(crate) fn record_result(
        &self,
        operation: &Operation,
        result: &Result<OpResponse, OpError>,
    ) {
        let had_no_effect = matches!(
            result,
            Ok(OpResponse { outcome: OpResult::Mismatch(_), .. })
                | Err(OpError::Rejected(_) | OpError::Denied(_) | OpError::Failed(_))
        );
        if had_no_effect && let Some(key) = written_key(operation) {
            self.0.lock().entry(key.clone()).and_modify(|writes| *writes -= 1);
        }
    }

    /// Deletes the keys and returns their count. Stops at the first error.
    pub async fn delete(
        &self,
        system: System,
        options: Options,
        certificate: Option<ClientCertificate>,
        login: Option<raft_sdk::Login>,
    ) -> Result<usize, String> {
        let mut keys = std::mem::take(&mut *self.0.lock());
        keys.retain(|_, writes| *writes > 0);
        let count = keys.len();
        let keys = stream::iter(keys.into_keys()).map(Ok);
        match system {
            System::Raft => {
                let client = &Client::with_certificate(options, certificate).with_login(login);
                let delete = async |key| {
                    client.delete(key).await.map(drop).map_err(|error| error.to_string())
                };
                keys.try_for_each_concurrent(DELETE_CONCURRENCY, delete).await?;
            }
            System::Etcd => {
                let etcd = Etcd::new(options.capped(), certificate, login, Reads::default());
                keys.try_for_each_concurrent(DELETE_CONCURRENCY, |key| etcd.delete(key)).await?;
            }
        }
        Ok(count)
    }
}

fn written_key(operation: &Operation) -> Option<&Bytes> {
    match operation {
        Operation::Put { key, .. } | Operation::Cas { key, .. } | Operation::Append { key, .. } => {
            Some(key)
        }
        Operation::Get { .. } | Operation::Delete { .. } | Operation::Propose { .. } => None,
    }
}
