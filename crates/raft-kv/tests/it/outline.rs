//! Checks request outlines against the decoded requests.

use bytes::Bytes;
use proptest::prelude::*;
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::{
    CompactionRequest, Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest,
};
use raft_kv::request::{Outline, Request, Revoke};
use raft_kv::{Command, MACHINE_VERSION_MAX, Store};

use crate::{keys, values};

fn range_ends() -> impl Strategy<Value = Bytes> {
    prop_oneof![9 => Just(Bytes::new()), 1 => keys()]
}

fn txns_of(op: impl Strategy<Value = Op> + Clone) -> impl Strategy<Value = TxnRequest> {
    let compare = (keys(), range_ends()).prop_map(|(key, range_end)| Compare {
        key,
        range_end,
        ..Compare::default()
    });
    let ops =
        || prop::collection::vec(op.clone().prop_map(|op| RequestOp { request: Some(op) }), 0..3);
    (prop::collection::vec(compare, 0..2), ops(), ops())
        .prop_map(|(compare, success, failure)| TxnRequest { compare, success, failure })
}

fn requests() -> impl Strategy<Value = Request> {
    let op =
        prop_oneof![
            (keys(), values(), 0..2_i64).prop_map(|(key, value, lease)| Op::RequestPut(
                PutRequest { key, value, lease, ..PutRequest::default() }
            )),
            (keys(), range_ends()).prop_map(|(key, range_end)| Op::RequestDeleteRange(
                DeleteRangeRequest { key, range_end, prev_kv: true }
            )),
            (keys(), range_ends(), 0..9_i64).prop_map(|(key, range_end, number)| Op::RequestRange(
                RangeRequest {
                    key,
                    range_end,
                    revision: number / 8,
                    limit: number,
                    ..RangeRequest::default()
                }
            )),
        ];
    let op = op.prop_recursive(3, 16, 4, |op| txns_of(op).prop_map(Op::RequestTxn));
    op.prop_filter_map("a read is not a command", |op| match op {
        Op::RequestPut(put) => Some(Request::Put(put)),
        Op::RequestDeleteRange(delete) => Some(Request::DeleteRange(delete)),
        Op::RequestTxn(txn) => Some(Request::Txn(txn)),
        Op::RequestRange(_) => None,
    })
}

/// The items that an operation writes, and whether it may take long.
fn cost_of(op: &Op) -> (u64, bool) {
    match op {
        Op::RequestPut(put) => (1 + u64::from(put.lease != 0), false),
        Op::RequestDeleteRange(delete) => (0, !delete.range_end.is_empty()),
        Op::RequestRange(range) => (0, !range.range_end.is_empty() || range.revision > 0),
        Op::RequestTxn(txn) => {
            let [success, failure] = [&txn.success, &txn.failure].map(|ops| {
                let costs = ops.iter().filter_map(|op| op.request.as_ref()).map(cost_of);
                costs.fold((0, false), |sum, cost| (sum.0 + cost.0, sum.1 || cost.1))
            });
            let compares_range = txn.compare.iter().any(|compare| !compare.range_end.is_empty());
            (success.0.max(failure.0), success.1 || failure.1 || compares_range)
        }
    }
}

fn expected(request: Request) -> (u64, bool) {
    match request {
        Request::Put(put) => cost_of(&Op::RequestPut(put)),
        Request::DeleteRange(delete) => (1, !delete.range_end.is_empty()),
        Request::Txn(txn) => cost_of(&Op::RequestTxn(txn)),
        other => (1, matches!(other, Request::Revoke(_))),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]

    #[test]
    fn outline_is_exact_for_a_usual_encoding(request in requests()) {
        let Outline { items_written_max, may_take_long, .. } = Outline::of(&request.encode());
        prop_assert_eq!((items_written_max, may_take_long), expected(request));
    }

    /// Protobuf merges concatenated messages.
    #[test]
    fn outline_is_never_too_low(first in requests(), second in requests(), at: prop::sample::Index, byte in 0..40_u8) {
        let merged = [&first.encode()[..], &second.encode()[1..]].concat();
        let mut changed = merged.clone();
        *at.get_mut(&mut changed) = byte;
        for command in [merged, changed] {
            let outline = Outline::of(&command);
            if let Ok(request) = Request::decode(&command.into()) {
                let (items, is_long) = expected(request);
                prop_assert!(items <= outline.items_written_max && (outline.may_take_long || !is_long));
            }
        }
    }
}

#[test]
fn only_deletions_and_compactions_free_space() {
    let mut store = Store::new();
    store.use_version(MACHINE_VERSION_MAX);
    let put = PutRequest { key: "key".into(), ..PutRequest::default() };
    let delete = DeleteRangeRequest { key: "key".into(), ..DeleteRangeRequest::default() };
    let txn = |otherwise| {
        let [success, failure] = [Op::RequestDeleteRange(delete.clone()), otherwise]
            .map(|op| vec![RequestOp { request: Some(op) }]);
        Request::Txn(TxnRequest { compare: Vec::new(), success, failure }).encode()
    };
    let cas = |value| Command::Cas { key: "key".into(), expected: None, value }.encode();
    let cases = [
        (Command::Delete { key: "key".into() }.encode(), true),
        (cas(None), true),
        (cas(Some(Bytes::new())), false),
        (Request::DeleteRange(delete.clone()).encode(), true),
        (Request::Compact(CompactionRequest::default()).encode(), true),
        (txn(Op::RequestRange(RangeRequest::default())), true),
        (txn(Op::RequestPut(put.clone())), false),
        (Request::Put(put).encode(), false),
        (Request::Revoke(Revoke::new(1)).encode(), true),
        (Request::Revoke(Revoke { serial: Some(1), ..Revoke::new(1) }).encode(), false),
    ];
    for (command, frees_space) in cases {
        assert_eq!(store.frees_space(&command), frees_space, "{command:?}");
    }
}
