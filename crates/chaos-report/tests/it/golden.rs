//! The page is deterministic, byte for byte, and matches `tests/golden.html`.
//!
//! `UPDATE_GOLDENFILES=1 cargo test -p chaos-report golden` regenerates that file. Open it in a
//! browser before you commit it. It excludes the style sheet and the script, which are separate
//! files.

use std::path::Path;

use crate::support;

#[test]
fn page_matches_the_golden_file() {
    let dir = support::copy();
    let page = support::report(dir.path());
    let second_page = support::report(dir.path());
    assert!(page == second_page, "a second report of the same run differs");
    let style = support::between(&page, "<style>\n", "</style>");
    let script = support::between(&page, "<script>\n", "</script>");
    let markup = page.replace(style, "").replace(script, "");
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden.html");
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(&path, &markup).unwrap();
    }
    let kept = std::fs::read_to_string(&path).unwrap();
    let differs = markup.lines().zip(kept.lines()).find(|(made, kept)| made != kept);
    assert!(markup == kept, "the page differs from tests/golden.html, first in {differs:?}");
}

/// The page must not contain an absolute URL, because a browser could load it.
#[test]
fn page_has_no_absolute_urls() {
    let page = support::report(support::copy().path());
    assert!(!page.contains("http:") && !page.contains("https:") && !page.contains("\"//"));
    assert!(page.contains("http-equiv=\"Content-Security-Policy\" content=\"default-src 'none';"));
    let script = support::between(&page, "<script>\n", "</script>");
    assert!(script.len() <= 7_000, "the script has {} bytes", script.len());
}
