//! Signals and process trees, for `lock` and its watchdog.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

use raft_console::process_stat::ProcessStat;
use raft_console::signals::ignores_hangup;
use rustix::process::{self, Pid, Signal, WaitOptions, WaitStatus};
use tokio::signal::unix::{self, SignalKind};
use tokio::time::{Instant, sleep};

use crate::cli::Failure;

/// How often to check whether the processes have exited.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How long to wait after SIGKILL. A process can hang in the kernel, or belong to another user.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);

/// The signals forwarded to the command.
pub(super) struct JobSignals(Vec<(Signal, unix::Signal)>);

pub(super) fn listen(signal: Signal) -> Result<unix::Signal, Failure> {
    unix::signal(SignalKind::from_raw(signal.as_raw()))
        .map_err(|error| Failure::internal(format!("could not listen for signals: {error}")))
}

impl JobSignals {
    pub(super) fn listen() -> Result<Self, Failure> {
        let signals = [Signal::INT, Signal::TERM, Signal::QUIT, Signal::USR1, Signal::USR2];
        let signals = signals.into_iter().chain((!ignores_hangup()).then_some(Signal::HUP));
        signals.map(|signal| Ok((signal, listen(signal)?))).collect::<Result<_, _>>().map(Self)
    }

    pub(super) async fn next(&mut self) -> Signal {
        poll_fn(|context| {
            let mut all = self.0.iter_mut();
            let received = all.find_map(|(signal, stream)| {
                stream.poll_recv(context).is_ready().then_some(*signal)
            });
            received.map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }
}

/// The processes that descend from this one. As a child subreaper, this process adopts orphans, so
/// they remain its descendants even if they change their group or session.
pub(super) struct ProcessTree {
    /// Descendants that predate the command, such as a shell's `>(tee log)`.
    unrelated: Vec<Pid>,
    /// A descendant that receives no signals, and exits after the others.
    pub(super) watchdog: Option<Pid>,
}

impl ProcessTree {
    /// Starts to track the processes that are created from now on.
    pub(super) fn new() -> Result<Self, Failure> {
        process::set_child_subreaper(Some(process::getpid())).map_err(|error| {
            Failure::internal(format!("could not adopt the command's processes: {error}"))
        })?;
        Ok(Self { unrelated: descendants(&[]), watchdog: None })
    }

    pub(super) fn signal_all(&self, signal: Signal) {
        self.send(&descendants(&self.unrelated), signal);
    }

    pub(super) fn send(&self, processes: &[Pid], signal: Signal) {
        for &pid in processes.iter().filter(|&&pid| Some(pid) != self.watchdog) {
            // The process may have exited already.
            process::kill_process(pid, signal).ok();
        }
    }

    /// Terminates all remaining processes with SIGTERM, escalating to SIGKILL after `grace`.
    pub(super) async fn terminate(&self, grace: Duration) {
        let kill_at = Instant::now() + grace;
        let mut signal = Some(Signal::TERM);
        while Instant::now() < kill_at + KILL_TIMEOUT {
            // Reap only before scanning `/proc`. A process that forks and exits during the scan
            // remains a zombie, which forces another round that finds its child.
            reap(|_, _| ());
            let remaining = descendants(&self.unrelated);
            if remaining.is_empty() {
                return;
            }
            if kill_at <= Instant::now() {
                signal = Some(Signal::KILL);
            }
            if let Some(signal) = signal.take() {
                self.send(&remaining, signal);
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Reaps the children that have exited. Returns whether any children remain.
pub(super) fn reap(mut on_exit: impl FnMut(Pid, WaitStatus)) -> bool {
    loop {
        match process::wait(WaitOptions::NOHANG) {
            Ok(Some((pid, status))) => on_exit(pid, status),
            Ok(None) => return true,
            Err(_no_children) => return false,
        }
    }
}

/// The descendants of this process, parents first, without the `unrelated` ones and their
/// descendants.
fn descendants(unrelated: &[Pid]) -> Vec<Pid> {
    let mut children = BTreeMap::<i32, Vec<Pid>>::new();
    for entry in std::fs::read_dir("/proc").into_iter().flatten().flatten() {
        let pid = entry.file_name().to_str().and_then(|name| Pid::from_raw(name.parse().ok()?));
        if let Some(pid) = pid.filter(|pid| !unrelated.contains(pid))
            && let Some(parent) = parent_pid(pid)
        {
            children.entry(parent).or_default().push(pid);
        }
    }
    let mut pids = vec![process::getpid()];
    let mut visited = 0;
    while let Some(pid) = pids.get(visited) {
        pids.extend(children.remove(&pid.as_raw_pid()).unwrap_or_default());
        visited += 1;
    }
    pids.split_off(1) // The first element is this process itself.
}

fn parent_pid(pid: Pid) -> Option<i32> {
    ProcessStat::of(pid.as_raw_pid()).map(|stat| stat.parent)
}
