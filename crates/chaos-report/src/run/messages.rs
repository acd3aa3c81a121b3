//! Reads `messages.jsonl`. Runs of other systems and of earlier versions have no messages.

use std::path::Path;

use chaos_files::lines::{self, LineCounts};
use chaos_files::messages::{FILE_NAME, MessageLine};

/// Maximum number of lines. A page could not replay more.
const LINES_MAX: usize = 100_000;

pub(crate) struct Messages {
    /// The lines in chronological order.
    pub(crate) lines: Vec<MessageLine>,
    pub(crate) line_counts: LineCounts,
}

pub(crate) fn read(dir: &Path) -> Messages {
    let mut messages = Vec::new();
    let line_counts = lines::each(&dir.join(FILE_NAME), |line: MessageLine| {
        if messages.len() < LINES_MAX {
            messages.push(line);
        }
    });
    messages.sort_by_key(|line| line.mono_us);
    Messages { lines: messages, line_counts: line_counts.unwrap_or_default() }
}
