//! The first start with etcd's flags. The process asks the other nodes who it is.

use std::time::Duration;

use raft_console::exit::Failure;
use raft_etcd::flags::{FirstStart, Flags};
use tokio::time::{Instant, sleep};

use super::preflight;
use crate::error::ServerError;
use crate::service::members;

/// How long a process waits for a member with a leader, if its flags say that the cluster exists.
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);

const PAUSE: Duration = Duration::from_millis(200);

/// Finds out how a process with an empty directory becomes a member. If the flags ask for a new cluster,
/// the process asks only once, because the other initial members may start later.
pub(crate) fn first_start(flags: &Flags) -> Result<FirstStart, Failure> {
    let (draft, id) = flags.draft()?;
    let others = draft.nodes.iter().filter(|node| node.id != id);
    let addresses: Vec<_> = others.map(|node| node.peer.clone()).collect();
    let security = preflight::security(&draft, id)?;
    let waits = flags.expects_cluster()?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(ServerError::Thread)?;
    let answer = runtime.block_on(async {
        let give_up = Instant::now() + JOIN_TIMEOUT;
        loop {
            let answer = members::ask(&security, &addresses).await;
            if !waits || answer.as_ref().is_ok_and(|it| it.is_current) || give_up < Instant::now() {
                return answer;
            }
            sleep(PAUSE).await;
        }
    });
    // The lookup of a host name may still run.
    runtime.shutdown_background();
    flags.first_start(answer)
}
