//! Auth tokens: signed JWTs with etcd's claims. A token identifies a user but carries no
//! permissions.
//!
//! Without a configured key, each process generates an ephemeral key pair and appends the public
//! key to the log. As a result, tokens are valid on all members and across restarts, logins do not
//! each need a log entry, and no key on disk can be used to forge tokens.
//!
//! A node caches verified tokens. With an ephemeral key, the expiry is sliding: each use refreshes
//! the cached token's TTL on this node, even beyond its `exp` claim.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use parking_lot::Mutex;
use raft_kv::auth::{Auth, Identity};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Number;
use tokio::time::Instant;
use tonic::codegen::http::HeaderValue;

use super::clocks::{MemberClocks, unix_time};
use super::key::{SigningKey, verify_ephemeral};
use crate::worker::Worker;
use crate::{NodeError, Settings};

/// The cache capacity, in tokens. An evicted token expires according to its claims.
const CACHED_TOKENS_MAX: usize = 16_384;

/// An upper bound on the token size, allowing for the longest user name and signature.
const TOKEN_BYTES_MAX: usize = 4 << 10;

/// The verification state of a call's token. `revision` is the auth revision at login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TokenState {
    /// The call has no token.
    Absent,
    /// The token is malformed, expired or not yet valid.
    Invalid,
    /// The signature has not been verified yet.
    Unchecked { revision: u64 },
    /// Verification failed: the signature does not match any known key. Despite the name, this does
    /// not refer to an unsigned JWT (`alg: none`).
    Unsigned { revision: u64 },
    /// The signature is valid.
    Signed { user: Arc<str>, revision: u64, hash: TokenHash },
}

/// Issues and verifies tokens.
#[derive(Debug)]
pub struct Tokens {
    key: Arc<SigningKey>,
    ttl: Duration,
    member_id: u64,
    clocks: Arc<MemberClocks>,
    /// Signs and verifies on a dedicated thread, to avoid delaying heartbeats. It is separate from
    /// the password thread, so a token never waits for bcrypt.
    worker: Worker,
    /// Verified tokens, by hash.
    verified: Mutex<BTreeMap<TokenHash, VerifiedToken>>,
}

/// The SHA-256 of a token, used as the cache key.
pub type TokenHash = [u8; 32];

#[derive(Debug)]
struct VerifiedToken {
    user: Arc<str>,
    revision: u64,
    expiry: Instant,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
struct Header {
    alg: String,
    typ: String,
    /// The ephemeral public key that verifies the token. Empty for a configured key.
    #[serde(skip_serializing_if = "String::is_empty")]
    kid: String,
}

#[derive(Deserialize, Serialize)]
struct Claims {
    username: String,
    /// The auth revision at login.
    revision: u64,
    /// The expiry, in seconds since the Unix epoch.
    #[serde(default, deserialize_with = "deserialize_non_null")]
    exp: Option<Number>,
    /// The time before which the token is invalid. Only other issuers write this claim.
    #[serde(default, deserialize_with = "deserialize_non_null", skip_serializing)]
    nbf: Option<Number>,
    /// The member whose clock `exp` refers to. Without it, that is the wall clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    raft_member: Option<u64>,
}

impl Claims {
    /// The token's remaining lifetime. `None` before `nbf`, and at or after `exp` (RFC 7519, 4.1.4
    /// and 4.1.5).
    fn remaining_ttl(&self, clocks: &MemberClocks) -> Option<Duration> {
        let now = self.raft_member.map_or_else(unix_time, |id| clocks.time_of(id)).as_secs_f64();
        let not_before = self.nbf.as_ref().map_or(Some(now), Number::as_f64)?;
        let expiry = self.exp.as_ref().map_or(Some(f64::INFINITY), Number::as_f64)?;
        if !(not_before..expiry).contains(&now) {
            return None;
        }
        Some(Duration::try_from_secs_f64(expiry - now).unwrap_or(Duration::MAX))
    }
}

/// A token within its validity period. Its signature may be invalid.
struct UnverifiedToken {
    header: Header,
    claims: Claims,
    /// The encoded header and claims, which the signature covers.
    signing_input: String,
    signature: Vec<u8>,
}

impl TokenState {
    /// The token's user, unless the token is invalid under `auth`.
    pub fn identity(&self, auth: &Auth) -> Option<Identity> {
        let Self::Signed { user, revision, .. } = self else { return None };
        auth.identify(user, *revision)
    }

    /// Whether `auth` may be too stale to validate the token: the token may come from a later auth
    /// revision, or its key may have been published after `auth`.
    pub fn may_be_newer(&self, auth: &Auth) -> bool {
        match self {
            Self::Absent | Self::Invalid => false,
            Self::Unchecked { revision }
            | Self::Unsigned { revision }
            | Self::Signed { revision, .. } => auth.revision() <= *revision,
        }
    }
}

impl Tokens {
    pub(crate) fn start(settings: &Settings) -> io::Result<Self> {
        Ok(Self {
            key: Arc::clone(&settings.token_key),
            ttl: settings.token_ttl,
            member_id: settings.member_id,
            clocks: Arc::clone(&settings.clocks),
            worker: Worker::start("tokens", 1)?,
            verified: Mutex::default(),
        })
    }

    /// Looks up a token in the cache, without verifying its signature. With an ephemeral key, the
    /// lookup refreshes the token's TTL, because many clients never log in again.
    pub fn state_of(&self, token: &HeaderValue) -> TokenState {
        if let Some(state) = self.touch_cached(&hash_token(strip_bearer(token))) {
            return state;
        }
        match UnverifiedToken::parse(token, &self.clocks) {
            Some(unverified) => TokenState::Unchecked { revision: unverified.claims.revision },
            None => TokenState::Invalid,
        }
    }

    /// Refreshes a cached token's TTL if the node's key is ephemeral. Streams call this when they
    /// receive a message, so that a token in active use does not expire.
    pub fn prolong(&self, hash: Option<&TokenHash>) {
        if let Some(hash) = hash {
            self.touch_cached(hash);
        }
    }

    /// Looks up an unexpired token in the cache, and refreshes its TTL if the node's key is
    /// ephemeral.
    fn touch_cached(&self, hash: &TokenHash) -> Option<TokenState> {
        let now = Instant::now();
        let mut verified = self.verified.lock();
        let cached = verified.get_mut(hash).filter(|cached| now < cached.expiry)?;
        if self.key.is_ephemeral() {
            cached.expiry = now + self.ttl;
        }
        Some(TokenState::Signed {
            user: Arc::clone(&cached.user),
            revision: cached.revision,
            hash: *hash,
        })
    }

    /// Verifies a token's signature. `is_published` tests whether a member has published an
    /// ephemeral key.
    pub(super) async fn verify(
        &self,
        token: &HeaderValue,
        deadline: Instant,
        is_published: impl FnOnce(&[u8]) -> bool,
    ) -> Result<TokenState, NodeError> {
        let Some(UnverifiedToken { header, claims, signing_input, signature }) =
            UnverifiedToken::parse(token, &self.clocks)
        else {
            return Ok(TokenState::Invalid);
        };
        let hash = hash_token(strip_bearer(token));
        let permit = self.worker.permit(deadline).await?;
        // Another call may have verified the same token while this one was queued.
        if let Some(state) = self.touch_cached(&hash) {
            return Ok(state);
        }

        // Only trust the key in the token's header if a member has published it.
        let local_key = Arc::clone(&self.key);
        let header_key = BASE64.decode(header.kid).ok();
        let header_key = header_key.filter(|key| local_key.is_ephemeral() && is_published(key));
        let check = move || match header_key {
            Some(key) => verify_ephemeral(&key, signing_input.as_bytes(), &signature),
            None => local_key.verify(signing_input.as_bytes(), &signature),
        };
        if !self.worker.run(permit, check).await? {
            return Ok(TokenState::Unsigned { revision: claims.revision });
        }
        self.cache(hash, claims);
        Ok(self.touch_cached(&hash).unwrap_or(TokenState::Invalid))
    }

    /// Issues a token for a user whose password was correct at this revision. `None` if the node
    /// cannot sign.
    pub(super) async fn issue(
        &self,
        username: String,
        revision: u64,
        deadline: Instant,
    ) -> Result<Option<String>, NodeError> {
        let kid = BASE64.encode(self.key.ephemeral_public_key().unwrap_or_default());
        let header = Header { alg: self.key.method().to_owned(), typ: "JWT".to_owned(), kid };
        let exp = Some(((self.clocks.own_time() + self.ttl).as_secs() + 1).into());
        let claims =
            Claims { username, revision, exp, nbf: None, raft_member: Some(self.member_id) };
        let signing_input = format!("{}.{}", encode_part(&header), encode_part(&claims));
        let key = Arc::clone(&self.key);
        let sign = move || {
            Some(format!("{signing_input}.{}", BASE64.encode(key.sign(signing_input.as_bytes())?)))
        };
        let token = self.worker.run(self.worker.permit(deadline).await?, sign).await?;
        Ok(token.inspect(|token| self.cache(hash_token(token.as_bytes()), claims)))
    }

    fn cache(&self, token: TokenHash, claims: Claims) {
        let now = Instant::now();
        let mut verified = self.verified.lock();
        if verified.len() >= CACHED_TOKENS_MAX {
            // Evict all expired tokens, and the quarter closest to expiry.
            let mut expiry: Vec<_> = verified.values().map(|token| token.expiry).collect();
            let (_earlier, &mut cutoff, _later) = expiry.select_nth_unstable(CACHED_TOKENS_MAX / 4);
            verified.retain(|_, token| token.expiry > cutoff.max(now));
        }
        // The cap keeps a huge `exp` from overflowing `Instant`. When the entry expires, the node
        // verifies the token again.
        let remaining = claims.remaining_ttl(&self.clocks).unwrap_or_default().min(self.ttl);
        let Claims { username, revision, .. } = claims;
        verified.insert(
            token,
            VerifiedToken { user: username.into(), revision, expiry: now + remaining },
        );
    }
}

impl UnverifiedToken {
    fn parse(token: &HeaderValue, clocks: &MemberClocks) -> Option<Self> {
        let token = str::from_utf8(strip_bearer(token))
            .ok()
            .filter(|token| token.len() <= TOKEN_BYTES_MAX)?;
        let (signing_input, signature) = token.rsplit_once('.')?;
        let (header, claims) = signing_input.split_once('.')?;
        let claims: Claims = serde_json::from_slice(&BASE64.decode(claims).ok()?).ok()?;
        let header = serde_json::from_slice(&BASE64.decode(header).ok()?).ok()?;
        let signing_input = signing_input.to_owned();
        let signature = BASE64.decode(signature).ok()?;
        claims.remaining_ttl(clocks).is_some().then_some(Self {
            header,
            claims,
            signing_input,
            signature,
        })
    }
}

/// Reads a claim that may be missing, but not `null`.
fn deserialize_non_null<'de, D: Deserializer<'de>>(claim: D) -> Result<Option<Number>, D::Error> {
    Number::deserialize(claim).map(Some)
}

fn strip_bearer(token: &HeaderValue) -> &[u8] {
    token.as_bytes().strip_prefix(b"Bearer ").unwrap_or(token.as_bytes())
}

fn hash_token(token: &[u8]) -> TokenHash {
    digest(&SHA256, token).as_ref().try_into().expect("a SHA-256 digest is 32 bytes")
}

fn encode_part(value: &impl Serialize) -> String {
    BASE64.encode(
        serde_json::to_vec(value).expect("headers and claims contain only strings and numbers"),
    )
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::testing::Fixture;

    #[tokio::test]
    async fn token_is_extended_by_use_and_expires_when_idle() {
        let fixture = Fixture::with_root(|_| ()).await;
        let token = fixture.log_in("root", "pw").await.unwrap().parse().unwrap();
        for (minutes, is_valid) in [(4, true), (4, true), (4, true), (6, false)] {
            for verified in fixture.backend.tokens().verified.lock().values_mut() {
                verified.expiry -= Duration::from_mins(minutes);
            }
            let state = fixture.backend.tokens().state_of(&token);
            assert_eq!(matches!(state, TokenState::Signed { .. }), is_valid);
        }
    }

    #[tokio::test]
    async fn node_evicts_the_oldest_tokens_and_verifies_them_again() {
        let fixture = Fixture::with_root(|_| ()).await;
        let first = fixture.log_in("root", "pw").await.unwrap();
        let tokens = fixture.backend.tokens();
        for number in 0..CACHED_TOKENS_MAX {
            let claims = Claims {
                username: String::new(),
                revision: 1,
                exp: None,
                nbf: None,
                raft_member: None,
            };
            tokens.cache(hash_token(&number.to_le_bytes()), claims);
        }
        assert!(tokens.verified.lock().len() <= CACHED_TOKENS_MAX);
        assert_matches!(tokens.state_of(&first.parse().unwrap()), TokenState::Unchecked { .. });
        assert!(fixture.accepts(&first).await);
    }

    #[test]
    fn a_token_expires_by_the_clock_of_its_issuer() {
        const MINUTE: Duration = Duration::from_mins(1);
        let clocks = MemberClocks::default();
        let now = clocks.own_time();
        let is_valid = |member, exp: Duration| {
            let exp = Some(exp.as_secs().into());
            let claims = Claims {
                username: String::new(),
                revision: 1,
                exp,
                nbf: None,
                raft_member: Some(member),
            };
            claims.remaining_ttl(&clocks).is_some()
        };
        for (member, time) in [(2, now.saturating_sub(10 * MINUTE)), (3, now + 10 * MINUTE)] {
            clocks.record(member, time);
            assert!(is_valid(member, time + MINUTE));
            assert!(!is_valid(member, time.saturating_sub(MINUTE)));
        }
    }
}
