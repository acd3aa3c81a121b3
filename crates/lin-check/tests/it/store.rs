//! Tests the rules for transactions, watches, leases and locks. Most tests record a correct store,
//! check that the history passes, and then tamper with one detail.

mod world;

use lin_check::store::{
    Action, Audit, Notice, Record, Reply, Rule, Step, Tolerance, Txn, audit, lock_key,
};

use self::world::{MS, Rng, TTL_MS, World, all, get, one, random};

const SEEDS: u64 = 250;
const TOLERANCE: Tolerance = Tolerance { drift_percent: 10, expiry_delay_ms: 500 };

fn judge(world: &World) -> Audit {
    audit(&world.records, TOLERANCE).unwrap()
}

#[track_caller]
fn passes(world: &World) -> Audit {
    let audit = judge(world);
    assert_eq!(audit.violations, []);
    audit
}

#[track_caller]
fn breaks(world: &World, rule: Rule) {
    let violations = judge(world).violations;
    assert_eq!(violations.first().map(|violation| violation.rule), Some(rule), "{violations:#?}");
}

/// The positions of two calls in the history of [`written`].
const LAST_WRITE: usize = 2;
const READ: usize = 3;

/// Three transactions that each write `a` and `b` (revisions 2 to 4), and a read.
fn written() -> World {
    let mut world = World::new();
    for _ in 0..3 {
        world.write(&["a", "b"], 0);
    }
    world.read();
    assert_eq!(passes(&world).checked.transactions, 4);
    world
}

/// The same with a watch. Its response 0 is progress, and 1 to 3 are the transactions.
fn watched() -> (World, usize) {
    let mut world = written();
    let watch = world.watch_all();
    assert_eq!(passes(&world).checked.events, 6);
    (world, watch)
}

/// Lease 7 with the keys `a` and `b`, renewed after half of its TTL.
fn leased() -> World {
    let mut world = World::new();
    world.grant(7);
    world.write(&["a", "b"], 7);
    world.now_ns += TTL_MS / 2 * MS;
    world.renew(7);
    world
}

#[test]
fn transaction_applied_in_part_is_reported_with_its_calls() {
    let mut world = written();
    // `found` is indexed by step and key. The read gets the `b` that the last write has replaced.
    world.result(READ).found[0][1] = world.result(LAST_WRITE).found[1][0].clone();
    breaks(&world, Rule::WrongAnswer);
    assert_eq!(
        judge(&world).violations[0].to_string(),
        "a client saw b=v4 (revision 3, version 2, created at 2) at revision 4, but the known \
         writes and events imply b=v6 (revision 4, version 3, created at 2)\n  \
         client 1 at node 1: [put a=v5, put b=v6] -> revision 4, from 1.002s to 1.002s\n  \
         client 1 at node 1: [get *] -> revision 4, from 1.003s to 1.003s"
    );
}

#[test]
fn unknown_transaction_is_atomic_too() {
    let mut world = written();
    world.drop_response(LAST_WRITE);
    assert_eq!(passes(&world).checked.undecided, 0);
    world.result(READ).found[0][1].mod_revision = 5;
    breaks(&world, Rule::SplitTransaction);
    world.result(READ).found[0].pop();
    breaks(&world, Rule::WrongAnswer);
}

#[test]
fn wrong_branch_is_a_violation() {
    let mut world = written();
    let steps = vec![get(all())];
    let txn = Txn { compare: vec![("a".to_owned(), 3)], success: steps.clone(), failure: steps };
    let call = world.txn(txn);
    passes(&world);
    world.result(call).succeeded = true;
    breaks(&world, Rule::WrongAnswer);
}

#[test]
fn read_at_an_old_revision_must_show_that_revision() {
    let mut world = written();
    let call = world.txn(Txn::of(vec![Step::Range { keys: all(), revision: 3 }]));
    passes(&world);
    world.result(call).found = world.result(READ).found.clone();
    breaks(&world, Rule::WrongAnswer);
}

#[test]
fn stale_read_passes_only_if_it_overlaps_the_write() {
    let mut world = written();
    let write = world.write(&["a"], 0);
    world.records[READ].called_ns = world.records[write].returned_ns;
    world.records[READ].returned_ns = world.now_ns;
    passes(&world);
    world.records[READ].called_ns += 1;
    breaks(&world, Rule::StaleRevision);
}

#[test]
fn node_never_shows_an_older_revision_than_before() {
    let looks: [fn(&mut World, i64) -> usize; 2] =
        [World::read_locally, |world, revision| world.watch_with(0, &[Notice::Created(revision)])];
    for look in looks {
        let mut world = written();
        look(&mut world, 4);
        let old = look(&mut world, 3);
        breaks(&world, Rule::NodeWentBack);

        // Another node may lag, but its own responses must be monotonic too.
        world.records[old].node = 2;
        assert_eq!(passes(&world).checked.local_answers, 2);
        let older = look(&mut world, 2);
        world.records[older].node = 2;
        breaks(&world, Rule::NodeWentBack);

        world.records[older].called_ns = world.records[old].returned_ns;
        passes(&world);
    }
}

#[test]
fn serializable_read_must_show_the_keys_of_its_revision() {
    let mut world = written();
    let read = world.read_locally(3);
    let Action::LocalRead { revision, .. } = &mut world.records[read].action else { panic!() };
    *revision = 4;
    breaks(&world, Rule::WrongAnswer);
}

#[test]
fn two_writes_cannot_share_a_revision() {
    let mut world = written();
    let write = world.write(&["c"], 0);
    world.result(write).revision = 4;
    breaks(&world, Rule::SharedRevision);
}

#[test]
fn value_of_a_failed_or_missing_write_is_a_phantom() {
    let mut world = written();
    let Action::Txn { reply, .. } = &mut world.records[LAST_WRITE].action else { panic!() };
    *reply = Reply::Failed;
    breaks(&world, Rule::PhantomWrite);
    world.records.remove(LAST_WRITE);
    breaks(&world, Rule::PhantomWrite);
}

#[test]
fn unknown_deletion_is_undecided_without_a_watch_and_decided_with_one() {
    let mut world = written();
    let call = world.txn(Txn::of(vec![Step::Delete(one("a"))]));
    world.drop_response(call);
    world.read();
    let checked = passes(&world).checked;
    assert_eq!((checked.undecided, checked.transactions), (1, 4));
    world.watch_all();
    let checked = passes(&world).checked;
    assert_eq!((checked.undecided, checked.transactions), (0, 5));
}

#[test]
fn unknown_deletion_explains_only_one_revision() {
    let mut world = written();
    let deletion = Txn::of(vec![Step::Delete(one("a"))]);
    let call = world.txn(deletion.clone());
    world.drop_response(call);
    world.write(&["a"], 0);
    world.apply(&deletion);
    world.watch_all();
    breaks(&world, Rule::InventedEvent);
}

#[test]
fn history_with_a_repeated_value_is_not_judged() {
    let mut world = written();
    world.records.push(world.records[0].clone());
    assert!(audit(&world.records, TOLERANCE).is_err());
}

#[test]
fn each_fault_of_a_watch_breaks_its_rule() {
    type Fault = fn(&mut World, usize);
    let faults: [(Rule, Fault); 10] = [
        (Rule::DisorderedEvent, |world, watch| world.responses(watch).swap(1, 2)),
        (Rule::MissedEvent, |world, watch| drop(world.responses(watch).remove(2))),
        (Rule::MissedEvent, |world, watch| world.events(watch, 3).truncate(1)),
        (Rule::EarlyProgress, |world, watch| world.responses(watch)[0].1 = Notice::Progress(2)),
        (Rule::EarlyProgress, |world, watch| world.responses(watch)[3].1 = Notice::Progress(4)),
        (Rule::WrongEvent, |world, watch| world.events(watch, 2)[0].prev_kv = None),
        (Rule::WrongEvent, |world, watch| world.events(watch, 2)[0].deleted = true),
        (Rule::RepeatedEvent, |world, watch| world.responses(watch).extend_from_within(3..)),
        (Rule::SplitRevision, |world, watch| {
            let rest = Notice::Events(world.events(watch, 3).split_off(1));
            let now_ns = world.now_ns;
            world.responses(watch).push((now_ns, rest));
        }),
        (Rule::InventedEvent, |world, watch| {
            let mut event = world.events(watch, 1)[0].clone();
            event.kv.key = "c".to_owned();
            event.deleted = true;
            world.events(watch, 1).push(event);
        }),
    ];
    for (rule, fault) in faults {
        let (mut world, watch) = watched();
        fault(&mut world, watch);
        breaks(&world, rule);
    }
}

#[test]
fn resumed_watch_begins_exactly_at_its_revision() {
    for (start, rule) in [(2, Rule::MissedEvent), (4, Rule::RepeatedEvent)] {
        let mut world = written();
        world.watch(all(), 1, 2, true);
        let second = world.watch(all(), 3, 4, true);
        assert_eq!(passes(&world).checked.resumed, 1);
        let Action::Watch(watch) = &mut world.records[second].action else { panic!() };
        watch.start_revision = start;
        breaks(&world, rule);
    }
}

#[test]
fn cancellation_as_compacted_is_legal() {
    let (mut world, watch) = watched();
    world.responses(watch).truncate(3);
    world.responses(watch)[2].1 = Notice::Compacted(4);
    assert_eq!(passes(&world).checked.compacted, 1);
}

#[test]
fn node_without_a_snapshot_keeps_a_watch_that_is_up_to_date() {
    let cancelled = |notices: &[Notice]| {
        let mut world = written();
        let period = world.record(Action::Continuous);
        world.watch_with(4, notices);
        world.records[period].returned_ns = world.now_ns;
        (world, period)
    };
    let (mut world, period) = cancelled(&[Notice::Progress(3), Notice::Compacted(5)]);
    breaks(&world, Rule::CancelledWatch);

    // The period must be of the same node, and contain the whole watch.
    let whole = world.records[period].clone();
    let watch_ns = world.records[period + 1].called_ns;
    for other in [
        Record { node: 2, ..whole.clone() },
        Record { called_ns: watch_ns, ..whole.clone() },
        Record { returned_ns: watch_ns, ..whole },
    ] {
        world.records[period] = other;
        passes(&world);
    }
    // Without progress, the watch may still have been catching up.
    let (world, _) = cancelled(&[Notice::Created(4), Notice::Compacted(5)]);
    passes(&world);
}

#[test]
fn watch_must_not_end_for_lack_of_a_leader() {
    let mut world = written();
    let watch = world.watch_with(0, &[]);
    passes(&world);
    let now_ns = world.now_ns;
    world.responses(watch).push((now_ns, Notice::NoLeader));
    breaks(&world, Rule::WatchNeededLeader);
}

#[test]
fn only_an_earlier_compaction_excuses_a_missing_previous_version() {
    for (revision, is_before_event, is_excused) in
        [(3, true, true), (2, true, false), (3, false, false)]
    {
        let (mut world, watch) = watched();
        world.events(watch, 2)[0].prev_kv = None;
        let compaction = world.record(Action::Compact { revision, reply: Reply::Unknown });
        if is_before_event {
            world.records[compaction].called_ns = world.responses(watch)[2].0;
        }
        if is_excused {
            passes(&world);
        } else {
            breaks(&world, Rule::WrongEvent);
        }
    }
}

#[test]
fn lease_lasts_as_long_as_a_node_reports_unless_it_is_revoked_or_the_leader_changes() {
    for (left_ms, is_revoked, term, is_overstated) in [
        (100, false, 1, false),
        (1000, false, 1, true),
        (1000, true, 1, false),
        (1000, false, 2, false),
    ] {
        let mut world = leased();
        world.now_ns += (TTL_MS - 100) * MS;
        world.record(Action::TimeToLive { lease: 7, term: 1, reply: Reply::Done(Some(left_ms)) });
        world.now_ns += 100 * MS;
        if is_revoked {
            world.revoke(7);
        }
        world.end(7);
        // The first response shows the end, and the second the term after it.
        for _ in 0..2 {
            world.record(Action::TimeToLive { lease: 7, term, reply: Reply::Done(None) });
        }
        if is_overstated {
            breaks(&world, Rule::OverstatedTime);
        } else {
            assert_eq!(passes(&world).checked.lease_times, 1);
        }
    }
}

#[test]
fn early_expiry_is_found_by_event_read_and_renewal() {
    let witnesses: [fn(&mut World) -> usize; 3] =
        [World::watch_all, World::read, |world| world.renew(7)];
    for witness in witnesses {
        // With a drift of 10 %, a second lasts at least 909 ms.
        for (after_ms, is_early) in [(905, true), (910, false)] {
            let mut world = leased();
            world.now_ns += after_ms * MS;
            world.end(7);
            witness(&mut world);
            if is_early {
                breaks(&world, Rule::EarlyExpiry);
            } else {
                assert_eq!(passes(&world).checked.expiries, 1);
            }
        }
    }
}

#[test]
fn revocation_with_unknown_outcome_may_end_a_lease() {
    let mut world = leased();
    let revoke = world.revoke(7);
    world.drop_response(revoke);
    world.watch_all();
    assert_eq!(passes(&world).checked.expiries, 0);
}

#[test]
fn abandoned_lease_must_end_only_in_a_stable_cluster() {
    let mut world = leased();
    world.now_ns += 1700 * MS;
    let read = world.read();
    passes(&world);
    let stable = world.record(Action::Stable);
    world.records[stable].called_ns = world.records[read].called_ns - 1600 * MS;
    passes(&world);
    world.records[stable].called_ns -= 1;
    breaks(&world, Rule::MissedExpiry);
}

#[test]
fn keys_end_with_their_lease() {
    let mut world = leased();
    world.record(Action::Revoke { lease: 7, reply: Reply::Done(true) });
    passes(&world);
    world.read();
    breaks(&world, Rule::OutlivedLease);

    let mut world = leased();
    world.now_ns += TTL_MS * MS;
    world.apply(&Txn::of(vec![Step::Delete(one("a"))]));
    world.read();
    breaks(&world, Rule::OutlivedLease);
}

#[test]
fn lock_has_one_holder() {
    for is_released in [true, false] {
        let mut world = World::new();
        world.grant(1);
        world.grant(2);
        world.lock(1);
        if is_released {
            world.txn(Txn::of(vec![Step::Delete(one(&lock_key("l", 1)))]));
        }
        world.lock(2);
        world.read();
        if is_released {
            assert_eq!(passes(&world).checked.locks, 2);
        } else {
            breaks(&world, Rule::TwoHolders);
        }
    }
}

/// The position of the retry in the history of [`locked_twice`].
const REPEATED_LOCK: usize = 2;

/// Lease 1 acquires the lock on a retry. The first call has no response.
fn locked_twice() -> World {
    let mut world = World::new();
    world.grant(1);
    world.record(Action::Lock { name: "l".to_owned(), lease: 1, reply: Reply::Unknown });
    world.lock(1);
    world
}

#[test]
fn failed_call_must_not_delete_the_key_of_a_holder() {
    let release = Txn::of(vec![Step::Delete(one(&lock_key("l", 1)))]);
    for knows_token in [true, false] {
        let mut world = locked_twice();
        if !knows_token {
            world.records[REPEATED_LOCK].action =
                Action::Lock { name: "l".to_owned(), lease: 1, reply: Reply::Done(0) };
        }
        world.apply(&release);
        let read = world.read();
        // So far, the end of the lease may explain the deletion.
        world.now_ns += TTL_MS * MS;
        world.records[read].returned_ns = world.now_ns;
        passes(&world);
        world.now_ns += MS;
        world.revoke(1);
        breaks(&world, Rule::LostLock);

        let late = world.record(Action::Txn { txn: release.clone(), reply: Reply::Unknown });
        breaks(&world, Rule::LostLock);
        world.records[late].called_ns = world.records[read].returned_ns;
        passes(&world);
    }
}

#[test]
fn key_may_be_missing_before_the_lock_is_given() {
    let mut world = locked_twice();
    let read = world.read();
    world.result(read).found[0].clear();
    world.result(read).revision = 1;
    world.records[read].called_ns = world.records[REPEATED_LOCK].returned_ns;
    world.revoke(1);
    passes(&world);
}

#[test]
fn fencing_tokens_increase() {
    let mut world = World::new();
    let first = world.lock(1);
    let second = world.lock(2);
    passes(&world);
    world.records[first].called_ns = world.now_ns;
    world.records[first].returned_ns = world.now_ns;
    assert!(world.records[second].returned_ns < world.now_ns);
    breaks(&world, Rule::FallingToken);
}

#[test]
fn random_valid_histories_pass() {
    let mut undecided = 0;
    let mut expiries = 0;
    let mut locks = 0;
    for seed in 0..SEEDS {
        let mut world = random(&mut Rng::new(seed));
        let partly_watched = judge(&world);
        assert_eq!(partly_watched.violations, [], "seed {seed}");
        undecided += partly_watched.checked.undecided;
        world.watch_all();
        let Audit { violations, checked } = judge(&world);
        assert_eq!((violations, checked.undecided), (vec![], 0), "seed {seed}");
        expiries += checked.expiries;
        locks += checked.locks;
    }
    assert!(undecided > 0 && expiries > 0 && locks > 0);
}

/// Mutates one response or event. Returns `None` if the mutation does not apply to the chosen call.
fn mutate(world: &mut World, watch: usize, rng: &mut Rng, kind: u64) -> Option<()> {
    if kind < 5 {
        let call = rng.below(world.records.len());
        let Action::Txn { txn, reply: Reply::Done(result) } = &mut world.records[call].action
        else {
            return None;
        };
        let mut steps = txn.branch(result.succeeded).iter().zip(&mut result.found);
        let (step, found) = steps.find(|(_, found)| !found.is_empty())?;
        match kind {
            // A deletion that finds nothing is valid if an expiry or an unknown write came first.
            0 if matches!(step, Step::Delete(_)) && found.len() == 1 => return None,
            0 => found.truncate(found.len() - 1),
            1 => found[0].version += 1,
            2 => found[0].mod_revision -= 1,
            3 => found[0].create_revision += 1,
            _ => found[0].lease += 1,
        }
        return Some(());
    }
    let responses = world.responses(watch);
    let position = rng.below(responses.len() - 1);
    let Notice::Events(events) = &mut responses[position].1 else { return None };
    match kind {
        5 => events.push(events[0].clone()),
        6 => events[0].prev_kv.as_mut()?.version += 1,
        7 => events[0].deleted ^= true,
        8 => responses.swap(position, position + 1),
        _ => drop(responses.remove(position)),
    }
    Some(())
}

#[test]
fn random_histories_with_one_mutation_fail() {
    for seed in 0..SEEDS {
        let mut rng = Rng::new(seed);
        let mut world = random(&mut rng);
        world.watch_all();
        let watch = world.watch_all();
        while mutate(&mut world, watch, &mut rng, seed % 10).is_none() {}
        assert_ne!(judge(&world).violations, [], "seed {seed}");
    }
}
