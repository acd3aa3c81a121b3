//! Connects the client library to a cluster of real servers.

use raft_config::ClusterSpec;
use raft_sdk::{Client, Keys, Options};
use test_support::{Cluster, TIME_LIMIT};

/// Creates a client with a long timeout and waits until the cluster is serving requests.
pub(crate) async fn library_client(cluster: &Cluster) -> Client {
    let spec = ClusterSpec::load(&cluster.config()).unwrap();
    let options = Options::new(spec.nodes.iter().map(|node| &node.client));
    let client = Client::new(Options { operation_timeout: TIME_LIMIT, ..options });
    client.kv().count(Keys::all()).await.unwrap();
    client
}
