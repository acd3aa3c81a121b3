//! Which logins wait for bcrypt, and in what order. No check can start while a test holds the
//! worker's permit.

use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;

use super::cache::GUESSES_MAX;
use super::*;

type Login<'a> = BoxFuture<'a, Result<bool, NodeError>>;

/// All users have the password `pw`.
struct Users {
    passwords: Passwords,
    stored: Bytes,
}

impl Users {
    fn new(waiting_bytes_max: usize) -> Self {
        Self {
            passwords: Passwords::start(4, &waiting_bytes_max.into()).unwrap(),
            stored: hash(b"pw", 4),
        }
    }

    fn log_in(&self, name: &'static str, password: &str) -> Login<'_> {
        let password = password.to_owned();
        let login =
            async move { self.passwords.matches(name, &password, Some(self.stored.clone())).await };
        tokio::task::unconstrained(login).boxed()
    }

    /// Starts a login that is expected to block.
    fn waiting(&self, name: &'static str, password: &str) -> Login<'_> {
        let mut login = self.log_in(name, password);
        assert_eq!((&mut login).now_or_never(), None);
        login
    }

    fn checks(&self) -> usize {
        self.passwords.queues.lock().values().map(|queue| queue.checks.len()).sum()
    }
}

#[tokio::test]
async fn identical_logins_share_a_check_that_outlives_the_first() {
    let users = Users::new(64 << 20);
    let busy = users.passwords.worker.next_permit().await;
    let first = users.waiting("app", "pw");
    let crowd: FuturesUnordered<_> = (0..1000).map(|_| users.waiting("app", "pw")).collect();
    drop(first);
    assert_eq!(users.checks(), 1);
    drop(busy);
    assert_eq!(crowd.collect::<Vec<_>>().await, [Ok(true); 1000]);
    assert!(users.passwords.queues.lock().is_empty());
}

#[tokio::test]
async fn check_without_logins_is_dropped_and_frees_its_memory() {
    let users = Users::new(2 * CALL_BYTES);
    let busy = users.passwords.worker.next_permit().await;
    let logins = [users.waiting("app", "pw"), users.waiting("app", "old")];
    assert_eq!(users.log_in("app", "pw").await, Err(NodeError::Overloaded));
    drop(logins);
    drop(busy);
    let _idle = users.passwords.worker.next_permit().now_or_never().unwrap();
    drop(users.waiting("app", "pw"));
}

#[tokio::test]
async fn cancelled_check_that_has_started_serves_the_next_login() {
    let users = Users::new(1 << 20);
    users.log_in("app", "pw").now_or_never();
    users.passwords.hash("the next job").await.unwrap();
    assert_eq!(users.log_in("app", "pw").now_or_never(), Some(Ok(true)));
}

#[tokio::test]
async fn wrong_passwords_do_not_delay_the_cached_one() {
    let users = Users::new(64 << 20);
    assert_eq!(users.log_in("app", "pw").await, Ok(true));
    assert_eq!(users.log_in("app", "old").await, Ok(false));
    let _busy = users.passwords.worker.next_permit().await;
    let _equal: Vec<_> = (0..2000).map(|_| users.waiting("app", "old")).collect();
    let _different: Vec<_> =
        (0..1000).map(|guess| users.waiting("app", &guess.to_string())).collect();
    assert_eq!(users.log_in("app", "pw").now_or_never(), Some(Ok(true)));
}

#[tokio::test]
async fn first_login_waits_for_one_wrong_password_of_another_user() {
    let users = Users::new(64 << 20);
    let busy = users.passwords.worker.next_permit().await;
    let mut guesses: Vec<_> =
        (0..100).map(|guess| users.waiting("other", &guess.to_string())).collect();
    let login = users.waiting("app", "pw");
    drop(busy);
    assert_eq!(guesses.remove(0).await, Ok(false));
    // Nobody polls the other guesses, so each of them would block the queue.
    assert_eq!(tokio::time::timeout(Duration::from_mins(1), login).await, Ok(Ok(true)));
}

#[test]
fn cache_allows_one_guess_per_check_time() {
    const CHECK_TIME: Duration = Duration::from_millis(50);
    let attempt = |number| Attempt { stored: "hash".into(), fingerprint: [number; 32] };
    let mut cache = PasswordCache::default();
    let mut now = Instant::now();
    cache.record(attempt(1), true, 9 * CHECK_TIME);
    cache.record(attempt(2), false, CHECK_TIME);
    for guesses in [GUESSES_MAX, 1, 1] {
        for _ in 0..guesses {
            assert!(cache.accepts(&attempt(1), now));
            assert!(!cache.accepts(&attempt(2), now));
        }
        cache.record(attempt(1), true, CHECK_TIME);
        assert!(!cache.accepts(&attempt(1), now));
        now += CHECK_TIME;
    }
}
