//! Reads the times without an acknowledged write from the log of a bench, while the bench runs.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::time::Duration;

use chaos_files::load_report::LoadReport;
use chaos_files::progress::GapLine;

/// The gaps that a running bench has reported.
#[derive(Debug)]
pub(crate) struct LiveGaps {
    /// `None` if the log cannot be opened. The gaps are then known only at the end.
    log: Option<BufReader<File>>,
    /// The beginning of a line that is not complete yet.
    line: Vec<u8>,
    /// The gaps, as the report at the end will have them.
    pub(crate) load: LoadReport,
    /// All gaps that began before this time on the monotonic clock are known.
    pub(crate) complete_us: u64,
}

impl LiveGaps {
    pub(crate) fn open(log: &Path) -> Self {
        let log = File::open(log).ok().map(BufReader::new);
        Self { log, line: Vec::new(), load: LoadReport::default(), complete_us: 0 }
    }

    /// Reads the new lines of the log. Returns whether the bench has reported.
    pub(crate) fn read(&mut self) -> bool {
        let Some(log) = &mut self.log else { return false };
        let mut has_news = false;
        while log.read_until(b'\n', &mut self.line).is_ok() && self.line.ends_with(b"\n") {
            if let Ok(line) = serde_json::from_slice::<GapLine>(&self.line) {
                self.load.started_mono_us = line.started_mono_us;
                self.load.writes.get_or_insert_default().outage_min =
                    Duration::from_micros(line.outage_min_us);
                self.load.gaps.extend(line.gaps);
                self.complete_us = line.started_mono_us + line.complete_us;
                has_news = true;
            }
            self.line.clear();
        }
        has_news
    }
}
