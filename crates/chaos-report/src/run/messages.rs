//! Reads `messages.jsonl`. Runs of other systems and of earlier versions have no messages.

use std::path::Path;

use chaos_files::lines;
use chaos_files::messages::{FILE_NAME, MessageLine};

/// Maximum number of lines. A page could not replay more.
const LINES_MAX: usize = 100_000;

/// The lines in the order of their times.
pub(crate) fn read(dir: &Path) -> Vec<MessageLine> {
    let mut messages = Vec::new();
    let read = lines::each(&dir.join(FILE_NAME), |line: MessageLine| {
        if messages.len() < LINES_MAX {
            messages.push(line);
        }
    });
    messages.sort_by_key(|line| line.mono_us);
    read.map(|_counts| messages).unwrap_or_default()
}
