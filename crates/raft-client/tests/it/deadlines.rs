//! Every library operation honours its deadline, even if a node accepts connections but never
//! responds, or dies during the operation.

use std::assert_matches;
use std::time::Duration;

use raft_sdk::internal::commands;
use raft_sdk::{
    Client, ClientError, Consistency, MembershipChange, Options, TransferError, edited,
};
use test_support::until;
use tokio::time::timeout;

use crate::fake::{Fakes, mute, nobody};

/// An operation that takes this long is considered hung.
const HANG_TIMEOUT: Duration = Duration::from_secs(30);

const WITHIN: Duration = Duration::from_millis(300);

fn client(addr: &str) -> Client {
    Client::new(Options { operation_timeout: WITHIN, ..Options::new([addr]) })
}

async fn bounded<T>(what: &str, operation: impl Future<Output = T>) -> T {
    timeout(HANG_TIMEOUT, operation).await.unwrap_or_else(|_| panic!("{what} hangs"))
}

fn failed<T>(what: &str, result: Result<T, ClientError>, addr: &str) {
    match result {
        Err(ClientError::Failed(failed)) => {
            let mut named = failed.reasons.iter().map(|(addr, _)| addr);
            assert!(named.any(|named| named == addr), "{what} does not report {addr}: {failed}");
        }
        Err(error) => panic!("{what}: nothing was sent, but the error is: {error}"),
        Ok(_) => panic!("{what} must not succeed"),
    }
}

/// Nothing was sent, so the operation has definitely failed. The error identifies the node.
#[tokio::test]
async fn no_operation_outlives_its_deadline() {
    let (_mute, silent) = mute();
    let (_nobody, gone) = nobody();
    for addr in [&*silent, &*gone] {
        let client = client(addr);
        let key = || "k".into();
        failed("ready", bounded("ready", client.ready(WITHIN)).await, addr);
        failed("put", bounded("put", commands::put(&client, key(), key())).await, addr);
        failed("append", bounded("append", commands::append(&client, key(), key())).await, addr);
        failed("delete", bounded("delete", commands::delete(&client, key())).await, addr);
        failed("cas", bounded("cas", commands::cas(&client, key(), None, None)).await, addr);
        failed("propose", bounded("propose", commands::propose_data(&client, key())).await, addr);
        for consistency in [Consistency::Linearizable, Consistency::Stale] {
            failed("get", bounded("get", commands::get(&client, key(), consistency)).await, addr);
            let range = commands::range(&client, key(), key(), 0, consistency);
            failed("range", bounded("range", range).await, addr);
        }
        failed("get_leader", bounded("get_leader", client.get_leader()).await, addr);
        failed("members", bounded("members", client.get_configuration()).await, addr);
        failed("configuration", bounded("configuration", client.configuration()).await, addr);
        let settled = client.settled_configuration(WITHIN);
        failed("settled", bounded("settled", settled).await, addr);
        failed("session", bounded("session", client.session_state()).await, addr);
        let transferred = bounded("transfer", client.transfer_leadership(None, WITHIN)).await;
        assert_matches!(transferred, Err(TransferError::Client(ClientError::Failed(_))));
        assert!(bounded("status", client.status(addr)).await.status.is_err());
        assert!(bounded("all", client.status_all()).await.iter().all(|node| node.status.is_err()));
        let applied = bounded("applied", client.wait_until_applied(&[], WITHIN)).await;
        assert!(applied.is_err(), "{applied:?}");
    }
}

/// The operation's deadline and those of its requests are microseconds apart. Whichever expires
/// first, the error identifies the unresponsive node.
#[tokio::test]
async fn a_silent_node_is_always_reported() {
    let (_mute, silent) = mute();
    let client = client(&silent);
    for _ in 0..500 {
        let within = Duration::from_millis(1);
        let members = bounded("members", client.get_configuration_within(within)).await;
        failed("members", members, &silent);
    }
}

/// The leader dies after the client has prepared a membership change. The request still returns in
/// time.
#[tokio::test]
async fn membership_change_without_a_leader_times_out() {
    let mut fakes = Fakes::start(1);
    let client = client(&fakes.addr(1));
    let base = until("the configuration", async || client.configuration().await).await;
    let target = edited(&base, &[]).unwrap();
    let change = MembershipChange::new(base, target).unwrap();
    fakes.kill(1);
    let result = bounded("change", client.change_membership(&change, WITHIN)).await;
    assert!(result.is_err(), "{result:?}");
}
