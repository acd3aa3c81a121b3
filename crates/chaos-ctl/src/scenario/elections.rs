//! Determines election causes from the nodes' counters.

use std::collections::BTreeMap;

use chaos_files::fault::Elections;

use crate::NodeId;
use crate::observe::View;

/// How many elections each process has started, by cause.
#[derive(Clone, Debug, Default)]
pub(crate) struct ElectionCounts {
    /// The counts per node ID and PID.
    nodes: BTreeMap<(NodeId, u64), Elections>,
}

impl ElectionCounts {
    /// The counters in a view.
    pub(crate) fn from_view(view: &View) -> Self {
        let counts = view.details().map(|(id, status)| {
            let counts = Elections {
                timeout: status.campaigns_timeout,
                leader_lost: status.campaigns_leader_lost,
                transfer: status.campaigns_transfer,
            };
            ((id, status.pid), counts)
        });
        Self { nodes: counts.collect() }
    }

    /// The elections since an earlier view. Only processes in both views count.
    pub(crate) fn since(&self, earlier: &Self) -> Elections {
        let mut sum = Elections::default();
        for (process, now) in &self.nodes {
            let before = earlier.nodes.get(process).unwrap_or(now);
            sum.timeout += now.timeout.saturating_sub(before.timeout);
            sum.leader_lost += now.leader_lost.saturating_sub(before.leader_lost);
            sum.transfer += now.transfer.saturating_sub(before.transfer);
        }
        sum
    }
}

#[cfg(test)]
mod tests {

    use raft_api::pb::StatusResponse;
    use tokio::time::Instant;

    use super::*;

    fn view(nodes: &[(u64, u64, [u64; 3])]) -> View {
        let nodes = nodes.iter().map(|&(id, pid, [timeout, lost, transfer])| {
            let status = StatusResponse {
                pid,
                campaigns_timeout: timeout,
                campaigns_leader_lost: lost,
                campaigns_transfer: transfer,
                ..Default::default()
            };
            (NodeId(id), Ok(status.into()))
        });
        View { at: Instant::now(), nodes: nodes.collect() }
    }

    #[test]
    fn election_counts_ignore_earlier_elections() {
        let before = ElectionCounts::from_view(&view(&[(1, 10, [1, 0, 0]), (2, 20, [0, 4, 0])]));
        let since =
            |nodes: &[_]| ElectionCounts::from_view(&view(nodes)).since(&before).to_string();
        assert_eq!(since(&[(1, 10, [1, 0, 0]), (2, 20, [0, 5, 0])]), "leader lost");
        assert_eq!(since(&[(1, 10, [1, 2, 0]), (2, 20, [0, 4, 1])]), "leader lost, hand-over");
        assert_eq!(since(&[(1, 11, [1, 0, 0]), (2, 20, [0, 4, 0])]), "");
    }
}
