//! Bit flips in a third-party system.

use super::fake_cluster::OnDamage;
use super::*;

const FLIP: &str = "bit_flip: {target: 2}";

fn lab(on_damage: OnDamage) -> Lab {
    let system = "operations: [put, get, status]\ntimeout: 30s";
    Lab { system, ..Lab::with(Behavior { on_damage, ..Behavior::default() }) }
}

#[tokio::test(start_paused = true)]
async fn flip_names_its_position() {
    let outcome = lab(OnDamage::Ignores).run_fault(FLIP).await;
    outcome.assert_pass();
    assert_eq!(outcome.results.faults[0].what, "bit flipped in n2 follower (keys, byte 18, bit 0)");
}

#[tokio::test(start_paused = true)]
async fn node_may_detect_the_damage_at_any_time() {
    for seconds in [0, 15] {
        let faults = format!("{FLIP}}}, {{at: 20s, pause: {{target: 3, for: 100ms}}");
        let outcome = lab(OnDamage::Exits(Duration::from_secs(seconds))).run_fault(&faults).await;
        outcome.assert_pass();
        let expected = "n2 exited after the flip, and restarts with the bit restored";
        assert_eq!(outcome.notes(), expected);
        assert_eq!(outcome.results.faults[0].evidence["nodes that exited"], 1);
    }
}

#[tokio::test(start_paused = true)]
async fn node_that_cannot_be_restored_is_not_accused() {
    let outcome = lab(OnDamage::Breaks).run_fault(FLIP).await;
    outcome.assert_verdict(ProgramExit::Inconclusive, "may have detected a flipped bit");
}

#[tokio::test(start_paused = true)]
async fn refused_read_is_not_an_accusation_while_a_file_is_damaged() {
    let defect = Some(Defect::RejectsReads("0", Duration::MAX));
    for (on_damage, verdict) in [
        (OnDamage::Ignores, ProgramExit::Inconclusive),
        (OnDamage::Exits(Duration::ZERO), ProgramExit::NotRecovered),
    ] {
        let lab = Lab::with(Behavior { on_damage, defect, ..Behavior::default() });
        lab.run_fault(FLIP).await.assert_verdict(verdict, "the final reads failed");
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_minority_is_damaged_at_a_time_unless_there_is_one_node() {
    let lab = lab(OnDamage::Exits(Duration::ZERO));
    let all = "guards: {max_down: all}\nschedule: [{at: 0s, bit_flip: {target: all}}]";
    lab.run(all).await.assert_verdict(ProgramExit::Inconclusive, "no fault took effect");
    lab.run(&format!("nodes: 1\n{all}")).await.assert_pass();
}
