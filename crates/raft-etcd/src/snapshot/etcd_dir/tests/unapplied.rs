//! Committed entries above the consistent index, which etcd 3.4 may or may not have applied.

use raft_api::etcd::alarm_request::AlarmAction;
use raft_api::etcd::compare::{CompareTarget, TargetUnion};
use raft_api::etcd::request_op::Request as Operation;
use raft_api::etcd::{
    AlarmRequest, AlarmType, AuthEnableRequest, AuthRoleAddRequest, AuthUserChangePasswordRequest,
    Compare, DeleteRangeRequest, LeaseGrantRequest, LeaseRevokeRequest, RequestOp, TxnRequest,
};

use super::super::messages::{AuthRequest, RequestHeader};
use super::*;
use crate::snapshot::StoredLease;
use crate::snapshot::tests::rejections::{alarm_bucket, auth_buckets, permission};

/// Whether a database with these buckets is accepted, although its WAL has these requests.
fn is_complete(buckets: &[(&'static str, Vec<Pair>)], requests: &[V3Request]) -> bool {
    let log = requests.iter().map(entry).collect();
    let member = Member { buckets: buckets.to_vec(), ..Member::stopped_with(log) };
    let index = complete_index(&member.write());
    assert!(index.is_none_or(|index| index == member.commit));
    index.is_some()
}

fn delete(key: &'static str) -> V3Request {
    let delete = DeleteRangeRequest { key: key.into(), ..DeleteRangeRequest::default() };
    V3Request { delete_range: Some(delete), ..V3Request::default() }
}

/// Overwrites `a` if it has this value.
fn swap(expected: &'static str) -> V3Request {
    let compare = vec![Compare {
        key: "a".into(),
        target: CompareTarget::Value.into(),
        target_union: Some(TargetUnion::Value(expected.into())),
        ..Compare::default()
    }];
    let success = vec![RequestOp { request: put_request("a", 0).put.map(Operation::RequestPut) }];
    let txn = TxnRequest { compare, success, failure: Vec::new() };
    V3Request { txn: Some(txn), ..V3Request::default() }
}

fn grant(id: i64, ttl: i64) -> V3Request {
    V3Request { lease_grant: Some(LeaseGrantRequest { ttl, id }), ..V3Request::default() }
}

fn revoke(id: i64) -> V3Request {
    V3Request { lease_revoke: Some(LeaseRevokeRequest { id }), ..V3Request::default() }
}

fn alarm(action: AlarmAction, kind: AlarmType) -> V3Request {
    let alarm = AlarmRequest { action: action.into(), member_id: 1, alarm: kind.into() };
    V3Request { alarm: Some(alarm), ..V3Request::default() }
}

fn auth(request: AuthRequest) -> V3Request {
    V3Request { auth: Some(request), ..V3Request::default() }
}

fn by(user: &str, request: V3Request) -> V3Request {
    V3Request { header: Some(RequestHeader { user: user.to_owned() }), ..request }
}

#[test]
fn write_is_missing_only_if_it_would_change_a_key() {
    for (case, request, expected) in [
        ("empty entry", V3Request::default(), true),
        ("put", put_request("b", 0), false),
        ("put with a missing lease", put_request("b", 7), true),
        ("deletion", delete("a"), false),
        ("deletion of a missing key", delete("b"), true),
        ("successful comparison", swap("v"), false),
        ("failed comparison", swap(""), true),
    ] {
        assert_eq!(is_complete(&[], &[request]), expected, "{case}");
    }
}

#[test]
fn entry_that_this_server_cannot_evaluate_counts_as_a_write() {
    let put = PutRequest { key: vec![1; 5000].into(), ..PutRequest::default() };
    assert!(!is_complete(&[], &[V3Request { put: Some(put), ..V3Request::default() }]));
    let unreadable = Member::stopped_with(vec![(NORMAL, vec![255; 3].into())]);
    assert_eq!(complete_index(&unreadable.write()), None);
}

#[test]
fn leases_must_be_those_that_the_entries_leave() {
    let lease = (7_i64.to_be_bytes().to_vec(), StoredLease { id: 7, ttl: 2 }.encode_to_vec());
    let buckets = [("lease", vec![lease])];
    for (case, requests, expected) in [
        ("applied grant", vec![grant(7, 1)], true),
        ("unapplied grant", vec![grant(7, 1), grant(8, 1)], false),
        ("applied revocation", vec![grant(8, 1), revoke(8)], true),
        ("unapplied revocation", vec![revoke(7)], false),
        ("applied replacement", vec![revoke(7), grant(7, 1)], true),
        ("unapplied replacement", vec![revoke(7), grant(7, 60)], false),
    ] {
        assert_eq!(is_complete(&buckets, &requests), expected, "{case}");
    }
}

#[test]
fn users_and_permissions_decide_whether_a_request_is_missing() {
    let add_role =
        |name: &str| auth(AuthRequest::AddRole(AuthRoleAddRequest { name: name.into() }));
    let password = AuthUserChangePasswordRequest { name: "app".into(), ..Default::default() };
    let enable = || auth(AuthRequest::Enable(AuthEnableRequest {}));
    let buckets = auth_buckets(true, permission("b", ""), &["app"], "");
    for (case, request, expected) in [
        ("applied enabling", enable(), true),
        ("existing role", by("root", add_role("app")), true),
        ("new role", by("root", add_role("new")), false),
        ("denied role", by("app", add_role("new")), true),
        ("new password", by("root", auth(AuthRequest::ChangePassword(password))), false),
        ("permitted put", by("app", put_request("b", 0)), false),
        ("denied put", by("app", put_request("c", 0)), true),
        ("anonymous put", put_request("b", 0), true),
        ("anonymous grant", grant(7, 1), false),
    ] {
        assert_eq!(is_complete(&buckets, &[request]), expected, "{case}");
    }
    assert!(!is_complete(&auth_buckets(false, permission("b", ""), &["app"], ""), &[enable()]));
}

#[test]
fn alarms_decide_whether_a_request_is_missing() {
    let full = [alarm_bucket(AlarmType::Nospace)];
    assert!(is_complete(&full, &[put_request("b", 0), swap("v"), grant(7, 1)]));
    assert!(!is_complete(&full, &[delete("a")]));
    let disarm = alarm(AlarmAction::Deactivate, AlarmType::Nospace);
    assert!(!is_complete(&full, &[disarm, put_request("b", 0)]));
    assert!(!is_complete(&[], &[alarm(AlarmAction::Activate, AlarmType::Corrupt)]));
}
