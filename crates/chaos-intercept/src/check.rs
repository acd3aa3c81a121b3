//! Checks whether this machine lets a launcher intercept calls.

use std::ffi::OsString;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, ExitCode};
use std::time::Duration;

use crate::Launcher;

/// The first argument of the command that the check runs.
pub(crate) const CONNECT: &str = "__connect";

const CONNECT_TIME_MAX: Duration = Duration::from_secs(10);

/// Redirects a real connection through a launcher. That needs the filter, the memory of a child
/// process and `pidfd_getfd`. The error says what the machine forbids.
pub fn check(chaos_ctl: &Path) -> Result<(), String> {
    let tried = try_redirect(chaos_ctl);
    tried.map_err(|error| format!("could not try a launcher, {}: {error}", chaos_ctl.display()))?
}

/// The outer error means that the check could not run. The inner error is its negative result.
fn try_redirect(chaos_ctl: &Path) -> io::Result<Result<(), String>> {
    let listen = || TcpListener::bind((Ipv4Addr::LOCALHOST, 0));
    let real = listen()?;
    let proxy = listen()?;
    let target = real.local_addr()?;
    let launcher =
        Launcher { redirects: [(target.port(), proxy.local_addr()?)].into(), disk: None };
    let command = [chaos_ctl.into(), CONNECT.into(), target.to_string().into()];
    let output = Command::new(chaos_ctl).args(launcher.args(&command)).output()?;
    proxy.set_nonblocking(true)?;
    if output.status.success() && proxy.accept().is_ok() {
        return Ok(Ok(()));
    }
    Ok(Err(match String::from_utf8_lossy(&output.stderr).lines().next() {
        Some(line) => line.strip_prefix("error: ").unwrap_or(line).to_owned(),
        None => format!("a launcher did not redirect a connection ({})", output.status),
    }))
}

/// The command that the check runs.
pub(crate) fn connect(address: Option<OsString>) -> Result<ExitCode, String> {
    let address = address.and_then(|address| address.to_str()?.parse::<SocketAddr>().ok());
    TcpStream::connect_timeout(&address.ok_or("the address is invalid")?, CONNECT_TIME_MAX)
        .map(|_stream| ExitCode::SUCCESS)
        .map_err(|error| format!("a redirected connection failed: {error}"))
}
