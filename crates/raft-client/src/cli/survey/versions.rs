//! Reports version skew, and the protections that are unavailable until `raft-client upgrade` is
//! run.

use std::collections::{BTreeMap, BTreeSet};

use raft_api::pb::StatusResponse;
use raft_api::status_warnings::UNRESTRICTED_CHECKSUM;
use raft_sdk::internal::NodeIdentity;
use raft_sdk::internal::health::names;

use super::Survey;

/// The format versions that introduced random session IDs and session owners.
const FORMAT_VERSION_RANDOM_IDS: u32 = 2;
const FORMAT_VERSION_OWNERS: u32 = 4;

/// A note if the nodes and this client are not all on the same version.
pub(super) fn versions(reports: &[&StatusResponse]) -> Option<String> {
    const CLIENT_VERSION: &str = env!("CARGO_PKG_VERSION");
    let mut nodes: BTreeMap<&str, BTreeSet<u64>> = BTreeMap::new();
    for report in reports {
        nodes.entry(&report.version).or_default().insert(report.node_id);
    }
    // The version string of a binary with a custom state machine includes the library version.
    let differs = nodes.len() > 1
        || nodes
            .keys()
            .any(|version| !version.split([' ', ')']).any(|word| word == CLIENT_VERSION));
    let versions: Vec<_> =
        nodes.iter().map(|(version, ids)| format!("{version} on {}", names(ids))).collect();
    differs.then(|| format!("versions: {}; this client is {CLIENT_VERSION}\n", versions.join("; ")))
}

/// A note if all nodes support a newer version than the cluster uses.
pub(super) fn pending_upgrade(survey: &Survey) -> Option<String> {
    let leader = leader(survey)?;
    let nodes = survey.nodes.iter().map(|node| survey.identities.get(&node.addr));
    let nodes: Vec<&NodeIdentity> = nodes.collect::<Option<_>>()?;
    let format_version = nodes.iter().map(|node| node.format_version_max).min()?;
    let machine_version = nodes.iter().map(|node| node.machine_version_max).min()?;
    // The leader rejects the upgrade unless all members support everything that it does.
    if format_version < leader.format_version_max || machine_version < leader.machine_version_max {
        return None;
    }
    let (used, supported, description) = if leader.format_version < format_version {
        (leader.format_version, format_version, format!("format version {}", leader.format_version))
    } else {
        (
            leader.machine_version,
            machine_version,
            format!("state machine version {}", leader.machine_version),
        )
    };
    (used < supported).then(|| {
        format!(
            "the cluster uses {description}, and all nodes support {supported}: run `raft-client \
             upgrade` once you no longer need to roll back\n"
        )
    })
}

/// Returns an error message if clients have different permissions but can guess each other's
/// session IDs.
pub(super) fn guessable_sessions(survey: &Survey) -> Option<String> {
    let format_version = format_version_with_access(survey)
        .filter(|&format_version| format_version < FORMAT_VERSION_RANDOM_IDS)?;
    Some(unprotected_sessions_message(format_version, "guesses"))
}

/// A note if clients have different permissions, and a session is protected only by the secrecy of
/// its ID.
pub(super) fn shared_sessions(survey: &Survey) -> Option<String> {
    let format_versions = FORMAT_VERSION_RANDOM_IDS..FORMAT_VERSION_OWNERS;
    let format_version = format_version_with_access(survey)
        .filter(|format_version| format_versions.contains(format_version))?;
    Some(unprotected_sessions_message(format_version, "learns") + "\n")
}

fn unprotected_sessions_message(format_version: u32, verb: &str) -> String {
    format!(
        "`access` does not protect sessions at format version {format_version}: a client can terminate \
         other clients' sessions, and use one if it {verb} its ID. Upgrade all nodes, then run \
         `raft-client upgrade`"
    )
}

/// The cluster's format version, if any node restricts client permissions.
fn format_version_with_access(survey: &Survey) -> Option<u32> {
    let leader = leader(survey)?;
    let nodes = survey.nodes.iter().filter_map(|node| survey.identities.get(&node.addr));
    let same_cluster = nodes.filter(|node| node.shares_cluster_with(leader));
    let has_access = same_cluster
        .filter_map(|node| node.rights_checksum)
        .any(|checksum| checksum != UNRESTRICTED_CHECKSUM);
    has_access.then_some(leader.format_version)
}

/// The leader's identity, once it has applied an entry. Until then, it does not know the format
/// version.
fn leader(survey: &Survey) -> Option<&NodeIdentity> {
    let reports = survey.reports();
    let leader =
        raft_sdk::internal::health::leader(&reports).filter(|report| report.applied_index > 0)?;
    let node = survey
        .nodes
        .iter()
        .find(|node| node.status.as_ref().is_ok_and(|report| report == leader))?;
    survey.identities.get(&node.addr)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_other_versions_get_a_remark() {
        let own = env!("CARGO_PKG_VERSION");
        let remark = |all: [&str; 2]| {
            let [first, second] = [1, 2].map(|node_id| StatusResponse {
                node_id,
                version: all[usize::from(node_id == 2)].to_owned(),
                ..StatusResponse::default()
            });
            versions(&[&first, &second])
        };
        assert_eq!(remark([own; 2]), None);
        assert!(remark([&*format!("{own}0"); 2]).is_some());
        assert_eq!(remark([&*format!("7.0.0 (raft-server {own})"); 2]), None);
        assert_eq!(
            remark(["0.1.1"; 2]).unwrap(),
            format!("versions: 0.1.1 on n1, n2; this client is {own}\n")
        );
        assert!(remark([own, "0.1.1"]).unwrap().contains(&format!("0.1.1 on n2; {own} on n1")));
    }
}
