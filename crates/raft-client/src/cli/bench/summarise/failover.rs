//! The impact of leader changes, and the faults that a chaos run reports.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::PathBuf;
use std::time::Duration;

use chaos_files::events::{Event, EventLine};
use chaos_files::load_report::{Failover, FaultEvent};
use chaos_files::outage::Window;
use chaos_files::states::Role;
use raft_bench::{Bench, Gap, LeaderTerm};
use raft_console::numbers::micros;

/// Returns a function that reads the event log of the chaos run, and returns all faults since the
/// start of the run.
pub(crate) fn watch_faults(bench: &Bench) -> impl FnMut() -> Vec<FaultEvent> + Send + use<> {
    let path = bench.plan().events.clone();
    let mut log = path.map(|path| FaultLog::new(path, bench.started_mono_us()));
    move || log.as_mut().map_or_else(Vec::new, |log| log.read().to_vec())
}

/// Tails an event log for faults that occurred since the run started. A missing log is treated as
/// empty.
#[derive(Debug)]
struct FaultLog {
    path: PathBuf,
    started: Duration,
    /// Number of bytes that were read.
    offset: u64,
    faults: Vec<FaultEvent>,
}

impl FaultLog {
    /// `started_us` is the start of the run on the monotonic clock.
    fn new(path: PathBuf, started_us: u64) -> Self {
        let started = Duration::from_micros(started_us);
        Self { path, started, offset: 0, faults: Vec::new() }
    }

    /// Reads the new lines and returns all faults so far. Skips lines in another format.
    fn read(&mut self) -> &[FaultEvent] {
        let new = self.new_lines().unwrap_or_default();
        let events = new.lines().filter_map(|line| serde_json::from_str::<EventLine>(line).ok());
        let faults = events.filter_map(|line| {
            let at = Duration::from_nanos(line.mono_ns).checked_sub(self.started)?;
            let (kind, node, role) = match line.event {
                Event::Kill { node, role, power_loss: true, .. } => ("power_loss", node, role),
                Event::Kill { node, role, .. } => ("kill", node, role),
                Event::Terminate { node, role, .. } => ("terminate", node, role),
                Event::Pause { node, role, .. } => ("pause", node, role),
                Event::Crash { node, .. } => ("crash", node, Role::Unknown),
                Event::Fault { fault, .. } => (fault.name(), 0, Role::Unknown),
                _ => return None,
            };
            Some(FaultEvent { at, kind: kind.to_owned(), node, role: role.to_string() })
        });
        self.faults.extend(faults);
        &self.faults
    }

    /// The complete lines that were added since the last call.
    fn new_lines(&mut self) -> io::Result<String> {
        let mut file = File::open(&self.path)?;
        if file.metadata()?.len() < self.offset {
            self.offset = 0; // The supervisor has started a new log.
        }
        file.seek(SeekFrom::Start(self.offset))?;
        let mut new = Vec::new();
        file.read_to_end(&mut new)?;
        new.truncate(new.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1));
        self.offset += new.len() as u64;
        Ok(String::from_utf8_lossy_owned(new))
    }
}

pub(crate) fn failovers(changes: &[Gap], events: &[FaultEvent]) -> Vec<Failover> {
    changes.iter().map(|change| failover(change, events)).collect()
}

fn failover(change: &Gap, events: &[FaultEvent]) -> Failover {
    let before = change.before.unwrap_or(LeaderTerm::UNKNOWN);
    let after = change.after.unwrap_or(LeaderTerm::UNKNOWN);
    let end = change.at + change.length;
    let pause = Window { from_us: micros(change.at), to_us: micros(end) };
    // The likeliest cause is the latest fault on the old leader, followed by faults without a node,
    // such as partitions.
    let causes = events.iter().filter(|event| pause.is_effect_of(micros(event.at)));
    let fault = causes.max_by_key(|event| (event.node == before.leader, event.node == 0));
    // The last successful operation may have ended shortly before or after the recorded time of the
    // fault.
    let lost_at = fault.map_or(change.at, |fault| fault.at);
    let failed_at = change.first_failure.map(|at| at.max(lost_at));
    let detected_at = failed_at.unwrap_or(lost_at);
    // The election ends with the first response in the new term, clamped between detection and the
    // end of the gap.
    let elected_at = change.first_new_term.unwrap_or(end).max(detected_at).min(end.max(lost_at));
    Failover {
        at: lost_at,
        fault: fault.map(|fault| fault.kind.clone()),
        leader_before: before.leader,
        term_before: before.term,
        leader_after: after.leader,
        term_after: after.term,
        detect_us: failed_at.map(|at| micros(at.saturating_sub(lost_at))),
        elect_us: micros(elected_at.saturating_sub(detected_at)),
        redirect_us: micros(end.saturating_sub(elected_at)),
        outage: change.length,
        retries: change.failed_attempts,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    fn change() -> Gap {
        Gap {
            at: ms(1000),
            length: ms(300),
            before: Some(LeaderTerm { leader: 1, term: 1 }),
            after: Some(LeaderTerm { leader: 2, term: 4 }),
            first_failure: Some(ms(1020)),
            first_new_term: Some(ms(1270)),
            failed_attempts: 12,
        }
    }

    #[test]
    fn failover_has_three_phases() {
        let found = failover(&change(), &[]);
        assert_eq!((found.at, found.fault, found.detect_us), (ms(1000), None, Some(20_000)));
        assert_eq!((found.elect_us, found.redirect_us), (250_000, 30_000));
        let event =
            |at, node| FaultEvent { at: ms(at), kind: "kill".into(), node, role: String::new() };
        let found = failover(&change(), &[event(1005, 1), event(1100, 3), event(1700, 1)]);
        assert_eq!((found.at, found.fault), (ms(1005), Some("kill".to_owned())));
        assert_eq!(
            (found.detect_us, found.elect_us, found.redirect_us),
            (Some(15_000), 250_000, 30_000)
        );
        let partition = FaultEvent { kind: "partition".into(), ..event(990, 0) };
        let found = failover(&change(), &[event(1005, 1), partition.clone()]);
        assert_eq!(found.fault, Some("kill".to_owned()), "it definitely affected the leader");
        let found = failover(&change(), &[event(1005, 3), partition]);
        assert_eq!((found.at, found.fault), (ms(990), Some("partition".to_owned())));
        let found = failover(&change(), &[event(1005, 3)]);
        assert_eq!(found.fault, Some("kill".to_owned()), "the client may not have seen n3 lead");
        let quiet = Gap { first_failure: None, first_new_term: None, ..change() };
        let found = failover(&quiet, &[]);
        assert_eq!((found.detect_us, found.elect_us, found.redirect_us), (None, 300_000, 0));
    }

    /// The supervisor writes the log while the benchmark is reading it.
    #[test]
    fn faults_are_read_from_a_growing_log() {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        let mut log = FaultLog::new(file.path().to_owned(), 1_000_000);
        let mut read = |more: &str| {
            file.write_all(more.as_bytes()).unwrap();
            log.read().iter().map(|fault| (fault.at, fault.label())).collect::<Vec<_>>()
        };
        let lines = "\
{\"mono_ns\":900000000,\"wall\":\"x\",\"src\":\"chaos\",\"kind\":\"kill\",\"node\":1,\"role\":\"leader\"}
{\"mono_ns\":1250000000,\"kind\":\"kill\",\"node\":2,\"role\":\"follower\",\"pid\":7}
{\"mono_ns\":1300000000,\"kind\":\"start\",\"node\":2}
no event
{\"mono_ns\":1400000000,\"kind\":\"fault\",\"number\":1,\"fault\":\"slow_disk\",\"wh";
        let kill = (ms(250), "KILL n2".to_owned());
        assert_eq!(read(lines), std::slice::from_ref(&kill));
        let slow = (ms(400), "SLOW DISK".to_owned());
        assert_eq!(read("at\":\"n1\"}\n"), [kill, slow]);
        assert_eq!(FaultLog::new("/nowhere".into(), 0).read(), []);
    }
}
