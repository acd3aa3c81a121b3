//! The reconciliation loop of `set-config`, which runs until the membership matches a cluster file.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use raft_config::ClusterSpec;
use raft_console::exit::ProgramExit;
use raft_sdk::internal::health::names;
use raft_sdk::{ChangeError, Client, Member, MemberRole, MembershipChange};
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep, timeout};

use super::super::cluster_view::{ClusterView, NodeResponse, POLL_TIMEOUT, WaitReporter};
use super::super::format::{Format, line};
use super::super::{CommandOutput, Context, Failure, print_message};
use super::bootstrap::{self, Bootstrap, BootstrapStep};
use super::failed::plan_failure;
use super::history::MemberHistory;
use super::next_step::{NextStep, is_unused, next_step};
use super::{TIMEOUT, last_copy, member_json, roles};

/// The poll interval, and the longer one that `--watch` uses when idle.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

/// Timeout for one step. The next poll resumes it.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, Default, clap::Args)]
#[group(multiple = false, requires = "file", conflicts_with_all = ["dry_run", "force", "add", "remove", "promote", "demote"])]
#[expect(clippy::struct_excessive_bools, reason = "each is a command-line flag")]
pub(crate) struct ReconcileOptions {
    /// With --file: also wait for new nodes, and for members that have lost their data.
    ///
    /// The cluster is discovered from this file. The command can be interrupted and rerun at any
    /// time.
    #[arg(long)]
    reconcile: bool,

    /// Like --reconcile, but first bootstrap a cluster, unless a responding node has data.
    ///
    /// A new cluster waits for all its nodes. With this option, it starts without those that have
    /// not responded after 5 s, if the rest are a majority. Make sure that the missing nodes hold
    /// no data. If the nodes run with --join, all of them must respond.
    #[arg(long, hide_short_help = true)]
    bootstrap: bool,

    /// Like --reconcile, but only if there are members to remove.
    #[arg(long, hide_short_help = true)]
    shrink: bool,

    /// Like --reconcile, but keep running and watch the file.
    ///
    /// Does not update addresses. If it sees another client add, remove or promote a member, it
    /// does not undo that change.
    #[arg(long, conflicts_with = "wait", hide_short_help = true)]
    watch: bool,
}

impl ReconcileOptions {
    pub(super) fn is_enabled(&self) -> bool {
        self.reconcile || self.bootstrap || self.shrink || self.watch
    }
}

/// The result of one poll of the cluster.
enum Progress {
    Finished(Box<ClusterView>),
    Changed,
    Waiting(String),
}

/// The state of the reconciliation loop.
pub(super) struct Reconciler<'a> {
    context: &'a Context,
    options: &'a ReconcileOptions,
    file: &'a Path,
    spec: ClusterSpec,
    /// Whether to wait until all members are healthy.
    should_wait: bool,
    /// Cleared at the first sign of a cluster, so that the command does not create an empty cluster
    /// after a later loss of all data.
    bootstrap: Option<Bootstrap>,
    has_changed: bool,
    history: MemberHistory,
    /// The permanent learners. One that is being replaced stays here while it is not a member.
    learners: BTreeSet<u64>,
    /// The learners that this command has added and will promote. A leader of an earlier version
    /// does not record them.
    future_voters: Vec<u64>,
    /// The latest reason for waiting.
    reason: String,
    reporter: WaitReporter,
}

impl<'a> Reconciler<'a> {
    pub(super) fn new(
        context: &'a Context,
        options: &'a ReconcileOptions,
        file: &'a Path,
        should_wait: bool,
    ) -> Result<Self, Failure> {
        let spec = match &context.target.spec {
            Some(loaded) if context.target.file.as_deref() == Some(file) => loaded.clone(),
            _ => ClusterSpec::load(file)?,
        };
        let spec = validate_spec(spec)?;
        Ok(Self {
            context,
            options,
            file,
            spec,
            should_wait,
            bootstrap: options.bootstrap.then(Bootstrap::default),
            has_changed: false,
            history: MemberHistory::default(),
            learners: BTreeSet::new(),
            future_voters: Vec::new(),
            reason: "the nodes did not respond in time".to_owned(),
            reporter: WaitReporter::default(),
        })
    }

    pub(super) async fn run(mut self) -> Result<CommandOutput, Failure> {
        if self.options.watch {
            // PID 1 in a container ignores signals that it has no handler for.
            let mut terminate = signal(SignalKind::terminate())
                .map_err(|error| Failure::internal(format!("could not handle signals: {error}")))?;
            tokio::select! {
                () = self.watch() => (),
                _ = terminate.recv() => (),
            }
            return Ok(CommandOutput::default());
        }
        let limit = self.context.timeout.unwrap_or(TIMEOUT);
        let Ok(finished) = timeout(limit, self.until_finished()).await else {
            let message =
                format!("the membership does not match {}: {}", self.file.display(), self.reason);
            let hint = "`raft-client status` shows the nodes. If a quorum is up, rerun the command to \
                 continue";
            return Err(
                Failure::new(ProgramExit::TimedOut, message, Some(hint)).with_unknown_outcome()
            );
        };
        Ok(self.report(&*finished?))
    }

    async fn until_finished(&mut self) -> Result<Box<ClusterView>, Failure> {
        loop {
            match Box::pin(self.poll()).await? {
                Progress::Finished(view) => return Ok(view),
                Progress::Changed => (),
                Progress::Waiting(reason) => {
                    self.reporter.report(self.context.format, &reason);
                    self.reason = reason;
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn watch(&mut self) {
        loop {
            let progress = match self.reload() {
                Ok(()) => Box::pin(self.poll()).await,
                Err(failure) => Err(failure),
            };
            let interval = if matches!(progress, Ok(Progress::Changed)) {
                POLL_INTERVAL
            } else {
                WATCH_INTERVAL
            };
            match progress.unwrap_or_else(|failure| Progress::Waiting(failure.base.error)) {
                Progress::Finished(_) => self.reporter = WaitReporter::default(),
                Progress::Changed => (),
                Progress::Waiting(reason) => {
                    self.reporter.report(self.context.format, &reason);
                }
            }
            sleep(interval).await;
        }
    }

    fn reload(&mut self) -> Result<(), Failure> {
        self.spec = validate_spec(ClusterSpec::load(self.file)?)?;
        Ok(())
    }

    /// A new client, with no cached cluster identity or DNS results.
    fn client(&self) -> Client {
        let mut target = self.context.target.clone();
        if target.source.is_some() && target.file.as_deref() == Some(self.file) {
            target.nodes.clear();
        }
        let listed = self.spec.nodes.iter().map(|node| (Some(node.id.0), node.client.clone()));
        target.nodes.retain(|(_, addr)| self.spec.nodes.iter().all(|node| node.client != *addr));
        target.nodes.extend(listed);
        target.cluster = Some(self.spec.name.clone());
        target.client(POLL_TIMEOUT)
    }

    /// Polls the cluster and takes at most one step.
    async fn poll(&mut self) -> Result<Progress, Failure> {
        let client = self.client();
        let view = ClusterView::fetch(&client).await;
        self.update_learners(&view);
        let listed = roles::desired_members(&self.spec, &self.learners);
        self.bootstrap.take_if(|_| bootstrap::has_cluster(&view));
        if let Some(bootstrap) = &mut self.bootstrap {
            return Ok(match bootstrap.step(&client, &view, &self.spec.name, &listed).await? {
                BootstrapStep::Wait(reason) => Progress::Waiting(reason),
                BootstrapStep::Excused(text) => self.record_change(&text),
                BootstrapStep::Done(text) => {
                    self.bootstrap = None;
                    self.record_change(&text)
                }
            });
        }
        if self.options.shrink && has_nothing_to_remove(&view, &listed) {
            return Ok(Progress::Finished(view.into()));
        }

        let goal = if self.options.watch {
            self.history.goal(&view, &listed, Instant::now())
        } else {
            listed.clone()
        };
        let ids = |nodes: &[Member]| nodes.iter().map(|node| node.id).collect::<Vec<_>>();
        match (next_step(&view, &goal), &view.leader) {
            (NextStep::Wait(reason), _) => Ok(Progress::Waiting(reason)),
            (NextStep::Done, _) if ids(&goal) != ids(&listed) => Ok(Progress::Waiting(format!(
                "another client has changed the members to {}. Change the file too, or undo this with \
                 --reconcile",
                names(ids(&goal))
            ))),
            (NextStep::Done, _) | (_, None) => {
                Ok(match goal.iter().find(|node| self.should_wait && !view.is_healthy(node)) {
                    Some(node) => Progress::Waiting(format!("n{} is down or behind", node.id)),
                    None => Progress::Finished(view.into()),
                })
            }
            (step, Some(leader)) => {
                let base = leader.configuration.clone();
                let target = step.applied_to(&base.members, &goal);
                let change =
                    MembershipChange::new(base, target).map_err(|error| plan_failure(&error))?;
                let future_voters = step.future_voters(&goal);
                self.future_voters.extend(&future_voters);
                self.apply_step(&client, &step, &change.with_future_voters(future_voters)).await
            }
        }
    }

    fn update_learners(&mut self, view: &ClusterView) {
        let Some(leader) = &view.leader else { return };
        let members = &leader.configuration;
        let is_learner =
            |id: &u64| members.member(*id).is_some_and(|it| it.role == MemberRole::Learner);
        self.future_voters.retain(is_learner);
        let future_voters = [&*self.future_voters, &leader.response.status.future_voters].concat();
        let is_listed = |id: u64| self.spec.nodes.iter().any(|node| node.id.0 == id);
        self.learners.retain(|id| members.member(*id).is_none() && is_listed(*id));
        self.learners.extend(roles::permanent_learners(members, &future_voters));
    }

    async fn apply_step(
        &mut self,
        client: &Client,
        step: &NextStep,
        change: &MembershipChange,
    ) -> Result<Progress, Failure> {
        last_copy::check(client, &change.differences(), self.context.format).await?;
        if let NextStep::Remove(ids) | NextStep::RemoveEmpty(ids) = step {
            self.history.forget(ids);
        }
        match client.change_membership(change, STEP_TIMEOUT).await {
            Ok(_) => Ok(self.record_change(&step.text())),
            Err(ChangeError::Client(error)) => match Failure::from(error) {
                failure if failure.base.code == ProgramExit::Refused => Err(failure),
                failure => Ok(Progress::Waiting(failure.base.error)),
            },
            Err(error) => Ok(Progress::Waiting(error.to_string())),
        }
    }

    fn record_change(&mut self, text: &str) -> Progress {
        print_message(self.context.format, "note", text);
        self.has_changed = true;
        self.reporter = WaitReporter::default();
        Progress::Changed
    }

    fn report(&self, view: &ClusterView) -> CommandOutput {
        let members = view.leader.as_ref().map(|leader| &leader.configuration.members);
        for reason in
            members.into_iter().flatten().filter_map(|member| view.response_from(member).err())
        {
            print_message(self.context.format, "warning", &format!("warning: {reason}"));
        }
        if let Some(note) = roles::implicit_learners_note(&self.spec, &self.learners) {
            print_message(self.context.format, "note", &note);
        }
        if self.context.format == Format::Json {
            let members =
                members.map(|members| members.iter().map(member_json).collect::<Vec<_>>());
            let report = json!({ "schema": "raft-reconcile/1", "changed": self.has_changed, "members": members });
            return CommandOutput::from_data(line(&report));
        }
        CommandOutput::from_data(match members {
            Some(members) if self.has_changed => {
                format!("the members are {}\n", names(members.iter().map(|member| member.id)))
            }
            _ => "nothing to do\n".to_owned(),
        })
    }
}

/// Rejects a file whose nodes cannot be queried.
fn validate_spec(spec: ClusterSpec) -> Result<ClusterSpec, Failure> {
    let Some(node) = spec.nodes.iter().find(|node| node.client.is_empty()) else { return Ok(spec) };
    let message =
        format!("{} does not contain the client address of {}", spec.path.display(), node.id);
    Err(Failure::usage(message, Some("replace `client: announced` with the address")))
}

/// Whether the file lists all members. Without a leader, this relies on the members known to the
/// responding nodes, so that `--shrink` does not hang and block the repair of a leaderless cluster.
fn has_nothing_to_remove(view: &ClusterView, listed: &[Member]) -> bool {
    let is_listed = |id: u64| listed.iter().any(|node| node.id == id);
    if let Some(leader) = &view.leader {
        return leader.configuration.members.iter().all(|member| is_listed(member.id));
    }
    let is_new = listed.iter().all(|node| view.response_from(node).is_ok_and(is_unused));
    let mut known = view.responses().flat_map(|node| node.identity.members.keys());
    (is_new || view.responses().any(NodeResponse::has_data)) && known.all(|id| is_listed(*id))
}
