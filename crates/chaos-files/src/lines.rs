//! A streaming JSON Lines reader, which holds one line in memory at a time.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::Path;

use serde::de::DeserializeOwned;

/// Longer lines are treated as corrupt, because a run only writes much shorter ones.
const LINE_BYTES_MAX: u64 = 1 << 20;

/// A file's line counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LineCounts {
    /// All lines, including corrupt ones.
    pub read: u64,
    /// Lines that could not be parsed.
    pub damaged: u64,
    /// Lines that the run wrote, but that are missing from the file.
    pub missing: u64,
}

impl LineCounts {
    /// Whether no line is corrupt or missing.
    pub fn is_intact(self) -> bool {
        self.damaged == 0 && self.missing == 0
    }

    /// Sets `missing`, given the number of lines that the run reports having written.
    pub fn expect(&mut self, recorded: u64) {
        self.missing = recorded.saturating_sub(self.read);
    }
}

/// Passes each line that can be parsed to `on_line`.
pub fn each<T: DeserializeOwned>(
    path: &Path,
    mut on_line: impl FnMut(T),
) -> Result<LineCounts, String> {
    let name = path.file_name().unwrap_or_default().display();
    let file = File::open(path).map_err(|error| format!("{name} cannot be read: {error}"))?;
    let mut reader = BufReader::with_capacity(1 << 16, file);
    let mut counts = LineCounts::default();
    let mut line = Vec::new();
    loop {
        line.clear();
        let result = reader.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line);
        match result {
            Ok(0) => return Ok(counts),
            Ok(_) => counts.read += 1,
            Err(error) if counts.read == 0 => {
                return Err(format!("{name} cannot be read: {error}"));
            }
            Err(_) => {
                counts.damaged += 1;
                return Ok(counts);
            }
        }
        if !line.ends_with(b"\n") && line.len() as u64 >= LINE_BYTES_MAX {
            counts.damaged += 1;
            if reader.skip_until(b'\n').is_err() {
                return Ok(counts);
            }
            continue;
        }
        match serde_json::from_slice(&line) {
            Ok(value) => on_line(value),
            Err(_) if line.trim_ascii().is_empty() => counts.read -= 1,
            Err(_) => counts.damaged += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn corrupt_lines_are_counted_and_skipped() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("lines");
        let mut text = b"1\n{\n\n2\n".to_vec();
        text.extend(std::iter::repeat_n(b'3', 3 << 20));
        text.extend(b"\n4\n\xff\n5");
        std::fs::write(&path, text).unwrap();
        let mut seen = Vec::new();
        let counts = each(&path, |number: u64| seen.push(number)).unwrap();
        assert_eq!(seen, [1, 2, 4, 5]);
        assert_eq!(counts, LineCounts { read: 7, damaged: 3, missing: 0 });
        let missing = each(&dir.path().join("gone"), |_: u64| ()).unwrap_err();
        assert!(missing.starts_with("gone cannot be read: "), "{missing}");
    }
}
