//! etcd's `Auth` service.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;
use raft_api::etcd::auth_server;
use raft_api::etcd::{
    AuthDisableRequest, AuthDisableResponse, AuthEnableRequest, AuthEnableResponse,
    AuthRoleAddRequest, AuthRoleAddResponse, AuthRoleDeleteRequest, AuthRoleDeleteResponse,
    AuthRoleGetRequest, AuthRoleGetResponse, AuthRoleGrantPermissionRequest,
    AuthRoleGrantPermissionResponse, AuthRoleListRequest, AuthRoleListResponse,
    AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse, AuthStatusRequest,
    AuthStatusResponse, AuthUserAddRequest, AuthUserAddResponse, AuthUserChangePasswordRequest,
    AuthUserChangePasswordResponse, AuthUserDeleteRequest, AuthUserDeleteResponse,
    AuthUserGetRequest, AuthUserGetResponse, AuthUserGrantRoleRequest, AuthUserGrantRoleResponse,
    AuthUserListRequest, AuthUserListResponse, AuthUserRevokeRoleRequest,
    AuthUserRevokeRoleResponse, AuthenticateRequest, AuthenticateResponse, Permission,
    ResponseHeader,
};
use raft_kv::Store;
use raft_kv::auth::{Auth, AuthChange, AuthError, ChangeKind, User};
use raft_rpc::server::is_ours;
use raft_rpc::timeout_of;
use tokio::time::Instant;
use tonic::metadata::MetadataMap;
use tonic::{Code, Request, Response, Status};

use super::passwords::PASSWORD_BYTES_MAX;
use crate::caller::{Caller, DEFAULT_TIMEOUT};
use crate::errors::{CallError, auth_failed_error, etcd_error, status_of};
use crate::{Backend, Freshness, NodeError};

/// Serves logins and user and role management.
#[derive(Clone, Debug)]
pub(crate) struct AuthService(pub(crate) Backend);

type Reply<T> = Result<Response<T>, Status>;

impl AuthService {
    /// Appends a user or role change to the log, and returns the response header. The store checks
    /// permissions.
    async fn change<T: Sync>(
        &self,
        request: &Request<T>,
        change: AuthChange,
    ) -> Result<Option<ResponseHeader>, CallError> {
        let caller = self.0.admit(request).await?;
        let read = |store: &Store| (store.auth().is_supported(), store.revision());
        let (is_supported, revision) =
            self.0.inspect(Freshness::Linearizable, caller.write_deadline.send, read).await?;
        if !is_supported {
            // Authentication is already disabled in a cluster that does not support users.
            if change.kind() == ChangeKind::Disable {
                return Ok(Some(self.0.header(revision)));
            }
            return Err(AuthError::NotUpgraded.into());
        }
        let change = AuthChange { author: Some(caller.client.author()), ..change };
        let revision =
            self.0.change_auth(&caller.client.identity, &change, caller.write_deadline).await?;
        Ok(Some(self.0.header(revision)))
    }

    /// Reads the users and roles. Requires full permissions, unless `is_about_self` reports that
    /// the request concerns the client's own user or one of its roles.
    async fn read<T: Sync>(
        &self,
        request: &Request<T>,
        is_about_self: impl FnOnce(&User) -> bool,
    ) -> Result<(Option<ResponseHeader>, Arc<Auth>), Status> {
        let caller = self.0.admit(request).await?;
        let read = |store: &Store| (store.revision(), Arc::clone(store.auth()));
        let (revision, auth) =
            self.0.inspect(Freshness::Linearizable, caller.deadline, read).await?;
        let permissions = auth.rights(&caller.client.identity).map_err(status_of)?;
        let user = caller.client.identity.name().and_then(|name| auth.user(name));
        if !user.is_some_and(is_about_self) {
            permissions.check_all().map_err(status_of)?;
        }
        Ok((Some(self.0.header(revision)), auth))
    }

    /// Tries to bring the node's auth state up to date. Returns `false` if that failed and the node
    /// may respond from stale state.
    ///
    /// In two cases, a node that has not caught up since startup waits or fails instead:
    ///
    /// * Its auth state may be older than it was before the restart.
    /// * Authentication is disabled in its state, so it would tell the client to proceed without a
    ///   password.
    async fn catch_up(&self, deadline: Instant, metadata: &MetadataMap) -> Result<bool, NodeError> {
        if self.0.catch_up(deadline).await.is_ok() {
            return Ok(true);
        }
        if self.0.has_caught_up() || (self.0.has_current_auth() && self.0.auth().is_enabled()) {
            return Ok(false);
        }
        self.0.require_users(deadline, is_ours(metadata.as_ref())).await.map(|()| true)
    }

    /// Hashes a new password on the receiving node, so that no plaintext password reaches the Raft
    /// log.
    async fn hash(&self, password: &str, hashed: &str) -> Result<Bytes, Status> {
        if password.is_empty() && !hashed.is_empty() {
            let hash = BASE64.decode(hashed).ok().filter(|hash| super::is_password_hash(hash));
            let invalid_hash = || {
                etcd_error(
                    Code::InvalidArgument,
                    "hashedPassword is not a Base64-encoded bcrypt hash",
                )
            };
            return hash.map(Bytes::from).ok_or_else(invalid_hash);
        }
        if password.len() > PASSWORD_BYTES_MAX {
            let text = format!("bcrypt: password length exceeds {PASSWORD_BYTES_MAX} bytes");
            return Err(Status::unknown(text));
        }
        Ok(self.0.passwords().hash(password).await?)
    }
}

// The methods are inline for the same reason as `add_admin_services`.
#[tonic::async_trait]
impl auth_server::Auth for AuthService {
    #[inline]
    async fn auth_enable(&self, request: Request<AuthEnableRequest>) -> Reply<AuthEnableResponse> {
        let change = AuthChange::new(ChangeKind::Enable, "", "");
        Ok(Response::new(AuthEnableResponse { header: self.change(&request, change).await? }))
    }

    #[inline]
    async fn auth_disable(
        &self,
        request: Request<AuthDisableRequest>,
    ) -> Reply<AuthDisableResponse> {
        let change = AuthChange::new(ChangeKind::Disable, "", "");
        Ok(Response::new(AuthDisableResponse { header: self.change(&request, change).await? }))
    }

    #[inline]
    async fn auth_status(&self, request: Request<AuthStatusRequest>) -> Reply<AuthStatusResponse> {
        let caller = self.0.admit(&request).await?;
        let read = |store: &Store| (store.revision(), Arc::clone(store.auth()));
        let (revision, auth) = if self.catch_up(caller.deadline, request.metadata()).await? {
            self.0.run(Freshness::Applied, caller.deadline, read).await?
        } else {
            (0, Arc::clone(&self.0.auth()))
        };
        let enabled = auth.is_enabled();
        let auth_revision = auth.revision().max(1);
        let header = Some(self.0.header(revision));
        Ok(Response::new(AuthStatusResponse { header, enabled, auth_revision }))
    }

    #[inline]
    async fn authenticate(
        &self,
        request: Request<AuthenticateRequest>,
    ) -> Reply<AuthenticateResponse> {
        let Caller { client, deadline, .. } = self.0.admit(&request).await?;
        let has_deadline = timeout_of(request.metadata().as_ref()).is_some();
        // A stale node may accept an old password. This is harmless, because the token is invalid
        // in every state that has the new password.
        self.catch_up(deadline, request.metadata()).await?;
        let AuthenticateRequest { name, password } = request.into_inner();
        let auth = Arc::clone(&self.0.auth());
        if !auth.is_enabled() {
            // After this error, etcd's clients continue without their password.
            return Err(etcd_error(Code::FailedPrecondition, "authentication is not enabled"));
        }
        let hash = auth.user(&name).and_then(|user| user.hash.clone());
        if !self.0.passwords().matches(&name, &password, hash).await? {
            let user = auth.user(&name).map(|user| user.name.as_str());
            self.0.node().report_failed_login(user, client.connection.address);
            return Err(auth_failed_error());
        }

        // The wait for bcrypt is unbounded. If the client set no timeout, restart the default
        // timeout for the rest of the login.
        let deadline = if has_deadline { deadline } else { Instant::now() + DEFAULT_TIMEOUT };
        self.0.await_key(deadline).await;
        let token =
            self.0.tokens().issue(name, auth.revision(), deadline).await?.ok_or_else(|| {
                etcd_error(
                    Code::FailedPrecondition,
                    "this member has no private key for signing tokens",
                )
            })?;
        Ok(Response::new(AuthenticateResponse { header: Some(self.0.header(0)), token }))
    }

    #[inline]
    async fn user_add(&self, request: Request<AuthUserAddRequest>) -> Reply<AuthUserAddResponse> {
        let AuthUserAddRequest { name, password, options, hashed_password } = request.get_ref();
        let mut change = AuthChange::new(ChangeKind::AddUser, name, "");
        if !options.is_some_and(|options| options.no_password) {
            change.hash = Some(self.hash(password, hashed_password).await?);
        }
        Ok(Response::new(AuthUserAddResponse { header: self.change(&request, change).await? }))
    }

    #[inline]
    async fn user_get(&self, request: Request<AuthUserGetRequest>) -> Reply<AuthUserGetResponse> {
        let name = &request.get_ref().name;
        let (header, auth) = self.read(&request, |user| user.name == *name).await?;
        let roles = auth.user(name).ok_or(CallError::Auth(AuthError::UserNotFound))?.roles.clone();
        Ok(Response::new(AuthUserGetResponse { header, roles }))
    }

    #[inline]
    async fn user_list(
        &self,
        request: Request<AuthUserListRequest>,
    ) -> Reply<AuthUserListResponse> {
        let (header, auth) = self.read(&request, |_| false).await?;
        let users = auth.users().map(|user| user.name.clone()).collect();
        Ok(Response::new(AuthUserListResponse { header, users }))
    }

    #[inline]
    async fn user_delete(
        &self,
        request: Request<AuthUserDeleteRequest>,
    ) -> Reply<AuthUserDeleteResponse> {
        let change = AuthChange::new(ChangeKind::DeleteUser, &request.get_ref().name, "");
        Ok(Response::new(AuthUserDeleteResponse { header: self.change(&request, change).await? }))
    }

    #[inline]
    async fn user_change_password(
        &self,
        request: Request<AuthUserChangePasswordRequest>,
    ) -> Reply<AuthUserChangePasswordResponse> {
        let AuthUserChangePasswordRequest { name, password, hashed_password } = request.get_ref();
        // As in etcd, setting an empty password makes every login fail.
        let hash = if password.is_empty() && hashed_password.is_empty() {
            Bytes::new()
        } else {
            self.hash(password, hashed_password).await?
        };
        let change = AuthChange::new(ChangeKind::ChangePassword, name, "");
        let header = self.change(&request, AuthChange { hash: Some(hash), ..change }).await?;
        Ok(Response::new(AuthUserChangePasswordResponse { header }))
    }

    #[inline]
    async fn user_grant_role(
        &self,
        request: Request<AuthUserGrantRoleRequest>,
    ) -> Reply<AuthUserGrantRoleResponse> {
        let change = AuthChange::new(
            ChangeKind::GrantRole,
            &request.get_ref().user,
            &request.get_ref().role,
        );
        Ok(Response::new(AuthUserGrantRoleResponse {
            header: self.change(&request, change).await?,
        }))
    }

    #[inline]
    async fn user_revoke_role(
        &self,
        request: Request<AuthUserRevokeRoleRequest>,
    ) -> Reply<AuthUserRevokeRoleResponse> {
        let change = AuthChange::new(
            ChangeKind::RevokeRole,
            &request.get_ref().name,
            &request.get_ref().role,
        );
        Ok(Response::new(AuthUserRevokeRoleResponse {
            header: self.change(&request, change).await?,
        }))
    }

    #[inline]
    async fn role_add(&self, request: Request<AuthRoleAddRequest>) -> Reply<AuthRoleAddResponse> {
        let change = AuthChange::new(ChangeKind::AddRole, "", &request.get_ref().name);
        Ok(Response::new(AuthRoleAddResponse { header: self.change(&request, change).await? }))
    }

    #[inline]
    async fn role_get(&self, request: Request<AuthRoleGetRequest>) -> Reply<AuthRoleGetResponse> {
        let role = &request.get_ref().role;
        let (header, auth) = self.read(&request, |user| user.roles.contains(role)).await?;
        let perm = auth.role(role).ok_or(CallError::Auth(AuthError::RoleNotFound))?.to_vec();
        Ok(Response::new(AuthRoleGetResponse { header, perm }))
    }

    #[inline]
    async fn role_list(
        &self,
        request: Request<AuthRoleListRequest>,
    ) -> Reply<AuthRoleListResponse> {
        let (header, auth) = self.read(&request, |_| false).await?;
        let roles = auth.role_names().map(str::to_owned).collect();
        Ok(Response::new(AuthRoleListResponse { header, roles }))
    }

    #[inline]
    async fn role_delete(
        &self,
        request: Request<AuthRoleDeleteRequest>,
    ) -> Reply<AuthRoleDeleteResponse> {
        let change = AuthChange::new(ChangeKind::DeleteRole, "", &request.get_ref().role);
        Ok(Response::new(AuthRoleDeleteResponse { header: self.change(&request, change).await? }))
    }

    #[inline]
    async fn role_grant_permission(
        &self,
        request: Request<AuthRoleGrantPermissionRequest>,
    ) -> Reply<AuthRoleGrantPermissionResponse> {
        let AuthRoleGrantPermissionRequest { name, perm } = request.get_ref();
        let change = AuthChange::new(ChangeKind::GrantPermission, "", name);
        let header =
            self.change(&request, AuthChange { permission: perm.clone(), ..change }).await?;
        Ok(Response::new(AuthRoleGrantPermissionResponse { header }))
    }

    #[inline]
    async fn role_revoke_permission(
        &self,
        request: Request<AuthRoleRevokePermissionRequest>,
    ) -> Reply<AuthRoleRevokePermissionResponse> {
        let AuthRoleRevokePermissionRequest { role, key, range_end } = request.get_ref().clone();
        let permission = Some(Permission { key, range_end, ..Permission::default() });
        let change = AuthChange::new(ChangeKind::RevokePermission, "", role);
        let header = self.change(&request, AuthChange { permission, ..change }).await?;
        Ok(Response::new(AuthRoleRevokePermissionResponse { header }))
    }
}
