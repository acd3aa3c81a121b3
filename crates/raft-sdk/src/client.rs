//! The client, its session, and its reads and writes.
//!
//! A write takes these steps:
//!
//! 1. The write takes a ticket: its sequence number in the client's session. The cluster
//!    deduplicates by this number, so retries are safe.
//! 2. If the write is small and a connection to the leader is open, the client sends the write on
//!    the fast path in [`first_attempt`].
//! 3. Otherwise, or if that attempt fails or is slow, the retry loop in [`leader`] takes over. The
//!    loop gets the leader from the [`Directory`], and makes attempts until the deadline.
//! 4. If no attempt succeeds, [`RetryState`] decides whether the write has failed or has an
//!    unknown outcome.

mod backup;
mod current_session;
mod diagnostics;
mod first_attempt;
mod follower_reads;
mod leader;
mod lifecycle;
mod memory;
mod nodes;
mod probe;
mod relay;
mod results;
mod upgrade;
mod usage;

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

pub use self::backup::BackupStream;
use self::current_session::CurrentSession;
use self::first_attempt::Handover;
pub use self::memory::NodeMemory;
use self::probe::LeaderProbe;
pub use self::results::{Applied, Consistency, Found, LeaderInfo, NodeStatus, ReadFrom, Receipt};
pub use self::upgrade::{UpgradeError, Upgraded};
use crate::attempt::{LeaderRequest, Reply};
use crate::connect::COMMAND_BYTES_MAX;
use crate::counters::{Counters, Tally};
use crate::discover::Directory;
use crate::kv::UpdateQueues;
use crate::login::Authenticator;
use crate::options::capped;
use crate::retry::{RequestError, RetryState};
use crate::session::{Session, SessionState};
use crate::single_flight::SingleFlight;
use crate::{ClientCertificate, ClientError, FailedKind, FaultCause, Login, Options};

/// The delay before a linearizable read is hedged to the other members. They may reach a leader
/// that this client cannot.
const HEDGE_DELAY: Duration = Duration::from_secs(1);

/// The minimum timeout for a discovery attempt, even if the write timeout is shorter.
const DISCOVERY_TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// Connects to a cluster without TLS, given some of its client addresses as `host:port`. See
/// [`Client::connect`].
///
/// # Cancel safety
///
/// This function is cancel safe: it changes nothing in the cluster.
pub async fn connect(
    endpoints: impl IntoIterator<Item = impl Into<String>>,
) -> Result<Client, ClientError> {
    Client::new(Options::new(endpoints)).connect().await
}

/// A handle to a cluster. Clones share connections, the session and the cached leader.
/// [`Client::kv`] provides the key-value operations.
///
/// Requests go to the leader. If the client cannot connect to it, any reachable node forwards
/// writes and serves reads, with the same guarantees.
///
/// ```no_run
/// use std::time::Duration;
///
/// use raft_sdk::{Client, Options};
///
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let options = Options {
///     operation_timeout: Duration::from_secs(2),
///     ..Options::new(["127.0.0.1:7101", "127.0.0.1:7102"])
/// };
/// let client = Client::new(options).connect().await?;
/// client.kv().put("greeting", "hello").await?;
/// # Ok(())
/// # }
/// ```
///
/// A write has one of three outcomes, which the application must distinguish:
///
/// ```no_run
/// # use raft_sdk::{Client, ClientError};
/// # async fn example(client: &Client) {
/// match client.propose("add 5".into()).await {
///     Ok(done) => println!("applied at index {}", done.receipt.index),
///     // The write will never take effect, so it is safe to retry.
///     Err(ClientError::Failed(failed)) => {
///         for (addr, fault) in failed.reasons.iter() {
///             println!("{addr}: {fault}");
///         }
///     }
///     // It may have been applied, or still be. A retry could apply it twice: read first.
///     Err(unknown) => println!("{unknown}"),
/// }
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Client {
    shared: Arc<Shared>,
    /// The deadline of the [`Call`](crate::Call) that uses this clone.
    deadline: Option<Instant>,
}

/// The state that all clones of a client share.
#[derive(Debug)]
struct Shared {
    options: Options,
    directory: Directory,
    session: CurrentSession,
    probe: Mutex<LeaderProbe>,
    /// The tasks that release dropped locks.
    releases: Mutex<JoinSet<()>>,
    update_queues: UpdateQueues,
    tally: Tally,
}

impl Client {
    /// Creates a client for the cluster at these addresses. The client does not send anything yet.
    pub fn new(options: Options) -> Self {
        Self::with_certificate(options, None)
    }

    /// Like [`Client::new`], for a cluster that uses TLS. Without a certificate, the client does
    /// not use TLS.
    pub fn with_certificate(options: Options, certificate: Option<ClientCertificate>) -> Self {
        let options = options.capped();
        let directory = Directory::new(options.clone(), certificate);
        Self::with_directory(directory, options)
    }

    /// Makes the client log in as this user before its first request, and again whenever its token
    /// expires. Call it once, on a new client. A cluster without authentication ignores the user.
    #[must_use]
    pub fn with_login(self, login: impl Into<Option<Login>>) -> Self {
        if let Some(login) = login.into() {
            self.shared.directory.authenticator().get_or_init(|| Authenticator::new(login));
        }
        self
    }

    fn with_directory(directory: Directory, options: Options) -> Self {
        let shared = Shared {
            directory,
            session: CurrentSession::default(),
            probe: Mutex::default(),
            releases: Mutex::default(),
            update_queues: UpdateQueues::default(),
            tally: Tally::default(),
            options,
        };
        Self { shared: Arc::new(shared), deadline: None }
    }

    /// Validates the addresses and waits until the leader is found. An invalid address fails
    /// immediately.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn connect(self) -> Result<Self, ClientError> {
        let endpoints = &self.shared.options.endpoints;
        if endpoints.is_empty() {
            return Err(ClientError::out_of_bounds("the list of addresses is empty".to_owned()));
        }
        for endpoint in endpoints {
            raft_api::address::check(endpoint).map_err(ClientError::out_of_bounds)?;
        }
        self.get_leader().await?;
        Ok(self)
    }

    /// A clone whose reads and writes share one deadline, `timeout` from now. `None` uses the
    /// default operation timeout.
    pub(crate) fn with_deadline_after(&self, timeout: Option<Duration>) -> Self {
        let timeout = timeout.map_or(self.shared.options.operation_timeout, capped);
        self.with_deadline(Instant::now() + timeout)
    }

    /// A clone whose reads and writes share this deadline.
    pub(crate) fn with_deadline(&self, deadline: Instant) -> Self {
        Self { shared: Arc::clone(&self.shared), deadline: Some(deadline) }
    }

    /// A clone without the current call's deadline, for work that outlives the call, such as lease
    /// renewal.
    pub(crate) fn without_deadline(&self) -> Self {
        Self { shared: Arc::clone(&self.shared), deadline: None }
    }

    /// The timeout for a read or write that starts now.
    pub(crate) fn call_timeout(&self) -> Duration {
        match self.deadline {
            Some(deadline) => deadline.saturating_duration_since(Instant::now()),
            None => self.shared.options.operation_timeout,
        }
    }

    /// The options of this client.
    pub fn options(&self) -> &Options {
        &self.shared.options
    }

    /// The number of failed attempts so far, by reason.
    pub fn counters(&self) -> Counters {
        self.shared.tally.read()
    }

    /// Finds the leader.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn get_leader(&self) -> Result<LeaderInfo, ClientError> {
        let mut retry =
            RetryState::new(&self.shared.options, self.shared.options.operation_timeout);
        Ok(self.route(&mut retry).await?.info())
    }

    /// Finds the leader, and opens the session and all connections to it, so that the first write
    /// does not pay for the setup.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. At most, it leaves an unused session, which expires.
    pub async fn ready(&self, timeout: Duration) -> Result<LeaderInfo, ClientError> {
        let mut retry = RetryState::new(&self.shared.options, timeout);
        retry.attempt_timeout = retry.attempt_timeout.max(DISCOVERY_TIMEOUT_MIN);
        self.session(&mut retry).await?;
        let leader = self.route(&mut retry).await?;
        // Broken connections are reopened on demand.
        if let Ok(Err(fault)) = timeout_at(retry.deadline, leader.link.connect_all()).await {
            tracing::debug!(addr = &**leader.link.addr(), %fault, "failed to open some connections");
        }
        Ok(leader.info())
    }

    /// The state of this client's session. Opens a session if there is none.
    ///
    /// Save this state before a write that must not be applied twice, even if this process exits
    /// before learning the outcome. See [`Client::resume`].
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. At most, it leaves an unused session, which expires.
    pub async fn session_state(&self) -> Result<SessionState, ClientError> {
        let mut retry =
            RetryState::new(&self.shared.options, self.shared.options.operation_timeout);
        Ok(self.session(&mut retry).await?.state())
    }

    /// Resumes another process's session instead of opening a new one.
    ///
    /// The first write must repeat the one that the other process was about to make when it saved
    /// the state. If it was already applied, the cluster returns the cached response without
    /// applying it again. If the session has since expired, the write returns
    /// [`ClientError::Unknown`], and the next write opens a new session.
    ///
    /// ```no_run
    /// # use raft_sdk::{Client, SessionState, StoreError};
    /// # fn load_state() -> Option<SessionState> { None }
    /// # fn save_state(state: SessionState) {}
    /// # async fn pay(client: &Client) -> Result<(), StoreError> {
    /// if let Some(state) = load_state() {
    ///     client.resume(state); // An earlier process may already have made the payment.
    /// } else {
    ///     save_state(client.session_state().await?);
    /// }
    /// client.kv().append("payments", "42;").await?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn resume(&self, state: SessionState) {
        self.shared.session.resume(state);
    }

    /// Proposes a command with exactly-once semantics, and waits until it is applied.
    ///
    /// # Cancel safety
    ///
    /// Not cancel safe: a dropped write may still be applied, at most once. A new call is a
    /// separate write, so both may be applied. The client and its session remain usable.
    pub async fn propose(&self, command: Bytes) -> Result<Applied, ClientError> {
        self.propose_within(command, self.call_timeout()).await
    }

    /// Like [`Client::propose`], with an explicit timeout.
    ///
    /// # Cancel safety
    ///
    /// Not cancel safe: a dropped write may still be applied, as with [`Client::propose`].
    pub async fn propose_within(
        &self,
        command: Bytes,
        timeout: Duration,
    ) -> Result<Applied, ClientError> {
        self.propose_until(command, timeout, std::future::pending()).await
    }

    /// Like [`Client::propose_within`], but returns early when `abandoned` completes.
    #[doc(hidden)]
    pub async fn propose_until(
        &self,
        command: Bytes,
        timeout: Duration,
        abandoned: impl Future<Output = ()>,
    ) -> Result<Applied, ClientError> {
        if command.len() > COMMAND_BYTES_MAX {
            let detail =
                format!("the command is {} bytes, more than any server accepts", command.len());
            return Err(ClientError::out_of_bounds(detail));
        }
        let mut retry = RetryState::new(&self.shared.options, timeout);
        // Fail without sending. An attempt would time out immediately, leaving the outcome unknown.
        if timeout.is_zero() {
            return Err(retry.fail(FailedKind::Unserved));
        }

        let proposal = async {
            match self.propose_fast(&command, &mut retry).await {
                Ok(applied) => Ok(applied),
                Err(first) => {
                    Box::pin(self.propose_with_retries(&command, &mut retry, first)).await
                }
            }
        };
        let result = tokio::select! {
            biased;
            result = proposal => Some(result),
            () = abandoned => None,
        };
        result.unwrap_or_else(|| Err(retry.abandon()))
    }

    /// Sends a write through the retry loop. Starts over with a new ticket if the session has
    /// expired or the token was rejected.
    async fn propose_with_retries(
        &self,
        command: &Bytes,
        retry: &mut RetryState,
        mut first: Handover,
    ) -> Result<Applied, ClientError> {
        let logins = || self.shared.directory.authenticator().get().map(Authenticator::logins);
        let mut logins_at_last_denial = None;
        loop {
            let (ticket, attempt) = match first.take().map(|first| *first) {
                Some((ticket, attempt)) => (ticket, Some(attempt)),
                None => {
                    let session = self.session(retry).await?;
                    let Ok(ticket) = timeout_at(retry.deadline, session.ticket()).await else {
                        return Err(retry.fail(FailedKind::Unserved));
                    };
                    (ticket, None)
                }
            };
            retry.unresolved_attempts += usize::from(ticket.may_be_retry());
            let request = LeaderRequest::Propose { command, ticket: &ticket };
            match self.resume_on_leader(attempt, request, retry).await {
                Ok(Reply { result, receipt, .. }) => return Ok(Applied { result, receipt }),
                // The cluster may have cached the denial for this sequence number, so the write
                // needs a new ticket. That helps only if the client has a new token.
                Err(RequestError::Final(ClientError::Failed(failed)))
                    if logins() != logins_at_last_denial
                        && failed.reasons.have_cause(FaultCause::Credentials) =>
                {
                    logins_at_last_denial = logins();
                }
                Err(RequestError::Final(error)) => return Err(error),
                // No attempt can have taken effect, so it is safe to retry in a new session.
                Err(RequestError::SessionExpired) => self.shared.session.discard(&ticket),
            }
        }
    }

    /// Queries the state machine. The leader serves linearizable reads, and any node serves stale
    /// reads.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn query(
        &self,
        query: Bytes,
        consistency: Consistency,
    ) -> Result<Found<Bytes>, ClientError> {
        let from = match consistency {
            Consistency::Linearizable => ReadFrom::Leader,
            Consistency::Stale => ReadFrom::Any,
        };
        self.query_from(query, consistency, from, self.call_timeout()).await
    }

    /// Reads the state machine from the selected nodes, with an explicit timeout.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn query_from(
        &self,
        query: Bytes,
        consistency: Consistency,
        from: ReadFrom,
        timeout: Duration,
    ) -> Result<Found<Bytes>, ClientError> {
        let flight = SingleFlight::default();
        let request = LeaderRequest::Query { query: &query, consistency, flight: Some(&flight) };
        let mut retry = RetryState::new(&self.shared.options, timeout);
        let reply = match (from, consistency) {
            (ReadFrom::Leader, Consistency::Linearizable) => {
                match self.query_fast(&query, &flight, &mut retry).await {
                    Ok(reply) => Ok(reply),
                    Err(first) => {
                        Box::pin(self.read_from_leader(
                            first.map(|attempt| *attempt),
                            request,
                            &mut retry,
                        ))
                        .await
                    }
                }
            }
            (ReadFrom::Leader, _) => {
                Box::pin(self.read_from_leader(None, request, &mut retry)).await
            }
            (ReadFrom::Any | ReadFrom::Followers, _) => {
                Box::pin(self.send_to_any_member(request, from, &mut retry)).await
            }
        };
        match reply {
            Ok(Reply { result, receipt, .. }) => Ok(Found { value: result, receipt }),
            Err(RequestError::Final(error)) => Err(error),
            Err(RequestError::SessionExpired) => Err(retry.fail(FailedKind::Rejected)),
        }
    }

    /// Releases a dropped lock in the background. Without a runtime, its lease is left to expire.
    pub(crate) fn spawn_release(&self, release: impl Future<Output = ()> + Send + 'static) {
        let mut releases = self.shared.releases.lock().unwrap_or_else(PoisonError::into_inner);
        while releases.try_join_next().is_some() {}
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            releases.spawn_on(release, &runtime);
        }
    }

    pub(crate) fn directory(&self) -> &Directory {
        &self.shared.directory
    }

    pub(crate) fn update_queues(&self) -> &UpdateQueues {
        &self.shared.update_queues
    }

    pub(crate) fn tally(&self) -> &Tally {
        &self.shared.tally
    }

    /// The session. Opens a session if there is none.
    async fn session(&self, retry: &mut RetryState) -> Result<Arc<Session>, ClientError> {
        if let Some(session) = self.shared.session.get() {
            return Ok(session);
        }
        let Ok(permit) = timeout_at(retry.deadline, self.shared.session.permit_to_open()).await
        else {
            return Err(retry.fail(FailedKind::Unserved));
        };
        // Another task may have opened a session meanwhile.
        if let Some(session) = self.shared.session.get() {
            return Ok(session);
        }
        // A retry may open a second session, which expires unused.
        match Box::pin(self.send_to_leader(LeaderRequest::OpenSession, retry)).await {
            Ok(reply) => {
                let session = permit.store(reply.session);
                retry.attempts = 0;
                Ok(session)
            }
            Err(RequestError::Final(error)) => Err(error),
            Err(RequestError::SessionExpired) => Err(retry.fail(FailedKind::Rejected)),
        }
    }
}

#[doc(hidden)]
impl Client {
    /// Creates a client for the same nodes with its own connections, for operations that may take
    /// longer than those of this client.
    #[must_use]
    pub fn with_timeout(&self, operation_timeout: Duration) -> Self {
        let links = self.shared.directory.links();
        let options = Options {
            endpoints: links.iter().map(|link| link.addr().to_string()).collect(),
            operation_timeout: capped(operation_timeout),
            attempt_timeout: self.shared.options.attempt_timeout.max(DISCOVERY_TIMEOUT_MIN),
            observer: None,
            ..self.shared.options.clone()
        };
        Self::with_directory(self.shared.directory.sibling(options.clone()), options)
    }

    /// Creates a client with the same options and login, but with its own connections and session.
    #[must_use]
    pub fn separate(&self) -> Self {
        let options = self.shared.options.clone();
        Self::with_directory(self.shared.directory.sibling(options.clone()), options)
    }

    /// Waits until the client has tried to release all dropped locks.
    pub async fn finish_releases(&self) {
        let mut releases = std::mem::take(
            &mut *self.shared.releases.lock().unwrap_or_else(PoisonError::into_inner),
        );
        while releases.join_next().await.is_some() {}
    }

    /// Declares whether subsequent requests from this client and its clones target the key-value
    /// store. If so, they are not sent to a node that reports a different state machine.
    pub fn set_needs_store(&self, needs_store: bool) {
        self.shared.directory.set_needs_store(needs_store);
    }
}
