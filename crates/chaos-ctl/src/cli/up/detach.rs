//! `chaos-ctl up --detach` daemonises the supervisor, and reports whether it started.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use raft_config::ClusterSpec;

use super::UpArgs;
use crate::NodeId;
use crate::cli::ready_text::{ReadyBanner, relative_path};
use crate::exit::{Failure, ProgramExit};
use crate::output::{Output, TextWidth, invoked_name};
use crate::process::run_dir::RunDir;
use crate::process::spawner::leave_session;
use crate::system::System;

impl UpArgs {
    /// Runs the same command line in a new session. With `--wait`, returns once the cluster is
    /// ready.
    pub(super) async fn detach(
        &self,
        config: &ClusterSpec,
        system: &System,
    ) -> Result<ProgramExit, Failure> {
        let run_dir = RunDir::for_cluster(config);
        // If another process is running this cluster, report that here and not only in a log file.
        drop(run_dir.lock()?);
        let log_path = run_dir.supervisor_log();
        let log = OpenOptions::new().create(true).truncate(true).write(true).open(&log_path);
        let log = log.with_context(|| format!("could not open {}", log_path.display()))?;
        let binary = std::env::current_exe().context("could not find the current executable")?;
        let mut command = Command::new(binary);
        // Preserve `argv[0]`, which the background process uses in its messages.
        command.arg0(invoked_name()).args(std::env::args_os().skip(1)).arg("--background");
        command.stdin(Stdio::null());
        command
            .stdout(log.try_clone().context("could not duplicate the log file descriptor")?)
            .stderr(log);
        leave_session(&mut command);
        let mut child = tokio::process::Command::from(command)
            .spawn()
            .context("could not start in the background")?;
        let pid = child.id().and_then(|pid| i32::try_from(pid).ok()).unwrap_or_default();
        let mut output = Output::stdout();
        if !self.daemon.wait {
            output.line(&format!("running in the background as process {pid}"));
            output.line(&format!("  log     {}", relative_path(&log_path)));
            return Ok(ProgramExit::Done);
        }
        let started_at = Instant::now();
        let timeout = config.runner.ready_timeout + config.runner.stop_grace;
        let deadline = started_at + timeout + Duration::from_secs(5);
        loop {
            tokio::select! {
                status = child.wait() => {
                    let status = status.context("could not wait for the background process")?;
                    return Err(background_exit_error(&log_path, status));
                }
                () = tokio::time::sleep(Duration::from_millis(20)) => (),
            }
            let state = run_dir.state().filter(|state| state.supervisor.pid == pid && state.ready);
            if let Some(state) = state {
                let pids = state.nodes.iter().map(|node| (NodeId(node.id), node.process.pid));
                let ready = ReadyBanner {
                    config,
                    system,
                    leader: state.first_leader.filter(|_| system.file.reports_leader()),
                    took: started_at.elapsed(),
                    details: format!("supervisor {pid} in the background"),
                    pids: pids.collect(),
                    binary: invoked_name(),
                    suggested_command: self.suggested_command(system),
                };
                output.line(&ready.text(TextWidth::of_stdout()));
                return Ok(print_problems(&state.problems, &mut output));
            }
            if deadline < Instant::now() {
                return Err(Failure::new(
                    ProgramExit::NotReady,
                    "timed out waiting for the background process",
                )
                .hint(format!("see {}", log_path.display())));
            }
        }
    }
}

/// Prints the problems of individual nodes in a running cluster, and how to fix them.
fn print_problems(problems: &[String], output: &mut Output) -> ProgramExit {
    if problems.is_empty() {
        return ProgramExit::Done;
    }
    let width = TextWidth::of_stdout();
    output.line("\nthe cluster is ready, but there are problems:");
    for problem in problems {
        output.line(&width.fold(&format!("  {problem}"), 4));
    }
    let advice = "`raft-client status` describes each node's problem. To replace a node whose data is lost \
         or corrupt: raft-client set-config --remove ID, empty its directory, start it with \
         raft-server --join, and add it again with --add";
    output.line(&width.fold(advice, 0));
    ProgramExit::Degraded
}

/// The error for a supervisor in the background that exited before the cluster was ready. The
/// supervisor has logged the reason, unless it was killed or its log could not be written.
fn background_exit_error(log: &Path, status: ExitStatus) -> Failure {
    let text = std::fs::read_to_string(log).unwrap_or_default();
    let code = match status.code() {
        Some(2) => ProgramExit::Usage,
        Some(3) => ProgramExit::NotReady,
        Some(9) => ProgramExit::Crashed,
        Some(130) => ProgramExit::Interrupted,
        _ => ProgramExit::Internal,
    };
    // Try a write, because the free space alone does not show quotas and limits.
    let log_end = OpenOptions::new().append(true).open(log);
    if let Err(error) = log_end.and_then(|mut file| file.write_all(b"\n")) {
        let log = log.display();
        let message = format!("could not write to {log}: {error}");
        return Failure::new(code, format!("the cluster did not start ({status}): {message}"))
            .hint("free some space");
    }
    match last_error(&text) {
        "" => Failure::new(
            code,
            format!("the cluster did not start ({status}), and its log is empty"),
        )
        .hint("start it without --detach to see the reason"),
        message => Failure::new(code, message),
    }
}

/// The error at the end of a supervisor's log, without the earlier lines.
fn last_error(log: &str) -> &str {
    const MARKER: &str = "error: ";
    let text = log.trim();
    let later = text.match_indices("\nerror: ").map(|(at, _)| at + 1);
    // The error may quote node logs. Those lines are indented, so they are not mistaken for the
    // start of an error.
    let begin = if text.starts_with(MARKER) { Some(0) } else { later.last() };
    begin.map_or(text, |begin| &text[begin + MARKER.len()..])
}

#[cfg(test)]
mod tests {
    use super::last_error;

    #[test]
    fn last_error_of_the_supervisor_log() {
        let error = "n1 exited before it was ready\n  | error: damaged\n\nhint: look";
        assert_eq!(last_error(&format!("error: {error}\n")), error);
        assert_eq!(last_error(&format!("stopping n2  0ms\nerror: {error}\n")), error);
        assert_eq!(last_error("no mark\n"), "no mark");
    }
}
