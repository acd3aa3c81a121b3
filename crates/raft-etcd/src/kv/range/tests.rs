//! Ranges that exceed the response budget, and clients that read them slowly.

use std::sync::atomic::Ordering;

use bytes::Buf as _;
use futures_util::stream::{self, BoxStream, StreamExt as _, TryStreamExt as _};
use prost::Message;
use raft_api::etcd::RangeStreamResponse;
use raft_kv::Command;
use raft_kv::auth::Identity;
use raft_kv::messages::{CompactionRequest, DeleteRangeRequest, RangeResponse};
use raft_kv::request::Request;
use raft_rpc::ResponseBudget;
use raft_rpc::server::ResponseBody;
use test_support::until;
use tokio::time::timeout;
use tonic::codegen::http::HeaderMap;

use super::*;
use crate::testing::Fixture;

type Body = BoxStream<'static, Result<Bytes, Status>>;

/// A node with 4 MB in small and large values, and a budget for two scans.
fn filled() -> Fixture {
    let fixture = Fixture::with(|settings| settings.response_bytes_max = (3 << 20).into());
    for key in 0..200 {
        let length = if key % 20 == 0 { 200_000 } else { 10_000 };
        fixture.node.put(&format!("k{key:03}"), &(key % 10).to_string().repeat(length));
    }
    fixture
}

fn all() -> RangeRequest {
    RangeRequest { key: "k".into(), range_end: "l".into(), ..RangeRequest::default() }
}

fn delete_all(fixture: &Fixture) {
    let RangeRequest { key, range_end, .. } = all();
    let delete = DeleteRangeRequest { key, range_end, prev_kv: false };
    fixture.node.apply(&Request::DeleteRange(delete)).unwrap();
    let compact = CompactionRequest { revision: fixture.node.put("z", ""), physical: true };
    fixture.node.apply(&Request::Compact(compact)).unwrap();
}

fn expected(fixture: &Fixture, range: &RangeRequest) -> RangeResponse {
    let mut response = fixture.node.store().range(range, ReadBudget::UNLIMITED).unwrap();
    fixture.backend.fill_header(&mut response.header);
    response
}

async fn open(fixture: &Fixture, method: KvMethod, range: RangeRequest) -> Result<Body, Status> {
    let call = fixture.backend.kv_call(
        method,
        &HeaderMap::new(),
        &Identity::Node,
        &Arc::default(),
        Duration::ZERO,
    );
    Ok(
        match call
            .serve(
                range.encode_to_vec().into(),
                raft_rpc::Permit::default(),
                ResponseBudget::shared(1 << 20),
            )
            .await?
        {
            ResponseBody::Message(message) => stream::iter([Ok(message)]).boxed(),
            ResponseBody::Chunks(chunks) => chunks,
        },
    )
}

async fn read<M: Message + Default>(body: Body) -> Result<Vec<M>, Status> {
    let mut bytes = Bytes::from(body.try_collect::<Vec<_>>().await?.concat());
    let mut messages = Vec::new();
    while bytes.try_get_u8().is_ok() {
        let length = bytes.get_u32() as usize;
        messages.push(M::decode(bytes.split_to(length)).unwrap());
    }
    Ok(messages)
}

/// The number of `RangeStream` calls that have ended with this code.
fn ended(fixture: &Fixture, code: &str) -> u64 {
    let mut methods = fixture.backend.counters().methods();
    let counts = methods.find(|method| method.labels[2] == "RangeStream").unwrap();
    counts.codes.iter().find(|(name, _)| *name == code).map_or(0, |(_, count)| *count)
}

#[tokio::test]
async fn range_beyond_the_budget_shows_the_state_at_its_start() {
    for range in [
        all(),
        RangeRequest { limit: 190, revision: 195, min_mod_revision: 3, ..all() },
        RangeRequest { sort_target: SortTarget::Value.into(), ..all() },
    ] {
        let fixture = filled();
        let expected = expected(&fixture, &range);
        let body = open(&fixture, KvMethod::Range, range.clone()).await.unwrap();
        delete_all(&fixture);
        assert!(read::<RangeResponse>(body).await.unwrap() == [expected], "{range:?}");
    }
}

#[tokio::test]
async fn only_the_part_with_the_last_keys_has_a_header_and_a_count() {
    let fixture = filled();
    for (range, has_many_parts) in [
        (all(), true),
        (RangeRequest { limit: 161, revision: 195, ..all() }, true),
        (RangeRequest { keys_only: true, ..all() }, false),
        (RangeRequest { count_only: true, ..all() }, false),
        (RangeRequest { key: "kz".into(), ..all() }, false),
    ] {
        let body = open(&fixture, KvMethod::RangeStream, range.clone()).await.unwrap();
        let parts = read::<RangeStreamResponse>(body).await.unwrap();
        let mut parts: Vec<_> =
            parts.into_iter().map(|part| part.range_response.unwrap()).collect();
        assert_eq!(parts.len() > 1, has_many_parts);
        assert!(parts.iter().all(|part| part.encoded_len() < PART_BYTES + 201_000));
        assert!(!has_many_parts || parts.iter().all(|part| !part.kvs.is_empty()));

        let kvs = parts.iter_mut().flat_map(|part| std::mem::take(&mut part.kvs)).collect();
        let merged = RangeResponse { kvs, ..parts.pop().unwrap() };
        assert!(merged == expected(&fixture, &range), "{range:?}");
        assert!(parts.iter().all(|part| *part == RangeResponse::default()));
    }
    assert_eq!(ended(&fixture, "OK"), 5);
}

#[tokio::test]
async fn stream_has_the_errors_of_etcd() {
    let fixture = Fixture::start();
    let sorted = |order: SortOrder, target: SortTarget| RangeRequest {
        sort_order: order.into(),
        sort_target: target.into(),
        ..all()
    };
    for (range, code) in [
        (sorted(SortOrder::Ascend, SortTarget::Key), None),
        (sorted(SortOrder::Descend, SortTarget::Key), Some(Code::Unimplemented)),
        (sorted(SortOrder::Ascend, SortTarget::Mod), Some(Code::Unimplemented)),
        (RangeRequest { max_create_revision: 1, ..all() }, Some(Code::Unimplemented)),
        (RangeRequest { revision: 99, ..all() }, Some(Code::OutOfRange)),
        (RangeRequest::default(), Some(Code::InvalidArgument)),
    ] {
        let error = open(&fixture, KvMethod::RangeStream, range).await.err();
        assert_eq!(error.map(|status| status.code()), code);
    }
}

#[tokio::test]
async fn scan_waits_until_a_stuck_one_is_cancelled_and_small_reads_do_not() {
    let fixture = filled();
    let start = || open(&fixture, KvMethod::RangeStream, all());
    let cancelled = start().await.unwrap();
    let _stuck = start().await.unwrap();
    let mut waiting = Box::pin(start());
    assert!(timeout(Duration::from_millis(50), &mut waiting).await.is_err());
    let page = open(&fixture, KvMethod::Range, RangeRequest { limit: 50, ..all() }).await;
    assert_eq!(read::<RangeResponse>(page.unwrap()).await.unwrap()[0].kvs.len(), 50);

    drop(cancelled);
    read::<RangeStreamResponse>(waiting.await.unwrap()).await.unwrap();
    assert_eq!((ended(&fixture, "OK"), ended(&fixture, "Canceled")), (1, 1));
}

/// The values are freed even though nothing polls the responses.
#[tokio::test]
async fn stuck_readers_release_old_values_when_the_node_needs_memory() {
    let shortages: [fn(&Fixture); 2] = [
        |fixture| fixture.node.free_memory.store(0, Ordering::Relaxed),
        |fixture| fixture.node.replaces_store.store(true, Ordering::Relaxed),
    ];
    for cause_shortage in shortages {
        let fixture = filled();
        let values = [b"k000", b"k199"].map(|key| fixture.node.store().get(key).unwrap().clone());
        let mut first = open(&fixture, KvMethod::RangeStream, all()).await.unwrap();
        let _unsent: Vec<_> = first.by_ref().take(3).collect().await;
        let second = open(&fixture, KvMethod::Range, all()).await.unwrap();
        fixture.node.change(std::mem::take);
        assert!(!values[1].is_unique());

        cause_shortage(&fixture);
        until("the values to be freed", async || values.iter().all(Bytes::is_unique)).await;
        for body in [first, second] {
            assert_eq!(read::<()>(body).await.unwrap_err().code(), Code::Unavailable);
        }
        assert_eq!(ended(&fixture, "Unavailable"), 1);
        assert_eq!(fixture.node.failed_reads.lock().len(), 2);
    }
}

#[tokio::test]
async fn scan_waits_while_the_node_is_low_on_memory() {
    let fixture = filled();
    fixture.node.free_memory.store(0, Ordering::Relaxed);
    let mut waiting = Box::pin(open(&fixture, KvMethod::Range, all()));
    assert!(timeout(RETRY_DELAY, &mut waiting).await.is_err());
    fixture.node.free_memory.store(1 << 20, Ordering::Relaxed);
    assert_eq!(read::<RangeResponse>(waiting.await.unwrap()).await.unwrap()[0].kvs.len(), 200);
}

#[tokio::test]
async fn only_a_stream_can_exceed_the_message_limit() {
    let fixture = Fixture::start();
    // Overlapping commands in one buffer store over 2 GiB in little more than 8 MiB.
    let value = Bytes::from(vec![0; 8 << 20]);
    let put = |key: usize| Command::Put { key: format!("k{key:03}").into(), value: value.clone() };
    let length = put(0).encode().len();
    let head = length - value.len();
    let mut buffer: Vec<u8> = (0..257).flat_map(|key| put(key).encode()[..head].to_vec()).collect();
    buffer.extend_from_slice(&value);
    let buffer = Bytes::from(buffer);
    for start in (0..257).map(|key| key * head) {
        fixture.node.change(|store| store.apply_and_keep(&buffer.slice(start..start + length)));
    }

    let error = open(&fixture, KvMethod::Range, all()).await.err().unwrap();
    assert_eq!(error.code(), Code::ResourceExhausted);
    drop(open(&fixture, KvMethod::Range, RangeRequest { limit: 255, ..all() }).await.unwrap());
    let body = open(&fixture, KvMethod::RangeStream, all()).await.unwrap();
    let bytes = body.try_fold(0, async |sum, chunk| Ok(sum + chunk.len())).await;
    assert_eq!(bytes.unwrap() / value.len(), 257);
}
