//! A server built on the library is tested with two templates. Templates that do not match its
//! state machine cause a usage error before the first fault.

use std::fs;

use super::{Lab, assert_output};
use crate::support::intercepts_disks;

const SYSTEM: &str = include_str!("../../../../raft-server/examples/bank/bank.yaml");
const POWER_LOSS: &str = "power_loss: {target: all, downtime: 100ms}";

fn example() -> String {
    test_support::example("bank").display().to_string()
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn custom_state_machine_survives_a_power_loss() {
    if !intercepts_disks() {
        return;
    }
    let binary = example();
    let lab = Lab::empty();
    fs::write(lab.cluster.path("star.yaml"), SYSTEM).unwrap();
    lab.scenario(3, POWER_LOSS);
    lab.run(0, &["--bin", &binary]);
    let claims = ["no acknowledged write lost", "one leader per term"];
    assert_eq!(claims.map(|claim| lab.check(claim)), ["pass"; 2]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn mismatched_template_is_rejected_with_the_server_error() {
    let binary = example();
    let lab = Lab::empty();
    lab.scenario(1, POWER_LOSS);
    for (old, new, expected) in [
        (
            r#"Deposit": {"account": "lab", "amount": 1, "note"#,
            r#"Transfer": {"from": "lab", "amount": 1, "to"#,
            r#"command returned `{"Err":"Overdrawn"}`"#,
        ),
        (r#""$VALUE""#, r#"["$VALUE"]"#, "rejected the `append` command"),
        ("$VALUE", "line $VALUE", r#"the end of the list: the reply was `{"Ok":"#),
        ("Notes", "Nodes", "unknown variant `Nodes`"),
        ("Notes", "Balance", r#"query returned `{"Balance":"#),
    ] {
        fs::write(lab.cluster.path("star.yaml"), SYSTEM.replace(old, new)).unwrap();
        assert_output(&lab.run(2, &["--bin", &binary]), &[expected, "hint: "], &["UNSAFE", "lost"]);
        assert!(!lab.cluster.path("run/results.json").exists());
    }
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn custom_state_machine_without_a_system_file_is_rejected() {
    let binary = example();
    let lab = Lab::empty();
    let printed = lab.expect(2, &["run", "kill-leader", "--bin", &binary]);
    assert_output(
        &printed,
        &["a custom state machine", "--system FILE", "append:"],
        &["INCONCLUSIVE"],
    );
}
