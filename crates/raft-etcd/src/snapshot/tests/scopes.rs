//! Importing the history, and dry runs.

use std::assert_matches;

use raft_kv::Change;
use raft_kv::messages::Event;

use super::*;

/// The database that etcd would have after the same commands, and a compaction at this revision.
fn database_of(store: &Store, compacted: i64) -> Vec<u8> {
    let all: Vec<_> = store.changes(1).unwrap().collect();
    let is_replaced = |change: &Change<'_>| {
        let mut later = all.iter().filter(|other| change.revision < other.revision);
        later.any(|other| other.key == change.key && other.revision <= compacted)
    };
    let kept = all.iter().enumerate().filter(|(_, change)| !is_replaced(change));
    let pairs = kept.map(|(index, change)| {
        let suffix = if change.new.is_some() { "" } else { "t" };
        let value = change.event(false).kv.unwrap().encode_to_vec();
        (change_key(change.revision, index, suffix), value)
    });
    let meta = [(FINISHED_COMPACTION.to_vec(), change_key(compacted, 0, ""))];
    with_history(&pairs.collect::<Vec<_>>(), &meta)
}

/// Overwrites and deletes a few keys. A deletion can change several keys in one revision.
fn busy_store(seed: u64) -> Store {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut store = Store::new();
    store.use_version(MACHINE_VERSION_MAX);
    for _ in 0..200 {
        let key = format!("k{}", rng.random_range(0..9)).into();
        let value = vec![rng.random(); rng.random_range(0..600)].into();
        let request = if rng.random_bool(0.1) {
            Request::DeleteRange(DeleteRangeRequest { key, range_end: "l".into(), prev_kv: false })
        } else {
            Request::Put(PutRequest { key, value, ..PutRequest::default() })
        };
        store.apply_bytes(&request.encode());
    }
    store
}

fn events(store: &Store, from: i64) -> Vec<Event> {
    store.changes(from).unwrap().map(|change| change.event(true)).collect()
}

fn with_scope(scope: Scope) -> Importer {
    Importer { scope, ..IMPORTER }
}

#[test]
fn imported_history_is_the_longest_suffix_that_fits() {
    for seed in 0..20 {
        let mut original = busy_store(seed);
        let compacted = [0, 50, original.revision()][usize::try_from(seed % 3).unwrap()];
        let file = database_of(&original, compacted);
        if compacted > 0 {
            let compaction =
                raft_api::etcd::CompactionRequest { revision: compacted, physical: false };
            original.apply_bytes(&Request::Compact(compaction).encode());
        }
        let size_from = |from| original.changes(from).unwrap().map(|it| it.size()).sum::<u64>();
        for bytes_max in [0, 3_000, 40_000, u64::MAX] {
            let store = read(with_scope(Scope::History(bytes_max)), &file).unwrap();
            let case = format!("seed {seed}, {bytes_max} bytes");
            let mut starts = original.oldest_revision()..;
            let first = starts.find(|&from| size_from(from) <= bytes_max).unwrap();
            assert_eq!(store.oldest_revision(), first, "{case}");
            assert_eq!(store.compacted(), original.compacted(), "{case}");
            assert!(content(&store) == content(&original), "{case}");
            assert!(events(&store, first) == events(&original, first), "{case}");

            let mut image = Vec::new();
            store.image(u64::MAX).write_to(&mut image).unwrap();
            let restored = Store::restore(&mut &image[..]).unwrap();
            assert!(
                restored == store && events(&restored, first) == events(&store, first),
                "{case}"
            );
        }
    }
}

#[test]
fn imported_history_starts_after_the_last_use_of_an_oversized_value() {
    let large = vec![1; VALUE_BYTES_MAX + 1];
    let changes =
        [put(2, b"a", &large, 0), put(3, b"b", b"v", 0), deletion(4, b"a"), put(5, b"c", b"v", 0)];
    let store = read(with_scope(Scope::History(u64::MAX)), &with_history(&changes, &[])).unwrap();
    assert_eq!((store.oldest_revision(), store.len(), events(&store, 5).len()), (5, 2, 1));
}

#[test]
fn dry_run_measures_the_data_and_reports_every_oversized_key() {
    let import =
        |scope, file: &[u8]| read_sparse(with_scope(scope), file, &[], file.len()).0.unwrap();
    let [dry, real] = [Scope::DryRun, Scope::Current].map(|scope| import(scope, REAL));
    assert_eq!(IMPORTER.quota_for(&dry), IMPORTER.quota_for(&real));
    assert!(dry.problems.is_empty() && dry.store.iter().all(|(_, value)| value.is_empty()));

    let changes = [
        put(2, b"a", b"older", 0),
        put(3, b"a", &vec![1; VALUE_BYTES_MAX + 1], 0),
        put(4, &[b'k'; KEY_BYTES_MAX + 1], b"", 0),
    ];
    let Imported { store, problems, .. } = import(Scope::DryRun, &with_history(&changes, &[]));
    assert!(store.is_empty());
    assert_matches!(problems[..], [SnapshotError::KeyTooLong(..), SnapshotError::ValueTooLong(..)]);
}
