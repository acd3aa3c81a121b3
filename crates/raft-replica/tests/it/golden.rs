//! Data directories of earlier versions, which every later version must open. `tests/golden/`
//! contains a directory for each combination of format versions that ever existed. If a format
//! changes without a new version number, these directories become unreadable.

use std::assert_matches;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use raft_core::{ClusterId, Index, NodeId, Payload};
use raft_replica::{
    Disk, FORMAT_VERSION_MAX, NewCluster, Options, Outcome, Owner, ReadOnlyDisk, RealDisk, Refused,
    RevisionBump, force_new_cluster, inspect, restore_backup,
};

use crate::backup::new_cluster;
use crate::machine::{CLUSTER, Lines, SingleNode, once, options};

/// The expected content of a stored directory.
struct Golden {
    name: &'static str,
    /// The cluster's format version.
    format_version: u32,
    /// The ID of the session in the directory.
    session: u64,
    /// The index of the last log entry.
    last: u64,
    /// The last entry in the newest snapshot, and the hash of the state after it.
    snapshot_index: u64,
    snapshot_hash: u64,
}

const GOLDEN: [Golden; 4] = [
    Golden {
        name: "id2-wal3-snap2",
        format_version: 1,
        session: 6,
        last: 38,
        snapshot_index: 28,
        snapshot_hash: 0x03cb_9f16_25a6_f75e,
    },
    Golden {
        name: "id3-wal3-snap2-state2",
        format_version: 2,
        session: 0xaffb_d4ba_b75e_1a40,
        last: 39,
        snapshot_index: 29,
        snapshot_hash: 0xbf2e_d46e_d89a_e762,
    },
    Golden {
        name: "id3-wal3-snap2-state3",
        format_version: 3,
        session: 0xaffb_d4ba_b75e_1a40,
        last: 39,
        snapshot_index: 29,
        snapshot_hash: 0x1723_6006_ab60_471e,
    },
    Golden {
        name: "id3-wal3-snap2-state4",
        format_version: 4,
        session: 0xaffb_d4ba_b75e_1a40,
        last: 39,
        snapshot_index: 29,
        snapshot_hash: 0x7d37_852c_e512_f8e8,
    },
];

pub(crate) fn golden() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden")
}

fn golden_options() -> Options {
    Options { cluster_name: "golden".to_owned(), ..options() }
}

/// Fills a directory so that every field of every format has a value. It contains the state of an
/// older cluster, a session, entries and a learner. Later versions of this function must produce
/// the same content.
fn write_golden(dir: &Path) {
    let disk: Arc<dyn Disk> = Arc::new(RealDisk);
    let old = dir.with_extension("old");
    let cluster = ClusterId(CLUSTER.0 - 1);
    let old_options = Options { cluster, cluster_name: "old".to_owned(), ..options() };
    let mut node = SingleNode::open_with(&RealDisk, &old, old_options).unwrap().lead();
    for number in 0..3 {
        node.write(&format!("old line {number}"));
    }
    drop(node);
    let new = NewCluster {
        cluster: CLUSTER,
        name: "golden".to_owned(),
        contact: Bytes::from_static(b"10.0.0.1:7001"),
        incarnation: options().fresh_incarnation,
        segment_bytes: 8 << 10,
        memory_budget: u64::MAX,
        revision_bump: RevisionBump::By(1_000_000_000),
    };
    force_new_cluster((&disk, &old), (&disk, dir), new, Lines::default).unwrap();
    let mut node = SingleNode::open_with(&RealDisk, dir, golden_options()).unwrap().lead();
    node.client = Owner::named("golden".into());
    let session = node.open_session();
    for number in 0..30 {
        node.write(&format!("line {number} {}", "x".repeat(100)));
    }
    node.add_learner(NodeId(2), b"10.0.0.2:7001");
    node.request(once(session, 1, "once"));
    drop(node);
    remove_needless_files(dir);
}

pub(crate) fn remove_needless_files(dir: &Path) {
    fs::remove_file(dir.join("LOCK")).unwrap();
    // Spare segments contain only zeros, and the next start removes them.
    for entry in fs::read_dir(dir.join("wal")).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_some_and(|extension| extension == "tmp") {
            fs::remove_file(path).unwrap();
        }
    }
}

pub(crate) fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        let to = to.join(path.file_name().unwrap());
        if path.is_dir() {
            copy(&path, &to);
        } else {
            fs::copy(&path, &to).unwrap();
        }
    }
}

/// Each stored directory is intact, has the expected content, and can be used by a node.
#[test]
fn directories_of_all_versions_open() {
    let mut names: Vec<_> =
        fs::read_dir(golden()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    names.retain(|name| name != "kv"); // The key-value store has separate tests.
    names.sort();
    assert!(names.iter().eq(GOLDEN.iter().map(|known| known.name)), "{names:?}");
    for known in &GOLDEN {
        let name = known.name;
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("n1");
        copy(&golden().join(name), &dir);
        let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
        let shown = inspect(&disk, &dir).unwrap();
        assert!(shown.problems.is_empty() && shown.flaws.is_empty(), "{name:?}: {shown:?}");
        let identity = shown.identity.as_ref().unwrap();
        assert_eq!((identity.cluster_name.as_str(), identity.node), ("golden", NodeId(1)));
        assert_eq!(identity.incarnation, options().fresh_incarnation);
        let hard_state = &shown.log.hard_state;
        assert_eq!((hard_state.term.0, hard_state.vote), (2, Some(NodeId(1))));
        let peers = hard_state.peers.iter().map(|(member, disk)| (member.node, *disk));
        assert!(peers.eq([(NodeId(1), options().fresh_incarnation)]), "{hard_state:?}");
        let members = shown.membership().unwrap();
        assert_eq!(members.learners, [NodeId(2)].into());
        assert_eq!(members.contact(NodeId(1)), b"10.0.0.1:7001"[..]);
        assert_eq!(members.contact(NodeId(2)), b"10.0.0.2:7001"[..]);
        // Entries of the old cluster, a no-op, a session, thirty lines, a learner, and the last
        // line.
        assert_eq!((shown.log.last().index, shown.log.last().term.0), (Index(known.last), 2));
        let last = shown.log.entries.last().unwrap();
        assert_matches!(&last.payload, Payload::Data(data) if data.ends_with(b"once"));
        let newest = shown.snapshots.last().unwrap();
        assert_eq!(newest.named, Some(true));
        let snapshot = (newest.meta.last.index.0, newest.state_hash.unwrap());
        assert_eq!(snapshot, (known.snapshot_index, known.snapshot_hash), "{name}: {snapshot:x?}");

        let mut node = SingleNode::open_with(&RealDisk, &dir, golden_options()).unwrap().lead();
        let lines = node.replica.machine().0.clone();
        assert_eq!((lines.len(), &lines[33]), (34, &Bytes::from_static(b"once")));
        assert!(lines[2] == b"old line 2"[..] && lines[32].starts_with(b"line 29 xxx"));
        let retry = node.request(once(known.session, 1, "once"));
        assert_matches!(retry, Outcome::Applied { duplicate: true, .. }, "{name}: {retry:?}");
        node.client = Owner::named("other".into());
        let of_other = node.request(once(known.session, 1, "once"));
        let unknown = Outcome::Refused(Refused::SessionUnknown);
        assert_eq!(of_other, if known.format_version < 4 { retry } else { unknown }, "{name}");
        node.write("more");
        assert_eq!(
            node.replica.format_version(),
            known.format_version,
            "{name} is not upgraded automatically"
        );
        drop(node);
        let node = SingleNode::open_with(&RealDisk, &dir, golden_options()).unwrap().lead();
        assert_eq!(node.replica.machine().0.len(), 35);
    }
}

/// An older binary bootstrapped the cluster. Until the operator upgrades the cluster, that binary
/// can read everything that this one writes, so a rollback is possible.
#[test]
fn without_an_upgrade_the_formats_stay() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("n1");
    copy(&golden().join(GOLDEN[0].name), &dir);
    let mut node = SingleNode::open_with(&RealDisk, &dir, golden_options()).unwrap().lead();
    let session = node.open_session();
    for number in 0..30 {
        node.write(&format!("new line {number}"));
    }
    let opened = session - 1; // The leader's no-op precedes the session.
    drop(node);
    assert_eq!(versions(&dir), GOLDEN[0].name);
    for file in fs::read_dir(dir.join("snapshots")).unwrap() {
        assert_eq!(state_version(&file.unwrap().path()), 1);
    }
    assert_eq!(opened, GOLDEN[0].last + 1, "the session ID is its entry's index");
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    for entry in &inspect(&disk, &dir).unwrap().log.entries {
        if let Payload::Data(data) = &entry.payload {
            assert!(data[0] <= 3 && (data[0] != 2 || data.len() == 17), "{entry:?}");
        }
    }
}

/// A cluster at any format version can be upgraded to the current one, and keeps its data.
#[test]
fn every_version_can_be_upgraded() {
    for known in &GOLDEN {
        let name = known.name;
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("n1");
        copy(&golden().join(name), &dir);
        let open = || SingleNode::open_with(&RealDisk, &dir, golden_options()).unwrap().lead();
        let mut node = open();
        let before = node.replica.cluster_id();
        assert_eq!(before != 0, known.format_version > 1);
        assert!(!matches!(node.upgrade(FORMAT_VERSION_MAX), Outcome::Refused(_)), "{name}");
        let id = node.replica.cluster_id();
        assert!(id != 0 && (before == 0 || before == id), "{name}: {before} {id}");
        let session = node.open_session();
        assert!(u64::from(u32::MAX) < session, "{name}: session {session} can be guessed");
        // These entries cause a snapshot in the new format, from which the node then starts.
        for number in 0..30 {
            node.write(&format!("new line {number}"));
        }
        node.request(once(session, 1, "new"));
        drop(node);
        let mut node = open();
        assert_eq!(
            (node.replica.format_version(), node.replica.cluster_id()),
            (FORMAT_VERSION_MAX, id),
            "{name}"
        );
        for (session, line) in [(known.session, "once"), (session, "new")] {
            let retry = node.request(once(session, 1, line));
            assert_matches!(retry, Outcome::Applied { duplicate: true, .. }, "{name}: {retry:?}");
        }
        assert_eq!(node.replica.machine().0.len(), 34 + 31, "{name}");
    }
}

/// Until the upgrade, a named client's entries are identical to anonymous ones, so the older binary
/// can read them and the snapshots.
#[test]
fn below_format_version_4_no_name_is_written() {
    for known in GOLDEN.iter().filter(|known| known.format_version < 4) {
        let written = |client: Owner| {
            let temp = tempfile::tempdir().unwrap();
            let dir = temp.path().join("n1");
            copy(&golden().join(known.name), &dir);
            let mut node = SingleNode::open_with(&RealDisk, &dir, golden_options()).unwrap().lead();
            node.client = client;
            let session = node.open_session();
            for sequence in 1..30 {
                node.request(once(session, sequence, "line"));
            }
            assert_eq!(versions(&dir), known.name);
            node.replica.status(node.now()).state_hash
        };
        assert_eq!(
            written(Owner::named("web".into())),
            written(Owner::ANONYMOUS),
            "{}",
            known.name
        );
    }
}

/// A backup is a copy of a snapshot. Restoring one from any version yields a cluster at the current
/// format version.
#[test]
fn the_backup_of_every_version_can_be_restored() {
    for known in &GOLDEN {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("n1");
        let file = format!("snapshots/00000002-{:016}.snap", known.snapshot_index);
        let backup = golden().join(known.name).join(file);
        let disk: Arc<dyn Disk> = Arc::new(RealDisk);
        let new = (NodeId(1), new_cluster());
        let restored =
            restore_backup::<Lines>((&ReadOnlyDisk, &backup), (&disk, &dir), new).unwrap();
        assert_eq!(
            (restored.state_hash, restored.items),
            (known.snapshot_hash, 25),
            "{}",
            known.name
        );
        let NewCluster { cluster, name: cluster_name, .. } = new_cluster();
        let options = Options { cluster, cluster_name, ..options() };
        let mut node = SingleNode::open_with(&RealDisk, &dir, options).unwrap().lead();
        assert_eq!(node.replica.format_version(), FORMAT_VERSION_MAX);
        node.client = Owner::named("golden".into());
        let written = node.request(once(known.session, 1, "once"));
        assert_matches!(written, Outcome::Applied { duplicate: false, .. });
    }
}

/// A directory's format versions, written like the names in `tests/golden/`.
fn versions(dir: &Path) -> String {
    let first = |name: &str| {
        let mut files: Vec<_> =
            fs::read_dir(dir.join(name)).unwrap().map(|entry| entry.unwrap().path()).collect();
        files.sort();
        files.swap_remove(0)
    };
    let version = |path: PathBuf| {
        let bytes = fs::read(path).unwrap();
        u32::from_le_bytes(bytes[8..12].try_into().unwrap())
    };
    let wal = version(first("wal"));
    let snapshot = version(first("snapshots"));
    let name = format!("id{}-wal{wal}-snap{snapshot}", version(dir.join("IDENTITY")));
    // The state in a snapshot has its own version.
    match state_version(&first("snapshots")) {
        1 => name,
        state => format!("{name}-state{state}"),
    }
}

/// Each new format version needs a golden directory. If it is missing, this test creates it in the
/// temporary directory, and prints the command to copy it into place.
#[test]
fn every_version_has_a_directory() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("n1");
    write_golden(&dir);
    let kept = golden().join(versions(&dir));
    if kept.exists() {
        assert_eq!(versions(&kept), versions(&dir));
        return;
    }
    let left = temp.keep().join("n1");
    panic!("there is no {0} yet: cp -r {1} {0}", kept.display(), left.display());
}

/// The version of the state in a snapshot. It follows the header, and the header contains its own
/// length.
pub(crate) fn state_version(snapshot: &Path) -> u64 {
    let bytes = fs::read(snapshot).unwrap();
    let start = u32::from_le_bytes(bytes[12..16].try_into().unwrap());
    let start = usize::try_from(start).unwrap();
    u64::from_le_bytes(bytes[start..start + 8].try_into().unwrap())
}
