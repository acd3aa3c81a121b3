//! Reads files with one JSON value a line, and holds one line at a time in memory.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::Path;

use serde::de::DeserializeOwned;

use crate::text;

/// A longer line is damaged, because a run writes only much shorter lines.
const LINE_BYTES_MAX: u64 = 1 << 20;

/// Numbers of lines in a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LineCounts {
    pub(crate) read: u64,
    pub(crate) damaged: u64,
    /// Lines that the run wrote and the file no longer has.
    pub(crate) missing: u64,
}

impl LineCounts {
    /// Compares the file with the number of lines that the run recorded.
    pub(crate) fn expect(&mut self, recorded: u64) {
        self.missing = recorded.saturating_sub(self.read);
    }

    /// A note for readers about damaged and missing lines, if there are any.
    pub(crate) fn note(self) -> Option<String> {
        let damaged = text::counted(self.damaged, "damaged line");
        let damaged = format!("{damaged} left out, of {}", text::count(self.read));
        let missing = text::counted(self.missing, "missing line");
        let notes = [(self.damaged, damaged), (self.missing, missing)];
        let notes = notes.into_iter().filter(|(count, _)| 0 < *count).map(|(_, note)| note);
        notes.reduce(|damaged, missing| format!("{damaged}; {missing}"))
    }
}

/// Passes each line that can be parsed to `take`.
pub(crate) fn each<T: DeserializeOwned>(
    path: &Path,
    mut take: impl FnMut(T),
) -> Result<LineCounts, String> {
    let name = path.file_name().unwrap_or_default().display();
    let file = File::open(path).map_err(|error| format!("{name} cannot be read: {error}"))?;
    let mut reader = BufReader::with_capacity(1 << 16, file);
    let (mut tally, mut line) = (LineCounts::default(), Vec::new());
    loop {
        line.clear();
        let part = reader.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line);
        match part {
            Ok(0) => return Ok(tally),
            Ok(_) => tally.read += 1,
            Err(error) if tally.read == 0 => return Err(format!("{name} cannot be read: {error}")),
            Err(_) => {
                tally.damaged += 1;
                return Ok(tally);
            }
        }
        if !line.ends_with(b"\n") && line.len() as u64 >= LINE_BYTES_MAX {
            tally.damaged += 1;
            if reader.skip_until(b'\n').is_err() {
                return Ok(tally);
            }
            continue;
        }
        match serde_json::from_slice(&line) {
            Ok(value) => take(value),
            Err(_) if line.trim_ascii().is_empty() => tally.read -= 1,
            Err(_) => tally.damaged += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_costs_a_line_and_no_more() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("lines");
        let mut text = b"1\n{\n\n2\n".to_vec();
        text.extend(std::iter::repeat_n(b'3', 3 << 20));
        text.extend(b"\n4\n\xff\n5");
        std::fs::write(&path, text).unwrap();
        let mut seen = Vec::new();
        let tally = each(&path, |number: u64| seen.push(number)).unwrap();
        assert_eq!(seen, [1, 2, 4, 5]);
        assert_eq!(tally, LineCounts { read: 7, damaged: 3, missing: 0 });
        assert_eq!(tally.note().unwrap(), "3 damaged lines left out, of 7");
        let cut = LineCounts { read: 7, damaged: 1, missing: 5 };
        assert_eq!(cut.note().unwrap(), "1 damaged line left out, of 7; 5 missing lines");
        let missing = each(&dir.path().join("gone"), |_: u64| ()).unwrap_err();
        assert!(missing.starts_with("gone cannot be read: "), "{missing}");
    }
}
