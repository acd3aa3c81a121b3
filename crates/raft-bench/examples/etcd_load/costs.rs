//! Measures the CPU time of single operations on a large store. The cost of an operation must not
//! grow with unrelated keys, changes or watchers.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::try_join_all;
use nix::time::clock_getcpuclockid;
use nix::unistd::Pid;
use raft_api::etcd::compare::{CompareTarget, TargetUnion};
use raft_api::etcd::request_op::Request as Op;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{
    Compare, PutRequest, PutResponse, RangeRequest, RangeResponse, RequestOp, TxnRequest,
    TxnResponse, WatchCreateRequest, WatchRequest,
};
use raft_kv::prefix_end;
use raft_rpc::BidiStream;
use raft_rpc::client::Channel;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::{Failure, MESSAGE_BYTES_MAX, call, connect, receive};

/// Each operation is repeated for at least this long.
const DURATION_MIN: Duration = Duration::from_millis(300);

/// The number of concurrent requests.
const CLIENTS: u32 = 50;

/// The keys that `prepare` writes, in order. A million changes follow the first mark, and 110 000
/// the second.
const SMALL: Keys = Keys { prefix: "cost/small/", count: 10_000, value_bytes: 256 };
const CHANGING: Keys = Keys { prefix: "cost/changing/", count: 10_000, value_bytes: 32 };
const FIRST_MARK: &str = "cost/mark/1";
const SECOND_MARK: &str = "cost/mark/2";
const LARGE: Keys = Keys { prefix: "cost/large/", count: 100_000, value_bytes: 256 };
const LAST_MARK: &str = "cost/mark/3";

const WRITTEN: Keys = Keys { prefix: "cost/written/", count: CLIENTS, value_bytes: 256 };
const PODS: Keys = Keys { prefix: "cost/pods/", count: CLIENTS, value_bytes: 4200 };

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum Operation {
    /// Writes the keys for all other operations into an empty store.
    Prepare,
    /// A get of a current value.
    Get,
    /// A get of a value from a million changes ago.
    GetOld,
    /// A list of 10 000 keys in pages of 500.
    List,
    /// The same for 100 000 keys.
    ListLarge,
    /// A list of 10 000 keys from 110 000 changes ago.
    ListOld,
    /// One of 200 watch streams that resume 110 000 changes ago.
    Resume,
    /// A put.
    Put,
    /// A put with 10 000 watchers on other ranges.
    PutBesideWatchers,
    /// A Kubernetes transaction, which compares a revision and puts 4 KB.
    Update,
    /// A second without requests, with 5 000 watch streams.
    Idle,
}

#[derive(Clone, Copy)]
struct Keys {
    prefix: &'static str,
    count: u32,
    value_bytes: usize,
}

impl Keys {
    fn key(self, number: u32) -> Bytes {
        format!("{}{:06}", self.prefix, number % self.count).into()
    }

    fn put(self, number: u32) -> PutRequest {
        let value = vec![b'x'; self.value_bytes].into();
        PutRequest { key: self.key(number), value, ..PutRequest::default() }
    }
}

/// Measures the operation on the member at `endpoint`, whose process ID is `pid`.
pub(crate) async fn measure(
    endpoint: &str,
    pid: i32,
    operation: Operation,
) -> Result<Value, Failure> {
    let member = &connect(endpoint).await?;
    let _streams = match operation {
        Operation::Prepare => return prepare(member).await.map(|()| json!({ "passed": true })),
        Operation::PutBesideWatchers => watch_other_ranges(endpoint, 10, 1000).await?,
        Operation::Idle => watch_other_ranges(endpoint, 5000, 1).await?,
        _ => Vec::new(),
    };
    let first = revision_of(member, FIRST_MARK).await?;
    let second = revision_of(member, SECOND_MARK).await?;
    let cpu_before = cpu_time_when_idle(pid).await?;
    let started_at = Instant::now();
    let mut count = 0;
    while started_at.elapsed() < DURATION_MIN {
        let numbers = count..count + CLIENTS;
        count += match operation {
            Operation::Prepare => unreachable!("handled above"),
            Operation::Get => {
                run_all(numbers.map(|number| get(member, CHANGING.key(number), 0))).await?
            }
            Operation::GetOld => {
                run_all(numbers.map(|number| get(member, CHANGING.key(number), first))).await?
            }
            Operation::List => run_all([list(member, SMALL, 0)]).await?,
            Operation::ListLarge => run_all([list(member, LARGE, 0)]).await?,
            Operation::ListOld => run_all([list(member, SMALL, second)]).await?,
            Operation::Resume => run_all((0..200).map(|_| resume(member, second))).await?,
            Operation::Put | Operation::PutBesideWatchers => {
                run_all(numbers.map(|number| put(member, WRITTEN.put(number)))).await?
            }
            Operation::Update => {
                10 * run_all(numbers.map(|number| update(member, number, 10))).await?
            }
            Operation::Idle => sleep_seconds(2).await,
        };
    }
    let cpu_per_op = cpu_time(pid)?.saturating_sub(cpu_before) / count;
    Ok(json!({ "passed": true, "operations": count, "cpu_us": cpu_per_op.as_secs_f64() * 1e6 }))
}

/// Runs operations concurrently, and returns their count.
async fn run_all<T>(
    operations: impl IntoIterator<Item = impl Future<Output = Result<T, Failure>>>,
) -> Result<u32, Failure> {
    Ok(try_join_all(operations).await?.len().try_into()?)
}

async fn sleep_seconds(seconds: u32) -> u32 {
    sleep(Duration::from_secs(seconds.into())).await;
    seconds
}

fn cpu_time(pid: i32) -> Result<Duration, Failure> {
    Ok(clock_getcpuclockid(Pid::from_raw(pid))?.now()?.into())
}

/// Waits until the process has finished the work for earlier requests.
async fn cpu_time_when_idle(pid: i32) -> Result<Duration, Failure> {
    const INTERVAL: Duration = Duration::from_millis(50);
    loop {
        let before = cpu_time(pid)?;
        sleep(INTERVAL).await;
        let now = cpu_time(pid)?;
        if now < before + INTERVAL / 10 {
            return Ok(now);
        }
    }
}

async fn prepare(member: &Channel) -> Result<(), Failure> {
    let mark =
        |key: &'static str| put(member, PutRequest { key: key.into(), ..PutRequest::default() });
    fill(member, SMALL, 1).await?;
    fill(member, CHANGING, 1).await?;
    mark(FIRST_MARK).await?;
    fill(member, CHANGING, 89).await?;
    mark(SECOND_MARK).await?;
    fill(member, CHANGING, 1).await?;
    fill(member, LARGE, 1).await?;
    mark(LAST_MARK).await
}

/// Writes each key several times, with 100 keys in a transaction.
async fn fill(member: &Channel, keys: Keys, times: u32) -> Result<(), Failure> {
    let write = |number: u32| {
        let puts = (100 * number..100 * (number + 1)).map(|key| Op::RequestPut(keys.put(key)));
        txn(member, TxnRequest { success: puts.map(op).collect(), ..TxnRequest::default() })
    };
    for first in (0..times * keys.count / 100).step_by(10) {
        run_all((first..first + 10).map(write)).await?;
    }
    Ok(())
}

fn op(request: Op) -> RequestOp {
    RequestOp { request: Some(request) }
}

async fn put(member: &Channel, request: PutRequest) -> Result<(), Failure> {
    call::<PutResponse>(member, "/etcdserverpb.KV/Put", request).await.map(drop)
}

async fn range(member: &Channel, request: RangeRequest) -> Result<RangeResponse, Failure> {
    call(member, "/etcdserverpb.KV/Range", request).await
}

async fn txn(member: &Channel, request: TxnRequest) -> Result<TxnResponse, Failure> {
    call(member, "/etcdserverpb.KV/Txn", request).await
}

/// Returns the revision of the key's last change up to this revision.
async fn get(member: &Channel, key: Bytes, revision: i64) -> Result<i64, Failure> {
    let current = range(member, RangeRequest { key, revision, ..RangeRequest::default() }).await?;
    Ok(current.kvs.first().ok_or("key not found: run `prepare` first")?.mod_revision)
}

async fn revision_of(member: &Channel, mark: &'static str) -> Result<i64, Failure> {
    get(member, mark.into(), 0).await
}

/// Reads all pages at the revision of the first, as Kubernetes does.
async fn list(member: &Channel, keys: Keys, revision: i64) -> Result<(), Failure> {
    let mut request = RangeRequest {
        key: keys.prefix.into(),
        range_end: prefix_end(keys.prefix.as_bytes()),
        revision,
        limit: 500,
        ..RangeRequest::default()
    };
    let mut count = 0;
    loop {
        let page = range(member, request.clone()).await?;
        count += u32::try_from(page.kvs.len())?;
        if !page.more {
            break;
        }
        let Some(last) = page.kvs.last() else { break };
        request.key = [&last.key[..], b"\0"].concat().into();
        if request.revision == 0 {
            request.revision = page.header.unwrap_or_default().revision;
        }
    }
    if count == keys.count { Ok(()) } else { Err(format!("a list has {count} keys").into()) }
}

/// Reads a key, and updates it several times.
async fn update(member: &Channel, number: u32, times: u32) -> Result<(), Failure> {
    let key = PODS.key(number);
    let read = RangeRequest { key: key.clone(), ..RangeRequest::default() };
    let current = range(member, read.clone()).await?;
    let mut revision = current.kvs.first().map_or(0, |kv| kv.mod_revision);
    for _ in 0..times {
        let unchanged = Compare {
            key: key.clone(),
            target: CompareTarget::Mod.into(),
            target_union: Some(TargetUnion::ModRevision(revision)),
            ..Compare::default()
        };
        let request = TxnRequest {
            compare: vec![unchanged],
            success: vec![op(Op::RequestPut(PODS.put(number)))],
            failure: vec![op(Op::RequestRange(read.clone()))],
        };
        let response = txn(member, request).await?;
        revision = match response.header {
            Some(header) if response.succeeded => header.revision,
            _ => return Err("a comparison failed".into()),
        };
    }
    Ok(())
}

/// Opens a stream, and waits until its watchers exist.
async fn watch(member: &Channel, watchers: Vec<WatchCreateRequest>) -> Result<BidiStream, Failure> {
    let mut stream =
        member.open_stream("/etcdserverpb.Watch/Watch".parse()?, MESSAGE_BYTES_MAX).await?;
    let count = watchers.len();
    for create in watchers {
        stream.put(&WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) });
    }
    stream.flush().await.or(Err("the stream was closed"))?;
    for _ in 0..count {
        receive(&mut stream).await?;
    }
    Ok(stream)
}

/// Watches a quiet key from an old revision on, until its only event arrives.
async fn resume(member: &Channel, start_revision: i64) -> Result<(), Failure> {
    let create = WatchCreateRequest { key: LAST_MARK.into(), start_revision, ..Default::default() };
    let events = receive(&mut watch(member, vec![create]).await?).await?.events;
    if events.len() == 1 { Ok(()) } else { Err("a watcher received unexpected events".into()) }
}

/// Opens streams whose watchers receive no events. Their ranges are not prefixes, and sort before
/// all written keys.
async fn watch_other_ranges(
    endpoint: &str,
    streams: u32,
    watchers: u32,
) -> Result<Vec<(Channel, Vec<BidiStream>)>, Failure> {
    let watcher = |number: u32| {
        let [key, range_end] = ["a", "z"].map(|last| format!("cost/idle/{number:06}{last}").into());
        WatchCreateRequest { key, range_end, ..WatchCreateRequest::default() }
    };
    let mut connections = Vec::new();
    for first in (0..streams).step_by(100) {
        let member = connect(endpoint).await?;
        let open = |stream: u32| {
            watch(&member, (stream * watchers..(stream + 1) * watchers).map(watcher).collect())
        };
        let opened = try_join_all((first..streams.min(first + 100)).map(open)).await?;
        connections.push((member, opened));
    }
    Ok(connections)
}
