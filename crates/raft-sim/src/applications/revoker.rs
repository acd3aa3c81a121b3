//! An application that exercises RBAC. It grants a new user a permission, revokes it, and writes as
//! that user before and after.
//!
//! Its commands go to a second store, so that the other applications do not need credentials.

use std::sync::Arc;

use bytes::Bytes;
use lin_check::store::Reply;
use raft_kv::auth::{Auth, AuthChange, ChangeKind, Identity, ROOT};
use raft_kv::messages::permission::Type;
use raft_kv::messages::{DeleteRangeRequest, Permission, PutRequest};
use raft_kv::request::Request;

use super::SharedState;
use super::caller::{CallOutcome, Intent, Role};
use crate::agenda::Env;
use crate::invariants::Violation;
use crate::machine::for_auth_store;
use crate::rng::Rng;
use crate::sometimes::StoreMark;

/// The changes that each revoke a user's write access.
const REVOCATIONS: [ChangeKind; 5] = [
    ChangeKind::RevokePermission,
    ChangeKind::RevokeRole,
    ChangeKind::DeleteRole,
    ChangeKind::DeleteUser,
    ChangeKind::ChangePassword,
];

/// The only key that the users write.
const KEY: Bytes = Bytes::from_static(b"a");
/// The end of the range that starts at [`KEY`].
const RANGE_END: Bytes = Bytes::from_static(b"b");

/// One call in a round.
#[derive(Clone, Copy, Debug)]
enum Step {
    Change(ChangeKind),
    /// A write by the user, and whether it is permitted.
    Write(bool),
    AnonymousWrite,
}

pub(super) struct Revoker {
    rng: Rng,
    /// The name of the user and of its role. Each round has a new name, so a delayed change from
    /// an earlier round cannot affect this user.
    name: Arc<str>,
    rounds: u64,
    /// The remaining calls of the round, in reverse order.
    steps: Vec<Step>,
    is_enabled: bool,
    /// The user's identity, as resolved by some node.
    identity: Option<Identity>,
}

impl Revoker {
    pub(super) fn new(rng: Rng) -> Self {
        Self {
            rng,
            name: "".into(),
            rounds: 0,
            steps: Vec::new(),
            is_enabled: false,
            identity: None,
        }
    }

    fn start_round(&mut self, shared: &SharedState) {
        use ChangeKind::{AddRole, AddUser, GrantPermission, GrantRole, SetUpRoot};
        self.rounds += 1;
        self.name = format!("{}{}", shared.prefix, self.rounds).into();
        self.identity = None;
        if !self.is_enabled {
            self.steps = vec![Step::AnonymousWrite, Step::Change(SetUpRoot)];
            return;
        }
        self.steps = [AddUser, AddRole, GrantRole, GrantPermission].map(Step::Change).into();
        let revocation = Step::Change(self.rng.pick(&REVOCATIONS));
        self.steps.extend([
            Step::Write(true),
            revocation,
            Step::Write(false),
            Step::AnonymousWrite,
        ]);
        self.steps.reverse();
    }

    /// The command that a node appends for a write, given its possibly stale `auth` state. Half of
    /// the writes delete a range, which the store can apply incrementally.
    fn write(&mut self, identity: &Identity, auth: &Auth) -> Bytes {
        let request = if self.rng.chance(500) {
            Request::Put(PutRequest { key: KEY, ..PutRequest::default() })
        } else {
            Request::DeleteRange(DeleteRangeRequest {
                key: KEY,
                range_end: RANGE_END,
                prev_kv: false,
            })
        };
        auth.command_for(identity, request.encode()).expect("a request is not internal")
    }
}

impl Role for Revoker {
    fn next(&mut self, _: &Env, shared: &mut SharedState) -> Intent {
        if self.steps.is_empty() {
            self.start_round(shared);
        }
        let auth = Arc::clone(&shared.auth);
        if self.identity.is_none() {
            self.identity = auth.identify(&self.name, auth.revision());
        }
        if matches!(self.steps.last(), Some(Step::Write(_))) && self.identity.is_none() {
            self.steps = vec![Step::AnonymousWrite];
        }

        let command = match self.steps[self.steps.len() - 1] {
            Step::Change(kind) => {
                let name = if kind == ChangeKind::SetUpRoot { ROOT } else { &self.name };
                Identity::Node.change(&AuthChange {
                    hash: Some(Bytes::from_static(b"hash")),
                    permission: Some(Permission {
                        perm_type: Type::Write.into(),
                        key: KEY,
                        range_end: RANGE_END,
                    }),
                    revision: auth.revision(),
                    ..AuthChange::new(kind, name, name)
                })
            }
            Step::Write(_) => {
                self.write(&self.identity.clone().expect("a node knows the user"), &auth)
            }
            Step::AnonymousWrite => self.write(&Identity::Anonymous, &auth),
        };
        Intent::Command(for_auth_store(&command))
    }

    fn on_complete(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        _: &Intent,
        call_outcome: &CallOutcome,
    ) -> u64 {
        let step = self.steps.pop().expect("a call has a step");
        let name = &self.name;
        let (rule, description) = match (step, call_outcome) {
            (Step::Change(_), Reply::Done(Ok(_))) => {
                self.is_enabled = true;
                return self.rng.between(1, 30_000);
            }
            // The change may still take effect at any time.
            (Step::Change(_), _) => {
                self.steps.clear();
                return self.rng.between(1, 30_000);
            }
            (Step::Write(false), Reply::Done(Ok(_))) => (REVOKED, format!("{name} has written")),
            (Step::AnonymousWrite, Reply::Done(Ok(_))) => {
                (REVOKED, "a client without credentials has written".to_owned())
            }
            (Step::Write(true), Reply::Done(Err(error))) => {
                ("an acknowledged right holds at all nodes", format!("{name} got: {error}"))
            }
            (Step::Write(false), Reply::Done(Err(_))) => {
                env.hit_store_mark(StoreMark::WriteDenied);
                return self.rng.between(1, 300_000);
            }
            _ => return self.rng.between(1, 30_000),
        };
        shared.violation.get_or_insert(Violation::named(rule)(description));
        1
    }
}

const REVOKED: &str = "no write that begins after a revocation succeeds";
