//! A watchdog that terminates the test binary if a test hangs for any reason.
//!
//! libtest runs each test on a new thread, so the watchdog limits the age of the threads that
//! `/proc` lists.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;
use std::{env, fs, process, thread};

use nix::unistd::{getpid, gettid};

use crate::process::{descendants, kill_all};

/// Overrides the timeout, in seconds.
pub(crate) const TIMEOUT_VARIABLE: &str = "RAFT_TEST_TIMEOUT";

const TIMEOUT_SECONDS: u64 = 15 * 60;

/// libtest's exit code on test failure.
const FAILED: i32 = 101;

/// The watchdog is paused while a thread holds this lock.
pub(crate) static PAUSE: Mutex<()> = Mutex::new(());

pub(crate) fn start() {
    let timeout = match env::var(TIMEOUT_VARIABLE).map(|text| text.parse()) {
        Ok(Ok(seconds)) => seconds,
        Ok(Err(_)) => fail(&format!("{TIMEOUT_VARIABLE} must be a number of seconds")),
        Err(_) => TIMEOUT_SECONDS,
    };
    thread::spawn(move || watch(timeout));
}

/// Counts ticks instead of reading a clock, so that a suspended process does not time out.
#[expect(clippy::disallowed_methods, reason = "this is the deadline")]
fn watch(timeout_seconds: u64) {
    let mut ages: BTreeMap<PathBuf, u64> = BTreeMap::new();
    loop {
        thread::sleep(Duration::from_secs(1));
        drop(PAUSE.lock());
        let previous = std::mem::take(&mut ages);
        for thread in test_threads() {
            let age = previous.get(&thread).map_or(0, |age| age + 1);
            if age >= timeout_seconds {
                time_out(&thread, timeout_seconds);
            }
            ages.insert(thread, age);
        }
    }
}

/// The directories of all threads except the main thread and the watchdog.
fn test_threads() -> impl Iterator<Item = PathBuf> {
    let exempt = [getpid(), gettid()].map(|id| id.to_string());
    let entries = fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).filter(move |dir| !exempt.iter().any(|id| dir.ends_with(id)))
}

fn time_out(thread: &Path, seconds: u64) -> ! {
    // Linux keeps only the first 15 bytes of a thread's name.
    let name = fs::read_to_string(thread.join("comm")).unwrap_or_default();
    fail(&format!(
        "test {}… timed out after {seconds} s\nhint: set {TIMEOUT_VARIABLE} to change the timeout",
        name.trim_end()
    ))
}

#[expect(clippy::exit, clippy::print_stderr, reason = "a blocked thread cannot be unwound")]
fn fail(error: &str) -> ! {
    eprintln!("error: {error}");
    kill_all(descendants(getpid()));
    process::exit(FAILED)
}
