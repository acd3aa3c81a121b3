//! The dashboard: a web page that shows a run live, and accepts commands.
//!
//! The run publishes its events to a [`Feed`], and never blocks on a subscriber. Dashboard commands
//! reach the supervisor through the same control socket as commands from other terminals.

mod cluster_view;
mod event_text;
mod feed;
mod lesson;
mod load_total;
mod own_load;
mod page_service;
mod request;
mod single_write;
mod slow_motion;
mod status_board;

use std::io::{self, Write as _};
use std::net::{Ipv4Addr, SocketAddr};
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinSet;
use tokio::time::timeout;

pub(crate) use self::feed::{Feed, RunKind};
use self::own_load::DashboardLoad;
use self::page_service::DashboardService;
use self::single_write::PageWrites;
use crate::exit::Failure;
use crate::output::{self, Output};

/// The maximum number of concurrent connections. Additional connections wait.
const CONNECTIONS_MAX: usize = 32;
/// The maximum number of event subscribers. A browser opens at most six connections to a host. If
/// event streams held them all, it would queue a command, and send it when a tab is closed.
const SUBSCRIBERS_MAX: usize = 4;
/// How long subscribers have to receive the final events.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// The dashboard's listen address. A bare port means loopback.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DashboardAddress(SocketAddr);

impl Default for DashboardAddress {
    fn default() -> Self {
        Self((Ipv4Addr::LOCALHOST, 0).into())
    }
}

impl FromStr for DashboardAddress {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let on_loopback = |port: u16| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let port = text.strip_prefix("localhost:").unwrap_or(text);
        if let Ok(port) = port.parse() {
            return Ok(Self(on_loopback(port)));
        }
        text.parse()
            .map(Self)
            .or(Err("expected a port such as 8080, or an address such as 0.0.0.0:8080"))
    }
}

/// The dashboard's HTTP server. Dropping it closes all connections.
#[derive(Debug)]
pub(crate) struct Dashboard {
    url: String,
    feed: Feed,
    shutdown_tx: oneshot::Sender<()>,
    server: JoinSet<()>,
    /// The workload that the dashboard can start.
    load: Option<DashboardLoad>,
    /// The task that monitors the dashboard's workload. It stops with the server.
    _load_monitor: JoinSet<()>,
}

impl Dashboard {
    /// Serves the dashboard on this address.
    pub(crate) async fn open(
        bind_address: DashboardAddress,
        kind: RunKind,
    ) -> Result<Self, Failure> {
        let listen = async {
            let listener = TcpListener::bind(bind_address.0).await?;
            let address = listener.local_addr()?;
            io::Result::Ok((listener, address))
        };
        let (listener, address) = listen.await.map_err(|error| {
            let message = format!("the dashboard cannot listen on {}: {error}", bind_address.0);
            Failure::usage(message).hint("--dashboard without an address uses a free port")
        })?;
        let token = format!("{:032x}", rand::random::<u128>());
        if !address.ip().is_loopback() {
            output::warn(&format!(
                "other machines can reach the dashboard at {address}, without encryption. Anyone \
                 with its token can break the cluster"
            ));
        }
        let shown = if address.ip().is_unspecified() {
            format!("localhost:{}", address.port())
        } else {
            address.to_string()
        };
        let url = format!("http://{shown}/?token={token}");
        let feed = Feed::new(kind);
        let load = (kind == RunKind::Cluster).then(|| DashboardLoad::new(feed.clone()));
        let page = DashboardService {
            token,
            feed: feed.clone(),
            load: load.clone(),
            writes: PageWrites::default(),
            lesson: Mutex::default(),
            subscribers: Arc::new(Semaphore::new(SUBSCRIBERS_MAX)),
        };
        let (shutdown_tx, shutdown_rx) = oneshot::channel();
        let mut server = JoinSet::new();
        server.spawn(serve(listener, Arc::new(page), shutdown_rx));
        let mut load_monitor = JoinSet::new();
        if let Some(load) = load.clone() {
            load_monitor.spawn(load.watch());
        }
        Ok(Self { url, feed, shutdown_tx, server, load, _load_monitor: load_monitor })
    }

    /// Stops the dashboard's workload, if it is running. It needs the nodes to remove its keys.
    pub(crate) async fn stop_workload(&self) {
        if let Some(load) = &self.load {
            load.stop().await.ok(); // The only error is that no workload is running.
        }
    }

    /// The receiver of the run's events.
    pub(crate) fn feed(&self) -> &Feed {
        &self.feed
    }

    /// Prints the dashboard URL. It contains a secret token, so it is never written to a file.
    pub(crate) fn announce(&self, is_human_readable: bool) {
        let line = format!("dashboard  {}", self.url);
        if is_human_readable {
            Output::stdout().line(&line);
        } else if let Err(error) = writeln!(io::stderr().lock(), "{line}") {
            tracing::debug!(%error, "could not write to standard error");
        }
    }

    /// Shuts the server down gracefully, giving subscribers a moment to receive the final events.
    pub(crate) async fn shutdown(mut self) {
        self.feed.close();
        drop(self.shutdown_tx);
        match timeout(DRAIN_TIMEOUT, self.server.join_next()).await {
            Ok(Some(Err(error))) => tracing::warn!(%error, "the dashboard task had already failed"),
            Ok(_) => (),
            Err(_elapsed) => tracing::debug!("timed out sending the final dashboard events"),
        }
    }
}

/// Accepts connections until the run ends, and then drains the open ones.
async fn serve(
    listener: TcpListener,
    page: Arc<DashboardService>,
    mut shutdown_rx: oneshot::Receiver<()>,
) {
    let mut clients = JoinSet::new();
    loop {
        let has_capacity = clients.len() < CONNECTIONS_MAX;
        tokio::select! {
            _ = &mut shutdown_rx => break,
            accepted = listener.accept(), if has_capacity => match accepted {
                Ok((stream, _)) => {
                    clients.spawn(page_service::serve(stream, Arc::clone(&page)));
                }
                Err(error) => {
                    tracing::warn!(%error, "could not accept a connection");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            },
            Some(result) = clients.join_next(), if !clients.is_empty() => log_task_error(result),
        }
    }
    drop(listener);
    while let Some(result) = clients.join_next().await {
        log_task_error(result);
    }
}

fn log_task_error(result: Result<(), tokio::task::JoinError>) {
    if let Err(error) = result {
        tracing::warn!(%error, "could not serve a page");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_alone_is_on_loopback() {
        let parsed =
            |text: &str| text.parse::<DashboardAddress>().map(|address| address.0.to_string()).ok();
        for port in ["8080", "localhost:8080"] {
            assert_eq!(parsed(port).unwrap(), "127.0.0.1:8080");
        }
        for address in ["127.0.0.1:0", "[::1]:0", "0.0.0.0:8080"] {
            assert_eq!(parsed(address).unwrap(), address);
        }
        assert_eq!(["a:1", "70000", ""].map(parsed), [None, None, None]);
    }
}
