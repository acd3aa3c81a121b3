//! Measures how much CPU time other processes on this machine use during a run.

use std::fs;
use std::time::{Duration, Instant};

use nix::sys::resource::{UsageWho, getrusage};

/// The unit of `/proc/stat` (`USER_HZ`).
const TICK: Duration = Duration::from_millis(10);

/// A sample of cumulative CPU time.
#[derive(Clone, Copy, Debug)]
pub struct CpuTime {
    at: Instant,
    machine: MachineTime,
    /// CPU time used by this process and its terminated children.
    own: Duration,
}

/// Machine-wide CPU time since boot, in clock ticks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct MachineTime {
    cpus: u32,
    /// The total across all CPUs, busy or idle.
    total: u64,
    /// Time used by processes, plus steal time. Interrupt time is excluded, because much of it is
    /// spent on the run's connections.
    used: u64,
    /// Idle time, including I/O wait.
    idle: u64,
}

impl CpuTime {
    /// Reads the current times. `None` if the system does not report them.
    pub fn now() -> Option<Self> {
        let machine = MachineTime::parse(&fs::read_to_string("/proc/stat").ok()?)?;
        let own = cpu_time_of(UsageWho::RUSAGE_SELF)? + cpu_time_of(UsageWho::RUSAGE_CHILDREN)?;
        Some(Self { at: Instant::now(), machine, own })
    }

    /// Attributes the CPU time of additional processes to this process.
    #[must_use]
    pub fn including(self, time: Duration) -> Self {
        Self { own: self.own + time, ..self }
    }

    /// The percentage of CPU time used by other processes since an earlier sample. Running children
    /// count as other processes.
    pub fn others_since(&self, before: &Self) -> u32 {
        let now = self.machine;
        let previous = before.machine;
        let total = u128::from(now.total.saturating_sub(previous.total)).max(1);
        let sampled = u128::from(now.used.saturating_sub(previous.used)) * 100 / total;
        let available = self.at.duration_since(before.at) * now.cpus;
        // The kernel samples CPU usage on timer interrupts. A fixed-rate workload can run in
        // lockstep with them, and then looks much heavier. Idle time is measured, so it bounds the
        // error.
        let idle = u128::from(now.idle.saturating_sub(previous.idle)) * TICK.as_micros() * 100;
        let used = sampled.min(100_u128.saturating_sub(idle / available.as_micros().max(1)));
        let own = self.own.saturating_sub(before.own).as_micros() * 100;
        let own = own / available.as_micros().max(1);
        u32::try_from(used.saturating_sub(own)).unwrap_or(u32::MAX).min(100)
    }
}

impl MachineTime {
    /// Parses `/proc/stat`.
    fn parse(stat: &str) -> Option<Self> {
        let cpus = stat.lines().skip(1).take_while(|line| line.starts_with("cpu")).count();
        let line = stat.lines().next()?.strip_prefix("cpu ")?;
        let ticks: Vec<u64> =
            line.split_whitespace().map_while(|field| field.parse().ok()).collect();
        // The guest times that follow are already included in the user times.
        let [user, nice, system, idle, wait, irq, softirq, steal] = *ticks.first_chunk::<8>()?;
        let busy = user + nice + system + steal;
        let total = busy + idle + wait + irq + softirq;
        Some(Self { cpus: u32::try_from(cpus).ok()?, total, used: busy, idle: idle + wait })
    }
}

fn cpu_time_of(who: UsageWho) -> Option<Duration> {
    let usage = getrusage(who).ok()?;
    let micros = [usage.user_time(), usage.system_time()]
        .map(|time| i128::from(time.tv_sec()) * 1_000_000 + i128::from(time.tv_usec()));
    u64::try_from(micros.iter().sum::<i128>()).ok().map(Duration::from_micros)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_cpu_time_excludes_this_process() {
        let start = Instant::now();
        let time = |seconds, used, own| CpuTime {
            at: start + Duration::from_secs(seconds),
            machine: MachineTime { cpus: 2, total: 200 * seconds, used, idle: 0 },
            own: Duration::from_secs(own),
        };
        let before = time(0, 500, 10);
        assert_eq!(time(100, 16_500, 70).others_since(&before), 50, "80 % less 30 %");
        assert_eq!(time(100, 6_400, 71).others_since(&before), 0, "the clocks differ a little");
        assert_eq!(before.others_since(&before), 0);
    }

    /// The workload uses 30 % of two cores, but is running at three quarters of the timer
    /// interrupts.
    #[test]
    fn timer_aliasing_is_not_blamed_on_other_processes() {
        let machine = MachineTime { cpus: 2, total: 0, used: 0, idle: 0 };
        let before = CpuTime { at: Instant::now(), machine, own: Duration::ZERO };
        let after = CpuTime {
            at: before.at + Duration::from_secs(10),
            machine: MachineTime { total: 2900, used: 1500, idle: 1400, ..machine },
            own: Duration::from_secs(6),
        };
        assert_eq!(after.others_since(&before), 0);
    }

    #[test]
    fn machine_time_is_parsed_from_the_first_line() {
        let stat = "cpu  1 2 3 4 5 6 7 8 9 10\ncpu0 1 2\ncpu1 1 2\nintr 5\n";
        let expected = MachineTime { cpus: 2, total: 36, used: 14, idle: 9 };
        assert_eq!(MachineTime::parse(stat), Some(expected));
        assert_eq!(MachineTime::parse("cpu  1 2\n"), None);
        assert!(CpuTime::now().is_some());
    }
}
