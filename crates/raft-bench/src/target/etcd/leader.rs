//! Cluster and leader discovery for etcd.

use std::sync::atomic::Ordering;
use std::time::Duration;

use chaos_files::load_report::Cluster;
use futures_util::future::join_all;
use raft_api::etcd as wire;
use raft_sdk::{ClientError, Failed, FailedKind, Fault, FaultCause, FaultKind, ReadFrom, Reasons};
use tokio::time::{Instant, sleep};

use super::Etcd;
use super::endpoint::Endpoint;
use crate::measure::outages::LeaderTerm;
use crate::target::CONNECT_CONCURRENCY;

/// Interval between discovery attempts while the cluster is unavailable.
const DISCOVERY_INTERVAL: Duration = Duration::from_millis(100);

/// Timeout for the first discovery attempt. It doubles each time, to allow for WAN latency and slow
/// logins.
const INITIAL_DISCOVERY_TIMEOUT: Duration = Duration::from_secs(1);

/// The latest known term, its leader, and the member numbering.
#[derive(Debug)]
pub(super) struct KnownLeader {
    /// The leader is 0 if its member is unknown.
    latest: LeaderTerm,
    /// Reports number the members from 1, and `ids[n - 1]` is member `n`'s etcd ID. The endpoints
    /// come first, and have ID 0 until they respond. Other members follow in the order in which
    /// they became leader.
    ids: Vec<u64>,
    endpoints: usize,
}

impl KnownLeader {
    pub(super) fn new(endpoints: usize) -> Self {
        Self { latest: LeaderTerm::UNKNOWN, ids: vec![0; endpoints], endpoints }
    }

    /// The position of the leader among the endpoints, if it is there.
    pub(super) fn position(&self) -> Option<usize> {
        let position = usize::try_from(self.latest.leader).ok()?.checked_sub(1)?;
        (position < self.endpoints).then_some(position)
    }

    /// The number of the member with this ID. ID 0 means an unknown member, and maps to 0.
    fn member_number(&mut self, id: u64) -> u64 {
        if id == 0 {
            return 0;
        }
        let position = self.ids.iter().position(|known| *known == id).unwrap_or_else(|| {
            self.ids.push(id);
            self.ids.len() - 1
        });
        position as u64 + 1
    }
}

/// What a member reports about itself and its cluster.
struct MemberView {
    cluster: u64,
    id: u64,
    /// The leader's ID. 0 if the user is not permitted to query it.
    leader: u64,
    /// The leader's term. 0 if the member knows that it has no leader.
    term: u64,
    version: String,
}

impl Endpoint {
    async fn view(&self, deadline: Instant) -> Result<MemberView, Fault> {
        match self.status(deadline).await {
            Ok(status) => Ok(MemberView {
                cluster: status.header.unwrap_or_default().cluster_id,
                id: status.header.unwrap_or_default().member_id,
                leader: status.leader,
                term: if status.leader == 0 { 0 } else { status.raft_term },
                version: status.version,
            }),
            Err(error) if error.fault.cause == Some(FaultCause::Denied) => {
                let members = self.members(deadline).await.map_err(|error| error.fault)?;
                let header = members.header.unwrap_or_default();
                Ok(MemberView {
                    cluster: header.cluster_id,
                    id: header.member_id,
                    leader: 0,
                    term: header.raft_term,
                    version: String::new(),
                })
            }
            Err(error) => Err(error.fault),
        }
    }
}

impl Etcd {
    /// Finds the leader and opens all connections that the workload needs.
    pub(crate) async fn ready(&self, timeout: Duration) -> Result<Cluster, ClientError> {
        let mut cluster = self.discover(timeout).await?;
        let endpoint = &self.shared.endpoints[self.current()];
        if let Ok(list) = endpoint.members(Instant::now() + timeout).await {
            cluster.nodes = list.members.len();
        }
        self.check_readers()?;
        self.connect_all()
            .await
            .map_err(|reasons| failed(FailedKind::NoCluster, timeout, reasons))?;
        Ok(cluster)
    }

    /// Whether the leader is known, and is among the endpoints.
    pub(crate) fn reaches_leader(&self) -> bool {
        self.shared.known.lock().position().is_some()
    }

    async fn discover(&self, timeout: Duration) -> Result<Cluster, ClientError> {
        let deadline = Instant::now() + timeout;
        let mut reasons = Reasons::default();
        let mut attempt_timeout = INITIAL_DISCOVERY_TIMEOUT;
        loop {
            let faults =
                match self.discover_once(deadline.min(Instant::now() + attempt_timeout)).await {
                    Ok(cluster) => return Ok(cluster),
                    Err(faults) => faults,
                };
            let mut newer = Reasons::default();
            for (endpoint, fault) in self.shared.endpoints.iter().zip(faults) {
                newer.add(&endpoint.addr, endpoint.explain(fault).await);
            }
            reasons.renew(newer);
            if reasons.are_final() {
                return Err(failed(FailedKind::Rejected, timeout, reasons));
            }
            if deadline <= Instant::now() {
                let has_response = reasons.iter().any(|(_, fault)| fault.kind.is_answer());
                let kind = if has_response { FailedKind::NoLeader } else { FailedKind::NoCluster };
                return Err(failed(kind, timeout, reasons));
            }
            attempt_timeout = timeout.min(attempt_timeout * 2);
            sleep(DISCOVERY_INTERVAL).await;
        }
    }

    /// Queries every endpoint for the leader. If none reports one, or if they belong to different
    /// clusters, returns each endpoint's error.
    async fn discover_once(&self, deadline: Instant) -> Result<Cluster, Vec<Fault>> {
        // Query concurrently, so that an unresponsive node does not use up the others' time.
        let endpoints = &self.shared.endpoints;
        let views = join_all(endpoints.iter().map(|endpoint| endpoint.view(deadline))).await;
        let responses =
            || views.iter().enumerate().filter_map(|(at, view)| Some((at, view.as_ref().ok()?)));
        let newest =
            responses().filter(|(_, view)| view.term > 0).max_by_key(|(_, view)| view.term);
        let Some((source, newest)) = newest else {
            let no_leader = || Fault::new(FaultKind::NotLeader, "it has no leader");
            return Err(views
                .into_iter()
                .map(|view| view.err().unwrap_or_else(no_leader))
                .collect());
        };
        if responses().any(|(_, view)| view.cluster != newest.cluster) {
            let faults = views.into_iter().map(|view| match view {
                Ok(view) => {
                    let detail = format!("it belongs to cluster {:x}", view.cluster);
                    Fault::new(FaultKind::Rejected, detail).with_cause(FaultCause::OtherName)
                }
                Err(fault) => fault,
            });
            return Err(faults.collect());
        }

        let mut known = self.shared.known.lock();
        for (position, view) in responses() {
            known.ids[position] = view.id;
        }
        let leader = known.member_number(newest.leader);
        known.latest = LeaderTerm { leader, term: newest.term };
        let responsive_leader = known.position().filter(|position| views[*position].is_ok());
        drop(known);
        self.shared.current.store(responsive_leader.unwrap_or(source), Ordering::Relaxed);
        Ok(Cluster {
            name: format!("etcd {}", newest.version).trim_end().to_owned(),
            nodes: endpoints.len(),
            up: responses().count(),
            leader,
            term: newest.term,
            debug_build: false,
        })
    }

    /// Rejects follower reads if the client has no follower to send them to.
    fn check_readers(&self) -> Result<(), ClientError> {
        if self.reads.from != ReadFrom::Followers {
            return Ok(());
        }
        let reason = if !self.shared.known.lock().latest.has_leader() {
            "--read-from follower requires the root user, because etcd reports the leader only to \
             root"
        } else if self.reaches_leader() && self.shared.endpoints.len() == 1 {
            "--read-from follower needs the address of a follower, but the only endpoint is the leader"
        } else {
            return Ok(());
        };
        let mut reasons = Reasons::default();
        reasons.add(&"this client".into(), Fault::new(FaultKind::Invalid, reason));
        Err(failed(FailedKind::OutOfBounds, Duration::ZERO, reasons))
    }

    /// Opens the connections that the workload needs. Only the current endpoint must accept them.
    async fn connect_all(&self) -> Result<(), Reasons> {
        let clients: Vec<usize> = (0..self.connections()).collect();
        for (position, endpoint) in self.shared.endpoints.iter().enumerate() {
            let is_current = position == self.current();
            if !is_current && self.reads.from == ReadFrom::Leader {
                continue;
            }
            for batch in clients.chunks(CONNECT_CONCURRENCY) {
                let opened = join_all(batch.iter().map(|client| endpoint.connect(*client))).await;
                let Some(fault) = opened.into_iter().find_map(Result::err) else { continue };
                if !is_current {
                    break;
                }
                let mut reasons = Reasons::default();
                reasons.add(&endpoint.addr, fault);
                return Err(reasons);
            }
        }
        Ok(())
    }

    /// Measures the round-trip time with a request that the node serves locally.
    pub(crate) async fn round_trip(&self) -> Result<(), String> {
        let deadline = Instant::now() + self.shared.options.attempt_timeout;
        match self.shared.endpoints[self.current()].status(deadline).await {
            Err(error) if !error.fault.kind.is_answer() => Err(error.fault.to_string()),
            _ => Ok(()),
        }
    }

    /// The leader for a response's term. Rediscovers it if the term is new.
    pub(super) async fn leader_for(
        &self,
        header: Option<wire::ResponseHeader>,
    ) -> Option<LeaderTerm> {
        let term = header?.raft_term;
        {
            let mut known = self.shared.known.lock();
            if term <= known.latest.term {
                // Another worker may still be searching for the leader of this term.
                return Some(LeaderTerm { term, ..known.latest });
            }
            known.latest = LeaderTerm { leader: 0, term };
        }
        let deadline = Instant::now() + self.shared.options.attempt_timeout;
        let Cluster { leader, term, .. } = Box::pin(self.discover_once(deadline)).await.ok()?;
        Some(LeaderTerm { leader, term })
    }
}

fn failed(kind: FailedKind, after: Duration, reasons: Reasons) -> ClientError {
    ClientError::Failed(Failed::new(kind, after, reasons))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_outside_the_endpoints_gets_its_own_number() {
        let mut known = KnownLeader::new(2);
        known.ids[1] = 77;
        assert_eq!([77, 99, 55, 99, 0].map(|id| known.member_number(id)), [2, 3, 4, 3, 0]);
        let positions = [0, 2, 3].map(|leader| {
            known.latest.leader = leader;
            known.position()
        });
        assert_eq!(positions, [None, Some(1), None]);
    }
}
