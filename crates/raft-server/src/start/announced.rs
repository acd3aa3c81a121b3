//! The tasks of a member whose name and addresses the other members do not find in their files.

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
    let (config, flags) = (&options.config, options.etcd_flags.as_ref());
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

/// Lets the leader write the name and the addresses of this member into the log. Then every member knows
/// them while this member is down. Unless the node `announces` them, it does so only after etcd's API has
/// added it.
async fn publish(context: ServiceContext, own: MemberRecord, announces: bool) {
    let (id, mut view) = (context.node.id, context.handle.watch());
    let change = MemberChange::new(ChangeKind::Publish, id.0, own);
    let mut is_logged = !announces;
    loop {
        let takes_part =
            view.wait_for(|now| now.is_member && !now.has_lost_data && now.leader.is_some());
        if takes_part.await.is_err() {
            return;
        }
        let Some(status) = context.handle.status().await else { return };
        let present = MemberRecord::of(&status.membership, id);
        let is_awaited =
            present.wants_vote || present.name.is_empty() && !present.peer_urls.is_empty();
        if (announces || is_awaited)
            && members::published(&status.membership, id, &change.record) != present
        {
            let until = Instant::now() + members::CHANGE_TIMEOUT;
            if members::change(&context, &change, until).await == Err(MemberError::InvalidUrls) {
                tracing::error!(node = %id, "the name and the URLs of this member are too long for the log");
                return;
            }
            drop(timeout(PAUSE, view.changed()).await);
            continue;
        }
        if !std::mem::replace(&mut is_logged, true) {
            // Programs look for etcd's words in this line.
            tracing::info!(node = %id, "published this member: ready to serve client requests");
        }
        if view.changed().await.is_err() {
            return;
        }
    }
}

/// Logs the line of etcd in which programs find the leader.
async fn log_elections(context: ServiceContext) {
    let (id, mut view, mut logged) = (context.node.id, context.handle.watch(), None);
    loop {
        let won = view.wait_for(|now| now.role == RoleName::Leader && Some(now.term) != logged);
        let Ok(term) = won.await.map(|now| now.term) else { return };
        tracing::info!(node = %id, "{id} became leader at term {}", term.0);
        logged = Some(term);
    }
}

/// Keeps the nodes in the cluster file equal to the members, for the programs that read the file.
async fn update_cluster_file(context: ServiceContext, flags: Arc<Flags>) {
    let (id, mut view, mut written) = (context.node.id, context.handle.watch(), None);
    loop {
        let changed = view.wait_for(|now| now.is_member && Some(now.members_as_of) != written);
        let Ok(as_of) = changed.await.map(|now| now.members_as_of) else { return };
        written = Some(as_of);
        let Some(status) = context.handle.status().await else { return };
        let (cluster, flags) =
            (members::describe(&context, &status.membership), Arc::clone(&flags));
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
    let (node, mut view) = (&context.node, context.handle.watch());
    let excludes_node = |cluster: ClusterMembers| {
        let is_own_cluster = cluster.cluster == node.config.name
            && [0, cluster.cluster_id].contains(&node.identity.probable_cluster_id());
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
            return stop.cancel();
        }
    }
}
