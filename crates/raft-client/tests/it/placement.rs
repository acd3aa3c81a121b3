//! Roles and leader priorities in the cluster file, against real servers.

use std::fs;
use std::process::Command;
use std::time::Duration;

use nix::sys::signal::Signal;
use raft_sdk::{Member, MemberRole, MembershipChange};
use serde_json::Value;
use test_support::until;

use crate::reconcile::Joiners;

const RECONCILE: &str = "set-config --file goal.yaml --reconcile --wait";

/// Writes `goal.yaml`, with a node for each item of `keys`.
fn write_goal(joiners: &Joiners, keys: &[&str]) {
    let mut yaml = joiners.cluster.yaml_of_first(keys.len(), "joiners", "");
    for (id, key) in (1..).zip(keys).filter(|(_, key)| !key.is_empty()) {
        yaml = yaml.replace(&format!("{{id: {id}, "), &format!("{{id: {id}, {key}, "));
    }
    fs::write(joiners.cluster.path("goal.yaml"), yaml).unwrap();
}

/// Starts the nodes `ids` of a new cluster.
fn start(keys: &[&str], ids: &[u64], options: &[&str]) -> Joiners {
    let mut joiners = Joiners::start(&[]);
    write_goal(&joiners, keys);
    for &id in ids {
        joiners.start_with(id, "goal.yaml", options);
        // The test may replace the file afterwards.
        joiners.cluster.wait_for_log(id, "ready");
    }
    joiners
}

fn status(joiners: &Joiners) -> Value {
    let [status] = joiners.run_concurrently(["-f goal.yaml status -o json"]);
    serde_json::from_slice(&status.stdout).unwrap()
}

#[tokio::test]
async fn learner_delays_no_bootstrap_and_survives_repairs() {
    let mut joiners = start(&["role: learner", "", "", ""], &[2, 3, 4], &["--join"]);
    joiners.succeeds("set-config --file goal.yaml --bootstrap");
    assert_eq!(joiners.voters().await, [2, 3, 4]);
    joiners.succeeds("-f goal.yaml put key value");

    joiners.start_with(1, "goal.yaml", &["--join"]);
    joiners.succeeds(RECONCILE);
    for id in [1, 3] {
        joiners.wipe(id);
        joiners.start_with(id, "goal.yaml", &[]);
        joiners.succeeds(RECONCILE);
        assert_eq!(joiners.voters().await, [2, 3, 4]);
    }
    assert_eq!(status(&joiners)["nodes"][0]["role"], "learner");
}

#[tokio::test]
async fn only_a_role_in_the_file_changes_the_role_of_a_member() {
    let joiners = start(&["", "", "role: learner"], &[1, 2, 3], &[]);
    for (role, voters) in [
        ("role: learner", &[1, 2][..]),
        ("", &[1, 2]),
        ("role: voter", &[1, 2, 3]),
        ("", &[1, 2, 3]),
        ("role: learner", &[1, 2]),
    ] {
        write_goal(&joiners, &["", "", role]);
        joiners.succeeds(RECONCILE);
        assert_eq!(joiners.voters().await, voters, "{role}");
        joiners.succeeds("-f goal.yaml set-config --file goal.yaml");
        assert_eq!(joiners.voters().await, voters, "{role}");
    }
    write_goal(&joiners, &["", "", ""]);
    let [output] = joiners.run_concurrently([RECONCILE]);
    assert!(String::from_utf8_lossy(&output.stderr).contains("keeping n3 as learner"));
}

#[tokio::test]
async fn interrupted_promotion_is_resumed_but_a_later_demotion_is_kept() {
    let mut joiners = start(&[""], &[1], &[]);
    joiners.succeeds("-f goal.yaml put key value");
    let client = joiners.client();
    let base = client.configuration().await.unwrap();
    let (peer, addr) = (joiners.cluster.peer_address(2), joiners.cluster.client_address(2));
    let learner = Member::new(2, MemberRole::Learner, peer, addr, String::new());
    let members = [base.members.clone(), vec![learner]].concat();
    // This is the first step of a reconciliation.
    let change = MembershipChange::new(base, members).unwrap().with_future_voters(vec![2]);
    client.change_membership(&change, Duration::from_mins(1)).await.unwrap();

    write_goal(&joiners, &["", ""]);
    joiners.start_with(2, "goal.yaml", &["--join"]);
    joiners.succeeds(RECONCILE);
    assert_eq!(joiners.voters().await, [1, 2]);
    joiners.succeeds("-f goal.yaml set-config --demote 2");
    joiners.succeeds(RECONCILE);
    assert_eq!(joiners.voters().await, [1]);
}

#[tokio::test]
async fn leadership_follows_the_priorities_and_status_shows_them() {
    let mut joiners = start(&["", "priority: 9", "priority: 5"], &[1, 2, 3], &[]);
    let await_leader = async |joiners: &Joiners, id: u64, tolerance: u64| {
        until("the preferred leader", async || {
            let status = status(joiners);
            status["leader"] == id && status["failure_tolerance"] == tolerance
        })
        .await;
    };
    await_leader(&joiners, 2, 1).await;
    let text = joiners.succeeds("-f goal.yaml status");
    assert!(text.contains("survives 1 more failure\npriorities: n1 0, n2 9, n3 5\n"), "{text}");

    joiners.kill(&[2]);
    await_leader(&joiners, 3, 0).await;
    joiners.start_with(2, "goal.yaml", &[]);
    await_leader(&joiners, 2, 1).await;
}

#[tokio::test]
async fn empty_voter_does_not_replace_the_data_of_a_learner() {
    let mut joiners = start(&["", "role: learner"], &[1, 2], &[]);
    joiners.succeeds("-f goal.yaml put key value");
    until("the learner to have the key", async || status(&joiners)["nodes"][1]["keys"] == 1).await;
    joiners.wipe(1);
    joiners.start_with(1, "goal.yaml", &[]);
    joiners.cluster.wait_for_log(1, "a peer expects a different data directory");
    until("the advice", async || {
        let status = status(&joiners);
        assert_ne!(status["nodes"][0]["role"], "leader");
        status["problems"].to_string().contains("from the data on n2 with `raft-server recover`")
    })
    .await;
}

/// On loopback, only a node that refuses connections is excused, so the learner is paused.
#[tokio::test]
async fn bootstrap_waits_for_a_silent_learner_until_it_is_excused() {
    let mut joiners = start(&["", "role: learner"], &[2], &[]);
    joiners.cluster.status(2).await;
    joiners.cluster.signal(2, Signal::SIGSTOP);
    joiners.start_with(1, "goal.yaml", &[]);
    joiners.cluster.wait_for_log(1, "waiting for n2: this node has no data");
    assert_eq!(joiners.cluster.status(1).await.last_index, 0);

    let _bootstrap = joiners.waiting("set-config --file goal.yaml --bootstrap", "without n2").await;
    joiners.cluster.wait_for_log(1, "became the leader");
}

/// Stops n1, and gives it a file backup that lacks the key `later`, which the learner n2 has.
async fn restore_voter_without_a_write(joiners: &mut Joiners) {
    joiners.succeeds("-f goal.yaml put key old");
    let dir = joiners.cluster.data_dir(1);
    let backup = joiners.cluster.path("backup");
    // No file may vanish while `cp` runs.
    joiners.cluster.signal(1, Signal::SIGSTOP);
    assert!(Command::new("cp").arg("-a").arg(&dir).arg(&backup).status().unwrap().success());
    joiners.cluster.signal(1, Signal::SIGCONT);
    joiners.succeeds("-f goal.yaml put later new");
    until("the learner to have both keys", async || joiners.cluster.status(2).await.keys == 2)
        .await;

    joiners.wipe(1);
    fs::rename(&backup, &dir).unwrap();
}

#[tokio::test]
async fn restored_voter_gets_its_later_writes_from_the_learner() {
    let mut joiners = start(&["", "role: learner"], &[1, 2], &[]);
    restore_voter_without_a_write(&mut joiners).await;
    joiners.start_with(1, "goal.yaml", &[]);
    assert_eq!(joiners.succeeds("-f goal.yaml get later -o raw").trim(), "new");
    until("n1 to lead", async || joiners.cluster.status(1).await.leader_id == 1).await;
    assert_eq!(joiners.cluster.status(1).await.keys, 2);
}

/// The restored voter's file does not list the learner, so it does not consult it.
#[tokio::test]
async fn learner_that_is_ahead_exits_and_keeps_its_data() {
    let mut joiners = start(&["", "role: learner"], &[1, 2], &[]);
    restore_voter_without_a_write(&mut joiners).await;
    joiners.start_with(1, "1.yaml", &[]);
    assert_eq!(joiners.cluster.ended(2).await.code(), Some(1));
    joiners.cluster.wait_for_log(2, "may have the only copy of acknowledged writes");
    let problems = status(&joiners)["problems"].to_string();
    assert!(problems.contains("n2 has exited, because it is ahead of the leader"), "{problems}");

    joiners.kill(&[2]);
    joiners.start_with(2, "goal.yaml", &[]);
    assert_eq!(joiners.cluster.ended(2).await.code(), Some(2));
    joiners.cluster.wait_for_log(2, "a leader has contradicted it");
    assert!(joiners.cluster.data_dir(2).join("IDENTITY").exists());
}

/// The WAL has no commit index, so the later write looks like any uncommitted entry.
#[tokio::test]
async fn restarted_learner_that_is_ahead_truncates_nothing() {
    let mut joiners = start(&["", "role: learner"], &[1, 2], &[]);
    restore_voter_without_a_write(&mut joiners).await;
    joiners.cluster.stop(2);
    joiners.start_with(1, "1.yaml", &[]);
    joiners.succeeds("-f 1.yaml put key new");
    joiners.start_with(2, "goal.yaml", &[]);
    assert_eq!(joiners.cluster.ended(2).await.code(), Some(1));
    joiners.cluster.wait_for_log(2, "may have the only copy of acknowledged writes");
}

#[tokio::test]
async fn add_honours_the_role_in_the_file_and_status_reports_a_different_one() {
    let mut joiners = start(&[""], &[1], &[]);
    write_goal(&joiners, &["", "role: learner"]);
    joiners.start_with(2, "goal.yaml", &["--join"]);
    joiners.succeeds("-f goal.yaml member add 2 --wait");
    assert_eq!(joiners.voters().await, [1]);
    joiners.succeeds("-f goal.yaml member promote 2");
    let differences = status(&joiners)["unlike_the_file"].to_string();
    assert!(differences.contains("n2 is a voter, but has another role"), "{differences}");
}

#[tokio::test]
async fn voter_that_bootstrapped_without_the_learner_exits_when_it_returns() {
    let mut joiners = start(&["", "role: learner"], &[1, 2], &[]);
    joiners.succeeds("-f goal.yaml put key value");
    until("the learner to have the key", async || status(&joiners)["nodes"][1]["keys"] == 1).await;
    joiners.kill(&[2]);
    joiners.wipe(1);
    joiners.start_with(1, "goal.yaml", &[]);
    joiners.cluster.wait_for_log(1, "became the leader");
    joiners.start_with(2, "goal.yaml", &[]);
    joiners.cluster.wait_for_log(1, "another cluster with the same name has this node as a member");
}

/// n1 starts as the only member, as it does after a restore.
#[tokio::test]
async fn empty_learner_joins_a_cluster_that_does_not_list_it() {
    let mut joiners = start(&[""], &[1], &[]);
    joiners.succeeds("-f goal.yaml put key value");
    write_goal(&joiners, &["", "role: learner"]);
    joiners.start_with(2, "goal.yaml", &[]);
    joiners.cluster.wait_for_log(2, "waiting to join");
    joiners.succeeds(RECONCILE);
    assert_eq!(status(&joiners)["nodes"][1]["role"], "learner");
}
