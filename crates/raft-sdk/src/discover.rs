//! Leader and member discovery.
//!
//! The directory caches the leader until a request to it fails, and then queries all known nodes
//! concurrently. It trusts a node that claims leadership, and a node that points to another leader,
//! unless that leader has just failed in the same term. Operations that fail at the same time share
//! one search (single-flight).

mod members;
mod refresh;
mod relay;
mod route;
mod search;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock, PoisonError, RwLock};
use std::time::Duration;

use raft_api::pb;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use self::members::KnownMembers;
use self::refresh::RefreshSchedule;
use self::route::Route;
use crate::identity::ClusterBinding;
use crate::link::Link;
use crate::login::Authenticator;
use crate::{ClientCertificate, Fault, LeaderInfo, Options, Reasons};

/// How long a search waits for stragglers after the first response.
const STRAGGLER_TIMEOUT: Duration = Duration::from_millis(20);

/// The timeout for fetching the members after the leader is found. If finding the leader took
/// longer, that duration is used instead. The operation can continue without the members.
const MEMBERS_TIMEOUT: Duration = Duration::from_millis(300);

/// The membership refresh interval while a leader is known.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// The membership refresh interval while no leader is known. It is short, because all known nodes
/// may have been replaced and may soon be gone.
const REFRESH_INTERVAL_LEADERLESS: Duration = Duration::from_millis(100);

/// The presumed leader.
#[derive(Clone, Debug)]
pub(crate) struct Leader {
    /// The link to this node, or to a relay.
    pub(crate) link: Arc<Link>,
    pub(crate) node: u64,
    pub(crate) term: u64,
    /// The leader's own address, if `link` leads to a relay.
    advertised_addr: Option<Arc<str>>,
}

impl Leader {
    pub(crate) fn new(link: Arc<Link>, node: u64, term: u64) -> Self {
        Self { link, node, term, advertised_addr: None }
    }

    /// The leader reported by a relay.
    fn via_relay(relay: &Arc<Link>, hint: &pb::GetLeaderResponse) -> Self {
        let advertised_addr = Some(hint.leader_addr.as_str().into());
        Self { link: Arc::clone(relay), node: hint.leader_id, term: hint.term, advertised_addr }
    }

    pub(crate) fn is_behind_relay(&self) -> bool {
        self.advertised_addr.is_some()
    }

    pub(crate) fn info(&self) -> LeaderInfo {
        let addr = self.advertised_addr.as_ref().unwrap_or(self.link.addr()).to_string();
        LeaderInfo { node: self.node, addr, term: self.term }
    }
}

/// The client's view of the cluster's nodes and leader.
#[derive(Debug)]
pub(crate) struct Directory {
    options: Options,
    /// The cluster that the client is bound to.
    binding: Arc<ClusterBinding>,
    links: RwLock<Vec<Arc<Link>>>,
    known: watch::Sender<KnownCluster>,
    /// Held during a search. Contains the last search that found no leader.
    search_lock: tokio::sync::Mutex<Option<FailedSearch>>,
    refresh: RefreshSchedule,
}

#[derive(Debug)]
struct FailedSearch {
    finished_at: Instant,
    reasons: Reasons,
}

#[derive(Debug, Default)]
pub(crate) struct KnownCluster {
    route: Route,
    /// Whether the client has read the members' addresses.
    has_read_members: bool,
    members: KnownMembers,
    /// Nodes that reported that they have been removed.
    removed: BTreeSet<Arc<str>>,
    /// The cluster name of the first leader found. Used if the options do not specify one.
    cluster: Option<String>,
}

impl Directory {
    pub(crate) fn new(options: Options, certificate: Option<ClientCertificate>) -> Self {
        let binding = Arc::new(ClusterBinding::new(options.cluster.clone(), certificate));
        Self::with_binding(options, binding)
    }

    /// Creates a directory for another client of the same cluster.
    pub(crate) fn sibling(&self, options: Options) -> Self {
        Self::with_binding(options, Arc::clone(&self.binding))
    }

    /// The authenticator, if the client has a user.
    pub(crate) fn authenticator(&self) -> &OnceLock<Authenticator> {
        &self.binding.authenticator
    }

    fn with_binding(options: Options, binding: Arc<ClusterBinding>) -> Self {
        let link = |addr: &String| Arc::new(Link::new(addr, &options, &binding));
        let links = options.endpoints.iter().map(link).collect();
        Self {
            links: RwLock::new(links),
            binding,
            known: watch::Sender::new(KnownCluster::default()),
            search_lock: tokio::sync::Mutex::new(None),
            refresh: RefreshSchedule::new(Instant::now()),
            options,
        }
    }

    /// Whether the client is bound to a cluster.
    pub(crate) fn is_bound(&self) -> bool {
        self.binding.chosen.is_known()
    }

    /// The state machine of the cluster, if it is not the key-value store.
    pub(crate) fn other_machine(&self) -> Option<&str> {
        self.binding.store.other_machine()
    }

    /// See [`Client::set_needs_store`](crate::Client::set_needs_store).
    pub(crate) fn set_needs_store(&self, needs_store: bool) {
        self.binding.store.set_needs_store(needs_store);
    }

    /// See [`Client::use_detours`](crate::Client::use_detours).
    pub(crate) fn use_detours(&self) {
        self.binding.detours.get_or_init(Default::default);
    }

    /// The nodes known so far.
    pub(crate) fn links(&self) -> Vec<Arc<Link>> {
        self.links.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The nodes known to be members. Until a leader has reported the members, these are all known
    /// nodes.
    pub(crate) fn members(&self) -> Vec<Arc<Link>> {
        let mut links = self.links();
        let known = self.known.borrow();
        links.retain(|link| known.members.may_include(link.addr()));
        links
    }

    /// The link to this address. Creates the link if there is none.
    pub(crate) fn link(&self, addr: &str) -> Arc<Link> {
        let find_link =
            |links: &[Arc<Link>]| links.iter().find(|link| **link.addr() == *addr).cloned();
        if let Some(link) = find_link(&self.links()) {
            return link;
        }
        let mut links = self.links.write().unwrap_or_else(PoisonError::into_inner);
        if let Some(link) = find_link(&links) {
            return link; // Another task has created it meanwhile.
        }
        let link = Arc::new(Link::new(addr, &self.options, &self.binding));
        links.push(Arc::clone(&link));
        link
    }

    /// The leader, if it is known.
    pub(crate) fn leader(&self) -> Option<Leader> {
        self.known.borrow().route.leader().cloned()
    }

    /// Notifies the receiver when the client finds another leader.
    pub(crate) fn watch(&self) -> watch::Receiver<KnownCluster> {
        self.known.subscribe()
    }

    /// Caches this leader, unless one with a higher term is known. If none is known, a lower term
    /// is accepted too, because the cluster may have been recreated.
    pub(crate) fn adopt(&self, leader: Leader) {
        self.known.send_if_modified(|known| {
            let changed = known.route.adopt(leader);
            if changed {
                self.refresh.make_due(); // The members may have changed.
            }
            changed
        });
    }

    /// Forgets this leader or relay after a failed request, unless it has already been replaced.
    pub(crate) fn suspect(&self, failed: &Leader) {
        self.known.send_if_modified(|known| {
            known.route.forget(failed);
            false
        });
    }

    /// Searches for a leader and caches it, or returns each node's error. Gives up on a node that
    /// is silent for `timeout`. Takes little longer than `limit`, unless it has to wait for another
    /// operation's search.
    pub(crate) async fn search(&self, timeout: Duration, limit: Duration) -> Result<(), Reasons> {
        let since = Instant::now();
        let mut last = loop {
            let (last, has_waited) = match self.search_lock.try_lock() {
                Ok(last) => (last, false),
                Err(_busy) => (self.search_lock.lock().await, true),
            };
            if self.known.borrow().route.leader().is_some() {
                return Ok(());
            }
            if let Some(failed) = &*last
                && since <= failed.finished_at
            {
                return Err(failed.reasons.clone());
            }
            if !has_waited {
                break last;
            }
            // The other search was cancelled, for example at its caller's deadline. Sleep in
            // proportion to the time already waited, so that a newer operation, which has more time
            // left, runs the next search.
            drop(last);
            sleep(STRAGGLER_TIMEOUT.min(since.elapsed() / 8)).await;
        };

        match self.discover_leader(timeout, Instant::now() + limit).await {
            Ok(leader) => {
                self.adopt(leader.clone());
                if !self.known.borrow().has_read_members
                    && self.refresh.try_claim(REFRESH_INTERVAL, Instant::now())
                {
                    let timeout = MEMBERS_TIMEOUT.max(since.elapsed()).min(timeout);
                    drop(Box::pin(self.fetch_members(&leader, timeout)).await);
                }
                Ok(())
            }
            Err(reasons) => {
                // Store the reasons first: the caller may drop this future during the next request.
                *last =
                    Some(FailedSearch { finished_at: Instant::now(), reasons: reasons.clone() });
                // Former members may know the current members.
                let responded = reasons.iter().any(|(_, fault)| fault.kind.is_answer());
                if responded && self.refresh.try_claim(REFRESH_INTERVAL_LEADERLESS, Instant::now())
                {
                    // Wait only briefly: this request delays the next search, and the old leader
                    // may never respond.
                    let timeout = since.elapsed().clamp(STRAGGLER_TIMEOUT, MEMBERS_TIMEOUT);
                    drop(self.configuration(timeout, Instant::now() + timeout).await);
                }
                *last =
                    Some(FailedSearch { finished_at: Instant::now(), reasons: reasons.clone() });
                Err(reasons)
            }
        }
    }

    /// The per-node errors from the last failed search. Empty while a search is running.
    pub(crate) fn last_reasons(&self) -> Reasons {
        match self.search_lock.try_lock().as_deref() {
            Ok(Some(failed)) => failed.reasons.clone(),
            Ok(None) | Err(_) => Reasons::default(),
        }
    }

    /// Searches for a new leader while the cached one is unresponsive.
    pub(crate) async fn search_other_leader(&self) {
        let Ok(_guard) = self.search_lock.try_lock() else { return };
        let timeout = self.options.attempt_timeout;
        if let Ok(leader) = self.discover_leader(timeout, Instant::now() + timeout).await {
            self.adopt(leader);
        }
    }

    /// Runs `work`, and concurrently refreshes the membership if it is due. This way, the client
    /// learns of new members before the old ones are gone.
    pub(crate) async fn refresh_members_during<T>(
        &self,
        leader: &Leader,
        mut work: impl Future<Output = T> + Unpin,
    ) -> T {
        if !self.refresh.try_claim(REFRESH_INTERVAL, Instant::now()) {
            return work.await;
        }
        let mut fetch = Box::pin(self.fetch_members(leader, self.options.attempt_timeout));
        tokio::select! {
            biased;
            output = &mut work => {
                if timeout(STRAGGLER_TIMEOUT, fetch).await.is_err() {
                    // Read them again with the next operation: the old members may soon be gone.
                    self.refresh.make_due();
                }
                output
            }
            _ = &mut fetch => work.await,
        }
    }

    /// Records the configuration index from a response. A change forces a membership refresh on the
    /// next operation.
    pub(crate) fn record_config_index(&self, as_of: u64) {
        self.refresh.record_config_index(as_of);
    }

    fn record_removed(&self, link: &Link, removed: bool) {
        if !self.options.endpoints.iter().any(|addr| **addr == **link.addr()) {
            return;
        }
        self.known.send_if_modified(|known| {
            if removed {
                known.removed.insert(Arc::clone(link.addr()));
            } else {
                known.removed.remove(link.addr());
            }
            false
        });
    }

    /// The endpoints whose nodes reported that they have been removed.
    pub(crate) fn removed_endpoints(&self) -> Vec<String> {
        let known = self.known.borrow();
        let removed = |addr: &&String| known.removed.contains(addr.as_str());
        self.options.endpoints.iter().filter(removed).cloned().collect()
    }

    /// Whether the next operation must use [`Directory::refresh_members_during`].
    pub(crate) fn must_refresh_members(&self, now: Instant) -> bool {
        self.refresh.is_due(REFRESH_INTERVAL, now)
    }

    /// Fetches the members from this leader and caches them.
    pub(crate) async fn fetch_members(
        &self,
        leader: &Leader,
        timeout: Duration,
    ) -> Result<pb::GetConfigurationResponse, Fault> {
        let (_link, response) = self.query_members(Arc::clone(&leader.link), timeout).await;
        let (configuration, _identity) = response?;
        self.record_members(&configuration);
        Ok(configuration)
    }

    /// The endpoints that do not lead to any member. Empty until a leader has reported the members.
    pub(crate) fn non_member_endpoints(&self) -> Vec<String> {
        let proxies = self.proxies();
        let is_proxy = |addr: &str| proxies.iter().any(|(link, _)| **link.addr() == *addr);
        let members = &self.known.borrow().members;
        let is_non_member = |addr: &&String| !members.may_include(addr) && !is_proxy(addr);
        self.options.endpoints.iter().filter(is_non_member).cloned().collect()
    }

    /// Caches the members' addresses. If they come from a leader whose configuration is not joint,
    /// the client forgets all other nodes except its endpoints and the current leader.
    fn record_members(&self, response: &pb::GetConfigurationResponse) {
        let addrs = response.members.iter().map(|member| &member.client_addr);
        let addrs: Vec<String> = addrs.filter(|addr| !addr.is_empty()).cloned().collect();
        if addrs.is_empty() {
            return;
        }
        for addr in &addrs {
            self.link(addr);
        }

        let is_leader_itself = response.leader_id == response.node_id;
        let mut leader_link: Option<Arc<Link>> = None;
        let mut may_forget_others = false;
        self.known.send_if_modified(|known| {
            known.has_read_members |= !response.removed;
            if is_leader_itself && known.members.update(&addrs, response.term) {
                let members = response.members.iter();
                let members = members.map(|member| (member.id, member.client_addr.clone()));
                self.binding.chosen.record_members(members.collect());
                leader_link = known.route.leader().map(|leader| Arc::clone(&leader.link));
                may_forget_others = !response.joint;
            }
            false
        });

        if may_forget_others {
            let mut links = self.links.write().unwrap_or_else(PoisonError::into_inner);
            links.retain(|link| {
                let is_this_link = |addr: &String| **addr == **link.addr();
                addrs.iter().any(is_this_link)
                    || self.options.endpoints.iter().any(is_this_link)
                    || leader_link.as_ref().is_some_and(|kept| Arc::ptr_eq(kept, link))
            });
        }
    }
}

impl KnownCluster {
    /// Whether the client knows a leader of a later term.
    pub(crate) fn supersedes(&self, leader: &Leader) -> bool {
        self.route.leader().is_some_and(|known| leader.term < known.term)
    }
}
