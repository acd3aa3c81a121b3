//! Project rules that the compiler does not check, such as crate dependencies and file length.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The workspace crates that each crate may have as normal dependencies.
#[rustfmt::skip]
const IMPORTS: [(&str, &[&str]); 25] = [
    ("test-support", &["raft-api"]),
    ("raft-core", &[]),
    ("raft-console", &[]),
    ("raft-kv", &[]),
    ("raft-typed", &[]),
    ("chaos-net", &[]),
    ("chaos-protocol", &[]),
    ("raft-rpc", &[]),
    ("lin-check", &["raft-kv"]),
    ("chaos-files", &["raft-console"]),
    ("chaos-intercept", &["chaos-files", "raft-console"]),
    ("chaos-report", &["chaos-files", "raft-console"]),
    ("raft-replica", &["raft-console", "raft-core", "raft-kv", "raft-typed"]),
    ("raft-api", &["raft-core", "raft-kv"]),
    ("raft-config", &["raft-api", "raft-console", "raft-core"]),
    ("workspace-hack", &["raft-console", "raft-kv", "raft-rpc", "raft-sdk"]),
    ("raft-etcd", &["raft-api", "raft-config", "raft-console", "raft-kv", "raft-rpc"]),
    ("raft-sdk", &["raft-api", "raft-console", "raft-kv", "raft-rpc", "raft-typed"]),
    ("raft-admin", &["raft-api", "raft-config", "raft-console", "raft-core", "raft-etcd", "raft-kv", "raft-replica", "raft-rpc"]),
    ("raft-server", &["chaos-files", "raft-admin", "raft-api", "raft-config", "raft-console", "raft-core", "raft-etcd", "workspace-hack", "raft-kv", "raft-replica", "raft-rpc", "raft-sdk"]),
    ("raft-sim", &["lin-check", "raft-console", "raft-core", "raft-kv", "raft-replica"]),
    ("raft-bench", &["chaos-protocol", "chaos-files", "lin-check", "raft-api", "raft-console", "raft-kv", "raft-rpc", "raft-sdk"]),
    ("raft-output", &["raft-sdk"]),
    ("raft-client", &["chaos-files", "raft-api", "raft-bench", "raft-config", "raft-console", "workspace-hack", "raft-kv", "raft-output", "raft-replica", "raft-sdk"]),
    ("chaos-ctl", &["chaos-protocol", "chaos-intercept", "chaos-net", "chaos-report", "chaos-files", "lin-check", "raft-api", "raft-config", "raft-console", "workspace-hack", "raft-kv", "raft-sdk"]),
];

/// Libraries that a crate must not import directly. The inner crates have the longest lists.
const NEVER: [(&str, &[&str]); 4] = [
    ("raft-core", &["tokio", "tonic", "prost", "rand", "serde", "tracing", "thiserror"]),
    ("raft-kv", &["tokio", "tonic", "rand", "tracing"]),
    ("raft-replica", &["tokio", "tonic", "prost", "rand", "tracing"]),
    ("raft-sim", &["tokio", "tonic", "rand"]),
];

/// The maximum number of lines of a source file, including its tests.
const LINES_MAX: usize = 700;

pub(super) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The normal dependencies of every crate in the workspace, according to cargo.
fn dependencies() -> BTreeMap<String, BTreeSet<String>> {
    let output = Command::new(env!("CARGO"))
        .args(["metadata", "--no-deps", "--format-version=1", "--offline"])
        .current_dir(root())
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: serde_json::Value =
        serde_json::from_slice(&output.stdout).expect("cargo prints JSON");
    let list = |value: &serde_json::Value| value.as_array().cloned().unwrap_or_default();
    let text = |value: &serde_json::Value| value.as_str().unwrap_or_default().to_owned();
    let mut all = BTreeMap::new();
    for package in list(&metadata["packages"]) {
        let normal = list(&package["dependencies"])
            .into_iter()
            .filter(|dependency| dependency["kind"].is_null());
        all.insert(
            text(&package["name"]),
            normal.map(|dependency| text(&dependency["name"])).collect(),
        );
    }
    all
}

#[test]
fn dependencies_point_inwards() {
    let all = dependencies();
    let ours: BTreeSet<&str> = IMPORTS.iter().map(|(name, _)| *name).collect();
    let found: BTreeSet<&str> = all.keys().map(String::as_str).collect();
    assert_eq!(found, ours, "a new crate needs a line in IMPORTS");
    for (name, allowed) in IMPORTS {
        for import in &all[name] {
            let foreign = !ours.contains(import.as_str());
            assert!(foreign || allowed.contains(&import.as_str()), "{name} imports {import}");
        }
    }
    for (name, never) in NEVER {
        for import in &all[name] {
            assert!(!never.contains(&import.as_str()), "{name} must not depend on {import}");
        }
    }
}

/// The packages that cargo compiles with these arguments, each with its features.
fn tree(arguments: &[&str]) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--prefix=none", "--format={p} [{f}]", "--offline"])
        .args(arguments)
        .current_dir(root())
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let tree = String::from_utf8(output.stdout).expect("cargo prints UTF-8");
    let lines = tree.lines().filter(|line| !line.is_empty());
    lines.map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

/// Otherwise `cargo install` and `cargo build -p` recompile what `cargo build` has already built.
#[test]
fn each_program_alone_gets_the_features_of_the_whole_build() {
    let whole = tree(&["--edges=normal,build"]);
    for binary in ["raft-server", "raft-client", "chaos-ctl"] {
        let alone = tree(&["--edges=normal,build", "--package", binary]);
        if let Some(alone) = alone.difference(&whole).next() {
            let package = alone.split('[').next().unwrap_or_default();
            let wanted: Vec<_> = whole.iter().filter(|line| line.starts_with(package)).collect();
            panic!("{binary} builds {alone}; crates/workspace-hack must enable {wanted:?}");
        }
    }
}

/// `scripts/build-dist` is too slow for a test, so this checks only the features that it selects.
#[test]
fn the_packaged_binaries_have_no_fault_injection() {
    let script = std::fs::read_to_string(root().join("scripts/build-dist")).expect("readable");
    let selection = script.lines().find(|line| line.contains("--features")).expect("features");
    let arguments: Vec<_> = selection.split_whitespace().chain(["--edges=normal"]).collect();
    let packages = tree(&arguments);
    assert!(packages.iter().any(|package| package.starts_with("raft-server ")), "{packages:#?}");
    assert_eq!(packages.iter().find(|package| package.contains("fault-injection")), None);
}

/// An application that needs only the client library compiles little else, and no C without TLS.
#[test]
fn the_client_library_stands_alone() {
    let fewer_than = |limit: usize, arguments: &[&str]| {
        let tree = tree(&[&["--edges=normal,build"], arguments].concat());
        // A package that macros also use may appear twice, with different features.
        let packages: BTreeSet<String> =
            tree.iter().filter_map(|line| Some(line.split_once(" [")?.0.to_owned())).collect();
        assert!(packages.len() < limit, "{arguments:?} has {}: {packages:#?}", packages.len());
        packages
    };
    fewer_than(96, &["--package=raft-sdk", "--features=typed"]);
    let without_tls = fewer_than(76, &["--package=raft-sdk", "--no-default-features"]);
    assert_eq!(without_tls.iter().find(|package| package.starts_with("cc ")), None);
}

/// The storage code does all file I/O through one module, so that a simulated disk can replace it.
#[test]
fn only_the_disk_touches_files() {
    for name in ["raft-core", "raft-replica", "raft-kv", "raft-sim"] {
        for path in sources(&root().join("crates").join(name).join("src")) {
            let text = std::fs::read_to_string(&path).expect("readable");
            let uses = text.contains("std::fs") || text.contains("fs::File");
            let may = name == "raft-replica"
                && [
                    "src/disk.rs",
                    "src/disk/blocks.rs",
                    "src/disk/lock.rs",
                    "src/disk/real_file.rs",
                ]
                .iter()
                .any(|file| path.ends_with(file))
                || name == "raft-sim"
                    && (path.ends_with("src/plan_file.rs")
                        || path.ends_with("src/mutants_command/copy.rs"));
            assert!(!uses || may, "{} touches files", path.display());
        }
    }
}

#[test]
fn source_files_stay_within_the_line_limit() {
    for path in sources(&root().join("crates")) {
        let lines = std::fs::read_to_string(&path).expect("readable").lines().count();
        assert!(lines <= LINES_MAX, "{} has {lines} lines", path.display());
    }
}

/// Stable rustfmt does not wrap comments. Code blocks are exempt, as they may quote long lines.
#[test]
fn comments_wrap_at_100_columns() {
    for path in sources(&root().join("crates")) {
        let source = std::fs::read_to_string(&path).expect("readable");
        let mut is_in_code_block = false;
        for line in source.lines().filter(|line| line.trim_start().starts_with("//")) {
            is_in_code_block ^= line.contains("```");
            assert!(is_in_code_block || line.chars().count() <= 100, "{}: {line}", path.display());
        }
    }
}

/// Applications drop futures in `select!` and on timeouts, so they must know the effect.
#[test]
fn async_functions_of_the_client_library_document_cancel_safety() {
    let src = root().join("crates/raft-sdk/src");
    // Only hidden modules export the async functions in these files.
    let internal = ["connect.rs", "login.rs", "kv/commands.rs", "internal/survey.rs"]
        .map(|file| src.join(file));
    let mut undocumented = Vec::new();
    for path in sources(&src).into_iter().filter(|path| !internal.contains(path)) {
        let source = std::fs::read_to_string(&path).expect("readable");
        let mut is_in_hidden_impl = false;
        // A blank line precedes each item's comments and attributes, except at the start of a
        // block.
        for paragraph in source.split("\n\n") {
            is_in_hidden_impl |= paragraph.contains("#[doc(hidden)]\nimpl");
            if let Some((header, rest)) = paragraph.split_once("pub async fn ")
                && !is_in_hidden_impl
                && !header.contains("#[doc(hidden)]")
                && !header.contains("/// # Cancel safety\n")
            {
                let name = rest.split('(').next().unwrap_or_default();
                undocumented.push(format!("{}: {name}", path.display()));
            }
            is_in_hidden_impl &= !paragraph.contains("\n}");
        }
    }
    assert!(undocumented.is_empty(), "no `# Cancel safety` section: {undocumented:#?}");
}

/// A library without unit tests or doctests disables those targets to save build time. Cargo would
/// then silently skip any that are added later.
#[test]
fn no_manifest_disables_existing_tests() {
    for (name, _) in IMPORTS {
        let dir = root().join("crates").join(name);
        let manifest = std::fs::read_to_string(dir.join("Cargo.toml")).expect("a manifest");
        let lib = manifest.split("\n\n").find(|table| table.contains("[lib]")).unwrap_or_default();
        for path in sources(&dir.join("src")) {
            let source = std::fs::read_to_string(&path).expect("readable");
            let comments = source.lines().map(str::trim).filter(|line| line.starts_with("//"));
            let mut openings = comments.filter(|line| line.contains("```")).step_by(2);
            let has_example = openings.any(|line| !line.ends_with("```text"));
            assert!(!(has_example && lib.contains("doctest = false")), "{}", path.display());
            let has_test = source.contains("#[test]") || source.contains("#[tokio::test");
            assert!(!(has_test && lib.contains("\ntest = false")), "{}", path.display());
        }
    }
}

/// Test builds have debug assertions only where the root manifest enables them.
#[test]
fn no_debug_assertion_is_compiled_out() {
    let manifest = std::fs::read_to_string(root().join("Cargo.toml")).expect("a manifest");
    for (name, _) in IMPORTS {
        let is_enabled = manifest
            .lines()
            .any(|line| line.starts_with(name) && line.contains("debug-assertions = true"));
        for path in sources(&root().join("crates").join(name).join("src")) {
            let source = std::fs::read_to_string(&path).expect("readable");
            assert!(
                is_enabled || !source.contains("debug_assert"),
                "{name} needs `debug-assertions` in [profile.dev.package]"
            );
        }
    }
}

/// CI fails a test that skips for lack of a tool, and installs only the listed ones.
#[test]
fn the_check_script_lists_every_test_tool() {
    let script = std::fs::read_to_string(root().join("scripts/check")).expect("a script");
    let (_, rest) = script.split_once("required_tools='").expect("the list");
    let (list, _) = rest.split_once('\'').expect("the end of the list");
    // The harness tests itself with a tool that does not exist.
    let is_harness = |path: &PathBuf| path.starts_with(root().join("crates/test-support"));
    for path in sources(&root().join("crates")).iter().filter(|path| !is_harness(path)) {
        let source = std::fs::read_to_string(path).expect("readable");
        for call in source.split("installed(\"").skip(1) {
            let (tool, _) = call.split_once('"').expect("a string literal");
            let is_listed = list.split_whitespace().any(|word| word == tool);
            assert!(is_listed, "scripts/check does not list {tool}, for {}", path.display());
        }
    }
}

pub(super) fn sources(dir: &Path) -> Vec<PathBuf> {
    files(dir).into_iter().filter(|path| path.extension() == Some("rs".as_ref())).collect()
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir).expect("a directory") {
        let path = entry.expect("an entry").path();
        let is_build = path.ends_with("target") && !path.ends_with("src/target");
        if path.is_dir() && !is_build && !path.ends_with("generated") {
            found.extend(files(&path));
        } else if path.is_file() {
            found.push(path);
        }
    }
    found
}
