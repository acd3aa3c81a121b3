//! Split-brain detection: stops a node that lost its data directory and bootstrapped its cluster a
//! second time.
//!
//! Learners and added members of the original cluster keep dialling it. It queries such a caller,
//! the *claimant*, for its membership. Two unrelated clusters can accidentally share a name, so the
//! node also compares the members before it exits.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;
use std::time::Duration;

use raft_api::NodeAddresses;
use raft_api::pb::ClusterMembers;
use raft_core::{Membership, NodeId};
use raft_replica::{Identity, ReadOnlyDisk};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use crate::error::ServerError;
use crate::process::fatal;
use crate::service::{ServiceContext, members};

/// A marker file that prevents the node from starting.
const FILE: &str = "CLAIMED";

/// A longer file is not parsed for an address, but still prevents startup.
const ADDRESS_BYTES_MAX: u64 = 300;

const CLAIM: &str = "another cluster with the same name has this node as a member";

/// The timeout for writing the file. The node is still serving in the meantime.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// The interval between calls to claimants, and between polls for the new cluster's ID.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Rejects a data directory that was marked when a split brain was detected.
pub(super) fn check_unclaimed(data_dir: &Path) -> Result<(), ServerError> {
    let file = data_dir.join(FILE);
    let Ok(metadata) = file.symlink_metadata() else { return Ok(()) };
    let has_address = metadata.is_file() && metadata.len() <= ADDRESS_BYTES_MAX;
    let address =
        if has_address { fs::read_to_string(file).unwrap_or_default() } else { String::new() };
    Err(ServerError::Settings { reason: reason(address.trim()), hint: hint(data_dir) })
}

/// Exits the process if the original cluster turns out to have a member at this node's address,
/// `own_address`. With etcd's flags, the cluster name is a hash of the initial members, so equal
/// names prove that both clusters were bootstrapped at the same addresses.
pub(super) async fn exit_when_claimed(
    context: ServiceContext,
    own_address: String,
    has_flags: bool,
) {
    let node = &context.node;
    let dir = context.node.data_dir.clone();
    let mut claimant = node.identity.claimant.subscribe();
    // A node that joined, or was created by `restore` or `recover`, has no initial members.
    let Ok(Some(Identity { bootstrap, .. })) = Identity::load(&ReadOnlyDisk, &dir) else { return };
    while !bootstrap.is_empty() && claimant.changed().await.is_ok() {
        while !node.identity.has_cluster_id() {
            sleep(POLL_INTERVAL).await;
        }
        let address = claimant.borrow_and_update().clone();
        let response =
            members::fetch_members(&node.config, &node.security, std::slice::from_ref(&address))
                .await;
        let Some(status) = context.handle.status().await else { return };
        let is_unused = status.items == 0 && status.sessions == 0 && status.applied == status.last;
        if let Ok(other) = response
            && other.cluster == node.config.name
            && other.cluster_id != 0 // The caller knows its cluster's random ID.
            && other.cluster_id != node.identity.cluster_id()
            && status.membership.members() == bootstrap.members()
            && has_grown_from(&other, &bootstrap, &own_address, has_flags)
            // Without a leader, the caller may be left over from an abandoned cluster.
            && (other.is_current || is_unused)
        {
            let message = format!("{}; {}", reason(&address), hint(&dir));
            let written =
                timeout(WRITE_TIMEOUT, spawn_blocking(move || write(&dir, &address))).await;
            if !matches!(written, Ok(Ok(Ok(())))) {
                tracing::warn!(node = %node.id, "could not write the {FILE} file");
            }
            fatal::exit(fatal::Cause::Other, message);
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Whether the other cluster has a member at `own_address`, was bootstrapped at the same addresses
/// as this node's cluster, and has a member that the first election did not wait for.
fn has_grown_from(
    other: &ClusterMembers,
    initial: &Membership,
    own_address: &str,
    has_flags: bool,
) -> bool {
    let address = |id| NodeAddresses::decode(&initial.contact(id)).peer;
    let (initial_members, added): (Vec<_>, Vec<_>) =
        other.members.iter().partition(|member| member.is_initial);
    let has_same_initial_members = initial_members
        .iter()
        .any(|member| member.record().peer == own_address)
        && initial_members.iter().all(|member| member.record().peer == address(NodeId(member.id)));
    other.members.iter().any(|member| member.record().peer == own_address)
        && !(added.is_empty() && initial.learners.is_empty())
        && (has_flags || has_same_initial_members)
}

fn write(data_dir: &Path, address: &str) -> io::Result<()> {
    let mut file = File::create(data_dir.join(FILE))?;
    // On a full disk, an empty file is enough.
    drop(writeln!(file, "{address}").and_then(|()| file.sync_data()));
    File::open(data_dir)?.sync_all()
}

fn reason(address: &str) -> String {
    let location = if address.is_empty() { String::new() } else { format!(" at {address:?}") };
    format!(
        "{CLAIM}. This node restarted without the data of the cluster{location}, which is missing \
         the writes that this node has acknowledged since"
    )
}

fn hint(data_dir: &Path) -> String {
    let dir = data_dir.display();
    format!(
        "move {dir} away and start the node again: that cluster then readmits it. If that \
         cluster is obsolete, stop its nodes and delete {dir}/{FILE}"
    )
}
