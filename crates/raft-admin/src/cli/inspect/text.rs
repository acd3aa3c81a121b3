//! Prints a human-readable report on a data directory.

use std::fmt::{self, Display, Write as _};
use std::path::Path;

use raft_console::numbers::counted;
use raft_core::{LogId, Membership, NodeId, SnapshotMeta};
use raft_replica::disk::DirUser;
use raft_replica::{Identity, Inspection, LogInspection, SegmentInspection, SnapshotInspection};

use super::Report;
use crate::program::with_binary_name;
use crate::start::quarantine;

/// The prefix for values from a corrupt WAL, which were current at the point of corruption.
const BEFORE_CORRUPTION: &str = "unknown; before the corruption: ";

pub(super) fn render(report: &Report) -> String {
    let mut out = String::new();
    write(&mut out, report).expect("writing to a String cannot fail");
    out
}

fn write(out: &mut String, report: &Report) -> fmt::Result {
    let Report { data_dir, user, inspection, cluster_id, machine_version } = report;
    let dir = data_dir.display();
    if let Some(DirUser { pid }) = user {
        let holder =
            pid.map_or_else(|| "another process".to_owned(), |pid| format!("process {pid}"));
        writeln!(out, "{dir} is in use by {holder}, so files may change during the check\n")?;
    }
    match &inspection.identity {
        Some(identity) => write_identity(out, data_dir, identity, *cluster_id)?,
        None => writeln!(out, "{dir}: IDENTITY cannot be read")?,
    }
    if inspection.log.broken {
        writeln!(
            out,
            "\n\
             CORRUPT: the WAL cannot be read to the end. Term, vote, members and log are shown as \
             they were\n\
             before the corruption. Later entries may have changed them.\n"
        )?;
    }
    write_hard_state_and_members(out, inspection)?;
    let stale = if inspection.log.broken { BEFORE_CORRUPTION } else { "" };
    writeln!(out, "version     {stale}state machine version {machine_version}")?;
    write_log(out, &inspection.log)?;
    write_snapshots(out, inspection)?;
    for path in inspection.leftovers.iter().chain(&inspection.log.spares) {
        writeln!(
            out,
            "unfinished  {} (will be removed at the next start)",
            relative_path(data_dir, path)
        )?;
    }
    for path in &inspection.set_aside {
        let path = relative_path(data_dir, path);
        writeln!(out, "set aside   {path} (a corrupt snapshot that is no longer needed)")?;
    }
    write_verdict(out, data_dir, inspection)
}

fn write_identity(
    out: &mut String,
    dir: &Path,
    identity: &Identity,
    cluster_id: Option<u64>,
) -> fmt::Result {
    let Identity { cluster_name, cluster: _, node, incarnation, bootstrap: _ } = identity;
    let id = cluster_id.map_or_else(|| "unknown".to_owned(), |id| format!("{id:016x}"));
    writeln!(
        out,
        "{}: {node} of cluster `{cluster_name}` (ID {id}), incarnation {incarnation}",
        dir.display()
    )
}

fn write_hard_state_and_members(out: &mut String, inspection: &Inspection) -> fmt::Result {
    let hard_state = &inspection.log.hard_state;
    let vote =
        hard_state.vote.map_or_else(|| "not voted".to_owned(), |vote| format!("voted for {vote}"));
    let stale = if inspection.log.broken { BEFORE_CORRUPTION } else { "" };
    writeln!(out, "hard state  {stale}term {}, {vote}", hard_state.term)?;
    for (node, incarnation) in super::peer_incarnations(inspection) {
        writeln!(out, "            knows {node} as incarnation {incarnation}")?;
    }
    match inspection.membership() {
        None => writeln!(out, "members     unknown"),
        Some(members) if members.is_empty() => {
            writeln!(out, "members     {stale}none: the node is waiting to be added to a cluster")
        }
        Some(members) => writeln!(out, "members     {stale}{}", Members(members)),
    }
}

fn write_log(out: &mut String, log: &LogInspection) -> fmt::Result {
    let stale = if log.broken { BEFORE_CORRUPTION } else { "" };
    match (log.entries.first(), log.entries.last()) {
        (Some(first), Some(last)) => writeln!(
            out,
            "log         {stale}{}, {} to {}; {} in {}",
            counted(log.entries.len(), "entry"),
            first.id,
            last.id,
            counted(log.frames, "frame"),
            counted(log.segments.len(), "segment")
        )?,
        _ => writeln!(
            out,
            "log         {stale}no entries after {}; {} in {}",
            log.base,
            counted(log.frames, "frame"),
            counted(log.segments.len(), "segment")
        )?,
    }
    for SegmentInspection { path, number: _, bytes, used, entries } in &log.segments {
        let entries = entries.map_or_else(
            || "no entries".to_owned(),
            |(first, last)| format!("entries {first} to {last}"),
        );
        let read = if log.broken { "read" } else { "used" };
        writeln!(out, "  {}  {used} of {bytes} bytes {read}, {entries}", name(path))?;
    }
    for path in &log.unread {
        writeln!(out, "  {}  unknown: follows the corruption", name(path))?;
    }
    if let Some(cut) = &log.cut {
        let description = if cut.torn {
            "a torn write"
        } else {
            "stale data in a recycled segment, or corrupt writes"
        };
        writeln!(
            out,
            "  {} at byte {}: {description}, which will be removed at the next start",
            name(&cut.path),
            cut.offset
        )?;
    }
    Ok(())
}

fn write_snapshots(out: &mut String, inspection: &Inspection) -> fmt::Result {
    if inspection.snapshots.is_empty() {
        writeln!(out, "snapshots   none")?;
    }
    for SnapshotInspection { path, meta, bytes, named, state_hash } in &inspection.snapshots {
        let hash = state_hash
            .map_or_else(|| "corrupt".to_owned(), |hash| format!("state hash {hash:016x}"));
        let named = match named {
            Some(true) => "",
            Some(false) if inspection.rebuilds_from == Some(meta.last) => {
                "; needed to rebuild the log's snapshot"
            }
            Some(false) => "; not needed by the log",
            None => "; may be needed by the log",
        };
        let SnapshotMeta { last, membership, size: _, checksum: _ } = meta;
        writeln!(out, "snapshot    {}", name(path))?;
        writeln!(
            out,
            "            as of {last}, {bytes} bytes, {hash}, members {}{named}",
            Members(membership)
        )?;
    }
    if let Some((meta, received)) = &inspection.arriving {
        let last = meta.last;
        let size = meta.size;
        writeln!(out, "receiving   a snapshot as of {last}: {received} of {size} bytes")?;
    }
    Ok(())
}

fn write_verdict(out: &mut String, data_dir: &Path, inspection: &Inspection) -> fmt::Result {
    if inspection.problems.is_empty() && inspection.flaws.is_empty() {
        if quarantine::is_ahead(data_dir) {
            let advice = quarantine::advice_if_ahead();
            return writeln!(out, "\nintact, but a leader has contradicted it\nhint: {advice}");
        }
        if quarantine::reason(data_dir).is_some() {
            return writeln!(out, "\nintact, but quarantined: a node would set these files aside");
        }
        return writeln!(out, "\nintact: a node can start from it");
    }
    writeln!(out)?;
    for problem in &inspection.problems {
        writeln!(out, "error: {problem}")?;
        if let Some(hint) = problem.hint().map(with_binary_name) {
            writeln!(out, "hint: {hint}")?;
        }
    }
    for flaw in &inspection.flaws {
        writeln!(out, "warning: {flaw}")?;
    }
    if inspection.problems.is_empty() {
        if let Some(start) = inspection.rebuilds_from {
            let source = match start {
                LogId::ZERO => "the WAL".to_owned(),
                start => format!("the snapshot as of {start} and the WAL"),
            };
            writeln!(out, "No data is lost: the next start rebuilds the snapshot from {source}.")?;
        }
        return writeln!(out, "the directory is usable despite the corrupt files");
    }
    match inspection.safe_up_to() {
        Some(last) => writeln!(
            out,
            "An intact snapshot contains the state after entry {last}, which was committed."
        ),
        None => writeln!(out, "There is no intact snapshot."),
    }
}

/// Prints the members by role.
pub(super) struct Members<'a>(pub(super) &'a Membership);

impl Display for Members<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Membership { voters, outgoing, learners, records: _ } = self.0;
        write!(f, "{}", List(voters.iter()))?;
        if !outgoing.is_empty() {
            write!(f, ", outgoing {}", List(outgoing.iter()))?;
        }
        if !learners.is_empty() {
            write!(f, ", learners {}", List(learners.iter()))?;
        }
        Ok(())
    }
}

struct List<I>(I);

impl<'a, I: Iterator<Item = &'a NodeId> + Clone> Display for List<I> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, id) in self.0.clone().enumerate() {
            let separator = if position == 0 { "" } else { " " };
            write!(f, "{separator}{id}")?;
        }
        Ok(())
    }
}

fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn relative_path(dir: &Path, path: &Path) -> String {
    path.strip_prefix(dir).unwrap_or(path).display().to_string()
}
