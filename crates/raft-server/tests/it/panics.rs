//! An application that embeds a node learns of a state machine panic.

use std::io::{self, Read};

use bytes::Bytes;
use raft_api::pb;
use raft_api::pb::cluster_rpc_client::ClusterRpcClient;
use raft_core::NodeId;
use raft_server::config::ClusterSpec;
use raft_server::{Invalid, KvImage, KvStore, ServerBuilder, StateMachine};
use test_support::{Cluster, connect, until};
use tokio_util::sync::CancellationToken;

/// Counts its commands, and panics at the command `fail`.
#[derive(Default)]
struct Fragile(u64);

impl StateMachine for Fragile {
    type Image = KvImage;

    fn apply(&mut self, command: &Bytes) -> Bytes {
        assert!(command != "fail", "the account is missing");
        self.0 += 1;
        Bytes::new()
    }

    fn query(&self, _: &[u8]) -> Result<Bytes, Invalid> {
        Ok(Bytes::new())
    }

    fn image(&self) -> KvImage {
        KvStore::default().image()
    }

    fn restore(_: &mut dyn Read) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn digest(&self) -> Option<u64> {
        Some(self.0)
    }

    fn len(&self) -> u64 {
        self.0
    }
}

async fn run(cluster: &Cluster) -> String {
    let server = ServerBuilder::new(ClusterSpec::load(&cluster.config()).unwrap(), NodeId(1));
    let ended = server.run::<Fragile>(CancellationToken::new()).await;
    ended.unwrap_err().to_string()
}

/// The node also reports the digest after each entry, and not only at the entries of the divergence
/// check.
#[tokio::test]
async fn run_returns_the_entry_at_which_apply_panicked() {
    let cluster = Cluster::new(1);
    let client = async {
        until("a leader", async || cluster.status(1).await.leader_id == 1).await;
        let mut node = cluster.management(1).await;
        let request = |data: &'static str| pb::ProposeRequest { data: data.into(), session: None };
        let index = node.propose(request("pass")).await.unwrap().into_inner().index;
        let mut digests = ClusterRpcClient::new(connect(&cluster.client_address(1)).await);
        let now = digests.get_digest(pb::GetDigestRequest {}).await.unwrap().into_inner();
        assert_eq!((now.applied_index, now.digest), (index, Some(1)));
        if let Ok(response) = node.propose(request("fail")).await {
            assert_eq!(response.get_ref().refusal(), pb::Refusal::OutcomeUnknown);
        }
        index + 1
    };
    let (error, index) = tokio::join!(run(&cluster), client);
    let expected = format!(
        "the node stopped after a panic while applying log entry {index}: the account is missing"
    );
    assert_eq!(error, expected);
}
