//! Summarises which node is the leader, or why there is none, for status and progress displays.

use std::collections::BTreeSet;
use std::time::Duration;

use raft_api::leaderless::VoterCount;
use raft_api::pb::{MemberRole, Role, StatusResponse};

use crate::Client;

/// The timeout for fetching the membership.
const MEMBERS_TIMEOUT: Duration = Duration::from_millis(500);

/// Who leads a cluster, according to the nodes that respond.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Leadership {
    /// A leader responds.
    Leader {
        node: u64,
        term: u64,
        /// Whether all nodes that respond follow this leader.
        is_known_to_all: bool,
    },
    /// Several nodes claim leadership in different terms, as (node, term) pairs. Only the last can
    /// commit entries.
    Several(Vec<(u64, u64)>),
    /// The nodes follow a leader that is not responding to this client.
    Silent { node: u64, term: u64, voters: VoterCount },
    /// There is no leader.
    Nobody(VoterCount),
    /// No node responds, and the members are unknown.
    Unreachable,
}

impl Leadership {
    /// Queries the status of all nodes.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe: it only reads.
    pub async fn query(client: Client) -> Self {
        let members = client.get_configuration_within(MEMBERS_TIMEOUT);
        let (nodes, members) = tokio::join!(client.status_all(), members);
        let members =
            members.ok().filter(|response| !response.removed).map(|response| response.members);
        let voters = members.iter().flatten().filter(|member| member.role() == MemberRole::Voter);
        let reports: Vec<_> = nodes.iter().filter_map(|node| node.status.as_ref().ok()).collect();
        Self::of(&reports, nodes.len() - reports.len(), &voters.map(|member| member.id).collect())
    }

    /// Evaluates the reports of the responding nodes. `unresponsive` counts the other nodes. If
    /// `voters` is empty, all nodes count as voters.
    pub fn of(reports: &[&StatusResponse], unresponsive: usize, voters: &BTreeSet<u64>) -> Self {
        if reports.is_empty() && voters.is_empty() {
            return Self::Unreachable;
        }
        let reports: Vec<_> = reports.iter().filter(|report| !report.removed).collect();
        let claims = reports.iter().filter(|report| report.role() == Role::Leader);
        let mut claims: Vec<_> = claims.map(|report| (report.node_id, report.term)).collect();
        if claims.len() > 1 {
            claims.sort_by_key(|(_, term)| *term);
            return Self::Several(claims);
        }
        let is_voter = |id: u64| voters.is_empty() || voters.contains(&id);
        let up = reports.iter().filter(|report| is_voter(report.node_id)).count();
        let all = if voters.is_empty() { reports.len() + unresponsive } else { voters.len() };
        let voters = VoterCount { up, all };
        let latest = reports.iter().map(|report| (report.term, report.leader_id)).max();
        // A leader ID of 0 means unknown.
        let Some((term, node @ 1..)) = latest else { return Self::Nobody(voters) };
        if reports.iter().any(|report| report.node_id == node) {
            let is_known_to_all =
                reports.iter().all(|report| report.term == term && report.leader_id == node);
            Self::Leader { node, term, is_known_to_all }
        } else {
            Self::Silent { node, term, voters }
        }
    }

    /// Describes the situation. If no leader is responding, `elapsed` is the time since one did, if
    /// known.
    pub fn text(&self, elapsed: Option<Duration>) -> String {
        let time = elapsed.map(|elapsed| format!("{:.1} s", elapsed.as_secs_f64()));
        let elapsed = time.as_ref().map_or_default(|time| format!(" for {time}"));
        match self {
            Self::Leader { node, term, is_known_to_all: true } => {
                format!("leader n{node} term {term}")
            }
            Self::Leader { node, term, is_known_to_all: false } => {
                format!("leader n{node} term {term}, not known to all nodes")
            }
            Self::Several(claims) => {
                let leaders: Vec<_> =
                    claims.iter().map(|(node, term)| format!("n{node} term {term}")).collect();
                format!("{} leaders: {}", claims.len(), leaders.join(", "))
            }
            Self::Silent { node, term, voters: VoterCount { up, all } } => {
                format!(
                    "no response{elapsed} from n{node}, leader of term {term}: {up} of {all} \
                     nodes up"
                )
            }
            Self::Unreachable => format!("no response from any node{elapsed}"),
            Self::Nobody(voters) => voters.why_leaderless(time.as_deref()),
        }
    }

    /// Whether [`Leadership::text`] already includes the number of responding nodes.
    pub fn counts_nodes(&self) -> bool {
        matches!(self, Self::Silent { .. } | Self::Nobody(_))
    }

    /// Whether there is no leader, and too few nodes respond to elect one.
    pub fn lacks_quorum(&self) -> bool {
        match self {
            Self::Nobody(voters) => voters.up < voters.needed(),
            Self::Unreachable => true,
            Self::Leader { .. } | Self::Several(_) | Self::Silent { .. } => false,
        }
    }

    /// Whether a leader responds.
    pub fn has_leader(&self) -> bool {
        matches!(self, Self::Leader { .. } | Self::Several(_))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(node_id: u64, role: Role, term: u64, leader_id: u64) -> StatusResponse {
        StatusResponse { node_id, role: role.into(), term, leader_id, ..StatusResponse::default() }
    }

    #[test]
    fn leadership_names_the_leader_or_the_reason_for_none() {
        let leader = Role::Leader;
        let follower = Role::Follower;
        let candidate = Role::Candidate;
        let text = |reports: &[StatusResponse]| {
            let reports: Vec<_> = reports.iter().collect();
            let voters = [1, 2, 3].into();
            let found = Leadership::of(&reports, 3 - reports.len(), &voters);
            found.text(Some(Duration::from_millis(3_140)))
        };
        let n1 = report(1, leader, 1, 1);
        let all = [n1.clone(), report(2, follower, 1, 1), report(3, follower, 1, 1)];
        assert_eq!(text(&all), "leader n1 term 1");
        let late = [n1.clone(), report(2, follower, 1, 0)];
        assert_eq!(text(&late), "leader n1 term 1, not known to all nodes");
        let two = [report(2, leader, 4, 2), n1];
        assert_eq!(text(&two), "2 leaders: n1 term 1, n2 term 4");
        let orphaned = [report(2, follower, 1, 1), report(3, follower, 1, 1)];
        assert_eq!(
            text(&orphaned),
            "no response for 3.1 s from n1, leader of term 1: 2 of 3 nodes up"
        );
        let one = [report(2, candidate, 2, 0)];
        assert_eq!(text(&one), "no leader for 3.1 s: 1 of 3 nodes up, 2 needed");
        let voting = [report(2, candidate, 2, 0), report(3, follower, 2, 0)];
        assert_eq!(text(&voting), "no leader for 3.1 s: 2 of 3 nodes up, none elected yet");
        assert_eq!(text(&[]), "no leader for 3.1 s: 0 of 3 nodes up, 2 needed");
    }

    #[test]
    fn learners_and_removed_nodes_elect_nobody() {
        let learner = report(4, Role::Learner, 2, 0);
        let removed = StatusResponse { removed: true, ..report(5, Role::Follower, 9, 9) };
        let found = Leadership::of(&[&learner, &removed], 3, &[1, 2, 3].into());
        assert_eq!(found, Leadership::Nobody(VoterCount { up: 0, all: 3 }));
        let found = Leadership::of(&[&removed], 3, &BTreeSet::new());
        assert_eq!(found.text(None), "no leader: 0 of 3 nodes up, 2 needed");
        let found = Leadership::of(&[], 3, &BTreeSet::new());
        assert_eq!(found.text(None), "no response from any node");
    }
}
