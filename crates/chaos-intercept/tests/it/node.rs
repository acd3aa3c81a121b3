//! Test fixtures: a command running under a launcher, and a simulated disk.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};

use chaos_intercept::{Disk, Launcher};
use nix::sys::signal::Signal;
use tempfile::TempDir;
use test_support::{TIME_LIMIT, captured_stderr, wait_for};

pub(crate) const LAUNCHER_BINARY: &str = env!("CARGO_BIN_EXE_chaos-test-launcher");

/// Functions shared by all Python scripts. `pause` waits for [`Node::resume`].
const PRELUDE: &str = "
import ctypes, errno, mmap, os, signal, socket, sys, threading
libc = ctypes.CDLL(None, use_errno=True)
def file(name, text=b'', flags=0, mode=0o644):
    fd = os.open(name, os.O_RDWR | os.O_CREAT | flags, mode)
    os.write(fd, text)
    return fd
def synced(name, text, mode=0o644):
    fd = file(name, text, mode=mode)
    os.fsync(fd)
    return fd
def sync_dir(name): os.fsync(os.open(name, os.O_RDONLY))
def error(call, *args):
    try: call(*args)
    except OSError as e: return e.errno
def say(text): os.write(1, f'{text}\\n'.encode())
def pause(): say('paused'); sys.stdin.readline()
";

/// A running launcher.
pub(crate) struct Node {
    child: Child,
    lines: Receiver<String>,
}

impl Node {
    pub(crate) fn start(launcher: &Launcher, dir: &Path, command: &[&str]) -> Self {
        let args = launcher.args(&command.iter().map(Into::into).collect::<Vec<_>>());
        let mut process = Command::new(LAUNCHER_BINARY);
        process.args(args).current_dir(dir).process_group(0).stderr(captured_stderr());
        let mut child = process.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        let (sender, lines) = sync_channel(0);
        std::thread::spawn(move || output.lines().try_for_each(|line| sender.send(line.unwrap())));
        Self { child, lines }
    }

    pub(crate) fn shell(script: &str) -> Self {
        Self::start(&Launcher::default(), Path::new("/"), &["sh", "-c", script])
    }

    pub(crate) fn python(launcher: &Launcher, dir: &Path, script: &str) -> Self {
        Self::start(launcher, dir, &["python3", "-ISc", &format!("{PRELUDE}{script}")])
    }

    pub(crate) fn pid(&self) -> i32 {
        self.child.id().cast_signed()
    }

    pub(crate) fn signal(&self, signal: Signal) {
        chaos_intercept::signal(self.pid(), signal);
    }

    /// The next line of output, or an empty string at EOF.
    #[track_caller]
    pub(crate) fn line(&mut self) -> String {
        let line = self.lines.recv_timeout(TIME_LIMIT);
        assert_ne!(line, Err(RecvTimeoutError::Timeout));
        line.unwrap_or_default()
    }

    #[track_caller]
    pub(crate) fn await_pause(&mut self) {
        assert_eq!(self.line(), "paused");
    }

    pub(crate) fn resume(&mut self) {
        self.child.stdin.as_ref().unwrap().write_all(b"\n").unwrap();
    }

    #[track_caller]
    pub(crate) fn wait(&mut self) -> ExitStatus {
        wait_for("the launcher to exit", || self.child.try_wait().unwrap())
    }

    #[track_caller]
    pub(crate) fn succeeds(&mut self) {
        assert_eq!(self.wait().code(), Some(0));
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if self.child.try_wait().unwrap().is_none() {
            self.signal(Signal::SIGKILL);
            self.child.wait().unwrap();
        }
    }
}

/// A simulated disk in a temporary directory.
pub(crate) struct TestDisk {
    pub(crate) disk: Disk,
    _root: TempDir,
}

impl TestDisk {
    pub(crate) fn new() -> Self {
        let root = tempfile::tempdir().unwrap();
        let data = root.path().join("data");
        let dir = root.path().join("disk");
        fs::create_dir(&data).unwrap();
        fs::create_dir(&dir).unwrap();
        Self { disk: Disk { data, dir, strict_names: false, keeps_new_files: false }, _root: root }
    }

    pub(crate) fn strict() -> Self {
        let mut test = Self::new();
        test.disk.strict_names = true;
        test
    }

    /// Starts a Python script in the data directory.
    pub(crate) fn start(&self, script: &str) -> Node {
        let launcher = Launcher { disk: Some(self.disk.clone()), ..Launcher::default() };
        Node::python(&launcher, &self.disk.data, script)
    }

    #[track_caller]
    pub(crate) fn run(&self, script: &str) {
        self.start(script).succeeds();
    }

    /// All files in the data directory, as `path=content`.
    pub(crate) fn files(&self) -> String {
        let mut files = BTreeMap::new();
        let mut dirs = vec![PathBuf::new()];
        while let Some(dir) = dirs.pop() {
            for entry in fs::read_dir(self.disk.data.join(&dir)).unwrap().map(Result::unwrap) {
                if entry.file_type().unwrap().is_dir() {
                    dirs.push(dir.join(entry.file_name()));
                } else {
                    files.insert(dir.join(entry.file_name()), fs::read_to_string(entry.path()));
                }
            }
        }
        let files =
            files.into_iter().map(|(path, text)| format!("{}={}", path.display(), text.unwrap()));
        files.collect::<Vec<_>>().join(" ")
    }

    /// Runs a script and returns the files that survive a power loss.
    #[track_caller]
    pub(crate) fn survivors(&self, script: &str) -> String {
        self.run(script);
        self.disk.lose_power(None).unwrap();
        self.files()
    }
}
