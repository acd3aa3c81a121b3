//! The conversions between JSON and Protobuf.

use std::sync::atomic::Ordering;

use http_body_util::BodyDataStream;
use prost::Message as _;
use raft_api::etcd::compare::TargetUnion;
use raft_api::etcd::{
    Compare, DeleteRangeRequest, KeyValue, LeaseTimeToLiveResponse, PutRequest, RangeResponse,
    ResponseHeader, TxnRequest, WatchResponse,
};
use raft_kv::auth::Identity;
use serde_json::Value;

use super::*;
use crate::kv::KvMethod;
use crate::testing::Fixture;

fn method(path: &str) -> &'static MethodType {
    &SCHEMA.methods[SCHEMA.position(paths::grpc_path(path).unwrap()).unwrap()]
}

fn converted(path: &str, json: &str) -> Result<Bytes, String> {
    let body = request::to_grpc(method(path), json.as_bytes());
    body.map(|body| body.slice(PREFIX_BYTES..)).map_err(|status| status.message().to_owned())
}

#[test]
fn every_method_but_range_stream_has_a_path() {
    let table = include_str!("paths.rs");
    for MethodType { path, .. } in &SCHEMA.methods {
        let has_path = table.contains(&format!("=> \"{path}\""));
        assert_eq!(has_path, path != "/etcdserverpb.KV/RangeStream", "{path}");
    }
}

#[test]
fn request_may_write_values_in_all_forms() {
    let json =
        r#"{"key":"-_8","value":"+/8=\n","lease":"-7","prevKv":true,"ignore_lease":null,"x":[{}]}"#;
    let bytes = Bytes::from_static(&[0xfb, 0xff]);
    let put = PutRequest { key: bytes.clone(), value: bytes, lease: -7, ..PutRequest::default() };
    let decoded = PutRequest::decode(converted("kv/put", json).unwrap());
    assert_eq!(decoded, Ok(PutRequest { prev_kv: true, ..put }));

    // A default in a `oneof` differs from a missing value.
    let json = r#"{"compare":[{"target":"MOD","result":1,"mod_revision":0},{"lease":1e3}]}"#;
    let first = Compare { target: 2, result: 1, ..Compare::default() };
    let compare = vec![
        Compare { target_union: Some(TargetUnion::ModRevision(0)), ..first },
        Compare { target_union: Some(TargetUnion::Lease(1000)), ..Compare::default() },
    ];
    assert_eq!(TxnRequest::decode(converted("kv/txn", json).unwrap()).unwrap().compare, compare);
}

#[test]
fn invalid_request_names_its_field() {
    let deep = r#"{"success":[{"request_txn":"#.repeat(100_000);
    let long = format!("\"{}\"", "x".repeat(100_000));
    for (path, json, expected) in [
        ("kv/put", r#"{"key":"Yg=x"}"#, "`key` must be a base64 string"),
        ("kv/put", r#"{"lease":9223372036854775808}"#, "`lease` must be a 64-bit integer"),
        ("kv/put", r#"{"lease":9007199254740993.0}"#, "`lease` must be a 64-bit integer"),
        ("kv/put", r#"{"lease":1.5}"#, "`lease` must be a 64-bit integer"),
        ("kv/put", r#"{"prev_kv":1}"#, "`prev_kv` must be true or false"),
        ("kv/put", r#"{"key":"","key":""}"#, "`key` cannot follow `key`"),
        ("kv/put", "{}{}", "trailing characters"),
        ("kv/put", &long, "expected an object"),
        ("kv/txn", r#"{"compare":[{"target":"mod"}]}"#, "`target` must be one of VERSION, CREATE"),
        ("kv/txn", r#"{"compare":[{"lease":1,"version":1}]}"#, "`version` cannot follow `lease`"),
        ("kv/txn", r#"{"success":{}}"#, "`success` must be a list"),
        ("kv/txn", r#"{"success":[null]}"#, "`success` must be an object"),
        ("kv/txn", &deep, "recursion limit"),
        ("watch", "{} x", "expected value"),
    ] {
        let error = converted(path, json).unwrap_err();
        assert!(error.contains(expected) && error.len() < 200, "{error}");
    }
}

#[test]
fn response_is_the_same_in_chunks_of_any_size() {
    let kv = KeyValue { key: "a".into(), lease: -1, ..KeyValue::default() };
    let header = ResponseHeader { cluster_id: u64::MAX, ..ResponseHeader::default() };
    let kvs = vec![kv, KeyValue::default()];
    let range = RangeResponse { header: Some(header), kvs, more: true, count: 0 };
    let expected = json!({
        "header": { "cluster_id": "18446744073709551615" },
        "kvs": [{ "key": "YQ==", "lease": "-1" }, {}],
        "more": true,
    });
    assert_converts("kv/range", &range.encode_to_vec(), &expected);

    let keys = ["", "ab", "abc", "abcdefg"].map(Bytes::from).into();
    let lease = LeaseTimeToLiveResponse { keys, ..Default::default() };
    let expected = json!({ "keys": ["", "YWI=", "YWJj", "YWJjZGVmZw=="] });
    assert_converts("lease/timetolive", &lease.encode_to_vec(), &expected);

    let watch = WatchResponse { cancel_reason: "\"größer\"".into(), ..Default::default() };
    assert_converts("watch", &watch.encode_to_vec(), &json!({ "cancel_reason": "\"größer\"" }));
}

fn assert_converts(path: &str, encoded: &[u8], expected: &Value) {
    for bytes in 1..=encoded.len() {
        let mut writer = JsonWriter::new("", method(path).response, encoded.len());
        let parts = encoded.chunks(bytes).map(|part| writer.convert(part.to_vec().into()).unwrap());
        assert_eq!(&serde_json::from_str::<Value>(&parts.collect::<String>()).unwrap(), expected);
        assert!(writer.is_done());
    }
}

#[tokio::test]
async fn long_conversion_leaves_the_node_thread() {
    let thread = || Ok(std::thread::current().id());
    assert_eq!(convert(INLINE_BYTES_MAX, thread).await.unwrap(), thread().unwrap());
    assert_ne!(convert(INLINE_BYTES_MAX + 1, thread).await.unwrap(), thread().unwrap());
}

/// The chunks of the line that reports the deletion of three large values, given this much free
/// memory.
async fn chunks_of_large_deletion(free_memory: u64) -> Vec<Bytes> {
    let fixture = Fixture::start();
    for key in ["a", "b", "c"] {
        fixture.node.put(key, &key.repeat(300_001));
    }
    let delete = DeleteRangeRequest { key: "a".into(), range_end: "d".into(), prev_kv: false };
    fixture.node.apply(&raft_kv::request::Request::DeleteRange(delete)).unwrap();
    fixture.node.free_memory.store(free_memory, Ordering::Relaxed);

    let create =
        json!({ "key": "YQ==", "range_end": "ZA==", "prev_kv": true, "start_revision": 5 });
    let watch = method("watch");
    let json = json!({ "create_request": create }).to_string();
    let message = request::to_grpc(watch, json.as_bytes()).unwrap();
    let body = call(&fixture, watch, None, message).await;
    let mut body = BodyDataStream::new(body).skip(1);
    let mut chunks = Vec::<Bytes>::new();
    while !chunks.last().is_some_and(|chunk| chunk.ends_with(b"\n")) {
        chunks.push(Bytes::copy_from_slice(&body.next().await.unwrap().unwrap()));
    }
    chunks
}

async fn call(
    fixture: &Fixture,
    method: &'static MethodType,
    handler: Option<UnaryHandler>,
    message: Bytes,
) -> Body {
    let (mut head, ()) = Request::new(()).into_parts();
    head.uri = method.path.parse().unwrap();
    head.extensions = fixture.request(()).into_parts().1;
    let call = AdmittedCall { method, head, handler, bytes_max: None, is_exempt: false };
    let routes = fixture.routes.clone();
    let budget = ResponseBudget::shared(1 << 20);
    fixture.backend.call(call, message, Permit::default(), routes, budget, None).await.unwrap()
}

#[tokio::test]
async fn line_that_does_not_fit_into_the_memory_arrives_in_chunks() {
    let whole = chunks_of_large_deletion(u64::MAX).await;
    assert_eq!(whole.len(), 1);
    let line: Value = serde_json::from_slice(&whole[0]).unwrap();
    assert_eq!(line["result"]["events"].as_array().unwrap().len(), 3);

    let parts = chunks_of_large_deletion(1 << 20).await;
    assert!(parts.iter().all(|part| part.len() < 2 * CHUNK_BYTES));
    assert!(parts.concat() == whole[0], "{} chunks differ from the line", parts.len());
}

#[tokio::test]
async fn range_beyond_the_response_budget_is_converted_in_chunks() {
    let fixture = Fixture::with(|settings| settings.response_bytes_max = (256 << 10).into());
    let groups = [1, 100_000, 1000, 20_000, 1];
    for (key, count) in groups.iter().enumerate() {
        fixture.node.put(&key.to_string(), &"aaa".repeat(*count));
    }
    let range = method("kv/range");
    let all = request::to_grpc(range, br#"{"key":"AA==","range_end":"AA=="}"#).unwrap();
    let headers = HeaderMap::new();
    let handler = fixture.backend.kv_handler(
        KvMethod::Range,
        &headers,
        &Identity::Node,
        &std::sync::Arc::default(),
        Duration::ZERO,
    );
    let body = call(&fixture, range, Some(handler), all).await;
    let chunks: Vec<_> = BodyDataStream::new(body).try_collect().await.unwrap();
    assert!(chunks.iter().all(|chunk| chunk.len() < 2 * CHUNK_BYTES));

    let response: Value = serde_json::from_slice(&chunks.concat()).unwrap();
    assert_eq!([&response["header"]["revision"], &response["count"]], ["6", "5"]);
    for (key, count) in groups.iter().enumerate() {
        assert!(response["kvs"][key]["value"] == "YWFh".repeat(*count), "key {key}");
    }
}
