//! Stops a node that has lost its data directory and has founded its cluster a second time.
//!
//! The members that were added to the first cluster still dial the node. The node asks such a
//! caller, the *claimant*, for the members of the caller's cluster. Two unrelated clusters can have
//! the same name by mistake, so the node also compares the members before it exits.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;
use std::time::Duration;

use raft_api::NodeAddresses;
use raft_core::{Membership, NodeId};
use raft_etcd::ClusterMembers;
use raft_replica::{Identity, ReadOnlyDisk};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use crate::error::ServerError;
use crate::process::fatal;
use crate::service::{ServiceContext, members};

/// While this file is in the data directory, the node does not start.
const FILE: &str = "CLAIMED";

/// The node reads no address from a longer file, but still refuses to start.
const ADDRESS_BYTES_MAX: u64 = 300;

const CLAIM: &str = "another cluster with the same name has this node as its member";

/// The time limit for writing the file. The node still serves meanwhile.
const WRITE_MAX: Duration = Duration::from_secs(1);

/// The pause between two calls to claimants, and between two checks whether this node's new cluster
/// has its random id.
const PAUSE: Duration = Duration::from_millis(50);

/// Refuses the data directory of a node that has exited because of a claim.
pub(super) fn refuse_claimed(data_dir: &Path) -> Result<(), ServerError> {
    let file = data_dir.join(FILE);
    let Ok(metadata) = file.symlink_metadata() else { return Ok(()) };
    let has_address = metadata.is_file() && metadata.len() <= ADDRESS_BYTES_MAX;
    let address =
        if has_address { fs::read_to_string(file).unwrap_or_default() } else { String::new() };
    Err(ServerError::Settings { reason: reason(address.trim()), hint: hint(data_dir) })
}

/// Ends the process when the first cluster turns out to have a member at this node's address `own`.
/// With etcd's flags, a cluster's name is a hash of its initial members, so equal names prove that
/// both clusters began at the same addresses.
pub(super) async fn exit_when_claimed(context: ServiceContext, own: String, has_flags: bool) {
    let node = &context.node;
    let dir = context.node.data_dir.clone();
    let mut claimant = node.identity.claimant.subscribe();
    // A node that has joined, or has got its data from `restore` or `recover`, has no initial members.
    let Ok(Some(Identity { bootstrap, .. })) = Identity::load(&ReadOnlyDisk, &dir) else { return };
    while !bootstrap.is_empty() && claimant.changed().await.is_ok() {
        while !node.identity.knows_cluster_id() {
            sleep(PAUSE).await;
        }
        let address = claimant.borrow_and_update().clone();
        let answer =
            members::ask(&node.config, &node.security, std::slice::from_ref(&address)).await;
        let Some(status) = context.handle.status().await else { return };
        let is_unused = status.items == 0 && status.sessions == 0 && status.applied == status.last;
        if let Ok(other) = answer
            && other.cluster == node.config.name
            && other.cluster_id != 0 // The caller knows its cluster's random id.
            && other.cluster_id != node.identity.cluster_id()
            && status.membership.members() == bootstrap.members()
            && has_grown_from(&other, &bootstrap, &own, has_flags)
            // Without a leader, the caller may be a leftover of a cluster that was given up.
            && (other.is_current || is_unused)
        {
            let what = format!("{}; {}", reason(&address), hint(&dir));
            let written = timeout(WRITE_MAX, spawn_blocking(move || write(&dir, &address))).await;
            if !matches!(written, Ok(Ok(Ok(())))) {
                tracing::warn!(node = %node.id, "could not write the file {FILE}");
            }
            fatal::end(fatal::Cause::Other, what);
        }
        sleep(PAUSE).await;
    }
}

/// Whether the other cluster has a member at `own`, began at the same addresses as this node's cluster, and
/// has added a member since.
fn has_grown_from(
    other: &ClusterMembers,
    initial: &Membership,
    own: &str,
    has_flags: bool,
) -> bool {
    let address = |id| NodeAddresses::decode(&initial.contact(id)).peer;
    let (founders, added): (Vec<_>, Vec<_>) = other.members.iter().partition(|it| it.is_initial);
    let has_same_founders = founders.iter().any(|it| it.record.peer == own)
        && founders.iter().all(|it| it.record.peer == address(NodeId(it.id)));
    other.members.iter().any(|it| it.record.peer == own)
        && !added.is_empty()
        && (has_flags || has_same_founders)
}

fn write(data_dir: &Path, address: &str) -> io::Result<()> {
    let mut file = File::create(data_dir.join(FILE))?;
    // On a full disk, the name of the file is enough.
    drop(writeln!(file, "{address}").and_then(|()| file.sync_data()));
    File::open(data_dir)?.sync_all()
}

fn reason(address: &str) -> String {
    let place = if address.is_empty() { String::new() } else { format!(" at {address:?}") };
    format!(
        "{CLAIM}. This node has begun again without the data of the cluster{place}, which lacks the \
         writes that this node has acknowledged since"
    )
}

fn hint(data_dir: &Path) -> String {
    let dir = data_dir.display();
    format!(
        "move {dir} away, and replace this node in that cluster like one that has lost its disk. If that \
         cluster is obsolete, stop its nodes and delete {dir}/{FILE}"
    )
}
