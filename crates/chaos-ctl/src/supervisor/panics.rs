//! Searches the nodes' logs for the `panic` pattern of the system file. A panic in one thread or
//! task often leaves its process running.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Seek as _, SeekFrom};
use std::path::Path;

use regex::bytes::Regex;
use tokio::time::Instant;

use super::Supervisor;
use crate::events::Event;

/// A longer line is searched in pieces of this size.
const LINE_BYTES_MAX: u64 = 64 << 10;

/// The number of characters of a matching line that are reported.
const QUOTE_CHARS_MAX: usize = 200;

/// How far a node's log has been searched.
#[derive(Debug, Default)]
pub(super) struct LogSearch {
    offset: u64,
    has_found: bool,
}

impl LogSearch {
    /// Skips everything that has been logged so far.
    pub(super) fn skip(&mut self, log: &Path) {
        self.offset = log.metadata().map_or(0, |file| file.len());
    }

    /// Returns the first new line that matches. An incomplete last line is searched again by the
    /// next call.
    fn next_match(&mut self, log: &Path, pattern: &Regex) -> io::Result<Option<String>> {
        let mut file = File::open(log)?;
        let end = file.metadata()?.len();
        if end < self.offset {
            // The log has been rotated.
            self.offset = 0;
        }
        file.seek(SeekFrom::Start(self.offset))?;
        // Stop at the current end, because a node may log faster than it is searched.
        let mut reader = BufReader::new(file.take(end - self.offset));
        let mut bytes = Vec::new();
        loop {
            bytes.clear();
            let length = (&mut reader).take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes)? as u64;
            let line = bytes.strip_suffix(b"\n").unwrap_or(&bytes);
            let line = line.strip_suffix(b"\r").unwrap_or(line);
            if pattern.is_match(line) {
                let line = crate::output::printable(&String::from_utf8_lossy(line));
                return Ok(Some(line.chars().take(QUOTE_CHARS_MAX).collect()));
            }
            if length < LINE_BYTES_MAX && !bytes.ends_with(b"\n") {
                return Ok(None);
            }
            self.offset += length;
        }
    }
}

impl Supervisor {
    /// Records the first panic of each node. A node may panic when a fault makes its system calls
    /// fail, just as it may exit.
    pub(super) fn search_logs(&mut self) {
        let Some(pattern) = &self.cluster.system().file.panic else { return };
        for (id, node) in self.nodes.iter_mut().filter(|(_, node)| !node.log_search.has_found) {
            let log = self.cluster.process(*id).log();
            if node.expected_exits.is_any_expected(Instant::now()) {
                node.log_search.skip(log);
                continue;
            }
            match node.log_search.next_match(log, pattern) {
                Ok(Some(line)) => {
                    node.log_search.has_found = true;
                    self.journal.record(&Event::Panic { node: id.0, line });
                }
                Ok(None) => (),
                Err(error) => tracing::debug!(%error, "could not read the log of {id}"),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    #[test]
    fn panic_is_found_in_any_piece_of_a_growing_log() {
        let mut log = tempfile::NamedTempFile::new().unwrap();
        writeln!(log, "panic: in an earlier run").unwrap();
        let mut search = LogSearch::default();
        search.skip(log.path());
        let pattern = Regex::new("^panic: ").unwrap();
        let mut append = |bytes: &[u8]| {
            log.write_all(bytes).unwrap();
            search.next_match(log.path(), &pattern).unwrap()
        };
        assert_eq!(append(b"no panic: \xff\n"), None);
        assert_eq!(append(&vec![b'x'; 200_000]), None);
        assert_eq!(append(b"\npan"), None);
        assert_eq!(append(b"ic: \x1b[1mno leader\r\n").unwrap(), "panic: no leader");
    }
}
