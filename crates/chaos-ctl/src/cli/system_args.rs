//! `chaos-ctl check-system`, and the settings of a system file on the command line.

use std::path::PathBuf;

use clap::Args;

use crate::events::Format;
use crate::exit::{Failure, ProgramExit};
use crate::output::{Output, own_name};
use crate::scenario::{self, check_system};
use crate::system::{SystemFile, quoted};
use crate::verdict::check_text::ResultDetail;

/// Find errors in a system file and its client
///
/// Starts the cluster, tries each operation, restarts a node, and cuts its links. This does not judge
/// the system: `chaos-ctl run` does. Exit codes: 0 if everything works; 2 otherwise.
#[derive(Debug, Args)]
pub(super) struct CheckSystemArgs {
    /// The system file (see `chaos-ctl init --system`)
    #[arg(value_name = "FILE")]
    system: String,
    /// Change a setting of the file; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = name_and_value)]
    set: Vec<(String, String)>,
    /// The server program
    #[arg(long, value_name = "PATH")]
    bin: Option<PathBuf>,
    /// The directory for logs and data [default: .raft/run-check-NAME]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

impl CheckSystemArgs {
    pub(super) async fn run(self) -> Result<ProgramExit, Failure> {
        let system = SystemFile::load(&self.system, &self.set)?;
        let nodes = system.nodes.unwrap_or(3);
        let run = scenario::Run {
            scenario: check_system::scenario(nodes),
            seed: 1,
            dir: self.dir.unwrap_or_else(|| format!(".raft/run-check-{}", system.name).into()),
            config: None,
            system,
            tls: false,
            bin: self.bin.clone(),
            env: Vec::new(),
            against_calm: false,
            output: Format::Silent,
            detail: ResultDetail::Short,
            repro: String::new(),
            feed: None,
        };
        let verdict = Box::pin(run.check_system()).await?;
        let scenario = if nodes < 3 { "power-loss" } else { "isolate-leader" };
        let bin = self.bin.map(|path| ("--bin", path.display().to_string()));
        let options = options(&self.system, &self.set).into_iter().chain(bin);
        let options = options.map(|(option, value)| format!(" {option} {}", quoted(&value)));
        let options = options.collect::<Vec<_>>().concat();
        Output::stdout().line(&format!("\nnext     {} run {scenario}{options}", own_name()));
        Ok(verdict)
    }
}

/// The options of `chaos-ctl run` for a system with these settings.
pub(super) fn options(system: &str, set: &[(String, String)]) -> Vec<(&'static str, String)> {
    let set = set.iter().map(|(name, value)| ("--set", format!("{name}={value}")));
    let is_default = system == SystemFile::default().name;
    (!is_default).then(|| ("--system", system.to_owned())).into_iter().chain(set).collect()
}

pub(super) fn name_and_value(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, value) = pair.ok_or_else(|| "use the form NAME=VALUE".to_owned())?;
    Ok((name.to_owned(), value.to_owned()))
}
