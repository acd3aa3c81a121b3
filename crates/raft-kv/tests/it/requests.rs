//! Encoding, validation and limits of the requests in state machine version 2.

use bytes::Bytes;
use proptest::prelude::*;
use raft_kv::messages::compare::{CompareTarget, TargetUnion};
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::{
    CompactionRequest, Compare, DeleteRangeRequest, LeaseGrantRequest, LeaseKeepAliveRequest,
    PutRequest, RangeRequest, RequestOp, TxnRequest,
};
use raft_kv::request::{KeyUse, OPERATIONS_MAX, Request, Response, Revoke, StoreError};
use raft_kv::{Command, KeyRange, ReadBudget, Reply, Store, WINDOW_BYTES};

/// One version for each way in which an image stores the history.
pub(crate) const IMAGE_VERSIONS: [u32; 2] = [2, raft_kv::MACHINE_VERSION_MAX];

pub(crate) fn upgraded() -> Store {
    at_version(2)
}

pub(crate) fn at_version(version: u32) -> Store {
    let mut store = Store::new();
    store.use_version(version);
    store
}

pub(crate) fn run(store: &mut Store, request: &Request) -> Result<Response, StoreError> {
    Response::decode(&store.apply_bytes(&request.encode())).unwrap()
}

pub(crate) fn put(key: &str, value: impl Into<Bytes>) -> PutRequest {
    PutRequest { key: key.to_owned().into(), value: value.into(), ..PutRequest::default() }
}

pub(crate) fn range(key: &str, range_end: &str) -> RangeRequest {
    let key = key.to_owned().into();
    let range_end = range_end.to_owned().into();
    RangeRequest { key, range_end, ..RangeRequest::default() }
}

fn delete(key: &str, range_end: &str) -> Op {
    let RangeRequest { key, range_end, .. } = range(key, range_end);
    Op::RequestDeleteRange(DeleteRangeRequest { key, range_end, prev_kv: false })
}

pub(crate) fn txn(ops: impl IntoIterator<Item = Op>) -> TxnRequest {
    let success = ops.into_iter().map(|op| RequestOp { request: Some(op) }).collect();
    TxnRequest { success, ..TxnRequest::default() }
}

fn grant(id: i64) -> Request {
    Request::Grant(LeaseGrantRequest { id, ttl: 10 })
}

fn image_of(store: &Store) -> Vec<u8> {
    let mut out = Vec::new();
    store.image(WINDOW_BYTES).write_to(&mut out).unwrap();
    out
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
}

/// None of these encodings may ever change: the Raft log contains the requests, the divergence
/// check hashes the responses and the digest, and snapshots contain the image.
#[test]
fn requests_responses_and_image_have_fixed_bytes() {
    let compare = Compare {
        target: CompareTarget::Mod.into(),
        key: "a".into(),
        target_union: Some(TargetUnion::ModRevision(2)),
        ..Compare::default()
    };
    let ops = [Op::RequestPut(put("b", "2")), Op::RequestRange(range("a", "b"))];
    let deletion = DeleteRangeRequest { key: "b".into(), prev_kv: true, ..Default::default() };
    let requests = [
        grant(7),
        Request::Put(PutRequest { lease: 7, ..put("a", "1") }),
        Request::Txn(TxnRequest { compare: vec![compare], ..txn(ops) }),
        Request::DeleteRange(deletion),
        Request::Renew(LeaseKeepAliveRequest { id: 7 }),
        Request::Revoke(Revoke::expiry(7, 1)),
        Request::Compact(CompactionRequest { revision: 4, physical: false }),
    ];
    let mut store = upgraded();
    let mut lines = Vec::new();
    for command in requests.iter().map(Request::encode) {
        lines.push(format!("{} {}", hex(&command), hex(&store.apply_bytes(&command))));
    }
    lines.extend([hex(&image_of(&store)), format!("{:x}", store.digest().unwrap())]);
    let expected = [
        "14080a1007 140a0218011007180a",
        "100a01611201311807 100a021802",
        "120a0710021a01613002120812060a016212013212080a060a0161120162 120a02180310011a0612040a0\
         218031a180a160a021803120e0a01611002180220012a013130072001",
        "110a01621801 110a02180410011a0c0a01621003180320012a0132",
        "150807 150a0218041007180a",
        "16080710011a00 1f11",
        "130804 130a021804",
        "726166746b76320a00000000000000000000000000000000010000000000000004040201070a0201000000\
         6101000000310202010704020400000000010000000000005f00000401000000620000",
        "9b1a06c93377c9e1",
    ];
    assert_eq!(lines, expected);

    // Released versions wrote the deleted value instead of padding.
    let released = "726166746b76320a00000000000000000000000000000000010000000000000004040201070a02\
                    010000006101000000310202010704010401000000620101000000320303010000";
    let byte = |at| u8::from_str_radix(&released[at..at + 2], 16).unwrap();
    let released: Vec<u8> = (0..released.len()).step_by(2).map(byte).collect();
    assert_eq!(Store::restore(&mut &released[..]).unwrap(), store);
}

#[test]
fn image_has_each_version_of_the_history_once() {
    let mut store = upgraded();
    for value in ["1", "2"] {
        run(&mut store, &Request::Put(put("a", value))).unwrap();
    }
    let image = image_of(&store);
    let changes =
        ["02010000006100", "01010000003102020100", "03010000006102", "01010000003202030200"];
    assert!(hex(&image).ends_with(&changes.concat()), "{}", hex(&image));
    assert_eq!(Store::restore(&mut &image[..]).unwrap(), store);
}

#[test]
fn error_for_a_foreign_request_mentions_the_store() {
    let store = Store::new();
    for (what, error) in [
        ("command", store.validate(&Bytes::from_static(b"{}")).unwrap_err()),
        ("query", store.query_bytes(b"{}").unwrap_err()),
    ] {
        assert_eq!(error, format!("invalid key-value store {what}: unknown kind 123"));
    }
}

/// An older binary must be able to apply the same log and read the same snapshot.
#[test]
fn version_1_rejects_requests() {
    let mut store = Store::new();
    store.apply(&Command::Put { key: "a".into(), value: "1".into() });
    let command = Request::Put(put("b", "2")).encode();
    let reply = Reply::decode(&store.apply_bytes(&command));
    assert_eq!(reply, Ok(Reply::Invalid("not a command: unknown kind 16".into())));
    assert!(store.validate(&command).unwrap_err().contains("raft-client upgrade"));
    assert_eq!(store.range(&range("a", ""), ReadBudget::SHORT), Err(StoreError::NotUpgraded));
    assert_eq!((store.digest(), store.history_bytes(), store.len()), (None, 0, 1));
    assert!(image_of(&store).starts_with(b"raftkv1\n"));
}

#[test]
fn upgrade_keeps_the_keys_and_promises_no_events_for_them() {
    assert_eq!((upgraded().revision(), upgraded().compacted()), (1, -1));
    let mut store = Store::new();
    store.apply(&Command::Put { key: "a".into(), value: "1".into() });
    for _ in 0..2 {
        store.use_version(2);
        assert_eq!((store.revision(), store.compacted()), (2, 2));
    }
    assert_eq!(store.changes(1).err(), Some(StoreError::Compacted));
    store.apply(&Command::Append { key: "a".into(), data: "2".into() });
    let found = store.range(&range("a", ""), ReadBudget::SHORT).unwrap().kvs.remove(0);
    let numbers = (found.create_revision, found.mod_revision, found.version);
    assert_eq!((numbers, &*found.value), ((1, 3, 2), &b"12"[..]));
}

/// Older versions detach the key, and their log entries must still apply that way.
#[test]
fn read_modify_write_keeps_the_lease_since_version_4() {
    let append = Command::Append { key: "a".into(), data: "2".into() };
    let cas = Command::Cas { key: "a".into(), expected: Some("1".into()), value: Some("2".into()) };
    let overwrite = Command::Put { key: "a".into(), value: "2".into() };
    for (command, leases) in [(append, [0, 0, 7]), (cas, [0, 0, 7]), (overwrite, [0, 0, 0])] {
        for (version, lease) in (2..).zip(leases) {
            let mut store = upgraded();
            run(&mut store, &grant(7)).unwrap();
            run(&mut store, &Request::Put(PutRequest { lease: 7, ..put("a", "1") })).unwrap();
            store.use_version(version);
            let mut store = Store::restore(&mut &*image_of(&store)).unwrap();

            store.apply_bytes(&command.encode());
            let info = store.key_info(b"a").unwrap();
            assert_eq!((info.version, info.lease), (2, lease), "{command:?} at version {version}");
            run(&mut store, &Request::Revoke(Revoke::new(7))).unwrap();
            assert_eq!(store.is_empty(), lease == 7, "{command:?} at version {version}");
        }
    }
}

#[test]
fn expiry_does_not_revoke_a_renewed_or_newer_lease() {
    let mut store = upgraded();
    run(&mut store, &grant(7)).unwrap();
    let first = Request::Revoke(Revoke::expiry(7, store.lease(7).unwrap().serial));
    run(&mut store, &Request::Renew(LeaseKeepAliveRequest { id: 7 })).unwrap();
    assert_eq!(run(&mut store, &first), Err(StoreError::LeaseRenewed));
    let second = Request::Revoke(Revoke::expiry(7, store.lease(7).unwrap().serial));
    run(&mut store, &second).unwrap();
    run(&mut store, &grant(7)).unwrap();
    for late in [first, second] {
        assert_eq!(run(&mut store, &late), Err(StoreError::LeaseRenewed));
    }
}

#[test]
fn revoke_deletes_only_keys_that_still_have_the_lease_and_are_allowed() {
    let mut store = upgraded();
    run(&mut store, &grant(-7)).unwrap();
    for key in ["web/b", "db/a", "web/a", "detached"] {
        run(&mut store, &Request::Put(PutRequest { lease: -7, ..put(key, "") })).unwrap();
    }
    store.apply(&Command::Put { key: "detached".into(), value: "".into() });
    let revoke = |prefixes: &[&'static str]| {
        let prefixes = prefixes.iter().map(|&prefix| prefix.into()).collect();
        Request::Revoke(Revoke { prefixes, ..Revoke::new(-7) })
    };
    for denied in [revoke(&[]), revoke(&["web/"])] {
        assert_eq!(run(&mut store, &denied), Err(StoreError::PermissionDenied));
    }
    run(&mut store, &revoke(&["web/", "db/"])).unwrap();
    let deleted: Vec<_> =
        store.changes(store.revision()).unwrap().map(|change| change.key).collect();
    assert_eq!(deleted, [&b"db/a"[..], b"web/a", b"web/b"]);
    assert_eq!((store.len(), store.items()), (1, 1));
}

#[test]
fn transaction_with_too_large_a_response_changes_nothing() {
    let mut store = upgraded();
    run(&mut store, &Request::Put(put("large", vec![0; 8 << 20]))).unwrap();
    let before = store.clone();
    let read = Op::RequestRange(range("large", ""));
    let ops = [Op::RequestPut(put("a", "1")), read.clone(), read, delete("large", "")];
    assert_eq!(run(&mut store, &Request::Txn(txn(ops))), Err(StoreError::ReadsTooMuch));
    assert_eq!((&store, store.bytes()), (&before, before.bytes()));
}

#[test]
fn transaction_may_change_a_key_only_once() {
    let put = |key| Op::RequestPut(put(key, ""));
    let nested = |ops: Vec<Op>| Op::RequestTxn(txn(ops));
    let either = TxnRequest { failure: txn([put("a")]).success, ..txn([put("a")]) };
    let cases = [
        (vec![put("a"), put("a")], false),
        (vec![put("a"), delete("a", "")], false),
        (vec![delete("a", ""), delete("a", ""), put("b")], true),
        (vec![delete("b", "d"), delete("a", "c"), delete("b", ""), put("c")], false),
        (vec![delete("a", "z"), delete("b", "c"), put("x")], false),
        (vec![delete("b", "c"), delete("a", "z"), put("z")], true),
        (vec![delete("c", "a"), put("b")], true),
        (vec![nested(vec![put("a")]), put("a")], false),
        (vec![nested(vec![delete("a", "")]), nested(vec![put("a")])], false),
        (vec![Op::RequestTxn(either)], true),
    ];
    for (ops, is_allowed) in cases {
        let request = Request::Txn(txn(ops));
        let expected = if is_allowed { Ok(()) } else { Err(StoreError::DuplicateKey) };
        assert_eq!(request.check(128), expected, "{request:?}");
    }
}

#[test]
fn decoder_rejects_too_many_or_too_deep_operations() {
    let decoded = |txn| Request::decode(&Request::Txn(txn).encode()).map(drop);
    let empty = |count| TxnRequest { success: vec![RequestOp::default(); count], ..txn([]) };
    assert_eq!(decoded(empty(OPERATIONS_MAX)), Ok(()));
    let halves = [(); 2].map(|()| Op::RequestTxn(empty(OPERATIONS_MAX / 2)));
    assert_eq!(decoded(txn(halves)), Err(StoreError::TooManyOperations));
    let deep = (0..40).fold(txn([]), |inner, _| txn([Op::RequestTxn(inner)]));
    assert_eq!(decoded(deep), Err(StoreError::TooManyOperations));
}

#[test]
fn request_lists_the_keys_of_both_branches() {
    let compare = vec![Compare { key: "c".into(), ..Compare::default() }];
    let nested = txn([Op::RequestPut(PutRequest { prev_kv: true, ..put("p", "") })]);
    let failure = txn([Op::RequestTxn(nested), Op::RequestRange(range("r", "s"))]).success;
    let request = Request::Txn(TxnRequest { compare, failure, ..txn([delete("d", "e")]) });
    let keys = |key: &'static str, end: &'static str| KeyRange::new(key.as_bytes(), end.as_bytes());
    let expected = [
        (keys("c", ""), KeyUse::Read),
        (keys("d", "e"), KeyUse::Write),
        (keys("p", ""), KeyUse::Write),
        (keys("p", ""), KeyUse::Read),
        (keys("r", "s"), KeyUse::Read),
    ];
    assert_eq!(request.keys(), expected);
}

#[test]
fn short_read_gives_up_at_its_budget() {
    let mut store = upgraded();
    for number in 0..2000 {
        run(&mut store, &Request::Put(put(&format!("{number:04}"), vec![0; 1000]))).unwrap();
    }
    let is_short = |request: RangeRequest| store.range(&request, ReadBudget::SHORT).is_ok();
    assert!(is_short(range("0000", "0100")));
    assert!(!is_short(range("0000", "0500")));
    assert!(is_short(RangeRequest { keys_only: true, ..range("0000", "0500") }));
    assert!(is_short(RangeRequest { count_only: true, ..range("0", "\0") }));
    assert!(is_short(RangeRequest { limit: 100, ..range("0", "\0") }));
    assert!(!is_short(RangeRequest { limit: 1, min_mod_revision: 1900, ..range("0", "\0") }));
    assert!(is_short(RangeRequest { revision: 1900, ..range("0000", "") }));
    assert!(!is_short(RangeRequest { revision: 2, ..range("0000", "0001") }));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    /// A panic would put every node into a crash loop.
    #[test]
    fn garbage_never_panics(tag in 16..=22_u8, body in prop::collection::vec(0..36_u8, 0..24)) {
        let mut store = upgraded();
        let command = Bytes::from([&[tag], &body[..]].concat());
        let is_valid = store.validate(&command).is_ok();
        let result = Response::decode(&store.apply_bytes(&command)).unwrap();
        prop_assert!(is_valid || (result.is_err() && store == upgraded()));
    }
}
