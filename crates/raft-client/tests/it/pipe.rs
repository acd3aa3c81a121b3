//! Writes on a stream have the same guarantees as writes in separate calls.

use std::assert_matches;
use std::time::Duration;

use futures_util::future::join_all;
use raft_api::pb::Refusal;
use raft_sdk::internal::commands;
use raft_sdk::{Client, ClientError, FaultKind, Options};

use crate::fake::{Act, Fakes};
use crate::library::long_timeouts;

/// An attempt that timed out would have an unknown outcome, and would be retried.
fn client(fakes: &Fakes) -> Client {
    Client::new(Options { pipelined: true, ..long_timeouts([fakes.addr(1)]) })
}

async fn put(client: &Client, key: u64) -> Result<raft_sdk::Receipt, ClientError> {
    let put = commands::put(client, key.to_string().into(), "v".into());
    put.await.map(|found| found.receipt)
}

/// The node and sequence number of each write, in arrival order.
fn arrived(fakes: &Fakes) -> Vec<(u64, u64)> {
    fakes.world().writes.iter().map(|(node, session)| (*node, session.sequence)).collect()
}

#[tokio::test]
async fn stream_concurrent_writes_apply_once() {
    let fakes = Fakes::start(1);
    let client = client(&fakes);
    let receipts = join_all((0..500).map(|key| put(&client, key))).await;
    assert!(
        receipts.iter().all(|result| result.as_ref().is_ok_and(|receipt| receipt.attempts == 1))
    );
    let mut sequences: Vec<u64> = arrived(&fakes).into_iter().map(|(_, number)| number).collect();
    sequences.sort_unstable();
    assert_eq!(sequences, (1..=500).collect::<Vec<_>>());
}

/// A rejection closes the stream, and the rejected write follows the leader hint. The node has not
/// processed the later writes, so the client resends them with their original sequence numbers. All
/// outcomes are known.
#[tokio::test]
async fn stream_unaccepted_writes_are_sent_again() {
    let fakes = Fakes::start(2);
    let client = client(&fakes);
    put(&client, 0).await.unwrap();
    fakes.elect(2);
    let receipts = join_all((1..=50).map(|key| put(&client, key))).await;
    for receipt in receipts {
        let receipt = receipt.unwrap();
        assert_eq!((receipt.node, receipt.duplicate), (2, false));
    }
    let at_2 = arrived(&fakes).into_iter().filter(|(node, _)| *node == 2);
    let mut sequences: Vec<u64> = at_2.map(|(_, number)| number).collect();
    sequences.sort_unstable();
    assert_eq!(sequences, (2..=51).collect::<Vec<_>>());
    let faults = client.counters().faults;
    assert!(faults.iter().all(|(kind, _)| !kind.may_have_happened()), "{faults:?}");
    assert!(faults.iter().any(|(kind, _)| *kind == FaultKind::NotTakenUp), "{faults:?}");
}

/// A write was applied although the response reports an unknown outcome. The node deduplicates the
/// retry.
#[tokio::test]
async fn stream_retry_is_deduplicated() {
    let fakes = Fakes::start(1);
    let client = client(&fakes);
    put(&client, 0).await.unwrap();
    fakes.script(1, [Act::ApplyInDoubt]);
    let receipt = put(&client, 1).await.unwrap();
    assert!(receipt.duplicate);
    assert_eq!(arrived(&fakes), [(1, 1), (1, 2), (1, 2)]);
    fakes.script(1, [Act::Refuse(Refusal::TooLarge)]);
    assert_matches!(put(&client, 2).await, Err(ClientError::Failed(_)));
    put(&client, 3).await.unwrap();
}

/// If a stream breaks, the outcomes of its writes are unknown. They stay unknown if no node can be
/// reached.
#[tokio::test]
async fn broken_stream_is_an_unknown_outcome() {
    let mut fakes = Fakes::start(1);
    let client = client(&fakes);
    put(&client, 0).await.unwrap();
    fakes.script(1, [Act::ApplyAndHang]);
    let within = Duration::from_secs(2);
    let command = raft_kv::Command::Delete { key: "k".into() }.encode();
    let writing = client.propose_within(command, within);
    let killing = async {
        fakes.wait_for_writes(2).await;
        fakes.kill(1);
    };
    let (written, ()) = tokio::join!(writing, killing);
    assert_matches!(written, Err(ClientError::Unknown(_)));
}
