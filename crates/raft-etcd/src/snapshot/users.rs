//! The `auth`, `authUsers` and `authRoles` buckets.

use bytes::{Buf as _, Bytes};
use prost::Message as _;
use raft_kv::auth::{Auth, AuthError, User};
use raft_kv::messages::{self, Role, UserAddOptions};

use super::SnapshotError::{self, Damaged};
use super::bolt::{Bucket, Database};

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

/// Reads the [`BUCKETS`]. With `only_counts`, users and roles are counted but not imported, so the
/// store's limits on them do not apply. Also returns the first limit that they exceed.
pub(super) fn read(
    database: &mut Database<'_>,
    [state, users, roles]: [Option<Bytes>; 3],
    only_counts: bool,
) -> Result<(Auth, AuthSummary, Option<AuthError>), SnapshotError> {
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
    let mut auth = if only_counts {
        Auth::at_revision(1, false)
    } else {
        Auth::at_revision(revision, summary.is_enabled)
    };
    let mut exceeded = None;
    let buckets: [(_, _, AddItem); 2] =
        [(users, &mut summary.users, add_user), (roles, &mut summary.roles, add_role)];
    for (bucket, count, add) in buckets {
        let Some(bucket) = bucket else { continue };
        database.visit_backwards(&bucket, |item| {
            *count += 1;
            if only_counts || exceeded.is_some() {
                return Ok(());
            }
            match add(&mut auth, &item.value) {
                Err(SnapshotError::Auth(error)) => exceeded = Some(error),
                result => result?,
            }
            Ok(())
        })?;
    }
    Ok((auth, summary, exceeded))
}

type AddItem = fn(&mut Auth, &[u8]) -> Result<(), SnapshotError>;

fn add_user(auth: &mut Auth, stored: &[u8]) -> Result<(), SnapshotError> {
    const INVALID: SnapshotError = Damaged("invalid user");
    let messages::User { name, password, roles, options } =
        messages::User::decode(stored).or(Err(INVALID))?;
    let name = String::from_utf8(name.into()).or(Err(INVALID))?;
    let hash =
        if options.is_some_and(|options| options.no_password) { None } else { Some(password) };
    Ok(auth.put_user(User { name, hash, roles, serial: auth.revision() })?)
}

fn add_role(auth: &mut Auth, stored: &[u8]) -> Result<(), SnapshotError> {
    const INVALID: SnapshotError = Damaged("invalid role");
    let Role { name, key_permission } = Role::decode(stored).or(Err(INVALID))?;
    Ok(auth.put_role(str::from_utf8(&name).or(Err(INVALID))?, key_permission)?)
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
    [
        (state_bucket, Box::new(state.into_iter())),
        (users_bucket, Box::new(users)),
        (roles_bucket, Box::new(roles)),
    ]
}
