//! `rehearse`, `inspect` and `restore` reject the same data of a real etcd, until the operator has
//! followed the hint.

use std::path::{Path, PathBuf};
use std::process::Command;

use nix::sys::signal::Signal;
use raft_api::etcd::alarm_request::AlarmAction;
use raft_api::etcd::maintenance_client::MaintenanceClient;
use raft_api::etcd::{AlarmRequest, AlarmType};
use test_support::{Cluster, connect, until};

use super::{installed, raft_server, restarted_member, start};

/// Checks that all three commands name this problem, or that all succeed.
fn assert_verdict(cluster: &Cluster, source: &Path, problem: Option<&str>) {
    for arguments in ["rehearse -- --data-dir new", "inspect", "restore --data-dir new"] {
        let mut words = arguments.split(' ');
        let mut command = Command::new(raft_server());
        command.args(words.next()).arg(source).args(words).current_dir(cluster.dir.path());
        let output = command.output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.success(), problem.is_none(), "{arguments}: {text}");
        assert!(problem.is_none_or(|problem| text.contains(problem)), "{arguments}: {text}");
    }
    assert_eq!(cluster.path("new").exists(), problem.is_none());
}

/// Retries the command until the member serves it.
async fn etcdctl(cluster: &Cluster, binary: &Path, api: &str, arguments: &str) {
    let succeeds = async || {
        let mut command = Command::new(binary);
        command.arg(format!("--endpoints=http://{}", cluster.client_address(1)));
        command.args(arguments.split(' ')).env("ETCDCTL_API", api).current_dir(cluster.dir.path());
        command.output().unwrap().status.success()
    };
    until(arguments, succeeds).await;
}

/// Stops the member, and returns its data directory.
async fn stop(cluster: &mut Cluster) -> PathBuf {
    cluster.signal(1, Signal::SIGTERM);
    cluster.ended(1).await;
    cluster.data_dir(1)
}

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn v2_keys_are_rejected_until_they_are_deleted() {
    let (Some(etcd), Some(ctl)) = (installed("etcd"), installed("etcdctl")) else { return };
    let mut cluster = start(&etcd, 1, &["--enable-v2", "--snapshot-count=5"]).await;
    for key in 0..7 {
        etcdctl(&cluster, &ctl, "2", &format!("set /service/{key} value")).await;
    }
    let dir = stop(&mut cluster).await;
    assert_verdict(&cluster, &dir, Some("7 v2 keys"));

    let mut member = restarted_member(&etcd, &cluster, 1);
    member.arg("--enable-v2");
    cluster.run(1, member);
    etcdctl(&cluster, &ctl, "2", "rm --recursive /service").await;
    stop(&mut cluster).await;
    assert_verdict(&cluster, &dir, None);
}

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn corruption_alarm_is_rejected_until_it_is_disarmed() {
    let (Some(etcd), Some(ctl)) = (installed("etcd"), installed("etcdctl")) else { return };
    let mut cluster = start(&etcd, 1, &[]).await;
    let alarm = AlarmRequest {
        action: AlarmAction::Activate.into(),
        member_id: 1,
        alarm: AlarmType::Corrupt.into(),
    };
    MaintenanceClient::new(connect(&cluster.client_address(1)).await).alarm(alarm).await.unwrap();
    etcdctl(&cluster, &ctl, "3", "snapshot save etcd.db").await;
    let dir = stop(&mut cluster).await;
    for source in [&dir, &cluster.path("etcd.db")] {
        assert_verdict(&cluster, source, Some("CORRUPT alarm"));
    }

    cluster.run(1, restarted_member(&etcd, &cluster, 1));
    etcdctl(&cluster, &ctl, "3", "alarm disarm").await;
    stop(&mut cluster).await;
    assert_verdict(&cluster, &dir, None);
}
