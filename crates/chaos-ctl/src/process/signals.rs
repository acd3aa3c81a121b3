//! Handles the signals that stop a run.

use std::pin::Pin;
use std::{fmt, io};

use futures_util::{FutureExt as _, Stream, StreamExt as _, stream};
use raft_console::signals::{StopRequests, ignores_hangup};
use tokio::signal::unix::{SignalKind, signal};

/// Receives SIGINT (Ctrl-C), SIGTERM, and SIGHUP, which the kernel sends when the terminal is
/// closed. Each signal may arrive more than once.
pub(crate) struct Signals {
    received: Pin<Box<dyn Stream<Item = &'static str> + Send + Sync>>,
    requests: StopRequests<&'static str>,
    /// A signal that has been received but not yet handled.
    pending: Option<&'static str>,
}

impl Signals {
    /// Installs the handlers, after which these signals no longer terminate the process. If the
    /// process was started with SIGHUP ignored, as under `nohup`, it keeps ignoring that signal.
    pub(crate) fn listen() -> io::Result<Self> {
        let named = |kind, name| {
            let mut signal = signal(kind)?;
            io::Result::Ok(stream::poll_fn(move |cx| signal.poll_recv(cx)).map(move |()| name))
        };
        let mut all = stream::SelectAll::new();
        all.push(named(SignalKind::interrupt(), "SIGINT")?);
        all.push(named(SignalKind::terminate(), "SIGTERM")?);
        if !ignores_hangup() {
            all.push(named(SignalKind::hangup(), "SIGHUP")?);
        }
        Ok(Self::from_stream(all))
    }

    /// Receives the names of signals from a stream.
    pub(crate) fn from_stream(
        names: impl Stream<Item = &'static str> + Send + Sync + 'static,
    ) -> Self {
        let received = Box::pin(names.chain(stream::pending()));
        Self { received, requests: StopRequests::default(), pending: None }
    }

    /// Waits for the next signal and returns its name. This method is cancel safe.
    pub(crate) async fn next(&mut self) -> &'static str {
        if let Some(name) = self.pending.take() {
            return name;
        }
        loop {
            let name = self.received.next().await.expect("the stream never ends");
            if self.requests.is_new(name) {
                return name;
            }
        }
    }

    /// Whether a signal is pending. It is left for [`Signals::next`] to consume.
    pub(crate) fn has_arrived(&mut self) -> bool {
        self.pending = self.next().now_or_never();
        self.pending.is_some()
    }
}

impl fmt::Debug for Signals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Signals").field("pending", &self.pending).finish_non_exhaustive()
    }
}
