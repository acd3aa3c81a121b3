//! `upgrade`

use futures_util::future::join_all;
use raft_console::exit::ProgramExit;
use raft_sdk::{Client, ClientError, NodeIdentity, UpgradeError, Upgraded};
use serde_json::json;

use super::format::{Format, line};
use super::{Context, Done, Failure};

const DETAILS: &str = "\
While you update the nodes one after the other, the cluster keeps its old formats of log and snapshots, so \
that the old and the new version work together. Run this command after all nodes run the new version. The \
cluster then uses the new formats, and its nodes can no longer run the old version. The cluster also uses the \
newest rules of its state machine. The key-value store then has revisions, transactions, watches and leases.

If the cluster is upgraded already, the command changes nothing.

Exit code 4: not all members run the new program.";

#[derive(Debug, clap::Args)]
#[command(after_long_help = DETAILS)]
pub(crate) struct Upgrade {}

impl Upgrade {
    pub(crate) async fn run(self, context: &Context) -> Result<Done, Failure> {
        let within = context.client.options().operation_timeout;
        let Upgraded { level, level_before, rules, rules_before, .. } =
            context.client.upgrade(within).await.map_err(failed)?;
        let has_new_rules = rules_before < rules;
        let changed = level_before < level || has_new_rules;
        if !changed {
            check_leader_is_newest(&context.client, level, rules).await?;
        }
        if context.format == Format::Json {
            return Ok(Done::with(line(&json!({
                "schema": "raft-upgrade/1",
                "changed": changed,
                "level": level,
                "level_before": level_before,
                "rules": rules,
                "rules_before": rules_before,
            }))));
        }
        let raised = (level_before < level).then(|| {
            format!("the cluster is upgraded from level {level_before} to level {level}\n")
        });
        let changed_rules = has_new_rules.then(|| {
            format!("the state machine now uses version {rules} instead of {rules_before}\n")
        });
        let text: String = raised.into_iter().chain(changed_rules).collect();
        let nothing = || format!("nothing to do: the cluster is at level {level} already\n");
        Ok(Done::with(if changed { text } else { nothing() }))
    }
}

/// Fails if a member supports more than the cluster uses. A leader with the old program cannot notice
/// this, and reports that nothing is to do.
async fn check_leader_is_newest(client: &Client, level: u32, rules: u32) -> Result<(), Failure> {
    let members = client.get_configuration().await.unwrap_or_default().members;
    let identities = join_all(members.iter().map(|it| client.identity(&it.client_addr))).await;
    let leader_reports_rules = rules > 0;
    let has_newer_rules = |it: &NodeIdentity| leader_reports_rules && rules < it.rules_max;
    let is_newer = |it: &NodeIdentity| level < it.level_max || has_newer_rules(it);
    let Some(newer) = identities.into_iter().flatten().find(is_newer) else { return Ok(()) };
    let message = format!("the leader runs an older program than n{}", newer.node);
    Err(failed(UpgradeError::Refused { message }))
}

fn failed(error: UpgradeError) -> Failure {
    match error {
        UpgradeError::Refused { message } => Failure::new(
            ProgramExit::Refused,
            format!("not all members run the new program: {message}"),
            Some("start these nodes with the new program, or remove them, and repeat the command"),
        ),
        UpgradeError::OldLeader { .. } => Failure::new(
            ProgramExit::Refused,
            error.to_string(),
            Some("restart every node with the new program first, one after the other"),
        ),
        UpgradeError::Client(ClientError::Unknown(unknown)) => Failure::new(
            ProgramExit::TimedOut,
            "the leader did not answer in time, so it is unknown whether the cluster was upgraded"
                .to_owned(),
            Some("repeat the command. If the cluster is upgraded already, it changes nothing"),
        )
        .of_unknown_outcome()
        .because(unknown.reasons),
        UpgradeError::Client(error) => error.into(),
        _ => Failure::internal(error.to_string()),
    }
}
