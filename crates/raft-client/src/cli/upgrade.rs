//! The `upgrade` command.

use futures_util::future::join_all;
use raft_console::exit::ProgramExit;
use raft_sdk::internal::NodeIdentity;
use raft_sdk::{Client, ClientError, UpgradeError, Upgraded};
use serde_json::json;

use super::format::{Format, line};
use super::{CommandOutput, Context, Failure};

const DETAILS: &str = "\
During a rolling upgrade, the cluster keeps its old WAL and snapshot formats, so \
that old and new versions work together. Run this command once all nodes are running the new version. The \
cluster then uses the new formats, and its nodes can no longer be rolled back. The cluster also uses the \
latest state machine version, which gives the key-value store revisions, transactions, watches and leases.

If the cluster is already upgraded, the command changes nothing.

Exit code 4: not all members are running the new version.";

#[derive(Debug, clap::Args)]
#[command(after_long_help = DETAILS)]
pub(crate) struct Upgrade {}

impl Upgrade {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let timeout = context.client.options().operation_timeout;
        let Upgraded {
            format_version,
            format_version_before,
            machine_version,
            machine_version_before,
            ..
        } = context.client.upgrade(timeout).await.map_err(to_failure)?;
        let has_new_machine_version = machine_version_before < machine_version;
        let changed = format_version_before < format_version || has_new_machine_version;
        if !changed {
            check_leader_is_newest(&context.client, format_version, machine_version).await?;
        }
        if context.format == Format::Json {
            return Ok(CommandOutput::from_data(line(&json!({
                "schema": "raft-upgrade/1",
                "changed": changed,
                "level": format_version,
                "level_before": format_version_before,
                "rules": machine_version,
                "rules_before": machine_version_before,
            }))));
        }
        let raised = (format_version_before < format_version).then(|| {
            format!("upgraded the cluster from format version {format_version_before} to {format_version}\n")
        });
        let machine_change = has_new_machine_version.then(|| {
            format!("the state machine now uses version {machine_version} instead of {machine_version_before}\n")
        });
        let text: String = raised.into_iter().chain(machine_change).collect();
        let nothing = || {
            format!("nothing to do: the cluster is already at format version {format_version}\n")
        };
        Ok(CommandOutput::from_data(if changed { text } else { nothing() }))
    }
}

/// Fails if a member supports a newer version than the cluster uses. A leader running the old
/// binary cannot detect this, and reports that there is nothing to do.
async fn check_leader_is_newest(
    client: &Client,
    format_version: u32,
    machine_version: u32,
) -> Result<(), Failure> {
    let members = client.get_configuration().await.unwrap_or_default().members;
    let identities =
        join_all(members.iter().map(|member| client.identity(&member.client_addr))).await;
    let is_newer = |node: &NodeIdentity| {
        format_version < node.format_version_max || machine_version < node.machine_version_max
    };
    let Some(newer) = identities.into_iter().flatten().find(is_newer) else { return Ok(()) };
    let message = format!("the leader is running an older version than n{}", newer.node);
    Err(to_failure(UpgradeError::Refused { message }))
}

fn to_failure(error: UpgradeError) -> Failure {
    match error {
        UpgradeError::Refused { message } => Failure::new(
            ProgramExit::Refused,
            format!("not all members are running the new version: {message}"),
            Some("upgrade or remove these nodes, then retry"),
        ),
        UpgradeError::Client(ClientError::Unknown(unknown)) => Failure::new(
            ProgramExit::TimedOut,
            "the leader did not respond in time, so it is unknown whether the cluster was upgraded"
                .to_owned(),
            Some("retry: the command changes nothing if the cluster is already upgraded"),
        )
        .with_unknown_outcome()
        .with_reasons(unknown.reasons),
        UpgradeError::Client(error) => error.into(),
        _ => Failure::internal(error.to_string()),
    }
}
