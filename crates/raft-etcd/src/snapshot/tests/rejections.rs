//! Databases that are intact, but must not be imported.

use std::assert_matches;

use raft_api::etcd::{AlarmMember, AlarmType};
use raft_kv::messages::permission::Type;
use raft_kv::messages::{Permission, Role, User};

use super::*;

pub(in crate::snapshot) fn alarm_bucket(kind: AlarmType) -> (&'static str, Vec<Pair>) {
    let alarm = AlarmMember { member_id: 1, alarm: kind.into() };
    ("alarm", vec![(alarm.encode_to_vec(), Vec::new())])
}

pub(in crate::snapshot) fn permission(key: &'static str, range_end: &'static str) -> Permission {
    Permission { perm_type: Type::Readwrite.into(), key: key.into(), range_end: range_end.into() }
}

/// The user `root`, the role `app` with this permission, and the user `app` with these roles.
pub(in crate::snapshot) fn auth_buckets(
    is_enabled: bool,
    permission: Permission,
    roles: &[&str],
    hash: &'static str,
) -> Vec<(&'static str, Vec<Pair>)> {
    let user = |name: &'static str, roles: &[&str]| {
        let roles = roles.iter().map(|&role| role.to_owned()).collect();
        let user = User { name: name.into(), password: hash.into(), roles, options: None };
        (name.into(), user.encode_to_vec())
    };
    let role = Role { name: "app".into(), key_permission: vec![permission] };
    vec![
        ("auth", vec![("authEnabled".into(), vec![is_enabled.into()])]),
        ("authUsers", vec![user("app", roles), user("root", &["root"])]),
        ("authRoles", vec![("app".into(), role.encode_to_vec())]),
    ]
}

/// Why an import fails. Checks that a dry run reports the same.
fn rejection(buckets: &[(&'static str, Vec<Pair>)]) -> Option<SnapshotError> {
    let file = with_buckets(buckets);
    let real = read(IMPORTER, &file).err();
    let (dry, _) =
        read_sparse(Importer { scope: Scope::DryRun, ..IMPORTER }, &file, &[], file.len());
    let dry = dry.map_or_else(Some, |imported| imported.problems.into_iter().next());
    assert_eq!(format!("{real:?}"), format!("{dry:?}"));
    real
}

#[test]
fn corruption_alarm_is_rejected_but_a_full_database_is_not() {
    let rejected = rejection(&[alarm_bucket(AlarmType::Corrupt)]);
    assert_matches!(rejected, Some(SnapshotError::CorruptAlarm));
    assert!(rejection(&[alarm_bucket(AlarmType::Nospace)]).is_none());
}

#[test]
fn permission_that_the_api_would_reject_is_rejected() {
    let unknown_type = Permission { perm_type: 3, ..permission("a", "") };
    for invalid in [permission("", "\0"), permission("", "b"), permission("b", "a"), unknown_type] {
        let buckets = auth_buckets(true, invalid, &["app"], "");
        let rejected = rejection(&buckets);
        assert_matches!(rejected, Some(SnapshotError::InvalidPermission(role)) if role == "`app`");
        read(Importer { drops_auth: true, ..IMPORTER }, &with_buckets(&buckets)).unwrap();
    }
    for valid in [permission("\0", "\0"), permission("a", ""), permission("a", "b")] {
        assert!(rejection(&auth_buckets(true, valid, &["app"], "")).is_none());
    }
}

#[test]
fn user_that_the_api_would_reject_is_rejected() {
    let buckets = |roles, hash| auth_buckets(true, permission("a", ""), roles, hash);
    let rejected = rejection(&buckets(&["missing"], ""));
    assert_matches!(rejected, Some(SnapshotError::Auth(_, AuthError::RoleNotFound)));
    assert_matches!(rejection(&buckets(&[], "plain")), Some(SnapshotError::InvalidHash(_)));
    let enabled_without_users = rejection(&buckets(&[], "")[..1]);
    assert_matches!(enabled_without_users, Some(SnapshotError::Auth(_, AuthError::RootMissing)));
}

#[test]
fn database_from_before_etcd_3_4_is_rejected() {
    for (version, has_auth_revision, is_supported) in [
        ("3.0.0", false, false),
        ("3.3.0", true, false),
        ("3.4.0", true, true),
        ("3.5.0", true, true),
        // A cluster whose members have not agreed on a version yet.
        ("3.0.0", true, true),
    ] {
        let revision = ("authRevision".into(), 1_u64.to_be_bytes().to_vec());
        let rejected = rejection(&[
            ("auth", Vec::from_iter(has_auth_revision.then_some(revision))),
            ("cluster", vec![("clusterVersion".into(), version.into())]),
        ]);
        match rejected {
            Some(SnapshotError::OldVersion(_)) => assert!(!is_supported, "{version}"),
            other => assert!(other.is_none() && is_supported, "{version}"),
        }
    }
}
