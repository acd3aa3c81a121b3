//! Background tasks that concern this node's membership.
//!
//! The node publishes its name and addresses in the log if the other members cannot find them in
//! their cluster files. A node with etcd's flags also updates its cluster file, and stops after its
//! removal.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use raft_api::cluster::NodeConfig;
use raft_api::contact::MemberRecord;
use raft_core::RoleName;
use raft_etcd::flags::{Flags, keep_etcd_out};
use raft_etcd::{ChangeKind, ClusterMembers, MemberChange, MemberError};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{ServerBuilder, claims};
use crate::service::{ServiceContext, members};

/// The pause before a member publishes again, or asks whether its removal is committed.
const PAUSE: Duration = Duration::from_millis(200);

/// Starts the tasks that this node needs. They end when the result is dropped.
pub(super) fn spawn(
    options: &ServerBuilder,
    node: &NodeConfig,
    context: &ServiceContext,
    stop: &CancellationToken,
) -> JoinSet<()> {
    let config = &options.config;
    let flags = options.etcd_flags.as_ref();
    let NodeConfig { id, peer, client, http, .. } = node.clone();
    let urls = flags.map(|flags| flags.own_urls()).unwrap_or_default();
    let own = MemberRecord { peer, client, http, name: config.node_name(id), ..urls };
    let announces = flags.is_some() || config.has_announced_addresses();

    let mut tasks = JoinSet::new();
    tasks.spawn(claims::exit_when_claimed(context.clone(), own.peer.clone(), flags.is_some()));
    tasks.spawn(publish(context.clone(), own, announces));
    if let Some(flags) = flags {
        let keep_out = |dir| flags.set_restored_aside().and_then(|()| keep_etcd_out(dir));
        if let Some(Err(error)) = config.path.parent().map(keep_out) {
            tracing::warn!(node = %id, %error, "could not create the link that keeps etcd out of the data directory");
        }
        tasks.spawn(log_elections(context.clone()));
        tasks.spawn(update_cluster_file(context.clone(), Arc::clone(flags)));
        tasks.spawn(stop_after_removal(context.clone(), stop.clone()));
    }
    tasks
}

/// Asks the leader to write the name and the addresses of this member into the log, so that every
/// member knows them while this member is down. If `announces` is false, the node asks only if it
/// was added through etcd's API.
async fn publish(context: ServiceContext, own: MemberRecord, announces: bool) {
    let id = context.node.id;
    let mut view = context.handle.watch();
    let change = MemberChange::new(ChangeKind::Publish, id.0, own);
    let mut is_logged = !announces;
    loop {
        let takes_part =
            view.wait_for(|now| now.is_member && !now.has_lost_data && now.leader.is_some());
        if takes_part.await.is_err() {
            return;
        }
        let Some(status) = context.handle.status().await else { return };
        let recorded = MemberRecord::of(&status.membership, id);
        // etcd's API adds a member with URLs for peers, but without a name.
        let was_added_without_name = recorded.name.is_empty() && !recorded.peer_urls.is_empty();
        let is_awaited = recorded.wants_vote || was_added_without_name;
        if (announces || is_awaited)
            && members::published(&status.membership, id, &change.record) != recorded
        {
            let deadline = Instant::now() + members::CHANGE_TIMEOUT;
            if members::change(&context, &change, deadline).await == Err(MemberError::InvalidUrls) {
                tracing::error!(node = %id, "the name and the URLs of this member are too long for the log");
                return;
            }
            drop(timeout(PAUSE, view.changed()).await);
            continue;
        }
        if !is_logged {
            is_logged = true;
            // Programs look for etcd's words in this line.
            tracing::info!(node = %id, "published this member: ready to serve client requests");
        }
        if view.changed().await.is_err() {
            return;
        }
    }
}

/// Logs each election that this node wins, in the words that programs look for in etcd's log.
async fn log_elections(context: ServiceContext) {
    let id = context.node.id;
    let mut view = context.handle.watch();
    let mut logged = None;
    loop {
        let won = view.wait_for(|now| now.role == RoleName::Leader && Some(now.term) != logged);
        let Ok(term) = won.await.map(|now| now.term) else { return };
        tracing::info!(node = %id, "{id} became leader at term {}", term.0);
        logged = Some(term);
    }
}

/// Keeps the nodes in the cluster file equal to the members, for the programs that read the file.
async fn update_cluster_file(context: ServiceContext, flags: Arc<Flags>) {
    let id = context.node.id;
    let mut view = context.handle.watch();
    let mut written = None;
    loop {
        let changed = view.wait_for(|now| now.is_member && Some(now.members_as_of) != written);
        let Ok(as_of) = changed.await.map(|now| now.members_as_of) else { return };
        written = Some(as_of);
        let Some(status) = context.handle.status().await else { return };
        let cluster = members::describe(&context, &status.membership);
        let flags = Arc::clone(&flags);
        if let Ok(Err(failure)) =
            spawn_blocking(move || flags.update_cluster_file(&cluster, id)).await
        {
            tracing::warn!(node = %id, error = failure.error, "the cluster file keeps the former members");
        }
    }
}

/// Stops the node when another member confirms its removal. The node's own log cannot decide: it lacks a
/// removal that the node has missed, and a new member receives earlier configurations without itself.
async fn stop_after_removal(context: ServiceContext, stop: CancellationToken) {
    let node = &context.node;
    let mut view = context.handle.watch();
    let excludes_node = |cluster: ClusterMembers| {
        let own_cluster_id = node.identity.probable_cluster_id();
        let is_id_unknown = own_cluster_id == 0;
        let is_own_cluster = cluster.cluster == node.config.name
            && (is_id_unknown || cluster.cluster_id == own_cluster_id);
        cluster.is_current && is_own_cluster && cluster.members.iter().all(|it| it.id != node.id.0)
    };
    loop {
        let in_doubt = view.wait_for(|now| now.removed || now.leader.is_none());
        let Ok(seems_removed) = in_doubt.await.map(|now| now.removed) else { return };
        sleep(if seems_removed { PAUSE } else { node.config.raft.election_timeout.min() }).await;
        let now = context.handle.view();
        if !now.removed && now.leader.is_some() {
            continue;
        }

        let known =
            node.address_book.members().into_iter().chain(node.config.nodes.iter().map(|it| it.id));
        let others: BTreeSet<_> = known.filter(|&id| id != node.id).collect();
        let addresses: Vec<_> =
            others.into_iter().flat_map(|id| node.address_book.peer_addresses(id)).collect();
        if members::ask(&node.config, &node.security, &addresses).await.is_ok_and(excludes_node) {
            tracing::warn!(
                node = %node.id,
                "this member was removed from the cluster: stopping. It can join again only with an empty data directory"
            );
            stop.cancel();
            return;
        }
    }
}
