//! Reading and writing snapshots. The `raft-server` tests pass them to a real etcd.

use std::assert_matches;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _};
use prost::Message as _;
use raft_api::etcd::maintenance_client::MaintenanceClient;
use raft_api::etcd::{DeleteRangeRequest, LeaseGrantRequest, PutRequest, SnapshotRequest};
use raft_kv::messages::KeyValue;
use raft_kv::request::Request;
use raft_kv::{KeyInfo, MACHINE_VERSION_MAX, Store};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use ring::digest::{SHA256, digest};
use tonic::Code;

use super::bolt::{self, Database};
use super::export::{Export, change_key};
use raft_kv::auth::Rights;

use super::*;
use crate::testing::Fixture;

pub(super) mod rejections;
mod scopes;

/// An etcd snapshot with authentication, inline buckets, a branch, history, and a bumped revision.
const REAL: &[u8] = include_bytes!("etcd-3.5.30.db");

const PAGE: usize = 4096;

pub(super) const IMPORTER: Importer = Importer {
    skips_checksum: false,
    drops_auth: false,
    bytes_max: 64 << 20,
    item_overhead: 160,
    scope: Scope::Current,
};

pub(super) type Pair = (Vec<u8>, Vec<u8>);

/// Reads a sparse file of `len` bytes, with only zeros between `start` and `end`. Also returns the
/// number of bytes read.
fn read_sparse(
    importer: Importer,
    start: &[u8],
    end: &[u8],
    len: usize,
) -> (Result<Imported, SnapshotError>, usize) {
    let total = AtomicUsize::new(0);
    let result = importer.read(&|offset, buffer| {
        let offset = usize::try_from(offset).unwrap();
        let count = buffer.len().min(len.saturating_sub(offset));
        buffer.fill(0);
        for (at, part) in [(0, start), (len - end.len(), end)] {
            let from = offset.max(at);
            let to = (offset + count).min(at + part.len());
            if from < to {
                buffer[from - offset..to - offset].copy_from_slice(&part[from - at..to - at]);
            }
        }
        total.fetch_add(count, Ordering::Relaxed);
        Ok(count)
    });
    (result, total.into_inner())
}

fn read(importer: Importer, file: &[u8]) -> Result<Store, SnapshotError> {
    let (result, _) = read_sparse(importer, file, &[], file.len());
    result.map(|imported| imported.store)
}

fn corruption(file: &[u8]) -> &'static str {
    match read(IMPORTER, file) {
        Err(SnapshotError::Damaged(how)) => how,
        other => panic!("{:?}", other.map(drop)),
    }
}

fn write(store: &Store) -> Vec<u8> {
    let export = Export::new(store);
    let mut file = Vec::new();
    let checksum = export.write(export.layout(), &mut file).unwrap();
    assert_eq!(file.len() as u64, export.layout().bytes());
    [file, checksum.into()].concat()
}

/// Recomputes the three checksums of a modified file.
fn sealed(mut file: Vec<u8>) -> Vec<u8> {
    for meta in [16, PAGE + 16] {
        let sum = bolt::fnv(&file[meta..meta + 56]);
        file[meta + 56..meta + 64].copy_from_slice(&sum.to_le_bytes());
    }
    file.truncate(file.len() - CHECKSUM_BYTES);
    let checksum = digest(&SHA256, &file);
    [&file, checksum.as_ref()].concat()
}

fn patched(file: &[u8], places: &[usize], bytes: &[u8]) -> Vec<u8> {
    let mut file = file.to_vec();
    for &at in places {
        file[at..at + bytes.len()].copy_from_slice(bytes);
    }
    sealed(file)
}

/// A snapshot with these changes, this `meta` bucket, and no leases.
fn with_history(changes: &[Pair], meta: &[Pair]) -> Vec<u8> {
    with_buckets(&[("key", changes.to_vec()), ("meta", meta.to_vec())])
}

/// A snapshot with these items, and with the buckets that every database has.
pub(super) fn with_buckets(items: &[(&'static str, Vec<Pair>)]) -> Vec<u8> {
    let mut merged = BTreeMap::from(["key", "lease", "meta"].map(|name| (name, Vec::new())));
    for (name, pairs) in items {
        merged.entry(name).or_default().extend_from_slice(pairs);
    }
    let buckets = || merged.iter().map(|(name, pairs)| bolt::bucket(name, pairs.clone())).collect();
    let mut file = Vec::new();
    bolt::write_head(bolt::write_trees(buckets(), &mut io::sink()).unwrap(), &mut file).unwrap();
    bolt::write_trees(buckets(), &mut file).unwrap();
    sealed([file, vec![0; CHECKSUM_BYTES]].concat())
}

pub(super) fn put(revision: i64, key: &[u8], value: &[u8], lease: i64) -> Pair {
    let put = KeyValue {
        key: key.to_vec().into(),
        create_revision: revision,
        mod_revision: revision,
        version: 1,
        value: value.to_vec().into(),
        lease,
    };
    (change_key(revision, 0, ""), put.encode_to_vec())
}

fn deletion(revision: i64, key: &[u8]) -> Pair {
    let deletion = KeyValue { key: key.to_vec().into(), ..KeyValue::default() };
    (change_key(revision, 0, "t"), deletion.encode_to_vec())
}

/// Everything that a snapshot must preserve.
fn content(store: &Store) -> impl PartialEq + use<> {
    let keys = store.iter().map(|(key, value)| (key.to_vec(), value.clone(), store.key_info(key)));
    let leases = store
        .leases_after(0)
        .map(|lease| (lease.id, lease.ttl, store.lease_keys(lease.id).count()));
    let leases: std::collections::BTreeSet<_> = leases.collect();
    (store.revision(), store.bytes(), keys.collect::<Vec<_>>(), leases)
}

fn random_store(seed: u64, commands: usize) -> Store {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut store = Store::new();
    store.use_version(MACHINE_VERSION_MAX);
    for _ in 0..commands {
        let key = format!("k{}", rng.random_range(0..commands)).into();
        let id = [-1, 1, 1 << 40][rng.random_range(0..3)];
        let len = [0, 10, 2000, 4030, 9000][rng.random_range(0..5)] + rng.random_range(0..2) * 17;
        let value = vec![rng.random(); len].into();
        let lease = id * rng.random_range(0..2);
        let request = match rng.random_range(0..10) {
            0 => Request::Grant(LeaseGrantRequest { ttl: rng.random_range(1..1000), id }),
            1 => Request::DeleteRange(DeleteRangeRequest { key, ..DeleteRangeRequest::default() }),
            _ => Request::Put(PutRequest { key, value, lease, ..PutRequest::default() }),
        };
        store.apply_bytes(&request.encode());
    }
    store
}

#[test]
fn etcd_snapshot_yields_its_live_keys_and_leases() {
    let store = read(IMPORTER, REAL).unwrap();
    assert_eq!((store.revision(), store.compacted()), (1012, 1012));
    assert_eq!((store.len(), store.lease_count(), store.get(b"k/10")), (54, 2, None));
    let lease = 7_587_899_849_487_639_557;
    for (key, value, [create_revision, mod_revision, version, lease]) in [
        ("old", "2", [2, 3, 2, 0]),
        ("leased", "v", [1004, 1004, 1, lease]),
        ("empty", "", [1005, 1005, 1, 0]),
        ("large", &"x".repeat(9000), [1006, 1006, 1, 0]),
        ("again", "2", [1009, 1009, 1, 0]),
        ("k/2", "v2", [1010, 1011, 2, 0]),
    ] {
        let info = KeyInfo { create_revision, mod_revision, version, lease };
        assert_eq!(store.get(key.as_bytes()).unwrap(), value);
        assert_eq!(store.key_info(key.as_bytes()), Some(info), "{key}");
    }
    assert_eq!(store.lease(lease).unwrap().ttl, 600);
    assert!(store.lease_keys(lease).eq([b"leased"]));
}

#[test]
fn users_and_roles_move_in_both_directions_unless_they_are_dropped() {
    let store = read(IMPORTER, REAL).unwrap();
    let auth = store.auth();
    let root = store.auth().user("root").unwrap();
    assert!(auth.is_enabled() && root.roles == ["root"]);
    assert!(root.hash.as_ref().unwrap().starts_with(b"$2a$"));
    assert_eq!(read(IMPORTER, &write(&store)).unwrap().auth(), auth);
    let without = read(Importer { drops_auth: true, ..IMPORTER }, REAL).unwrap();
    assert_eq!((without.auth().is_enabled(), without.auth().items()), (false, 0));
}

#[test]
fn written_snapshot_has_the_content_of_the_store() {
    for (seed, commands) in [(1, 0), (2, 1), (3, 20), (4, 1000)] {
        let mut store = random_store(seed, commands);
        for skipped in [0, 1_000_000_000] {
            store.skip_revisions(skipped);
            let restored = read(IMPORTER, &write(&store));
            assert!(content(&restored.unwrap()) == content(&store), "seed {seed}");
        }
    }
}

/// etcd accepts a watcher that starts at the compacted revision.
#[test]
fn written_snapshot_has_the_deletions_of_its_last_revision() {
    let mut store = random_store(1, 20);
    let key = store.iter().next().unwrap().0.to_vec();
    let delete = DeleteRangeRequest { key: key.clone().into(), ..DeleteRangeRequest::default() };
    store.apply_bytes(&Request::DeleteRange(delete).encode());
    let file = write(&store);
    let (_, deletion) = deletion(0, &key);
    let expected = [change_key(store.revision(), store.len(), "t"), deletion].concat();
    assert!(file.windows(expected.len()).any(|window| window == expected));
}

#[test]
fn unfinished_compaction_gives_the_revision_and_revives_no_key() {
    let changes = [deletion(3, b"a"), put(4, b"b", b"v", 0), deletion(5, b"b")];
    let meta = [(FINISHED_COMPACTION, 2), (SCHEDULED_COMPACTION, 9)];
    let meta = meta.map(|(name, revision)| (name.to_vec(), change_key(revision, 0, "")));
    let store = read(IMPORTER, &with_history(&changes, &meta)).unwrap();
    assert_eq!((store.revision(), store.len()), (9, 0));
}

/// A freshly restored database with this storage version.
fn with_version(version: &str) -> Vec<u8> {
    let index = (b"consistent_index".to_vec(), 1_u64.to_be_bytes().to_vec());
    with_history(&[put(2, b"a", b"v", 0)], &[index, (STORAGE_VERSION.to_vec(), version.into())])
}

#[test]
fn unknown_storage_version_is_rejected() {
    for version in ["3.6.0", crate::admin::MINOR_VERSION] {
        assert_eq!(read(IMPORTER, &with_version(version)).unwrap().len(), 1);
    }
    for version in ["3.8.0", "3.70.0", "4.0.0", ""] {
        let rejected = read(Importer { skips_checksum: true, ..IMPORTER }, &with_version(version));
        assert_matches!(rejected, Err(SnapshotError::UnknownVersion(_)), "{version}");
    }
}

#[test]
fn key_of_a_missing_lease_stays_without_it() {
    let store = read(IMPORTER, &with_history(&[put(2, b"a", b"v", 7)], &[])).unwrap();
    assert_eq!(store.key_info(b"a").unwrap().lease, 0);
}

#[test]
fn limits_of_the_store_apply_only_to_live_keys() {
    let key = vec![b'k'; KEY_BYTES_MAX + 1];
    let value = vec![1; VALUE_BYTES_MAX + 1];
    let read = |bytes_max, changes: Vec<Pair>| {
        read(Importer { bytes_max, ..IMPORTER }, &with_history(&changes, &[]))
    };
    let long_key = put(2, &key, b"", 0);
    let long_value = put(3, b"a", &value, 0);
    let rejected = read(u64::MAX, vec![long_key.clone()]);
    assert_matches!(rejected, Err(SnapshotError::KeyTooLong(_, 4097)));
    let rejected = read(u64::MAX, vec![long_value.clone()]);
    assert_matches!(rejected, Err(SnapshotError::ValueTooLong(key, _)) if key == "`a`");
    let changes = vec![long_key, long_value, deletion(4, &key), put(5, b"a", b"v", 0)];
    assert_eq!(read(162, changes).unwrap().len(), 1);
    let rejected = read(161, vec![put(5, b"a", b"v", 0)]);
    assert_matches!(rejected, Err(SnapshotError::TooMuchData(161)));
}

#[test]
fn changed_or_truncated_file_is_rejected() {
    for at in (0..REAL.len()).step_by(509).chain([REAL.len() - 1]) {
        let mut file = REAL.to_vec();
        file[at] ^= 1;
        corruption(&file);
        assert_eq!(corruption(&REAL[..at]), "it is truncated", "{at}");
    }
}

#[test]
fn database_without_checksum_needs_opt_in() {
    let database = &REAL[..REAL.len() - CHECKSUM_BYTES];
    let skipping = Importer { skips_checksum: true, ..IMPORTER };
    // In a data directory, the file is longer than its pages.
    for file in [database, &[database, &[0; PAGE]].concat()] {
        assert_matches!(read(IMPORTER, file), Err(SnapshotError::NoChecksum));
        assert_eq!(read(skipping, file).unwrap().len(), 54);
    }
    let rejected = read(skipping, &database[..database.len() - 1]);
    assert_matches!(rejected, Err(SnapshotError::Damaged("it is truncated")));
}

#[test]
fn invalid_tree_with_correct_checksums_is_rejected() {
    let changes = [2, 3, 4].map(|revision| put(revision, b"a", &[1; 4000], 0));
    // The leaves are on pages 3 to 5, and their branch is on page 6.
    let file = with_history(&changes, &[]);
    let leaf = 3 * PAGE;
    let branch = 6 * PAGE;
    let child = |number: usize| branch + 24 + 16 * number;
    for (at, bytes, expected) in [
        (child(0), &[6][..], "a page is used twice"),
        (child(0), &[4], "a page is used twice"),
        (child(0), &[99], "page out of bounds"),
        (child(0), &[2], "invalid node header"),
        (branch + 10, &[0], "a branch is empty"),
        (leaf, &[4], "page ID mismatch"),
        (leaf + 10, &[255, 255], "invalid node header"),
        (leaf + 12, &[1], "a page is used twice"),
        (leaf + 12, &[255; 4], "a node has too many pages"),
        (leaf + 20, &[0], "invalid key or value offset"),
        (leaf + 28, &[255; 4], "invalid key or value offset"),
        (leaf + 39, &[9], "its keys are out of order"),
        (5 * PAGE + 39, &[9], "a key has impossible revisions"),
    ] {
        assert_eq!(corruption(&patched(&file, &[at], bytes)), expected, "{at}");
    }
}

#[test]
fn values_that_fit_a_page_badly_waste_little_space() {
    for size in [100, 1500, 2100, 4100, 70_000] {
        let changes: Vec<_> = (2..300).map(|at| put(at, b"a", &vec![1; size], 0)).collect();
        let used: usize = changes.iter().map(|(key, value)| 16 + key.len() + value.len()).sum();
        let file = with_history(&changes, &[]);
        assert!(file.len() < used + used / 14 + 16 * PAGE, "{size}: {} of {used}", file.len());
        assert_eq!(read(IMPORTER, &file).unwrap().revision(), 299);
    }
}

#[test]
fn huge_sparse_file_is_rejected_early() {
    let claiming = |bytes: usize| patched(REAL, &[56, PAGE + 56], &(bytes / PAGE).to_le_bytes());
    for (start, bytes, read_max, expected) in [
        (REAL.to_vec(), 1 << 40, PAGE, "does not end with a checksum"),
        (claiming(1 << 40), 1 << 40, PAGE, "describes a database of 1TiB"),
        (claiming(100 << 30), 1 << 30, PAGE, "it is truncated"),
        (claiming(100 << 30), 100 << 30, 65 << 20, "consecutive zeros"),
    ] {
        let (result, count) = read_sparse(IMPORTER, &start, &[1; 32], bytes + CHECKSUM_BYTES);
        let error = result.unwrap_err().to_string();
        assert!(error.contains(expected) && count <= read_max, "{count}: {error}");
    }
}

/// etcd keeps up to four values in a leaf regardless of their size, even after they are deleted.
#[test]
fn intact_file_with_huge_old_values_is_not_reported_as_corrupt() {
    let file = with_history(&[put(2, b"a", &vec![0; 65 << 20], 0), deletion(3, b"a")], &[]);
    // The scan for zeros is part of checksum verification, whose error takes precedence.
    for skips_checksum in [false, true] {
        let error = read(Importer { skips_checksum, ..IMPORTER }, &file).map(drop).unwrap_err();
        assert!(error.hint().unwrap().contains("etcdctl compaction"), "{error}");
    }
}

/// Changes a few numbers or bytes, mostly near the beginning of a page.
fn mutated(file: &[u8], rng: &mut StdRng) -> Vec<u8> {
    let mut file = file.to_vec();
    let pages = file.len() / PAGE;
    for _ in 0..rng.random_range(1..4) {
        let reach = [16, 80, 400, 1500, PAGE][rng.random_range(0..5)];
        let mut place = || rng.random_range(0..pages) * PAGE + rng.random_range(0..reach);
        let at = place();
        let other = place();
        let number: u64 = match rng.random_range(0..4) {
            0 => rng.random_range(0..2 * pages as u64),
            1 => u64::MAX >> rng.random_range(0..64),
            2 => 1 << rng.random_range(0..64),
            _ => rng.random(),
        };
        let len = 1 << rng.random_range(0..4);
        match rng.random_range(0..4) {
            0 => file[at] ^= 1 << rng.random_range(0..8),
            1 => file.copy_within(other & !15..(other & !15) + 16, at & !15),
            _ => file[at / len * len..][..len].copy_from_slice(&number.to_le_bytes()[..len]),
        }
    }
    sealed(file)
}

/// Fuzzes the reader. It must not panic or read a page more than three times, and every accepted
/// store must round-trip through both native and etcd snapshots. `RAFT_ETCD_SEEDS=N` runs N times
/// as many cases.
#[test]
fn mutated_file_with_correct_checksums_is_rejected_or_usable() {
    let rounds = std::env::var("RAFT_ETCD_SEEDS").map_or(1, |count| count.parse().unwrap());
    let files = [REAL.to_vec(), write(&random_store(5, 12))];
    let mut accepted = 0;
    let mut errors = std::collections::BTreeSet::new();
    for seed in 0..1000 * rounds {
        let mut rng = StdRng::seed_from_u64(seed);
        let file = mutated(&files[rng.random_range(0..2)], &mut rng);
        let (result, count) = read_sparse(IMPORTER, &file, &[], file.len());
        assert!(count <= 3 * file.len(), "seed {seed}");
        match result {
            Ok(Imported { store, .. }) => {
                let mut image = Vec::new();
                store.image(raft_kv::WINDOW_BYTES).write_to(&mut image).unwrap();
                assert!(Store::restore(&mut &image[..]).unwrap() == store, "seed {seed}");
                let reimported = read(IMPORTER, &write(&store)).unwrap();
                assert!(content(&reimported) == content(&store), "seed {seed}");
                accepted += 1;
            }
            Err(SnapshotError::Damaged(how)) => drop(errors.insert(how)),
            Err(_) => (),
        }
    }
    assert!(100 < accepted && 10 < errors.len(), "{accepted} {errors:?}");
}

#[test]
fn only_bbolt_files_are_recognised() {
    let recognises = |file: &[u8]| {
        let read_at = |offset, buffer: &mut [u8]| {
            io::Read::read(&mut file.get(usize::try_from(offset).unwrap()..).unwrap_or(&[]), buffer)
        };
        (is_database(&read_at), Database::open(&read_at).is_ok())
    };
    assert_eq!(recognises(REAL), (true, true));
    assert_eq!(recognises(&REAL[..24]), (true, false));
    assert_eq!(recognises(&[&[0; PAGE], &REAL[PAGE..]].concat()), (true, false));
    assert_eq!(recognises(&REAL[1..]), (false, false));
}

#[tokio::test]
async fn call_sends_the_state_at_its_beginning_even_without_a_leader() {
    let fixture = Fixture::with(|settings| settings.election_timeout = Duration::ZERO);
    fixture.node.change(|store| *store = random_store(6, 500));
    for leader in [Some(1), None] {
        fixture.node.set_leader(leader);
        let expected = fixture.node.store();
        let request = fixture.request(SnapshotRequest {});
        let parts = MaintenanceClient::new(fixture.routes.clone()).snapshot(request).await.unwrap();
        fixture.node.put("later", "v");
        let parts: Vec<_> = parts.into_inner().try_collect().await.unwrap();
        let file = parts.iter().map(|part| &part.blob[..]).collect::<Vec<_>>().concat();
        let after_first = file.len() - CHECKSUM_BYTES - parts[0].blob.len();
        assert_eq!((parts[0].remaining_bytes, parts.len() > 3), (after_first as u64, true));
        assert!(content(&read(IMPORTER, &file).unwrap()) == content(&expected));
    }
}

#[tokio::test]
async fn call_without_a_leader_is_rejected_until_the_node_has_learnt_what_is_committed() {
    let fixture = Fixture::bootstrapping(|settings| settings.election_timeout = Duration::ZERO);
    let backend = &fixture.backend;
    let request = fixture.request(());
    let is_rejected = async |sender: &SnapshotSender| {
        let Err(error) = sender.send(backend, &request).await else { return false };
        assert_eq!(error.code(), Code::FailedPrecondition);
        error.message().contains("`raft-server recover`")
    };
    fixture.node.set_leader(None);
    assert!(is_rejected(backend.snapshots()).await, "the node has applied nothing");

    fixture.node.change(|store| *store = random_store(6, 5));
    fixture.node.restart();
    let restarted = SnapshotSender::new();
    assert!(is_rejected(&restarted).await, "the node has only its old snapshot");
    for leader in [Some(2), None] {
        fixture.node.set_leader(leader);
        assert!(!is_rejected(&restarted).await);
    }
}

#[tokio::test]
async fn call_needs_full_permissions() {
    let fixture = Fixture::start();
    let request = fixture.request_as(Rights::limited(&[""], &[""]), SnapshotRequest {});
    let rejected = MaintenanceClient::new(fixture.routes.clone()).snapshot(request).await;
    assert_eq!(rejected.unwrap_err().code(), Code::PermissionDenied);
}

#[tokio::test]
async fn client_that_does_not_read_or_leaves_makes_way_for_the_next() {
    let fixture = Fixture::start();
    fixture.node.change(|store| *store = random_store(7, 1000));
    let backend = &fixture.backend;
    let request = fixture.request(());
    let mut sender = SnapshotSender::new();
    sender.delay_max = Duration::from_millis(10);
    let unread = sender.send(backend, &request).await.unwrap();
    drop(sender.send(backend, &request).await.unwrap());
    drop(sender.send(backend, &request).await.unwrap());
    let last = unread.collect::<Vec<_>>().await.pop().unwrap();
    assert_eq!(last.unwrap_err().code(), Code::DeadlineExceeded);
}

#[tokio::test]
async fn slow_client_loses_its_snapshot_when_memory_is_short() {
    let fixture = Fixture::start();
    fixture.node.change(|store| *store = random_store(7, 1000));
    let backend = &fixture.backend;
    let request = fixture.request(());
    let set_free = |bytes| fixture.node.free_memory.store(bytes, Ordering::Relaxed);
    let unread = backend.snapshots().send(backend, &request).await.unwrap();
    set_free(0);
    let rejected = backend.snapshots().send(backend, &request).await.unwrap_err();
    assert_eq!(rejected.code(), Code::Unavailable);
    let last = unread.collect::<Vec<_>>().await.pop().unwrap();
    assert_eq!(last.unwrap_err().code(), Code::ResourceExhausted);
}
