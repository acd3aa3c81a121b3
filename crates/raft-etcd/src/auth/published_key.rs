//! Key distribution: appends this process's ephemeral public key to the Raft log, so that all
//! members accept the tokens that this process signs.

use std::time::Duration;

use raft_kv::auth::{AuthChange, ChangeKind, Identity, TokenKey};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

use crate::Backend;
use crate::errors::CallError;

/// The timeout for appending the key. An attempt only fails earlier if there is no leader or the
/// leader rejects the entry.
const PUBLISH_TIMEOUT: Duration = Duration::from_hours(1);

/// Coordinates logins with the task that appends the key.
#[derive(Debug, Default)]
pub(crate) struct KeyPublication {
    /// Asks [`Backend::publish_keys`] to append the node's key.
    trigger: Notify,
    /// Whether the last attempt failed, for example because of quorum loss or full disks.
    has_failed: watch::Sender<bool>,
}

impl Backend {
    /// Whether a current member has published this key.
    pub(super) fn is_published(&self, public_key: &[u8]) -> bool {
        let is_member_key =
            |key: &TokenKey| key.public_key == public_key && self.node().is_member(key.member);
        self.auth().token_keys().iter().any(is_member_key)
    }

    /// This process's ephemeral public key, if the store does not have it yet.
    fn unpublished_key(&self) -> Option<TokenKey> {
        let public_key = self.settings().token_key.ephemeral_public_key()?;
        let key = TokenKey { member: self.settings().member_id, public_key };
        (!self.auth().token_keys().contains(&key)).then_some(key)
    }

    /// Triggers publication of the node's key and waits for the attempt. Until the store has the
    /// key, the node's tokens are only valid on this node.
    ///
    /// Logins must work even if the cluster cannot accept writes. The wait is therefore limited to
    /// half the remaining time, and to one election timeout if the last attempt failed.
    pub(super) async fn await_key(&self, deadline: Instant) {
        let mut attempts = self.key_publication().has_failed.subscribe();
        if self.unpublished_key().is_some() {
            let mut wait_time = deadline.saturating_duration_since(Instant::now()) / 2;
            if *attempts.borrow() {
                wait_time = wait_time.min(self.settings().election_timeout);
            }
            self.key_publication().trigger.notify_one();
            drop(timeout(wait_time, attempts.changed()).await);
        }
    }

    /// Appends the node's key whenever a login needs it. Runs as a separate task until shutdown, so
    /// an attempt continues if the client gives up.
    pub(crate) async fn publish_keys(self) {
        loop {
            self.key_publication().trigger.notified().await;
            let is_published = tokio::select! {
                biased;
                _error = self.leader_lost() => false,
                appended = self.append_key() => appended.is_ok(),
            };
            self.key_publication().has_failed.send_replace(!is_published);
        }
    }

    async fn append_key(&self) -> Result<(), CallError> {
        let Some(key) = self.unpublished_key() else { return Ok(()) };
        let deadline = Instant::now() + PUBLISH_TIMEOUT;
        let change = AuthChange::new(ChangeKind::AddTokenKey, "", "");
        let change = AuthChange { token_key: Some(key), ..change };
        self.change_auth(&Identity::Node, &change, deadline.into()).await?;
        // Wait until this node has applied the entry, so that the next login finds the key.
        Ok(self.run(crate::Freshness::Serializable, deadline, |_| ()).await?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Fixture;

    #[tokio::test]
    async fn node_survives_a_long_sync_of_its_key() {
        let fixture = Fixture::with_root(|_| ()).await;
        fixture.node.stall();
        let resuming = async {
            while fixture.node.stalled_writes() == 0 {
                tokio::task::yield_now().await;
            }
            fixture.node.resume_after(Duration::from_secs(20));
        };
        tokio::join!(fixture.log_in("root", "pw"), resuming).0.unwrap();
        assert!(!*fixture.backend.key_publication().has_failed.borrow());
    }
}
