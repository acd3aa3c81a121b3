//! Background membership tasks.
//!
//! The node publishes its name and addresses in the log if the other members cannot find them in
//! their cluster files. A node with etcd's flags also updates its cluster file, and stops after its
//! removal.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use raft_admin::flags::{Flags, keep_etcd_out};
use raft_api::pb::{ChangeKind, MemberChange, MemberError, MemberRecord};
use raft_config::NodeConfig;
use raft_core::RoleName;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{ServerBuilder, claims};
use crate::service::{ServiceContext, members};

/// The delay before republishing, or before checking whether a removal is committed.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Spawns the tasks that this node needs. Dropping the result aborts them.
pub(super) fn spawn(
    options: &ServerBuilder,
    node: &NodeConfig,
    context: &ServiceContext,
    stop: &CancellationToken,
) -> JoinSet<()> {
    let config = &options.config;
    let flags = options.etcd_flags.as_ref();
    let NodeConfig { id, peer, client, http, .. } = node.clone();
    let urls = flags.map_or_default(|flags| flags.own_urls());
    let own_record = MemberRecord { peer, client, http, name: config.node_name(id), ..urls };
    let announces = flags.is_some() || config.has_announced_addresses();

    let mut tasks = JoinSet::new();
    tasks.spawn(claims::exit_when_claimed(
        context.clone(),
        own_record.peer.clone(),
        flags.is_some(),
    ));
    tasks.spawn(publish(context.clone(), own_record, announces));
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

/// Publishes this member's name and addresses through the Raft log, so that every member knows them
/// even while it is down. If `announces` is false, does so only if the member was added through the
/// etcd API.
async fn publish(context: ServiceContext, own_record: MemberRecord, announces: bool) {
    let id = context.node.id;
    let mut view = context.handle.watch();
    let change = MemberChange::new(ChangeKind::Publish, id.0, own_record);
    let mut is_logged = !announces;
    loop {
        let active = view.wait_for(|current| {
            current.is_member() && !current.is_in_doubt() && current.leader.is_some()
        });
        if active.await.is_err() {
            return;
        }
        let Some(status) = context.handle.status().await else { return };
        let recorded = MemberRecord::of(&status.membership, id);
        // The etcd API adds a member with peer URLs, but without a name.
        let was_added_without_name = recorded.name.is_empty() && !recorded.peer_urls.is_empty();
        if (announces || was_added_without_name)
            && members::published(&status.membership, id, change.record()) != recorded
        {
            let deadline = Instant::now() + members::CHANGE_TIMEOUT;
            let changed = members::change(&context, &change, deadline.into()).await;
            if changed == Err(MemberError::InvalidUrls) {
                tracing::error!(node = %id, "this member's name and URLs are too long for the Raft log");
                return;
            }
            drop(timeout(RETRY_DELAY, view.changed()).await);
            continue;
        }
        if !is_logged {
            is_logged = true;
            // Tools match on etcd's wording in this line.
            tracing::info!(node = %id, "published this member: ready to serve client requests");
        }
        if view.changed().await.is_err() {
            return;
        }
    }
}

/// Logs each election that this node wins, in the wording that tools expect from etcd.
async fn log_elections(context: ServiceContext) {
    let id = context.node.id;
    let mut view = context.handle.watch();
    let mut logged = None;
    loop {
        let won = view
            .wait_for(|current| current.role == RoleName::Leader && Some(current.term) != logged);
        let Ok(term) = won.await.map(|current| current.term) else { return };
        tracing::info!(node = %id, "{id} became leader at term {}", term.0);
        logged = Some(term);
    }
}

/// Keeps the cluster file in sync with the membership, for tools that read it.
async fn update_cluster_file(context: ServiceContext, flags: Arc<Flags>) {
    let id = context.node.id;
    let mut view = context.handle.watch();
    let mut written = None;
    loop {
        let changed =
            view.wait_for(|current| current.is_member() && Some(current.members_as_of) != written);
        let Ok(as_of) = changed.await.map(|current| current.members_as_of) else { return };
        written = Some(as_of);
        let Some(status) = context.handle.status().await else { return };
        let cluster = members::describe(&context, &status.membership);
        let flags = Arc::clone(&flags);
        if let Ok(Err(failure)) =
            spawn_blocking(move || flags.update_cluster_file(&cluster, id)).await
        {
            tracing::warn!(node = %id, error = failure.error, "could not update the members in the cluster file");
        }
    }
}

/// Stops the node once another member confirms its removal.
async fn stop_after_removal(context: ServiceContext, stop: CancellationToken) {
    let node = &context.node;
    let mut view = context.handle.watch();
    loop {
        let maybe_removed =
            view.wait_for(|current| current.is_removed() || current.leader.is_none());
        let Ok(seems_removed) = maybe_removed.await.map(|current| current.is_removed()) else {
            return;
        };
        sleep(if seems_removed { RETRY_DELAY } else { node.config.raft.election_timeout.min() })
            .await;
        let current = context.handle.view();
        if !current.is_removed() && current.leader.is_some() {
            continue;
        }

        let known = node
            .address_book
            .members()
            .into_iter()
            .chain(node.config.nodes.iter().map(|peer| peer.id));
        let others: BTreeSet<_> = known.filter(|&id| id != node.id).collect();
        let addresses: Vec<_> =
            others.into_iter().flat_map(|id| node.address_book.peer_addresses(id)).collect();
        if let Ok(list) = members::fetch_members(&node.config, &node.security, &addresses).await
            && members::confirms_removal(&context, &list).await
        {
            tracing::warn!(
                node = %node.id,
                "this member was removed from the cluster: shutting down. It can rejoin only with \
                 an empty data directory"
            );
            stop.cancel();
            return;
        }
    }
}
