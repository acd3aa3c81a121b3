//! Appends the public half of the key that this process has drawn to the log, so that all members accept its tokens.

use std::time::Duration;

use raft_kv::auth::{AuthChange, ChangeKind, Identity, TokenKey};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

use crate::Backend;
use crate::errors::CallError;

/// The time for appending the node's key. The attempt ends earlier only without a leader, or if the leader refuses it.
const PUBLISH_TIME: Duration = Duration::from_hours(1);

/// What the logins and the task that appends the key tell each other.
#[derive(Debug, Default)]
pub(crate) struct KeyPublication {
    /// Asks [`Backend::publish_keys`] to append the node's key.
    is_needed: Notify,
    /// Whether its last attempt has failed, for example without a majority or with full disks.
    has_failed: watch::Sender<bool>,
}

impl Backend {
    /// Whether a present member has published this key.
    pub(super) fn is_published(&self, public_key: &[u8]) -> bool {
        let is_of_member =
            |it: &TokenKey| it.public_key == public_key && self.node().is_member(it.member);
        self.auth().token_keys().iter().any(is_of_member)
    }

    /// The public half of this process's key, unless the store has it.
    fn missing_key(&self) -> Option<TokenKey> {
        let public_key = self.settings().token_key.own_public_key()?;
        let key = TokenKey { member: self.settings().member_id, public_key };
        (!self.auth().token_keys().contains(&key)).then_some(key)
    }

    /// Until the store has the node's key, a token is valid only at this node. A login must also work in a cluster that
    /// takes no writes, so it waits for half of its time, and after a failure only for a few round trips.
    pub(super) async fn await_key(&self, deadline: Instant) {
        let mut attempts = self.key_publication().has_failed.subscribe();
        if self.missing_key().is_some() {
            let mut wait = deadline.saturating_duration_since(Instant::now()) / 2;
            if *attempts.borrow() {
                wait = wait.min(self.settings().election_timeout);
            }
            self.key_publication().is_needed.notify_one();
            drop(timeout(wait, attempts.changed()).await);
        }
    }

    /// Appends the node's key whenever a login needs it, even if its client gives up. Runs until the node stops.
    pub(crate) async fn publish_keys(self) {
        loop {
            self.key_publication().is_needed.notified().await;
            let is_published = tokio::select! {
                biased;
                _error = self.leader_lost() => false,
                appended = self.append_key() => appended.is_ok(),
            };
            self.key_publication().has_failed.send_replace(!is_published);
        }
    }

    async fn append_key(&self) -> Result<(), CallError> {
        let Some(key) = self.missing_key() else { return Ok(()) };
        let deadline = Instant::now() + PUBLISH_TIME;
        let change = AuthChange::new(ChangeKind::AddTokenKey, "", "");
        self.change_auth(&Identity::Node, &AuthChange { token_key: Some(key), ..change }, deadline)
            .await?;
        // The next login must find the key.
        Ok(self.run(crate::Freshness::Serializable, deadline, |_| ()).await?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Fixture;

    #[tokio::test]
    async fn node_outlasts_a_long_sync_of_its_key() {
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
