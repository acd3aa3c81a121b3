//! A TCP health check that tracks whether a link's target is accepting connections.
//!
//! The task keeps an idle connection open to the target. That connection breaks as soon as the
//! target process exits, so no polling is needed. The task then redials until the target accepts
//! connections again. A suspended process keeps its connections and is still reported as accepting.
//! That is correct, because its kernel does accept connections.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep_until, timeout};

use crate::shared::LinkContext;

/// Retry interval for a target that refuses connections or closes them immediately.
pub(crate) const DIAL_INTERVAL: Duration = Duration::from_millis(10);

/// Timeout for a target that neither accepts nor refuses a connection.
const DIAL_TIMEOUT: Duration = Duration::from_millis(500);

/// Whether a link's port mirrors the target's port. Mirroring requires an idle connection.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Mirroring {
    On,
    Off,
}

/// Dials the target, guarding against TCP self-connect.
pub(crate) async fn dial(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    if stream.local_addr()? == stream.peer_addr()? {
        // Nothing is listening on the address, and the kernel chose the same port as the source
        // port, so the socket connected to itself.
        stream.set_zero_linger()?;
        return Err(ErrorKind::ConnectionRefused.into());
    }
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Reports to `accepts` whether the target accepts connections. Never returns.
pub(crate) async fn watch_target(
    shared: &LinkContext,
    mut probes: mpsc::Receiver<oneshot::Sender<bool>>,
    accepts: watch::Sender<Option<bool>>,
) -> ! {
    let mut idle: Option<TcpStream> = None;
    let mut dialled_at: Option<Instant> = None;
    loop {
        let probe = tokio::select! {
            probe = probes.recv() => probe,
            () = wait_for_redial(idle.as_ref(), dialled_at) => None,
        };
        match timeout(DIAL_TIMEOUT, dial(shared.target)).await {
            Ok(Ok(stream)) => {
                if let Some(old) = idle.replace(stream) {
                    // Best effort: avoid leaving a socket in TIME_WAIT.
                    drop(old.set_zero_linger());
                }
                accepts.send_replace(Some(true));
            }
            Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => {
                idle = None;
                accepts.send_replace(Some(false));
            }
            // The probe was inconclusive, so keep the last known state. If there is none, assume
            // that the target is accepting connections.
            inconclusive => {
                if let Ok(Err(error)) = inconclusive {
                    shared.record_error("could not dial the target", &error);
                }
                accepts.send_if_modified(|accepts| {
                    let was_unknown = accepts.is_none();
                    accepts.get_or_insert(true);
                    was_unknown
                });
            }
        }
        dialled_at = Some(Instant::now());
        if let Some(probe) = probe {
            // The requester may have exited in the meantime.
            probe.send(accepts.borrow().unwrap_or(true)).ok();
        }
    }
}

/// Reports to `accepts` that the target accepts connections, and never dials it. Never returns.
pub(crate) async fn assume_target(
    probes: mpsc::Receiver<oneshot::Sender<bool>>,
    accepts: watch::Sender<Option<bool>>,
) -> ! {
    // Drop the receiver, so that connections do not wait for a probe.
    drop(probes);
    accepts.send_replace(Some(true));
    std::future::pending().await
}

/// Waits until the target must be dialled again.
async fn wait_for_redial(idle: Option<&TcpStream>, dialled_at: Option<Instant>) {
    let mut scratch = [0; 1024];
    while let Some(stream) = idle {
        if stream.readable().await.is_err() {
            break;
        }
        match stream.try_read(&mut scratch) {
            Ok(0) => break,
            Ok(_) => (), // Some servers send a greeting.
            Err(error) if error.kind() == ErrorKind::WouldBlock => (),
            Err(_) => break,
        }
    }
    // Dial immediately the first time, or if the idle connection outlasted the interval.
    if let Some(dialled_at) = dialled_at {
        sleep_until(dialled_at + DIAL_INTERVAL).await;
    }
}
