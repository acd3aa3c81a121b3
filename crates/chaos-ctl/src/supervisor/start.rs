//! Starts the nodes of a cluster and waits until it is ready.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use chaos_files::progress::Health;
use raft_console::units::HumanDuration;
use tokio::time::{Instant, sleep};

use super::{MemberStatus, Node, Phase, ReadyNodes, Supervisor};
use crate::NodeId;
use crate::events::{Event, micros};
use crate::exit::{Failure, ProgramExit};
use crate::observe::{LeaderLog, REQUEST_TIMEOUT, View};
use crate::process::node_process::{Exit, TAIL_LINES};
use crate::system::adapter::Change;

impl Supervisor {
    /// Starts all nodes and waits until the cluster is ready: all nodes respond, agree on a leader,
    /// and have applied all entries that its log contained when it was first seen. `readiness` may
    /// relax this. If startup fails, all nodes are stopped.
    pub(crate) async fn start(
        &mut self,
        seed: Option<u64>,
        readiness: ReadyNodes,
    ) -> Result<Duration, Failure> {
        let config = self.cluster.config();
        let cluster = config.name.clone();
        let nodes = config.nodes.len();
        let config = config.path.display().to_string();
        self.journal.record(&Event::Begin {
            cluster,
            config,
            nodes,
            seed,
            pid: std::process::id(),
        });
        let started = Instant::now();
        let problems = match self.bring_up(readiness).await {
            Ok(problems) => problems,
            Err(failure) => {
                self.stop("it did not become ready").await?;
                return Err(failure);
            }
        };
        for text in &problems {
            self.journal.record(&Event::note(text.clone()));
        }
        if let Some((leader, term)) = self.leader {
            self.health.publish_leader(leader, term, None);
        }
        // Node 0 is a placeholder for systems that do not report their leader.
        let (leader, term) = self.leader.unwrap_or((NodeId(0), 0));
        let term = self.reported_term(term);
        self.cluster.set_ready(leader, term, problems)?;
        self.journal.restart_clock(Duration::ZERO);
        let took_us = micros(started.elapsed());
        self.journal.record(&Event::Ready { took_us, node: leader.0, term });
        Ok(started.elapsed())
    }

    /// Starts the nodes and waits until the cluster is ready. Returns any per-node problems.
    async fn bring_up(&mut self, readiness: ReadyNodes) -> Result<Vec<String>, Failure> {
        let mut problems = Vec::new();
        let observer = Arc::clone(&self.poller.observer);
        let system = self.cluster.system().clone();
        let config = self.cluster.config().clone();
        self.while_starting(observer.test_client_offline(&system)).await??;
        for (id, node) in &mut self.nodes {
            node.log_search.skip(self.cluster.process(*id).log());
            self.cluster.start(*id).await?;
        }
        observer.notify(Change::NodesStarted);
        let deadline =
            Instant::now() + system.file.custom_timeout().unwrap_or(config.runner.ready_timeout);
        let mut leader_log = LeaderLog::default();
        loop {
            let view = self.poller.poll().await;
            self.check_identities(&view)?;
            self.has_debug_build |= view.details().any(|(_, status)| status.debug_build);
            if self.shows_messages() {
                self.record(&view, REQUEST_TIMEOUT).await;
            }
            let leader = view.leader().map(|(leader, claim)| (leader, claim.term));
            let end = leader_log.update(&view);
            let has_caught_up =
                view.is_agreed() && end > 0 && view.describe_lagging(end).is_empty();
            let has_leader = leader.is_some() || !system.file.reports_leader();
            if has_leader && observer.has_started(view.at, has_caught_up) {
                self.leader = leader;
                self.catch_up.record(&view);
                problems.extend(self.mark_removed_nodes(&view));
                self.while_starting(observer.smoke_test_client(&system)).await??;
                return Ok(problems);
            }
            if deadline < Instant::now() && readiness != ReadyNodes::All && view.is_serving() {
                self.leader = leader;
                problems.extend(self.mark_removed_nodes(&view));
                problems.extend(view.describe_lagging(end));
                self.health.publish(Health::CatchingUp);
                return Ok(problems);
            }
            if deadline < Instant::now() {
                let has_client_problems = !self.client_problems().is_empty();
                return Err(if has_client_problems {
                    self.not_serving()
                } else {
                    self.not_ready(&view)
                });
            }
            tokio::select! { biased;
                signal = self.signals.next() => {
                    return Err(Failure::new(ProgramExit::Interrupted, format!("{signal} before it was ready")));
                }
                exit = self.cluster.next_exit() => {
                    let exit = exit?;
                    let failure = self.startup_exit_error(&exit);
                    let down = |node: &&Node| matches!(node.phase, Phase::Down { .. });
                    let remaining = self.nodes.len() - self.nodes.values().filter(down).count() - 1;
                    if readiness != ReadyNodes::Majority || 2 * remaining <= self.nodes.len() {
                        return Err(failure);
                    }
                    self.set_phase(exit.id, Phase::Down { since: Instant::now(), restart: None });
                    problems.push(failure.error);
                }
                () = sleep(Duration::from_millis(20)) => (),
            }
            // Check the clients after the exits, because a node's exit explains its client's
            // errors.
            observer.check_clients()?;
        }
    }

    /// Awaits `future`. A signal or a node exit aborts startup.
    async fn while_starting<T>(&mut self, future: impl Future<Output = T>) -> Result<T, Failure> {
        let exit = tokio::select! {
            biased;
            signal = self.signals.next() => {
                let message = format!("{signal} before it was ready");
                return Err(Failure::new(ProgramExit::Interrupted, message));
            }
            exit = self.cluster.next_exit() => exit?,
            done = future => return Ok(done),
        };
        Err(self.startup_exit_error(&exit))
    }

    /// Client errors that keep the cluster from being healthy.
    pub(crate) fn client_problems(&self) -> Vec<String> {
        self.poller.observer.client_problems(&self.members())
    }

    fn not_serving(&self) -> Failure {
        let time = HumanDuration(self.cluster.system().file.timeout);
        let mut lines = vec![format!("the cluster is not ready after {time}")];
        lines.extend(self.client_problems().iter().map(|line| format!("  {line}")));
        let now = Instant::now();
        if let Some(id) =
            self.members().into_iter().find(|id| !self.poller.observer.is_serving(*id, now, true))
        {
            let tail = self.cluster.process(id).tail();
            let latest = tail.iter().skip(tail.len().saturating_sub(5));
            lines.extend(latest.map(|line| format!("  {id} | {line}")));
        }
        let logs = self.cluster.config().runner.logs_dir.display();
        Failure::usage(lines.join("\n")).hint(format!(
            "the logs are in {logs}; if the nodes need more time, increase `timeout`"
        ))
    }

    /// Records the nodes that were removed from the cluster. They are no longer expected to keep
    /// up.
    fn mark_removed_nodes(&mut self, view: &View) -> Vec<String> {
        let removed = |id: &NodeId| view.is_removed(*id);
        let removed: Vec<NodeId> = self.nodes.keys().copied().filter(removed).collect();
        for id in &removed {
            self.nodes.entry(*id).and_modify(|node| node.membership = MemberStatus::Former);
        }
        let message = "was removed from the cluster; remove it from the cluster file too";
        removed.into_iter().map(|id| format!("{id} {message}")).collect()
    }

    /// Checks that every response comes from a node of this cluster. Another server at the same
    /// address would mask a node that is down.
    fn check_identities(&self, view: &View) -> Result<(), Failure> {
        for (id, status) in view.details() {
            let ours = self.cluster.pid(id).and_then(|pid| u64::try_from(pid).ok());
            let reports_pid = status.pid != 0;
            let right_pid = !reports_pid || Some(status.pid) == ours;
            if status.node_id != id.0 || !right_pid {
                let node = status.node_id;
                let pid = status.pid;
                let message = format!("process {pid} is responding as n{node} at {id}'s address");
                return Err(Failure::new(ProgramExit::NotReady, message).hint("stop that process"));
            }
        }
        Ok(())
    }

    fn not_ready(&self, view: &View) -> Failure {
        let timeout = self.cluster.config().runner.ready_timeout;
        let timeout = HumanDuration(timeout);
        let mut lines = vec![format!("the cluster is not ready after {timeout}")];
        for (id, response) in &view.nodes {
            lines.push(match response {
                Ok(status) => {
                    let role = status.role;
                    let term = status.term;
                    let leader = match status.leader_id {
                        0 => "no leader".to_owned(),
                        leader => format!("leader n{leader}"),
                    };
                    let commit = status.commit_index;
                    format!("  {id}  {role}, term {term}, {leader}, commit {commit}")
                }
                Err(reason) => format!("  {id}  {reason}"),
            });
            let tail = self.cluster.process(*id).tail();
            let latest = tail.iter().skip(tail.len().saturating_sub(5));
            lines.extend(latest.map(|line| format!("      | {line}")));
        }
        if let Some((_, claim)) = view.leader() {
            lines.extend(view.describe_lagging(claim.commit_index));
        }
        let file = self.cluster.config().path.display();
        let hint = format!("if it needs more time, increase runner.ready_timeout in {file}");
        let hint = self.cluster.system().file.custom_timeout().is_none().then_some(hint);
        Failure::new(self.startup_exit_code(), lines.join("\n")).maybe_hint(hint)
    }

    /// The error for a node that exits during startup.
    fn startup_exit_error(&self, exit: &Exit) -> Failure {
        let log = self.cluster.process(exit.id).log();
        let mut lines = vec![format!("{} exited before it was ready: {}", exit.id, exit.cause())];
        let explanation = launcher_error(log);
        if let Some(explanation) = &explanation {
            lines.insert(0, explanation.clone());
        }
        lines.extend(exit.tail.iter().map(|line| format!("  | {line}")));
        // A stack trace can push the cause out of the tail.
        if exit.tail.len() == TAIL_LINES {
            lines.push(format!("the full log is in {}", log.display()));
        }
        let hint = self.cluster.system().start_hint(exit.id.0, exit.status.success());
        let hint = hint.filter(|_| explanation.is_none());
        Failure::new(self.startup_exit_code(), lines.join("\n")).maybe_hint(hint)
    }

    /// The verdict if the cluster does not start. The cause is usually in the user's system file.
    fn startup_exit_code(&self) -> ProgramExit {
        if self.cluster.system().file.path.is_some() {
            ProgramExit::Usage
        } else {
            ProgramExit::NotReady
        }
    }
}

/// The launcher's first message in a node's log. The node's own error rarely mentions that cause.
fn launcher_error(log: &Path) -> Option<String> {
    let mut lines = BufReader::new(File::open(log).ok()?).split(b'\n').map_while(Result::ok);
    lines.find_map(|line| {
        let line = String::from_utf8_lossy(&line);
        Some(line.split_once(chaos_intercept::ERROR_PREFIX)?.1.to_owned())
    })
}
