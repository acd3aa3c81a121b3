//! `chaos-ctl list-faults` lists the fault types, and whether this machine supports them.

use clap::Args;
use raft_console::command_line::JsonFlag;
use raft_console::table::table_within;
use serde::Serialize;

use crate::exit::{Failure, ProgramExit};
use crate::faults::capabilities::faketime;
use crate::output::{Output, TextWidth};
use crate::plan::{FaultType, Requirement};

/// List all fault types, and whether this machine supports them
#[derive(Debug, Args)]
pub(super) struct ListFaultsArgs {
    #[command(flatten)]
    json: JsonFlag,
}

#[derive(Debug, Serialize)]
struct FaultRow {
    fault: &'static str,
    what: &'static str,
    possible: bool,
    /// How the fault is injected, or why this machine does not support it.
    how: String,
    /// The command that injects the fault into a running cluster.
    order: &'static str,
}

impl ListFaultsArgs {
    pub(super) fn run(&self) -> Result<ProgramExit, Failure> {
        let rows: Vec<FaultRow> = FaultType::built_in().map(row).collect();
        let mut output = Output::stdout();
        if self.json.is_set() {
            let text = serde_json::to_string_pretty(&rows).map_err(anyhow::Error::from)?;
            output.line(&text);
            return Ok(ProgramExit::Done);
        }
        output.line(&render(&rows, TextWidth::of_stdout()));
        Ok(ProgramExit::Done)
    }
}

/// Renders the fault table. A narrow terminal omits the mechanisms, but still shows why a fault is
/// unsupported.
fn render(rows: &[FaultRow], width: TextWidth) -> String {
    let header = ["fault", "here", "effect", "command", "mechanism"];
    let cells = rows.iter().map(|row| {
        let supported = if row.possible { "yes" } else { "no" };
        [row.fault, supported, row.what, row.order, &row.how]
    });
    let cells = cells.map(|row| row.map(str::to_owned));
    let mut lines = table_within(header, cells, width, &[header[MECHANISM_COLUMN]]);
    if !lines[0].contains(header[MECHANISM_COLUMN]) {
        let missing = rows.iter().filter(|row| !row.possible);
        let missing = missing.map(|row| format!("\n{}: {}", row.fault, row.how));
        lines.extend(missing.map(|line| width.fold(&line, 2)));
    }
    lines.join("\n")
}

/// The index of the mechanism column.
const MECHANISM_COLUMN: usize = 4;

fn row(fault: FaultType) -> FaultRow {
    let FaultType { name, summary, needs, command, .. } = fault;
    let (possible, method) = match needs {
        Requirement::None => (true, "signals, requests and files"),
        Requirement::Net => (true, "proxies on all links (`run`, or `up --lab`)"),
        Requirement::Disk => (true, "simulated disks (`run`, or `up --lab`)"),
        Requirement::Log => (true, "a pipe for the node's log (`run`)"),
        Requirement::Clock if faketime().is_some() => (true, "libfaketime (`run`)"),
        Requirement::Clock => {
            (false, "libfaketime is not installed (Debian: apt-get install libfaketime)")
        }
    };
    FaultRow { fault: name, what: summary, possible, how: method.to_owned(), order: command }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::expect_view;

    #[test]
    fn the_faults_fit_the_terminal() {
        let missing = "libfaketime is not installed (Debian: apt-get install libfaketime)";
        let rows = FaultType::built_in().map(|fault| match fault.needs {
            Requirement::Clock => {
                FaultRow { possible: false, how: missing.to_owned(), ..row(fault) }
            }
            _ => row(fault),
        });
        let rows: Vec<FaultRow> = rows.collect();
        expect_view("list-faults.txt", |width| render(&rows, width));
    }
}
