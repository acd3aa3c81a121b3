//! Data directories of the key-value store, in `tests/golden/kv/`.
//!
//! Those at state machine version 1 were written by a released binary. They contain the keys
//! `key 1` to `key 30`, with the values `value 1` to `value 30`. The first keys are in a snapshot,
//! and the rest in the log.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_core::NodeId;
use raft_kv::auth::{AuthChange, ChangeKind, Identity, Rights, TokenKey};
use raft_kv::messages::{CompactionRequest, DeleteRangeRequest, LeaseKeepAliveRequest, Permission};
use raft_kv::request::{Request, Revoke, StoreError};
use raft_kv::{Command, Store, WINDOW_BYTES};
use raft_replica::{
    Disk, FORMAT_VERSION_MAX, KvStore, Options, Outcome, ReadOnlyDisk, RealDisk, Refused,
    RequestKind, force_new_cluster, inspect, restore_backup,
};
use tempfile::{TempDir, tempdir};

use super::{KvNode, command, grant, put, txn};
use crate::backup::new_cluster;
use crate::golden::{copy, golden, remove_needless_files};
use crate::machine::{SingleNode, options};

const RELEASED: [&str; 2] = ["level1-rules1", "level3-rules1"];
const WITHOUT_USERS: &str = "level4-rules2";
const DETACHING_LEASES: &str = "level4-rules3";
const WITH_REDO_LOG: &str = "level4-rules4";
const NEWEST: &str = "level4-rules5";

fn stored(name: &str) -> PathBuf {
    golden().join("kv").join(name)
}

fn copy_of(name: &str) -> TempDir {
    let dir = tempdir().unwrap();
    copy(&stored(name), dir.path());
    dir
}

fn read_only() -> Arc<dyn Disk> {
    Arc::new(ReadOnlyDisk)
}

fn start(dir: &Path) -> KvNode {
    let identity = inspect(&read_only(), dir).unwrap().identity;
    let cluster = identity.map_or(options().cluster, |identity| identity.cluster);
    let options = Options { cluster, snapshot_entries: 1000, ..options() };
    SingleNode::open_as(&RealDisk, dir, options, FORMAT_VERSION_MAX).unwrap().lead()
}

fn newest_snapshot(dir: &Path) -> PathBuf {
    inspect(&read_only(), dir).unwrap().snapshots.pop().unwrap().path
}

/// The image of the store in the newest snapshot.
fn image(dir: &Path) -> Vec<u8> {
    let bytes = fs::read(newest_snapshot(dir)).unwrap();
    let start = bytes.windows(6).position(|window| window == b"raftkv").unwrap();
    bytes[start..].to_vec()
}

fn assert_old_keys(node: &KvNode) {
    for number in 1..=30 {
        let value = node.store().get(format!("key {number}").as_bytes());
        assert_eq!(value.unwrap(), &format!("value {number}"));
    }
}

/// Applies every request type, so that every section of the image is populated.
fn run_all_requests(node: &mut KvNode, lease: i64) {
    node.run(&grant(lease));
    node.run(&grant(-lease));
    node.run(&txn(0, 3, lease));
    node.run(&Request::Compact(CompactionRequest {
        revision: node.store().revision(),
        physical: false,
    }));
    node.run(&txn(1, 2, -lease));
    node.run(&put("0/0", 5));
    node.run(&Request::Renew(LeaseKeepAliveRequest { id: lease }));
    node.run(&Request::Revoke(Revoke::expiry(-lease, node.store().lease(-lease).unwrap().serial)));
    let key = "0/2".into();
    let range_end = "1".into();
    node.run(&Request::DeleteRange(DeleteRangeRequest { key, range_end, prev_kv: true }));
}

/// Until the upgrade, the older binary can read what this one writes, and has the same digest.
#[test]
fn released_data_keeps_its_machine_version_without_an_upgrade() {
    for name in RELEASED {
        let dir = copy_of(name);
        let mut node = start(dir.path());
        assert_old_keys(&node);
        let refused = Refused::Invalid(StoreError::NotUpgraded.to_string());
        assert_eq!(node.request(command(&grant(1))), Outcome::Refused(refused));
        assert_eq!((node.replica.machine_version(), node.replica.digest()), (1, None));
        node.back_up();
        let mut expected = b"raftkv1\n".to_vec();
        expected.extend([0_u64, 0, 30].map(u64::to_le_bytes).concat());
        for part in node.store().iter().flat_map(|(key, value)| [key, &value[..]]) {
            expected.extend(u32::try_from(part.len()).unwrap().to_le_bytes());
            expected.extend(part);
        }
        assert_eq!(image(dir.path()), expected, "{name}");
    }
}

/// The node restarts twice: with the upgrade in its log, and with the upgrade in its snapshot.
#[test]
fn released_data_is_upgraded() {
    for name in RELEASED {
        let dir = copy_of(name);
        let mut node = start(dir.path());
        node.upgrade(FORMAT_VERSION_MAX);
        assert_eq!((node.store().revision(), node.store().compacted()), (2, 2), "{name}");
        run_all_requests(&mut node, 1);
        let expected = node.store().clone();
        for _ in 0..2 {
            drop(node);
            node = start(dir.path());
            assert_eq!((node.replica.machine_version(), node.store()), (5, &expected), "{name}");
            assert_old_keys(&node);
            node.back_up();
        }
        assert!(image(dir.path()).starts_with(b"raftkv5\n"));
    }
}

/// Until the upgrade, the hash and digest match those of the binary that wrote the directory.
#[test]
fn version_2_is_unchanged_and_can_be_upgraded() {
    let dir = copy_of(WITHOUT_USERS);
    let stored = image(dir.path());
    let mut written = Vec::new();
    Store::restore(&mut &*stored).unwrap().image(WINDOW_BYTES).write_to(&mut written).unwrap();
    assert_eq!(written, stored);
    let mut node = start(dir.path());
    run_all_requests(&mut node, 3);
    let hash = node.replica.status(node.now()).state_hash;
    assert_eq!(
        (node.replica.machine_version(), hash, node.replica.digest()),
        (2, 8_876_580_088_620_222_488, Some(11_251_695_143_473_520_136))
    );

    let before = node.store().clone();
    node.upgrade(FORMAT_VERSION_MAX);
    assert!(node.store().iter().eq(before.iter()) && node.store().revision() == before.revision());
    add_users(&mut node);
    node.back_up();
    let expected = node.store().clone();
    drop(node);
    assert_eq!(start(dir.path()).store(), &expected);
}

/// Modifies a key that [`run_all_requests`] has attached to a lease. Returns its lease afterwards.
fn modify_leased_key(node: &mut KvNode) -> i64 {
    let append = Command::Append { key: "0/1".into(), data: "a".into() };
    let cas =
        Command::Cas { key: "0/1".into(), expected: Some("a".into()), value: Some("b".into()) };
    for command in [append, cas] {
        node.request(RequestKind::Command { session: None, command: command.encode() });
    }
    assert_eq!(node.store().get(b"0/1").unwrap(), "b");
    node.store().key_info(b"0/1").unwrap().lease
}

/// A replay applies each entry at its own version: it detaches keys only before the upgrade.
#[test]
fn version_3_is_unchanged_and_can_be_upgraded() {
    let dir = copy_of(DETACHING_LEASES);
    let old_image = image(dir.path());
    let mut written = Vec::new();
    Store::restore(&mut &*old_image).unwrap().image(WINDOW_BYTES).write_to(&mut written).unwrap();
    assert_eq!(written, old_image);
    let new_image = image(&stored(WITH_REDO_LOG));
    assert_eq!(old_image, [b"raftkv3", new_image.strip_prefix(b"raftkv4").unwrap()].concat());

    let mut node = start(dir.path());
    assert_eq!(modify_leased_key(&mut node), 0);
    let hash = node.replica.status(node.now()).state_hash;
    assert_eq!(
        (node.replica.machine_version(), hash, node.replica.digest()),
        (3, 9_730_645_247_044_961_430, Some(17_246_145_792_402_480_802))
    );

    node.upgrade(FORMAT_VERSION_MAX);
    node.run(&txn(0, 2, 1));
    assert_eq!(modify_leased_key(&mut node), 1);
    let expected = node.store().clone();
    drop(node);
    assert_eq!(start(dir.path()).store(), &expected);
}

/// Populates every section of the auth image, and leaves authentication disabled.
fn add_users(node: &mut KvNode) {
    use ChangeKind::{
        AddRole, AddTokenKey, AddUser, Disable, GrantPermission, GrantRole, SetUpRoot,
    };
    for kind in [SetUpRoot, AddUser, AddRole, GrantRole, GrantPermission, AddTokenKey, Disable] {
        let change = AuthChange {
            hash: Some("hash".into()),
            permission: Some(Permission { perm_type: 2, key: "a".into(), range_end: "b".into() }),
            token_key: Some(TokenKey { member: 1, public_key: "key".into() }),
            revision: 1,
            ..AuthChange::new(kind, "user", "role")
        };
        node.request(RequestKind::Command {
            session: None,
            command: Identity::Node.change(&change),
        });
    }
    let revision = node.store().auth().revision();
    let user = node.store().auth().identify(&"user".into(), revision).unwrap();
    for identity in [
        user,
        Identity::Certificate("user".into()),
        Identity::Listed(Rights::limited(&["a"], &["a"])),
    ] {
        let renewal = Request::Renew(LeaseKeepAliveRequest { id: 1 }).encode();
        let command = node.store().auth().command_for(&identity, renewal).unwrap();
        node.request(RequestKind::Command { session: None, command });
    }
    assert_eq!(node.store().auth().revision(), 7);
}

/// The upgrade changes only the image, so the store equals one that has always had version 5.
#[test]
fn version_4_is_unchanged_and_can_be_upgraded() {
    let dir = copy_of(WITH_REDO_LOG);
    let old_image = image(dir.path());
    let mut written = Vec::new();
    Store::restore(&mut &*old_image).unwrap().image(WINDOW_BYTES).write_to(&mut written).unwrap();
    assert_eq!(written, old_image);

    let mut node = start(dir.path());
    let hash = node.replica.status(node.now()).state_hash;
    assert_eq!((node.replica.machine_version(), hash), (4, 13_305_890_240_447_799_315));
    node.back_up();
    assert!(image(dir.path()).starts_with(b"raftkv4\n"));

    node.upgrade(FORMAT_VERSION_MAX);
    node.back_up();
    drop(node);
    assert!(image(dir.path()).starts_with(b"raftkv5\n"));
    let newest = copy_of(NEWEST);
    assert_eq!(start(dir.path()).store(), start(newest.path()).store());
}

/// The same requests still give the stored image, and the same hash of all responses. If the
/// directory is missing, this test prints the command that stores it.
#[test]
fn version_5_is_unchanged() {
    let new = tempdir().unwrap();
    let mut node = start(new.path());
    run_all_requests(&mut node, 1);
    add_users(&mut node);
    node.back_up();
    assert_eq!(modify_leased_key(&mut node), 1);
    run_all_requests(&mut node, 2);
    drop(node);
    if !stored(NEWEST).exists() {
        remove_needless_files(new.path());
        panic!("cp -r {} {}", new.keep().display(), stored(NEWEST).display());
    }
    let old = copy_of(NEWEST);
    assert_eq!(image(old.path()), image(new.path()));
    let [old, new] = [&old, &new].map(|dir| start(dir.path()));
    assert_eq!((old.store(), old.store().revision()), (new.store(), 13));
    let [old, new] = [old, new].map(|node| node.replica.status(node.now()).state_hash);
    assert_eq!(old, new);
}

/// Makes a new cluster from the newest snapshot of a directory, and another one from all its data.
fn restored_and_recovered(name: &str) -> [TempDir; 2] {
    let disk: Arc<dyn Disk> = Arc::new(RealDisk);
    let old = stored(name);
    let restored = tempdir().unwrap();
    let recovered = tempdir().unwrap();
    let backup = newest_snapshot(&old);
    let new = (NodeId(1), new_cluster());
    restore_backup::<KvStore>((&ReadOnlyDisk, &backup), (&disk, restored.path()), new).unwrap();
    let into = (&disk, recovered.path());
    force_new_cluster((&read_only(), &old), into, new_cluster(), KvStore::default).unwrap();
    [restored, recovered]
}

#[test]
fn restored_revisions_never_go_back() {
    for (dir, revision) in
        [(WITHOUT_USERS, 11), (DETACHING_LEASES, 11), (WITH_REDO_LOG, 13), (NEWEST, 13)]
            .into_iter()
            .flat_map(|(name, last)| restored_and_recovered(name).into_iter().zip([6, last]))
    {
        let mut node = start(dir.path());
        let skipped = revision + 1_000_000_000;
        assert_eq!((node.store().revision(), node.store().compacted()), (skipped, skipped));
        assert_eq!(node.store().changes(revision + 1).err(), Some(StoreError::Compacted));
        assert_eq!(node.store().key_info(b"0/0").unwrap().mod_revision, revision - 2);
        assert!(node.store().lease(1).is_some());
        node.run(&put("key", 1));
        drop(node);
        assert_eq!(start(dir.path()).store().revision(), skipped + 1);
    }
}

#[test]
fn restored_released_data_keeps_its_machine_version() {
    for dir in RELEASED.into_iter().flat_map(restored_and_recovered) {
        let mut node = start(dir.path());
        assert_eq!((node.replica.machine_version(), node.replica.awaits_version()), (1, false));
        assert_eq!(node.store().get(b"key 1").unwrap(), "value 1");
        node.upgrade(FORMAT_VERSION_MAX);
        assert_eq!((node.replica.machine_version(), node.store().revision()), (5, 2));
    }
}
