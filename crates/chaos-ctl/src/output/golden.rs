//! Compares terminal output with the golden files in `tests/golden`. `UPDATE_GOLDENFILES=1`
//! regenerates them.

use std::io::Write as _;

use super::TextWidth;

/// The terminal width in the golden files.
const COLUMNS: usize = 80;

/// Renders a view at 80 columns, and compares it with `file`. No line may be wider, except for
/// paths and commands, which are never wrapped.
pub(crate) fn expect_view(file: &str, view: impl FnOnce(TextWidth) -> String) {
    let width = TextWidth::of(COLUMNS);
    let text = anstream::adapter::strip_str(&view(width)).to_string();
    for line in text.lines().filter(|line| !line.contains('/')) {
        assert!(width.fits(line), "{file}: {line}");
    }
    let mut mint = goldenfile::Mint::new("tests/golden");
    let mut golden = mint.new_goldenfile(file).unwrap();
    writeln!(golden, "{}", text.trim_end()).unwrap();
}
