//! Child processes that cannot outlive or block their test.

use std::io::{self, BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc;
use std::{fs, thread};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::TIME_LIMIT;

/// A child process that is killed when this value is dropped.
pub struct KillOnDrop(pub Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

/// Like [`Command::output`], with the deadline of [`finish`].
#[track_caller]
pub fn output(command: &mut Command) -> Output {
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    finish(command.spawn().unwrap())
}

/// Waits until a process exits, and returns its output. If that takes too long, kills the process
/// and its descendants, and fails the test.
#[track_caller]
pub fn finish(child: Child) -> Output {
    let pid = pid_of(&child);
    let (sender, receiver) = mpsc::sync_channel(1);
    thread::spawn(move || sender.send(child.wait_with_output().unwrap()));
    // A command may use `TIME_LIMIT` as its own timeout, and its error is then more informative.
    if let Ok(output) = receiver.recv_timeout(2 * TIME_LIMIT) {
        return output;
    }
    kill_all(descendants(pid).into_iter().chain([pid]));
    panic!("process {pid} did not exit in time: {:?}", receiver.recv_timeout(TIME_LIMIT));
}

/// A pipe for a child's standard error. libtest shows its content only if the test fails.
#[expect(clippy::print_stderr, reason = "libtest captures it, even on this thread")]
pub fn captured_stderr() -> Stdio {
    let (reader, writer) = io::pipe().unwrap();
    thread::spawn(move || {
        for line in BufReader::new(reader).split(b'\n').map_while(Result::ok) {
            eprintln!("{}", text(&line));
        }
    });
    writer.into()
}

/// Sends a signal to a child process.
pub fn signal(child: &Child, signal: Signal) {
    kill(pid_of(child), signal).unwrap();
}

/// The output of a process as text.
pub fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// The processes whose working directory or arguments refer to `dir`, with their command lines.
pub fn processes_in(dir: &Path) -> Vec<(Pid, String)> {
    let dir = dir.canonicalize().unwrap();
    let found = all_processes().filter_map(|(pid, proc_dir)| {
        let command_line = text(&fs::read(proc_dir.join("cmdline")).ok()?);
        let runs_here = fs::read_link(proc_dir.join("cwd")).is_ok_and(|cwd| cwd.starts_with(&dir));
        (runs_here || command_line.contains(dir.to_str()?)).then_some((pid, command_line))
    });
    found.collect()
}

pub(crate) fn pid_of(child: &Child) -> Pid {
    Pid::from_raw(child.id().cast_signed())
}

pub(crate) fn descendants(parent: Pid) -> Vec<Pid> {
    let parent_line = format!("\nPPid:\t{parent}\n");
    let mut found = Vec::new();
    for (pid, proc_dir) in all_processes() {
        let status = fs::read_to_string(proc_dir.join("status")).unwrap_or_default();
        if status.contains(&parent_line) {
            found.push(pid);
            found.extend(descendants(pid));
        }
    }
    found
}

pub(crate) fn kill_all(pids: impl IntoIterator<Item = Pid>) {
    for pid in pids {
        // The process may have already exited.
        kill(pid, Signal::SIGKILL).unwrap_or_default();
    }
}

/// Every process, with its directory in `/proc`.
fn all_processes() -> impl Iterator<Item = (Pid, PathBuf)> {
    fs::read_dir("/proc").unwrap().flatten().filter_map(|entry| {
        let pid = entry.file_name().to_str()?.parse().ok()?;
        Some((Pid::from_raw(pid), entry.path()))
    })
}
