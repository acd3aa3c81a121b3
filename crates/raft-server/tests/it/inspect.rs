//! `raft-server inspect` with the data directories of real nodes.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use test_support::{Cluster, until};

pub(crate) fn inspect(dir: &Path, more: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    command.arg("inspect").arg(dir).args(more).output().unwrap()
}

fn text(dir: &Path) -> (i32, String) {
    let Output { status, stdout, stderr } = inspect(dir, &[]);
    assert!(stderr.is_empty(), "{}", String::from_utf8_lossy(&stderr));
    (status.code().unwrap(), String::from_utf8(stdout).unwrap())
}

/// Returns the output of `inspect -o json`.
pub(crate) fn json(dir: &Path) -> serde_json::Value {
    serde_json::from_slice(&inspect(dir, &["--json"]).stdout).unwrap()
}

/// Returns all files below a directory with their content.
pub(crate) fn all_files(dir: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(all_files(&path));
        } else {
            let bytes = std::fs::read(&path).unwrap();
            found.push((path, bytes));
        }
    }
    found.sort();
    found
}

/// If the output cannot be written, the command fails. A reader may stop early.
#[tokio::test]
async fn output_that_cannot_be_written_is_an_error() {
    let mut cluster = Cluster::new(1);
    cluster.start(1);
    cluster.put("key", b"value").await;
    cluster.kill(1);
    for more in [&[][..], &["--entries"], &["--json"]] {
        let run = |stdout: Stdio| {
            let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
            command.arg("inspect").arg(cluster.data_dir(1)).args(more).stdout(stdout);
            let Output { status, stderr, .. } = command.output().unwrap();
            (status.code(), String::from_utf8(stderr).unwrap())
        };
        let (code, printed) = run(File::options().write(true).open("/dev/full").unwrap().into());
        assert_eq!(code, Some(2), "{printed}");
        assert!(
            printed.starts_with("error: could not write to standard output: No space"),
            "{printed}"
        );
        assert_eq!(printed.lines().count(), 1, "{printed}");
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        assert_eq!(run(writer.into()), (Some(0), String::new()));
    }
}

/// The directories of a running, a stopped and a corrupt node are described correctly, and left
/// unchanged.
#[tokio::test]
async fn inspect_shows_a_data_dir() {
    let mut cluster = Cluster::new(1);
    let dir = cluster.data_dir(1);
    cluster.start(1);
    for number in 0..5 {
        cluster.put(&format!("key {number}"), &[b'v'; 700]).await;
    }
    let (code, shown) = text(&dir);
    let pid = cluster.pid(1);
    let first = format!(
        "{} is in use by process {pid}, so files may change during the check",
        dir.display()
    );
    assert_eq!((code, shown.lines().next().unwrap()), (0, first.as_str()), "{shown}");
    assert_eq!(json(&dir)["used_by"], i64::from(pid.as_raw()));
    cluster.put("key", b"value").await;
    let status = cluster.status(1).await;
    let id = format!("{:016x}", cluster.identity(1).await.cluster_id);
    cluster.kill(1);

    let before = all_files(&dir);
    let (code, shown) = text(&dir);
    assert_eq!(code, 0, "{shown}");
    let owner = format!("{}: n1 of cluster `test` (ID {id}), ", dir.display());
    assert!(shown.starts_with(&owner), "the ID must match the running node's: {shown}");
    let last = status.last_index;
    let log = format!("log         {last} entries, 1@1 to {last}@1; ");
    for line in [log.as_str(), "hard state  term 1, voted for n1", "members     n1", "intact: "] {
        assert!(shown.lines().any(|shown| shown.starts_with(line)), "no {line:?} in\n{shown}");
    }
    let verdict = shown.lines().last().unwrap();
    assert_eq!(verdict, "intact: a node can start from it");
    let report = json(&dir);
    assert_eq!((&report["log"]["last"]["index"], &report["in_use"]), (&last.into(), &false.into()));
    assert_eq!(report["members"]["voters"], serde_json::json!([1]));
    assert!(
        report["rules"] == 5 && shown.contains("\nversion     state machine version 5\n"),
        "{shown}"
    );
    assert_eq!(report["identity"]["cluster_id"], *id);
    assert!(all_files(&dir) == before, "inspect modified the files");

    let segment = dir.join("wal/0000000000000001.log");
    let mut bytes = std::fs::read(&segment).unwrap();
    let at = bytes.windows(5).position(|window| window == b"key 2").unwrap();
    bytes[at] ^= 1;
    std::fs::write(&segment, bytes).unwrap();
    let before = all_files(&dir);
    let (code, shown) = text(&dir);
    let error = format!("error: {} is corrupt at byte ", segment.display());
    assert!(code == 1 && shown.contains(&error) && shown.contains("hint: "), "{shown}");
    let report = json(&dir);
    assert_eq!(
        (&report["can_start"], &report["problems"][0]["kind"]),
        (&false.into(), &"damaged".into())
    );
    assert!(report["problems"][0]["whole_up_to"]["index"].as_u64().unwrap() < last);
    assert!(all_files(&dir) == before, "inspect modified the files");
}

/// Starts a node with the keys 10 to 79, and a log that starts after a recent snapshot.
async fn with_compacted_log() -> Cluster {
    let mut cluster = Cluster::with(1, "raft: {snapshot: {entries: 20, trailing: 10}}\n");
    cluster.start(1);
    for number in 10..79 {
        cluster.put(&format!("key {number}"), b"value").await;
    }
    until("a recent snapshot", async || {
        let status = cluster.status(1).await;
        status.last_index < status.snapshot_index + 20
    })
    .await;
    // Once a later entry is durable, the log's record of the snapshot is durable too.
    cluster.put("key 79", b"value").await;
    cluster
}

/// The WAL's contents after a corruption are unknown. The report marks all values from the WAL as
/// possibly stale, and does not say which snapshots the log needs.
#[tokio::test]
async fn inspect_reports_data_after_corruption_as_unknown() {
    let mut cluster = with_compacted_log().await;
    let dir = cluster.data_dir(1);
    let id = format!("{:016x}", cluster.identity(1).await.cluster_id);
    cluster.kill(1);
    let intact = json(&dir);
    assert_ne!(intact["log"]["first"]["index"], 1, "the cluster ID entry is compacted");
    assert_eq!(intact["identity"]["cluster_id"], *id, "the snapshot has it, too");
    assert_eq!(
        (&intact["log"]["as_of_damage"], &intact["can_start"]),
        (&false.into(), &true.into())
    );
    let newest = intact["snapshots"].as_array().unwrap().last().unwrap().clone();
    assert_eq!(newest["named_by_log"], true);

    // The corruption is in the middle of the WAL. Earlier records refer to deleted snapshots, and
    // later records to other ones.
    let segment = dir.join("wal/0000000000000001.log");
    let mut bytes = std::fs::read(&segment).unwrap();
    let at = bytes.windows(6).position(|window| window == b"key 50").unwrap();
    bytes[at] ^= 1;
    std::fs::write(&segment, bytes).unwrap();
    let behind = dir.join("wal/0000000000000002.log");
    std::fs::copy(&segment, &behind).unwrap();
    let (code, shown) = text(&dir);
    assert_eq!(code, 1, "{shown}");
    assert!(shown.contains("\nCORRUPT: the WAL cannot be read to the end."), "{shown}");
    let as_of = "unknown; before the corruption: ";
    for line in ["hard state  ", "members     ", "log         "] {
        let report = shown.lines().find_map(|shown| shown.strip_prefix(line)).unwrap();
        assert!(report.starts_with(as_of), "{line}{report}");
    }
    assert!(shown.contains("0000000000000002.log  unknown: follows the corruption"), "{shown}");
    assert!(shown.contains("; may be needed by the log\n"), "{shown}");
    assert!(
        !shown.contains("snapshot is missing"),
        "a deleted snapshot may have been superseded:\n{shown}"
    );
    let last = &newest["last"]["index"];
    assert!(
        shown.contains(&format!("\nAn intact snapshot contains the state after entry {last}@")),
        "{shown}"
    );
    assert_eq!(shown.matches("\nerror: ").count(), 1, "{shown}");

    let report = json(&dir);
    assert_eq!(report["problems"].as_array().unwrap().len(), 1, "{report:#}");
    for field in [&report["log"]["as_of_damage"], &report["hard_state"]["as_of_damage"]] {
        assert_eq!(field, &true, "{report:#}");
    }
    assert_eq!(report["members_as_of_damage"], true);
    assert_eq!(report["safe_up_to"], newest["last"]);
    assert_eq!(report["log"]["unread"][0], behind.to_str().unwrap());
    assert_eq!(report["snapshots"][0]["named_by_log"], serde_json::Value::Null);

    // `recover` does not describe a new cluster from this directory either.
    let mut recover = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    recover.arg("recover").arg(&dir).arg("--config").arg(cluster.config());
    let output = recover.output().unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    assert_eq!((output.status.code(), &*output.stdout), (Some(2), &b""[..]), "{error}");
    assert!(error.starts_with(&format!("error: {} cannot be used: ", dir.display())), "{error}");
}

/// The log starts after a corrupt snapshot, but the WAL still has the earlier entries.
#[tokio::test]
async fn a_snapshot_that_can_be_rebuilt_is_no_obstacle() {
    let mut cluster = with_compacted_log().await;
    let dir = cluster.data_dir(1);
    cluster.kill(1);
    let intact = json(&dir);
    for snapshot in intact["snapshots"].as_array().unwrap() {
        std::fs::write(snapshot["file"].as_str().unwrap(), "corrupt").unwrap();
    }

    let before = all_files(&dir);
    let (code, shown) = text(&dir);
    assert!(code == 1 && shown.contains("rebuilds the snapshot from the WAL"), "{shown}");
    let report = json(&dir);
    assert_eq!((&report["can_start"], &report["whole"]), (&true.into(), &false.into()));
    assert_eq!(report["rebuilds_from"]["index"], 0);
    for field in ["identity", "rules", "members", "log"] {
        assert_eq!(report[field], intact[field]);
    }
    let mut export = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    let output = export.arg("export").arg(&dir).arg(cluster.path("export.db")).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains(" 70 keys "), "{output:?}");
    assert!(all_files(&dir) == before, "an offline command modified the files");

    cluster.start(1);
    for key in ["key 10", "key 79"] {
        assert_eq!(cluster.get(key).await.unwrap(), b"value");
    }
    cluster.kill(1);
    let report = json(&dir);
    assert!(report["can_start"] == true && report["rebuilds_from"].is_null(), "{report:#}");
    assert_eq!(std::fs::read(report["set_aside"][0].as_str().unwrap()).unwrap(), b"corrupt");
}

#[test]
fn inspect_rejects_other_directories() {
    let dir = tempfile::tempdir().unwrap();
    let rejected = |more: &[&str]| {
        let Output { status, stdout, stderr } = inspect(dir.path(), more);
        assert_eq!((status.code(), &*stdout), (Some(2), &b""[..]), "no report is printed");
        String::from_utf8(stderr).unwrap()
    };
    let nothing = "contains no node data\nhint: ";
    for more in [&[][..], &["--json"], &["--entries", "--json"]] {
        let error = rejected(more);
        assert!(error.starts_with("error: ") && error.contains(nothing), "{error}");
    }
    std::fs::write(dir.path().join("notes.txt"), "mine").unwrap();
    let error = rejected(&[]);
    assert!(error.contains("is not a data directory") && error.contains("\nhint: "), "{error}");
    let output = inspect(&dir.path().join("nowhere"), &[]);
    assert_eq!(output.status.code(), Some(2));
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.starts_with("error: could not open "), "{error}");
}

/// The log is printed as JSON lines, and equal entries are printed identically on every node.
#[tokio::test]
async fn the_log_is_shown_entry_by_entry() {
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.put("key", b"value").await;
    cluster.put("\u{e4}", &[0xFF, 0]).await;
    cluster.put("long", &[b'v'; 700]).await;
    let leader = cluster.leader().await;
    let last = cluster.status(leader).await.last_index;
    for id in cluster.ids() {
        until("all nodes to catch up", async || cluster.status(id).await.applied_index == last)
            .await;
    }
    // The leader is killed last, because a new leader would append an entry of its own.
    for id in cluster.ids().filter(|id| *id != leader) {
        cluster.kill(id);
    }
    cluster.kill(leader);
    let mut logs = Vec::new();
    for id in cluster.ids() {
        let output = inspect(&cluster.data_dir(id), &["--entries", "--json"]);
        assert_eq!(output.status.code(), Some(0));
        let text = String::from_utf8(output.stdout).unwrap();
        let mut lines = text.lines().map(|line| serde_json::from_str(line).unwrap());
        let head: serde_json::Value = lines.next().unwrap();
        assert_eq!((&head["schema"], &head["node"]), (&"raft-log/1".into(), &id.into()));
        assert_eq!((&head["last"]["index"], &head["whole"]), (&last.into(), &true.into()));
        assert!(head["hard_state"]["term"].as_u64().unwrap() > 0, "{head}");
        logs.push(lines.collect::<Vec<serde_json::Value>>());
    }
    assert!(logs[0] == logs[1] && logs[1] == logs[2], "{logs:?}");
    let log = &logs[0];
    assert_eq!(log.len() as u64, last);
    assert!(log.iter().enumerate().all(|(at, entry)| entry["index"] == at + 1), "{log:?}");
    assert_eq!(log[0]["kind"], "noop");
    let commands: Vec<_> = log.iter().filter(|entry| entry["kind"] == "command").collect();
    let [one, two, three] = commands.as_slice() else { panic!("{commands:?}") };
    assert_eq!(
        (&one["op"], &one["key"], &one["value"]),
        (&"put".into(), &"key".into(), &"value".into())
    );
    assert_eq!((&two["key"], &two["value_hex"]), (&"\u{e4}".into(), &"ff00".into()));
    assert_eq!((&three["key"], &three["value_bytes"]), (&"long".into(), &700.into()));
    assert!(one["hash"] != two["hash"] && one["clock_ms"].is_u64(), "{one}");
}
