//! `KV` calls on an in-memory node: permissions, limits, and waiting for a leader or for memory.

use std::time::Duration;

use raft_kv::messages::{
    CompactionRequest, Compare, DeleteRangeRequest, PutRequest, PutResponse, RangeRequest,
    RangeResponse, RequestOp, ResponseHeader, TxnResponse,
};
use raft_kv::{MACHINE_VERSION_MAX, prefix_end};
use tokio::time::timeout;

use super::*;
use crate::backend::LONG_READ_STEPS;
use crate::testing::{CLUSTER_ID, Fixture, MEMBER_ID};

const DENIED: CallError = CallError::Store(StoreError::PermissionDenied);

/// Long enough for a call that does not wait.
const MOMENT: Duration = Duration::from_millis(50);

fn call(fixture: &Fixture) -> KvCall {
    let connection = ResponseBudget::shared(1 << 20);
    let encoder = Encoder { backend: fixture.backend.clone(), connection, reserved: None };
    let deadline = Instant::now() + Duration::from_mins(1);
    KvCall {
        encoder,
        identity: Identity::Node,
        client: Arc::default(),
        deadline: deadline.into(),
        requires_leader: false,
        serializable_freshness: Freshness::Serializable,
    }
}

impl KvCall {
    async fn send(&self, method: KvMethod, message: &impl Message) -> Result<Bytes, CallError> {
        match self.serve(method, message.encode_to_vec().into(), &mut Permit::default()).await? {
            Reply::Message(message) => Ok(message),
            Reply::Scan(_) => panic!("the response is not buffered"),
        }
    }
}

fn decoded<M: Message + Default>(framed: &Bytes) -> M {
    M::decode(&framed[5..]).unwrap()
}

fn put(key: &'static str, len: usize) -> PutRequest {
    PutRequest { key: key.into(), value: vec![7; len].into(), ..PutRequest::default() }
}

fn prefix(key: &'static str) -> RangeRequest {
    RangeRequest { key: key.into(), range_end: prefix_end(key.as_bytes()), ..Default::default() }
}

fn txn(success: Vec<Op>, failure: Vec<Op>) -> TxnRequest {
    let ops = |ops: Vec<Op>| ops.into_iter().map(|op| RequestOp { request: Some(op) }).collect();
    TxnRequest { compare: Vec::new(), success: ops(success), failure: ops(failure) }
}

fn read_txn(key: &'static str) -> TxnRequest {
    txn(vec![Op::RequestRange(prefix(key))], vec![])
}

#[tokio::test]
async fn responses_have_complete_headers() {
    let fixture = Fixture::start();
    let call = call(&fixture);
    let header =
        ResponseHeader { cluster_id: CLUSTER_ID, member_id: MEMBER_ID, revision: 2, raft_term: 1 };
    let written: PutResponse = decoded(&call.send(KvMethod::Put, &put("a", 1)).await.unwrap());
    let read: RangeResponse = decoded(&call.send(KvMethod::Range, &prefix("a")).await.unwrap());
    assert_eq!((written.header, read.header, read.count), (Some(header), Some(header), 1));
}

#[tokio::test]
async fn restricted_client_uses_only_its_keys() {
    let fixture = Fixture::start();
    fixture.node.put("secret", "1");
    let permissions = Rights::limited(&["web/", "shared/"], &["web/", "inbox/"]);
    let call = KvCall { identity: Identity::Listed(permissions), ..call(&fixture) };
    let read = |key| Op::RequestRange(prefix(key));
    let write = |key| Op::RequestPut(put(key, 1));
    let compare = vec![Compare { key: "secret".into(), ..Compare::default() }];
    let delete = |range_end: &'static str| DeleteRangeRequest {
        key: "web/".into(),
        range_end: range_end.into(),
        prev_kv: false,
    };
    let rejected = [
        call.send(KvMethod::Range, &prefix("web")).await,
        call.send(KvMethod::Range, &prefix("inbox/")).await,
        call.send(KvMethod::RangeStream, &prefix("inbox/")).await,
        call.send(KvMethod::Put, &put("shared/a", 1)).await,
        call.send(KvMethod::Put, &PutRequest { prev_kv: true, ..put("inbox/a", 1) }).await,
        call.send(KvMethod::DeleteRange, &delete("\0")).await,
        call.send(KvMethod::Compact, &CompactionRequest { revision: 2, physical: false }).await,
        call.send(KvMethod::Txn, &txn(vec![read("web/")], vec![read("secret")])).await,
        call.send(KvMethod::Txn, &txn(vec![write("web/a")], vec![write("secret")])).await,
        call.send(KvMethod::Txn, &txn(vec![Op::RequestTxn(txn(vec![read("s")], vec![]))], vec![]))
            .await,
        call.send(KvMethod::Txn, &TxnRequest { compare, ..TxnRequest::default() }).await,
    ];
    assert!(rejected.iter().all(|result| *result == Err(DENIED)), "{rejected:?}");
    assert_eq!(fixture.node.store().revision(), 2, "the secret is the only write");
    assert_eq!(fixture.node.store().compacted(), -1, "the store was never compacted");
    call.send(KvMethod::Range, &prefix("shared/")).await.unwrap();
    call.send(KvMethod::RangeStream, &prefix("shared/")).await.unwrap();
    call.send(KvMethod::Put, &put("inbox/a", 1)).await.unwrap();
    call.send(KvMethod::DeleteRange, &delete("web0")).await.unwrap();
    call.send(KvMethod::Txn, &txn(vec![write("web/a")], vec![read("shared/")])).await.unwrap();
}

#[tokio::test]
async fn request_beyond_a_limit_is_rejected() {
    let fixture = Fixture::with(|settings| {
        settings.request_bytes_max = 100;
        settings.operations_max = 2;
    });
    let call = call(&fixture);
    assert_eq!(put("a", 95).encoded_len(), 100);
    call.send(KvMethod::Put, &put("a", 95)).await.unwrap();
    assert_eq!(call.send(KvMethod::Put, &put("a", 96)).await, Err(NodeError::TooLarge.into()));
    for op in [Op::RequestRange(prefix("a")), Op::RequestDeleteRange(DeleteRangeRequest::default())]
    {
        let rejected = call.send(KvMethod::Txn, &txn(vec![op; 3], vec![])).await;
        assert_eq!(rejected, Err(StoreError::TooManyOperations.into()));
    }
    let message = Bytes::from_static(b"\x12\x7f");
    let malformed = call.serve(KvMethod::Txn, message, &mut Permit::default()).await;
    assert_eq!(malformed.map(drop), Err(StoreError::Malformed.into()));
}

#[tokio::test]
async fn a_transaction_charges_its_operations_to_its_permit() {
    let fixture = Fixture::with(|_| ());
    let call = call(&fixture);
    let max = raft_rpc::CALL_BYTES + 2 * OPERATION_BYTES;
    let budget = raft_rpc::RequestBudget::new(max.into(), 0.into());
    for (count, expected) in [(2, Ok(())), (3, Err(NodeError::Overloaded.into()))] {
        let compare = vec![Compare { key: "a".into(), ..Compare::default() }; count];
        let message = TxnRequest { compare, ..TxnRequest::default() }.encode_to_vec();
        let mut permit = budget.admit(0).unwrap();
        assert_eq!(
            call.serve(KvMethod::Txn, message.into(), &mut permit).await.map(drop),
            expected
        );
    }
}

#[tokio::test]
async fn long_read_runs_on_its_thread_within_the_budget() {
    let fixture = Fixture::with(|settings| settings.response_bytes_max = (1 << 20).into());
    for key in 0..3000 {
        fixture.node.put(&format!("a{key}"), "1");
        fixture.node.put(&format!("b{key}"), &"1".repeat(400));
    }
    let call = call(&fixture);
    let read: RangeResponse = decoded(&call.send(KvMethod::Range, &prefix("a")).await.unwrap());
    assert_eq!(read.kvs.len(), 3000);
    let rejected = call.send(KvMethod::Txn, &read_txn("b")).await;
    assert_eq!(rejected, Err(NodeError::ReadTooLarge.into()));
    assert!(fixture.node.failed_reads.lock()[0].contains("storage.memory"));

    for (key, is_long) in [("a1234", false), ("a", true)] {
        let read = move |store: &Store, budget| {
            store.range(&prefix(key), budget).map(|_| std::thread::current())
        };
        let thread =
            fixture.backend.read(Freshness::Applied, call.deadline.response, read).await.unwrap();
        assert_eq!(thread.name() == Some("reads"), is_long);
    }
}

#[tokio::test]
async fn medium_read_does_not_wait_for_a_long_read() {
    let fixture = Fixture::start();
    fixture.node.put("large", &"1".repeat(300_000));
    let call = call(&fixture);
    let (release, released) = std::sync::mpsc::channel();
    let (start, mut has_started) = tokio::sync::mpsc::channel(1);
    let long = move |_: &Store, budget: ReadBudget| {
        if budget.steps < LONG_READ_STEPS {
            return Err(StoreError::ReadsTooMuch);
        }
        start.try_send(()).unwrap();
        Ok(released.recv())
    };
    let medium = async {
        has_started.recv().await;
        call.send(KvMethod::Range, &prefix("large")).await.unwrap();
        release.send(()).unwrap();
    };
    let (long, ()) = tokio::join!(
        fixture.backend.read(Freshness::Applied, call.deadline.response, long),
        medium
    );
    long.unwrap().unwrap();
}

/// Unread responses apply backpressure to reads and to write responses, but the write runs only
/// once.
#[tokio::test]
async fn response_waits_for_memory() {
    let fixture = Fixture::start();
    let call = call(&fixture);
    call.send(KvMethod::Put, &put("a", 600_000)).await.unwrap();
    let read = prefix("a");
    let swap = PutRequest { prev_kv: true, ..put("a", 600_000) };
    let unread = call.send(KvMethod::Range, &read).await.unwrap();
    let mut reading = Box::pin(call.send(KvMethod::Range, &read));
    timeout(MOMENT, &mut reading).await.unwrap_err();
    let mut writing = Box::pin(call.send(KvMethod::Put, &swap));
    timeout(MOMENT, &mut writing).await.unwrap_err();
    drop(unread);
    assert_eq!(decoded::<RangeResponse>(&reading.await.unwrap()).kvs[0].version, 2);
    assert_eq!(decoded::<PutResponse>(&writing.await.unwrap()).prev_kv.unwrap().version, 1);
    assert_eq!(fixture.node.store().revision(), 3);
}

#[tokio::test(start_paused = true)]
async fn read_behind_unread_responses_times_out_like_etcd_and_logs_the_cause() {
    let fixture = Fixture::start();
    fixture.node.put("a", &"1".repeat(10_000));
    let call = call(&fixture);
    let _unread = call.encoder.connection.take(1 << 20).await;
    assert_eq!(call.send(KvMethod::Range, &prefix("a")).await, Err(NodeError::TimedOut.into()));
    assert_eq!(*fixture.node.failed_reads.lock(), [UNREAD_RESPONSES]);
}

#[tokio::test]
async fn only_serializable_reads_work_without_a_leader() {
    let fixture = Fixture::start();
    fixture.node.set_leader(None);
    let call = KvCall { deadline: Instant::now().into(), ..call(&fixture) };
    let strict = prefix("a");
    let weak = RangeRequest { serializable: true, ..prefix("a") };
    let txn_of = |ranges: &[&RangeRequest]| {
        txn(ranges.iter().map(|&range| Op::RequestRange(range.clone())).collect(), vec![])
    };
    call.send(KvMethod::Range, &weak).await.unwrap();
    let read: TxnResponse = decoded(&call.send(KvMethod::Txn, &txn_of(&[&weak])).await.unwrap());
    assert_eq!(read.responses.len(), 1);
    let no_leader = Err(NodeError::NoLeader.into());
    assert_eq!(call.send(KvMethod::Range, &strict).await, no_leader);
    assert_eq!(call.send(KvMethod::Txn, &txn_of(&[&weak, &strict])).await, no_leader);
    assert_eq!(call.send(KvMethod::Txn, &txn_of(&[])).await, no_leader);
}

#[tokio::test]
async fn call_with_hasleader_survives_only_a_short_election() {
    let weak = RangeRequest { serializable: true, ..prefix("a") };
    let fixture = Fixture::with(|settings| settings.election_timeout = Duration::from_mins(1));
    let waiting_call = KvCall { requires_leader: true, ..call(&fixture) };
    fixture.node.set_leader(None);
    let mut reading = Box::pin(waiting_call.send(KvMethod::Range, &weak));
    timeout(MOMENT, &mut reading).await.unwrap_err();
    fixture.node.set_leader(Some(2));
    reading.await.unwrap();

    let fixture = Fixture::with(|settings| settings.election_timeout = Duration::from_millis(1));
    let call = KvCall { requires_leader: true, ..call(&fixture) };
    fixture.node.set_leader(None);
    assert_eq!(call.send(KvMethod::Range, &weak).await, Err(NodeError::NoLeader.into()));
    assert!(Instant::now() < call.deadline.response);
}

#[tokio::test]
async fn call_waits_for_the_state_machine_version_only_in_a_new_cluster() {
    let fixture = Fixture::bootstrapping(|_| ());
    let new = call(&fixture);
    let put = put("a", 1);
    let mut writing = Box::pin(new.send(KvMethod::Put, &put));
    timeout(MOMENT, &mut writing).await.unwrap_err();
    fixture.node.change(|store| store.use_version(MACHINE_VERSION_MAX));
    writing.await.unwrap();

    let fixture = Fixture::bootstrapping(|_| ());
    // The node applies an entry that does not set the state machine version, so its cluster is no
    // longer new.
    fixture.node.change(|_| ());
    let old = call(&fixture);
    let not_upgraded = Err(StoreError::NotUpgraded.into());
    assert_eq!(old.send(KvMethod::Put, &put).await, not_upgraded);
    assert_eq!(old.send(KvMethod::Range, &prefix("a")).await, not_upgraded);
}

#[tokio::test]
async fn node_low_on_memory_rejects_only_large_transactions() {
    let fixture = Fixture::start();
    let call = call(&fixture);
    for key in ["a", "aa", "b"] {
        call.send(KvMethod::Put, &put(key, 200_000)).await.unwrap();
    }
    let short = Err(CallError::Node(NodeError::ShortOfMemory));
    // The prefix "a" holds 400 000 bytes, and encoding a response takes twice its size.
    for (free, expected) in [(0, short), (700_000, short), (900_000, Ok(()))] {
        fixture.node.free_memory.store(free, std::sync::atomic::Ordering::Relaxed);
        assert_eq!(call.send(KvMethod::Txn, &read_txn("a")).await.map(drop), expected);
        call.send(KvMethod::Txn, &read_txn("b")).await.unwrap();
    }
}
