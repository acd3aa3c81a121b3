//! Probes for optional tools and capabilities. A failed probe [skips](skip) the test.

use std::fmt::Display;
use std::io::Write as _;
use std::net::TcpListener;
use std::os::unix::fs::chown;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;
use std::{env, io, thread};

use nix::unistd::geteuid;

use crate::{finish, text};

/// Reports that all or part of the test cannot run on this machine.
///
/// If `RAFT_TEST_NO_SKIP` is set, the test fails instead. Call this on the test's own thread, which
/// is named after the test.
pub fn skip(why: impl Display) {
    assert!(env::var_os("RAFT_TEST_NO_SKIP").is_none(), "every test must run, but {why}");
    let thread = thread::current();
    let test = thread.name().expect("skip must be called on the test's thread");
    // libtest hides `eprintln` output from passing tests.
    io::stderr().write_all(format!("SKIPPED {test}: {why}\n").as_bytes()).unwrap();
}

/// Finds a tool in `PATH`.
pub fn installed(name: &str) -> Option<PathBuf> {
    find_any(&[name]).map_err(skip).ok()
}

/// Whether this command succeeds.
pub fn works(command: &mut Command) -> bool {
    probe(command).map_err(skip).is_ok()
}

/// Whether `python3` runs, and is new enough for the project's scripts.
pub fn has_python() -> bool {
    const CHECK: &str =
        "import sys; sys.exit(sys.version_info < (3, 10) and 'it is older than 3.10')";
    static PROBE: LazyLock<Result<(), String>> =
        LazyLock::new(|| probe(Command::new(find_any(&["python3"])?).args(["-c", CHECK])));
    PROBE.as_ref().map_err(skip).is_ok()
}

/// Whether the loopback interface has an IPv6 address.
pub fn has_ipv6() -> bool {
    let bound = TcpListener::bind("[::1]:0");
    bound.map_err(|error| skip(format_args!("IPv6 is unavailable: {error}"))).is_ok()
}

/// Whether this process may change a file's owner.
pub fn can_chown() -> bool {
    let file = tempfile::NamedTempFile::new().unwrap();
    let changed = chown(&file, Some(geteuid().as_raw() + 1), None);
    changed.map_err(|error| skip(format_args!("chown needs root: {error}"))).is_ok()
}

/// Finds a working browser. In a container, its sandbox may be unavailable.
pub fn chromium() -> Option<PathBuf> {
    static PROBE: LazyLock<Result<PathBuf, String>> = LazyLock::new(|| {
        let browser = find_any(&["chromium", "chromium-browser", "google-chrome"])?;
        let dir = tempfile::tempdir().unwrap();
        let mut command = Command::new(&browser);
        probe(command.args(chromium_flags(dir.path())).args(["--dump-dom", "about:blank"]))?;
        // A browser installed as a snap has a private /tmp, and could not open the test pages.
        if dir.path().read_dir().unwrap().next().is_none() {
            return Err(format!("{} has no access to temporary files", browser.display()));
        }
        Ok(browser)
    });
    PROBE.clone().map_err(skip).ok()
}

/// The flags for a headless browser that uses this profile directory and makes no external
/// requests.
pub fn chromium_flags(profile: &Path) -> Vec<String> {
    const FLAGS: [&str; 11] = [
        "--headless",
        "--disable-gpu",
        "--disable-dev-shm-usage",
        "--disable-quic",
        "--no-first-run",
        "--disable-background-networking",
        "--disable-component-update",
        "--disable-sync",
        "--disable-extensions",
        "--disable-default-apps",
        "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1 , EXCLUDE localhost",
    ];
    let mut flags = FLAGS.map(str::to_owned).to_vec();
    flags.push(format!("--user-data-dir={}", profile.display()));
    // Chromium refuses to run as root with its sandbox.
    if geteuid().is_root() {
        flags.push("--no-sandbox".to_owned());
    }
    flags
}

fn find_any(names: &[&str]) -> Result<PathBuf, String> {
    let path = env::var_os("PATH").unwrap_or_default();
    env::split_paths(&path)
        .flat_map(|dir| names.iter().map(move |name| dir.join(name)))
        .find(|file| file.is_file())
        .ok_or_else(|| format!("{} is not installed", names[0]))
}

/// Runs a command, and summarises any failure in one line.
fn probe(command: &mut Command) -> Result<(), String> {
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let failure = match command.spawn().map(finish) {
        Ok(output) if output.status.success() => return Ok(()),
        Ok(output) => format!("{} ({})", text(&output.stderr), output.status),
        Err(error) => error.to_string(),
    };
    let words: Vec<&str> = failure.split_whitespace().collect();
    Err(format!("{} failed: {:.200}", command.get_program().display(), words.join(" ")))
}
