//! Plans round-trip through text, and produce the same run afterwards.

use raft_sim::shrink::{kind_of, shrink};
use raft_sim::{Fault, Plan, Sabotage, Scenario, run};

#[test]
fn a_plan_round_trips_through_text() {
    for seed in 0..300 {
        let plan = Plan::draw(seed);
        let text = plan.to_string();
        let parsed: Plan = text.parse().unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        assert_eq!(parsed.to_string(), text);
    }
    let plan = Plan::draw(7);
    let parsed: Plan = plan.to_string().parse().unwrap();
    assert_eq!(run(plan, None).hash, run(parsed, None).hash);
}

/// Omitted settings take their baseline values, so old plans keep their meaning.
#[test]
fn missing_settings_use_the_baseline() {
    let plan: Plan = "raft-sim plan 1 # the shortest\n\nrecover all".parse().unwrap();
    assert_eq!(plan.scenario.settings(), Scenario::plain().settings());
    assert!(run(plan, None).violation.is_none());
}

#[test]
fn an_invalid_plan_is_rejected_with_its_line_number() {
    let cases = [
        ("", "the first line of a plan must be `raft-sim plan 1`"),
        ("raft-sim plan 2", "the first line of a plan must be `raft-sim plan 1`"),
        ("raft-sim plan 1\n", "`recover` is missing"),
        ("raft-sim plan 1\nrecover soon", "line 2: expected `recover all`"),
        ("raft-sim plan 1\nnods 3\nrecover all", "line 2: nods: unknown setting"),
        ("raft-sim plan 1\nnodes x\nrecover all", "line 2: nodes: invalid number `x`"),
        ("raft-sim plan 1\nnodes 3\nnodes 3\nrecover all", "line 3: duplicate setting nodes"),
        ("raft-sim plan 1\nwriters 17\nrecover all", "holders must be at most 16"),
        ("raft-sim plan 1\nnodes 8\nrecover all", "a cluster needs 1 to 7 machines"),
        (
            "raft-sim plan 1\nfaults Powr\nrecover all",
            "line 2: faults: invalid name `Powr`: expected one of Power",
        ),
        ("raft-sim plan 1\nrecover all\nat 1 power who=n1", "line 3: `down=` is missing"),
        ("raft-sim plan 1\nrecover all\nat 1.x power who=n1 down=1", "invalid time `1.x`"),
        ("raft-sim plan 1\nrecover all\nat 1 powr", "unknown action `powr`"),
        ("raft-sim plan 1\nrecover all\nat 2 lead salt=1\nat 1 lead salt=1", "not sorted by time"),
    ];
    for (text, expected) in cases {
        let error = text.parse::<Plan>().unwrap_err();
        assert!(error.contains(expected), "{text:?}: {error}");
    }
}

/// A failing plan shrinks to a few actions, and fails in the same way.
#[test]
#[ignore = "long: scripts/check runs it"]
fn a_failing_plan_shrinks() {
    let mut scenario = Scenario::draw(1);
    scenario.sabotage = Some(Sabotage::LyingDisks);
    scenario.faults.extend([Fault::Power, Fault::Partition]);
    let plan = Plan::of(scenario);
    let violation = |plan: &Plan| {
        let violation = run(plan.clone(), None).violation;
        violation.map(|violation| kind_of(&violation.to_string()).to_owned())
    };
    let kind = violation(&plan).expect("the sabotaged plan fails");
    let acts = plan.acts.len();
    let mut trials = 0;
    let shrunk = shrink(plan, 300, |plan| {
        trials += 1;
        violation(plan).as_ref() == Some(&kind)
    });
    assert!(trials <= 300);
    assert!(shrunk.acts.len() <= 2 && shrunk.acts.len() < acts, "{shrunk}");
    let parsed: Plan = shrunk.to_string().parse().unwrap();
    assert_eq!(violation(&parsed), Some(kind));
}
