//! Probes which faults a launcher can inject on this machine. Each probe runs a real launcher, and
//! its error reports the missing capability.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::time::Duration;

use tempfile::TempDir;

use crate::{Disk, Launcher};

/// The first argument of each probe command.
pub(crate) const CONNECT: &str = "__connect";
pub(crate) const WRITE: &str = "__write";

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// The file that [`write()`] creates, and its durable content.
const FILE: &str = "log";
const SYNCED: &[u8] = b"synced";

/// Redirects a connection. This requires the filter, access to a child's memory, and `pidfd_getfd`.
pub fn check_links(chaos_ctl: &Path) -> Result<(), String> {
    let listen = || {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        Ok((listener.local_addr()?, listener))
    };
    let to_error = |error: io::Error| format!("could not listen on loopback: {error}");
    let (target, _real) = listen().map_err(to_error)?;
    let (address, proxy) = listen().map_err(to_error)?;
    let launcher = Launcher { redirects: [(target.port(), address)].into(), ..Launcher::default() };
    run(chaos_ctl, &launcher, CONNECT, target.to_string().into())?;
    proxy.accept().map(drop).map_err(|error| format!("a connection was not redirected: {error}"))
}

/// Intercepts a sync in a temporary directory in `dir`. That is enough to slow syncs down.
pub fn check_syncs(chaos_ctl: &Path, dir: &Path) -> Result<(), String> {
    write_test_disk(chaos_ctl, dir).map(drop)
}

/// Simulates a power loss in a temporary directory in `dir`. If that works, all disk faults do.
pub fn check_disks(chaos_ctl: &Path, dir: &Path) -> Result<(), String> {
    let (disk, _root) = write_test_disk(chaos_ctl, dir)?;
    let location = dir.display();
    disk.lose_power(None).map_err(|error| format!("in {location}, {error}"))?;
    if fs::read(disk.data.join(FILE)).is_ok_and(|content| content == SYNCED) {
        return Ok(());
    }
    Err(format!("in {location}, a simulated power loss did not preserve exactly the synced data"))
}

/// Runs [`write()`] on a new simulated disk.
fn write_test_disk(chaos_ctl: &Path, dir: &Path) -> Result<(Disk, TempDir), String> {
    // The full error contains a random name, which would keep callers from deduplicating it.
    let to_error =
        |error: io::Error| format!("could not write to {}: {}", dir.display(), error.kind());
    let root = TempDir::with_prefix_in(".chaos-ctl-probe-", dir).map_err(to_error)?;
    let disk = Disk {
        data: root.path().join("data"),
        dir: root.path().join("disk"),
        strict_names: false,
        keeps_new_files: false,
    };
    fs::create_dir(&disk.data).map_err(to_error)?;
    let launcher = Launcher { disk: Some(disk.clone()), ..Launcher::default() };
    run(chaos_ctl, &launcher, WRITE, disk.data.clone().into())?;
    Ok((disk, root))
}

/// Runs a probe command under a launcher.
fn run(chaos_ctl: &Path, launcher: &Launcher, name: &str, arg: OsString) -> Result<(), String> {
    let output = Command::new(chaos_ctl)
        .args(launcher.args(&[chaos_ctl.into(), name.into(), arg]))
        .output()
        .map_err(|error| format!("could not start {}: {error}", chaos_ctl.display()))?;
    if output.status.success() {
        return Ok(());
    }
    Err(match String::from_utf8_lossy(&output.stderr).lines().next() {
        Some(line) => line.strip_prefix(crate::ERROR_PREFIX).unwrap_or(line).to_owned(),
        None => format!("a launcher failed ({})", output.status),
    })
}

/// The disk probe command. It leaves synced and unsynced data, and opens a file with `O_DSYNC`.
pub(crate) fn write(dir: Option<OsString>) -> Result<ExitCode, String> {
    let write_in = |dir: &Path| {
        let mut file = File::create(dir.join(FILE))?;
        file.write_all(SYNCED)?;
        file.sync_data()?;
        file.write_all(b"unsynced")?;
        let synchronous = dir.join("synchronous");
        File::options().write(true).create_new(true).custom_flags(libc::O_DSYNC).open(synchronous)
    };
    write_in(dir.ok_or("missing directory argument")?.as_ref())
        .map(|_file| ExitCode::SUCCESS)
        .map_err(|error| format!("a test write failed: {error}"))
}

/// The link probe command.
pub(crate) fn connect(address: Option<OsString>) -> Result<ExitCode, String> {
    let address = address.and_then(|address| address.to_str()?.parse::<SocketAddr>().ok());
    TcpStream::connect_timeout(&address.ok_or("invalid address")?, CONNECT_TIMEOUT)
        .map(|_stream| ExitCode::SUCCESS)
        .map_err(|error| format!("a redirected connection failed: {error}"))
}
