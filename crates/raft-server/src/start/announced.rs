//! The tasks of a node with etcd's flags, which do not contain the client addresses of other members.

use std::time::Duration;

use raft_core::{Member, MembershipChange, RoleName, Token};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::ServerBuilder;
use crate::service::ServiceContext;

/// The pause after a change of the addresses. A leader refuses it while another change is in progress.
const PAUSE: Duration = Duration::from_millis(100);

/// Starts the tasks that this node needs. They end when the result is dropped.
pub(super) fn spawn(options: &ServerBuilder, context: &ServiceContext) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    if options.has_etcd_flags || options.config.has_announced_addresses() {
        tasks.spawn(publish_addresses(context.clone()));
    }
    if options.has_etcd_flags {
        tasks.spawn(log_like_etcd(context.clone()));
    }
    tasks
}

/// While this node leads, writes the addresses that the members announce into the log. Then every
/// member knows the address of a member that is down, also after a restart.
async fn publish_addresses(context: ServiceContext) {
    let (mut view, mut address_book) = (context.handle.watch(), context.node.address_book.watch());
    loop {
        let leads = view.borrow_and_update().role == RoleName::Leader;
        let unpublished = address_book.borrow_and_update().unpublished(context.node.id);
        if !leads || unpublished.is_empty() {
            tokio::select! {
                changed = view.changed() => if changed.is_err() { return },
                _ = address_book.changed() => (),
            }
            continue;
        }
        let Some(status) = context.handle.status().await else { return };
        let mut target = status.membership.clone();
        // A member without a seat in the request keeps its addresses.
        target.seats.clear();
        for (id, addresses) in unpublished {
            if target.contains(id) {
                target
                    .seats
                    .insert(id, Member { contact: addresses.encode(), ..Member::default() });
            }
        }
        let from = Some(status.membership);
        let change = MembershipChange { token: Token::default(), target, from, force: false };
        drop(context.handle.change_membership(change).await);
        sleep(PAUSE).await;
    }
}

/// Logs the two lines of etcd that programs look for in the log of a member.
async fn log_like_etcd(context: ServiceContext) {
    let (id, mut view) = (context.node.id, context.handle.watch());
    let mut address_book = context.node.address_book.watch();
    let mut with_leader = view.clone();
    let published = async {
        drop(with_leader.wait_for(|view| view.leader.is_some()).await);
        if address_book.wait_for(|now| now.is_published(id)).await.is_ok() {
            tracing::info!(node = %id, "published this member: ready to serve client requests");
        }
    };
    let elections = async {
        let mut logged = None;
        loop {
            let won = view.wait_for(|now| now.role == RoleName::Leader && Some(now.term) != logged);
            let Ok(term) = won.await.map(|now| now.term) else { return };
            tracing::info!(node = %id, "{id} became leader at term {}", term.0);
            logged = Some(term);
        }
    };
    tokio::join!(published, elections);
}
