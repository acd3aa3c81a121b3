//! Differential testing: sends the same JSON requests to this server and to a real etcd, and
//! compares the responses.

use serde_json::{Value, json};
use test_support::Cluster;

use super::{installed, raft_server, start};
use crate::etcd_json::HttpClient;

/// Removes the numbers that differ between clusters, and a field that depends on the version of
/// etcd.
fn comparable(mut response: Value) -> Value {
    if let Value::Object(fields) = &mut response {
        fields.remove("error");
        for (name, value) in fields {
            let differs = ["cluster_id", "member_id", "raft_term"].contains(&name.as_str());
            *value = if differs { value.is_string().into() } else { comparable(value.take()) };
        }
    }
    response
}

async fn responses(cluster: &Cluster) -> Vec<Value> {
    let a = "YQ==";
    let b = "Yg==";
    let compare = json!({ "key": a, "target": "MOD", "result": "GREATER", "mod_revision": 0 });
    let success = json!([
        { "request_put": { "key": b, "lease": "7", "retry": null } },
        { "request_txn": {} },
        { "requestRange": { "key": a, "keys_only": true } },
    ]);
    let calls = [
        ("kv/range", json!({ "key": a })),
        ("kv/put", json!({})),
        ("kv/put", json!({ "key": a, "value": "+/8=", "unknown": [1, {}] })),
        ("kv/put", json!({ "key": a, "lease": 7 })),
        ("lease/grant", json!({ "TTL": 600, "ID": 7 })),
        ("kv/put", json!({ "key": a, "lease": 7, "prev_kv": true })),
        ("kv/txn", json!({ "compare": [compare], "success": success })),
        ("kv/txn", json!({ "compare": [{ "key": a, "target": "CREATE", "create_revision": 0 }] })),
        ("kv/range", json!({ "key": a, "range_end": "AA==", "sort_order": 2, "limit": 1 })),
        ("kv/range", json!({ "key": a, "revision": "99" })),
        ("lease/keepalive", json!({ "ID": "7" })),
        ("lease/keepalive", json!({ "ID": 8 })),
        ("kv/lease/leases", json!({})),
        ("lease/timetolive", json!({ "ID": 8 })),
        ("lock/lock", json!({ "name": b, "lease": 7 })),
        ("kv/deleterange", json!({ "key": a, "prev_kv": true })),
        ("kv/lease/revoke", json!({ "ID": 7 })),
        ("kv/compaction", json!({ "revision": 2 })),
    ];
    let mut client = HttpClient::http1(cluster).await;
    let mut responses = Vec::new();
    for (path, body) in calls {
        let (code, response) = client.call(path, &body).await;
        responses.push(json!([path, code, comparable(response)]));
    }
    let create = json!({ "key": a, "start_revision": 3, "filters": ["NOPUT"], "prev_kv": true });
    let mut lines = client.stream("watch", &json!({ "create_request": create })).await;
    for _ in 0..2 {
        responses.push(comparable(lines.next().await.unwrap()));
    }
    responses
}

#[tokio::test]
async fn json_responses_match_etcd() {
    let Some(etcd) = installed("etcd") else { return };
    let (ours, theirs) = tokio::join!(start(raft_server(), 1, &[]), start(&etcd, 1, &[]));
    let (found, expected) = tokio::join!(responses(&ours), responses(&theirs));
    for (found, expected) in found.iter().zip(&expected) {
        assert_eq!(found, expected);
    }
}
