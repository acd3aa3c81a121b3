//! Prints a data directory as JSON. IDs that may not fit in a double are strings.

use std::collections::BTreeSet;

use raft_core::{LogId, Membership, NodeId, SnapshotMeta};
use raft_replica::{Inspection, SegmentInspection, SnapshotInspection, StorageError};
use serde_json::{Value, json};

use super::Report;

pub(super) fn render(report: &Report) -> Value {
    let Report { data_dir, user, inspection, cluster_id, machine_version } = report;
    json!({
        "data_dir": data_dir,
        "in_use": user.is_some(),
        "used_by": user.and_then(|user| user.pid),
        "whole": inspection.problems.is_empty() && inspection.flaws.is_empty(),
        "can_start": inspection.problems.is_empty(),
        "identity": inspection.identity.as_ref().map(|identity| json!({
            "cluster_name": identity.cluster_name,
            // `cluster` is the hash of the cluster's name. `cluster_id` is the cluster's random ID,
            // which also distinguishes clusters with the same name.
            "cluster": identity.cluster.to_string(),
            "cluster_id": cluster_id.map(|id| format!("{id:016x}")),
            "node": identity.node.0,
            "incarnation": identity.incarnation.to_string(),
        })),
        "hard_state": hard_state(inspection),
        "members": inspection.membership().map(membership_json),
        "members_as_of_damage": inspection.log.broken,
        "rules": machine_version,
        "safe_up_to": inspection.safe_up_to().map(id),
        "log": log(inspection),
        "snapshots": inspection.snapshots.iter().map(snapshot).collect::<Vec<_>>(),
        "rebuilds_from": inspection.rebuilds_from.map(id),
        "set_aside": inspection.set_aside,
        "arriving": inspection.arriving.as_ref().map(|(meta, received)| json!({
            "last": id(meta.last), "bytes": meta.size, "bytes_there": received,
        })),
        "unfinished": inspection.leftovers.iter().chain(&inspection.log.spares).collect::<Vec<_>>(),
        "problems": inspection.problems.iter().map(problem).collect::<Vec<_>>(),
        "flaws": inspection.flaws.iter().map(flaw).collect::<Vec<_>>(),
    })
}

pub(super) fn hard_state(inspection: &Inspection) -> Value {
    let hard_state = &inspection.log.hard_state;
    let as_of_damage = inspection.log.broken;
    let peer_incarnations = super::peer_incarnations(inspection)
        .into_iter()
        .map(|(node, incarnation)| json!({"node": node.0, "incarnation": incarnation.to_string()}));
    json!({
        "term": hard_state.term.0,
        "vote": hard_state.vote.map(|vote| vote.0),
        "known": peer_incarnations.collect::<Vec<_>>(),
        "as_of_damage": as_of_damage,
    })
}

fn log(inspection: &Inspection) -> Value {
    let log = &inspection.log;
    json!({
        "base": id(log.base),
        "first": log.entries.first().map(|entry| id(entry.id)),
        "last": id(log.last()),
        "entries": log.entries.len(),
        "frames": log.frames,
        "snapshot": log.snapshot.as_ref().map(|meta| id(meta.last)),
        "torn": log.cut.as_ref().filter(|cut| cut.torn).map(|cut| json!({
            "file": cut.path, "offset": cut.offset,
        })),
        "as_of_damage": log.broken,
        "unread": log.unread,
        "segments": log.segments.iter().map(segment).collect::<Vec<_>>(),
    })
}

fn segment(segment: &SegmentInspection) -> Value {
    let SegmentInspection { path, number, bytes, used, entries } = segment;
    json!({
        "file": path,
        "number": number,
        "bytes": bytes,
        "used": used,
        "first": entries.map(|(first, _)| id(first)),
        "last": entries.map(|(_, last)| id(last)),
    })
}

fn snapshot(snapshot: &SnapshotInspection) -> Value {
    let SnapshotInspection { path, meta, bytes, named, state_hash } = snapshot;
    let SnapshotMeta { last, membership, size, checksum: _ } = meta;
    json!({
        "file": path,
        "last": id(*last),
        "bytes": bytes,
        "payload_bytes": size,
        "named_by_log": named,
        "state_hash": state_hash.map(|hash| format!("{hash:016x}")),
        "members": membership_json(membership),
    })
}

pub(super) fn problem(error: &StorageError) -> Value {
    let (kind, file, offset, safe) = match error {
        StorageError::Damaged(damage) => {
            ("damaged", Some(&damage.path), damage.offset, damage.last_good)
        }
        StorageError::Version { path, offset, .. } => ("version", Some(path), Some(*offset), None),
        StorageError::Foreign { path, .. } => ("foreign", Some(path), None, None),
        StorageError::NotOurs { dir, .. } => ("not_ours", Some(dir), None, None),
        StorageError::Disk(error) => ("disk", Some(&error.path), None, None),
    };
    json!({
        "kind": kind,
        "file": file,
        "offset": offset,
        "whole_up_to": safe.map(id),
        "error": error.to_string(),
        "hint": error.hint().map(crate::program::with_binary_name),
    })
}

/// Like [`problem`], but the hint is for a node that can start.
fn flaw(error: &StorageError) -> Value {
    let mut flaw = problem(error);
    flaw["hint"] = "check the disk. The node can start despite this file".into();
    flaw
}

/// The first line of `--entries`: the log's node, its index range, and whether it is intact.
pub(super) fn log_header(report: &Report) -> Value {
    let Report { data_dir, user, inspection, cluster_id, machine_version: _ } = report;
    let log = &inspection.log;
    let named = inspection.snapshots.iter().find(|snapshot| snapshot.named == Some(true));
    let snapshot = log.snapshot.as_ref().map(|meta| {
        let hash = named.and_then(|snapshot| snapshot.state_hash);
        json!({"last": id(meta.last), "state_hash": hash.map(|hash| format!("{hash:016x}"))})
    });
    json!({
        "schema": "raft-log/1",
        "data_dir": data_dir,
        "in_use": user.is_some(),
        "node": inspection.identity.as_ref().map(|identity| identity.node.0),
        "cluster": inspection.identity.as_ref().map(|identity| identity.cluster.to_string()),
        "cluster_id": cluster_id.map(|id| format!("{id:016x}")),
        "incarnation": inspection.identity.as_ref().map(|identity| identity.incarnation.to_string()),
        "hard_state": hard_state(inspection),
        "snapshot": snapshot,
        "base": id(log.base),
        "last": id(log.last()),
        "entries": log.entries.len(),
        "whole": inspection.problems.is_empty() && inspection.flaws.is_empty(),
        "broken": log.broken,
        "torn": log.cut.as_ref().is_some_and(|cut| cut.torn),
        "problems": inspection.problems.iter().map(problem).collect::<Vec<_>>(),
    })
}

/// The node IDs in each role.
pub fn membership_json(membership: &Membership) -> Value {
    let ids = |ids: &BTreeSet<NodeId>| ids.iter().map(|id| id.0).collect::<Vec<_>>();
    json!({
        "voters": ids(&membership.voters),
        "outgoing": ids(&membership.outgoing),
        "learners": ids(&membership.learners),
    })
}

pub(super) fn id(id: LogId) -> Value {
    json!({"index": id.index.0, "term": id.term.0})
}
