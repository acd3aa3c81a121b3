//! Valid and invalid cluster files, and their diagnostics.

use std::path::{Path, PathBuf};
use std::time::Duration;

use proptest::prelude::*;
use raft_config::{ClusterSpec, ConfigError};
use raft_core::NodeId;
use tempfile::TempDir;

/// Writes the text to a file in a new directory, and loads it.
pub(crate) fn load(text: &str) -> (TempDir, Result<ClusterSpec, ConfigError>) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("cluster.yaml");
    std::fs::write(&path, text).unwrap();
    let loaded = ClusterSpec::load(&path);
    (dir, loaded)
}

fn load_ok(text: &str) -> ClusterSpec {
    let (_dir, loaded) = load(text);
    loaded.unwrap_or_else(|error| panic!("{error}\n{text}"))
}

/// Returns the line, the column, the message and the hint.
pub(crate) fn load_err(text: &str) -> (usize, usize, String, String) {
    let (_dir, loaded) = load(text);
    let error = loaded.err().unwrap_or_else(|| panic!("accepted:\n{text}"));
    let (line, column) = error.position().unwrap_or_default();
    let shown = error.to_string();
    let first = shown.lines().next().unwrap_or_default();
    let (_, what) = first.split_once("cluster.yaml:").unwrap();
    let what = what.strip_prefix(&format!("{line}:{column}:")).unwrap_or(what);
    let snippet = if line == 0 { 1 } else { 4 };
    assert_eq!(shown.lines().count(), snippet, "{shown}");
    (line, column, what.trim().to_owned(), error.hint().unwrap_or_default().to_owned())
}

fn shipped(name: &str) -> ClusterSpec {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../configs").join(name);
    ClusterSpec::load(&path).unwrap_or_else(|error| panic!("{error}"))
}

/// The files in `configs/` load without a warning, have the expected content, and use different
/// addresses and directories.
#[test]
fn shipped_files_load() {
    let three = shipped("cluster.yaml");
    let five = shipped("five.yaml");
    assert_eq!((three.name.as_str(), three.nodes.len()), ("demo", 3));
    assert_eq!((five.name.as_str(), five.nodes.len()), ("five", 5));
    assert_eq!(three.warnings(), Vec::<String>::new());
    assert_eq!(five.warnings(), Vec::<String>::new());
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap();
    assert_eq!(three.path, root.join("configs/cluster.yaml"));
    assert_eq!(three.nodes[0].data_dir, root.join(".raft/demo/n1"));
    assert_eq!(five.runner.logs_dir, root.join(".raft/five/logs"));
    assert_eq!(three.runner.bin, Some(PathBuf::from("raft-server")));
    assert_eq!(three.client_endpoints()[2], "127.0.0.1:7103");
    for node in &three.nodes {
        assert!(five.nodes.iter().all(|other| other.data_dir != node.data_dir));
        for address in [&node.peer, &node.client, &node.http] {
            let taken = |other: &raft_config::NodeConfig| {
                [&other.peer, &other.client, &other.http].contains(&address)
            };
            assert!(!five.nodes.iter().any(taken), "{address} is in both files");
        }
    }
}

/// `configs/cluster.yaml` says that its values are the defaults.
#[test]
fn the_shipped_file_shows_the_defaults() {
    let shipped = shipped("cluster.yaml");
    let bare = load_ok("nodes: [{id: 3}, {id: 1}, {id: 2}]");
    assert_eq!(shipped.raft, bare.raft);
    assert_eq!(shipped.storage, bare.storage);
    assert_eq!(shipped.runner.ready_timeout, bare.runner.ready_timeout);
    assert_eq!(shipped.runner.stop_grace, bare.runner.stop_grace);
    let addresses = |config: &ClusterSpec| -> Vec<_> {
        let all = config.nodes.iter();
        all.map(|node| (node.id, node.peer.clone(), node.client.clone(), node.http.clone()))
            .collect()
    };
    assert_eq!(addresses(&shipped), addresses(&bare));
}

#[test]
fn the_scrub_interval_defaults_to_an_hour() {
    assert_eq!(load_ok("nodes: [id: 1]").storage.scrub_interval, Duration::from_hours(1));
    let config = load_ok("nodes: [id: 1]\nstorage: {scrub_interval: 100ms}");
    assert_eq!(config.storage.scrub_interval, Duration::from_millis(100));
}

/// Addresses in the short form, in the long form and without any address, and empty sections.
#[test]
fn addresses_follow_from_what_is_given() {
    let config = load_ok(
        "cluster: {name: mix, host: localhost, base_port: 9000}\n\
         raft:\n\
         nodes:\n\
         \x20 - {id: 3, peer: 'a.b:1', client: '[::1]:2', http: c:3, env: {N: 1}, args: [-v]}\n\
         \x20 - {id: 2, addr: 10.0.0.2:8000, http: 10.0.0.2:80}\n\
         \x20 - id: 1\n",
    );
    let shown = config.nodes.iter().map(|n| (n.id.0, &*n.peer, &*n.client, &*n.http));
    let shown: Vec<_> = shown.collect();
    assert_eq!(
        shown,
        [
            (1, "localhost:9001", "localhost:9101", "localhost:9201"),
            (2, "10.0.0.2:8000", "10.0.0.2:8100", "10.0.0.2:80"),
            (3, "a.b:1", "[::1]:2", "c:3"),
        ]
    );
    let third = config.node(NodeId(3)).unwrap();
    assert_eq!(third.env.get("N").map(String::as_str), Some("1"));
    assert_eq!(third.args, ["-v"]);
    assert_eq!(config.node(NodeId(4)), None);
    assert_eq!(config.membership().voters.len(), 3);
    assert_eq!(config.raft.heartbeat, Duration::from_millis(50));
}

/// Paths depend on the location of the file and not on the working directory. The cluster ID
/// depends only on the name.
#[test]
fn paths_are_absolute_and_the_id_comes_from_the_name() {
    let (dir, loaded) = load(
        "cluster: {name: one}\nnodes: [id: 7]\nstorage: {dir: ./x/../data/n{id}}\n\
         runner: {bin: ../bin/raft-server, logs: {dir: /var/log/{name}}}\n"
            .replace("{dir: ./x/../data/n{id}}", "{dir: './x/../data/n{id}'}")
            .replace("{dir: /var/log/{name}}", "{dir: '/var/log/{name}'}")
            .as_str(),
    );
    let config = loaded.unwrap_or_else(|error| panic!("{error}"));
    let base = dir.path().canonicalize().unwrap();
    assert_eq!(config.nodes[0].data_dir, base.join("data/n7"));
    assert_eq!(config.runner.logs_dir, Path::new("/var/log/one"));
    assert_eq!(config.runner.bin, Some(base.parent().unwrap().join("bin/raft-server")));
    assert_eq!(config.cluster_id(), load_ok("cluster: {name: one}\nnodes: [id: 1]").cluster_id());
    assert_ne!(config.cluster_id(), load_ok("cluster: {name: two}\nnodes: [id: 1]").cluster_id());
    // A published FNV-1a test vector. The ID must never change, or nodes would reject their own
    // data directories.
    let foobar = load_ok("cluster: {name: foobar}\nnodes: [id: 1]").cluster_id();
    assert_eq!(foobar.0, 0x8594_4171_f739_67e8);
}

/// A file, the line and the column of its error, and parts of the message and the hint.
type ErrorCase = (&'static str, (usize, usize), &'static str, &'static str);

fn explained(rows: &[ErrorCase]) {
    let mut wrong = Vec::new();
    for (text, (line, column), what, hint) in rows {
        let found = load_err(text);
        let fits = found.0 == *line && found.1 == *column;
        if !fits || !found.2.contains(what) || !found.3.contains(hint) {
            wrong
                .push(format!("{text}\n  wanted {line}:{column} {what} / {hint}\n  got {found:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

/// Parsing such a file would take minutes.
#[test]
fn deep_nesting_is_rejected_immediately() {
    let deep = "lists and maps are nested more than 200 levels deep";
    let notations =
        ["[", "{a: ", "- ", "? ", "-   ", "? - ", "[\"]\",", "['}',", "[ #]\n  ", "[a: "];
    for nested in notations {
        for before in ["", "nodes:\n  ", "nodes: [id: 1]\n---\n"] {
            let (line, _, what, _) = load_err(&format!("{before}{}a", nested.repeat(100_000)));
            assert_eq!((what.as_str(), line > 0), (deep, true), "{before}{nested}");
        }
    }
    let indented: Vec<String> = (0..300).map(|depth| format!("{}a:", " ".repeat(depth))).collect();
    let (line, _, what, _) = load_err(&indented.join("\n"));
    assert_eq!((line, what.as_str()), (201, deep));
    let brackets = "[".repeat(300);
    load_ok(&format!("# {brackets}\nnodes: [{{id: 1, args: ['{brackets}']}}]"));
}

/// Invalid YAML, unknown keys, and values of the wrong type.
#[test]
fn errors_in_shape_are_reported_with_their_position() {
    explained(&[
        // File-level errors.
        ("", (0, 0), "the file is empty", ""),
        ("# only this\n\n", (0, 0), "the file is empty", ""),
        ("[1, 2]", (1, 1), "expected a mapping with `nodes`", ""),
        ("nodes: [", (1, 9), "a value is missing", "close the bracket"),
        ("a: b: c", (1, 5), "`:` where no key is allowed", "on its own line"),
        ("version: 2\nnodes: [id: 1]", (1, 10), "unknown version 2", "version 1"),
        // Errors in keys.
        ("nodez: []", (1, 1), "unknown key `nodez`", "did you mean `nodes`?"),
        ("raft:\n  hartbeat: 1s", (2, 3), "raft: unknown key `hartbeat`", "`heartbeat`?"),
        ("raft: {election-timeout: 1s}", (1, 8), "unknown key", "`election_timeout`?"),
        ("raft: {fsync: never}", (1, 8), "unknown key `fsync`", "valid keys: election_timeout,"),
        ("nodes:\n- {id: 1, adr: x}", (2, 11), "nodes[0]: unknown key `adr`", "`addr`?"),
        ("runner: {stop: {grase: 1s}}", (1, 17), "runner.stop: unknown key", "`grace`?"),
        ("raft:\n  heartbeat: 1s\n  heartbeat: 2s", (3, 3), "duplicate key `heartbeat`", ""),
        ("nodes: [id: 1]\nnodes: [id: 2]", (2, 1), "duplicate key `nodes`", ""),
        ("nodes: [{addr: 'a:1'}]", (1, 9), "missing key `id`", ""),
        // Errors in values.
        ("nodes: 3", (1, 8), "this is the number `3`, expected a list", ""),
        ("nodes: [1]", (1, 9), "expected a node such as", ""),
        ("nodes: [id: one]", (1, 13), "this is the text \"one\", expected a whole number", ""),
        ("raft: {heartbeat: 50}", (1, 19), "`50` is not a duration: it needs a unit", ""),
        ("raft: {heartbeat: 5 bars}", (1, 19), "unknown unit `bars`", ""),
        ("raft: {election_timeout: 9-3s}", (1, 26), "the lower bound exceeds", ""),
        ("storage: {segment: 64MiBs}", (1, 20), "`64MiBs` is not a size", ""),
        ("raft: {snapshot: {entries: -5}}", (1, 28), "expected a count such as 10k", ""),
    ]);
}

/// Errors in IDs and addresses.
#[test]
fn errors_about_nodes_are_reported_with_their_position() {
    explained(&[
        ("version: 1", (1, 1), "at least one node", "nodes: ["),
        ("nodes: []", (1, 8), "at least one node", ""),
        ("nodes: [{id: 1, role: learner}]", (1, 23), "at least one voter", ""),
        ("nodes: [{id: 1, role: [voter]}]", (1, 23), "a list, expected a single value", ""),
        ("nodes: [id: 0]", (1, 13), "0 is not a valid node ID", "IDs start at 1"),
        ("nodes:\n- id: 1\n- id: 2\n- id: 1", (4, 7), "node 1 is already defined on line 2", ""),
        ("nodes: [{id: 1, addr: 'a:1', peer: 'a:1'}]", (1, 36), "which are synonyms", ""),
        ("nodes: [{id: 1, addr: localhost}]", (1, 23), "`localhost` is not an address", ""),
        ("nodes: [{id: 1, addr: 'a:0'}]", (1, 23), "port 0", ""),
        ("nodes: [{id: 1, addr: 'a:65536'}]", (1, 23), "65536 is not a port", ""),
        ("nodes: [{id: 1, addr: 'a:-1'}]", (1, 23), "host:port", ""),
        ("nodes: [{id: 1, addr: '::1:70'}]", (1, 23), "brackets", ""),
        ("nodes: [{id: 1, addr: 'a b:70'}]", (1, 23), "`a b` is not a host", ""),
        (
            "nodes: [{id: 1, addr: 'a:65400'}]",
            (1, 23),
            "the http address of node 1: 65600",
            "+ 200",
        ),
        ("nodes: [id: 99999]", (1, 13), "the peer address of node 99999: 106999", "base_port"),
        (
            "nodes:\n- {id: 1, addr: 'h:1'}\n- {id: 2, peer: 'h:9', http: 'h:101'}",
            (3, 30),
            "h:101 is the http address of node 2 and the client address of node 1",
            "must be unique",
        ),
        (
            "nodes: [{id: 1, peer: 'localhost:1'}, {id: 2, peer: '127.0.0.1:1'}]",
            (1, 53),
            "the peer address of node 2 and the peer address of node 1",
            "",
        ),
        ("nodes: [{id: 1, env: {A=B: x}}]", (1, 22), "invalid variable name `A=B`", ""),
    ]);
}

/// The node count is capped, because a leader cannot serve arbitrarily many nodes.
#[test]
fn node_count_has_a_limit() {
    let list = |count| (1..=count).map(|id| format!("\n- id: {id}")).collect::<Vec<_>>().concat();
    assert_eq!(load_ok(&format!("nodes:{}", list(31))).nodes.len(), 31);
    let (_dir, loaded) = load(&format!("nodes:{}", list(32)));
    let error = loaded.unwrap_err().to_string();
    assert!(error.contains(":33:3: too many nodes: 32, the maximum is 31"), "{error}");
}

/// Values of the right type that are invalid.
#[test]
fn errors_in_settings_are_reported_with_their_position() {
    explained(&[
        ("cluster: {name: ''}\nnodes: [id: 1]", (1, 17), "invalid cluster name", "1 to 64"),
        ("cluster: {name: ../up}\nnodes: [id: 1]", (1, 17), "invalid cluster name `../up`", ""),
        ("cluster: {name: \"a\\nb\"}\nnodes: [id: 1]", (1, 17), "invalid cluster name", ""),
        ("cluster: {name: ..}\nnodes: [id: 1]", (1, 17), "invalid cluster name `..`", ""),
        ("cluster: {base_port: 70000}\nnodes: [id: 1]", (1, 22), "70000 is not a port", ""),
        ("cluster: {host: 'a:1'}\nnodes: [id: 1]", (1, 17), "specify only the host", "base_port"),
        ("cluster: {listen: '::1:70000'}\nnodes: [id: 1]", (1, 19), "in brackets", ""),
        ("cluster: {listen: '[::]:7'}\nnodes: [id: 1]", (1, 19), "only the host", "the ports of"),
        ("cluster: {listen: a b}\nnodes: [id: 1]", (1, 19), "`a b` is not a host", "0.0.0.0"),
        (
            "nodes: [id: 1]\nraft:\n  heartbeat: 60ms\n  election_timeout: 150-300ms",
            (4, 21),
            "of 150ms is too short for a heartbeat of 60ms",
            "at least 180ms",
        ),
        ("nodes: [id: 1]\nraft: {heartbeat: 1s}", (2, 19), "too short", "at least 3s"),
        (
            "nodes: [id: 1]\nraft: {heartbeat: 0s}",
            (2, 19),
            "0s is less than the minimum of 1ms",
            "",
        ),
        ("nodes: [id: 1]\nraft: {command_max: 1GiB}", (2, 21), "exceeds the maximum of 16MiB", ""),
        (
            "nodes: [id: 1]\nstorage: {segment: 32k}",
            (2, 20),
            "32KiB is less than the minimum of 64KiB",
            "",
        ),
        ("nodes: [id: 1]\nstorage: {segment: 2GiB}", (2, 20), "exceeds the maximum of 1GiB", ""),
        ("nodes: [id: 1]\nstorage: {scrub_interval: 0s}", (2, 27), "the minimum of 100ms", ""),
        ("nodes: [{id: 1}, {id: 2}]\nstorage: {dir: x}", (2, 16), "share a directory", "{id}"),
        ("nodes: [id: 1]\nstorage: {dir: '{nid}'}", (2, 16), "placeholder", "the placeholders are"),
        ("nodes: [id: 1]\nrunner: {logs: {dir: 'l{id}'}}", (2, 22), "placeholder", ""),
        ("nodes: [id: 1]\nrunner: {bin: ''}", (2, 15), "the path is empty", ""),
    ]);
}

/// Tests the complete message.
#[test]
fn an_error_shows_the_place() {
    let (dir, loaded) = load("raft:\n  heartbeat: 50ms\n\theartbeat: 1\n");
    let tab = loaded.unwrap_err().to_string();
    assert!(tab.contains(":3:1: "), "{tab}");
    let path = dir.path().join("cluster.yaml");
    std::fs::write(&path, "cluster: {name: demo}\nraft:\n  heartbeat: fast   # very\n").unwrap();
    let shown = ClusterSpec::load(&path).unwrap_err().to_string();
    let expected = format!(
        "{}:3:14: raft.heartbeat: `fast` is not a duration: try 15s, 500ms or 1m 30s\n   |\n \
         3 |   heartbeat: fast   # very\n   |              ^",
        path.display()
    );
    assert_eq!(shown, expected);
}

#[test]
fn files_that_cannot_be_read_are_named() {
    let dir = tempfile::tempdir().unwrap();
    let missing = ClusterSpec::load(&dir.path().join("none.yaml")).unwrap_err();
    assert!(missing.is_not_found());
    assert!(missing.to_string().ends_with("none.yaml: no such file"), "{missing}");
    let folder = ClusterSpec::load(dir.path()).unwrap_err();
    assert!(!folder.is_not_found());
    assert!(folder.to_string().contains("could not be read"), "{folder}");
    std::fs::write(dir.path().join("binary.yaml"), b"nodes: \xff").unwrap();
    let binary = ClusterSpec::load(&dir.path().join("binary.yaml")).unwrap_err();
    assert_eq!(binary.position(), Some((1, 8)));
    assert!(binary.to_string().contains("the text is not valid UTF-8"), "{binary}");
    assert!(binary.hint().unwrap().starts_with("save the file in UTF-8"), "{binary:?}");
}

/// A device such as `/dev/zero` never reaches EOF, so the file size does not bound the read.
#[test]
fn a_file_that_is_too_large_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("cluster.yaml");
    let file = std::fs::File::create(&path).unwrap();
    file.set_len((16 << 20) + 1).unwrap();
    for path in [path.as_path(), Path::new("/dev/zero")] {
        let error = ClusterSpec::load(path).unwrap_err().to_string();
        let expected =
            format!("{}: is larger than 16 MiB, so it is not the right file", path.display());
        assert_eq!(error, expected);
    }
    file.set_len(16 << 20).unwrap();
    let error = ClusterSpec::load(&path).unwrap_err().to_string();
    assert!(!error.contains("larger"), "{error}");
}

/// A dangling symlink shows up in `ls`, so the error reports its target.
#[test]
fn a_broken_link_is_named_with_its_target() {
    let dir = tempfile::tempdir().unwrap();
    let at = |name: &str| dir.path().join(name);
    let link = |from: &str, to: &str| std::os::unix::fs::symlink(to, at(from)).unwrap();
    link("one.yaml", "two.yaml");
    link("two.yaml", "gone/three.yaml");
    link("left.yaml", "right.yaml");
    link("right.yaml", "left.yaml");
    let missing = format!("{}, which does not exist", at("gone/three.yaml").display());
    let cycle = format!("{}, and the links form a loop", at("right.yaml").display());
    for (name, what) in [("one.yaml", missing), ("left.yaml", cycle)] {
        let expected = format!("{}: is a symbolic link to {what}", at(name).display());
        assert_eq!(ClusterSpec::load(&at(name)).unwrap_err().to_string(), expected);
        let error = ClusterSpec::locate(Some(&at(name))).unwrap_err();
        assert_eq!((error.to_string(), error.hint()), (expected, None));
        assert!(error.is_not_found());
    }
    std::fs::create_dir(at("gone")).unwrap();
    std::fs::write(at("gone/three.yaml"), "cluster: {name: demo}").unwrap();
    assert_eq!(ClusterSpec::locate(Some(&at("one.yaml"))).unwrap(), Some(at("one.yaml")));
}

/// Editors and shells save the same text in many ways: PowerShell uses UTF-16, and old Macs use
/// line endings without `\n`.
#[test]
fn a_file_may_be_saved_in_any_usual_way() {
    const TEXT: &str =
        "# café\ncluster:\n  name: demo\nnodes:\n  - id: 1\n    env: {A: 'é\u{a0}b'}\n";
    let expected = load_ok(TEXT);
    let utf16 = |bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
        format!("\u{feff}{TEXT}").encode_utf16().flat_map(bytes).collect()
    };
    for bytes in [
        format!("\u{feff}{TEXT}").into_bytes(),
        utf16(u16::to_le_bytes),
        utf16(u16::to_be_bytes),
        TEXT.replace('\n', "\r\n").into_bytes(),
        TEXT.replace('\n', "\r").into_bytes(),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("cluster.yaml");
        std::fs::write(&path, &bytes).unwrap();
        let config = ClusterSpec::load(&path).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!((&config.name, &config.raft), (&expected.name, &expected.raft));
        assert_eq!(config.nodes[0].env, expected.nodes[0].env);
    }
}

/// Text that looks right but means something else in YAML is reported on the offending line.
#[test]
fn common_yaml_errors_are_reported_with_their_position() {
    explained(&[
        (
            "cluster:\n\tname: a\nnodes: [id: 1]",
            (2, 1),
            "a tab: YAML must be indented with",
            "spaces",
        ),
        ("nodes:\n  - id: 1\n  \t  addr: a:1", (3, 3), "a tab", "spaces"),
        ("version:\u{a0}1\nnodes: [id: 1]", (1, 9), "a no-break space", "replace it"),
        ("cluster:\n  name:\u{a0}demo\nnodes: [id: 1]", (2, 8), "a no-break space", "replace it"),
        ("cluster:\n  name: demo\u{a0}\nnodes: [id: 1]", (2, 9), "a no-break space", "remove it"),
        ("nodes: [id: 1]\nraft\u{200b}: {}", (2, 1), "an invisible character", "remove it"),
        ("nodes:\n- id: 1\n  peer: [::1]:7001", (3, 9), "an IPv6 address", "\"[::1]:7001\""),
        ("nodes: [{id: 1, peer: [::1]:70}]", (1, 23), "an IPv6 address", "\"[::1]:70\""),
        ("cluster: {host: [::1]}\nnodes: [id: 1]", (1, 17), "an IPv6 address", "\"[::1]\""),
        (
            "nodes: [id: 1]\nstorage:\n  dir: {name}/n{id}",
            (3, 8),
            "a placeholder",
            "\"{name}/n{id}\"",
        ),
        ("nodes: [id: 1]\nstorage: {dir: a/n{id}}", (2, 16), "a placeholder", "\"a/n{id}\""),
        ("cluster: {name: @home}", (1, 17), "a value cannot start with `@`", "in quotes"),
        ("cluster: {name: *home}", (1, 17), "`*` refers to an anchor", "put it in quotes"),
        // Valid text in the previous line is not reported.
        (
            "storage:\n  dir: a/{name}/n{id}\n  segment 1MiB\nraft:",
            (3, 3),
            "a key without a value",
            "with a space",
        ),
        ("nodes:\n  - id: 1\n    addr:a:1", (3, 5), "a key without a value", "with a space"),
        ("nodes:\n  - id:1", (2, 5), "this is the text \"id:1\"", "write `id: ` with a space"),
        ("nodes:\n  -id: 1", (2, 3), "a `-` without a space", "put a space"),
        ("nodes:\n  – id: 1", (2, 3), "`–` does not start a list item", "a hyphen"),
        ("nodes:\n  - id: 1\n   addr: a:1", (3, 4), "not the next item", "the same column"),
        (
            "// all\nnodes: [id: 1]",
            (1, 1),
            "this does not start a comment",
            "start a comment with `#`",
        ),
        ("nodes: [id: 1]\nstorage: {dir: 'a/n{id}}", (2, 16), "the file ends before", "both"),
        (
            "nodes: [id: 1]\nstorage: {dir: \"C:\\raft\"}",
            (2, 16),
            "the path contains a line break",
            "single",
        ),
        ("nodes: [{id: 1, addr: “a:1”}]", (1, 23), "`“` is not a quotation mark", ""),
        ("cluster: {host: 'http://a'}\nnodes: [id: 1]", (1, 17), "write the host without", ""),
        ("nodes: [id: 99999999999999999999]", (1, 13), "expected a whole number from 0 to 18", ""),
        ("```yaml\nnodes: [id: 1]\n```", (1, 1), "a Markdown fence", "remove the lines"),
        ("version: \"1\"\nnodes: [id: 1]", (1, 10), "expected a whole number", "without quotes"),
        ("nodes: [{id: 1, addr: 'http://a:1'}]", (1, 23), "without `http://`", ""),
        ("nodes: [{id: 1, addr: 'a:1 b:1'}]", (1, 23), "more than one", ""),
    ]);
}

/// The result is the host part of an address.
#[test]
fn the_nodes_can_listen_at_another_host() {
    for (listen, expected) in [
        ("", None),
        ("listen: 0.0.0.0", Some("0.0.0.0")),
        ("listen: '::'", Some("[::]")),
        ("listen: '[::]'", Some("[::]")),
        ("listen: localhost", Some("localhost")),
    ] {
        let (_dir, loaded) = load(&format!("cluster: {{{listen}}}\nnodes: [id: 1]"));
        let config = loaded.unwrap();
        assert_eq!(config.listen_host.as_deref(), expected);
        assert_eq!(config.nodes[0].peer, "127.0.0.1:7001");
    }
}

/// Each host has its own disk.
#[test]
fn nodes_on_different_hosts_may_have_the_same_directory() {
    let nodes = "nodes: [{id: 1, addr: 'a:7'}, {id: 2, addr: 'b:7'}, {id: 3, addr: '10.0.0.3:7'}]";
    let config = load_ok(&format!("{nodes}\nstorage: {{dir: /var/lib/raft}}"));
    assert!(config.nodes.iter().all(|node| node.data_dir == Path::new("/var/lib/raft")));
    for hosts in [["a:7", "A:8"], ["127.0.0.1:7", "localhost:8"], ["127.0.0.2:7", "'[::1]:7'"]] {
        let [one, other] = hosts;
        let text = format!(
            "nodes: [{{id: 1, addr: {one}}}, {{id: 2, addr: {other}}}]\nstorage: {{dir: x}}"
        );
        let (_, _, what, hint) = load_err(&text);
        assert_eq!(what, "nodes 1 and 2 are on the same host and would share a directory");
        assert!(hint.contains("{id}"), "{hint}");
    }
}

/// Only a shell expands `~` and `$HOME`. A directory with such a name is never created, but remains
/// in use if an older version created it.
#[test]
fn shell_words_in_directories_are_rejected() {
    for (written, word) in [
        ("~/raft/n{id}", "~"),
        ("~raft/n{id}", "~raft"),
        ("$HOME/raft/n{id}", "$HOME"),
        ("/data/$USER/n{id}", "$USER"),
    ] {
        let (dir, loaded) = load(&format!("nodes: [id: 1]\nstorage: {{dir: '{written}'}}"));
        let config = loaded.unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(config.warnings(), [""; 0]);
        let error = config.check_data_dirs().unwrap_err();
        assert_eq!(error.position(), Some((2, 16)));
        assert!(error.reason().starts_with(&format!("`{word}` is not expanded")), "{error}");
        assert!(error.hint().unwrap().starts_with("use the full path"), "{error:?}");
        let data = &config.nodes[0].data_dir;
        if data.starts_with(dir.path().canonicalize().unwrap()) {
            std::fs::create_dir_all(data).unwrap();
            config.check_data_dirs().unwrap();
            let warned = config.warnings();
            assert!(warned[0].ends_with(&format!("literally named `{word}`")), "{warned:?}");
        }
    }
    for (written, word) in [("${HOME}/n{id}", "${HOME}"), ("/data/${A€/x", "${A€/x")] {
        let (_, _, what, _) = load_err(&format!("nodes: [id: 1]\nstorage: {{dir: '{written}'}}"));
        assert_eq!(what, format!("`{word}` is not expanded in this file"));
    }
    let logs = load("nodes: [id: 1]\nrunner: {logs: {dir: ~/logs}}");
    assert!(logs.1.unwrap().check_logs_dir().is_err());
    load("nodes: [id: 1]\nstorage: {dir: /data/a~b$/1$}").1.unwrap().check_data_dirs().unwrap();
}

#[test]
fn learner_is_an_initial_member_without_a_vote() {
    let config = load_ok("nodes: [{id: 1, role: learner}, {id: 2}, {id: 3, role: voter}, {id: 4}]");
    let members = config.membership();
    assert_eq!((members.voters.len(), members.learners), (3, [NodeId(1)].into()));
    assert_eq!(config.warnings(), Vec::<String>::new());
}

#[test]
fn unusual_settings_get_a_warning() {
    let warnings = |text| load_ok(text).warnings();
    assert_eq!(warnings("nodes: [id: 1]"), Vec::<String>::new());
    let even = warnings("nodes: [{id: 1}, {id: 2}]");
    assert_eq!(even, ["2 voters tolerate no more failures than 1 would"]);
    let ports = warnings("nodes: [{id: 1, addr: 'h:32700'}]");
    assert_eq!(ports.len(), 2, "{ports:?}");
    assert!(ports[0].contains("client port of node 1 (h:32800)"), "{ports:?}");
    let fixed = warnings("nodes: [{id: 1}, {id: 2}, {id: 3}]\nraft: {election_timeout: 300ms}");
    assert!(fixed[0].contains("too little jitter"), "{fixed:?}");
}

/// YAML features that this file does not support.
#[test]
fn yaml_tricks_are_rejected() {
    let tagged = load_err("nodes: !all [id: 1]");
    assert!(tagged.2.contains("without tags"), "{tagged:?}");
    let merged = load_err("raft: &r {heartbeat: 1s}\nstorage: {<<: *r}");
    assert_eq!((merged.0, merged.1), (2, 11), "{merged:?}");
    assert!(merged.2.contains("merge keys (`<<`) are not supported"), "{merged:?}");
    assert!(merged.3.contains("write out the merged keys"), "{merged:?}");
    let two = load_err("nodes: [id: 1]\n---\nnodes: [id: 2]\n");
    assert!(two.2.contains("more than one document"), "{two:?}");
    let level = |level: usize| {
        let inside = format!("*a{}, ", level - 1).repeat(10);
        format!("a{level}: &a{level} [{inside}]\n")
    };
    let levels: String = (1..12).map(level).collect();
    let bomb = format!("a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n{levels}");
    let bomb = load_err(&bomb);
    assert!(bomb.2.contains("repetition limit"), "{bomb:?}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    /// A corrupt file yields a valid cluster or an error, never a panic.
    #[test]
    fn corrupt_file_is_explained(
        edits in prop::collection::vec((any::<prop::sample::Index>(), 0..30_usize, ".{0,3}"), 1..5),
    ) {
        let mut text = include_str!("../../../../configs/cluster.yaml").to_owned();
        for (position, len, instead) in edits {
            let boundary = |from: usize| {
                (from..=text.len()).find(|at| text.is_char_boundary(*at)).unwrap_or(text.len())
            };
            let start = boundary(position.index(text.len() + 1));
            let end = boundary((start + len).min(text.len()));
            text.replace_range(start..end, &instead);
        }
        let (_dir, loaded) = load(&text);
        match loaded {
            Ok(config) => prop_assert!(!config.nodes.is_empty()),
            Err(error) => {
                let shown = error.to_string();
                let lines = shown.lines().count();
                prop_assert!(lines == if error.position().is_some() { 4 } else { 1 }, "{}", shown);
            }
        }
    }
}
