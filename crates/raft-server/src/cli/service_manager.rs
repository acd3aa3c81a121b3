//! Tells the service manager when the node serves and when it stops, as `sd_notify(3)` describes.
//! systemd expects this of a service with `Type=notify`. Without the environment variable
//! `NOTIFY_SOCKET`, nothing is sent.

use std::ffi::OsStr;
use std::io;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

/// How long a service manager that does not read can delay the stop.
const STOPPING_MAX: Duration = Duration::from_millis(100);

/// Waits until the node serves, and reports it.
pub(super) async fn report_ready(serving: CancellationToken) {
    serving.cancelled().await;
    // The service manager may be slow to read, and this thread runs the node.
    drop(spawn_blocking(|| report("READY=1\n", None)).await);
}

/// Reports that the node begins to stop.
pub(super) fn report_stopping() {
    report("STOPPING=1\n", Some(STOPPING_MAX));
}

fn report(state: &str, time_limit: Option<Duration>) {
    let Some(socket) = std::env::var_os("NOTIFY_SOCKET") else { return };
    if let Err(error) = send(&socket, state, time_limit) {
        tracing::warn!(%error, "could not reach the service manager at NOTIFY_SOCKET");
    }
}

/// `socket` is a path, or `@` and an abstract name. The crate sd-notify knows only paths.
fn send(socket: &OsStr, state: &str, time_limit: Option<Duration>) -> io::Result<()> {
    let address = match socket.as_encoded_bytes().strip_prefix(b"@") {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(socket)?,
    };
    let sender = UnixDatagram::unbound()?;
    sender.set_write_timeout(time_limit)?;
    sender.send_to_addr(state.as_bytes(), &address).map(drop)
}
