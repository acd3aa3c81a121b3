//! Applications that grow and compact the store's MVCC history.

use bytes::Bytes;
use lin_check::store::Reply;
use raft_kv::messages::{PutRequest, TxnRequest};
use raft_kv::request::{Request, Response};

use super::SharedState;
use super::caller::{CallOutcome, Intent, Role};
use crate::agenda::Env;
use crate::rng::Rng;
use crate::sometimes::StoreMark;

/// The length of the filler's value.
const VALUE_BYTES: usize = 24 << 10;

/// Compacts the history. In most runs it does so often, which keeps snapshots small.
pub(super) struct Compactor {
    rng: Rng,
    think_us: u64,
    /// The number of revisions to retain.
    retained_revisions: i64,
}

/// Grows the history with small commands, by repeatedly putting a large key with `ignore_value`.
pub(super) struct Filler {
    rng: Rng,
    has_key: bool,
}

impl Compactor {
    pub(super) fn new(mut rng: Rng, is_history_long: bool) -> Self {
        let think_us = if is_history_long { 1_500_000 } else { 150_000 };
        let retained_revisions = if is_history_long { 600 } else { rng.pick(&[0, 10, 60]) };
        Self { rng, think_us, retained_revisions }
    }
}

impl Role for Compactor {
    fn next(&mut self, _: &Env, shared: &mut SharedState) -> Intent {
        let revision = shared.revision - self.retained_revisions;
        if revision <= shared.compacted {
            return Intent::Read(TxnRequest::default()); // The response carries the revision.
        }
        shared.compacted = revision;
        Intent::Compact(revision)
    }

    fn on_complete(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        _: &Intent,
        call_outcome: &CallOutcome,
    ) -> u64 {
        if let Reply::Done(Ok(Response::Compact(_))) = call_outcome {
            let line = format_args!("application: revision {} is compacted", shared.compacted);
            env.witness.trace.note(env.now_us, line);
            env.hit_store_mark(StoreMark::Compacted);
        }
        self.rng.between(1, self.think_us)
    }
}

impl Filler {
    pub(super) fn new(rng: Rng) -> Self {
        Self { rng, has_key: false }
    }
}

impl Role for Filler {
    fn next(&mut self, _: &Env, _: &mut SharedState) -> Intent {
        let value = vec![b'.'; if self.has_key { 0 } else { VALUE_BYTES }].into();
        Intent::Write(Request::Put(PutRequest {
            key: Bytes::from_static(b"filler"),
            value,
            ignore_value: self.has_key,
            ..PutRequest::default()
        }))
    }

    fn on_complete(
        &mut self,
        _: &mut Env,
        _: &mut SharedState,
        _: &Intent,
        call_outcome: &CallOutcome,
    ) -> u64 {
        self.has_key |= matches!(call_outcome, Reply::Done(Ok(_)));
        self.rng.between(1, 40_000)
    }
}
