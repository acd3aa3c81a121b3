//! The leader status line at the top of the progress display and the TUI. During an outage, polls
//! the nodes to find the cause.

use std::time::Duration;

use raft_bench::{Progress, query_leadership};
use raft_sdk::Client;
use raft_sdk::internal::survey::Leadership;
use tokio::task::JoinSet;

/// The leader is presumed lost after this long without an acknowledged operation.
const STALL_TIMEOUT: Duration = Duration::from_millis(100);

/// Tracks the current leader.
#[derive(Debug, Default)]
pub(super) struct LeaderPoller {
    /// `None` if the nodes cannot be queried.
    client: Option<Client>,
    /// The task that queries the nodes.
    query: JoinSet<Leadership>,
    /// The latest response during the current outage.
    response: Option<Leadership>,
}

/// The first line of a live view.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Headline {
    pub(super) text: String,
    /// Whether the cluster has stopped acknowledging operations.
    pub(super) is_alarm: bool,
    /// The leader and its term, unless the leader may be lost.
    pub(super) leader: Option<(u64, u64)>,
}

impl LeaderPoller {
    pub(super) fn new(client: Option<Client>) -> Self {
        Self { client, ..Self::default() }
    }

    /// Returns the current headline without blocking. During an outage, a background task queries
    /// the nodes, and a later call picks up the result.
    pub(super) fn headline(&mut self, now: &Progress) -> Headline {
        if now.silence < STALL_TIMEOUT || now.reading_back {
            self.query = JoinSet::new();
            self.response = None;
        } else {
            if let Some(response) = self.query.try_join_next() {
                self.response = response.ok();
            }
            if self.query.is_empty()
                && let Some(client) = &self.client
            {
                self.query.spawn(query_leadership(client.clone()));
            }
        }
        Headline::new(now, self.response.as_ref())
    }
}

impl Headline {
    /// `response` is what the nodes reported during the current outage.
    pub(super) fn new(now: &Progress, response: Option<&Leadership>) -> Self {
        if now.reading_back {
            return Self { text: "verifying the writes".to_owned(), ..Self::default() };
        }
        if now.silence < STALL_TIMEOUT {
            let text = match now.leader {
                Some((node, _)) => format!("node n{node} is the leader"),
                None if now.ok > 0 => "the responses report no leader".to_owned(),
                None => "the leader is not known yet".to_owned(),
            };
            return Self { text, is_alarm: false, leader: now.leader };
        }
        let stall_text = format!("nothing acknowledged for {:.1} s", now.silence.as_secs_f64());
        let (text, leader) = match response {
            None => (stall_text, None),
            Some(Leadership::Leader { node, term, .. }) => {
                (format!("node n{node} is the leader, but {stall_text}"), Some((*node, *term)))
            }
            Some(response) => (response.text(Some(now.silence)), None),
        };
        Self { text, is_alarm: true, leader }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raft_api::leaderless::VoterCount;

    /// The last known leader may be the node that was killed.
    #[test]
    fn outage_shows_only_a_responding_leader() {
        let silence = Duration::from_millis(3_140);
        let now = Progress { leader: Some((2, 7)), silence, ..Progress::default() };
        let headline = |response: Option<Leadership>| Headline::new(&now, response.as_ref());
        assert_eq!(headline(None).text, "nothing acknowledged for 3.1 s");
        let nobody = headline(Some(Leadership::Nobody(VoterCount { up: 1, all: 3 })));
        assert_eq!(nobody.text, "no leader for 3.1 s: 1 of 3 nodes up, 2 needed");
        assert_eq!((nobody.is_alarm, nobody.leader), (true, None));
        let next = headline(Some(Leadership::Leader { node: 3, term: 8, is_known_to_all: true }));
        assert_eq!(next.text, "node n3 is the leader, but nothing acknowledged for 3.1 s");
        let healthy = Headline::new(&Progress { silence: Duration::ZERO, ..now }, None);
        assert_eq!((&*healthy.text, healthy.is_alarm), ("node n2 is the leader", false));
    }
}
