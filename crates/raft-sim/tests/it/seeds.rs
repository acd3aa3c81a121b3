//! Fixed seeds violate no invariant, and together they hit every mark. The same seed produces the
//! same run.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};

use raft_sim::{Plan, Report, Sometimes, run};

fn run_seed(seed: u64) -> Report {
    run(Plan::draw(seed), None)
}

/// Runs these seeds on two threads. A violation fails the test.
fn batch(seeds: &[u64]) -> Sometimes {
    let next = AtomicUsize::new(0);
    let work = || {
        let mut sometimes = Sometimes::default();
        while let Some(&seed) = seeds.get(next.fetch_add(1, Ordering::Relaxed)) {
            let report = run_seed(seed);
            if let Some(violation) = &report.violation {
                panic!("seed {seed} violates {violation}\n{}", report.recent.join("\n"));
            }
            sometimes.merge(&report.sometimes);
        }
        sometimes
    };
    std::thread::scope(|scope| {
        let mut sometimes = Sometimes::default();
        for worker in [scope.spawn(work), scope.spawn(work)] {
            match worker.join() {
                Ok(more) => sometimes.merge(&more),
                Err(panic) => std::panic::resume_unwind(panic),
            }
        }
        sometimes
    })
}

#[test]
fn a_few_seeds_hold_all_invariants() {
    batch(&(213..=220).collect::<Vec<_>>());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn more_seeds_hold_all_invariants() {
    batch(&(201..=212).collect::<Vec<_>>());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn fixed_seeds_hold_all_invariants_and_hit_all_marks() {
    let seeds: Vec<u64> = (1..=200).collect();
    let sometimes = batch(&seeds);
    let missing = sometimes.missing_texts();
    assert!(missing.is_empty(), "never happened: {missing:?}\n{sometimes}");
}

/// These seeds draw snapshots of 20 KB, the smallest chunks and the slowest disks. In chunks of 60
/// bytes, a transfer would take 20 to 33 s.
#[test]
fn a_drawn_snapshot_can_arrive_in_time() {
    let seeds = [8_817, 19_223];
    for seed in seeds {
        assert!(
            Plan::draw(seed).to_string().contains("revisions false"),
            "{seed} has different limits"
        );
    }
    batch(&seeds);
}

/// This seed draws slow disks, messages with a single entry, and many applications. Their timeouts
/// must not keep the cluster overloaded after the faults.
#[test]
fn applications_let_a_slow_cluster_recover() {
    batch(&[2_541]);
}

/// In the first seed, the restored voters still list a learner that was removed later, and rightly
/// halts. In the second, the leader has yet to persist an entry that its followers have committed.
#[test]
fn restores_cause_no_false_violation() {
    batch(&[18_844, 6_115]);
}

/// In the first seed, a node recycles a truncated snapshot, and restoring the file must not
/// lengthen it. In the second, a leader resets a match index and raises it again within one turn.
/// In the third, a deleted spare must not reappear after its node has restarted. In the fourth, a
/// deleted `IDENTITY.tmp` must. In the fifth, a running node must still see that its spare is gone.
#[test]
#[ignore = "long: scripts/check runs it"]
fn storage_faults_cause_no_false_violation() {
    batch(&[782, 1_146, 7_172, 392, 524]);
}

#[test]
fn the_same_seed_gives_the_same_run() {
    let has_holders = |seed: &u64| Plan::draw(*seed).to_string().contains("holders 3");
    let mut hashes = BTreeSet::new();
    for seed in [3, 17, 29].into_iter().chain((1..100).find(has_holders)) {
        let first = run_seed(seed);
        let second = run_seed(seed);
        assert_eq!(first.hash, second.hash, "seed {seed}");
        assert_eq!(first.sometimes, second.sometimes, "seed {seed}");
        assert_eq!(first.events, second.events, "seed {seed}");
        hashes.insert(first.hash);
    }
    assert!(hashes.len() >= 3, "different seeds give different runs");
}
