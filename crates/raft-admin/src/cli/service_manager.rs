//! Readiness and shutdown notifications (`sd_notify(3)`), which systemd expects from a
//! `Type=notify` service. Nothing is sent unless `NOTIFY_SOCKET` is set.

use std::ffi::OsStr;
use std::io;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

/// How long an unresponsive service manager can delay shutdown.
const STOP_NOTIFY_TIMEOUT: Duration = Duration::from_millis(100);

/// Reports readiness once the node is serving.
pub(super) async fn report_ready(serving: CancellationToken) {
    serving.cancelled().await;
    // The service manager may be slow to read, and this thread runs the node.
    drop(spawn_blocking(|| report("READY=1\n", None)).await);
}

/// Reports that the node is shutting down.
pub(super) fn report_stopping() {
    report("STOPPING=1\n", Some(STOP_NOTIFY_TIMEOUT));
}

fn report(state: &str, timeout: Option<Duration>) {
    let Some(socket) = std::env::var_os("NOTIFY_SOCKET") else { return };
    if let Err(error) = send(&socket, state, timeout) {
        tracing::warn!(%error, "could not reach the service manager at NOTIFY_SOCKET");
    }
}

/// `socket` is a path, or `@` followed by an abstract name. The sd-notify crate supports only
/// paths.
fn send(socket: &OsStr, state: &str, timeout: Option<Duration>) -> io::Result<()> {
    let address = match socket.as_encoded_bytes().strip_prefix(b"@") {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(socket)?,
    };
    let sender = UnixDatagram::unbound()?;
    sender.set_write_timeout(timeout)?;
    sender.send_to_addr(state.as_bytes(), &address).map(drop)
}
