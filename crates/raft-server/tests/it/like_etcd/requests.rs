//! Random etcd API requests, valid and invalid.

use std::collections::BTreeSet;

use bytes::Bytes;
use raft_api::etcd::compare::TargetUnion;
use raft_api::etcd::request_op::Request as Op;
use raft_api::etcd::{
    CompactionRequest, Compare, DeleteRangeRequest, LeaseGrantRequest, PutRequest, RangeRequest,
    RequestOp, TxnRequest, WatchCreateRequest,
};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};

/// etcd's order of keys with equal values or revisions is defined only for up to twelve keys.
pub(super) const KEYS: [&[u8]; 10] =
    [b"\0", b"a", b"a\0", b"a/1", b"a/2", b"a0", b"b", b"bb", b"c", b"\xff\xff"];

/// The limits configured on both servers.
pub(super) const OPERATIONS_MAX: usize = 12;
pub(super) const REQUEST_BYTES_MAX: usize = 20_000;

#[derive(Clone, Debug)]
pub(super) enum Call {
    Range(RangeRequest),
    Put(PutRequest),
    Delete(DeleteRangeRequest),
    Txn(TxnRequest),
    Compact(CompactionRequest),
    Grant(LeaseGrantRequest),
    Revoke(i64),
    KeepAlive(i64),
    TimeToLive(i64, bool),
    Leases,
}

pub(super) struct Generator {
    rng: ChaCha8Rng,
    /// The version of etcd. The generator leaves out what an older version gets wrong.
    version: [u32; 3],
    /// The current and the compacted revision, near which most revisions are chosen.
    pub(super) revision: i64,
    pub(super) compacted: i64,
    /// Whether puts may keep a value or a lease. etcd crashes if their transaction has deleted the
    /// key.
    keeps: bool,
    /// The revisions that may change a key twice. etcd loses the key if it compacts at one of them.
    ambiguous: BTreeSet<i64>,
}

impl Generator {
    pub(super) fn new(seed: u64, version: [u32; 3]) -> Self {
        Self {
            rng: ChaCha8Rng::seed_from_u64(seed),
            version,
            revision: 1,
            compacted: 0,
            keeps: true,
            ambiguous: BTreeSet::new(),
        }
    }

    pub(super) fn call(&mut self) -> Call {
        self.keeps = true;
        match self.rng.random_range(0..100) {
            0..25 => Call::Range(self.range()),
            25..44 => Call::Put(self.put()),
            44 => {
                Call::Put(PutRequest { value: vec![7; 2 * REQUEST_BYTES_MAX].into(), ..self.put() })
            }
            45..49 => Call::Delete(self.delete()),
            49..85 => {
                self.keeps = self.one_in(2);
                Call::Txn(self.txn(0))
            }
            85..87 => match self.revision() {
                revision if self.ambiguous.contains(&revision) => Call::Leases,
                revision => Call::Compact(CompactionRequest { revision, physical: true }),
            },
            87..93 => {
                let ttl = self.pick(&[600, 3600, 3600, 9_000_000_000, 9_000_000_001]);
                Call::Grant(LeaseGrantRequest { id: self.lease(), ttl })
            }
            93..95 => Call::Revoke(self.lease()),
            95 => Call::KeepAlive(self.lease()),
            96..99 => Call::TimeToLive(self.lease(), !self.one_in(3)),
            _ => Call::Leases,
        }
    }

    /// Records that the last call has succeeded at this revision.
    pub(super) fn on_success(&mut self, call: &Call, revision: i64) {
        match call {
            Call::Compact(compact) => self.compacted = compact.revision,
            Call::Txn(_) if !self.keeps && revision > self.revision => {
                self.ambiguous.insert(revision);
            }
            _ => (),
        }
        self.revision = revision;
    }

    /// Returns a watch that is either rejected, or sees a put or a deletion of one of the [`KEYS`].
    pub(super) fn watch(&mut self) -> WatchCreateRequest {
        let key = self.key();
        let range_end = self.range_end();
        let mut start_revision = self.revision().min(self.revision + 1);
        // Older versions accept a negative revision, and lose a deletion at the compacted revision.
        if self.version < [3, 5, 30] && (start_revision < 0 || start_revision == self.compacted) {
            start_revision = 0;
        }
        WatchCreateRequest {
            key,
            range_end,
            start_revision,
            filters: self.pick(&[&[][..], &[], &[0], &[1]]).to_vec(),
            prev_kv: self.one_in(2),
            // Whether a cancelled watch's ID can be reused depends on timing.
            watch_id: if start_revision < self.compacted {
                0
            } else {
                self.pick(&[0, 0, 0, 100, 101])
            },
            ..WatchCreateRequest::default()
        }
    }

    fn one_in(&mut self, count: u32) -> bool {
        self.rng.random_ratio(1, count)
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.rng.random_range(0..choices.len())]
    }

    fn rarely<T: Default>(&mut self, one_in: u32, make: impl FnOnce(&mut Self) -> T) -> T {
        if self.one_in(one_in) { make(self) } else { T::default() }
    }

    fn key(&mut self) -> Bytes {
        if self.one_in(150) { Bytes::new() } else { Bytes::from_static(self.pick(&KEYS)) }
    }

    fn range_end(&mut self) -> Bytes {
        let key = self.pick(&KEYS);
        Bytes::from_static(self.pick(&[&b""[..], b"", b"\0", b"d", key]))
    }

    fn value(&mut self) -> Bytes {
        // The history stores values above 2 KiB in another way.
        Bytes::from_static(self.pick(&[&b""[..], b"x", b"x", b"y", b"xy", b"\xff", &[b'z'; 2100]]))
    }

    fn lease(&mut self) -> i64 {
        self.pick(&[1, 2, -3, i64::MAX])
    }

    fn revision(&mut self) -> i64 {
        match self.rng.random_range(0..10) {
            0 => self.pick(&[-1, 0, 1]),
            1 => self.compacted + self.rng.random_range(-1..=1),
            2..5 => self.revision + self.rng.random_range(-3..=1),
            _ => self.rng.random_range(self.compacted..=self.revision),
        }
    }

    fn range(&mut self) -> RangeRequest {
        let mut range = RangeRequest {
            key: self.key(),
            range_end: self.range_end(),
            limit: self.rarely(2, |this| this.rng.random_range(-1..5)),
            revision: self.rarely(3, Self::revision),
            sort_order: self.rarely(2, |this| this.rng.random_range(0..3)),
            // An unknown target crashes etcd.
            sort_target: self.rarely(2, |this| this.rng.random_range(0..5)),
            serializable: self.one_in(4),
            keys_only: self.one_in(5),
            count_only: self.one_in(8),
            min_mod_revision: self.rarely(10, Self::revision),
            max_mod_revision: self.rarely(10, Self::revision),
            min_create_revision: self.rarely(10, Self::revision),
            max_create_revision: self.rarely(10, Self::revision),
        };
        if self.one_in(3) {
            range.key = "\0".into();
            range.range_end = "\0".into();
        }
        range
    }

    fn put(&mut self) -> PutRequest {
        let ignore_value = self.keeps && self.one_in(10);
        let ignore_lease = self.keeps && self.one_in(10);
        PutRequest {
            key: self.key(),
            value: self.rarely(if ignore_value { 10 } else { 1 }, Self::value),
            lease: self.rarely(if ignore_lease { 10 } else { 4 }, Self::lease),
            prev_kv: self.one_in(2),
            ignore_value,
            ignore_lease,
        }
    }

    fn delete(&mut self) -> DeleteRangeRequest {
        let range_end = self.rarely(2, Self::range_end);
        DeleteRangeRequest { key: self.key(), range_end, prev_kv: self.one_in(2) }
    }

    fn compare(&mut self) -> Compare {
        let revision = self.rarely(2, Self::revision);
        let (target, union) = match self.rng.random_range(0..5) {
            0 => (0, TargetUnion::Version(self.rng.random_range(0..4))),
            1 => (1, TargetUnion::CreateRevision(revision)),
            2 => (2, TargetUnion::ModRevision(revision)),
            3 => (3, TargetUnion::Value(self.value())),
            _ => (4, TargetUnion::Lease(self.rarely(2, Self::lease))),
        };
        Compare {
            result: if self.one_in(40) { 4 } else { self.rng.random_range(0..4) },
            target: if self.one_in(15) { self.rng.random_range(0..6) } else { target },
            key: self.key(),
            range_end: self.rarely(3, Self::range_end),
            target_union: (!self.one_in(15)).then_some(union),
        }
    }

    fn txn(&mut self, depth: usize) -> TxnRequest {
        let count_min = if self.one_in(40) { OPERATIONS_MAX - 1 } else { 0 };
        let count = count_min + self.pick(&[0, 1, 1, 2]);
        let compare = (0..count).map(|_| self.compare()).collect();
        TxnRequest { compare, success: self.branch(depth), failure: self.branch(depth) }
    }

    fn branch(&mut self, depth: usize) -> Vec<RequestOp> {
        let count = self.rng.random_range(0..=4 - depth);
        (0..count).map(|_| RequestOp { request: self.operation(depth) }).collect()
    }

    fn operation(&mut self, depth: usize) -> Option<Op> {
        Some(match self.rng.random_range(0..200) {
            0 => return None,
            1..80 => Op::RequestPut(self.put()),
            80..110 if !self.keeps => Op::RequestDeleteRange(self.delete()),
            110..140 if depth < 2 => Op::RequestTxn(self.txn(depth + 1)),
            _ => Op::RequestRange(self.range()),
        })
    }
}
