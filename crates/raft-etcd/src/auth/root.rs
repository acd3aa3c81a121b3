//! Sets the root password from a file, and polls the file for changes.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use raft_kv::Store;
use raft_kv::auth::{AuthChange, AuthError, ChangeKind, Identity, ROOT};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::{Code, Status};

use super::passwords::PASSWORD_BYTES_MAX;
use crate::caller::DEFAULT_TIMEOUT;
use crate::errors::{CallError, etcd_error};
use crate::{Backend, Freshness};

/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Whether the node has applied its root password file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RootState {
    /// The node has not applied the file since startup.
    Awaited,
    /// The node has applied the file, or has none.
    Settled,
}

/// Reads the root password. The error is a message for the operator.
pub fn read_root_password(path: &Path) -> Result<String, String> {
    let password = raft_console::password::read(path)?;
    if password.len() > PASSWORD_BYTES_MAX {
        let path = path.display();
        return Err(format!("the password in {path} is longer than {PASSWORD_BYTES_MAX} bytes"));
    }
    Ok(password)
}

/// Polls the file until shutdown. The password is only set at startup and when the file changes, so
/// two nodes with different files do not keep overwriting each other.
pub(crate) async fn run(backend: Backend, file: PathBuf) {
    let mut applied_password = String::new();
    let mut last_failure = String::new();
    loop {
        let path = file.clone();
        let Ok(read) = spawn_blocking(move || read_root_password(&path)).await else { return };
        let failure = match read {
            Ok(password) if password == applied_password => None,
            Ok(password) => match set_up_root(&backend, &password).await {
                Ok(()) => {
                    if let Some(warning) = raft_console::password::warning(&file, &password) {
                        tracing::warn!("{warning}");
                    }
                    applied_password = password;
                    backend.root_state().send_replace(RootState::Settled);
                    None
                }
                // The auth state has changed since `set_up_root` read it, for example through
                // another node.
                Err(CallError::Auth(AuthError::OldRevision)) => continue,
                Err(CallError::Node(error)) if error.is_temporary() => None,
                Err(error) => {
                    // The cluster's state machine version may be too old to support users. Stop
                    // waiting for the root password in that case, so that clients are still served.
                    if !backend.auth().is_supported() {
                        backend.root_state().send_replace(RootState::Settled);
                    }
                    Some(Status::from(error).message().to_owned())
                }
            },
            Err(reason) => Some(reason),
        };
        if let Some(reason) = failure.filter(|reason| *reason != last_failure) {
            tracing::warn!("could not set the root password: {reason}");
            last_failure = reason;
        }
        sleep(POLL_INTERVAL).await;
    }
}

impl Backend {
    /// Whether the node has applied its root password file.
    pub fn root(&self) -> RootState {
        *self.root_state().borrow()
    }

    /// Waits until authentication is enabled, or the root password file is no longer [waiting to be
    /// applied](RootState::Awaited).
    pub async fn require_root(&self, deadline: Instant) -> Result<(), Status> {
        let mut root_state = self.root_state().subscribe();
        let mut auth = self.node().auth().clone();
        let waiting = async {
            tokio::select! {
                Ok(_) = root_state.wait_for(|state| *state != RootState::Awaited) => (),
                Ok(_) = auth.wait_for(|auth| auth.is_enabled()) => (),
            }
        };
        if timeout_at(deadline, waiting).await.is_ok() {
            return Ok(());
        }
        Err(etcd_error(Code::Unavailable, "the node has not set the root password yet"))
    }
}

/// Sets the root password and enables authentication.
async fn set_up_root(backend: &Backend, password: &str) -> Result<(), CallError> {
    let deadline = Instant::now() + DEFAULT_TIMEOUT;
    let read = |store: &Store| Arc::clone(store.auth());
    let auth = backend.inspect(Freshness::Linearizable, deadline, read).await?;
    if !auth.is_supported() {
        return Err(AuthError::NotUpgraded.into());
    }

    if auth.is_enabled()
        && let Some(root) = auth.user(ROOT)
        && backend.passwords().matches(ROOT, password, root.hash.clone()).await?
    {
        return Ok(());
    }
    let hash = Some(backend.passwords().hash(password).await?);
    let change = AuthChange::new(ChangeKind::SetUpRoot, ROOT, ROOT);
    let name = format!("the root password file of n{}", backend.settings().member_id);
    let author = Some(raft_kv::request::Author { name, address: String::new() });
    let change = AuthChange { hash, revision: auth.revision(), author, ..change };
    backend.change_auth(&Identity::Node, &change, deadline.into()).await?;
    tracing::info!("set the root password from its file; clients must now authenticate");
    Ok(())
}
