//! Parses `/proc/PID/stat`. See `proc_pid_stat(5)`.

use std::fmt::Display;
use std::fs;
use std::time::Duration;

/// The unit of times in `/proc` (`USER_HZ`), in milliseconds.
const TICK_MS: u64 = 10;

/// The status of a process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProcessStat {
    pub pid: i32,
    /// The process name. The kernel truncates it to 15 bytes, even in the middle of a character.
    pub name: String,
    /// The state letter: `R`, `S`, `T`, `Z`, …
    pub state: char,
    pub parent: i32,
    pub group: i32,
    pub cpu_time: Duration,
    /// The CPU time of the children that the process has reaped.
    pub children_cpu_time: Duration,
    /// The start time in ticks since boot. It distinguishes processes that had the same PID.
    pub start_ticks: u64,
    pub resident_pages: u64,
}

impl ProcessStat {
    /// Reads the status of a process, or of `self`. `None` if there is no such process.
    pub fn of(pid: impl Display) -> Option<Self> {
        Self::parse(&String::from_utf8_lossy(&fs::read(format!("/proc/{pid}/stat")).ok()?))
    }

    /// Reads the status of every process.
    pub fn all() -> impl Iterator<Item = Self> {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        entries.filter_map(|entry| Self::of(entry.file_name().to_str()?.parse::<i32>().ok()?))
    }

    /// Whether the process is running. A zombie is not.
    pub fn is_alive(&self) -> bool {
        !matches!(self.state, 'Z' | 'X')
    }

    /// Whether both describe the same process.
    pub fn is_same(&self, other: &Self) -> bool {
        (self.pid, self.start_ticks) == (other.pid, other.start_ticks)
    }

    /// The time since the process started.
    pub fn age(&self) -> Option<Duration> {
        let uptime = fs::read_to_string("/proc/uptime").ok()?;
        let seconds = uptime.split_whitespace().next()?.parse().ok()?;
        Some(Duration::try_from_secs_f64(seconds).ok()?.saturating_sub(ticks(self.start_ticks)))
    }

    fn parse(line: &str) -> Option<Self> {
        // The name is in parentheses, and may itself contain parentheses and spaces.
        let (head, tail) = line.rsplit_once(')')?;
        let (pid, name) = head.split_once(" (")?;
        let fields: Vec<&str> = tail.split_whitespace().collect();
        // The man page numbers the fields from 1, and the state is the third.
        let field = |number: usize| fields.get(number - 3);
        let count = |number| field(number)?.parse::<u64>().ok();
        Some(Self {
            pid: pid.parse().ok()?,
            name: name.to_owned(),
            state: field(3)?.chars().next()?,
            parent: field(4)?.parse().ok()?,
            group: field(5)?.parse().ok()?,
            cpu_time: ticks(count(14)? + count(15)?),
            children_cpu_time: ticks(count(16)? + count(17)?),
            start_ticks: count(22)?,
            resident_pages: count(24)?,
        })
    }
}

/// Converts a time in `/proc`.
pub fn ticks(count: u64) -> Duration {
    Duration::from_millis(count.saturating_mul(TICK_MS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_with_parentheses_does_not_shift_the_fields() {
        let line = "41 (a) b (c) S 7 39 39 0 -1 4 1 2 3 4 5 6 7 8 20 0 1 0 98765 1 2 3";
        let expected = ProcessStat {
            pid: 41,
            name: "a) b (c".to_owned(),
            state: 'S',
            parent: 7,
            group: 39,
            cpu_time: Duration::from_millis(110),
            children_cpu_time: Duration::from_millis(150),
            start_ticks: 98765,
            resident_pages: 2,
        };
        assert_eq!(ProcessStat::parse(line), Some(expected));
    }

    #[test]
    fn this_process_is_among_all() {
        let me = ProcessStat::of("self").unwrap();
        assert_eq!(me.parent.unsigned_abs(), std::os::unix::process::parent_id());
        assert!(ProcessStat::all().any(|process| process.is_same(&me)));
        assert!(me.is_alive() && me.age().is_some());
        assert_eq!(ProcessStat::of(u64::MAX), None);
    }
}
