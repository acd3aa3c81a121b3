//! Reports the load of a scenario on etcd to the dashboard, second by second. These clients do not
//! know the runner. They write their progress to log files, and this module reads the files while
//! they grow.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::PathBuf;
use std::time::Duration;

use serde::Deserialize;
use tokio::time::{MissedTickBehavior, interval};

use super::feed::Feed;
use super::load_total::LoadSample;
use crate::events::monotonic_us;

/// The interval at which the log files are read.
const LOOK: Duration = Duration::from_millis(200);
/// The maximum number of bytes that are read at once.
const READ_MAX: u64 = 64 << 10;

/// The fields of a progress line that the dashboard shows.
#[derive(Clone, Debug, Default, Deserialize)]
struct Progress {
    elapsed_us: u64,
    ops_per_s: u64,
    failed: u64,
    unknown: u64,
    p50_us: Option<u64>,
    p99_us: Option<u64>,
    max_us: Option<u64>,
    reading_back: bool,
}

/// Reports the load as soon as the clients have started. Runs until it is dropped.
pub(super) async fn follow(feed: Feed) {
    let mut ticks = interval(LOOK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let mut view: Option<ClientLogs> = None;
    loop {
        ticks.tick().await;
        let Some(view) = &mut view else {
            view = feed.load().map(ClientLogs::of);
            continue;
        };
        let samples = view.poll(monotonic_us());
        if !feed.has_benches() {
            for sample in &samples {
                feed.load_sample(sample);
            }
        }
    }
}

/// The log files of both clients, with the values that were read from them.
#[derive(Debug)]
struct ClientLogs {
    registers: GrowingLog,
    lists: GrowingLog,
    /// The last progress of the client of the shared keys.
    other: Progress,
    before: Option<PreviousReport>,
}

/// The values at the last report: the time of the list client, and the counters of both clients.
#[derive(Clone, Copy, Debug)]
struct PreviousReport {
    elapsed_us: u64,
    failed: u64,
    unknown: u64,
    /// When the list client had started.
    zero_us: u64,
}

impl ClientLogs {
    fn of([registers, lists]: [PathBuf; 2]) -> Self {
        let (registers, lists) = (GrowingLog::of(registers), GrowingLog::of(lists));
        Self { registers, lists, other: Progress::default(), before: None }
    }

    /// The new reports: one for each new progress line of the list client, combined with the last
    /// progress of the other client.
    fn poll(&mut self, now_us: u64) -> Vec<LoadSample> {
        if let Some(last) = self.registers.poll().pop() {
            self.other = last;
        }
        let lines = self.lists.poll();
        lines.into_iter().filter_map(|line| self.slice(&line, now_us)).collect()
    }

    fn slice(&mut self, line: &Progress, now_us: u64) -> Option<LoadSample> {
        let other = &self.other;
        if line.reading_back {
            return None;
        }
        let (failed, unknown) = (line.failed + other.failed, line.unknown + other.unknown);
        let elapsed_us = line.elapsed_us;
        let before = self.before.unwrap_or(PreviousReport {
            elapsed_us: 0,
            failed: 0,
            unknown: 0,
            zero_us: now_us.saturating_sub(elapsed_us),
        });
        self.before = Some(PreviousReport { elapsed_us, failed, unknown, ..before });
        let length_us = elapsed_us.checked_sub(before.elapsed_us).filter(|it| *it > 0)?;
        let per_s = line.ops_per_s + if other.reading_back { 0 } else { other.ops_per_s };
        Some(LoadSample {
            mono_us: before.zero_us + elapsed_us,
            length_us,
            ok: per_s.saturating_mul(length_us) / 1_000_000,
            failed: failed.saturating_sub(before.failed),
            unknown: unknown.saturating_sub(before.unknown),
            p50_us: line.p50_us,
            p99_us: line.p99_us,
            max_us: line.max_us,
        })
    }
}

/// A log file that grows.
#[derive(Debug)]
struct GrowingLog {
    path: PathBuf,
    file: Option<File>,
    /// The beginning of a line that is not complete yet.
    rest: Vec<u8>,
}

impl GrowingLog {
    fn of(path: PathBuf) -> Self {
        Self { path, file: None, rest: Vec::new() }
    }

    /// The new progress lines. Other lines are ignored.
    fn poll(&mut self) -> Vec<Progress> {
        if let Err(error) = self.read() {
            tracing::debug!(%error, path = %self.path.display(), "could not be read");
        }
        let Some(end) = self.rest.iter().rposition(|byte| *byte == b'\n') else {
            if self.rest.len() as u64 > READ_MAX {
                self.rest.clear();
            }
            return Vec::new();
        };
        let whole: Vec<u8> = self.rest.drain(..=end).collect();
        whole
            .split(|byte| *byte == b'\n')
            .filter_map(|it| serde_json::from_slice(it).ok())
            .collect()
    }

    fn read(&mut self) -> io::Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            none => none.insert(File::open(&self.path)?),
        };
        file.take(READ_MAX).read_to_end(&mut self.rest)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    fn line(elapsed_s: u64, per_s: u64, failed: u64) -> String {
        format!(
            "{{\"level\":\"progress\",\"elapsed_us\":{},\"ok\":1,\"ops_per_s\":{per_s},\"failed\":{failed},\
             \"unknown\":0,\"p50_us\":700,\"p99_us\":null,\"max_us\":9000,\"reading_back\":false}}\n",
            elapsed_s * 1_000_000
        )
    }

    #[test]
    fn what_both_clients_write_becomes_slices() {
        let dir = tempfile::tempdir().unwrap();
        let paths = ["registers.log", "lists.log"].map(|name| dir.path().join(name));
        let mut view = ClientLogs::of(paths.clone());
        assert_eq!(view.poll(0), [], "there are no files yet");
        let [mut registers, mut lists] = paths.map(|path| File::create(path).unwrap());
        registers.write_all(line(2, 300, 1).as_bytes()).unwrap();
        let warning = b"{\"level\":\"warning\",\"message\":\"m\"}\n";
        lists.write_all(warning).unwrap();
        lists.write_all(line(2, 500, 0).as_bytes()).unwrap();
        let first = LoadSample {
            mono_us: 9_000_000,
            length_us: 2_000_000,
            ok: 1600,
            failed: 1,
            unknown: 0,
            p50_us: Some(700),
            p99_us: None,
            max_us: Some(9000),
        };
        assert_eq!(view.poll(9_000_000), [first]);
        // Half a line is no line, no line is reported twice, and the times are on the clients'
        // clock.
        let next = line(3, 100, 2);
        let (begin, end) = next.split_at(40);
        lists.write_all(begin.as_bytes()).unwrap();
        assert_eq!(view.poll(9_900_000), []);
        lists.write_all(end.as_bytes()).unwrap();
        let told = view.poll(10_123_456);
        assert_eq!((told.len(), told[0].mono_us, told[0].length_us), (1, 10_000_000, 1_000_000));
        assert_eq!((told[0].ok, told[0].failed), (400, 2));
        lists.write_all(line(4, 1, 2).replace("false", "true").as_bytes()).unwrap();
        assert_eq!(view.poll(11_000_000), [], "what is read back is no load");
    }
}
