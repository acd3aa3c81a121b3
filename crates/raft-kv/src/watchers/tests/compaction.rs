//! The events of the compacted revision, whose old versions the store erases.

use super::*;

fn with_prev_kv(start_revision: i64) -> WatchRequest {
    create(WatchCreateRequest { prev_kv: true, ..prefix("a", start_revision) })
}

/// As in etcd, even if the store still has the old version for another watcher.
#[test]
fn watch_from_the_compacted_revision_starts_without_prev_kv() {
    for len in [1, 1_000] {
        let mut member = member();
        member.put(&["a"], len);
        member.round_trip(with_prev_kv(0));
        delete_prefix(&mut member.store, "a");
        compact(&mut member.store, 3);
        member.put(&["a", "a"], len);
        let expected = ["0@3 -a3<2", "0@4 +a4", "0@5 +a5<4", "1@5 created", "1@5 -a3 +a4 +a5<4"];
        assert_eq!(member.round_trip(with_prev_kv(3)), expected);
    }
}

/// The store erases old versions, or is replaced, while a pass is in the middle of their revision.
#[test]
fn erasure_during_a_pass_loses_no_event_and_repeats_none() {
    const KEYS: usize = 300;
    let erase = |store: &mut Store| store.limit_history(HistoryLimits::of(64 << 20));
    let reload = |store: &mut Store| *store = restored(store);
    // With the lower limit, the response is encoded in chunks.
    for unsent_bytes_max in [20_000, 1 << 20] {
        for calls in 0..12 {
            let mut member = Member::new(WatchLimits { unsent_bytes_max, ..Default::default() });
            let keys: Vec<_> = (0..KEYS).map(|number| format!("a{number:03}")).collect();
            for key in &keys {
                member.put(&[key], 200);
            }
            member.round_trip(with_prev_kv(0));
            delete_prefix(&mut member.store, "a");
            let revision = member.store.revision();
            compact(&mut member.store, revision);
            for change_store in [erase, reload] {
                for _ in 0..calls {
                    member.watchers.advance(&member.store, 150);
                }
                change_store(&mut member.store);
            }

            let responses = member.receive_from(member.stream);
            let [WatchResponse { events, .. }] = &responses[..] else { panic!("{responses:?}") };
            let deleted = events.iter().map(|event| &event.kv.as_ref().unwrap().key);
            assert!(deleted.eq(&keys), "after {calls} calls");
            let old_versions = events.iter().filter(|event| event.prev_kv.is_some()).count();
            assert!([0, KEYS].contains(&old_versions), "after {calls} calls");
        }
    }
}
