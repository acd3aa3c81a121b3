//! RBAC in state machine version 3.

use bytes::Bytes;
use proptest::prelude::*;
use raft_kv::auth::ChangeKind::{self, *};
use raft_kv::auth::{
    AuthChange, AuthError, Identity, NAMES_MAX, PERMISSIONS_MAX, Rights, TokenKey, USER_ROLES_MAX,
};
use raft_kv::messages::permission::Type;
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::{
    DeleteRangeRequest, LeaseGrantRequest, LeaseKeepAliveRequest, Permission, PutRequest,
};
use raft_kv::request::{KeyUse, Request, Revoke, StoreError};
use raft_kv::{Command, KeyRange, LongCommands, MACHINE_VERSION_MAX, Query, Store, WINDOW_BYTES};

use crate::requests::{put, range, txn, upgraded};

const DENIED: Result<(), StoreError> = Err(StoreError::PermissionDenied);

fn apply(store: &mut Store, change: &AuthChange) -> Result<(), AuthError> {
    AuthChange::decode_result(&store.apply_bytes(&Identity::Node.change(change))).unwrap().map(drop)
}

fn change(store: &mut Store, kind: ChangeKind, user: &str, role: &str) -> Result<(), AuthError> {
    apply(store, &AuthChange { hash: Some("hash".into()), ..AuthChange::new(kind, user, role) })
}

fn grant(store: &mut Store, role: &str, kind: Type, keys: [&[u8]; 2]) -> Result<(), AuthError> {
    let [key, range_end] = keys.map(Bytes::copy_from_slice);
    let permission = Some(Permission { perm_type: kind.into(), key, range_end });
    apply(store, &AuthChange { permission, ..AuthChange::new(GrantPermission, "", role) })
}

/// A store with authentication. The user `u` has the role `r`, which may use `a` to `c`, and write
/// `w`.
fn guarded() -> (Store, Identity) {
    let mut store = Store::new();
    store.use_version(MACHINE_VERSION_MAX);
    for (kind, user, role) in [
        (AddUser, "root", ""),
        (GrantRole, "root", "root"),
        (AddUser, "u", ""),
        (AddRole, "", "r"),
        (GrantRole, "u", "r"),
        (Enable, "", ""),
    ] {
        change(&mut store, kind, user, role).unwrap();
    }
    grant(&mut store, "r", Type::Readwrite, [b"a", b"c"]).unwrap();
    grant(&mut store, "r", Type::Write, [b"w", b""]).unwrap();
    let user = store.auth().identify(&"u".into(), store.auth().revision()).unwrap();
    (store, user)
}

/// Applies a command as a replica does, and checks that a denial changes nothing.
fn run_command(store: &mut Store, who: &Identity, command: Bytes) -> Result<(), StoreError> {
    let command = store.auth().command_for(who, command)?;
    let before = store.clone();
    let mut long = LongCommands::default();
    while long.prepare(store, &command, 2) > 0 {}
    let result = long.finish(store, &command).unwrap_or_else(|| store.apply_bytes(&command));
    let Some(denial) = StoreError::denial_in(&result) else { return Ok(()) };
    assert!(*store == before);
    Err(denial)
}

fn run(store: &mut Store, who: &Identity, request: &Request) -> Result<(), StoreError> {
    run_command(store, who, request.encode())
}

#[test]
fn every_nested_operation_is_authorized() {
    let (mut store, user) = guarded();
    let delete = |key: &'static str, range_end: &'static str, prev_kv| {
        Op::RequestDeleteRange(DeleteRangeRequest {
            key: key.into(),
            range_end: range_end.into(),
            prev_kv,
        })
    };
    for (op, expected) in [
        (Op::RequestPut(put("w", "1")), Ok(())),
        (Op::RequestPut(PutRequest { prev_kv: true, ..put("w", "1") }), DENIED),
        (Op::RequestPut(put("z", "1")), DENIED),
        (Op::RequestRange(range("a", "c")), Ok(())),
        (Op::RequestRange(range("w", "")), DENIED),
        (delete("a", "c", true), Ok(())),
        (delete("w", "", true), DENIED),
        (delete("a", "\0", false), DENIED),
    ] {
        let mut unused = txn([Op::RequestTxn(txn([op.clone()]))]);
        std::mem::swap(&mut unused.success, &mut unused.failure);
        for request in [txn([op.clone()]), unused] {
            assert_eq!(run(&mut store, &user, &Request::Txn(request)), expected, "{op:?}");
        }
    }
}

#[test]
fn using_a_lease_requires_write_permission_on_all_its_keys() {
    let (mut store, user) = guarded();
    let listed = Identity::Listed(Rights::limited(&["a", "b"], &["a", "b"]));
    for (id, who, keys, expected) in [
        (1, &user, ["a", "b1", "w"], Ok(())),
        (2, &user, ["a", "c", "w"], DENIED),
        (3, &listed, ["a", "a1", "b"], Ok(())),
        (4, &listed, ["a", "b", "z"], DENIED),
    ] {
        run(&mut store, who, &Request::Grant(LeaseGrantRequest { ttl: 9, id })).unwrap();
        let attach = |key| PutRequest { lease: id, ..put(key, "") };
        for key in keys {
            run(&mut store, &Identity::Node, &Request::Put(attach(key))).unwrap();
        }
        assert_eq!(run(&mut store, &user, &Request::Revoke(Revoke::expiry(id, 1))), DENIED);
        for request in [
            Request::Put(attach("b")),
            Request::Txn(txn([Op::RequestTxn(txn([Op::RequestPut(attach("b"))]))])),
            Request::Renew(LeaseKeepAliveRequest { id }),
            Request::Revoke(Revoke::new(id)),
        ] {
            assert_eq!(run(&mut store, who, &request), expected, "{request:?}");
        }
    }
}

/// Even if a lagging node prepared the command, the store authorizes it against the current users.
#[test]
fn store_denies_a_command_that_was_prepared_before_a_revocation() {
    let write = Command::Put { key: "a".into(), value: "1".into() }.encode();
    for (kind, expected) in [
        (RevokeRole, StoreError::PermissionDenied),
        (DeleteRole, StoreError::PermissionDenied),
        (DeleteUser, StoreError::InvalidToken),
        (ChangePassword, StoreError::InvalidToken),
    ] {
        let (mut store, user) = guarded();
        let command = store.auth().command_for(&user, write.clone()).unwrap();
        let query = user.query(Query::Get { key: "a".into() }.encode()).unwrap();
        assert_eq!(StoreError::denial_in(&store.apply_bytes(&command)), None);
        assert_eq!(StoreError::denial_in(&store.query_bytes(&query).unwrap()), None);
        change(&mut store, kind, "u", "r").unwrap();
        // New users and roles with the old names inherit nothing.
        for kind in [AddUser, AddRole] {
            change(&mut store, kind, "u", "r").unwrap_or_default();
        }
        grant(&mut store, "r", Type::Readwrite, [b"a", b"c"]).unwrap();
        assert_eq!(StoreError::denial_in(&store.apply_bytes(&command)), Some(expected), "{kind:?}");
        assert_eq!(StoreError::denial_in(&store.query_bytes(&query).unwrap()), Some(expected));
    }
    let anonymous = guarded().0.apply_bytes(&write);
    assert_eq!(StoreError::denial_in(&anonymous), Some(StoreError::NoCredentials));
}

#[test]
fn client_cannot_choose_its_identity_or_change_users_by_a_command() {
    let (mut store, user) = guarded();
    let forged =
        store.auth().command_for(&Identity::Node, Request::Put(put("z", "")).encode()).unwrap();
    let disable = AuthChange::new(Disable, "", "");
    for who in [&user, &Identity::Anonymous] {
        assert_eq!(run_command(&mut store, who, forged.clone()), DENIED);
        assert_eq!(run_command(&mut store, who, Identity::Anonymous.change(&disable)), DENIED);
        assert_eq!(who.query(forged.clone()).map(drop), DENIED);
        assert!(StoreError::denial_in(&store.apply_bytes(&who.change(&disable))).is_some());
    }
    assert!(store.auth().is_enabled());
}

#[test]
fn invalid_change_has_its_error_and_changes_nothing() {
    let (mut store, _) = guarded();
    let before = store.clone();
    for (kind, user, role, error) in [
        (AddUser, "", "", AuthError::UserNameEmpty),
        (AddUser, "u", "", AuthError::UserExists),
        (AddUser, &"n".repeat(257), "", AuthError::NameTooLong),
        (AddRole, "", "", AuthError::RoleNameEmpty),
        (AddRole, "", "r", AuthError::RoleExists),
        (GrantRole, "x", "r", AuthError::UserNotFound),
        (GrantRole, "u", "x", AuthError::RoleNotFound),
        (RevokeRole, "root", "r", AuthError::RoleNotGranted),
        (RevokeRole, "root", "root", AuthError::Invalid),
        (DeleteUser, "root", "", AuthError::Invalid),
        (DeleteRole, "", "root", AuthError::Invalid),
        (GrantPermission, "", "r", AuthError::PermissionMissing),
        (RevokePermission, "", "r", AuthError::PermissionNotGranted),
        (AddTokenKey, "", "", AuthError::Invalid),
        (SetUpRoot, "", "", AuthError::OldRevision),
        (Unknown, "", "", AuthError::Invalid),
    ] {
        assert_eq!(change(&mut store, kind, user, role), Err(error), "{kind:?}");
    }
    for keys in [[&b""[..], b""], [b"", b"\0"], [b"b", b"a"], [b"a", b"a"]] {
        assert_eq!(grant(&mut store, "r", Type::Read, keys), Err(AuthError::Invalid));
    }
    assert!(store == before);
}

#[test]
fn users_roles_and_keys_have_limits_and_count_in_the_quota() {
    let (mut store, _) = guarded();
    let mut fill = |add: &dyn Fn(&mut Store, &str) -> Result<(), AuthError>| {
        let first_error =
            |at: usize| add(&mut store, &at.to_string()).err().map(|error| (at, error));
        (0..).find_map(first_error).unwrap()
    };
    assert_eq!(
        fill(&|store, name| change(store, AddUser, name, "")),
        (NAMES_MAX - 2, AuthError::TooManyUsers)
    );
    assert_eq!(
        fill(&|store, name| change(store, AddRole, "", name)),
        (NAMES_MAX - 1, AuthError::TooManyRoles)
    );
    let roles = fill(&|store, name| change(store, GrantRole, "0", name));
    assert_eq!(roles, (USER_ROLES_MAX, AuthError::TooManyRolesOfUser));
    assert_eq!(store.items(), 2 * NAMES_MAX + USER_ROLES_MAX + 4);
    let mut auth = (**store.auth()).clone();
    let permissions = vec![Permission::default(); PERMISSIONS_MAX + 1];
    assert_eq!(auth.put_role("r", permissions), Err(AuthError::TooManyPermissions));

    let growth = |kind| store.growth(&Identity::Node.change(&AuthChange::new(kind, "u", "r")), 0);
    assert_eq!(
        [AddUser, GrantRole, ChangePassword, RevokeRole].map(|kind| growth(kind) > 0),
        [true, true, false, false]
    );
    for (member, start) in (1..=300).map(|member| (member, 0)).chain((0..9).map(|start| (1, start)))
    {
        let token_key = Some(TokenKey { member, public_key: vec![start].into() });
        apply(&mut store, &AuthChange { token_key, ..AuthChange::new(AddTokenKey, "", "") })
            .unwrap();
    }
    let keys = store.auth().token_keys();
    let first_member_keys: Vec<_> =
        keys.iter().filter(|key| key.member == 1).map(|key| key.public_key[0]).collect();
    assert_eq!((keys.len(), first_member_keys), (256, vec![5, 6, 7, 8]));
}

#[test]
fn image_preserves_users_and_permissions() {
    let (mut store, user) = guarded();
    let token_key = Some(TokenKey { member: 1, public_key: "key".into() });
    apply(&mut store, &AuthChange { token_key, ..AuthChange::new(AddTokenKey, "", "") }).unwrap();
    let mut image = Vec::new();
    store.image(WINDOW_BYTES).write_to(&mut image).unwrap();
    let restored = Store::restore(&mut &*image).unwrap();
    assert!(restored == store && restored.digest() == store.digest());
    assert_eq!(restored.rights(&user), store.rights(&user));
    assert!((0..image.len()).all(|len| Store::restore(&mut &image[..len]).is_err()));
    change(&mut store, Disable, "", "").unwrap();
    assert_ne!(restored.digest(), store.digest());
}

/// An older binary may apply the same log.
#[test]
fn older_versions_reject_identities_and_users() {
    let mut store = upgraded();
    let (_, user) = guarded();
    let write = guarded().0.auth().command_for(&user, Request::Put(put("a", "")).encode()).unwrap();
    for command in [write, Identity::Anonymous.change(&AuthChange::new(AddUser, "u", ""))] {
        assert!(store.validate(&command).is_err());
        let reply = raft_kv::Reply::decode(&store.apply_bytes(&command)).unwrap();
        assert_eq!(
            reply,
            raft_kv::Reply::Invalid(format!("not a command: unknown kind {}", command[0]))
        );
    }
    assert!(store == upgraded());
    let listed = Identity::Listed(Rights::limited(&[""], &["a"]));
    run(&mut store, &listed, &Request::Grant(LeaseGrantRequest { ttl: 9, id: 1 })).unwrap();
    run(&mut store, &Identity::Node, &Request::Put(PutRequest { lease: 1, ..put("z", "") }))
        .unwrap();
    assert_eq!(run(&mut store, &listed, &Request::Revoke(Revoke::new(1))), DENIED);
}

/// All words of up to this many letters, in a small alphabet.
fn words(letters: usize) -> Vec<Vec<u8>> {
    let mut words = vec![vec![]];
    let mut at = 0;
    while words[at].len() < letters {
        words.extend([0, 1, 0xff].map(|letter| [&words[at][..], &[letter]].concat()));
        at += 1;
    }
    words
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn rights_cover_a_range_exactly_if_grants_cover_all_its_keys(
        grants in prop::collection::vec((0..2_usize, 1..13_usize, 0..13_usize), 0..6),
    ) {
        let (mut store, _) = guarded();
        let ends = words(2);
        let keys = words(4);
        change(&mut store, AddUser, "v", "").unwrap();
        for role in ["0", "1"] {
            change(&mut store, AddRole, "", role).unwrap();
            change(&mut store, GrantRole, "v", role).unwrap();
        }
        let user = Identity::Certificate("v".into());
        let mut granted = Vec::new();
        let mut rights = store.rights(&user).unwrap();
        for (role, first, end) in grants {
            let range = KeyRange::new(&ends[first], &ends[end]);
            if grant(&mut store, &role.to_string(), Type::Read, [range.key, range.range_end]).is_ok() {
                let before = std::mem::replace(&mut rights, store.rights(&user).unwrap());
                prop_assert!(!rights.is_identical(&before));
                prop_assert!(rights.is_identical(&store.rights(&user).unwrap()));
                granted.push(range);
            }
        }
        for range in ends[1..].iter().flat_map(|key| ends.iter().map(|end| KeyRange::new(key, end))) {
            let mut needed = keys.iter().filter(|key| range.contains(key) || ***key == *range.key);
            let expected = needed.all(|key| granted.iter().any(|grant| grant.contains(key)));
            prop_assert_eq!(rights.allows(range, KeyUse::Read), expected, "{:?} in {:?}", range, granted);
            prop_assert!(!rights.allows(range, KeyUse::Write));
        }
    }

    #[test]
    fn no_command_with_an_identity_causes_a_panic(rest in prop::collection::vec(0..26_u8, 0..24), tag in 23..=24_u8) {
        let (mut store, _) = guarded();
        let command = Bytes::from([&[tag], &rest[..]].concat());
        let is_valid = store.validate(&command).is_ok();
        store.growth(&command, 0);
        drop(store.query_bytes(&command));
        prop_assert!(!store.apply_bytes(&command).is_empty(), "{}", is_valid);
    }
}
