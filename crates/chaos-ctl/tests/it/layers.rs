//! The modules of this crate: their imports point in one direction, and every type has a name of its
//! own.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// The layers from the bottom to the top. A module imports only modules of earlier layers.
const LAYERS: [&[&str]; 11] = [
    &["exit"],
    &["output"],
    &["process", "plan"],
    &["system", "events", "control"],
    &["observe"],
    &["supervisor"],
    &["faults"],
    &["verdict", "dashboard"],
    &["scenario"],
    &["cli"],
    &["lib"],
];

/// The source files of a module: `name.rs`, and all files below the directory `name`.
fn files(src: &Path, module: &str) -> Vec<PathBuf> {
    let mut files = vec![src.join(module).with_extension("rs")];
    let mut dirs = vec![src.join(module)];
    while let Some(dir) = dirs.pop() {
        for entry in fs::read_dir(dir).into_iter().flatten() {
            let path = entry.unwrap().path();
            if path.is_dir() { dirs.push(path) } else { files.push(path) }
        }
    }
    files
}

/// The modules of the crate that a source text names after `crate::`.
fn imports(text: &str) -> BTreeSet<&str> {
    let names = text.split("crate::").skip(1).map(|rest| {
        let end = rest.find(|it: char| !it.is_ascii_alphanumeric() && it != '_');
        &rest[..end.unwrap_or(rest.len())]
    });
    // Other names are types that lib.rs exports.
    names.filter(|name| name.starts_with(|first: char| first.is_ascii_lowercase())).collect()
}

fn source() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src")
}

#[test]
fn modules_import_only_lower_layers() {
    let mut below: BTreeSet<&str> = BTreeSet::new();
    for layer in LAYERS {
        for module in layer {
            for file in files(&source(), module) {
                let text = fs::read_to_string(&file).unwrap();
                assert!(!text.contains("crate::{"), "{}: one line for each module", file.display());
                for import in imports(&text) {
                    assert!(
                        import == *module || below.contains(import),
                        "{} imports {import}",
                        file.display()
                    );
                }
            }
        }
        below.extend(layer);
    }
    for entry in fs::read_dir(source()).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap();
        assert!(name == "main" || below.contains(name), "{name} needs a line in LAYERS");
    }
}

/// The name of the type that this line defines, if any. Associated types are indented.
fn type_in(line: &str) -> Option<&str> {
    let line = line
        .strip_prefix("pub")
        .map_or(line, |rest| rest.split_once(' ').map_or(rest, |(_visibility, rest)| rest));
    let words = ["struct ", "enum ", "trait ", "type "];
    let rest = words.iter().find_map(|word| line.strip_prefix(word))?;
    rest.split(|it: char| !it.is_ascii_alphanumeric()).next()
}

#[test]
fn type_names_are_unique() {
    let mut places: BTreeMap<String, PathBuf> = BTreeMap::new();
    for file in LAYERS.into_iter().flatten().flat_map(|module| files(&source(), module)) {
        let text = fs::read_to_string(&file).unwrap();
        for name in text.lines().filter_map(type_in) {
            if let Some(other) = places.insert(name.to_owned(), file.clone()) {
                panic!("{name} is in {} and in {}", other.display(), file.display());
            }
        }
    }
    assert!(places.len() > 100, "{places:?}");
}
