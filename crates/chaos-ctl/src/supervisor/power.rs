//! Takes nodes down silently, as a power loss does.
//!
//! When a process dies, its kernel closes its sockets, so peers and clients notice at once. A
//! machine without power sends nothing. The supervisor therefore freezes the node's process, and
//! kills it only when the machine would start again.

use std::collections::BTreeSet;
use std::time::Duration;

use chaos_files::events::LeaderLoss;
use nix::sys::signal::Signal;
use tokio::time::Instant;

use super::{ExitCause, Shutdown, Supervisor};
use crate::NodeId;
use crate::exit::Failure;
use crate::observe::View;

impl Supervisor {
    /// Freezes those of `nodes` that are running, and returns them with their PIDs. They count as
    /// down. The caller must call [`Self::kill_frozen`] before they can restart.
    pub(crate) fn cut_power(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        restart_after: Option<Duration>,
        view: &View,
    ) -> Result<Vec<(NodeId, i32)>, Failure> {
        let since = Instant::now();
        let running = nodes.iter().filter_map(|id| Some((*id, self.cluster.pid(*id)?)));
        let running: Vec<(NodeId, i32)> = running.collect();
        self.cluster.freeze(running.iter().map(|(id, _)| *id))?;
        let shutdown =
            Shutdown { election: LeaderLoss::PowerLoss, ..Shutdown::kill(restart_after) };
        self.mark_down(&running, shutdown, since, view);
        Ok(running)
    }

    /// Whether a node has lost power, and its process has not been killed yet.
    pub(crate) fn is_frozen(&self, id: NodeId) -> bool {
        self.cluster.process(id).is_frozen()
    }

    /// Kills the frozen processes among `nodes`, and returns why each of them exited. A process may
    /// have exited just before it was frozen.
    pub(crate) async fn kill_frozen(
        &mut self,
        nodes: &BTreeSet<NodeId>,
    ) -> Result<Vec<(NodeId, ExitCause)>, Failure> {
        let since = Instant::now();
        let frozen: Vec<NodeId> = nodes.iter().copied().filter(|id| self.is_frozen(*id)).collect();
        for &id in &frozen {
            self.cluster.kill_frozen(id);
        }
        let mut causes = Vec::new();
        for id in frozen {
            let (exit, cause) = self.await_exit(id, Signal::SIGKILL, since).await?;
            if cause == ExitCause::Crash {
                self.on_exit(exit);
            }
            causes.push((id, cause));
        }
        Ok(causes)
    }
}
