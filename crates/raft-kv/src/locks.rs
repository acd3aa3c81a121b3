//! Distributed lock and leader election recipes. They match those of etcd's clients, so all locks
//! with the same name are mutually exclusive.
//!
//! Each client puts the key `NAME/LEASE` with its lease. The key with the lowest create revision
//! holds the lock, and every other client waits for its predecessor's key to be deleted. An
//! election is a lock whose keys have values.

use bytes::Bytes;

use crate::messages::compare::{CompareResult, CompareTarget, TargetUnion};
use crate::messages::range_request::{SortOrder, SortTarget};
use crate::messages::request_op::Request as Op;
use crate::messages::response_op::Response as OpResult;
use crate::messages::{
    Compare, DeleteRangeRequest, KeyValue, PutRequest, RangeRequest, RequestOp, TxnRequest,
    TxnResponse,
};
use crate::prefix_end;

/// The key of a lock holder or waiter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The key.
    pub key: Bytes,
    /// The key's create revision. It increases with each holder, so it serves as a fencing token.
    pub revision: i64,
}

/// The result of [`Claim::check`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LockState {
    /// The client holds the lock.
    Holds,
    /// The client must check again when this key or its own is deleted.
    Behind {
        /// The predecessor's key.
        key: Bytes,
        /// A revision at which both keys existed.
        revision: i64,
    },
    /// The client's key is gone, usually with its lease.
    Lost,
}

/// The key prefix of a lock.
pub fn prefix(name: &[u8]) -> Bytes {
    [name, b"/"].concat().into()
}

/// The key of the client with this lease. As in Go, a negative ID is formatted with a sign.
pub fn key(name: &[u8], lease: i64) -> Bytes {
    let sign = if lease < 0 { "-" } else { "" };
    [name, format!("/{sign}{:x}", lease.unsigned_abs()).as_bytes()].concat().into()
}

/// Reads the key that holds the lock, with its value.
pub fn holder(name: &[u8]) -> RangeRequest {
    let key = prefix(name);
    RangeRequest {
        range_end: prefix_end(&key),
        key,
        limit: 1,
        sort_order: SortOrder::Ascend.into(),
        sort_target: SortTarget::Create.into(),
        ..RangeRequest::default()
    }
}

/// Creates the client's key if it does not exist. An election candidate passes a value, which also
/// overwrites that of an existing key. [`Claim::from_response`] parses the response.
pub fn enqueue(name: &[u8], lease: i64, value: Option<Bytes>) -> TxnRequest {
    // A key that does not exist compares as if its create revision were 0.
    let absent = Claim { key: key(name, lease), revision: 0 };
    let own_key =
        RangeRequest { key: absent.key.clone(), keys_only: true, ..RangeRequest::default() };
    let first = op(Op::RequestRange(RangeRequest { keys_only: true, ..holder(name) }));
    let mut txn = absent.proclaim(lease, value.clone().unwrap_or_default());
    txn.failure = vec![op(Op::RequestRange(own_key)), first.clone()];
    if let Some(value) = value {
        let differs = Compare {
            result: CompareResult::NotEqual.into(),
            target: CompareTarget::Value.into(),
            target_union: Some(TargetUnion::Value(value)),
            ..absent.guard()
        };
        let replace_value = TxnRequest {
            compare: vec![differs],
            success: txn.success.clone(),
            failure: Vec::new(),
        };
        txn.failure.push(op(Op::RequestTxn(replace_value)));
    }
    txn.success.push(first);
    txn
}

impl Claim {
    /// Parses the response to [`enqueue`] into the claim and whether it already holds the lock.
    /// Returns `None` for any other response.
    pub fn from_response(name: &[u8], lease: i64, response: &TxnResponse) -> Option<(Self, bool)> {
        // The positions of the operations in both branches of `enqueue`.
        const OWN_KEY: usize = 0;
        const HOLDER: usize = 1;

        let revision = if response.succeeded {
            response.header?.revision
        } else {
            keys_read_by(response, OWN_KEY)?.first()?.create_revision
        };
        let is_holder = keys_read_by(response, HOLDER)?.first()?.create_revision == revision;
        Some((Self { key: key(name, lease), revision }, is_holder))
    }

    /// A comparison that holds as long as the key has not been deleted.
    pub fn guard(&self) -> Compare {
        Compare {
            result: CompareResult::Equal.into(),
            target: CompareTarget::Create.into(),
            key: self.key.clone(),
            range_end: Bytes::new(),
            target_union: Some(TargetUnion::CreateRevision(self.revision)),
        }
    }

    /// Reads the client's [`LockState`]. The client's key and its predecessors are read atomically,
    /// so a client that has lost its lease never mistakes itself for the holder.
    pub fn check(&self, name: &[u8]) -> TxnRequest {
        self.guarded(Op::RequestRange(RangeRequest {
            sort_order: SortOrder::Descend.into(),
            max_create_revision: self.revision - 1,
            keys_only: true,
            ..holder(name)
        }))
    }

    /// Deletes the key, but not a later key of the same name.
    pub fn release(&self) -> TxnRequest {
        let delete = DeleteRangeRequest { key: self.key.clone(), ..DeleteRangeRequest::default() };
        self.guarded(Op::RequestDeleteRange(delete))
    }

    /// Changes the value of the key, unless it has been deleted.
    pub fn proclaim(&self, lease: i64, value: Bytes) -> TxnRequest {
        let key = self.key.clone();
        self.guarded(Op::RequestPut(PutRequest { key, value, lease, ..PutRequest::default() }))
    }

    fn guarded(&self, request: Op) -> TxnRequest {
        TxnRequest { compare: vec![self.guard()], success: vec![op(request)], failure: Vec::new() }
    }
}

impl LockState {
    /// Parses the response to [`Claim::check`]. Returns `None` for any other response.
    pub fn from_response(response: &TxnResponse) -> Option<Self> {
        if !response.succeeded {
            return Some(Self::Lost);
        }
        let revision = response.header?.revision;
        let predecessor = keys_read_by(response, 0)?.first();
        Some(predecessor.map_or(Self::Holds, |kv| Self::Behind { key: kv.key.clone(), revision }))
    }
}

fn op(request: Op) -> RequestOp {
    RequestOp { request: Some(request) }
}

/// The keys read by the operation at this position.
fn keys_read_by(response: &TxnResponse, position: usize) -> Option<&[KeyValue]> {
    match response.responses.get(position)?.response.as_ref()? {
        OpResult::ResponseRange(range) => Some(&range.kvs),
        _ => None,
    }
}

#[cfg(test)]
#[cfg(feature = "store")]
mod tests {
    use super::*;
    use crate::messages::LeaseGrantRequest;
    use crate::request::{Request, Response, Revoke};
    use crate::{ReadBudget, Store};

    fn store_with_leases() -> Store {
        let mut store = Store::new();
        store.use_version(2);
        for id in 1..=3 {
            store.apply_bytes(&Request::Grant(LeaseGrantRequest { ttl: 9, id }).encode());
        }
        store
    }

    fn run(store: &mut Store, txn: TxnRequest) -> TxnResponse {
        match Response::decode(&store.apply_bytes(&Request::Txn(txn).encode())) {
            Some(Ok(Response::Txn(response))) => response,
            other => panic!("{other:?}"),
        }
    }

    fn enter(store: &mut Store, lease: i64, value: Option<&'static str>) -> (Claim, bool) {
        let response = run(store, enqueue(b"job", lease, value.map(Bytes::from)));
        Claim::from_response(b"job", lease, &response).unwrap()
    }

    fn state_of(store: &Store, claim: &Claim) -> LockState {
        let response = store.read_txn(&claim.check(b"job"), ReadBudget::SHORT).unwrap();
        LockState::from_response(&response).unwrap()
    }

    #[test]
    fn key_is_written_as_in_go() {
        assert_eq!(key(b"job", 0x1f), "job/1f");
        assert_eq!(key(b"job", -0x1f), "job/-1f");
        assert_eq!(key(b"", i64::MIN), "/-8000000000000000");
    }

    #[test]
    fn lock_is_fifo_and_skips_a_revoked_lease() {
        let store = &mut store_with_leases();
        let [first, second, third] = [3, 1, 2].map(|lease| enter(store, lease, None));
        assert_eq!([first.1, second.1, third.1], [true, false, false]);
        assert_eq!(enter(store, 1, None), second);
        let behind = |key: &'static str, revision| LockState::Behind { key: key.into(), revision };
        assert_eq!(state_of(store, &third.0), behind("job/1", 4));
        store.apply_bytes(&Request::Revoke(Revoke::new(1)).encode());
        assert_eq!(state_of(store, &third.0), behind("job/3", 5));
        assert!(run(store, first.0.release()).succeeded);
        assert_eq!(state_of(store, &second.0), LockState::Lost);
        assert_eq!(state_of(store, &third.0), LockState::Holds);
    }

    #[test]
    fn stale_claim_cannot_modify_a_new_key_with_the_same_lease() {
        let store = &mut store_with_leases();
        let (old, _) = enter(store, 1, None);
        run(store, old.release());
        let (new, _) = enter(store, 1, None);
        assert!(!run(store, old.release()).succeeded);
        assert!(!run(store, old.proclaim(1, "stale".into())).succeeded);
        assert_eq!(
            [&old, &new].map(|claim| state_of(store, claim)),
            [LockState::Lost, LockState::Holds]
        );
    }

    #[test]
    fn repeated_campaign_writes_only_a_new_value() {
        let store = &mut store_with_leases();
        let entered = enter(store, 1, Some("a"));
        for (value, revision) in [("a", 2), ("b", 3)] {
            assert_eq!(enter(store, 1, Some(value)), entered);
            let leader = store.range(&holder(b"job"), ReadBudget::SHORT).unwrap().kvs.remove(0);
            assert_eq!(
                (leader.value, leader.mod_revision, leader.lease),
                (value.into(), revision, 1)
            );
        }
    }
}
