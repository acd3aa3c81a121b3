//! etcd's disaster recovery procedures, with its flags and tools.

use std::fs;
use std::path::Path;
use std::process::Command;

use test_support::{Cluster, until};

use super::lost_data::{get, put};
use super::members::{await_voters, join};
use super::{installed, member, raft_server, restarted_member, start};

/// Three members that all have the value `old`.
async fn written() -> Cluster {
    let cluster = start(raft_server(), 3, &[]).await;
    await_voters(&cluster, 1, &[1, 2, 3]).await;
    put(&cluster, 1, "old").await;
    assert_eq!(get(&cluster, 2).await, "old");
    cluster
}

/// Stops all members and removes the directories of the `lost` members.
fn lose(cluster: &mut Cluster, lost: &[u64]) {
    for id in cluster.ids() {
        cluster.kill(id);
        cluster.clear_log(id);
    }
    for &id in lost {
        fs::remove_dir_all(cluster.data_dir(id)).unwrap();
    }
}

fn force(cluster: &mut Cluster, id: u64) {
    let mut command = member(raft_server(), cluster, id);
    command.arg("--force-new-cluster");
    cluster.run(id, command);
}

fn succeed(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
async fn forced_cluster_grows_again_and_a_forgotten_flag_does_not_split_it() {
    let mut cluster = written().await;
    lose(&mut cluster, &[1, 3]);
    force(&mut cluster, 2);
    assert_eq!(get(&cluster, 2).await, "old");
    await_voters(&cluster, 2, &[2]).await;
    join(&mut cluster, 2, 3, false).await;
    await_voters(&cluster, 2, &[2, 3]).await;

    // After an outage, the member with the flag starts first.
    lose(&mut cluster, &[]);
    force(&mut cluster, 2);
    until("startup", async || cluster.log(2).contains(" ready ")).await;
    cluster.wait_for_log(2, "the previous start also used it");
    cluster.run(3, restarted_member(raft_server(), &cluster, 3));
    put(&cluster, 3, "new").await;
    assert_eq!(get(&cluster, 2).await, "new");

    // A start without the flag permits the next recovery.
    lose(&mut cluster, &[3]);
    cluster.run(2, restarted_member(raft_server(), &cluster, 2));
    until("startup", async || cluster.log(2).contains(" ready ")).await;
    cluster.kill(2);
    force(&mut cluster, 2);
    assert_eq!(get(&cluster, 2).await, "new");
    await_voters(&cluster, 2, &[2]).await;
}

#[tokio::test]
async fn member_does_not_force_its_way_out_of_a_cluster_with_a_leader() {
    let mut cluster = written().await;
    cluster.kill(3);
    put(&cluster, 1, "new").await;
    force(&mut cluster, 3);
    assert_eq!(get(&cluster, 3).await, "new");
    cluster.wait_for_log(3, "the other members have a leader");
}

#[tokio::test]
async fn recover_takes_the_directory_of_a_member() {
    let mut cluster = written().await;
    lose(&mut cluster, &[1, 3]);
    succeed(Command::new(raft_server()).arg("inspect").arg(cluster.data_dir(2)));
    let recover = || {
        let mut command = Command::new(raft_server());
        command.arg("recover").arg(cluster.data_dir(2)).arg("--accept-data-loss");
        command
    };
    let printed = succeed(recover().args(["--name", "m1", "--data-dir"]).arg(cluster.data_dir(1)));
    assert!(
        printed.contains(&format!("Its data directory is {}\n", cluster.data_dir(1).display())),
        "{printed}"
    );
    succeed(&mut recover());
    for id in [1, 2] {
        cluster.run(id, restarted_member(raft_server(), &cluster, id));
        assert_eq!(get(&cluster, id).await, "old");
        await_voters(&cluster, id, &[id]).await;
    }
}

#[tokio::test]
async fn late_initial_member_joins_without_the_token() {
    let mut cluster = Cluster::new(3);
    for id in [1, 2, 3] {
        let mut command = member(raft_server(), &cluster, id);
        command.arg(if id < 3 {
            "--initial-cluster-token=first"
        } else {
            "--initial-cluster-state=existing"
        });
        cluster.run(id, command);
        if id == 2 {
            put(&cluster, 1, "old").await;
        }
    }
    await_voters(&cluster, 1, &[1, 2, 3]).await;
    cluster.wait_for_log(3, "this node now counts towards a majority");
    cluster.kill(1);
    put(&cluster, 3, "new").await;
}

/// Saves a snapshot as the file `snapshot.db`, and removes all members.
fn save_and_lose(cluster: &mut Cluster, etcdctl: &Path) -> std::path::PathBuf {
    let file = cluster.dir.path().join("snapshot.db");
    let mut save = Command::new(etcdctl);
    save.args(["--endpoints", &cluster.client_address(1), "snapshot", "save"]);
    succeed(save.arg(&file));
    lose(cluster, &[1, 2, 3]);
    file
}

#[tokio::test]
async fn members_take_over_the_directories_that_etcdutl_has_restored() {
    let Some(etcdctl) = installed("etcdctl") else { return };
    let Some(restore_tool) = installed("etcdutl") else { return };
    let mut cluster = written().await;
    let file = save_and_lose(&mut cluster, &etcdctl);
    let url = |id| format!("http://{}", cluster.peer_address(id));
    let list = cluster.ids().map(|id| format!("m{id}={}", url(id))).collect::<Vec<_>>().join(",");
    for id in cluster.ids() {
        let mut restore = Command::new(&restore_tool);
        restore.args(["snapshot", "restore", "--name", &format!("m{id}")]).arg(&file);
        restore.args(["--initial-cluster", &list, "--initial-advertise-peer-urls", &url(id)]);
        succeed(restore.arg("--data-dir").arg(cluster.data_dir(id)));
    }
    for id in [3, 2, 1] {
        cluster.run(id, restarted_member(raft_server(), &cluster, id));
        until("startup", async || cluster.log(id).contains("restored")).await;
    }
    await_voters(&cluster, 1, &[1, 2, 3]).await;
    assert_eq!(get(&cluster, 3).await, "old");
    put(&cluster, 3, "new").await;

    lose(&mut cluster, &[]);
    for id in [2, 3] {
        cluster.run(id, restarted_member(raft_server(), &cluster, id));
    }
    assert_eq!(get(&cluster, 2).await, "new");
}

/// etcd's last writes may be in its WAL but not in its database, so the operator must accept their
/// loss by running `restore`.
#[tokio::test]
async fn directory_in_which_etcd_has_run_needs_restore() {
    let Some(etcd) = installed("etcd") else { return };
    let Some(etcdctl) = installed("etcdctl") else { return };
    let Some(restore_tool) = installed("etcdutl") else { return };
    let mut cluster = written().await;
    let file = save_and_lose(&mut cluster, &etcdctl);
    let dir = cluster.data_dir(1);
    succeed(
        Command::new(restore_tool).args(["snapshot", "restore", "--data-dir"]).args([&dir, &file]),
    );
    cluster.run(1, restarted_member(&etcd, &cluster, 1));
    put(&cluster, 1, "new").await;
    cluster.signal(1, nix::sys::signal::Signal::SIGTERM);
    cluster.ended(1).await;
    let rejected = restarted_member(raft_server(), &cluster, 1).output().unwrap();
    assert!(
        String::from_utf8_lossy(&rejected.stderr).contains("contains etcd data"),
        "{rejected:?}"
    );
    // The leftovers of a failed restore do not count as a store.
    fs::create_dir_all(dir.join("raft/recovery-unfinished")).unwrap();
    let mut restore = Command::new(raft_server());
    let rejected = restore.arg("restore").arg(&file).arg("--data-dir").arg(&dir).output().unwrap();
    assert!(
        String::from_utf8_lossy(&rejected.stderr).contains("another --data-dir"),
        "{rejected:?}"
    );

    succeed(Command::new("gzip").arg(&file));
    let whole = fs::read(file.with_extension("db.gz")).unwrap();
    let cut = dir.join("cut.gz");
    fs::write(&cut, &whole[..whole.len() - 20]).unwrap();
    let mut restore = Command::new(raft_server());
    let rejected = restore.arg("restore").arg(cut).arg("--data-dir").arg(dir.join("cut")).output();
    assert!(
        !rejected.as_ref().unwrap().status.success() && !dir.join("cut").exists(),
        "{rejected:?}"
    );
    for (id, source, value) in [(2, dir, "new"), (3, file.with_extension("db.gz"), "old")] {
        let mut restore = Command::new(raft_server());
        restore.args(["restore", "--mark-compacted", "--bump-revision", "1000"]).arg(source);
        restore.arg(format!("--skip-hash-check={}", id == 2));
        succeed(restore.arg("--data-dir").arg(cluster.data_dir(id)));
        cluster.run(id, restarted_member(raft_server(), &cluster, id));
        assert_eq!(get(&cluster, id).await, value);
    }
}
