//! The `get-config` command.

use raft_console::exit::ProgramExit;
use raft_console::table::table;
use raft_sdk::internal::configuration_of;
use raft_sdk::internal::health::names;
use raft_sdk::{Configuration, Member, MemberRole};
use serde_json::{Value, json};

use super::format::{Format, line};
use super::set_config::member_json;
use super::survey::stale_membership_note;
use super::{CommandOutput, Context, Failure};

#[derive(Debug, clap::Args)]
pub(crate) struct GetConfig {
    /// Print a cluster file with the voters as its nodes, for `set-config --file`.
    #[arg(long, conflicts_with_all = ["json", "output"])]
    as_yaml: bool,
}

impl GetConfig {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let response = context.client.get_configuration().await?;
        let outdated_by = response.removed.then_some(response.node_id);
        let configuration = configuration_of(response);
        if self.as_yaml {
            return yaml(&configuration, outdated_by);
        }
        let mut data = match context.format {
            Format::Text => text(&configuration).into_bytes(),
            Format::Json => line(&json(&configuration, outdated_by)),
            Format::Table | Format::Raw => {
                let members = &configuration.members;
                member_table(members, configuration.leader).into_bytes()
            }
        };
        if context.format == Format::Text {
            let notes = match outdated_by {
                Some(node) => stale_membership_note(node),
                None => {
                    let members = configuration
                        .members
                        .iter()
                        .map(|it| (it.id, it.role == MemberRole::Learner));
                    context.target.differences(&members.collect::<Vec<_>>()).concat()
                }
            };
            data.extend_from_slice(notes.as_bytes());
        }
        let code = if outdated_by.is_some() { ProgramExit::Degraded } else { ProgramExit::Done };
        Ok(CommandOutput { code, ..CommandOutput::from_data(data) })
    }
}

/// The voters as the nodes of a cluster file.
fn yaml(configuration: &Configuration, outdated_by: Option<u64>) -> Result<CommandOutput, Failure> {
    if let Some(node) = outdated_by {
        return Err(Failure::new(
            ProgramExit::Degraded,
            stale_membership_note(node).trim_end().to_owned(),
            None,
        ));
    }
    if configuration.is_joint {
        let message = "a membership change is in progress, which a cluster file cannot describe";
        let hint = Some("retry once the change is complete");
        return Err(Failure::new(ProgramExit::Refused, message.to_owned(), hint));
    }
    let (voters, others): (Vec<&Member>, Vec<&Member>) =
        configuration.members.iter().partition(|member| member.role == MemberRole::Voter);
    let line = |member: &Member| {
        let [peer, client, http] = member.addresses().map(Value::from);
        let id = member.id;
        format!("  - {{id: {id}, peer: {peer}, client: {client}, http: {http}}}\n")
    };
    let nodes: String = voters.into_iter().map(line).collect();
    let name = Value::from(&*configuration.cluster);
    let yaml = format!("cluster: {{name: {name}}}\nnodes:\n{nodes}");
    let note = (!others.is_empty()).then(|| {
        let learners = names(others.iter().map(|member| member.id));
        format!("note: a cluster file contains only voters, not the learners {learners}")
    });
    Ok(CommandOutput { note, ..CommandOutput::from_data(yaml) })
}

fn text(configuration: &Configuration) -> String {
    let Configuration { cluster, members, is_joint, leader, term, .. } = configuration;
    let joint = if *is_joint { "   joint configuration" } else { "" };
    let table = member_table(members, *leader);
    format!("{table}cluster {cluster}   term {term}{joint}\n")
}

/// `outdated_by` is the removed node that reported this configuration, if no member responded.
fn json(configuration: &Configuration, outdated_by: Option<u64>) -> Value {
    let Configuration { cluster, members, is_joint, leader, term, .. } = configuration;
    let members: Vec<_> = members.iter().map(member_json).collect();
    json!({
        "schema": "raft-get-config/1",
        "cluster": cluster,
        "members": members,
        "joint": is_joint,
        "leader": leader,
        "term": term,
        "outdated_by": outdated_by,
    })
}

/// The members as a table, with a row for each member.
pub(super) fn member_table(members: &[Member], leader: u64) -> String {
    let rows = members.iter().map(|member| {
        let leader_label = if member.id == leader { "leader" } else { "" };
        [
            format!("n{}", member.id),
            member.role.to_string(),
            member.client.clone(),
            member.peer.clone(),
            leader_label.to_owned(),
        ]
    });
    table(["NODE", "ROLE", "CLIENTS", "PEERS", ""], rows)
}
