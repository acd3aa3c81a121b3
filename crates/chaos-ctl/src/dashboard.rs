//! A web page that shows a run live, and accepts commands.
//!
//! The run sends its events to a [`Feed`], and never waits for a reader. Commands from the page go
//! to the supervisor through the same socket as commands from other terminals.

mod cluster_picture;
mod fault_cost;
mod feed;
mod load_total;
mod own_load;
mod page_service;
mod request;
mod single_write;
mod slow_motion;
mod status_board;
mod words;

use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::sync::{Mutex, Semaphore, oneshot};
use tokio::task::JoinSet;
use tokio::time::timeout;

pub(crate) use self::feed::{Feed, RunKind};
use self::own_load::OwnLoad;
use self::page_service::PageService;
use crate::exit::Failure;
use crate::output::Output;

/// The maximum number of connections. More connections have to wait.
const CONNECTIONS_MAX: usize = 32;
/// The maximum number of pages that receive events.
const READERS_MAX: usize = 8;
/// How long the pages may take to receive the last events.
const FAREWELL_MAX: Duration = Duration::from_millis(500);

/// A loopback address, which other machines cannot reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LoopbackAddress(SocketAddr);

impl FromStr for LoopbackAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let address: SocketAddr = text.parse().map_err(|_other| {
            format!(
                "`{text}` is not an address: use the form \
                                                   127.0.0.1:0"
            )
        })?;
        if !address.ip().is_loopback() {
            let what = "is not on loopback: anyone who can open the page could break the cluster";
            return Err(format!(
                "{address} {what}; from another machine, use a tunnel such as ssh -L"
            ));
        }
        Ok(Self(address))
    }
}

/// The web server of the page. Dropping it closes all connections.
#[derive(Debug)]
pub(crate) struct Dashboard {
    url: String,
    feed: Feed,
    over: oneshot::Sender<()>,
    serving: JoinSet<()>,
    /// The task that watches the load of the page. It ends with the server.
    _following: JoinSet<()>,
}

impl Dashboard {
    /// Listens on this address and serves the page.
    pub(crate) async fn open(place: LoopbackAddress, kind: RunKind) -> Result<Self, Failure> {
        let listen = async {
            let listener = TcpListener::bind(place.0).await?;
            let address = listener.local_addr()?;
            io::Result::Ok((listener, address))
        };
        let (listener, address) = listen.await.map_err(|error| {
            let what = format!("the dashboard cannot listen on {}: {error}", place.0);
            Failure::usage(what).hint("--dashboard without an address uses a free port")
        })?;
        let token = format!("{:032x}", rand::random::<u128>());
        let url = format!("http://{address}/?token={token}");
        let feed = Feed::new(kind);
        let load = (kind == RunKind::Cluster).then(|| OwnLoad::new(feed.clone()));
        let page = PageService {
            hosts: [address.to_string(), format!("localhost:{}", address.port())],
            token,
            feed: feed.clone(),
            load: load.clone(),
            writes: Mutex::default(),
            readers: Arc::new(Semaphore::new(READERS_MAX)),
        };
        let (over, is_over) = oneshot::channel();
        let mut serving = JoinSet::new();
        serving.spawn(serve(listener, Arc::new(page), is_over));
        let mut following = JoinSet::new();
        if let Some(load) = load {
            following.spawn(load.watch());
        }
        Ok(Self { url, feed, over, serving, _following: following })
    }

    /// The receiver of the run's events.
    pub(crate) fn feed(&self) -> &Feed {
        &self.feed
    }

    /// Prints the address of the page. The address contains a secret token, so it is written to no
    /// file.
    pub(crate) fn announce(&self, stdout_is_for_people: bool) {
        let line = format!("dashboard  {}", self.url);
        if stdout_is_for_people {
            Output::stdout().line(&line);
        } else if let Err(error) = writeln!(io::stderr().lock(), "{line}") {
            tracing::debug!(%error, "nobody reads the error output");
        }
    }

    /// Ends the server after the run. The pages get a short time to receive the last events.
    pub(crate) async fn end(mut self) {
        self.feed.close();
        drop(self.over);
        match timeout(FAREWELL_MAX, self.serving.join_next()).await {
            Ok(Some(Err(error))) => tracing::warn!(%error, "the dashboard had ended before"),
            Ok(_) => (),
            Err(_elapsed) => tracing::debug!("a page did not read the last words"),
        }
    }
}

/// Accepts connections until the run is over, and then waits until the open connections are closed.
async fn serve(listener: TcpListener, page: Arc<PageService>, mut is_over: oneshot::Receiver<()>) {
    let mut clients = JoinSet::new();
    loop {
        let room = clients.len() < CONNECTIONS_MAX;
        tokio::select! {
            _ = &mut is_over => break,
            accepted = listener.accept(), if room => match accepted {
                Ok((stream, _)) => {
                    clients.spawn(page_service::serve(stream, Arc::clone(&page)));
                }
                Err(error) => {
                    tracing::warn!(%error, "could not take a connection");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            },
            Some(ended) = clients.join_next(), if !clients.is_empty() => note(ended),
        }
    }
    drop(listener);
    while let Some(ended) = clients.join_next().await {
        note(ended);
    }
}

fn note(ended: Result<(), tokio::task::JoinError>) {
    if let Err(error) = ended {
        tracing::warn!(%error, "could not serve a page");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_is_listened_on() {
        for good in ["127.0.0.1:0", "127.0.0.1:8080", "[::1]:0"] {
            assert!(good.parse::<LoopbackAddress>().is_ok(), "{good}");
        }
        for bad in ["0.0.0.0:0", "[::]:0", "192.168.0.1:80", "[::ffff:127.0.0.1]:0", "8080", "a:1"]
        {
            assert!(bad.parse::<LoopbackAddress>().is_err(), "{bad}");
        }
    }
}
