//! Looks for a quorum of the other members when the data directory is damaged. See
//! [`raft_admin::start::set_aside`].

use std::sync::Arc;
use std::time::Duration;

use raft_admin::start::set_aside::{Damage, Recovery};
use raft_config::NodeConfig;
use raft_replica::Disk;
use tokio::time::{Instant, sleep};

use super::joining::{RETRY_DELAY, query_callers};
use super::{ServerBuilder, checks};
use crate::error::ServerError;
use crate::service::members;

/// How long a node waits for a quorum. It then exits, and its service manager retries.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(10);

/// The node waits at least this many election timeouts, because it may have been the leader.
const ELECTION_TIMEOUTS_MIN: u32 = 4;

/// Sets the node's files aside once the other members have a quorum.
pub(super) async fn recover(
    options: &ServerBuilder,
    node: &NodeConfig,
    disk: &Arc<dyn Disk>,
    damage: Damage,
) -> Result<(), ServerError> {
    let config = &options.config;
    let recovery = Recovery::begin(config, node, disk, damage)?;
    let security = checks::security(config, node.id)?;
    let mut addresses = recovery.peers().to_vec();
    if addresses.is_empty() {
        // The directory may be a stale copy from before the cluster grew.
        let Ok(cluster) = query_callers(config, node, security.clone()).await? else {
            return Err(recovery.give_up(None));
        };
        let others = cluster.members.iter().filter(|member| member.id != node.id.0);
        addresses.extend(others.map(|member| member.record().peer.clone()));
    }
    addresses.extend(options.dial.values().cloned());

    recovery.log_waiting();
    let elections = config.raft.election_timeout.min() * ELECTION_TIMEOUTS_MIN;
    let deadline = Instant::now() + QUORUM_TIMEOUT.max(elections);
    loop {
        let response = members::fetch_members(config, &security, &addresses).await;
        match response.and_then(|cluster| recovery.check_quorum(&cluster)) {
            Ok(()) => return recovery.finish(),
            Err(why) if deadline <= Instant::now() => return Err(recovery.give_up(Some(&why))),
            Err(_) => sleep(RETRY_DELAY).await,
        }
    }
}
