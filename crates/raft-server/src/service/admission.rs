//! Authorizes each call on the client port through the [gate](crate::security::gate).
//!
//! If the gate cannot decide yet, the node verifies the token, waits for the root password, or
//! catches up with the leader, and then tries again.

#[cfg(test)]
mod tests;

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use raft_etcd::{
    Backend, RootState, TokenState, WriteDeadline, send_timeout, time_limit, token_of,
};
use raft_kv::auth::{Auth, Identity};
use raft_rpc::server::{Admission, is_ours};
use tokio::time::Instant;
use tonic::Status;
use tonic::codegen::http::{HeaderMap, HeaderValue};

use super::calls::Calls;
use super::rbac::RbacError;
use super::route_table::{self, Api, Route};
use crate::security::access::{Access, Requirement};
use crate::security::gate::{AuthFreshness, Decision, GateError, Missing, Users, decide};

/// The empty auth state used for custom state machines.
static NO_USERS: LazyLock<Auth> = LazyLock::new(Auth::default);

/// The admission state of a call.
struct Call {
    route: &'static Route,
    token: TokenState,
    has_caught_up: bool,
    lacks_leader: bool,
}

impl Calls {
    /// Looks up a method that this node serves.
    pub(super) fn route(&self, path: &str) -> Result<&'static Route, Status> {
        match route_table::lookup(path) {
            Some(route) if route.api == Api::General || self.connection.etcd.is_some() => Ok(route),
            _ => Err(self.unknown_method_error(path)),
        }
    }

    pub(super) fn admission(
        &self,
        route: &'static Route,
        headers: &HeaderMap,
    ) -> Result<Admission<Self>, Status> {
        self.connection.dismissal.admit(&self.connection.context, route)?;
        let etcd = self.connection.etcd.as_ref();
        let token = token_of(headers);
        let call = Call {
            route,
            token: etcd.map_or(TokenState::Absent, |etcd| state_of(etcd, token)),
            has_caught_up: false,
            lacks_leader: false,
        };
        Ok(match self.decide(&call) {
            Decision::Admit(identity) if identity == self.identity => Admission::Usual,
            Decision::Admit(identity) => Admission::With(self.with_identity(identity, &call)),
            Decision::Deny(denial) => return Err(self.status_of(denial, &call)),
            Decision::CatchUp(_) => {
                let etcd = etcd.expect("without users, the gate decides immediately").clone();
                // The call's message is read later, under the call's own permit.
                let Ok(permit) = self.connection.context.node.requests.admit(0) else {
                    return Err(etcd.overloaded(route.path));
                };
                let lacks_leader = etcd.lacks_leader(headers);
                let received_at = Instant::now();
                let deadline = self.admission_deadline(&call, headers);
                let admission = self.clone().admit_later(
                    etcd,
                    call,
                    token.cloned(),
                    deadline,
                    is_ours(headers),
                );
                Admission::Later(Box::pin(async move {
                    let admitted = tokio::select! {
                        biased;
                        admitted = admission => admitted,
                        error = lacks_leader => Err(error.into()),
                    }?;
                    drop(permit);
                    Ok(Self { admission_delay: received_at.elapsed(), ..admitted })
                }))
            }
        })
    }

    /// Clients detect features by `UNIMPLEMENTED`. As in etcd, it therefore depends on neither
    /// tokens nor permissions. Only a rejected certificate takes precedence.
    fn unknown_method_error(&self, path: &str) -> Status {
        if let access @ Access::None(..) = &self.connection.access {
            return access.denial_status(&Requirement::Nothing, false);
        }
        raft_etcd::unsupported(path).unwrap_or_else(|| Status::unimplemented("unknown method"))
    }

    /// A write only waits for as long as it may still be sent to a leader.
    fn admission_deadline(&self, call: &Call, headers: &HeaderMap) -> Instant {
        let deadline = Instant::now() + time_limit(headers);
        if !matches!(call.route.requirement, Requirement::SomeWrite | Requirement::Writes(_)) {
            return deadline;
        }
        let election_timeout = self.connection.context.election_timeout();
        WriteDeadline::new(deadline, send_timeout(headers, election_timeout, Duration::ZERO)).send
    }

    /// Obtains whatever the gate is missing until it admits or rejects the call.
    async fn admit_later(
        self,
        etcd: Backend,
        mut call: Call,
        token: Option<HeaderValue>,
        deadline: Instant,
        is_ours: bool,
    ) -> Result<Self, Status> {
        loop {
            let missing = match self.decide(&call) {
                Decision::Admit(identity) => return Ok(self.with_identity(identity, &call)),
                Decision::Deny(denial) => return Err(self.status_of(denial, &call)),
                Decision::CatchUp(missing) => missing,
            };
            match missing {
                Missing::TokenSignature => {
                    let token = token.as_ref().expect("only a token has a signature");
                    call.token = etcd.verify(token, deadline).await?;
                    continue;
                }
                Missing::RootPassword => etcd.require_root(deadline).await?,
                Missing::ChangesIfPossible => {
                    call.has_caught_up = etcd.catch_up(deadline).await.is_ok();
                    call.lacks_leader = !call.has_caught_up;
                }
                Missing::Changes => {
                    etcd.require_users(deadline, is_ours).await?;
                    call.has_caught_up = true;
                }
            }
            // The node may have learned new token keys while it was waiting.
            call.token = state_of(&etcd, token.as_ref());
        }
    }

    /// Runs the gate against the node's current auth state.
    fn decide(&self, call: &Call) -> Decision {
        let etcd = self.connection.etcd.as_ref();
        // The auth state only moves forward. Reading `freshness` and `root` first ensures that they
        // still hold for `auth`.
        let freshness = match etcd {
            Some(_) if call.has_caught_up => AuthFreshness::Current,
            Some(etcd) if etcd.has_caught_up() => AuthFreshness::Running,
            Some(etcd) if etcd.has_current_auth() => AuthFreshness::Restarted,
            Some(_) => AuthFreshness::Stale,
            None => AuthFreshness::Current,
        };
        let root = etcd.map_or(RootState::Settled, Backend::root);
        let auth = etcd.map(Backend::auth);
        let users = Users {
            auth: auth.as_deref().map_or(&NO_USERS, Arc::as_ref),
            freshness,
            lacks_leader: call.lacks_leader,
            root,
            trusts_certificates: self.connection.context.node.config.auth.trusts_certificates,
        };
        decide(&self.connection.access, &call.token, &users, &call.route.requirement)
    }

    fn with_identity(&self, identity: Identity, call: &Call) -> Self {
        if let Identity::User { name, .. } = &identity {
            self.connection.info.set_user(name);
        }
        let token =
            if let TokenState::Signed { hash, .. } = call.token { Some(hash) } else { None };
        Self { connection: Arc::clone(&self.connection), identity, token, ..*self }
    }

    fn status_of(&self, denial: GateError, call: &Call) -> Status {
        let is_etcd = call.route.api == Api::Etcd;
        match denial {
            GateError::ClusterFile => {
                self.connection.access.denial_status(&call.route.requirement, is_etcd)
            }
            GateError::Rbac(error) if is_etcd => raft_etcd::status_of(error),
            GateError::Rbac(error) => RbacError(error).into(),
        }
    }
}

fn state_of(etcd: &Backend, token: Option<&HeaderValue>) -> TokenState {
    token.map_or(TokenState::Absent, |token| etcd.tokens().state_of(token))
}
