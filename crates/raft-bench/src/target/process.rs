//! Reads local process information from `/proc`.

use std::fs;
use std::time::Duration;

/// Maximum difference between a server's reported uptime and its age according to the kernel.
const AGE_SLACK: Duration = Duration::from_secs(3);

/// A local process, with a sample of its CPU time.
#[derive(Debug)]
pub(super) struct Process {
    pub(super) pid: u64,
    pub(super) name: String,
    pub(super) parent: u64,
    /// The start time in ticks since boot, which guards against PID reuse.
    start_ticks: u64,
    pub(super) cpu_time: Duration,
    /// The CPU time of its terminated children.
    pub(super) children_cpu_time: Duration,
}

impl Process {
    /// Reads the data of a process. Returns `None` if the process or `/proc` does not exist.
    pub(super) fn from_pid(pid: u64) -> Option<Self> {
        let text = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        // The process name is in parentheses and may contain any character.
        let (_pid, rest) = text.split_once('(')?;
        let (name, rest) = rest.rsplit_once(')')?;
        let fields: Vec<&str> = rest.split_whitespace().collect();
        // proc(5) counts the fields from 1. The pid and the name are the first two fields.
        let field = |number: usize| fields.get(number - 3)?.parse::<u64>().ok();
        Some(Self {
            pid,
            name: name.to_owned(),
            parent: field(4)?,
            start_ticks: field(22)?,
            cpu_time: ticks(field(14)? + field(15)?),
            children_cpu_time: ticks(field(16)? + field(17)?),
        })
    }

    pub(super) fn all() -> impl Iterator<Item = Self> {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        entries.filter_map(|entry| Self::from_pid(entry.file_name().to_str()?.parse().ok()?))
    }

    /// Whether both describe the same process.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.pid == other.pid && self.start_ticks == other.start_ticks
    }

    /// Whether the process has about this age.
    pub(super) fn has_age(&self, age: Duration) -> bool {
        let uptime = fs::read_to_string("/proc/uptime").unwrap_or_default();
        let uptime = uptime.split_whitespace().next().and_then(|field| field.parse().ok());
        let uptime =
            uptime.and_then(|secs| Duration::try_from_secs_f64(secs).ok()).unwrap_or_default();
        uptime.saturating_sub(ticks(self.start_ticks)).abs_diff(age) < AGE_SLACK
    }
}

fn ticks(count: u64) -> Duration {
    let per_second = rustix::param::clock_ticks_per_second().max(1);
    Duration::from_millis(count.saturating_mul(1000) / per_second)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_is_among_all() {
        let me = Process::from_pid(u64::from(std::process::id())).expect("it is running");
        assert_eq!(me.parent, u64::from(std::os::unix::process::parent_id()));
        let listed_process =
            Process::all().find(|process| process.is_same(&me)).expect("it is still running");
        assert!(
            me.start_ticks > 0
                && me.cpu_time <= listed_process.cpu_time
                && me.name == listed_process.name
        );
        assert!(Process::from_pid(u64::MAX).is_none());
    }
}
