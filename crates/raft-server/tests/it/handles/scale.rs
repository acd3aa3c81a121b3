//! The cost of many handles.

use std::fs;

use futures_util::future::join_all;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use test_support::{Permit, within};

use super::*;
use crate::scrape::Scrape;

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn locks_share_a_few_connections() {
    const LOCKS: u32 = 1000;

    let _permit = Permit::load();
    let cluster = Cluster::started(1);
    let kv = connect(&cluster).await;
    let open_files = || fs::read_dir(format!("/proc/{}/fd", cluster.pid(1))).unwrap().count();
    let before = open_files();
    let acquisitions =
        stream::iter(0..LOCKS).map(|shard| kv.lock(format!("shard-{shard}"), LONG_TTL));
    let locks: Vec<Lock> = acquisitions.buffered(50).try_collect().await.unwrap();
    let watchers = async || Scrape::of(&cluster, 1).await.value("raft_watchers", &[]);
    until("a watcher for each lock", async || watchers().await >= f64::from(LOCKS)).await;
    assert!(open_files() <= before + 15, "{before} files before, and {} now", open_files());

    kv.delete_keys(Keys::prefix("shard-")).await.unwrap();
    within(join_all(locks.iter().map(Lock::lost))).await;
}
