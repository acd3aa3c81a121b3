//! Determines election causes from the nodes' counters.

use std::collections::BTreeMap;

use crate::NodeId;
use crate::observe::View;

/// How many elections each process has started, by cause.
#[derive(Clone, Debug, Default)]
pub(crate) struct ElectionCounts {
    /// The counts per node ID and PID, in the order of [`CAUSES`].
    nodes: BTreeMap<(NodeId, u64), [u64; 3]>,
}

/// The causes, in the order of the counters.
const CAUSES: [&str; 3] = ["timeout", "leader lost", "hand-over"];

impl ElectionCounts {
    /// The counters in a view.
    pub(crate) fn from_view(view: &View) -> Self {
        let counts = view.details().map(|(id, status)| {
            let counts =
                [status.campaigns_timeout, status.campaigns_leader_lost, status.campaigns_transfer];
            ((id, status.pid), counts)
        });
        Self { nodes: counts.collect() }
    }

    /// Describes the elections since an earlier view: `leader lost`, or
    /// `leader lost (2 elections)`. Only processes in both views count.
    pub(crate) fn since(&self, earlier: &Self) -> String {
        let mut fresh = [0; 3];
        for (process, counts) in &self.nodes {
            let before = earlier.nodes.get(process).unwrap_or(counts);
            for (sum, (now, then)) in fresh.iter_mut().zip(counts.iter().zip(before)) {
                *sum += now.saturating_sub(*then);
            }
        }
        let causes = CAUSES.into_iter().zip(fresh).filter(|(_, count)| 0 < *count);
        let text = causes.map(|(cause, count)| match count {
            1 => cause.to_owned(),
            _ => format!("{cause} ({count} elections)"),
        });
        text.collect::<Vec<_>>().join(", ")
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use raft_api::pb::StatusResponse;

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
        let since = |nodes: &[_]| ElectionCounts::from_view(&view(nodes)).since(&before);
        assert_eq!(since(&[(1, 10, [1, 0, 0]), (2, 20, [0, 5, 0])]), "leader lost");
        assert_eq!(
            since(&[(1, 10, [1, 2, 0]), (2, 20, [0, 4, 1])]),
            "leader lost (2 elections), hand-over"
        );
        assert_eq!(since(&[(1, 11, [1, 0, 0]), (2, 20, [0, 4, 0])]), "");
    }
}
