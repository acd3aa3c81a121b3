//! The Rust guides show the complete examples, which other tests compile and run.

mod fragments;

use std::fs;

use test_support::{code_blocks, root};

const GUIDE: &str = include_str!("../../../../docs/guides/state-machine.md");
const CLIENT_GUIDE: &str = include_str!("../../../../docs/guides/rust-client.md");

/// The files that contain the manual's Rust examples.
const COMPILED: [&str; 7] = [
    "raft-client/examples/worker.rs",
    "raft-client/tests/it/applications.rs",
    "raft-server/examples/bank/main.rs",
    "raft-server/examples/bank/previous.rs",
    "raft-server/examples/bank/tests.rs",
    "raft-server/tests/it/guide/fragments.rs",
    "raft-server/tests/it/node_watch.rs",
];

/// The guide adds these lines to the bank's `main.rs` in a later step.
const TEST_MODULES: &str = "#[cfg(test)]\nmod previous;\n#[cfg(test)]\nmod tests;\n";

#[test]
fn guide_shows_the_examples() {
    let previous = include_str!("../../examples/bank/previous.rs");
    let main = include_str!("../../examples/bank/main.rs");
    let main = main.replace(TEST_MODULES, "");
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

/// The manual's examples define the public API, so the compiler must see each of them.
#[test]
fn every_rust_example_in_the_manual_is_compiled() {
    let without_indentation = |code: &str| {
        code.lines()
            .map(str::trim)
            .filter(|line| !line.is_empty() && !line.starts_with("use "))
            .collect::<Vec<_>>()
            .join("\n")
    };
    let compiled = COMPILED.map(|file| {
        without_indentation(&fs::read_to_string(root().join("crates").join(file)).unwrap())
    });
    let dirs = ["docs/start", "docs/guides", "docs/reference"];
    let pages = dirs.iter().flat_map(|dir| fs::read_dir(root().join(dir)).unwrap());
    let pages = pages.map(|entry| entry.unwrap().path()).chain([root().join("README.md")]);
    for page in pages.filter(|path| path.extension().is_some_and(|extension| extension == "md")) {
        for example in code_blocks(&fs::read_to_string(&page).unwrap(), "rust") {
            let code = without_indentation(example);
            let is_compiled = compiled
                .iter()
                .any(|file| file.contains(&code) || file.replace(TEST_MODULES, "").contains(&code));
            assert!(is_compiled, "{}:\n{example}", page.display());
        }
    }
}
