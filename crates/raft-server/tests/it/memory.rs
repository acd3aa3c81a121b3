//! Memory limits and memory reporting.

use bytes::Bytes;
use raft_api::pb;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_kv::Command;
use test_support::{Cluster, connect};

#[tokio::test]
async fn a_node_warns_that_its_quota_does_not_fit() {
    let mut cluster = Cluster::with(1, "  quota: 1000000GiB\n");
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    cluster.wait_for_log(1, "using a lower quota");
    cluster.wait_for_log(1, "wanted=1000000GiB");
}

/// Over the quota, the leader rejects writes with a reason, but accepts deletions. Afterwards, it
/// accepts writes again. `GetMemory` reports the limits and the data size.
#[tokio::test]
async fn a_full_quota_blocks_only_writes_that_need_space() {
    let mut cluster = Cluster::with(1, "  quota: 10k\n  memory: 100MiB\n");
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    let mut client = cluster.management(1).await;
    let put = |key: &'static str, len| {
        Command::Put { key: key.into(), value: vec![b'x'; len].into() }.encode()
    };
    let delete = Command::Delete { key: "a".into() }.encode();
    let full = pb::Refusal::DiskFull;
    let steps = [
        (put("a", 6000), pb::Refusal::None),
        (put("b", 6000), full),
        (put("a", 9000), pb::Refusal::None),
        (put("b", 6000), full),
        (delete, pb::Refusal::None),
        (put("b", 6000), pb::Refusal::None),
    ];
    for (data, refusal) in steps {
        let response = client.propose(pb::ProposeRequest { data, session: None }).await.unwrap();
        let response = response.into_inner();
        assert_eq!(response.refusal(), refusal, "{}", response.message);
        if refusal == full {
            assert!(response.message.contains("quota of 10KiB"), "{}", response.message);
        }
    }
    let memory = cluster.memory(1).await;
    assert_eq!((memory.data_bytes, memory.quota_bytes), (6001, 10 << 10));
    assert_eq!(memory.budget_bytes, 100 << 20);
    assert!(memory.state_bytes > 6001 && memory.log_bytes > 20_000, "{memory:?}");
    assert!(1 << 20 < memory.process_bytes, "{memory:?}");
}

/// Per-key overhead counts towards the quota. A node whose state exceeds a lowered quota starts,
/// and accepts writes that need no more memory.
#[tokio::test]
async fn tiny_keys_use_up_the_quota() {
    let mut cluster = Cluster::with(1, "  quota: 8k\n");
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    let key = |number: u8| Bytes::from(vec![number]);
    let put = |number| Command::Put { key: key(number), value: "x".into() };
    let mut accepted = 0;
    while refusal(&cluster, put(accepted)).await == pb::Refusal::None {
        accepted += 1;
    }
    assert_eq!(accepted, 50);
    assert_eq!(cluster.memory(1).await.state_bytes, 50 * 162);

    cluster.kill(1);
    let file = std::fs::read_to_string(cluster.config()).unwrap();
    std::fs::write(cluster.config(), file.replace("quota: 8k", "quota: 4k")).unwrap();
    cluster.start(1);
    assert_eq!(cluster.leader().await, 1);
    assert_eq!(refusal(&cluster, put(0)).await, pb::Refusal::None);
    for number in 0..25 {
        assert_eq!(
            refusal(&cluster, Command::Delete { key: key(number) }).await,
            pb::Refusal::None
        );
        assert_eq!(refusal(&cluster, put(99)).await, pb::Refusal::DiskFull);
    }
    assert_eq!(refusal(&cluster, Command::Delete { key: key(25) }).await, pb::Refusal::None);
    assert_eq!(refusal(&cluster, put(99)).await, pb::Refusal::None);
}

/// The cluster file limits the history, which the node reports separately from its state.
#[tokio::test]
async fn history_is_limited_and_reported() {
    let mut cluster = Cluster::with(1, "  history: 2MiB\n");
    cluster.start(1);
    for _ in 0..30 {
        cluster.put("key", &vec![b'x'; 100_000]).await;
    }
    let mut client = ClusterRpcClient::new(connect(&cluster.client_address(1)).await);
    let response = client.get_memory(pb::GetMemoryRequest::default()).await.unwrap();
    let history = response.metadata().get(raft_api::status_warnings::HISTORY_BYTES).unwrap();
    let history: u64 = history.to_str().unwrap().parse().unwrap();
    assert!((3 << 19..=2 << 20).contains(&history), "{history}");
    assert_eq!(response.into_inner().state_bytes, 100_003 + 160);
}

async fn refusal(cluster: &Cluster, command: Command) -> pb::Refusal {
    let request = pb::ProposeRequest { data: command.encode(), session: None };
    cluster.management(1).await.propose(request).await.expect("a response").into_inner().refusal()
}
