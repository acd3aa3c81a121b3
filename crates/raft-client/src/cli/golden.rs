//! Golden files for the terminal views, in `tests/screens`. `UPDATE_GOLDENFILES=1` updates them.

use std::io::Write as _;

use goldenfile::Mint;

/// Compares a screen with the named golden file.
pub(crate) fn check(name: &str, screen: &str) {
    let mut mint = Mint::new("tests/screens");
    let mut file = mint.new_goldenfile(format!("{name}.txt")).unwrap();
    file.write_all(screen.as_bytes()).unwrap();
}
