//! Finds out who makes a call at the port for clients, and whether this client may call the method.

use std::sync::Arc;
use std::time::Duration;

use raft_etcd::{Backend, time_limit, token_of};
use raft_kv::auth::{Identity, Rights};
use raft_kv::request::StoreError;
use raft_rpc::server::Admission;
use tokio::time::Instant;
use tonic::Status;
use tonic::codegen::http::{HeaderMap, HeaderValue};

use super::calls::Calls;
use super::rights::Denial;
use crate::security::access::{Access, Need, is_of_etcd, need_of};

impl Calls {
    /// Before a node refuses a client, it catches up once, because it may not know a new user or token yet.
    pub(super) fn admission(&self, path: &str, headers: &HeaderMap) -> Admission<Self> {
        let Some(etcd) = &self.connection.etcd else { return Admission::Usual };
        let (token, is_enabled) = (token_of(headers), etcd.auth().is_enabled());
        // After its start, a node must learn whether it has to write identities into the log.
        let is_early = self.identity != Identity::Anonymous && !etcd.has_caught_up();
        let awaits_root = !is_enabled && !self.identity.is_listed() && etcd.awaits_root();
        if !is_enabled
            && !is_early
            && !awaits_root
            && !token.is_some_and(|token| etcd.may_be_newer(token))
        {
            return Admission::Usual;
        }
        let need = need_of(path);
        if matches!(need, Need::Nothing) || matches!(self.connection.access, Access::None(..)) {
            return Admission::Usual;
        }
        let calls = self.identified(etcd, token);
        let is_settled = if is_enabled {
            calls.check_rights(etcd, &need).is_ok()
        } else {
            token.is_none() && !need.may_write() && !awaits_root
        };
        if is_settled {
            return Admission::With(calls);
        }
        let later = self.clone().admit_later(
            etcd.clone(),
            need,
            token.cloned(),
            time_limit(headers),
            awaits_root,
        );
        let lacks_leader = etcd.lacks_leader(headers);
        Admission::Later(Box::pin(async move {
            tokio::select! {
                biased;
                admitted = later => admitted,
                error = lacks_leader => Err(error.into()),
            }
        }))
    }

    async fn admit_later(
        self,
        etcd: Backend,
        need: Need,
        token: Option<HeaderValue>,
        time_limit: Duration,
        awaits_root: bool,
    ) -> Result<Self, Status> {
        let until = Instant::now() + time_limit;
        if awaits_root {
            etcd.require_root(time_limit).await?;
        }
        let Some(token) = &token else {
            // Without a leader, the node decides with the users that it knows.
            etcd.catch_up(time_limit).await.unwrap_or_default();
            return Ok(self.identified(&etcd, None));
        };
        etcd.verify(token).await?;
        let calls = self.identified(&etcd, Some(token));
        if etcd.auth().is_enabled() && calls.check_rights(&etcd, &need).is_ok() {
            return Ok(calls);
        }
        let caught_up = etcd.catch_up(time_limit).await;
        etcd.verify(token).await?;
        // Some clients never log in again, so a node must not call a token invalid that it cannot judge.
        if caught_up.is_err() && etcd.identify(token).is_none() && etcd.may_be_newer(token) {
            etcd.await_users(until).await?;
            etcd.verify(token).await?;
        }
        Ok(self.identified(&etcd, Some(token)))
    }

    /// The handler for the client, by the users that the node knows now. A token precedes the certificate, and counts
    /// only while authentication is enabled.
    fn identified(&self, etcd: &Backend, token: Option<&HeaderValue>) -> Self {
        let is_enabled = etcd.auth().is_enabled();
        let config = &self.connection.context.node.config.auth;
        let identity = match (token, &self.connection.access) {
            (Some(token), _) if is_enabled => etcd.identify(token).unwrap_or(Identity::Invalid),
            (_, Access::Unlisted(name)) if is_enabled && config.trusts_certificates => {
                Identity::User { name: Arc::clone(name), serial: None }
            }
            _ => self.identity.clone(),
        };
        Self { connection: Arc::clone(&self.connection), identity }
    }

    /// Whether the client may call a method at all. Each request passes this check before any handler gets it.
    pub(super) fn check_method(&self, path: &str) -> Result<(), Status> {
        let access = &self.connection.access;
        let etcd = self.connection.etcd.as_ref().filter(|etcd| etcd.auth().is_enabled());
        let Some(etcd) = etcd.filter(|_| !matches!(access, Access::None(..))) else {
            return access.check_method(path);
        };
        match (need_of(path), &self.identity) {
            (_, Identity::Listed(_) | Identity::Node) => access.check_method(path),
            // The service refuses each watcher, as in etcd.
            (Need::Nothing | Need::KeysOfWatchers, _) => Ok(()),
            (need, _) => self.check_rights(etcd, &need).map_err(|error| {
                if is_of_etcd(path) { raft_etcd::status_of(error) } else { Denial(error).into() }
            }),
        }
    }

    fn check_rights(&self, etcd: &Backend, need: &Need) -> Result<(), StoreError> {
        let rights: Rights = etcd.auth().rights(&self.identity)?;
        if matches!(need, Need::Everything) { rights.check_all() } else { Ok(()) }
    }
}
