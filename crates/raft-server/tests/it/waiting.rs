//! etcd API requests while disks hang: backpressure delays writes, and a member offers
//! read-your-writes.

use futures_util::future::join_all;
use futures_util::stream;
use nix::sys::signal::Signal;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::lease_client::LeaseClient;
use raft_api::etcd::{LeaseGrantRequest, LeaseKeepAliveRequest, PutRequest, RangeRequest};
use raft_api::pb;
use serde_json::json;
use test_support::{Cluster, Permit, TIME_LIMIT, connect, until};
use tokio::task::JoinSet;
use tonic::transport::Channel;
use tonic::{Request, Status};

use crate::fault_injection::{await_control, control, with_simulated_disk};
use crate::scrape::Scrape;

/// Three nodes whose disks can hang, after a write at each of them.
struct Members {
    cluster: Cluster,
    leader: u64,
    followers: Vec<u64>,
    clients: Vec<KvClient<Channel>>,
}

impl Members {
    async fn start() -> Self {
        let mut cluster = Cluster::with(3, "  memory: 1GiB\nraft: {election_timeout: 2-3s}\n");
        for id in cluster.ids() {
            control(&cluster, id, &json!({"generation": 1}));
            cluster.run(id, with_simulated_disk(&cluster, id));
        }
        let mut clients = Vec::new();
        for id in cluster.ids() {
            let mut client = KvClient::new(connect(&cluster.client_address(id)).await);
            client.put(put_request("first", 1)).await.unwrap();
            client.range(range_request("first")).await.unwrap();
            clients.push(client);
        }
        let leader = cluster.leader().await;
        let followers = cluster.ids().filter(|&id| id != leader).collect();
        Self { cluster, leader, followers, clients }
    }

    fn client(&self, id: u64) -> KvClient<Channel> {
        self.clients[usize::try_from(id).unwrap() - 1].clone()
    }

    async fn set_disks(&self, ids: &[u64], generation: u64, hangs: bool) {
        for &id in ids {
            control(&self.cluster, id, &json!({"generation": generation, "sync_hangs": hangs}));
            await_control(&self.cluster, id, generation).await;
        }
    }

    fn put(
        &self,
        id: u64,
        key: &str,
        size: usize,
    ) -> impl Future<Output = Result<(), Status>> + use<> {
        let mut client = self.client(id);
        let mut request = Request::new(put_request(key, size));
        request.set_timeout(5 * TIME_LIMIT);
        async move { client.put(request).await.map(drop) }
    }

    /// Waits until the leader has this many pending requests.
    async fn await_pending(&self, count: usize) {
        let waiting = async || {
            Scrape::of(&self.cluster, self.leader).await.count("raft_requests_waiting", &[])
        };
        until(&format!("{count} pending requests"), async || waiting().await == count as u64).await;
    }
}

fn put_request(key: &str, size: usize) -> PutRequest {
    PutRequest { key: key.to_owned().into(), value: vec![7; size].into(), ..PutRequest::default() }
}

fn range_request(prefix: &'static str) -> RangeRequest {
    let range_end = raft_kv::prefix_end(prefix.as_bytes());
    RangeRequest { key: prefix.into(), range_end, count_only: true, ..RangeRequest::default() }
}

/// The sizes of writes that a follower forwards in a stream, and in a separate call.
const LARGE: [usize; 2] = [8 << 10, 64 << 10];

/// The leader can commit nothing, and large writes fill its window.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn writes_wait_for_stalled_disks_as_long_as_their_clients() {
    let _permit = Permit::load();
    let members = Members::start().await;
    let nodes = [members.leader, members.followers[0]];
    members.set_disks(&members.followers, 2, true).await;
    let mut pending = JoinSet::new();
    for _ in 0..33 {
        pending.spawn(members.put(members.leader, "filler", 1 << 20));
        members.await_pending(pending.len()).await;
    }
    for id in nodes {
        for (number, size) in LARGE.into_iter().chain([10; 500]).enumerate() {
            pending.spawn(members.put(id, &format!("done/{id}/{number}"), size));
        }
    }
    members.await_pending(pending.len()).await;

    // Some clients cancel their calls, and others have short deadlines.
    let mut cancelled: JoinSet<_> =
        nodes.map(|id| members.put(id, "never", LARGE[1])).into_iter().collect();
    members.await_pending(pending.len() + cancelled.len()).await;
    cancelled.shutdown().await;
    let expiring =
        nodes.into_iter().flat_map(|id| LARGE.map(|size| (id, size))).map(|(id, size)| {
            let mut client = members.client(id);
            let mut request = Request::new(put_request("never", size));
            request.metadata_mut().insert("grpc-timeout", "300m".parse().unwrap());
            async move { client.put(request).await }
        });
    assert!(join_all(expiring).await.iter().all(Result::is_err));

    // The native client retries writes itself, and must learn that an attempt had no effect.
    let command = raft_kv::Command::Put { key: "never".into(), value: vec![7; LARGE[0]].into() };
    let request = pb::ProposeRequest { data: command.encode(), session: None };
    let response = members.cluster.management(members.leader).await.propose(request).await;
    assert_eq!(response.unwrap().get_ref().refusal(), pb::Refusal::Overloaded);

    assert!(pending.try_join_next().is_none());
    members.await_pending(pending.len()).await;
    members.set_disks(&members.followers, 3, false).await;
    for ended in pending.join_all().await {
        ended.unwrap();
    }
    for (prefix, count) in [("done/", 2 * 502), ("never", 0)] {
        let found = members.client(members.leader).range(range_request(prefix)).await.unwrap();
        assert_eq!(found.get_ref().count, count, "{prefix}");
    }
}

/// The follower's disk hangs, so it does not acknowledge the entry, and no heartbeat advances its
/// commit index. It must still serve the write that it confirmed to the client.
#[tokio::test]
async fn last_member_serves_the_write_that_it_acknowledged() {
    let members = Members::start().await;
    let last = members.followers[0];
    members.set_disks(&[last], 2, true).await;
    members.put(last, "answered", 10).await.unwrap();
    for id in [members.leader, members.followers[1]] {
        members.cluster.signal(id, Signal::SIGSTOP);
    }
    let read = RangeRequest { serializable: true, ..range_request("answered") };
    assert_eq!(members.client(last).range(read).await.unwrap().get_ref().count, 1);
}

/// The follower's disk hangs, so the leader eventually stops sending entries to it.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn lagging_follower_renews_a_lease_that_it_has_not_applied() {
    let _permit = Permit::load();
    let members = Members::start().await;
    let follower = members.followers[0];
    let leases = async |id| LeaseClient::new(connect(&members.cluster.client_address(id)).await);
    members.set_disks(&[follower], 2, true).await;
    for id in 1..100 {
        members.put(members.leader, &format!("filler/{id}"), 1 << 20).await.unwrap();
        leases(members.leader).await.lease_grant(LeaseGrantRequest { ttl: 600, id }).await.unwrap();

        let renew_and_count = async {
            let requests = stream::iter([-1, id].map(|id| LeaseKeepAliveRequest { id }));
            let mut responses = leases(follower).await.lease_keep_alive(requests).await?;
            for ttl in [0, 600] {
                assert_eq!(responses.get_mut().message().await?.unwrap().ttl, ttl);
            }
            let read = RangeRequest { serializable: true, ..range_request("filler/") };
            members.client(follower).range(read).await.map(|found| found.get_ref().count)
        };
        match renew_and_count.await {
            Ok(count) if count < id => return,
            Ok(_) => (),
            // On a busy machine, the disk hangs for so long that the follower sheds its clients.
            Err(error) => {
                let status = members.cluster.status(follower).await;
                assert_eq!(status.shedding_reason, "the disk has stalled", "{error}");
                return;
            }
        }
    }
    panic!("the follower never fell behind");
}
