//! An application follows its embedded nodes with the guide's recipe.

use std::cell::Cell;

use futures_util::future::join_all;
use raft_server::client::{Client, Options};
use raft_server::config::ClusterSpec;
use raft_server::{CancellationToken, KvStore, NodeId, NodeState, NodeWatch, ServerBuilder};
use test_support::{Cluster, until};

/// Calls `work` when this node becomes leader, and then whenever it has applied more entries.
/// Returns when the node stops.
async fn work_as_leader(mut node: NodeWatch, mut work: impl AsyncFnMut()) {
    while let Some(started) = node.wait_for(|state| state.is_leader).await {
        let is_deposed = |state: NodeState| !state.is_leader || state.term != started.term;
        tokio::select! {
            () = work() => (),
            _ = node.wait_for(is_deposed) => continue,
        }
        node.wait_for(|state| state != started).await;
    }
}

#[expect(dead_code, reason = "this example of the manual only has to compile")]
async fn work_on_the_leader<Bank: raft_server::Typed>(
    cluster: ClusterSpec,
    id: NodeId,
    stop: CancellationToken,
    send_pending_statements: impl AsyncFn(&raft_sdk::TypedClient<Bank>),
) -> Result<(), raft_server::ServerError> {
    // Unlike `connect`, `Client::new` does not wait for a leader, which may need this node.
    let bank = Client::new(Options::new(["127.0.0.1:7101"])).typed::<Bank>();
    let builder = ServerBuilder::new(cluster, id);
    let worker = work_as_leader(builder.watch(), async || send_pending_statements(&bank).await);
    let (result, ()) = tokio::join!(builder.run::<Bank>(stop), worker);
    result
}

fn builder(cluster: &Cluster, id: u64) -> ServerBuilder {
    ServerBuilder::new(ClusterSpec::load(&cluster.config()).unwrap(), NodeId(id))
}

#[tokio::test]
async fn work_follows_writes_and_moves_with_the_leader() {
    let cluster = Cluster::new(3);
    let kv = Client::new(Options::new(cluster.ids().map(|id| cluster.client_address(id)))).kv();
    let stop_all = CancellationToken::new();
    // The last job that a worker has seen, and the token that stops its node.
    let seen = Cell::new(None);
    let nodes = cluster.ids().map(async |id| {
        let stop = stop_all.child_token();
        let builder = builder(&cluster, id);
        let worker = work_as_leader(builder.watch(), async || {
            let job = until("a read", async || kv.get("job").await).await;
            seen.set(job.map(|job| (job, stop.clone())));
        });
        tokio::join!(builder.run::<KvStore>(stop.clone()), worker).0.unwrap();
    });
    let submit = async |job: &'static str| {
        until("a write", async || kv.put("job", job).await).await;
        let find = async || seen.take().filter(|(seen, stop)| seen == job && !stop.is_cancelled());
        until("a running worker that sees the job", find).await.1
    };
    let application = async {
        submit("first").await;
        submit("second").await.cancel();
        submit("third").await;
        stop_all.cancel();
    };
    tokio::join!(join_all(nodes), application);
}

#[tokio::test]
async fn watch_ends_if_the_node_fails_to_start_or_is_dropped() {
    let cluster = Cluster::new(1);
    let unknown = builder(&cluster, 2);
    let node = unknown.watch();
    unknown.run::<KvStore>(CancellationToken::new()).await.unwrap_err();
    assert_eq!(node.current(), None);

    // The second run proves that dropping the first one releases the ports and the directory.
    let run_until_leader = async || {
        let builder = builder(&cluster, 1);
        let mut node = builder.watch();
        let state = tokio::select! {
            _ = builder.run::<KvStore>(CancellationToken::new()) => None,
            state = node.wait_for(|state| state.is_leader && state.applied_index > 0) => state,
        };
        assert_eq!(node.current(), None);
        state
    };
    let first = until("a leader", run_until_leader).await;
    let second = until("a leader", run_until_leader).await;
    assert!(first.term < second.term);
}
