//! Runs a custom fault's script for each of its nodes, and explains a failure.

use std::collections::BTreeSet;
use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::Path;
use std::time::SystemTime;

use tokio::task::JoinSet;

use crate::NodeId;
use crate::exit::Failure;
use crate::output::printable;
use crate::process::shell::{Completion, Shell};
use crate::supervisor::Supervisor;
use crate::system::{fault_log, node_config};

/// An error quotes at most this much of the end of a script's output.
const QUOTE_LINES_MAX: usize = 3;
const QUOTE_CHARS_MAX: usize = 300;

/// One script per node, running concurrently. Dropping them kills their processes.
#[derive(Debug, Default)]
pub(super) struct Scripts {
    running: JoinSet<Result<(), Failure>>,
}

impl Scripts {
    /// Starts a script for each node. `title` names it in errors.
    pub(super) fn start(
        shell: &dyn Shell,
        supervisor: &Supervisor,
        title: &str,
        body: &str,
        nodes: &BTreeSet<NodeId>,
    ) -> Result<Self, Failure> {
        let cluster = supervisor.cluster();
        let mut scripts = Self::default();
        for &id in nodes {
            let node = node_config(cluster.config(), id)?;
            let script =
                cluster.system().node_script(cluster.program(), cluster.config(), &node, body)?;
            let completion = shell.run(script, supervisor.timeout());
            let title = format!("on {id}, {title}");
            let log = fault_log(cluster.config());
            scripts.running.spawn(async move { report(&title, completion.await, &log) });
        }
        Ok(scripts)
    }

    /// Whether all scripts have succeeded. Each failure is returned once.
    pub(super) fn have_succeeded(&mut self) -> Result<bool, Failure> {
        while let Some(result) = self.running.try_join_next() {
            result.map_err(anyhow::Error::from)??;
        }
        Ok(self.running.is_empty())
    }

    /// Waits for all scripts, and returns the first failure. This method is cancel safe, except
    /// that it then forgets that failure.
    pub(super) async fn wait(&mut self) -> Result<(), Failure> {
        let mut first = Ok(());
        while let Some(result) = self.running.join_next().await {
            first = first.and(result.map_err(anyhow::Error::from)?);
        }
        first
    }

    pub(super) async fn kill(&mut self) {
        self.running.shutdown().await;
    }
}

/// Appends a script's output to the log, and converts its failure to a harness error.
fn report(title: &str, completion: Completion, log: &Path) -> Result<(), Failure> {
    let Completion { error, output } = completion;
    let summary = format!("{title} {}", error.as_deref().unwrap_or("succeeded"));
    let output = String::from_utf8_lossy(&output);
    let now = humantime::format_rfc3339_millis(SystemTime::now());
    let entry = format!("--- {now} {summary}\n{}\n", output.trim_end());
    let file = OpenOptions::new().create(true).append(true).open(log);
    if let Err(error) = file.and_then(|mut file| file.write_all(entry.as_bytes())) {
        tracing::warn!(%error, "could not write {}", log.display());
    }
    match (error, quote(&output)) {
        (None, _) => Ok(()),
        (Some(_), quote) if quote.is_empty() => Err(Failure::usage(summary + ", without output")),
        (Some(_), quote) => {
            Err(Failure::usage(format!("{summary}: {quote} (see logs/faults.log)")))
        }
    }
}

/// The end of an output, as one printable line.
fn quote(output: &str) -> String {
    let lines: Vec<&str> = output.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    let text = printable(&lines[lines.len().saturating_sub(QUOTE_LINES_MAX)..].join(" | "));
    let skipped = text.chars().count().saturating_sub(QUOTE_CHARS_MAX);
    text.chars().skip(skipped).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quote_is_one_short_printable_line() {
        assert_eq!(quote("a\nb\n\n c\r\n\x1b[1md\n"), "b | c | d");
        assert_eq!(quote(&"é".repeat(1000)).chars().count(), QUOTE_CHARS_MAX);
        assert_eq!(quote(" \n"), "");
    }
}
