//! Tokens, which are signed JWTs with etcd's claims. A token names a user, and contains no rights.
//!
//! Without a configured key, each process signs with a key that it has drawn, and appends the public half to the log.
//! So a token is valid at all members and after restarts, a login writes nothing, and no file can make tokens.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use parking_lot::Mutex;
use raft_kv::auth::{AuthChange, ChangeKind, Identity, TokenKey};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};
use tonic::codegen::http::HeaderValue;

use super::key::{SigningKey, verify_drawn};
use crate::caller::TIME_LIMIT;
use crate::errors::CallError;
use crate::worker::Worker;
use crate::{Backend, NodeError, Settings};

/// The number of tokens whose last use a node remembers. Any other token ends at the time in its claims.
const REMEMBERED_MAX: usize = 16_384;

/// The time for appending the node's key. The attempt ends earlier only without a leader, or if the leader refuses it.
const PUBLISH_TIME: Duration = Duration::from_hours(1);

/// A token for the longest name, with the longest signature, is shorter.
const TOKEN_BYTES_MAX: usize = 4 << 10;

#[derive(Debug)]
pub(crate) struct Tokens {
    key: Arc<SigningKey>,
    ttl: Duration,
    /// Signatures would delay heartbeats, and must not wait behind passwords.
    worker: Worker,
    /// The tokens with a correct signature, by their hashes.
    verified: Mutex<BTreeMap<TokenHash, Verified>>,
    /// Asks [`Backend::publish_keys`] to append the node's key.
    needs_key: Notify,
    /// Whether its last attempt has failed, for example without a majority or with full disks.
    is_unpublished: watch::Sender<bool>,
}

type TokenHash = [u8; 32];

#[derive(Debug)]
struct Verified {
    user: Arc<str>,
    revision: u64,
    ends: Instant,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
struct Header {
    alg: String,
    typ: String,
    /// The public key, if a process has drawn it.
    #[serde(skip_serializing_if = "String::is_empty")]
    kid: String,
}

#[derive(Deserialize, Serialize)]
struct Claims {
    username: String,
    /// The revision of the users at the login.
    revision: u64,
    /// The end, in seconds since 1970.
    exp: u64,
}

/// A token that has not expired. Its signature may be wrong.
struct Unverified {
    header: Header,
    claims: Claims,
    signed: String,
    signature: Vec<u8>,
}

impl Tokens {
    pub(crate) fn start(settings: &Settings) -> io::Result<Self> {
        let worker = Worker::start("tokens", 1, &settings.call_bytes_max)?;
        let key = Arc::clone(&settings.token_key);
        let (verified, needs_key, is_unpublished) = Default::default();
        Ok(Self { key, ttl: settings.token_ttl, worker, verified, needs_key, is_unpublished })
    }

    fn remember(&self, token: TokenHash, Claims { username, revision, exp }: Claims) {
        let (now, mut verified) = (Instant::now(), self.verified.lock());
        if verified.len() >= REMEMBERED_MAX {
            let mut ends: Vec<_> = verified.values().map(|it| it.ends).collect();
            let dropped = *ends.select_nth_unstable(REMEMBERED_MAX / 4).1;
            verified.retain(|_, it| it.ends > dropped.max(now));
        }
        // After this time the node reads the claims again, so any time in them is harmless.
        let left = Duration::from_secs(exp).saturating_sub(unix_time()).min(self.ttl);
        verified.insert(token, Verified { user: username.into(), revision, ends: now + left });
    }
}

impl Unverified {
    fn of(token: &HeaderValue) -> Option<Self> {
        let token = str::from_utf8(bare(token)).ok().filter(|it| it.len() <= TOKEN_BYTES_MAX)?;
        let (signed, signature) = token.rsplit_once('.')?;
        let (header, claims) = signed.split_once('.')?;
        let claims: Claims = serde_json::from_slice(&BASE64.decode(claims).ok()?).ok()?;
        let header = serde_json::from_slice(&BASE64.decode(header).ok()?).ok()?;
        let (signed, signature) = (signed.to_owned(), BASE64.decode(signature).ok()?);
        (unix_time().as_secs() < claims.exp).then_some(Self { header, claims, signed, signature })
    }
}

impl Backend {
    /// The user of a token whose signature the node has checked, if the token is still valid. This use prolongs the
    /// token, because many clients never log in again.
    pub fn identify(&self, token: &HeaderValue) -> Option<Identity> {
        let (tokens, now, hash) = (self.tokens(), Instant::now(), hash_of(bare(token)));
        let mut verified = tokens.verified.lock();
        let known = verified.get_mut(&hash).filter(|known| now < known.ends)?;
        let identity = self.auth().identify(&known.user, known.revision)?;
        if tokens.key.is_drawn() {
            known.ends = now + tokens.ttl;
        }
        Some(identity)
    }

    /// Whether a token may come from a state that this node has not reached.
    pub fn may_be_newer(&self, token: &HeaderValue) -> bool {
        Unverified::of(token).is_some_and(|it| self.auth().revision() <= it.claims.revision)
    }

    /// Checks the signature of a token, so that [`Backend::identify`] accepts it if it is correct.
    pub async fn verify(&self, token: &HeaderValue) -> Result<(), NodeError> {
        let Some(Unverified { header, claims, signed, signature }) = Unverified::of(token) else {
            return Ok(());
        };
        let tokens = self.tokens();
        let permit = tokens.worker.permit(Instant::now() + TIME_LIMIT).await?;
        // Many calls with the same token may have waited.
        if self.identify(token).is_some() {
            return Ok(());
        }
        let (key, named) = (Arc::clone(&tokens.key), BASE64.decode(header.kid).unwrap_or_default());
        let is_of_member =
            |it: &TokenKey| it.public_key == named && self.node().is_member(it.member);
        let is_published = key.is_drawn() && self.auth().token_keys().iter().any(is_of_member);
        let check = move || {
            if is_published {
                verify_drawn(&named, signed.as_bytes(), &signature)
            } else {
                key.verify(signed.as_bytes(), &signature)
            }
        };
        if tokens.worker.run(permit, check).await? {
            tokens.remember(hash_of(bare(token)), claims);
        }
        Ok(())
    }

    /// Makes a token for a user whose password was correct at this revision. `None` if the node cannot sign.
    pub(super) async fn issue(
        &self,
        username: String,
        revision: u64,
        until: Instant,
    ) -> Result<Option<String>, NodeError> {
        let tokens = self.tokens();
        self.await_key(until).await;
        let kid = BASE64.encode(tokens.key.own_public_key().unwrap_or_default());
        let header = Header { alg: tokens.key.method().to_owned(), typ: "JWT".to_owned(), kid };
        let claims = Claims { username, revision, exp: (unix_time() + tokens.ttl).as_secs() + 1 };
        let (key, signed) =
            (Arc::clone(&tokens.key), format!("{}.{}", part(&header), part(&claims)));
        let sign =
            move || Some(format!("{signed}.{}", BASE64.encode(key.sign(signed.as_bytes())?)));
        let token = tokens.worker.run(tokens.worker.permit(until).await?, sign).await?;
        Ok(token.inspect(|token| tokens.remember(hash_of(token.as_bytes()), claims)))
    }

    /// The public half of this process's key, unless the store has it.
    fn missing_key(&self) -> Option<TokenKey> {
        let public_key = self.tokens().key.own_public_key()?;
        let key = TokenKey { member: self.settings().member_id, public_key };
        (!self.auth().token_keys().contains(&key)).then_some(key)
    }

    /// Until the store has the node's key, a token is valid only at this node. A login must also work in a cluster that
    /// takes no writes, so it waits for half of its time, and after a failure only for a few round trips.
    async fn await_key(&self, until: Instant) {
        let mut attempts = self.tokens().is_unpublished.subscribe();
        if self.missing_key().is_some() {
            let mut wait = until.saturating_duration_since(Instant::now()) / 2;
            if *attempts.borrow() {
                wait = wait.min(self.settings().election_timeout);
            }
            self.tokens().needs_key.notify_one();
            drop(timeout(wait, attempts.changed()).await);
        }
    }

    /// Appends the node's key whenever a login needs it, even if its client gives up. Runs until the node stops.
    pub(crate) async fn publish_keys(self) {
        loop {
            self.tokens().needs_key.notified().await;
            let is_published = tokio::select! {
                biased;
                _error = self.leader_lost() => false,
                appended = self.append_key() => appended.is_ok(),
            };
            self.tokens().is_unpublished.send_replace(!is_published);
        }
    }

    async fn append_key(&self) -> Result<(), CallError> {
        let Some(key) = self.missing_key() else { return Ok(()) };
        let until = Instant::now() + PUBLISH_TIME;
        let change = AuthChange::new(ChangeKind::AddTokenKey, "", "");
        self.change_auth(&Identity::Node, &AuthChange { token_key: Some(key), ..change }, until)
            .await?;
        // The next login must find the key.
        Ok(self.run(crate::Freshness::Serializable, until, |_| ()).await?)
    }
}

fn bare(token: &HeaderValue) -> &[u8] {
    token.as_bytes().strip_prefix(b"Bearer ").unwrap_or(token.as_bytes())
}

fn hash_of(token: &[u8]) -> TokenHash {
    digest(&SHA256, token).as_ref().try_into().expect("SHA-256 has this length")
}

fn part(value: &impl Serialize) -> String {
    BASE64.encode(serde_json::to_vec(value).expect("the parts have only texts and numbers"))
}

fn unix_time() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Fixture;

    #[tokio::test]
    async fn use_prolongs_a_token_and_a_pause_ends_it() {
        let fixture = Fixture::with_root(|_| ()).await;
        let token = fixture.log_in("root", "pw").await.unwrap().parse().unwrap();
        for (minutes, is_valid) in [(4, true), (4, true), (4, true), (6, false)] {
            for verified in fixture.backend.tokens().verified.lock().values_mut() {
                verified.ends -= Duration::from_mins(minutes);
            }
            assert_eq!(fixture.backend.identify(&token).is_some(), is_valid);
        }
    }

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
        assert!(!*fixture.backend.tokens().is_unpublished.borrow());
    }

    #[tokio::test]
    async fn node_forgets_the_oldest_tokens_and_checks_them_again() {
        let fixture = Fixture::with_root(|_| ()).await;
        let (first, tokens) =
            (fixture.log_in("root", "pw").await.unwrap(), fixture.backend.tokens());
        for number in 0..REMEMBERED_MAX {
            let claims = Claims { username: String::new(), revision: 1, exp: u64::MAX };
            tokens.remember(hash_of(&number.to_le_bytes()), claims);
        }
        assert!(tokens.verified.lock().len() <= REMEMBERED_MAX);
        assert!(fixture.backend.identify(&first.parse().unwrap()).is_none());
        assert!(fixture.accepts(&first).await);
    }
}
