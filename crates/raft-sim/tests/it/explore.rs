//! The explorer finds no violation in any interleaving, within bounds small enough for a debug
//! build. Its reductions do not change the result, and it finds injected bugs.

use raft_sim::explore::{Bounds, BrokenRule, Exploration, Reduction, Scope, audit, explore};

const SMALL: Bounds = Bounds {
    nodes: 3,
    terms: 1,
    entries: 0,
    timeouts: 1,
    hints: 0,
    crashes: 0,
    heartbeats: 0,
    reads: 0,
    lapses: false,
    append_entries: 4096,
    reduction: Reduction::All,
    broken_rule: None,
    states: 1_000_000,
};

/// Explores everything within the bounds, and expects no violation.
fn explore_all(bounds: impl Into<Scope>) -> Exploration {
    let bounds = bounds.into();
    let report = explore(bounds, |_| ());
    if let Some((violation, counterexample)) = &report.violation {
        panic!("{bounds:?} violates {violation}\n{}", counterexample.join("\n"));
    }
    assert!(report.complete, "{bounds:?} has more than {} states", report.states);
    report
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn an_election_two_entries_and_a_crash() {
    let report = explore_all(Bounds { entries: 1, crashes: 1, ..SMALL });
    assert!(report.states > 1_000, "{report:?}");
    explore_all(Bounds { entries: 2, timeouts: 2, ..SMALL });
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn concurrent_and_consecutive_elections() {
    explore_all(Bounds { terms: 2, timeouts: 2, crashes: 1, ..SMALL });
    explore_all(Bounds { timeouts: 2, entries: 1, ..SMALL });
}

#[test]
fn true_and_false_leader_down_hints() {
    let report = explore_all(Bounds { terms: 2, timeouts: 2, hints: 1, ..SMALL });
    let without = explore_all(Bounds { terms: 2, timeouts: 2, ..SMALL });
    assert!(without.states < report.states, "{report:?}");
}

#[test]
fn a_follower_that_has_waited_for_a_timeout_and_does_not_campaign() {
    let bounds = Bounds { nodes: 2, terms: 2, timeouts: 2, ..SMALL };
    let report = explore_all(Bounds { lapses: true, ..bounds });
    assert!(explore_all(bounds).views <= report.views, "{report:?}");
}

#[test]
fn a_read_and_a_heartbeat() {
    explore_all(Bounds { nodes: 2, heartbeats: 2, ..SMALL });
    explore_all(Bounds { nodes: 2, reads: 1, entries: 1, ..SMALL });
}

/// A leader delegates a write, and a client reads on any node.
const DELEGATION: Scope = Scope {
    bounds: Bounds { timeouts: 0, entries: 1, reads: 1, ..SMALL },
    starts_with_leader: true,
    delegations: 1,
    transfers: 0,
    demotions: 0,
    reverts: 0,
};

#[test]
fn a_read_on_any_node_and_a_delegated_write() {
    let reduced = explore_all(DELEGATION);
    let without = explore_all(Scope { delegations: 0, ..DELEGATION });
    assert!(without.views < reduced.views, "a follower commits first: {reduced:?}");
    assert!(0 < audit(DELEGATION).unwrap());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn a_delegated_write_and_a_crash_a_transfer_or_a_demotion() {
    let bounds = DELEGATION.bounds;
    explore_all(Scope { bounds: Bounds { crashes: 1, ..bounds }, ..DELEGATION });
    explore_all(Scope { bounds: Bounds { terms: 2, ..bounds }, transfers: 1, ..DELEGATION });
    explore_all(Scope { bounds: Bounds { nodes: 2, ..bounds }, demotions: 1, ..DELEGATION });
}

/// A node restarts from an older disk, before or after a write, and then any node campaigns.
const REVERT: Scope = Scope {
    bounds: Bounds { terms: 2, timeouts: 1, entries: 1, ..SMALL },
    delegations: 0,
    reverts: 1,
    ..DELEGATION
};

#[test]
fn a_reverted_node_is_harmless_only_in_doubt() {
    explore_all(REVERT);
    let bounds = Bounds { broken_rule: Some(BrokenRule::UndetectedReverts), ..REVERT.bounds };
    let report = explore(Scope { bounds, ..REVERT }, |_| ());
    let (violation, _) = report.violation.expect("the reverted node forms a majority");
    assert_eq!(violation.property, "leader completeness", "{violation}");
}

#[test]
fn a_single_node_and_a_pair() {
    explore_all(Bounds { nodes: 1, terms: 2, timeouts: 2, entries: 2, crashes: 2, ..SMALL });
    explore_all(Bounds { nodes: 2, terms: 2, timeouts: 2, crashes: 1, ..SMALL });
}

/// An exploration without reductions finds the same roles, terms, logs and commit indexes.
#[test]
#[ignore = "long: scripts/check runs it"]
fn reductions_lose_no_reachable_state() {
    let bounds = [
        Bounds { nodes: 2, crashes: 1, ..SMALL },
        Bounds { nodes: 2, crashes: 1, entries: 1, ..SMALL },
        Bounds { nodes: 2, terms: 2, timeouts: 2, ..SMALL },
        Bounds { nodes: 2, entries: 1, timeouts: 2, hints: 1, ..SMALL },
        Bounds { nodes: 2, heartbeats: 1, crashes: 1, ..SMALL },
    ];
    for bounds in bounds {
        let reduced = explore_all(bounds);
        let whole = explore_all(Bounds { reduction: Reduction::Nothing, ..bounds });
        assert_eq!(reduced.views, whole.views, "{bounds:?}");
        assert!(reduced.states < whole.states, "{bounds:?}");
    }
}

/// Pruning messages and interleavings does not change the combinations of node states found.
#[test]
#[ignore = "long: scripts/check runs it"]
fn pruned_messages_do_not_matter() {
    let bounds = [
        Bounds { crashes: 1, ..SMALL },
        Bounds { timeouts: 2, ..SMALL },
        Bounds { nodes: 2, terms: 2, timeouts: 2, entries: 1, hints: 1, ..SMALL },
        Bounds { nodes: 2, terms: 2, timeouts: 2, entries: 1, crashes: 1, ..SMALL },
    ];
    for bounds in bounds {
        let reduced = explore_all(bounds);
        let whole = explore_all(Bounds { reduction: Reduction::Writes, ..bounds });
        let seen = |report: &Exploration| (report.scenes, report.views);
        assert_eq!(seen(&reduced), seen(&whole), "{bounds:?}");
        assert!(reduced.states < whole.states, "{bounds:?}");
    }
}

/// The assumptions about pruned messages hold in every node state reached.
#[test]
#[ignore = "long: scripts/check runs it"]
fn assumptions_about_omitted_messages_hold() {
    for (bounds, least) in [
        (Bounds { entries: 1, crashes: 1, ..SMALL }, 10_000),
        (Bounds { terms: 2, timeouts: 2, hints: 1, ..SMALL }, 100_000),
    ] {
        let claims = audit(bounds).unwrap_or_else(|wrong| panic!("{bounds:?}: {wrong}"));
        assert!(least < claims, "{bounds:?}: {claims}");
    }
}

/// The same bounds give the same exploration.
#[test]
fn exploration_is_deterministic() {
    let bounds = Bounds { terms: 2, timeouts: 2, ..SMALL };
    let numbers = |report: &Exploration| (report.states, report.steps, report.views, report.runs);
    assert_eq!(numbers(&explore_all(bounds)), numbers(&explore_all(bounds)));
}

/// An exploration whose bounds are too wide ends without a verdict.
#[test]
fn a_truncated_exploration_is_incomplete() {
    let report = explore(Bounds { states: 100, entries: 1, ..SMALL }, |_| ());
    assert!(!report.complete);
    assert!(report.violation.is_none());
}

/// The explorer finds each injected bug, with a short counterexample.
#[test]
#[ignore = "long: scripts/check runs it"]
fn broken_rules_are_detected() {
    let crash = Bounds { timeouts: 2, crashes: 1, ..SMALL };
    let two_terms = Bounds { terms: 2, timeouts: 2, ..SMALL };
    let slow = Bounds { terms: 2, timeouts: 3, append_entries: 1, ..SMALL };
    let cases = [
        (BrokenRule::EarlyPromises, crash, "messages depend only on durable data", 5),
        (BrokenRule::LyingDisks, crash, "messages depend only on durable data", 5),
        (BrokenRule::ForgottenVotes, crash, "one vote per term", 5),
        (BrokenRule::DoubleVotes, crash, "election safety", 12),
        (BrokenRule::ForgedVotes, crash, "election safety", 12),
        (
            BrokenRule::OldCommits,
            slow,
            "leaders commit only entries of their own term by counting",
            20,
        ),
        (BrokenRule::LostLeaders, two_terms, LEADERS_ARE_PROTECTED, 15),
    ];
    for (broken_rule, bounds, property, length) in cases {
        let report = explore(Bounds { broken_rule: Some(broken_rule), ..bounds }, |_| ());
        let Some((violation, counterexample)) = report.violation else {
            panic!("{broken_rule:?}: {report:?}")
        };
        assert_eq!(violation.property, property, "{broken_rule:?}: {violation}");
        assert!(counterexample.len() <= length, "{broken_rule:?}: {}", counterexample.join("\n"));
    }
    // Without the bugs, the same bounds yield no violation.
    for bounds in [crash, two_terms, slow] {
        explore_all(bounds);
    }
}

const LEADERS_ARE_PROTECTED: &str = "followers protect a leader that they hear";
