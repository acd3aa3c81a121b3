//! The Rust guides show the complete examples, which other tests compile and run.

use test_support::code_blocks;

const GUIDE: &str = include_str!("../../../../docs/guides/state-machine.md");
const CLIENT_GUIDE: &str = include_str!("../../../../docs/guides/rust-client.md");

#[test]
fn guide_shows_the_examples() {
    let previous = include_str!("../../examples/bank/previous.rs");
    let main = include_str!("../../examples/bank/main.rs");
    let main = main.replace("#[cfg(test)]\nmod previous;\n#[cfg(test)]\nmod tests;\n", "");
    let worker = include_str!("../../../raft-client/examples/worker.rs");
    let tests = include_str!("../../examples/bank/tests.rs");
    assert!(code_blocks(CLIENT_GUIDE, "rust").contains(&worker));
    for file in [previous, &main, tests] {
        assert!(code_blocks(GUIDE, "rust").contains(&file), "{file}");
    }
    assert!(code_blocks(GUIDE, "yaml").contains(&include_str!("../../examples/bank/bank.yaml")));

    let mut bank = previous.to_owned();
    for hunk in code_blocks(GUIDE, "diff")[0].split("@@\n") {
        let without = |sign| -> String {
            let lines = hunk.split_inclusive('\n').filter(|line| !line.starts_with(sign));
            lines.map(|line| &line[1..]).collect()
        };
        assert_eq!(bank.matches(&without('+')).count(), 1, "{hunk}");
        bank = bank.replace(&without('+'), &without('-'));
    }
    assert_eq!(bank, include_str!("../../examples/bank/bank.rs"));
}

#[test]
fn guide_shows_the_tested_leader_recipe() {
    let blocks = code_blocks(GUIDE, "rust");
    let recipe = blocks.iter().find(|block| block.contains("fn work_as_leader")).unwrap();
    assert!(include_str!("node_watch.rs").contains(recipe));
}
