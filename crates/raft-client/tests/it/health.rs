//! `raft-client status` distinguishes healthy nodes from nodes that respond but have a problem.

use std::time::Instant;

use assert_cmd::Command;
use raft_api::pb::{Diagnostics, DiskSpace};
use test_support::Cluster;

use crate::fake::Fakes;
use crate::tls::{run_until, text};

/// Returns the exit code, and the output after the table.
fn status(fakes: &Fakes) -> (i32, String) {
    let mut command = Command::cargo_bin("raft-client").unwrap();
    command.args(["--endpoints", &fakes.addrs().join(","), "status"]);
    let output = command.output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    let end = printed.find("cluster fake").unwrap();
    (output.status.code().unwrap(), printed[end..].to_owned())
}

fn started() -> Fakes {
    let fakes = Fakes::start(3);
    fakes.world().applied = 4006;
    fakes
}

#[test]
fn a_wiped_node_degrades_the_status() {
    let fakes = started();
    assert_eq!(status(&fakes).0, 0);
    fakes.world().wiped = Some(2);
    let (code, printed) = status(&fakes);
    assert_eq!(code, 8, "{printed}");
    let line = "\n\
         n2 responds, but is stalled at index 0 of 4006: its data directory may have been \
         replaced. Leave n2 running: the leader readmits it, provided that its address is \
         unchanged and its former process has exited\n";
    assert!(printed.ends_with(line), "{printed}");
}

/// All nodes are idle. `status` detects the problem because the node had previously acknowledged
/// more entries.
#[test]
fn a_node_on_an_older_copy_of_its_disk_degrades_the_status() {
    let fakes = started();
    fakes.world().truncated_logs = [(3, 402)].into();
    let (code, printed) = status(&fakes);
    assert_eq!(code, 8, "{printed}");
    let line = "\n\
         n3 has lost entries: its log ends at index 402, but n3 had acknowledged index 4006. Its \
         data directory may be an older copy. Leave n3 running: the leader sends the entries again";
    assert!(printed.contains(line), "{printed}");
    assert!(!printed.contains("recover"), "{printed}");
}

/// The cluster is idle, so only time shows that the follower is not catching up.
#[test]
fn a_follower_without_progress_degrades_the_status() {
    let fakes = started();
    fakes.world().started_at = Some(Instant::now());
    fakes.world().stalled = [(3, 402)].into();
    let (code, printed) = status(&fakes);
    assert_eq!(code, 8, "{printed}");
    assert!(printed.ends_with("\nn3 responds, but is stalled at index 402 of 4006\n"), "{printed}");
}

#[test]
fn doubt_dispute_and_readmission_degrade_the_status() {
    let fakes = started();
    let expect = |line: &str| {
        let (code, printed) = status(&fakes);
        assert!(code == 8 && printed.contains(line), "{code}: {printed}");
    };
    fakes.world().in_doubt = [2].into();
    expect("\nn2 is in doubt: ");
    fakes.world().in_doubt.clear();
    fakes.world().disputed = [1].into();
    expect("\nthe state of n1 is disputed: ");
    fakes.world().disputed.clear();
    fakes.world().readmitting = vec![3];
    expect("\nn3 is being readmitted: ");
}

#[test]
fn past_recoveries_are_notes() {
    let fakes = started();
    let report =
        Diagnostics { readmissions: 2, storage_repairs: 1, set_aside: 1, ..Diagnostics::default() };
    fakes.world().diagnostics.insert(1, report);
    let (code, printed) = status(&fakes);
    assert_eq!(code, 0, "{printed}");
    for note in ["has led 2 readmissions", "has repaired a corrupt file", "keeps 1 generation"] {
        assert!(printed.contains(&format!("\nn1 {note}")), "{printed}");
    }
}

/// n2 counts only in a unanimous election.
#[test]
fn an_election_with_a_node_in_doubt_waits_for_all_voters() {
    let mut fakes = started();
    fakes.elect(0);
    fakes.world().in_doubt = [2].into();
    // An election in which n1 has a new data directory can never be unanimous.
    fakes.world().truncated_logs = [(1, 0)].into();
    let printed = status(&fakes).1;
    assert!(printed.contains("\nn1 has a new data directory, "), "{printed}");
    assert!(printed.contains("`raft-server recover`"), "{printed}");

    fakes.world().truncated_logs.clear();
    fakes.kill(3);
    let printed = status(&fakes).1;
    assert!(
        printed.contains("n2 may have lost state, so the election is waiting for n3"),
        "{printed}"
    );
}

#[test]
fn node_unreachable_from_the_leader_degrades_the_status() {
    let fakes = started();
    fakes.world().unheard_ms = [(2, 40), (3, 1990)].into();
    assert_eq!(status(&fakes).0, 0);
    fakes.world().unheard_ms = [(2, 40), (3, 12_345)].into();
    let (code, printed) = status(&fakes);
    assert_eq!(code, 8, "{printed}");
    let line = "\n\
         n3 responds, but the leader has not heard from it for 12 s\n";
    assert!(printed.contains(line), "{printed}");
    // The message is the same if the node has no entries because the leader has never heard from
    // it.
    fakes.world().truncated_logs = [(3, 0)].into();
    fakes.world().confirmed_nothing = true;
    let (_, printed) = status(&fakes);
    assert!(printed.contains(line) && !printed.contains("replaced"), "{printed}");
    // If the leader receives the node's messages but drops them, the node has a different data
    // directory.
    fakes.world().messages_dropped = 1;
    let (_, printed) = status(&fakes);
    assert!(printed.contains("for 12 s: its data directory may have been replaced"), "{printed}");
}

/// The followers replicate, but the leader accepts no writes.
#[test]
fn full_disks_degrade_the_status() {
    let fakes = started();
    fakes.world().disk_space = [(1, DiskSpace::Short), (3, DiskSpace::Out)].into();
    let (code, printed) = status(&fakes);
    assert_eq!(code, 8, "{printed}");
    let lines = "\n\
         n1 is rejecting client writes: its disk is full; free some space in /data/n1, and it \
         will resume\n\
         n3 cannot store anything: its disk is full; free some space in /data/n3, and it will \
         resume\n";
    assert!(printed.ends_with(lines), "{printed}");
    fakes.world().disk_space = [(2, DiskSpace::Out), (3, DiskSpace::Out)].into();
    let why = ": the disks on n2, n3 are full, and 2 of the 3 voters need free space\n";
    let printed = status(&fakes).1;
    assert!(printed.contains(&format!("\nno write can be committed{why}")), "{printed}");
    fakes.elect(0);
    let printed = status(&fakes).1;
    assert!(printed.contains(&format!("votes must be persisted too{why}")), "{printed}");
    assert!(!printed.contains("all nodes respond"), "{printed}");
    fakes.elect(1);
    fakes.world().disk_space = [(1, DiskSpace::Enough)].into();
    assert_eq!(status(&fakes).0, 0);
    fakes.world().snapshot_needs_space = vec![2];
    let (code, printed) = status(&fakes);
    assert_eq!(code, 8, "{printed}");
    assert!(printed.contains("\nn2 has no space for a snapshot. "), "{printed}");
}

/// The message does not ask for a quorum, because all nodes are running.
#[test]
fn leaderless_status_guesses_no_cause() {
    let fakes = started();
    fakes.elect(0);
    let (code, printed) = status(&fakes);
    assert_eq!(code, 8, "{printed}");
    assert!(printed.contains("3/3 up   no leader"), "{printed}");
    assert!(printed.contains("\nall nodes respond, but there is no leader\n"), "{printed}");
    assert!(!printed.contains("quorum") && !printed.contains("must be running"), "{printed}");
}

/// The remaining node rejects the new data directories, so there is no leader.
#[test]
fn empty_directories_on_a_majority_are_reported() {
    let fakes = started();
    fakes.elect(0);
    fakes.world().truncated_logs = [(1, 0)].into();
    assert!(!status(&fakes).1.contains("recover"), "n2 and n3 can elect a leader");
    fakes.world().truncated_logs = [(1, 0), (2, 0)].into();
    let (code, printed) = status(&fakes);
    assert_eq!(code, 8, "{printed}");
    let line = "\n\
         n1, n2 have new data directories, and only n3 has the earlier log, up to index 4006. \
         Restore the earlier directories of n1, n2. If they are lost, create a new cluster from \
         the data of n3 with `raft-server recover`. Until then, keep n3 and its data directory\n";
    assert!(printed.ends_with(line) && !printed.contains("election"), "{printed}");
}

/// All nodes are running on copies, with no other symptom. The cluster works, so it is not
/// degraded.
#[test]
fn copied_data_directories_are_reported() {
    let fakes = started();
    fakes.world().copied = [1, 2, 3].into();
    let (code, printed) = status(&fakes);
    assert_eq!(code, 0, "{printed}");
    assert!(printed.contains("\nn1, n2, n3 started on a copied data directory. "), "{printed}");
    assert!(!printed.contains("recover"), "{printed}");
}

/// A cluster without TLS works, so it is not degraded, but `status` warns about the risk.
#[test]
fn open_nodes_are_reported() {
    let fakes = started();
    fakes.world().open = [1, 3].into();
    let (code, printed) = status(&fakes);
    assert_eq!(code, 0, "{printed}");
    assert!(
        printed.contains("\nother machines can connect to n1, n3 without a certificate"),
        "{printed}"
    );
}

#[test]
fn status_reports_certificates_that_expire_soon() {
    let fakes = started();
    fakes.world().certificate_days_left = [(1, 20), (2, -1), (3, 0)].into();
    let (code, printed) = status(&fakes);
    assert_eq!(code, 0, "{printed}");
    for remark in ["n1 expires in 20 days", "n2 has expired", "n3 expires within a day"] {
        assert!(printed.contains(&format!("\na certificate of {remark}: ")), "{printed}");
    }
}

/// A client whose permissions were revoked on only some nodes can still use the others.
#[test]
fn nodes_with_different_permissions_are_a_problem() {
    let fakes = started();
    fakes.world().format_version = 4;
    fakes.world().rights = [(1, 7), (2, 5), (3, 7)].into();
    let (code, printed) = status(&fakes);
    assert_eq!(code, 8, "{printed}");
    assert!(
        printed.contains("clients have different permissions on n1, n3 than on n2: "),
        "{printed}"
    );

    fakes.world().rights.insert(2, 7);
    fakes.world().open = [2].into();
    let (code, printed) = status(&fakes);
    assert_eq!(code, 0, "{printed}");
    assert!(printed.contains("remove `optional: true`"), "{printed}");
}

/// The cluster file is stale. A removed member does not count as down.
#[test]
fn removed_member_does_not_count_as_down() {
    let mut fakes = started();
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("cluster.yaml");
    let node =
        |id: u64| format!("  - {{id: {id}, peer: 'h:{id}', client: '{}'}}\n", fakes.addr(id));
    let nodes = [node(1), node(2), node(3)].concat();
    std::fs::write(&file, format!("cluster: {{name: fake}}\nnodes:\n{nodes}")).unwrap();
    let status = || {
        let mut command = Command::cargo_bin("raft-client").unwrap();
        let output = command.arg("-f").arg(&file).arg("status").output().unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
    };
    fakes.kill(3);
    assert_eq!(status().0, 8);
    fakes.world().members.remove(&3);
    let (code, printed) = status();
    assert_eq!(code, 0, "{printed}");
    assert!(printed.contains("   2/2 up   leader n1 term 1"), "{printed}");
    let line = format!("\nn3 is listed in {} but is not a member\n", file.display());
    assert!(printed.ends_with(&line), "{printed}");
}

/// All nodes stop, and only one restarts. Without a leader, it cannot know which of its log entries
/// are committed.
#[test]
fn node_that_has_applied_nothing_rejects_stale_reads() {
    let mut real = Cluster::started(3);
    let put = real.run_client(&["--timeout", "30s", "put", "k", "v"]);
    assert!(put.status.success(), "{put:?}");
    // The write needed only two of the nodes, so n1 may still be empty.
    run_until(&real, &["status"], |output| output.status.success());
    (1..=3).for_each(|id| real.kill(id));
    real.start(1);
    let status = run_until(&real, &["status"], |output| text(output).contains("1/3 up"));
    let printed = String::from_utf8(status.stdout).unwrap();
    assert!(
        printed.contains("\nn1 has applied nothing since startup, and cannot serve reads"),
        "{printed}"
    );
    let get = real.run_client(&["--timeout", "2s", "get", "--stale", "k"]);
    let printed = String::from_utf8(get.stderr).unwrap();
    assert!(!matches!(get.status.code(), Some(0 | 7)), "{printed}");
    assert!(printed.contains("n1 has applied nothing since startup"), "{printed}");
    real.start(2);
    let get = real.run_client(&["--timeout", "30s", "get", "--stale", "k"]);
    assert_eq!(get.stdout, b"v", "{get:?}");
}
