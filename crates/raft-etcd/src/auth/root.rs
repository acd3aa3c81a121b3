//! Keeps the password of the user root equal to a file.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use raft_kv::Store;
use raft_kv::auth::{AuthChange, AuthError, ChangeKind, Identity, ROOT};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::{Code, Status};

use super::passwords::PASSWORD_BYTES_MAX;
use crate::caller::TIME_LIMIT;
use crate::errors::{CallError, known};
use crate::kv::CALL_BYTES;
use crate::{Backend, Freshness};

/// The time between two readings of the file.
const INTERVAL: Duration = Duration::from_secs(1);

/// Reads the password of root. The error is a sentence for the operator.
pub fn read_root_password(path: &Path) -> Result<String, String> {
    let password = raft_api::password::read(path)?;
    if password.len() > PASSWORD_BYTES_MAX {
        let path = path.display();
        return Err(format!("the password in {path} has more than {PASSWORD_BYTES_MAX} bytes"));
    }
    Ok(password)
}

/// Runs until the node stops. The node applies each content of the file once, so two nodes with different files do not
/// undo each other's changes for ever.
pub(crate) async fn run(backend: Backend, file: PathBuf) {
    let (mut applied, mut reported) = (String::new(), String::new());
    loop {
        let path = file.clone();
        let Ok(read) = spawn_blocking(move || read_root_password(&path)).await else { return };
        let problem = match read {
            Ok(password) if password == applied => None,
            Ok(password) => match set_up(&backend, &password).await {
                Ok(()) => {
                    if let Some(warning) = raft_api::password::warning(&file, &password) {
                        tracing::warn!("{warning}");
                    }
                    applied = password;
                    backend.awaited_root().send_replace(false);
                    None
                }
                // Another node was faster.
                Err(CallError::Auth(AuthError::OldRevision)) => continue,
                Err(CallError::Node(error)) if error.is_temporary() => None,
                Err(error) => {
                    // Until its upgrade, a cluster must go on without users.
                    if !backend.auth().is_supported() {
                        backend.awaited_root().send_replace(false);
                    }
                    Some(Status::from(error).message().to_owned())
                }
            },
            Err(why) => Some(why),
        };
        if let Some(why) = problem.filter(|why| *why != reported) {
            tracing::warn!("could not set the password of root: {why}");
            reported = why;
        }
        sleep(INTERVAL).await;
    }
}

impl Backend {
    /// Whether the node has a file with the password of root, and has not applied it since its start.
    pub fn awaits_root(&self) -> bool {
        *self.awaited_root().borrow()
    }

    /// Waits until authentication is enabled, or the node no longer [awaits root](Backend::awaits_root).
    pub async fn require_root(&self, until: Instant) -> Result<(), Status> {
        let _memory = self.take_memory(CALL_BYTES)?;
        let mut awaited = self.awaited_root().subscribe();
        let mut auth = self.node().auth().clone();
        let waiting = async {
            tokio::select! {
                Ok(_) = awaited.wait_for(|is_awaited| !is_awaited) => (),
                Ok(_) = auth.wait_for(|auth| auth.is_enabled()) => (),
            }
        };
        if timeout_at(until, waiting).await.is_ok() {
            return Ok(());
        }
        Err(known(Code::Unavailable, "the node has not set the password of root yet"))
    }
}

async fn set_up(backend: &Backend, password: &str) -> Result<(), CallError> {
    let until = Instant::now() + TIME_LIMIT;
    let read = |store: &Store| Arc::clone(store.auth());
    let auth = backend.inspect(Freshness::Linearizable, until, read).await?;
    if !auth.is_supported() {
        return Err(AuthError::NotUpgraded.into());
    }
    if let Some(root) = auth.user(ROOT).filter(|_| auth.is_enabled())
        && backend.passwords().matches(ROOT, password, root.hash.clone()).await?
    {
        return Ok(());
    }
    let hash = Some(backend.passwords().hash(password).await?);
    let change = AuthChange::new(ChangeKind::SetUpRoot, ROOT, ROOT);
    let change = AuthChange { hash, revision: auth.revision(), ..change };
    backend.change_auth(&Identity::Node, &change, until).await?;
    tracing::info!("gave root the password in its file; clients need credentials");
    Ok(())
}
