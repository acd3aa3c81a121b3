//! Error messages and hints for failed membership changes.

use std::time::Duration;

use raft_console::exit::ProgramExit;
use raft_sdk::internal::{Difference, configuration_of};
use raft_sdk::{
    ChangeError, Client, Configuration, Member, MemberRole, PlanError, Reasons, Refused,
};

use super::super::Failure;

pub(super) fn plan_failure(error: &PlanError) -> Failure {
    let hint = match error {
        PlanError::AlreadyThat { id, .. } => {
            &format!("`raft-client get-config` shows the members. {}", rejoin_advice(*id))
        }
        PlanError::NoId => "IDs start at 1",
        PlanError::Twice(_) => "specify each node only once",
        PlanError::UnderWay => "wait for the other change to complete",
        PlanError::NoVoter => "keep or add at least one voter",
        PlanError::TooMany { .. } => {
            "each member costs the leader time and memory. Three to seven voters are typical"
        }
        PlanError::BadAddress { .. } => "use HOST:PORT, for example 10.0.0.4:7001",
        PlanError::SharedAddress { .. } => {
            "each address can be used only once. By default, a node serves clients on its peer \
             port + 100, and health checks on its peer port + 200"
        }
        _ => "`raft-client get-config` shows the members",
    };
    Failure::usage(error.to_string(), Some(hint))
}

/// Explains how a member rejoins after losing its disk.
fn rejoin_advice(id: u64) -> String {
    format!(
        "If n{id} has lost its disk, run it with an empty data directory at the same address: the \
         leader readmits it"
    )
}

/// A hint for a learner that is being promoted, but whose data directory has changed since it was
/// added. It responds to clients, but has no data until the leader readmits it.
pub(super) async fn lost_disk_hint(client: &Client, differences: &[Difference]) -> Option<String> {
    for difference in differences {
        let Difference::Altered { before, after } = difference else { continue };
        if before.role == MemberRole::Learner && after.role == MemberRole::Voter {
            let status = client.status(&after.client).await.status.ok()?;
            let has_no_data = status.commit_index == 0;
            if status.node_id == after.id && has_no_data {
                let id = after.id;
                let addr = &after.client;
                let symptom = format!("n{id} is responding at {addr}, but has no data.");
                return Some(format!("{symptom} {}", rejoin_advice(id)));
            }
        }
    }
    None
}

/// A hint for new nodes that did not catch up in time: how to continue the change, and how to undo
/// it.
pub(super) async fn lagging_learner_hint(
    client: &Client,
    differences: &[Difference],
) -> Option<String> {
    let configuration = client.configuration().await.ok()?;
    let is_new = |id: u64| {
        differences
            .iter()
            .any(|difference| matches!(difference, Difference::Added(member) if member.id == id))
    };
    let learners = configuration
        .members
        .iter()
        .filter(|member| member.role == MemberRole::Learner && is_new(member.id));
    let learners: Vec<u64> = learners.map(|member| member.id).collect();
    let ids = |prefix: &str, separator: &str| {
        learners.iter().map(|id| format!("{prefix}{id}")).collect::<Vec<_>>().join(separator)
    };
    let names = ids("n", ", ");
    let numbers = ids("", ",");
    (!learners.is_empty()).then(|| {
        format!(
            "the cluster added {names} in the non-voting learner role. Start each new node with \
             --join, check that it can reach the leader, and run the same command again to \
             continue. To undo this, run `raft-client set-config --remove {numbers}`"
        )
    })
}

/// A hint for an unresponsive new node or voter that is delaying the change.
pub(super) async fn unreachable_node_hint(
    client: &Client,
    differences: &[Difference],
) -> Option<String> {
    for difference in differences {
        let (member, remedy) = match difference {
            Difference::Added(member) => (member, "start a new node with --join before you add it"),
            Difference::Altered { before, after } if before.role != after.role => {
                (after, "restart this node")
            }
            Difference::Altered { .. } | Difference::Same(_) | Difference::Removed(_) => continue,
        };
        if let Err(fault) = client.status(&member.client).await.status {
            let id = member.id;
            let addr = &member.client;
            return Some(format!(
                "n{id} is not responding at {addr} ({fault}): {remedy}. Then run the same command \
                 again to continue. The cluster may also finish the change by itself: \
                 `raft-client get-config` shows the members"
            ));
        }
    }
    None
}

/// Timeout for re-reading the configuration after the change has timed out.
const FINAL_READ_TIMEOUT: Duration = Duration::from_secs(1);

/// Refreshes the configuration in the error from any member. The leader may have completed the
/// change and stepped down as a result.
pub(super) async fn with_current_members(client: &Client, error: ChangeError) -> ChangeError {
    let ChangeError::Unfinished { after, found, obstacles } = error else { return error };
    let found = match client.get_configuration_within(FINAL_READ_TIMEOUT).await {
        Ok(response) if !response.removed => Box::new(configuration_of(response)),
        Ok(_) | Err(_) => found,
    };
    ChangeError::Unfinished { after, found, obstacles }
}

pub(super) fn failed(error: ChangeError, differences: &[Difference]) -> Failure {
    let has_additions =
        differences.iter().any(|difference| matches!(difference, Difference::Added(_)));
    let (code, message, hint) = match &error {
        ChangeError::Refused { why, .. } => {
            let hint = match why {
                Refused::Unreachable if has_additions => {
                    "start the new nodes first, or skip this check with --force"
                }
                Refused::Unreachable => {
                    "`raft-client status` shows which nodes are down. Start those that should \
                     remain members, or remove the lost ones. --force skips this check"
                }
                Refused::DiskTooSmall => {
                    "give the node a disk of six times the data, or delete keys, and run the same \
                     command again"
                }
                Refused::Behind => {
                    "check that the node is running with --join, and run the same command again \
                     to continue"
                }
                _ => "`raft-client get-config` shows the members",
            };
            (ProgramExit::Refused, format!("the leader rejected the change: {error}"), hint)
        }
        ChangeError::Interfered { found } => (
            ProgramExit::Refused,
            format!("{error}. The members are now: {}", summary(found)),
            "retry if the change is still needed",
        ),
        ChangeError::Unfinished { found, .. } => (
            ProgramExit::TimedOut,
            format!("{error}. The members are now: {}", summary(found)),
            "the cluster may still finish the change: `raft-client get-config` shows the members",
        ),
        _ => return client_failure(error),
    };
    let reasons = match &error {
        ChangeError::Unfinished { obstacles, .. } => obstacles.clone(),
        _ => Reasons::default(),
    };
    let failure = Failure::new(code, message, Some(hint)).with_reasons(reasons);
    if matches!(error, ChangeError::Unfinished { .. }) {
        failure.with_unknown_outcome()
    } else {
        failure
    }
}

fn client_failure(error: ChangeError) -> Failure {
    match error {
        ChangeError::Client(error) => error.into(),
        other => Failure::internal(other.to_string()),
    }
}

/// For example `n1 voter, n4 learner`.
fn summary(configuration: &Configuration) -> String {
    let member = |member: &Member| format!("n{} {}", member.id, member.role);
    let members: Vec<String> = configuration.members.iter().map(member).collect();
    let joint = if configuration.is_joint { " (joint)" } else { "" };
    format!("{}{joint}", members.join(", "))
}
