//! Background lease renewal, and the detection of a lost lease.

use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::background::RETRY_DELAY;
use super::{Lease, LeaseId, StoreError};
use crate::Client;

/// Renews a lease four times per TTL, and provides two signals:
///
/// * [`lost`](Self::lost): the lease *may* expire soon, so stop any work that needs mutual
///   exclusion. A lease is lost if it no longer exists, or if 80% of the TTL has elapsed since the
///   last acknowledged renewal was sent. The remaining 20% gives the holder time to stop. A lost
///   lease stays lost.
/// * [`ended`](Self::ended): the renewals have stopped, so create a new lease. Leases do not expire
///   while the cluster is down, so renewals continue after an outage, even if the lease was lost.
///   Only the lease of a [`Lock`](crate::Lock) ends as soon as it is lost.
///
/// Dropping this value stops the renewals. The lease then expires, unless it is revoked earlier.
#[derive(Debug)]
#[must_use = "dropping it stops the renewals"]
pub struct KeepAlive {
    state: watch::Sender<State>,
    _task: JoinSet<()>,
}

#[derive(Debug)]
struct State {
    /// The last acknowledged renewal. Its TTL is set to zero once the lease is known to be gone.
    lease: Lease,
    /// The error of the last renewal, if the cluster rejected it.
    rejection: Option<StoreError>,
    /// Preserves the result of [`State::loss`] across later changes.
    recorded_loss: Option<StoreError>,
    /// Why the renewals have stopped.
    end: Option<StoreError>,
}

impl State {
    /// Reads the clock while the state is locked, so that no later renewal can undo a loss.
    fn loss(&self) -> Option<StoreError> {
        if self.recorded_loss.is_some() || !self.is_overdue() {
            return self.recorded_loss.clone();
        }
        Some(self.rejection.clone().unwrap_or(StoreError::LeaseLost))
    }

    fn is_overdue(&self) -> bool {
        self.lease.loss_deadline() <= Instant::now()
    }

    fn record_renewal(&mut self, renewal: Result<Lease, StoreError>) {
        self.recorded_loss = self.loss();
        self.rejection = renewal.clone().err().filter(|error| !error.is_transient());
        self.lease = renewal.unwrap_or(self.lease);
    }

    fn record_end(&mut self, reason: StoreError) {
        self.recorded_loss = self.loss().or(Some(reason.clone()));
        if matches!(reason, StoreError::LeaseNotFound | StoreError::LockRevoked) {
            self.lease.ttl = Duration::ZERO;
        }
        self.end = Some(reason);
    }
}

impl KeepAlive {
    #[inline]
    pub(crate) fn start(client: &Client, lease: Lease) -> Self {
        Self::spawn(lease, |state| renew(client.without_deadline(), state))
    }

    /// Like [`Self::start`], but stops once the lease is lost or `revoked` completes. Otherwise a
    /// holder that has stopped working would keep its lock.
    pub(super) fn for_lock(
        client: &Client,
        lease: Lease,
        revoked: impl Future<Output = StoreError> + Send + 'static,
    ) -> Self {
        let client = client.without_deadline();
        Self::spawn(lease, |state| async move {
            tokio::select! {
                biased;
                reason = wait_for_loss(state.subscribe()) => reason,
                reason = revoked => reason,
                reason = renew(client, state) => reason,
            }
        })
    }

    fn spawn<F>(lease: Lease, run: impl FnOnce(watch::Sender<State>) -> F) -> Self
    where
        F: Future<Output = StoreError> + Send + 'static,
    {
        let state =
            watch::Sender::new(State { lease, rejection: None, recorded_loss: None, end: None });
        let running = run(state.clone());
        let sender = state.clone();
        let mut task = JoinSet::new();
        task.spawn(async move {
            let reason = running.await;
            tracing::debug!(lease = %lease.id, %reason, "stopped renewing the lease");
            sender.send_modify(|state| state.record_end(reason));
        });
        Self { state, _task: task }
    }

    /// The ID of the lease.
    pub fn id(&self) -> LeaseId {
        self.state.borrow().lease.id
    }

    /// Whether the holder must no longer rely on the lease.
    pub fn is_lost(&self) -> bool {
        self.current_loss().is_some()
    }

    pub(super) fn current_loss(&self) -> Option<StoreError> {
        self.state.borrow().loss()
    }

    /// Completes when the lease is lost. [`KeepAlive::loss`] also returns the reason.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. Renewals do not depend on it.
    pub async fn lost(&self) {
        self.loss().await;
    }

    /// Waits until the lease is lost, and returns the reason. [`StoreError::LeaseLost`] means that
    /// the cluster did not acknowledge a renewal in time.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. Every call returns the same reason.
    pub async fn loss(&self) -> StoreError {
        wait_for_loss(self.state.subscribe()).await
    }

    /// Waits until the renewals have stopped, and returns the reason: [`StoreError::LeaseNotFound`]
    /// if the lease has expired or was revoked, or a permanent error such as a denied permission.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. Every call returns the same reason.
    pub async fn ended(&self) -> StoreError {
        let mut changes = self.state.subscribe();
        loop {
            if let Some(reason) = &changes.borrow_and_update().end {
                return reason.clone();
            }
            changes.changed().await.expect("this handle owns a sender");
        }
    }

    /// The earliest time at which the lease can expire, by this machine's clock.
    pub fn expires_at(&self) -> std::time::Instant {
        let lease = self.state.borrow().lease;
        (lease.sent_at + lease.ttl).into_std()
    }
}

async fn wait_for_loss(mut changes: watch::Receiver<State>) -> StoreError {
    loop {
        let deadline = {
            let state = changes.borrow_and_update();
            if let Some(reason) = state.loss() {
                return reason;
            }
            state.lease.loss_deadline()
        };
        drop(timeout_at(deadline, changes.changed()).await);
    }
}

/// Renews the lease for as long as possible, and returns the error that stopped it.
async fn renew(client: Client, state: watch::Sender<State>) -> StoreError {
    loop {
        let last = state.borrow().lease;
        sleep_until(last.renewal_due()).await;
        let renewal = client.renew_lease(last.id).await;
        if renewal == Err(StoreError::LeaseNotFound) {
            // An expiry after rejected renewals is only their consequence.
            let state = state.borrow();
            let cause = state.rejection.clone().filter(|_| state.is_overdue());
            return cause.unwrap_or(StoreError::LeaseNotFound);
        }
        state.send_modify(|state| state.record_renewal(renewal.clone()));
        let Err(error) = renewal else { continue };

        // A rejection is retried while the lease lasts, for example during a password rotation.
        if !error.is_transient() && state.borrow().is_overdue() {
            return error;
        }
        tracing::debug!(lease = %last.id, %error, "failed to renew the lease");
        sleep(RETRY_DELAY).await;
    }
}
