//! Differential testing: sends the same random requests to this server and to a real etcd, and
//! compares the full responses.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::path::Path;

use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::lease_client::LeaseClient;
use raft_api::etcd::request_op::Request as Op;
use raft_api::etcd::watch_client::WatchClient;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{
    DeleteRangeRequest, LeaseKeepAliveRequest, LeaseLeasesRequest, LeaseRevokeRequest,
    LeaseTimeToLiveRequest, PutRequest, RequestOp, ResponseHeader, TxnRequest, WatchCreateRequest,
    WatchRequest, WatchResponse,
};
use test_support::{TIME_LIMIT, connect};
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use super::requests::{Call, Generator, KEYS, OPERATIONS_MAX, REQUEST_BYTES_MAX};
use super::{installed, raft_server, start};

const ROUNDS: usize = 6;
const CALLS_PER_ROUND: usize = 200;
const WATCHES_PER_ROUND: usize = 20;

/// The test stops after this many differences.
const DIFFERENCES_MAX: usize = 12;

/// `RAFT_ETCD_SEEDS=N` runs N seeds.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn random_requests_match_etcd() {
    let Some(etcd) = installed("etcd") else { return };
    let seeds = std::env::var("RAFT_ETCD_SEEDS").map_or(2, |count| count.parse().unwrap());
    let mut errors = BTreeSet::new();
    for seed in 0..seeds {
        errors.extend(compare(&etcd, seed).await);
    }
    assert!(errors.len() >= 12, "the requests do not cause all errors: {errors:#?}");
}

/// Returns the errors that both servers returned.
async fn compare(etcd: &Path, seed: u64) -> BTreeSet<String> {
    let operations = format!("--max-txn-ops={OPERATIONS_MAX}");
    let flags =
        [&operations, &format!("--max-request-bytes={REQUEST_BYTES_MAX}"), "--unsafe-no-fsync"];
    let (our_cluster, their_cluster) =
        tokio::join!(start(raft_server(), 1, &flags), start(etcd, 1, &flags));
    let ours = connect(&our_cluster.client_address(1)).await;
    let theirs = connect(&their_cluster.client_address(1)).await;
    let mut generator = Generator::new(seed, version(etcd));
    let mut errors = BTreeSet::new();
    let mut differences = Vec::new();
    for _ in 0..ROUNDS {
        for _ in 0..CALLS_PER_ROUND {
            let call = generator.call();
            let (found, expected) = tokio::join!(send(&ours, &call), send(&theirs, &call));
            differences.extend(difference(&generator, &call, &found, &expected));
            assert!(differences.len() < DIFFERENCES_MAX, "seed {seed}\n{}", differences.concat());
            match expected {
                Ok((revision, _)) => generator.on_success(&call, revision),
                Err(error) => {
                    errors.insert(error);
                }
            }
        }
        let watches: Vec<_> = (0..WATCHES_PER_ROUND).map(|_| generator.watch()).collect();
        let (found, expected) = tokio::join!(watch(&ours, &watches), watch(&theirs, &watches));
        for ((mut found, mut expected), watch) in found.into_iter().zip(expected).zip(&watches) {
            hide_documented_differences(&mut found, &mut expected);
            let at = found.iter().zip(&expected).take_while(|(one, other)| one == other).count();
            differences.extend(difference(&generator, watch, &found.get(at), &expected.get(at)));
        }
        // `watch` has put all keys and deleted them again.
        generator.revision += 2;
    }
    assert!(differences.is_empty(), "seed {seed}\n{}", differences.concat());
    assert!(generator.revision > 150, "too few writes succeeded: {}", generator.revision);
    errors
}

/// etcd reads `prev_kv` at the previous revision. It therefore skips an earlier change in the same
/// transaction.
fn hide_documented_differences(ours: &mut [WatchResponse], theirs: &mut [WatchResponse]) {
    let pairs = ours.iter_mut().zip(theirs);
    for (ours, theirs) in
        pairs.flat_map(|(one, other)| one.events.iter_mut().zip(&mut other.events))
    {
        let revision = ours.kv.as_ref().unwrap().mod_revision;
        let is_second =
            ours.prev_kv.as_ref().is_some_and(|previous| previous.mod_revision == revision);
        if is_second {
            ours.prev_kv = None;
            theirs.prev_kv = None;
        }
    }
}

fn difference<T: Debug + PartialEq>(
    Generator { revision, compacted, .. }: &Generator,
    request: &impl Debug,
    found: &T,
    expected: &T,
) -> Option<String> {
    let context = format!("at revision {revision}, compacted at {compacted}");
    (found != expected)
        .then(|| format!("{context}: {request:?}\nours: {found:?}\netcd: {expected:?}\n"))
}

fn version(etcd: &Path) -> [u32; 3] {
    let output = std::process::Command::new(etcd).arg("--version").output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let mut numbers =
        text.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse().ok());
    [(); 3].map(|()| numbers.next().unwrap())
}

/// Reduces the IDs and the term to whether they are set, and returns the revision.
fn anonymize(header: &mut Option<ResponseHeader>) -> i64 {
    let header = header.as_mut().expect("each response has a header");
    for number in [&mut header.cluster_id, &mut header.member_id, &mut header.raft_term] {
        *number = (*number).min(1);
    }
    header.revision
}

/// Returns the revision and the formatted response, or the error's code and message.
async fn send(channel: &Channel, call: &Call) -> Result<(i64, String), String> {
    let result = timeout(TIME_LIMIT, execute(channel, call.clone())).await.unwrap();
    result.map_err(|status| format!("{:?}: {}", status.code(), status.message()))
}

async fn execute(channel: &Channel, call: Call) -> Result<(i64, String), Status> {
    macro_rules! shown {
        ($response:expr) => {{
            let mut response = $response;
            Ok((anonymize(&mut response.header), format!("{response:?}")))
        }};
    }
    let mut kv = KvClient::new(channel.clone());
    let mut leases = LeaseClient::new(channel.clone());
    match call {
        Call::Range(request) => shown!(kv.range(request).await?.into_inner()),
        Call::Put(request) => shown!(kv.put(request).await?.into_inner()),
        Call::Delete(request) => shown!(kv.delete_range(request).await?.into_inner()),
        Call::Txn(request) => shown!(kv.txn(request).await?.into_inner()),
        Call::Compact(request) => shown!(kv.compact(request).await?.into_inner()),
        Call::Grant(request) => shown!(leases.lease_grant(request).await?.into_inner()),
        Call::Revoke(id) => {
            shown!(leases.lease_revoke(LeaseRevokeRequest { id }).await?.into_inner())
        }
        Call::KeepAlive(id) => {
            let requests = stream::iter([LeaseKeepAliveRequest { id }]);
            shown!(leases.lease_keep_alive(requests).await?.into_inner().message().await?.unwrap())
        }
        Call::TimeToLive(id, keys) => {
            let request = LeaseTimeToLiveRequest { id, keys };
            let mut response = leases.lease_time_to_live(request).await?.into_inner();
            // The remaining time depends on the clock, and etcd lists keys and leases in any order.
            response.ttl = response.ttl.signum();
            response.keys.sort();
            shown!(response)
        }
        Call::Leases => {
            let mut response = leases.lease_leases(LeaseLeasesRequest {}).await?.into_inner();
            response.leases.sort_by_key(|lease| lease.id);
            shown!(response)
        }
    }
}

async fn next(responses: &mut Streaming<WatchResponse>) -> WatchResponse {
    timeout(TIME_LIMIT, responses.message()).await.unwrap().unwrap().unwrap()
}

/// Puts all keys and deletes them again. Returns the revision of the deletion.
async fn change_all_keys(channel: &Channel) -> i64 {
    let put = |key| PutRequest { key: Bytes::from_static(key), ..PutRequest::default() };
    let success = KEYS.map(|key| RequestOp { request: Some(Op::RequestPut(put(key))) }).into();
    send(channel, &Call::Txn(TxnRequest { success, ..TxnRequest::default() })).await.unwrap();
    let all = DeleteRangeRequest { key: "\0".into(), range_end: "\0".into(), prev_kv: false };
    let (revision, _) = send(channel, &Call::Delete(all)).await.unwrap();
    revision
}

/// Opens the watches in one stream, changes all keys, and returns what each watch has received up
/// to that change. Each event gets its own response, because a server may group revisions in any
/// way.
async fn watch(channel: &Channel, watches: &[WatchCreateRequest]) -> Vec<Vec<WatchResponse>> {
    let create =
        |request| WatchRequest { request_union: Some(RequestUnion::CreateRequest(request)) };
    let requests: Vec<_> = watches.iter().cloned().map(create).collect();
    let requests = stream::iter(requests).chain(stream::pending());
    let mut client = WatchClient::new(channel.clone());
    let mut responses = client.watch(requests).await.unwrap().into_inner();
    let mut received = Vec::new();
    let mut open = BTreeMap::new();
    let mut last = i64::MAX;
    while received.len() < watches.len() || !open.is_empty() {
        let mut response = next(&mut responses).await;
        anonymize(&mut response.header);
        if response.created {
            if !response.canceled {
                open.insert(response.watch_id, received.len());
            }
            received.push(vec![response]);
            if received.len() == watches.len() {
                last = change_all_keys(channel).await;
            }
            continue;
        }
        let position = open[&response.watch_id];
        let omits_deletions = watches[position].filters == [1];
        let end = if omits_deletions { last - 1 } else { last };
        if response.canceled {
            received[position].push(response.clone());
            open.remove(&response.watch_id);
        }
        for event in response.events {
            let revision = event.kv.as_ref().unwrap().mod_revision;
            received[position].push(WatchResponse { events: vec![event], ..Default::default() });
            if revision == end {
                open.remove(&response.watch_id);
            }
        }
    }
    received
}
