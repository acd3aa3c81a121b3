//! Sets up the client library for tests.

use raft_config::ClusterSpec;
use raft_sdk::{Client, Keys, Options};
use test_support::{Cluster, TIME_LIMIT};

/// Options for a test in which no timeout should expire, not even that of an attempt.
pub(crate) fn long_timeouts(endpoints: impl IntoIterator<Item = String>) -> Options {
    Options {
        operation_timeout: TIME_LIMIT,
        attempt_timeout: TIME_LIMIT / 2,
        connect_timeout: TIME_LIMIT / 4,
        ..Options::new(endpoints)
    }
}

/// Creates a client with a long timeout and waits until the cluster is serving requests.
pub(crate) async fn library_client(cluster: &Cluster) -> Client {
    let spec = ClusterSpec::load(&cluster.config()).unwrap();
    let options = Options::new(spec.nodes.iter().map(|node| &node.client));
    let client = Client::new(Options { operation_timeout: TIME_LIMIT, ..options });
    client.kv().count(Keys::all()).await.unwrap();
    client
}
