//! Mutation-based fuzzing of valid requests. `RAFT_JSON_SEEDS=N` runs N seeds.

use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;
use test_support::{Cluster, TIME_LIMIT};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::{HttpClient, key, post, started};

/// Calls that complete without being cancelled.
const REQUESTS: [(&str, &str); 10] = [
    ("kv/put", r#"{"key":"YQ==","value":"Yg==","lease":0,"prev_kv":true}"#),
    ("kv/range", r#"{"key":"YQ==","range_end":"AA==","limit":"5","sort_order":"DESCEND"}"#),
    ("kv/deleterange", r#"{"key":"Yg==","range_end":"Yw==","prevKv":true}"#),
    ("kv/compaction", r#"{"revision":2,"physical":true}"#),
    (
        "kv/txn",
        r#"{"compare":[{"key":"YQ==","target":2,"mod_revision":0}],"failure":[{"request_txn":{"success":[{"request_put":{"key":"Yg=="}}]}}]}"#,
    ),
    ("lease/grant", r#"{"TTL":60,"ID":7}"#),
    ("lease/keepalive", r#"{"ID":7} {"ID":"8"}"#),
    ("kv/lease/timetolive", r#"{"ID":7,"keys":true}"#),
    ("election/proclaim", r#"{"leader":{"name":"YQ==","key":"YQ==","rev":1},"value":"YQ=="}"#),
    ("auth/authenticate", r#"{"name":"a\u00e9","password":""}"#),
];

/// Replacement values.
const VALUES: &str = r#"null true 0 -1 -0 1.5 1e999 9223372036854775807 -9223372036854775808 18446744073709551616
    "9223372036854775807" "-9223372036854775809" "" "=" "Y" "YQ=a" "-_8" "\ud800" "\u0000" [] [[]] [null] {} {"key":{}}"#;

const FRAMINGS: [&str; 10] = [
    "Content-Length: 5\r\nContent-Length: 6",
    "Content-Length: -1",
    "Content-Length: 99999999999999999999",
    "Content-Length: 18446744073709551000",
    "Content-Length: 1",
    "Transfer-Encoding: chunked",
    "Transfer-Encoding: chunked\r\nContent-Length: 3\r\n\r\nffffffffffffffffff",
    "Transfer-Encoding: gzip",
    "Expect: 100-continue\r\nGrpc-Timeout: 99999999H",
    "Upgrade: h2c\r\nConnection: Upgrade",
];

/// What a client does after its last byte.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Wait,
    Close,
}

/// Sends bytes on a new connection and returns all that arrives before the node closes it.
pub(super) async fn exchange(cluster: &Cluster, request: &[u8], ending: Ending) -> String {
    let mut socket = TcpStream::connect(cluster.client_address(1)).await.unwrap();
    // The node may reset the connection at any time.
    drop(socket.write_all(request).await);
    if ending == Ending::Close {
        drop(socket.shutdown().await);
    }
    let mut response = Vec::new();
    drop(timeout(TIME_LIMIT, socket.read_to_end(&mut response)).await.unwrap());
    String::from_utf8_lossy_owned(response)
}

fn mutate(random: &mut ChaCha8Rng, bytes: &mut Vec<u8>) {
    let at = random.random_range(0..=bytes.len());
    let end = bytes.len().min(at + random.random_range(0..12));
    let value =
        bytes[at..].iter().position(|&byte| byte == b':').map_or(at, |colon| at + colon + 1);
    let length = bytes[value..].iter().position(|byte| b",}".contains(byte)).unwrap_or(0);
    let depth = *[1, 31, 32, 33, 41, 43, 127, 3000].choose(random).unwrap();
    let (range, new): (_, Vec<u8>) = match random.random_range(0..12) {
        0 => (at..end, Vec::new()),
        1 => (at..bytes.len(), Vec::new()),
        2 => (at..bytes.len().min(at + 1), vec![random.random()]),
        3 => (at..at, bytes[at..end].repeat(depth)),
        4 => (value..value + length, ("[".repeat(depth) + &"]".repeat(depth)).into()),
        5 => (value..value + length, "9".repeat(depth).into()),
        6 => {
            bytes.extend(b"}]}".repeat(depth));
            (0..0, r#"{"success":[{"request_txn":"#.repeat(depth).into())
        }
        _ => {
            let values: Vec<&str> = VALUES.split_whitespace().collect();
            (value..value + length, (*values.choose(random).unwrap()).into())
        }
    };
    bytes.splice(range, new);
}

fn broken_head(random: &mut ChaCha8Rng, path: &str) -> Vec<u8> {
    let framing = FRAMINGS.choose(random).unwrap();
    let mut head = format!("POST /v3/{path} HTTP/1.1\r\n{framing}\r\n\r\n").into();
    if random.random() {
        mutate(random, &mut head);
    }
    head
}

/// Returns whether the call succeeded. A failure must be one short error that blames the request.
fn check(code: u16, text: &str, request: &str) -> bool {
    let parse = |line| serde_json::from_str::<Value>(line).unwrap_or_else(|_| panic!("{request}"));
    let values: Vec<Value> = text.lines().map(parse).collect();
    if code == 200 {
        assert!(values.iter().all(|value| value["error"].is_null()), "{request}: {text}");
        return true;
    }
    let [error] = &values[..] else { panic!("{request}: {code} {text}") };
    let message = error["message"].as_str().or(error["error"]["message"].as_str());
    assert!(message.is_some_and(|message| (5..200).contains(&message.len())), "{request}: {text}");
    // As in etcd, a proclamation without a leader has the code UNKNOWN.
    let is_unknown = error["code"] == 2;
    assert!([400, 404, 429].contains(&code) || is_unknown, "{request}: {code} {text}");
    false
}

#[tokio::test]
async fn mutated_requests_get_one_error_and_the_node_keeps_serving() {
    let cluster = started().await;
    for seed in 0..std::env::var("RAFT_JSON_SEEDS").map_or(1, |count| count.parse().unwrap()) {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let mut successes = 0;
        let mut clients = HttpClient::both(&cluster).await;
        for number in 0..400 {
            let (path, body) = *REQUESTS.choose(&mut random).unwrap();
            let mut body = body.as_bytes().to_vec();
            for _ in 0..random.random_range(1..3) {
                mutate(&mut random, &mut body);
            }
            let (code, text) = clients[number % 2].text(post(path, body.clone())).await;
            successes += u32::from(check(code, &text, &format!("seed {seed}, request {number}")));
            if number % 4 == 0 {
                let request = [broken_head(&mut random, path), body].concat();
                let response = exchange(&cluster, &request, Ending::Close).await;
                assert!(
                    !response.contains(r#""code":13"#),
                    "seed {seed}, request {number}: {response}"
                );
            }
        }
        assert!((10..300).contains(&successes), "seed {seed}: {successes} calls succeeded");
        assert_eq!(clients[0].call("kv/put", &key("last")).await.0, 200);
    }
    let log = cluster.log(1);
    assert!(!log.contains("panic"), "{log}");
}
