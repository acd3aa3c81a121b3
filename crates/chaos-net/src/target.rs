//! Watches whether the target of a link accepts connections.
//!
//! The task keeps an idle connection to the target open and sends nothing on it. This connection
//! breaks as soon as the process of the target ends, so the task does not have to poll. Then the
//! task dials the target until it accepts connections again. A suspended process keeps its
//! connections. So it counts as accepting, which is correct, because its kernel does accept
//! connections.

use std::convert::Infallible;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep_until, timeout};

use crate::shared::LinkContext;

/// Interval between two attempts to dial a target that refuses connections or closes them at once.
pub(crate) const DIAL_EVERY: Duration = Duration::from_millis(10);

/// Timeout for a target that neither accepts nor refuses a connection.
const DIAL_MAX: Duration = Duration::from_millis(500);

/// Whether the port of a link mirrors that of its target, which needs an idle connection.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Mirroring {
    On,
    Off,
}

/// Dials the target, and makes sure that the target itself has answered.
pub(crate) async fn dial(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    if stream.local_addr()? == stream.peer_addr()? {
        // No process listens at the address, and the kernel chose the same port for this end. So
        // the socket is connected to itself.
        stream.set_zero_linger()?;
        return Err(ErrorKind::ConnectionRefused.into());
    }
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Reports to `accepts` whether the target accepts connections. Never returns.
pub(crate) async fn watch_target(
    shared: &LinkContext,
    mut questions: mpsc::Receiver<oneshot::Sender<bool>>,
    accepts: watch::Sender<Option<bool>>,
) -> Infallible {
    let mut idle: Option<TcpStream> = None;
    let mut dialled: Option<Instant> = None;
    loop {
        let question = tokio::select! {
            question = questions.recv() => question,
            () = wait_for_redial(idle.as_ref(), dialled) => None,
        };
        match timeout(DIAL_MAX, dial(shared.target)).await {
            Ok(Ok(stream)) => {
                if let Some(old) = idle.replace(stream) {
                    // Avoids a socket in the state TIME_WAIT. An error does not matter.
                    drop(old.set_zero_linger());
                }
                accepts.send_replace(Some(true));
            }
            Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => {
                idle = None;
                accepts.send_replace(Some(false));
            }
            // The result does not show whether the target accepts connections, so the last known
            // state stays. Without a known state, the target counts as accepting.
            unclear => {
                if let Ok(Err(error)) = unclear {
                    shared.report("could not dial the target", &error);
                }
                accepts.send_if_modified(|accepts| {
                    let was_unknown = accepts.is_none();
                    accepts.get_or_insert(true);
                    was_unknown
                });
            }
        }
        dialled = Some(Instant::now());
        if let Some(question) = question {
            // The task that asked may have ended meanwhile.
            question.send(accepts.borrow().unwrap_or(true)).ok();
        }
    }
}

/// Reports to `accepts` that the target accepts connections, and never dials it. Never returns.
pub(crate) async fn assume_target(
    questions: mpsc::Receiver<oneshot::Sender<bool>>,
    accepts: watch::Sender<Option<bool>>,
) -> Infallible {
    // Without the receiver, no connection waits for an answer.
    drop(questions);
    accepts.send_replace(Some(true));
    std::future::pending().await
}

/// Waits until the target must be dialled again.
async fn wait_for_redial(idle: Option<&TcpStream>, dialled: Option<Instant>) {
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
    // The task dials at once the first time, and also if the idle connection lasted longer than the
    // interval.
    if let Some(dialled) = dialled {
        sleep_until(dialled + DIAL_EVERY).await;
    }
}
