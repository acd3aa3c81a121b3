//! The signals that end a run.

use std::io;

use futures_util::FutureExt as _;
use raft_console::signals::{StopRequests, ignores_hangup};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Receives SIGINT (Ctrl-C), SIGTERM, and SIGHUP, which the kernel sends when the terminal is
/// closed. Each signal may arrive more than once.
#[derive(Debug)]
pub(crate) struct Signals {
    interrupt: Signal,
    terminate: Signal,
    /// `None` if the program was started with SIGHUP ignored, as `nohup` does.
    hang_up: Option<Signal>,
    requests: StopRequests<&'static str>,
    /// A signal that has arrived and was not handled yet.
    pending: Option<&'static str>,
}

impl Signals {
    /// Starts to listen. From now on, these signals do not end the program.
    pub(crate) fn listen() -> io::Result<Self> {
        let hang_up = if ignores_hangup() { None } else { Some(signal(SignalKind::hangup())?) };
        let interrupt = signal(SignalKind::interrupt())?;
        let terminate = signal(SignalKind::terminate())?;
        Ok(Self { interrupt, terminate, hang_up, requests: StopRequests::default(), pending: None })
    }

    /// Waits for the next signal and returns its name. The future may be dropped and called again.
    pub(crate) async fn next(&mut self) -> &'static str {
        if let Some(name) = self.pending.take() {
            return name;
        }
        loop {
            let name = self.receive().await;
            if self.requests.is_new(name) {
                return name;
            }
        }
    }

    /// Whether a signal has arrived. It stays for [`Signals::next`].
    pub(crate) fn has_arrived(&mut self) -> bool {
        self.pending = self.take();
        self.pending.is_some()
    }

    /// The next signal, if it has arrived already.
    pub(crate) fn take(&mut self) -> Option<&'static str> {
        self.next().now_or_never()
    }

    async fn receive(&mut self) -> &'static str {
        let hang_up = async {
            match &mut self.hang_up {
                Some(hang_up) => hang_up.recv().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            _ = self.interrupt.recv() => "SIGINT",
            _ = self.terminate.recv() => "SIGTERM",
            _ = hang_up => "SIGHUP",
        }
    }
}
