//! Selects the mutant that is active in this process, as specified by `RAFT_MUTANT`.

extern crate std;

use std::sync::LazyLock;

static NUMBER: LazyLock<usize> = LazyLock::new(|| {
    let name = std::env::var("RAFT_MUTANT").unwrap_or_default();
    if name.is_empty() {
        return NAMES.len();
    }
    let Some(number) = NAMES.iter().position(|mutant| *mutant == name) else {
        std::eprintln!("error: RAFT_MUTANT: there is no deliberate bug `{name}`");
        std::process::exit(2);
    };
    std::eprintln!("this process contains the deliberate bug `{name}`");
    number
});

/// The index of the active mutant in `NAMES`, or the length of that list if none is active.
#[inline]
pub fn number() -> usize {
    *NUMBER
}

/// The names of all mutants.
pub const NAMES: &[&str] = &[];
