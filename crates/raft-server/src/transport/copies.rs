//! Detects that this process is running on a copy of a live node's data directory.
//!
//! The log records every member's address, including this node's. If this node is listening
//! elsewhere, it has either moved or is running on a copy. In the latter case, another process
//! responds at the recorded address with this node's ID and incarnation. That process is the real
//! member, so this one exits. A process at its recorded address never exits for this reason, so two
//! processes that find each other do not both exit.
//!
//! A copy on another machine can have the same host name in its cluster file as the original. A
//! process that detects such a duplicate notifies its peers, which then dial it only by that name.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use super::LocalNode;
use super::address_book::SharedAddressBook;
use super::greeting::probe;
use crate::process::fatal;
use crate::program;

/// The backoff bounds for checks while this node's address differs from the one in the log.
const BACKOFF_MIN: Duration = Duration::from_secs(2);
const BACKOFF_MAX: Duration = Duration::from_secs(10);

/// Looks for the original node, in case this process is running on a copy of its data directory.
pub(crate) struct Watch {
    pub(crate) me: LocalNode,
    /// This node's peer address.
    pub(crate) address: String,
    pub(crate) address_book: Arc<SharedAddressBook>,
    /// The address at which a peer reports another process with this node's ID.
    pub(crate) suspected_duplicate: watch::Receiver<String>,
}

impl Watch {
    /// Checks periodically, and terminates the process if it finds the original node.
    pub(crate) async fn run(mut self) {
        let mut address_book = self.address_book.watch();
        let mut backoff = BACKOFF_MIN;
        loop {
            let logged_address = self.address_book.own_address_in_log();
            let differs = !logged_address.is_empty() && logged_address != self.address;
            if differs && let Some(address) = find_original(&self.me, &logged_address).await {
                fatal::exit(
                    fatal::Cause::Duplicate,
                    format_args!("{}; {}", duplicate_message(&self.me, address), duplicate_hint()),
                );
            }
            tokio::select! {
                () = sleep(backoff), if differs => backoff = (backoff * 2).min(BACKOFF_MAX),
                Ok(()) = self.suspected_duplicate.changed() => {
                    backoff = BACKOFF_MIN;
                    self.find_duplicate().await;
                }
                changed = address_book.changed() => if changed.is_err() { return },
            }
        }
    }

    /// Verifies a peer's report. After a restart, it may refer to the previous process, which no
    /// longer responds.
    async fn find_duplicate(&self) {
        let address = self.suspected_duplicate.borrow().clone();
        if !self.me.may_be_copy() && find_original(&self.me, &address).await.is_some() {
            tracing::warn!(node = %self.me.id, address, "found another process with this node's ID and data directory");
            self.me.has_duplicate.store(true, Ordering::Relaxed);
        }
    }
}

/// Probes the address in the log. Returns the original node's address if another process with this
/// node's identity responds there.
pub(crate) async fn find_original(me: &LocalNode, logged_address: &str) -> Option<SocketAddr> {
    let response = probe(me, logged_address).await?;
    let speaker = response.speaker;
    let same = (response.cluster, speaker.node, speaker.incarnation)
        == (me.cluster, me.id, me.incarnation);
    // The response may come from this very process, because an address can be written in several
    // ways.
    (same && speaker.process.0 != me.identity.process).then_some(response.address)
}

/// The error message for a duplicate process.
pub(crate) fn duplicate_message(me: &LocalNode, address: SocketAddr) -> String {
    format!(
        "{} is already running at {address}, and this process has a copy of its data directory",
        me.id
    )
}

/// The hint for a duplicate process.
pub(crate) fn duplicate_hint() -> String {
    program::with_binary_name(
        "to use the copy, create a new cluster from it: see `raft-server recover --help`",
    )
}
