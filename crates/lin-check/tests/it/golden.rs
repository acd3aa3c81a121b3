//! Golden tests for the small histories in `histories/*.jsonl`. Each is named good or bad, and a
//! bad history's expected description is in the file next to it. `UPDATE_GOLDEN=1` regenerates the
//! descriptions.

use std::fs::{self, File};
use std::io::BufReader;
use std::path::{Path, PathBuf};

use lin_check::{Budget, History, Verdict, check};

fn histories() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/histories");
    let mut paths: Vec<PathBuf> = fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "jsonl"))
        .collect();
    paths.sort();
    paths
}

fn load(path: &Path) -> History {
    History::read(BufReader::new(File::open(path).unwrap())).unwrap()
}

#[test]
fn histories_get_the_verdict_they_are_named_for() {
    let mut good = 0;
    let mut bad = 0;
    for path in histories() {
        let name = path.file_stem().unwrap().to_str().unwrap();
        let verdict = check(&load(&path), Budget::default());
        match name.split_once('_').unwrap().0 {
            "good" => {
                assert!(verdict.is_pass(), "{name}: {verdict}");
                good += 1;
            }
            "bad" => {
                let Verdict::Violation(violation) = verdict else { panic!("{name}: {verdict}") };
                let description = format!("{}\n\n{violation}\n", violation.in_words());
                let expected = path.with_extension("verdict");
                if std::env::var_os("UPDATE_GOLDEN").is_some() {
                    fs::write(&expected, &description).unwrap();
                }
                assert_eq!(description, fs::read_to_string(expected).unwrap(), "{name}");
                bad += 1;
            }
            other => panic!("{name}: neither good nor bad but {other}"),
        }
    }
    assert!(good >= 7 && bad >= 13, "only {good} good and {bad} bad histories were found");
}

#[test]
fn writing_what_was_read_yields_the_same_text() {
    for path in histories() {
        let mut written = Vec::new();
        load(&path).write(&mut written).unwrap();
        assert_eq!(String::from_utf8(written).unwrap(), fs::read_to_string(&path).unwrap());
    }
}
