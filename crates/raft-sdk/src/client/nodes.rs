//! Queries nodes about themselves and the cluster.

use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::future::{join, join_all};
use raft_api::pb;
use tokio::time::Instant;

use super::{Client, DISCOVERY_TIMEOUT_MIN, NodeStatus};
use crate::attempt::{knock, query_node};
use crate::connect::Api;
use crate::identity::NodeIdentity;
use crate::link::Link;
use crate::options::capped;
use crate::retry::RetryState;
use crate::{ClientError, FailedKind, Fault};

#[doc(hidden)]
impl Client {
    /// Reads the members and their addresses, even without a leader. If several nodes respond
    /// promptly, the highest term wins. A removed node's response is used only if no other node
    /// responds, including the members that it last knew.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn get_configuration(&self) -> Result<pb::GetConfigurationResponse, ClientError> {
        self.get_configuration_within(self.shared.options.operation_timeout).await
    }

    /// Like [`Client::get_configuration`], with an explicit timeout.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn get_configuration_within(
        &self,
        timeout: Duration,
    ) -> Result<pb::GetConfigurationResponse, ClientError> {
        self.get_configuration_until(timeout, Instant::now() + capped(timeout)).await
    }

    /// Like [`Client::get_configuration_within`], but a high-latency node that is making progress
    /// has until `deadline`.
    pub(crate) async fn get_configuration_until(
        &self,
        timeout: Duration,
        deadline: Instant,
    ) -> Result<pb::GetConfigurationResponse, ClientError> {
        let mut retry = RetryState::new(&self.shared.options, timeout);
        loop {
            let timeout = retry.attempt_deadline().saturating_duration_since(Instant::now());
            match self.shared.directory.configuration(timeout, deadline).await {
                Ok(response) => return Ok(response),
                Err(reasons) => retry.reasons.renew(reasons),
            }
            if retry.reasons.are_final() {
                return Err(retry.fail(FailedKind::Rejected));
            }
            retry.back_off(FailedKind::NoCluster).await?;
        }
    }

    /// The endpoints that do not lead to any member. Empty until a leader has reported the members.
    /// The client reads only from members.
    pub fn strange_endpoints(&self) -> Vec<String> {
        self.shared.directory.non_member_endpoints()
    }

    /// The endpoints whose nodes reported that they have been removed.
    pub fn removed_endpoints(&self) -> Vec<String> {
        self.shared.directory.removed_endpoints()
    }

    /// The status of the node at this address.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn status(&self, addr: &str) -> NodeStatus {
        let timeout = self.shared.options.attempt_timeout;
        fetch_status(&self.shared.directory.link(addr), timeout, pb::StatusRequest::default()).await
    }

    /// The node's status, including latency histograms for each write stage.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn status_with_stages(&self, addr: &str) -> NodeStatus {
        let timeout = self.shared.options.attempt_timeout;
        let request = pb::StatusRequest { stages: true };
        fetch_status(&self.shared.directory.link(addr), timeout, request).await
    }

    /// Whether the client rejected the certificate of the last node at this address.
    pub fn distrusts(&self, addr: &str) -> bool {
        self.shared.directory.link(addr).is_untrusted()
    }

    /// The error for a rejected request to the key-value store, if the cluster has another state
    /// machine.
    pub(crate) fn missing_store_error(&self) -> Option<ClientError> {
        let fault = Fault::state_machine_mismatch(self.shared.directory.other_machine()?);
        Some(ClientError::rejection(FailedKind::Rejected, fault))
    }

    /// The identity of the node at this address: its process and its cluster.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn identity(&self, addr: &str) -> Result<NodeIdentity, Fault> {
        let link = self.shared.directory.link(addr);
        let since = Instant::now();
        let request = async {
            let connection = link.any_connection().await?;
            let identity = link.identity_since(since, &connection).await?;
            Ok(NodeIdentity::clone(&identity))
        };
        link.with_idle_timeout(self.shared.options.attempt_timeout, request).await
    }

    /// Measures the round-trip time of a request to the node at this address. The request is an
    /// invalid write, which the node rejects immediately.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn knock(&self, addr: &str) -> Result<Duration, Fault> {
        knock(&self.shared.directory.link(addr), self.shared.options.attempt_timeout).await
    }

    /// Sends the cheapest request to the leader or its relay. `None` if the client knows neither.
    pub async fn ping_leader(&self) -> Option<Result<(), Fault>> {
        let leader = self.shared.directory.route()?;
        let call = async |mut api: Api| api.get_leader(pb::GetLeaderRequest {}).await;
        Some(query_node(&leader.link, self.shared.options.attempt_timeout, call).await.map(drop))
    }

    /// The status of all known nodes, in discovery order. Once the leader is found, the list
    /// includes all members and no endpoints of former members. A member reachable only through an
    /// endpoint, such as a load balancer, is listed under that endpoint's address.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it changes nothing in the cluster.
    pub async fn status_all(&self) -> Vec<NodeStatus> {
        let timeout = self.shared.options.attempt_timeout.max(DISCOVERY_TIMEOUT_MIN);
        let status = |link| fetch_status(link, timeout, pb::StatusRequest::default());
        let mut members = self.shared.directory.members();
        let mut proxies = self.shared.directory.proxies();
        proxies.retain(|(_, advertised_addr)| {
            members.iter().any(|member| **member.addr() == **advertised_addr)
        });
        members.retain(|member| proxies.iter().all(|(link, _)| link.addr() != member.addr()));
        let (mut nodes, others) = join(
            join_all(members.iter().map(|link| status(link))),
            join_all(proxies.iter().map(|(link, _)| status(link))),
        )
        .await;

        // A response through a proxy replaces the error from the member's own address.
        for (other, (link, _)) in others.into_iter().zip(&proxies) {
            if other.status.is_err() {
                continue;
            }
            // A new connection may have reached a different node.
            let advertised_addr = link.proxy_target();
            let is_unreachable_target = |node: &&mut NodeStatus| {
                node.status.is_err() && Some(&node.addr) == advertised_addr.as_ref()
            };
            if let Some(node) = nodes.iter_mut().find(is_unreachable_target) {
                *node = other;
            }
        }
        nodes
    }
}

fn fetch_status(
    link: &Link,
    timeout: Duration,
    request: pb::StatusRequest,
) -> BoxFuture<'_, NodeStatus> {
    Box::pin(async move {
        let started_at = Instant::now();
        let call = async |mut api: Api| api.status(request).await;
        let status = query_node(link, timeout, call).await;
        NodeStatus { addr: link.addr().to_string(), status, round_trip: started_at.elapsed() }
    })
}
