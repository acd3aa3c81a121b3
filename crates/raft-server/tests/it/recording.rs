//! Record and replay with real processes: up to the last written step after a crash, and in full
//! after a clean shutdown. Modified recordings are detected.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use nix::sys::signal::Signal;
use test_support::{Cluster, text, until};

fn replay(file: &Path, more: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    command.arg("replay").arg(file).args(more).output().unwrap()
}

/// Returns the node's recordings, the oldest first.
fn recordings(cluster: &Cluster, id: u64) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> = std::fs::read_dir(cluster.recordings())
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| {
            text(path.file_name().unwrap().as_encoded_bytes()).starts_with(&format!("n{id}-"))
        })
        .collect();
    found.sort();
    found
}

/// Three nodes are recorded. The leader is killed and restarted, and finally all nodes stop
/// cleanly.
#[tokio::test]
async fn every_recording_replays() {
    let mut cluster = Cluster::new(3);
    for id in cluster.ids() {
        cluster.start_recorded(id);
    }
    for round in 0..20 {
        cluster.put(&format!("key{round}"), &[b'x'; 500]).await;
    }
    let victim = cluster.leader().await;
    // The file is written several times a second, so it soon contains the latest steps.
    let file = recordings(&cluster, victim).pop().unwrap();
    until("the writes to be recorded", async || {
        text(&replay(&file, &["--trace"]).stdout).contains("committed 21")
    })
    .await;
    cluster.kill(victim);
    cluster.put("after", b"the crash").await;
    let killed = replay(&file, &[]);
    assert!(killed.status.success(), "{}", text(&killed.stdout));
    let printed = text(&killed.stdout);
    assert!(printed.contains("replayed: state and effects are identical"), "{printed}");
    assert!(printed.contains("the recording is incomplete"), "{printed}");
    assert!(printed.contains("is Leader in term"), "{printed}");
    for more in [&[][..], &["--trace"]] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
        let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
        let lost = command.arg("replay").arg(&file).args(more).stdout(full).output().unwrap();
        let printed = text(&lost.stderr);
        assert!(
            printed.starts_with("error: could not write to standard output: No space"),
            "{printed}"
        );
        assert_eq!((lost.status.code(), printed.lines().count()), (Some(2), 1), "{printed}");
    }

    cluster.start_recorded(victim);
    cluster.put("after", b"the restart").await;
    for id in cluster.ids() {
        cluster.signal(id, Signal::SIGTERM);
    }
    for id in cluster.ids() {
        assert!(cluster.ended(id).await.success(), "{}", cluster.log(id));
        let file = recordings(&cluster, id).pop().unwrap();
        let whole = replay(&file, &["--trace"]);
        let printed = text(&whole.stdout);
        assert!(
            whole.status.success(),
            "n{id}: {}",
            &printed[printed.len().saturating_sub(2000)..]
        );
        assert!(printed.contains("the recording is complete"), "n{id}: {printed}");
        for word in ["recorded by version", "Append prev=", "persist #", "! "] {
            assert!(printed.contains(word), "n{id} is missing {word:?}");
        }
    }
    assert_eq!(recordings(&cluster, victim).len(), 2, "each start has a file of its own");
}

/// A changed byte is detected, and so is a file that is not a recording.
#[tokio::test]
async fn replay_detects_a_changed_recording() {
    let mut cluster = Cluster::new(1);
    cluster.start_recorded(1);
    cluster.put("key", b"value that is changed afterwards").await;
    cluster.signal(1, Signal::SIGTERM);
    assert!(cluster.ended(1).await.success(), "{}", cluster.log(1));
    let file = recordings(&cluster, 1).pop().unwrap();
    assert!(replay(&file, &[]).status.success());
    let mut bytes = std::fs::read(&file).unwrap();
    let at = bytes.windows(5).position(|window| window == b"value").unwrap();
    bytes[at] = b'V';
    std::fs::write(&file, &bytes).unwrap();
    let changed = replay(&file, &[]);
    assert_eq!(changed.status.code(), Some(1), "{}", text(&changed.stdout));
    let stderr = text(&changed.stderr);
    assert!(stderr.starts_with("error: ") && stderr.contains("corrupt at byte"), "{stderr}");
    assert!(
        stderr.contains("\nhint: use an unmodified file written by `raft-server --record`"),
        "{stderr}"
    );

    std::fs::write(&file, b"nonsense").unwrap();
    assert_eq!(replay(&file, &[]).status.code(), Some(1));
    let missing = replay(&cluster.dir.path().join("nothing"), &[]);
    assert_eq!(missing.status.code(), Some(2));
    assert!(text(&missing.stderr).starts_with("error: cannot read"), "{}", text(&missing.stderr));
}

/// The original command line still works, and an invalid command line is rejected.
#[test]
fn subcommands_keep_the_options_of_a_node() {
    let server = |args: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
        command.args(args).output().unwrap()
    };
    let help = text(&server(&["--help"]).stdout);
    for word in ["--id <N>", "--record <DIR>", "replay", "--config"] {
        assert!(help.contains(word), "{word} in {help}");
    }
    assert_eq!(server(&[]).status.code(), Some(2));
    let no_id = server(&["--config", "nowhere.yaml"]);
    assert_eq!(no_id.status.code(), Some(2));
    assert!(text(&no_id.stderr).contains("--id"), "{}", text(&no_id.stderr));
    assert_eq!(server(&["--id", "1", "replay", "file"]).status.code(), Some(2));
}
