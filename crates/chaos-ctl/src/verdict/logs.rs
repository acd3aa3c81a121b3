//! Checks log matching on the stopped nodes' Raft logs, read with `raft-server inspect --entries`.
//! The logs must agree, and contain each acknowledged write at the index given in its response.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use chaos_files::results::LogSummary;
use lin_check::{History, Input, Outcome, Output};
use raft_config::ClusterSpec;
use serde::Deserialize;

use crate::NodeId;
use crate::events::grouped;
use crate::process::binaries;
use crate::system::node_config;

/// The result of reading the logs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Logs {
    /// The nodes whose logs were read, with the first and the last index of each log. Both are 0
    /// for a log without entries.
    pub(crate) nodes: BTreeMap<NodeId, (u64, u64)>,
    /// The number of entries that are in at least two logs and equal in all of them.
    pub(crate) agree: u64,
    /// The number of acknowledged writes that are in a log at the right index.
    pub(crate) found: u64,
    /// The first error that was found.
    pub(crate) violation: Option<String>,
    /// Why a log could not be read.
    pub(crate) read_error: Option<String>,
}

impl Logs {
    /// The summary for `results.json`. `until` is the highest index that was read.
    pub(crate) fn summary(&self, until: u64) -> LogSummary {
        let nodes = self.nodes.keys().map(|id| id.0).collect();
        LogSummary { nodes, until, agree: self.agree, found: self.found }
    }
}

/// Rereads the logs in a run directory. The result is incomplete if they contain less than the run
/// found.
pub(crate) fn reread(summary: &LogSummary, dir: &Path) -> Logs {
    match try_reread(summary, dir) {
        Ok(logs) => logs,
        Err(reason) => Logs { read_error: Some(reason), ..Logs::default() },
    }
}

fn try_reread(summary: &LogSummary, dir: &Path) -> Result<Logs, String> {
    let config = ClusterSpec::load(&dir.join("cluster.yaml")).map_err(|error| error.to_string())?;
    let history = History::load(dir.join("history.jsonl")).map_err(|error| error.to_string())?;
    // Ignore the binary path recorded in the run's files, which may come from an untrusted source.
    let binary = binaries::find(Path::new("raft-server"), binaries::exe_dir())
        .ok_or("reading the logs requires raft-server next to this binary")?;
    let ids = summary.nodes.iter().copied().map(NodeId);
    let dirs: Result<Vec<_>, _> =
        ids.map(|id| node_config(&config, id).map(|node| (id, node.data_dir))).collect();
    let dirs = dirs.map_err(|error| error.to_string())?;
    let (mut logs, entries) = read(&binary, &dirs, summary.until);
    entries.look_up(&history, &mut logs);
    if (logs.agree < summary.agree || logs.found < summary.found) && logs.read_error.is_none() {
        let agree = grouped(logs.agree);
        let found = grouped(logs.found);
        let before = grouped(summary.agree);
        let found_before = grouped(summary.found);
        logs.read_error = Some(format!(
            "{agree} matching entries with {found} writes; the run found {before} and \
                 {found_before}"
        ));
    }
    Ok(logs)
}

/// The fields of a log entry that this module uses.
#[derive(Clone, Debug, Deserialize)]
struct LogEntry {
    index: u64,
    term: u64,
    hash: String,
    #[serde(default)]
    key: Option<String>,
}

/// An entry from the first log that contains it.
#[derive(Clone, Debug)]
struct LoggedEntry {
    term: u64,
    hash: String,
    key: Option<String>,
    by: NodeId,
    copies: u64,
}

/// Reads the logs of stopped nodes, up to an index that all nodes had applied.
pub(crate) fn read(binary: &Path, dirs: &[(NodeId, PathBuf)], until: u64) -> (Logs, LogEntries) {
    let mut logs = Logs::default();
    let mut entries = BTreeMap::new();
    for (id, dir) in dirs {
        if let Err(error) = read_one(binary, *id, dir, until, &mut logs, &mut entries) {
            logs.read_error.get_or_insert(format!("{id}: {error}"));
        }
    }
    logs.agree = entries.values().map(|logged| u64::from(logged.copies > 1)).sum();
    (logs, LogEntries(entries))
}

/// The entries of all logs, by index.
#[derive(Debug, Default)]
pub(crate) struct LogEntries(BTreeMap<u64, LoggedEntry>);

fn read_one(
    binary: &Path,
    id: NodeId,
    dir: &Path,
    until: u64,
    logs: &mut Logs,
    entries: &mut BTreeMap<u64, LoggedEntry>,
) -> Result<(), String> {
    let mut child = Command::new(binary)
        .arg("inspect")
        .arg(dir)
        .args(["--entries", "--json"])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .map_err(|error| format!("could not start {}: {error}", binary.display()))?;
    let stdout = child.stdout.take().ok_or("it has no output")?;
    let mut bounds: Option<(u64, u64)> = None;
    // The first line describes the log as a whole.
    for line in BufReader::new(stdout).lines().skip(1) {
        let line = line.map_err(|error| error.to_string())?;
        let entry: LogEntry = serde_json::from_str(&line).map_err(|error| error.to_string())?;
        if until < entry.index {
            continue;
        }
        let first = bounds.map_or(entry.index, |(first, _)| first);
        bounds = Some((first, entry.index));
        record_entry(id, entry, logs, entries);
    }
    let status = child.wait().map_err(|error| error.to_string())?;
    if !status.success() {
        return Err(format!("inspect exited with {status}"));
    }
    logs.nodes.insert(id, bounds.unwrap_or((0, 0)));
    Ok(())
}

fn record_entry(
    id: NodeId,
    entry: LogEntry,
    logs: &mut Logs,
    entries: &mut BTreeMap<u64, LoggedEntry>,
) {
    let LogEntry { index, term, hash, key } = entry;
    let logged = entries.entry(index).or_insert_with(|| LoggedEntry {
        term,
        hash: hash.clone(),
        key,
        by: id,
        copies: 0,
    });
    logged.copies += 1;
    if (logged.term, &logged.hash) != (term, &hash) {
        let other = logged.by;
        let message = format!("{other} and {id} have different entries at index {index}");
        logs.violation.get_or_insert(message);
    }
}

impl LogEntries {
    /// Looks up every acknowledged write in a history at the index given in its response.
    pub(crate) fn look_up(&self, history: &History, logs: &mut Logs) {
        let Some(first) = self.0.keys().next() else { return };
        let Some(last) = self.0.keys().next_back() else { return };
        for operation in history.operations() {
            let wrote = match (&operation.input, &operation.outcome) {
                (Input::Put { .. } | Input::Delete, Outcome::Ok(_)) => true,
                (Input::Cas { .. }, Outcome::Ok(output)) => *output == Output::Swapped,
                _ => false,
            };
            let Some(index) =
                operation.index.filter(|index| wrote && first <= index && index <= last)
            else {
                continue;
            };
            let key = self.0.get(&index).and_then(|logged| logged.key.as_deref());
            if key == Some(operation.key.as_str()) {
                logs.found += 1;
            } else {
                let found = key.unwrap_or("nothing");
                logs.violation.get_or_insert(format!(
                    "the write of {} was acknowledged at index {index}, but the log has {found} \
                     there",
                    operation.key
                ));
            }
        }
    }
}
