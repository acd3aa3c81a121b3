//! An application configures, runs and recovers a node through `raft_server`'s public API.

use std::fs;
use std::time::Duration;

use raft_core::{Index, LogId, Term};
use raft_replica::{Damage, ForceNewClusterError, ForcedNewCluster, LockError, StorageError};
use raft_server::client::{Client, Options};
use raft_server::config::{
    AccessRules, ClientRights, ClusterId, ClusterSpec, ConfigError, DurationRange, EtcdConfig,
    NodeAddresses, NodeConfig, RaftConfig, Retention, RunnerConfig, StorageConfig, TlsFiles,
    TlsMode,
};
use raft_server::{CancellationToken, KvStore, NodeId, RecoveryError, ServerBuilder, ServerError};
use test_support::{Cluster, TIME_LIMIT, until};

const ID: NodeId = NodeId(1);

fn spec(cluster: &Cluster, name: &str) -> ClusterSpec {
    let nodes = [(ID, &*cluster.peer_address(1))];
    let mut spec = ClusterSpec::new(name, &nodes, cluster.dir.path()).unwrap();
    let node: &mut NodeConfig = &mut spec.nodes[0];
    node.client = cluster.client_address(1);
    node.http = cluster.http_address(1);
    node.data_dir = cluster.data_dir(1);
    let min = Duration::from_millis(400);
    let max = Duration::from_millis(800);
    spec.raft.election_timeout = DurationRange::new(min, max).unwrap();
    spec
}

#[tokio::test]
async fn an_application_embeds_and_recovers_a_node() {
    let cluster = Cluster::new(1);
    let stop = CancellationToken::new();
    let run = |name| ServerBuilder::new(spec(&cluster, name), ID).run::<KvStore>(stop.clone());
    let application = async {
        until("a leader", async || cluster.status(1).await.leader_id == 1).await;
        let client = Client::new(Options::new([cluster.client_address(1)]));
        client.kv().put("key", "value").within(TIME_LIMIT).await.unwrap();
        let in_use = raft_server::recover::<KvStore>(&cluster.data_dir(1), &spec(&cluster, "new"));
        let Err(ServerError::Recovery(RecoveryError::Lock(LockError::Held { .. }))) = in_use else {
            panic!("{in_use:?}");
        };
        stop.cancel();
    };
    let (ended, ()) = tokio::join!(run("old"), application);
    ended.unwrap();

    let recover =
        |name| raft_server::recover::<KvStore>(&cluster.data_dir(1), &spec(&cluster, name));
    let ForcedNewCluster { last, items, membership, .. } = recover("new").unwrap().state;
    assert_eq!(items, 1);
    assert!(last > LogId { term: Term(1), index: Index(1) });
    assert_eq!(membership.voters, [ID].into());

    fs::write(cluster.data_dir(1).join("IDENTITY"), "damaged").unwrap();
    let Err(ServerError::Recovery(RecoveryError::NewCluster(ForceNewClusterError::Storage(
        StorageError::Damaged(damage),
    )))) = recover("newer")
    else {
        panic!("recovery must detect the corruption");
    };
    let Damage { path, .. } = *damage;
    assert!(path.ends_with("IDENTITY"), "{}", path.display());
}

#[tokio::test]
async fn a_node_runs_with_any_duration() {
    let usual = Duration::from_secs(20);
    // A client cannot respond to a ping in no time.
    for (duration, keepalive_timeout) in [(Duration::ZERO, usual), (Duration::MAX, Duration::MAX)] {
        let cluster = Cluster::new(1);
        let mut spec = spec(&cluster, "test");
        spec.raft.heartbeat = duration;
        spec.raft.election_timeout = DurationRange::exactly(duration);
        spec.etcd.progress_interval = duration;
        spec.etcd.keepalive_interval = duration;
        spec.etcd.keepalive_timeout = keepalive_timeout;
        spec.etcd.retention = Some(Retention::Age(duration));

        let stop = CancellationToken::new();
        let application = async {
            let kv = Client::new(Options::new([cluster.client_address(1)])).kv();
            until("a write", async || kv.put("key", "value").await).await;
            stop.cancel();
        };
        let node = ServerBuilder::new(spec, ID).run::<KvStore>(stop.clone());
        tokio::join!(node, application).0.unwrap();
    }
}

/// `config` exports the type of every setting. This function only has to compile.
const _: fn(ClusterSpec, ServerError) = |spec, error| {
    let _: ClusterId = spec.cluster_id();
    let _: &NodeAddresses = &spec.nodes[0].contact();
    let _: &RaftConfig = &spec.raft;
    let _: &StorageConfig = &spec.storage;
    let _: &RunnerConfig = &spec.runner;
    let _: &EtcdConfig = &spec.etcd;
    let _: Option<Retention> = spec.etcd.retention;
    let _: Option<&ClientRights> =
        spec.access.as_ref().and_then(|rules: &AccessRules| rules.get("web"));
    let _: bool = spec.tls == TlsMode::On(TlsFiles::new("certs", "test"));
    if let ServerError::Newcomer { error, .. } = error {
        drop::<ConfigError>(*error);
    }
};
