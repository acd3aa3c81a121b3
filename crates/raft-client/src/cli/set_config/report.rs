//! Prints a membership change and its result.

use raft_console::numbers::micros;
use raft_sdk::internal::Difference;
use raft_sdk::{Changed, Configuration, Member, MemberRole, MembershipChange};
use serde_json::json;

use super::super::CommandOutput;
use super::super::format::{Format, line};
use super::super::get_config::member_table;

/// A line for each member: `+` for a new member, `-` for a removed member, `~` for a changed
/// member.
pub(super) fn describe(differences: &[Difference]) -> String {
    let line = |difference: &Difference| match difference {
        Difference::Same(member) => row(' ', member, &member.role.to_string(), &member.peer),
        Difference::Added(member) => row('+', member, &member.role.to_string(), &member.peer),
        Difference::Removed(member) => row('-', member, &member.role.to_string(), &member.peer),
        Difference::Altered { before, after } => {
            let role = arrow(&before.role.to_string(), &after.role.to_string());
            let [old, new] = [before, after].map(Member::addresses);
            let moved = old.iter().zip(&new).filter(|(old, new)| old != new);
            let moved: Vec<String> = moved.map(|(old, new)| arrow(old, new)).collect();
            let addrs = if moved.is_empty() { after.peer.clone() } else { moved.join(", ") };
            row('~', after, &role, &addrs)
        }
    };
    differences.iter().map(line).collect()
}

/// A warning about voters whose peer address changes. The new address is not checked before the
/// other members use it.
pub(super) fn move_warning(differences: &[Difference]) -> Option<String> {
    let moved = differences.iter().filter_map(|difference| match difference {
        Difference::Altered { before, after }
            if before.role == MemberRole::Voter && before.peer != after.peer =>
        {
            Some(format!("n{}", after.id))
        }
        _ => None,
    });
    let moved: Vec<String> = moved.collect();
    let (first, rest) = moved.split_first()?;
    let all = moved.join(", ");
    let one_by_one = match rest {
        [] => String::new(),
        _ => format!(". Move one voter at a time, starting with {first}"),
    };
    Some(format!(
        "warning: the cluster does not check the new peer address of {all}. If it is wrong, the \
         leader cannot reach {all}, which `raft-client status` reports. In that case, rerun the \
         command with the correct address; this requires a quorum{one_by_one}"
    ))
}

fn row(sign: char, member: &Member, role: &str, addr: &str) -> String {
    let id = format!("n{}", member.id);
    format!("{}\n", format!("{sign} {id:<4} {role:<16}  {addr}").trim_end())
}

fn arrow(before: &str, after: &str) -> String {
    if before == after { before.to_owned() } else { format!("{before} -> {after}") }
}

pub(super) struct Report<'a> {
    pub(super) change: &'a MembershipChange,
    pub(super) configuration: &'a Configuration,
    /// `None` for a dry run.
    pub(super) done: Option<&'a Changed>,
    /// The index up to which all members have applied the log, with `--wait`.
    pub(super) applied: Option<u64>,
}

impl Report<'_> {
    pub(super) fn render(&self, format: Format) -> CommandOutput {
        match format {
            Format::Json => CommandOutput::from_data(line(&self.json())),
            Format::Text | Format::Table | Format::Raw => CommandOutput::from_data(self.text()),
        }
    }

    fn text(&self) -> String {
        let is_noop = self.change.is_nothing();
        let mut text = match self.done {
            _ if is_noop => "nothing to do\n".to_owned(),
            None => return "dry run: nothing was changed\n".to_owned(),
            Some(done) => {
                let table = member_table(&self.configuration.members, self.configuration.leader);
                let seconds = done.took.as_secs_f64();
                let Configuration { leader, term, .. } = self.configuration;
                let has_leader = self.configuration.member(*leader).is_some();
                let leader_suffix = if has_leader { "" } else { "   no leader yet" };
                // Show a very fast change as 0.001 s, not 0.00 s.
                let seconds = match seconds {
                    ..0.1 => format!("{:.3}", seconds.max(0.001)),
                    _ => format!("{seconds:.2}"),
                };
                format!("\n{table}changed in {seconds} s   term {term}{leader_suffix}\n")
            }
        };
        if let Some(index) = self.applied {
            let prefix = "all voters and new members have applied all entries up to index";
            text = format!("{text}{prefix} {index}\n");
        }
        text
    }

    fn json(&self) -> serde_json::Value {
        let difference = |difference: &Difference| {
            let (change, before, after) = match difference {
                Difference::Same(member) => ("same", Some(member), Some(member)),
                Difference::Added(member) => ("added", None, Some(member)),
                Difference::Removed(member) => ("removed", Some(member), None),
                Difference::Altered { before, after } => ("altered", Some(before), Some(after)),
            };
            let before = before.map(member_json);
            let after = after.map(member_json);
            json!({ "change": change, "before": before, "after": after })
        };
        let differences: Vec<_> = self.change.differences().iter().map(difference).collect();
        let Configuration { cluster, members, leader, term, .. } = self.configuration;
        let members: Vec<_> = members.iter().map(member_json).collect();
        json!({
            "schema": "raft-set-config/1",
            "dry_run": self.done.is_none(),
            "changed": self.done.is_some() && !self.change.is_nothing(),
            "differences": differences,
            "cluster": cluster,
            "members": members,
            "leader": leader,
            "term": term,
            "elapsed_us": self.done.map(|done| micros(done.took)),
            "applied_everywhere": self.applied,
        })
    }
}

pub(in super::super) fn member_json(member: &Member) -> serde_json::Value {
    let Member { id, role, peer, client, http, .. } = member;
    json!({ "id": id, "role": role.to_string(), "peer": peer, "client": client, "http": http })
}
