//! etcd snapshots: the migration in docs/guides/replace-etcd.md, and the files that `restore`
//! rejects.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use futures_util::{StreamExt as _, stream};
use nix::sys::signal::Signal;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::lease_client::LeaseClient;
use raft_api::etcd::request_op::Request as Op;
use raft_api::etcd::watch_client::WatchClient;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{
    CompactionRequest, DeleteRangeRequest, Event, KeyValue, LeaseGrantRequest, LeaseLeasesRequest,
    LeaseTimeToLiveRequest, PutRequest, RangeRequest, RequestOp, TxnRequest, WatchCreateRequest,
    WatchRequest,
};
use test_support::{Cluster, connect, until};

use super::lost_data::{get, put};
use super::{installed, raft_server, restarted_member, start};

const PAGE: &str = include_str!("../../../../../docs/guides/replace-etcd.md");
const UNIT: &str = include_str!("../../../../../deploy/raft-etcd.service");

/// An etcd snapshot with authentication enabled, 54 keys and two leases, at revision 1012.
pub(super) const REAL: &[u8] = include_bytes!("../../../../raft-etcd/src/snapshot/etcd-3.5.30.db");

#[derive(Clone, PartialEq)]
struct Content {
    keys: Vec<KeyValue>,
    /// The ID, TTL and key count of each lease.
    leases: BTreeSet<(i64, i64, usize)>,
}

/// Two hosts, and a shell with the guide's binaries and variables.
struct Hosts {
    cluster: Cluster,
    bin: PathBuf,
}

/// The command with these words, in the section of the page with this title.
fn command(title: &str, words: &str) -> String {
    let section = PAGE.split_once(&format!("# {title}\n")).unwrap().1.split("\n#").next().unwrap();
    test_support::console_commands(section).into_iter().find(|line| line.contains(words)).unwrap()
}

impl Hosts {
    fn new() -> Option<Self> {
        let version = Command::new(installed("etcd")?).arg("--version").output().unwrap();
        if version.stdout.starts_with(b"etcd Version: 3.4.") {
            test_support::skip("etcd 3.4 has no etcdutl");
            return None;
        }
        let cluster = Cluster::new(2);
        let bin = cluster.dir.path().join("bin");
        std::fs::create_dir(&bin).unwrap();
        std::os::unix::fs::symlink(raft_server(), bin.join("raft-server")).unwrap();
        for name in ["env", "etcd", "etcdctl", "etcdutl"] {
            std::os::unix::fs::symlink(installed(name)?, bin.join(name)).unwrap();
        }
        Some(Self { cluster, bin })
    }

    /// A shell on a host, with the settings of its member. Each host has a directory of its own for
    /// `/var/lib`.
    fn shell(&self, host: u64, line: &str) -> Command {
        let settings = test_support::code_blocks(PAGE, "ini")[0];
        let mut settings = settings.replace(",c=http://10.0.0.3:2380", "");
        let mut line = line.replace("/var/lib", &format!("host{host}"));
        line = line.replace(",c=http://10.0.0.3:2380", "");
        if host == 2 {
            let own = "--initial-advertise-peer-urls http://10.0.0";
            line = line.replace(&format!("--name a {own}.1"), &format!("--name b {own}.2"));
            settings = settings.replace("NAME=a", "NAME=b");
            settings = settings.replace("URLS=http://10.0.0.1", "URLS=http://10.0.0.2");
        }
        // Only the members get the settings as their environment.
        if line.starts_with("exec ") {
            line = format!("export {}\n{line}", settings.replace('\n', " "));
        }
        let mut script = format!("{settings}\n{line}");
        for id in self.cluster.ids() {
            script = script.replace(&format!("10.0.0.{id}:2379"), &self.cluster.client_address(id));
            script = script.replace(&format!("10.0.0.{id}:2380"), &self.cluster.peer_address(id));
        }
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", &script]).current_dir(self.cluster.dir.path()).stdin(Stdio::null());
        shell.env_clear().env("PATH", &self.bin);
        shell.envs([("ETCD_HEARTBEAT_INTERVAL", "50"), ("ETCD_ELECTION_TIMEOUT", "500")]);
        shell.envs([("ETCDCTL_DIAL_TIMEOUT", "1m"), ("ETCDCTL_COMMAND_TIMEOUT", "1m")]);
        shell
    }

    fn run(&self, host: u64, line: &str) -> String {
        let output = self.shell(host, line).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}\n{}", self.cluster.log(1));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Stands in for `systemctl`. `scripts/trials/try-guides` runs the guide with real services.
    fn start(&mut self, host: u64, line: &str) {
        let shell = self.shell(host, &format!("exec {line}"));
        self.cluster.run(host, shell);
    }

    async fn migrate_from_etcd(&mut self) {
        let command = |words| command("Migrate from etcd", words);
        let service = "raft-server --data-dir /var/lib/raft/etcd --initial-cluster-state existing";
        assert!(UNIT.contains(&service.replace("raft-server", "raft-server $DAEMON_ARGS")));
        let early = self.shell(1, &command("raft-server restore")).output().unwrap();
        assert!(String::from_utf8_lossy(&early.stderr).contains("in use by a running etcd"));
        self.cluster.signal(1, Signal::SIGTERM);
        self.cluster.ended(1).await;
        let report = self.run(1, &command("inspect"));
        assert!(report.contains("\nindex ") && report.contains("\nrevision "), "{report}");
        self.run(1, &command("raft-server restore"));
        self.start(1, service);
        self.run(2, &command("member add"));
        self.start(2, service);
    }

    /// Saves a snapshot of the running cluster, and returns the output of `snapshot status`.
    fn save_for_etcd(&self) -> String {
        self.run(1, "etcdctl --endpoints http://10.0.0.1:2379 snapshot save live.db");
        self.run(1, "etcdutl snapshot status live.db")
    }

    /// Host 1 has every write, because a cluster of two members needs both.
    fn migrate_back(&mut self) {
        let export = command("Migrate back to etcd", "export");
        let early = self.shell(1, &export).output().unwrap();
        assert!(String::from_utf8_lossy(&early.stderr).contains("a node is running"), "{early:?}");
        for host in [1, 2] {
            self.cluster.kill(host);
        }
        self.run(1, &export);
        assert!(!self.shell(1, &export).output().unwrap().status.success(), "the file exists");
        std::fs::remove_dir_all(self.cluster.path("host1/etcd/default")).unwrap();
        for host in [1, 2] {
            self.run(host, &command("Migrate back to etcd", "snapshot restore"));
            self.start(host, "etcd --data-dir /var/lib/etcd/default");
        }
    }
}

/// The content of a member, and its revision.
async fn content(cluster: &Cluster, id: u64) -> (Content, i64) {
    let channel = connect(&cluster.client_address(id)).await;
    let kv = KvClient::new(channel.clone());
    let mut leases = LeaseClient::new(channel);
    let all = RangeRequest { key: "\0".into(), range_end: "\0".into(), ..RangeRequest::default() };
    until("a read", async || kv.clone().range(all.clone()).await.is_ok()).await;
    let keys = kv.clone().range(all).await.unwrap().into_inner();
    let mut found = BTreeSet::new();
    for lease in leases.lease_leases(LeaseLeasesRequest {}).await.unwrap().into_inner().leases {
        let request = LeaseTimeToLiveRequest { id: lease.id, keys: true };
        let lease = leases.lease_time_to_live(request).await.unwrap().into_inner();
        found.insert((lease.id, lease.granted_ttl, lease.keys.len()));
    }
    (Content { keys: keys.kvs, leases: found }, keys.header.unwrap().revision)
}

/// The events of all revisions up to this one, with their previous values.
async fn events(cluster: &Cluster, id: u64, revision: i64) -> Vec<Event> {
    let create = WatchCreateRequest {
        key: "\0".into(),
        range_end: "\0".into(),
        start_revision: 1,
        prev_kv: true,
        ..WatchCreateRequest::default()
    };
    let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let mut client = WatchClient::new(connect(&cluster.client_address(id)).await);
    let requests = stream::iter([request]).chain(stream::pending());
    let mut responses = client.watch(requests).await.unwrap().into_inner();
    let mut events: Vec<Event> = Vec::new();
    while events.last().is_none_or(|last| last.kv.as_ref().unwrap().mod_revision < revision) {
        let response = responses.message().await.unwrap().unwrap();
        assert!(!response.canceled, "{response:?}");
        events.extend(response.events);
    }
    events
}

/// Writes enough keys for two levels of branches, with a new lease. The last change is a deletion.
async fn write(cluster: &Cluster, lease: i64) {
    content(cluster, 1).await;
    let channel = connect(&cluster.client_address(1)).await;
    let mut kv = KvClient::new(channel.clone());
    let mut leases = LeaseClient::new(channel);
    leases.lease_grant(LeaseGrantRequest { ttl: 600 + lease, id: lease }).await.unwrap();
    let put = |key: String, len: usize, lease| {
        let value = vec![b'v'; len].into();
        PutRequest { key: key.into(), value, lease, ..PutRequest::default() }
    };
    let many =
        (0..120).map(|at| put(format!("many/{at}"), 2100 + at, if at < 5 { lease } else { 0 }));
    let success = many.map(|put| RequestOp { request: Some(Op::RequestPut(put)) }).collect();
    kv.txn(TxnRequest { success, ..TxnRequest::default() }).await.unwrap();
    for (name, len) in [("empty", 0), ("large", 300_000), ("twice", 1), ("twice", 2)] {
        kv.put(put(format!("{name}/{lease}"), len, 0)).await.unwrap();
    }
    let delete = DeleteRangeRequest { key: "many/7".into(), ..DeleteRangeRequest::default() };
    kv.delete_range(delete).await.unwrap();
}

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn documented_migration_preserves_keys_revisions_and_leases_both_ways() {
    let Some(mut hosts) = Hosts::new() else { return };
    hosts.start(1, "env -u ETCD_INITIAL_CLUSTER etcd --data-dir /var/lib/etcd/default");
    write(&hosts.cluster, 1).await;
    let (before, revision) = content(&hosts.cluster, 1).await;
    assert_eq!((before.keys.len(), before.leases.len()), (122, 1));
    let changes = events(&hosts.cluster, 1, revision).await;
    hosts.migrate_from_etcd().await;
    for id in [1, 2] {
        assert!(content(&hosts.cluster, id).await == (before.clone(), revision));
        assert!(events(&hosts.cluster, id, revision).await == changes, "member {id}");
    }
    let database = "/var/lib/etcd/default/member/snap/db";
    let restored =
        hosts.run(1, &format!("raft-server restore {database} --skip-hash-check --name c"));
    assert!(bumped_revision(&restored) > revision + 1_000_000_000, "{restored}");
    let expected = format!("the 122 keys and 1 lease that etcd had at revision {revision}.");
    assert!(restored.contains(&expected), "{restored}");

    write(&hosts.cluster, -2).await;
    let (before, revision) = content(&hosts.cluster, 1).await;
    let status = hosts.save_for_etcd();
    hosts.migrate_back();
    assert!(status.contains(&format!(", {revision}, ")), "{status}");
    for id in [1, 2] {
        assert!(content(&hosts.cluster, id).await == (before.clone(), revision));
    }

    // etcd can change the trees, and they are still valid afterwards.
    write(&hosts.cluster, 3).await;
    let (_, revision) = content(&hosts.cluster, 1).await;
    let compaction = CompactionRequest { revision, physical: true };
    let mut kv = KvClient::new(connect(&hosts.cluster.client_address(1)).await);
    kv.compact(compaction).await.unwrap();
    hosts.save_for_etcd();
}

/// etcd commits its database only once an hour here, so the write is only in its WAL.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn directory_of_a_killed_etcd_is_rejected_until_it_has_stopped_cleanly() {
    let Some(etcd) = installed("etcd") else { return };
    let mut cluster = start(&etcd, 1, &["--backend-batch-interval=1h"]).await;
    put(&cluster, 1, "acknowledged").await;
    cluster.kill(1);
    let root = cluster.dir.path().to_owned();
    let source = cluster.data_dir(1).display().to_string();
    let restore = format!("\"$0\" restore {source} --data-dir new");
    for (script, expected) in [(&restore, 2), (&format!("\"$0\" inspect {source}"), 1)] {
        let (code, output) = shell(&root, script);
        assert!(code == Some(expected) && output.contains("only in its WAL"), "{output}");
    }
    assert!(!root.join("new").exists());
    let (_, output) = shell(&root, &format!("{restore}-anyway --skip-hash-check"));
    assert!(output.contains("It has the 0 keys") && output.contains("may be lost"), "{output}");

    cluster.run(1, restarted_member(&etcd, &cluster, 1));
    assert_eq!(get(&cluster, 1).await, "acknowledged");
    cluster.signal(1, Signal::SIGTERM);
    cluster.ended(1).await;
    let (code, output) = shell(&root, &restore);
    assert!(code == Some(0) && output.contains("It has the 1 key"), "{output}");
}

/// Runs a shell command in a directory. `$0` is the server binary.
fn shell(dir: &Path, script: &str) -> (Option<i32>, String) {
    let mut shell = Command::new("sh");
    shell.args(["-c", script]).arg(raft_server()).current_dir(dir);
    let Output { status, stdout, stderr } = shell.stdin(Stdio::null()).output().unwrap();
    (status.code(), String::from_utf8([stdout, stderr].concat()).unwrap())
}

#[tokio::test]
async fn snapshot_from_a_pipe_restores_a_node_of_a_cluster_file() {
    let mut cluster = Cluster::new(1);
    std::fs::write(cluster.dir.path().join("etcd.db"), REAL).unwrap();
    let (code, output) =
        shell(cluster.dir.path(), "cat etcd.db | \"$0\" restore - --id 1 --without-auth");
    assert!(code == Some(0) && output.contains("Dropped 1 user and 1 role"), "{output}");
    cluster.start(1);
    let (Content { keys, leases }, revision) = content(&cluster, 1).await;
    assert_eq!((keys.len(), leases.len(), revision), (54, 2, bumped_revision(&output)));
    assert_eq!(cluster.get("old").await.unwrap(), b"2");
}

/// Each restore replaces the unused directory that the previous command has left.
#[test]
fn piped_and_gzipped_snapshots_replace_an_unused_directory() {
    let cluster = Cluster::new(1);
    std::fs::write(cluster.dir.path().join("etcd.db"), REAL).unwrap();
    for script in [
        "\"$0\" reset --id 1",
        "cat etcd.db | \"$0\" restore - --id 1 --without-auth",
        "gzip < etcd.db | \"$0\" restore - --id 1 --without-auth",
        "gzip etcd.db && \"$0\" restore etcd.db.gz --id 1 --without-auth",
    ] {
        let (code, output) = shell(cluster.dir.path(), script);
        assert_eq!(code, Some(0), "{script}: {output}");
    }
}

#[tokio::test]
async fn no_node_starts_after_a_snapshot_from_a_pipe_did_not_fit_on_the_disk() {
    let mut cluster = Cluster::new(1);
    std::fs::write(cluster.dir.path().join("etcd.db"), REAL).unwrap();
    let script = "trap '' XFSZ; ulimit -f 16; cat etcd.db | \"$0\" restore - --id 1 --without-auth";
    let (code, output) = shell(cluster.dir.path(), script);
    assert!(code == Some(2) && output.contains("cannot create a temporary copy in"), "{output}");
    cluster.start(1);
    assert_eq!(cluster.ended(1).await.code(), Some(2));
    cluster.wait_for_log(1, "did not finish there");
}

#[test]
fn rejected_snapshot_leaves_nothing_behind() {
    let cluster = Cluster::new(1);
    let dir = cluster.dir.path();
    let mut changed = REAL.to_vec();
    changed[20_000] ^= 1;
    let assert_rejected = |arguments: &str, expected: &str| {
        let (code, output) = shell(dir, &format!("\"$0\" restore etcd.db {arguments}"));
        assert!(code == Some(2) && output.contains(expected), "{arguments}: {output}");
        let names = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name());
        assert_eq!(names.count(), 2, "{arguments}: {expected}");
    };
    for (file, len, expected) in [
        (&changed[..], REAL.len() as u64, "checksum mismatch"),
        (REAL, 30_000, "it is truncated"),
        (REAL, 1 << 40, "does not end with a checksum"),
    ] {
        std::fs::write(dir.join("etcd.db"), file).unwrap();
        std::fs::File::options()
            .write(true)
            .open(dir.join("etcd.db"))
            .unwrap()
            .set_len(len)
            .unwrap();
        assert_rejected("--id 1", expected);
        assert_rejected("--data-dir new/a", expected);
    }
    std::fs::write(dir.join("etcd.db"), REAL).unwrap();
    assert_rejected("--quota-backend-bytes 8192", "more data than the 8192 bytes");
    assert_rejected(
        "--name a --initial-cluster a=https://localhost:1,b=https://localhost:2",
        "member add",
    );
    std::fs::write(dir.join("etcd.db"), "").unwrap();
    assert_rejected("--name a", "is not a backup");
}

#[test]
fn inspect_describes_a_snapshot_and_its_corruption() {
    let dir = tempfile::tempdir().unwrap();
    let inspect = |file: &[u8], flag: &str| {
        std::fs::write(dir.path().join("etcd.db"), file).unwrap();
        shell(dir.path(), &format!("\"$0\" inspect etcd.db {flag}"))
    };
    let (code, json) = inspect(REAL, "--json");
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    let found = ["format", "whole", "revision", "items", "leases", "auth"].map(|key| &json[key]);
    assert_eq!(serde_json::json!(found), serde_json::json!(["etcd", true, 1012, 54, 2, true]));
    assert_eq!(code, Some(0));
    for (len, expected_code, expected) in [
        (REAL.len(), 0, "etcd.db: an etcd snapshot\nrevision    1012\n"),
        (
            REAL.len() - 32,
            1,
            "enabled, 1 user and 1 role\n\netcd.db is an etcd database, but does not end",
        ),
        (9000, 1, "etcd.db is a corrupt etcd snapshot: it is truncated\n"),
    ] {
        let (code, text) = inspect(&REAL[..len], "");
        assert!(code == Some(expected_code) && text.contains(expected), "{text}");
    }
}

/// `restore` prints the path for `--data-dir`, and not that of the node's directory inside it.
#[test]
fn restore_prints_the_directory_that_the_flags_need() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("etcd.db"), REAL).unwrap();
    let (code, output) = shell(dir.path(), "\"$0\" restore etcd.db --without-auth --data-dir new");
    assert!(code == Some(0) && output.contains("/new\n"), "{output}");
    assert!(dir.path().join("new/member").is_symlink(), "etcd cannot start there");
}

/// The revision in the output of `raft-server restore`.
fn bumped_revision(output: &str) -> i64 {
    let (_, rest) = output.split_once("Its revision is now ").expect(output);
    rest.split(',').next().unwrap().parse().unwrap()
}

#[test]
fn each_restore_starts_at_a_later_revision() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("etcd.db"), REAL).unwrap();
    let [first, second] = ["first", "second"].map(|name| {
        let script = format!("\"$0\" restore etcd.db --data-dir {name}");
        bumped_revision(&shell(dir.path(), &script).1)
    });
    assert!(first < second && second < 1 << 53, "{first}, then {second}");
}

#[test]
fn restore_bumps_the_revision_as_its_flags_say() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("etcd.db"), REAL).unwrap();
    for (flags, expected) in [
        ("--bump-revision 1000000000", "Its revision is now 1000001012"),
        ("--bump-revision 5 --mark-compacted", "Its revision is now 1017"),
        ("--bump-revision 0 --mark-compacted", "Its revision is now 1013"),
        ("--bump-revision 0 --wal-dir wal", "--wal-dir has no effect"),
        ("--bump-revision 0", "Watchers can resume from revision"),
    ] {
        let script = format!("rm -rf new; \"$0\" restore etcd.db --data-dir new {flags}");
        let (code, output) = shell(dir.path(), &script);
        assert!(code == Some(0) && output.contains(expected), "{flags}: {output}");
    }
}
