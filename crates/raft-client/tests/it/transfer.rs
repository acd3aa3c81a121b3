//! Leadership transfers: the new leader, error handling, and command output.

use std::time::Duration;

use assert_cmd::Command;
use raft_api::pb::Refusal;
use raft_sdk::internal::commands;
use raft_sdk::{Client, Options, TransferError, Transferred};

use crate::fake::{Fakes, World};

const LONG: Duration = Duration::from_mins(1);

fn client(fakes: &Fakes) -> Client {
    let attempt_timeout = Duration::from_millis(400);
    Client::new(Options { attempt_timeout, ..Options::new(fakes.addrs()) })
}

fn nodes(done: &Transferred) -> (u64, u64) {
    (done.from.node, done.to.node)
}

#[tokio::test]
async fn transfer_reaches_the_named_node() {
    let fakes = Fakes::start(3);
    let client = client(&fakes);
    let done = client.transfer_leadership(Some(3), LONG).await.unwrap();
    assert_eq!((nodes(&done), done.to.term, done.led_already()), ((1, 3), 2, false));
    assert_eq!(done.to.addr, fakes.addr(3));
    let done = client.transfer_leadership(None, LONG).await.unwrap();
    assert_eq!(nodes(&done), (3, 1));
    let done = client.transfer_leadership(Some(1), LONG).await.unwrap();
    assert!(done.led_already());
    assert_eq!(commands::put(&client, "k".into(), "v".into()).await.unwrap().receipt.node, 1);
}

/// The client retries after a transient rejection, and follows a leader change.
#[tokio::test]
async fn transfer_is_retried_after_transient_rejections() {
    let fakes = Fakes::start(3);
    let client = client(&fakes);
    fakes.on_next_transfer(|_, _| Some((Refusal::Transferring, "")));
    fakes.on_next_transfer(|_, _| Some((Refusal::Transfer, "")));
    fakes.on_next_transfer(|world: &mut World, _| {
        world.elect(2);
        Some((Refusal::NotLeader, ""))
    });
    let done = client.transfer_leadership(Some(3), LONG).await.unwrap();
    assert_eq!((nodes(&done), done.to.term), ((1, 3), 3));
}

#[tokio::test]
async fn transfer_reports_the_last_rejection_at_its_timeout() {
    let fakes = Fakes::start(3);
    let client = client(&fakes);
    client.configuration().await.unwrap();
    fakes.on_next_transfer(|_, _| Some((Refusal::Transfer, "first")));
    for _ in 0..100 {
        fakes.on_next_transfer(|_, _| Some((Refusal::Transfer, "last")));
    }
    let error = client.transfer_leadership(None, Duration::from_secs(2)).await.unwrap_err();
    let TransferError::Refused { by, message } = error else { panic!("{error}") };
    assert_eq!((by.node, &*message), (1, "last"));
}

#[tokio::test]
async fn transfer_without_a_suitable_voter_is_not_retried() {
    let fakes = Fakes::start(2);
    fakes.world().member_is_learner(2);
    let client = Client::new(Options { attempt_timeout: LONG, ..Options::new(fakes.addrs()) });
    for to in [None, Some(2), Some(9)] {
        fakes.on_next_transfer(|_, _| Some((Refusal::Transfer, "first")));
        let error = client.transfer_leadership(to, LONG).await.unwrap_err();
        let TransferError::Refused { message, .. } = error else { panic!("{error}") };
        assert_eq!(message, "first", "{to:?}");
    }
}

/// A second transfer could return the leadership to the node that the operator wants to drain.
#[tokio::test]
async fn transfer_to_any_node_completes_if_the_leader_changes_while_it_waits() {
    let fakes = Fakes::start(3);
    fakes.on_next_transfer(|world: &mut World, _| {
        world.elect(2);
        Some((Refusal::Transfer, ""))
    });
    let done = client(&fakes).transfer_leadership(None, LONG).await.unwrap();
    assert_eq!((nodes(&done), done.to.term), ((1, 2), 2));
}

/// A transfer without a response succeeds if the leader has changed as requested.
#[tokio::test]
async fn transfer_without_a_response_checks_the_leader() {
    for to in [None, Some(2)] {
        let fakes = Fakes::start(3);
        let client = client(&fakes);
        fakes.on_next_transfer(|world: &mut World, _| {
            world.elect(2);
            None
        });
        let done = client.transfer_leadership(to, LONG).await.unwrap();
        assert_eq!((nodes(&done), done.to.term), ((1, 2), 2), "{to:?}");
    }
}

/// Another node is elected several times in a row.
#[tokio::test]
async fn transfer_won_by_another_node_is_retried_and_reported() {
    let fakes = Fakes::start(3);
    let client = client(&fakes);
    for leader in [2, 1, 2] {
        fakes.on_next_transfer(move |world: &mut World, _| {
            world.elect(leader);
            Some((Refusal::None, ""))
        });
    }
    let error = client.transfer_leadership(Some(3), LONG).await.unwrap_err();
    let TransferError::Elsewhere { leader } = error else { panic!("{error}") };
    assert_eq!((leader.node, leader.term), (2, 4));
}

fn run(fakes: &Fakes, arguments: &[&str]) -> (i32, String, String) {
    let mut command = Command::cargo_bin("raft-client").unwrap();
    command.args(["--endpoints", &fakes.addrs().join(","), "transfer-leader"]).args(arguments);
    let output = command.output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

#[test]
fn transfer_command_reports_both_leaders() {
    let fakes = Fakes::start(3);
    let one = fakes.addr(1);
    let two = fakes.addr(2);
    let (code, out, err) = run(&fakes, &["n2"]);
    assert_eq!((code, &*err), (0, ""));
    let printed = format!("n1 {one} term 1 -> n2 {two} term 2   in ");
    assert!(out.starts_with(&printed) && out.ends_with(" ms\n"), "{out}");
    let second_run = run(&fakes, &["2"]);
    assert_eq!(second_run, (0, format!("n2 {two} term 2 is already the leader\n"), String::new()));

    let (code, out, err) = run(&fakes, &["9"]);
    assert_eq!((code, &*out), (4, ""));
    assert!(err.starts_with("error: n9 is not a member\nhint: "), "{err}");
    fakes.world().member_is_learner(3);
    let (code, out, err) = run(&fakes, &["3"]);
    assert_eq!((code, &*out), (4, ""));
    assert!(
        err.starts_with("error: n2 is still the leader: that node is not a voter\nhint: "),
        "{err}"
    );
    assert_eq!(run(&fakes, &["someone"]).0, 2);

    let (code, out, _) = run(&fakes, &["-o", "json"]);
    let report: serde_json::Value = serde_json::from_str(&out).unwrap();
    assert_eq!((code, &report["schema"]), (0, &"raft-transfer-leader/1".into()));
    assert_eq!((&report["from"]["node"], &report["to"]["node"]), (&2.into(), &1.into()));
    assert!(report["changed"] == true && report["elapsed_us"].is_u64(), "{out}");
}

/// The first transfer elects the wrong node. The command retries, and reports the final leader.
#[test]
fn command_reports_the_final_leader() {
    let fakes = Fakes::start(3);
    fakes.on_next_transfer(|world: &mut World, _| {
        world.elect(3);
        Some((Refusal::None, ""))
    });
    let (code, out, err) = run(&fakes, &["2"]);
    assert_eq!((code, &*err), (0, ""));
    assert!(out.contains(&format!("-> n2 {} term 3 ", fakes.addr(2))), "{out}");
    assert_eq!(fakes.world().leader, 2);
    for leader in [1, 3, 1] {
        fakes.on_next_transfer(move |world: &mut World, _| {
            world.elect(leader);
            Some((Refusal::None, ""))
        });
    }
    fakes.elect(3);
    let (code, out, err) = run(&fakes, &["2"]);
    assert_eq!((code, &*out), (4, ""));
    assert!(err.contains("n1 was elected"), "{err}");
}
