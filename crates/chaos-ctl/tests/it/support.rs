//! Tools for the tests: a directory with a cluster file, scripts in place of servers, and checks
//! for remaining processes.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::{Condvar, Mutex, mpsc};
use std::time::{Duration, Instant};

use chaos_ctl::process::procfs::Stat;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use test_support::{cluster_yaml, free_ports};

/// No step of a test takes longer than this, even on a slow machine.
pub(crate) const TIME_LIMIT: Duration = Duration::from_mins(1);

/// A temporary directory with the file of a three-node cluster on free ports.
pub(crate) struct TestDir {
    dir: tempfile::TempDir,
}

impl TestDir {
    pub(crate) fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let test_dir = Self { dir };
        // No port stays reserved: `chaos-ctl` would take the test for a process that uses the port.
        let (ports, _) = free_ports(9);
        let mut yaml = cluster_yaml("test", &ports);
        // With the usual size, each cluster would write 200 MB of zeros, and stall the syncs of the others.
        yaml.push_str("storage: {segment: 1MiB}\n");
        yaml.push_str("runner: {ready_timeout: 50s, stop: {grace: 500ms}}\n");
        fs::write(test_dir.path("cluster.yaml"), yaml).unwrap();
        test_dir
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Creates a shell script that replaces a server.
    pub(crate) fn script(&self, name: &str, body: &str) -> PathBuf {
        let path = self.path(name);
        fs::write(&path, format!("#!/bin/sh\n{body}\n")).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        path
    }

    /// The command `chaos-ctl COMMAND -f cluster.yaml ARGS…`
    pub(crate) fn command(&self, args: &[&str]) -> Command {
        // If the tests run under `nohup`, SIGHUP is ignored. The command must not inherit this.
        let mut command = Command::new("env");
        command.arg("--default-signal=HUP").arg(assert_cmd::cargo::cargo_bin!("chaos-ctl"));
        command.arg(args[0]).arg("--config").arg(self.path("cluster.yaml")).args(&args[1..]);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command.env_remove("RAFT_CONFIG");
        command
    }

    pub(crate) fn run(&self, args: &[&str]) -> Output {
        finish(self.command(args).spawn().unwrap())
    }

    /// The processes that run in this directory or name it, with their command lines.
    pub(crate) fn processes(&self) -> Vec<(Pid, String)> {
        let place = &self.dir.path().canonicalize().unwrap();
        let found = fs::read_dir("/proc").unwrap().flatten().filter_map(|entry| {
            let pid = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?);
            let line = text(&fs::read(entry.path().join("cmdline")).ok()?);
            let is_here =
                fs::read_link(entry.path().join("cwd")).is_ok_and(|it| it.starts_with(place));
            (is_here || line.contains(place.to_str()?)).then_some((pid, line))
        });
        found.collect()
    }

    /// The pids that the scripts have written, one per line.
    pub(crate) fn pids(&self, count: usize) -> Vec<i32> {
        let file = self.path("pids");
        wait_for(&format!("{count} pids in {}", file.display()), || {
            let text = fs::read_to_string(&file).unwrap_or_default();
            let pids: Vec<i32> = text.lines().map_while(|line| line.parse().ok()).collect();
            (count <= pids.len()).then_some(pids)
        })
    }
}

/// After a failure, the files stay, and the processes that work on them end.
impl Drop for TestDir {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            return;
        }
        self.dir.disable_cleanup(true);
        eprintln!("the files of the test are in {}", self.dir.path().display());
        for (pid, _) in self.processes() {
            // The process may have ended by itself.
            kill(pid, Signal::SIGKILL).unwrap_or_default();
        }
    }
}

/// Limits the concurrent loads to the number of cores. Without optimization, each run needs a core,
/// even while its cluster has no leader. With more runs than cores, a concurrent build would delay
/// the messages of the nodes beyond the election timeout.
pub(crate) struct Permit;

static RUNNING_LOADS: Mutex<usize> = Mutex::new(0);
static LOAD_ENDED: Condvar = Condvar::new();

impl Permit {
    pub(crate) fn acquire() -> Self {
        let max = std::thread::available_parallelism().unwrap().get();
        let running = RUNNING_LOADS.lock().unwrap();
        let mut running = LOAD_ENDED.wait_while(running, |running| *running >= max).unwrap();
        *running += 1;
        Self
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        *RUNNING_LOADS.lock().unwrap() -= 1;
        LOAD_ENDED.notify_one();
    }
}

/// Waits until a process exits, and returns its output. Kills the process if this takes too long.
pub(crate) fn finish(child: Child) -> Output {
    let pid = Pid::from_raw(i32::try_from(child.id()).unwrap());
    let (done, ended) = mpsc::sync_channel(1);
    let waiter = std::thread::spawn(move || done.send(child.wait_with_output().unwrap()).unwrap());
    let output = ended.recv_timeout(2 * TIME_LIMIT);
    if output.is_err() {
        kill(pid, Signal::SIGKILL).unwrap();
    }
    waiter.join().unwrap();
    output.or_else(|_| ended.recv()).unwrap()
}

pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

pub(crate) fn signal(child: &Child, signal: Signal) {
    kill(Pid::from_raw(i32::try_from(child.id()).unwrap()), signal).unwrap();
}

/// Repeats a check until it has a result.
pub(crate) fn wait_for<T>(what: &str, mut check: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + TIME_LIMIT;
    let (_never, pause) = mpsc::channel::<()>();
    loop {
        if let Some(found) = check() {
            return found;
        }
        assert!(Instant::now() < deadline, "there never was: {what}");
        pause.recv_timeout(Duration::from_millis(5)).unwrap_err();
    }
}

pub(crate) fn wait_until_gone(pids: &[i32]) {
    for &pid in pids {
        let gone = || (!Stat::of(pid).is_some_and(|stat| stat.is_alive())).then_some(());
        wait_for(&format!("the end of process {pid}"), gone);
    }
}

pub(crate) fn assert_alive(pids: &[i32]) {
    for &pid in pids {
        assert!(Stat::of(pid).is_some_and(|stat| stat.is_alive()), "process {pid} lives");
    }
}

/// The events in a file with lines of JSON.
pub(crate) fn events(path: &Path) -> Vec<serde_json::Value> {
    let text = fs::read_to_string(path).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

pub(crate) fn of_kind<'a>(
    events: &'a [serde_json::Value],
    kind: &str,
) -> Vec<&'a serde_json::Value> {
    events.iter().filter(|event| event["kind"] == kind).collect()
}
