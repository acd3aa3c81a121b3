//! etcd's membership API, served by any node.
//!
//! A node forwards each change to the leader's peer port. The leader turns it into an ordinary
//! configuration change.

mod discovery;
mod plan;
#[cfg(test)]
mod tests;

use std::future::poll_fn;
use std::time::Duration;

use prost::Message as _;
use raft_api::etcd::Member;
use raft_api::pb::{ChangeResponse, ChangedMembers, MemberChange, MemberError, MemberRecord};
use raft_core::{Index, Membership, MembershipChange, MembershipRefusal, NodeId, RoleName};
use raft_etcd::WriteDeadline;
use raft_replica::{PeerStatus, Refused, Status};
use raft_rpc::BidiStream;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tonic::codegen::http::uri::PathAndQuery;

pub(crate) use self::discovery::{confirms_removal, describe, fetch_members};
pub(super) use self::discovery::{fetch_from, fetch_timeout, serve_list};
pub(crate) use self::plan::published;
use super::{ServiceContext, leader_channel, peer};
use crate::handle::RequestError;

/// The timeout for a background change, after which the node retries.
pub(crate) const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);

/// The delay before retrying a rejected change, and the interval for polling the followers.
const RETRY_DELAY: Duration = Duration::from_millis(10);

/// The maximum size of a member list response.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

/// Lists the members of a configuration. As in etcd, a member has no name until it has started.
pub(super) fn list(context: &ServiceContext, membership: &Membership) -> Vec<Member> {
    let node = &context.node;
    let peer_scheme = node.config.tls.peer_scheme();
    let client_scheme = node.config.tls.client_scheme();
    let urls = |given: Vec<String>, scheme: &str, address: &str| {
        let is_derived = given.is_empty() && !address.is_empty();
        if is_derived { vec![format!("{scheme}://{address}")] } else { given }
    };
    let member = |id: NodeId| {
        let MemberRecord { mut peer, client, mut name, peer_urls, client_urls, wants_vote, .. } =
            MemberRecord::of(membership, id);
        if peer.is_empty() {
            peer = node.config.node(id).map_or_default(|listed| listed.peer.clone());
        }
        // A member added through the etcd API is considered started once it has published its
        // addresses.
        let is_unstarted = client.is_empty() && !peer_urls.is_empty();
        let client =
            if is_unstarted { String::new() } else { node.address_book.client_address(id) };
        if name.is_empty() && !client.is_empty() {
            name = node.config.node_name(id);
        }
        // The members may have restarted with TLS since the URLs were written.
        let peer_urls =
            peer_urls.iter().map(|url| url.replace("http://", &format!("{peer_scheme}://")));
        Member {
            id: id.0,
            name,
            peer_ur_ls: urls(peer_urls.collect(), peer_scheme, &peer),
            client_ur_ls: urls(client_urls, client_scheme, &client),
            is_learner: !membership.is_voter(id) && !wants_vote,
        }
    };
    membership.members().into_iter().map(member).collect()
}

/// Performs a change on the leader. It is only retried as long as no leader has accepted it.
pub(crate) async fn change(
    context: &ServiceContext,
    change: &MemberChange,
    deadline: WriteDeadline,
) -> Result<ChangedMembers, MemberError> {
    plan::check(change)?;
    let mut view = context.handle.watch();
    loop {
        let current_view = *view.borrow_and_update();
        let attempt = async {
            match current_view.leader {
                Some(_) if deadline.send <= Instant::now() => Err(MemberError::TimedOut),
                Some(leader) if leader == context.node.id => {
                    change_as_leader(context, change).await
                }
                Some(leader) => forward(context, leader, change, deadline.send).await,
                None if current_view.is_removed() => Err(MemberError::Stopped),
                None => Err(MemberError::NoLeader),
            }
        };
        match timeout_at(deadline.response, Box::pin(attempt)).await {
            Ok(Err(MemberError::NoLeader)) if Instant::now() + RETRY_DELAY < deadline.send => {
                drop(timeout(RETRY_DELAY, view.changed()).await);
            }
            Ok(Err(MemberError::NoLeader)) if current_view.leader.is_some() => {
                return Err(MemberError::TimedOut);
            }
            Ok(result) => return result,
            Err(_elapsed) => return Err(MemberError::TimedOut),
        }
    }
}

async fn forward(
    context: &ServiceContext,
    leader: NodeId,
    change: &MemberChange,
    send_deadline: Instant,
) -> Result<ChangedMembers, MemberError> {
    // On a fresh connection, a failure shows whether the leader may have received the change.
    let connecting = leader_channel::connect_to_peer_port(context, leader);
    let channel = timeout_at(send_deadline, connecting).await.or(Err(MemberError::TimedOut))?;
    let channel = channel.ok_or(MemberError::NoLeader)?;
    let path = PathAndQuery::from_static(peer::CHANGE_MEMBERS);
    let response: ChangeResponse =
        channel.unary(path, change, RESPONSE_BYTES_MAX).await.or(Err(MemberError::TimedOut))?;
    let error = response.error();
    response.changed.ok_or(error)
}

/// Serves a change forwarded by another member, which cancels the call at its client's deadline.
pub(super) async fn serve_change(context: ServiceContext, mut stream: BidiStream) {
    let message = stream.message().await.and_then(Result::ok);
    let attempt = async {
        let change = message.and_then(|message| MemberChange::decode(message).ok());
        let change = change.ok_or(MemberError::InvalidUrls)?;
        plan::check(&change)?;
        change_as_leader(&context, &change).await
    };
    let result = tokio::select! {
        result = Box::pin(attempt) => result,
        () = poll_fn(|task| stream.poll_reset(task)) => return,
    };
    stream.put(&match result {
        Ok(changed) => ChangeResponse { changed: Some(changed), ..ChangeResponse::default() },
        Err(error) => ChangeResponse { changed: None, error: error.into() },
    });
    stream.finish(Ok(())).await;
}

/// Tries a change once.
async fn change_as_leader(
    context: &ServiceContext,
    change: &MemberChange,
) -> Result<ChangedMembers, MemberError> {
    let status = committed_status(context).await.filter(|status| status.role == RoleName::Leader);
    let Status { membership: current, commit, .. } = status.ok_or(MemberError::NoLeader)?;
    let (id, mut target) = plan::target(change, &current, &list(context, &current), commit)?;
    if target.voters != current.voters {
        let promoted = target.voters.difference(&current.voters).next().copied();
        await_voters(context, &target, promoted, commit).await?;
    }
    let changed = ChangedMembers { id: id.0, members: list(context, &target) };
    // The request contains only the member records that change. The other members then keep their
    // records, which may have changed in the meantime.
    target.records.retain(|&id, member| member.contact != current.contact(id));
    let request = MembershipChange { target, from: Some(current), ..MembershipChange::default() };
    context
        .handle
        .change_membership(request)
        .await
        .map(|_done| changed)
        .map_err(|error| to_member_error(&error))
}

/// Returns the node's status if its configuration is committed, and includes all changes that
/// completed before this call.
pub(super) async fn committed_status(context: &ServiceContext) -> Option<Status> {
    let handle = &context.handle;
    handle.catch_up().await.ok()?;
    let status = handle.status().await?;
    let is_committed = handle.view().members_as_of <= status.commit;
    (is_committed && !status.membership.is_joint()).then_some(status)
}

/// Waits for fresh responses from a quorum of `target`, and for a promoted learner to replicate up
/// to `commit`. The core accepts older responses, so it would count a member that has just failed.
async fn await_voters(
    context: &ServiceContext,
    target: &Membership,
    promoted: Option<NodeId>,
    commit: Index,
) -> Result<(), MemberError> {
    let started_at = Instant::now();
    let limit = context.election_timeout();
    let since_last_response =
        |peer: &PeerStatus| Duration::from_millis(peer.heard_ms.saturating_add(1));
    loop {
        let elapsed = started_at.elapsed();
        let status = context.handle.status().await.filter(|status| status.role == RoleName::Leader);
        let Status { id: me, peers, .. } = status.ok_or(MemberError::NoLeader)?;
        let has_responded = |peer: &&PeerStatus| {
            target.voters.contains(&peer.id) && since_last_response(peer) < elapsed
        };
        let count =
            peers.iter().filter(has_responded).count() + usize::from(target.voters.contains(&me));
        let learner = peers.iter().find(|peer| Some(peer.id) == promoted);
        let error = match learner {
            // Fail fast, because callers retry a promotion with short timeouts until the learner is
            // running.
            Some(peer) if peer.matched == Index(0) || limit < since_last_response(peer) => {
                return Err(MemberError::NotInSync);
            }
            Some(peer) if peer.matched < commit || !has_responded(&peer) => MemberError::NotInSync,
            _ if 2 * count <= target.voters.len() => MemberError::Unhealthy,
            _ => return Ok(()),
        };
        if limit <= elapsed {
            return Err(error);
        }
        sleep(RETRY_DELAY).await;
    }
}

fn to_member_error(error: &RequestError) -> MemberError {
    match error {
        RequestError::Replica(Refused::Membership(reason)) => match reason {
            MembershipRefusal::Senseless => MemberError::LastVoter,
            MembershipRefusal::TooMany => MemberError::TooMany,
            MembershipRefusal::Unreachable => MemberError::Unhealthy,
            MembershipRefusal::Behind { .. } => MemberError::NotInSync,
            MembershipRefusal::Disqualified { .. } => MemberError::DiskTooSmall,
            MembershipRefusal::TooEarly
            | MembershipRefusal::InProgress
            | MembershipRefusal::Changed => MemberError::NoLeader,
        },
        RequestError::Replica(
            Refused::NotLeader { .. } | Refused::Transferring { .. } | Refused::Overloaded,
        )
        | RequestError::Stopping => MemberError::NoLeader,
        _ => MemberError::TimedOut,
    }
}
