//! The client library's long-lived handles: watches, mirrors, leases and locks.

mod cancellation;
mod recovery;
mod scale;

use std::time::Duration;

use raft_sdk::{Client, Keys, Kv, Lock, Options, StoreError};
use test_support::{Cluster, TIME_LIMIT, until};
use tokio::task::JoinSet;

use crate::scrape::Scrape;

/// A TTL that does not elapse during a test.
const LONG_TTL: Duration = Duration::from_hours(1);

/// A TTL that tests wait for.
pub(crate) const SHORT_TTL: Duration = Duration::from_secs(6);

fn options(cluster: &Cluster) -> Options {
    let endpoints = cluster.ids().map(|id| cluster.client_address(id));
    Options { operation_timeout: TIME_LIMIT, ..Options::new(endpoints) }
}

async fn connect(cluster: &Cluster) -> Kv {
    Client::new(options(cluster)).connect().await.unwrap().kv()
}

/// Starts to wait for a lock, and returns once the waiter is in the queue. It then watches its own
/// key and its predecessor's, and has no write in flight.
pub(crate) async fn spawn_waiter(
    cluster: &Cluster,
    kv: &Kv,
    name: &str,
    ttl: Duration,
) -> impl Future<Output = Result<Lock, StoreError>> + use<> {
    let watchers = async || {
        let mut total = 0.0;
        for id in cluster.running() {
            total += Scrape::of(cluster, id).await.value("raft_watchers", &[]);
        }
        total
    };
    let before = watchers().await;
    let mut waiter = JoinSet::from_iter([kv.lock(name, ttl)]);
    until("a waiter in the queue", async || watchers().await >= before + 2.0).await;
    async move { waiter.join_next().await.unwrap().unwrap() }
}
