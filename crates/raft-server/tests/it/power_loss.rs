//! A simulated power loss really destroys unsynced data. Otherwise, tests with power losses would
//! pass even if a node acknowledged writes too early.

use std::pin::pin;
use std::time::Duration;

use raft_api::pb;
use serde_json::json;
use test_support::{Cluster, until};

use crate::fault_injection::{await_control, control, ledger, with_simulated_disk};
use crate::scrub::wait_for_trailer;

const VALUE_BYTES: usize = 5_000;

/// The node has written an entry to its WAL, but the fsync hangs. SIGKILL alone would not lose the
/// entry, because it would be in the page cache.
#[tokio::test]
async fn a_power_loss_destroys_only_unsynced_data() {
    let mut cluster = Cluster::new(1);
    cluster.run(1, with_simulated_disk(&cluster, 1));
    cluster.put("synced", b"value").await;
    // If the trailer's fsync hung, the node would never write the next entry.
    wait_for_trailer(&cluster, b"synced");
    until("all data to be synced", async || {
        let ledger = ledger(&cluster, 1);
        ledger["unsynced_bytes"] == 0 && ledger["unsynced_names"] == 0
    })
    .await;
    control(&cluster, 1, &json!({"generation": 1, "sync_hangs": true}));
    await_control(&cluster, 1, 1).await;

    let mut kv = cluster.kv(1).await;
    let value = vec![b'v'; VALUE_BYTES].into();
    let put = pb::PutRequest { key: "unsynced".into(), value, session: None };
    // The call stays open, because the node may drop a cancelled write.
    let mut put = pin!(kv.put(put));
    let early = tokio::time::timeout(Duration::from_millis(300), &mut put).await;
    assert!(early.is_err(), "acknowledged before it was durable: {early:?}");
    until("the node to write the entry", async || {
        let unsynced = ledger(&cluster, 1)["unsynced_bytes"].as_u64();
        Some(VALUE_BYTES as u64) <= unsynced
    })
    .await;

    cluster.kill(1);
    control(&cluster, 1, &json!({"generation": 2}));
    cluster.run(1, with_simulated_disk(&cluster, 1));
    assert_eq!(cluster.get("unsynced").await, None);
    assert_eq!(cluster.get("synced").await.as_deref(), Some(&b"value"[..]));
}
