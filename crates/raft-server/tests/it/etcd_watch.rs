//! etcd's `Watch` service on real nodes.

use futures_util::stream;
use nix::sys::signal::Signal;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::maintenance_client::MaintenanceClient;
use raft_api::etcd::watch_client::WatchClient;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{
    CompactionRequest, DefragmentRequest, DeleteRangeRequest, PutRequest, WatchCreateRequest,
    WatchRequest, WatchResponse,
};
use raft_api::pb::BackupRequest;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use test_support::{Cluster, TIME_LIMIT, connect, until};
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Code, Request, Status, Streaming};

use crate::permissions::{dial, edit, started};
use crate::scrape::Scrape;
use crate::tls;
use crate::unread::peak_memory;

/// A stream with one watcher.
struct Watcher(Streaming<WatchResponse>);

impl Watcher {
    /// Requests a prefix watcher, with `hasleader`, and returns the first response.
    async fn open(
        channel: Channel,
        prefix: &'static str,
        start_revision: i64,
    ) -> (Self, WatchResponse) {
        let key = prefix.into();
        let range_end = raft_kv::prefix_end(prefix.as_bytes());
        let create = WatchCreateRequest { key, range_end, start_revision, ..Default::default() };
        let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
        let mut request = Request::new(stream::iter([request]));
        request.metadata_mut().insert("hasleader", "true".parse().unwrap());
        let mut client = WatchClient::new(channel).max_decoding_message_size(usize::MAX);
        let mut watcher = Self(client.watch(request).await.unwrap().into_inner());
        let response = watcher.next().await.unwrap();
        (watcher, response)
    }

    /// Creates a watcher on a dedicated connection.
    async fn at(cluster: &Cluster, id: u64, start_revision: i64) -> Self {
        let channel = connect(&cluster.client_address(id)).await;
        let (watcher, response) = Self::open(channel, "key", start_revision).await;
        assert!(response.created && !response.canceled, "{response:?}");
        watcher
    }

    async fn next(&mut self) -> Result<WatchResponse, Status> {
        Ok(timeout(TIME_LIMIT, self.0.message()).await.unwrap()?.expect("only errors end a stream"))
    }

    /// Checks that the next events have exactly these revisions.
    async fn expect(&mut self, wanted: &[i64]) {
        let mut found = Vec::new();
        while found.len() < wanted.len() {
            let response = self.next().await.unwrap();
            assert!(!response.canceled, "{response:?}");
            found.extend(revisions(&response));
        }
        assert_eq!(found, wanted);
    }
}

fn revisions(response: &WatchResponse) -> Vec<i64> {
    response.events.iter().map(|event| event.kv.as_ref().unwrap().mod_revision).collect()
}

/// Puts a key several times and returns the revisions.
async fn put(channel: &Channel, key: &'static str, len: usize, count: usize) -> Vec<i64> {
    let mut client = KvClient::new(channel.clone());
    let mut revisions = Vec::new();
    for _ in 0..count {
        let put = PutRequest { key: key.into(), value: vec![7; len].into(), ..Default::default() };
        let mut request = Request::new(put);
        request.set_timeout(TIME_LIMIT);
        revisions.push(client.put(request).await.unwrap().into_inner().header.unwrap().revision);
    }
    revisions
}

/// Takes a backup, and returns whether it contains a value that [`put`] has written.
async fn backup_has_values(channel: &Channel) -> bool {
    let mut client = ClusterRpcClient::new(channel.clone());
    let mut responses = client.backup(BackupRequest::default()).await.unwrap().into_inner();
    let mut file = Vec::new();
    loop {
        let response = responses.message().await.unwrap().expect("the backup is complete");
        file.extend_from_slice(&response.data);
        if response.checksum.is_some() {
            return file.windows(32).any(|bytes| bytes == [7; 32]);
        }
    }
}

#[tokio::test]
async fn watch_at_a_follower_survives_the_leader_and_resumes_at_another_node() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    let leader = cluster.leader().await;
    let followers: Vec<_> = cluster.ids().filter(|&id| id != leader).collect();
    let writer = connect(&cluster.client_address(followers[1])).await;
    let mut watcher = Watcher::at(&cluster, followers[0], 0).await;
    let mut written = put(&writer, "key", 10, 10).await;
    cluster.kill(leader);
    written.extend(put(&writer, "key", 10, 10).await);
    watcher.expect(&written).await;

    // On shutdown, a node closes its streams with the status code that makes clients resume.
    cluster.signal(followers[0], Signal::SIGTERM);
    let end = watcher.next().await.unwrap_err();
    assert_eq!((end.code(), end.message()), (Code::Unavailable, "etcdserver: server stopped"));
    assert!(cluster.ended(followers[0]).await.success());

    // The former leader has never had the revision at which the watch resumes.
    cluster.start(leader);
    let mut watcher = Watcher::at(&cluster, leader, written[15]).await;
    written.extend(put(&writer, "key", 10, 10).await);
    watcher.expect(&written[15..]).await;
}

/// After its pause, the follower applies the writes together with their compaction. Its watcher
/// must still get all events.
#[tokio::test]
async fn watcher_survives_a_compaction_while_its_node_is_paused() {
    let mut cluster = Cluster::with(3, "raft: {election_timeout: 2-3s}\n");
    cluster.start_all();
    let leader = cluster.leader().await;
    let follower = leader % 3 + 1;
    let writer = connect(&cluster.client_address(leader)).await;
    let mut watcher = Watcher::at(&cluster, follower, 0).await;
    for _ in 0..3 {
        cluster.signal(follower, Signal::SIGSTOP);
        let written = put(&writer, "key", 20_000, 4).await;
        let compaction = CompactionRequest { revision: written[3], physical: false };
        KvClient::new(writer.clone()).compact(compaction).await.unwrap();
        put(&writer, "other", 1, 1).await;
        cluster.signal(follower, Signal::SIGCONT);
        watcher.expect(&written).await;
    }
}

/// This is how etcd's manual frees space. The deletion's response has the values too.
#[tokio::test]
async fn compaction_at_a_deletion_frees_the_values_and_keeps_the_revision_watchable() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.leader().await;
    let channel = connect(&cluster.client_address(1)).await;
    for (key, len) in [("key1", 50), ("key2", 1_000), ("key3", 1 << 20)] {
        put(&channel, key, len, 1).await;
    }
    let mut kv = KvClient::new(channel.clone());
    let all = DeleteRangeRequest { key: "key".into(), range_end: "kez".into(), prev_kv: true };
    let revision = kv.delete_range(all).await.unwrap().into_inner().header.unwrap().revision;
    assert!(backup_has_values(&channel).await);

    kv.compact(CompactionRequest { revision, physical: false }).await.unwrap();
    MaintenanceClient::new(channel.clone()).defragment(DefragmentRequest {}).await.unwrap();
    assert!(!backup_has_values(&channel).await);
    until("the history to shrink", || async {
        Scrape::of(&cluster, 1).await.count("raft_history_bytes", &[]) < 1_000
    })
    .await;
    Watcher::at(&cluster, 1, revision).await.expect(&[revision; 3]).await;

    // The node restarts from the snapshot that it took for the backup.
    cluster.stop(1);
    cluster.start(1);
    cluster.leader().await;
    Watcher::at(&cluster, 1, revision).await.expect(&[revision; 3]).await;
}

/// The events total 80 MiB, which the node must not buffer for the slow watchers.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn slow_watchers_delay_no_other_watcher_and_need_little_memory() {
    const VALUE_BYTES: usize = 128 << 10;
    let mut cluster = Cluster::with(1, "  memory: 256MiB\n  history: 4MiB\n");
    cluster.start(1);
    let writer = connect(&cluster.client_address(1)).await;
    let mut slow = Vec::new();
    for _ in 0..8 {
        slow.push(Watcher::at(&cluster, 1, 0).await);
    }
    let mut fast = Watcher::at(&cluster, 1, 0).await;
    let before = peak_memory(&cluster, 1);
    let mut written = Vec::new();
    for _ in 0..640 {
        let revisions = put(&writer, "key", VALUE_BYTES, 1).await;
        fast.expect(&revisions).await;
        written.extend(revisions);
    }
    // The log alone needs 80 MiB.
    let needed = peak_memory(&cluster, 1) - before;
    assert!(needed < 140 << 20, "{} MiB", needed >> 20);

    // A slow watcher receives its events without a gap, then learns that the rest were compacted.
    until("the node to drop the history of the stalled streams", || async {
        Scrape::of(&cluster, 1).await.count("raft_history_bytes", &[]) <= 4 << 20
    })
    .await;
    let mut received = Vec::new();
    let last = loop {
        let response = slow[0].next().await.unwrap();
        if response.canceled {
            break response;
        }
        received.extend(revisions(&response));
    };
    assert!(!received.is_empty() && written.starts_with(&received), "{received:?}");
    assert!(last.compact_revision > written[received.len()], "{last:?}");

    drop(slow);
    until("only the fast watcher to remain", || async {
        Scrape::of(&cluster, 1).await.count("raft_watchers", &[]) == 1
    })
    .await;
}

#[tokio::test]
async fn watch_requires_read_permission_and_closes_on_revocation() {
    let cluster = started().await;
    let admin = tls::channel(dial(&cluster, "admin").await).await;
    let web = tls::channel(dial(&cluster, "web").await).await;
    let (_, refusal) = Watcher::open(web.clone(), "secret", 1).await;
    assert!(refusal.canceled && refusal.cancel_reason.ends_with("permission denied"));

    let (mut watcher, _) = Watcher::open(web, "web/", 1).await;
    put(&admin, "secret", 1, 1).await;
    watcher.expect(&put(&admin, "web/a", 1, 1).await).await;

    edit(&cluster, |text| text.replace("read: [web/]", "read: [other/]"));
    assert_eq!(watcher.next().await.unwrap_err().code(), Code::Unavailable);
    let web = tls::channel(dial(&cluster, "web").await).await;
    assert!(Watcher::open(web, "web/", 1).await.1.canceled);
}

#[tokio::test]
async fn node_warns_once_when_a_limit_drops_history_within_the_retention() {
    let mut cluster = Cluster::with(1, "  history: 2MiB\netcd: {keep_age: 1h}\n");
    cluster.start(1);
    cluster.leader().await;
    let channel = connect(&cluster.client_address(1)).await;
    put(&channel, "key", 100_000, 5).await;
    assert!(!cluster.log(1).contains("is too low"));
    put(&channel, "key", 100_000, 30).await;
    cluster.stop(1);
    assert_eq!(cluster.log(1).matches("storage.history is too low").count(), 1);
}
