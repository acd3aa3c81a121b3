//! Detects that this process runs on a copy of a data directory while the original node runs as
//! well.
//!
//! The log contains the address of every member, including this node. If this node listens at
//! another address, it has moved, or it runs on a copy. In the second case, another process answers
//! at the address in the log with this node's id and incarnation. That process is the member, so
//! this process ends. A process at the address in its log never ends for this reason, so two
//! processes that find each other do not both end.
//!
//! A copy on another machine can have the same host name in its cluster file as the original. A
//! process that has found such a duplicate tells its peers, which then dial it only by that name.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use super::LocalNode;
use super::address_book::SharedAddressBook;
use super::greeting::ask;
use crate::process::fatal;
use crate::program;

/// The first and the longest interval between checks, as long as the log contains another address
/// than this node's.
const PAUSE_MIN: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// Looks for the original node, in case this process runs on a copy of its data directory.
pub(crate) struct Watch {
    pub(crate) me: LocalNode,
    /// The address of this node for peers.
    pub(crate) address: String,
    pub(crate) address_book: Arc<SharedAddressBook>,
    /// The address at which, according to a peer, another process is the member with this node's id.
    pub(crate) suspected_duplicate: watch::Receiver<String>,
}

impl Watch {
    /// Checks again and again. Ends the process when it finds the original node.
    pub(crate) async fn run(mut self) {
        let mut address_book = self.address_book.watch();
        let mut pause = PAUSE_MIN;
        loop {
            let in_log = self.address_book.own_address_in_log();
            let differs = !in_log.is_empty() && in_log != self.address;
            if differs && let Some(address) = find_original(&self.me, &in_log).await {
                fatal::end(
                    fatal::Cause::Duplicate,
                    format_args!("{}; {}", runs_elsewhere(&self.me, address), duplicate_hint()),
                );
            }
            tokio::select! {
                () = sleep(pause), if differs => pause = (pause * 2).min(PAUSE_MAX),
                Ok(()) = self.suspected_duplicate.changed() => {
                    pause = PAUSE_MIN;
                    self.find_duplicate().await;
                }
                changed = address_book.changed() => if changed.is_err() { return },
            }
        }
    }

    /// Checks the report of a peer. After a restart, the peer may mean the previous process, which no
    /// longer answers.
    async fn find_duplicate(&self) {
        let address = self.suspected_duplicate.borrow().clone();
        if !self.me.may_be_copy() && find_original(&self.me, &address).await.is_some() {
            tracing::warn!(node = %self.me.id, address, "found another process with this node's id and data directory");
            self.me.has_duplicate.store(true, Ordering::Relaxed);
        }
    }
}

/// Asks the address in the log. Returns the address of the original node if another process with
/// this node's identity answers there.
pub(crate) async fn find_original(me: &LocalNode, in_log: &str) -> Option<SocketAddr> {
    let answer = ask(me, in_log).await?;
    let speaker = answer.speaker;
    let same =
        (answer.cluster, speaker.node, speaker.incarnation) == (me.cluster, me.id, me.incarnation);
    // The answer may come from this process itself, because an address can be written in several
    // ways.
    (same && speaker.process.0 != me.identity.process).then_some(answer.address)
}

/// Describes the problem.
pub(crate) fn runs_elsewhere(me: &LocalNode, address: SocketAddr) -> String {
    format!(
        "{} already runs at {address}, and this process has a copy of its data directory",
        me.id
    )
}

/// Describes what the operator can do about it.
pub(crate) fn duplicate_hint() -> String {
    program::named("to use the copy, make a new cluster from it: see `raft-server recover --help`")
}
