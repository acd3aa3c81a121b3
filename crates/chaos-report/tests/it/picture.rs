//! The timeline as a standalone image.

use std::os::unix::fs::{FileTypeExt as _, symlink};
use std::process::Command;

use crate::support::{between, copy, results, set_results};

#[test]
fn the_picture_stands_alone_in_both_schemes() {
    let dir = copy();
    let file = dir.path().join("timeline.svg");
    let paths = chaos_report::write_pictures(dir.path(), &file).unwrap();
    assert_eq!(paths, [file, dir.path().join("timeline-dark.svg")]);
    let pictures = paths.iter().map(|path| std::fs::read_to_string(path).unwrap());
    let [light, dark]: [String; 2] = pictures.collect::<Vec<_>>().try_into().unwrap();
    assert_ne!(light, dark);
    for picture in [light, dark] {
        assert!(picture.starts_with("<svg xmlns=\"http://www.w3.org/2000/svg\""));
        // The namespace is the only URL, so the image loads nothing.
        assert_eq!(picture.matches("//").count(), 1);
        assert!(!picture.contains("<script") && !picture.contains("@import"));
        // Every pattern that a shape uses is in the image.
        for id in picture.split("url(#").skip(1).filter_map(|rest| rest.split(')').next()) {
            assert!(picture.contains(&format!("id=\"{id}\"")), "{id}");
        }
        assert!(picture.contains("three-seconds") && picture.contains(">Nodes<"));
    }
}

/// Browsers show an SVG file only if it is well-formed XML.
#[test]
#[ignore = "long: scripts/check runs it"]
fn the_picture_is_well_formed() {
    let Some(browser) = test_support::chromium() else { return };
    let dir = copy();
    let mut results = results(dir.path());
    results["why"] = "a < b & \"c\" > 'd'".into();
    results["faults"][0]["what"] = "<b>&nbsp;\u{0}".into();
    set_results(dir.path(), &results);
    let paths = chaos_report::write_pictures(dir.path(), &dir.path().join("a.svg")).unwrap();
    for path in paths {
        let seen =
            crate::browser::visit(&browser, dir.path(), &format!("file://{}", path.display()));
        assert!(!seen.dom.contains("parsererror"), "{}", seen.dom);
        assert!(seen.dom.contains(">Nodes<"));
    }
}

#[test]
fn picture_keeps_symlinks_and_fifos() {
    let dir = copy();
    let [target, link, fifo] = ["target.svg", "link.svg", "fifo"].map(|name| dir.path().join(name));
    symlink("target.svg", &link).unwrap();
    // The target is first missing, and then an older image.
    for _ in 0..2 {
        chaos_report::write_pictures(dir.path(), &link).unwrap();
        assert!(link.is_symlink());
        assert!(std::fs::read_to_string(&target).unwrap().starts_with("<svg"));
        std::fs::write(&target, "older").unwrap();
    }
    assert!(Command::new("mkfifo").arg(&fifo).status().unwrap().success());
    let reader = std::thread::spawn({
        let fifo = fifo.clone();
        move || std::fs::read_to_string(fifo).unwrap()
    });
    let paths = chaos_report::write_pictures(dir.path(), &fifo).unwrap();
    assert!(std::fs::symlink_metadata(&fifo).unwrap().file_type().is_fifo());
    assert!(reader.join().unwrap().ends_with("</svg>\n"));
    assert!(paths.is_empty() && !dir.path().join("fifo-dark").exists());
}

#[test]
fn a_long_verdict_ends_after_a_word() {
    let dir = copy();
    let mut results = results(dir.path());
    results["why"] = "word ".repeat(39).into();
    set_results(dir.path(), &results);
    let paths = chaos_report::write_pictures(dir.path(), &dir.path().join("a.svg")).unwrap();
    let picture = std::fs::read_to_string(&paths[0]).unwrap();
    let title = between(&picture, "dx=\"10\">", "</tspan>");
    assert!(title.starts_with("PASS: word") && title.ends_with("word …"), "{title}");
}
