//! The `set-config` command.

mod bootstrap;
mod failed;
mod history;
mod last_copy;
mod next_step;
mod reconcile;
mod report;
mod roles;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::ArgGroup;
use raft_api::NodeId;
use raft_config::{ClusterSpec, ConfigError, NodeConfig};
use raft_console::exit::ProgramExit;
use raft_sdk::internal::Difference;
use raft_sdk::{
    ChangeError, Client, ClientError, Configuration, Edit, Failed, FaultKind, Member, MemberRole,
    MembershipChange, Refused, Safeguards, edited,
};
use tokio::time::Instant;

use super::address::{NewMember, NodeAddrs, node_id};
use super::format::Format;
use super::target::ClusterTarget;
use super::{CommandOutput, Context, Failure, emit, print_message};

use failed::{
    failed, lagging_learner_hint, lost_disk_hint, plan_failure, unreachable_node_hint,
    with_current_members,
};
use reconcile::{ReconcileOptions, Reconciler};
pub(super) use report::member_json;
use report::{Report, describe, move_warning};

/// Default for `--timeout`, long enough for new voters to catch up.
pub(crate) const TIMEOUT: Duration = Duration::from_mins(1);

/// The command warns once all nodes have refused connections for this long.
const REFUSED_WARN_DELAY: Duration = Duration::from_secs(5);

const REFUSED_WARNING: &str =
    "warning: all nodes refused the connection. Waiting up to a minute for them";

/// How long to wait for an election after the leader has removed itself.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(2);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The minimum timeout for `--wait`, even if the change itself was slow.
const WAIT_TIMEOUT_MIN: Duration = Duration::from_secs(1);

pub(crate) const EXAMPLES: &str = "\
Examples:
  Replace n2 with n4 in a single step:
    raft-client set-config --add 4=10.0.0.4:7001 --remove 2
  Add two learners, with the addresses from cluster.yaml:
    raft-client set-config --add 4,5 --learner
  Promote a learner to voter:
    raft-client set-config --promote 4
  Show the changes needed to match a cluster file:
    raft-client set-config --file five.yaml --dry-run
  Apply them, and wait for new nodes to start:
    raft-client set-config --file five.yaml --reconcile

Start a new node before you add it. The leader first sends it the log, and promotes it to voter once \
it has caught up. A node that does not catch up in time stays a learner. If this command is \
interrupted, the cluster may still finish the change: `raft-client get-config` shows the members.";

/// The generated usage line is too long for a terminal.
const USAGE_LINE: &str = "raft-client set-config <--add|--remove|--promote|--demote|--file> ...";

#[derive(Debug, Default, clap::Args)]
#[command(after_long_help = EXAMPLES, override_usage = USAGE_LINE, group(
    ArgGroup::new("wish").required(true).multiple(true)
        .args(["add", "remove", "promote", "demote", "file"])
))]
pub(crate) struct SetConfig {
    /// Add a voter, or a learner with --learner or that role in the cluster file.
    ///
    /// ADDR is its peer address, HOST:PORT. The node then serves clients on PORT + 100 and health
    /// checks on PORT + 200. To set all three addresses, use PEER/CLIENT/HTTP. Without ADDR, they
    /// come from cluster.yaml.
    #[arg(long, value_delimiter = ',', value_name = "ID[=ADDR]", value_parser = NewMember::parse)]
    pub(super) add: Vec<NewMember>,

    /// Add the nodes as learners.
    ///
    /// A learner receives all entries, but does not vote.
    #[arg(long, requires = "add")]
    pub(super) learner: bool,

    /// Remove members, for example 2 or 2,3.
    #[arg(long, value_delimiter = ',', value_name = "ID", value_parser = node_id)]
    pub(super) remove: Vec<u64>,

    /// Promote learners to voters.
    #[arg(long, value_delimiter = ',', value_name = "ID", value_parser = node_id)]
    pub(super) promote: Vec<u64>,

    /// Demote voters to learners.
    #[arg(long, value_delimiter = ',', value_name = "ID", value_parser = node_id)]
    pub(super) demote: Vec<u64>,

    /// Make the membership match this cluster file.
    ///
    /// A node without a `role` becomes a voter, unless it is already a learner.
    #[arg(long, conflicts_with_all = ["add", "remove", "promote", "demote"], value_name = "FILE")]
    pub(super) file: Option<PathBuf>,

    #[command(flatten)]
    pub(super) reconcile_options: ReconcileOptions,

    #[command(flatten)]
    pub(super) change_options: ChangeOptions,
}

/// How a change is made.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct ChangeOptions {
    /// Print the diff without changing anything.
    #[arg(long)]
    dry_run: bool,

    /// After the change, wait until all voters and new members have applied all committed entries.
    #[arg(long, hide_short_help = true)]
    wait: bool,

    /// Skip the safety checks: that new voters have caught up and have the disk space, that a
    /// quorum of the new voters responds, and that a removed node does not hold the only copy of
    /// any data. The cluster may become unavailable. Each new voter must still have responded once.
    #[arg(long, hide_short_help = true)]
    force: bool,
}

impl ChangeOptions {
    /// Whether the command changes the membership.
    pub(super) fn is_write(&self) -> bool {
        !self.dry_run
    }
}

impl SetConfig {
    /// The file used by --reconcile and its variants.
    pub(super) fn reconciled_file(&self) -> Option<&Path> {
        if self.reconcile_options.is_enabled() { self.file.as_deref() } else { None }
    }

    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        if let Some(file) = self.reconciled_file() {
            let should_wait = self.change_options.wait;
            return Reconciler::new(context, &self.reconcile_options, file, should_wait)?
                .run()
                .await;
        }

        let target = &context.target;
        let format = context.format;
        let timeout = context.timeout.unwrap_or(TIMEOUT);
        let deadline = Instant::now() + timeout;
        let client = target.client(timeout);
        let base = current_membership(&client, context.timeout, format).await?;
        let change = self.plan(base.clone(), context)?;
        let differences = change.differences();

        if format == Format::Text {
            emit(describe(&differences).as_bytes())?;
        }
        if let Some(warning) = move_warning(&differences) {
            print_message(format, "warning", &warning);
        }
        if !self.change_options.force {
            last_copy::check(&client, &differences, format).await?;
        }
        if self.change_options.dry_run {
            let report =
                Report { change: &change, configuration: &base, done: None, applied: None };
            return Ok(report.render(format));
        }

        let remaining = deadline.saturating_duration_since(Instant::now());
        let done = client.change_membership(&change, remaining).await;
        let done = match done {
            Ok(done) => done,
            Err(error) => return Err(failure_with_hint(&client, error, &differences).await),
        };
        let applied = if self.change_options.wait {
            let members = members_to_await(&done.configuration, &differences);
            Some(wait(&client, &members, deadline).await?)
        } else {
            None
        };
        let configuration =
            &wait_for_member_to_lead(&client, done.configuration.clone(), deadline).await;
        let report = Report { change: &change, configuration, done: Some(&done), applied };
        Ok(report.render(format))
    }

    fn plan(&self, base: Configuration, context: &Context) -> Result<MembershipChange, Failure> {
        let Context { target, format, .. } = context;
        let members = match &self.file {
            Some(file) => members_from_spec(&ClusterSpec::load(file)?, &base, *format)?,
            None => {
                edited(&base, &self.edits(&base, target)?).map_err(|error| plan_failure(&error))?
            }
        };
        let safeguards =
            if self.change_options.force { Safeguards::Waived } else { Safeguards::Kept };
        let change = MembershipChange::new(base, members).map_err(|error| plan_failure(&error))?;
        Ok(change.with_safeguards(safeguards))
    }

    fn edits(&self, base: &Configuration, target: &ClusterTarget) -> Result<Vec<Edit>, Failure> {
        let mut edits = Vec::new();
        for new_member in &self.add {
            let id = new_member.id;
            let is_member = base.member(id).is_some();
            let is_from_file = new_member.addrs.is_none() && !is_member;
            let file = if is_from_file { target.cluster_file()? } else { target.spec.clone() };
            let listed = file.as_ref().and_then(|file| file.node(NodeId(id)));
            let is_learner = self.learner || listed.is_some_and(NodeConfig::is_learner);
            let role = if is_learner { MemberRole::Learner } else { MemberRole::Voter };
            let NodeAddrs { peer, client, http, .. } = match &new_member.addrs {
                Some(addrs) => target.complete_addrs(id, addrs),
                None if is_member => NodeAddrs::default(), // The member keeps its addresses.
                None => target.addrs(id)?,
            };
            edits.push(Edit::Add(Member::new(id, role, peer, client, http)));
        }
        edits.extend(self.remove.iter().map(|id| Edit::Remove(*id)));
        edits.extend(self.promote.iter().map(|id| Edit::Promote(*id)));
        edits.extend(self.demote.iter().map(|id| Edit::Demote(*id)));
        Ok(edits)
    }
}

/// The membership before the change. If all nodes refuse the connection, warns and keeps waiting,
/// because a script may be starting the cluster concurrently.
async fn current_membership(
    client: &Client,
    timeout: Option<Duration>,
    format: Format,
) -> Result<Configuration, ClientError> {
    if let Some(timeout) = timeout {
        return client.settled_configuration(timeout).await;
    }
    match client.settled_configuration(REFUSED_WARN_DELAY).await {
        Err(error) => {
            if is_refused_by_all(&error) {
                print_message(format, "warning", REFUSED_WARNING);
            }
            client.settled_configuration(TIMEOUT.saturating_sub(REFUSED_WARN_DELAY)).await
        }
        found => found,
    }
}

/// Whether every address refused the connection.
fn is_refused_by_all(error: &ClientError) -> bool {
    let ClientError::Failed(Failed { reasons, .. }) = error else { return false };
    let mut kinds = reasons.iter().map(|(_, fault)| fault.kind).peekable();
    kinds.peek().is_some() && kinds.all(|kind| kind == FaultKind::ConnectRefused)
}

/// Converts an error. The hint takes the current state of the members into account.
async fn failure_with_hint(
    client: &Client,
    error: ChangeError,
    differences: &[Difference],
) -> Failure {
    let error = with_current_members(client, error).await;
    let is_behind = matches!(error, ChangeError::Refused { why: Refused::Behind, .. });
    let is_timed_out = matches!(error, ChangeError::Unfinished { .. });
    let failure = failed(error, differences);
    let advice = match lost_disk_hint(client, differences).await {
        None if is_behind => lagging_learner_hint(client, differences).await,
        None if is_timed_out => unreachable_node_hint(client, differences).await,
        advice => advice,
    };
    match advice {
        Some(hint) => failure.with_hint(hint),
        None => failure,
    }
}

/// Waits for a leader that is part of the new membership. A leader that has removed itself keeps
/// leading until its successor is elected. On timeout, returns the last configuration read.
async fn wait_for_member_to_lead(
    client: &Client,
    last: Configuration,
    deadline: Instant,
) -> Configuration {
    let election_deadline = deadline.min(Instant::now() + ELECTION_TIMEOUT);
    let mut polls = tokio::time::interval(POLL_INTERVAL);
    let mut last = last;
    while last.member(last.leader).is_none() && Instant::now() < election_deadline {
        polls.tick().await;
        let remaining = election_deadline.saturating_duration_since(Instant::now());
        last = client.settled_configuration(remaining).await.unwrap_or(last);
    }
    last
}

/// The members that `--wait` waits for. Learners that do not change are left out, because they may
/// be stopped without any effect on the cluster.
fn members_to_await(configuration: &Configuration, differences: &[Difference]) -> Vec<Member> {
    let unchanged_learners: Vec<u64> = differences
        .iter()
        .filter_map(|difference| match difference {
            Difference::Same(member) if member.role == MemberRole::Learner => Some(member.id),
            _ => None,
        })
        .collect();
    let members = configuration.members.iter();
    members.filter(|member| !unchanged_learners.contains(&member.id)).cloned().collect()
}

async fn wait(client: &Client, members: &[Member], deadline: Instant) -> Result<u64, Failure> {
    let remaining = deadline.saturating_duration_since(Instant::now()).max(WAIT_TIMEOUT_MIN);
    client.wait_until_applied(members, remaining).await.map_err(|lagging| {
        let message = format!("the membership has changed, but {lagging}");
        let hint = "`raft-client status` shows their progress";
        Failure::new(ProgramExit::TimedOut, message, Some(hint)).with_reasons(lagging.reasons)
    })
}

/// The nodes of a cluster file, if the file describes this cluster.
fn members_from_spec(
    file: &ClusterSpec,
    base: &Configuration,
    format: Format,
) -> Result<Vec<Member>, Failure> {
    // A file without a cluster name uses `default`.
    if file.name != base.cluster && file.name != "default" {
        let path = file.path.display();
        let message =
            format!("{path} describes the cluster `{}`, not `{}`", file.name, base.cluster);
        return Err(Failure::usage(
            message,
            Some("use a file with the name of this cluster, or without a name"),
        ));
    }
    let learners = roles::permanent_learners(base, &[]);
    if let Some(note) = roles::implicit_learners_note(file, &learners) {
        print_message(format, "note", &note);
    }
    Ok(roles::desired_members(file, &learners))
}

impl ClusterTarget {
    /// The addresses of a new node in the cluster file.
    fn addrs(&self, id: u64) -> Result<NodeAddrs, Failure> {
        let Some(config) = self.cluster_file()? else {
            let message = format!("the address of n{id} is unknown: there is no cluster.yaml");
            let hint = format!("use --add {id}=HOST:PORT, with the peer port of n{id}");
            return Err(Failure::usage(message, Some(&hint)));
        };
        let node = match config.node(NodeId(id)) {
            Some(node) => node.clone(),
            None => config.newcomer(NodeId(id), None).map_err(|error| {
                let path = config.path.display();
                let message = format!("--add {id}: n{id} is not in {path}, and {}", error.reason());
                Failure::usage(
                    message,
                    Some(&format!("use --add {id}=HOST:PORT, with the peer port of n{id}")),
                )
            })?,
        };
        let NodeConfig { peer, client, http, .. } = node;
        Ok(NodeAddrs { peer, client, http, is_derived: false })
    }

    /// The file with the node addresses: the one used to find the cluster, or else the default
    /// file.
    fn cluster_file(&self) -> Result<Option<ClusterSpec>, ConfigError> {
        if self.spec.is_some() {
            return Ok(self.spec.clone());
        }
        ClusterSpec::locate(self.file.as_deref())?.map(|path| ClusterSpec::load(&path)).transpose()
    }

    /// Completes a peer address with the node's other addresses from the cluster file.
    fn complete_addrs(&self, id: u64, addrs: &NodeAddrs) -> NodeAddrs {
        let config = self.cluster_file().ok().flatten();
        let node = config.as_ref().and_then(|config| config.node(NodeId(id)));
        match node.filter(|node| addrs.is_derived && node.peer == addrs.peer) {
            Some(node) => {
                NodeAddrs { client: node.client.clone(), http: node.http.clone(), ..addrs.clone() }
            }
            None => addrs.clone(),
        }
    }
}
