//! The faults that a system file defines. `fake_shell.rs` lists the words of their scripts.

use super::*;

const SYSTEM: &str = "operations: [put, get, status]
timeout: 30s
faults:
  admin: {run: admin, target: leader}
  limit: {run: limit, undo: unlimit}
  upgrade: {run: upgrade, undo: downgrade, stopped: true}
  wipe: {run: wipe, stopped: true, destroys_data: true}
  damage: {run: break, undo: repair, stopped: true, may_exit: true}
  undeclared: {run: break, stopped: true}
  fails: {run: break forget fail, undo: cleanup, stopped: true}
  hangs: {run: hang, undo: cleanup}
  both-fail: {run: fail, undo: fail}
  bad-undo: {run: limit, undo: fail}
  slow-undo: {run: limit, undo: hang}";

fn lab() -> Lab {
    Lab { system: SYSTEM, ..Lab::default() }
}

#[tokio::test(start_paused = true)]
async fn script_runs_against_the_live_target_of_its_definition() {
    let outcome = lab().run_fault("custom: {name: admin}").await;
    outcome.assert_pass();
    assert_eq!(outcome.scripts, ["admin 1, up: 1 2 3"]);
    let fault = &outcome.results.faults[0];
    assert_eq!((fault.kind.name(), fault.what.as_str()), ("admin", "admin on n1 leader"));
    assert_eq!((outcome.fault_seconds(), fault.leader_hit), (vec![2], false));
}

#[tokio::test(start_paused = true)]
async fn script_waits_until_its_live_node_has_rejoined() {
    let behavior = Behavior { catch_up: Duration::from_secs(6), ..Behavior::default() };
    let faults = "kill: {target: 3, downtime: 5s}}, {at: 1s, custom: {name: admin, target: 3}";
    assert_eq!(Lab { behavior, ..lab() }.run_fault(faults).await.seconds_between_faults(), 11);
}

#[tokio::test(start_paused = true)]
async fn undo_follows_the_duration_or_the_end_condition() {
    let outcome = lab().run_fault("custom: {name: limit, target: 2, for: 10s}").await;
    outcome.assert_pass();
    assert_eq!(outcome.scripts, ["limit 2, up: 1 2 3", "unlimit 2, up: 1 2 3"]);
    assert_eq!(outcome.fault_seconds(), [14]);

    let sequence = "until: last_step, custom: {name: limit, target: 2, for: 10s},
        then: [{wait: 5s, kill: {target: 3, downtime: 10s}}]";
    let outcome = lab().run_fault(sequence).await;
    outcome.assert_pass();
    assert_eq!(outcome.scripts[1], "unlimit 2, up: 1 2");
    assert_eq!(outcome.fault_seconds(), [7, 10]);
}

#[tokio::test(start_paused = true)]
async fn stopped_node_rejoins_between_its_scripts() {
    let behavior = Behavior { catch_up: Duration::from_secs(6), ..Behavior::default() };
    let outcome = Lab { behavior, ..lab() }.run_fault("custom: {name: upgrade, target: 2}").await;
    outcome.assert_pass();
    assert_eq!(outcome.scripts, ["upgrade 2, up: 1 3", "downgrade 2, up: 1 3"]);
    assert!(outcome.fault_seconds()[0] >= 10, "{outcome:#?}");
}

#[tokio::test(start_paused = true)]
async fn node_may_refuse_to_start_only_if_the_fault_says_so() {
    let outcome = lab().run_fault("custom: {name: damage, target: 2, for: 1m}").await;
    outcome.assert_pass();
    assert_eq!(outcome.scripts, ["break 2, up: 1 3", "repair 2, up: 1 3"]);
    assert_eq!(outcome.results.faults[0].evidence["nodes that exited"], 1);

    let outcome = lab().run_fault("custom: {name: undeclared, target: 2}").await;
    outcome.assert_verdict(ProgramExit::Crashed, "n2");
}

#[tokio::test(start_paused = true)]
async fn majority_stays_intact_and_available_until_a_wiped_node_has_caught_up() {
    let behavior = Behavior { catch_up: Duration::from_secs(6), ..Behavior::default() };
    let lab = Lab { behavior, ..lab() };
    for second in ["custom: {name: wipe, target: 3}", "kill: {target: 3}", "partition: {for: 1s}"] {
        let faults = format!("custom: {{name: wipe, target: 2}}}}, {{at: 1s, {second}");
        let outcome = lab.run_fault(&faults).await;
        outcome.assert_pass();
        assert!(outcome.seconds_between_faults() >= 8, "{outcome:#?}");
    }
    let faults = "kill: {target: 3, downtime: 9s}}, {at: 1s, custom: {name: wipe, target: 2}";
    assert_eq!(lab.run_fault(faults).await.seconds_between_faults(), 15, "n3 must catch up first");

    let outcome = lab.run_fault("custom: {name: wipe, target: '1,2'}").await;
    outcome.assert_verdict(ProgramExit::Inconclusive, "no fault took effect");
    assert!(outcome.scripts.is_empty());
}

#[tokio::test(start_paused = true)]
async fn wiped_leader_stays_down_until_its_successor_serves_even_in_a_sequence() {
    let behavior = Behavior { failover: Duration::from_secs(15), ..Behavior::default() };
    let sequence = "custom: {name: wipe, target: leader}, then: [{custom: {name: limit}}]";
    let outcome = Lab { behavior, ..lab() }.run_fault(sequence).await;
    outcome.assert_pass();
    assert!(outcome.fault_seconds()[0] >= 15, "{outcome:#?}");
}

#[tokio::test(start_paused = true)]
async fn failed_script_is_a_harness_error_whatever_it_has_done() {
    for (name, script, scripts) in [
        ("fails", "run", ["break forget fail 2, up: 1 3", "cleanup 2, up: 1 3"]),
        ("hangs", "run", ["hang 2, up: 1 2 3", "cleanup 2, up: 1 2 3"]),
        ("both-fail", "undo", ["fail 2, up: 1 2 3", "fail 2, up: 1 2 3"]),
        ("bad-undo", "undo", ["limit 2, up: 1 2 3", "fail 2, up: 1 2 3"]),
    ] {
        let outcome = lab().run_fault(&format!("custom: {{name: {name}, target: 2}}")).await;
        let reason = format!("on n2, `{script}` of the fault {name} failed: its output");
        outcome.assert_verdict(ProgramExit::Usage, &reason);
        assert_eq!(outcome.scripts, scripts);
        assert!(!outcome.results.checks.iter().any(Check::has_failed), "{outcome:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn interrupt_runs_every_undo() {
    let faults = "custom: {name: hangs, target: 1}},
        {at: 0s, custom: {name: limit, target: 2, for: 1h}},
        {at: 0s, custom: {name: bad-undo, target: 3, for: 1h}";
    let outcome = Lab { signals: vec![(20, "SIGINT")], ..lab() }.run_fault(faults).await;
    let undone = outcome.scripts[3..].iter().map(|script| script.split(',').next().unwrap());
    assert_eq!(undone.collect::<Vec<_>>(), ["fail 3", "unlimit 2", "cleanup 1"]);
    assert!(outcome.elapsed < Duration::from_secs(30), "{outcome:#?}");
    for reason in ["`undo` of the fault bad-undo failed", "interrupted during the fault hangs"] {
        outcome.assert_verdict(ProgramExit::Usage, reason);
    }
}

#[tokio::test(start_paused = true)]
async fn second_interrupt_limits_the_undo() {
    let lab = Lab { signals: vec![(20, "SIGINT"), (21, "SIGTERM")], ..lab() };
    let outcome = lab.run_fault("custom: {name: slow-undo, for: 1h}").await;
    outcome.assert_verdict(ProgramExit::Interrupted, "interrupted");
    assert_eq!(outcome.elapsed.as_secs(), 31);
}
