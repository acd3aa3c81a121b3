//! The v2 keys and the members in `.snap` files and the WAL.

use serde_json::json;

use super::super::messages::{
    CONF_CHANGE, ConfChange, ConfState, RaftSnapshot, SnapFile, SnapshotMetadata, V2Request,
};
use super::super::v2_store::{ADD_VOTER, REMOVE};
use super::*;

const SNAP_FILE: &str = "member/snap/0000000000000002-0000000000000001.snap";
const NO_TTL: &str = "0001-01-01T00:00:00Z";

/// A snapshot of members 1 and 2, and of the key `/dir/key` with this expiry.
fn snap_file(expiry: &str) -> Vec<u8> {
    let key = |path, expiry| json!({"Path": path, "ExpireTime": expiry, "Children": null});
    let dir = |path, child| json!({"Path": path, "ExpireTime": NO_TTL, "Children": {"x": child}});
    let mut root = dir("/", dir("/1", dir("/1/dir", key("/1/dir/key", expiry))));
    root["Children"]["0"] = dir("/0", key("/0/version", NO_TTL));
    let snapshot = RaftSnapshot {
        data: json!({"Root": root}).to_string().into(),
        metadata: SnapshotMetadata { members: ConfState { voters: vec![1], learners: vec![2] } },
    };
    let data = snapshot.encode_to_vec();
    SnapFile { checksum: crc32c::crc32c(&data), data: data.into() }.encode_to_vec()
}

/// A directory with these entries after its snapshot.
fn with_snapshot(expiry: &str, log: Vec<(i32, Bytes)>) -> TempDir {
    let member = |id: u8| {
        let stored = json!({"id": id, "name": id.to_string(), "peerURLs": []});
        (vec![id], stored.to_string().into())
    };
    let buckets = vec![("members", (1..=4).map(member).collect())];
    let stopped = Member::stopped_with([puts(1), log].concat());
    let root = Member { applied: stopped.commit, buckets, ..stopped }.write();
    write_file(&root, SNAP_FILE, &snap_file(expiry));
    root
}

fn request(method: &str, path: &str) -> V2Request {
    V2Request { method: method.into(), path: path.into(), ..V2Request::default() }
}

fn v2_keys(root: &TempDir) -> usize {
    match import(root) {
        Err(SnapshotError::V2Keys(count, _)) => count,
        imported => imported.map(|_| 0).unwrap(),
    }
}

#[test]
fn v2_keys_in_the_wal_are_counted_unless_they_are_gone() {
    let put = || request("PUT", "/1/a/b");
    let delete = |path| V2Request { is_recursive: true, ..request("DELETE", path) };
    let expired = || V2Request { expiration: 1, ..put() };
    for (case, requests, expected) in [
        ("members", vec![request("PUT", "/0/members/1/attributes"), request("SYNC", "")], 0),
        ("keys", vec![put(), put(), request("POST", "/1/queue")], 2),
        ("read", vec![request("QGET", "/1/a")], 0),
        ("empty directory", vec![V2Request { is_dir: true, ..put() }], 0),
        ("failed update", vec![V2Request { prev_exist: Some(true), ..put() }], 0),
        ("expired", vec![put(), expired()], 0),
        ("unexpired", vec![V2Request { expiration: i64::MAX, ..put() }], 1),
        ("failed creation", vec![put(), V2Request { prev_exist: Some(false), ..expired() }], 1),
        ("deleted", vec![put(), request("DELETE", "/1/a/b")], 0),
        ("deleted directory", vec![put(), request("PUT", "/1/ab"), delete("/1/a")], 1),
        ("deleted queue", vec![request("POST", "/1/queue"), delete("/1/queue")], 0),
        ("failed deletions", vec![put(), request("DELETE", "/1/a"), delete("/1")], 1),
        ("conditional deletion", vec![put(), V2Request { prev_index: 9, ..delete("/1/a/b") }], 1),
    ] {
        let bare: Vec<_> = requests.iter().map(entry).collect();
        let wrap = |request| entry(&V3Request { v2: Some(request), ..V3Request::default() });
        for log in [bare, requests.into_iter().map(wrap).collect()] {
            let stopped = Member::stopped_with(log);
            let root = Member { applied: stopped.commit, ..stopped }.write();
            assert_eq!(v2_keys(&root), expected, "{case}");
        }
    }
}

#[test]
fn v2_keys_in_a_snapshot_are_counted_unless_they_are_gone() {
    assert_eq!(v2_keys(&with_snapshot(NO_TTL, Vec::new())), 1);
    assert_eq!(v2_keys(&with_snapshot("2200-01-01T00:00:00.5+02:00", Vec::new())), 1);
    assert_eq!(v2_keys(&with_snapshot("2020-01-01T00:00:00.5+02:00", Vec::new())), 0);
    assert_eq!(v2_keys(&with_snapshot(NO_TTL, vec![entry(&request("DELETE", "/1/dir/key"))])), 0);
}

#[test]
fn corrupt_snapshot_is_rejected_if_the_wal_cannot_replace_it() {
    let root = with_snapshot(NO_TTL, Vec::new());
    let mut corrupt = snap_file(NO_TTL);
    *corrupt.last_mut().unwrap() ^= 1;
    write_file(&root, SNAP_FILE, &corrupt);
    assert_eq!(complete_index(&root), Some(1));
    fs::remove_file(root.path().join(FIRST_SEGMENT)).unwrap();
    write_file(&root, "member/wal/0000000000000001-0000000000000002.wal", &segment(2, &[], 1));
    assert_eq!(complete_index(&root), None);
}

#[test]
fn former_members_in_the_database_are_left_out() {
    let change = |kind, member| (CONF_CHANGE, ConfChange { kind, member }.encode_to_vec().into());
    let root = with_snapshot("2020-01-01T00:00:00Z", vec![change(ADD_VOTER, 3), change(REMOVE, 1)]);
    let members = import(&root).unwrap().members;
    assert!(members.iter().map(|member| &member.name).eq(["3", "2"]));
}
