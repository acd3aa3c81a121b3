//! `chaos-ctl logs` shows the node logs.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::cluster_args::{ClusterArgs, Offset};
use crate::exit::{Failure, ProgramExit};
use crate::output::Output;
use crate::process::run_dir::RunDir;

/// Show the node logs
#[derive(Debug, Args)]
pub(super) struct LogsArgs {
    /// The cluster file. The default is the same as for other commands
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    offset: Offset,
    /// One node, such as n1, or `runner` for the supervisor [default: all nodes]
    node: Option<String>,
    /// The number of lines per node
    #[arg(short = 'n', long, default_value_t = 100)]
    lines: usize,
    /// Follow the log output
    #[arg(short, long)]
    follow: bool,
}

/// A log file, and the offset up to which it has been printed.
#[derive(Debug)]
struct Source {
    name: String,
    path: PathBuf,
    position: u64,
}

impl LogsArgs {
    pub(super) async fn run(self) -> Result<ProgramExit, Failure> {
        let mut sources = self.sources()?;
        let mut output = Output::stdout();
        let prefixed = sources.len() > 1;
        for source in &mut sources {
            let lines = source.read_new_lines().unwrap_or_default();
            for line in lines.iter().skip(lines.len().saturating_sub(self.lines)) {
                source.show(line, prefixed, &mut output);
            }
        }
        while self.follow && !output.is_broken() {
            tokio::time::sleep(Duration::from_millis(200)).await;
            for source in &mut sources {
                for line in source.read_new_lines().unwrap_or_default() {
                    source.show(&line, prefixed, &mut output);
                }
            }
        }
        Ok(ProgramExit::Done)
    }

    fn sources(&self) -> Result<Vec<Source>, Failure> {
        let requested = self.node.as_deref();
        let is_node = |name: &str| name.trim_start_matches('n').parse::<u64>().is_ok();
        if let Some(word) = requested.filter(|word| *word != "runner" && !is_node(word)) {
            return Err(Failure::usage(format!("`{word}` is not a node")).hint(
                "specify a node such as n1. In `logs`, -f means --follow; use --config FILE for \
                 the cluster file",
            ));
        }
        let config = ClusterArgs { config: self.config.clone(), offset: self.offset }.load()?;
        let source = |name: String, path| Source { name, path, position: 0 };
        if requested == Some("runner") {
            return Ok(vec![source(
                "runner".to_owned(),
                RunDir::for_cluster(&config).supervisor_log(),
            )]);
        }
        let requested = requested.map(|name| name.trim_start_matches('n').to_owned());
        let nodes = config.nodes.iter().map(|node| node.id);
        let nodes =
            nodes.filter(|id| requested.as_ref().is_none_or(|name| *name == id.0.to_string()));
        let logs = &config.runner.logs_dir;
        let path = |name: &str| logs.join(format!("{name}.log"));
        let sources: Vec<_> =
            nodes.map(|id| source(id.to_string(), path(&id.to_string()))).collect();
        match (sources.is_empty(), sources.iter().any(|source| source.path.exists())) {
            (true, _) => {
                let name = self.node.as_deref().unwrap_or_default();
                Err(Failure::usage(format!("cluster {} has no node {name}", config.name)))
            }
            (false, false) => Err(Failure::usage(format!("{} contains no logs", logs.display()))),
            (false, true) => Ok(sources),
        }
    }
}

impl Source {
    /// The complete lines that were added since the last call.
    fn read_new_lines(&mut self) -> io::Result<Vec<String>> {
        const BYTES_MAX: u64 = 4 << 20;
        let mut file = File::open(&self.path)?;
        let end = file.metadata()?.len();
        // A file that has shrunk was rotated.
        let start = if end < self.position { 0 } else { self.position };
        let start = start.max(end.saturating_sub(BYTES_MAX));
        file.seek(SeekFrom::Start(start))?;
        let mut bytes = Vec::new();
        file.take(end - start).read_to_end(&mut bytes)?;
        let complete_len = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        bytes.truncate(complete_len);
        self.position = start + u64::try_from(complete_len).expect("a file's length fits");
        Ok(String::from_utf8_lossy(&bytes).lines().map(str::to_owned).collect())
    }

    fn show(&self, line: &str, prefixed: bool, output: &mut Output) {
        if prefixed {
            output.line(&format!("{} | {line}", self.name));
        } else {
            output.line(line);
        }
    }
}
