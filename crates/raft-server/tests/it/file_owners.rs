//! Root runs commands in a directory owned by a service account. These tests require root.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use test_support::{Cluster, can_chown};

use crate::inspect::all_files;
use crate::tls::{certs, logged};

/// The service account's UID and GID, which have no names on this machine.
const SERVICE: u32 = 4321;

/// Returns a single-node cluster whose `data` directory is owned by the service account.
fn service_cluster() -> Option<Cluster> {
    if !can_chown() {
        return None;
    }
    let cluster = Cluster::new(1);
    let data = cluster.dir.path().join("data");
    fs::create_dir(&data).unwrap();
    chown(&data, Some(SERVICE), Some(SERVICE)).unwrap();
    fs::set_permissions(cluster.dir.path(), fs::Permissions::from_mode(0o755)).unwrap();
    Some(cluster)
}

/// The command for a node running as the service account, which may not have access to the build
/// directory.
fn as_service(cluster: &Cluster) -> Command {
    let binary = cluster.dir.path().join("raft-server");
    if !binary.exists() {
        let built = env!("CARGO_BIN_EXE_raft-server");
        if fs::hard_link(built, &binary).is_err() {
            assert!(Command::new("cp").arg(built).arg(&binary).status().unwrap().success());
        }
    }
    let mut command = Command::new(binary);
    command.args(["--id", "1", "--config"]).arg(cluster.config());
    command.current_dir(&cluster.dir).uid(SERVICE).gid(SERVICE);
    command
}

fn owner(path: &Path) -> (u32, u32) {
    let metadata = path.metadata().unwrap();
    (metadata.uid(), metadata.gid())
}

#[tokio::test]
async fn the_service_starts_after_root_has_run_its_node() {
    let Some(mut cluster) = service_cluster() else { return };
    cluster.start(1);
    cluster.put("key", b"of root").await;
    cluster.kill(1);
    for (file, _) in all_files(&cluster.data_dir(1)) {
        assert_eq!(owner(&file), (SERVICE, SERVICE), "{}", file.display());
    }
    cluster.run(1, as_service(&cluster));
    assert_eq!(cluster.get("key").await.unwrap(), b"of root");
}

#[tokio::test]
async fn root_still_reads_its_own_files() {
    let Some(mut cluster) = service_cluster() else { return };
    certs(&cluster, &[]);
    cluster.start(1);
    logged(&cluster, "ready").await;
    certs(&cluster, &["--new-authority"]);
    logged(&cluster, "reloaded certificates").await;
}

#[tokio::test]
async fn a_node_whose_data_belongs_to_root_keeps_this_owner() {
    let Some(mut cluster) = service_cluster() else { return };
    let dir = cluster.data_dir(1);
    fs::create_dir(&dir).unwrap();
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.kill(1);
    chown(&dir, Some(SERVICE), Some(SERVICE)).unwrap();
    fs::remove_file(dir.join("LOCK")).unwrap();
    cluster.start(1);
    cluster.put("key", b"value").await;
    assert_eq!(owner(&dir.join("LOCK")).0, 0);
}

#[tokio::test]
async fn a_permission_error_reports_the_file_and_its_owner() {
    let Some(mut cluster) = service_cluster() else { return };
    cluster.run(1, as_service(&cluster));
    cluster.put("key", b"value").await;
    cluster.kill(1);
    let assert_blames_root = |path: &Path| {
        let output = as_service(&cluster).output().unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(stderr.contains(&format!("{} belongs to root", path.display())), "{stderr}");
    };
    let dir = cluster.data_dir(1);
    for path in [dir.join("LOCK"), dir.join("IDENTITY"), dir.join("wal"), dir] {
        chown(&path, Some(0), None).unwrap();
        assert_blames_root(&path);
        chown(&path, Some(SERVICE), None).unwrap();
    }
    certs(&cluster, &[]);
    assert_blames_root(&cluster.dir.path().join("certs/n1.key"));
    fs::set_permissions(cluster.config(), fs::Permissions::from_mode(0o600)).unwrap();
    assert_blames_root(&cluster.config());
}
