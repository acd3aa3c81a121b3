//! Handles the signals that stop a run.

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
    /// `None` if the process was started with SIGHUP ignored, as under `nohup`.
    hang_up: Option<Signal>,
    requests: StopRequests<&'static str>,
    /// A signal that has been received but not yet handled.
    pending: Option<&'static str>,
}

impl Signals {
    /// Installs the handlers, after which these signals no longer terminate the process.
    pub(crate) fn listen() -> io::Result<Self> {
        let hang_up = if ignores_hangup() { None } else { Some(signal(SignalKind::hangup())?) };
        let interrupt = signal(SignalKind::interrupt())?;
        let terminate = signal(SignalKind::terminate())?;
        Ok(Self { interrupt, terminate, hang_up, requests: StopRequests::default(), pending: None })
    }

    /// Waits for the next signal and returns its name. This method is cancel safe.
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

    /// Whether a signal is pending. It is left for [`Signals::next`] to consume.
    pub(crate) fn has_arrived(&mut self) -> bool {
        self.pending = self.take();
        self.pending.is_some()
    }

    /// Takes the pending signal, if any.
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
