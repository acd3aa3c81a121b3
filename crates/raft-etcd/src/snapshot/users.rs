//! The `auth`, `authUsers` and `authRoles` buckets.

use bytes::{Buf as _, Bytes};
use prost::Message as _;
use raft_kv::auth::{Auth, AuthChange, AuthError, ChangeKind, Identity, ROOT, User};
use raft_kv::messages::{self, Permission, Role, UserAddOptions};
use raft_kv::{MACHINE_VERSION_MAX, Store};

use super::SnapshotError::{self, Damaged};
use super::bolt::{Bucket, Database, bucket};
use super::excerpt;
use crate::auth::is_password_hash;

pub(super) const BUCKETS: [&str; 3] = ["auth", "authUsers", "authRoles"];

const ENABLED: &str = "authEnabled";
const REVISION: &str = "authRevision";

/// The largest accepted revision. It leaves enough headroom that the counter never overflows.
const REVISION_MAX: u64 = 1 << 62;

/// The number of users and roles in a snapshot, and whether authentication is enabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AuthSummary {
    /// Whether clients need credentials.
    pub is_enabled: bool,
    /// The number of users.
    pub users: usize,
    /// The number of roles.
    pub roles: usize,
}

/// The content of the [`BUCKETS`].
pub(super) struct Users {
    pub(super) table: Auth,
    pub(super) summary: AuthSummary,
    /// Whether the database stores an auth revision.
    pub(super) has_revision: bool,
    /// The first record that the API would reject. The table is then empty.
    pub(super) problem: Option<SnapshotError>,
}

/// With `only_counts`, users and roles are counted but not imported, so they need not be valid.
pub(super) fn read(
    database: &mut Database<'_>,
    [state, users, roles]: [Option<Bytes>; 3],
    only_counts: bool,
) -> Result<Users, SnapshotError> {
    let mut summary = AuthSummary::default();
    let mut revision = 0;
    if let Some(state) = state {
        database.visit_backwards(&state, |mut item| {
            if item.key == ENABLED && item.value != [u8::from(false)][..] {
                summary.is_enabled = true;
            }
            if item.key == REVISION {
                let number = item.value.try_get_u64().ok().filter(|&number| number <= REVISION_MAX);
                revision = number.ok_or(Damaged("invalid auth revision"))?;
            }
            Ok(())
        })?;
    }
    let mut table = Auth::at_revision(revision, summary.is_enabled);
    let mut problem = None;
    let buckets: [(_, _, AddItem); 2] =
        [(users, &mut summary.users, add_user), (roles, &mut summary.roles, add_role)];
    for (bucket, count, add) in buckets {
        let Some(bucket) = bucket else { continue };
        database.visit_backwards(&bucket, |item| {
            *count += 1;
            if only_counts || problem.is_some() {
                return Ok(());
            }
            match add(&mut table, &item.value) {
                Err(error @ SnapshotError::Auth(..)) => problem = Some(error),
                result => result?,
            }
            Ok(())
        })?;
    }
    if !only_counts && problem.is_none() {
        problem = validate(&table).err();
    }
    if only_counts || problem.is_some() {
        table = Auth::at_revision(1, false);
    }
    Ok(Users { table, summary, has_revision: revision > 0, problem })
}

/// Checks that the API accepts each record, by sending its commands to a scratch store. etcd stores
/// some invalid permissions that grant nothing there, but would grant access here.
fn validate(table: &Auth) -> Result<(), SnapshotError> {
    let mut store = Store::new();
    store.use_version(MACHINE_VERSION_MAX);
    let mut apply = |kind, user: &str, role: &str, permission: Option<&Permission>| {
        let change = AuthChange::new(kind, user, role);
        apply_change(&mut store, &AuthChange { permission: permission.cloned(), ..change })
    };
    for role in table.role_names() {
        apply(ChangeKind::AddRole, "", role, None).map_err(rejected(role))?;
        for permission in table.role(role).unwrap_or_default() {
            // A grant copies the role, so revoking it keeps the work linear.
            apply(ChangeKind::GrantPermission, "", role, Some(permission))
                .and_then(|()| apply(ChangeKind::RevokePermission, "", role, Some(permission)))
                .or(Err(SnapshotError::InvalidPermission(excerpt(role.as_bytes()))))?;
        }
    }
    for User { name, hash, roles, .. } in table.users() {
        // An empty hash matches no password.
        if hash.as_ref().is_some_and(|hash| !hash.is_empty() && !is_password_hash(hash)) {
            return Err(SnapshotError::InvalidHash(excerpt(name.as_bytes())));
        }
        apply(ChangeKind::AddUser, name, "", None).map_err(rejected(name))?;
        for role in roles {
            apply(ChangeKind::GrantRole, name, role, None).map_err(rejected(name))?;
        }
    }
    if table.is_enabled() {
        apply(ChangeKind::Enable, "", "", None).map_err(rejected(ROOT))?;
    }
    Ok(())
}

pub(super) fn apply_change(store: &mut Store, change: &AuthChange) -> Result<(), AuthError> {
    let result = store.apply_bytes(&Identity::Node.change(change));
    AuthChange::decode_result(&result).expect("a node may change users").map(drop)
}

/// Names the user or role in an error.
fn rejected(name: &str) -> impl Fn(AuthError) -> SnapshotError {
    move |error| SnapshotError::Auth(excerpt(name.as_bytes()), error)
}

type AddItem = fn(&mut Auth, &[u8]) -> Result<(), SnapshotError>;

fn add_user(auth: &mut Auth, stored: &[u8]) -> Result<(), SnapshotError> {
    const INVALID: SnapshotError = Damaged("invalid user");
    let messages::User { name, password, roles, options } =
        messages::User::decode(stored).or(Err(INVALID))?;
    let name = String::from_utf8(name.into()).or(Err(INVALID))?;
    let hash =
        if options.is_some_and(|options| options.no_password) { None } else { Some(password) };
    let user = User { name: name.clone(), hash, roles, serial: auth.revision() };
    auth.put_user(user).map_err(rejected(&name))
}

fn add_role(auth: &mut Auth, stored: &[u8]) -> Result<(), SnapshotError> {
    const INVALID: SnapshotError = Damaged("invalid role");
    let Role { name, key_permission } = Role::decode(stored).or(Err(INVALID))?;
    let name = str::from_utf8(&name).or(Err(INVALID))?;
    auth.put_role(name, key_permission).map_err(rejected(name))
}

/// The contents of the [`BUCKETS`]. Token public keys are not exported.
pub(super) fn buckets(auth: &Auth) -> [Bucket<'_>; 3] {
    let state = [
        (ENABLED.into(), vec![auth.is_enabled().into()]),
        (REVISION.into(), auth.revision().max(1).to_be_bytes().to_vec()),
    ];
    let users = auth.users().map(|User { name, hash, roles, .. }| {
        let user = messages::User {
            name: name.clone().into(),
            password: hash.clone().unwrap_or_default(),
            roles: roles.clone(),
            options: Some(UserAddOptions { no_password: hash.is_none() }),
        };
        (name.clone().into(), user.encode_to_vec())
    });
    let roles = auth.roles().map(|role| (role.name.to_vec(), role.encode_to_vec()));
    let [state_bucket, users_bucket, roles_bucket] = BUCKETS;
    [bucket(state_bucket, state), bucket(users_bucket, users), bucket(roles_bucket, roles)]
}
