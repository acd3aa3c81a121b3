//! Torn writes: a seeded power loss keeps some unsynced changes, but only in states that a real
//! file system can produce.

use std::collections::BTreeSet;
use std::fs;

use crate::machine::has_python_and_disks;
use crate::node::TestDisk;

/// The number of files that receive the same changes. Each is torn independently.
const FILES: usize = 60;

/// Applies `changes` to each file `name`, and returns the distinct contents after a power loss,
/// run-length encoded: `4096a 10b`. Also returns the descriptions of the torn files.
fn states(changes: &str, seed: u64) -> (BTreeSet<String>, Vec<String>) {
    let test = TestDisk::new();
    test.run(&format!("for name in map(str, range({FILES})): {changes}"));
    let lost = test.disk.lose_power(Some(seed)).unwrap();
    let state = |name: usize| {
        let bytes = fs::read(test.disk.data.join(name.to_string())).unwrap();
        let runs = bytes
            .chunk_by(PartialEq::eq)
            .map(|run| format!("{}{}", run.len(), run[0].escape_ascii()));
        runs.collect::<Vec<_>>().join(" ")
    };
    ((0..FILES).map(state).collect(), lost.torn)
}

#[track_caller]
fn assert_states(changes: &str, expected: &[&str], suffix: &str) {
    let (found, torn) = states(changes, 1);
    assert_eq!(found, expected.iter().map(ToString::to_string).collect(), "{changes}");
    assert!(torn.iter().any(|description| description.ends_with(suffix)), "{torn:?}");
}

#[test]
fn append_keeps_a_prefix_or_zeros_in_the_last_block() {
    if !has_python_and_disks() {
        return;
    }
    let expected = ["2500a", r"2500a 1596\x00", "2500a 1596b", "2500a 5692b", "2500a 8000b"];
    let append = "os.write(synced(name, b'a' * 2500), b'b' * 8000)";
    assert_states(append, &expected, " kept zeros in place of 1596 appended bytes");
}

#[test]
fn overwritten_blocks_survive_in_any_order() {
    if !has_python_and_disks() {
        return;
    }
    let expected = ["8192a", "4096a 4096b", "4096b 4096a", "8192b"];
    let overwrite = "os.pwrite(synced(name, b'a' * 8192), b'b' * 8192, 0)";
    assert_states(overwrite, &expected, " kept 1 of 2 overwritten blocks");
}

#[test]
fn truncated_file_never_shows_old_blocks_beside_new_ones() {
    if !has_python_and_disks() {
        return;
    }
    for truncate in [
        "os.ftruncate(fd, 0)",
        "os.truncate(name, 0)",
        "file(os.path.abspath(name), flags=os.O_TRUNC)",
        "os.open(name, os.O_WRONLY | os.O_TRUNC, dir_fd=os.open('.', os.O_RDONLY))",
        "libc.creat(name.encode(), 0o644)",
    ] {
        let changes =
            format!("fd = synced(name, b'a' * 8192); {truncate}; os.pwrite(fd, b'b' * 8192, 0)");
        assert_states(&changes, &["", "4096b"], " kept its truncation to 0 bytes");
    }
}

#[test]
fn synced_data_is_never_torn() {
    if !has_python_and_disks() {
        return;
    }
    let changes = "fd = synced(name, b'a' * 8192); os.ftruncate(fd, 0); os.pwrite(fd, b'b' * 5000, 0); \
                   os.fsync(fd); error(os.ftruncate, os.open(name, os.O_RDONLY), 0)";
    assert_eq!(states(changes, 1), (["5000b".to_owned()].into(), Vec::new()));
}

#[test]
fn seed_decides_what_is_torn() {
    if !has_python_and_disks() {
        return;
    }
    let torn = |seed| states("os.write(synced(name, b'a'), b'b' * 9000)", seed).1;
    assert_eq!(torn(1), torn(1));
    assert_ne!(torn(1), torn(2));
}
