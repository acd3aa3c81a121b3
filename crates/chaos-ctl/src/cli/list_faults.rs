//! `chaos-ctl list-faults` lists the fault types, and whether this machine supports them.

use chaos_files::fault::FaultKind as Kind;
use clap::Args;
use raft_console::command_line::JsonFlag;
use raft_console::table::table_within;
use serde::Serialize;

use crate::exit::{Failure, ProgramExit};
use crate::faults::capabilities::faketime;
use crate::output::{Output, TextWidth};
use crate::plan::Requirement;

/// List all fault types, and whether this machine supports them
#[derive(Debug, Args)]
pub(super) struct ListFaultsArgs {
    #[command(flatten)]
    json: JsonFlag,
}

#[derive(Clone, Copy, Debug)]
struct FaultEntry {
    kind: Kind,
    what: &'static str,
    needs: Requirement,
    /// The command that injects the fault manually. Empty if only a scenario can inject it.
    command: &'static str,
}

const fn entry(
    kind: Kind,
    description: &'static str,
    needs: Requirement,
    command: &'static str,
) -> FaultEntry {
    FaultEntry { kind, what: description, needs, command }
}

/// Each fault's name in scenarios, description, requirement and manual command.
const FAULTS: [FaultEntry; 17] = [
    entry(Kind::Kill, "the node is killed and restarted later", Requirement::None, "kill"),
    entry(
        Kind::PowerLoss,
        "silence, and the loss of unsynced data",
        Requirement::Disk,
        "power-loss",
    ),
    entry(Kind::Restart, "the node is restarted gracefully", Requirement::None, "restart"),
    entry(Kind::Pause, "the node is paused for some time", Requirement::None, "pause"),
    entry(Kind::Partition, "some nodes cannot reach other nodes", Requirement::Net, "partition"),
    entry(Kind::Link, "links are slow, lossy or broken", Requirement::Net, "link"),
    entry(Kind::Swizzle, "links are cut and healed one by one", Requirement::Net, ""),
    entry(Kind::SlowDisk, "every fsync takes longer", Requirement::Disk, "disk --slow-fsync"),
    entry(Kind::DiskError, "the next fsync fails", Requirement::Disk, "disk --io-error"),
    entry(Kind::DiskFull, "writes fail because the disk is full", Requirement::Disk, "disk --full"),
    entry(Kind::BitFlip, "a bit flips in a node's files", Requirement::None, ""),
    entry(Kind::DataLoss, "a node's files are wiped or reverted", Requirement::None, ""),
    entry(Kind::Clock, "the wall clock jumps or drifts", Requirement::Clock, ""),
    entry(Kind::FileDescriptors, "the node cannot open more files", Requirement::None, ""),
    entry(Kind::BlockLog, "the node's log output is not read", Requirement::Log, ""),
    entry(Kind::Transfer, "leadership moves to another node", Requirement::None, ""),
    entry(Kind::Membership, "a member is replaced, added or removed", Requirement::None, ""),
];

#[derive(Debug, Serialize)]
struct FaultRow {
    fault: Kind,
    what: &'static str,
    possible: bool,
    /// How the fault is injected, or why this machine does not support it.
    how: String,
    /// The command that injects the fault into a running cluster.
    order: &'static str,
}

impl ListFaultsArgs {
    pub(super) fn run(&self) -> Result<ProgramExit, Failure> {
        let rows: Vec<FaultRow> = FAULTS.iter().map(|fault| row(*fault)).collect();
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
        [row.fault.name(), supported, row.what, row.order, &row.how]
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

fn row(fault: FaultEntry) -> FaultRow {
    let FaultEntry { kind, what: description, needs, command } = fault;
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
    FaultRow { fault: kind, what: description, possible, how: method.to_owned(), order: command }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::expect_view;
    use crate::plan::{Fault, Step};

    /// A minimal scenario step for this fault.
    fn example(kind: Kind) -> Fault {
        let with = match kind.name() {
            "kill" | "power_loss" | "restart" | "bit_flip" | "data_loss" | "transfer" => "{}",
            "pause" | "partition" | "swizzle" | "disk_error" | "disk_full" | "fds"
            | "block_log" => "{for: 1s}",
            "link" => "{delay: 1ms, for: 1s}",
            "slow_disk" => "{sync: 1ms, for: 1s}",
            "clock" => "{jump_s: 1, for: 1s}",
            "membership" => "{change: grow}",
            other => panic!("{other} is new: give an example"),
        };
        let step: Step = serde_yaml::from_str(&format!("{kind}: {with}")).unwrap();
        step.fault
    }

    #[test]
    fn the_faults_fit_the_terminal() {
        let missing = "libfaketime is not installed (Debian: apt-get install libfaketime)";
        let rows = FAULTS.map(|fault| match fault.kind {
            Kind::Clock => FaultRow { possible: false, how: missing.to_owned(), ..row(fault) },
            _ => row(fault),
        });
        expect_view("list-faults.txt", |width| render(&rows, width));
    }

    #[test]
    fn fault_list_matches_scenario_and_schema() {
        for entry in FAULTS {
            let fault = example(entry.kind);
            assert_eq!((fault.kind(), fault.needs()), (entry.kind, entry.needs));
        }
        // The error for an unknown kind lists all kinds.
        let error = serde_yaml::from_str::<Step>("nothing: {}").unwrap_err().to_string();
        let named = error.split('`').skip(3).step_by(2);
        let other_keys = ["weight", "at", "until", "after", "wait", "then", "custom"];
        let named: Vec<&str> = named.filter(|name| !other_keys.contains(name)).collect();
        assert_eq!(named, FAULTS.map(|entry| entry.kind.name()));
        assert_eq!(Kind::ALL, FAULTS.map(|entry| entry.kind));
        // The schema must contain the same kinds.
        let schema = include_str!("../../../../docs/scenario.schema.json");
        let schema: serde_json::Value = serde_json::from_str(schema).unwrap();
        for kind in named {
            let steps = "/$defs/Step/properties/";
            assert!(
                schema.pointer(&format!("{steps}{kind}")).is_some(),
                "{kind} is missing from the schema"
            );
        }
    }
}
